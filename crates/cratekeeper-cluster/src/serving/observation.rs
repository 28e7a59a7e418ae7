//! The transitions: what tasks report, how that changes the state, and what they must do about it.

use std::ops::Range;

use tokio::time::Instant;

use super::blob_storage::Comparison;
use super::contact::{Confirmation, Partition};
use super::grace_period::GracePeriod;
use super::local_condition::Probe;
use super::missing_voters::MissingVoters;
use super::quorum_record::{QuorumRecord, RecordWatch};
use super::signals::Signals;
use super::{Phase, ServingState};
use crate::api::{Claim, StoreUse};
use crate::condition::Fault;

#[derive(Debug, Clone)]
pub(crate) enum Observation {
    /// The node cannot join or start Raft yet, for this reason.
    Waiting(String),
    RaftStarted,
    /// It has applied everything that was acknowledged before it started, and has the leader's history.
    CaughtUp,
    /// The leader is waiting to remove it, or no longer is.
    RemovalExpected(bool),
    /// The leader is removing it now.
    Leaving {
        until: Instant,
    },
    Stopping,
    /// The cluster has refused it, or it must not start again.
    Refused,

    /// Reported with each tick of the read lease.
    Tick {
        lag_entries: u64,
        lacks_commits: bool,
    },
    /// A leader with a quorum has returned a read index.
    LeaderAnswered,
    /// The node has applied everything that was acknowledged before `asked`. `quorum_ms` is the time of the quorum now.
    Confirmed {
        asked: Instant,
        quorum_ms: u64,
    },
    /// The file `CONFIRMED` has this grace period from the last run.
    SavedGracePeriod(GracePeriod),
    /// The data directory may be an older copy, or has another history than the leader.
    DataInDoubt,
    /// The leader has applied a change that waits for this node's disk, so the cluster is not just slow.
    OnlyOwnDiskSlow,
    Voters {
        missing: Option<MissingVoters>,
        has_supported_level: bool,
    },

    /// The result of a probe, with the reason for the operator.
    Fault(Probe, Option<(Fault, String)>),
    /// The decision of `fitness.rs`.
    StepsAside(bool),

    /// Blob storage has this node's record, and it shows no newer copy of the data directory.
    OwnRecord,
    /// A read of the claim. `None` if it has failed.
    Claim {
        began: Instant,
        claim: Option<Claim>,
    },
    /// A read of the quorum record. `has_passed`: it shows changes that were made without this node.
    QuorumRecord {
        began: Instant,
        record: Option<QuorumRecord>,
        has_passed: bool,
    },
    Compared(Comparison),
}

/// All effects except `EraseConfirmation` must be performed before anyone can see the new state.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Effect {
    RevokeLease,
    /// The cluster is only slow, so the lease must not count this time as lag.
    ExcuseDelay,
    /// The next pause of the process may postpone an election again.
    ForgetPause,
    /// Without this time, tokens would expire by the clock of this node after a minute.
    ContinueQuorumTime(u64),
    /// Informs the store whether it may accept files.
    RestrictStorage(StoreUse),
    /// Deletes the file `CONFIRMED` immediately, because the process may exit before it is saved again.
    EraseConfirmation,
}

impl ServingState {
    pub(crate) fn apply(&mut self, observation: Observation, signals: &Signals) -> Vec<Effect> {
        let (now, usage) = (signals.now.monotonic, self.storage.usage.clone());
        let mut effects = Vec::new();
        match observation {
            Observation::Waiting(why) => self.enter(Phase::Joining(Some(why)), now),
            Observation::RaftStarted => self.enter(Phase::CatchingUp, now),
            Observation::CaughtUp => self.enter(Phase::Serving, now),
            Observation::Leaving { until } => self.enter(Phase::Leaving { until }, now),
            Observation::RemovalExpected(is_expected) => self.expects_removal = is_expected,
            Observation::Stopping => self.is_stopping = true,
            Observation::Refused => self.contact.is_refused = true,

            Observation::Tick { lag_entries, lacks_commits } => {
                self.condition.is_lagging = self.condition.lags(lag_entries);
                self.contact.count_tick(signals.is_silent, lacks_commits);
                effects = self.tick(signals);
            }
            Observation::LeaderAnswered => self.contact.missing_voters = None,
            Observation::Confirmed { asked, quorum_ms } => {
                self.confirm(asked, quorum_ms, signals);
                effects.push(Effect::ForgetPause);
            }
            Observation::SavedGracePeriod(saved) => {
                debug_assert!(self.contact.confirmation.is_none(), "it would replace a newer one");
                self.contact.grace_period = Some(saved);
            }
            Observation::DataInDoubt => {
                self.contact.grace_period = None;
                effects.push(Effect::EraseConfirmation);
            }
            Observation::OnlyOwnDiskSlow => self.contact.has_outage = true,
            Observation::Voters { missing, has_supported_level } => {
                // The quorum may have returned while the voters were asked.
                self.contact.missing_voters = missing.filter(|_| !self.contact.has_quorum(now));
                self.contact.has_supported_level = has_supported_level;
            }

            Observation::Fault(probe, found) => self.condition.note_fault(probe, found),
            Observation::StepsAside(steps_aside) => self.condition.steps_aside = steps_aside,

            Observation::OwnRecord => self.storage.has_own_record = true,
            Observation::Claim { began, claim } => {
                effects.extend(self.note_claim(began, claim, signals));
            }
            Observation::QuorumRecord { began, record, has_passed } => {
                effects.extend(self.note_quorum_record(began..now, record, has_passed));
            }
            Observation::Compared(comparison) => self.storage.note_comparison(comparison, now),
        }

        if self.is_barred_from_grace_period() {
            self.contact.grace_period = None;
        }
        if self.storage.usage != usage {
            effects.push(Effect::RestrictStorage(self.storage.usage.clone()));
        }
        effects
    }

