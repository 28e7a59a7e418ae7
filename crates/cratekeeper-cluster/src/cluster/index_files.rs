//! Index files and tarballs for cargo. Instead of failing on a node that is behind, these queries wait or return no answer; see
//! `node/serving/read.rs`.

use std::sync::Arc;

use cratekeeper_domain::{CanonicalName, UpstreamCrateId, Version};
use futures::FutureExt;
use futures::future::BoxFuture;

use super::Cluster;
use crate::api::{IndexFile, ReadError, TarballEntry, UpstreamFile};

impl Cluster {
    /// Returns the index file of the crate with the lower-case name `lower_name`. `known_position` is the position in the client's
    /// `If-None-Match`. If this node has an older file, it waits or asks the leader. It never returns an older file.
    pub fn index_file<'a>(
        &'a self,
        lower_name: &'a str,
        known_position: Option<u64>,
    ) -> BoxFuture<'a, Result<Option<Arc<IndexFile>>, ReadError>> {
        self.node.index_file(lower_name, known_position).boxed()
    }

    /// Like `index_file`, for a request that `serves_at_once` has admitted. `None` only means that there is no immediate answer: the crate may still exist.
    pub fn index_file_at_once(
        &self,
        lower_name: &str,
        known_position: Option<u64>,
    ) -> Option<Arc<IndexFile>> {
        self.node.index_file_at_once(lower_name, known_position)
    }

    /// Like `ReadView::tarball`, but never reads the database. `None` only means that there is no immediate answer.
    pub fn tarball_at_once(&self, name: &CanonicalName, version: &Version) -> Option<TarballEntry> {
        self.node.state().cached_tarball(name, version)
    }

    /// Returns the index file of a mirrored crate, or `None` if it was never recorded. `known_position` is the position in the client's
    /// `If-None-Match`. If this node is behind it, this waits or asks the leader. Never returns an older file.
    pub fn upstream_file<'a>(
        &'a self,
        krate: &'a UpstreamCrateId,
        known_position: Option<u64>,
    ) -> BoxFuture<'a, Result<Option<Arc<UpstreamFile>>, ReadError>> {
        self.node.upstream_file(krate, known_position).boxed()
    }

    /// Like `upstream_file`, for a request that `serves_at_once` has admitted. `None` only means that there is no immediate answer: the crate may still be recorded.
    pub fn upstream_file_at_once(
        &self,
        krate: &UpstreamCrateId,
        known_position: Option<u64>,
    ) -> Option<Arc<UpstreamFile>> {
        self.node.upstream_file_at_once(krate, known_position)
    }
}
