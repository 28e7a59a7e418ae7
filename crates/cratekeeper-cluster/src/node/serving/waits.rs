//! What a request does when `ServingState` returns `Wait`.

use std::time::Duration;

use tokio::time::{Instant, timeout_at};

use crate::api::ReadError;
use crate::node::Node;
use crate::read_lease::{READ_INDEX_TIMEOUT, TICK};
use crate::serving::{Admission, Reason, RequestKind, ServingState};

/// A process that was frozen notices within this time that it still belongs to the quorum.
const QUORUM_TIMEOUT: Duration = Duration::from_millis(1500);

impl Node {
    /// See `Cluster::wait_current`.
    pub(crate) async fn wait_current(&self) -> Result<(), Reason> {
        let (mut has_read_index, mut may_wait) = (false, true);
        loop {
            match self.admission(RequestKind::Read) {
                Admission::Serve => return Ok(()),
                // It admits this one request, even if the node gets no lease with it.
                Admission::Wait(Reason::Behind) if has_read_index => return Ok(()),
                Admission::Wait(_) if may_wait => {}
                Admission::Wait(reason) | Admission::Reject(reason) => return Err(reason),
            }
            has_read_index = self.lease().wait_readable().await;
            may_wait = !has_read_index && self.delay().is_some();
        }
    }

    /// See `Cluster::knows_tokens`.
    pub(crate) async fn knows_tokens(&self, deadline: Instant) -> bool {
        let (began, mut until) = (Instant::now(), deadline);
        while !self.wait_admitted(RequestKind::TokenCheck, until).await {
            until = self.extend_deadline(until, began);
            if until <= Instant::now() {
                return false;
            }
        }
        true
    }

    /// Returns false if the client should try another node instead of waiting for a leader.
    pub(crate) async fn may_hold_write(&self, deadline: Instant) -> bool {
        self.wait_admitted(RequestKind::Write, deadline.min(Instant::now() + QUORUM_TIMEOUT)).await
    }

    /// Returns true as soon as this node has caught up, or false at `deadline`.
    pub(super) async fn wait_complete_data(&self, deadline: Instant) -> bool {
        self.wait_until(deadline, || self.serving().has_complete_data()).await
    }

    /// Like `barrier`, but all waiting requests share one read index. Any client can cause these, with an invented ETag or token.
    pub(crate) async fn shared_barrier(&self, deadline: Instant) -> Result<(), ReadError> {
        let (began, mut until) = (Instant::now(), deadline);
        while Instant::now() < until && !self.ask(ServingState::expects_no_leader) {
            // The leader may change during a request for a read index.
            let next = Instant::now() + READ_INDEX_TIMEOUT;
            if self.lease().wait_read_index(until.min(next)).await {
                return Ok(());
            }
            until = self.extend_deadline(until, began);
        }
        Err(ReadError::Behind)
    }

    async fn wait_admitted(&self, kind: RequestKind, deadline: Instant) -> bool {
        let mut admission = Admission::Serve;
        self.wait_until(deadline, || {
            admission = self.admission(kind);
            !matches!(admission, Admission::Wait(_))
        })
        .await;
        admission == Admission::Serve
    }

    /// Also looks at each tick, because signals change without an observation.
    async fn wait_until(&self, deadline: Instant, mut holds: impl FnMut() -> bool) -> bool {
        if holds() {
            return true;
        }
        let mut changes = self.serving.changes.subscribe();
        while !holds() {
            if deadline <= Instant::now() {
                return false;
            }
            let _ = timeout_at(deadline.min(Instant::now() + TICK), changes.changed()).await;
        }
        true
    }

    /// Returns a deadline that leaves time for another read index, if the cluster is only slow.
    fn extend_deadline(&self, deadline: Instant, began: Instant) -> Instant {
        let latest = began + self.options.request_timeout;
        match self.delay() {
            Some(_) => deadline.max(latest.min(Instant::now() + READ_INDEX_TIMEOUT)),
            None => deadline,
        }
    }
}
