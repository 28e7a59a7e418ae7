//! The leader's periodic tasks, and the loop in which each waits for leadership and for its next run.

use std::time::Duration;

use futures::future::BoxFuture;
use tokio::time::{Instant, sleep};

use crate::cluster::Cluster;

const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Work that the leader repeats. Start it with [`Cluster::run_as_leader`].
pub trait LeaderTask: Send {
    /// Returns the time of the cluster, or `None` while this node must not run the task. A task that deletes must use
    /// [`Cluster::deletion_time_ms`].
    fn time_ms(&self, cluster: &Cluster) -> Option<u64> {
        cluster.leads_quorum().then(|| cluster.time_ms())
    }

    /// A change of this number ends the pause.
    fn revision(&self) -> u64 {
        0
    }

    /// Does the work once, logs a failure, and returns the pause before the next run. That is at least a second, and ends with the leadership.
    /// A run continues if another node becomes the leader meanwhile.
    fn run(&mut self, turn: LeaderTurn) -> BoxFuture<'_, Duration>;
}

/// Permission for one run.
pub struct LeaderTurn {
    pub now_ms: u64,
    /// Whether this node has just become the leader, so that what the task remembers may be outdated.
    pub is_first: bool,
}

impl Cluster {
    /// Runs a task whenever it is due on this node. Never returns.
    pub fn run_as_leader<'a>(&self, task: impl LeaderTask + 'a) -> BoxFuture<'a, ()> {
        repeat(self.clone(), Box::new(task))
    }
}

fn repeat<'a>(cluster: Cluster, mut task: Box<dyn LeaderTask + 'a>) -> BoxFuture<'a, ()> {
    Box::pin(async move {
        let mut schedule = Schedule::default();
        loop {
            sleep(CHECK_INTERVAL).await;
            let Some(turn) = schedule.turn(task.time_ms(&cluster), task.revision()) else {
                continue;
            };
            cratekeeper_faults::point!("leader-task-due");

            let (began_ms, began_at) = (turn.now_ms, Instant::now());
            let pause = task.run(turn).await;
            if !pause.is_zero() {
                let pause_ms = began_at.elapsed().saturating_add(pause).as_millis();
                schedule.timer = Timer::new(began_ms, u64::try_from(pause_ms).unwrap_or(u64::MAX));
            }
        }
    })
}

#[derive(Default)]
struct Schedule {
    timer: Timer,
    /// The task's revision before its last run, unless another leader may have run since.
    revision: Option<u64>,
}

impl Schedule {
    fn turn(&mut self, time_ms: Option<u64>, revision: u64) -> Option<LeaderTurn> {
        let Some(now_ms) = time_ms else {
            self.revision = None;
            return None;
        };
        if self.revision == Some(revision) && !self.timer.is_due(now_ms) {
            return None;
        }
        self.timer = Timer::default();
        Some(LeaderTurn { now_ms, is_first: self.revision.replace(revision).is_none() })
    }
}

/// When something is due, by the time of the cluster. At first, it is due immediately.
#[derive(Debug, Clone, Copy, Default)]
pub struct Timer {
    set_at_ms: u64,
    due_ms: u64,
}

impl Timer {
    pub fn new(now_ms: u64, pause_ms: u64) -> Timer {
        Timer { set_at_ms: now_ms, due_ms: now_ms.saturating_add(pause_ms) }
    }

    pub fn is_due(&self, now_ms: u64) -> bool {
        // If it was set in the future, the clock was wrong.
        self.due_ms <= now_ms || now_ms < self.set_at_ms
    }
}

#[cfg(test)]
mod tests {
    use super::{Schedule, Timer};

    #[test]
    fn a_wrong_clock_never_stops_a_timer() {
        let timer = Timer::new(1_000, 10);
        assert!(Timer::default().is_due(0));
        assert!(!timer.is_due(1_000) && !timer.is_due(1_009));
        assert!(timer.is_due(1_010) && timer.is_due(999));
    }

    #[test]
    fn a_pause_ends_with_its_time_a_new_revision_or_the_leadership() {
        let paused = || Schedule { timer: Timer::new(1_000, 10), revision: Some(7) };
        assert!(paused().turn(Some(1_009), 7).is_none());
        assert!(!paused().turn(Some(1_010), 7).unwrap().is_first);
        assert!(!paused().turn(Some(1_001), 8).unwrap().is_first);

        let mut deposed = paused();
        assert!(deposed.turn(None, 8).is_none());
        assert!(deposed.turn(Some(1_001), 7).unwrap().is_first);
    }
}
