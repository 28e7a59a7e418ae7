//! The parts of the OSV database that this registry reads.

use std::fmt;

use super::Format;
use crate::limits::{OSV_DISTRIBUTION_REPORT_BYTES_MAX, OSV_REPORT_BYTES_MAX};

/// A source of public packages with its own names, order of versions and advisories.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Ecosystem {
    /// Images and plain files have no advisories, so no list names their formats.
    Package(Format),
    Debian,
    Ubuntu,
    Alpine,
}

impl Ecosystem {
    pub fn all() -> impl Iterator<Item = Ecosystem> {
        let has_advisories = |it: &Format| *it == Format::Crate || it.facts().is_in_osv;
        let formats = Format::ALL.into_iter().filter(has_advisories);
        let distributions = [Ecosystem::Debian, Ecosystem::Ubuntu, Ecosystem::Alpine];
        formats.map(Ecosystem::Package).chain(distributions)
    }

    /// Parses what [`Ecosystem::as_str`] returns.
    pub fn named(text: &str) -> Option<Ecosystem> {
        Ecosystem::all().find(|it| it.as_str() == text)
    }

    /// Returns the word in events and JSON: `crate`, `npm`, `debian`. That of a distribution is its `ID` in `os-release`.
    pub fn as_str(self) -> &'static str {
        match self {
            Ecosystem::Package(format) => format.word(),
            Ecosystem::Debian => "debian",
            Ecosystem::Ubuntu => "ubuntu",
            Ecosystem::Alpine => "alpine",
        }
    }

    /// Returns the name in reports of OSV, and of their directory in the database. People read it, too.
    pub fn title(self) -> &'static str {
        match self {
            Ecosystem::Package(Format::Crate) => "crates.io",
            Ecosystem::Package(format) => format.facts().ecosystem,
            Ecosystem::Debian => "Debian",
            Ecosystem::Ubuntu => "Ubuntu",
            Ecosystem::Alpine => "Alpine",
        }
    }

    /// Returns `None` for a distribution.
    pub fn format(self) -> Option<Format> {
        match self {
            Ecosystem::Package(format) => Some(format),
            Ecosystem::Debian | Ecosystem::Ubuntu | Ecosystem::Alpine => None,
        }
    }

    pub fn report_bytes_max(self) -> u64 {
        match self.format() {
            Some(_) => OSV_REPORT_BYTES_MAX,
            None => OSV_DISTRIBUTION_REPORT_BYTES_MAX,
        }
    }
}

impl From<Format> for Ecosystem {
    fn from(format: Format) -> Ecosystem {
        Ecosystem::Package(format)
    }
}

impl fmt::Display for Ecosystem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.title())
    }
}
