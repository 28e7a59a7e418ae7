//! Names of file packages, by the rules of their public registries. Each package has one name here, so that no one
//! can register the same one in another spelling.

use std::borrow::Cow;

use super::{Format, gem, go, maven, npm, plain, pypi};
use crate::limits::PACKAGE_NAME_CHARS_MAX;

/// What could complete the beginning of a name, in at least one format.
const ENDINGS: [&str; 4] = ["a", "a/a", "a:a", "a.a"];

/// Returns the only spelling of a name or of its beginning.
pub(crate) fn canonical(format: Format, name: &str) -> Cow<'_, str> {
    match format {
        Format::Pypi => pypi::canonical(name),
        Format::Crate
        | Format::Image
        | Format::Npm
        | Format::Maven
        | Format::Go
        | Format::Gem
        | Format::File => name.into(),
    }
}

/// Returns whether a package of this format can have this name. What was accepted once must stay valid, because events contain it.
pub(crate) fn is_valid(format: Format, name: &str) -> bool {
    let is_short = name.len() <= PACKAGE_NAME_CHARS_MAX;
    is_short
        && match format {
            Format::Crate | Format::Image => false,
            Format::Npm => npm::is_name(name),
            Format::Pypi => pypi::is_name(name),
            Format::Maven => maven::is_name(name),
            Format::Go => go::is_name(name),
            Format::Gem => gem::is_name(name),
            Format::File => plain::is_name(name),
        }
}

/// Returns whether a name can begin with this text.
pub(crate) fn can_begin_with(format: Format, text: &str) -> bool {
    let complete = |ending: &&str| is_valid(format, &format!("{text}{ending}"));
    ENDINGS.iter().any(complete)
}

/// Removes from a canonical ID or pattern the differences that people overlook. `name` is its part
/// after the format.
pub(crate) fn without_confusable(format: Format, name: &str, canonical: &str) -> String {
    match format {
        // These names have only one spelling each.
        Format::Crate | Format::Image | Format::Pypi => canonical.to_owned(),
        Format::Npm if name.starts_with('@') => canonical.to_ascii_lowercase(),
        Format::Npm | Format::Maven | Format::Go | Format::Gem | Format::File => {
            canonical.to_ascii_lowercase().replace('_', "-")
        }
    }
}

/// Guesses the namespace of a company from one of its IDs, if the format has no scopes or groups.
pub(crate) fn company_pattern(format: Format, id: &str) -> Option<String> {
    match format {
        Format::Pypi | Format::Gem => id.find(['-', '_']).map(|at| format!("{}*", &id[..=at])),
        // Many hosts have a folder for each company.
        Format::Go => {
            let slash = id.match_indices('/').take(2).last();
            slash.map(|(at, _)| id[..at].to_owned())
        }
        Format::Crate | Format::Image | Format::Npm | Format::Maven | Format::File => None,
    }
}

pub(super) fn is_plain(c: char) -> bool {
    c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_format_has_its_own_names() {
        for (format, valid, invalid) in [
            (
                Format::Npm,
                &["@acme/ui", "@a-b/c.d_e", "left-pad", "JSONStream"][..],
                &["-", "@acme", "@acme/", "@Acme/ui", "@acme/.x", "@a/b/c", "acme/ui"][..],
            ),
            (Format::Pypi, &["acme-kit", "x", "a1"], &["", "-a", "a-", "a b", "ä"]),
            (
                Format::Maven,
                &["com.acme:kit", "Acme:kit_2.13", "a-b.c:d"],
                &["com.acme", "com..acme:kit", ":kit", "com.acme:", "a/b:c", "a:.."],
            ),
            (
                Format::Go,
                &["example.com/acme/kit", "example.com/Acme/kit/v2", "gopkg.in/yaml.v3"],
                &["kit", "example.com/", "Example.com/a", "example.com/../a", "example.com//a"],
            ),
            (Format::Gem, &["acme_kit", "acme-kit", "Acme.Kit", "3d"], &["", "_a", "1.0", "a b"]),
            (
                Format::File,
                &["pump", "Firmware/pump_2.x", "3d/g++"],
                &["", "/a", "a/", "a//b", "a/..", "a/-b", "a b", "a%20b", "ä"],
            ),
        ] {
            for name in valid {
                assert!(is_valid(format, name), "{name}");
                assert!(can_begin_with(format, &name[..1]), "{name}");
            }
            for name in invalid {
                assert!(!is_valid(format, name), "{name}");
            }
            assert!(!is_valid(format, &"a".repeat(PACKAGE_NAME_CHARS_MAX + 1)));
            assert!(!can_begin_with(format, "a b"));
        }
    }

    #[test]
    fn an_incomplete_name_can_be_a_prefix() {
        for (format, prefix) in [
            (Format::Npm, "@ac"),
            (Format::Npm, "@acme/"),
            (Format::Maven, "com.ac"),
            (Format::Maven, "com.acme."),
            (Format::Maven, "com.acme:"),
            (Format::Go, "example.com"),
            (Format::Pypi, "acme-"),
        ] {
            assert!(can_begin_with(format, prefix), "{prefix}");
        }
    }

    #[test]
    fn only_python_names_have_several_spellings() {
        for text in ["Acme.Kit", "acme__kit", "acme-_-kit", "acme-kit"] {
            assert_eq!(canonical(Format::Pypi, text), "acme-kit");
        }
        assert_eq!(canonical(Format::Gem, "Acme_Kit"), "Acme_Kit");
    }
}
