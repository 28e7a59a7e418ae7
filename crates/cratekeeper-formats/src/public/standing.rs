//! What the rules mean for the versions and files in a list.

use std::collections::{BTreeMap, BTreeSet};

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum Availability {
    Free,
    /// No rule refuses it, but other packages of its release can still be too young. Clients get this warning only if they would choose it otherwise.
    Early(String),
    /// Clients prefer other versions, and print this warning. They can still download it.
    Deprecated(String),
    /// Clients cannot get it. They print this reason if nothing else fits.
    Restricted(String),
}

/// What has no entry is free.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub struct AvailabilityMap {
    pub versions: BTreeMap<String, Availability>,
    /// By name: files whose standing differs from that of their version, such as a new wheel of an old version.
    pub files: BTreeMap<String, Availability>,
    /// Restricted versions of Python that are free within an hour, so that other packages of their release can be free already.
    pub almost_free: BTreeSet<String>,
}

impl AvailabilityMap {
    pub fn of(&self, version: &str) -> &Availability {
        self.versions.get(version).unwrap_or(&Availability::Free)
    }

    pub fn of_file(&self, version: &str, file: &str) -> &Availability {
        self.files.get(file).unwrap_or_else(|| self.of(version))
    }

    pub fn is_restricted(&self, version: &str) -> bool {
        matches!(self.of(version), Availability::Restricted(_))
    }
}

/// Collects the standings of versions.
impl FromIterator<(String, Availability)> for AvailabilityMap {
    fn from_iter<I: IntoIterator<Item = (String, Availability)>>(versions: I) -> AvailabilityMap {
        AvailabilityMap { versions: versions.into_iter().collect(), ..AvailabilityMap::default() }
    }
}
