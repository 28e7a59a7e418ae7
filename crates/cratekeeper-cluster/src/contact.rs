//! Whether this node may answer clients from its own data. It may while the leader waits for it with each write (`peer/peers.rs`), which
//! every heartbeat confirms. If that ends, or if heartbeats are missing, requests wait until the leader has said what this node must have.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use tokio::sync::{Notify, watch};
use tokio::time::{Instant, timeout, timeout_at};

use crate::running_time::timeout_while_running;

pub(crate) const TICK: Duration = Duration::from_millis(50);
/// Time limit for one question to the leader.
pub(crate) const ANSWER_TIMEOUT: Duration = Duration::from_millis(1500);
/// A node that has lacked acknowledged changes for this long is not ready.
const BEHIND_AFTER: Duration = Duration::from_secs(2);
/// Elections are much shorter. If no member hears a leader for this long, there is no majority, and reads must continue.
pub(crate) const LEADERLESS_AFTER: Duration = Duration::from_secs(5);

/// Time limits that follow from the interval between heartbeats. All nodes have the same ones.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Patience {
    /// A node that has heard no heartbeat for this long asks the leader.
    pub(crate) silence: Duration,
}

impl Patience {
    /// Leaves time for late heartbeats. Release 0.6.0 sends them up to a fifth of the interval late.
    pub(crate) fn new(heartbeat: Duration) -> Patience {
        Patience { silence: (heartbeat * 5 / 3).max(Duration::from_millis(250)) }
    }

    /// After a longer gap, the leader may have stopped to wait for this node.
    pub(crate) fn gap(self) -> Duration {
        self.silence + Duration::from_millis(50)
    }

    /// A write waits at most this long for a node. By then, the node knows that it may miss something.
    pub(crate) fn of_writes(self) -> Duration {
        self.silence + Duration::from_millis(250)
    }
}

/// Times are milliseconds since `started`.
pub(crate) struct Contact {
    pub(crate) patience: Patience,
    started: Instant,
    /// When this process last ran.
    ticked: AtomicU64,
    /// When the leader was last heard. 0 if it never was.
    heard: AtomicU64,
    /// When another node that leads last answered a question. 0 if none ever did.
    answered: AtomicU64,
    /// See `note_reached`.
    reached: AtomicBool,
    /// When another node last said that it has heard a leader later than this one.
    heard_of: AtomicU64,
    /// The value of `heard` at which no other node could name a leader either.
    alone: AtomicU64,
    /// When this node was last known to have everything.
    complete: AtomicU64,
    /// How often this node lost the right to answer. It begins without it.
    lost: AtomicU64,
    /// The value of `lost` at which this node last got the right to answer back.
    regained: AtomicU64,
    /// Number of the newest question to the leader, and of the one that requests wait for.
    asked: AtomicU64,
    wanted: AtomicU64,
    /// Highest log index that a leader has named.
    needed: AtomicU64,
    /// Newest question after which this node had everything that was acknowledged before it.
    confirmed: watch::Sender<u64>,
    wake: Notify,
}

/// One question to the leader: what must this node have?
#[derive(Debug, Clone, Copy)]
pub(crate) struct Question {
    number: u64,
    lost: u64,
    pub(crate) asked: Instant,
}

/// What this node knew when it began to search for a leader.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Silence {
    heard: u64,
    lost: u64,
    pub(crate) lasted: Duration,
}

impl Contact {
    pub(crate) fn new(patience: Patience) -> Contact {
        Contact {
            patience,
            started: Instant::now(),
            ticked: AtomicU64::new(0),
            heard: AtomicU64::new(0),
            answered: AtomicU64::new(0),
            reached: AtomicBool::new(false),
            heard_of: AtomicU64::new(0),
            alone: AtomicU64::new(u64::MAX),
            complete: AtomicU64::new(0),
            lost: AtomicU64::new(1),
            regained: AtomicU64::new(0),
            asked: AtomicU64::new(0),
            wanted: AtomicU64::new(0),
            needed: AtomicU64::new(0),
            confirmed: watch::Sender::new(0),
            wake: Notify::new(),
        }
    }

    /// Call this every `TICK`. A longer gap means that the process was frozen.
    pub(crate) fn tick(&self) {
        if self.is_past(&self.ticked, self.patience.gap()) {
            self.lose();
            self.note(&self.complete);
        }
        self.note(&self.ticked);
        if self.is_current() {
            self.note(&self.complete);
        }
    }

