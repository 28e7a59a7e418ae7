//! Reads files while they arrive from the store. Only a few are read at the same time.

use std::io::{self, Read};

use bytes::Bytes;
use cratekeeper_base::spawn_blocking;
use cratekeeper_http::error::ApiError;
use cratekeeper_http::limits::{TARBALL_PAUSE_MAX, TARBALLS_READ_MAX};
use cratekeeper_services::app::App;
use cratekeeper_store::{ChunkStream, StoreError, StoredFile};
use futures::StreamExt;
use tokio::runtime::Handle;
use tokio::sync::Semaphore;
use tokio::time::timeout;

pub(crate) static TURNS: Semaphore = Semaphore::const_new(TARBALLS_READ_MAX);

/// Passes a stored file to `read`. Fails unless the whole file is correct.
pub(crate) async fn read_stored<T: Send + 'static>(
    app: &App,
    stored: StoredFile,
    read: impl FnOnce(&mut dyn Read) -> io::Result<T> + Send + 'static,
) -> Result<T, ApiError> {
    let turn = TURNS.acquire().await;
    let (_, stream) = app.cached_store.read_cached(stored, None).await?;
    let mut file =
        Arriving { stream, runtime: Handle::current(), chunk: Bytes::new(), failure: None };
    spawn_blocking(move || {
        // Held until the work is finished, even if the client has disconnected.
        let _turn = turn;
        let outcome = read(&mut file);
        // The store verifies a file only when all of it is read.
        let found = outcome.and_then(|found| io::copy(&mut file, &mut io::sink()).map(|_| found));
        match (file.failure, found) {
            (Some(error), _) => Err(error.into()),
            (None, Err(error)) => Err(ApiError::broken("cannot unpack the tarball", error)),
            (None, Ok(found)) => Ok(found),
        }
    })
    .await?
}

/// A file that is arriving from the store. Reading it blocks the thread.
struct Arriving {
    stream: ChunkStream,
    runtime: Handle,
    /// The part that is not yet read.
    chunk: Bytes,
    /// The error of the store. Readers of archives hide it.
    failure: Option<StoreError>,
}

impl Arriving {
    fn next_chunk(&mut self) -> Option<Result<Bytes, StoreError>> {
        let stream = &mut self.stream;
        let receiving = async { timeout(TARBALL_PAUSE_MAX, stream.next()).await };
        let next = self.runtime.block_on(receiving);
        next.unwrap_or_else(|elapsed| Some(Err(StoreError::Unavailable(elapsed.into()))))
    }
}

impl Read for Arriving {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.chunk.is_empty() {
            match self.next_chunk() {
                None => return Ok(0),
                Some(Ok(chunk)) => self.chunk = chunk,
                Some(Err(error)) => {
                    self.failure = Some(error);
                    return Err(io::ErrorKind::Other.into());
                }
            }
        }
        let count = buffer.len().min(self.chunk.len());
        buffer[..count].copy_from_slice(&self.chunk.split_to(count));
        Ok(count)
    }
}
