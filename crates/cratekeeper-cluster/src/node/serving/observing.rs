//! Holds the node's `ServingState`: applies observations, performs their effects, and reads the signals for each decision.

use std::sync::Arc;
use std::time::Duration;

use arc_swap::{ArcSwap, Guard};
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::Instant;

use super::{confirmed_file, transition_log};
use crate::api::{Delay, NodeOptions};
use crate::clock::now_ms;
use crate::node::Node;
use crate::serving::{
    Admission, Effect, Moment, Observation, RequestKind, ServingRules, ServingState, Signals,
};

/// Requests read it without a lock. No task owns it, because a hung disk can block all threads of Raft.
pub(crate) struct SharedServingState {
    current: ArcSwap<ServingState>,
    writing: Mutex<()>,
    pub(super) changes: watch::Sender<()>,
}

impl SharedServingState {
    pub(crate) fn new(options: &NodeOptions) -> SharedServingState {
        let state = ServingState::new(ServingRules {
            token_trust: options.token_trust,
            reads_without_quorum: options.reads_without_quorum,
            reads_need_tokens: options.reads_need_tokens,
            peer_address: options.peer_address.clone(),
        });
        SharedServingState {
            current: ArcSwap::from_pointee(state),
            writing: Mutex::default(),
            changes: watch::Sender::new(()),
        }
    }
}

pub(super) fn moment() -> Moment {
    Moment { monotonic: Instant::now(), wall_ms: now_ms() }
}

impl Node {
    pub(crate) fn serving(&self) -> Guard<Arc<ServingState>> {
        self.serving.current.load()
    }

    /// Calls one of the state's decisions with the signals of this moment.
    pub(crate) fn ask<T>(&self, decide: impl FnOnce(&ServingState, &Signals) -> T) -> T {
        decide(&self.serving(), &self.signals())
    }

    pub(crate) fn admission(&self, kind: RequestKind) -> Admission {
        self.ask(|state, signals| state.admit(kind, signals))
    }

    /// See `Cluster::delay`.
    pub(crate) fn delay(&self) -> Option<Delay> {
        self.ask(ServingState::delay)
    }

    /// See `Cluster::has_quorum`.
    pub(crate) fn has_quorum(&self) -> bool {
        self.serving().contact.has_quorum(Instant::now())
    }

    /// See `Cluster::grace_period_left`.
    pub(crate) fn grace_period_left(&self) -> Option<Duration> {
        self.ask(ServingState::grace_period_left)
    }

    /// The only way to change the state.
    pub(crate) fn observe(&self, observation: Observation) {
        let writing = self.serving.writing.lock();
        let before = self.serving.current.load_full();
        let mut next = ServingState::clone(&before);
        let effects = next.apply(observation, &self.signals());
        let after = Arc::new(next);

        // The lease is revoked before a worse state is published.
        let mut must_erase = false;
        for effect in effects {
            match effect {
                Effect::RevokeLease => self.lease().revoke(),
                Effect::ExcuseDelay => self.lease().note_delay(),
                Effect::ForgetPause => self.host.delays.forget_pause(),
                Effect::ContinueQuorumTime(time_ms) => self.state.clock.set_estimate(time_ms),
                Effect::RestrictStorage(usage) => self.options.tarball_store.restrict(&usage),
                Effect::EraseConfirmation => must_erase = true,
            }
        }
        if after != before {
            self.serving.current.store(Arc::clone(&after));
            self.serving.changes.send_replace(());
        }
        drop(writing);

        // The disk may hang, so this must not hold the lock.
        if must_erase {
            confirmed_file::remove(self);
        }
        if after.is_news(&before) {
            transition_log::write(&before, &after);
            self.report();
        }
    }

    /// See `Cluster::immediate_read`. No delay changes this answer, so the fast path avoids the lock of `Delays`, which Raft also takes.
    pub(crate) fn serves_at_once(&self, has_token: bool) -> bool {
        self.serving().serves_at_once(has_token, &self.signals_with(None))
    }

    fn signals(&self) -> Signals {
        // No request should wait for a node that has stopped.
        self.signals_with(self.host.delays.cause().filter(|_| !self.stopping.is_cancelled()))
    }

    fn signals_with(&self, delay_sign: Option<Delay>) -> Signals {
        let lease = self.lease();
        Signals {
            delay_sign,
            is_behind: lease.is_behind(),
            is_silent: lease.is_silent(),
            has_lease: lease.permits_reads(),
            now: moment(),
        }
    }
}
