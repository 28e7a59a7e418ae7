//! Manifests that belong to another one: those that describe it, such as signatures.

use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::{ContentDigest, ImageName, StoredManifest, StoredTag, Tag};
use cratekeeper_formats::image::attached::{kind, subject_of, tags_about};

use crate::limits::{MANIFESTS_READ_MAX, PAGE_ROWS_MAX};

/// What describes a manifest, or the first part of that.
pub struct AttachedManifests {
    /// Each has the name of its kind.
    pub manifests: Vec<(String, StoredManifest)>,
    pub has_more: bool,
}

impl AttachedManifests {
    pub fn find(
        cluster: &Cluster,
        image: &ImageName,
        digest: &ContentDigest,
    ) -> Result<AttachedManifests, ReadError> {
        let referrers = cluster.read().image_referrers(image, digest, None, MANIFESTS_READ_MAX)?;
        let has_more = referrers.len() == MANIFESTS_READ_MAX;
        let named = referrers.into_iter().map(|it| {
            let kind = kind(it.manifest.artifact_type.as_deref());
            (kind.to_owned(), it)
        });
        let mut manifests: Vec<_> = named.collect();
        for (tag, kind) in tags_about(&digest.to_string()) {
            let parsed = Tag::parse(&tag).ok();
            let tag = parsed.map_or(Ok(None), |tag| cluster.read().image_tag(image, &tag))?;
            let known =
                tag.map_or(Ok(None), |tag| cluster.read().image_manifest(image, &tag.digest))?;
            manifests.extend(known.map(|known| (kind.to_owned(), known)));
        }
        Ok(AttachedManifests { manifests, has_more })
    }
}

/// Returns the newest tag that people have set.
pub fn newest_tag(
    cluster: &Cluster,
    image: &ImageName,
) -> Result<Option<(Tag, StoredTag)>, ReadError> {
    let mut before = None;
    for _ in 0..PAGE_ROWS_MAX {
        let Some((tag, known)) = cluster.read().newest_tags(image, before.as_ref(), 1)?.pop()
        else {
            break;
        };
        if !is_attachment(cluster, image, &tag)? {
            return Ok(Some((tag, known)));
        }
        before = Some(tag);
    }
    Ok(None)
}

/// Leaves out the tags that programs such as cosign set for what they attach.
pub fn set_by_people(
    cluster: &Cluster,
    image: &ImageName,
    tags: Vec<(Tag, StoredTag)>,
) -> Result<Vec<(Tag, StoredTag)>, ReadError> {
    let mut others = Vec::with_capacity(tags.len());
    for (tag, known) in tags {
        if !is_attachment(cluster, image, &tag)? {
            others.push((tag, known));
        }
    }
    Ok(others)
}

/// Returns whether a tag only says that its manifest describes another one, which exists.
fn is_attachment(cluster: &Cluster, image: &ImageName, tag: &Tag) -> Result<bool, ReadError> {
    let subject = subject_of(tag.as_str()).and_then(|it| ContentDigest::parse(&it).ok());
    let known = subject.map_or(Ok(None), |it| cluster.read().image_manifest(image, &it))?;
    Ok(known.is_some())
}
