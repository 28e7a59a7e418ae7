//! Images over time. As for crates, the rules are written a second time here. Nothing is counted in advance: what names a blob is looked up again
//! for each event.

use std::collections::{BTreeMap, BTreeSet};

use cratekeeper_domain::limits::DAY_MS;
use cratekeeper_domain::{
    Actor, ContentDigest, Event, ImageEvent, ImageManifest, ImageName, ObjectId, PackageEvent,
    RecordedEvent, RequestId, StreamId, Tag,
};

use super::ownership::{OwnershipLog, Package};
use super::retirements::RetirementLog;

#[derive(Debug, Default)]
pub(super) struct Images {
    images: BTreeMap<ImageName, ImageLog>,
    objects: BTreeMap<ObjectId, ObjectLog>,
}

#[derive(Debug, Default)]
struct ImageLog {
    ownership: OwnershipLog,
    blobs: BTreeMap<ContentDigest, BlobLog>,
    manifests: BTreeMap<ContentDigest, ImageManifest>,
    tags: BTreeMap<Tag, ContentDigest>,
    /// They still hold their objects and blobs.
    retired: BTreeMap<ContentDigest, ImageManifest>,
    retirements: RetirementLog,
    /// The blocked manifests, each with its platforms.
    blocks: BTreeMap<ContentDigest, BTreeSet<ContentDigest>>,
    /// The request that set the first tag.
    tagged_by: Option<RequestId>,
}

#[derive(Debug)]
struct BlobLog {
    object: ObjectId,
    /// When it was added, or when the last manifest that named it was removed.
    since_ms: u64,
}

/// A file in the tarball store. It never gets other content, and is deleted some time after no image has it.
#[derive(Debug)]
struct ObjectLog {
    digest: ContentDigest,
    bytes: u64,
    images: u64,
    lost_ms: u64,
}

impl Images {
    /// Returns what is known about an image before this event.
    pub(super) fn package(&mut self, name: &ImageName, recorded: &RecordedEvent) -> Package<'_> {
        let image = self.images.entry(name.clone()).or_default();
        let tagged_by = image.tagged_by.as_ref();
        Package {
            id: name.id().to_string(),
            is_new: tagged_by.is_none_or(|request| *request == recorded.request),
            ownership: &image.ownership,
        }
    }

    /// Applies the next event of one of the two streams of an image. The error explains why the event cannot follow those before it.
    pub(super) fn fold(
        &mut self,
        name: &ImageName,
        recorded: &RecordedEvent,
    ) -> Result<(), String> {
        let image = self.images.entry(name.clone()).or_default();
        let is_about_owners = matches!(recorded.stream, StreamId::Package(_));
        match &recorded.event {
            Event::Package(PackageEvent::PackageCreated) if is_about_owners => {
                if image.ownership.is_created() {
                    return Err("the image exists already".to_owned());
                }
                image.ownership.create(recorded);
                Ok(())
            }
            _ if !image.ownership.is_created() => Err("the image does not exist yet".to_owned()),
            Event::Ownership(event) if is_about_owners => {
                image.ownership.fold(recorded.sequence, event)
            }
            Event::Package(event) if is_about_owners => image.retirements.fold(event, recorded),
            Event::Image(event) if !is_about_owners => {
                image.fold(event, recorded, &mut self.objects)
            }
            other => Err(format!("{other:?} does not belong into {}", recorded.stream)),
        }
    }
}

