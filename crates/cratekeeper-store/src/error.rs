//! Why a call to the store failed.

use std::error::Error;
use std::path::{Path, PathBuf};
use std::{fmt, io};

use cratekeeper_domain::{Checksum, ObjectId};

pub(crate) type StoreResult<T> = Result<T, StoreError>;

/// Why a call to a store failed.
pub(crate) type Cause = Box<dyn Error + Send + Sync>;

#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    /// The store does not have it, although it should.
    #[error("the {0} is not in the store")]
    Absent(Item),
    /// The bytes in the store, or the bytes to be stored, do not match the checksum or the size.
    #[error("the bytes of the {0} do not match its checksum or its size")]
    Corrupt(Item),
    /// The store is unreachable or rejected the call. A retry may succeed.
    #[error("the blob storage is not available")]
    Unavailable(#[source] Box<dyn Error + Send + Sync>),
    /// This node must not store anything here at the moment, or cannot tell whether a file is missing, for this reason.
    #[error("{0}")]
    NotShared(String),
    /// The file would use up the reserve of a volume. Smaller files may fit.
    #[error("the volume has too little free space for the file")]
    NoSpace {
        /// The volume is that of this node, so another node may have space.
        is_local: bool,
    },
}

/// What an error is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Item {
    File(Checksum),
    Object(ObjectId),
}

impl fmt::Display for Item {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Item::File(checksum) => write!(f, "tarball {checksum}"),
            Item::Object(object) => write!(f, "object {object}"),
        }
    }
}

impl From<Checksum> for Item {
    fn from(checksum: Checksum) -> Item {
        Item::File(checksum)
    }
}

impl From<ObjectId> for Item {
    fn from(object: ObjectId) -> Item {
        Item::Object(object)
    }
}

impl StoreError {
    pub(crate) fn unavailable(cause: impl Into<Box<dyn Error + Send + Sync>>) -> StoreError {
        StoreError::Unavailable(cause.into())
    }
}

/// An error of the file system, with the path that it concerns.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct At(pub(crate) PathBuf, #[source] pub(crate) io::Error);

pub(crate) fn at(path: &Path) -> impl FnOnce(io::Error) -> StoreError {
    |error| StoreError::unavailable(At(path.to_owned(), error))
}
