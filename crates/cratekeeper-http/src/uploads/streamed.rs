//! Writes a plain file to a new object while it arrives, like a layer, and publishes it. It is never complete on the disk of this node.

use std::sync::Arc;

use bytes::Bytes;
use cratekeeper_domain::{Checksum, Command, ObjectId, Rejection};
use cratekeeper_services::app::App;
use cratekeeper_store::{ObjectWriter, StoredFile};
use futures::TryStreamExt;
use sha2::{Digest, Sha256};
use tokio::time::timeout;
use tracing::Instrument;

use super::objects::{is_known, known_file};
use super::quotas::admit_events;
use super::{TakenSpace, UploadSpace};
use crate::error::ApiError;
use crate::limits::REPAIR_WAIT_MAX;
use crate::request::caller::Caller;

/// A file that is being received. If this is dropped before [`StreamedFile::publish`], nothing is left of it.
pub(crate) struct StreamedFile {
    app: Arc<App>,
    writer: ObjectWriter,
    sha256: Sha256,
    /// Number of bytes so far.
    pub bytes: u64,
    _space: TakenSpace,
}

impl StreamedFile {
    /// Rejects a file whose announced size is too large, and waits for a slot.
    pub(crate) async fn begin(
        app: &Arc<App>,
        space: &UploadSpace,
        caller: &Caller,
        announced_bytes: u64,
    ) -> Result<StreamedFile, ApiError> {
        must_fit(app, announced_bytes)?;
        app.store.must_have_space(announced_bytes).await?;
        Ok(StreamedFile {
            app: Arc::clone(app),
            _space: space.take_for_object(app, caller).await?,
            writer: app.store.write_object(&app.settings.spool_dir).await?,
            sha256: Sha256::new(),
            bytes: 0,
        })
    }

    pub(crate) async fn write(&mut self, piece: Bytes) -> Result<(), ApiError> {
        self.bytes += piece.len() as u64;
        must_fit(&self.app, self.bytes)?;
        self.sha256.update(&piece);
        Ok(self.writer.write(piece).await?)
    }

    /// Returns the checksum of all bytes so far.
    pub(crate) fn checksum(&self) -> Checksum {
        Checksum(self.sha256.clone().finalize().into())
    }

    /// Stores the file and executes the command, which has no other file and names no object yet. This continues if the client stops waiting.
    pub(crate) async fn publish(self, caller: &Caller, command: Command) -> Result<(), ApiError> {
        let publishing = self.store_and_execute(caller.clone(), command);
        tokio::spawn(publishing.in_current_span()).await?
    }

    async fn store_and_execute(self, caller: Caller, mut command: Command) -> Result<(), ApiError> {
        let checksum = self.checksum();
        let predicted = caller.dry_run(command.clone()).await?;
        admit_events(&self.app, &caller, &predicted).await?;

        if is_known(&predicted, checksum) {
            let known = known_file(&self.app, &command, checksum)?;
            command.put_in_object(checksum, ObjectId::UNSTORED);
            caller.execute(command).await?;
            // Reading gigabytes takes longer than balancers wait, so the answer does not wait for all of it.
            let repairing = tokio::spawn(self.repair(known).in_current_span());
            return match timeout(REPAIR_WAIT_MAX, repairing).await {
                Ok(repaired) => repaired?,
                Err(_) => Ok(()),
            };
        }

        command.put_in_object(checksum, self.writer.finish(Some(checksum)).await?);
        caller.execute(command).await.map(drop)
    }

    /// Copies the upload to the object of the published file if that is missing or corrupt. The sweep deletes the upload's own object.
    async fn repair(self, known: Option<StoredFile>) -> Result<(), ApiError> {
        let (checksum, bytes, store) = (self.checksum(), self.bytes, &self.app.store);
        let Some(object) = known.and_then(|file| file.object()) else {
            return Ok(());
        };
        if store.has_intact_object(&object, checksum, bytes).await? {
            return Ok(());
        }

        store.must_have_space(bytes).await?;
        let sent = self.writer.finish(Some(checksum)).await?;
        let mut pieces = store.read_object(&sent, 0..bytes, Some(checksum)).await?;
        let uploads = &self.app.settings.spool_dir;
        let mut copy = store.copy_object(object, uploads).await?;
        while let Some(piece) = pieces.try_next().await? {
            copy.write(piece).await?;
        }
        copy.finish(Some(checksum)).await?;
        tracing::warn!(%object, %checksum, "repaired a missing or corrupt object with an upload of the same file");
        Ok(())
    }
}

fn must_fit(app: &App, bytes: u64) -> Result<(), ApiError> {
    let bytes_max = app.settings.packages.plain_file_bytes_max;
    if bytes <= bytes_max {
        return Ok(());
    }
    let sentence = format!(
        "the file is too large: the maximum is {bytes_max} bytes; ask an administrator for a higher `packages.plain_file_bytes_max`"
    );
    Err(Rejection::too_large(sentence).into())
}
