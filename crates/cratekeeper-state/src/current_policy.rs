//! The policy for mirrored crates, completed with the advisories of OSV and the parts of security fixes. These parts follow from the index files
//! of several crates, so they are found again when one of those files or the policy has changed.

use std::collections::BTreeSet;
use std::mem::take;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use cratekeeper_domain::{
    FixParts, Policy, PublicAdvisories, StreamId, StreamState, UpstreamCrate, UpstreamCrateId,
};
use parking_lot::Mutex;

use super::database::Database;
use super::error::StorageError;
use super::folded::{FoldedStream, changed_ms};
use super::generation::Generations;
use super::queries::recorded_crates;

#[derive(Clone, Default)]
pub struct CompletePolicy {
    pub policy: Arc<Policy>,
    /// Position and sequence of the newest event of the policy.
    pub(crate) position: u64,
    pub sequence: u64,
    /// Sequence of the newest event when the parts of fixes were found.
    pub(crate) parts_sequence: u64,
    /// Number of the search that has found them, from 1.
    pub(crate) parts_search: u64,
}

pub(crate) struct CurrentPolicy {
    known: Mutex<Known>,
    changed: Mutex<Changed>,
    osv: Mutex<PublicAdvisories>,
    /// Number of the last search. 0 if something has changed, so that another one may be necessary.
    parts_search: AtomicU64,
}

#[derive(Default)]
struct Known {
    complete: CompletePolicy,
    parts: FixParts,
    /// False if no rule or advisory makes them necessary.
    needs_parts: bool,
}

/// What has changed since the parts of fixes were found.
#[derive(Default)]
struct Changed {
    /// The policy has changed, or another generation is live.
    all: bool,
    /// Mirrored crates with a changed index file.
    crates: BTreeSet<UpstreamCrateId>,
}

impl Default for CurrentPolicy {
    fn default() -> CurrentPolicy {
        CurrentPolicy {
            known: Mutex::default(),
            osv: Mutex::default(),
            changed: Mutex::new(Changed { all: true, crates: BTreeSet::new() }),
            parts_search: AtomicU64::new(0),
        }
    }
}

impl CurrentPolicy {
    /// Call this after the write that changed these crates, and before the change is reported to anyone.
    pub(crate) fn wrote<'a>(&self, crates: impl IntoIterator<Item = &'a UpstreamCrateId>) {
        let mut changed = self.changed.lock();
        changed.crates.extend(crates.into_iter().cloned());
        self.parts_search.store(0, Ordering::Release);
    }

    /// Like `wrote`, for a change of the policy or of the live generation.
    pub(crate) fn wrote_all(&self) {
        let mut changed = self.changed.lock();
        changed.all = true;
        self.parts_search.store(0, Ordering::Release);
    }

    /// Returns false, and ignores the list, unless it is later than the known one.
    pub(crate) fn set_osv(&self, list: &PublicAdvisories) -> bool {
        let mut osv = self.osv.lock();
        let is_later = osv.revision() < list.revision();
        if is_later {
            osv.clone_from(list);
            self.wrote_all();
        }
        is_later
    }

    pub(crate) fn osv_revision(&self) -> u64 {
        self.osv.lock().revision()
    }

    /// Returns the number of the search whose result is valid now. 0 if only `get` can find that out.
    pub(crate) fn parts_search(&self) -> u64 {
        self.parts_search.load(Ordering::Acquire)
    }

    /// Returns whether `get` can return without reading many crates.
    pub(crate) fn is_ready(&self) -> bool {
        !self.changed.lock().all
    }

    /// `load` returns the policy without the parts of fixes.
    pub(crate) fn get(
        &self,
        generations: &Generations,
        load: impl FnOnce() -> Result<FoldedStream, StorageError>,
        now_ms: u64,
    ) -> Result<CompletePolicy, StorageError> {
        let mut known = self.known.lock();
        // This comes first, so that the next call notices everything that is written from now on.
        let changed = take(&mut *self.changed.lock());
        if changed.all || known.depends_on(&changed.crates) {
            let search = known.complete.parts_search + 1;
            let updated = if changed.all {
                load().and_then(|policy| {
                    let complete = CompletePolicy::without_parts(&policy, self.osv.lock().clone());
                    Known::new(&generations.live(), complete, now_ms)
                })
            } else {
                known.updated(&generations.live(), changed.crates, now_ms)
            };
            *known = updated.inspect_err(|_| self.wrote_all())?;
            known.complete.parts_search = search;
        }
        let changed = self.changed.lock();
        if !changed.all && changed.crates.is_empty() {
            let search = known.complete.parts_search;
            self.parts_search.store(search, Ordering::Release);
        }
        Ok(known.complete.clone())
    }
}

