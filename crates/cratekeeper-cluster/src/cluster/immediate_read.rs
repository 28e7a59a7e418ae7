//! The queries of the fast path, which never wait.

use std::sync::Arc;

use cratekeeper_domain::{CanonicalName, UpstreamCrateId, Version};

use super::Cluster;
use crate::api::{IndexFile, TarballEntry, UpstreamFile};
use crate::node::Node;

/// The permission to answer one read without a wait. If a query returns `None`, there is no immediate answer, but the item may exist.
#[derive(Clone, Copy)]
pub struct ImmediateRead<'a> {
    node: &'a Node,
}

impl Cluster {
    /// Returns `None` unless a read, and the check of its token, are admitted without any wait. The request must then take the router.
    pub fn immediate_read(&self, has_token: bool) -> Option<ImmediateRead<'_>> {
        self.node.serves_at_once(has_token).then_some(ImmediateRead { node: &self.node })
    }
}

impl ImmediateRead<'_> {
    /// Like [`Cluster::index_file`].
    pub fn index_file(
        self,
        lower_name: &str,
        known_position: Option<u64>,
    ) -> Option<Arc<IndexFile>> {
        self.node.index_file_at_once(lower_name, known_position)
    }

    /// Like `ReadView::tarball`, but never reads the database.
    pub fn tarball(self, name: &CanonicalName, version: &Version) -> Option<TarballEntry> {
        self.node.state().cached_tarball(name, version)
    }

    /// Like [`Cluster::upstream_file`].
    pub fn upstream_file(
        self,
        krate: &UpstreamCrateId,
        known_position: Option<u64>,
    ) -> Option<Arc<UpstreamFile>> {
        self.node.upstream_file_at_once(krate, known_position)
    }
}
