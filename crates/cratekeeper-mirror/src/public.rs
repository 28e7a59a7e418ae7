//! Mirrors of public packages, of all formats except crates. Their documents are records in the tarball store, and only the files that builds use are
//! part of the history. `http/files/public` answers clients.

pub mod changing;
mod cleaning;
pub mod documents;
mod files;
mod gem_dependencies;
mod gem_names;
pub mod go_checksums;
pub mod go_queries;
pub mod go_retractions;
mod images;
mod names;
pub mod newly_refused;
pub mod offline;
pub mod owner;
pub mod probes;
mod signatures;
mod uses;
pub mod verdicts;
pub mod work;

use std::sync::Arc;

use cratekeeper_cluster::Cluster;
use cratekeeper_domain::{Format, PublicId, UpstreamName};
use cratekeeper_store::CachedStore;
use cratekeeper_upstream::Upstream;
use documents::Documents;
use files::Files;
pub use files::{CurrentFile, FixedFile, ReadFrom};
use gem_dependencies::GemDependencies;
use gem_names::GemNames;
use go_checksums::Checksums;
use go_queries::GoQueries;
use images::Images;
use names::PublicNames;
use owner::is_shadowed;
use probes::Prober;
use signatures::Signatures;
use tokio::time::sleep;
use verdicts::Permits;

use super::REPEAT_INTERVAL;
use super::disk_space::DiskSpace;
use super::measures::Measures;

/// What all requests to one upstream share on this node.
pub struct PublicMirror {
    pub name: UpstreamName,
    pub upstream: Upstream,
    pub measures: Arc<Measures>,
    pub prober: Arc<Prober>,
    pub names: PublicNames,
    pub documents: Documents,
    pub files: Files,
    pub changing: changing::Records,
    changing_tasks: changing::Tasks,
    pub gem_names: GemNames,
    pub gem_dependencies: GemDependencies,
    go_queries: GoQueries,
    images: Images,
    permits: Permits,
    signatures: Signatures,
}

impl PublicMirror {
    pub(super) fn new(
        name: UpstreamName,
        upstream: Upstream,
        cluster: &Cluster,
        store: &CachedStore,
        disk: &Arc<DiskSpace>,
    ) -> PublicMirror {
        let measures = Arc::new(Measures::new(&name, upstream.clone()));
        let prober = Arc::new(Prober {
            name: name.clone(),
            upstream: upstream.clone(),
            cluster: cluster.clone(),
            store: store.clone(),
            measures: Arc::clone(&measures),
            go: Checksums::new(&name, &upstream, cluster, store, &measures),
        });
        let files = Files::new(&prober, disk);
        PublicMirror {
            names: PublicNames::default(),
            documents: Documents::new(&prober),
            changing: changing::Records::new(&name, store.uncached(), &files.stored),
            changing_tasks: changing::Tasks::default(),
            files,
            go_queries: GoQueries::default(),
            images: Images::default(),
            permits: Permits::default(),
            gem_names: GemNames::new(&prober),
            gem_dependencies: GemDependencies::default(),
            signatures: Signatures::default(),
            prober,
            name,
            upstream,
            measures,
        }
    }

    /// Returns the ID that a package of this upstream would have, or `None` for an invalid name. The name may be private.
    pub fn id(&self, name: &str) -> Option<PublicId> {
        PublicId::new(self.name.clone(), self.upstream.format(), name).ok()
    }

    /// Like [`PublicMirror::id`], for a name that a person has typed. That of an image can be short, as in a pull.
    pub fn typed_id(&self, name: &str) -> Option<PublicId> {
        match self.upstream.format() {
            Format::Image => self.image_id(name),
            _ => self.id(name),
        }
    }

    /// Logs when own images begin with the name of the upstream, and so take its place. Returns only for other formats.
    async fn report_shadowing(&self) {
        let mut was_shadowed = false;
        while self.upstream.format() == Format::Image {
            sleep(REPEAT_INTERVAL).await;
            let is_now = is_shadowed(&self.prober.cluster, &self.name).unwrap_or(was_shadowed);
            if is_now && !was_shadowed {
                tracing::warn!(upstream = %self.name, "images of this registry begin with the name of an upstream, so clients get none of its images; rename the upstream");
            }
            was_shadowed = is_now;
        }
    }

    /// Does the work for which no client waits. Never returns.
    pub(super) async fn maintain(&self) {
        tokio::join!(
            self.documents.maintain(),
            self.files.maintain(),
            self.report_shadowing(),
            self.confirm_tags(),
            self.prober.maintain_go(),
            self.gem_names.maintain(),
            self.gem_dependencies.maintain(&self.documents)
        );
    }
}
