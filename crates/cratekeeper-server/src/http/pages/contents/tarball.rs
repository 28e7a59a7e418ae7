//! Reads tarballs while they arrive from the store. Only a few are read at the same time, and none is kept in memory.

use std::io::{self, BufReader, Read};
use std::ops::ControlFlow;

use bytes::Bytes;
use cratekeeper_domain::limits::UNPACKED_BYTES_MAX;
use cratekeeper_store::{ChunkStream, StoreError, StoredFile};
use flate2::bufread::GzDecoder;
use futures::StreamExt;
use tokio::runtime::Handle;
use tokio::sync::Semaphore;
use tokio::time::timeout;

use crate::app::App;
use crate::blocking::spawn_blocking;
use crate::http::error::ApiError;
use crate::http::limits::{TARBALL_PAUSE_MAX, TARBALLS_READ_MAX};

pub(super) static TURNS: Semaphore = Semaphore::const_new(TARBALLS_READ_MAX);

/// Receives the files of a tarball, in its order.
pub(super) trait Collector: Send + 'static {
    type Found: Send + 'static;

    /// Receives a file with its path in the package. `Break` means that no more files are needed.
    fn file(
        &mut self,
        path: &str,
        bytes: u64,
        content: &mut dyn Read,
    ) -> io::Result<ControlFlow<()>>;

    fn finish(self) -> Self::Found;
}

/// Passes the files of a tarball to the collector, and returns what it found. Fails unless the whole tarball is correct.
pub(super) async fn read<C: Collector>(
    app: &App,
    stored: StoredFile,
    mut collector: C,
) -> Result<C::Found, ApiError> {
    // Packages of other languages have this limit.
    let of_crates = app.settings.rules.unpacked_bytes_max;
    let unpacked_bytes_max = of_crates.max(UNPACKED_BYTES_MAX);
    let reading = read_stored(app, stored, move |tarball| {
        walk(tarball, unpacked_bytes_max, &mut collector)?;
        Ok(collector.finish())
    });
    reading.await
}

/// Passes a stored file to `read`. Fails unless the whole file is correct.
pub(super) async fn read_stored<T: Send + 'static>(
    app: &App,
    stored: StoredFile,
    read: impl FnOnce(&mut dyn Read) -> io::Result<T> + Send + 'static,
) -> Result<T, ApiError> {
    let turn = TURNS.acquire().await;
    let stream = app.store.read_file(stored).await?;
    let mut file = Arriving {
        stream,
        runtime: Handle::current(),
        chunk: Bytes::new(),
        failure: None,
    };
    let reading = spawn_blocking(move || {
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
    });
    let found = reading.await;
    found.map_err(|error| ApiError::broken("cannot read the tarball", error))?
}

/// Passes each file to the collector. The tarball was validated when it was published.
fn walk(
    tarball: &mut dyn Read,
    unpacked_bytes_max: u64,
    collector: &mut impl Collector,
) -> io::Result<()> {
    let unpacked = GzDecoder::new(BufReader::new(tarball));
    let mut archive = tar::Archive::new(unpacked.take(unpacked_bytes_max));
    for entry in archive.entries()? {
        let mut entry = entry?;
        let path = String::from_utf8_lossy(&entry.path_bytes()).into_owned();
        // Every path starts with the directory `NAME-VERSION`.
        let Some((_, path)) = path.split_once('/') else {
            continue;
        };
        let bytes = entry.size();
        if entry.header().entry_type().is_file()
            && collector.file(path, bytes, &mut entry)?.is_break()
        {
            break;
        }
    }
    Ok(())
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

/// Packs the files as `anvils-1.2.0`, and passes them to the collector.
#[cfg(test)]
pub(super) fn collect_from<C: Collector>(files: &[(&str, &[u8])], mut collector: C) -> C::Found {
    let gzip = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    let mut archive = tar::Builder::new(gzip);
    for (path, content) in files {
        let mut header = tar::Header::new_gnu();
        header.set_size(content.len() as u64);
        header.set_mode(0o644);
        let path = format!("anvils-1.2.0/{path}");
        let appended = archive.append_data(&mut header, path, *content);
        appended.expect("memory can be written");
    }
    let compressed = archive.into_inner().and_then(|gzip| gzip.finish());
    let packed = compressed.expect("memory can be written");
    walk(&mut &packed[..], 1 << 24, &mut collector).expect("a correct archive");
    collector.finish()
}
