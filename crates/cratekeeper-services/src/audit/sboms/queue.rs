//! Images that have no list from a worker: new ones first, then those in use, then the rest. The queue is computed, so any node has it.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::limits::DAY_MS;
use cratekeeper_domain::{
    ArtifactKind, ContentDigest, ImageManifest, ImageName, ReleaseSboms, Visibility,
};
use cratekeeper_downloads::LastUses;
use cratekeeper_formats::image::contents::Manifest;
use cratekeeper_store::Store;
use futures::future::BoxFuture;
use parking_lot::Mutex;

use crate::releases::in_use::releases_in_use;
use crate::releases::platforms::read_manifest;

/// An image is new for this long after its push.
const NEW_MS: u64 = DAY_MS;
/// Minimum pause after a failure.
const RETRY_MS_MIN: u64 = 10 * 60 * 1000;
/// Maximum number of manifests that one request reads from the store.
const READS_MAX: usize = 100;
/// Maximum number of remembered attachments.
const ATTACHMENTS_MAX: usize = 250_000;

#[derive(Default)]
pub struct SbomQueue {
    /// Signatures and attestations that have the type of a container image. Only their text shows what they are.
    attachments: Mutex<BTreeSet<ContentDigest>>,
}

/// A manifest without a list.
pub struct Candidate {
    pub image: ImageName,
    pub manifest: ImageManifest,
    urgency: Urgency,
    pushed_at_ms: u64,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Urgency {
    New,
    InUse,
    Unused,
    Failed,
}

impl SbomQueue {
    /// Returns the first manifests that a worker should list, of the images that it can see and `may_list`. Reads all images, so it blocks for a while.
    pub fn candidates(
        &self,
        cluster: &Cluster,
        visibility: &Visibility,
        may_list: impl Fn(&ImageName) -> bool,
        uses: &LastUses,
    ) -> Result<Vec<Candidate>, ReadError> {
        let mut first = Vec::new();
        let images = cluster.read().images(None, usize::MAX, visibility)?;
        for image in images.into_iter().filter(may_list) {
            first.extend(self.of_image(cluster, &image, uses)?);
            first.sort_by_key(|it| (it.urgency, Reverse(it.pushed_at_ms)));
            first.truncate(READS_MAX);
        }
        Ok(first)
    }

    fn of_image(
        &self,
        cluster: &Cluster,
        image: &ImageName,
        uses: &LastUses,
    ) -> Result<Vec<Candidate>, ReadError> {
        let (lists, now_ms) = (cluster.read().package_sboms(&image.id())?, cluster.time_ms());
        let mut found = Vec::new();
        for stored in cluster.read().image_manifests(image, None, usize::MAX)? {
            let (manifest, pushed_at_ms) = (stored.manifest, stored.pushed_at_ms);
            let is_platform = !manifest.media_type.is_index()
                && manifest.kind() == ArtifactKind::Container
                && !self.attachments.lock().contains(&manifest.digest);
            let known = lists.get(&manifest.digest.to_string());
            let due = urgency(known, pushed_at_ms, now_ms).filter(|_| is_platform);
            found.extend(due.map(|urgency| Candidate {
                image: image.clone(),
                manifest,
                urgency,
                pushed_at_ms,
            }));
        }

        if found.iter().any(|it| it.urgency == Urgency::Unused) {
            let mut used = BTreeSet::new();
            for release in releases_in_use(cluster, &image.id(), uses)?.in_use {
                used.extend(ContentDigest::parse(&release.name));
                used.extend(release.index.into_iter().flat_map(|index| index.parts));
            }
            for candidate in found.iter_mut().filter(|it| it.urgency == Urgency::Unused) {
                if used.contains(&candidate.manifest.digest) {
                    candidate.urgency = Urgency::InUse;
                }
            }
        }
        Ok(found)
    }

    /// Returns the first candidate that is not an attachment. The others are no candidates from now on.
    pub fn first_image<'a>(
        &'a self,
        store: &'a Store,
        candidates: Vec<Candidate>,
    ) -> BoxFuture<'a, Option<Candidate>> {
        Box::pin(async move {
            for candidate in candidates {
                // The worker records why a manifest is unreadable.
                let text = read_manifest(store, &candidate.manifest).await.unwrap_or_default();
                let is_image = !Manifest::parse(&text).is_attachment();
                let mut attachments = self.attachments.lock();
                if is_image || attachments.len() >= ATTACHMENTS_MAX {
                    return Some(candidate);
                }
                attachments.insert(candidate.manifest.digest);
            }
            None
        })
    }
}

/// Returns `None` if a manifest is not due. After a failure, the pause doubles with each attempt, up to a day.
fn urgency(lists: Option<&ReleaseSboms>, pushed_at_ms: u64, now_ms: u64) -> Option<Urgency> {
    if lists.is_some_and(|it| it.worker.is_some()) {
        return None;
    }
    match lists.and_then(|it| it.failure.as_ref()) {
        Some(failure) => {
            let age_ms = failure.failed_at_ms.saturating_sub(pushed_at_ms);
            let due_ms = failure.failed_at_ms + age_ms.clamp(RETRY_MS_MIN, DAY_MS);
            (due_ms <= now_ms).then_some(Urgency::Failed)
        }
        None if now_ms < pushed_at_ms + NEW_MS => Some(Urgency::New),
        None => Some(Urgency::Unused),
    }
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::SbomFailure;

    use super::*;

    #[test]
    fn failed_images_come_last_and_wait_longer_each_time() {
        let failed = |failed_at_ms| ReleaseSboms {
            failure: Some(SbomFailure { reason: String::new(), failed_at_ms }),
            ..ReleaseSboms::default()
        };
        let hours = DAY_MS / 6;
        for (failed_at_ms, pause_ms) in [(9, RETRY_MS_MIN), (hours, hours), (9 * DAY_MS, DAY_MS)] {
            let at = |now_ms| urgency(Some(&failed(failed_at_ms)), 0, now_ms);
            assert!(at(failed_at_ms + pause_ms - 1).is_none());
            assert!(at(failed_at_ms + pause_ms) == Some(Urgency::Failed));
        }
        assert!(urgency(None, 0, NEW_MS - 1) == Some(Urgency::New));
        assert!(urgency(None, 0, NEW_MS) == Some(Urgency::Unused));
    }
}
