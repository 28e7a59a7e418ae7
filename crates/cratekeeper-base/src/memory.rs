//! The memory budget of a process: how it is divided, and how large each cache can become.
//!
//! Most caches share one pool, so that the busy ones get what the others do not need. Their own maximums do not depend on the budget:
//! a small node caches values as large as a large node does, only fewer of them.

mod cgroup;

use std::path::Path;
use std::sync::OnceLock;

use CacheLimit::{Pooled, Reserved};

const MIB: usize = 1 << 20;
/// The budget if nothing limits the process, and the machine has this much.
const DEFAULT_BYTES: usize = 2048 * MIB;
/// The largest package metadata and the response for it must fit together, or each request would parse it again.
const POOL_BYTES_MIN: usize = 160 * MIB;
/// Default of `node.index_cache_bytes`.
pub const INDEX_CACHE_BYTES: usize = 128 * MIB;

/// Maximum size of a cache, in bytes.
#[derive(Debug, Clone, Copy)]
pub enum CacheLimit {
    /// The cache shrinks when the pool is full.
    Pooled(usize),
    /// The cache is outside the pool, because a miss costs more than one read, or can fail a request.
    Reserved(usize),
}

// Responses and pages, once for each node.

/// Index files of mirrored crates. Enough for thousands of them.
pub const UPSTREAM_INDEX_FILES: CacheLimit = Pooled(64 * MIB);
/// Rendered metadata of private packages.
pub const PACKAGE_DOCUMENTS: CacheLimit = Pooled(64 * MIB);
/// Names and checksums of 10,000 private files.
pub const FOUND_FILES: CacheLimit = Pooled(8 * MIB);
/// Rendered and compressed metadata of public packages.
pub const PUBLIC_LISTS: CacheLimit = Pooled(48 * MIB);
/// Enough for 10,000 names.
pub const PUBLIC_NAMES: CacheLimit = Pooled(3 * MIB);
/// Descriptions of 10,000 public Go versions.
pub const GO_INFOS: CacheLimit = Pooled(8 * MIB);
/// Lists of 200,000 gems, for four groups of clients with different read permissions.
pub const GEM_LISTS: CacheLimit = Pooled(40 * MIB);
pub const DOCS_ARCHIVES: CacheLimit = Pooled(128 * MIB);
pub const READMES: CacheLimit = Pooled(32 * MIB);
pub const FEEDS: CacheLimit = Pooled(8 * MIB);
/// The start pages of 1,000 visitors.
pub const START_PAGES: CacheLimit = Pooled(16 * MIB);
/// Checksums and sizes of 10,000 private crates.
pub const TARBALL_ENTRIES: CacheLimit = Pooled(8 * MIB);
/// Small tarballs that clients download again and again. Enough for the dependencies of several large projects.
pub const POPULAR_FILES: CacheLimit = Pooled(64 * MIB);

// Results of long work, once for each node.

/// The versions of thousands of crates on which others depend.
pub const AUDIT_CHOICES: CacheLimit = Pooled(32 * MIB);
/// The removed versions of 50,000 mirrored crates. Most have none.
pub const REMOVED_VERSIONS: CacheLimit = Pooled(8 * MIB);
/// Enough for 50,000 packages. A policy replay continues with what earlier ones have read.
pub const REPLAY_FACTS: CacheLimit = Reserved(64 * MIB);
/// Enough for 250,000 images, whose entries really need a third of this. Each retention run needs all of them.
pub const BUILD_TIMES: CacheLimit = Reserved(64 * MIB);
/// Enough for files of 128 GiB. After a miss, a request for a range reads the whole file.
pub const RANGE_SCANS: CacheLimit = Reserved(16 * MIB);
/// About 10,000 chunks of layers. After a miss, only the client verifies a chunk.
pub const LAYER_RESTS: CacheLimit = Reserved(2 * MIB);

// Once for each upstream.

