//! Asks an upstream about single files. Lists of Maven and Go name no files, and builds request versions that no list has.

pub mod go;
pub mod maven;

use std::sync::Arc;

use cratekeeper_cluster::Cluster;
use cratekeeper_domain::{Format, PublicId, UpstreamName};
use cratekeeper_formats::public::{Inventory, PublicVersions};
use cratekeeper_store::CachedStore;
use cratekeeper_upstream::{Fault, ProbeResponse, Upstream};

use super::go_checksums::Checksums;
use crate::failure::MirrorFailure;
use crate::measures::{Measures, What};

pub struct Prober {
    pub name: UpstreamName,
    pub upstream: Upstream,
    pub cluster: Cluster,
    pub store: CachedStore,
    pub measures: Arc<Measures>,
    pub(super) go: Option<Checksums>,
}

impl Prober {
    /// Returns a partial answer with the file, or `None` if the upstream does not have it. The name is public.
    pub(super) async fn probe(
        &self,
        id: &PublicId,
        file: &str,
        known: Option<&PublicVersions>,
    ) -> Result<Option<Inventory>, MirrorFailure> {
        match id.format() {
            Format::Maven => Box::pin(maven::probe(self, id, file, known)).await,
            Format::Go => Box::pin(go::probe(self, id, file)).await,
            _ => Ok(None),
        }
    }

    /// Reads a small file below the index. Returns `None` if the upstream does not have it.
    pub async fn get(
        &self,
        id: &PublicId,
        path: &str,
    ) -> Result<Option<ProbeResponse>, MirrorFailure> {
        self.measured(id, path, self.upstream.get_small(path)).await
    }

    /// The same without its content.
    pub async fn head(
        &self,
        id: &PublicId,
        path: &str,
    ) -> Result<Option<ProbeResponse>, MirrorFailure> {
        self.measured(id, path, self.upstream.head(path)).await
    }

    async fn measured<T>(
        &self,
        id: &PublicId,
        path: &str,
        request: impl Future<Output = Result<T, Fault>>,
    ) -> Result<T, MirrorFailure> {
        let answer = self.measures.request(What::Index, path, request).await;
        answer.map_err(|fault| MirrorFailure::of_fault(&fault, id.name(), &self.name))
    }
}
