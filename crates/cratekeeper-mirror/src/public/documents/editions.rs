//! Tells without a record whether it has changed, so that what was derived from its document can outlast it in memory.

use std::sync::Arc;

use cratekeeper_domain::PublicId;
use cratekeeper_formats::public::PublicVersions;

use super::{Document, Documents};
use crate::checks::UPDATE_FRESH_FOR;

/// Identifies the content of a document. The revision alone does not, because it begins again after the loss of a record.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::public) struct Edition {
    revision: u64,
    changed_ms: u64,
    has_changed_file: bool,
}

impl Edition {
    pub(super) fn of(document: &Document) -> Edition {
        Edition {
            revision: document.revision,
            changed_ms: document.changed_ms,
            has_changed_file: document.has_changed_file,
        }
    }
}

impl Documents {
    /// Returns the edition that this node has read last. `None` if that is unknown, or if it is time to compare it with the store.
    pub(in crate::public) fn edition(&self, id: &PublicId) -> Option<Edition> {
        let checker = &self.0.checker;
        let edition = checker.records.edition(id)?;
        let may_have_changed = edition.has_changed_file || checker.upstream.is_offline();
        (!may_have_changed || self.was_reloaded(id, UPDATE_FRESH_FOR)).then_some(edition)
    }

    /// Returns the edition that has these versions, unless it has left the memory.
    pub(in crate::public) fn edition_of(
        &self,
        id: &PublicId,
        versions: &Arc<PublicVersions>,
    ) -> Option<Edition> {
        let record = self.0.checker.records.in_memory(id)?;
        Arc::ptr_eq(&record.document.versions, versions).then(|| Edition::of(&record.document))
    }
}
