//! Decides whether this node may serve. Nothing in this folder does I/O or reads a clock.
//!
//! Tasks report an [`Observation`] to [`ServingState::apply`], and perform the [`Effect`]s that it returns. Requests ask [`ServingState::admit`],
//! and probes [`ServingState::readiness`]. The state holds times, never a permission, so a process that resumes after a pause finds it expired.
//! `docs/design/serving.md` shows all answers in a table.

mod admission;
mod blob_storage;
mod contact;
mod grace_period;
mod local_condition;
mod missing_voters;
mod observation;
mod quorum_record;
mod readiness;
mod signals;
#[cfg(test)]
mod table_tests;
#[cfg(test)]
mod transition_tests;

use std::time::Duration;

use tokio::time::Instant;

pub use admission::{Admission, BuildOutlook, Reason, RequestKind};
use blob_storage::BlobStorage;
pub(crate) use blob_storage::Comparison;
use contact::Contact;
pub(crate) use grace_period::{GracePeriod, SAVE_INTERVAL, SavedGracePeriod};
use local_condition::LocalCondition;
pub(crate) use local_condition::Probe;
pub(crate) use missing_voters::MissingVoters;
pub(crate) use observation::{Effect, Observation};
pub(crate) use quorum_record::QuorumRecord;
pub(crate) use readiness::{WriteTrial, leader_problem};
pub(crate) use signals::{Checkup, Moment, RaftView, Signals};

/// The settings on which the answers depend. See `NodeOptions`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ServingRules {
    pub(crate) token_trust: Duration,
    pub(crate) reads_without_quorum: Duration,
    pub(crate) reads_need_tokens: bool,
    pub(crate) peer_address: String,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Phase {
    /// Raft does not run yet, perhaps for this reason.
    Joining(Option<String>),
    /// The node may lack changes from before its start.
    CatchingUp,
    /// It has restarted without a quorum, and continues the grace period of its last run.
    Resumed,
    Serving,
    /// The leader is removing it. If that has not happened by `until`, it catches up again.
    Leaving {
        until: Instant,
    },
}

/// The parts are independent: a node can drain, lack a quorum and have a fault at the same time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ServingState {
    rules: ServingRules,
    pub(crate) phase: Phase,
    is_stopping: bool,
    expects_removal: bool,
    pub(crate) contact: Contact,
    pub(crate) condition: LocalCondition,
    pub(crate) storage: BlobStorage,
}

impl ServingState {
    pub(crate) fn new(rules: ServingRules) -> ServingState {
        ServingState {
            rules,
            phase: Phase::Joining(None),
            is_stopping: false,
            expects_removal: false,
            contact: Contact::default(),
            condition: LocalCondition::new(),
            storage: BlobStorage::new(),
        }
    }

    /// True if clients should move to other nodes, because this one is about to stop or to be removed. It still answers them.
    pub(crate) fn is_draining(&self) -> bool {
        self.is_stopping || self.expects_removal
    }

    /// True if what this node lacks does not exist, as long as it has a read lease. Otherwise, a lookup that finds nothing must fail.
    pub(crate) fn has_complete_data(&self) -> bool {
        matches!(self.phase, Phase::Serving | Phase::Resumed)
    }

    /// True if this node can never catch up, because a quorum of the voters has lost its data. It then serves what it has.
    pub(crate) fn is_left_behind(&self) -> bool {
        !self.has_complete_data()
            && self.contact.is_quorum_lost()
            && self.contact.has_supported_level
    }

    /// True if no other node has longer lists.
    pub(crate) fn has_complete_lists(&self) -> bool {
        self.has_complete_data() || self.is_left_behind()
    }

    /// Returns whether the change from `before` can alter what this node reports to the leader. Most changes only renew a time.
    pub(crate) fn is_news(&self, before: &ServingState) -> bool {
        self.phase != before.phase
            || self.is_draining() != before.is_draining()
            || self.contact.found_partition != before.contact.found_partition
            || self.contact.missing_voters != before.contact.missing_voters
            || self.condition != before.condition
            || self.storage.usage != before.storage.usage
    }
}
