//! openraft's state machine, on top of the state store. Each batch of entries becomes one `WriteBatch` with the events, the projections,
//! the last applied ID and the membership. Callers are answered only after it is written.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use cratekeeper_base::spawn_blocking;
use cratekeeper_domain::{StreamId, UpstreamCrateId};
use cratekeeper_faults::point;
use cratekeeper_state::{
    AppendOutcome, Family, LogIndex, META_APPLIED, META_MEMBERSHIP, Progress, StagedWrites, State,
    StorageError, append, catch_defect, removed_node,
};
use cratekeeper_wire::pb::peer as pb;
use cratekeeper_wire::pb::state::Head;
use cratekeeper_wire::{EventKind, decode_append};
use futures::{FutureExt, Stream, StreamExt};
use openraft::storage::{ApplyResponder, EntryResponder, RaftStateMachine};
use openraft::{EntryPayload, OptionalSend};
use prost::Message;

use crate::delays::Delays;
use crate::disk_condition::PendingWrites;
use crate::disk_space::bytes_below;
use crate::raft_types::convert;
use crate::raft_types::{
    ApplyOutcome, Entry, LogId, Membership, RaftRows, SnapshotMeta, StoredMembership, TypeConfig,
};
#[cfg(feature = "simulation")]
use crate::simulated_disk::{DiskWork, wait_while_hung};
use crate::snapshot::Snapshot;
use crate::snapshot::{SnapshotBuilder, SnapshotDirectory, Snapshots};

/// One write holds at most this many entries and roughly this many bytes of proposals.
const BATCH_ENTRIES_MAX: usize = 512;
const BATCH_BYTES_MAX: usize = 4 << 20;
const PROGRESS_INTERVAL: Duration = Duration::from_secs(1);

pub(crate) struct StateMachine {
    state: Arc<State>,
    snapshots: Arc<Snapshots>,
    delays: Arc<Delays>,
    writes: PendingWrites,
}

type Responder = ApplyResponder<TypeConfig>;

impl StateMachine {
    pub(crate) fn new(
        state: Arc<State>,
        snapshots: Arc<Snapshots>,
        delays: Arc<Delays>,
        writes: PendingWrites,
    ) -> StateMachine {
        StateMachine { state, snapshots, delays, writes }
    }

    /// Runs during a checkpoint. That needs many syncs, so it makes progress as long as its files change.
    async fn watch_checkpoint(&self) -> Infallible {
        let (pending, mut before) = (self.writes.begin(), None);
        loop {
            tokio::time::sleep(PROGRESS_INTERVAL).await;
            let paths =
                [self.state.live().raw().path().to_owned(), self.snapshots.directory.clone()];
            let sizes = spawn_blocking(move || paths.map(|path| bytes_below(&path))).await.ok();
            if std::mem::replace(&mut before, sizes) != sizes {
                pending.note_progress();
            }
        }
    }

    fn apply_batch(&self, batch: Vec<(Entry, Option<Responder>)>) -> Result<(), StorageError> {
        let Some(last) = batch.last().map(|(entry, _)| entry.log_id) else { return Ok(()) };
        let started = Instant::now();

        let live = self.state.live();
        let writing = self.state.writing.lock();
        let hot_rows = &self.state.hot_rows;
        hot_rows.follow_generation(&live);
        let mut staged = StagedWrites::new(&live).cached_in(hot_rows);
        let mut head = live.head()?;

        let mut changes = BatchChanges::default();
        let mut answers = Vec::with_capacity(batch.len());
        for (entry, responder) in batch {
            let applying = || apply_entry(&mut staged, &mut head, &mut changes, &entry);
            let answer =
                catch_defect(applying).map_err(|error| with_advice(error, entry.log_id))?;
            answers.push((responder, answer));
        }

        // This is a part of the same write, so that no entry is skipped or applied twice after a crash.
        let applied = convert::log_id_to_pb(&last).encode_to_vec();
        staged.put(Family::Meta, META_APPLIED, applied);
        point!("apply-before-write");
        staged.write()?;
        drop(writing);
        point!("apply-written");

        // The caches come first: whoever learns of the progress must not read older data from them.
        self.state.wrote(&changes.streams)?;
        self.state.upstream_files.forget_licensed(&changes.licensed);
        self.state.advance(Progress { applied: LogIndex(last.index), sequence: head.sequence });
        measure(started, answers.len(), changes.events_by_kind);

        point!("apply-before-answers");
        for (responder, answer) in answers {
            if let Some(responder) = responder {
                responder.send(answer);
            }
        }
        Ok(())
    }
}

