//! Faults that leave all nodes running and answering: swapped addresses, and a bucket that fails for one node. The cluster must recover
//! without a restart.

use std::time::Duration;

use cratekeeper_cluster::simulation::reassign_address;

use super::{Cure, Nemesis, cut_off};
use crate::admin::{Errand, REACH_WITHIN};
use crate::stage::Stage;
use crate::store::Outage;

/// After this time, a fault that has ended has no more effects.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(25);
/// A node needs up to 20 seconds to notice a bucket that hangs, and gives way 30 seconds later. A leader then needs a successor.
const GIVE_WAY_TIMEOUT: Duration = Duration::from_secs(70);

impl Nemesis {
    /// Two or more nodes get each other's addresses, and their names resolve to the old ones for a while.
    pub(super) fn swap_addresses(&mut self, stage: &Stage, until: Duration) -> bool {
        let mut moved = stage.running();
        if moved.len() < 2 || self.cures.iter().any(|(_, cure)| matches!(cure, Cure::CorrectNames))
        {
            return false;
        }
        for _ in 0..self.dice.below(moved.len() - 1) {
            moved.remove(self.dice.below(moved.len()));
        }

        if self.find_undisputed_leader(stage).is_some() && self.dice.chance(0.5) {
            self.expect_recovery(stage, until);
        }
        for (one, next) in moved.iter().zip(moved.iter().cycle().skip(1)) {
            let (name, host) = (stage.name(*one), stage.name(*next));
            stage.board.say(&format!("{host} has the address of {name}"));
            reassign_address(&name, &host);
            for caller in 0..stage.nodes.len() {
                cut_off(stage, [*one, caller], until);
            }
        }
        self.cures.push((until, Cure::CorrectNames));
        true
    }

    /// Half of the outages in a healthy cluster last until the node must have given way.
    pub(super) fn fail_store_for_one(&mut self, stage: &Stage, any: usize) {
        let leader = self.find_undisputed_leader(stage).map(|(leader, _)| leader);
        let one = leader.filter(|_| self.dice.chance(0.4)).unwrap_or(any);
        let outage = *self.dice.pick(&[Outage::Refusal, Outage::Hang]);
        stage.board.say(&format!("{outage:?} of the store for {}", stage.name(one)));
        stage.store.begin_outage(stage.sim.lookup(stage.name(one)), outage);

        let now = stage.now();
        let mut until = now + self.dice.millis(1_000, 60_000);
        if leader.is_some() && self.dice.chance(0.5) {
            for second in RECOVERY_TIMEOUT.as_secs()..=GIVE_WAY_TIMEOUT.as_secs() {
                self.cures.push((now + Duration::from_secs(second), Cure::ExpectOthersReady(one)));
            }
            self.cures.push((now + GIVE_WAY_TIMEOUT, Cure::ExpectGivenWay(one)));
            until = now + GIVE_WAY_TIMEOUT + REACH_WITHIN;
            self.expect_recovery(stage, until);
        }
        self.cures.push((until, Cure::EndOutage(one)));
    }

    /// Injects no other fault until the recovery from this one is checked.
    pub(super) fn expect_recovery(&mut self, stage: &Stage, healed_at: Duration) {
        stage.store.trouble(0.0);
        self.cures.push((healed_at + RECOVERY_TIMEOUT, Cure::ExpectRecovered));
        self.next = healed_at + RECOVERY_TIMEOUT + REACH_WITHIN;
        self.cures.push((self.next, Cure::UsualStoreTrouble));
    }
}

pub(super) fn expect_given_way(stage: &Stage, one: usize) {
    let Some(view) = stage.view(one) else { return };
    stage.board.count("takeovers from a node without its bucket");
    if view.ready || view.leads {
        let name = stage.name(one);
        stage
            .board
            .violation(format!("liveness: {name} has no bucket, but does not give way: {view:?}"));
    }

    let mut others = stage.running_names();
    others.retain(|name| *name != stage.name(one));
    let _ = stage.errands.send(Errand::Reach(others));
}

pub(super) fn expect_recovered(stage: &Stage) {
    stage.board.count("recoveries without a restart");
    expect_ready(stage, None);
    let _ = stage.errands.send(Errand::Reach(stage.running_names()));
}

pub(super) fn expect_ready(stage: &Stage, except: Option<usize>) {
    for one in stage.running().into_iter().filter(|one| Some(*one) != except) {
        let (name, view) = (stage.name(one), stage.view(one));
        if view.as_ref().is_none_or(|view| !view.ready) {
            stage
                .board
                .violation(format!("liveness: {name} has no fault, but is not ready: {view:?}"));
        }
    }
}
