//! Public images. The record of an image has its tags and what its manifests name. Manifests and blobs are files like those of all public
//! packages, and `files/layers.rs` fetches them.

mod checks;
mod cleaning;
mod lists;
mod manifests;
mod platforms;
mod rules;
mod waiting;

use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, Weak};

use bytes::Bytes;
use checks::Checks;
use cratekeeper_base::{SizedCache, memory};
use cratekeeper_domain::{ContentDigest, PublicId, Rejection, Tag};
use cratekeeper_formats::image::public::Image;
use cratekeeper_formats::public::{PublicDocument, PublicVersion, PublicVersions};
use futures::future::BoxFuture;
use parking_lot::Mutex;
use rules::Rules;

use super::PublicMirror;
use super::documents::{Document, Reload, Unreadable};
use super::uses::FileId;
use super::work::UNPACKING;
use crate::Osv;
use crate::failure::MirrorFailure;
use crate::shared_tasks::SharedTasks;

/// The folder in which some registries have the images that people name with one word.
const LIBRARY: &str = "library";

/// What the requests for the images of one upstream share on this node.
pub(super) struct Images {
    records: SizedCache<PublicId, KnownImage>,
    /// A full mirror stores no manifests, and upstreams limit how often they can be fetched.
    texts: SizedCache<FileId, Bytes>,
    /// As the upstream has last listed them.
    tags: SizedCache<PublicId, Arc<[String]>>,
    checks: Checks,
    /// Tags in a waiting period, each with the time of its planned check.
    awaited: Mutex<HashMap<(PublicId, Tag), u64>>,
    /// Layers that are being stored without a temporary file.
    pub(super) relayed: SharedTasks<FileId, ()>,
    /// Manifests whose remaining layers will be fetched.
    pub(super) completing: SharedTasks<FileId, ()>,
}

/// One revision of the record about an image. Cheap to clone.
#[derive(Clone)]
pub(super) struct KnownImage {
    pub(super) image: Arc<Image>,
    versions: Arc<PublicVersions>,
    /// The place of each digest in `versions`.
    places: Arc<BTreeMap<String, usize>>,
    /// The place of the version that decides the age of the image.
    oldest: usize,
    /// What it was read from.
    document: Weak<Document>,
}

impl KnownImage {
    fn is_from(&self, document: &Arc<Document>) -> bool {
        self.document.ptr_eq(&Arc::downgrade(document))
    }

    /// Returns the versions that matter to the verdict on one of them: itself and the oldest. Its files have no verdicts of their own.
    fn versions_for(&self, digest: &str) -> PublicVersions {
        let places = [Some(&self.oldest), self.places.get(digest)];
        let listed = places.into_iter().flatten().filter_map(|it| self.versions.versions.get(*it));
        let dated = listed.map(|it| PublicVersion {
            version: it.version.clone(),
            published_ms: it.published_ms,
            ..PublicVersion::default()
        });
        PublicVersions { versions: dated.collect(), ..PublicVersions::default() }
    }
}

impl Default for Images {
    fn default() -> Images {
        Images {
            records: SizedCache::new(memory::IMAGE_RECORDS),
            texts: SizedCache::new(memory::IMAGE_MANIFESTS),
            tags: SizedCache::new(memory::IMAGE_TAGS),
            checks: Checks::default(),
            awaited: Mutex::default(),
            relayed: SharedTasks::default(),
            completing: SharedTasks::default(),
        }
    }
}

