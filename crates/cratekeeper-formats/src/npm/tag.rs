//! Names of versions, such as `latest`. They appear in URLs, and in the place of a version.

use cratekeeper_domain::limits::TAG_CHARS_MAX;
use cratekeeper_domain::rejection::invalid;
use cratekeeper_domain::{Rejection, shown};
use semver::VersionReq;

pub fn validate(tag: &str) -> Result<(), Rejection> {
    // What npm allows in a URL without escaping it.
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "-_.!~*'()".contains(c);
    let is_range = VersionReq::parse(tag.trim_start_matches('v')).is_ok();
    if is_range || tag.is_empty() || tag.len() > TAG_CHARS_MAX || !tag.chars().all(is_plain) {
        return invalid(format!(
            "invalid tag `{}`: expected a word such as `next` that cannot be a version",
            shown(tag)
        ));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tag_is_a_word_that_cannot_be_a_version() {
        for tag in ["latest", "next", "v2-beta", "release-1.x", "canary.7"] {
            assert_eq!(validate(tag), Ok(()));
        }
        for tag in ["", "1", "v1.2", "1.x", "*", "a b", "a/b", "ä", "~1.0"] {
            assert!(validate(tag).is_err(), "{tag}");
        }
        insta::assert_snapshot!(validate("v1").unwrap_err(), @"invalid tag `v1`: expected a word such as `next` that cannot be a version");
    }
}
