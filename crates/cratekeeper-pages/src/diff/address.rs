//! Addresses of the pages of one comparison.

use crate::addresses::{encode, encode_value};

/// Address of the overview. Those of crates have no query.
pub(super) struct DiffAddress(pub(super) String);

impl DiffAddress {
    /// Returns the address that compares another archive of the same versions. Crates have only one.
    pub(super) fn in_archive(&self, name: &str) -> DiffAddress {
        DiffAddress(format!("{}&archive={}", self.0, encode_value(name)))
    }

    /// Returns the address of the changes of one file.
    pub(super) fn file(&self, path: &str) -> String {
        if self.0.contains('?') {
            format!("{}&path={}", self.0, encode_value(path))
        } else {
            format!("{}/{}", self.0, encode(path))
        }
    }

    /// Returns the address of the list that continues after this number of files.
    pub(super) fn after(&self, files: usize) -> String {
        let separator = if self.0.contains('?') { '&' } else { '?' };
        format!("{}{separator}after={files}", self.0)
    }
}
