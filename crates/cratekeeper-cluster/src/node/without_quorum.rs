//! What a node may do while no leader confirms it: serve reads for a limited time, unless blob storage shows that it is cut off.
//! The safety argument is in `docs/design/replication.md#reads-without-a-quorum`.

mod allowance;
mod announcing;
mod record;
mod saving;
mod watching;

use std::sync::Arc;
use std::time::Duration;

use cratekeeper_domain::Feature;
use tokio::time::{Instant, timeout};

use self::allowance::{Allowance, Moment};
use self::record::{QuorumRecord, RecordWatch};
use crate::node::Node;
use crate::node::shared_store::StoreUse;

const TICK: Duration = Duration::from_millis(250);
const STORE_TIMEOUT: Duration = Duration::from_secs(3);

/// Why a node must not serve until a leader confirms it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(crate) enum CutOff {
    #[error(
        "this node is cut off: the blob storage shows that a quorum has continued without it. Check the other nodes, and the network to them"
    )]
    FromQuorum,
    #[error(
        "this node is cut off: it has no leader, and the file CLUSTER in the blob storage is missing or has another owner. Check whether the registry was restored elsewhere"
    )]
    FromStore,
}

/// The last confirmation, and what this node has learned since.
#[derive(Debug, Default)]
pub(super) struct WithoutQuorum {
    /// Number of confirmations since the start.
    confirmations: u64,
    allowance: Option<Allowance>,
    watch: RecordWatch,
    cut_off: Option<CutOff>,
    /// The node has found its record in blob storage, which shows no newer copy of the data directory.
    is_newest_copy: bool,
}

impl WithoutQuorum {
    fn left(&self, limit: Duration) -> Option<Duration> {
        let allowance = self.allowance.filter(|_| self.watch.is_recent(Instant::now()))?;
        allowance.left(limit, Moment::now())
    }
}

/// Starts the tasks. Call this before anything can confirm the node.
pub(super) fn start(node: &Arc<Node>) {
    if node.options.reads_without_quorum.is_zero() {
        saving::remove(node);
    } else {
        let allowance = saving::load(node);
        node.without_quorum.lock().allowance = allowance;
        node.keep_running("save the confirmation", saving::keep_saving(node.clone()));
    }
    node.keep_running("write the quorum record", announcing::keep_announcing(node.clone()));
    node.keep_running("watch the quorum record", watching::keep_watching(node.clone()));
}

impl Node {
    /// Records that this node has applied everything acknowledged before `asked`.
    pub(super) fn note_confirmed(&self, asked: Instant) {
        self.health.note_confirmed(asked);
        let renews = !self.options.reads_without_quorum.is_zero()
            && self.health.has_caught_up()
            && !self.uses_other_store();
        let renewed =
            renews.then(|| Allowance::new(asked, self.state.clock.now_ms(), Moment::now()));

        let mut state = self.without_quorum.lock();
        state.confirmations += 1;
        state.allowance = renewed.or(state.allowance);
        state.watch = RecordWatch::default();
        if state.cut_off.take().is_some() {
            tracing::info!("a leader has confirmed this node again");
        }
    }

    pub(super) fn note_newest_copy(&self) {
        self.without_quorum.lock().is_newest_copy = true;
    }

    /// Rules out reads without a quorum until the next confirmation, also after a restart.
    pub(super) fn forfeit_allowance(&self) {
        self.without_quorum.lock().allowance = None;
    }

    /// See `Cluster::knows_tokens_now`.
    pub(crate) fn knows_tokens_now(&self) -> bool {
        self.health.knows_tokens_now() || self.reads_without_quorum_left().is_some()
    }

    /// See `Cluster::reads_without_quorum_left`.
    pub(crate) fn reads_without_quorum_left(&self) -> Option<Duration> {
        let limit = self.options.reads_without_quorum;
        if limit.is_zero() || (self.health.has_quorum() && self.health.knows_tokens_now()) {
            return None;
        }
        // Any news of a leader revokes the lease, so this node is soon either confirmed or behind.
        if !self.health.has_caught_up() || self.lease().is_behind() {
            return None;
        }
        self.without_quorum.lock().left(limit)
    }

    /// A quorum that has lost its data no longer counts, because it can never confirm this node.
    pub(crate) fn cut_off(&self) -> Option<CutOff> {
        let cut_off = self.without_quorum.lock().cut_off;
        cut_off.filter(|why| *why == CutOff::FromStore || !self.is_quorum_lost())
    }

    /// True if requests should fail instead of waiting for a leader.
    pub(super) fn expects_no_leader(&self) -> bool {
        self.lease().is_silent()
            && (self.reads_without_quorum_left().is_some() || self.cut_off().is_some())
            && self.delay().is_none()
    }

    /// True if the leader's quorum record would never appear in this node's blob storage.
    fn uses_other_store(&self) -> bool {
        matches!(self.health.store(), StoreUse::Different { .. })
    }

    /// Returns `None` while a leader of an older release is possible, which would write no record.
    fn quorum_record_name(&self) -> Option<String> {
        let (history, level) = self.installation().ok()?;
        (level >= Feature::QUORUM_RECORD.level).then(|| QuorumRecord::name(&history))
    }

    /// Sleeps, and returns false as soon as the node stops.
    async fn runs_after(&self, pause: Duration) -> bool {
        timeout(pause, self.stopping.cancelled()).await.is_err()
    }
}
