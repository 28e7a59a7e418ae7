//! Receives a snapshot from the leader. Data that is already here is not sent again.

mod inbox;

use std::path::{Path, PathBuf};
use std::time::Duration;

use cratekeeper_base::{BlockingTask, spawn_blocking};
use cratekeeper_faults::point;
use cratekeeper_wire::pb::peer as pb;
use cratekeeper_wire::pb::peer::snapshot_part::Part;
use cratekeeper_wire::pb::peer::snapshot_reply::Reply;
use futures::{Stream, StreamExt};
use prost::Message;
use tokio::sync::{OwnedMutexGuard, mpsc};
use tokio::time::timeout;
use tonic::{Code, Status};

use self::inbox::{Inbox, Refusal};
use super::send::STALL_TIMEOUT;
use crate::raft_types::Vote;
use crate::raft_types::convert::{vote_from_pb, vote_to_pb};
use crate::snapshot::Snapshot;
use crate::snapshot::manifest::{SnapshotManifest, meta};

const ACKNOWLEDGE_BYTES: u64 = 4 * 1024 * 1024;
/// While a blocking step runs, the sender gets a sign of life this often.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(5);

/// What this node accepts.
pub(crate) struct Intake {
    /// `data/incoming`.
    pub(crate) incoming: PathBuf,
    pub(crate) cluster: String,
    /// The newest state format that this node can read.
    pub(crate) state_format: u32,
    /// Held until this snapshot is installed or the transfer has failed.
    #[expect(dead_code, reason = "held, not read")]
    pub(crate) turn: OwnedMutexGuard<()>,
}

/// Runs until the snapshot is installed or the transfer has failed, and reports the result to the sender. `install` hands the finished
/// directory to Raft. It returns this node's vote, or the reason why Raft rejected the snapshot.
pub(crate) async fn receive_snapshot<S, I, F>(
    parts: S,
    replies: mpsc::Sender<Result<pb::SnapshotReply, Status>>,
    intake: Intake,
    install: I,
) where
    S: Stream<Item = Result<pb::SnapshotPart, Status>> + Unpin,
    I: FnOnce(Vote, Snapshot) -> F,
    F: Future<Output = Result<Vote, String>>,
{
    let mut reception = Reception { parts, replies, stored: 0, syncing: Vec::new() };
    let reply = match reception.run(&intake, install).await {
        Ok(vote) => Reply::Installed(vote_to_pb(&vote)),
        Err(refusal) => {
            let Refusal { reason, resumable } = refusal;
            tracing::warn!(reason, "rejected an incoming snapshot");
            Reply::Failure(pb::SnapshotFailure { reason, resumable })
        }
    };
    // Release the turn before the reply. A sender that retries right after the reply must not find it taken.
    drop(intake);
    reception.reply(reply).await;
}

struct Reception<S> {
    parts: S,
    replies: mpsc::Sender<Result<pb::SnapshotReply, Status>>,
    /// Bytes of chunks received since Begin.
    stored: u64,
    /// Syncs of complete files, which run while other files arrive.
    syncing: Vec<BlockingTask<Result<(), Refusal>>>,
}

