//! Memory for blocks that are being sent. It is reused, because new memory must be filled with zeros before a read.

use std::cell::RefCell;

/// Maximum number of unused buffers that a thread keeps.
const SPARE_MAX: usize = 16;
/// Zeros for smaller buffers cost little, and a small file should not occupy a large buffer.
const REUSED_BYTES_MIN: usize = 16 * 1024;
/// Large allocations begin at a page, and TLS copies to a few bytes behind the start of another. Unless this offset differs, that is very
/// slow on some processors of AMD.
pub(crate) const START: usize = 256;

thread_local! {
    static SPARE: RefCell<Vec<Vec<u8>>> = const { RefCell::new(Vec::new()) };
}

/// Bytes with arbitrary content, which the caller must overwrite.
pub(crate) struct Buffer {
    memory: Vec<u8>,
    bytes: usize,
}

impl Buffer {
    pub(crate) fn new(bytes: usize) -> Buffer {
        let spare = (bytes >= REUSED_BYTES_MIN).then(|| SPARE.with_borrow_mut(Vec::pop));
        let large_enough = spare.flatten().filter(|memory| memory.len() >= START + bytes);
        let memory = large_enough.unwrap_or_else(|| vec![0; START + bytes]);
        Buffer { memory, bytes }
    }

    pub(crate) fn truncate(&mut self, bytes: usize) {
        self.bytes = self.bytes.min(bytes);
    }
}

impl AsRef<[u8]> for Buffer {
    fn as_ref(&self) -> &[u8] {
        &self.memory[START..][..self.bytes]
    }
}

impl AsMut<[u8]> for Buffer {
    fn as_mut(&mut self) -> &mut [u8] {
        &mut self.memory[START..][..self.bytes]
    }
}

impl Drop for Buffer {
    fn drop(&mut self) {
        if self.memory.len() < REUSED_BYTES_MIN {
            return;
        }
        // Fails while the thread ends.
        let _ = SPARE.try_with(|spare| {
            let mut buffers = spare.borrow_mut();
            if buffers.len() < SPARE_MAX {
                buffers.push(std::mem::take(&mut self.memory));
            }
        });
    }
}
