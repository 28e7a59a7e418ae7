//! The files of a file package, with their hashes.

use crate::checksum::Checksum;

/// A file in the tarball store, under its SHA-256.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PackageFile {
    pub name: String,
    pub checksum: Checksum,
    pub bytes: u64,
    /// Only for formats whose clients compare other hashes.
    pub hashes: Option<Box<OtherHashes>>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OtherHashes {
    pub md5: [u8; 16],
    pub sha1: [u8; 20],
    pub sha512: [u8; 64],
}
