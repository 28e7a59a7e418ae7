//! Finds the length of a response for HTTP/1.0, which nginx speaks by default. That version has no chunks, so a body without a length looks
//! complete even if it has broken off.

use axum::body::{Body, HttpBody};
use axum::response::Response;
use cratekeeper_services::app::App;
use cratekeeper_store::spool::Spool;
use futures::{StreamExt, TryStreamExt};
use http::header::{CONTENT_LENGTH, CONTENT_TYPE};
use tokio::time::{Instant, timeout_at};

use crate::error::ApiError;

/// Number of bytes between two checks of the free space. Each check needs a blocking thread.
const SPACE_CHECK_BYTES: usize = 1 << 20;

/// Receives a body of unknown length into a temporary file first. If time or disk space runs out, it is sent without a length. The listener
/// then reports a failure by resetting the connection.
pub(super) async fn with_length(
    app: &App,
    response: Response,
    deadline: Instant,
) -> Result<Response, ApiError> {
    let headers = response.headers();
    let is_endless = headers.get(CONTENT_TYPE).is_some_and(|it| it == "text/event-stream");
    if is_endless
        || headers.contains_key(CONTENT_LENGTH)
        || response.body().size_hint().exact().is_some()
    {
        return Ok(response);
    }

    let (mut head, body) = response.into_parts();
    let mut rest = body.into_data_stream().fuse();
    let mut spool = Spool::new(&app.settings.spool_dir);
    // Uploads and fetches need the space more.
    let kept_bytes = app.settings.disk_reserve_bytes.saturating_mul(4);
    let mut unchecked_bytes = SPACE_CHECK_BYTES;
    while Instant::now() < deadline
        && (unchecked_bytes < SPACE_CHECK_BYTES || spool.has_free(kept_bytes).await)
        && let Ok(next) = timeout_at(deadline, rest.try_next()).await
        && let Some(piece) = next.map_err(incomplete)?
    {
        unchecked_bytes = unchecked_bytes % SPACE_CHECK_BYTES + piece.len();
        spool.write_shared(piece).await.map_err(incomplete)?;
    }

    let file = spool.finish().await.map_err(incomplete)?;
    if rest.is_done() {
        head.headers.insert(CONTENT_LENGTH, file.bytes.into());
    }
    let pieces = file.into_pieces().map_err(axum::Error::new).chain(rest);
    Ok(Response::from_parts(head, Body::from_stream(pieces)))
}

fn incomplete(cause: impl Into<axum::BoxError>) -> ApiError {
    ApiError::disturbed("cannot read the complete file; try again in a moment", cause)
}
