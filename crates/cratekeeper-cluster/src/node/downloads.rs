//! Passes questions about the last downloads of a package between nodes. The server counts them.

use cratekeeper_domain::PackageId;
use futures::future::join_all;
use tokio::time::Instant;

use crate::api::{DownloadsOfNodes, DownloadsReader, LastDownloads, ReadError, Unanswered};
use crate::node::Node;

impl Node {
    /// See `Cluster::answer_last_downloads`.
    pub(crate) fn answer_last_downloads(&self, reader: DownloadsReader) {
        *self.downloads_reader.lock() = Some(reader);
    }

    pub(crate) async fn own_last_downloads(&self, package: PackageId) -> Option<LastDownloads> {
        let reader = self.downloads_reader.lock().clone()?;
        reader(package).await
    }

    /// See `Cluster::last_downloads`.
    pub(crate) async fn last_downloads(
        &self,
        package: &PackageId,
        deadline: Instant,
    ) -> Result<DownloadsOfNodes, ReadError> {
        let member = self.member().ok_or(ReadError::NotReady)?;
        let asked = member.members().into_iter().map(|(node, at)| async move {
            let answer = if node == member.identity.node {
                let own = self.own_last_downloads(package.clone()).await;
                own.ok_or(Unanswered::Failed)
            } else {
                let network = &member.network;
                network.last_downloads(node, &at, package, deadline).await
            };
            (node, answer)
        });
        Ok(join_all(asked).await.into_iter().collect())
    }
}
