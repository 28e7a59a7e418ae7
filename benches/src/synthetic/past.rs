//! Generates a history in which some packages have few versions in use, and others very many.

use std::path::{Path, PathBuf};

use anyhow::Context;
use cratekeeper_domain::{
    Checksum, FetchedFile, ObjectId, OwnershipEvent, PackageEvent, PackageFile, PackageId,
    PublicEvent, PublicId, Upload,
};

use super::History;
use crate::public_files::PublicFile;

/// Content of all files of the company's own packages.
const OWN_FILE: [u8; 1024] = [b'o'; 1024];

/// Writes a backup, and the objects that it needs.
pub struct Past {
    history: History,
    /// A store that is a directory.
    store: PathBuf,
    objects: u128,
}

impl Past {
    /// The directory `backup` must be empty.
    pub fn new(backup: &Path, store: &Path) -> anyhow::Result<Past> {
        let mut history = History::new(backup)?;
        history.found()?;
        Ok(Past { history, store: store.to_owned(), objects: 0 })
    }

    /// Records that clients have downloaded these files of a package such as `npm/npm:react`.
    pub fn use_public(&mut self, package: &str, files: Vec<PublicFile>) -> anyhow::Result<()> {
        let id = PublicId::parse_stored(package)?;
        for public in files {
            let file = FetchedFile {
                checksum: Checksum::of(&public.bytes),
                bytes: public.bytes.len() as u64,
                object: Some(self.add_object(&public.bytes)?),
                name: public.name,
                version: public.version,
                license: "MIT".to_owned(),
            };
            self.history.append(vec![PublicEvent::PublicFileUsed { file }.in_stream(&id)])?;
        }
        Ok(())
    }

    /// Publishes a package such as `npm:@acme/kit`. Each version comes with the names of its files. They all share one object.
    pub fn publish(
        &mut self,
        package: &str,
        versions: impl Iterator<Item = (String, Vec<String>)>,
    ) -> anyhow::Result<()> {
        let id = PackageId::parse(package)?;
        let owner = self.history.actor.login.clone().context("founded")?.into();
        self.history.append(vec![
            PackageEvent::PackageCreated.in_stream(&id),
            OwnershipEvent::OwnerAdded { owner }.in_stream(&id),
        ])?;

        let (checksum, object) = (Checksum::of(&OWN_FILE), Some(self.add_object(&OWN_FILE)?));
        let file = |name| PackageFile {
            name,
            checksum,
            bytes: OWN_FILE.len() as u64,
            hashes: None,
            object,
        };
        for (version, names) in versions {
            let upload = Box::new(Upload {
                version,
                files: names.into_iter().map(file).collect(),
                description: "A library".to_owned(),
                facts: b"{}".to_vec(),
                build: String::new(),
                imported: [].into(),
            });
            self.history.append(vec![PackageEvent::FilesPublished { upload }.in_stream(&id)])?;
        }
        Ok(())
    }

    pub fn finish(self) -> anyhow::Result<()> {
        self.history.finish(0, 0).map(drop)
    }

    fn add_object(&mut self, bytes: &[u8]) -> anyhow::Result<ObjectId> {
        self.objects += 1;
        let object = ObjectId(self.objects.to_be_bytes());
        super::store_object(&self.store, object, bytes)?;
        Ok(object)
    }
}
