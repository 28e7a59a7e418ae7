//! The few versions of a file package that lists can show.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::format::go::version::names_commit;
use cratekeeper_domain::format::ranges::Choices;
use cratekeeper_domain::{Event, Format, Mark, Package, PackageEvent, PackageId, PackagePart};
use cratekeeper_formats::npm;

use super::{Listings, events_between, remember};
use crate::releases::new_versions::can_choose;

/// Maximum number of versions that a page checks until it finds one with all of its files.
const INCOMPLETE_VERSIONS_MAX: usize = 10;

/// The usable versions that no other one beats: the newest, the highest, the one with the tag `latest`, and those that [`recommended`] examines.
/// As long as none of them gets worse, only a version that an event names can join them.
pub(super) struct Shortlist {
    position: u64,
    /// Each with its place in the order of creation.
    versions: BTreeMap<String, (u64, u64)>,
    /// See [`Examined::release`].
    release: Option<String>,
}

/// What decides which version pages recommend.
struct Examined<'a> {
    newest: Option<&'a str>,
    /// The version that is better than the newest one, or the same.
    release: Option<&'a str>,
    /// Versions that would be better still if they had all of their files.
    incomplete: Vec<&'a str>,
}

impl Listings {
    /// Returns a file package with at least the versions that are the newest, the highest, [`recommended`] or tagged `latest`.
    pub fn package(
        &self,
        cluster: &Cluster,
        id: &PackageId,
    ) -> Result<Option<Arc<Package>>, ReadError> {
        let known = self.packages.get(id);
        let followed = known.as_ref().map(|it| it.follow(cluster, id));
        let found = match followed.transpose()?.flatten() {
            Some(package) => Some(package),
            None => cluster.read().package(id)?,
        };

        if let Some(package) = &found
            && known.is_none_or(|it| it.position != package.position)
        {
            remember(&self.packages, id, Shortlist::of(cluster, id, package)?);
        }
        Ok(found)
    }
}

impl Shortlist {
    fn of(cluster: &Cluster, id: &PackageId, package: &Package) -> Result<Shortlist, ReadError> {
        let examined = examine(cluster, id, package)?;
        let choices = Choices::new(id.format(), usable(package));
        let untagged = (id.format() == Format::Npm)
            .then(|| Package { dist_tags: BTreeMap::new(), ..package.clone() });
        let best = [
            examined.newest,
            examined.release,
            choices.newest(),
            package.dist_tags.get("latest").map(String::as_str),
            untagged.as_ref().and_then(npm::document::latest),
        ];

        let names = best.into_iter().flatten().chain(examined.incomplete);
        let placed = names.filter_map(|it| Some((it.to_owned(), place_of(package, it)?)));
        Ok(Shortlist {
            position: package.position,
            versions: placed.collect(),
            release: examined.release.map(str::to_owned),
        })
    }

    /// Reads these versions, and those that have changed since. `None` if another one can be among the best by now.
    fn follow(&self, cluster: &Cluster, id: &PackageId) -> Result<Option<Arc<Package>>, ReadError> {
        let stream = id.stream();
        let position = cluster.read().position(&stream)?;
        let Some(events) = events_between(cluster, &stream, self.position, position)? else {
            return Ok(None);
        };

        let changed = events.iter().filter_map(|it| version_in(&it.event));
        let names = BTreeSet::from_iter(self.versions.keys().chain(changed));
        let parts = Vec::from_iter(names.into_iter().map(|it| PackagePart::Version(it)));
        let read = cluster.read().package_parts(id, &parts)?;
        let Some(package) = read.filter(|it| it.position == position) else {
            return Ok(None);
        };

        let holds = events.is_empty() || self.holds_in(cluster, id, &package)?;
        Ok(holds.then_some(package))
    }

    /// A version gets worse if it is yanked or removed, if an import makes it older, or if a snapshot forgets its last complete build.
    fn holds_in(
        &self,
        cluster: &Cluster,
        id: &PackageId,
        package: &Package,
    ) -> Result<bool, ReadError> {
        let mut versions = self.versions.iter();
        if versions.any(|(version, place)| place_of(package, version) < Some(*place)) {
            return Ok(false);
        }
        let release = self.release.as_deref();
        release.map_or(Ok(true), |it| can_choose(cluster, id, package, it))
    }
}

/// Returns the version that pages recommend. That is the newest one, unless builds cannot choose it yet, or it is not a release: a Maven snapshot, or a
/// commit of a Go module. For plain files, it is the one to which `latest` resolves.
pub fn recommended<'a>(
    cluster: &Cluster,
    id: &PackageId,
    package: &'a Package,
) -> Result<Option<&'a str>, ReadError> {
    let examined = examine(cluster, id, package)?;
    Ok(examined.release.or(examined.newest))
}

fn examine<'a>(
    cluster: &Cluster,
    id: &PackageId,
    package: &'a Package,
) -> Result<Examined<'a>, ReadError> {
    let mut versions = Vec::from_iter(usable(package));
    versions.sort_by_cached_key(|version| Reverse(place_of(package, version)));
    let mut examined =
        Examined { newest: versions.first().copied(), release: None, incomplete: Vec::new() };

    match id.format() {
        Format::Go => examined.release = versions.into_iter().find(|it| !names_commit(it)),
        Format::Maven => {
            versions.sort_by_key(|version| id.is_snapshot(version));
            for version in versions.into_iter().take(INCOMPLETE_VERSIONS_MAX) {
                if can_choose(cluster, id, package, version)? {
                    examined.release = Some(version);
                    break;
                }
                examined.incomplete.push(version);
            }
        }
        Format::File => {
            let choices = Choices::new(id.format(), usable(package));
            examined.release = versions.into_iter().find(|it| Some(*it) == choices.newest());
        }
        _ => {}
    }
    Ok(examined)
}

fn usable(package: &Package) -> impl Iterator<Item = &str> {
    let versions = package.versions.iter();
    versions.filter_map(|(version, known)| (known.mark == Mark::Usable).then_some(version.as_str()))
}

/// Returns the place of a version in the order of creation. `None` unless it is usable.
fn place_of(package: &Package, version: &str) -> Option<(u64, u64)> {
    let known = package.versions.get(version)?;
    (known.mark == Mark::Usable).then(|| known.order())
}

fn version_in(event: &Event) -> Option<&String> {
    let Event::Package(change) = event else {
        return None;
    };
    match change {
        PackageEvent::FilesPublished { upload } => Some(&upload.version),
        PackageEvent::VersionMarked { version, .. }
        | PackageEvent::VersionRetired { version, .. }
        | PackageEvent::VersionRestored { version } => Some(version),
        PackageEvent::DistTagSet { version, .. } => version.as_ref(),
        PackageEvent::PackageCreated
        | PackageEvent::VersionExpired { .. }
        | PackageEvent::KeepSet { .. }
        | PackageEvent::DeletionScheduled { .. }
        | PackageEvent::DeletionCanceled { .. } => None,
    }
}
