//! Runs work on whole documents. They are large, so it needs another thread, and only a few may be unpacked at the same time.

use std::io::{self, Write};

use cratekeeper_base::BlockingPool;
use flate2::Compression;
use flate2::write::GzEncoder;

/// Maximum number of documents that are unpacked at the same time. The largest need some hundred MiB.
const UNPACKED_MAX: usize = 2;

pub static UNPACKING: BlockingPool = BlockingPool::new(UNPACKED_MAX);

/// Blocks for a while.
pub(super) fn gzip(bytes: &[u8], level: Compression) -> io::Result<Vec<u8>> {
    let mut encoder = GzEncoder::new(Vec::new(), level);
    encoder.write_all(bytes)?;
    encoder.finish()
}
