//! Measures every call to the store and adds a span to the request's trace.

use std::sync::LazyLock;
use std::time::Instant;

use cratekeeper_base::Handles;
use futures::StreamExt;
use metrics::{Counter, Histogram};
use tracing::Instrument;

use crate::error::StoreError;
use crate::store::Store;
use crate::verified::ChunkStream;

static REQUESTS: Handles<[&str; 3], Counter> = Handles::empty();
static DURATIONS: Handles<[&str; 2], Histogram> = Handles::empty();
static READ_BYTES: LazyLock<Counter> =
    LazyLock::new(|| metrics::counter!("cratekeeper_tarball_store_read_bytes_total"));

/// Creates the counters of lost tarballs. Alerts cannot see the first increase of a counter that does not exist yet.
pub(crate) fn prepare(store: &'static str) {
    for outcome in ["absent", "corrupt"] {
        metrics::counter!(
            "cratekeeper_tarball_store_requests_total",
            "store" => store, "operation" => "get", "outcome" => outcome
        )
        .increment(0);
    }
    metrics::counter!("cratekeeper_tarball_streams_failed_total", "outcome" => "corrupt")
        .increment(0);
}

impl Store {
    /// Runs one call to the store, with metrics and a span.
    pub(crate) async fn call<T>(
        &self,
        operation: &'static str,
        call: impl Future<Output = Result<T, StoreError>>,
    ) -> Result<T, StoreError> {
        let store = self.kind();
        let kind = match self {
            Store::Disk(_) => "internal",
            Store::S3(_) => "client",
        };
        let span = tracing::info_span!(
            "tarball store",
            otel.kind = kind,
            store,
            operation,
            outcome = tracing::field::Empty
        );
        let started = Instant::now();
        let mut result = call.instrument(span.clone()).await;
        if matches!(result, Err(StoreError::Absent(_))) {
            result = self.must_not_differ().await.and(result);
        }
        let outcome = result.as_ref().map_or_else(outcome_of, |_| "ok");
        span.record("outcome", outcome);
        self.count(operation, outcome);
        if !self.is_in_backup() {
            let create = || {
                metrics::histogram!(
                    "cratekeeper_tarball_store_request_duration_seconds",
                    "store" => store, "operation" => operation
                )
            };
            DURATIONS.get([operation, store], create).record(started.elapsed().as_secs_f64());
        }
        result
    }

    pub(crate) fn count(&self, operation: &'static str, outcome: &'static str) {
        if self.is_in_backup() {
            return;
        }
        let create = || {
            metrics::counter!(
                "cratekeeper_tarball_store_requests_total",
                "store" => self.kind(), "operation" => operation, "outcome" => outcome
            )
        };
        REQUESTS.get([operation, outcome, self.kind()], create).increment(1);
    }

    /// Not counted, because a problem with the location of backups does not affect clients.
    fn is_in_backup(&self) -> bool {
        match self {
            Store::Disk(disk) => disk.in_backup,
            Store::S3(s3) => s3.in_backup,
        }
    }

    /// Counts a tarball that is now in the store, even if it was there before.
    pub(crate) fn count_stored(&self, bytes: u64) {
        if !self.is_in_backup() {
            metrics::counter!("cratekeeper_tarball_store_written_bytes_total").increment(bytes);
        }
    }

    /// Counts the bytes that are read from a stream, and streams that end with an error.
    pub(crate) fn count_read(&self, stream: ChunkStream) -> ChunkStream {
        if self.is_in_backup() {
            return stream;
        }
        let read = &*READ_BYTES;
        Box::pin(stream.inspect(move |chunk| match chunk {
            Ok(chunk) => read.increment(chunk.len() as u64),
            Err(error) => {
                let outcome = match error {
                    StoreError::Corrupt(_) => "corrupt",
                    _ => "broken",
                };
                metrics::counter!("cratekeeper_tarball_streams_failed_total", "outcome" => outcome)
                    .increment(1);
            }
        }))
    }

    fn kind(&self) -> &'static str {
        match self {
            Store::Disk(_) => "disk",
            Store::S3(_) => "s3",
        }
    }
}

pub(crate) fn outcome_of(error: &StoreError) -> &'static str {
    match error {
        StoreError::Absent(_) => "absent",
        StoreError::Corrupt(_) => "corrupt",
        StoreError::Unavailable(_) | StoreError::NotShared(_) => "unavailable",
        // One file is too large. That must not fire the alert about a failing store.
        StoreError::NoSpace { .. } => "no_space",
    }
}
