//! What a version of a file package needs. Crates have `VersionFacts`.

/// As far as its publisher has said so.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PackageNeeds {
    /// The language with its versions, such as `Python >=3.9`.
    pub language: Option<String>,
    /// Without those that only its developers need.
    pub packages: Vec<NeededPackage>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NeededPackage {
    /// As in the ID of a package.
    pub name: String,
    /// The versions that fit, as the format writes them. Empty if something else decides.
    pub versions: String,
    /// When it is needed, as the format writes it, such as `optional`. Empty if it always is.
    pub condition: String,
}

/// Which version of a package a new build gets for a requirement. Each text is the line of that version, such as `1.x`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Fit {
    Newest(String),
    /// One after the newest release, such as a prerelease.
    Later(String),
    Older(String),
    /// No usable version fits.
    Nothing,
    /// The requirement alone does not decide, such as a URL.
    Unknown,
}

impl Fit {
    /// Returns whether the requirement must change before builds get the newest version.
    pub fn is_behind(&self) -> bool {
        matches!(self, Fit::Older(_) | Fit::Nothing)
    }
}
