//! The rules of `fitness.rs`. In a model of a cluster, all nodes decide once a second.

use std::time::Duration;

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use tokio::time::Instant;

use crate::condition::{Condition, Fault};
use crate::disk_condition::DiskCondition;
use crate::fitness::{
    Backoff, Decision, GIVE_WAY_AFTER, Memory, REPORT_AGE_MAX, Report, START_DOUBT, Survey, decide,
};

const SECOND: Duration = Duration::from_secs(1);
const NODES_MAX: usize = 5;
const WORKING: Condition = Condition { disk: DiskCondition::Working, fault: None };
const NO_BUCKET: Condition = Condition { fault: Some(Fault::BlobReads), ..WORKING };
const ON_TIME: [Delivery; NODES_MAX] = [Delivery::OnTime; NODES_MAX];

/// What happens to the reports of one node.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Delivery {
    OnTime,
    /// It is from a time when the node was ready and working.
    Late,
    Lost,
}

struct Model {
    now: Instant,
    memories: Vec<Memory>,
    ready: Vec<bool>,
}

impl Model {
    fn running(nodes: usize) -> Model {
        let memories = vec![Memory::default(); nodes];
        Model { now: Instant::now(), memories, ready: vec![true; nodes] }
    }

    fn restart(&mut self, node: usize) {
        (self.memories[node], self.ready[node]) = (Memory::starting(self.now), false);
    }

    /// Each node decides as if it led.
    fn survey(&self, node: usize, conditions: &[Condition], deliveries: &[Delivery]) -> Survey {
        let report = |other: usize| {
            let (condition, ready, heard) = match deliveries[other] {
                Delivery::OnTime => (conditions[other], self.ready[other], self.now),
                Delivery::Late => (WORKING, true, self.now - REPORT_AGE_MAX - SECOND),
                Delivery::Lost => return None,
            };
            let node = other as u64;
            Some(Report { node, condition, ready, draining: false, lag_entries: 0, heard })
        };
        Survey {
            now: self.now,
            node: node as u64,
            condition: conditions[node],
            leads: true,
            is_catching_up: false,
            voters: (0..self.ready.len() as u64).collect(),
            reports: (0..self.ready.len()).filter(|it| *it != node).filter_map(report).collect(),
        }
    }

    fn tick(&mut self, conditions: &[Condition], deliveries: &[Delivery]) -> Vec<Decision> {
        self.now += SECOND;
        let decision =
            |node| decide(self.survey(node, conditions, deliveries), self.memories[node]);
        let decisions: Vec<Decision> = (0..self.ready.len()).map(decision).collect();
        self.memories = decisions.iter().map(|it| it.memory).collect();
        self.ready = decisions.iter().map(|it| !it.gives_way).collect();
        decisions
    }
}

fn faulty() -> impl Strategy<Value = Condition> + Clone {
    (1..=4_u32).prop_map(|number| Condition { fault: Fault::from_number(number), ..WORKING })
}

fn any_condition() -> impl Strategy<Value = Condition> {
    (0..8_u32, 0..8_u32).prop_map(|(disk, fault)| Condition {
        disk: DiskCondition::from_number(disk.saturating_sub(3)),
        fault: Fault::from_number(fault.saturating_sub(3)),
    })
}

/// The conditions and deliveries in each second. They change now and then.
fn timeline(
    condition: impl Strategy<Value = Condition>,
) -> impl Strategy<Value = Vec<([Condition; NODES_MAX], [Delivery; NODES_MAX])>> {
    let delivery = prop_oneof![6 => Just(Delivery::OnTime), 1 => Just(Delivery::Late), 1 => Just(Delivery::Lost)];
    let state = (prop::array::uniform5(condition), prop::array::uniform5(delivery));
    let phase = (state, 1..50_usize).prop_map(|(state, seconds)| vec![state; seconds]);
    prop::collection::vec(phase, 1..8).prop_map(|phases| phases.concat())
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn conditions_have_one_total_order(one in any_condition(), other in any_condition()) {
        prop_assert_eq!(one.cmp(&other).is_eq(), one == other);
        prop_assert!(one <= other || one.disk > other.disk || one.fault > other.fault);
    }

    #[test]
    fn a_shared_fault_leaves_all_ready_while_it_begins_and_ends(
        nodes in 1..=NODES_MAX,
        fault in faulty(),
        spans in prop::array::uniform5((0..30, 100..130)),
        restarts: [bool; NODES_MAX],
    ) {
        let mut model = Model::running(nodes);
        for second in 0..140 {
            (0..nodes).filter(|node| second == 60 && restarts[*node]).for_each(|node| model.restart(node));
            let conditions = spans.map(|(from, to)| if (from..to).contains(&second) { fault } else { WORKING });
            for decision in model.tick(&conditions, &ON_TIME) {
                prop_assert!(!decision.gives_way && !decision.steps_down, "in second {}", second);
            }
        }
    }

    #[test]
    fn a_running_node_gives_way_only_while_a_quorum_has_long_been_better_off(
        nodes in 1..=NODES_MAX,
        timeline in timeline(prop_oneof![Just(WORKING), faulty()]),
    ) {
        let (mut model, mut seconds) = (Model::running(nodes), 0);
        for (conditions, deliveries) in timeline {
            let better = (1..nodes).filter(|it| deliveries[*it] == Delivery::OnTime && conditions[*it] < conditions[0]);
            seconds = if better.clone().count() > nodes / 2 { seconds + 1 } else { 0 };
            let expected = seconds > GIVE_WAY_AFTER.as_secs() && better.clone().any(|it| model.ready[it]);
            prop_assert_eq!(model.tick(&conditions, &deliveries)[0].gives_way, expected);
        }
    }

    #[test]
    fn late_or_missing_reports_never_make_the_last_ready_node_give_way(
        nodes in 1..=NODES_MAX,
        starting in 0..NODES_MAX,
        timeline in timeline(any_condition()),
    ) {
        let mut model = Model::running(nodes);
        (1..nodes).take(starting).for_each(|node| model.restart(node));
        for (conditions, deliveries) in timeline {
            let decisions = model.tick(&conditions, &deliveries);
            prop_assert!(model.ready.contains(&true));
            // Slow is not down.
            for (decision, condition) in decisions.iter().zip(conditions) {
                prop_assert!(condition.has_problem() || !(decision.gives_way || decision.steps_down));
            }
        }
    }

    #[test]
    fn a_starting_node_waits_while_only_its_peers_reach_the_bucket(
        nodes in 2..=NODES_MAX,
        gaps in prop::collection::vec(0..START_DOUBT.as_secs(), 1..20),
    ) {
        let (mut model, mut conditions) = (Model::running(nodes), [NO_BUCKET; NODES_MAX]);
        conditions[1] = WORKING;
        model.restart(0);
        for gap in gaps {
            for second in 0..=gap {
                let mut deliveries = ON_TIME;
                deliveries[1] = if second < gap { Delivery::Lost } else { Delivery::OnTime };
                prop_assert!(model.tick(&conditions, &deliveries)[0].gives_way);
            }
        }
        prop_assert!(!model.tick(&[WORKING; NODES_MAX], &ON_TIME)[0].gives_way);
    }

    /// In the model, the node always leads again immediately.
    #[test]
    fn a_flapping_fault_causes_no_series_of_elections(fault in faulty(), on in 1..90_u64, off in 1..60_u64) {
        let mut model = Model::running(3);
        let steps_down = |second: &u64| {
            let own = if second % (on + off) < on { fault } else { WORKING };
            model.tick(&[own, WORKING, WORKING], &ON_TIME)[0].steps_down
        };
        let elections = (0..1200).filter(steps_down).count();
        let expected = if on > GIVE_WAY_AFTER.as_secs() { 1..=7 } else { 0..=0 };
        prop_assert!(expected.contains(&elections), "{} elections", elections);
    }
}

