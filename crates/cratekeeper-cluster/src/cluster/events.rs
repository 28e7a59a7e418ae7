//! Queries about the event log, its hash chain, and events that the caller already knows. They need no check that the node is current:
//! each node has a prefix of the same log. Backups, webhooks and the start of a node read as far as that prefix reaches.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use bytes::Bytes;
use cratekeeper_domain::{Checksum, Mark, Package, PackageVersion, RecordedEvent, StreamId};
use cratekeeper_state::{history, package_search, sbom_rows, version_changes};
use tokio::sync::watch;

use super::Cluster;
use crate::api::{HistoryHead, ReadError};

/// Size of the records that [`Cluster::events_in`] holds in memory, unless a single one is larger.
const EVENT_BATCH_BYTES: usize = 256 << 10;

impl Cluster {
    /// Returns the event with this sequence, if the history here reaches it.
    pub fn event(&self, sequence: u64) -> Result<Option<RecordedEvent>, ReadError> {
        Ok(history::find_event(&self.node.state().live(), sequence)?)
    }

    /// Returns the events after sequence `after` up to `until`, in order. They are read when needed, in batches of a limited size. The iterator
    /// also ends at the newest event, and after an error.
    pub fn events_in(
        &self,
        after: u64,
        until: u64,
    ) -> impl Iterator<Item = Result<RecordedEvent, ReadError>> + Send + '_ {
        let state = self.node.state();
        let read_batch =
            move |after| history::records(&state.live(), after, until, EVENT_BATCH_BYTES);
        history::in_batches(after, read_batch).map(|event| Ok(event?))
    }

    /// Returns up to `limit` events after sequence `after`, in order.
    pub fn events(&self, after: u64, limit: usize) -> Result<Vec<RecordedEvent>, ReadError> {
        Ok(history::events(&self.node.state().live(), after, limit)?)
    }

    /// Returns up to `limit` events of one stream, newest first: those before position `before` in the stream, or all.
    pub fn stream_events(
        &self,
        stream: &StreamId,
        before: Option<u64>,
        limit: usize,
    ) -> Result<Vec<RecordedEvent>, ReadError> {
        let live = self.node.state().live();
        Ok(history::stream_events(&live, stream, before, limit)?)
    }

    /// Sequence of the newest applied event. The receiver is notified when it grows.
    pub fn sequence(&self) -> watch::Receiver<u64> {
        self.node.state().sequence()
    }

    /// The chain hash at a sequence, if the history here reaches it.
    pub fn chain_hash_at(&self, sequence: u64) -> Result<Option<[u8; 32]>, ReadError> {
        Ok(cratekeeper_state::chain_hash_at(&self.node.state().live(), sequence)?)
    }

    /// Hex chain hash at a sequence, if the history here reaches it.
    pub fn chain_at(&self, sequence: u64) -> Result<Option<String>, ReadError> {
        Ok(history::chain_at(&self.node.state().live(), sequence)?)
    }

    /// The history of this node, up to the newest event applied here.
    pub fn history(&self) -> Result<HistoryHead, ReadError> {
        self.node.history_here()
    }

    /// Returns stored records after sequence `after` up to `until`, in order and byte for byte. Returns at least one if there is any, then
    /// as many as fit into `bytes_max`.
    pub fn records(
        &self,
        after: u64,
        until: u64,
        bytes_max: usize,
    ) -> Result<Vec<Bytes>, ReadError> {
        let live = self.node.state().live();
        Ok(history::records(&live, after, until, bytes_max)?)
    }

    /// The time of the newest event that this node has applied.
    pub fn newest_event_time_ms(&self) -> Result<u64, ReadError> {
        Ok(self.node.state().live().head()?.time_ms)
    }

    /// Returns what is known about each upload of a package, by sequence. Reads one event for each, so it blocks for a moment.
    pub fn package_facts(&self, package: &Package) -> Result<BTreeMap<u64, Vec<u8>>, ReadError> {
        let live = self.node.state().live();
        let versions = package.versions.values();
        let available = versions.filter(|version| version.mark != Mark::Removed);
        let mut facts = BTreeMap::new();
        for file in available.flat_map(|version| version.files.values()) {
            if let Entry::Vacant(new) = facts.entry(file.sequence) {
                new.insert(package_search::facts(&live, file.sequence)?);
            }
        }
        Ok(facts)
    }

    /// Like [`Cluster::package_facts`], but only about one build of a version. Also returns those of versions that were removed.
    pub fn build_facts(
        &self,
        version: &PackageVersion,
        build: &str,
    ) -> Result<BTreeMap<u64, Vec<u8>>, ReadError> {
        let live = self.node.state().live();
        let mut facts = BTreeMap::new();
        for file in version.files.values().filter(|file| file.build == build) {
            if let Entry::Vacant(new) = facts.entry(file.sequence) {
                new.insert(package_search::uncached_facts(&live, file.sequence)?);
            }
        }
        Ok(facts)
    }

    /// Returns whether an event only adds files to a version that existed before.
    pub fn adds_files(&self, recorded: &RecordedEvent) -> Result<bool, ReadError> {
        let live = self.node.state().live();
        Ok(version_changes::adds_files(&live, recorded)?)
    }

    /// Returns the lists that the event with this sequence has replaced or removed. Other releases may still have the same ones.
    pub fn dropped_sboms(&self, sequence: u64) -> Result<Vec<Checksum>, ReadError> {
        Ok(sbom_rows::dropped(&self.node.state().live(), sequence)?)
    }
}
