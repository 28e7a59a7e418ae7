//! Replaces records, while other nodes may do the same.

use std::sync::Arc;
use std::time::Duration;

use cratekeeper_domain::PublicId;
use cratekeeper_formats::public::{Integrity, Inventory, PublicDocument};
use tokio::time::sleep;

use super::Documents;
use super::checking::{Checker, failed};
use super::merging::with_accepted;
use super::record::{Document, Record, Unreadable, inventory};
use crate::failure::MirrorFailure;
use crate::public::owner::must_be_public;
use crate::public::work::UNPACKING;

/// Maximum number of attempts. A build requests many versions of one Go module at the same time, through all nodes.
const ATTEMPTS_MAX: u32 = 20;
/// The pause grows by this with each attempt, so that the other node can finish its changes.
const PAUSE_STEP: Duration = Duration::from_millis(5);
const CONTENDED: &str = "other nodes keep replacing its record";
/// A first sight that is further in the future comes from a wrong clock.
const AHEAD_MS_MAX: u64 = 60 * 60 * 1000;

impl Documents {
    /// Replaces the inventory with the one that `change` returns. If another node was faster, `change` runs again on that node's inventory. Never
    /// asks the upstream.
    pub(crate) async fn amend(
        &self,
        id: &PublicId,
        change: impl Fn(Option<&Inventory>) -> Option<Inventory> + Send + Sync + 'static,
    ) -> Result<(), MirrorFailure> {
        let package = id.clone();
        let revising = self.revise(id, move |known| {
            let changed = match known {
                Some(document) => document.open(&package, |it| change(inventory(it)))?,
                None => change(None),
            };
            Ok(changed.map(|it| PublicDocument::Inventory(package.format(), it)))
        });
        revising.await.map(drop)
    }

    /// Like [`Documents::amend`], for a caller that may have parsed the document already. Returns the new revision with its content, unless a
    /// later one has replaced it.
    pub(crate) async fn revise(
        &self,
        id: &PublicId,
        change: impl Fn(Option<&Arc<Document>>) -> Result<Option<PublicDocument<'static>>, Unreadable>
        + Send
        + Sync
        + 'static,
    ) -> Result<Option<(Arc<Document>, PublicDocument<'static>)>, MirrorFailure> {
        must_be_public(&self.0.checker.cluster, id)?;
        let rewriting = self.0.checker.rewrite(id, move |known| {
            let Some(content) = change(known.map(|it| &it.document))? else {
                return Ok(None);
            };
            let next = Record::with_content(known, &content)?;
            let revision = next.document.revision;
            Ok(Some((next, (revision, content))))
        });

        let (Some(newest), Some((revision, content))) = rewriting.await? else {
            return Ok(None);
        };
        let document = Arc::clone(&newest.document);
        Ok((document.revision == revision).then_some((document, content)))
    }

    /// Makes lists name the changed file instead of the old one, if it is still the one that was checked. Call this before the history gets the
    /// event, at which other nodes reload the record.
    pub async fn accept(
        &self,
        id: &PublicId,
        file: &str,
        checked: Integrity,
    ) -> Result<(), MirrorFailure> {
        let checker = &self.0.checker;
        must_be_public(&checker.cluster, id)?;

        // Another node may have seen the change.
        checker.records.load(id).await?;
        let (package, file) = (id.clone(), file.to_owned());
        let rewriting = checker.rewrite(id, move |known| {
            let Some(record) = known else {
                return Ok(None);
            };
            let listed = record.document.versions.by_file(&file);
            let changed = listed.and_then(|(_, it)| it.changed.as_ref());
            if changed.is_some_and(|it| it.integrity != checked) {
                let reason = "the upstream has just changed the file again";
                return Err(Unreadable(reason.to_owned()));
            }
            Ok(with_accepted(&package, record, &file)?.map(|next| (next, ())))
        });
        rewriting.await.map(drop)
    }

    /// Corrects first sights in the future. Rules would hold their versions back until then.
    pub(super) async fn with_past_sights(
        &self,
        id: &PublicId,
        known: Option<Arc<Record>>,
    ) -> Option<Arc<Record>> {
        let Some(last_ms) = known.as_ref()?.document.last_sight_ms else {
            return known;
        };
        let cluster = &self.0.checker.cluster;
        let is_behind = |now_ms: &u64| AHEAD_MS_MAX <= last_ms.saturating_sub(*now_ms);
        if !is_behind(&cluster.time_ms()) {
            return known;
        }

        // A clock that is behind would make young versions old forever. Only the leader can rule that out.
        let trusted_ms =
            if cluster.is_alone() { Some(cluster.time_ms()) } else { cluster.deletion_time_ms() };
        let Some(now_ms) = trusted_ms.filter(is_behind) else {
            return Box::pin(self.0.checker.records.reload(id, known)).await;
        };

        let amending = self.amend(id, move |all| Some(all?.seen_by(now_ms)));
        // The log has the reason of a failure, and the next request tries again.
        drop(Box::pin(amending).await);
        self.0.checker.records.in_memory(id).or(known)
    }
}

impl Checker {
    /// Writes the record that `change` makes of the newest one. Returns the record afterwards, and what `change` has reported about the one that
    /// was written. `change` may block.
    pub(super) async fn rewrite<T: Send + 'static>(
        &self,
        id: &PublicId,
        change: impl Fn(Option<&Record>) -> Result<Option<(Record, T)>, Unreadable>
        + Send
        + Sync
        + 'static,
    ) -> Result<(Option<Arc<Record>>, Option<T>), MirrorFailure> {
        let change = Arc::new(change);
        let known = self.records.get(id).await?;
        let rewriting = self.rewrite_with(id, known, |before| {
            let shared = Arc::clone(&change);
            async move {
                let changing = UNPACKING.run(move || shared(before.as_deref()));
                let changed = changing.await.map_err(|error| failed(id, &error))?;
                changed.map_err(|reason| failed(id, &reason))
            }
        });
        rewriting.await
    }

    /// The same for a `change` that does not block. `read` is the record that the caller has found.
    pub(super) async fn rewrite_with<T, F>(
        &self,
        id: &PublicId,
        read: Option<Arc<Record>>,
        change: impl Fn(Option<Arc<Record>>) -> F,
    ) -> Result<(Option<Arc<Record>>, Option<T>), MirrorFailure>
    where
        F: Future<Output = Result<Option<(Record, T)>, MirrorFailure>>,
    {
        let _turn = self.records.turn(id).await;
        let mut known = self.records.in_memory(id).or(read);
        let mut stamp = known.as_ref().and_then(|record| record.stamp.clone());
        for attempt in 0..ATTEMPTS_MAX {
            let Some((mut next, report)) = change(known.clone()).await? else {
                return Ok((known, None));
            };
            // Only a new revision has no other owner.
            if let Some(revision) = Arc::get_mut(&mut next.document) {
                revision.changed_ms = self.cluster.time_ms();
            }

            if let Some(written) = self.records.replace(id, Record { stamp, ..next }).await? {
                return Ok((Some(written), Some(report)));
            }
            sleep(PAUSE_STEP * attempt).await;
            let loaded = self.records.load(id).await?;
            (known, stamp) = (loaded.record.or(known), loaded.stamp);
        }
        Err(failed(id, &CONTENDED))
    }
}
