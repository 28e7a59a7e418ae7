//! The last confirmation by a leader, and what the node has learned since. It decides whether tokens can be trusted, and for how long reads
//! continue without a quorum. The safety argument is in `docs/design/replication.md#reads-without-a-quorum`.

use std::time::Duration;

use tokio::time::Instant;

use super::ServingState;
use super::grace_period::GracePeriod;
use super::missing_voters::MissingVoters;
use super::quorum_record::RecordWatch;
use super::signals::{Moment, Signals};
use crate::api::Delay;

/// A node hears from a quorum once a second, and after an election.
const QUORUM_LOST_AFTER: Duration = Duration::from_secs(5);
/// Elections are much shorter, so a node without a quorum for this long expects none soon.
const STRANDED_AFTER: Duration = Duration::from_secs(10);
/// After this time without a confirmation, a delay counts as an outage.
const DELAY_MAX: Duration = Duration::from_secs(60);
/// One second. Ticks are counted, so that a process that was paused first listens for its leader.
pub(super) const LEADERLESS_TICKS: u32 = 20;
/// Three seconds, for which a node may hear a leader and lack its changes. The quorum record names such a node as present, so it would not stop it.
pub(super) const LAGGING_TICKS_MAX: u32 = 60;

/// How blob storage has shown that the registry continues without this node. Only a confirmation ends that.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Partition {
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

/// A read index that this node has applied. It covers everything that was acknowledged before `asked`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Confirmation {
    pub(super) asked: Instant,
    pub(super) applied: Instant,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Contact {
    pub(super) confirmation: Option<Confirmation>,
    /// Other nodes can do better, so no delay counts until the next confirmation.
    pub(super) has_outage: bool,
    /// `None` while the node may not read without a quorum. The file `CONFIRMED` follows this.
    pub(crate) grace_period: Option<GracePeriod>,
    /// The cluster has refused this node, or it must not start again. It gets no further grace period.
    pub(super) is_refused: bool,
    pub(super) silent_ticks: u32,
    pub(super) lagging_ticks: u32,
    pub(super) record: RecordWatch,
    /// See [`ServingState::partition`] for whether it still counts.
    pub(crate) found_partition: Option<Partition>,
    /// Set while too few voters answer.
    pub(crate) missing_voters: Option<MissingVoters>,
    /// Whether the state had a feature level at which it may serve, when those voters were missing.
    pub(super) has_supported_level: bool,
}

impl Contact {
    /// True if a quorum has confirmed the state of this node in the last seconds.
    pub(crate) fn has_quorum(&self, now: Instant) -> bool {
        self.is_confirmed_within(QUORUM_LOST_AFTER, now)
    }

    /// True if the node has had neither a heartbeat nor a confirmation for a second. It then looks for a quorum in blob storage.
    pub(crate) fn is_leaderless(&self) -> bool {
        self.silent_ticks >= LEADERLESS_TICKS
    }

    /// True if holding a change is useless. A node that has just started is never stranded.
    pub(super) fn is_stranded(&self, now: Instant) -> bool {
        self.confirmation.is_some() && !self.is_confirmed_within(STRANDED_AFTER, now)
    }

    pub(super) fn is_quorum_lost(&self) -> bool {
        self.missing_voters.as_ref().is_some_and(MissingVoters::is_quorum_lost)
    }

    /// True if a read of blob storage is outdated, because a leader has confirmed the node since it `began`.
    pub(super) fn is_confirmed_since(&self, began: Instant) -> bool {
        self.confirmation.is_some_and(|it| began <= it.applied)
    }

    pub(super) fn count_tick(&mut self, is_silent: bool, lacks_commits: bool) {
        self.silent_ticks = if is_silent { LEADERLESS_TICKS.min(self.silent_ticks + 1) } else { 0 };
        if !is_silent && lacks_commits {
            self.lagging_ticks = self.lagging_ticks.saturating_add(1);
        }
        if self.lagging_ticks > LAGGING_TICKS_MAX {
            self.grace_period = None;
        }
    }

    fn is_confirmed_within(&self, limit: Duration, now: Instant) -> bool {
        self.confirmation.is_some_and(|it| now.duration_since(it.asked) <= limit)
    }
}

impl ServingState {
    /// The delay for which requests should wait instead of failing, because no other node would be faster.
    pub(crate) fn delay(&self, signals: &Signals) -> Option<Delay> {
        let cause = signals.delay_sign?;
        let waited = signals.now.monotonic.duration_since(self.contact.confirmation?.applied);
        (!self.contact.has_outage && waited <= DELAY_MAX).then_some(cause)
    }

    /// A quorum that has lost its data does not count, because it can never confirm this node. But while the record changes, a quorum exists,
    /// and empty nodes have only taken its old addresses.
    pub(crate) fn partition(&self, now: Moment) -> Option<Partition> {
        let (found, record) = (self.contact.found_partition?, &self.contact.record);
        let may_be_changing = record.is_recent(now.monotonic) && !record.is_still();
        (found != Partition::FromQuorum || may_be_changing || !self.contact.is_quorum_lost())
            .then_some(found)
    }

    /// How much longer this node serves reads without a quorum. From the first heartbeat on, requests wait for the leader instead.
    pub(crate) fn grace_period_left(&self, signals: &Signals) -> Option<Duration> {
        self.grace_period_for_probes(signals).filter(|_| signals.is_silent)
    }

    /// Also covers the time between that heartbeat and the confirmation, so that readiness has no gap.
    pub(super) fn grace_period_for_probes(&self, signals: &Signals) -> Option<Duration> {
        let now = signals.now;
        let is_needed = !self.contact.has_quorum(now.monotonic) || !self.has_recent_tokens(now);
        // Any news of a leader revokes the lease, so this node is soon either confirmed or behind.
        let applies = is_needed && self.has_complete_data() && !signals.is_behind;
        self.watched_grace_period(now).filter(|_| applies)
    }

    /// The rest of the grace period. It counts only while blob storage would show a partition.
    pub(super) fn watched_grace_period(&self, now: Moment) -> Option<Duration> {
        let left = self.contact.grace_period?.left(self.rules.reads_without_quorum, now);
        left.filter(|_| self.contact.record.is_recent(now.monotonic))
    }

    pub(super) fn has_recent_tokens(&self, now: Moment) -> bool {
        self.contact.is_confirmed_within(self.rules.token_trust, now.monotonic)
    }

    /// True if requests should fail instead of waiting for a leader.
    pub(crate) fn expects_no_leader(&self, signals: &Signals) -> bool {
        signals.is_silent
            && (self.grace_period_left(signals).is_some() || self.partition(signals.now).is_some())
            && self.delay(signals).is_none()
    }
}
