//! Reads stored documents, and decides when the copy in memory is compared with the store. Never asks the upstream.

use std::sync::Arc;
use std::time::Duration;

use cratekeeper_domain::PublicId;
use cratekeeper_formats::public::PublicVersions;
use futures::future::BoxFuture;
use tokio::time::Instant;

use super::Documents;
use super::record::{Document, Record};
use crate::checks::UPDATE_FRESH_FOR;
use crate::failure::MirrorFailure;
use crate::public::owner::must_be_public;

/// When a document in memory is read from the store again, where other nodes may have changed it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reload {
    /// Only if an administrator may have accepted a file or imported a bundle.
    IfNeeded,
    /// Also after this time, or after an event of the package. If the store fails or is slow, the copy in memory is enough.
    After(Duration),
    /// Each time. If the store fails, so does the call.
    Always,
}

impl Documents {
    /// Returns the document from memory or from the store. Fails for a private name.
    pub fn stored<'a>(
        &'a self,
        id: &'a PublicId,
        reload: Reload,
    ) -> BoxFuture<'a, Result<Option<Arc<Document>>, MirrorFailure>> {
        Box::pin(async move {
            // Paths have no documents, and a policy can concern thousands of them.
            if id.format().facts().mirrors_paths {
                return Ok(None);
            }

            let records = &self.0.checker.records;
            if let Reload::After(fresh_for) = reload
                && records.is_kept(id)
            {
                if self.is_reload_due(id, fresh_for) {
                    records.start_loading(id);
                }
                records.wait_for_loading(id).await;
            }

            let revision_min = match reload {
                Reload::IfNeeded | Reload::After(_) => 0,
                Reload::Always => u64::MAX,
            };
            let record = self.public_record(id, revision_min).await?;
            Ok(record.map(|it| Arc::clone(&it.document)))
        })
    }

    /// Returns the versions in the stored document, or `None` if nothing is known about the package.
    pub async fn stored_versions(
        &self,
        id: &PublicId,
    ) -> Result<Option<Arc<PublicVersions>>, MirrorFailure> {
        let stored = self.stored(id, Reload::IfNeeded).await?;
        let known = stored.filter(|it| !it.is_empty());
        Ok(known.map(|document| Arc::clone(&document.versions)))
    }

    /// Returns the record of a public package. Reads the store again if the copy in memory is older than `revision_min`.
    pub(super) async fn public_record(
        &self,
        id: &PublicId,
        revision_min: u64,
    ) -> Result<Option<Arc<Record>>, MirrorFailure> {
        let checker = &self.0.checker;
        must_be_public(&checker.cluster, id)?;
        let known = checker.records.at_least(id, revision_min).await?;

        // No answer of the upstream shows that someone has accepted a file, or imported a bundle, through another node.
        let may_have_changed = known
            .as_ref()
            .is_some_and(|it| it.document.has_changed_file || checker.upstream.is_offline());
        if may_have_changed && self.is_reload_due(id, UPDATE_FRESH_FOR) {
            return Ok(checker.records.reload(id, known).await);
        }
        Ok(known)
    }

    /// Returns whether the record was read within this time, and after the last event of its package.
    pub(super) fn was_reloaded(&self, id: &PublicId, within: Duration) -> bool {
        let sequence = self.0.checker.cluster.read().public_sequence(id).ok();
        let last = self.0.reloaded_at.peek(id);
        last.is_some_and(|(at, then)| at.elapsed() < within && then == sequence)
    }

    /// If this returns true, the reload counts as done from now on.
    fn is_reload_due(&self, id: &PublicId, fresh_for: Duration) -> bool {
        let is_due = !self.was_reloaded(id, fresh_for);
        if is_due {
            let now = (Instant::now(), self.0.checker.cluster.read().public_sequence(id).ok());
            self.0.reloaded_at.put(id.clone(), now);
        }
        is_due
    }
}
