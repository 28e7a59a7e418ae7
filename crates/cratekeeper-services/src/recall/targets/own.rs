//! What is known about the versions of our own packages. A hidden package looks like one that does not exist.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::{
    ContentDigest, FirstDownload, Format, ImageName, Package, PackageId, StreamId, Tag,
    UNNAMED_BUILD,
};
use cratekeeper_formats::maven::folder_of;

use super::{Target, Targets, meant_by};
use crate::app::App;
use crate::recall::RecallScope;
use crate::recall::question::VersionFilter;
use crate::recall::releases::visit_releases;

pub(super) fn find(
    app: &App,
    asker: &RecallScope,
    id: &PackageId,
    asked: &BTreeSet<VersionFilter>,
) -> Result<Vec<Target>, ReadError> {
    let cluster = &app.cluster;
    let package = cluster.read().package(id)?;
    let is_visible = asker.sees(cluster, id)?;
    let Some(package) = package.filter(|_| is_visible) else {
        return Ok(asked.iter().map(|it| unknown(id, it)).collect());
    };
    let published = match id.stream() {
        StreamId::Crate(name) => cluster.read().crate_name(&name)?.map(|it| it.id()),
        _ => None,
    };
    let spelled = published.as_ref().unwrap_or(id);
    let of_version = |asked: &VersionFilter| {
        let mut target = unknown(spelled, asked);
        match (asked, id.image()) {
            (None, _) => target.exists(None, package.created_at_ms),
            (Some(typed), Some(image)) => add_image(cluster, &image, typed, &package, &mut target)?,
            (Some(typed), None) => add_version(id, typed, &package, &mut target),
        }
        Ok(target)
    };
    asked.iter().map(of_version).collect()
}

fn unknown(id: &PackageId, asked: &VersionFilter) -> Target {
    Target { is_own: true, versions: Some(Vec::new()), ..Target::new(id, id.format(), asked) }
}

fn add_version(id: &PackageId, typed: &str, package: &Package, target: &mut Target) {
    let is_meant = meant_by(target.format, typed);
    let mut equal = Vec::from_iter(package.versions.iter().filter(|it| is_meant(it.0)));

    // A release can be named like the build of a snapshot. Maven downloads that release for `2.0.TIMESTAMP`, but the snapshot for `2.0-TIMESTAMP`.
    let has_timestamp = |version: &str| folder_of(version) != version;
    let downloads_snapshot = folder_of(typed).rsplit('-').next() == Some(UNNAMED_BUILD);
    if id.is_snapshot(typed) {
        equal.retain(|it| !has_timestamp(it.0));
    } else if !downloads_snapshot && equal.iter().any(|it| has_timestamp(it.0)) {
        equal.retain(|it| !id.is_snapshot(it.0));
    }

    if equal.is_empty() {
        // An audit can show that a client has the package of a stranger with this name.
        if target.format == Format::Npm {
            target.versions = Some(vec![typed.to_owned()]);
        }
        return;
    }
    let files = equal.iter().flat_map(|(_, known)| known.files.values());
    let published_ms = files.map(|file| file.published_at_ms).min();
    let spellings = equal.iter().map(|(version, _)| (*version).clone());

    let is_snapshot = equal.iter().any(|it| id.is_snapshot(it.0));
    if is_snapshot {
        // Download records do not name the build.
        target.about.version = Some(folder_of(typed).into_owned());
    }
    // Old builds of a snapshot are no longer among its files.
    let since_ms = published_ms.filter(|_| !is_snapshot).unwrap_or(package.created_at_ms);
    target.exists(Some(spellings.collect()), since_ms);
}

/// An index stands for all its platforms.
fn add_image(
    cluster: &Cluster,
    image: &ImageName,
    typed: &str,
    package: &Package,
    target: &mut Target,
) -> Result<(), ReadError> {
    let tagged = match Tag::parse(typed) {
        Ok(tag) => (cluster.read().image_tag(image, &tag)?)
            .or(cluster.read().removed_image_tag(image, &tag)?),
        Err(_) => None,
    };
    let Some(digest) = tagged.map(|it| it.digest).or(ContentDigest::parse(typed).ok()) else {
        return Ok(());
    };
    let mut digests = vec![digest];
    // Machines can still have the platforms of an index that a rule has removed.
    let find = |digest: &ContentDigest| -> Result<_, ReadError> {
        let retired = cluster.read().retired_manifest(image, digest)?;
        Ok((cluster.read().image_manifest(image, digest)?).or(retired.map(|it| it.stored)))
    };
    let stored = find(&digest)?;
    digests.extend(stored.iter().flat_map(|it| it.manifest.manifests()));
    let mut since_ms = u64::MAX;
    for digest in &digests {
        let pushed = find(digest)?;
        since_ms = since_ms.min(pushed.map_or(package.created_at_ms, |it| it.pushed_at_ms));
    }
    let texts = digests.iter().map(ToString::to_string);
    target.exists(Some(texts.collect()), since_ms);
    // Only the releases show whether a manifest was removed, or has never existed.
    target.about.known = stored.is_some();
    Ok(())
}

/// Adds what only the releases show about recalled images: that they have existed, and since when their layers do. Other images can have had
/// these layers before them.
pub(super) fn complete_images(app: &App, targets: &mut Targets) -> Result<(), ReadError> {
    let mut images: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
    for (place, target) in targets.0.iter().enumerate() {
        if target.is_own && target.format == Format::Image {
            images.entry(&target.about.id).or_default().push(place);
        }
    }
    if images.is_empty() {
        return Ok(());
    }

    let mut firsts_ms: BTreeMap<usize, u64> = BTreeMap::new();
    visit_releases(app, targets.exists_since_ms(), &mut |release| {
        let places = images.get(release.package.as_str()).into_iter().flatten();
        for place in places.filter(|it| targets.0[**it].includes(release.version)) {
            // An image without layers has no time.
            let made_ms = Some(release.made_ms).filter(|ms| *ms > 0);
            let first_ms = firsts_ms.entry(*place).or_insert(u64::MAX);
            *first_ms = made_ms.unwrap_or(release.published_ms).min(*first_ms);
        }
        ControlFlow::Continue(())
    })?;

    for (place, first_ms) in firsts_ms {
        let versions = targets.0[place].versions.take();
        targets.0[place].exists(versions, first_ms);
    }
    Ok(())
}

impl Target {
    /// Our own releases can be downloaded from their publication on.
    fn exists(&mut self, versions: Option<Vec<String>>, since_ms: u64) {
        self.about.known = true;
        self.versions = versions;
        self.published_ms = Some(since_ms);
        self.first = Some(FirstDownload { time_ms: since_ms, lag_ms: 0 });
    }
}
