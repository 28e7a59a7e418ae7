//! Notices when an upstream replaces a file that is fixed only because its path looks like a version, such as `24.04/SHA256SUMS`.

use std::collections::BTreeMap;
use std::sync::Arc;

use cratekeeper_base::{SizedCache, memory};
use cratekeeper_domain::format::plain::{date_of_version, file_name};
use cratekeeper_domain::limits::DAY_MS;
use cratekeeper_domain::{Checksum, PublicId};
use cratekeeper_upstream::Validators;
use parking_lot::Mutex;
use tokio::sync::Semaphore;

use crate::growing_file::GrowingFile;
use crate::measures::{Anomaly, What};
use crate::public::PublicMirror;

/// Maximum numbers of the checks that run at the same time, and of the replaced files that a node remembers.
const CHECKS_MAX: usize = 4;
const REPLACED_MAX: usize = 100;
/// Usual size of an ETag and a date.
const VALIDATORS_BYTES: usize = 80;

pub(super) struct Revalidations {
    due_ms: SizedCache<PublicId, u64>,
    /// The validators and the size that the upstream has sent for the content that was compared last.
    compared: SizedCache<PublicId, (Validators, Option<u64>)>,
    turns: Arc<Semaphore>,
    /// With the checksum of what clients still get.
    replaced: Mutex<BTreeMap<PublicId, Checksum>>,
}

impl Default for Revalidations {
    fn default() -> Revalidations {
        Revalidations {
            due_ms: SizedCache::new(memory::REVALIDATIONS),
            compared: SizedCache::new(memory::REVALIDATIONS),
            turns: Arc::new(Semaphore::new(CHECKS_MAX)),
            replaced: Mutex::default(),
        }
    }
}

impl PublicMirror {
    /// Compares a fixed file with the upstream's in the background, once a day. Call this for each download.
    pub fn revalidate(self: &Arc<Self>, id: &PublicId) {
        let (state, now_ms) = (&self.files.revalidations, self.files.cluster.time_ms());
        let is_due = || state.due_ms.get(id).is_none_or(|due_ms| due_ms <= now_ms);
        if !self.upstream.guesses_fixed_paths() || self.upstream.is_offline() || !is_due() {
            return;
        }
        // Without a turn, the next download tries again.
        let Ok(turn) = Arc::clone(&state.turns).try_acquire_owned() else { return };
        state.due_ms.insert(id.clone(), now_ms + DAY_MS, id.name().len());

        let (mirror, id) = (Arc::clone(self), id.clone());
        tokio::spawn(async move {
            let _turn = turn;
            Box::pin(mirror.compare_fixed(&id, now_ms)).await
        });
    }

    /// Returns the paths of the fixed files that the upstream has replaced, and that no administrator has accepted since.
    pub fn replaced_files(&self) -> Vec<String> {
        let mut replaced = self.files.revalidations.replaced.lock();
        replaced
            .retain(|id, old| matches!(self.known_fixed(id), Ok(Some(it)) if it.checksum == *old));
        replaced.keys().map(|id| id.name().to_owned()).collect()
    }

    /// Returns `None` if there is nothing new, or no answer. A later day tries again.
    async fn compare_fixed(&self, id: &PublicId, now_ms: u64) -> Option<()> {
        let (state, path) = (&self.files.revalidations, id.name());
        let known = self.files.cluster.read().public_file(id, file_name(path)).ok()??;
        if now_ms < known.changed_ms + DAY_MS {
            state.due_ms.insert(id.clone(), known.changed_ms + DAY_MS, path.len());
            return None;
        }

        let asking =
            self.measures.request(What::Tarball, path, self.upstream.fixed_file_head(path));
        let head = asking.await.ok()??;
        let sent = (Validators::of(&head.headers), head.bytes);
        if sent.0 != Validators::default() && state.compared.get(id).as_ref() == Some(&sent) {
            return None;
        }

        // Servers of one upstream can have different dates for the same content.
        let is_same = (head.modified_ms.is_some()
            && head.modified_ms == date_of_version(&known.version)
            && head.bytes.is_none_or(|it| it == 0 || it == known.bytes))
            || self.receive_fixed(id, &GrowingFile::unread()).await.ok()?.checksum
                == known.checksum;

        let mut replaced = state.replaced.lock();
        if is_same {
            replaced.remove(id);
        } else if !replaced.contains_key(id) {
            if replaced.len() < REPLACED_MAX {
                replaced.insert(id.clone(), known.checksum);
            }
            self.measures.anomalies(Anomaly::Changed, 1);
            tracing::warn!(upstream = %self.name, path, "an upstream has replaced a fixed file; clients still get the old one");
        }
        // A file that does not fit into the list gets another chance.
        if is_same || replaced.contains_key(id) {
            state.compared.insert(id.clone(), sent, path.len() + VALIDATORS_BYTES);
        }
        Some(())
    }
}
