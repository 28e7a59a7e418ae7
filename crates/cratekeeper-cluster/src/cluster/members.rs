//! The members of the cluster: their status, how they join and leave, and who leads.

use cratekeeper_domain::Actor;
use futures::FutureExt;
use futures::future::BoxFuture;
use tokio::sync::mpsc;
use tokio::time::Instant;

use super::Cluster;
use crate::api::{ClusterStatus, MembershipError, ReadError};
use crate::node::membership::removal_notice::RemovalNotice;
use crate::peer::Change;

impl Cluster {
    /// Status of the cluster. If the leader can be reached, the members are as the leader sees them. Everything else is as this node sees
    /// it.
    pub fn status(&self) -> BoxFuture<'_, Result<ClusterStatus, ReadError>> {
        self.node.status().boxed()
    }

    /// Sets what the status shows about the crates in the disk cache of this node.
    pub fn report_cached_crates(&self, cached: u64, missing: u64) {
        self.node.report_cached_crates(cached, missing);
    }

    /// Invites the node that listens at `address` and waits with an empty data directory. Returns its id once it is a voter, or a reader.
    /// `by` is the administrator who asks for it, as in `remove` and `transfer_leader`.
    pub fn invite<'a>(
        &'a self,
        by: &'a Actor,
        address: &'a str,
        deadline: Instant,
    ) -> BoxFuture<'a, Result<u64, MembershipError>> {
        self.node.invite(by, address, deadline).boxed()
    }

    /// Permanently removes a node, even one that is down. Its id is never used again. Refused if the remaining nodes would have no
    /// quorum. A running node first gets time to release its clients; see `removal_notices`.
    pub fn remove<'a>(
        &'a self,
        by: &'a Actor,
        node: u64,
        deadline: Instant,
    ) -> BoxFuture<'a, Result<(), MembershipError>> {
        let change = self.node.change(Change::Remove(node), by, deadline);
        change.map(|changed| changed.map(drop)).boxed()
    }

    /// Returns the announcements that this node will be removed, one at a time. Only the last caller gets them. Without a caller, removals
    /// do not wait.
    pub fn removal_notices(&self) -> mpsc::UnboundedReceiver<RemovalNotice> {
        self.node.subscribe_to_removal()
    }

    /// True if this node was removed, and the leader has notified it before. Its storage still works, so running downloads can finish.
    pub fn has_left(&self) -> bool {
        self.node.has_left()
    }

    /// Transfers the leadership to `to`, or to the voter that is most caught up. Returns the new leader.
    pub fn transfer_leader<'a>(
        &'a self,
        by: &'a Actor,
        to: Option<u64>,
        deadline: Instant,
    ) -> BoxFuture<'a, Result<u64, MembershipError>> {
        self.node.change(Change::HandOver(to), by, deadline).boxed()
    }

    /// Makes this node report not ready until it stops. It still serves requests, and keeps its leadership until `step_aside`.
    pub fn begin_drain(&self) {
        self.node.begin_drain();
    }

    /// Whether this node is the leader, as far as it knows.
    pub fn is_leader(&self) -> bool {
        self.node.is_leader()
    }

    /// Names of all members, as far as this node knows.
    pub fn member_names(&self) -> Vec<String> {
        let Some(member) = self.node.member() else { return Vec::new() };
        member.members().into_iter().map(|(_, at)| at.name).collect()
    }

    /// True if there is no other member that could serve instead.
    pub fn is_alone(&self) -> bool {
        self.node.member().is_none_or(|member| member.members().len() < 2)
    }

    /// Returns when the other voters have a quorum without this node, or if they can never have one. The error describes what was missing
    /// at `deadline`.
    pub fn wait_dispensable(&self, deadline: Instant) -> BoxFuture<'_, Result<(), String>> {
        self.node.wait_dispensable(deadline).boxed()
    }

    /// If this node leads and there are other voters, transfers the leadership to one of them.
    pub fn step_aside(&self, deadline: Instant) -> BoxFuture<'_, Result<(), MembershipError>> {
        self.node.step_aside(deadline).boxed()
    }
}
