//! The platforms that an index stands for. Each needs a list of contents.

use std::collections::{BTreeSet, VecDeque};

use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::limits::RELEASES_PER_COMMAND_MAX;
use cratekeeper_domain::{ArtifactKind, ContentDigest, ImageManifest, ImageName, Rejection, shown};
use cratekeeper_formats::image::contents::Manifest;
use cratekeeper_store::{Store, StoreError};
use futures::TryStreamExt;

/// A version, or a manifest that is not an index of platforms.
#[derive(Debug, Clone)]
pub struct ResolvedRelease {
    /// The version as it was published, or the digest.
    pub release: String,
    /// What its index calls it, such as `linux/arm64`.
    pub platform: Option<String>,
    /// False if its index names it, but no one has pushed it.
    pub is_present: bool,
    /// Whether containers run it, unlike a chart or a version of another format.
    pub is_container: bool,
}

/// Returns the manifest itself, or the platforms of an index and of the indexes in it.
pub async fn platforms<E: From<ReadError> + From<StoreError> + From<Rejection>>(
    cluster: &Cluster,
    store: &Store,
    image: &ImageName,
    top: ContentDigest,
) -> Result<Vec<ResolvedRelease>, E> {
    let (mut releases, mut seen) = (Vec::new(), BTreeSet::new());
    let mut waiting = VecDeque::from([(String::new(), top)]);
    while let Some((platform, digest)) = waiting.pop_front() {
        if !seen.insert(digest) {
            continue;
        }
        if seen.len() + waiting.len() > RELEASES_PER_COMMAND_MAX {
            let sentence = format!(
                "the index has too many manifests: maximum {RELEASES_PER_COMMAND_MAX}. Name the digest of one platform"
            );
            return Err(Rejection::invalid(sentence).into());
        }

        let manifest = cluster.read().image_manifest(image, &digest)?.map(|it| it.manifest);
        let parts = match manifest.as_ref().filter(|it| it.media_type.is_index()) {
            Some(index) => platforms_in(&read_manifest(store, index).await?),
            None => Vec::new(),
        };
        if parts.is_empty() {
            let is_container = |it: &ImageManifest| {
                it.kind() == ArtifactKind::Container && !it.media_type.is_index()
            };
            releases.push(ResolvedRelease {
                release: digest.to_string(),
                platform: (digest != top).then(|| shown(&platform)),
                is_present: manifest.is_some(),
                is_container: manifest.as_ref().is_none_or(is_container),
            });
        }
        waiting.extend(parts);
    }
    Ok(releases)
}

pub(crate) async fn read_manifest(
    store: &Store,
    of: &ImageManifest,
) -> Result<Vec<u8>, StoreError> {
    let pieces = store.read_object(&of.object, 0..of.bytes, of.digest.checksum());
    pieces.await?.map_ok(Vec::from).try_concat().await
}

/// Returns the names and digests of the platforms, without attestations.
fn platforms_in(index: &[u8]) -> Vec<(String, ContentDigest)> {
    let mut platforms = Manifest::parse(index).contents(&[]).platforms;
    for (name, _) in platforms.iter_mut().filter(|(name, _)| name.is_empty()) {
        name.push_str("unknown");
    }
    platforms
}
