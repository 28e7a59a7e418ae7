//! The result of a publish, as a response and in the metrics.

use axum::Json;
use cratekeeper_api::{PublishResponse, Warnings};
use tokio::time::Instant;

use crate::error::ApiError;

/// The effect of a successful publish.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Outcome {
    Published,
    /// All versions existed with the same tarballs, so nothing has changed.
    AlreadyPublished,
    /// The client only asked whether it could publish.
    DryRun,
}

impl Outcome {
    fn label(self) -> &'static str {
        match self {
            Outcome::Published => "accepted",
            Outcome::AlreadyPublished => "already",
            Outcome::DryRun => "checked",
        }
    }
}

/// A successful publish.
pub(super) struct Receipt {
    pub(super) outcome: Outcome,
    /// Messages that cargo prints.
    pub(super) warnings: Vec<String>,
}

/// Waits for a publish, measures it, and returns the response.
pub(super) async fn respond(
    publish: impl Future<Output = Result<Receipt, ApiError>>,
) -> Result<Json<PublishResponse>, ApiError> {
    let mut timer = PublishTimer { started: Instant::now(), label: "abandoned" };
    let receipt = publish.await.inspect_err(|error| timer.label = error.kind().label())?;
    timer.label = receipt.outcome.label();

    let warnings = Warnings {
        invalid_categories: Vec::new(),
        invalid_badges: Vec::new(),
        other: receipt.warnings,
    };
    Ok(Json(PublishResponse { warnings }))
}

/// Records the metrics on drop, so that a publish counts even if its client disconnects.
struct PublishTimer {
    started: Instant,
    label: &'static str,
}

impl Drop for PublishTimer {
    fn drop(&mut self) {
        metrics::counter!("cratekeeper_publishes_total", "outcome" => self.label).increment(1);
        metrics::histogram!("cratekeeper_publish_duration_seconds")
            .record(self.started.elapsed().as_secs_f64());
    }
}