    fn enter(&mut self, next: Phase, now: Instant) {
        let is_joining = matches!(self.phase, Phase::Joining(_));
        let needs_joining = matches!(next, Phase::Joining(_) | Phase::CatchingUp);
        debug_assert_eq!(is_joining, needs_joining, "from {:?} to {next:?}", self.phase);

        // A removal may have begun after the last check of the task that catches up.
        let is_leaving = matches!(self.phase, Phase::Leaving { until } if now < until);
        if !(is_leaving && next == Phase::Serving) {
            self.phase = next;
        }
    }

    /// A node with other blob storage than the leader would never see the quorum record.
    fn is_barred_from_grace_period(&self) -> bool {
        self.rules.reads_without_quorum.is_zero()
            || self.contact.is_refused
            || self.contact.found_partition.is_some()
            || matches!(self.phase, Phase::Leaving { .. })
            || matches!(self.storage.usage, StoreUse::Different { .. })
    }

    fn confirm(&mut self, asked: Instant, quorum_ms: u64, signals: &Signals) {
        debug_assert!(!matches!(self.phase, Phase::Joining(_)), "only Raft confirms a node");
        if self.has_complete_data() {
            self.contact.grace_period = Some(GracePeriod::new(asked, quorum_ms, signals.now));
        }

        // Several tasks ask, and their answers can overtake each other.
        let contact = &mut self.contact;
        let asked = contact.confirmation.map_or(asked, |last| last.asked.max(asked));
        contact.confirmation = Some(Confirmation { asked, applied: signals.now.monotonic });
        contact.has_outage = false;
        contact.found_partition = None;
        contact.record = RecordWatch::default();
        (contact.silent_ticks, contact.lagging_ticks) = (0, 0);
    }

    fn tick(&mut self, signals: &Signals) -> Vec<Effect> {
        let (now, mut effects) = (signals.now, Vec::new());
        if self.delay(signals).is_some() {
            effects.push(Effect::ExcuseDelay);
        } else if signals.is_behind || !self.has_recent_tokens(now) {
            self.contact.has_outage = true;
        }
        // The node became leaderless while the quorum seemed to have lost its data.
        if signals.has_lease && self.partition(now).is_some() {
            effects.push(Effect::RevokeLease);
        }

        if self.contact.is_leaderless()
            && let Some(period) = self.contact.grace_period
            && period.left(self.rules.reads_without_quorum, now).is_some()
        {
            effects.push(Effect::ContinueQuorumTime(period.quorum_ms(now)));
            self.resume_after_restart(signals);
        }
        effects
    }

    /// Lets a restarted node continue like one that never stopped. When a leader returns, the lease makes reads wait until the node is current.
    fn resume_after_restart(&mut self, signals: &Signals) {
        let may_resume = self.phase == Phase::CatchingUp
            && self.storage.has_own_record
            && self.contact.record.is_still()
            && self.watched_grace_period(signals.now).is_some()
            && signals.has_lease;
        if may_resume {
            self.enter(Phase::Resumed, signals.now.monotonic);
            if self.storage.usage == StoreUse::NotCompared {
                self.storage.usage = StoreUse::Unclear("there is no leader".to_owned());
            }
        }
    }

    fn note_claim(
        &mut self,
        began: Instant,
        claim: Option<Claim>,
        signals: &Signals,
    ) -> Option<Effect> {
        self.storage.claim = claim;
        let partition = match claim? {
            Claim::Own => return None,
            Claim::Missing => Partition::NoClaim,
            Claim::Other => Partition::OtherClaim,
        };
        // A cluster continues without its claim, so an election must not stop all of its nodes.
        let may_have_leader = !self.contact.is_leaderless()
            || self.contact.is_confirmed_since(began)
            || self.contact.has_quorum(signals.now.monotonic)
            || self.delay(signals).is_some();
        if may_have_leader { None } else { self.note_partition(partition) }
    }

    fn note_quorum_record(
        &mut self,
        read: Range<Instant>,
        record: Option<QuorumRecord>,
        has_passed: bool,
    ) -> Option<Effect> {
        if self.contact.is_confirmed_since(read.start) {
            return None;
        }
        self.contact.record.note(record, read.start, read.end);
        let shows_quorum = has_passed || self.contact.record.shows_leader();
        if shows_quorum { self.note_partition(Partition::FromQuorum) } else { None }
    }

    fn note_partition(&mut self, found: Partition) -> Option<Effect> {
        let before = self.contact.found_partition.replace(found);
        (before != Some(found)).then_some(Effect::RevokeLease)
    }
}