impl ImageLog {
    fn fold(
        &mut self,
        event: &ImageEvent,
        recorded: &RecordedEvent,
        objects: &mut BTreeMap<ObjectId, ObjectLog>,
    ) -> Result<(), String> {
        let now_ms = recorded.time_ms;
        match event {
            ImageEvent::BlobAdded { digest, bytes, object } => {
                if self.names(digest, false) {
                    return Err("it changes nothing: the image uses the blob already".to_owned());
                }
                gain(objects, *object, (*digest, *bytes), now_ms)?;
                let blob = BlobLog { object: *object, since_ms: now_ms };
                if let Some(former) = self.blobs.insert(*digest, blob) {
                    lose(objects, former.object, now_ms);
                }
                Ok(())
            }
            ImageEvent::ManifestPushed { manifest } => self.push(manifest, now_ms, objects),
            ImageEvent::TagSet { tag, digest } => {
                if !self.manifests.contains_key(digest) {
                    return Err(format!("the image has no manifest {digest}"));
                }
                self.must_not_be_blocked(digest)?;
                self.tagged_by.get_or_insert(recorded.request);
                match self.tags.insert(tag.clone(), *digest) {
                    Some(before) if before == *digest => Err("it changes nothing".to_owned()),
                    _ => Ok(()),
                }
            }
            ImageEvent::TagRemoved { tag, digest } => match self.tags.remove(tag) {
                Some(named) if named == *digest => Ok(()),
                None if self.retired.contains_key(digest) => Ok(()),
                _ => Err(format!("the tag `{tag}` did not name {digest}")),
            },
            ImageEvent::ManifestRemoved { digest } if self.retired.contains_key(digest) => {
                self.retirements.end(&digest.to_string())?;
                self.release(digest, now_ms, objects)
            }
            ImageEvent::ManifestRemoved { digest } => self.remove_manifest(digest, now_ms, objects),
            ImageEvent::ManifestRetired { digest, tags, restorable_until_ms, .. } => {
                self.retirements.retire(&digest.to_string(), *restorable_until_ms, recorded)?;
                self.retire(digest, tags)
            }
            ImageEvent::ManifestRestored { digest, tags } => self.restore(digest, tags),
            ImageEvent::ManifestExpired { digest } => {
                self.retirements.expire(&digest.to_string(), recorded)?;
                self.release(digest, now_ms, objects)
            }
            ImageEvent::ManifestBlocked { digest, .. } => self.block(digest),
            ImageEvent::ManifestUnblocked { digest } => match self.blocks.remove(digest) {
                Some(_) => Ok(()),
                None => Err("it changes nothing: the manifest is not blocked".to_owned()),
            },
            ImageEvent::BlobsRemoved { digests } => {
                let is_cleaning = recorded.actor == Actor::default();
                let mut digests = digests.iter();
                digests.try_for_each(|it| self.remove_blob(it, is_cleaning, now_ms, objects))
            }
        }
    }

    fn retire(&mut self, digest: &ContentDigest, tags: &[Tag]) -> Result<(), String> {
        for tag in tags {
            if self.tags.remove(tag) != Some(*digest) {
                return Err(format!("the tag `{tag}` did not name {digest}"));
            }
        }
        if self.tags.values().any(|named| named == digest) {
            return Err("a tag still names the manifest".to_owned());
        }
        let Some(manifest) = self.manifests.remove(digest) else {
            return Err(format!("the image has no manifest {digest}"));
        };
        self.retired.insert(*digest, manifest);
        Ok(())
    }

    fn restore(&mut self, digest: &ContentDigest, tags: &[Tag]) -> Result<(), String> {
        self.retirements.restore(&digest.to_string());
        self.manifests.extend(self.retired.remove_entry(digest));
        if !self.manifests.contains_key(digest) {
            return Err(format!("the image has no manifest {digest}"));
        }
        for tag in tags {
            if self.tags.insert(tag.clone(), *digest).is_some_and(|it| it != *digest) {
                return Err(format!("the restore replaces the tag `{tag}`"));
            }
        }
        Ok(())
    }

    fn block(&mut self, digest: &ContentDigest) -> Result<(), String> {
        let manifest = self.manifests.get(digest).or(self.retired.get(digest));
        let manifest = manifest.ok_or_else(|| format!("the image has no manifest {digest}"))?;
        match self.blocks.insert(*digest, manifest.manifests().clone()) {
            Some(_) => Err("it changes nothing: the manifest is blocked already".to_owned()),
            None => Ok(()),
        }
    }

    fn must_not_be_blocked(&self, digest: &ContentDigest) -> Result<(), String> {
        let mut blocks = self.blocks.iter();
        if blocks.any(|(blocked, platforms)| blocked == digest || platforms.contains(digest)) {
            return Err(format!("the manifest {digest} is blocked"));
        }
        Ok(())
    }

