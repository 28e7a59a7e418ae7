//! Receives and validates files before they are stored.

use std::io;

use cratekeeper_base::spawn_blocking;
use cratekeeper_domain::Rejection;
use cratekeeper_services::app::App;
use cratekeeper_store::spool::{Spool, SpoolReader, SpooledFile};

use crate::error::ApiError;
use crate::request::body::IncomingBody;

/// Returns a temporary file for an upload, which leaves the node's reserve free.
pub(crate) fn new_spool(app: &App) -> Spool {
    Spool::with_reserve(&app.settings.spool_dir, app.settings.disk_reserve_bytes)
}

/// Receives a whole body and hashes the file in it. `file_part` validates each piece, and returns the part of it that belongs to the file.
pub async fn receive_file(
    app: &App,
    mut incoming: IncomingBody,
    mut file_part: impl FnMut(&[u8]) -> Result<&[u8], Rejection>,
) -> Result<SpooledFile, ApiError> {
    if !app.cluster.has_room() {
        return Err(ApiError::disk_full());
    }
    let mut spool = new_spool(app);
    while let Some(piece) = incoming.next().await? {
        spool.write(file_part(&piece)?).await.map_err(no_disk_access)?;
    }
    spool.finish().await.map_err(no_disk_access)
}

/// Validates a file on a blocking thread, so that other requests are not delayed. `validate` gets its content and size.
pub async fn validate_file<T: Send + 'static>(
    file: SpooledFile,
    validate: impl FnOnce(&mut SpoolReader, u64) -> Result<T, Rejection> + Send + 'static,
) -> Result<(SpooledFile, T), ApiError> {
    spawn_blocking(move || {
        let mut reading = file.open().map_err(no_disk_access)?;
        let validated = validate(&mut reading, file.bytes);
        if let Some(fault) = reading.failed() {
            return Err(no_disk_access(fault));
        }
        Ok((file, validated?))
    })
    .await?
}

pub(crate) fn no_disk_access(error: io::Error) -> ApiError {
    if error.kind() == io::ErrorKind::FileTooLarge {
        return ApiError::no_local_space();
    }
    ApiError::disturbed(
        "this node cannot accept uploads at the moment; nothing was published",
        error,
    )
}
