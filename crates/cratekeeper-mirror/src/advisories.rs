//! Records advisories, so that rules can use them on every node. Only the leader reads their source, except for the first time. Until then,
//! no one can use mirrored crates, because malware is not known yet.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use cratekeeper_base::with_causes;
use cratekeeper_cluster::{Cluster, LeaderSchedule, ReadError};
use cratekeeper_domain::limits::ADVISORIES_PER_EVENT_MAX;
use cratekeeper_domain::{Actor, Advisory, AdvisoryKind, AdvisoryList, Feature, PolicyCommand};
use cratekeeper_upstream::AdvisorySource;
use tokio::time::{Instant, sleep};

use super::advisory_reading::AdvisoryReading;
use super::execute;

const READ_INTERVAL: Duration = Duration::from_secs(60 * 60);
/// Time until the next attempt after a failure.
const RETRY_INTERVAL: Duration = Duration::from_secs(5 * 60);
const FIRST_RETRY_INTERVAL: Duration = Duration::from_secs(15);
const RECORD_TIMEOUT: Duration = Duration::from_secs(30);
/// Time after the start of a node in which requests wait for the first advisories. cargo gives up after 30 seconds.
pub(super) const FIRST_TIMEOUT: Duration = Duration::from_secs(20);
/// How often a waiting request looks for them.
const FIRST_CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// Log target of the failures before the first success. `cratekeeper dev` prints its own message about those.
pub(crate) const FIRST_READ_TARGET: &str = "cratekeeper_mirror::advisories::first";

/// Whether rules can already recognize malware.
pub struct FirstAdvisories {
    are_recorded: AtomicBool,
    deadline: Instant,
}

impl FirstAdvisories {
    /// Without a source of advisories, there is nothing to wait for.
    pub(super) fn new(has_source: bool) -> FirstAdvisories {
        FirstAdvisories {
            are_recorded: AtomicBool::new(!has_source),
            deadline: Instant::now() + FIRST_TIMEOUT,
        }
    }

    /// Waits until advisories are recorded. Returns false if that takes too long.
    pub async fn wait(&self, cluster: &Cluster) -> Result<bool, ReadError> {
        while !self.are_recorded.load(Ordering::Relaxed) {
            let is_late = self.deadline < Instant::now();
            match cluster.policy() {
                Ok(policy) if policy.advisories_changed_ms.is_some() => {
                    self.are_recorded.store(true, Ordering::Relaxed);
                }
                Ok(_) if is_late => return Ok(false),
                Err(error) if is_late => return Err(error),
                Ok(_) | Err(_) => sleep(FIRST_CHECK_INTERVAL).await,
            }
        }
        Ok(true)
    }
}

/// Never returns. A node that becomes the leader reads the source immediately.
pub async fn record_advisories(
    source: AdvisorySource,
    cluster: Cluster,
    reading: Arc<AdvisoryReading>,
) {
    let mut reader = AdvisoryReader { source, cluster, missing: BTreeSet::new() };
    let mut schedule = LeaderSchedule::default();
    loop {
        schedule.next(|| reader.may_record().then(|| reader.cluster.time_ms())).await;
        let result = reader.read().await;
        reading.note(&result).await;
        schedule.pause(match result {
            Ok(()) => READ_INTERVAL,
            Err(error) if reader.has_recorded() => {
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
                    "cannot read the advisories; until they were read once, no one can use mirrored crates"
                );
                FIRST_RETRY_INTERVAL
            }
        });
    }
}

struct AdvisoryReader {
    source: AdvisorySource,
    cluster: Cluster,
    /// Recorded advisories that had no file the last time. Someone may have been copying the files, so they must be missing twice.
    missing: BTreeSet<String>,
}

impl AdvisoryReader {
    /// The leader may not have a source yet, while the nodes are restarted with one. So every node can record the first advisories. A node
    /// can lead before it has caught up, and an attempt would then fail.
    fn may_record(&self) -> bool {
        let level = self.cluster.feature_level();
        level.is_ok_and(|level| Feature::MIRRORS.level <= level)
            && self.cluster.policy().is_ok()
            && (self.cluster.is_leader() || !self.has_recorded())
    }

    /// Returns whether any advisories are recorded, as far as this node knows.
    fn has_recorded(&self) -> bool {
        let policy = self.cluster.policy();
        policy.is_ok_and(|policy| policy.advisories_changed_ms.is_some())
    }

    /// Records how the source has changed. The error is a message for the operator.
    async fn read(&mut self) -> Result<(), String> {
        let policy = self.cluster.policy();
        let policy = policy.map_err(|error| with_causes(&error))?;
        // Until this node has read the source, the metric shows how old the recorded advisories can be.
        measure(policy.advisories_changed_ms.unwrap_or(0));
        let list = self.source.read().await;
        let list = list.map_err(|fault| with_causes(&fault))?;
        report_invalid(&list);
        let mut changes = list.changes(policy.advisories.recorded());
        // Clients can use mirrored crates as soon as the first part is recorded.
        changes.changed.sort_by_key(|advisory| advisory.kind != AdvisoryKind::Malicious);
        let gone = changes.missing.intersection(&self.missing);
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
        self.missing = changes.missing;
        let now = SystemTime::now().duration_since(UNIX_EPOCH);
        measure(now.map_or(0, |now| u64::try_from(now.as_millis()).unwrap_or(u64::MAX)));
        Ok(())
    }

    async fn record(&self, changed: Vec<Advisory>, gone: Vec<String>) -> Result<(), String> {
        let command = PolicyCommand::RecordAdvisories { changed, gone }.into();
        let executed = execute(&self.cluster, Actor::default(), command, RECORD_TIMEOUT).await;
        executed.map(drop).map_err(|error| with_causes(&error))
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
