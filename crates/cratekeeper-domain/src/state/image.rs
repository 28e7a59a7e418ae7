//! State of an image: the rows of its blobs, manifests and tags, and those of them that a decision reads.

use std::collections::{BTreeMap, BTreeSet};

use crate::image::{ArtifactKind, ContentDigest, ImageManifest};
use crate::name::{ImageName, Login, ObjectId, RequestId, SessionId, Tag};
use crate::retention::{Keep, Retirement};

/// A manifest of an image.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredManifest {
    pub manifest: ImageManifest,
    /// Number of indexes of this image that name it.
    pub indexes: u64,
    pub pushed_at_ms: u64,
    pub pushed_by: Option<Login>,
    /// Time of the last restore.
    pub restored_at_ms: Option<u64>,
}

/// A manifest with the tags that name it, in order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TaggedManifest {
    pub stored: StoredManifest,
    pub tags: Vec<(Tag, StoredTag)>,
}

/// A manifest that a rule has removed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RetiredManifest {
    /// Its number of indexes is 0.
    pub stored: StoredManifest,
    /// The tags that it had, in order. They may name other manifests by now.
    pub tags: Vec<Tag>,
    pub retirement: Retirement,
    /// The platforms of an index that the image already lacked. A restore does not need them.
    pub missing: BTreeSet<ContentDigest>,
    /// The removal is final, and the objects may be deleted.
    pub is_expired: bool,
}

impl RetiredManifest {
    /// Returns the error message for clients that ask for this manifest by a tag or a digest.
    pub fn refusal(&self, image: &ImageName, reference: &str) -> String {
        if self.is_expired {
            self.retirement.final_refusal(&image.id(), reference)
        } else {
            self.retirement.refusal(&image.id(), reference)
        }
    }
}

/// Everything that retention must know about an image, as of one moment.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct ImageInventory {
    /// Position of the stream with the owners and the keeps.
    pub package_position: u64,
    /// Position of the stream with the content.
    pub image_position: u64,
    pub manifests: BTreeMap<ContentDigest, TaggedManifest>,
    /// Without those that have expired.
    pub retired: BTreeMap<ContentDigest, RetiredManifest>,
    /// Includes the platforms of blocked indexes, and removed manifests.
    pub blocked: BTreeSet<ContentDigest>,
    /// The size of each blob that a manifest names.
    pub blob_bytes: BTreeMap<ContentDigest, u64>,
    /// By digest.
    pub keeps: BTreeMap<String, Keep>,
}

/// Why clients cannot pull or push a manifest.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ManifestBlock {
    /// What an administrator has blocked: the manifest itself, or an index that names it.
    pub digest: ContentDigest,
    pub reason: String,
    pub blocked_at_ms: u64,
    pub blocked_by: Option<Login>,
    /// Sequence of the event.
    pub sequence: u64,
    pub request: RequestId,
}

impl ManifestBlock {
    /// Returns the error message for clients. The reason comes early, because some of them shorten messages.
    pub fn refusal(&self, image: &ImageName) -> String {
        let (reason, digest) = (&self.reason, &self.digest);
        format!(
            "an administrator has blocked this image: {reason}. Use another one than {image}@{digest}"
        )
    }
}

/// A blob of an image.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct StoredBlob {
    pub object: ObjectId,
    pub bytes: u64,
    /// Number of manifests of this image that name it, including retired ones.
    pub manifests: u64,
    /// Since when no manifest has named it, if `manifests` is 0.
    pub unused_since_ms: u64,
}

impl StoredBlob {
    /// Returns whether clients may still name the blob in a new manifest without an upload. They have [`OFFERED_MS`] left to do so.
    pub fn is_offered(&self, now_ms: u64) -> bool {
        self.manifests > 0 || now_ms < self.unused_since_ms.saturating_add(OFFERED_MS)
    }

    /// Returns whether the cluster may remove the blob.
    pub fn is_unused(&self, now_ms: u64) -> bool {
        self.manifests == 0 && self.unused_since_ms.saturating_add(2 * OFFERED_MS) <= now_ms
    }
}

/// How long the registry reports a blob that no manifest names. After twice this time, it is removed.
pub(crate) const OFFERED_MS: u64 = 12 * 60 * 60 * 1000;

/// A tag of an image.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredTag {
    pub digest: ContentDigest,
    pub set_at_ms: u64,
    pub set_by: Option<Login>,
    /// Session of the author, unless it used a token.
    pub set_in: Option<SessionId>,
    /// The tag no longer exists. Tags that are versions may never get other content.
    pub removed: bool,
}

