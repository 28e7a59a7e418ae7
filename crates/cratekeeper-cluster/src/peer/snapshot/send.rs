//! Sends a snapshot to a follower, continuing from what the follower already has. The frames are defined in `peer.proto`.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::time::Duration;

use bytes::Bytes;
use cratekeeper_base::spawn_blocking;
use cratekeeper_wire::pb::peer as pb;
use cratekeeper_wire::pb::peer::peer_client::PeerClient;
use cratekeeper_wire::pb::peer::snapshot_part::Part;
use cratekeeper_wire::pb::peer::snapshot_reply::Reply;
use futures::{Stream, StreamExt};
use openraft::errors::{NetworkError, StreamingError, Unreachable};
use prost::Message;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep_until, timeout};
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;
use tonic::transport::Channel;

use crate::peer::identity::{Stamp, stamped};
use crate::raft_types::convert::{vote_from_pb, vote_to_pb};
use crate::raft_types::{TypeConfig, Vote};
use crate::snapshot::manifest::{SnapshotDirectory, SnapshotFile};

/// Maximum size of a chunk, in bytes.
pub(crate) const CHUNK_BYTES: usize = 1024 * 1024;
/// Maximum number of bytes that are sent but not acknowledged yet.
const WINDOW_BYTES: u64 = 16 * 1024 * 1024;
/// If no byte and no sign of life arrives for this long, the transfer fails. The next attempt resumes it.
pub(crate) const STALL_TIMEOUT: Duration = Duration::from_secs(30);

/// Why a snapshot did not arrive.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("{reason}")]
pub(crate) struct SendFailure {
    reason: String,
    /// An immediate retry may succeed.
    resumable: bool,
}

impl SendFailure {
    fn later(reason: impl Into<String>) -> SendFailure {
        SendFailure { reason: reason.into(), resumable: false }
    }
}

#[cfg(test)]
impl SendFailure {
    pub(super) fn resumable(&self) -> bool {
        self.resumable
    }
}

impl From<Status> for SendFailure {
    fn from(status: Status) -> SendFailure {
        SendFailure::later(format!("{}: {}", status.code(), status.message()))
    }
}

impl From<tokio::task::JoinError> for SendFailure {
    fn from(error: tokio::task::JoinError) -> SendFailure {
        io::Error::from(error).into()
    }
}

impl From<io::Error> for SendFailure {
    fn from(error: io::Error) -> SendFailure {
        SendFailure::later(format!("cannot read the snapshot: {error}"))
    }
}

impl From<SendFailure> for StreamingError<TypeConfig> {
    fn from(failure: SendFailure) -> StreamingError<TypeConfig> {
        if failure.resumable {
            StreamingError::Network(NetworkError::from_string(failure))
        } else {
            StreamingError::Unreachable(Unreachable::from_string(failure))
        }
    }
}

/// Sends at most `rate` bytes per second. Returns the receiver's vote when it has installed the snapshot or does not need it. Dropping the
/// future ends the transfer.
pub(crate) async fn send_snapshot(
    mut client: PeerClient<Channel>,
    stamp: &Stamp,
    vote: Vote,
    snapshot: SnapshotDirectory,
    rate: Option<u64>,
) -> Result<Vote, SendFailure> {
    let (parts, outgoing) = mpsc::channel(2);
    let call = stamped(stamp, ReceiverStream::new(outgoing));
    let replies = timeout(STALL_TIMEOUT, client.snapshot(call))
        .await
        .map_err(|_| SendFailure::later("no answer in time"))??;
    let transfer = Transfer {
        parts,
        replies: replies.into_inner(),
        acknowledged: 0,
        sent: 0,
        pace: rate.map(Pace::new),
    };
    transfer.run(vote, snapshot).await
}

/// One attempt, over any pair of streams.
pub(super) struct Transfer<S> {
    pub(super) parts: mpsc::Sender<pb::SnapshotPart>,
    pub(super) replies: S,
    pub(super) acknowledged: u64,
    pub(super) sent: u64,
    pub(super) pace: Option<Pace>,
}

/// Limits the speed of a transfer, so that it does not take the whole network from the clients.
pub(super) struct Pace {
    began: Instant,
    bytes_per_second: u64,
}

impl Pace {
    fn new(bytes_per_second: u64) -> Pace {
        Pace { began: Instant::now(), bytes_per_second }
    }

    /// Returns when `sent` bytes may have been sent since the beginning.
    async fn keep(&self, sent: u64) {
        let seconds = sent as f64 / self.bytes_per_second as f64;
        sleep_until(self.began + Duration::from_secs_f64(seconds)).await;
    }
}

enum Heard {
    Have(Vec<u64>),
    Progress,
    Installed(Vote),
}

