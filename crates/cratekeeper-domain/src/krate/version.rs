//! Versions: semver with a maximum length, unique without build metadata.

use crate::limits::VERSION_CHARS_MAX;
use crate::rejection::{Rejection, invalid, shown};

/// Versions are stored in events, so a later release must accept everything that this one accepts.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Version(semver::Version);

impl Version {
    /// The lowest release.
    pub(crate) const FIRST: Version = Version(semver::Version::new(0, 0, 0));

    pub fn parse(text: &str) -> Result<Version, Rejection> {
        if text.len() > VERSION_CHARS_MAX {
            return invalid(format!(
                "the version `{}` is too long: maximum {VERSION_CHARS_MAX} characters",
                shown(text),
            ));
        }
        match semver::Version::parse(text) {
            Ok(version) => Ok(Version(version)),
            Err(error) => invalid(format!(
                "invalid version `{}`: {error}; expected a semantic version such as `1.2.3` or `1.2.3-rc.1`",
                shown(text),
            )),
        }
    }

    /// For versions that were computed, and not read from a text.
    pub(crate) fn new(version: semver::Version) -> Version {
        Version(version)
    }

    /// Returns the lowest prerelease with these numbers, such as `1.2.0-0`.
    pub(crate) fn lowest_of(major: u64, minor: u64, patch: u64) -> Version {
        let pre = semver::Prerelease::new("0").unwrap_or_default();
        Version(semver::Version { pre, ..semver::Version::new(major, minor, patch) })
    }

    pub fn semver(&self) -> &semver::Version {
        &self.0
    }

    /// Returns whether cargo can replace one version by the other, as long as the requirement is an ordinary one such as `1.2`.
    pub(crate) fn is_compatible_with(&self, other: &Version) -> bool {
        let leading = |version: &semver::Version| match (version.major, version.minor) {
            (0, 0) => (0, 0, version.patch),
            (0, minor) => (0, minor, 0),
            (major, _) => (major, 0, 0),
        };
        leading(&self.0) == leading(&other.0)
    }

    /// Sort key for the newest version of a crate, which has the greatest rank. Releases come before prereleases.
    pub fn rank(&self) -> impl Ord {
        (self.0.pre.is_empty(), &self.0)
    }

    /// The part that must be unique in a crate.
    pub fn without_build(&self) -> semver::Version {
        let mut version = self.0.clone();
        version.build = semver::BuildMetadata::EMPTY;
        version
    }
}

impl std::fmt::Display for Version {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.0.fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;

    use super::*;

    #[test]
    fn versions_are_semantic_and_bounded() {
        let version = Version::parse("1.2.3-rc.1+linux").unwrap();
        assert_eq!(version.to_string(), "1.2.3-rc.1+linux");
        assert_eq!(version.without_build().to_string(), "1.2.3-rc.1");
        assert_snapshot!(Version::parse("1.2").unwrap_err(), @"invalid version `1.2`: unexpected end of input while parsing minor version number; expected a semantic version such as `1.2.3` or `1.2.3-rc.1`");
        assert_snapshot!(Version::parse("../1.0.0").unwrap_err(), @"invalid version `../1.0.0`: unexpected character '.' while parsing major version number; expected a semantic version such as `1.2.3` or `1.2.3-rc.1`");
        let long = format!("1.0.0-{}", "a".repeat(150));
        assert_snapshot!(Version::parse(&long).unwrap_err(), @"the version `1.0.0-aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa…` is too long: maximum 150 characters");
    }
}
