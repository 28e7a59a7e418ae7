//! Asks another node which versions of a package it has just served.

use cratekeeper_domain::PackageId;
use cratekeeper_wire::pb::peer as pb;
use tokio::time::Instant;
use tonic::Code;

use super::client::{PeerNetwork, stamped};
use super::dial::{Purpose, describe, within};
use crate::api::{LastDownloads, Unanswered};
use crate::raft_types::Member;

impl PeerNetwork {
    pub(crate) async fn last_downloads(
        &self,
        node: u64,
        at: &Member,
        package: &PackageId,
        deadline: Instant,
    ) -> Result<LastDownloads, Unanswered> {
        let asking = async {
            let (mut client, stamp) = self.client(node, at, Purpose::Commands)?;
            let package = package.to_string();
            let request = stamped(&stamp, pb::LastDownloadsRequest { package });
            within(deadline, client.last_downloads(request)).await
        };
        match asking.await {
            Ok(reply) => {
                let versions = reply.versions.into_iter();
                Ok(versions.map(|it| (it.version, it.day)).collect())
            }
            Err(status) if status.code() == Code::Unimplemented => Err(Unanswered::OlderRelease),
            Err(status) => {
                let cause = describe(&status);
                tracing::info!(node, cause, "cannot ask a node for its last downloads");
                Err(Unanswered::Failed)
            }
        }
    }
}
