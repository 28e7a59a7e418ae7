//! Releases of Linux distributions, and how long they get security fixes.

use std::fmt;

use super::Ecosystem;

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
        Some(Distribution {
            ecosystem,
            major,
            minor,
        })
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
}

impl fmt::Display for Distribution {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.ecosystem, self.release())
    }
}
