//! The tags that a manifest gets back when it is restored.

use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::{ContentDigest, ImageName, RetiredManifest, Tag};

/// Returns what a tag names, or would name after a restore.
pub fn tagged(
    cluster: &Cluster,
    image: &ImageName,
    tag: &Tag,
) -> Result<Option<ContentDigest>, ReadError> {
    if let Some(current) = cluster.read().image_tag(image, tag)? {
        return Ok(Some(current.digest));
    }
    let retired = cluster.read().retired_tag(image, tag)?;
    Ok(retired.map(|it| it.stored.manifest.digest))
}

/// Returns the tags that a rule has removed with this manifest, except those that someone has set or removed since.
pub fn restorable_tags(
    cluster: &Cluster,
    image: &ImageName,
    retired: &RetiredManifest,
) -> Result<Vec<String>, ReadError> {
    let mut tags = Vec::new();
    for tag in &retired.tags {
        let last = cluster.read().removed_image_tag(image, tag)?;
        if last.is_some_and(|it| it.digest == retired.stored.manifest.digest) {
            tags.push(tag.to_string());
        }
    }
    Ok(tags)
}
