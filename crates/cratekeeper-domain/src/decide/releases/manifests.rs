//! Deletes and restores manifests of images. An index that exists never lacks a platform because of this.

use std::collections::{BTreeMap, BTreeSet};

use super::{Target, marking};
use crate::decide::Decision;
use crate::event::{Event, ImageEvent};
use crate::image::ContentDigest;
use crate::limits::{RELEASE_TAGS_PER_COMMAND_MAX, TAGS_PER_REMOVAL_MAX};
use crate::name::{ImageName, StreamId};
use crate::rejection::{Rejection, conflict, invalid, missing};
use crate::state::TaggedManifest;

pub(super) fn delete(
    target: &Target<'_>,
    image: &ImageName,
    due: &BTreeMap<&str, &str>,
) -> Decision<(StreamId, Event)> {
    let mut leaving = Vec::new();
    for (release, rule) in due {
        leaving.push((existing(target, image, release)?, *rule));
    }

    let mut events = Vec::new();
    for &(TaggedManifest { stored, tags }, rule) in &leaving {
        let digest = stored.manifest.digest;
        let indexes =
            leaving.iter().filter(|(it, _)| it.stored.manifest.manifests().contains(&digest));
        if (indexes.count() as u64) < stored.indexes {
            return conflict(format!(
                "the manifest {digest} belongs to an image for several platforms that stays"
            ));
        }
        if TAGS_PER_REMOVAL_MAX < tags.len() {
            return invalid(format!(
                "the manifest {digest} has more than {TAGS_PER_REMOVAL_MAX} tags; remove some of them first"
            ));
        }
        events.push(ImageEvent::ManifestRetired {
            digest,
            tags: tags.iter().map(|(tag, _)| tag.clone()).collect(),
            rule: rule.to_owned(),
            restorable_until_ms: target.now_ms,
        });
    }

    let digests = leaving.iter().map(|(it, _)| it.stored.manifest.digest);
    events.extend(digests.map(|digest| ImageEvent::ManifestExpired { digest }));
    in_image(image, events)
}

/// An index also comes back if someone has removed one of its platforms, because it would otherwise never be deleted.
pub(super) fn unhide(target: &Target<'_>, image: &ImageName) -> Decision<(StreamId, Event)> {
    let view = &target.view.image;
    let hidden = view.retired.iter().filter(|(_, it)| !it.is_expired);
    let marks =
        hidden.clone().map(|(digest, it)| (digest.to_string(), it.retirement.scheduled_deletion()));
    let restored = hidden
        .map(|(&digest, it)| ImageEvent::ManifestRestored { digest, tags: view.free_tags(it) });

    let mut events = target.in_package(marking(marks));
    events.extend(in_image(image, restored.collect())?);
    Ok(events)
}

pub(super) fn restore_marked(
    target: &Target<'_>,
    image: &ImageName,
    releases: &BTreeSet<&str>,
) -> Decision<(StreamId, Event)> {
    let mut events = Vec::new();
    for release in releases {
        let known = existing(target, image, release)?;
        let tags = known.tags.iter().map(|(tag, _)| tag.clone()).collect();
        events.push(ImageEvent::ManifestRestored { digest: known.stored.manifest.digest, tags });
    }
    in_image(image, events)
}

pub(super) fn restore(
    target: &Target<'_>,
    image: &ImageName,
    releases: &BTreeSet<&str>,
) -> Decision<(StreamId, Event)> {
    let view = &target.view.image;
    let mut returning = BTreeMap::new();
    for release in releases {
        let digest = ContentDigest::parse(release)?;
        if let Some(retired) = view.restorable(&digest) {
            returning.insert(digest, retired);
        } else {
            existing(target, image, release)?;
        }
    }

    let mut events = Vec::new();
    for (&digest, &retired) in &returning {
        let mut parts = retired.stored.manifest.manifests().difference(&retired.missing);
        let is_gone = |part: &&ContentDigest| {
            !view.manifests.contains_key(*part) && !returning.contains_key(*part)
        };
        if let Some(part) = parts.find(is_gone) {
            return conflict(format!(
                "cannot restore the manifest {digest}: the image no longer has its platform {part}; push that first"
            ));
        }
        let tags = view.free_tags(retired);
        events.push(ImageEvent::ManifestRestored { digest, tags });
    }
    in_image(image, events)
}

fn existing<'a>(
    target: &Target<'a>,
    image: &ImageName,
    release: &str,
) -> Result<&'a TaggedManifest, Rejection> {
    let (view, digest) = (&target.view.image, ContentDigest::parse(release)?);
    match (view.releases.get(&digest), view.retired.get(&digest)) {
        (Some(known), _) => Ok(known),
        (None, Some(retired)) => missing(retired.refusal(image, release)),
        (None, None) => missing(format!("the image has no manifest {digest}")),
    }
}

pub(super) fn must_exist(
    target: &Target<'_>,
    image: &ImageName,
    release: &str,
) -> Result<(), Rejection> {
    if target.view.image.manifests.contains_key(&ContentDigest::parse(release)?) {
        return Ok(());
    }
    existing(target, image, release).map(drop)
}

/// Rejects events that may not fit into a message between nodes.
fn in_image(image: &ImageName, events: Vec<ImageEvent>) -> Decision<(StreamId, Event)> {
    let counts = events.iter().map(|event| match event {
        ImageEvent::ManifestRetired { tags, .. } | ImageEvent::ManifestRestored { tags, .. } => {
            tags.len()
        }
        _ => 0,
    });
    if RELEASE_TAGS_PER_COMMAND_MAX < counts.sum() {
        return invalid(format!(
            "the manifests have more than {RELEASE_TAGS_PER_COMMAND_MAX} tags together; split the request"
        ));
    }
    Ok(events.into_iter().map(|it| it.in_stream(image)).collect())
}
