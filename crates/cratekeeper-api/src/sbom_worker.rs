//! The calls of the worker that lists the contents of images.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct SbomQueue {
    /// The most urgent image without a list from a worker.
    pub next: Option<QueuedImage>,
    /// Sequence number at which the queue is empty. If both fields are null, the node has not finished its search: ask again.
    pub empty_at: Option<u64>,
}

/// The manifest of one platform.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct QueuedImage {
    #[schema(example = "shop/api")]
    pub image: String,
    pub digest: String,
    pub media_type: String,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({"reason": "the image has more than 500000 files"}))]
pub struct SbomFailure {
    /// Why the worker has no list. Audits show its beginning.
    pub reason: String,
}
