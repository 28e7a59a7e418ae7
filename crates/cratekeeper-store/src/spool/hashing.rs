//! Hashes a large file on another thread while its next pieces arrive. Without SHA-256 instructions, that is half of the work for a new layer.

use std::io;

use aws_lc_rs::digest::{Context, SHA256};
use bytes::Bytes;
use cratekeeper_base::spawn_blocking;
use cratekeeper_domain::Checksum;
use tokio::sync::mpsc;
use tokio::task::JoinHandle;

/// Number of pieces that can wait, so that the thread always has the next one.
const QUEUE_MAX: usize = 2;

pub(super) struct BackgroundHasher {
    pieces: mpsc::Sender<Bytes>,
    task: JoinHandle<io::Result<Checksum>>,
}

impl BackgroundHasher {
    pub(super) fn start() -> BackgroundHasher {
        let (pieces, queue) = mpsc::channel(QUEUE_MAX);
        let task = tokio::spawn(hash(queue));
        BackgroundHasher { pieces, task }
    }

    pub(super) async fn update(&self, piece: Bytes) -> io::Result<()> {
        self.pieces.send(piece).await.map_err(io::Error::other)
    }

    pub(super) async fn finish(self) -> io::Result<Checksum> {
        drop(self.pieces);
        self.task.await?
    }
}

/// Has a thread only while pieces wait, so slow senders cannot use up all threads.
async fn hash(mut queue: mpsc::Receiver<Bytes>) -> io::Result<Checksum> {
    // The TLS library also has vector code for processors without SHA-256 instructions. `sha2` has none.
    let mut hasher = Context::new(&SHA256);
    while let Some(first) = queue.recv().await {
        let hashing = spawn_blocking(move || {
            hasher.update(&first);
            drop(first);
            while let Ok(piece) = queue.try_recv() {
                hasher.update(&piece);
            }
            (hasher, queue)
        });
        (hasher, queue) = hashing.await?;
    }
    let hash = hasher.finish().as_ref().try_into();
    hash.map(Checksum).map_err(io::Error::other)
}
