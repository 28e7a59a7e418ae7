//! Passes questions about the last downloads between nodes. The server counts them.

use bytes::Bytes;
use cratekeeper_domain::PackageId;
use futures::future::join_all;
use tokio::time::Instant;

use crate::api::{
    DownloadersOfNodes, DownloadersReader, DownloadsOfNodes, DownloadsReader, LastDownloads,
    QuestionError, ReadError,
};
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
        stopped: &[u64],
        deadline: Instant,
    ) -> Result<DownloadsOfNodes, ReadError> {
        let member = self.member().ok_or(ReadError::NotReady)?;
        let running = member.members().into_iter().filter(|(node, _)| !stopped.contains(node));
        let asked = running.map(|(node, at)| async move {
            let answer = if node == member.identity.node {
                let own = self.own_last_downloads(package.clone()).await;
                own.ok_or(QuestionError)
            } else {
                let network = &member.network;
                network.last_downloads(node, &at, package, deadline).await
            };
            (node, answer)
        });
        Ok(join_all(asked).await.into_iter().collect())
    }

    /// See `Cluster::answer_new_downloaders`.
    pub(crate) fn answer_new_downloaders(&self, reader: DownloadersReader) {
        *self.downloaders_reader.lock() = Some(reader);
    }

    pub(crate) async fn own_new_downloaders(&self) -> Option<Vec<Bytes>> {
        let reader = self.downloaders_reader.lock().clone()?;
        reader().await
    }

    /// See `Cluster::new_downloaders`.
    pub(crate) async fn new_downloaders(
        &self,
        deadline: Instant,
    ) -> Result<DownloadersOfNodes, ReadError> {
        let member = self.member().ok_or(ReadError::NotReady)?;
        let asked = member.members().into_iter().map(|(node, at)| async move {
            let answer = if node == member.identity.node {
                self.own_new_downloaders().await.ok_or(QuestionError)
            } else {
                member.network.new_downloaders(node, &at, deadline).await
            };
            (node, answer)
        });
        Ok(join_all(asked).await.into_iter().collect())
    }
}
