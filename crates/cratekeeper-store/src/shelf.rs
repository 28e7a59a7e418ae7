//! Named objects in a directory or an S3 bucket, used for backups. Writes are atomic, and durable when a call returns. Replacing an
//! object is conditional, so that only one of two concurrent writers succeeds.

mod directory;
mod s3;

use std::path::PathBuf;

use bytes::Bytes;

use crate::blocking::Calls;
use crate::disk::Disk;
use crate::remedies::Cause;
use crate::s3::S3;
use crate::{S3Options, Store};
use directory::Directory;
pub(crate) use s3::{Bucket, found};

/// Mode of a new directory for backups, which contain what only some people may read.
const PRIVATE_MODE: u32 = 0o750;
/// The umask of the process decides.
const USUAL_MODE: u32 = 0o777;

/// A location with objects. Names are relative paths with `/`.
#[derive(Debug, Clone)]
pub struct Shelf(Place);

#[derive(Debug, Clone)]
enum Place {
    Directory(Directory),
    S3(Bucket),
}

/// Identifies the content that an object had when it was read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Stamp(String);

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Object {
    pub bytes: Bytes,
    pub stamp: Stamp,
}

#[derive(Debug, thiserror::Error)]
pub enum ShelfError {
    /// Another writer replaced the object after it was read.
    #[error("another writer has replaced {0} in the meantime")]
    Changed(String),
    #[error("{place} is not available")]
    Unavailable {
        place: String,
        #[source]
        cause: Cause,
    },
}

impl Shelf {
    /// Does not access the directory until the first read or write.
    pub fn directory(root: PathBuf) -> Shelf {
        static BACKUPS: Calls = Calls::new();
        let directory = Directory::new(root, PRIVATE_MODE, &BACKUPS);
        Shelf(Place::Directory(directory))
    }

    /// Returns a shelf inside a tarball store.
    pub(crate) fn inside(root: PathBuf) -> Shelf {
        static RECORDS: Calls = Calls::new();
        let directory = Directory::new(root, USUAL_MODE, &RECORDS);
        Shelf(Place::Directory(directory))
    }

    /// Sends no requests yet, except if the SDK has to look up a region that is missing in the options.
    pub async fn s3(options: S3Options) -> Shelf {
        Shelf(Place::S3(Bucket::connect(&options).await))
    }

    /// Returns a shelf inside the bucket of a tarball store, which uses the store's client.
    pub(crate) fn within(bucket: &Bucket, directory: &str) -> Shelf {
        Shelf(Place::S3(bucket.within(directory)))
    }

    /// Returns the store with the packages of a backup, in the directory `name`. Does not access it yet.
    pub fn packages(&self, name: &str) -> Store {
        match &self.0 {
            Place::Directory(directory) => Store::Disk(Disk::in_backup(directory.path(name))),
            Place::S3(bucket) => Store::S3(S3::in_backup(bucket.within(name))),
        }
    }

    /// Returns the object, or `None` if it does not exist.
    pub async fn get(&self, name: &str) -> Result<Option<Object>, ShelfError> {
        match &self.0 {
            Place::Directory(directory) => directory.get(name).await,
            Place::S3(bucket) => bucket.get(name).await,
        }
        .map_err(|cause| self.unavailable(cause))
    }

    /// Stores an object. Use it only for names that always have the same content, because it overwrites an existing object.
    pub async fn put(&self, name: &str, bytes: Bytes) -> Result<(), ShelfError> {
        match &self.0 {
            Place::Directory(directory) => directory.put(name, bytes).await,
            Place::S3(bucket) => bucket.put(name, &bytes).await,
        }
        .map_err(|cause| self.unavailable(cause))
    }

    /// Replaces the object that was read with the stamp `expected`, or creates it if `expected` is `None`. Returns the new stamp.
    /// Fails with `Changed` if the object has changed since.
    /// Some S3 servers ignore conditions. With these, two concurrent calls may both succeed, and the last write stays.
    pub async fn replace(
        &self,
        name: &str,
        bytes: Bytes,
        expected: Option<&Stamp>,
    ) -> Result<Stamp, ShelfError> {
        let replaced = match &self.0 {
            Place::Directory(directory) => directory.replace(name, bytes, expected).await,
            Place::S3(bucket) => bucket.replace(name, &bytes, expected).await,
        }
        .map_err(|cause| self.unavailable(cause))?;
        match replaced {
            Replaced::Done(stamp) => Ok(stamp),
            Replaced::Changed => Err(ShelfError::Changed(name.to_owned())),
        }
    }

    /// Removes an object. Does nothing if it does not exist.
    pub async fn remove(&self, name: &str) -> Result<(), ShelfError> {
        match &self.0 {
            Place::Directory(directory) => directory.remove(name).await,
            Place::S3(bucket) => bucket.remove(name).await,
        }
        .map_err(|cause| self.unavailable(cause))
    }

    /// Removes what interrupted writes to objects in `directory` have left behind for more than a day. S3 leaves nothing behind.
    pub async fn tidy(&self, directory: &str) -> Result<(), ShelfError> {
        match &self.0 {
            Place::Directory(place) => place.tidy(directory).await,
            Place::S3(_) => Ok(()),
        }
        .map_err(|cause| self.unavailable(cause))
    }

    /// Location, for logs and messages.
    pub fn describe(&self) -> String {
        match &self.0 {
            Place::Directory(directory) => directory.describe(),
            Place::S3(bucket) => bucket.describe(),
        }
    }

    fn unavailable(&self, cause: Cause) -> ShelfError {
        ShelfError::Unavailable {
            place: self.describe(),
            cause,
        }
    }
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Replaced {
    Done(Stamp),
    Changed,
}
