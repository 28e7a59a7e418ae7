//! Files of public packages, as commands and events name them.

use crate::checksum::Checksum;
use crate::name::{ObjectId, PublicId};

/// A file that a node has received from an upstream, and verified.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FetchedFile {
    /// Unique within its package, such as `react-18.2.0.tgz`.
    pub name: String,
    pub version: String,
    pub checksum: Checksum,
    pub bytes: u64,
    /// As the upstream declares it. Empty if it declares none.
    pub license: String,
    /// `None` if the store has no copy.
    pub object: Option<ObjectId>,
}

/// A file that a client has downloaded.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UsedFile {
    pub package: PublicId,
    pub file: FetchedFile,
}

/// A file that no client has downloaded for a long time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnusedFile {
    pub package: PublicId,
    pub name: String,
    /// If the file has another object by now, a client has just needed it.
    pub object: ObjectId,
}
