//! Index files for cargo. Instead of failing on a node that is behind, these queries wait; see `node/serving/read.rs`.

use std::sync::Arc;

use cratekeeper_domain::UpstreamCrateId;
use futures::FutureExt;
use futures::future::BoxFuture;

use super::Cluster;
use crate::api::{IndexFile, ReadError, UpstreamFile};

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

    /// Returns the index file of a mirrored crate, or `None` if it was never recorded. `known_position` is the position in the client's
    /// `If-None-Match`. If this node is behind it, this waits or asks the leader. Never returns an older file.
    pub fn upstream_file<'a>(
        &'a self,
        krate: &'a UpstreamCrateId,
        known_position: Option<u64>,
    ) -> BoxFuture<'a, Result<Option<Arc<UpstreamFile>>, ReadError>> {
        self.node.upstream_file(krate, known_position).boxed()
    }
}
