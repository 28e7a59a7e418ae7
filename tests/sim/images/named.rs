//! What an image contains: as its client expects it, and as the history says.

use std::collections::{BTreeMap, BTreeSet};

use cratekeeper_domain::{Event, ImageEvent, RecordedEvent, StreamId};

/// Tags and manifests of an image, by digest.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Named {
    pub(super) tags: BTreeMap<String, String>,
    pub(super) manifests: BTreeSet<String>,
}

impl Named {
    pub(super) fn push(&mut self, digest: String, tag: Option<&str>) {
        if let Some(tag) = tag {
            self.tags.insert(tag.to_owned(), digest.clone());
        }
        self.manifests.insert(digest);
    }

    pub(super) fn remove(&mut self, digest: &str) {
        self.manifests.remove(digest);
        self.tags.retain(|_, named| named != digest);
    }

    /// Returns all images, by name.
    pub(super) fn in_history(events: &[RecordedEvent]) -> BTreeMap<String, Named> {
        let mut images: BTreeMap<String, Named> = BTreeMap::new();
        for recorded in events {
            let (StreamId::Image(name), Event::Image(event)) = (&recorded.stream, &recorded.event)
            else {
                continue;
            };
            let image = images.entry(name.to_string()).or_default();
            match event {
                ImageEvent::ManifestPushed { manifest } => {
                    image.push(manifest.digest.to_string(), None);
                }
                ImageEvent::TagSet { tag, digest } => {
                    image.tags.insert(tag.to_string(), digest.to_string());
                }
                ImageEvent::TagRemoved { tag, .. } => {
                    image.tags.remove(tag.as_str());
                }
                ImageEvent::ManifestRemoved { digest }
                | ImageEvent::ManifestRetired { digest, .. } => image.remove(&digest.to_string()),
                ImageEvent::ManifestRestored { digest, tags } => {
                    image.push(digest.to_string(), None);
                    let named = tags.iter().map(|tag| (tag.to_string(), digest.to_string()));
                    image.tags.extend(named);
                }
                ImageEvent::BlobAdded { .. }
                | ImageEvent::BlobsRemoved { .. }
                | ImageEvent::ManifestExpired { .. }
                | ImageEvent::ManifestBlocked { .. }
                | ImageEvent::ManifestUnblocked { .. } => {}
            }
        }
        images
    }
}
