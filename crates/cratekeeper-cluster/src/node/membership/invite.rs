//! Invites a node that waits with an empty data directory.

use std::sync::Arc;
use std::time::Duration;

use cratekeeper_domain::{Actor, InstallationCommand};
use cratekeeper_wire::pb::peer as pb;
use tokio::time::{Instant, sleep_until};

use crate::api::{MembershipError, NodeRole, Request};
use crate::node::Node;

const RETRY_INTERVAL: Duration = Duration::from_millis(50);
const PORT_IS_CLOSED: &str = "cannot add a node: the peer port of this node is closed. Set peer.listen, peer.advertise, peer.tls_certificate, peer.tls_key and peer.tls_ca, and restart it";

impl Node {
    /// See `Cluster::invite`. Any member can invite a node.
    pub(crate) async fn invite(
        self: &Arc<Node>,
        by: &Actor,
        address: &str,
        deadline: Instant,
    ) -> Result<u64, MembershipError> {
        let member = self.member().ok_or(MembershipError::NoLeader)?;
        if !self.has_peer_port {
            return Err(MembershipError::Refused(PORT_IS_CLOSED.to_owned()));
        }

        let mut peers: Vec<String> =
            member.members().into_iter().map(|(_, member)| member.address).collect();
        if peers.iter().any(|peer| peer == address) {
            return Err(MembershipError::Refused(format!("`{address}` is already a member")));
        }
        if let Some((_, leader)) = member.leader() {
            peers.insert(0, leader.address);
        }
        self.admit_invited(by, address, deadline).await?;
        let invite = pb::InviteRequest { cluster: member.identity.cluster.clone(), peers };
        let reply = self
            .dialer
            .invite(address, invite, deadline)
            .await
            .map_err(|why| unreachable(address, &why))?;
        let incarnation = match reply.outcome {
            Some(pb::invite_reply::Outcome::Accepted(incarnation)) => incarnation,
            Some(pb::invite_reply::Outcome::Refused(why)) => {
                return Err(MembershipError::Refused(why));
            }
            None => {
                return Err(MembershipError::Refused(format!(
                    "the node at `{address}` sent an empty response"
                )));
            }
        };
        while Instant::now() < deadline {
            let voters = member.voters();
            let found = member.members().into_iter().find(|(node, other)| {
                let settled = voters.contains(node) || other.role == NodeRole::Reader;
                other.incarnation == incarnation && settled
            });
            if let Some((node, _)) = found {
                return Ok(node);
            }
            sleep_until(Instant::now() + RETRY_INTERVAL).await;
        }
        Err(MembershipError::Unfinished)
    }

    /// Lets the leader decide whether the caller may add a node, and records the caller as the author. The node joins only afterwards.
    async fn admit_invited(
        self: &Arc<Node>,
        by: &Actor,
        address: &str,
        deadline: Instant,
    ) -> Result<(), MembershipError> {
        let answer = self.dialer.hello(address, self.options.hello(), deadline);
        let there = answer.await.map_err(|why| unreachable(address, &why.to_string()))?;
        let command = if there.vacant {
            InstallationCommand::AdmitNode { incarnation: there.incarnation }
        } else {
            // It refuses the invitation, or is about to join.
            InstallationCommand::Administer
        };
        self.execute(Request::new(by.clone(), command), deadline).await?;
        Ok(())
    }
}

fn unreachable(address: &str, why: &str) -> MembershipError {
    MembershipError::Refused(format!("cannot reach the node at `{address}`: {why}"))
}