    fn push(
        &mut self,
        manifest: &ImageManifest,
        now_ms: u64,
        objects: &mut BTreeMap<ObjectId, ObjectLog>,
    ) -> Result<(), String> {
        let (mut manifests, mut blobs) = (manifest.manifests().iter(), manifest.blobs().iter());
        let lacking = manifests.find(|part| !self.manifests.contains_key(*part));
        let lacking = lacking.or_else(|| blobs.find(|part| !self.blobs.contains_key(*part)));
        if let Some(part) = lacking {
            return Err(format!("the manifest names {part}, which the image lacks"));
        }
        let mut named = manifest.manifests().iter().chain([&manifest.digest]);
        named.try_for_each(|digest| self.must_not_be_blocked(digest))?;
        let content = (manifest.digest, manifest.bytes);
        gain(objects, manifest.object, content, now_ms)?;
        let Some(before) = self.manifests.insert(manifest.digest, manifest.clone()) else {
            return Ok(());
        };
        lose(objects, before.object, now_ms);
        // Layers that are also available elsewhere can be added later.
        let is_longer = before.parts.len() < manifest.parts.len();
        if is_longer && before.parts.is_subset(&manifest.parts) {
            return Ok(());
        }
        Err("the image has the manifest already".to_owned())
    }

    fn remove_manifest(
        &mut self,
        digest: &ContentDigest,
        now_ms: u64,
        objects: &mut BTreeMap<ObjectId, ObjectLog>,
    ) -> Result<(), String> {
        if self.names(digest, true) || self.tags.values().any(|named| named == digest) {
            return Err("an index or a tag still names the manifest".to_owned());
        }
        self.release(digest, now_ms, objects)
    }

    /// The manifest, which may be retired, no longer holds its object and its blobs.
    fn release(
        &mut self,
        digest: &ContentDigest,
        now_ms: u64,
        objects: &mut BTreeMap<ObjectId, ObjectLog>,
    ) -> Result<(), String> {
        let removed = self.manifests.remove(digest).or(self.retired.remove(digest));
        let removed = removed.ok_or_else(|| format!("the image has no manifest {digest}"))?;
        lose(objects, removed.object, now_ms);
        for part in removed.blobs() {
            if !self.names(part, false)
                && let Some(blob) = self.blobs.get_mut(part)
            {
                blob.since_ms = now_ms;
            }
        }
        Ok(())
    }

    fn remove_blob(
        &mut self,
        digest: &ContentDigest,
        is_cleaning: bool,
        now_ms: u64,
        objects: &mut BTreeMap<ObjectId, ObjectLog>,
    ) -> Result<(), String> {
        if self.names(digest, false) {
            return Err(format!("a manifest still names the blob {digest}"));
        }
        let removed = self.blobs.remove(digest);
        let removed = removed.ok_or_else(|| format!("the image has no blob {digest}"))?;
        lose(objects, removed.object, now_ms);
        if is_cleaning && now_ms < removed.since_ms + DAY_MS {
            return Err(format!("the blob {digest} was in use less than a day ago"));
        }
        Ok(())
    }

    /// Returns whether an index names this manifest, or another manifest this blob.
    fn names(&self, digest: &ContentDigest, in_indexes: bool) -> bool {
        let retired = self.retired.values().filter(|_| !in_indexes);
        let mut manifests = self.manifests.values().chain(retired);
        manifests.any(|it| {
            if in_indexes { it.manifests().contains(digest) } else { it.blobs().contains(digest) }
        })
    }
}

/// An image has this object from now on. It must still be in the store.
fn gain(
    objects: &mut BTreeMap<ObjectId, ObjectLog>,
    object: ObjectId,
    (digest, bytes): (ContentDigest, u64),
    now_ms: u64,
) -> Result<(), String> {
    let known = objects.entry(object).or_insert(ObjectLog {
        digest,
        bytes,
        images: 0,
        lost_ms: object.created_ms(),
    });
    if (known.digest, known.bytes) != (digest, bytes) {
        return Err(format!("the object {object} has other content"));
    }
    known.images += 1;
    if known.images == 1 && known.lost_ms + DAY_MS < now_ms {
        return Err(format!("the object {object} may be deleted already"));
    }
    Ok(())
}

fn lose(objects: &mut BTreeMap<ObjectId, ObjectLog>, object: ObjectId, now_ms: u64) {
    if let Some(known) = objects.get_mut(&object) {
        known.images = known.images.saturating_sub(1);
        known.lost_ms = now_ms;
    }
}
