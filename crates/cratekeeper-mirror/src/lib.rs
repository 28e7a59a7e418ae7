//! Mirrors of other registries, called upstreams: the state that all requests to them share on this node. `cratekeeper-http` answers clients,
//! and the crate `cratekeeper-upstream` sends the requests to the upstreams.

#![forbid(unsafe_code)]

mod advisories;
mod advisory_reading;
mod checks;
mod disk_space;
mod failure;
mod fetches;
mod growing_file;
mod index_reader;
mod last_failure;
mod licenses;
mod measures;
mod newly_refused;
mod open_retractions;
mod osv;
mod past_policy;
pub mod public;
mod readiness;
mod receiving;
mod refused_version;
mod shared_tasks;
mod stored_bytes;
mod storing;
mod uses;
mod verified;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use checks::Checks;
pub use checks::{FRESH_FOR, UPDATE_FRESH_FOR};
use cratekeeper_base::SizedCache;
use cratekeeper_cluster::{Cluster, ExecuteError};
use cratekeeper_domain::{
    CRATES_IO, Checksum, Format, PublicId, UpstreamCrateId, UpstreamName, index_path,
    parse_upstream_file,
};
use cratekeeper_store::CachedStore;
use cratekeeper_upstream::{Health, IndexAnswer, Upstream};
pub use disk_space::DiskSpace;
pub use failure::{FailureKind, MirrorFailure};
pub use fetches::MirroredTarball;
use fetches::{Fetcher, Fetches};
pub use growing_file::GrowingFileReader;
use index_reader::{IndexReader, Names};
pub use index_reader::{is_private, is_reserved, is_withheld};
use measures::Measures;
pub use measures::Origin;
pub use newly_refused::{omit_reported_by_osv, refused_by_osv, reported_by_osv};
pub use osv::{Coverage, Osv};
use past_policy::PastPolicy;
use public::PublicMirror;
pub use readiness::MirrorProblem;
use receiving::Receiver;
pub use refused_version::RefusedVersion;
pub use stored_bytes::Space;
use stored_bytes::{SHARE_INTERVAL, StoredBytes};
use storing::StoreScheduler;
use uses::Uses;
pub use verified::has_license;

/// Interval between checks of crates from which an upstream has taken something back.
const REPEAT_INTERVAL: Duration = Duration::from_secs(60);

/// All mirrors of this node.
pub struct Mirrors {
    /// Those of crates.
    by_name: BTreeMap<UpstreamName, Arc<Mirror>>,
    /// Those of other formats. Only Maven, Python and images can have several.
    public: Vec<Arc<PublicMirror>>,
    /// The advisories about crates and public packages.
    pub osv: Arc<Osv>,
    pub uses: Uses,
    pub past_policy: PastPolicy,
}

pub struct Mirror {
    pub name: UpstreamName,
    pub checks: Checks,
    /// The same for names that the upstream must not see. The answers are those for a crate that it does not have.
    pub hidden: Checks,
    pub fetches: Fetches,
    pub measures: Arc<Measures>,
    upstream: Upstream,
}

impl Mirrors {
    /// `registry` is the name of this registry in cargo's configuration.
    pub fn new(
        upstreams: BTreeMap<UpstreamName, Upstream>,
        cluster: &Cluster,
        store: &CachedStore,
        disk: &Arc<DiskSpace>,
        registry: &str,
        osv: Osv,
    ) -> Mirrors {
        let (of_crates, of_others): (Vec<_>, Vec<_>) =
            upstreams.into_iter().partition(|(_, upstream)| upstream.format() == Format::Crate);
        let public = of_others.into_iter().map(|(name, upstream)| {
            Arc::new(PublicMirror::new(name, upstream, cluster, store, disk))
        });
        let mirrors = of_crates.into_iter().map(|(name, upstream)| {
            let measures = Arc::new(Measures::new(&name, upstream.clone()));
            let checks = |names: Names| {
                Checks::new(IndexReader::new(
                    upstream.clone(),
                    cluster.clone(),
                    Arc::clone(&measures),
                    registry.to_owned(),
                    names,
                ))
            };
            let mirror = Mirror {
                name: name.clone(),
                checks: checks(Names::Sent),
                hidden: checks(Names::Hidden),
                fetches: Fetches::new(Fetcher {
                    name: name.clone(),
                    upstream: upstream.clone(),
                    cluster: cluster.clone(),
                    store: store.clone(),
                    stored: StoredBytes::new(
                        store.uncached().mirror_records(),
                        &name,
                        upstream.stored_bytes_max(),
                        upstream.is_offline(),
                        disk,
                    ),
                    storing: StoreScheduler::default(),
                    verified: SizedCache::default(),
                    receiver: Receiver::new(&name, cluster, disk, &measures),
                    measures: Arc::clone(&measures),
                }),
                measures,
                upstream,
            };
            (name, Arc::new(mirror))
        });
        Mirrors {
            by_name: mirrors.collect(),
            public: public.collect(),
            osv: Arc::new(osv),
            uses: Uses::new(cluster.clone()),
            past_policy: PastPolicy::default(),
        }
    }

