//! Stores files under their checksum. This continues after a publish had to be answered, so that publishing again succeeds.

use cratekeeper_base::with_causes;
use cratekeeper_store::Store;
use cratekeeper_store::spool::SpooledFile;
use tracing::Instrument;

use super::Uploads;
use crate::error::ApiError;

impl Uploads {
    /// Returns when the file is in the store. Storing continues if the caller stops waiting, and still holds `permits`. It ends when
    /// the store's time limit is reached or the node stops.
    pub async fn store(
        &self,
        store: &Store,
        file: SpooledFile,
        permits: impl Send + 'static,
    ) -> Result<(), ApiError> {
        // After another upload of the same bytes, the store has them already.
        let turn = self.turns.of(file.checksum).lock_owned().await;
        let store = store.clone();
        let storing = async move {
            let stored = store.put(&file.checksum, file.source.clone(), file.bytes).await;
            if let Err(error) = &stored {
                // The caller may have stopped waiting, and then cannot log the error.
                tracing::warn!(checksum = %file.checksum, error = %with_causes(error), "cannot store a tarball");
            }
            drop((file, permits, turn));
            stored
        };
        Ok(tokio::spawn(storing.in_current_span()).await??)
    }
}
