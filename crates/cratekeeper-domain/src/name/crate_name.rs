//! Crate names, as published and in canonical form (lower case, `-` → `_`). The canonical form must be unique.

use crate::limits::NAME_CHARS_MAX;
use crate::macros::text_name;
use crate::rejection::{Rejection, invalid, shown};

/// 1 to 64 characters of `A-Z a-z 0-9 - _`, starting with a letter. Reserved names are accepted here and rejected when a crate is created.
/// Names are stored in events, so a later release must accept everything that this one accepts.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct CrateName(String);

text_name!(CrateName);

impl CrateName {
    pub fn parse(text: &str) -> Result<CrateName, Rejection> {
        if text.is_empty() {
            return invalid("the crate name is empty: choose one that starts with a letter");
        }
        if text.len() > NAME_CHARS_MAX {
            return invalid(format!(
                "the crate name `{}` is too long: {} characters, maximum {NAME_CHARS_MAX}",
                shown(text),
                text.chars().count(),
            ));
        }
        if !text.starts_with(|c: char| c.is_ascii_alphabetic()) {
            return invalid(format!(
                "the crate name `{}` must start with an ASCII letter",
                shown(text)
            ));
        }
        let odd = |c: &char| !(c.is_ascii_alphanumeric() || matches!(c, '-' | '_'));
        if let Some(odd) = text.chars().find(odd) {
            return invalid(format!(
                "the crate name `{}` contains {odd:?}: use only ASCII letters, digits, `-` and `_`",
                shown(text),
            ));
        }
        Ok(CrateName(text.to_owned()))
    }

    pub fn canonical(&self) -> CanonicalName {
        CanonicalName(canonicalize(&self.0))
    }

    /// Rejects names that no crate may have: crates of the toolchain, Windows devices, and the names in `more`, which the operator lists.
    pub(crate) fn refuse_reserved(&self, more: &[String]) -> Result<(), Rejection> {
        let canonical = self.canonical();
        let why = if WINDOWS_DEVICES.contains(&canonical.as_str()) {
            "Windows uses that name for a device and cannot unpack the crate"
        } else if TOOLCHAIN_NAMES.contains(&canonical.as_str()) {
            "the Rust toolchain contains a crate with that name"
        } else if more.iter().any(|name| canonicalize(name) == canonical.0) {
            "an administrator of this registry reserved it"
        } else {
            return Ok(());
        };
        invalid(format!("the crate name `{self}` is reserved: {why}; choose another name"))
    }
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct CanonicalName(String);

text_name!(CanonicalName);

impl CanonicalName {
    /// Accepts only names that are already canonical, as they are stored.
    pub fn parse(text: &str) -> Result<CanonicalName, Rejection> {
        let canonical = CrateName::parse(text)?.canonical();
        if canonical.0 != text {
            return invalid(format!(
                "invalid canonical crate name `{text}`: expected `{}`",
                canonical.0
            ));
        }
        Ok(canonical)
    }

    /// Only for a text that is known to be the name of a crate, such as its ID.
    pub(super) fn of_valid(name: &str) -> CanonicalName {
        CanonicalName(canonicalize(name))
    }
}

pub(crate) fn canonicalize(text: &str) -> String {
    text.to_ascii_lowercase().replace('-', "_")
}

/// Canonical names of the crates that come with the toolchain.
const TOOLCHAIN_NAMES: [&str; 7] =
    ["alloc", "compiler_builtins", "core", "proc_macro", "std", "test", "unwind"];

/// Names that Windows reserves for devices, with any extension.
pub(crate) const WINDOWS_DEVICES: [&str; 24] = [
    "aux", "com0", "com1", "com2", "com3", "com4", "com5", "com6", "com7", "com8", "com9", "con",
    "lpt0", "lpt1", "lpt2", "lpt3", "lpt4", "lpt5", "lpt6", "lpt7", "lpt8", "lpt9", "nul", "prn",
];

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;

    use super::*;

    #[test]
    fn names_are_ascii_and_start_with_a_letter() {
        for good in ["a", "serde_json", "Foo-Bar2", &"a".repeat(64)] {
            assert_eq!(CrateName::parse(good).unwrap().as_str(), good);
        }
        let refused = |text: &str| CrateName::parse(text).unwrap_err().sentence;
        assert_snapshot!(refused(""), @"the crate name is empty: choose one that starts with a letter");
        assert_snapshot!(refused("1a"), @"the crate name `1a` must start with an ASCII letter");
        assert_snapshot!(refused("_a"), @"the crate name `_a` must start with an ASCII letter");
        assert_snapshot!(refused("a/../b"), @"the crate name `a/../b` contains '/': use only ASCII letters, digits, `-` and `_`");
        assert_snapshot!(refused("naïve"), @"the crate name `naïve` contains 'ï': use only ASCII letters, digits, `-` and `_`");
        assert_snapshot!(refused(&"a".repeat(65)), @"the crate name `aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa` is too long: 65 characters, maximum 64");
    }

    #[test]
    fn canonical_names_are_lower_case_with_underscores() {
        let canonical = CrateName::parse("Foo-Bar_x").unwrap().canonical();
        assert_eq!(canonical.as_str(), "foo_bar_x");
        assert_eq!(CanonicalName::parse("foo_bar_x"), Ok(canonical));
        assert_snapshot!(CanonicalName::parse("Foo-Bar").unwrap_err(), @"invalid canonical crate name `Foo-Bar`: expected `foo_bar`");
    }

    #[test]
    fn only_crates_of_the_toolchain_are_reserved() {
        let sysroot = std::process::Command::new("rustc")
            .args(["--print", "target-libdir"])
            .output()
            .unwrap();
        let directory = String::from_utf8(sysroot.stdout).unwrap();
        let libraries: Vec<String> = std::fs::read_dir(directory.trim())
            .unwrap()
            .map(|entry| entry.unwrap().file_name().into_string().unwrap())
            .collect();
        for name in TOOLCHAIN_NAMES {
            let library = format!("lib{name}-");
            assert!(
                libraries.iter().any(|file| file.starts_with(&library)),
                "the toolchain has no crate `{name}`"
            );
        }
        for name in ["macros", "driver", "debug", "ast"] {
            assert_eq!(CrateName::parse(name).unwrap().refuse_reserved(&[]), Ok(()));
        }
    }

    #[test]
    fn the_operator_may_reserve_names_too() {
        let name = CrateName::parse("acme-core").unwrap();
        assert_eq!(name.refuse_reserved(&[]), Ok(()));
        assert_snapshot!(name.refuse_reserved(&["Acme_Core".to_owned()]).unwrap_err(), @"the crate name `acme-core` is reserved: an administrator of this registry reserved it; choose another name");
    }
}
