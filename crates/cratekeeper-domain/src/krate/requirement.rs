//! Version requirements in rules and advisories, such as `>= 1.2, < 2`.

use semver::{Comparator, Op, Prerelease, VersionReq};

use crate::krate::version::Version;
use crate::rejection::{Rejection, invalid, shown};

/// Requirements are stored in events, so a later release must accept everything that this one accepts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Requirement(VersionReq);

impl Requirement {
    pub fn parse(text: &str) -> Result<Requirement, Rejection> {
        match VersionReq::parse(text) {
            Ok(requirement) => Ok(Requirement(requirement)),
            Err(error) => invalid(format!(
                "invalid version requirement `{}`: {error}; expected something like `=1.2.3` or `>=1.2, <2`",
                shown(text),
            )),
        }
    }

    /// Compares by order alone. In manifests, a requirement matches prereleases only if it names one.
    pub fn matches(&self, version: &Version) -> bool {
        let mut comparators = self.0.comparators.iter();
        comparators.all(|comparator| in_order(comparator, version.semver()))
    }

    /// See [`starts_at`].
    pub(crate) fn starts_at(&self, version: &Version) -> bool {
        starts_at(&self.0, version)
    }

    /// Returns all versions at which the result of [`Requirement::matches`] can change, and some more.
    pub(crate) fn bounds(&self) -> impl Iterator<Item = Version> {
        self.0.comparators.iter().flat_map(|named| {
            let (major, minor, patch) =
                (named.major, named.minor.unwrap_or(0), named.patch.unwrap_or(0));
            let with = |pre| {
                Version::new(semver::Version { pre, ..semver::Version::new(major, minor, patch) })
            };
            [
                Version::lowest_of(major, minor, patch),
                with(named.pre.clone()),
                with(Prerelease::new(&format!("{}.0", named.pre)).unwrap_or_default()),
                with(Prerelease::EMPTY),
                Version::lowest_of(major, minor, patch.saturating_add(1)),
                Version::lowest_of(major, minor.saturating_add(1), 0),
                Version::lowest_of(major.saturating_add(1), 0, 0),
            ]
        })
    }
}

impl std::fmt::Display for Requirement {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.0.fmt(f)
    }
}

/// Returns whether a requirement names exactly this version as the first one, like `>= 1.2.3`.
pub(crate) fn starts_at(requirement: &VersionReq, version: &Version) -> bool {
    let version = version.semver();
    requirement.comparators.iter().any(|comparator| {
        let starts = matches!(comparator.op, Op::Exact | Op::GreaterEq | Op::Caret | Op::Tilde);
        starts && is_same_release(comparator, version) && comparator.pre == version.pre
    })
}

/// Returns the lowest version that can match a requirement, such as 1.2.0 for `^1.2`.
pub(crate) fn first_match(requirement: &VersionReq) -> Version {
    let first = requirement.comparators.iter().filter_map(start).max();
    first.map_or(Version::FIRST, Version::new)
}

fn start(comparator: &Comparator) -> Option<semver::Version> {
    let Comparator { major, minor, patch, .. } = *comparator;
    match (comparator.op, minor, patch) {
        (Op::Less | Op::LessEq, _, _) => None,
        (Op::Greater, Some(minor), Some(patch)) => {
            Some(semver::Version::new(major, minor, patch.saturating_add(1)))
        }
        (Op::Greater, Some(minor), None) => {
            Some(semver::Version::new(major, minor.saturating_add(1), 0))
        }
        (Op::Greater, None, _) => Some(semver::Version::new(major.saturating_add(1), 0, 0)),
        (_, minor, patch) => Some(semver::Version {
            pre: comparator.pre.clone(),
            ..semver::Version::new(major, minor.unwrap_or(0), patch.unwrap_or(0))
        }),
    }
}

