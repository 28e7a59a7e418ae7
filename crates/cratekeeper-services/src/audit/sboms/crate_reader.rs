//! Adds the lock files of all crates to the index, a few at a time. Reads outlast a round, so a store that hangs stops no survey.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, ensure};
use cratekeeper_base::with_causes;
use cratekeeper_cluster::ReadError;
use cratekeeper_domain::{Checksum, PackageId};
use cratekeeper_formats::krate::packaged_lock::PackagedLock;
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout_at};

use super::index::all_crates;
use super::lock_files::load_lock;
use crate::app::App;

const READS_IN_FLIGHT_MAX: usize = 8;
/// Time for which a round waits for reads.
const ROUND_TIME: Duration = Duration::from_millis(500);
/// Time from the last failure until the next attempt. So lost tarballs cannot keep the others unread.
const RETRY_INTERVAL: Duration = Duration::from_secs(60);
/// After this time without a successful read, webhooks no longer wait for crates.
const STALL_TIME: Duration = Duration::from_secs(15);

#[derive(Default)]
pub(super) struct CrateReader {
    /// What `Cluster::package_writes` returned before the crates were listed.
    writes: Option<u64>,
    /// The position of each crate's stream at that time, and the number of its versions.
    listed: HashMap<PackageId, (u64, usize)>,
    /// By the number of later versions, so that the newest of all crates come first. It is 0 for those in use.
    unread: BTreeMap<(usize, Checksum), (PackageId, String)>,
    reads: JoinSet<(Checksum, anyhow::Result<PackagedLock>)>,
    in_flight: HashSet<Checksum>,
    /// When a read last succeeded, or there was nothing to read.
    advanced_at: Option<Instant>,
    retry_at: Option<Instant>,
}

/// What a round has added to the index.
#[derive(Default)]
pub(super) struct Progress {
    pub(super) has_crates: bool,
    /// One of them locks a dependency.
    pub(super) has_lists: bool,
}

impl CrateReader {
    pub(super) fn is_busy(&self) -> bool {
        !self.unread.is_empty() || !self.reads.is_empty()
    }

    /// Moves these tarballs to the front of the queue. Returns whether one of them is worth waiting for.
    pub(super) fn prioritize(&mut self, tarballs: &HashSet<Checksum>) -> bool {
        if tarballs.is_empty() {
            return false;
        }
        let queued = self.unread.extract_if(.., |(_, tarball), _| tarballs.contains(tarball));
        let urgent = Vec::from_iter(queued.map(|((_, tarball), version)| ((0, tarball), version)));
        let is_pending = !urgent.is_empty() || !self.in_flight.is_disjoint(tarballs);
        self.unread.extend(urgent);
        is_pending && self.advanced_at.is_some_and(|at| at.elapsed() < STALL_TIME)
    }

    pub(super) async fn read_some(&mut self, app: &Arc<App>) -> anyhow::Result<Progress> {
        if !self.is_busy() {
            self.advanced_at = Some(Instant::now());
        }
        self.list_new_versions(app)?;

        let (deadline, mut progress) = (Instant::now() + ROUND_TIME, Progress::default());
        let mut failures = 0;
        while Instant::now() < deadline {
            // During an outage, each round makes only a few attempts.
            if failures < READS_IN_FLIGHT_MAX {
                self.start_reads(app);
            }
            let Ok(Some(ended)) = timeout_at(deadline, self.reads.join_next()).await else { break };
            let (tarball, outcome) = ended?;
            self.in_flight.remove(&tarball);
            match outcome {
                Ok(lock) => {
                    self.advanced_at = Some(Instant::now());
                    progress.has_crates = true;
                    progress.has_lists |=
                        matches!(&lock, PackagedLock::List(it) if it.packages() > 0);
                    app.audit.sboms.index.write().add_crate(tarball, lock);
                }
                Err(error) => {
                    failures += 1;
                    self.retry_later(&error);
                }
            }
        }

        if !self.is_busy() {
            app.audit.sboms.crates_indexed.send_replace(self.writes);
        }
        Ok(progress)
    }

    fn list_new_versions(&mut self, app: &App) -> Result<(), ReadError> {
        if self.retry_at.take_if(|at| *at < Instant::now()).is_some() {
            (self.writes, self.listed, self.unread) = Default::default();
        }
        let writes = Some(app.cluster.package_writes());
        if writes == self.writes {
            return Ok(());
        }

        let index = &app.audit.sboms.index;
        let is_read = |tarball| index.read().crates.contains_key(&tarball);
        for name in all_crates(&app.cluster)? {
            let position = app.cluster.read().position(&name.id().stream())?;
            let (listed_at, count) = self.listed.entry(name.id()).or_default();
            if position == *listed_at {
                continue;
            }

            let versions = app.cluster.read().versions(&name.canonical())?;
            for removed in versions.iter().filter(|it| it.removed && is_read(it.checksum)) {
                index.write().remove_crate(removed.checksum);
            }
            for (later, new) in versions.iter().skip(*count).rev().enumerate() {
                if !new.removed && !is_read(new.checksum) && !self.in_flight.contains(&new.checksum)
                {
                    self.unread.insert((later, new.checksum), (name.id(), new.version.to_string()));
                }
            }
            (*listed_at, *count) = (position, versions.len());
        }
        self.writes = writes;
        Ok(())
    }

    fn start_reads(&mut self, app: &Arc<App>) {
        while self.reads.len() < READS_IN_FLIGHT_MAX
            && let Some(((_, tarball), (id, version))) = self.unread.pop_first()
        {
            let (shared, is_full) = (Arc::clone(app), app.audit.sboms.index.read().is_full());
            let reading = async move {
                ensure!(!is_full, "the index in memory is full");
                let loaded = load_lock(&shared, &id, &version).await;
                Ok(loaded.with_context(|| format!("cannot read `{id}` {version}"))?.0)
            };
            self.in_flight.insert(tarball);
            self.reads.spawn(async move { (tarball, reading.await) });
        }
    }

    fn retry_later(&mut self, error: &anyhow::Error) {
        if self.retry_at.replace(Instant::now() + RETRY_INTERVAL).is_none() {
            let error = with_causes(&**error);
            tracing::warn!(
                error,
                "cannot read the lock files of some crates; trying again in a minute"
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn webhooks_wait_only_for_crates_in_use_that_can_arrive() {
        let [newer, used, slow, lost] = [1, 2, 3, 4].map(|byte| Checksum::of(&[byte]));
        let version = (PackageId::parse("kit").unwrap(), String::new());
        let mut reader = CrateReader {
            unread: [((1, newer), version.clone()), ((500, used), version)].into(),
            in_flight: [slow].into(),
            advanced_at: Some(Instant::now()),
            ..CrateReader::default()
        };

        assert_eq!(
            [used, slow, lost].map(|it| reader.prioritize(&[it].into())),
            [true, true, false]
        );
        assert_eq!(Vec::from_iter(reader.unread.keys().map(|key| key.1)), [used, newer]);

        reader.advanced_at = Instant::now().checked_sub(STALL_TIME);
        assert!(!reader.prioritize(&[slow].into()));
    }
}
