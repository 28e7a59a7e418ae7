//! The format of a copy: blocks of content, each followed by a CRC-32C. That also covers the checksum and size of the file and the offset of
//! the block, so it detects swapped, moved and truncated data. After a power cut, a copy is therefore either right or rejected.

use std::fs::File;
use std::io::{self, ErrorKind};
use std::os::unix::fs::FileExt;
use std::sync::Arc;

use bytes::Bytes;
use cratekeeper_domain::Checksum;
use crc32c::{crc32c, crc32c_append};

use super::{READS, WRITES};
use crate::buffers::Buffer;
use crate::directory_calls::READ_WITHIN;
use crate::page_cache::read_cached;

/// Size of the content of a block. Only the last one can be smaller.
pub(super) const BLOCK_BYTES: u64 = 128 * 1024;
pub(super) const CRC_BYTES: u64 = 4;
/// What most file systems allocate at a time.
const DISK_BLOCK_BYTES: u64 = 4096;

/// Returns the space on the disk that the copy of a file with this size needs.
pub(super) fn space_for(bytes: u64) -> u64 {
    length_for(bytes).next_multiple_of(DISK_BLOCK_BYTES)
}

fn length_for(bytes: u64) -> u64 {
    bytes + bytes.div_ceil(BLOCK_BYTES) * CRC_BYTES
}

/// Returns the size of the content of a copy with this length, or `None` if no copy has that length.
pub(super) fn content_bytes(length: u64) -> Option<u64> {
    let bytes = length.checked_sub(length.div_ceil(BLOCK_BYTES + CRC_BYTES) * CRC_BYTES)?;
    (bytes > 0 && length_for(bytes) == length).then_some(bytes)
}

/// An open copy, complete or growing.
#[derive(Debug, Clone)]
pub(super) struct CopyFile {
    pub(super) file: Arc<File>,
    pub(super) checksum: Checksum,
    /// Size of the whole content.
    pub(super) bytes: u64,
}

impl CopyFile {
    /// Returns the verified content from `offset` to the end of its block. Uses another thread only if it must come from the disk.
    pub(super) async fn read(&self, offset: u64) -> io::Result<Bytes> {
        let start = offset - offset % BLOCK_BYTES;
        let content_bytes = self.block_bytes(start);
        let mut buffer = Buffer::new(content_bytes + CRC_BYTES as usize);
        let place = length_for(start);
        if read_cached(&self.file, buffer.as_mut(), place) != Some(buffer.as_ref().len()) {
            let file = Arc::clone(&self.file);
            let read = move || file.read_exact_at(buffer.as_mut(), place).map(|()| buffer);
            buffer = Box::pin(READS.run(READ_WITHIN, read)).await??;
        }

        let (content, crc) = buffer.as_ref().split_at(content_bytes);
        if crc != self.crc(start, content) {
            let message = format!("the block at offset {start} has a wrong CRC");
            return Err(io::Error::new(ErrorKind::InvalidData, message));
        }
        buffer.truncate(content_bytes);
        Ok(Bytes::from_owner(buffer).split_off((offset - start) as usize))
    }

    /// Writes the block whose content begins at `start`.
    pub(super) async fn write(&self, start: u64, mut content: Vec<u8>) -> io::Result<()> {
        let copy = self.clone();
        let write = move || {
            content.extend(copy.crc(start, &content));
            copy.file.write_all_at(&content, length_for(start))
        };
        // Clients wait for this, as for a read.
        WRITES.run(READ_WITHIN, write).await?
    }

    /// Returns the size of the content of the block that begins at `start`.
    pub(super) fn block_bytes(&self, start: u64) -> usize {
        (self.bytes - start).min(BLOCK_BYTES) as usize
    }

    fn crc(&self, start: u64, content: &[u8]) -> [u8; CRC_BYTES as usize] {
        let place = [self.bytes.to_le_bytes(), start.to_le_bytes()];
        let seed = crc32c_append(crc32c(&self.checksum.0), place.as_flattened());
        crc32c_append(seed, content).to_le_bytes()
    }
}
