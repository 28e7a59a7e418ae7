//! Brings back what release 0.5.0 has hidden: one release with its platforms and signatures for an owner, or all of them after an upgrade.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Context;
use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::format::without_platform;
use cratekeeper_domain::limits::{RELEASE_TAGS_PER_COMMAND_MAX, RELEASES_PER_COMMAND_MAX};
use cratekeeper_domain::{
    Actor, ContentDigest, ImageInventory, Package, PackageId, ReleaseChange, Tag, is_same_version,
    names_version,
};
use cratekeeper_formats::image::attached::subject_of;

use crate::app::App;
use crate::releases::retired_tags::tagged;

/// What a restore of one release brings back in its own package.
#[derive(Debug, Default)]
pub struct RestorePlan {
    /// Retired releases, in an order in which commands can restore them. Empty if there is nothing to restore.
    pub releases: Vec<String>,
    /// The tags that these manifests had, and their digests.
    pub tags: Vec<(Tag, ContentDigest)>,
}

impl RestorePlan {
    /// Reads the whole package, so it blocks for a while. `release` is what [`find_release`] has returned.
    pub fn read(
        cluster: &Cluster,
        id: &PackageId,
        release: &str,
    ) -> Result<RestorePlan, ReadError> {
        let (Some(name), Ok(digest)) = (id.image(), ContentDigest::parse(release)) else {
            let package = cluster.read().package_inventory(id)?;
            return Ok(RestorePlan {
                releases: retired_spellings(id, &package, release),
                ..RestorePlan::default()
            });
        };

        let image = cluster.read().image_inventory(&name)?;
        let mut plan = RestorePlan {
            releases: retired_belongings(&image, [digest]),
            ..RestorePlan::default()
        };
        let restored: BTreeSet<String> = plan.releases.iter().cloned().collect();
        for (digest, retired) in &image.retired {
            if restored.contains(&digest.to_string()) {
                plan.tags.extend(retired.tags.iter().map(|tag| (tag.clone(), *digest)));
            }
        }
        Ok(plan)
    }
}

/// Returns the version or the digest that a person means, also if a rule has removed it. `None` for an unknown tag. Blocks for a while.
pub fn find_release(
    cluster: &Cluster,
    id: &PackageId,
    reference: &str,
) -> Result<Option<String>, ReadError> {
    if let Some(image) = id.image() {
        return match Tag::parse(reference) {
            Ok(tag) => Ok(tagged(cluster, &image, &tag)?.map(|it| it.to_string())),
            Err(_) => Ok(Some(reference.to_owned())),
        };
    }

    let package = cluster.read().package_inventory(id)?;
    let mut versions = package.versions.keys();
    let meant = package
        .versions
        .get_key_value(reference)
        .map(|(exact, _)| exact)
        .or_else(|| versions.find(|it| names_version(id.format(), reference, it)));
    Ok(Some(meant.map_or(reference, String::as_str).to_owned()))
}

/// Turns all hidden releases into marked ones. Reads their packages, so it blocks its thread.
///
/// A failure must stop the run, because no plan protects the platforms of a hidden index.
pub(super) async fn unhide_all(app: &App) -> anyhow::Result<()> {
    for id in app.cluster.read().packages_with_hidden_releases()? {
        let (hidden, tags_max) = if let Some(name) = id.image() {
            let image = app.cluster.read().image_inventory(&name)?;
            let counts = image.retired.values().map(|it| it.tags.len());
            (retired_belongings(&image, image.retired.keys().copied()), counts.fold(1, usize::max))
        } else {
            let mut versions = app.cluster.read().package_inventory(&id)?.versions;
            versions.retain(|_, it| it.retirement.is_some());
            (versions.into_keys().collect(), 1)
        };

        for batch in
            hidden.chunks(RELEASES_PER_COMMAND_MAX.min(RELEASE_TAGS_PER_COMMAND_MAX / tags_max))
        {
            let command = ReleaseChange::Unhide { releases: batch.to_vec() }.of(id.clone());
            app.cluster
                .execute_within(Actor::default(), command.into(), app.settings.publish_deadline)
                .await
                .with_context(|| format!("cannot restore the hidden versions of {id}"))?;
        }
    }
    Ok(())
}

/// Returns the retired versions that people regard as this one, including itself.
fn retired_spellings(id: &PackageId, package: &Package, version: &str) -> Vec<String> {
    let format = id.format();
    let number = without_platform(format, version);
    let retired = package.versions.iter().filter(|(_, known)| known.retirement.is_some());
    let texts = retired.map(|(text, _)| text);
    let same = texts.filter(|it| is_same_version(format, number, without_platform(format, it)));
    same.cloned().collect()
}

/// Returns the retired manifests among these, their parts, and what describes any of them. Indexes come last.
fn retired_belongings(
    image: &ImageInventory,
    manifests: impl IntoIterator<Item = ContentDigest>,
) -> Vec<String> {
    if image.retired.is_empty() {
        return Vec::new();
    }
    let mut descriptions = BTreeMap::<ContentDigest, Vec<ContentDigest>>::new();
    for (digest, retired) in &image.retired {
        let named = retired.tags.iter().filter_map(|it| subject_of(it.as_str()));
        let by_tag = named.filter_map(|text| ContentDigest::parse(&text).ok());
        for subject in by_tag.chain(retired.stored.manifest.subject) {
            descriptions.entry(subject).or_default().push(*digest);
        }
    }

    let (mut visited, mut found) = (BTreeSet::new(), Vec::new());
    let mut left = Vec::from_iter(manifests);
    while let Some(digest) = left.pop() {
        let retired = image.retired.get(&digest).map(|it| &it.stored);
        let known = retired.or(image.manifests.get(&digest).map(|it| &it.stored));
        if let Some(stored) = known.filter(|_| visited.insert(digest)) {
            left.extend(stored.manifest.manifests());
            left.extend(descriptions.get(&digest).into_iter().flatten());
            found.extend(retired.map(|it| &it.manifest));
        }
    }
    found.reverse();
    found.sort_by_key(|manifest| manifest.media_type.is_index());
    found.iter().map(|it| it.digest.to_string()).collect()
}