#[test]
fn a_starting_node_without_answers_serves_only_after_it_has_caught_up() {
    let model = Model::running(3);
    let alone = model.survey(0, &[NO_BUCKET; 3], &[Delivery::Lost; 3]);
    for is_catching_up in [true, false] {
        let later = Survey { now: model.now + START_DOUBT, is_catching_up, ..alone.clone() };
        assert_eq!(decide(later, Memory::starting(model.now)).gives_way, is_catching_up);
    }
}

#[test]
fn disks_count_immediately_also_while_all_lack_the_bucket() {
    use DiskCondition::{Full, Low, Slow, Stalled, Working};
    for (disks, gives_way, steps_down) in [
        ([Stalled, Working, Low], true, true),
        ([Stalled, Working, Slow], false, false),
        ([Full, Working, Full], false, true),
        ([Low, Working, Stalled], true, true),
        ([Low, Low, Low], false, false),
        ([Slow, Working, Working], false, false),
    ] {
        for shared in [WORKING, NO_BUCKET] {
            let conditions = disks.map(|disk| Condition { disk, ..shared });
            let first = &Model::running(3).tick(&conditions, &ON_TIME)[0];
            assert_eq!((first.gives_way, first.steps_down), (gives_way, steps_down), "{disks:?}");
        }
    }
}

#[test]
fn a_node_with_a_fault_neither_replaces_a_draining_one_nor_succeeds_it() {
    let decisions = Model::running(3).tick(&[WORKING, WORKING, NO_BUCKET], &ON_TIME);
    assert_eq!(decisions[0].too_few_remain, Some(1));
    assert_eq!(decisions[0].successors, [1, 2]);
    assert_eq!(decisions[0].worse_off, [2]);
    assert_eq!(decisions[2].too_few_remain, None);
    assert_eq!(Model::running(3).tick(&[NO_BUCKET; 3], &ON_TIME)[0].too_few_remain, None);
}

#[test]
fn a_drain_waits_for_voters_that_lag_are_not_ready_or_drain_first() {
    let waits = |node: usize, change: fn(Report) -> Report| {
        let mut survey = Model::running(3).survey(node, &[WORKING; 3], &ON_TIME);
        survey.reports[0] = change(survey.reports[0]);
        decide(survey, Memory::default()).too_few_remain.is_some()
    };
    assert!(!waits(0, |it| Report { lag_entries: 3, ..it }));
    assert!(waits(0, |it| Report { lag_entries: 5_000, ..it }));
    assert!(waits(0, |it| Report { ready: false, ..it }));

    let draining = |it| Report { ready: false, draining: true, ..it };
    assert!(!waits(0, draining), "it counts on the one that waits");
    assert!(waits(1, draining), "it waits for the one that goes");
}

#[test]
fn repeated_attempts_move_the_leadership_ever_more_rarely() {
    let (mut backoff, began) = (Backoff::default(), Instant::now());
    let seconds: Vec<u32> = (0..2000).filter(|it| backoff.permits(began + *it * SECOND)).collect();
    assert_eq!(seconds, [0, 10, 30, 70, 150, 310, 630, 1230, 1830]);
    assert!(backoff.permits(began + 4_000 * SECOND) && backoff.permits(began + 4_010 * SECOND));
}
