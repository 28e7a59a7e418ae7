//! Finds out whether the tarball store has lost an object that an event names. Clients send only what the registry lacks, so they must learn that.

use cratekeeper_domain::ObjectId;
use cratekeeper_services::app::App;
use cratekeeper_store::StoreError;
use tokio::time::Instant;

use crate::error::ApiError;

/// Returns whether the store lacks the object, or has it with another size. Asks the store, unless it had the object a few minutes ago. Fails if
/// the store does not answer.
pub(crate) async fn is_missing(app: &App, object: ObjectId, bytes: u64) -> Result<bool, ApiError> {
    let now = Instant::now();
    if app.storage.existing_objects.contains(object, now) {
        return Ok(false);
    }
    match app.store.check_object(&object, bytes).await {
        Ok(()) => {
            app.storage.existing_objects.remember(object, now);
            Ok(false)
        }
        Err(error @ (StoreError::Absent(_) | StoreError::Corrupt(_))) => {
            tracing::error!(%object, %error, "the tarball store has lost an object; the next upload of its content repairs it");
            Ok(true)
        }
        Err(error) => Err(error.into()),
    }
}

/// Makes the next [`is_missing`] ask the store, for example because a read has not found the object.
pub(crate) fn forget(app: &App, object: ObjectId) {
    app.storage.existing_objects.forget(object);
}
