//! Queries about packages that are not crates, and about what images contain. What is missing here may still be on its way to this node, so
//! only an answer after [`Cluster::barrier`] is final.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use cratekeeper_domain::{
    Account, ContentDigest, Format, ImageName, Mark, ObjectId, Owner, Package, PackageId,
    PackageVersion, StoredBlob, StoredManifest, StoredTag, StreamState, Tag, Visibility,
};

use super::Cluster;
use crate::api::{NewestVersion, ReadError};
use crate::store::{image_queries, package_rows, search};

impl Cluster {
    /// Returns a package that is not a crate.
    pub fn package(&self, id: &PackageId) -> Result<Option<Arc<Package>>, ReadError> {
        let folded = self.node.state().folded(&id.stream())?;
        match &*folded.state {
            StreamState::Package(package) => self.found(package.clone()),
            _ => self.found(None),
        }
    }

    /// Returns what is known about each upload of a package, by sequence. Reads one event for each, so it blocks for a moment.
    pub fn package_facts(&self, package: &Package) -> Result<BTreeMap<u64, Vec<u8>>, ReadError> {
        let live = self.node.state().live();
        let versions = package.versions.values();
        let available = versions.filter(|version| version.mark != Mark::Removed);
        let mut facts = BTreeMap::new();
        for file in available.flat_map(|version| version.files.values()) {
            if let Entry::Vacant(new) = facts.entry(file.sequence) {
                new.insert(package_rows::facts(&live, file.sequence)?);
            }
        }
        Ok(facts)
    }

    /// Like [`Cluster::package_facts`], but only about one build of a version. Also returns those of versions that were removed.
    pub fn build_facts(
        &self,
        version: &PackageVersion,
        build: &str,
    ) -> Result<BTreeMap<u64, Vec<u8>>, ReadError> {
        let live = self.node.state().live();
        let mut facts = BTreeMap::new();
        for file in version.files.values().filter(|file| file.build == build) {
            if let Entry::Vacant(new) = facts.entry(file.sequence) {
                new.insert(package_rows::facts(&live, file.sequence)?);
            }
        }
        Ok(facts)
    }

    /// Returns the usable version of a package that was created last. Images have tags instead.
    pub fn newest_version(&self, id: &PackageId) -> Result<Option<NewestVersion>, ReadError> {
        self.found(package_rows::newest(&self.node.state().live(), id)?)
    }

    /// Returns all packages of a format that the client can see, in order. `None` while this node still prepares search. Looks at all of them,
    /// so it blocks for a while.
    pub fn packages(
        &self,
        format: Format,
        visibility: &Visibility,
    ) -> Result<Option<Vec<PackageId>>, ReadError> {
        if format != Format::Crate {
            return self.packages_below(&format!("{}:", format.as_str()), visibility);
        }
        // Only their IDs do not begin with the format.
        let mut found = self.packages_below("", visibility)?;
        if let Some(found) = &mut found {
            found.retain(|id| id.format() == Format::Crate);
        }
        Ok(found)
    }

    /// Like [`Cluster::packages`], but returns only those whose IDs begin with `prefix`, and looks at no others.
    pub fn packages_below(
        &self,
        prefix: &str,
        visibility: &Visibility,
    ) -> Result<Option<Vec<PackageId>>, ReadError> {
        self.must_have_caught_up()?;
        let state = self.node.state();
        let live = state.live();
        if !search::is_prepared(&live)? {
            return Ok(None);
        }
        let is_visible = |id: &PackageId| state.can_see_package(visibility, id);
        Ok(Some(package_rows::packages(&live, prefix, is_visible)?))
    }

    /// Returns the packages of all formats that the account or one of its teams owns, in order. `None` while this node still prepares search. Looks at
    /// all packages, so it blocks for a while.
    pub fn packages_of(&self, account: &Account) -> Result<Option<Vec<PackageId>>, ReadError> {
        self.must_have_caught_up()?;
        let state = self.node.state();
        let live = state.live();
        if !search::is_prepared(&live)? {
            return Ok(None);
        }
        let access = state.access();
        let is_own = |owners: &BTreeSet<Owner>| access.includes(owners, account);
        Ok(Some(package_rows::owned(&live, is_own)?))
    }

