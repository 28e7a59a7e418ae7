//! Chooses the version that our documents call `latest`.

use semver::Version;

use crate::public::{Availability, AvailabilityMap};

/// Returns the version that the upstream has `tagged`, or the highest allowed one before it. Higher ones are the last choice: their authors do
/// not recommend them yet. A prerelease never replaces a release.
pub(crate) fn latest<'a>(
    versions: impl Iterator<Item = &'a str>,
    tagged: Option<&'a str>,
    standings: &AvailabilityMap,
) -> Option<&'a str> {
    if tagged.is_some_and(|version| *standings.of(version) == Availability::Free) {
        return tagged;
    }
    let recommended = tagged.and_then(|version| Version::parse(version).ok());
    let needs_release = recommended.as_ref().is_some_and(|it| it.pre.is_empty());
    let allowed = versions.filter(|version| !standings.is_restricted(version));
    let ranked = allowed.filter_map(|version| {
        let number = Version::parse(version).ok()?;
        let is_release = number.pre.is_empty();
        let rank = (
            recommended.as_ref().is_none_or(|limit| number <= *limit),
            is_release || recommended.is_some(),
            *standings.of(version) == Availability::Free,
            number,
        );
        (is_release || !needs_release).then_some((rank, version))
    });
    let highest = ranked.max().map(|(_, version)| version);
    highest.or(tagged.filter(|version| !standings.is_restricted(version)))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `!` marks restricted versions, and `?` deprecated ones.
    fn chosen<'a>(marked: &'a str, tagged: Option<&'a str>) -> Option<&'a str> {
        let standings = marked.split(' ').filter_map(|it| match it.split_at(1) {
            ("!", version) => Some((version.to_owned(), Availability::Restricted(String::new()))),
            ("?", version) => Some((version.to_owned(), Availability::Deprecated(String::new()))),
            _ => None,
        });
        let versions = marked.split(' ').map(|it| it.trim_start_matches(['!', '?']));
        latest(versions, tagged, &standings.collect())
    }

    #[test]
    fn latest_is_the_highest_allowed_version_up_to_the_tagged_one() {
        for (versions, expected) in [
            ("1.0.0 2.0.0 3.0.0", Some("2.0.0")),
            ("1.10.0 1.9.0 !2.0.0 3.0.0", Some("1.10.0")),
            ("1.0.0 ?1.1.0 ?2.0.0", Some("1.0.0")),
            ("!1.0.0 ?2.0.0 3.0.0", Some("2.0.0")),
            ("1.0.0 2.0.0-rc.1 !2.0.0", Some("1.0.0")),
            ("!2.0.0 3.0.0", Some("3.0.0")),
            ("1.0.0beta 2.0.0-rc.1 !2.0.0", None),
        ] {
            assert_eq!(chosen(versions, Some("2.0.0")), expected, "{versions}");
        }
    }

    #[test]
    fn prereleases_are_latest_only_if_their_authors_use_them_so() {
        let versions = "1.0.0 2.0.0-rc.1 !2.0.0-rc.2";
        assert_eq!(chosen(versions, Some("2.0.0-rc.2")), Some("2.0.0-rc.1"));
        assert_eq!(chosen(versions, None), Some("1.0.0"));
        assert_eq!(chosen("?1.0beta", Some("1.0beta")), Some("1.0beta"));
    }
}
