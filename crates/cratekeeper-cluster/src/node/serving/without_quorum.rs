//! What a node may do while no leader confirms it: serve reads for a limited time, unless blob storage shows that it is cut off.
//! The safety argument is in `docs/design/replication.md#reads-without-a-quorum`.

mod allowance;
mod announcing;
mod record;
mod saving;
mod watching;

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, timeout};

use self::allowance::{Allowance, Moment};
use self::record::{QuorumRecord, RecordWatch};
use crate::api::{Failure, StoreUse};
use crate::node::Node;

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
        "this node is cut off: it has no leader, and the blob storage has no file CLUSTER. If it was emptied, refill it with `cratekeeper restore --packages-only`, and restore the quorum"
    )]
    NoClaim,
    #[error(
        "this node is cut off: it has no leader, and the file CLUSTER in the blob storage is that of another registry or of a refill. If the registry was restored elsewhere, stop this node. Otherwise, restore the quorum"
    )]
    OtherClaim,
}

/// The last confirmation, and what this node has learned since.
#[derive(Debug, Default)]
pub(crate) struct WithoutQuorum {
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
pub(crate) fn start(node: &Arc<Node>) {
    if node.options.reads_without_quorum.is_zero() {
        // Without the setting, nothing would erase the file when the node is cut off.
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
    pub(crate) fn note_confirmed(&self, asked: Instant) {
        self.health.note_confirmed(asked);
        self.observe(crate::serving::Observation::Confirmed {
            asked,
            quorum_ms: self.state.clock.now_ms(),
        });
        let renews = !self.options.reads_without_quorum.is_zero()
            && self.health.has_caught_up()
            && !self.is_disqualified();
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

    pub(crate) fn note_newest_copy(&self) {
        self.observe(crate::serving::Observation::OwnRecord);
        self.without_quorum.lock().is_newest_copy = true;
    }

    /// Rules out reads without a quorum until the next confirmation, also after a restart.
    pub(crate) fn forfeit_allowance(&self) {
        self.without_quorum.lock().allowance = None;
    }

    /// Like `forfeit_allowance`, but also before the file is loaded, or right before the process exits.
    pub(crate) fn erase_confirmation(&self) {
        self.observe(crate::serving::Observation::DataInDoubt);
        self.forfeit_allowance();
        saving::remove(self);
    }

    /// See `Cluster::knows_tokens_now`.
    pub(crate) fn knows_tokens_now(&self) -> bool {
        self.health.knows_tokens_now() || self.reads_without_quorum_left().is_some()
    }

    /// See `Cluster::reads_without_quorum_left`. From the first heartbeat on, requests wait for the leader instead.
    pub(crate) fn reads_without_quorum_left(&self) -> Option<Duration> {
        self.ready_without_quorum_left().filter(|_| self.lease().is_silent())
    }

    /// Also covers the time between that heartbeat and the confirmation, so that readiness has no gap.
    pub(super) fn ready_without_quorum_left(&self) -> Option<Duration> {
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

    /// A quorum that has lost its data no longer counts, because it can never confirm this node. But while the record changes, a quorum
    /// exists, and empty nodes have only taken its old addresses.
    pub(crate) fn cut_off(&self) -> Option<CutOff> {
        let (why, may_be_changing) = {
            let state = self.without_quorum.lock();
            (state.cut_off?, state.watch.is_recent(Instant::now()) && !state.watch.is_still())
        };
        (why != CutOff::FromQuorum || may_be_changing || !self.is_quorum_lost()).then_some(why)
    }

    /// Explains why a node with the setting and without a leader does not serve.
    pub(super) fn why_quorum_is_needed(&self) -> Option<String> {
        let limit = self.options.reads_without_quorum;
        let is_alone = self.member().is_some() && self.lease().is_silent();
        if limit.is_zero() || !is_alone || self.health.has_quorum() {
            return None;
        }

        let state = self.without_quorum.lock();
        let why = match state.allowance {
            None => "it has no valid confirmation by a leader",
            Some(allowance) if allowance.left(limit, Moment::now()).is_none() => {
                "registry.reads_without_quorum_seconds have passed"
            }
            Some(_) if state.watch.is_recent(Instant::now()) => return None,
            Some(_) => "it must first read the file CLUSTER and the quorum record in blob storage",
        };
        Some(format!("it cannot serve without a quorum, because {why}"))
    }

    /// True if requests should fail instead of waiting for a leader.
    pub(crate) fn expects_no_leader(&self) -> bool {
        self.lease().is_silent()
            && (self.reads_without_quorum_left().is_some() || self.cut_off().is_some())
            && self.delay().is_none()
    }

    /// True if this node is being removed, must not start again, or would never see the leader's quorum record in its blob storage.
    fn is_disqualified(&self) -> bool {
        let is_refused = matches!(*self.failure.borrow(), Some(Failure::Refused(_)));
        is_refused
            || self.is_leaving()
            || self.member().is_some_and(|member| member.network.is_refused())
            || matches!(self.health.store(), StoreUse::Different { .. })
    }

    /// Returns `None` until this node has the history at a level at which it may serve.
    fn quorum_record_name(&self) -> Option<String> {
        let (history, _) = self.installation().ok()?;
        self.has_supported_level().then(|| QuorumRecord::name(&history))
    }

    /// Sleeps, and returns false as soon as the node stops.
    pub(crate) async fn runs_after(&self, pause: Duration) -> bool {
        timeout(pause, self.stopping.cancelled()).await.is_err()
    }
}
