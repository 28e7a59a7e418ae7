//! Records advisories, so that rules can use them on every node. Only the leader reads their source, except for the first time. Until then,
//! builds get no new mirrored crates, because malware is not known yet.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use cratekeeper_base::now_ms;
use cratekeeper_base::with_causes;
use cratekeeper_cluster::{Cluster, LeaderTask, LeaderTurn};
use cratekeeper_domain::limits::ADVISORIES_PER_EVENT_MAX;
use cratekeeper_domain::{Actor, Advisory, AdvisoryKind, AdvisoryList, PolicyCommand};
use cratekeeper_store::Store;
use cratekeeper_upstream::AdvisorySource;
use futures::future::BoxFuture;

use super::advisory_reading::AdvisoryReading;

const READ_INTERVAL: Duration = Duration::from_secs(60 * 60);
/// Time until the next attempt after a failure.
const RETRY_INTERVAL: Duration = Duration::from_secs(5 * 60);
const FIRST_RETRY_INTERVAL: Duration = Duration::from_secs(15);
const RECORD_TIMEOUT: Duration = Duration::from_secs(30);

/// Log target of the failures before the first success. `cratekeeper dev` prints its own message about those.
pub(crate) const FIRST_READ_TARGET: &str = "cratekeeper_mirror::advisories::first";

/// The advisories of `policy.advisories`.
pub struct RustSec {
    pub(crate) source: Option<AdvisorySource>,
    pub(crate) reading: AdvisoryReading,
    cluster: Cluster,
    /// Spares each request a look at the policy.
    are_recorded: AtomicBool,
}

impl RustSec {
    pub(crate) fn new(source: Option<AdvisorySource>, cluster: &Cluster, store: &Store) -> RustSec {
        let reading = AdvisoryReading::new(store.mirror_records());
        RustSec { source, reading, cluster: cluster.clone(), are_recorded: AtomicBool::new(false) }
    }

    /// Returns whether rules cannot recognize malware yet. Without a source, there is nothing to wait for.
    pub fn is_awaited(&self) -> bool {
        if self.source.is_none() || self.are_recorded.load(Ordering::Relaxed) {
            return false;
        }
        let are_recorded = self.changed_ms().is_some();
        self.are_recorded.store(are_recorded, Ordering::Relaxed);
        !are_recorded
    }

    /// Returns when advisories were last recorded, as far as this node knows.
    pub(crate) fn changed_ms(&self) -> Option<u64> {
        self.cluster.read().policy().ok()?.advisories_changed_ms
    }

    /// Returns only if there is no source.
    pub async fn maintain(&self) {
        if let Some(source) = &self.source {
            let recorder = Recorder { advisories: self, source, missing: BTreeSet::new() };
            tokio::join!(self.cluster.run_as_leader(recorder), self.reading.keep_following());
        }
    }

    /// The leader may not have a source yet, while the nodes are restarted with one. So every node can record the first advisories. A node
    /// can lead before it has caught up, and an attempt would then fail.
    fn may_record(&self) -> bool {
        self.cluster.read().policy().is_ok() && (self.cluster.is_leader() || self.is_awaited())
    }

    /// Records how the source has changed. The error is a message for the operator.
    async fn read(
        &self,
        source: &AdvisorySource,
        missing: &mut BTreeSet<String>,
    ) -> Result<(), String> {
        let policy = self.cluster.read().policy().map_err(|error| with_causes(&error))?;
        // Until this node has read the source, the metric shows how old the recorded advisories can be.
        measure(policy.advisories_changed_ms.unwrap_or(0));
        let list = source.read().await.map_err(|fault| with_causes(&fault))?;
        report_invalid(&list);
        let mut changes = list.changes(policy.advisories.recorded());
        // Clients can use mirrored crates as soon as the first part is recorded.
        changes.changed.sort_by_key(|advisory| advisory.kind != AdvisoryKind::Malicious);
        let gone = changes.missing.intersection(missing);
        let gone: Vec<String> = gone.chain(&changes.withdrawn).cloned().collect();
        tracing::info!(
            advisories = list.len(),
            changed = changes.changed.len(),
            gone = gone.len(),
            "advisories read"
        );
        for changed in changes.changed.chunks(ADVISORIES_PER_EVENT_MAX) {
            self.record(changed.to_vec(), Vec::new()).await?;
        }
        if !gone.is_empty() {
            self.record(Vec::new(), gone).await?;
        }
        *missing = changes.missing;
        measure(now_ms());
        Ok(())
    }

    async fn record(&self, changed: Vec<Advisory>, gone: Vec<String>) -> Result<(), String> {
        let command = PolicyCommand::RecordAdvisories { changed, gone }.into();
        let executed = self.cluster.execute_within(Actor::default(), command, RECORD_TIMEOUT).await;
        executed.map(drop).map_err(|error| with_causes(&error))
    }
}

/// A node that becomes the leader reads the source immediately.
struct Recorder<'a> {
    advisories: &'a RustSec,
    source: &'a AdvisorySource,
    /// Recorded advisories that had no file the last time. Someone may have been copying the files, so they must be missing twice.
    missing: BTreeSet<String>,
}

impl LeaderTask for Recorder<'_> {
    fn time_ms(&self, cluster: &Cluster) -> Option<u64> {
        self.advisories.may_record().then(|| cluster.time_ms())
    }

    fn run(&mut self, _: LeaderTurn) -> BoxFuture<'_, Duration> {
        Box::pin(async move {
            let result = self.advisories.read(self.source, &mut self.missing).await;
            self.advisories.reading.note(&result).await;
            match result {
                Ok(()) => READ_INTERVAL,
                Err(error) if !self.advisories.is_awaited() => {
                    tracing::error!(
                        error,
                        "cannot read the advisories; those that are recorded stay in use"
                    );
                    RETRY_INTERVAL
                }
                Err(error) => {
                    tracing::error!(
                        target: FIRST_READ_TARGET,
                        error,
                        "cannot read the advisories; until they were read once, builds get only the mirrored crates that they have used before"
                    );
                    FIRST_RETRY_INTERVAL
                }
            }
        })
    }
}

fn report_invalid(list: &AdvisoryList) {
    if let Some((id, reason)) = list.invalid.first_key_value() {
        let invalid = list.invalid.len();
        tracing::warn!(invalid, first = id, reason, "some advisories are invalid and do not count");
    }
}

fn measure(read_ms: u64) {
    let seconds = Duration::from_millis(read_ms).as_secs_f64();
    metrics::gauge!("cratekeeper_advisories_read_timestamp_seconds").set(seconds);
}