    /// Records that this node only waits for a slow cluster, so that clients would gain nothing from another node.
    pub(crate) fn note_delay(&self) {
        self.note(&self.complete);
    }

    /// Records a heartbeat, or on the leader that a majority has answered one. `age` is the time since then.
    pub(crate) fn hear(&self, age: Duration) {
        self.note_heard(age, true);
    }

    /// Records that another node leads, and has answered a question of this one.
    pub(crate) fn note_answer(&self) {
        self.note(&self.answered);
    }

    /// Records that the leader has connected to send log entries or a snapshot, or on the leader that a follower has called.
    pub(crate) fn note_reached(&self) {
        self.reached.store(true, Ordering::Release);
    }

    /// True if a leader answers this node, but has not reached it since the start. An idle cluster looks healthy from here, but this node
    /// would miss the next change.
    pub(crate) fn is_unreached(&self) -> bool {
        !self.reached.load(Ordering::Acquire)
            && self.answered.load(Ordering::Acquire) > 0
            && !self.is_past(&self.answered, LEADERLESS_AFTER)
    }

    /// Records that another node has heard a leader, and this one has not.
    pub(crate) fn hear_of_leader(&self) {
        self.note(&self.heard_of);
        self.lose();
    }

    /// If the leader was out of reach before and `loses`, this node may lack something. That is recorded first: otherwise, it would answer
    /// alone for a moment.
    fn note_heard(&self, age: Duration, loses: bool) {
        let age = u64::try_from(age.as_millis()).unwrap_or(u64::MAX);
        let heard = self.now().saturating_sub(age).max(1);
        let gap = heard.saturating_sub(self.heard.load(Ordering::Acquire));
        if loses && self.patience.gap() < Duration::from_millis(gap) {
            self.lose();
        }
        self.heard.fetch_max(heard, Ordering::AcqRel);
    }

    /// Records that this node may lack acknowledged changes from now on.
    pub(crate) fn lose(&self) {
        self.lost.fetch_add(1, Ordering::AcqRel);
        self.wake.notify_one();
    }

    /// True if this node may answer without a question to the leader.
    pub(crate) fn is_current(&self) -> bool {
        let runs = !self.is_past(&self.ticked, self.patience.gap());
        runs && self.has_lost_nothing()
            && (!self.is_past(&self.heard, self.patience.gap()) || self.is_alone())
    }

    fn has_lost_nothing(&self) -> bool {
        self.lost.load(Ordering::Acquire) == self.regained.load(Ordering::Acquire)
    }

    fn is_alone(&self) -> bool {
        self.alone.load(Ordering::Acquire) == self.heard.load(Ordering::Acquire)
    }

    /// True if the threads of Raft do not run. This node then answers no client.
    pub(crate) fn is_frozen(&self) -> bool {
        self.is_past(&self.ticked, BEHIND_AFTER)
    }

    /// True if no heartbeat arrives.
    pub(crate) fn is_silent(&self) -> bool {
        self.is_past(&self.heard, self.patience.silence)
    }

    /// Time since this node has heard a leader, if it ever has.
    pub(crate) fn heard_ago(&self) -> Option<Duration> {
        let heard = self.heard.load(Ordering::Acquire);
        (heard > 0).then(|| Duration::from_millis(self.now().saturating_sub(heard)))
    }

    /// True if this node has lacked acknowledged changes for so long that clients should use another one.
    pub(crate) fn is_behind(&self) -> bool {
        !self.is_past(&self.ticked, self.patience.gap())
            && self.is_past(&self.complete, BEHIND_AFTER)
    }

    /// Returns when there is something to ask the leader.
    pub(crate) async fn reason_to_ask(&self) {
        let has_reason = || {
            !self.is_current()
                || self.is_silent()
                || self.asked.load(Ordering::SeqCst) < self.wanted.load(Ordering::SeqCst)
        };
        while !has_reason() {
            let silent_for = self.now().saturating_sub(self.heard.load(Ordering::Acquire));
            let left = self.patience.silence.saturating_sub(Duration::from_millis(silent_for));
            let look_again = (left + Duration::from_millis(1)).min(TICK);
            let _ = timeout(look_again, self.wake.notified()).await;
        }
    }