impl<S> Reception<S>
where
    S: Stream<Item = Result<pb::SnapshotPart, Status>> + Unpin,
{
    async fn run<I, F>(&mut self, intake: &Intake, install: I) -> Result<Vote, Refusal>
    where
        I: FnOnce(Vote, Snapshot) -> F,
        F: Future<Output = Result<Vote, String>>,
    {
        let Part::Begin(begin) = self.part().await? else {
            return Err(Refusal::new("a transfer must start with a manifest"));
        };
        let (vote, manifest) = open_begin(&begin)?;
        check(&manifest, intake)?;
        let meta = meta(&manifest).map_err(|error| Refusal::new(error.to_string()))?;

        let incoming = intake.incoming.clone();
        let inbox = self.blocking(move || open_inbox(&incoming, manifest)).await?;
        point!("receive-begun");
        let have = inbox.have();
        self.reply(Reply::Have(pb::SnapshotHave { bytes: have })).await;
        let taken = self.take_chunks(inbox).await;
        // Wait for all syncs, whatever the result, so that none still runs during the next transfer.
        let synced = self.sync_all().await;
        let inbox = taken?;
        synced?;
        let snapshot = self.blocking(move || inbox.finish()).await?;
        point!("receive-finished");
        let installing = install(vote, Snapshot { meta, snapshot });
        self.while_working(installing).await.map_err(Refusal::new)
    }

    /// Stores chunks until End arrives.
    async fn take_chunks(&mut self, mut inbox: Inbox) -> Result<Inbox, Refusal> {
        let mut acknowledged = 0;
        loop {
            match self.part().await? {
                Part::Chunk(chunk) => {
                    let bytes = chunk.data.len() as u64;
                    let storing = move || inbox.store(&chunk).map(|complete| (inbox, complete));
                    let (same, complete) = self.blocking(storing).await?;
                    inbox = same;
                    if let Some(file) = complete {
                        let syncing = spawn_blocking(move || file.sync());
                        self.syncing.push(syncing);
                    }
                    metrics::counter!("cratekeeper_snapshot_received_bytes_total").increment(bytes);
                    self.stored += bytes;
                }
                Part::End(_) => return Ok(inbox),
                Part::Begin(_) => return Err(Refusal::new("a transfer can start only once")),
            }
            if self.stored - acknowledged >= ACKNOWLEDGE_BYTES {
                acknowledged = self.stored;
                self.acknowledge().await;
            }
        }
    }

    async fn sync_all(&mut self) -> Result<(), Refusal> {
        let mut outcome = Ok(());
        for syncing in std::mem::take(&mut self.syncing) {
            outcome = outcome.and(self.finish(syncing).await);
        }
        outcome
    }

    async fn part(&mut self) -> Result<Part, Refusal> {
        let part = timeout(STALL_TIMEOUT, self.parts.next())
            .await
            .map_err(|_| Refusal::new("the sender has stalled"))?;
        match part {
            Some(Ok(pb::SnapshotPart { part: Some(part) })) => Ok(part),
            Some(Ok(_)) => {
                Err(Refusal::new("the sender runs a release that this node does not support"))
            }
            Some(Err(status)) => Err(Refusal {
                reason: format!("the transfer broke: {}", status.message()),
                // Corrupted on the way, so the next attempt may succeed.
                resumable: status.code() == Code::DataLoss,
            }),
            None => Err(Refusal::new("the transfer ended early")),
        }
    }

    async fn blocking<T: Send + 'static>(
        &mut self,
        work: impl FnOnce() -> Result<T, Refusal> + Send + 'static,
    ) -> Result<T, Refusal> {
        self.finish(spawn_blocking(work)).await
    }

    async fn finish<T: 'static>(
        &mut self,
        work: BlockingTask<Result<T, Refusal>>,
    ) -> Result<T, Refusal> {
        match self.while_working(work).await {
            Ok(done) => done,
            Err(join) => Err(Refusal::new(format!("cannot store the snapshot: {join}"))),
        }
    }

    async fn while_working<T>(&mut self, work: impl Future<Output = T>) -> T {
        let mut work = std::pin::pin!(work);
        loop {
            match timeout(PROGRESS_INTERVAL, work.as_mut()).await {
                Ok(done) => return done,
                Err(_) => self.acknowledge().await,
            }
        }
    }

    async fn acknowledge(&mut self) {
        self.reply(Reply::Ack(pb::SnapshotAck { bytes: self.stored })).await;
    }

    /// Ignores errors: if the sender has gone away, its parts end, and that is noticed.
    async fn reply(&mut self, reply: Reply) {
        let reply = pb::SnapshotReply { reply: Some(reply) };
        let _ = timeout(STALL_TIMEOUT, self.replies.send(Ok(reply))).await;
    }
}

fn open_begin(begin: &pb::SnapshotBegin) -> Result<(Vote, SnapshotManifest), Refusal> {
    if begin.vote.is_empty() {
        return Err(Refusal::new("a transfer must start with a vote"));
    }
    let unreadable =
        |error| Refusal::new(format!("cannot read the manifest of the transfer: {error}"));
    let vote = pb::Vote::decode(begin.vote.clone()).map_err(unreadable)?;
    let manifest = SnapshotManifest::decode(begin.manifest.clone()).map_err(unreadable)?;
    Ok((vote_from_pb(&vote), manifest))
}

