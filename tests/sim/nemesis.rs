//! Injects faults: chooses one, lets it last, heals it, pauses, and chooses the next.

mod complete;
mod lost_quorum;
mod recovery;
mod slowness;

use std::time::Duration;

use cratekeeper_cluster::simulation::{Calls, correct_names, hang_calls, hang_disk, resume_calls};

use crate::admin::Errand;
use crate::dice::Dice;
use crate::stage::Stage;
use crate::store::BUCKET;
use crate::swarm::Fault;

/// An action that undoes a fault.
#[derive(Debug)]
enum Cure {
    PowerOn(usize),
    Repair(usize, usize),
    Release(usize, usize),
    RepairOneWay(usize, usize),
    ResumeCalls(usize, Calls),
    NoLoss,
    NoDelay,
    FastDisk(usize),
    ResumeDisk(usize),
    StoreBack,
    StoreMounted,
    EndOutage(usize),
    UsualStoreTrouble,
    CorrectNames,
    /// Restarts all nodes, this one with a copy of its volume that was made earlier.
    PutCopyBack(usize),
    /// Restarts this node with the original tarball store.
    PutStoreBack(usize),
    /// Restarts all nodes with the new place of the tarball store.
    MoveStore(usize),
    /// Restarts this node with a copy of its volume, if its vote is still the same.
    UseYoungCopy(usize, (u64, u64, bool)),
    /// Checks that the copies of all nodes have stopped, and restarts the originals.
    EndCopies,
    /// Checks that there is a leader in a later term than this one.
    ExpectLeaderAfter(u64),
    /// Checks that no node has a later term than this one.
    ExpectTerm(u64),
    /// Checks that the others have taken over from this node.
    ExpectReplaced(usize),
    /// Checks that all nodes except this one are ready.
    ExpectOthersReady(usize),
    /// Checks that this node is neither ready nor the leader, and that all others publish.
    ExpectGivenWay(usize),
    /// Checks that all nodes are ready and publish.
    ExpectRecovered,
}

/// How long the observer looks closely after a fault or a cure.
const OBSERVED: Duration = Duration::from_secs(3);

pub(crate) struct Nemesis {
    dice: Dice,
    next: Duration,
    cures: Vec<(Duration, Cure)>,
    /// Selects how the quorum is lost next.
    quorum_case: u64,
}

impl Nemesis {
    pub(crate) fn new(seed: u64) -> Nemesis {
        Nemesis {
            dice: Dice::new(seed, "nemesis"),
            next: Duration::ZERO,
            cures: Vec::new(),
            quorum_case: seed,
        }
    }

    /// Heals faults that are due, and injects the next one. Called after each tick.
    pub(crate) fn act(&mut self, stage: &mut Stage) {
        let now = stage.now();
        while let Some(due) = self.cures.iter().position(|(at, _)| *at <= now) {
            let (_, cure) = self.cures.swap_remove(due);
            match cure {
                Cure::PutCopyBack(one) => self.put_copy_back(stage, one),
                Cure::MoveStore(_) => stage.move_store(),
                Cure::UseYoungCopy(one, vote) => self.use_young_copy(stage, one, vote),
                Cure::EndCopies => {
                    stage.judge_copies();
                    stage.restart_all();
                }
                Cure::ExpectLeaderAfter(term) => slowness::expect_leader_after(stage, term),
                Cure::ExpectTerm(term) => slowness::expect_term(stage, term),
                Cure::ExpectReplaced(one) => slowness::expect_replaced(stage, one),
                Cure::ExpectOthersReady(one) => {
                    recovery::expect_ready(stage, Some(one));
                    // This check is frequent, and observing closely is expensive.
                    continue;
                }
                Cure::ExpectGivenWay(one) => recovery::expect_given_way(stage, one),
                Cure::ExpectRecovered => recovery::expect_recovered(stage),
                cure => apply(stage, &cure),
            }
            stage.board.observe(OBSERVED);
        }
        if now < self.next || stage.swarm.faults.is_empty() {
            return;
        }
        self.next = now + Duration::from_millis(500) + self.dice.pause(stage.swarm.calm);
        let fault = *self.dice.pick(&stage.swarm.faults);
        // Look first, so that the effects of the fault do not mix with what happened before.
        stage.look();
        if self.inflict(stage, fault) {
            stage.board.count(fault.name());
            stage.board.observe(OBSERVED);
        }
    }

