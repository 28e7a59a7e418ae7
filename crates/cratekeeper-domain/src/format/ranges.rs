//! Which version of a package a requirement leads to, by the rules of each format.

pub(super) mod candidate;
pub(super) mod syntax;

use std::cmp::Ordering;
use std::collections::BTreeMap;

use super::Format;
use super::order::VersionOrder;
use crate::package::Fit;
use candidate::Candidate;
use syntax::Range;

/// Longer requirements count as unknown, because each of their parts is compared with all versions.
const REQUIREMENT_BYTES_MAX: usize = 256;

/// Returns the name of the versions that are compatible with this one, such as `1.x`. `None` if it does not begin with a number.
pub fn line_of(format: Format, version: &str) -> Option<String> {
    Some(Candidate::parse(format, version)?.line())
}

/// Returns whether a version begins with a number, and is not a prerelease.
pub(super) fn is_release(format: Format, version: &str) -> bool {
    Candidate::parse(format, version).is_some_and(|it| !it.is_prerelease)
}

/// A version that begins with a number, so that ranges can contain it.
pub struct RankedVersion(Candidate);

impl RankedVersion {
    pub fn parse(format: Format, text: &str) -> Option<RankedVersion> {
        Candidate::parse(format, text).map(RankedVersion)
    }

    pub fn as_str(&self) -> &str {
        &self.0.text
    }

    /// Returns its place in the order of its format. What follows a plus sign does not count.
    pub fn rank(&self) -> &VersionOrder {
        &self.0.rank
    }

    pub fn is_prerelease(&self) -> bool {
        self.0.is_prerelease
    }
}

/// The versions that fit a requirement.
pub struct AcceptedVersions(Range);

impl AcceptedVersions {
    /// Returns `None` if the text alone does not decide, such as a URL.
    pub fn parse(format: Format, requirement: &str) -> Option<AcceptedVersions> {
        if requirement.len() > REQUIREMENT_BYTES_MAX {
            return None;
        }
        syntax::parse(format, requirement.trim()).map(AcceptedVersions)
    }

    pub fn contain(&self, RankedVersion(version): &RankedVersion) -> bool {
        match &self.0 {
            Range::Named(named) => named.compare(version).is_eq(),
            Range::AnyOf(alternatives) => {
                alternatives.iter().any(|tests| tests.iter().all(|test| test(version)))
            }
        }
    }
}

/// The versions of a package that new builds can choose.
pub struct Choices {
    format: Format,
    /// In the order in which clients prefer them: the highest release first, and prereleases last.
    versions: Vec<Candidate>,
    /// Most dependents have one of a few requirements.
    known: BTreeMap<String, Fit>,
}

impl Choices {
    /// Ignores versions that do not begin with a number, because no range can choose them.
    pub fn new(format: Format, versions: impl Iterator<Item: AsRef<str>>) -> Choices {
        let parsed = versions.filter_map(|text| Candidate::parse(format, text.as_ref()));
        let mut versions: Vec<Candidate> = parsed.collect();
        // Of the spellings and platforms of a version, the shortest comes first.
        versions.sort_by(|one, other| {
            let by_stage = one.is_prerelease.cmp(&other.is_prerelease);
            let by_order = by_stage.then_with(|| other.compare(one));
            by_order.then(one.text.len().cmp(&other.text.len()))
        });
        Choices { format, versions, known: BTreeMap::new() }
    }

    /// Returns the highest release. A fix for an old line may have been published after it.
    pub fn newest(&self) -> Option<&str> {
        self.versions.first().map(|newest| newest.text.as_str())
    }

