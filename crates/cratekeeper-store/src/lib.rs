//! Stores what does not belong in the log, in a directory or in an S3 bucket. A [`Store`] contains three kinds of things:
//!
//! | module | kind | name | deleted |
//! |---|---|---|---|
//! | `files` | file by checksum | SHA-256 | never |
//! | `objects` | object | random | when nothing names it |
//! | `records` | record | fixed | never; it is only replaced |
//!
//! `disk` and `s3` implement files, objects and the claim. Records are in a [`RecordStore`], and so are backups.
//!
//! A [`Store`] has no cache. Downloads use a [`CachedStore`], which adds small tarballs in memory (`popular`), and a [`DiskCache`] for a bucket.

mod bucket;
mod buffers;
mod cache;
mod cached_store;
mod claim;
mod condition;
mod directory_calls;
mod disk;
mod entry;
mod error;
#[cfg(test)]
mod faulty_s3;
mod files;
#[cfg(test)]
mod files_tests;
mod folders;
mod health;
mod incoming;
mod layout;
mod leftovers;
mod measures;
mod objects;
#[cfg(test)]
mod objects_tests;
mod open;
mod page_cache;
mod popular;
mod proof;
mod record_store;
mod records;
mod reserve;
mod s3;
mod source;
pub mod spool;
mod store;
mod stored_file;
mod suspects;
mod verified;

pub use bucket::options::{Encryption, S3Options, SettingSource};
pub use cache::{CrateCounts, DiskCache, WantedCrate};
pub use cached_store::{CachedStore, Download};
pub use claim::REFILL_ADVICE;
pub use condition::{Restriction, StoreProblemKind};
pub use entry::{Entry, ListedEntry, Stamp};
pub use error::{Item, StoreError};
pub use folders::{Folders, folder_of};
pub use layout::SAVED_EVENTS;
pub use objects::{OBJECT_BYTES_MAX, ObjectWriter, new_object_id};
pub use popular::MemoryUse;
pub use proof::Fingerprint;
pub use record_store::{RecordStore, RecordStoreError};
pub use source::{OpenSource, Source};
pub use store::Store;
pub use stored_file::StoredFile;
pub use suspects::{Edition, FileKey};
pub use verified::ChunkStream;
