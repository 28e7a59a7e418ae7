//! The advisories about public packages that this node knows. They are too many for the history. So the leader writes their list to a record, and every node
//! keeps it in memory, and on its disk for a start without the store. A node only ever replaces its list with a later one.

mod reader;
mod record;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use cratekeeper_cluster::Cluster;
use cratekeeper_domain::{PublicAdvisories, PublicAdvisory, PublicId};
use cratekeeper_store::{Shelf, ShelfError, Store};
use cratekeeper_upstream::OsvSource;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout, timeout_at};

use super::advisories::FIRST_TIMEOUT;
use super::failure::MirrorFailure;
use crate::causes::with_causes;
use reader::Reader;
use record::{Record, Status};

/// How often a node looks for a later list in the store. It reads a few bytes for that.
const FOLLOW_INTERVAL: Duration = Duration::from_secs(10);
/// The same while clients wait for the first list.
const FIRST_FOLLOW_INTERVAL: Duration = Duration::from_millis(500);
/// Time for which a starting node waits for the store, before it uses the list on its disk.
const START_TIMEOUT: Duration = Duration::from_secs(3);

pub(crate) struct Osv {
    source: Option<OsvSource>,
    /// Whether the node has a source, or an upstream with public packages.
    is_needed: bool,
    record: Record,
    copy: Record,
    known: watch::Sender<Known>,
    started: Instant,
}

struct Known {
    list: Option<PublicAdvisories>,
    /// Whether the node has looked for a list on its disk and in the store.
    has_looked: bool,
    /// When the source was last read, as far as this list shows: by the clock of the reader, and when this node learned of it.
    read_ms: u64,
    advanced: Instant,
}

impl Osv {
    /// Without a source, a node with a public upstream still uses the list that others have recorded.
    pub(crate) fn new(
        source: Option<OsvSource>,
        has_public_upstream: bool,
        store: &Store,
        data_dir: &Path,
    ) -> Osv {
        let (is_needed, started) = (source.is_some() || has_public_upstream, Instant::now());
        Osv {
            source,
            is_needed,
            record: Record::new(store.public_records()),
            copy: Record::new(Shelf::directory(data_dir.join("osv"))),
            known: watch::Sender::new(Known {
                list: None,
                has_looked: !is_needed,
                read_ms: 0,
                advanced: started,
            }),
            started,
        }
    }

    pub(crate) fn about(&self, id: &PublicId) -> Vec<PublicAdvisory> {
        self.about_name(id.name())
    }

    /// The name must not be that of an own package: strangers publish malware under the private names of others.
    pub(crate) fn about_name(&self, name: &str) -> Vec<PublicAdvisory> {
        self.list().map(|it| it.about(name)).unwrap_or_default()
    }

    /// Returns a number that grows with each change, and is equal on all nodes that have the same list. It is 0 without a list.
    pub(crate) fn revision(&self) -> u64 {
        let known = self.known.borrow();
        known.list.as_ref().map_or(0, PublicAdvisories::revision)
    }

    pub(crate) fn has_source(&self) -> bool {
        self.source.is_some()
    }

    /// Waits until malware can be recognized, but only in the first seconds after the start. Without a source, there may never be a list.
    pub(crate) async fn ready(&self) -> Result<(), MirrorFailure> {
        let is_ready = |it: &Known| it.has_looked && (it.list.is_some() || !self.has_source());
        if is_ready(&self.known.borrow()) {
            return Ok(());
        }
        let mut changes = self.known.subscribe();
        let waiting = async { changes.wait_for(is_ready).await.is_ok() };
        match timeout_at(self.started + FIRST_TIMEOUT, waiting).await {
            Ok(true) => Ok(()),
            Ok(false) | Err(_) => Err(MirrorFailure::without_advisories()),
        }
    }

    /// Keeps the list current. Returns only if the node needs none.
    pub(crate) async fn maintain(self: Arc<Osv>, cluster: Cluster, spool_dir: PathBuf) {
        if !self.is_needed {
            return;
        }
        self.measure();
        self.start().await;
        let reading = async {
            if let Some(source) = &self.source {
                let mut reader = Reader::new(&self, source, &spool_dir);
                Box::pin(reader.keep_reading(&cluster)).await;
            }
        };
        tokio::join!(self.keep_following(), reading);
    }

    async fn start(&self) {
        match self.copy.list().await {
            Ok(stored) => self.known.send_modify(|known| known.list = stored.list),
            Err(error) => {
                let error = with_causes(&error);
                tracing::warn!(error, "cannot read this node's copy of the OSV advisories");
            }
        }
        // The copy can be weeks old. If the store fails, the next attempt logs the reason.
        drop(timeout(START_TIMEOUT, self.follow()).await);
        self.known.send_modify(|known| known.has_looked = true);
    }

    async fn keep_following(&self) {
        let mut has_failed = false;
        loop {
            let is_urgent = self.has_source() && self.revision() == 0 && !has_failed;
            sleep(if is_urgent {
                FIRST_FOLLOW_INTERVAL
            } else {
                FOLLOW_INTERVAL
            })
            .await;
            let followed = self.follow().await;
            if let (Err(error), false) = (&followed, has_failed) {
                let error = with_causes(error);
                tracing::warn!(
                    error,
                    "cannot look for new OSV advisories in the store; the known ones stay in use"
                );
            }
            has_failed = !matches!(followed, Ok(true));
        }
    }

    /// Loads the recorded list if it is later. Returns false if the record lacks the list that it announces.
    async fn follow(&self) -> Result<bool, ShelfError> {
        let status = self.record.status().await?;
        if status.revision > self.revision()
            && let Some(list) = self.record.list().await?.list
        {
            self.adopt(list).await;
        }
        let is_current = status.revision <= self.revision();
        if is_current {
            self.note_status(&status);
        }
        Ok(is_current)
    }

    fn list(&self) -> Option<PublicAdvisories> {
        self.known.borrow().list.clone()
    }

    /// Uses a list from now on, unless the node has a later one.
    async fn adopt(&self, list: PublicAdvisories) {
        let is_later = self.known.send_if_modified(|known| {
            let is_later = known
                .list
                .as_ref()
                .is_none_or(|it| it.revision() < list.revision());
            if is_later {
                known.list = Some(list.clone());
            }
            is_later
        });
        if is_later && let Err(error) = self.copy.put(&list).await {
            let error = with_causes(&error);
            tracing::warn!(error, "cannot write this node's copy of the OSV advisories");
        }
    }

    fn note_status(&self, status: &Status) {
        self.known.send_modify(|known| {
            if known.read_ms != status.read_ms {
                (known.read_ms, known.advanced) = (status.read_ms, Instant::now());
            }
        });
        self.measure();
    }

    fn measure(&self) {
        if self.has_source() {
            let read = Duration::from_millis(self.known.borrow().read_ms);
            let newest_s = self.list().map_or(0, |list| list.newest_s());
            metrics::gauge!("cratekeeper_osv_read_timestamp_seconds").set(read.as_secs_f64());
            metrics::gauge!("cratekeeper_osv_newest_timestamp_seconds").set(newest_s as f64);
        }
    }
}