    pub fn get(&self, name: &str) -> Option<&Arc<Mirror>> {
        self.by_name.get(name)
    }

    pub fn all(&self) -> impl Iterator<Item = &Mirror> {
        self.by_name.values().map(|mirror| &**mirror)
    }

    /// Returns a mirror for the public packages of a format other than crates. If there are several, [`Mirrors::public_id`] chooses.
    pub fn public(&self, format: Format) -> Option<&Arc<PublicMirror>> {
        self.public_of(format).next()
    }

    /// Returns the only mirror from which a package could come, and its ID there. The name of an image begins with that of the upstream. The name
    /// may be private.
    pub fn public_id(&self, format: Format, name: &str) -> Option<(&Arc<PublicMirror>, PublicId)> {
        if format == Format::Image {
            let (upstream, image) = name.split_once('/')?;
            let mirror = self.public_of(format).find(|it| it.name.as_str() == upstream)?;
            return Some((mirror, mirror.id(image)?));
        }
        let mirror = self.best_fit(format, name)?;
        Some((mirror, mirror.id(name)?))
    }

    /// Leaves out mirrors of paths: clients name these, and no name of an own package leads to them.
    fn public_of(&self, format: Format) -> impl Iterator<Item = &Arc<PublicMirror>> {
        self.all_public()
            .filter(move |it| it.upstream.format() == format && !format.facts().mirrors_paths)
    }

    /// Returns the mirrors whose clients request `/upstream/NAME/PATH`.
    pub fn of_paths(&self) -> impl Iterator<Item = &Arc<PublicMirror>> {
        self.all_public().filter(|it| it.upstream.format().facts().mirrors_paths)
    }

    /// Returns whether an upstream is one of [`Mirrors::of_paths`].
    pub fn has_paths(&self, upstream: &str) -> bool {
        self.of_paths().any(|it| it.name.as_str() == upstream)
    }

    fn best_fit(&self, format: Format, name: &str) -> Option<&Arc<PublicMirror>> {
        let fitting = self.public_of(format).filter_map(|it| Some((it.upstream.fit(name)?, it)));
        fitting.max_by_key(|(fit, _)| *fit).map(|(_, mirror)| mirror)
    }

    /// Returns an error message if no package with this name can come from `mirror`. The name can be a prefix with `*`.
    pub fn wrong_upstream(&self, mirror: &PublicMirror, name: &str) -> Option<String> {
        let (format, named) = (mirror.upstream.format(), &mirror.name);
        let source = |name: &str| self.best_fit(format, name).map(|it| &it.name);
        let samples = mirror.upstream.sample_names(name);
        if format.facts().has_open_names || samples.iter().any(|it| source(it) == Some(named)) {
            return None;
        }
        Some(match source(name) {
            Some(other) => format!(
                "`{name}` comes from the upstream `{other}`, never from `{named}`. Write `{other}/{name}`"
            ),
            None => format!("`{name}` never comes from `{named}`. See `upstream.{named}.packages`"),
        })
    }

    /// Returns the mirror for the images whose names begin with this host.
    pub fn public_for_host(&self, host: &str) -> Option<&Arc<PublicMirror>> {
        self.all_public().find(|it| it.upstream.has_image_host(host))
    }

    pub fn public_named(&self, name: &str) -> Option<&Arc<PublicMirror>> {
        self.all_public().find(|it| it.name.as_str() == name)
    }

    pub fn all_public(&self) -> impl Iterator<Item = &Arc<PublicMirror>> {
        self.public.iter()
    }

    /// Returns the mirror of a registry, with its URL as in the index: see `cratekeeper_domain::Dependency`. Of several, it is the one whose crates
    /// builds take for those of crates.io.
    pub fn of(&self, registry: &str) -> Option<&Mirror> {
        let is_meant = |mirror: &&Mirror| {
            let source = mirror.lock_source();
            let index = source.strip_prefix("registry+").unwrap_or(&source);
            index.trim_end_matches('/') == registry.trim_end_matches('/')
        };
        let meant = self.all().filter(is_meant);
        meant.min_by_key(|mirror| mirror.name.as_str() != "crates-io")
    }

