//! The metrics of the disk cache. Their handles are prepared once, because a hit has no time to look them up.

use metrics::{Counter, Gauge, counter, gauge};

#[derive(Debug)]
pub(super) struct Measures {
    pub(super) hits: Counter,
    /// Reads that have started a fill.
    pub(super) misses: Counter,
    /// Reads that have joined the fill of another one.
    pub(super) shared: Counter,
    pub(super) bypasses: Counter,
    pub(super) evictions: Counter,
    pub(super) corrupt_copies: Counter,
    pub(super) write_failures: Counter,
    pub(super) used_bytes: Gauge,
    pub(super) limit_bytes: Gauge,
}

impl Measures {
    pub(super) fn prepare(limit_bytes: u64) -> Measures {
        let requests = |outcome: &'static str| counter!("cratekeeper_disk_cache_requests_total", "outcome" => outcome);
        let measures = Measures {
            hits: requests("hit"),
            misses: requests("miss"),
            shared: requests("shared"),
            bypasses: requests("bypass"),
            evictions: counter!("cratekeeper_disk_cache_evictions_total"),
            corrupt_copies: counter!("cratekeeper_disk_cache_corrupt_copies_total"),
            write_failures: counter!("cratekeeper_disk_cache_write_failures_total"),
            used_bytes: gauge!("cratekeeper_disk_cache_used_bytes"),
            limit_bytes: gauge!("cratekeeper_disk_cache_limit_bytes"),
        };
        measures.limit_bytes.set(limit_bytes as f64);
        measures
    }
}
