//! Notices signs of an election, a slow disk or a paused process. `ServingState` decides whether requests wait for them. And time in which
//! Raft could not run is no reason for an election.

use std::convert::Infallible;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::{Instant, sleep};

use crate::api::Delay;
use crate::read_lease::TICK;

/// A delay is over after this time without a sign of it. That is enough to ask the leader.
const OVER_AFTER: Duration = Duration::from_millis(1500);
const SIGN_INTERVAL: Duration = Duration::from_millis(100);

#[derive(Debug)]
pub(crate) struct Delays {
    /// A shorter standstill does not cause an election.
    election_min: Duration,
    /// Also the length of a leader's lease in openraft.
    election_max: Duration,
    history: Mutex<History>,
}

#[derive(Debug)]
struct History {
    /// When the process last ran. `None` before the first tick.
    ticked: Option<Instant>,
    /// Since when Raft has run without a standstill.
    running_since: Instant,
    /// This node starts no election before this time.
    quiet_until: Instant,
    /// See `resign`.
    resigned_until: Instant,
    /// Only the first pause since a leader was last heard begins a time without elections. Otherwise, a busy machine would never hold an election.
    has_paused: bool,
    /// When this node last waited for its own disk.
    waited: Option<Instant>,
    newest: Option<Signs>,
}

/// Signs of a delay that follow each other closely.
#[derive(Debug, Clone, Copy)]
struct Signs {
    cause: Delay,
    last: Instant,
}

impl History {
    fn signs(&self) -> Option<Signs> {
        self.newest.filter(|signs| signs.last.elapsed() <= OVER_AFTER)
    }

    fn note(&mut self, cause: Delay) {
        let (now, before) = (Instant::now(), self.signs());
        self.newest =
            Some(Signs { cause: before.map_or(cause, |signs| signs.cause.max(cause)), last: now });
    }
}

impl Delays {
    pub(crate) fn new(election_min: Duration, election_max: Duration) -> Delays {
        let now = Instant::now();
        Delays {
            // With tiny timeouts, the gap between two ticks would look like a pause.
            election_min: election_min.max(4 * TICK),
            election_max: election_max.max(8 * TICK),
            history: Mutex::new(History {
                ticked: None,
                running_since: now,
                quiet_until: now,
                resigned_until: now,
                has_paused: false,
                waited: None,
                newest: None,
            }),
        }
    }

    /// Call this every `TICK`. A long gap means that the process was paused.
    pub(crate) fn tick(&self) {
        self.with_history(|history| history.ticked = Some(Instant::now()));
    }

    /// Records a sign of a delay.
    pub(crate) fn note(&self, cause: Delay) {
        self.with_history(|history| history.note(cause));
    }

    /// Records a heartbeat of a leader with a quorum.
    pub(crate) fn note_leader(&self) {
        self.with_history(|history| {
            history.has_paused = false;
            history.resigned_until = Instant::now();
        });
    }

    /// Withholds all of Raft's calls until the others have had time for several elections. This node must not campaign either, because it would
    /// win with its longer log.
    pub(crate) fn resign(&self) {
        self.with_history(|history| {
            history.resigned_until = Instant::now() + self.election_max * 8
        });
    }

    pub(crate) fn has_resigned(&self) -> bool {
        self.with_history(|history| Instant::now() < history.resigned_until)
    }

    /// Call this when a quorum has confirmed this node, however slowly.
    pub(crate) fn forget_pause(&self) {
        self.with_history(|history| history.has_paused = false);
    }

    /// Records that Raft continues after it has stood still for this long.
    pub(crate) fn note_standstill(&self, lasted: Duration) {
        self.with_history(|history| self.resume(history, lasted));
    }

    /// Runs a write, and records a delay while it takes long.
    pub(crate) async fn wait_for_disk<T>(&self, write: impl Future<Output = T>) -> T {
        tokio::select! {
            biased;
            written = write => written,
            never = self.report_slow_disk() => match never {},
        }
    }

    async fn report_slow_disk(&self) -> Infallible {
        sleep(self.election_min).await;
        loop {
            self.with_history(|history| {
                history.waited = Some(Instant::now());
                history.note(Delay::SlowDisk);
            });
            sleep(SIGN_INTERVAL).await;
        }
    }

