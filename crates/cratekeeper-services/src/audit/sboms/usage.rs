//! The releases in use, with their platforms and direct dependencies. Each survey starts from them.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;

use cratekeeper_cluster::ReadError;
use cratekeeper_domain::{ContentDigest, ImageName, PackageId, SbomOrigin, StreamId};
use tokio::task::yield_now;

use super::index::{Index, IndexedList};
use super::workers::Workers;
use crate::app::App;
use crate::audit::gaps::Gap;
use crate::audit::lists::ListPair;
use crate::audit::problems::Examiner;
use crate::audit::verdict::{Dependencies, hash};
use crate::releases::in_use::{PackageUse, UsedRelease};
use crate::releases::platforms::ResolvedRelease;

const UNREAD: &str =
    "This node has not read an SBOM yet, or cannot read it. If this lasts, its log has the cause.";
/// With this many new events, it is cheaper to examine all dependencies again.
const FOLLOWED_MAX: usize = 1_000;

/// The releases in use.
#[derive(Default)]
pub(super) struct Usage {
    pub(super) packages: BTreeMap<PackageId, UsedPackage>,
    /// By the digest of their index, without attestations.
    pub(super) platforms: HashMap<ContentDigest, Vec<ResolvedRelease>>,
    pub(super) workers: Workers,
    /// The newest event that the dependencies include.
    pub(super) sequence: u64,
    pub(super) basis: Basis,
}

/// The state of the registry that the releases in use are from.
#[derive(Clone, Copy, Default)]
pub(super) struct Basis {
    /// What [`advisories_and_policy`] returned before the dependencies were examined.
    pub(super) examined_with: Option<(u64, u64, Option<u64>)>,
    /// What `Cluster::package_writes` returned before the packages were read.
    pub(super) writes: u64,
    pub(super) as_of_ms: u64,
    pub(super) lacks_downloads: bool,
}

pub(super) struct UsedPackage {
    /// Position of its stream before it was read.
    pub(super) position: u64,
    pub(super) used: PackageUse,
    /// Those of each release in use that has been examined.
    pub(super) dependencies: Vec<Arc<Dependencies>>,
}

/// The lists of a release that the index has.
pub(super) struct ReleaseLists<'a> {
    pub(super) lists: Vec<&'a IndexedList>,
    /// A sentence about the first gap that they leave.
    pub(super) gap: Option<String>,
    pub(super) is_partial: bool,
}

impl Usage {
    pub(super) fn indexes(&self) -> impl Iterator<Item = (ImageName, ContentDigest)> {
        self.packages.iter().flat_map(|(id, UsedPackage { used, .. })| {
            used.in_use.iter().filter_map(|it| Some((id.image()?, it.index.as_ref()?.digest)))
        })
    }

    /// Forgets the indexes that are no longer in use, and the unreadable or incomplete ones, so that those are read again.
    pub(super) fn prune_platforms(&mut self) {
        let used: HashSet<ContentDigest> = self.indexes().map(|(_, digest)| digest).collect();
        self.platforms.retain(|digest, parts| {
            used.contains(digest) && !parts.is_empty() && parts.iter().all(|it| it.is_present)
        });
    }

    /// Forgets the dependencies that the events up to `newest` can have changed. Returns whether there are any.
    pub(super) fn follow(&mut self, app: &App, newest: u64) -> Result<bool, ReadError> {
        let events = app.cluster.events(self.sequence, FOLLOWED_MAX)?;
        let changed: HashSet<u64> = events.iter().map(|it| hash(&it.stream)).collect();
        // Namespaces decide which names are public.
        let concerns_all =
            events.len() == FOLLOWED_MAX || changed.contains(&hash(&StreamId::Access));
        for package in self.packages.values_mut() {
            let mut needed = package.dependencies.iter().flat_map(|it| &it.streams);
            if concerns_all || needed.any(|it| changed.contains(it)) {
                package.dependencies.clear();
            }
        }
        self.sequence = newest;
        Ok(self.packages.values().any(|it| it.dependencies.len() < it.used.in_use.len()))
    }

    /// Examines the direct dependencies of new releases. If advisories or policy have changed, it examines all.
    pub(super) async fn examine(&mut self, app: &App) -> Result<(), ReadError> {
        let now = advisories_and_policy(app)?;
        if self.basis.examined_with.replace(now) != Some(now) {
            self.packages.values_mut().for_each(|package| package.dependencies.clear());
        }

        let mut examiner = Examiner::new(app)?;
        for (id, package) in &mut self.packages {
            for release in &package.used.in_use[package.dependencies.len()..] {
                package.dependencies.push(Arc::new(examiner.of_release(id, &release.name).await?));
                yield_now().await;
            }
        }
        Ok(())
    }

    /// Returns the version or the digests that need a list, and whether each is a container. While the text of an index is unread, its
    /// attestations count, too.
    fn parts_of(&self, release: &UsedRelease) -> Vec<(String, bool)> {
        let mut parts = Vec::new();
        if let Some(index) = &release.index {
            let platforms = self.platforms.get(&index.digest).into_iter().flatten();
            parts.extend(platforms.map(|it| (it.release.clone(), it.is_container)));
            if parts.is_empty() {
                parts.extend(index.manifests().iter().map(|it| (it.to_string(), true)));
            }
        }
        if parts.is_empty() {
            parts.push((release.name.clone(), release.is_container));
        }
        parts
    }

    pub(super) fn lists_of<'a>(
        &self,
        app: &App,
        index: &'a Index,
        id: &PackageId,
        release: &UsedRelease,
    ) -> Result<ReleaseLists<'a>, ReadError> {
        let (mut lists, mut gap, mut is_partial) = (Vec::new(), None::<String>, false);
        for (part, is_container) in self.parts_of(release) {
            let sboms = app.cluster.read().sboms(id, &part)?;
            let indexed = |origin| index.lists.get(&(sboms.of(origin)?.list.checksum, origin));
            for (origin, _) in sboms.lists() {
                match indexed(origin) {
                    Some(list) => lists.push(list),
                    None => gap = gap.or_else(|| Some(UNREAD.to_owned())),
                }
            }
            let facts = |origin| indexed(origin).map(|list| &list.facts);
            let pair = ListPair {
                worker: facts(SbomOrigin::Worker),
                publisher: facts(SbomOrigin::Publisher),
            };
            is_partial |= pair.is_partial();

            let unlisted = id.image().filter(|_| sboms.worker.is_none());
            let has_worker = unlisted.is_some_and(|image| self.workers.can_read(app, &image));
            let lack = Gap::of_release(&sboms, is_container, has_worker, pair.names_system());
            gap = gap.or_else(|| pair.gaps().chain(&lack).next().map(Gap::to_string));
        }

        if gap.is_none() && lists.iter().any(|list| list.has_guesses) {
            let numbers = lists.iter().flat_map(|list| list.row.numbers());
            let components = Vec::from_iter(numbers.map(|number| &**index.component(number)));
            gap = Gap::of_guesses(components.into_iter()).map(|it| it.to_string());
        }
        Ok(ReleaseLists { lists, gap, is_partial })
    }
}

/// Returns the revisions of what decides about direct dependencies, and the end of the next rule.
pub(super) fn advisories_and_policy(app: &App) -> Result<(u64, u64, Option<u64>), ReadError> {
    let until_ms = app.cluster.read().policy()?.next_end_ms(app.cluster.time_ms());
    Ok((app.mirrors.osv.revision(), app.cluster.read().policy_sequence()?, until_ms))
}
