//! Reads pieces of a received file. It was written a moment ago, so the system nearly always has them in memory, and no other thread is needed.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;

use bytes::Bytes;
use cratekeeper_base::spawn_blocking;
use futures::stream::{BoxStream, try_unfold};
use tokio::task::yield_now;

use super::SpooledFile;
use crate::page_cache::read_cached;
use crate::{Fingerprint, Source};

/// Size of the pieces in which a whole file is read.
pub(super) const PIECE_BYTES: usize = 256 * 1024;

impl SpooledFile {
    /// Returns all bytes. Fails before the last piece if the disk has changed any.
    pub fn into_pieces(self) -> BoxStream<'static, io::Result<Bytes>> {
        let start = (self, PieceReader::default(), Fingerprint::default());
        Box::pin(try_unfold(start, |(file, mut reader, mut read)| async move {
            let left = usize::try_from(file.bytes - read.bytes).unwrap_or(usize::MAX);
            if left == 0 {
                return Ok(None);
            }

            let piece = reader.read(&file.source, read.bytes, left.min(PIECE_BYTES)).await?;
            read.update(&piece);
            if read.bytes == file.bytes {
                file.must_have(read)?;
            }
            Ok(Some((piece, (file, reader, read))))
        }))
    }
}

#[derive(Default)]
pub struct PieceReader {
    /// Opened when the first piece is needed.
    file: Option<File>,
    /// Its memory is reused once the receiver has released it.
    last: Bytes,
}

impl PieceReader {
    /// Reads exactly this many bytes. `source` must be the same in all calls.
    pub async fn read(&mut self, source: &Source, start: u64, bytes: usize) -> io::Result<Bytes> {
        let path = match source {
            Source::Memory(all) => {
                let rest = usize::try_from(start).ok().and_then(|start| all.get(start..));
                let piece = rest.and_then(|rest| rest.get(..bytes));
                return Ok(all.slice_ref(piece.ok_or(io::ErrorKind::UnexpectedEof)?));
            }
            Source::File(path) => path,
        };
        let mut buffer = std::mem::take(&mut self.last).try_into_mut().unwrap_or_default();
        buffer.resize(bytes, 0);
        if let Some(file) = &self.file
            && read_cached(file, &mut buffer, start) == Some(bytes)
        {
            // Otherwise, a large file would keep other requests from this thread.
            yield_now().await;
        } else {
            let (opened, path) = (self.file.take(), path.clone());
            let reading = spawn_blocking(move || {
                let file = opened.map_or_else(|| File::open(path), Ok)?;
                file.read_exact_at(&mut buffer, start)?;
                io::Result::Ok((Some(file), buffer))
            });
            (self.file, buffer) = reading.await??;
        }
        self.last = buffer.freeze();
        Ok(self.last.clone())
    }
}
