//! [`Cluster`]: the handle the server holds. Its queries are in `read/`, except for those that need no check.

mod accounts;
mod downloads;
mod events;
mod immediate_read;
mod index_files;
mod members;
mod serving;
mod unchecked;

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use cratekeeper_domain::{Actor, Command};
use futures::FutureExt;
use futures::future::BoxFuture;
use tokio::time::Instant;

use crate::api::{
    CommandOutcome, DryRunEvents, ExecuteError, Failure, Lineage, MembershipError, NodeOptions,
    ReadError, RebuildOutcome, Request, StartError,
};
use crate::node::gauges::Gauges;
use crate::node::{Node, storage};
use crate::read::ReadView;

pub use immediate_read::ImmediateRead;

/// One node of a cluster. Cheap to clone.
///
/// The methods return boxed futures. Otherwise each crate that awaits one would have to compile everything inside it, including Raft.
#[derive(Clone)]
pub struct Cluster {
    pub(crate) node: Arc<Node>,
}

impl Cluster {
    /// Opens the data directory, starts the peer service and Raft, and founds or joins a cluster as `options.start` defines. Returns as
    /// soon as the node is running. It may still be joining or catching up; see `readiness`.
    pub fn start(options: NodeOptions) -> BoxFuture<'static, Result<Cluster, StartError>> {
        async move { Ok(Cluster { node: Node::start(options).await? }) }.boxed()
    }

    /// Returns the queries about the projections. They check that this node has caught up.
    pub fn read(&self) -> ReadView<'_> {
        ReadView::new(&self.node)
    }

    /// Executes a command on the leader. While there is no leader, the command waits until `deadline`. After success, the events are
    /// committed and applied on this node. They are also applied on every ready node, except those that took too long, and except for what a
    /// mirror has read from its upstream. `OutcomeUnknown` does not mean that the command has failed.
    pub fn execute(
        &self,
        request: Request,
        deadline: Instant,
    ) -> BoxFuture<'_, Result<CommandOutcome, ExecuteError>> {
        self.node.execute(request, deadline).boxed()
    }

    /// Executes a command that no client has sent. If it is sent again, the leader decides again.
    pub fn execute_within(
        &self,
        actor: Actor,
        command: Command,
        limit: Duration,
    ) -> BoxFuture<'_, Result<CommandOutcome, ExecuteError>> {
        self.execute(Request::new(actor, command), Instant::now() + limit)
    }

    /// Returns the rejection that `execute` would return, as far as this node can confirm it. Use this to reject a request before anything
    /// is stored for it. Otherwise, returns the events that this node expects. Only `execute` makes the decision. Nothing is written.
    pub fn dry_run<'a>(
        &'a self,
        request: &'a Request,
        deadline: Instant,
    ) -> BoxFuture<'a, Result<DryRunEvents, ExecuteError>> {
        self.node.dry_run(request, deadline).boxed()
    }

    /// The history of this node and where it comes from, to check a claim of blob storage.
    pub fn lineage(&self) -> Result<Lineage, ReadError> {
        self.node.lineage()
    }

    /// When this succeeds, everything acknowledged before the call is applied on this node. Concurrent calls share one question to the leader, so
    /// that clients cannot overload it, for example with invented tokens.
    pub fn barrier(&self, deadline: Instant) -> BoxFuture<'_, Result<(), ReadError>> {
        self.node.shared_barrier(deadline).boxed()
    }

    /// When this succeeds, clients of all nodes see what this leader has applied. Fails on other nodes.
    pub fn wait_visible(&self, deadline: Instant) -> BoxFuture<'_, Result<(), ExecuteError>> {
        self.node.wait_applied_visible(deadline).boxed()
    }

    /// Current measurements of this node. This reads several directories, so do not call it for every request.
    pub fn gauges(&self) -> BoxFuture<'_, Gauges> {
        self.node.gauges().boxed()
    }

    /// The time by which this node decides, in milliseconds since the Unix epoch. It is that of a quorum, unless this node has had no
    /// leader for a minute, and may not serve reads without one.
    pub fn time_ms(&self) -> u64 {
        self.node.state().clock.now_ms()
    }

    /// Like [`Cluster::time_ms`], but `None` while this node has only its own clock.
    pub fn agreed_time_ms(&self) -> Option<u64> {
        self.node.agreed_time_ms()
    }

    /// The time by which the leader deletes data, because it is old enough. `None` on other nodes, and until a quorum has reported its
    /// clocks. It is never earlier than the newest event: otherwise, everything would look old after a clock that was behind is corrected.
    pub fn deletion_time_ms(&self) -> Option<u64> {
        self.node.deletion_time_ms()
    }

    /// Feature level in force, as applied on this node. 0 before this node knows its cluster.
    pub fn feature_level(&self) -> Result<u32, ReadError> {
        Ok(self.node.feature_level()?)
    }

    /// False until this node has a history at `OLDEST_LEVEL` or higher. Before that, older releases may still use the blob storage.
    pub fn has_supported_level(&self) -> bool {
        self.node.has_supported_level()
    }

    /// Builds a snapshot now, and returns the last log index in it. The log up to that index is purged as soon as no follower is receiving
    /// it.
    pub fn snapshot(&self) -> BoxFuture<'_, Result<u64, MembershipError>> {
        self.node.snapshot().boxed()
    }

    /// Resolves when the node can no longer work, for example because Raft has stopped or the node was removed. The process must then exit.
    pub fn failed(&self) -> BoxFuture<'_, Failure> {
        self.node.failed().boxed()
    }

    /// Stops Raft and the peer service and flushes the state.
    pub fn shutdown(&self) -> BoxFuture<'_, ()> {
        self.node.shutdown().boxed()
    }

    #[cfg(feature = "simulation")]
    pub(crate) fn node(&self) -> &Arc<Node> {
        &self.node
    }

    #[cfg(feature = "simulation")]
    pub(crate) fn of(node: Arc<Node>) -> Cluster {
        Cluster { node }
    }
}

/// Rebuilds the projections of a stopped node from its events, and compares them with the live ones. With `replace`, the new ones become
/// live. `progress` is called with the number of events done and of all events.
pub fn rebuild(
    data_dir: &Path,
    replace: bool,
    progress: &mut dyn FnMut(u64, u64),
) -> Result<RebuildOutcome, StartError> {
    if !data_dir.join("state").is_dir() {
        return Err(StartError::Refused(format!(
            "`{}` is not the data directory of a node: it has no folder `state`",
            data_dir.display()
        )));
    }
    cratekeeper_state::rebuild(&data_dir.join("state"), replace, progress)
        .map_err(|error| storage("rebuild the projections", error))
}
