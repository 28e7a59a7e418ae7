//! Formats of packages. A module that is named after a format has its rules for names and versions.
//! `facts` is the table of constants, and the other modules choose the rule of a format.

pub(crate) mod distribution;
mod ecosystem;
mod equality;
mod facts;
pub mod gem;
pub mod go;
mod maven;
pub(crate) mod names;
pub(crate) mod npm;
pub mod order;
pub mod plain;
pub mod prerelease;
mod pypi;
pub mod ranges;
mod rule_range;
mod semantic;

pub use distribution::Distribution;
pub use ecosystem::Ecosystem;
pub(crate) use equality::equal_in;
pub use equality::{is_same_version, names_version, version_numbers, without_platform};
pub use facts::FormatFacts;
pub use gem::order::GemOrder;
pub use maven::order::MavenOrder;
pub use maven::snapshot::UNNAMED_BUILD;
pub(crate) use maven::snapshot::build_time_ms;
pub use pypi::equal_files::distinct_part;
pub use pypi::range::PythonRange;
pub use pypi::version::PythonVersion;
pub use rule_range::VersionRange;

use crate::rejection::{Rejection, invalid, shown};

/// What a package contains, and which clients use it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Format {
    Crate,
    Image,
    Npm,
    Pypi,
    Maven,
    Go,
    Gem,
    /// Plain files, such as firmware or the packages of a Linux distribution.
    File,
}

impl Format {
    pub const ALL: [Format; 8] = [
        Format::Crate,
        Format::Image,
        Format::Npm,
        Format::Pypi,
        Format::Maven,
        Format::Go,
        Format::Gem,
        Format::File,
    ];

    pub fn facts(self) -> &'static FormatFacts {
        match self {
            Format::Crate => &facts::CRATE,
            Format::Image => &facts::IMAGE,
            Format::Npm => &facts::NPM,
            Format::Pypi => &facts::PYPI,
            Format::Maven => &facts::MAVEN,
            Format::Go => &facts::GO,
            Format::Gem => &facts::GEM,
            Format::File => &facts::FILE,
        }
    }

    /// Returns all formats except crates and images.
    pub fn of_file_packages() -> impl Iterator<Item = Format> {
        let all = Format::ALL.into_iter();
        all.filter(|format| !matches!(format, Format::Crate | Format::Image))
    }

    /// Returns the text before the colon of an ID. Crates have none.
    pub fn as_str(self) -> &'static str {
        self.facts().prefix
    }

    /// Finds a format by the text before the colon of its IDs.
    pub fn named(text: &str) -> Option<Format> {
        let mut others = Format::ALL.into_iter().skip(1);
        others.find(|format| format.as_str() == text)
    }

    /// Returns the name of the format in searches, such as `format:crate`.
    pub fn word(self) -> &'static str {
        if self == Format::Crate { "crate" } else { self.as_str() }
    }

    /// Returns the format of an ID or a pattern, and its name in that format.
    pub(crate) fn split(text: &str) -> Result<(Format, &str), Rejection> {
        let Some((prefix, name)) = split_at_colon(text) else {
            return Ok((Format::Crate, text));
        };
        if let Some(format) = Format::named(prefix) {
            return Ok((format, name));
        }

        let others = Format::ALL.into_iter().skip(1);
        let prefixes = Vec::from_iter(others.map(|it| format!("`{}:`", it.as_str())));
        invalid(format!(
            "invalid package format `{}`: expected {}, or only a name for a crate",
            shown(prefix),
            prefixes.join(", "),
        ))
    }

    /// Returns what people call a package of this format.
    pub fn noun(self) -> &'static str {
        self.facts().noun
    }

    /// A valid ID, for error messages and pages.
    pub fn example(self) -> &'static str {
        self.facts().example
    }

    /// Returns whether an upstream can have public packages of this format.
    pub(crate) fn can_be_public(self) -> bool {
        self != Format::Crate
    }
}

/// Each comparison of IDs needs this. For a short prefix, it is faster than `split_once`.
pub(crate) fn split_at_colon(id: &str) -> Option<(&str, &str)> {
    let colon = id.bytes().position(|byte| byte == b':')?;
    Some((&id[..colon], &id[colon + 1..]))
}
