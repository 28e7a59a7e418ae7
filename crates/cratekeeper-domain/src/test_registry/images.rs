//! The images of the test registry. Nothing is counted in advance: each decision gets what the events so far say.

use std::collections::{BTreeMap, BTreeSet};

use crate::{
    ContentDigest, Event, ImageEvent, ImageManifest, ImageName, ImageNeeds, ImageView,
    ManifestBlock, Mark, RecordedEvent, RetiredManifest, Retirement, StoredBlob, StoredManifest,
    StoredTag, StreamId, Tag, TaggedManifest,
};

#[derive(Default)]
pub(super) struct Images(BTreeMap<ImageName, Image>);

#[derive(Default)]
struct Image {
    /// `manifests` is always 0 here.
    blobs: BTreeMap<ContentDigest, StoredBlob>,
    manifests: BTreeMap<ContentDigest, ImageManifest>,
    tags: BTreeMap<Tag, StoredTag>,
    /// Each with the platforms of its manifest.
    blocks: Vec<(ManifestBlock, BTreeSet<ContentDigest>)>,
    retired: BTreeMap<ContentDigest, RetiredManifest>,
    position: u64,
}

impl Images {
    /// Fails if the image does not have what an event removes.
    pub(super) fn fold(&mut self, recorded: &RecordedEvent) {
        let (StreamId::Image(name), Event::Image(event)) = (&recorded.stream, &recorded.event)
        else {
            return;
        };
        let image = self.0.entry(name.clone()).or_default();
        image.position = recorded.position;
        match event {
            ImageEvent::BlobAdded { digest, bytes, object } => {
                let blob = StoredBlob {
                    object: *object,
                    bytes: *bytes,
                    manifests: 0,
                    unused_since_ms: recorded.time_ms,
                };
                image.blobs.insert(*digest, blob);
            }
            ImageEvent::ManifestPushed { manifest } => {
                let retired = image.retired.remove(&manifest.digest);
                assert!(retired.is_none_or(|it| it.is_expired));
                let before = image.manifests.insert(manifest.digest, (**manifest).clone());
                assert!(before.is_none_or(|before| before.parts != manifest.parts));
            }
            ImageEvent::TagSet { tag, digest } => {
                let stored = StoredTag {
                    digest: *digest,
                    set_at_ms: recorded.time_ms,
                    set_by: recorded.actor.login.clone(),
                    set_in: recorded.actor.session.clone(),
                    removed: false,
                };
                image.tags.insert(tag.clone(), stored);
            }
            ImageEvent::TagRemoved { tag, digest } => image.remove_tag(tag, digest),
            ImageEvent::ManifestRemoved { digest } => {
                image.release_blobs(digest, recorded.time_ms);
                let retired = image.retired.remove(digest);
                assert!(image.manifests.remove(digest).is_some() || retired.is_some());
            }
            ImageEvent::ManifestRetired { .. }
            | ImageEvent::ManifestRestored { .. }
            | ImageEvent::ManifestExpired { .. } => image.fold_retention(event, recorded.time_ms),
            ImageEvent::BlobsRemoved { digests } => {
                for digest in digests {
                    image.blobs.remove(digest).unwrap();
                }
            }
            ImageEvent::ManifestBlocked { digest, reason } => {
                let block = ManifestBlock {
                    digest: *digest,
                    reason: reason.clone(),
                    blocked_at_ms: recorded.time_ms,
                    blocked_by: recorded.actor.login.clone(),
                    sequence: recorded.sequence,
                    request: recorded.request,
                };
                let platforms = image.manifest(digest).manifests().clone();
                image.blocks.push((block, platforms));
            }
            ImageEvent::ManifestUnblocked { digest } => {
                image.blocks.retain(|(block, _)| block.digest != *digest);
            }
        }
    }

    /// Returns exactly what the command needs.
    pub(super) fn view(&self, name: &ImageName, needs: &ImageNeeds<'_>) -> ImageView {
        let mounted = needs.mounted.and_then(|(from, digest)| {
            let image = self.0.get(from)?;
            image.blob(digest)
        });
        let Some(image) = self.0.get(name) else {
            return ImageView { mounted, ..ImageView::default() };
        };
        let blobs = needs.blobs.iter();
        let manifests = needs.manifests.iter();
        let manifests = manifests.filter(|digest| image.manifests.contains_key(**digest));
        let is_needed = |tag: &Tag, stored: &StoredTag| {
            needs.tags.contains(&tag) || needs.tags_of == Some(&stored.digest)
        };
        let tags = image.tags.iter();
        let kind = |tag: &Tag| {
            let known = image.tags.get(tag).filter(|known| !known.removed)?;
            Some((tag.clone(), image.manifests.get(&known.digest)?.kind()))
        };
        let is_push = needs.pushed.is_some();
        let replaced = needs.tags.iter().filter(|_| is_push);
        let mut view = ImageView {
            position: image.position,
            replaced: replaced.filter_map(|tag| kind(tag)).collect(),
            blobs: blobs.filter_map(|digest| Some((**digest, image.blob(digest)?))).collect(),
            manifests: manifests.map(|digest| (**digest, image.naming(digest, true))).collect(),
            tags: tags
                .filter(|(tag, stored)| is_needed(tag, stored))
                .map(|(tag, stored)| (tag.clone(), stored.clone()))
                .collect(),
            pushed: needs.pushed.and_then(|digest| image.manifests.get(digest).cloned()),
            has_tags: !image.tags.is_empty(),
            blocks: needs
                .blocks
                .iter()
                .filter_map(|digest| Some((**digest, image.block(digest)?)))
                .collect(),
            blocked_copy: needs.pushed.and_then(|digest| {
                let mut images = self.0.iter();
                images.find_map(|(name, image)| Some((name.clone(), image.block(digest)?)))
            }),
            mounted,
            ..ImageView::default()
        };
        image.add_releases(needs, &mut view);
        view
    }
}

