//! Reads a file in chunks for a download, with little memory and few switches between threads.

use std::fs::File;
use std::io;
use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use futures::Stream;
use futures::stream::try_unfold;
use rustix::io::{pread, retry_on_intr};
use tokio::task::yield_now;

use super::READS;
use crate::buffers::Buffer;
use crate::directory_calls::READ_WITHIN;
use crate::page_cache::read_cached;
use crate::verified::CHUNK_BYTES;

/// After this much data from memory, a download lets other tasks run. Otherwise, a layer for a fast client would keep its thread for many
/// milliseconds, and requests for small files would wait.
pub(crate) const TURN_BYTES: usize = 4 * CHUNK_BYTES;

/// Reads this range, or less if the file ends before.
pub(super) fn chunks(
    file: File,
    range: Range<u64>,
) -> impl Stream<Item = io::Result<Bytes>> + Send {
    let reading = Reading { file: Arc::new(file), range, turn_bytes: 0 };
    try_unfold(reading, async |mut reading| Ok(reading.next().await?.map(|chunk| (chunk, reading))))
}

/// A file that is being read for a download.
struct Reading {
    file: Arc<File>,
    /// What is still to be read.
    range: Range<u64>,
    /// Size of what was read since other tasks could run.
    turn_bytes: usize,
}

impl Reading {
    /// Reads data that is in memory on this thread. Uses a blocking thread for data that must come from disk.
    async fn next(&mut self) -> io::Result<Option<Bytes>> {
        if self.range.is_empty() {
            return Ok(None);
        }
        let left = self.range.end - self.range.start;
        let mut buffer = Buffer::new(left.min(CHUNK_BYTES as u64) as usize);
        let offset = self.range.start;
        let (mut chunk, read) = match read_cached(&self.file, buffer.as_mut(), offset) {
            Some(read) => {
                self.turn_bytes += read;
                if self.turn_bytes >= TURN_BYTES {
                    self.turn_bytes = 0;
                    yield_now().await;
                }
                (buffer, read)
            }
            None => {
                self.turn_bytes = 0;
                let file = self.file.clone();
                let waiting = READS.run(READ_WITHIN, move || {
                    let read = retry_on_intr(|| pread(&file, buffer.as_mut(), offset))?;
                    Ok::<_, io::Error>((buffer, read))
                });
                Box::pin(waiting).await??
            }
        };
        chunk.truncate(read);
        self.range.start += read as u64;
        Ok((read > 0).then(|| Bytes::from_owner(chunk)))
    }
}
