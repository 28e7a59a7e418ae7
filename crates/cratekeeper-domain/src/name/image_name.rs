//! Names of images. An image is what OCI calls a repository.

use crate::limits::IMAGE_NAME_CHARS_MAX;
use crate::macros::text_name;
use crate::rejection::{Rejection, invalid, shown};

/// Lower-case parts that are separated by `/`, such as `platform/api`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ImageName(String);

text_name!(ImageName);

impl ImageName {
    pub fn parse(text: &str) -> Result<ImageName, Rejection> {
        if text.len() > IMAGE_NAME_CHARS_MAX {
            return invalid(format!(
                "the image name `{}` is too long: maximum {IMAGE_NAME_CHARS_MAX} characters",
                shown(text),
            ));
        }
        if text.split('/').all(is_part) {
            return Ok(ImageName(text.to_owned()));
        }
        invalid(format!(
            "invalid image name `{}`: use lower-case letters, digits, and single `.`, `_`, `-` and `/` between them",
            shown(text),
        ))
    }

    /// Returns whether a name can begin with this text.
    pub(crate) fn can_begin_with(text: &str) -> bool {
        // Whatever separator the text ends with, a digit can follow.
        ImageName::parse(&format!("{text}0")).is_ok()
    }

    /// Returns the first part of a name with several. It can be the name of a team.
    pub fn group(&self) -> Option<&str> {
        self.0.split_once('/').map(|(group, _)| group)
    }
}

/// Returns whether this is one part of a name: letters and digits, separated by `.`, `_`, `__` or any number of `-`.
fn is_part(text: &str) -> bool {
    let is_plain = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit();
    let mut separators = text.split(is_plain).filter(|it| !it.is_empty());
    text.starts_with(is_plain)
        && text.ends_with(is_plain)
        && separators.all(|it| matches!(it, "." | "_" | "__") || it.chars().all(|c| c == '-'))
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;

    use super::*;

    #[test]
    fn image_names_are_those_of_the_specification() {
        for good in ["a", "platform/api", "a.b/c_d/e__f/g---h", "blobs/manifests", "0/1"] {
            assert_eq!(ImageName::parse(good).unwrap().as_str(), good);
        }
        for bad in [
            "",
            "/",
            "a/",
            "/a",
            "a//b",
            "A",
            "a..b",
            "a._b",
            "a___b",
            "-a",
            "a-",
            "a/../b",
            "a b",
            "ä",
            &"a".repeat(201),
        ] {
            assert!(ImageName::parse(bad).is_err(), "{bad}");
        }
        assert_snapshot!(ImageName::parse("Api").unwrap_err(), @"invalid image name `Api`: use lower-case letters, digits, and single `.`, `_`, `-` and `/` between them");
        for (begin, can) in [("a", true), ("a/", true), ("a-", true), ("", true), ("a//", false)] {
            assert_eq!(ImageName::can_begin_with(begin), can, "{begin}");
        }
        assert_eq!(ImageName::parse("a/b/c").unwrap().group(), Some("a"));
        assert_eq!(ImageName::parse("a").unwrap().group(), None);
    }
}
