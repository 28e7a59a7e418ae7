//! Faults that must only make a healthy cluster slow: it still elects a leader if it needs one, and only then.

use std::time::Duration;

use cratekeeper_cluster::simulation::{DiskWork, View, hang_disk};

use super::{Cure, Nemesis, disk};
use crate::admin::Errand;
use crate::stage::Stage;

const HANGS: [&[DiskWork]; 4] = [
    &[DiskWork::Sync],
    &[DiskWork::Apply],
    &[DiskWork::Checkpoint],
    &[DiskWork::Sync, DiskWork::Checkpoint],
];
/// More than the clients write at the same time.
const UNFINISHED_ENTRIES_MAX: u64 = 20;
/// The others take over within this time after a disk has begun to hang.
const TAKEOVER_TIMEOUT: Duration = Duration::from_secs(40);

impl Nemesis {
    pub(super) fn fail_over_slowly(&mut self, stage: &mut Stage) -> bool {
        let Some((leader, term)) = self.find_undisputed_leader(stage) else {
            return false;
        };
        let sync = self.dice.millis(500, 5_000);
        let until = stage.now() + Duration::from_secs(10) + 2 * stage.swarm.election.1 + 10 * sync;

        stage.cut_power(leader);
        for one in stage.running() {
            disk(stage, one, sync, sync);
            self.cures.push((until, Cure::FastDisk(one)));
        }
        self.cures.push((until, Cure::ExpectLeaderAfter(term)));
        self.cures.push((until, Cure::PowerOn(leader)));
        self.next = until;
        true
    }

    pub(super) fn pause_all(&mut self, stage: &Stage) -> bool {
        let Some((_, term)) = self.find_undisputed_leader(stage) else {
            return false;
        };
        // After this time without a heartbeat, each follower stands for election.
        let timeout = 2 * stage.swarm.election.1;
        let pause = timeout + self.dice.millis(0, 2_000);

        for one in stage.running() {
            stage.nodes[one].lock().pause(pause);
        }
        self.next = stage.now() + timeout;
        self.cures.push((self.next, Cure::ExpectTerm(term)));
        true
    }

    /// Half of the hangs in a healthy cluster stay its only fault, and have their result checked.
    pub(super) fn hang_disk(&mut self, stage: &Stage, any: usize) {
        let leader = self.find_undisputed_leader(stage).map(|(leader, _)| leader);
        let one = leader.filter(|_| self.dice.chance(0.6)).unwrap_or(any);
        let work = *self.dice.pick(&HANGS);
        stage.board.say(&format!("{work:?} hang on {}", stage.name(one)));
        hang_disk(&stage.nodes[one].lock().volume, work);
        if self.dice.chance(0.7) {
            let _ = stage.errands.send(Errand::Snapshot(stage.name(one)));
        }

        let mut until = stage.now() + self.dice.millis(1_000, 40_000);
        if leader.is_some() && self.dice.chance(0.5) {
            until += TAKEOVER_TIMEOUT + Duration::from_secs(10);
            self.cures.push((until - Duration::from_secs(1), Cure::ExpectReplaced(one)));
            self.next = until;
        }
        self.cures.push((until, Cure::ResumeDisk(one)));
    }

    /// Returns the leader and its term, if nothing is wrong and all nodes follow it.
    pub(super) fn find_undisputed_leader(&self, stage: &Stage) -> Option<(usize, u64)> {
        let leads = |one: &usize| stage.view(*one).is_some_and(|view| view.leads);
        let leader = stage.running().into_iter().find(leads)?;
        let vote = stage.view(leader)?.vote;
        let all_follow = views(stage).all(|view| view.ready && view.vote == vote);
        (all_follow && self.finds_no_fault(stage)).then_some((leader, vote.0))
    }
}

pub(super) fn expect_leader_after(stage: &Stage, term: u64) {
    let has_committed = |view: View| view.committed.is_some_and(|entry| entry.term > term);
    if !views(stage).any(has_committed) {
        let violation = "liveness: slow disks have prevented the election of a leader";
        stage.board.violation(violation);
    }
}

pub(super) fn expect_replaced(stage: &Stage, one: usize) {
    let Some(hung) = stage.view(one) else { return };
    let applied = hung.applied.map_or(0, |entry| entry.index);
    let finished = applied.min(hung.synced_log.unwrap_or(applied));
    if hung.disk_wait.is_zero() && hung.last_log > Some(finished + UNFINISHED_ENTRIES_MAX) {
        stage.board.violation("a node has not noticed that its disk hangs");
    }
    // The hang begins with the first write.
    if hung.disk_wait <= TAKEOVER_TIMEOUT {
        return;
    }

    let others = || views(stage).filter(|view| view.node != hung.node);
    stage.board.count("takeovers from a hung disk");
    if hung.ready || !others().all(|view| view.ready) || !others().any(|view| view.leads) {
        stage.board.violation("liveness: the others have not taken over from a hung disk");
    }
}

pub(super) fn expect_term(stage: &Stage, term: u64) {
    if views(stage).any(|view| view.term > term) {
        let violation = "a pause of all nodes has caused an election";
        stage.board.violation(violation);
    }
}

fn views(stage: &Stage) -> impl Iterator<Item = View> {
    let running = stage.running().into_iter();
    running.filter_map(move |one| stage.view(one))
}
