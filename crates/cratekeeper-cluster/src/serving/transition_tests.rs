//! Tests of the transitions, with a model of the tasks that report to the state.

use std::collections::BTreeSet;
use std::time::Duration;

use tokio::time::Instant;

use super::*;
use crate::api::{Claim, Delay, MemberRole, StoreUse};
use crate::read_lease::TICK;
use cratekeeper_state::LogIndex;

pub(super) const GRACE: Duration = Duration::from_secs(100);

#[derive(Clone)]
pub(super) struct Model {
    pub(super) state: ServingState,
    pub(super) signals: Signals,
    pub(super) checkup: Checkup,
}

impl Model {
    /// A voter whose Raft has just started. It hears a leader.
    pub(super) fn started(reads_without_quorum: Duration) -> Model {
        let state = ServingState::new(ServingRules {
            token_trust: Duration::from_secs(5),
            reads_without_quorum,
            reads_need_tokens: true,
            peer_address: "node-2:8081".to_owned(),
        });
        let now = Moment { monotonic: Instant::now(), wall_ms: 1_000_000 };
        let signals =
            Signals { now, has_lease: false, is_silent: false, is_behind: false, delay_sign: None };
        let raft = RaftView {
            is_running: true,
            role: Some(MemberRole::Voter),
            leader: Some(1),
            lag_entries: 0,
        };
        let mut model = Model { state, signals, checkup: Checkup { raft, ..Checkup::default() } };
        model.observe(Observation::RaftStarted);
        model
    }

    pub(super) fn serving(reads_without_quorum: Duration) -> Model {
        let mut model = Model::started(reads_without_quorum);
        model.observe(Observation::Compared(Comparison::Same));
        model.observe(Observation::StepsAside(false));
        model.observe(Observation::CaughtUp);
        model.confirm();
        model
    }

    pub(super) fn observe(&mut self, observation: Observation) -> Vec<Effect> {
        self.state.apply(observation, &self.signals)
    }

    pub(super) fn confirm(&mut self) {
        (self.signals.has_lease, self.signals.is_silent) = (true, false);
        self.observe(Observation::Confirmed { asked: self.now(), quorum_ms: 7_000 });
    }

    /// No member hears a leader, so the lease permits reads.
    pub(super) fn lose_leader(&mut self) {
        (self.signals.has_lease, self.signals.is_silent) = (true, true);
        self.checkup.raft.leader = None;
    }

    /// Lets time pass in which blob storage does not answer.
    pub(super) fn run(&mut self, seconds: u32) {
        for _ in 0..seconds * 20 {
            self.pause(TICK);
            self.tick(false);
        }
    }

    /// Lets time pass in which blob storage has our claim, and no quorum record.
    pub(super) fn run_with_storage(&mut self, seconds: u32) {
        for _ in 0..seconds {
            self.run(1);
            self.read_record(None, false);
        }
    }

    pub(super) fn read_record(&mut self, counter: Option<u64>, has_passed: bool) -> Vec<Effect> {
        let record = counter.map(|counter| QuorumRecord {
            term: 1,
            counter,
            sequence: 9,
            membership: LogIndex(1),
            present: BTreeSet::from([1, 3]),
        });
        self.observe(Observation::QuorumRecord { began: self.now(), record, has_passed })
    }

    pub(super) fn lose_volumes(&mut self) {
        let lost = vec!["a".to_owned(), "b".to_owned()];
        let missing = Some(MissingVoters { voters: 3, lost, silent: Vec::new() });
        self.observe(Observation::Voters { missing, has_supported_level: true });
    }

    pub(super) fn admit(&self, kind: RequestKind) -> Admission {
        self.state.admit(kind, &self.signals)
    }

    pub(super) fn now(&self) -> Instant {
        self.signals.now.monotonic
    }

    fn tick(&mut self, lacks_commits: bool) -> Vec<Effect> {
        self.observe(Observation::Tick { lag_entries: 0, lacks_commits })
    }

    /// Lets time pass in which no task runs.
    fn pause(&mut self, time: Duration) {
        self.signals.now.monotonic += time;
    }

    fn accepts_tokens(&self) -> bool {
        self.admit(RequestKind::TokenCheck) == Admission::Serve
    }
}

#[test]
fn a_process_that_resumes_after_a_pause_trusts_nothing() {
    let mut model = Model::serving(GRACE);
    model.lose_leader();
    model.run_with_storage(20);
    assert!(model.accepts_tokens());

    model.pause(Duration::from_secs(11));
    assert!(!model.accepts_tokens());
}

#[test]
fn a_grace_period_ends_at_its_limit() {
    let mut model = Model::serving(GRACE);
    model.lose_leader();
    model.run_with_storage(100);
    assert!(model.accepts_tokens());
    assert!(model.tick(false).contains(&Effect::ContinueQuorumTime(107_000)));

    model.run_with_storage(1);
    assert!(!model.accepts_tokens());
}

