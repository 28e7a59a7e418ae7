//! From an opened data directory to a member of a cluster. A directory that belongs to a node is checked first: each mistake that is
//! caught here would otherwise cost acknowledged publishes.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::sleep;

use crate::api::{Start, StoreOwner, StoreProblem};
use crate::identity::Identity;
use crate::node::Node;
use crate::node::serving::storage;
use crate::raft_types::RaftRows;
use crate::serving::Observation;
use cratekeeper_base::with_causes;

const STORE_RETRY_INTERVAL: Duration = Duration::from_secs(1);

impl Node {
    /// Continues, founds or joins a cluster, or finishes what a crash interrupted. The error is a message for the operator.
    pub(crate) async fn enter(self: &Arc<Node>) -> Result<(), String> {
        let known = self.file.lock().identity();
        let identity = match known {
            Some(identity) => {
                self.check_address(&identity)?;
                self.wait_for_store(&identity).await?;
                identity
            }
            None => match self.options.start.clone() {
                Start::Found { cluster, peers, .. } => self.found_or_join(&cluster, &peers).await?,
                Start::Join { cluster, peers } => self.join(peers, cluster.as_deref()).await?,
            },
        };
        self.wait_for_upgrade(&identity).await?;
        let recorder = self.check_copy(&identity).await?;
        let member = self.start_raft(identity).await.map_err(|error| with_causes(&error))?;
        self.keep_running("observe blob storage", storage::observe(self.clone(), recorder));
        if member.identity.node == 1
            && let Start::Found { admin, admin_token, admin_token_hash, .. } = &self.options.start
        {
            self.finish_founding(member, admin, admin_token, admin_token_hash).await?;
        }
        Ok(())
    }

    /// Another member at this node's address means that data directories were exchanged. Every call between the nodes would fail. Only the
    /// address of a single voter can change, see `promote_learners`.
    fn check_address(&self, identity: &Identity) -> Result<(), String> {
        let stored = self.state.live().membership().map_err(|error| with_causes(&error))?;
        let members = stored.membership();
        let address = &self.options.peer_address;
        let Some(own) = members.get_node(&identity.node) else {
            return Ok(());
        };
        let other = members.nodes().find(|(_, member)| member.address == *address);
        match other {
            Some((other, there)) if own.address != *address => Err(format!(
                "the data directory {} belongs to node {} (`{}`, at {}), but {address} is the address of node {other} (`{}`). \
                 Were the data directories of `{}` and `{}` swapped? Stop both nodes and put each directory back",
                self.options.data_dir.display(),
                identity.node,
                own.name,
                own.address,
                there.name,
                own.name,
                there.name
            )),
            None if own.address != *address
                && members.voter_ids().any(|voter| voter != identity.node) =>
            {
                tracing::warn!(
                    address,
                    known = own.address,
                    "the other nodes still use the known address of this node; to change it, remove the node from the cluster and let it join again with an empty data directory"
                );
                Ok(())
            }
            _ => Ok(()),
        }
    }

    /// Waits while no cluster has claimed the store: a share that is not mounted looks like an empty store, and what is written there is
    /// lost to the others. Fails if the store belongs to another cluster or to a later history.
    async fn wait_for_store(&self, identity: &Identity) -> Result<(), String> {
        let (history, _) = self.installation().map_err(|error| with_causes(&error))?;
        let owner = StoreOwner {
            cluster: identity.cluster.clone(),
            history: Some(history).filter(|history| !history.is_empty()),
            founder: None,
        };
        while !self.stopping.is_cancelled() {
            match self.options.tarball_store.confirm(owner.clone()).await {
                Ok(()) => return Ok(()),
                // The index can be served without tarballs.
                Err(StoreProblem::Unavailable(why)) => {
                    tracing::warn!(why, "cannot check which cluster owns the tarball store");
                    return Ok(());
                }
                Err(StoreProblem::Unclaimed(why)) => self.report_waiting(why),
                Err(StoreProblem::Refused(why)) => return Err(why),
            }
            tokio::select! {
                () = self.stopping.cancelled() => {}
                () = sleep(STORE_RETRY_INTERVAL) => {}
            }
        }
        Err("the node was stopped before it joined a cluster".to_owned())
    }

    /// Logs each reason once, and shows it to probes.
    pub(crate) fn report_waiting(&self, why: String) {
        self.observe(Observation::Waiting(why));
    }
}
