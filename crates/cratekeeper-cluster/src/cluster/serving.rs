//! Whether this node may serve. Each answer comes from `ServingState`, so callers need not combine any.

use std::time::Duration;

use futures::FutureExt;
use futures::future::BoxFuture;
use tokio::time::Instant;

use super::Cluster;
use crate::api::{Delay, Readiness};
use crate::condition::Fault;
use crate::disk_space::Room;
use crate::serving::{Admission, BuildOutlook, Reason, RequestKind, ServingState};

/// For requests.
impl Cluster {
    /// Never waits. `wait_current` waits for a read, `knows_tokens` for the check of a token, and `execute` for a write.
    pub fn admit(&self, kind: RequestKind) -> Admission {
        self.node.admission(kind)
    }

    /// Returns when a read that has just arrived may be served. It fails after 1.6 seconds without an answer of the leader. While the node
    /// catches up after its start, this returns immediately, because each query checks that.
    pub fn wait_current(&self) -> BoxFuture<'_, Result<(), Reason>> {
        self.node.wait_current().boxed()
    }

    /// Returns true as soon as this node may accept tokens, or false at `deadline`.
    pub fn knows_tokens(&self, deadline: Instant) -> BoxFuture<'_, bool> {
        self.node.knows_tokens(deadline).boxed()
    }

    /// Why the cluster is slow, if it is. During that time, `wait_current`, `knows_tokens` and `barrier` wait beyond their limits. A delay
    /// lasts at most a minute.
    pub fn delay(&self) -> Option<Delay> {
        self.node.delay()
    }

    /// How much longer this node may serve reads without a quorum. `None` unless it does so now, and can therefore record nothing.
    pub fn grace_period_left(&self) -> Option<Duration> {
        self.node.grace_period_left()
    }

    /// Whether the disk has enough free space. Without it, a node accepts no changes, and no uploads that belong to a change.
    pub fn has_room(&self) -> bool {
        self.node.room() == Room::Enough
    }

    /// Whether the last check of blob storage could not read from it. The checks are ten seconds apart.
    pub fn lacks_blob_storage(&self) -> bool {
        self.node.condition().fault == Some(Fault::BlobReads)
    }
}

/// For probes, the status and banners.
impl Cluster {
    /// Whether this node should get reads.
    pub fn readiness(&self) -> Readiness {
        self.node.readiness()
    }

    /// Whether writes would succeed. A quorum must confirm the leader now, which takes at most a second.
    pub fn readiness_for_writes(&self) -> BoxFuture<'_, Readiness> {
        self.node.readiness_for_writes().boxed()
    }

    /// Checks that the Raft core is running and the storage answers. The quorum, the leader and other nodes do not matter.
    pub fn alive(&self) -> BoxFuture<'_, Result<(), String>> {
        self.node.alive().boxed()
    }

    /// Whether a quorum has confirmed the state of this node in the last seconds. False while the node catches up after its start.
    pub fn has_quorum(&self) -> bool {
        self.node.has_quorum()
    }

    /// What happens to builds on this node while no leader answers.
    pub fn build_outlook(&self) -> BuildOutlook {
        self.node.ask(ServingState::build_outlook)
    }

    /// Why this node has no contact with a quorum, as a message for the operator. `None` while it has, and in the first seconds without.
    pub fn missing_voters(&self) -> Option<String> {
        self.node.serving().contact.missing_voters.as_ref().map(ToString::to_string)
    }

    /// Whether this node is about to stop or to be removed.
    pub fn is_draining(&self) -> bool {
        self.node.serving().is_draining()
    }
}

/// For background tasks.
impl Cluster {
    /// A leader that has lost its quorum may already have a successor.
    pub fn leads_quorum(&self) -> bool {
        self.is_leader() && self.has_quorum()
    }

    pub fn is_ready_leader(&self) -> bool {
        self.is_leader() && self.readiness().ready
    }

    /// Like [`Cluster::deletion_time_ms`], but `None` on a draining node, which must begin no further cleanup.
    pub fn cleanup_time_ms(&self) -> Option<u64> {
        self.deletion_time_ms().filter(|_| !self.is_draining())
    }

    /// Whether a quorum, or blob storage during a grace period, shows that this node belongs to its cluster.
    pub fn is_confirmed(&self) -> bool {
        self.has_quorum() || self.grace_period_left().is_some()
    }
}