/// Parsed package metadata. A typical web application needs a third of this.
pub const UPSTREAM_DOCUMENTS: CacheLimit = Pooled(96 * MIB);
/// The first lines of the records of 70,000 packages. Downloads need them while the blob storage is down.
pub const UPSTREAM_ANSWERS: CacheLimit = Reserved(40 * MIB);
/// Enough for 30,000 packages with 10 files in use each. Downloads need them while the blob storage is down.
pub const DOCUMENT_EXTRACTS: CacheLimit = Reserved(48 * MIB);
/// Enough for 60,000 packages with few advisories.
pub const HISTORY_EXTRACTS: CacheLimit = Pooled(32 * MIB);
/// Enough for 20,000 files.
pub const PERMITS: CacheLimit = Pooled(16 * MIB);
pub const CHANGING_FILES: CacheLimit = Pooled(128 * MIB);
/// A miss needs the upstream.
pub const FILE_DATES: CacheLimit = Reserved(8 * MIB);
/// When 20,000 fixed files are revalidated next. A miss needs the upstream.
pub const REVALIDATIONS: CacheLimit = Reserved(4 * MIB);
pub const FILE_HASHES: CacheLimit = Pooled(8 * MIB);
/// Enough for 2,000 wheels.
pub const WHEEL_METADATA: CacheLimit = Pooled(16 * MIB);
/// Records and tiles of 1,000 versions.
pub const GO_CHECKSUMS: CacheLimit = Pooled(16 * MIB);
/// An attestation has about 15 KB. A miss needs the upstream.
pub const SIGNATURES: CacheLimit = Reserved(4 * MIB);
pub const IMAGE_RECORDS: CacheLimit = Pooled(64 * MIB);
pub const IMAGE_MANIFESTS: CacheLimit = Pooled(16 * MIB);
/// A miss needs the upstream.
pub const IMAGE_TAGS: CacheLimit = Reserved(16 * MIB);

/// Download counts of 90 days. What exceeds this counts as lost, so a small budget must not lower it.
pub const DOWNLOAD_COUNTS_BYTES_MAX: usize = 256 * MIB;

static BUDGET: OnceLock<Budget> = OnceLock::new();

/// What is not assigned here remains for reserved caches, download records, requests and background work.
#[derive(Debug, Clone, Copy)]
pub struct Budget {
    pub total_bytes: usize,
    /// All pooled caches together.
    pub pool_bytes: usize,
    /// RocksDB's decompressed blocks. More would only duplicate the kernel's page cache.
    pub block_cache_bytes: usize,
    /// RocksDB's rows that are not in a table yet. With more, the database that is written to flushes early.
    pub memtable_bytes: usize,
}

impl Budget {
    fn new(total_bytes: usize, index_cache_bytes: usize) -> Budget {
        // A larger index cache must neither be cut off by the pool, nor displace the other caches.
        let for_index = index_cache_bytes.saturating_sub(INDEX_CACHE_BYTES);
        Budget {
            total_bytes,
            pool_bytes: (total_bytes / 4).max(POOL_BYTES_MIN).saturating_add(for_index),
            block_cache_bytes: (total_bytes / 16).clamp(16 * MIB, 64 * MIB),
            memtable_bytes: (total_bytes / 16).clamp(32 * MIB, 96 * MIB),
        }
    }

    /// Sets the budget of this process, unless it has one. Call this before a database is opened.
    pub fn configure(total_bytes: Option<usize>, index_cache_bytes: usize) {
        let read = |path: &Path| std::fs::read_to_string(path).unwrap_or_default();
        let total = total_bytes.unwrap_or_else(|| cgroup::available_bytes(&read, DEFAULT_BYTES));
        BUDGET.get_or_init(|| Budget::new(total, index_cache_bytes));
    }

    /// Without a configuration, the result does not depend on the machine, so that simulations repeat exactly.
    pub fn current() -> Budget {
        BUDGET.get().copied().unwrap_or_else(|| Budget::new(DEFAULT_BYTES, INDEX_CACHE_BYTES))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn half_of_a_budget_remains_for_other_work() {
        for total in [512 * MIB, 1024 * MIB, 1536 * MIB, usize::MAX] {
            let budget = Budget::new(total, INDEX_CACHE_BYTES);
            // While memtables are flushed, as much again can be written.
            let databases = budget.block_cache_bytes + 2 * budget.memtable_bytes;
            assert!(budget.pool_bytes + databases <= total / 2, "{budget:?}");
        }
    }

    #[test]
    fn the_index_cache_always_fits_into_the_pool() {
        for index in [0, INDEX_CACHE_BYTES, 4096 * MIB, usize::MAX] {
            assert!(index <= Budget::new(256 * MIB, index).pool_bytes);
        }
    }
}
