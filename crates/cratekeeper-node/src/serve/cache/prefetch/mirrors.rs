//! Follows what no event reports about mirrored crates: tarballs that are stored late, and repeated downloads.

use std::time::Duration;

use anyhow::ensure;
use cratekeeper_base::spawn_blocking;
use cratekeeper_domain::{UpstreamName, day_of, start_of_day};
use cratekeeper_services::app::App;
use cratekeeper_store::{DiskCache, WantedCrate};
use tokio::time::sleep;

use super::{RETRY_INTERVAL, log_failure};

/// How often the tasks check whether the mirrors have grown, and whether the share of crates is full.
const POLL_INTERVAL: Duration = Duration::from_secs(5);
/// In a full share, a mirrored version that was downloaded within this many days counts as used on the first of them.
const RECENT_DAYS: u32 = 7;
const RANKING_INTERVAL: Duration = Duration::from_secs(6 * 60 * 60);

/// A mirror that was full can store a tarball long after its events. Only its size shows that.
pub(super) async fn watch_mirrors(app: &App, cache: &DiskCache) {
    let mut known_bytes = mirrored_bytes(app);
    loop {
        sleep(POLL_INTERVAL).await;
        let (bytes, unstored) = (mirrored_bytes(app), cache.crate_counts().unstored);
        if bytes != known_bytes && unstored > 0 {
            known_bytes = bytes;
            cache.retry_unstored_crates();
            // That makes one request a second on average.
            sleep(Duration::from_secs(unstored as u64)).await;
        }
    }
}

fn mirrored_bytes(app: &App) -> u64 {
    app.mirrors.all().map(|mirror| mirror.space().stored_bytes).fold(0, u64::saturating_add)
}

/// The state has only the first use of a mirrored version, so a full share would lack old versions that every build needs.
/// The later uses are in the bucket, for which new events must not wait.
pub(super) async fn keep_ranking(app: &App, cache: &DiskCache) {
    let upstreams: Vec<UpstreamName> = app.mirrors.all().map(|it| it.name.clone()).collect();
    loop {
        while !cache.is_full_of_crates() {
            sleep(POLL_INTERVAL).await;
        }

        let mut pause = RANKING_INTERVAL;
        for upstream in &upstreams {
            match recently_used(app, upstream.clone()).await {
                Ok(crates) => cache.want_crates(&crates).await,
                Err(error) => {
                    log_failure(&error);
                    pause = RETRY_INTERVAL;
                }
            }
        }
        sleep(pause).await;
    }
}

async fn recently_used(app: &App, upstream: UpstreamName) -> anyhow::Result<Vec<WantedCrate>> {
    let downloaded = app.downloaded_by.downloaded(&upstream, RECENT_DAYS).await;
    ensure!(!downloaded.has_failed(), "cannot read the download records in blob storage");

    let used_ms = start_of_day(day_of(app.cluster.time_ms()).saturating_sub(RECENT_DAYS));
    let cluster = app.cluster.clone();
    let reading = spawn_blocking(move || {
        let mut crates = Vec::new();
        cluster.visit_licensed_versions(&upstream, &mut |krate, known| {
            if downloaded.contains(krate, &known.line.version.to_string()) {
                crates.push(WantedCrate {
                    checksum: known.line.checksum,
                    used_ms,
                    is_mirrored: true,
                });
            }
        })?;
        anyhow::Ok(crates)
    });
    reading.await?
}
