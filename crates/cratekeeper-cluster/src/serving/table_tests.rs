//! The rules that hold in every combination of state and signals, and the table in `docs/design/serving.md`.

use std::path::Path;
use std::time::Duration;

use super::contact::{Confirmation, Partition};
use super::transition_tests::{GRACE, Model};
use super::*;
use crate::api::{Delay, StoreUse};
use crate::condition::Fault;
use crate::disk_condition::DiskCondition;

const KINDS: [RequestKind; 4] =
    [RequestKind::Read, RequestKind::TokenCheck, RequestKind::Administration, RequestKind::Write];

/// The number of values of one input, and a function that sets one of them.
type Dimension = (usize, fn(&mut Model, usize));

const CONTACT: [Dimension; 9] = [
    (5, |it, value| {
        let leaving = Phase::Leaving { until: it.now() };
        let phases =
            [Phase::Joining(None), Phase::CatchingUp, Phase::Resumed, Phase::Serving, leaving];
        it.state.phase = phases[value].clone();
    }),
    (5, |it, value| {
        let asked = [None, Some(0), Some(6), Some(11), Some(61)][value].map(|age| ago(it, age));
        it.state.contact.confirmation = asked.map(|asked| Confirmation { asked, applied: asked });
    }),
    (3, |it, value| {
        let asked = [None, Some(20), Some(101)][value].map(|age| ago(it, age));
        it.state.contact.grace_period = asked.map(|at| GracePeriod::new(at, 0, it.signals.now));
    }),
    (4, |it, value| {
        let reads: [&[u64]; 4] = [&[], &[11], &[0], &[6, 0]];
        for age in reads[value] {
            let began = ago(it, *age);
            it.state.contact.record.note(None, began, began);
        }
    }),
    (3, |it, value| {
        let found = [None, Some(Partition::FromQuorum), Some(Partition::OtherClaim)];
        it.state.contact.found_partition = found[value];
    }),
    (2, |it, value| {
        if value == 1 {
            it.lose_volumes();
        }
    }),
    (3, |it, value| {
        it.signals.delay_sign = (value > 0).then_some(Delay::Election);
        it.state.contact.has_outage = value == 2;
    }),
    (8, |it, bits| {
        [it.signals.has_lease, it.signals.is_silent, it.signals.is_behind] =
            [1, 2, 4].map(|bit| bits & bit > 0);
    }),
    (2, |it, value| it.state.rules.reads_need_tokens = value == 1),
];

const CONDITION: [Dimension; 5] = [
    (4, |it, bits| [it.state.is_stopping, it.state.expects_removal] = [bits & 1 > 0, bits & 2 > 0]),
    (5, |it, value| {
        let probes = [Probe::Record, Probe::Record, Probe::Echo, Probe::Reads];
        if let Some((probe, fault)) = probes.into_iter().zip(Fault::ALL).nth(value) {
            it.observe(Observation::Fault(probe, Some((fault, "it is slow".to_owned()))));
        }
    }),
    (5, |it, value| it.checkup.disk = DiskCondition::from_number(value as u32)),
    (4, |it, bits| {
        it.state.condition.steps_aside = bits & 1 > 0;
        it.checkup.raft.lag_entries = if bits & 2 > 0 { 9_000 } else { 0 };
    }),
    (4, |it, value| {
        let (unclear, different) =
            (StoreUse::Unclear(String::new()), StoreUse::Different { other: 1 });
        it.state.storage.usage =
            [StoreUse::Shared, StoreUse::NotCompared, unclear, different][value].clone();
    }),
];

fn ago(model: &Model, seconds: u64) -> Instant {
    model.now() - Duration::from_secs(seconds)
}

fn combine(model: &Model, dimensions: &[Dimension], check: &mut dyn FnMut(&Model)) {
    let Some(((count, set), others)) = dimensions.split_first() else { return check(model) };
    for value in 0..*count {
        let mut next = model.clone();
        set(&mut next, value);
        combine(&next, others, check);
    }
}

fn is_ready(it: &Model) -> bool {
    it.state.readiness(&it.signals, &it.checkup).ready
}

fn is_ready_for_writes(it: &Model) -> bool {
    it.state.expects_writes(&it.signals, &it.checkup)
}

#[test]
fn no_combination_serves_what_may_be_stale() {
    let mut model = Model::serving(GRACE);
    model.signals.now.monotonic += 2 * GRACE;
    combine(&model, &CONTACT, &mut |it| {
        let (state, signals) = (&it.state, &it.signals);
        let [read, token, administration, write] = KINDS.map(|kind| it.admit(kind));
        let is_recent = state.contact.confirmation.is_some_and(|last| last.asked == it.now());
        let is_partitioned = state.partition(signals.now).is_some();
        let has_grace = state.contact.grace_period.and_then(|it| it.left(GRACE, signals.now));
        let has_grace = has_grace.is_some() && state.contact.record.is_recent(it.now());
        let undelayed = Signals { delay_sign: None, ..*signals };
        let readiness = state.readiness(signals, &it.checkup);

        // Each rule is a condition, and what must follow from it.
        let rules = [
            (read == Admission::Serve, !is_partitioned),
            (read == Admission::Serve, signals.has_lease || !state.has_complete_data()),
            (token == Admission::Serve, is_recent || (has_grace && signals.is_silent)),
            (token == Admission::Serve && !is_recent, state.has_complete_data()),
            (administration == Admission::Serve, is_recent),
            (state.serves_at_once(true, signals), signals.has_lease && token == Admission::Serve),
            (true, state.serves_at_once(true, signals) == state.serves_at_once(true, &undelayed)),
            (matches!(write, Admission::Reject(_)), signals.is_silent),
            (readiness.ready, !is_partitioned && state.has_complete_lists() && !signals.is_behind),
            (!readiness.ready, readiness.checks.iter().any(|check| !check.passed)),
            (!readiness.ready, !readiness.reason.is_empty()),
            (is_ready_for_writes(it), readiness.ready && !matches!(write, Admission::Reject(_))),
        ];
        for (number, (condition, result)) in rules.into_iter().enumerate() {
            assert!(!condition || result, "rule {number}: {state:?} {signals:?}");
        }
    });
}

