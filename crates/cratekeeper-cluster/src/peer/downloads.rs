//! Asks another node which versions it has just served, and to whom.

use bytes::Bytes;
use cratekeeper_domain::PackageId;
use cratekeeper_wire::pb::peer as pb;
use tokio::time::Instant;
use tonic::Status;

use super::client::PeerNetwork;
use super::dial::{Purpose, describe, within};
use super::identity::stamped;
use crate::api::{LastDownloads, QuestionError};
use crate::raft_types::Member;

impl PeerNetwork {
    pub(crate) async fn last_downloads(
        &self,
        node: u64,
        at: &Member,
        package: &PackageId,
        deadline: Instant,
    ) -> Result<LastDownloads, QuestionError> {
        let asking = async {
            let (mut client, stamp) = self.client(node, at, Purpose::Commands)?;
            let package = package.to_string();
            let request = stamped(&stamp, pb::LastDownloadsRequest { package });
            within(deadline, client.last_downloads(request)).await
        };
        let reply = asking.await.map_err(|status| unanswered(node, &status))?;
        let versions = reply.versions.into_iter();
        Ok(versions.map(|it| (it.version, it.day)).collect())
    }

    pub(crate) async fn new_downloaders(
        &self,
        node: u64,
        at: &Member,
        deadline: Instant,
    ) -> Result<Vec<Bytes>, QuestionError> {
        let asking = async {
            let (mut client, stamp) = self.client(node, at, Purpose::Commands)?;
            let request = stamped(&stamp, pb::NewDownloadersRequest {});
            within(deadline, client.new_downloaders(request)).await
        };
        let reply = asking.await.map_err(|status| unanswered(node, &status))?;
        Ok(reply.records)
    }
}

fn unanswered(node: u64, status: &Status) -> QuestionError {
    let cause = describe(status);
    tracing::info!(node, cause, "cannot ask a node for its last downloads");
    QuestionError
}
