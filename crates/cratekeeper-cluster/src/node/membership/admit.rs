//! Joining, on the leader's side: which nodes are admitted, under which id, and in which role.

use std::sync::Arc;
use std::time::Duration;

use cratekeeper_domain::{AdmittedNode, InstallationCommand, StreamId, StreamState};
use cratekeeper_faults::point;
use cratekeeper_state::StorageError;
use cratekeeper_wire::pb::peer as pb;
use openraft::errors::{ClientWriteError, RaftError};
use tokio::time::{Instant, timeout_at};

use crate::api::NodeRole;
use crate::node::membership::feature_level;
use crate::node::{JoinedNode, Node};
use crate::peer::JoinAnswer;
use crate::raft_types;
use cratekeeper_base::with_causes;

const ADD_LEARNER_TIMEOUT: Duration = Duration::from_secs(10);

impl Node {
    /// Called on the leader. Assigns a node id to the volume and makes it a learner. Idempotent.
    pub(crate) async fn admit(self: &Arc<Node>, join: pb::JoinRequest) -> JoinAnswer {
        let Some(member) = self.member() else {
            return JoinAnswer::Later("this node is not in a cluster".to_owned());
        };
        if !member.leads() {
            return JoinAnswer::NotLeader(member.leader());
        }
        let Ok(level) = self.feature_level() else {
            return JoinAnswer::Later("cannot read the feature level".to_owned());
        };
        if let Some(why) = feature_level::refusal(&join, level) {
            return JoinAnswer::Refused(why);
        }
        let role = if join.reader { NodeRole::Reader } else { NodeRole::Voter };
        if join.address.is_empty() || join.incarnation.is_empty() {
            return JoinAnswer::Refused(
                "the join request is missing the peer address or the incarnation".to_owned(),
            );
        }
        // The founder must get its own id first. A node that joins before that would also get the id 1.
        let founder = &member.identity.incarnation;
        if !matches!(self.admitted(founder), Ok(Some(_))) {
            return JoinAnswer::Later("the cluster is being bootstrapped".to_owned());
        }
        let admit = InstallationCommand::AdmitNode { incarnation: join.incarnation.clone() };
        if let Err(error) = self.execute_for_the_cluster(admit).await {
            return JoinAnswer::Later(with_causes(&error));
        }
        let Ok(Some(AdmittedNode { node, removed, .. })) = self.admitted(&join.incarnation) else {
            return JoinAnswer::Later("this node does not know the new node's ID yet".to_owned());
        };
        point!("admit-decided");
        match self.state.was_removed(node).map(|left| left || removed) {
            Ok(false) => {}
            Ok(true) => {
                return JoinAnswer::Refused(format!(
                    "node {node} was removed from this cluster. To use it again, move its data directory away and start it with an empty one; it joins as a new node"
                ));
            }
            Err(error) => return JoinAnswer::Later(with_causes(&error)),
        }
        let joining = raft_types::Member {
            address: join.address,
            incarnation: join.incarnation,
            name: join.name,
            role,
        };
        let deadline = Instant::now() + ADD_LEARNER_TIMEOUT;
        make_learner(member, node, joining, deadline).await
    }

    fn admitted(&self, incarnation: &str) -> Result<Option<AdmittedNode>, StorageError> {
        let mut nodes = self.admitted_nodes()?.into_iter();
        Ok(nodes.find(|node| node.incarnation == incarnation))
    }

    /// Every node that ever had an ID in this history.
    pub(crate) fn admitted_nodes(&self) -> Result<Vec<AdmittedNode>, StorageError> {
        let installation = self.state.folded(&StreamId::Installation)?;
        match &*installation.state {
            StreamState::Installation(Some(installation)) => Ok(installation.nodes.clone()),
            _ => Ok(Vec::new()),
        }
    }
}

async fn make_learner(
    member: &JoinedNode,
    node: u64,
    joining: raft_types::Member,
    deadline: Instant,
) -> JoinAnswer {
    let made = member.raft.add_learner(node, joining, false);
    match timeout_at(deadline, made).await {
        Ok(Ok(_)) => JoinAnswer::Joined {
            node,
            cluster: member.identity.cluster.clone(),
            members: member.members(),
        },
        Ok(Err(RaftError::APIError(ClientWriteError::ForwardToLeader(_)))) => {
            JoinAnswer::NotLeader(member.leader())
        }
        Ok(Err(error)) => JoinAnswer::Later(error.to_string()),
        Err(_) => JoinAnswer::Later("no quorum responded in time".to_owned()),
    }
}
