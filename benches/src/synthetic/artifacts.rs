//! Generates a history with many Maven artifacts. Publishing each of their versions would take much longer.

use std::path::Path;

use anyhow::Context;
use cratekeeper_domain::{
    Checksum, Event, ObjectId, OtherHashes, OwnershipEvent, PackageEvent, PackageFile, PackageId,
    Upload,
};

use super::{History, Synthetic, store_object};

/// Content of all files.
const JAR: [u8; 1024] = [b'j'; 1024];
const JAR_OBJECT: ObjectId = ObjectId([1; 16]);

impl Synthetic {
    /// The URL path of the file of a version of an artifact. Both count from 0.
    pub fn artifact_path(artifact: usize, version: usize) -> String {
        format!("/maven/com/acme/kit{artifact}/1.{version}/kit{artifact}-1.{version}.jar")
    }

    /// Writes the backup into `directory`, which must be empty.
    pub fn write_artifacts(
        directory: &Path,
        artifacts: usize,
        versions: usize,
    ) -> anyhow::Result<Synthetic> {
        let mut history = History::new(directory)?;
        history.found()?;
        for version in 0..versions {
            for artifact in 0..artifacts {
                history.deploy(artifact, version)?;
            }
        }
        history.finish(0, artifacts * versions)
    }

    /// Puts the file of all these artifacts into a store that is a directory.
    pub fn store_artifacts(store: &Path) -> anyhow::Result<()> {
        store_object(store, JAR_OBJECT, &JAR)
    }
}

impl History {
    fn deploy(&mut self, artifact: usize, version: usize) -> anyhow::Result<()> {
        let id = PackageId::parse(&format!("maven:com.acme:kit{artifact}"))?;
        let mut events: Vec<Event> = Vec::new();
        if version == 0 {
            let owner = self.actor.login.clone().context("founded")?.into();
            events.push(PackageEvent::PackageCreated.into());
            events.push(OwnershipEvent::OwnerAdded { owner }.into());
        }
        // No one compares these, but they make events and rows as large as real ones.
        let hashes = OtherHashes { md5: [1; 16], sha1: [2; 20], sha512: [3; 64] };
        let upload = Box::new(Upload {
            version: format!("1.{version}"),
            files: vec![PackageFile {
                name: format!("kit{artifact}-1.{version}.jar"),
                checksum: Checksum::of(&JAR),
                bytes: JAR.len() as u64,
                hashes: Some(Box::new(hashes)),
                object: Some(JAR_OBJECT),
            }],
            description: String::new(),
            facts: Vec::new(),
            build: String::new(),
            imported: [].into(),
        });
        events.push(PackageEvent::FilesPublished { upload }.into());
        let in_stream = events.into_iter().map(|event| (id.stream(), event));
        self.append(in_stream.collect())
    }
}