/// Every node stops at an entry that cannot be applied, so its error tells the operator how to recover.
fn with_advice(error: StorageError, entry: LogId) -> StorageError {
    let StorageError::Defect(why) = error else { return error };
    StorageError::Defect(format!(
        "cannot apply log entry {}: {why}. Unless a newer release wrote it, this is a defect in Cratekeeper, not in your data. \
         Keep all data directories, and follow \"Recover from an entry that cannot be applied\" in the documentation",
        entry.index
    ))
}

/// What a batch has changed.
#[derive(Default)]
struct BatchChanges {
    streams: BTreeSet<StreamId>,
    /// Mirrored crates for which a license was recorded. If something else has changed, too, their stream is in `streams`.
    licensed: BTreeSet<UpstreamCrateId>,
    events_by_kind: BTreeMap<String, u64>,
}

impl BatchChanges {
    fn add(&mut self, stream: StreamId, kind: String) {
        match stream {
            StreamId::Upstream(krate) if kind == EventKind::LicenseRead.name() => {
                self.licensed.insert(krate);
            }
            stream => {
                self.streams.insert(stream);
            }
        }
        *self.events_by_kind.entry(kind).or_default() += 1;
    }
}

fn measure(started: Instant, entries: usize, kinds: BTreeMap<String, u64>) {
    metrics::histogram!("cratekeeper_raft_apply_duration_seconds")
        .record(started.elapsed().as_secs_f64());
    metrics::histogram!("cratekeeper_raft_apply_entries").record(entries as f64);
    for (kind, events) in kinds {
        metrics::counter!("cratekeeper_events_applied_total", "type" => kind).increment(events);
    }
}

fn apply_entry(
    staged: &mut StagedWrites<'_>,
    head: &mut Head,
    changes: &mut BatchChanges,
    entry: &Entry,
) -> Result<ApplyOutcome, StorageError> {
    match &entry.payload {
        EntryPayload::Blank => Ok(ApplyOutcome::Nothing),
        EntryPayload::Membership(membership) => {
            note_removed(staged, membership)?;
            let stored = StoredMembership::new(Some(entry.log_id), membership.clone());
            staged.put(
                Family::Meta,
                META_MEMBERSHIP,
                convert::stored_membership_to_pb(&stored).encode_to_vec(),
            );
            Ok(ApplyOutcome::Nothing)
        }
        EntryPayload::Normal(proposal) => {
            let proposed = decode_append(proposal.bytes.clone())
                .map_err(|error| StorageError::Defect(error.to_string()))?;
            let events: Vec<(StreamId, String)> = proposed
                .events
                .iter()
                .filter_map(|event| {
                    Some((StreamId::parse(&event.stream).ok()?, event.kind.clone()))
                })
                .collect();
            match append(staged, head, proposed)? {
                AppendOutcome::Conflict => Ok(ApplyOutcome::Conflict),
                AppendOutcome::Stored { sequence } => {
                    for (stream, kind) in events {
                        changes.add(stream, kind);
                    }
                    Ok(ApplyOutcome::Stored { sequence })
                }
            }
        }
    }
}

/// Records which nodes leave the membership. Node IDs are never reused, so a removed node stays out permanently, whatever certificate it
/// has.
fn note_removed(staged: &mut StagedWrites<'_>, next: &Membership) -> Result<(), StorageError> {
    let Some(before) = staged.get_message::<pb::StoredMembership>(Family::Meta, META_MEMBERSHIP)?
    else {
        return Ok(());
    };
    for member in before.membership.unwrap_or_default().members {
        if next.get_node(&member.node).is_none() {
            staged.put(Family::Meta, &removed_node(member.node), Vec::new());
        }
    }
    Ok(())
}

