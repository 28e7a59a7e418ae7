//! Tags of images.

use crate::limits::TAG_CHARS_MAX;
use crate::macros::text_name;
use crate::rejection::{Rejection, invalid, shown};

/// A name for a manifest, such as `1.4.0` or `latest`. It can be set again.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Tag(String);

text_name!(Tag);

impl Tag {
    pub fn parse(text: &str) -> Result<Tag, Rejection> {
        let is_plain = |c: char| c.is_ascii_alphanumeric() || c == '_';
        let all = text.chars().all(|c| is_plain(c) || matches!(c, '.' | '-'));
        if text.len() <= TAG_CHARS_MAX && text.starts_with(is_plain) && all {
            return Ok(Tag(text.to_owned()));
        }
        invalid(format!(
            "invalid tag `{}`: use at most {TAG_CHARS_MAX} letters, digits, `_`, `.` and `-`, and begin with none of the last two",
            shown(text),
        ))
    }

    /// Returns whether this is a version such as `1.4.0` or `v1.4.0-rc.1`.
    pub(crate) fn is_version(&self) -> bool {
        let number = self.0.strip_prefix('v').unwrap_or(&self.0);
        semver::Version::parse(number).is_ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tags_are_those_of_the_specification() {
        for good in ["latest", "1.4.0", "_a", "V1-rc.1", &"a".repeat(128)] {
            assert_eq!(Tag::parse(good).unwrap().as_str(), good);
        }
        for bad in ["", ".a", "-a", "a b", "a/b", "a:b", "ä", &"a".repeat(129)] {
            assert!(Tag::parse(bad).is_err(), "{bad}");
        }
        let is_version = |text| Tag::parse(text).unwrap().is_version();
        assert!(is_version("1.4.0") && is_version("v1.4.0-rc.1"));
        assert!(!is_version("1.4") && !is_version("latest"));
    }
}