impl PublicMirror {
    /// Returns the size of a blob that the rules allow. The upstream is asked only for what a manifest of the image names.
    pub fn allow_blob<'a>(
        &'a self,
        osv: &'a Osv,
        id: &'a PublicId,
        digest: &'a ContentDigest,
    ) -> BoxFuture<'a, Result<u64, MirrorFailure>> {
        Box::pin(async move {
            let name = digest.to_string();
            let found = self.image_with(id, |it| has_blob(it, &name));
            let unnamed = || MirrorFailure::unnamed_blob(&name, id);
            let known = found.await?.ok_or_else(unnamed)?;
            let newest = if Rules::read(self, osv, id, &known)?.allows_first_parent(&name) {
                known
            } else {
                self.allowing(osv, id, known, &name, 1).await?.0
            };
            let bytes = self.blob_bytes(id, &newest.image, &name)?;
            bytes.ok_or_else(unnamed)
        })
    }

    /// Returns `None` for a manifest. The verified size wins, so that a later manifest with a wrong one cannot break other versions.
    pub(super) fn blob_bytes(
        &self,
        id: &PublicId,
        image: &Image,
        digest: &str,
    ) -> Result<Option<u64>, MirrorFailure> {
        let verified = self.files.known(id, digest)?.map(|file| file.bytes);
        let of_blob = verified.filter(|_| has_blob(image, digest));
        Ok(of_blob.or_else(|| image.blob_bytes(digest)))
    }

    /// Returns the ID of `library/NAME` for a name with one part.
    pub fn in_library(&self, id: &PublicId) -> Option<PublicId> {
        let short = Some(id.name()).filter(|it| !it.contains('/'))?;
        self.id(&format!("{LIBRARY}/{short}"))
    }

    /// Returns the ID for a name that a person has typed. A short one stands for the image in `library/` if clients have pulled only that.
    pub(crate) fn image_id(&self, name: &str) -> Option<PublicId> {
        let cluster = &self.prober.cluster;
        let is_used = |id: &PublicId| cluster.read().public_sequence(id).is_ok_and(|it| it > 0);
        let typed = self.id(name)?;
        let long = self.in_library(&typed).filter(|it| is_used(it) && !is_used(&typed));
        Some(long.unwrap_or(typed))
    }

    /// Returns which of these names has been the right one for the short one before.
    pub async fn meant_by<'a>(
        &self,
        short: &'a PublicId,
        long: &'a PublicId,
    ) -> Result<Option<&'a PublicId>, MirrorFailure> {
        let is_meant = |known: Option<KnownImage>| known.is_some_and(|it| it.image.has_short_name);
        let kept = |id: &PublicId| self.images.records.get(id);
        if kept(short).is_none() && is_meant(kept(long)) {
            return Ok(Some(long));
        }
        if self.image(short).await?.is_some() {
            return Ok(Some(short));
        }
        let known = self.image_with(long, |it| it.has_short_name).await?;
        Ok(is_meant(known).then_some(long))
    }

    /// Remembers that the upstream has this image, but none with its short name.
    pub async fn note_short_name(&self, long: &PublicId) -> Result<(), MirrorFailure> {
        if self.image(long).await?.is_none() {
            return Ok(());
        }
        let noting = self.amend_image(long, |image| {
            image.has_short_name = true;
            Ok(())
        });
        noting.await
    }

    /// Returns the record from memory, or else from the store.
    pub(super) async fn image(&self, id: &PublicId) -> Result<Option<KnownImage>, MirrorFailure> {
        self.parsed(id, Reload::IfNeeded).await
    }

    /// Returns the record if it has what a client needs. Another node may just have added that.
    pub(super) async fn image_with(
        &self,
        id: &PublicId,
        has_it: impl Fn(&Image) -> bool,
    ) -> Result<Option<KnownImage>, MirrorFailure> {
        let Some(known) = self.image(id).await? else {
            return Ok(None);
        };
        if has_it(&known.image) {
            return Ok(Some(known));
        }
        Ok(self.reload(id).await?.filter(|it| has_it(&it.image)))
    }

    async fn reload(&self, id: &PublicId) -> Result<Option<KnownImage>, MirrorFailure> {
        self.parsed(id, Reload::Always).await
    }

    async fn parsed(
        &self,
        id: &PublicId,
        reload: Reload,
    ) -> Result<Option<KnownImage>, MirrorFailure> {
        let Some(document) = self.documents.stored(id, reload).await? else {
            return Ok(None);
        };
        let kept = self.images.records.get(id);
        if let Some(same) = kept.filter(|it| it.is_from(&document)) {
            return Ok(Some(same));
        }
        let (package, opened) = (id.clone(), Arc::clone(&document));
        let opening = UNPACKING.run(move || opened.open(&package, image_in));
        let failed = |why: String| MirrorFailure::here(&why, id.name(), &self.name);
        let result = opening.await.map_err(|it| failed(it.to_string()))?;
        let image = result.map_err(|it| failed(it.to_string()))?;
        Ok(Some(self.keep_image(id, &document, image)))
    }

    fn keep_image(&self, id: &PublicId, document: &Arc<Document>, image: Image) -> KnownImage {
        let listed = document.versions.versions.iter().zip(0..);
        let oldest = listed.clone().min_by_key(|(it, _)| it.published_ms);
        let known = KnownImage {
            image: Arc::new(image),
            places: Arc::new(listed.map(|(it, place)| (it.version.clone(), place)).collect()),
            oldest: oldest.map_or(0, |(_, place)| place),
            versions: Arc::clone(&document.versions),
            document: Arc::downgrade(document),
        };
        // The record also has the digests of platforms that no one has fetched.
        let bytes = 2 * known.versions.bytes();
        self.images.records.insert(id.clone(), known.clone(), bytes);
        known
    }

    /// Changes the record, or creates it. `change` runs again if another node was faster. Only then is the record parsed.
    async fn amend_image(
        &self,
        id: &PublicId,
        change: impl Fn(&mut Image) -> Result<(), Rejection> + Send + Sync + 'static,
    ) -> Result<(), MirrorFailure> {
        let (package, kept) = (id.clone(), self.images.records.get(id));
        let revising = self.documents.revise(id, move |newest| {
            let before = match (newest, &kept) {
                (Some(document), Some(same)) if same.is_from(document) => Arc::clone(&same.image),
                (Some(document), _) => Arc::new(document.open(&package, image_in)?),
                (None, _) => Arc::default(),
            };
            let mut after = Image::clone(&before);
            change(&mut after).map_err(Unreadable::of)?;
            Ok((after != *before).then_some(PublicDocument::Image(after)))
        });

        if let Some((document, PublicDocument::Image(image))) = revising.await? {
            self.keep_image(id, &document, image);
        }
        Ok(())
    }
}

fn has_blob(image: &Image, digest: &str) -> bool {
    let mut parents = image.parents(digest);
    parents.any(|(_, manifest)| manifest.blobs.contains_key(digest))
}

fn image_in(document: &PublicDocument<'_>) -> Image {
    match document {
        PublicDocument::Image(image) => image.clone(),
        _ => Image::default(),
    }
}