fn bytes_of(entry: &Entry) -> usize {
    match &entry.payload {
        EntryPayload::Normal(proposal) => proposal.bytes.len(),
        EntryPayload::Blank | EntryPayload::Membership(_) => 0,
    }
}

impl RaftStateMachine<TypeConfig> for StateMachine {
    type SnapshotData = SnapshotDirectory;
    type SnapshotBuilder = SnapshotBuilder;

    async fn applied_state(&mut self) -> Result<(Option<LogId>, StoredMembership), io::Error> {
        let live = self.state.live();
        Ok((live.applied()?, live.membership()?))
    }

    async fn apply<Strm>(&mut self, mut entries: Strm) -> Result<(), io::Error>
    where
        Strm: Stream<Item = Result<EntryResponder<TypeConfig>, io::Error>> + Unpin + OptionalSend,
    {
        while let Some(first) = entries.next().await {
            let mut batch = vec![first?];
            let mut bytes = bytes_of(&batch[0].0);
            // Entries that are ready join the batch, but it does not wait for more.
            while batch.len() < BATCH_ENTRIES_MAX && bytes < BATCH_BYTES_MAX {
                let Some(Some(next)) = entries.next().now_or_never() else {
                    break;
                };
                let next = next?;
                bytes += bytes_of(&next.0);
                batch.push(next);
            }

            let _pending = self.writes.begin();
            #[cfg(feature = "simulation")]
            wait_while_hung(&self.snapshots.directory, DiskWork::Apply).await;
            self.apply_batch(batch).inspect_err(|error| self.state.note(error))?;
        }
        Ok(())
    }

    /// Takes the checkpoint here, never at the same time as apply. Hashing and publishing the checkpoint run in parallel with apply.
    async fn try_create_snapshot_builder(&mut self, force: bool) -> Option<SnapshotBuilder> {
        // openraft forces a build at the start if the snapshot ends before the log. With an older one, the node can serve, and retry later.
        let required = force && self.snapshots.newest().is_none();
        let taking = async {
            #[cfg(feature = "simulation")]
            wait_while_hung(&self.snapshots.directory, DiskWork::Checkpoint).await;
            self.snapshots.begin(self.state.live(), required).await
        };
        tokio::select! {
            biased;
            never = self.watch_checkpoint() => match never {},
            builder = self.delays.wait_for_disk(taking) => Some(builder),
        }
    }

    async fn get_snapshot_builder(&mut self) -> SnapshotBuilder {
        self.snapshots.begin(self.state.live(), true).await
    }

    /// Copies, opens and checks a whole state. On Raft's own threads, this would delay the answers to heartbeats.
    async fn install_snapshot(
        &mut self,
        meta: &SnapshotMeta,
        snapshot: SnapshotDirectory,
    ) -> Result<(), io::Error> {
        let (snapshots, state, meta) = (self.snapshots.clone(), self.state.clone(), meta.clone());
        spawn_blocking(move || snapshots.install(&state, &meta, snapshot))
            .await?
            .inspect_err(|error| self.state.note(error))?;
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> Result<Option<Snapshot>, io::Error> {
        Ok(self.snapshots.newest())
    }
}

#[cfg(test)]
mod tests {
    use openraft::StorageError;
    use openraft::testing::log::{StoreBuilder, Suite};
    use tempfile::TempDir;

    use super::*;
    use crate::raft::log_store::LogStore;

    struct Stores;

    impl StoreBuilder<TypeConfig, LogStore, StateMachine, TempDir> for Stores {
        async fn build(
            &self,
        ) -> Result<(TempDir, LogStore, StateMachine), StorageError<TypeConfig>> {
            let directory = tempfile::tempdir().expect("a directory");
            let log = LogStore::open(&directory.path().join("raftlog")).expect("a log");
            let state = State::open(&directory.path().join("state"), 10, 1 << 20).expect("a state");
            let snapshots =
                Snapshots::open(&directory.path().join("snapshots"), "suite").expect("snapshots");
            let machine = StateMachine::new(
                Arc::new(state),
                Arc::new(snapshots),
                Arc::default(),
                PendingWrites::default(),
            );
            Ok((directory, log, machine))
        }
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn openraft_accepts_the_log_and_the_state_machine() {
        Suite::test_all(Stores).await.expect("the contract holds");
    }
}
