//! Helps `go` to choose a version of a public module: from its list, or by a branch, a commit or `latest`.

use std::sync::Arc;
use std::time::Duration;

use cratekeeper_domain::PublicId;
use cratekeeper_formats::go::path::escape;
use cratekeeper_formats::go::public::file_path;
use cratekeeper_formats::public::PublicVersion;
use tokio::sync::watch;
use tokio::time::timeout;

use super::PublicMirror;
use super::documents::{Need, REPEAT_WAIT_MAX, Reload, inventory};
use super::owner::confirm_public;
use super::work::UNPACKING;
use crate::failure::{FailureKind, MirrorFailure};
use crate::shared_tasks::{SharedTasks, last_report};

/// No branch can have this name.
pub const LATEST: &str = "@latest";
/// Maximum number of notes about one module.
const NOTES_MAX: usize = 200;
/// Maximum number of versions that are dated for a list, and the time for that.
const DATED_MAX: usize = 10;
pub(super) const DATING_TIMEOUT: Duration = Duration::from_secs(5);
/// Few rules demand a higher age, so the versions below one of this age need no time.
const OLD_MS: u64 = 30 * 24 * 60 * 60 * 1000;

/// The version that a query stands for, or `None` if the upstream has none.
type Resolution = Result<Option<String>, MirrorFailure>;
/// Running requests, by module and query.
pub(super) type GoQueries = SharedTasks<(PublicId, String), Option<Resolution>>;

impl PublicMirror {
    /// Finds out how old the versions are that `go` would choose from the list. Lists have no times, and `go` tries no other version after a refusal.
    pub async fn date_highest_go_versions(&self, id: &PublicId) -> Result<(), MirrorFailure> {
        let versions = self.documents.versions(id, Need::Fresh).await?;
        if self.upstream.is_offline() || self.upstream.health().failures > 0 {
            return Ok(());
        }
        let is_release = |it: &PublicVersion| !it.version.contains(['-', '+']);
        let has_releases = versions.versions.iter().any(is_release);
        let descending = versions.versions.iter().rev();
        let chosen = descending.filter(|it| !has_releases || is_release(it));
        let highest: Vec<_> = chosen.take(DATED_MAX).collect();
        let dating = async {
            for version in highest {
                if self.is_old(id, version).await {
                    break;
                }
            }
        };
        // A version that stays without a time gets one before its first download.
        drop(timeout(DATING_TIMEOUT, Box::pin(dating)).await);
        Ok(())
    }

    async fn is_old(&self, id: &PublicId, listed: &PublicVersion) -> bool {
        let is_old = |it: &PublicVersion| {
            let age_ms = it.published_ms.map(|ms| self.prober.cluster.time_ms().saturating_sub(ms));
            !it.files.is_empty() && age_ms.is_none_or(|ms| ms > OLD_MS)
        };
        if !listed.files.is_empty() {
            return is_old(listed);
        }
        let go_mod = format!("{}.mod", listed.version);
        let probed = self.documents.versions(id, Need::File(&go_mod)).await;
        probed.is_ok_and(|versions| versions.get(&listed.version).is_some_and(is_old))
    }

    /// Returns the version that a valid query or [`LATEST`] stands for. That changes, so the upstream is asked each time. The record keeps its
    /// last answer, for the time when it does not answer. Fails for a private name.
    pub async fn go_version(
        self: &Arc<Self>,
        id: &PublicId,
        query: &str,
    ) -> Result<String, MirrorFailure> {
        let noted = self.noted(id, query).await?;
        let what = format!("{}@{}", id.name(), query.trim_start_matches('@'));
        if self.upstream.is_offline() {
            let kind = FailureKind::Missing;
            return noted.ok_or_else(|| MirrorFailure::offline_public(kind, &what, &self.name));
        }

        let was_absent = self.documents.was_absent(id, &format!("{query}.info"));
        let asking = last_report(self.join_query(id, query));
        let answer = if noted.is_some() || was_absent {
            timeout(REPEAT_WAIT_MAX, asking).await.ok().flatten()
        } else {
            asking.await
        };

        let late = || Err(MirrorFailure::late(&what, &self.name));
        match (answer.unwrap_or_else(late), noted) {
            (Ok(Some(version)), _) => Ok(version),
            (Err(failure), _) if failure.kind == FailureKind::Missing => Err(failure),
            // Proxies also return 404 while they cannot reach the repository.
            (_, Some(last)) => Ok(last),
            (Err(failure), None) if !was_absent || failure.kind == FailureKind::Denied => {
                Err(failure)
            }
            (_, None) => Err(MirrorFailure::missing(&what, &self.name)),
        }
    }

    /// Asks the upstream and records its answer, even if the client leaves. Proxies ask the repository, which can take a minute.
    fn join_query(
        self: &Arc<Self>,
        id: &PublicId,
        query: &str,
    ) -> watch::Receiver<Option<Resolution>> {
        let (mirror, id, query) = (Arc::clone(self), id.clone(), query.to_owned());
        let key = (id.clone(), query.clone());
        self.go_queries.join(key, |reports| async move {
            let answer = mirror.ask_about(&id, &query).await;
            match &answer {
                Ok(Some(version)) => mirror.note(&id, &query, version).await,
                Ok(None) => {
                    let file = format!("{query}.info");
                    mirror.documents.record_absence(&id, &file).await;
                }
                Err(_) => {}
            }
            reports.send_replace(Some(answer));
        })
    }

    async fn ask_about(&self, id: &PublicId, query: &str) -> Resolution {
        confirm_public(&self.prober.cluster, id).await?;
        let path = match query {
            LATEST => format!("{}/{LATEST}", escape(id.name())),
            _ => file_path(id.name(), &format!("{query}.info")),
        };
        let info = Box::pin(self.prober.go_info(id, &path)).await?;
        Ok(info.map(|(version, _)| version))
    }

    async fn noted(&self, id: &PublicId, query: &str) -> Result<Option<String>, MirrorFailure> {
        // Another node may have received a later answer.
        let reload = Reload::After(Duration::ZERO);
        let Some(document) = self.documents.stored(id, reload).await? else {
            return Ok(None);
        };
        let (package, key) = (id.clone(), query.to_owned());
        let reading = UNPACKING.run(move || {
            let note = document.open(&package, |it| inventory(it)?.notes.get(&key).cloned());
            note.ok().flatten()
        });
        Ok(reading.await.ok().flatten())
    }

    pub(super) async fn note(&self, id: &PublicId, query: &str, version: &str) {
        let (key, value) = (query.to_owned(), version.to_owned());
        let amending = self.documents.amend(id, move |known| {
            let mut next = known.cloned().unwrap_or_default();
            let earlier = next.notes.insert(key.clone(), value.clone());
            let fits = earlier.is_some() || next.notes.len() <= NOTES_MAX || key.starts_with('@');
            (fits && earlier.as_ref() != Some(&value)).then_some(next)
        });
        // The log has the reason, and this client needs no record.
        drop(Box::pin(amending).await);
    }
}