impl Image {
    fn remove_tag(&mut self, tag: &Tag, digest: &ContentDigest) {
        self.tags.get_mut(tag).unwrap().removed = true;
        if let Some(retired) = self.retired.get_mut(digest) {
            retired.tags.retain(|it| it != tag);
        }
    }

    fn release_blobs(&mut self, digest: &ContentDigest, time_ms: u64) {
        for part in self.manifest(digest).blobs().clone() {
            if let Some(blob) = self.blobs.get_mut(&part) {
                blob.unused_since_ms = time_ms;
            }
        }
    }

    fn fold_retention(&mut self, event: &ImageEvent, time_ms: u64) {
        let (tags, removed) = match event {
            ImageEvent::ManifestRetired { digest, tags, rule, restorable_until_ms } => {
                let retired = RetiredManifest {
                    stored: self.stored(digest),
                    tags: tags.clone(),
                    retirement: Retirement {
                        rule: rule.clone(),
                        retired_at_ms: time_ms,
                        restorable_until_ms: *restorable_until_ms,
                        mark: Mark::Usable,
                        message: String::new(),
                    },
                    missing: BTreeSet::new(),
                    is_expired: false,
                };
                self.retired.insert(*digest, retired);
                self.manifests.remove(digest).unwrap();
                (tags, true)
            }
            ImageEvent::ManifestRestored { digest, tags } => {
                let hidden = self.retired.remove(digest);
                self.manifests.extend(hidden.map(|it| (*digest, it.stored.manifest)));
                (tags, false)
            }
            ImageEvent::ManifestExpired { digest } => {
                self.release_blobs(digest, time_ms);
                self.retired.get_mut(digest).unwrap().is_expired = true;
                return;
            }
            _ => return,
        };
        for tag in tags {
            self.tags.get_mut(tag).unwrap().removed = removed;
        }
    }

    fn manifest(&self, digest: &ContentDigest) -> &ImageManifest {
        let known = self.manifests.get(digest);
        known.unwrap_or_else(|| &self.retired[digest].stored.manifest)
    }

    fn stored(&self, digest: &ContentDigest) -> StoredManifest {
        StoredManifest {
            manifest: self.manifests[digest].clone(),
            indexes: self.naming(digest, true),
            pushed_at_ms: 0,
            pushed_by: None,
            restored_at_ms: None,
        }
    }

    fn add_releases(&self, needs: &ImageNeeds<'_>, view: &mut ImageView) {
        for digest in needs.releases.iter().filter(|it| self.manifests.contains_key(*it)) {
            let mut tags = Vec::from_iter(self.tags.clone());
            tags.retain(|(_, it)| it.digest == *digest && !it.removed);
            let stored = self.stored(digest);
            view.releases.insert(*digest, TaggedManifest { stored, tags });
        }

        let tagged = needs.retired_with.and_then(|tag| self.tags.get(tag));
        let digests = needs.releases.iter().chain(needs.retired).chain(tagged.map(|it| &it.digest));
        for retired in digests.filter_map(|it| self.retired.get(it)) {
            let manifest = &retired.stored.manifest;
            let tags = retired.tags.iter();
            view.tags.extend(tags.map(|it| (it.clone(), self.tags[it].clone())));
            let parts = manifest.manifests().iter().filter(|it| self.manifests.contains_key(*it));
            view.manifests.extend(parts.map(|it| (*it, self.naming(it, true))));
            view.retired.insert(manifest.digest, retired.clone());
        }
    }

    fn block(&self, digest: &ContentDigest) -> Option<ManifestBlock> {
        let own = self.blocks.iter().find(|it| it.0.digest == *digest);
        let found = own.or_else(|| self.blocks.iter().find(|it| it.1.contains(digest)));
        found.map(|(block, _)| block.clone())
    }

    fn blob(&self, digest: &ContentDigest) -> Option<StoredBlob> {
        let blob = self.blobs.get(digest)?;
        Some(StoredBlob { manifests: self.naming(digest, false), ..*blob })
    }

    /// Returns how many indexes name this manifest, or how many manifests this blob.
    fn naming(&self, part: &ContentDigest, in_indexes: bool) -> u64 {
        let retired = self.retired.values().filter(|it| !in_indexes && !it.is_expired);
        let manifests = self.manifests.values().chain(retired.map(|it| &it.stored.manifest));
        let naming = manifests.filter(|manifest| {
            let named = if in_indexes { manifest.manifests() } else { manifest.blobs() };
            named.contains(part)
        });
        naming.count() as u64
    }
}
