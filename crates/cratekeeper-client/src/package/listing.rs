//! Reads all manifests of an image, for their removal.

use std::cmp::Reverse;

use cratekeeper_api::{Manifest, Package};
use cratekeeper_domain::PackageId;
use cratekeeper_formats::retention::{ReleaseFacts, ReleaseTag};

use crate::client::{Api, parse};

/// Returns the manifests, the newest first.
pub(super) async fn manifests(id: &PackageId, api: &Api) -> anyhow::Result<Vec<ReleaseFacts>> {
    let call = api.get(&["package"]).query("id", id).query("limit", 1000);
    let image: Package = parse(&call.all("manifests").await?)?;

    let mut all = Vec::from_iter(image.manifests.iter().map(|it| manifest_facts(it, &image)));
    all.sort_by_key(|release| Reverse(release.published_at_ms));
    Ok(all)
}

/// Returns what rules of release 0.5.0 have hidden. It could not be restored without its parts.
pub(super) async fn hidden_manifests(
    id: &PackageId,
    api: &Api,
) -> anyhow::Result<Vec<ReleaseFacts>> {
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
    let keep = package.kept.iter().find(|it| it.release == manifest.digest);
    ReleaseFacts {
        name: manifest.digest.clone(),
        published_at_ms: manifest.pushed_at.ms(),
        restored_on: manifest.restored_at.map(|time| time.day().0),
        kept: keep.map(|it| it.reason.clone()),
        tags: tags.collect(),
        parts: manifest.platforms.clone(),
        subject: manifest.subject.clone(),
        ..ReleaseFacts::default()
    }
}