#[test]
fn the_condition_of_a_node_changes_only_its_probes_and_never_for_the_better() {
    for (name, model) in situations(GRACE) {
        combine(&model, &CONDITION, &mut |it| {
            assert_eq!(KINDS.map(|kind| it.admit(kind)), KINDS.map(|kind| model.admit(kind)));
            assert!(!is_ready(it) || (is_ready(&model) && !it.state.is_draining()), "{name}");

            let has_problem = it.state.condition.with_disk(it.checkup.disk).has_problem();
            assert!(!(has_problem && is_ready_for_writes(it)), "{name}");
            assert!(!(has_problem && it.state.condition.steps_aside && is_ready(it)), "{name}");
        });
    }
}

fn situations(grace: Duration) -> Vec<(&'static str, Model)> {
    let after = |change: fn(&mut Model)| {
        let mut model = Model::serving(grace);
        change(&mut model);
        model
    };
    let without_quorum = |seconds| {
        let mut model = after(Model::lose_leader);
        model.run_with_storage(seconds);
        model
    };
    let mut unread = without_quorum(20);
    unread.run(11);
    let mut partitioned = without_quorum(20);
    partitioned.read_record(Some(1), true);
    let mut left_behind = Model::started(grace);
    left_behind.lose_leader();
    left_behind.lose_volumes();

    let behind = after(|it| {
        it.run(6);
        (it.signals.has_lease, it.signals.is_behind) = (false, true);
    });
    let delayed = after(|it| {
        it.lose_leader();
        (it.signals.has_lease, it.signals.delay_sign) = (false, Some(Delay::SlowDisk));
        it.run(20);
    });
    let leaving = after(|it| _ = it.observe(Observation::Leaving { until: it.now() + GRACE }));
    vec![
        ("follows a leader", after(|_| {})),
        ("has just lost its lease", after(|it| it.signals.has_lease = false)),
        ("has lacked the leader's changes for 6 s", behind),
        ("has waited 20 s for a slow election", delayed),
        ("has had no quorum for 3 s", without_quorum(3)),
        ("has had no quorum for 20 s", without_quorum(20)),
        ("has had no quorum for 31 s, and no answer from blob storage for 11 s", unread),
        ("has had no quorum for longer than any grace period", without_quorum(101)),
        ("is partitioned", partitioned),
        ("is catching up after its start", Model::started(grace)),
        ("has restarted after a quorum lost its data", left_behind),
        ("is being removed", leaving),
    ]
}

fn row(model: &Model) -> String {
    let cells = KINDS.map(|kind| match model.admit(kind) {
        Admission::Serve if kind == RequestKind::Write => "forward",
        Admission::Serve if kind != RequestKind::Read => "accept",
        Admission::Serve if model.state.has_complete_data() => "serve",
        Admission::Serve => "what it has",
        Admission::Wait(_) => "wait",
        Admission::Reject(_) => "503",
    });
    let mut public = model.clone();
    public.state.rules.reads_need_tokens = false;
    let probes = [is_ready(model), is_ready(&public)].map(|it| if it { "200" } else { "503" });
    [&cells[..], &probes[..]].concat().join(" | ")
}

#[test]
fn the_design_page_shows_the_answers() {
    const HEAD: &str = "| the node | read | its token | an administrator's token | write | `/readyz` | with public reads |\n\
                        |---|---|---|---|---|---|---|\n";
    let mut table = String::new();
    for ((name, plain), (_, graced)) in situations(Duration::ZERO).iter().zip(situations(GRACE)) {
        table += &format!("| {name} | {} |\n", row(plain));
        if row(&graced) != row(plain) {
            table += &format!("| … in a grace period | {} |\n", row(&graced));
        }
    }

    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/design/serving.md");
    let page = std::fs::read_to_string(&path).unwrap();
    let (before, rest) = page.split_once(HEAD).expect("the page has the table");
    let after = rest.split_inclusive('\n').skip_while(|line| line.starts_with('|'));
    let expected = format!("{before}{HEAD}{table}{}", String::from_iter(after));
    if std::env::var_os("BLESS").is_some() {
        std::fs::write(&path, expected).unwrap();
    } else {
        assert!(page == expected, "run this test with BLESS=1, which writes:\n{table}");
    }
}
