//! Finds out which files an upstream has now for a version, so that an administrator can accept them.

use std::collections::BTreeSet;
use std::sync::Arc;

use cratekeeper_domain::{Checksum, Format, PublicId};
use cratekeeper_formats::public::{Integrity, ListedFile, PublicVersions};

use super::fetching::{Announcement, in_words};
use crate::failure::{FailureKind, MirrorFailure};
use crate::growing_file::GrowingFile;
use crate::public::PublicMirror;
use crate::public::documents::Reload;

/// A file that an upstream has now.
pub struct CurrentFile {
    pub name: String,
    /// The hash in the upstream's document.
    pub integrity: Integrity,
    pub checksum: Checksum,
    /// Whether our lists have another hash.
    pub is_changed: bool,
    /// Whether the file does not match the upstream's own checksum. `integrity` then comes from its bytes.
    pub is_mislabeled: bool,
}

impl PublicMirror {
    /// Returns the files of a version, except those that it would have to fetch without a reason. Clients still get those that they got before.
    pub async fn current_files(
        &self,
        id: &PublicId,
        version: &str,
    ) -> Result<Vec<CurrentFile>, MirrorFailure> {
        if id.format() == Format::File {
            return Ok(vec![Box::pin(self.current_fixed(id)).await?]);
        }
        let versions = self.asked_again(id, version).await?;
        let missing = || MirrorFailure::missing(&format!("{} {version}", id.name()), &self.name);
        let listed = versions.find(id.format(), version).ok_or_else(missing)?;
        let mut files = Vec::new();
        for file in listed.files.iter().filter(|file| !file.is_gone) {
            let needs_no_fetch = matches!(file.integrity, Some(Integrity::Sha256(_)));
            let matters = file.changed.is_some() || listed.files.len() == 1;
            let is_known = self.files.known(id, &file.name)?.is_some();
            let what = in_words(id, &listed.version, &file.name);
            if id.format() == Format::Maven && file.changed.is_none() && !is_known {
                files.push(self.unused_maven_file(id, &what, file).await?);
            } else if needs_no_fetch || matters || is_known {
                files.push(self.current_file(&what, file).await?);
            }
        }
        Ok(files)
    }

    /// Makes the hash of a mislabeled file the one that downloads must have.
    pub async fn correct_hash(
        &self,
        id: &PublicId,
        file: &CurrentFile,
    ) -> Result<(), MirrorFailure> {
        let (name, integrity) = (file.name.clone(), file.integrity);
        let amending = self.documents.amend(id, move |known| known?.with_hash(&name, integrity));
        amending.await
    }

    /// Some old files do not match their checksums, and Maven only warns about that. Two equal downloads rule out a corrupt transfer.
    async fn unused_maven_file(
        &self,
        id: &PublicId,
        what: &str,
        listed: &ListedFile,
    ) -> Result<CurrentFile, MirrorFailure> {
        let (name, url) = (&listed.name, listed.url());
        let fetch = |integrity: Option<Integrity>, bytes: Option<u64>| {
            let announced = Announcement { name, integrity, bytes };
            Box::pin(self.verified_checksum(what, &url, announced))
        };
        let (checksum, is_mislabeled) = match fetch(listed.integrity, listed.bytes).await {
            Err(failure) if failure.kind == FailureKind::Corrupt => {
                // Without a hash, it is the announced size that did not match.
                let bytes = match listed.integrity {
                    Some(_) => self.file_bytes(id, name).await?,
                    None => None,
                };
                let first = fetch(None, bytes).await?;
                (fetch(Some(Integrity::Sha256(first.0)), None).await?, true)
            }
            result => (result?, false),
        };
        let confirmed = listed.integrity.filter(|_| !is_mislabeled);
        Ok(CurrentFile {
            name: name.clone(),
            integrity: confirmed.unwrap_or(Integrity::Sha256(checksum.0)),
            checksum,
            is_changed: false,
            is_mislabeled,
        })
    }

    /// Returns the versions after the upstream was asked about all known files of one.
    async fn asked_again(
        &self,
        id: &PublicId,
        version: &str,
    ) -> Result<Arc<PublicVersions>, MirrorFailure> {
        if !id.format().facts().is_probed {
            return self.documents.check_now(id).await;
        }
        let stored = self.documents.stored(id, Reload::Always).await?;
        let known = stored.map(|it| Arc::clone(&it.versions)).unwrap_or_default();
        // After the loss of the record, only the history has the names.
        let history = self.files.cluster.read().public_package(id);
        let recorded =
            history.map_err(|error| MirrorFailure::here(&error, id.name(), &self.name))?;
        let used = recorded.package.files.values().filter(|it| it.version == version);
        let listed = known.get(version).into_iter().flat_map(|it| &it.files);
        let names = BTreeSet::from_iter(listed.map(|it| &it.name).chain(used.map(|it| &it.name)));
        let mut newest = Arc::clone(&known);
        for name in names {
            newest = Arc::clone(&self.documents.probe_now(id, name).await?.versions);
        }
        Ok(newest)
    }

    async fn current_file(
        &self,
        what: &str,
        listed: &ListedFile,
    ) -> Result<CurrentFile, MirrorFailure> {
        let (url, integrity) = match &listed.changed {
            Some(changed) => (changed.url.clone(), Some(changed.integrity)),
            None => (listed.url(), self.announcement(listed, what)?.integrity),
        };
        let checksum = match integrity {
            // A version can have many large files.
            Some(Integrity::Sha256(hash)) if listed.changed.is_none() => Checksum(hash),
            _ => {
                // The recorded size can be that of the replaced file.
                let announced = Announcement { name: &listed.name, integrity, bytes: None };
                self.verified_checksum(what, &url, announced).await?
            }
        };
        Ok(CurrentFile {
            name: listed.name.clone(),
            integrity: integrity.unwrap_or(Integrity::Sha256(checksum.0)),
            checksum,
            is_changed: listed.changed.is_some(),
            is_mislabeled: false,
        })
    }

    /// Fetches and verifies a file, but does not store it.
    async fn verified_checksum(
        &self,
        what: &str,
        url: &str,
        announced: Announcement<'_>,
    ) -> Result<Checksum, MirrorFailure> {
        let (request, unread) = (|| self.upstream.file(url), GrowingFile::unread());
        let receiving = self.receive_listed(what, request, announced, &unread);
        let received = receiving.await?;
        if !received.matches {
            return Err(MirrorFailure::corrupt(what, &self.name));
        }
        Ok(received.content.checksum)
    }
}
