//! The files of a file package, with their hashes.

use crate::checksum::Checksum;
use crate::name::ObjectId;

/// A file in the tarball store.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PackageFile {
    pub name: String,
    pub checksum: Checksum,
    pub bytes: u64,
    /// Only for formats whose clients compare other hashes.
    pub hashes: Option<Box<OtherHashes>>,
    /// The object that contains it. `None`: it is stored under its checksum, as all files were before release 0.4.0.
    pub object: Option<ObjectId>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OtherHashes {
    pub md5: [u8; 16],
    pub sha1: [u8; 20],
    pub sha512: [u8; 64],
}
