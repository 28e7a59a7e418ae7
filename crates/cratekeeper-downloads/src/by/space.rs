//! Limits for a record, and for what waits in memory. Clients choose what their audits name. So audits get only a part of the space, and each
//! project or person only a share of that part.

use std::collections::HashMap;

const MIB: usize = 1024 * 1024;
/// Maximum size of a table. It then has about 7 million pairs of a client and a version.
pub(super) const TABLE_BYTES_MAX: usize = 32 * MIB;
/// How much of that audits can fill.
const AUDIT_BYTES_MAX: usize = 12 * MIB;
/// What the audits of one project or person can fill, if each counts as a line. This is enough for about 16,000 versions.
const SHARE_BYTES_MAX: usize = 3 * MIB / 2;

pub(super) struct Space {
    bytes_max: usize,
    audit_bytes_max: usize,
    bytes: usize,
    audit_bytes: usize,
    /// By the place of a name.
    shares: HashMap<u32, usize>,
}

impl Default for Space {
    fn default() -> Space {
        Space::new(TABLE_BYTES_MAX, AUDIT_BYTES_MAX)
    }
}

impl Space {
    pub(super) fn new(bytes_max: usize, audit_bytes_max: usize) -> Space {
        Space { bytes_max, audit_bytes_max, bytes: 0, audit_bytes: 0, shares: HashMap::new() }
    }

    pub(super) fn fits_download(&self) -> bool {
        self.bytes < self.bytes_max
    }

    /// `name` is `None` if the table does not have it yet.
    pub(super) fn fits_audit(&self, name: Option<u32>) -> bool {
        let share = name.and_then(|place| self.shares.get(&place));
        self.fits_download()
            && self.audit_bytes < self.audit_bytes_max
            && share.is_none_or(|bytes| *bytes < SHARE_BYTES_MAX)
    }

    pub(super) fn add(&mut self, bytes: usize) {
        self.bytes += bytes;
    }

    pub(super) fn add_audit(&mut self, bytes: usize, name: u32, line_bytes: usize) {
        self.bytes += bytes;
        self.audit_bytes += bytes;
        *self.shares.entry(name).or_default() += line_bytes;
    }

    /// Returns which part of the space for downloads is used.
    pub(super) fn used_ratio(&self) -> f64 {
        self.bytes as f64 / self.bytes_max as f64
    }

    pub(super) fn is_half_full(&self) -> bool {
        self.bytes > self.bytes_max / 2 || self.audit_bytes > self.audit_bytes_max / 2
    }
}
