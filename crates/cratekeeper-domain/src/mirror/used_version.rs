//! Mirrored versions that a client has downloaded.

use crate::checksum::Checksum;
use crate::krate::Version;
use crate::name::UpstreamCrateId;

/// A version of a mirrored crate, with the tarball that a client has received.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct UsedVersion {
    pub krate: UpstreamCrateId,
    pub version: Version,
    pub checksum: Checksum,
}