impl<S> Transfer<S>
where
    S: Stream<Item = Result<pb::SnapshotReply, Status>> + Unpin,
{
    pub(super) async fn run(
        self,
        vote: Vote,
        snapshot: SnapshotDirectory,
    ) -> Result<Vote, SendFailure> {
        let sent = self.send_all(vote, &snapshot).await;
        if sent.as_ref().is_err_and(|failure| failure.resumable) {
            // Data that arrives corrupt may already be corrupt on this disk, and only this node can do something about that.
            spawn_blocking(move || snapshot.verify()).await??;
        }
        sent
    }

    async fn send_all(
        mut self,
        vote: Vote,
        snapshot: &SnapshotDirectory,
    ) -> Result<Vote, SendFailure> {
        let begin = pb::SnapshotBegin {
            vote: vote_to_pb(&vote).encode_to_vec().into(),
            manifest: snapshot.manifest.encode_to_vec().into(),
        };
        self.send(Part::Begin(begin)).await?;
        let have = loop {
            match self.hear().await? {
                Heard::Have(have) => break have,
                Heard::Progress => {}
                Heard::Installed(vote) => return Ok(vote),
            }
        };
        if have.len() != snapshot.manifest.files.len() {
            return Err(SendFailure::later("the receiver responded about a different snapshot"));
        }
        for (place, file) in snapshot.manifest.files.iter().enumerate() {
            self.send_file(place, snapshot, file, have[place]).await?;
        }
        self.send(Part::End(pb::SnapshotEnd {})).await?;
        loop {
            if let Heard::Installed(vote) = self.hear().await? {
                return Ok(vote);
            }
        }
    }

    async fn send_file(
        &mut self,
        place: usize,
        snapshot: &SnapshotDirectory,
        described: &SnapshotFile,
        mut offset: u64,
    ) -> Result<(), SendFailure> {
        let (path, size) = (snapshot.path.join(&described.name), described.size);
        if offset >= size {
            return Ok(());
        }
        let mut file = spawn_blocking(move || {
            let mut file = File::open(path)?;
            file.seek(SeekFrom::Start(offset))?;
            io::Result::Ok(file)
        })
        .await?
        .inspect_err(|error| snapshot.note_missing(&described.name, error))?;
        while offset < size {
            while self.sent.saturating_sub(self.acknowledged) >= WINDOW_BYTES {
                self.hear().await?;
            }
            let wanted = (size - offset).min(CHUNK_BYTES as u64) as usize;
            let read = move || {
                let mut data = vec![0; wanted];
                file.read_exact(&mut data)?;
                io::Result::Ok((file, Bytes::from(data)))
            };
            let (same_file, data) = spawn_blocking(read).await??;
            file = same_file;
            let chunk = pb::SnapshotChunk {
                file: place as u32,
                offset,
                crc32c: crc32c::crc32c(&data),
                data,
            };
            self.send(Part::Chunk(chunk)).await?;
            offset += wanted as u64;
            metrics::counter!("cratekeeper_snapshot_sent_bytes_total").increment(wanted as u64);
            self.sent += wanted as u64;
            if let Some(pace) = &self.pace {
                pace.keep(self.sent).await;
            }
        }
        Ok(())
    }

    async fn send(&mut self, part: Part) -> Result<(), SendFailure> {
        let part = pb::SnapshotPart { part: Some(part) };
        match timeout(STALL_TIMEOUT, self.parts.send(part)).await {
            Ok(Ok(())) => Ok(()),
            // The receiver has sent the reason before it closed the stream.
            Ok(Err(_)) => loop {
                self.hear().await?;
            },
            Err(_) => Err(SendFailure::later("the receiver accepts no more data")),
        }
    }

    async fn hear(&mut self) -> Result<Heard, SendFailure> {
        let reply = timeout(STALL_TIMEOUT, self.replies.next())
            .await
            .map_err(|_| SendFailure::later("the receiver does not respond"))?
            .ok_or_else(|| SendFailure::later("the receiver closed the transfer"))?;
        match reply?.reply {
            Some(Reply::Have(have)) => Ok(Heard::Have(have.bytes)),
            Some(Reply::Ack(ack)) => {
                self.acknowledged = ack.bytes;
                Ok(Heard::Progress)
            }
            Some(Reply::Installed(vote)) => Ok(Heard::Installed(vote_from_pb(&vote))),
            Some(Reply::Failure(failure)) => {
                Err(SendFailure { reason: failure.reason, resumable: failure.resumable })
            }
            None => Ok(Heard::Progress),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_transfer_respects_its_rate_limit() {
        let began = Instant::now();
        let pace = Pace::new(1_000_000);
        pace.keep(3_000_000).await;
        let took = began.elapsed().as_millis();
        assert!((3_000..3_010).contains(&took), "{took}");
        // A transfer that is already slower is not delayed.
        pace.keep(2_000_000).await;
        assert_eq!(began.elapsed().as_millis(), took);
    }
}
