//! What a read or a conditional write on a shelf returns.

use bytes::Bytes;

/// Identifies the content that an entry had when it was read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Stamp(pub(crate) String);

/// What is stored under one name: a record, or a part of a backup.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Entry {
    pub bytes: Bytes,
    pub stamp: Stamp,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Replaced {
    Done(Stamp),
    Changed,
}
