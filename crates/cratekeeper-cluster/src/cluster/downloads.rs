//! Questions to all nodes about downloads that they may not have shared yet.

use cratekeeper_domain::PackageId;
use futures::FutureExt;
use futures::future::BoxFuture;
use tokio::time::Instant;

use super::Cluster;
use crate::api::{
    DownloadersOfNodes, DownloadersReader, DownloadsOfNodes, DownloadsReader, ReadError,
};

impl Cluster {
    /// Sets how this node answers [`Cluster::last_downloads`]. Until then, it does not answer.
    pub fn answer_last_downloads(&self, reader: DownloadsReader) {
        self.node.answer_last_downloads(reader);
    }

    /// Asks all members, including this one, except for the `stopped` ones.
    pub fn last_downloads<'a>(
        &'a self,
        package: &'a PackageId,
        stopped: &'a [u64],
        deadline: Instant,
    ) -> BoxFuture<'a, Result<DownloadsOfNodes, ReadError>> {
        self.node.last_downloads(package, stopped, deadline).boxed()
    }

    /// Sets how this node answers [`Cluster::new_downloaders`]. Until then, it does not answer.
    pub fn answer_new_downloaders(&self, reader: DownloadersReader) {
        self.node.answer_new_downloaders(reader);
    }

    /// Asks all members, including this one.
    pub fn new_downloaders(
        &self,
        deadline: Instant,
    ) -> BoxFuture<'_, Result<DownloadersOfNodes, ReadError>> {
        self.node.new_downloaders(deadline).boxed()
    }
}
