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
