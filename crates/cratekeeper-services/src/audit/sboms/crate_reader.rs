//! Adds the lock files of all crates to the index, a few at a time. Reads outlast a round, so a store that hangs stops no survey.

use std::collections::{BTreeMap, HashMap};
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
const RETRY_INTERVAL: Duration = Duration::from_secs(60);

#[derive(Default)]
pub(super) struct CrateReader {
    /// What `Cluster::package_writes` returned before the crates were listed.
    writes: Option<u64>,
    /// The position of each crate's stream at that time, and the number of its versions.
    listed: HashMap<PackageId, (u64, usize)>,
    /// By the number of later versions, so that the newest of all crates come first.
    unread: BTreeMap<(usize, Checksum), (PackageId, String)>,
    reads: JoinSet<(Checksum, anyhow::Result<PackagedLock>)>,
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

    pub(super) async fn read_some(&mut self, app: &Arc<App>) -> anyhow::Result<Progress> {
        self.list_new_versions(app)?;

        let (deadline, mut progress) = (Instant::now() + ROUND_TIME, Progress::default());
        let mut failures = 0;
        while Instant::now() < deadline {
            // During an outage, each round makes only a few attempts.
            if failures < READS_IN_FLIGHT_MAX {
                self.start_reads(app);
            }
            let Ok(Some(ended)) = timeout_at(deadline, self.reads.join_next()).await else { break };
            match ended? {
                (tarball, Ok(lock)) => {
                    progress.has_crates = true;
                    progress.has_lists |=
                        matches!(&lock, PackagedLock::List(it) if it.packages() > 0);
                    app.audit.sboms.index.write().add_crate(tarball, lock);
                }
                (_, Err(error)) => {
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
        if self.retry_at.is_some_and(|at| at < Instant::now()) && !self.is_busy() {
            *self = CrateReader::default();
        }
        let writes = Some(app.cluster.package_writes());
        if writes == self.writes {
            return Ok(());
        }

        let index = app.audit.sboms.index.read();
        for name in all_crates(&app.cluster)? {
            let position = app.cluster.position(&name.id().stream())?;
            let (listed_at, count) = self.listed.entry(name.id()).or_default();
            if position == *listed_at {
                continue;
            }

            let versions = app.cluster.versions(&name.canonical())?;
            for (later, new) in versions.iter().skip(*count).rev().enumerate() {
                if !new.removed && !index.crates.contains_key(&new.checksum) {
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
            self.reads.spawn(async move { (tarball, reading.await) });
        }
    }

    fn retry_later(&mut self, error: &anyhow::Error) {
        if self.retry_at.is_none() {
            let error = with_causes(&**error);
            tracing::warn!(
                error,
                "cannot read the lock files of some crates; trying again in a minute"
            );
            self.retry_at = Some(Instant::now() + RETRY_INTERVAL);
        }
    }
}
