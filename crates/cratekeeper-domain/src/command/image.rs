//! Commands that change an image.

use crate::image::{ContentDigest, ImageManifest};
use crate::name::{ImageName, ObjectId, Tag};
use crate::state::ImageNeeds;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ImageCommand {
    pub image: ImageName,
    pub change: ImageChange,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ImageChange {
    /// Adds a blob whose bytes are in this object. The first one also creates the package.
    AddBlob {
        digest: ContentDigest,
        bytes: u64,
        object: ObjectId,
    },
    /// Adds a blob that another image has.
    MountBlob {
        digest: ContentDigest,
        from: ImageName,
    },
    /// Adds a manifest, unless it exists, and sets tags.
    PushManifest {
        manifest: Box<ImageManifest>,
        tags: Vec<Tag>,
    },
    RemoveTag {
        tag: Tag,
    },
    /// Also removes its tags.
    RemoveManifest {
        digest: ContentDigest,
    },
    RemoveBlob {
        digest: ContentDigest,
    },
    /// Removes those of these blobs that no manifest has named for long. Issued only by the cluster itself.
    Clean {
        blobs: Vec<ContentDigest>,
    },
    /// Keeps the reason of a block that the manifest already has.
    Block {
        digest: ContentDigest,
        reason: String,
    },
    /// Lifts the block with this sequence. A later one stays.
    Unblock {
        digest: ContentDigest,
        sequence: u64,
    },
}

impl ImageChange {
    pub fn of(self, image: ImageName) -> ImageCommand {
        let change = self;
        ImageCommand { image, change }
    }
}

impl ImageCommand {
    /// Returns what the decision about this command reads of the image.
    pub fn needs(&self) -> ImageNeeds<'_> {
        let mut needs = ImageNeeds::default();
        match &self.change {
            ImageChange::AddBlob { digest, .. } | ImageChange::RemoveBlob { digest } => {
                needs.blobs.push(digest);
            }
            ImageChange::MountBlob { digest, from } => {
                needs.blobs.push(digest);
                needs.mounted = Some((from, digest));
            }
            ImageChange::PushManifest { manifest, tags } => {
                needs.pushed = Some(&manifest.digest);
                needs.retired = Some(&manifest.digest);
                needs.manifests.extend(manifest.manifests());
                needs.blobs.extend(manifest.blobs());
                needs.tags.extend(tags);
                needs.blocks.push(&manifest.digest);
                needs.blocks.extend(manifest.manifests());
            }
            ImageChange::RemoveTag { tag } => {
                needs.tags.push(tag);
                needs.retired_with = Some(tag);
            }
            ImageChange::RemoveManifest { digest } => {
                needs.manifests.push(digest);
                needs.tags_of = Some(digest);
                needs.retired = Some(digest);
            }
            ImageChange::Clean { blobs } => needs.blobs.extend(blobs),
            ImageChange::Block { digest, .. } | ImageChange::Unblock { digest, .. } => {
                needs.manifests.push(digest);
                needs.blocks.push(digest);
                needs.retired = Some(digest);
            }
        }
        needs
    }
}