    /// Returns whether a client can see a package. True if there is no such package.
    pub fn can_see_package(
        &self,
        visibility: &Visibility,
        id: &PackageId,
    ) -> Result<bool, ReadError> {
        Ok(self.node.state().can_see_package(visibility, id)?)
    }

    pub fn image_tag(&self, image: &ImageName, tag: &Tag) -> Result<Option<StoredTag>, ReadError> {
        let tag = image_queries::tag(&self.node.state().live(), image, tag)?;
        self.found(tag.filter(|tag| !tag.removed))
    }

    /// Returns what a tag named before it was removed. `None` if it exists, or never did.
    pub fn removed_image_tag(
        &self,
        image: &ImageName,
        tag: &Tag,
    ) -> Result<Option<StoredTag>, ReadError> {
        let tag = image_queries::tag(&self.node.state().live(), image, tag)?;
        self.found(tag.filter(|tag| tag.removed))
    }

    pub fn image_manifest(
        &self,
        image: &ImageName,
        digest: &ContentDigest,
    ) -> Result<Option<StoredManifest>, ReadError> {
        let live = self.node.state().live();
        self.found(image_queries::manifest(&live, image, digest)?)
    }

    /// Cheaper than [`Cluster::image_manifest`], because it reads no event.
    pub fn has_image_manifest(
        &self,
        image: &ImageName,
        digest: &ContentDigest,
    ) -> Result<bool, ReadError> {
        let live = self.node.state().live();
        let row = self.found(image_queries::manifest_row(&live, image, digest)?)?;
        Ok(row.is_some())
    }

    /// Also returns a blob that clients may not name any more. See [`StoredBlob::is_offered`].
    pub fn image_blob(
        &self,
        image: &ImageName,
        digest: &ContentDigest,
    ) -> Result<Option<StoredBlob>, ReadError> {
        let live = self.node.state().live();
        self.found(image_queries::blob(&live, image, digest)?)
    }

    /// Returns the first images that have a blob, in order. The client may not be able to see them.
    pub fn images_with_blob(
        &self,
        digest: &ContentDigest,
        limit: usize,
    ) -> Result<Vec<ImageName>, ReadError> {
        self.must_have_caught_up()?;
        let live = self.node.state().live();
        Ok(image_queries::images_with_blob(&live, digest, limit)?)
    }

    /// Returns the next tags of an image, in order.
    pub fn image_tags(
        &self,
        image: &ImageName,
        after: Option<&Tag>,
        limit: usize,
    ) -> Result<Vec<(Tag, StoredTag)>, ReadError> {
        self.must_have_caught_up()?;
        let live = self.node.state().live();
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
        self.must_have_caught_up()?;
        let live = self.node.state().live();
        Ok(image_queries::newest_tags(&live, image, before, limit)?)
    }

    /// Returns the first tags that name a manifest, in order.
    pub fn image_tags_of(
        &self,
        image: &ImageName,
        manifest: &ContentDigest,
        limit: usize,
    ) -> Result<Vec<(Tag, StoredTag)>, ReadError> {
        self.must_have_caught_up()?;
        let live = self.node.state().live();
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
        self.must_have_caught_up()?;
        let live = self.node.state().live();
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
        self.must_have_caught_up()?;
        let live = self.node.state().live();
        let referrers = image_queries::referrers(&live, image, subject, after, limit);
        Ok(referrers?)
    }

    /// Returns the next images that have a manifest and that the client can see, in order.
    pub fn images(
        &self,
        after: Option<&ImageName>,
        limit: usize,
        visibility: &Visibility,
    ) -> Result<Vec<ImageName>, ReadError> {
        self.must_have_caught_up()?;
        let state = self.node.state();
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
        self.must_have_caught_up()?;
        let live = self.node.state().live();
        Ok(image_queries::unused_blobs(&live, now_ms, limit)?)
    }

    /// Returns the size of all blobs of images in the store. This looks at all blobs, so it blocks for a while.
    pub fn image_blob_bytes(&self) -> Result<u64, ReadError> {
        self.must_have_caught_up()?;
        Ok(image_queries::blob_bytes(&self.node.state().live())?)
    }

    /// Returns the objects of all images, in order. This looks at all blobs and manifests, so it blocks for a while.
    pub fn image_objects(&self) -> Result<Vec<ObjectId>, ReadError> {
        self.must_have_caught_up()?;
        Ok(image_queries::objects(&self.node.state().live())?)
    }
}
