//! Helps `go` to choose a version of a public module: from its list, or by a branch, a commit or `latest`.

use std::time::Duration;

use cratekeeper_domain::PublicId;
use cratekeeper_formats::go::path::escape;
use cratekeeper_formats::go::public::file_path;
use cratekeeper_formats::public::{Inventory, PublicDocument, PublicVersion};
use tokio::time::timeout;

use super::PublicMirror;
use super::documents::Need;
use super::owner::confirm_public;
use super::work::heavy;
use crate::mirror::failure::{FailureKind, MirrorFailure};
use crate::mirror::open_retractions::wall_clock_ms;

/// No branch can have this name.
pub(crate) const LATEST: &str = "@latest";
/// Maximum number of notes about one module.
const NOTES_MAX: usize = 200;
/// Maximum number of versions that are dated for a list, and the time for that.
const DATED_MAX: usize = 10;
const DATING_TIMEOUT: Duration = Duration::from_secs(5);
/// Few rules demand a higher age, so the versions below one of this age need no time.
const OLD_MS: u64 = 30 * 24 * 60 * 60 * 1000;

impl PublicMirror {
    /// Finds out how old the versions are that `go` would choose from the list. Lists have no times, and `go` tries no other version after a refusal.
    pub(crate) async fn date_highest_go_versions(
        &self,
        id: &PublicId,
    ) -> Result<(), MirrorFailure> {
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
            let age_ms = it.published_ms.map(|ms| wall_clock_ms().saturating_sub(ms));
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
    pub(crate) async fn go_version(
        &self,
        id: &PublicId,
        query: &str,
    ) -> Result<String, MirrorFailure> {
        let noted = self.noted(id, query).await?;
        let what = format!("{}@{}", id.name(), query.trim_start_matches('@'));
        if self.upstream.is_offline() {
            let kind = FailureKind::Missing;
            return noted.ok_or_else(|| MirrorFailure::offline_public(kind, &what, &self.name));
        }
        let file = format!("{query}.info");
        // Proxies ask the repository about a branch, so a slow answer is no reason to use the last one.
        match (self.ask_about(id, query).await, noted) {
            (Ok(Some(version)), last) => {
                if last.as_ref() != Some(&version) {
                    self.note(id, query, &version).await;
                }
                Ok(version)
            }
            (Err(failure), _) if failure.kind == FailureKind::Missing => Err(failure),
            // Proxies also return 404 while they cannot reach the repository.
            (_, Some(last)) => Ok(last),
            (Err(failure), None) if !self.documents.was_absent(id, &file) => Err(failure),
            (_, None) => {
                Box::pin(self.documents.record_absence(id, &file)).await;
                Err(MirrorFailure::missing(&what, &self.name))
            }
        }
    }

    /// Returns `None` if the upstream has no such version.
    async fn ask_about(&self, id: &PublicId, query: &str) -> Result<Option<String>, MirrorFailure> {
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
        let Some(document) = self.documents.refreshed(id, Duration::ZERO).await? else {
            return Ok(None);
        };
        let (package, key) = (id.clone(), query.to_owned());
        let reading = heavy(move || {
            let note = document.open(&package, |it| inventory(it)?.notes.get(&key).cloned());
            note.ok().flatten()
        });
        Ok(reading.await.ok().flatten())
    }

    async fn note(&self, id: &PublicId, query: &str, version: &str) {
        let (key, value) = (query.to_owned(), version.to_owned());
        let amending = self.documents.amend(id, move |known| {
            let mut next = known.and_then(inventory).cloned().unwrap_or_default();
            let is_update = next.notes.insert(key.clone(), value.clone()).is_some();
            let fits = is_update || next.notes.len() <= NOTES_MAX || key == LATEST;
            Ok(fits.then(|| next.to_json()))
        });
        // The log has the reason, and this client needs no record.
        drop(Box::pin(amending).await);
    }
}

fn inventory<'a>(document: &'a PublicDocument<'_>) -> Option<&'a Inventory> {
    match document {
        PublicDocument::Inventory(_, inventory) => Some(inventory),
        _ => None,
    }
}