/// [`Comparator::matches`] refuses most prereleases, so they are compared as the release that they precede.
fn in_order(comparator: &Comparator, version: &semver::Version) -> bool {
    let is_same_release = is_same_release(comparator, version);
    if version.pre.is_empty() || (is_same_release && !comparator.pre.is_empty()) {
        return comparator.matches(version);
    }
    if is_same_release {
        return matches!(comparator.op, Op::Less | Op::LessEq);
    }
    comparator.matches(&semver::Version::new(version.major, version.minor, version.patch))
}

/// Returns whether both have the same three numbers. Missing ones are 0 in `>= 2` and `< 2`. Elsewhere, they stand for a whole series.
fn is_same_release(comparator: &Comparator, version: &semver::Version) -> bool {
    let missing = matches!(comparator.op, Op::GreaterEq | Op::Less).then_some(0);
    comparator.major == version.major
        && comparator.minor.or(missing) == Some(version.minor)
        && comparator.patch.or(missing) == Some(version.patch)
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;

    use super::*;
    use crate::test_registry::version;

    fn requirement(text: &str) -> Requirement {
        Requirement::parse(text).unwrap()
    }

    #[test]
    fn prereleases_are_compared_by_their_order() {
        for (text, matching, other) in [
            (">= 1.2.3", "2.0.0-rc.1", "1.2.3-rc.1"),
            ("> 1.2.3", "1.2.4-rc.1", "1.2.3-rc.1"),
            ("< 1.2.3", "1.2.3-rc.1", "1.2.4-rc.1"),
            (">= 1.2.3-rc.1", "1.2.3-rc.2", "1.2.3-alpha"),
            ("< 1.2.3-rc.1", "1.2.3-alpha", "1.2.3"),
            ("^1.2.3", "1.3.0-rc.1", "2.0.0-rc.1"),
            (">= 2", "2.0.1-rc.1", "2.0.0-rc.2"),
            (">= 1.2, < 2", "2.0.0-rc.1", "1.2.0-rc.1"),
            ("=1", "1.0.0-rc.1", "2.0.0-rc.1"),
            ("~1", "1.0.0-rc.1", "2.0.0-rc.1"),
            ("=1.2.3", "1.2.3+build", "1.2.3-rc.1"),
            ("< 1.2.0, >= 1.1.0 ", "1.1.5", "1.2.0"),
            ("1.*", "1.0.0-rc.1", "2.0.0-rc.1"),
        ] {
            assert!(requirement(text).matches(&version(matching)), "{text}");
            assert!(!requirement(text).matches(&version(other)), "{text}");
        }
        assert!(requirement("*").matches(&version("1.0.0-rc.1")));
    }

    #[test]
    fn only_the_first_version_is_named() {
        for text in [">= 1.2.3", "=1.2.3", "1.2.3", "~1.2.3", "< 2, >= 1.2.3"] {
            assert!(requirement(text).starts_at(&version("1.2.3")), "{text}");
            assert!(!requirement(text).starts_at(&version("1.2.4")), "{text}");
        }
        for text in ["> 1.2.3", "<= 1.2.3", "1.2", ">= 1.2.3-rc.1"] {
            assert!(!requirement(text).starts_at(&version("1.2.3")), "{text}");
        }
    }

    #[test]
    fn the_lowest_version_that_can_match_is_found() {
        for (text, first) in [
            ("^1.2", "1.2.0"),
            ("1.*", "1.0.0"),
            (">= 1.2.3-rc.1, < 2", "1.2.3-rc.1"),
            ("> 1.2.3", "1.2.4"),
            ("> 1.2", "1.3.0"),
            ("> 1", "2.0.0"),
            ("< 2", "0.0.0"),
            ("*", "0.0.0"),
        ] {
            assert_eq!(first_match(&requirement(text).0), version(first), "{text}");
        }
    }

    #[test]
    fn the_error_for_an_invalid_requirement_shows_examples() {
        let refused = Requirement::parse("latest").unwrap_err();
        assert_snapshot!(refused, @"invalid version requirement `latest`: unexpected character 'l' while parsing major version number; expected something like `=1.2.3` or `>=1.2, <2`");
    }
}
