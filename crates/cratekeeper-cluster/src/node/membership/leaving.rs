//! What a node does when it is removed from its cluster: it stops serving before the change, and stops for good after it.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use cratekeeper_faults::point;
use openraft::async_runtime::WatchReceiver;
use tokio::time::Instant;

use crate::api::{Failure, NodeRole};
use crate::node::startup::background;
use crate::node::{JoinedNode, Node};
use crate::serving::{Observation, Phase};

const STATUS_TIMEOUT: Duration = Duration::from_secs(1);

pub(crate) const REMOVED: &str = "this node was removed from its cluster, so it stops. To use it again, check with `cratekeeper cluster status` that the other nodes are healthy, \
     move its data directory away and start it with an empty one; it joins as a new node";

impl JoinedNode {
    /// Whether the newest membership known here is one without this node. It may not be committed yet.
    fn is_being_removed(&self) -> bool {
        let (metrics, me) = (self.metrics(), self.identity.node);
        let newest = metrics.membership_config.membership();
        match newest.get_node(&me) {
            None => true,
            Some(here) if here.role == NodeRole::Reader => false,
            Some(_) => {
                let voters = newest.get_joint_config().last();
                !voters.is_some_and(|voters| voters.contains(&me))
            }
        }
    }
}

impl Node {
    /// Called when this node is about to be removed. It reports not ready and serves no more index files, because the others may soon have
    /// newer ones. If it is still a member after `within`, it serves again.
    pub(crate) fn leave(self: &Arc<Node>, within: Duration) {
        tracing::info!("this node is being removed from its cluster");
        self.observe(Observation::Leaving { until: Instant::now() + within });
        let node = self.clone();
        self.keep_running("catch up", async move {
            tokio::select! {
                () = node.stopping.cancelled() => {}
                () = tokio::time::sleep(within) => background::catch_up(node.clone()).await,
            }
        });
    }

    /// True from a call to `leave` until the removal has failed.
    pub(crate) fn is_leaving(&self) -> bool {
        let Phase::Leaving { until } = self.serving().phase else {
            return false;
        };
        Instant::now() < until || self.member().is_some_and(JoinedNode::is_being_removed)
    }

    /// See `Cluster::has_left`.
    pub(crate) fn has_left(&self) -> bool {
        let was_notified = matches!(self.serving().phase, Phase::Leaving { .. });
        was_notified && self.file.lock().removed
    }

    /// True if the committed membership known here no longer contains this node, or if another member has reported the removal.
    pub(crate) async fn was_removed(&self) -> bool {
        let Some(member) = self.member() else {
            return false;
        };
        let metrics = member.raft.metrics();
        let committed = metrics.borrow_watched().committed_membership_config.clone();
        let is_member = committed.membership().get_node(&member.identity.node).is_some();
        if is_member {
            self.was_member.store(true, Ordering::Release);
            return member.network.is_refused();
        }
        // A node that is still catching up may see memberships from before it joined.
        self.was_member.load(Ordering::Acquire)
    }

    /// Asks the other members whether this node was removed. The newest membership known here lacks this node, but the leader may never
    /// send it the entry that commits the removal.
    pub(crate) async fn ask_whether_removed(&self) {
        let Some(member) = self.member() else { return };
        let members = member.members();
        let named = members.iter().any(|(node, _)| *node == member.identity.node);
        if named || !self.was_member.load(Ordering::Acquire) {
            return;
        }
        for (node, at) in members {
            // `network` remembers a refusal, and `was_removed` checks it.
            let _ = member.network.status(node, &at, Instant::now() + STATUS_TIMEOUT).await;
        }
    }

    /// Records the removal on disk and stops the node, because it must never use this id again.
    pub(crate) fn note_removal(&self) {
        let mut file = self.file.lock();
        file.removed = true;
        point!("removal-before-write");
        if let Err(error) = file.write(&self.options.data_dir) {
            tracing::error!(%error, "cannot write the file NODE");
        }
        self.fail(Failure::Refused(REMOVED.to_owned()));
    }
}
