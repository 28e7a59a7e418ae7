//! Reads all releases of a package, as the planner needs them.

use std::cmp::Reverse;

use anyhow::Context;
use cratekeeper_api::{Manifest, Package, PackageVersion};
use cratekeeper_domain::{Mark, PackageId, Timestamp};
use cratekeeper_formats::retention::{ReleaseFacts, ReleaseTag};

use crate::client::{Api, parse};

/// Returns a package with all its manifests or versions. Each page can come from another node, which may know less.
pub(super) async fn read_all(id: &PackageId, api: &Api) -> anyhow::Result<Package> {
    let (first, later) = api.get(&["package"]).query("id", id).query("limit", 1000).pages().await?;

    let mut all: Package = parse(&first)?;
    for answer in later {
        let page: Package = parse(&answer)?;
        all.manifests.extend(page.manifests);
        all.versions.extend(page.versions);

        // What was read is only as complete and as new as its worst page.
        let since = all.downloads.complete_since.zip(page.downloads.complete_since);
        all.downloads.complete_since = since.map(|(one, other)| one.max(other));
        all.position = all.position.min(page.position);
    }
    Ok(Package { next: None, ..all })
}

/// Returns the manifests, or the versions that are not removed. The one that got a file last comes first.
pub(super) fn releases(package: &Package) -> anyhow::Result<Vec<ReleaseFacts>> {
    let manifests = package.manifests.iter().map(|it| Ok(manifest_facts(it, package)));
    let existing = package.versions.iter().filter(|it| it.state != Mark::Removed.as_str());
    let versions = existing.map(|it| version_facts(it, package));

    let mut all = manifests.chain(versions).collect::<Result<Vec<_>, _>>()?;
    all.sort_by_key(|release| Reverse(release.published_at_ms));
    Ok(all)
}

/// Returns what rules of release 0.5.0 have hidden. It could not be restored without its parts.
pub(super) async fn hidden_manifests(
    id: &PackageId,
    api: &Api,
) -> anyhow::Result<Vec<ReleaseFacts>> {
    // Earlier releases ignore the parameter, and return none.
    let removed = api.get(&["package"]).query("id", id).query("removed", true).query("limit", 1000);
    let found: Package = parse(&removed.all("removed_manifests").await?)?;

    let facts = found.removed_manifests.into_iter().map(|manifest| ReleaseFacts {
        name: manifest.digest,
        tags: manifest.tags.into_iter().map(|name| ReleaseTag { name, set_at_ms: 0 }).collect(),
        parts: manifest.platforms,
        subject: manifest.subject,
        ..ReleaseFacts::default()
    });
    Ok(facts.collect())
}

fn manifest_facts(manifest: &Manifest, package: &Package) -> ReleaseFacts {
    let tags = manifest
        .tags
        .iter()
        .map(|tag| ReleaseTag { name: tag.name.clone(), set_at_ms: tag.set_at.ms() });
    ReleaseFacts {
        name: manifest.digest.clone(),
        published_at_ms: manifest.pushed_at.ms(),
        downloaded_on: manifest.downloaded_on.map(|day| day.0),
        restored_on: manifest.restored_at.map(|time| time.day().0),
        kept: kept(package, &manifest.digest),
        tags: tags.collect(),
        parts: manifest.platforms.clone(),
        subject: manifest.subject.clone(),
        ..ReleaseFacts::default()
    }
}

fn version_facts(version: &PackageVersion, package: &Package) -> anyhow::Result<ReleaseFacts> {
    let updated_at = version.updated_at.context(
        "the registry is older than 0.4.0, and does not report when a version was last used. Upgrade all its nodes to prune this format",
    )?;
    let naming = package.dist_tags.iter().filter(|(_, named)| **named == version.version);
    let tags = naming.map(|(name, _)| ReleaseTag { name: name.clone(), set_at_ms: 0 });
    Ok(ReleaseFacts {
        name: version.version.clone(),
        published_at_ms: updated_at.ms(),
        downloaded_on: version.downloaded_on.map(|day| day.0),
        imported_on: imported_without_use(version).map(|time| time.day().0),
        restored_on: version.restored_at.map(|time| time.day().0),
        kept: kept(package, &version.version),
        is_withdrawn: version.state != Mark::Usable.as_str(),
        tags: tags.collect(),
        ..ReleaseFacts::default()
    })
}

/// Returns the time of an import from a registry that did not tell the last download. That may have been just before.
fn imported_without_use(version: &PackageVersion) -> Option<Timestamp> {
    let mut origins = version.files.iter().filter_map(|it| it.imported.as_ref());
    let is_known = origins.any(|it| it.used_on.is_some());
    version.imported_at.filter(|_| !is_known)
}

/// Returns why an owner keeps a version or a manifest.
fn kept(package: &Package, release: &str) -> Option<String> {
    let keep = package.kept.iter().find(|keep| keep.release == release)?;
    Some(keep.reason.clone())
}
