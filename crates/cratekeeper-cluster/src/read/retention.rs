//! Queries for retention. Those that read a whole package or image block for a while, and leave the cache of the database to clients.

use std::collections::BTreeSet;

use cratekeeper_domain::{
    ContentDigest, ImageInventory, ImageName, Package, PackageId, ReleaseMarks, RetiredManifest,
    Tag,
};
use cratekeeper_state::{inventories, release_marks, retired_manifests};

use super::ReadView;
use crate::api::ReadError;

impl ReadView<'_> {
    /// Returns all file packages and images in order, including hidden ones. `None` while this node still adds missing rows.
    pub fn package_ids(&self) -> Result<Option<Vec<PackageId>>, ReadError> {
        Ok(inventories::package_ids(&self.complete_state()?.live())?)
    }

    /// Returns a file package with all versions, files and keeps, as of one moment. Fails while [`ReadView::package_ids`] returns `None`.
    pub fn package_inventory(&self, id: &PackageId) -> Result<Package, ReadError> {
        inventories::package(&self.complete_state()?.live(), id)?.ok_or(ReadError::NotReady)
    }

    /// Like [`ReadView::package_inventory`], for an image.
    pub fn image_inventory(&self, image: &ImageName) -> Result<ImageInventory, ReadError> {
        inventories::image(&self.complete_state()?.live(), image)?.ok_or(ReadError::NotReady)
    }

    /// Returns a manifest that a rule has removed, also after it has expired.
    pub fn retired_manifest(
        &self,
        image: &ImageName,
        digest: &ContentDigest,
    ) -> Result<Option<RetiredManifest>, ReadError> {
        self.find(|state| retired_manifests::find(&state.live(), image, digest))
    }

    /// Returns the next manifests of an image that can be restored, in order of digest.
    pub fn retired_manifests(
        &self,
        image: &ImageName,
        after: Option<&ContentDigest>,
        limit: usize,
    ) -> Result<Vec<RetiredManifest>, ReadError> {
        let live = self.complete_state()?.live();
        Ok(retired_manifests::list(&live, image, after, limit)?)
    }

    /// Returns the marks of a package. Read them after its inventory, so that the positions of the inventory cover them.
    pub fn release_marks(&self, id: &PackageId) -> Result<ReleaseMarks, ReadError> {
        release_marks::read(&self.complete_state()?.live(), id)?.ok_or(ReadError::NotReady)
    }

    /// Returns the packages of which release 0.5.0 has hidden something.
    pub fn packages_with_hidden_releases(&self) -> Result<BTreeSet<PackageId>, ReadError> {
        Ok(inventories::with_hidden(&self.complete_state()?.live())?)
    }

    /// Returns whether any release is marked or hidden.
    pub fn has_pending_deletions(&self) -> Result<bool, ReadError> {
        let has_marks = release_marks::has_any(&self.complete_state()?.live())?;
        Ok(has_marks || !self.packages_with_hidden_releases()?.is_empty())
    }

    /// Returns the manifest with which a rule has removed this tag, unless someone has set the tag since.
    pub fn retired_tag(
        &self,
        image: &ImageName,
        tag: &Tag,
    ) -> Result<Option<RetiredManifest>, ReadError> {
        let Some(removed) = self.removed_image_tag(image, tag)? else {
            return Ok(None);
        };
        let retired = self.retired_manifest(image, &removed.digest)?;
        Ok(retired.filter(|it| it.tags.contains(tag)))
    }
}