    /// Heals all faults and injects no more.
    pub(crate) fn heal(&mut self, stage: &mut Stage) {
        for (_, cure) in std::mem::take(&mut self.cures) {
            apply(stage, &cure);
        }
        stage.store.trouble(0.0);
    }

    fn inflict(&mut self, stage: &mut Stage, fault: Fault) -> bool {
        let running = stage.running();
        if running.is_empty() {
            return false;
        }
        let one = *self.dice.pick(&running);
        let lasts = Duration::from_millis(300) + self.dice.pause(Duration::from_secs(8));
        let until = stage.now() + lasts;
        stage.board.say(&format!("fault: {} ({lasts:?})", fault.name()));
        match fault {
            Fault::Crash => self.crash(stage, &[one], until),
            Fault::CrashAll => self.crash(stage, &running, until),
            Fault::Partition | Fault::Hold | Fault::OneWay => {
                return self.cut_links(stage, fault, &running, until);
            }
            Fault::LeaderAlone => return self.leader_alone(stage, &running, until),
            Fault::NoCallsIn => return self.no_calls_in(stage, one, until),
            Fault::NoEntriesIn => {
                hang_calls(&stage.name(one), Calls::Entries);
                self.cures.push((until, Cure::ResumeCalls(one, Calls::Entries)));
            }
            Fault::Loss => {
                let rate = 0.000_5 * self.dice.between(1, 20) as f64;
                stage.sim.set_fail_rate(rate);
                self.cures.push((until, Cure::NoLoss));
                cut_off(stage, 0..stage.nodes.len(), until);
            }
            Fault::Delay => {
                let worst = self.dice.millis(100, 1_500);
                stage.sim.set_max_message_latency(worst);
                self.cures.push((until, Cure::NoDelay));
                cut_off(stage, 0..stage.nodes.len(), until);
            }
            Fault::SlowDisk => {
                let worst = self.dice.millis(100, 3_000);
                disk(stage, one, Duration::ZERO, worst);
                self.cures.push((until, Cure::FastDisk(one)));
            }
            Fault::SlowFailover => return self.fail_over_slowly(stage),
            Fault::CommonPause => return self.pause_all(stage),
            Fault::HungDisk => self.hang_disk(stage, one),
            Fault::SwappedAddresses => return self.swap_addresses(stage, until),
            Fault::StoreFailsForOne => self.fail_store_for_one(stage, one),
            Fault::LostQuorum => return self.lose_quorum(stage),
            Fault::Restart => {
                stage.nodes[one].lock().ask_to_stop();
                self.cures.push((until + Duration::from_secs(5), Cure::PowerOn(one)));
            }
            Fault::StoreAway => {
                stage.store.away(true);
                self.cures.push((until, Cure::StoreBack));
            }
            Fault::StoreUnmounted => {
                // Stop all nodes first, because running nodes would write to the wrong store. In reality, a bucket is not replaced
                // while nodes use it.
                self.crash(stage, &running, stage.now());
                stage.store.unmounted(true);
                self.cures.push((until, Cure::StoreMounted));
            }
            Fault::Transfer => {
                let _ = stage.errands.send(Errand::HandOver);
            }
            Fault::Snapshot => {
                let _ = stage.errands.send(Errand::Snapshot(stage.name(one)));
            }
            Fault::Wipe | Fault::WipeAndRestartAll | Fault::Grow | Fault::Shrink => {
                return self.change_members(stage, fault, one, until);
            }
            Fault::OlderCopy | Fault::YoungCopy | Fault::CopyAll | Fault::StoreMoves => {
                return self.copy(stage, fault, one);
            }
        }
        true
    }

    fn crash(&mut self, stage: &mut Stage, who: &[usize], until: Duration) {
        for one in who {
            stage.cut_power(*one);
            let later = self.dice.millis(0, 2_000);
            self.cures.push((until + later, Cure::PowerOn(*one)));
        }
    }

