//! Reads when images were built. A migration pushes them in any order, so the times of their tags do not show which are the newest.

use anyhow::Context;
use cratekeeper_base::{SizedCache, memory};
use cratekeeper_domain::{ContentDigest, ImageName, PackageId, parse_rfc3339};
use cratekeeper_formats::image::contents::Manifest;
use cratekeeper_formats::retention::{ManifestGraph, ReleaseFacts};
use cratekeeper_store::StoreError;
use futures::TryStreamExt;

use super::basis::Basis;
use crate::app::App;
use crate::releases::platforms::{platforms, read_manifest};

const CONFIGURATION_BYTES_MAX: u64 = 1 << 20;
/// The year 2001. Reproducible builds state a fixed time before that.
const REAL_TIME_MS_MIN: u64 = 1_000_000_000_000;

pub(super) struct BuildTimes(SizedCache<ContentDigest, Option<u64>>);

impl Default for BuildTimes {
    fn default() -> BuildTimes {
        BuildTimes(SizedCache::new(memory::BUILD_TIMES))
    }
}

/// Sets `built_at_ms` where it can change what `keep` holds. Usually, that needs the configuration of one image.
///
/// Fails if the blob storage is unavailable. A plan can then name too many images, so it may be shown, but not carried out.
pub(super) async fn add(
    app: &App,
    id: &PackageId,
    basis: &Basis,
    releases: &mut [ReleaseFacts],
) -> anyhow::Result<()> {
    let Some(image) = id.image() else { return Ok(()) };
    let mut times = Vec::new();
    for rule in &basis.rules().rules {
        if !rule.covers(id) {
            continue;
        }
        let contenders = ManifestGraph::new(releases).contenders(rule);
        let Some((held, others @ [next, ..])) = contenders.split_at_checked(rule.keep as usize)
        else {
            continue;
        };
        let Some(&(_, last)) = held.last() else { continue };
        let mut sample = built_at_ms(app, &image, &releases[last]).await?;
        if sample.is_none() {
            sample = built_at_ms(app, &image, &releases[next.1]).await?;
        }
        let Some(last_ms) = sample else { continue };

        // What was tagged before the last of the held images was built is older than it.
        let doubtful = others.partition_point(|(tagged_ms, _)| last_ms < *tagged_ms);
        if doubtful > 0 {
            for &(_, at) in &contenders[..held.len() + doubtful] {
                times.push((at, built_at_ms(app, &image, &releases[at]).await?));
            }
        }
    }

    for (at, time_ms) in times {
        releases[at].built_at_ms = time_ms;
    }
    Ok(())
}

async fn built_at_ms(
    app: &App,
    image: &ImageName,
    release: &ReleaseFacts,
) -> anyhow::Result<Option<u64>> {
    let digest = ContentDigest::parse(&release.name)?;
    let cache = &app.storage.retention.build_times.0;
    let stated_ms = match cache.get(&digest) {
        Some(known) => known,
        None => match Box::pin(read(app, image, digest)).await {
            Err(error)
                if matches!(
                    error.downcast_ref(),
                    Some(StoreError::Unavailable(_) | StoreError::NotShared(_))
                ) =>
            {
                return Err(error).context(format!("cannot read {digest} of the image `{image}`"));
            }
            // One lost or odd image must not stop retention.
            Err(_) => return Ok(None),
            Ok(found) => found,
        },
    };
    cache.put(digest, stated_ms);

    // A wrong clock must not make an image the newest forever.
    Ok(stated_ms.filter(|it| REAL_TIME_MS_MIN < *it).map(|it| it.min(release.published_at_ms)))
}

/// An index has the time of its first platform.
async fn read(app: &App, image: &ImageName, top: ContentDigest) -> anyhow::Result<Option<u64>> {
    let all = platforms::<anyhow::Error>(&app.cluster, &app.store, image, top).await?;
    let first = all.iter().find(|it| it.is_present).context("it has no platform")?;
    let stored =
        app.cluster.read().image_manifest(image, &ContentDigest::parse(&first.release)?)?;
    let text = read_manifest(&app.store, &stored.context("it is removed")?.manifest).await?;
    let manifest = Manifest::parse(&text);

    let mut configuration = Vec::new();
    if let Some(digest) = manifest.configuration_digest()
        && let Some(blob) = app.cluster.read().image_blob(image, &digest)?
        && blob.bytes <= CONFIGURATION_BYTES_MAX
    {
        let pieces = app.store.read_object(&blob.object, 0..blob.bytes, digest.checksum()).await?;
        configuration = pieces.map_ok(Vec::from).try_concat().await?;
    }
    Ok(manifest.created(&configuration).as_deref().and_then(parse_rfc3339))
}