#[test]
fn a_partition_revokes_the_lease_and_lasts_until_a_confirmation() {
    let mut model = Model::serving(GRACE);
    model.lose_leader();
    model.run(6);
    let effects = [1, 2, 3].map(|counter| model.read_record(Some(counter), false));
    assert_eq!(effects, [vec![], vec![], vec![Effect::RevokeLease]]);

    model.run_with_storage(20);
    assert_eq!(model.admit(RequestKind::Read), Admission::Reject(Reason::Partitioned));
    assert_eq!(model.state.contact.grace_period, None);

    model.confirm();
    assert_eq!(model.admit(RequestKind::Read), Admission::Serve);
    assert!(model.state.contact.grace_period.is_some());
}

#[test]
fn a_read_from_before_a_confirmation_shows_no_partition() {
    let mut model = Model::serving(GRACE);
    let began = model.now();
    model.lose_leader();
    model.run(6);
    model.observe(Observation::QuorumRecord { began, record: None, has_passed: true });
    model.observe(Observation::Claim { began, claim: Some(Claim::Other) });
    assert_eq!(model.state.partition(model.signals.now), None);
}

#[test]
fn a_missing_claim_stops_no_node_during_an_election() {
    let mut model = Model::serving(GRACE);
    model.lose_leader();
    let cases = [(2, None, false), (4, Some(Delay::Election), false), (1, None, true)];
    for (seconds, delay_sign, is_partitioned) in cases {
        model.signals.delay_sign = delay_sign;
        model.run(seconds);
        model.observe(Observation::Claim { began: model.now(), claim: Some(Claim::Missing) });
        assert_eq!(model.state.partition(model.signals.now).is_some(), is_partitioned);
    }
}

#[test]
fn a_restarted_node_resumes_only_with_its_record_and_a_still_quorum_record() {
    let saved = Model::serving(GRACE).state.contact.grace_period.unwrap();
    for (has_record, seconds, resumes) in [(true, 7, true), (true, 5, false), (false, 7, false)] {
        let mut model = Model::started(GRACE);
        model.observe(Observation::SavedGracePeriod(saved));
        if has_record {
            model.observe(Observation::OwnRecord);
        }
        model.lose_leader();
        model.run_with_storage(seconds);
        assert_eq!(model.state.phase == Phase::Resumed, resumes, "{has_record} {seconds}");
    }
}

#[test]
fn a_refused_or_leaving_node_gets_no_further_grace_period() {
    let until = Instant::now() + GRACE;
    for observation in [Observation::Refused, Observation::Leaving { until }] {
        let mut model = Model::serving(GRACE);
        model.observe(observation.clone());
        model.observe(Observation::CaughtUp);
        model.confirm();
        assert_eq!(model.state.contact.grace_period, None, "{observation:?}");
    }
}

#[test]
fn a_node_that_hears_a_leader_but_lacks_its_changes_loses_its_grace_period() {
    let mut model = Model::serving(GRACE);
    for _ in 0..contact::LAGGING_TICKS_MAX {
        model.tick(true);
    }
    assert!(model.state.contact.grace_period.is_some());
    model.tick(true);
    assert_eq!(model.state.contact.grace_period, None);
}

#[test]
fn a_delay_counts_for_a_minute_and_never_ends_an_outage() {
    let mut model = Model::serving(GRACE);
    let mut late = model.clone();
    model.signals.delay_sign = Some(Delay::SlowDisk);
    model.run(60);
    assert_eq!(model.tick(false), [Effect::ExcuseDelay]);
    model.run(1);
    assert_eq!(model.state.delay(&model.signals), None);

    late.run(6);
    late.signals.delay_sign = Some(Delay::Election);
    assert_eq!(late.state.delay(&late.signals), None);
    late.confirm();
    assert_eq!(late.state.delay(&late.signals), Some(Delay::Election));
}

#[test]
fn a_node_that_lagged_is_ready_only_when_it_has_almost_caught_up() {
    let mut model = Model::serving(GRACE);
    let steps = [(5_000, true), (5_001, false), (501, false), (500, true), (5_000, true)];
    for (lag_entries, ready) in steps {
        model.checkup.raft.lag_entries = lag_entries;
        assert_eq!(model.state.readiness(&model.signals, &model.checkup).ready, ready);
        model.observe(Observation::Tick { lag_entries, lacks_commits: false });
    }
}

#[test]
fn other_blob_storage_counts_only_after_a_while_and_several_comparisons() {
    let mut model = Model::serving(GRACE);
    let different = || Observation::Compared(Comparison::Different { other: 1 });
    for _ in 0..9 {
        assert_eq!(model.observe(different()), []);
        model.pause(Duration::from_secs(1));
    }
    let usage = StoreUse::Different { other: 1 };
    assert_eq!(model.observe(different()), [Effect::RestrictStorage(usage)]);
    assert_eq!(model.state.contact.grace_period, None);
    assert_eq!(model.observe(Observation::Compared(Comparison::Away("away".to_owned()))), []);
}