    /// Repeats checks that no client may request, and records uses and used space. Returns only if there are no mirrors.
    pub async fn maintain(&self) {
        let public = self.all_public().map(|mirror| mirror.maintain());
        tokio::join!(self.maintain_crates(), futures::future::join_all(public));
    }

    async fn maintain_crates(&self) {
        if !self.by_name.is_empty() {
            tokio::join!(self.repeat_checks(), self.share_records(), self.uses.keep_recording());
        }
    }

    /// Records the first uses that wait, without the usual pause.
    pub async fn record_waiting(&self) -> Result<(), ExecuteError> {
        let public = self.all_public().map(|it| it.files.record_waiting());
        tokio::try_join!(self.uses.record(), futures::future::try_join_all(public)).map(drop)
    }

    /// Records the uses that still wait. For a node that stops.
    pub async fn record_last(&self) -> Result<(), ExecuteError> {
        let public = self.all_public().map(|mirror| mirror.files.record_last());
        tokio::try_join!(self.uses.record(), futures::future::try_join_all(public)).map(drop)
    }

    async fn repeat_checks(&self) {
        loop {
            tokio::time::sleep(REPEAT_INTERVAL).await;
            for mirror in self.by_name.values() {
                mirror.checks.repeat_open().await;
            }
        }
    }

    async fn share_records(&self) {
        loop {
            for mirror in self.by_name.values() {
                mirror.fetches.stored().share().await;
            }
            tokio::time::sleep(SHARE_INTERVAL).await;
        }
    }
}

impl Mirror {
    /// Returns the crate whose index file is at `path`.
    pub fn krate_at(&self, path: &str) -> Option<UpstreamCrateId> {
        UpstreamCrateId::at_index_path(self.name.clone(), path)
    }

    /// Returns `None` for an invalid name.
    pub fn krate(&self, lower_name: &str) -> Option<UpstreamCrateId> {
        UpstreamCrateId::new(self.name.clone(), lower_name).ok()
    }

    /// Call this when a client may soon need something from the upstream. Does not wait for it.
    pub fn prepare(&self) {
        let upstream = self.upstream.clone();
        tokio::spawn(async move { upstream.prepare().await });
    }

    /// Asks the upstream whether it has a crate with this name, but not this tarball. Returns `None` without an answer. Records nothing.
    pub async fn has_other(&self, krate: &UpstreamCrateId, own: Checksum) -> Option<bool> {
        if self.is_offline() {
            return None;
        }
        let path = index_path(krate.lower_name());
        match self.upstream.index(&path, None).await.ok()? {
            IndexAnswer::File { bytes, .. } => {
                let lines = parse_upstream_file(&bytes, krate.lower_name()).ok()?;
                Some(lines.iter().all(|line| line.checksum != own))
            }
            IndexAnswer::Missing | IndexAnswer::NotModified => Some(false),
        }
    }

    /// Returns what this node knows about the upstream.
    pub fn health(&self) -> Health {
        self.upstream.health()
    }

    /// Returns whether the mirror may send no requests. Then it only has what was mirrored before or imported.
    pub fn is_offline(&self) -> bool {
        self.upstream.is_offline()
    }

    pub fn tarball_bytes_max(&self) -> u64 {
        self.upstream.tarball_bytes_max()
    }

    /// Returns whether the mirror may store another tarball of this size.
    pub fn has_room(&self, bytes: u64) -> bool {
        self.fetches.stored().has_room(bytes)
    }

    pub fn is_full(&self) -> bool {
        self.fetches.stored().is_full()
    }

    pub fn space(&self) -> Space {
        self.fetches.stored().space()
    }

    /// Returns the index URL by which manifests name the upstream. `None` for crates.io, which cargo knows.
    pub fn original_index(&self) -> Option<String> {
        Some(self.lock_source()).filter(|source| !source.ends_with(CRATES_IO))
    }

    /// Returns the `source` that the crates of this mirror have in a `Cargo.lock`. A mirror with cargo's name for the public registry stands
    /// for it, even if it gets the crates from another mirror.
    pub fn lock_source(&self) -> String {
        match self.name.as_str() {
            "crates-io" => format!("registry+{CRATES_IO}"),
            _ => self.upstream.lock_source(),
        }
    }
}