fn check(manifest: &SnapshotManifest, intake: &Intake) -> Result<(), Refusal> {
    if manifest.cluster != intake.cluster {
        return Err(Refusal::new(format!(
            "the snapshot is from cluster `{}`, but this node belongs to `{}`",
            manifest.cluster, intake.cluster
        )));
    }
    if manifest.min_reader_format > intake.state_format {
        return Err(Refusal::new(format!(
            "the snapshot (format {}, RocksDB {}) needs support for format {}, but this node supports up to {}: upgrade it first",
            manifest.state_format,
            manifest.rocksdb,
            manifest.min_reader_format,
            intake.state_format
        )));
    }
    Ok(())
}

fn open_inbox(incoming: &Path, manifest: SnapshotManifest) -> Result<Inbox, Refusal> {
    std::fs::create_dir_all(incoming)?;
    Inbox::open(incoming, manifest)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use cratekeeper_wire::pb::peer::SnapshotFile;
    use tokio_stream::wrappers::ReceiverStream;

    use super::*;
    use crate::peer::snapshot::send::{SendFailure, Transfer};
    use crate::snapshot::manifest::{SnapshotDirectory, describe_file};

    const MIB: usize = 1024 * 1024;

    /// A sender with a snapshot, and the directory that receives it.
    struct Pair {
        source: tempfile::TempDir,
        incoming: tempfile::TempDir,
        turn: Arc<tokio::sync::Mutex<()>>,
    }

    struct Attempt {
        outcome: Result<Vote, SendFailure>,
        chunk_bytes: usize,
        installed: Option<SnapshotDirectory>,
    }

    impl Pair {
        fn new() -> Pair {
            let pair = Pair {
                source: tempfile::tempdir().unwrap(),
                incoming: tempfile::tempdir().unwrap(),
                turn: Arc::default(),
            };
            pair.write("000007.sst", &vec![1; 3 * MIB + 17]);
            pair.write("000009.sst", &vec![2; 2 * MIB]);
            pair.write("CURRENT", b"MANIFEST-000005\n");
            pair.write("EMPTY", b"");
            pair
        }

        fn write(&self, name: &str, bytes: &[u8]) {
            std::fs::write(self.source.path().join(name), bytes).unwrap();
        }

        fn snapshot(&self) -> SnapshotDirectory {
            let file = |name: &&str| describe_file(self.source.path(), name).unwrap();
            let names = ["000007.sst", "000009.sst", "CURRENT", "EMPTY"];
            let files: Vec<SnapshotFile> = names.iter().map(file).collect();
            let manifest = SnapshotManifest {
                cluster: "c1".into(),
                membership: Some(pb::StoredMembership::default()),
                min_reader_format: 1,
                files,
                ..SnapshotManifest::default()
            };
            SnapshotDirectory::new(self.source.path().to_owned(), manifest)
        }

        /// `meddle` sees every part on its way and may change it. `None` breaks the connection.
        async fn send(
            &self,
            snapshot: &SnapshotDirectory,
            mut meddle: impl FnMut(pb::SnapshotPart) -> Option<pb::SnapshotPart> + Send + 'static,
        ) -> Attempt {
            self.send_over(snapshot, move |part| meddle(part).map(Ok)).await
        }

        /// Like `send`, but `carry` may also replace a part with an error of the connection.
        async fn send_over(
            &self,
            snapshot: &SnapshotDirectory,
            mut carry: impl FnMut(pb::SnapshotPart) -> Option<Result<pb::SnapshotPart, Status>>
            + Send
            + 'static,
        ) -> Attempt {
            let (parts, mut on_the_way) = mpsc::channel::<pb::SnapshotPart>(1);
            let (arriving, arrived) = mpsc::channel(1);
            let (replies, answers) = mpsc::channel(4);
            let meddler = tokio::spawn(async move {
                let mut chunk_bytes = 0;
                while let Some(part) = on_the_way.recv().await {
                    let Some(part) = carry(part) else { break };
                    if let Ok(pb::SnapshotPart { part: Some(Part::Chunk(chunk)) }) = &part {
                        chunk_bytes += chunk.data.len();
                    }
                    if arriving.send(part).await.is_err() {
                        break;
                    }
                }
                chunk_bytes
            });
            let intake = Intake {
                incoming: self.incoming.path().to_owned(),
                cluster: "c1".to_owned(),
                state_format: 1,
                turn: self.turn.clone().lock_owned().await,
            };
            let mut installed = None;
            let install = |_, snapshot: Snapshot| {
                installed = Some(snapshot.snapshot);
                futures::future::ready(Ok(Vote::new(9, 2)))
            };
            let receiving =
                receive_snapshot(ReceiverStream::new(arrived), replies, intake, install);
            let transfer = Transfer {
                parts,
                replies: ReceiverStream::new(answers),
                acknowledged: 0,
                sent: 0,
                pace: None,
            };
            let sending = transfer.run(Vote::new_committed(3, 1), snapshot.clone());
            let ((), outcome) = tokio::join!(receiving, sending);
            Attempt { outcome, chunk_bytes: meddler.await.unwrap(), installed }
        }

        fn assert_arrived(&self, attempt: &Attempt) {
            assert_eq!(attempt.outcome, Ok(Vote::new(9, 2)));
            let there = attempt.installed.as_ref().unwrap();
            for file in &there.manifest.files {
                let (sent, arrived) = (self.source.path(), there.path.as_path());
                let read = |directory: &Path| std::fs::read(directory.join(&file.name)).unwrap();
                assert!(read(sent) == read(arrived), "{}", file.name);
            }
            let reopened = SnapshotDirectory::open(there.path.clone()).unwrap();
            assert_eq!(reopened.manifest, there.manifest);
        }
    }

    /// Breaks the connection at the given chunk, counted from 0.
    fn until(chunk: usize) -> impl FnMut(pb::SnapshotPart) -> Option<pb::SnapshotPart> + Send {
        let mut seen = 0;
        move |part| {
            seen += usize::from(matches!(part.part, Some(Part::Chunk(_))));
            (seen <= chunk).then_some(part)
        }
    }

    #[tokio::test]
    async fn a_snapshot_arrives_intact() {
        let pair = Pair::new();
        let attempt = pair.send(&pair.snapshot(), Some).await;
        pair.assert_arrived(&attempt);
        assert_eq!(attempt.chunk_bytes, 5 * MIB + 17 + 16);
    }

    #[tokio::test]
    async fn a_broken_transfer_resumes_where_it_stopped() {
        let pair = Pair::new();
        let snapshot = pair.snapshot();
        let broken = pair.send(&snapshot, until(5)).await;
        assert!(broken.outcome.is_err() && broken.installed.is_none());
        let resumed = pair.send(&snapshot, Some).await;
        pair.assert_arrived(&resumed);
        assert_eq!(broken.chunk_bytes + resumed.chunk_bytes, 5 * MIB + 17 + 16);
        // As if the answer was lost: all files are here, so the snapshot is only installed again.
        let again = pair.send(&snapshot, Some).await;
        pair.assert_arrived(&again);
        assert_eq!(again.chunk_bytes, 0);
    }

    #[tokio::test]
    async fn a_chunk_corrupted_in_transit_is_sent_again() {
        let pair = Pair::new();
        let snapshot = pair.snapshot();
        let mut seen = 0;
        let damaged = pair
            .send(&snapshot, move |mut part| {
                if let Some(Part::Chunk(chunk)) = &mut part.part {
                    seen += 1;
                    if seen == 3 {
                        let mut data = chunk.data.to_vec();
                        data[4711] ^= 1;
                        chunk.data = data.into();
                    }
                }
                Some(part)
            })
            .await;
        let failure = damaged.outcome.unwrap_err();
        assert_eq!(failure.to_string(), "`000007.sst` was corrupted in transit at 2097152");
        assert!(failure.resumable());
        let resumed = pair.send(&snapshot, Some).await;
        pair.assert_arrived(&resumed);
        assert_eq!(resumed.chunk_bytes, 3 * MIB + 17 + 16);
    }

    #[tokio::test]
    async fn a_transfer_resumes_after_the_connection_reports_corruption() {
        let pair = Pair::new();
        let snapshot = pair.snapshot();
        let damaged = pair.send_over(&snapshot, |_| Some(Err(Status::data_loss("damaged")))).await;
        assert!(damaged.installed.is_none() && damaged.chunk_bytes == 0);
        let failure = damaged.outcome.unwrap_err();
        assert_eq!(failure.to_string(), "the transfer broke: damaged");
        assert!(failure.resumable());
        pair.assert_arrived(&pair.send(&snapshot, Some).await);
    }

    #[tokio::test]
    async fn a_transfer_without_a_vote_is_refused() {
        let pair = Pair::new();
        let refused = pair
            .send(&pair.snapshot(), |mut part| {
                if let Some(Part::Begin(begin)) = &mut part.part {
                    begin.vote = bytes::Bytes::new();
                }
                Some(part)
            })
            .await;
        assert!(refused.installed.is_none() && refused.chunk_bytes == 0);
        let failure = refused.outcome.unwrap_err();
        assert_eq!(failure.to_string(), "a transfer must start with a vote");
        assert!(!failure.resumable());
    }

    #[tokio::test]
    async fn corruption_of_received_snapshot_files_is_detected() {
        let pair = Pair::new();
        let snapshot = pair.snapshot();
        // When the transfer breaks, one file is complete and one is incomplete. Then both become corrupt on this disk.
        pair.send(&snapshot, until(5)).await;
        let inbox = std::fs::read_dir(pair.incoming.path()).unwrap().next().unwrap().unwrap();
        for name in ["000007.sst", "000009.sst"] {
            let mut bytes = std::fs::read(inbox.path().join(name)).unwrap();
            bytes[0] ^= 1;
            std::fs::write(inbox.path().join(name), bytes).unwrap();
        }
        let attempt = pair.send(&snapshot, Some).await;
        let failure = attempt.outcome.unwrap_err();
        assert_eq!(failure.to_string(), "`000009.sst` does not match its announced checksum");
        let attempt = pair.send(&snapshot, Some).await;
        pair.assert_arrived(&attempt);
    }

    #[tokio::test]
    async fn snapshots_of_older_releases_are_verified_by_sha256() {
        let pair = Pair::new();
        let older = |flip: u8| {
            let mut manifest = pair.snapshot().manifest.as_ref().clone();
            for file in &mut manifest.files {
                file.blake3.clear();
                let content = std::fs::read(pair.source.path().join(&file.name)).unwrap();
                let mut sha256 = cratekeeper_domain::Checksum::of(&content).0.to_vec();
                sha256[0] ^= flip;
                file.sha256 = sha256.into();
            }
            SnapshotDirectory::new(pair.source.path().to_owned(), manifest)
        };
        let refused = pair.send(&older(1), Some).await;
        assert!(refused.outcome.is_err() && refused.installed.is_none());
        pair.assert_arrived(&pair.send(&older(0), Some).await);
    }

    #[tokio::test]
    async fn a_newer_snapshot_reuses_identical_files() {
        let pair = Pair::new();
        pair.send(&pair.snapshot(), until(6)).await;
        pair.write("CURRENT", b"MANIFEST-000031\n");
        pair.write("000009.sst", &vec![3; 2 * MIB]);
        let attempt = pair.send(&pair.snapshot(), Some).await;
        pair.assert_arrived(&attempt);
        assert_eq!(attempt.chunk_bytes, 2 * MIB + 16);
        let left = std::fs::read_dir(pair.incoming.path()).unwrap().count();
        assert_eq!(left, 1);
    }

    #[tokio::test]
    async fn an_incompatible_snapshot_is_refused_before_the_transfer() {
        let pair = Pair::new();
        let refused = async |change: fn(&mut SnapshotManifest)| {
            let mut manifest = pair.snapshot().manifest.as_ref().clone();
            change(&mut manifest);
            let path = pair.source.path().to_owned();
            let attempt = pair.send(&SnapshotDirectory::new(path, manifest), Some).await;
            assert_eq!(attempt.chunk_bytes, 0);
            let failure = attempt.outcome.unwrap_err();
            assert!(!failure.resumable());
            failure.to_string()
        };
        assert_eq!(
            refused(|manifest| manifest.cluster = "c2".into()).await,
            "the snapshot is from cluster `c2`, but this node belongs to `c1`"
        );
        assert_eq!(
            refused(|manifest| manifest.min_reader_format = 2).await,
            "the snapshot (format 0, RocksDB ) needs support for format 2, but this node supports up to 1: upgrade it first"
        );
        assert_eq!(
            refused(|manifest| manifest.files[0].name = "../NODE".into()).await,
            "a file name in the snapshot manifest is malformed"
        );
    }
}