/// What a decision about an image reads. There are too many events to fold them.
#[derive(Debug, Clone, Default)]
pub struct ImageView {
    /// Those parts that [`ImageCommand::needs`](crate::ImageCommand::needs) names, as far as they exist.
    pub blobs: BTreeMap<ContentDigest, StoredBlob>,
    /// Each with the number of indexes that name it. The rest of thousands of manifests would fill the memory.
    pub manifests: BTreeMap<ContentDigest, u64>,
    /// The manifest that the command pushes, if the image has it already.
    pub pushed: Option<ImageManifest>,
    pub tags: BTreeMap<Tag, StoredTag>,
    /// What the tags of a pushed manifest name so far.
    pub replaced: BTreeMap<Tag, ArtifactKind>,
    /// The image has, or had, at least one tag.
    pub has_tags: bool,
    /// The blob to mount, if another image that the caller can see contains it.
    pub mounted: Option<StoredBlob>,
    /// By the manifest that each one covers. Its own block takes precedence over that of an index.
    pub blocks: BTreeMap<ContentDigest, ManifestBlock>,
    /// A block of the pushed manifest in any image that the caller can see.
    pub blocked_copy: Option<(ImageName, ManifestBlock)>,
    /// Position of the stream of the image, for commands about releases.
    pub position: u64,
    /// Those of [`ImageNeeds::releases`] that exist. Each has at most one more tag than a removal allows.
    pub releases: BTreeMap<ContentDigest, TaggedManifest>,
    /// Those of them and of [`ImageNeeds::retired`] that a rule has removed. `tags` then contains their tags, and `manifests` their parts.
    pub retired: BTreeMap<ContentDigest, RetiredManifest>,
}

impl ImageView {
    /// Returns a retired manifest that has not expired.
    pub(crate) fn restorable(&self, digest: &ContentDigest) -> Option<&RetiredManifest> {
        self.retired.get(digest).filter(|it| !it.is_expired)
    }

    /// Returns those tags of a retired manifest that no one has set since.
    pub(crate) fn free_tags(&self, retired: &RetiredManifest) -> Vec<Tag> {
        let digest = retired.stored.manifest.digest;
        let is_free = |tag: &&Tag| {
            let known = self.tags.get(*tag);
            known.is_some_and(|it| it.removed && it.digest == digest)
        };
        retired.tags.iter().filter(is_free).cloned().collect()
    }
}

/// What [`ImageView`] must contain for a decision.
#[derive(Debug, Clone, Default)]
pub struct ImageNeeds<'a> {
    pub blobs: Vec<&'a ContentDigest>,
    pub manifests: Vec<&'a ContentDigest>,
    pub pushed: Option<&'a ContentDigest>,
    pub tags: Vec<&'a Tag>,
    /// Also the tags of this manifest. One more than [`TAGS_PER_REMOVAL_MAX`](crate::limits::TAGS_PER_REMOVAL_MAX) is enough.
    pub tags_of: Option<&'a ContentDigest>,
    pub mounted: Option<(&'a ImageName, &'a ContentDigest)>,
    pub blocks: Vec<&'a ContentDigest>,
    /// A manifest that a rule may have removed.
    pub retired: Option<&'a ContentDigest>,
    /// The same, by a tag that it had.
    pub retired_with: Option<&'a Tag>,
    /// Manifests that the command marks, restores, deletes or keeps.
    pub releases: Vec<ContentDigest>,
    /// It is enough to list the existing `releases` in [`ImageView::manifests`], which is much cheaper.
    pub only_existence: bool,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_blob_is_offered_for_half_of_its_time() {
        let blob = |manifests| StoredBlob {
            object: ObjectId([0; 16]),
            bytes: 1,
            manifests,
            unused_since_ms: 1_000,
        };
        let states = |blob: StoredBlob, now_ms| (blob.is_offered(now_ms), blob.is_unused(now_ms));
        assert_eq!(states(blob(0), 999 + OFFERED_MS), (true, false));
        assert_eq!(states(blob(0), 1_000 + OFFERED_MS), (false, false));
        assert_eq!(states(blob(0), 999 + 2 * OFFERED_MS), (false, false));
        assert_eq!(states(blob(0), 1_000 + 2 * OFFERED_MS), (false, true));
        assert_eq!(states(blob(1), u64::MAX), (true, false));
    }
}
