//! What events and commands about lists of contents, dismissals and reported findings contain.

use crate::checksum::Checksum;
use crate::format::Ecosystem;
use crate::name::{ObjectId, PackageId, Pattern};

/// Who has made a list. A release can have one list of each origin, and neither replaces the other.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum SbomOrigin {
    /// A caller with the scope `sbom`. Only images have such lists.
    Worker,
    /// A caller who may publish the release.
    Publisher,
}

impl SbomOrigin {
    pub const ALL: [SbomOrigin; 2] = [SbomOrigin::Worker, SbomOrigin::Publisher];

    pub fn as_str(self) -> &'static str {
        match self {
            SbomOrigin::Worker => "worker",
            SbomOrigin::Publisher => "publisher",
        }
    }
}

/// A list of contents in its stored form. Several releases can share the object.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SbomObject {
    pub object: ObjectId,
    pub checksum: Checksum,
    pub bytes: u64,
    /// Number of packages in the list.
    pub packages: u32,
}

/// The statement that an advisory does not matter for some packages, for some time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Dismissal {
    /// An ID, or [`Dismissal::UNCHECKED`].
    pub advisory: String,
    pub packages: Pattern,
    pub reason: String,
    pub until_ms: u64,
}

impl Dismissal {
    /// Stands for everything that was not checked.
    pub const UNCHECKED: &str = "unchecked";
}

/// New findings of one comparison. Webhooks send at most one message for it.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct FindingsReport {
    /// IDs and aliases that count as reported from now on. Also mirrored crates that OSV has denied, such as `crates-io/evil@1.0.0 (malware)`.
    pub advisories: Vec<String>,
    /// Ecosystems that count as compared from now on.
    pub ecosystems: Vec<Ecosystem>,
    /// `None` for a summary of many advisories.
    pub subject: Option<ReportSubject>,
    /// Can name hidden packages. Without any, there is no message about vulnerabilities.
    pub packages: Vec<AffectedPackage>,
}

/// The only advisory that a report is about.
/// Webhooks send it as JSON.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize)]
pub struct ReportSubject {
    #[serde(rename = "id")]
    pub advisory: String,
    /// `high`, `critical`, `unrated` or `malware`.
    pub severity: String,
    /// Such as `npm lodash`. For a refusal, the version follows.
    pub component: String,
    pub fixed_in: Option<String>,
}

/// A package of this registry, with the numbers of its affected releases and of their new advisories.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AffectedPackage {
    pub package: PackageId,
    pub releases: u32,
    pub advisories: u32,
}
