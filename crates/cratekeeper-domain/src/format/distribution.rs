//! Releases of Linux distributions, and how long they get security fixes.

pub(crate) mod order;

use std::fmt;

use time::OffsetDateTime;

use super::Ecosystem;
use crate::timestamp::Timestamp;

/// A release of Debian, Ubuntu or Alpine. It displays as `Debian 12`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Distribution {
    ecosystem: Ecosystem,
    major: u8,
    /// 0 for Debian, whose point releases share their advisories.
    minor: u8,
}

impl Distribution {
    /// Accepts a `VERSION_ID` of `os-release`, such as `12`, `12.5`, `24.04` or `3.20.3`, and what [`Distribution::release`] returns.
    /// Returns `None` for anything else, such as Debian testing or Alpine edge.
    pub fn new(ecosystem: Ecosystem, version: &str) -> Option<Distribution> {
        let parts = version.trim_start_matches('v').split('.');
        let numbers: Vec<u8> = parts.map(|it| it.parse().ok()).collect::<Option<_>>()?;
        let (major, minor) = match (ecosystem, &numbers[..]) {
            (Ecosystem::Debian, [major, ..]) => (*major, 0),
            (Ecosystem::Ubuntu | Ecosystem::Alpine, [major, minor, ..]) => (*major, *minor),
            _ => return None,
        };
        Some(Distribution { ecosystem, major, minor })
    }

    pub fn ecosystem(self) -> Ecosystem {
        self.ecosystem
    }

    /// Returns `12`, `24.04` or `3.20`.
    pub fn release(self) -> String {
        match self.ecosystem {
            Ecosystem::Debian => self.major.to_string(),
            Ecosystem::Ubuntu => format!("{}.{:02}", self.major, self.minor),
            _ => format!("{}.{}", self.major, self.minor),
        }
    }

    /// Returns whether its free security support has ended, so that new flaws get no reports. The dates follow from the schedules of the
    /// distributions, so that an old program also knows those of later releases.
    pub fn has_ended(self, now_ms: u64) -> bool {
        let (major, minor) = (i32::from(self.major), i32::from(self.minor));
        // The first month without support. It can be above 12, or below 1.
        let (year, month) = match self.ecosystem {
            Ecosystem::Debian if major == 11 => (2026, 9),
            Ecosystem::Debian => (2004 + 2 * major, 7),
            Ecosystem::Ubuntu if major % 2 == 0 && minor == 4 => (2005 + major, 6),
            Ecosystem::Ubuntu => (2000 + major, minor + 9),
            _ if major == 3 => (2026, 5 + 6 * (minor - 20)),
            _ => return major < 3,
        };
        let now = OffsetDateTime::from(Timestamp(now_ms));
        12 * year + month <= 12 * now.year() + i32::from(u8::from(now.month()))
    }
}

impl fmt::Display for Distribution {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.ecosystem, self.release())
    }
}
