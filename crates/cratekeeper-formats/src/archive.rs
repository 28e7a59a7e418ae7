//! Archives of packages. What is published stays forever, so an archive must be intact, and all programs must find the same files in it.

pub(crate) mod hashed;
pub mod paths;
pub mod tar;
#[cfg(test)]
pub(crate) mod test_archives;
pub mod zip;

use cratekeeper_domain::limits::{UNPACKED_BYTES_MAX, UNPACKED_FACTOR};
use cratekeeper_domain::rejection::too_large;
use cratekeeper_domain::{Rejection, shown};

/// How an archive has come to this registry.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Arrival {
    Publish,
    /// No one can pack it again, so it may repeat a file with the same content.
    Import,
}

/// Returns how many bytes an archive of this size may unpack to.
pub fn unpacked_bytes_max(archive_bytes: u64) -> u64 {
    UNPACKED_BYTES_MAX.max(archive_bytes.saturating_mul(UNPACKED_FACTOR))
}

fn unpacks_to_too_much<T>(bytes_max: u64) -> Result<T, Rejection> {
    too_large(format!("the archive is too large: it unpacks to more than {bytes_max} bytes"))
}

/// The error for an archive that cannot be read.
pub(crate) fn corrupt(error: &dyn std::fmt::Display) -> Rejection {
    let error = shown(&error.to_string());
    Rejection::invalid(format!("the archive is corrupt, or not what its name says ({error})"))
}