    /// Returns what a new build without a lock file gets for a requirement.
    pub fn fit(&mut self, requirement: &str) -> Fit {
        if requirement.len() > REQUIREMENT_BYTES_MAX {
            return Fit::Unknown;
        }
        if let Some(known) = self.known.get(requirement) {
            return known.clone();
        }
        let fit = match syntax::parse(self.format, requirement.trim()) {
            None => Fit::Unknown,
            Some(Range::Named(version)) => self.fit_of(Some(&version)),
            Some(Range::AnyOf(alternatives)) => self.fit_of(self.versions.iter().find(|version| {
                let mut alternatives = alternatives.iter();
                alternatives.any(|tests| tests.iter().all(|test| test(version)))
            })),
        };
        self.known.insert(requirement.to_owned(), fit.clone());
        fit
    }

    fn fit_of(&self, chosen: Option<&Candidate>) -> Fit {
        let Some((chosen, newest)) = chosen.zip(self.versions.first()) else {
            return Fit::Nothing;
        };
        match chosen.compare(newest) {
            Ordering::Less => Fit::Older(chosen.line()),
            Ordering::Equal => Fit::Newest(chosen.line()),
            Ordering::Greater => Fit::Later(chosen.line()),
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const VERSION: &str = r"v?(1!)?[012](\.[012]){0,3}([-.+]?(rc|post|dev|jre|SNAPSHOT)1?){0,2}";
    const PIECES: &str =
        r"([-<>=!~^*,.+ vx012()\[\]é]|\|\|| - |\.\*|rc|\$\{|99999999999999999999){0,9}";

    proptest! {
        #![proptest_config(ProptestConfig {
            cases: 2000,
            rng_seed: prop::test_runner::RngSeed::Fixed(62),
            ..ProptestConfig::default()
        })]