    fn cut_links(
        &mut self,
        stage: &Stage,
        fault: Fault,
        running: &[usize],
        until: Duration,
    ) -> bool {
        if running.len() < 2 {
            return false;
        }
        // Split the nodes into two sides, neither of them empty. The smallest case is a single link.
        let alone = self.dice.pick(running);
        let side: Vec<usize> =
            running.iter().filter(|one| *one == alone || self.dice.chance(0.3)).copied().collect();
        for a in &side {
            for b in running.iter().filter(|b| !side.contains(b)) {
                cut_off(stage, [*a, *b], until);
                let (from, to) = (stage.name(*a), stage.name(*b));
                let cure = match fault {
                    Fault::Hold => {
                        stage.sim.hold(from, to);
                        Cure::Release(*a, *b)
                    }
                    Fault::OneWay => {
                        stage.sim.partition_oneway(from, to);
                        Cure::RepairOneWay(*a, *b)
                    }
                    _ => {
                        stage.sim.partition(from, to);
                        Cure::Repair(*a, *b)
                    }
                };
                self.cures.push((until, cure));
            }
        }
        true
    }

    fn leader_alone(&mut self, stage: &Stage, running: &[usize], until: Duration) -> bool {
        let leads = |one: &&usize| stage.view(**one).is_some_and(|view| view.leads);
        let Some(leader) = running.iter().find(leads).copied() else {
            return false;
        };
        for other in running.iter().filter(|other| **other != leader) {
            cut_off(stage, [leader, *other], until);
            stage.sim.partition(stage.name(leader), stage.name(*other));
            self.cures.push((until, Cure::Repair(leader, *other)));
        }
        true
    }
}

/// Records that messages between these nodes are lost or late.
fn cut_off(stage: &Stage, nodes: impl IntoIterator<Item = usize>, until: Duration) {
    let names = nodes.into_iter().map(|one| stage.name(one)).collect();
    let isolation = &stage.board.isolation;
    isolation.cut_off(names, stage.now(), until);
}

fn disk(stage: &Stage, one: usize, shortest: Duration, longest: Duration) {
    let log = stage.nodes[one].lock().volume.join("raftlog");
    cratekeeper_cluster::simulation::slow_disk(&log, shortest, longest);
}

fn apply(stage: &mut Stage, cure: &Cure) {
    stage.board.say(&format!("cure: {cure:?}"));
    match *cure {
        Cure::PowerOn(one) => stage.power_on_soon(one),
        Cure::Repair(a, b) => stage.sim.repair(stage.name(a), stage.name(b)),
        Cure::Release(a, b) => stage.sim.release(stage.name(a), stage.name(b)),
        Cure::RepairOneWay(a, b) => stage.sim.repair_oneway(stage.name(a), stage.name(b)),
        Cure::ResumeCalls(one, calls) => resume_calls(&stage.name(one), calls),
        Cure::NoLoss => stage.sim.set_fail_rate(0.0),
        Cure::NoDelay => stage.sim.set_max_message_latency(stage.swarm.latency.1),
        Cure::FastDisk(one) => {
            let (shortest, longest) = stage.swarm.sync_takes;
            disk(stage, one, shortest, longest);
        }
        // Not all nodes may be running when everything heals, so the store does not move.
        Cure::PutStoreBack(one) | Cure::MoveStore(one) => stage.restart_with_bucket(one, BUCKET),
        Cure::ResumeDisk(one) => hang_disk(&stage.nodes[one].lock().volume, &[]),
        Cure::StoreBack => stage.store.away(false),
        Cure::StoreMounted => stage.store.unmounted(false),
        Cure::EndOutage(one) => stage.store.end_outage(stage.sim.lookup(stage.name(one))),
        Cure::UsualStoreTrouble => stage.store.trouble(stage.swarm.store_trouble),
        Cure::CorrectNames => correct_names(),
        // Skip this restart, because no more faults are to be injected.
        Cure::PutCopyBack(_) | Cure::UseYoungCopy(..) => {}
        // It is too early for these checks.
        Cure::ExpectLeaderAfter(_)
        | Cure::ExpectTerm(_)
        | Cure::ExpectReplaced(_)
        | Cure::ExpectOthersReady(_)
        | Cure::ExpectGivenWay(_)
        | Cure::ExpectRecovered => {}
        Cure::EndCopies => stage.remove_copies(),
    }
}