    /// Call this before the question is sent.
    pub(crate) fn ask(&self) -> Question {
        Question {
            number: self.asked.fetch_add(1, Ordering::SeqCst) + 1,
            lost: self.lost.load(Ordering::Acquire),
            asked: Instant::now(),
        }
    }

    /// Records an answer of the leader. If writes wait for this node, it counts like a heartbeat that was sent with the question.
    pub(crate) fn heed(&self, question: &Question, is_awaited: bool) {
        if is_awaited {
            self.note_heard(question.asked.elapsed(), self.has_lost_nothing());
        } else {
            self.lose();
        }
    }

    /// Records that this node has everything that was acknowledged before the question. If writes have waited for it since then, it may
    /// answer alone again.
    pub(crate) fn confirm(&self, question: &Question, is_awaited: bool) {
        self.note(&self.complete);
        if is_awaited {
            self.regained.fetch_max(question.lost, Ordering::AcqRel);
        }
        self.confirmed.send_modify(|confirmed| *confirmed = question.number.max(*confirmed));
    }

    /// Records what the leader has named: the log index that this node must apply.
    pub(crate) fn need(&self, index: u64) {
        self.needed.fetch_max(index, Ordering::AcqRel);
    }

    pub(crate) fn needed(&self) -> u64 {
        self.needed.load(Ordering::Acquire)
    }

    /// Call this before a search for a leader. `None` if heartbeats arrive.
    pub(crate) fn silence(&self) -> Option<Silence> {
        let heard = self.heard.load(Ordering::Acquire);
        self.is_silent().then(|| Silence {
            heard,
            lost: self.lost.load(Ordering::Acquire),
            lasted: Duration::from_millis(self.now().saturating_sub(heard)),
        })
    }

    /// Records that no other node hears a leader. So this node continues with what it has, until it hears one itself. If it had lost the
    /// right to answer before, it gets that back only when there has been no leader for long. Does nothing after a short silence, because a
    /// living leader may have sent its last heartbeat to all nodes just as long ago.
    pub(crate) fn continue_alone(&self, since: Silence) {
        let is_long = since.lasted >= self.patience.gap() + TICK;
        if is_long && self.heard.load(Ordering::Acquire) == since.heard {
            self.alone.store(since.heard, Ordering::Release);
            if since.lasted >= LEADERLESS_AFTER && self.is_past(&self.heard_of, LEADERLESS_AFTER) {
                self.regained.fetch_max(since.lost, Ordering::AcqRel);
            }
            // Wakes the requests that wait.
            self.confirmed.send_modify(|_| {});
        }
    }

    /// Returns true when everything that was acknowledged before this call is applied here. All callers share one question to the leader.
    pub(crate) async fn wait_confirmed(&self, deadline: Instant) -> bool {
        let number = self.next_question();
        let mut confirmed = self.confirmed.subscribe();
        let answered = confirmed.wait_for(|confirmed| number <= *confirmed);
        timeout_at(deadline, answered).await.is_ok_and(|answered| answered.is_ok())
    }

    /// Returns true when this node may answer a request that has just arrived, or false if it lacks something for too long.
    pub(crate) async fn wait_current(&self) -> bool {
        let number = self.next_question();
        let mut confirmed = self.confirmed.subscribe();
        let current = async {
            while !self.is_current() && *confirmed.borrow_and_update() < number {
                let _ = timeout(TICK, confirmed.changed()).await;
            }
        };
        timeout_while_running(ANSWER_TIMEOUT + TICK, current).await.is_some()
    }

    /// Number of the next question that will be asked after this call. Makes sure that it is asked.
    fn next_question(&self) -> u64 {
        let number = self.asked.load(Ordering::SeqCst) + 1;
        self.wanted.fetch_max(number, Ordering::SeqCst);
        self.wake.notify_one();
        number
    }

    fn note(&self, last: &AtomicU64) {
        last.store(self.now(), Ordering::Release);
    }

    fn is_past(&self, last: &AtomicU64, limit: Duration) -> bool {
        let gap = self.now().saturating_sub(last.load(Ordering::Acquire));
        Duration::from_millis(gap) > limit
    }

    fn now(&self) -> u64 {
        u64::try_from(self.started.elapsed().as_millis()).unwrap_or(u64::MAX)
    }
}