    /// True while a write in `wait_for_disk` takes long.
    pub(crate) fn waits_for_disk(&self) -> bool {
        let waited = self.with_history(|history| history.waited);
        waited.is_some_and(|waited| waited.elapsed() <= 2 * SIGN_INTERVAL)
    }

    /// The delay of which there has just been a sign.
    pub(crate) fn cause(&self) -> Option<Delay> {
        self.with_history(|history| history.signs().map(|signs| signs.cause))
    }

    /// False right after a standstill. Raft's election timer has run in the meantime, although this node could hear no leader.
    pub(crate) fn allows_election(&self) -> bool {
        self.with_history(|history| history.quiet_until <= Instant::now())
    }

    /// A leader without a quorum must pause its heartbeats. Otherwise, the followers that it still reaches would never vote for another
    /// node. `unanswered`: time since a quorum has answered, if it ever has. openraft can do the same, but it counts standstills, too.
    pub(crate) fn allows_heartbeat(&self, unanswered: Option<Duration>) -> bool {
        let running = self.with_history(|history| history.running_since.elapsed());
        let unanswered = unanswered.map_or(running, |unanswered| unanswered.min(running));
        let Some(without_lease) = unanswered.checked_sub(self.election_max) else {
            return true;
        };

        // Enough for the lease of a follower to expire, and for an election.
        let period = self.election_max * 3;
        without_lease.as_millis() / period.as_millis().max(1) % 2 == 1
    }

    /// After a pause, any task may run before the next tick. So each caller looks for one.
    fn with_history<T>(&self, use_history: impl FnOnce(&mut History) -> T) -> T {
        let mut history = self.history.lock();
        let gap = history.ticked.map(|ticked| ticked.elapsed());
        if let Some(gap) = gap.filter(|gap| *gap >= self.election_min) {
            let now = Instant::now();
            history.ticked = Some(now);
            if !history.has_paused {
                history.has_paused = true;
                history.note(Delay::Pause);
                self.resume(&mut history, gap);
            } else if now < history.quiet_until + gap {
                // This pause has interrupted the time in which the node could have heard a leader again.
                history.note(Delay::Pause);
                history.quiet_until += gap;
                history.running_since = now.min(history.running_since + gap);
            }
        }
        use_history(&mut history)
    }

    fn resume(&self, history: &mut History, standstill: Duration) {
        history.running_since = Instant::now();
        if standstill >= self.election_min {
            history.quiet_until = history.running_since + self.election_max;
        }
    }
}

#[cfg(test)]
impl Default for Delays {
    fn default() -> Delays {
        Delays::new(Duration::from_millis(400), Duration::from_millis(800))
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    #[tokio::test(start_paused = true)]
    async fn pauses_postpone_the_election_until_the_node_has_run_for_a_while() {
        let delays = Delays::default();
        delays.tick();
        assert!(delays.allows_election());

        advance(2 * SECOND).await;
        assert!(!delays.allows_election(), "no tick has seen the pause yet");
        assert!(delays.allows_heartbeat(Some(2 * SECOND)));
        assert_eq!(delays.cause(), Some(Delay::Pause));

        advance(SECOND).await;
        assert!(!delays.allows_election(), "the node has hardly run since");

        for _ in 0..16 {
            advance(TICK).await;
            delays.tick();
        }
        advance(SECOND).await;
        assert!(delays.allows_election(), "it has run for long enough");

        delays.note_leader();
        advance(SECOND).await;
        assert!(!delays.allows_election());
    }

    #[tokio::test(start_paused = true)]
    async fn a_leader_without_a_quorum_withholds_heartbeats() {
        let delays = Delays::default();
        advance(10 * SECOND).await;

        let allowed = [0, 1, 3, 4, 5, 6].map(|it| delays.allows_heartbeat(Some(it * SECOND)));
        assert_eq!(allowed, [true, false, false, true, true, false]);
    }

    #[tokio::test(start_paused = true)]
    async fn the_first_cause_explains_later_signs() {
        let delays = Delays::default();
        delays.wait_for_disk(sleep(SECOND)).await;
        advance(SECOND).await;
        delays.note(Delay::Election);
        assert_eq!(delays.cause(), Some(Delay::SlowDisk));

        advance(2 * SECOND).await;
        assert_eq!(delays.cause(), None);
    }
}