        #[test]
        fn no_text_panics_and_the_order_of_uploads_does_not_matter(
            versions in prop::collection::vec(prop_oneof![4 => VERSION, 1 => PIECES], 0..8),
            sign in r"|[<>=!~]=?|\^|~>|===|\[",
            rest in prop_oneof![VERSION, PIECES, ".{0,9}"],
        ) {
            let requirement = sign + &rest;
            for format in Format::ALL {
                let fit = Choices::new(format, versions.iter()).fit(&requirement);
                let other = Choices::new(format, versions.iter().rev()).fit(&requirement);
                prop_assert_eq!(fit.is_behind(), other.is_behind());
            }
        }
    }

    /// Each case is `REQUIREMENT -> FIT`. A line alone means an older version, and `=` before it the newest one.
    fn check(format: Format, versions: &str, cases: &[&str]) {
        let mut choices = Choices::new(format, versions.split(' '));
        for case in cases {
            let (requirement, expected) = case.split_once(" -> ").unwrap();
            let found = match choices.fit(requirement) {
                Fit::Newest(line) => format!("={line}"),
                Fit::Later(line) => format!(">{line}"),
                Fit::Older(line) => line,
                Fit::Nothing => "nothing".to_owned(),
                Fit::Unknown => "unknown".to_owned(),
            };
            assert_eq!(found, expected, "{requirement}");
        }
    }

    #[test]
    fn the_newest_version_is_the_highest_release() {
        for (format, versions, newest) in [
            (Format::Npm, "2.0.0 3.0.0-rc.1 1.9.1", "2.0.0"),
            (Format::Crate, "1.0.0-rc.2 1.0.0-rc.10", "1.0.0-rc.10"),
            (Format::Pypi, "1.10 1.9 2.0.dev1 1.10.post1", "1.10.post1"),
            (Format::Gem, "1.10-java 1.10 2.0.rc1 1.9", "1.10"),
            (Format::Maven, "2-rc1 1.1-jre 3-SNAPSHOT main", "1.1-jre"),
            (Format::Maven, "1.0 1.1-my-branch-SNAPSHOT 1.2.BUILD.SNAPSHOT", "1.0"),
            (Format::File, "v1.9 1.10 4821907 4+a 5-rc1 main", "1.10"),
            (Format::Go, "v1.10.0 v1.9.0 v1.11.0-rc.1", "v1.10.0"),
        ] {
            let choices = Choices::new(format, versions.split(' '));
            assert_eq!(choices.newest(), Some(newest));
        }
    }

    #[test]
    #[rustfmt::skip]
    fn cargo_and_npm_read_a_plain_version_differently() {
        let versions = "0.0.7 0.4.2 1.2.0 1.4.0 2.0.0 3.0.0-rc.1";
        check(Format::Crate, versions, &[
            "1.2.0 -> 1.x", "1.3.0 -> 1.x", ">=1.2, <4 -> =2.x", "^0.4 -> 0.4.x", "^0.0.7 -> 0.0.7", "^4 -> nothing", "* -> =2.x",
        ]);
        check(Format::Npm, versions, &[
            "1.2.0 -> 1.x", "1.3.0 -> nothing", "v2.0.0 -> =2.x", "1.x -> 1.x", "^1.x.x -> 1.x", "~0.4 -> 0.4.x", "~>1.2 -> 1.x",
            ">= 1.0.0 < 2 -> 1.x", "^1 || ^2 -> =2.x", "0.1 - 1 -> 1.x", "1 - 2.0 -> =2.x", " -> =2.x", "* -> =2.x", "x -> =2.x",
            "^3.0.0-rc.0 -> >3.x", "^3 -> nothing", "latest -> unknown", "workspace:* -> unknown", "acme/ui#main -> unknown", ">= -> unknown",
            "<* -> unknown", &format!("{}2 -> unknown", "1 || ".repeat(60)),
        ]);
    }

    #[test]
    #[rustfmt::skip]
    fn python_follows_pep_440() {
        check(Format::Pypi, "0.9 1.4 1.4.post1 2.0rc1 2.1+cpu", &[
            " -> =2.x", "[fast] -> =2.x", "[a,b]>=1,<2 -> 1.x", "~=1.2 -> 1.x", "~=1.2.0 -> nothing", "==1.* -> 1.x", "==1.4.0.* -> 1.x",
            "!=2.* -> 1.x", "==2.1.0 -> =2.x", "!=2.1 -> 1.x", "<=2.1 -> =2.x", ">1.4,<2 -> nothing", "==2.0rc1 -> 2.x", "===0.9 -> 0.9.x",
            "@ https://example.com/kit.whl -> unknown", "~=1 -> unknown", "1.4 -> unknown", "===1.4.0 -> nothing",
        ]);
        check(Format::Pypi, "1.4 1!1.4", &["~=1.2 -> 1.x", "==1.* -> 1.x", "==1!1.* -> =1.x", ">1.4 -> =1.x"]);
    }

    #[test]
    #[rustfmt::skip]
    fn ruby_allows_the_last_number_to_grow() {
        check(Format::Gem, "1.2.5 1.9.0 2.0.0 2.0.0-java", &[
            ">= 0 -> =2.x", "~> 1.2 -> 1.x", "~> 1 -> 1.x", "~> 1.3.0 -> nothing", "~> 2.0, != 2.0.0 -> nothing", "= 2 -> =2.x",
            "~> 2.0.0.rc1 -> =2.x", "> 1, < 2 -> 1.x", "any -> unknown",
        ]);
    }

    #[test]
    #[rustfmt::skip]
    fn maven_and_go_use_the_version_that_is_named() {
        check(Format::Maven, "1.0 1.5 2.0 2.1", &[
            "2.0 -> 2.x", "2.1.0 -> =2.x", "3.0-SNAPSHOT -> >3.x", "[1.0,2.0) -> 1.x", "[1.0, ) -> =2.x", "(,1.0],[2.1,) -> =2.x", "[1.5] -> 1.x",
            "(1.5,2.0) -> nothing", "1.+ -> 1.x", "RELEASE -> =2.x", " -> unknown", "${kit.version} -> unknown", "1.${minor} -> unknown", "[1.0 -> unknown",
        ]);
        check(Format::Go, "v0.3.0 v1.2.0", &[
            "v1.2.0 -> =v1.x", "v1.1.0 -> v1.x", "v0.3.0 -> v0.3.x", "v1.2.1-0.20261222101500-abcdef123456 -> >v1.x", "main -> unknown",
        ]);
    }
}