impl Known {
    fn new(
        database: &Database,
        complete: CompletePolicy,
        now_ms: u64,
    ) -> Result<Known, StorageError> {
        let needs_parts =
            complete.policy.age_ms_max().is_some() && !complete.policy.advisories.is_empty();
        if !needs_parts {
            return Ok(Known { complete, ..Known::default() });
        }
        let mut candidates = recorded_crates(database)?;
        candidates.retain(|krate| complete.policy.has_fixes(krate));
        Known::find(database, complete, candidates.into_iter().collect(), now_ms)
    }

    fn depends_on(&self, crates: &BTreeSet<UpstreamCrateId>) -> bool {
        if !self.needs_parts || crates.is_empty() {
            return false;
        }
        let mut crates = crates.iter();
        crates
            .any(|krate| self.parts.needed.contains(krate) || self.complete.policy.has_fixes(krate))
    }

    fn updated(
        &self,
        database: &Database,
        mut changed: BTreeSet<UpstreamCrateId>,
        now_ms: u64,
    ) -> Result<Known, StorageError> {
        changed.retain(|krate| self.complete.policy.has_fixes(krate));
        changed.extend(self.parts.fixed.iter().cloned());
        Known::find(database, self.complete.clone(), changed, now_ms)
    }

    fn find(
        database: &Database,
        mut complete: CompletePolicy,
        candidates: BTreeSet<UpstreamCrateId>,
        now_ms: u64,
    ) -> Result<Known, StorageError> {
        let since_ms = now_ms.saturating_sub(complete.policy.age_ms_max().unwrap_or(0));
        let load = |krate: &UpstreamCrateId| load(database, krate, since_ms);
        let parts = FixParts::find(&complete.policy, candidates, since_ms, load)?;
        if complete.policy.parts_of_fixes != parts.versions {
            let policy = Arc::make_mut(&mut complete.policy);
            policy.parts_of_fixes.clone_from(&parts.versions);
        }
        complete.parts_sequence = database.head()?.sequence;
        Ok(Known { complete, parts, needs_parts: true })
    }
}

impl CompletePolicy {
    fn without_parts(folded: &FoldedStream, osv: PublicAdvisories) -> CompletePolicy {
        let mut policy = match &*folded.state {
            StreamState::Policy(policy) => policy.clone(),
            _ => Arc::default(),
        };
        if osv.revision() > 0 {
            Arc::make_mut(&mut policy).advisories.set_osv(osv);
        }
        CompletePolicy {
            policy,
            position: folded.position,
            sequence: folded.sequence,
            parts_sequence: folded.sequence,
            parts_search: 0,
        }
    }
}

/// Returns `None` for a crate about which nothing was recorded since then, because only new versions matter.
fn load(
    database: &Database,
    krate: &UpstreamCrateId,
    since_ms: u64,
) -> Result<Option<UpstreamCrate>, StorageError> {
    let stream = StreamId::Upstream(krate.clone());
    let changed_ms = changed_ms(database, &stream.to_string())?;
    if changed_ms.is_none_or(|at| at < since_ms) {
        return Ok(None);
    }
    let folded = FoldedStream::load(database, &stream)?;
    match Arc::unwrap_or_clone(folded.state) {
        StreamState::Upstream(krate) => Ok(krate),
        _ => Ok(None),
    }
}
