//! Allows the download of a stored file without the store, and usually without the database. Each result is used only while everything that it
//! depends on is unchanged. Whatever is refused or unknown here is left to [`super::Judge::check_file`].

use std::ops::Range;
use std::sync::Arc;

use cratekeeper_base::{SizedCache, memory};
use cratekeeper_cluster::ReadError;
use cratekeeper_domain::{PolicyVerdict, PublicFile, PublicId};
use cratekeeper_formats::public::PublicVersions;

use super::extracts::{DocumentExtract, HistoryExtract};
use super::{PublicVerdicts, can_lose_single_files, note_watched};
use crate::Osv;
use crate::public::PublicMirror;
use crate::public::documents::Edition;
use crate::public::uses::FileId;

const PERMIT_BYTES: usize = 400;

pub(in crate::public) struct Permits {
    files: SizedCache<FileId, Arc<Permit>>,
    histories: SizedCache<PublicId, (Revision, Arc<HistoryExtract>)>,
    documents: SizedCache<PublicId, (Edition, Arc<DocumentExtract>)>,
}

/// Numbers that change with the history of a package, the policy, and the advisories.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Revision {
    package: u64,
    policy: u64,
    advisories: u64,
}

struct Permit {
    file: Arc<PublicFile>,
    revision: Revision,
    /// `None` if the document does not matter.
    edition: Option<Edition>,
    /// No rule begins or ends to match within this time.
    valid_ms: Range<u64>,
}

impl Default for Permits {
    fn default() -> Permits {
        Permits {
            files: SizedCache::new(memory::PERMITS),
            histories: SizedCache::new(memory::HISTORY_EXTRACTS),
            documents: SizedCache::new(memory::DOCUMENT_EXTRACTS),
        }
    }
}

impl PublicMirror {
    /// Returns a stored file if the rules are known to allow it. Never waits.
    pub fn permitted(&self, osv: &Osv, id: &PublicId, name: &str) -> Option<Arc<PublicFile>> {
        let cluster = &self.prober.cluster;
        // This comes first, so that a change during the decision invalidates its result.
        let revision = Revision {
            package: cluster.public_writes(id),
            policy: cluster.read().policy_sequence().ok()?,
            advisories: osv.revision_of(id.format().into()),
        };
        let (key, now_ms) = ((id.clone(), name.to_owned()), cluster.time_ms());
        let is_valid = |it: &Arc<Permit>| {
            it.revision == revision
                && it.valid_ms.contains(&now_ms)
                && (it.edition.is_none() || it.edition == self.documents.edition(id))
        };
        let kept = self.permits.files.get(&key);
        if let Some(permit) = kept.filter(is_valid) {
            return Some(Arc::clone(&permit.file));
        }

        let permit = Arc::new(self.decide(osv, id, name, revision, now_ms)?);
        let (file, bytes) = (Arc::clone(&permit.file), PERMIT_BYTES + 2 * name.len());
        self.permits.files.insert(key, permit, bytes);
        Some(file)
    }

    /// Keeps what the verdicts on the files in use need from a document, so that their downloads work while the store is down. `is_newest` says
    /// that it was read from the store after the history.
    pub fn keep_facts(
        &self,
        verdicts: &PublicVerdicts,
        versions: &Arc<PublicVersions>,
        is_newest: bool,
    ) {
        if let Some(edition) = self.documents.edition_of(&verdicts.id, versions) {
            let extract = Arc::new(DocumentExtract::of(verdicts, versions, is_newest));
            let (id, bytes) = (verdicts.id.clone(), extract.bytes());
            self.permits.documents.insert(id, (edition, extract), bytes);
        }
    }

    fn decide(
        &self,
        osv: &Osv,
        id: &PublicId,
        name: &str,
        revision: Revision,
        now_ms: u64,
    ) -> Option<Permit> {
        let cluster = &self.prober.cluster;
        let recorded = cluster.read().public_file(id, name).ok().flatten();
        let file = Arc::new(recorded.filter(|it| it.object.is_some())?);
        let history = self.history(osv, id, revision).ok()?;
        let whole_policy = cluster.read().policy().ok()?;
        let policy = whole_policy.about_public(id, &history.advisories);

        let (mut facts, mut edition) = (history.facts(&file), None);
        if policy.needs_document() || can_lose_single_files(id) {
            let (made_from, document) = self.permits.documents.get(id)?;
            edition = Some(self.documents.edition(id).filter(|it| *it == made_from)?);
            facts = document.facts(&history, &file)?;
            if id.format().facts().scripts_are_in_files
                && document.may_lack_extensions(&policy, facts, now_ms)
            {
                return None;
            }
        }

        // A file in use is spared by rules that only hide its version.
        if matches!(policy.verdict(&facts, now_ms), PolicyVerdict::Denied { .. }) {
            return None;
        }
        let end_ms = if note_watched(id, &policy, &facts, &self.measures, now_ms) {
            now_ms
        } else {
            policy.next_list_change(&facts, now_ms).unwrap_or(u64::MAX)
        };
        Some(Permit { file, revision, edition, valid_ms: now_ms..end_ms })
    }

    /// Reads the whole package, but only once after each change.
    fn history(
        &self,
        osv: &Osv,
        id: &PublicId,
        mut revision: Revision,
    ) -> Result<Arc<HistoryExtract>, ReadError> {
        let cluster = &self.prober.cluster;
        // The count of writes also changes with other packages, and a moment later than the row that the caller has read.
        revision.package = cluster.read().public_sequence(id)?;
        let kept = self.permits.histories.get(id);
        if let Some((_, extract)) = kept.filter(|(made_at, _)| *made_at == revision) {
            return Ok(extract);
        }

        let verdicts = PublicVerdicts::under(cluster.read().policy()?, cluster, osv, id)?;
        let extract = Arc::new(HistoryExtract::of(&verdicts));
        let (entry, bytes) = ((revision, Arc::clone(&extract)), extract.bytes());
        self.permits.histories.insert(id.clone(), entry, bytes);
        Ok(extract)
    }
}
