//! The part of the peer service that is open to nodes outside the cluster.

use std::sync::Arc;

use cratekeeper_domain::NEWEST_LEVEL;
use cratekeeper_wire::pb::peer as pb;
use cratekeeper_wire::pb::peer::admission_server::Admission;
use tonic::{Extensions, Request, Response, Status};

use super::connection::PeerConnection;
use super::host::{Invitation, JoinAnswer, PeerHost};
use super::tls::host_of;
use crate::RELEASE;
use crate::raft_types::convert::member_to_pb;

pub(super) struct AdmissionService {
    pub(super) host: Arc<PeerHost>,
}

#[tonic::async_trait]
impl Admission for AdmissionService {
    async fn hello(
        &self,
        call: Request<pb::HelloRequest>,
    ) -> Result<Response<pb::HelloReply>, Status> {
        let address = &call.get_ref().address;
        // A caller that only wants information may leave out its address.
        if !address.is_empty() {
            claims(&call, address)?;
        }
        // Read from the volume, because a member that is still starting also belongs to its cluster.
        let file = self.host.file.lock().clone();
        let joined = self.host.joined.get();
        let leader = joined.and_then(|joined| joined.leader());
        let status = joined.and_then(|joined| joined.requests.status());
        Ok(Response::new(pb::HelloReply {
            vacant: file.node.is_none(),
            cluster: file.cluster,
            node: file.node.unwrap_or_default(),
            incarnation: file.incarnation,
            name: self.host.name.clone(),
            release: RELEASE.to_owned(),
            leader: leader.map(|(node, member)| member_to_pb(node, &member)),
            feature_level_max: Some(NEWEST_LEVEL),
            feature_level: Some(status.as_ref().map_or(0, |status| status.feature_level)),
            history: status.map(|status| status.history).filter(|history| !history.is_empty()),
        }))
    }

    async fn join(
        &self,
        call: Request<pb::JoinRequest>,
    ) -> Result<Response<pb::JoinReply>, Status> {
        use pb::join_reply::Outcome;
        claims(&call, &call.get_ref().address)?;
        let joined = self.host.joined()?;
        let outcome = match joined.requests.join(call.into_inner()).await {
            JoinAnswer::Joined { node, cluster, members } => Outcome::Joined(pb::Joined {
                node,
                cluster,
                members: members.iter().map(|(node, member)| member_to_pb(*node, member)).collect(),
            }),
            JoinAnswer::NotLeader(leader) => Outcome::NotLeader(pb::NotLeader {
                leader: leader.map(|(node, member)| member_to_pb(node, &member)),
            }),
            JoinAnswer::Refused(sentence) => Outcome::Refused(sentence),
            JoinAnswer::Later(sentence) => Outcome::Later(sentence),
        };
        Ok(Response::new(pb::JoinReply { outcome: Some(outcome) }))
    }

    async fn invite(
        &self,
        call: Request<pb::InviteRequest>,
    ) -> Result<Response<pb::InviteReply>, Status> {
        use pb::invite_reply::Outcome;
        check_invited_cluster(call.extensions(), &call.get_ref().cluster)?;
        let pb::InviteRequest { cluster, peers } = call.into_inner();
        let file = self.host.file.lock().clone();
        let outcome = match file.cluster {
            // A repeated invitation, or one that arrives while the node is joining.
            Some(own) if own == cluster => Outcome::Accepted(file.incarnation),
            Some(own) => {
                Outcome::Refused(format!("the node already belongs to the cluster `{own}`"))
            }
            None => {
                let invitation = Invitation { cluster, peers };
                self.host.invitations.send_replace(Some(invitation));
                Outcome::Accepted(file.incarnation)
            }
        };
        Ok(Response::new(pb::InviteReply { outcome: Some(outcome) }))
    }
}

/// With TLS, a caller that states its address must show a certificate for that host.
fn claims<T>(call: &Request<T>, address: &str) -> Result<(), Status> {
    check_host(call.extensions(), address).map_err(|why| {
        let refusal = format!("the call is from `{address}`, but {why}");
        tracing::warn!(refusal, "refused a node that asked to join");
        Status::permission_denied(refusal)
    })
}

/// The error text continues "…, but".
pub(super) fn check_host(extensions: &Extensions, address: &str) -> Result<(), String> {
    let connection = extensions.get::<PeerConnection>();
    let Some(certificate) = connection.and_then(|connection| connection.certificate.as_ref())
    else {
        return Ok(());
    };
    let host = host_of(address);
    if certificate.is_for_host(host) {
        return Ok(());
    }
    Err(format!("its certificate is for {}, not for `{host}`", certificate.hosts_in_words()))
}

/// Checks that the caller's certificate is for the cluster of the invitation. A node outside a cluster may not know which one to expect.
fn check_invited_cluster(extensions: &Extensions, cluster: &str) -> Result<(), Status> {
    let connection = extensions.get::<PeerConnection>();
    let Some(certificate) = connection.and_then(|connection| connection.certificate.as_ref())
    else {
        return Ok(());
    };
    if certificate.clusters.is_empty() || certificate.clusters.iter().any(|one| one == cluster) {
        return Ok(());
    }
    Err(Status::permission_denied(format!(
        "the invitation is to the cluster `{cluster}`, but the certificate is for {}",
        certificate.clusters_in_words()
    )))
}
