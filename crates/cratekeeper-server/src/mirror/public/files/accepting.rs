//! Finds out which file an upstream has now for a version, so that an administrator can accept it.

use cratekeeper_domain::{Checksum, PublicId};
use cratekeeper_formats::npm::public::Integrity;
use tokio::sync::watch;

use crate::mirror::failure::MirrorFailure;
use crate::mirror::growing_file::GrowingFile;
use crate::mirror::public::PublicMirror;

/// The file that an upstream has now.
pub(crate) struct CurrentFile {
    pub(crate) name: String,
    /// The hash in the upstream's document.
    pub(crate) integrity: Integrity,
    pub(crate) checksum: Checksum,
}

impl PublicMirror {
    /// Fetches and verifies the file, but does not store it. Clients still get the one that they got before.
    pub(crate) async fn current_file(
        &self,
        id: &PublicId,
        version: &str,
    ) -> Result<CurrentFile, MirrorFailure> {
        let what = format!("{} {version}", id.name());
        let versions = self.documents.checked(id).await?;
        let missing = || MirrorFailure::missing(&what, &self.name);
        let listed = versions.get(version).ok_or_else(missing)?;
        let (url, integrity) = match &listed.changed {
            Some(changed) => (&changed.url, changed.integrity),
            None => (&listed.url, self.integrity_of(listed, &what)?),
        };
        let unread = GrowingFile::new(watch::Sender::default());
        let received = self.receive(&what, url, integrity, &unread).await?;
        if !received.matches {
            return Err(MirrorFailure::corrupt(&what, &self.name));
        }
        Ok(CurrentFile {
            name: listed.file.clone(),
            integrity,
            checksum: received.content.checksum,
        })
    }
}
