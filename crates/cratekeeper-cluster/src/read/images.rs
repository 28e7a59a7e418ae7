//! Queries about what images contain. What is missing here may still be on its way to this node, so only an answer after `Cluster::barrier` is
//! final.

use cratekeeper_domain::{
    ContentDigest, ImageName, PackageId, StoredBlob, StoredManifest, StoredTag, Tag, Visibility,
};
use cratekeeper_state::image_queries;

use super::ReadView;
use crate::api::ReadError;

impl ReadView<'_> {
    pub fn image_tag(&self, image: &ImageName, tag: &Tag) -> Result<Option<StoredTag>, ReadError> {
        self.find(|state| {
            Ok(image_queries::tag(&state.live(), image, tag)?.filter(|it| !it.removed))
        })
    }

    /// Returns what a tag named before it was removed. `None` if it exists, or never did.
    pub fn removed_image_tag(
        &self,
        image: &ImageName,
        tag: &Tag,
    ) -> Result<Option<StoredTag>, ReadError> {
        self.find(
            |state| Ok(image_queries::tag(&state.live(), image, tag)?.filter(|it| it.removed)),
        )
    }

    pub fn image_manifest(
        &self,
        image: &ImageName,
        digest: &ContentDigest,
    ) -> Result<Option<StoredManifest>, ReadError> {
        self.find(|state| image_queries::manifest(&state.live(), image, digest))
    }

    /// Cheaper than [`ReadView::image_manifest`], because it reads no event.
    pub fn has_image_manifest(
        &self,
        image: &ImageName,
        digest: &ContentDigest,
    ) -> Result<bool, ReadError> {
        Ok(self.find(|state| image_queries::manifest_row(&state.live(), image, digest))?.is_some())
    }

    /// Also returns a blob that clients may not name any more. See [`StoredBlob::is_offered`].
    pub fn image_blob(
        &self,
        image: &ImageName,
        digest: &ContentDigest,
    ) -> Result<Option<StoredBlob>, ReadError> {
        self.find(|state| image_queries::blob(&state.live(), image, digest))
    }

    /// Returns the first images that have a blob, in order. The client may not be able to see them.
    pub fn images_with_blob(
        &self,
        digest: &ContentDigest,
        limit: usize,
    ) -> Result<Vec<ImageName>, ReadError> {
        let live = self.complete_state()?.live();
        Ok(image_queries::images_with_blob(&live, digest, limit)?)
    }

    /// Returns the next tags of an image, in order.
    pub fn image_tags(
        &self,
        image: &ImageName,
        after: Option<&Tag>,
        limit: usize,
    ) -> Result<Vec<(Tag, StoredTag)>, ReadError> {
        let live = self.complete_state()?.live();
        Ok(image_queries::tags(&live, image, after, limit)?)
    }

    /// Returns the tags of an image that were set before `before`, newest first. Without it, begins with the newest tag. There are none if
    /// `before` was removed.
    pub fn newest_tags(
        &self,
        image: &ImageName,
        before: Option<&Tag>,
        limit: usize,
    ) -> Result<Vec<(Tag, StoredTag)>, ReadError> {
        let live = self.complete_state()?.live();
        Ok(image_queries::newest_tags(&live, image, before, limit)?)
    }

    /// Returns the first tags that name a manifest, in order.
    pub fn image_tags_of(
        &self,
        image: &ImageName,
        manifest: &ContentDigest,
        limit: usize,
    ) -> Result<Vec<(Tag, StoredTag)>, ReadError> {
        let live = self.complete_state()?.live();
        let mut tags = Vec::new();
        for tag in image_queries::tags_of(&live, image, manifest, limit)? {
            // It may name another manifest by now.
            let known = image_queries::tag(&live, image, &tag)?;
            let known = known.filter(|known| known.digest == *manifest && !known.removed);
            tags.extend(known.map(|known| (tag, known)));
        }
        Ok(tags)
    }

    /// Returns the next manifests of an image, in order of digest.
    pub fn image_manifests(
        &self,
        image: &ImageName,
        after: Option<&ContentDigest>,
        limit: usize,
    ) -> Result<Vec<StoredManifest>, ReadError> {
        let live = self.complete_state()?.live();
        Ok(image_queries::manifests(&live, image, after, limit)?)
    }

    /// Returns the next manifests about `subject`, in order of digest. The subject itself may not exist.
    pub fn image_referrers(
        &self,
        image: &ImageName,
        subject: &ContentDigest,
        after: Option<&ContentDigest>,
        limit: usize,
    ) -> Result<Vec<StoredManifest>, ReadError> {
        let live = self.complete_state()?.live();
        let referrers = image_queries::referrers(&live, image, subject, after, limit);
        Ok(referrers?)
    }

    /// Returns whether `is_meant` accepts an image whose name has this first part, even a hidden one. Stops at the first.
    pub fn has_image_below(
        &self,
        first_part: &str,
        is_meant: impl Fn(&PackageId) -> Result<bool, ReadError>,
    ) -> Result<bool, ReadError> {
        image_queries::any_below(&self.complete_state()?.live(), first_part, |it| {
            is_meant(&it.id())
        })
    }

    /// Returns the next images that have a manifest and that the client can see, in order.
    pub fn images(
        &self,
        after: Option<&ImageName>,
        limit: usize,
        visibility: &Visibility,
    ) -> Result<Vec<ImageName>, ReadError> {
        let state = self.complete_state()?;
        let is_visible = |image: &ImageName| state.can_see_package(visibility, &image.id());
        let images = image_queries::images(&state.live(), after, limit, is_visible);
        Ok(images?)
    }

    /// Returns up to `limit` blobs that the cluster may remove, by image. This looks at all blobs, so it blocks for a while.
    pub fn unused_blobs(
        &self,
        now_ms: u64,
        limit: usize,
    ) -> Result<Vec<(ImageName, Vec<ContentDigest>)>, ReadError> {
        let live = self.complete_state()?.live();
        Ok(image_queries::unused_blobs(&live, now_ms, limit)?)
    }

    /// Returns the size of all blobs of images in the store. This looks at all blobs, so it blocks for a while.
    pub fn image_blob_bytes(&self) -> Result<u64, ReadError> {
        Ok(image_queries::blob_bytes(&self.complete_state()?.live())?)
    }
}
