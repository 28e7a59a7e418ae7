//! Once a day, the leader finds the files of public packages that no client has downloaded for `unused_days`, and lets their mirror clean them.

use std::sync::Arc;
use std::time::Duration;

use cratekeeper_base::spawn_blocking;
use cratekeeper_cluster::{Cluster, LeaderTask, LeaderTurn};
use cratekeeper_domain::limits::DAY_MS;
use cratekeeper_domain::{Format, PublicFile, PublicId};
use cratekeeper_mirror::public::PublicMirror;
use cratekeeper_services::app::App;
use futures::future::BoxFuture;
use tokio::time::{Instant, timeout};

use super::leader::{owned_history, time_ms};

const RETRY_INTERVAL: Duration = Duration::from_secs(10 * 60);
/// After this time, too many of the files may have been downloaded again. The next cleaning does the rest.
const CLEANING_TIME_MAX: Duration = Duration::from_secs(60 * 60);
/// Number of recorded files that are read at a time.
const FILES_PER_PAGE: usize = 1_000;

pub(in crate::serve) struct PublicCleaning(pub(in crate::serve) Arc<App>);

impl LeaderTask for PublicCleaning {
    fn time_ms(&self, cluster: &Cluster) -> Option<u64> {
        cluster.cleanup_time_ms()
    }

    fn run(&mut self, turn: LeaderTurn) -> BoxFuture<'_, Duration> {
        Box::pin(async move {
            let app = &self.0;
            let mut next_at = Instant::now() + Duration::from_millis(DAY_MS);
            for mirror in app.mirrors.all_public() {
                let Ok(Err(error)) =
                    timeout(CLEANING_TIME_MAX, clean(app, mirror, turn.now_ms)).await
                else {
                    continue;
                };
                next_at = Instant::now() + RETRY_INTERVAL;
                // Otherwise, the node has just started, or the next leader continues.
                if app.cluster.is_ready_leader() {
                    let (upstream, error) = (mirror.name.as_str(), format!("{error:#}"));
                    tracing::warn!(upstream, error, "cannot clean unused public files");
                }
            }
            next_at.saturating_duration_since(Instant::now())
        })
    }
}

async fn clean(app: &App, mirror: &PublicMirror, now_ms: u64) -> anyhow::Result<()> {
    let (upstream, days) = (mirror.name.as_str(), mirror.upstream.unused_days());
    if days == 0 || mirror.upstream.is_offline() {
        return Ok(());
    }
    let before_ms = now_ms.saturating_sub(u64::from(days) * DAY_MS);
    if mirror.upstream.format().facts().mirrors_paths {
        owned_history(&app.cluster, &app.store).await?;
        let cleaned = mirror.changing.clean(before_ms).await?;
        tracing::info!(upstream, cleaned, "looked for unused changing files");
    }

    let mut old = OldFiles { cluster: &app.cluster, mirror, before_ms, after: None };
    let mut page = old.next().await?;
    if page.is_empty() {
        return Ok(());
    }
    // The records in the store of another history do not contain our downloads.
    owned_history(&app.cluster, &app.store).await?;
    let downloaded = app.downloaded_by.downloaded(&mirror.name, days).await;
    if let Some(day) = downloaded.missing_day() {
        tracing::info!(upstream, %day, "keeping all public files, because the downloads of a day are unknown");
        return Ok(());
    }
    let mut cleaned = 0;
    while !page.is_empty() {
        page.retain(|(id, file)| !downloaded.contains(id, &file.version));
        for package in page.chunk_by(|one, next| one.0 == next.0) {
            // Only the leader knows all private names.
            time_ms(&app.cluster)?;
            let id = &package[0].0;
            let mut unused: Vec<PublicFile> =
                package.iter().map(|(_, file)| file.clone()).collect();
            if id.format() == Format::Image {
                let is_downloaded = |version: &str| downloaded.contains(id, version);
                unused = mirror.unshared(id, unused, is_downloaded).await;
            }
            cleaned += mirror.clean(&app.cluster, id, &unused).await?;
        }
        page = old.next().await?;
    }
    tracing::info!(upstream, cleaned, "looked for unused public files");
    Ok(())
}

/// Pages through the files of a mirror that have had their objects for a long time.
struct OldFiles<'a> {
    cluster: &'a Cluster,
    mirror: &'a PublicMirror,
    before_ms: u64,
    /// The last file that was read.
    after: Option<(PublicId, String)>,
}

impl OldFiles<'_> {
    /// Returns no files only at the end.
    async fn next(&mut self) -> anyhow::Result<Vec<(PublicId, PublicFile)>> {
        loop {
            let (cluster, after) = (self.cluster.clone(), self.after.clone());
            let reading = spawn_blocking(move || {
                let last = after.as_ref().map(|(id, name)| (id, name.as_str()));
                cluster.read().public_files(last, FILES_PER_PAGE)
            });
            let mut page = reading.await??;
            let Some((id, last)) = page.last() else {
                return Ok(page);
            };
            self.after = Some((id.clone(), last.name.clone()));
            page.retain(|(id, file)| {
                *id.upstream() == self.mirror.name
                    && file.object.is_some()
                    && file.changed_ms < self.before_ms
            });
            if !page.is_empty() {
                return Ok(page);
            }
        }
    }
}
