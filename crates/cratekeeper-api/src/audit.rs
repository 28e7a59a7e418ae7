//! Audits: the known vulnerabilities of a release or a file, and what was not checked. Answers contain their sentences, so all clients use the
//! same words.

use cratekeeper_domain::Timestamp;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The result of an audit in one word. The worst comes last.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema,
)]
#[serde(rename_all = "lowercase")]
pub enum ReleaseVerdict {
    /// There is no gap, and all findings are folded or dismissed.
    Clean,
    /// There is a gap, even if it is dismissed.
    #[default]
    Unchecked,
    Vulnerable,
    Malware,
}

impl ReleaseVerdict {
    pub fn as_str(self) -> &'static str {
        match self {
            ReleaseVerdict::Clean => "clean",
            ReleaseVerdict::Unchecked => "unchecked",
            ReleaseVerdict::Vulnerable => "vulnerable",
            ReleaseVerdict::Malware => "malware",
        }
    }
}

/// What is wrong with the contents of a release or a file. It is clean only if `gaps` is empty, too.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct AuditReport {
    #[serde(default)]
    pub verdict: ReleaseVerdict,
    /// Such as "167 packages; 2 upgrades fix 5 vulnerabilities". It reports no known vulnerabilities only if there is no gap.
    pub summary: String,
    /// The version, or the digest of an image. Null for a file, and for an index of several platforms.
    pub release: Option<String>,
    /// Number of packages in the lists.
    pub packages: u64,
    /// Whether `GET /api/v1/package/sbom` has anything for the release. A library crate needs no SBOM.
    #[serde(default)]
    pub has_sbom: bool,
    /// One for each package to upgrade or remove, the most severe first.
    pub upgrades: Vec<Upgrade>,
    /// Findings that fail an audit only on request, the most severe first. Empty without the parameter `all`.
    pub folded: Vec<Finding>,
    /// Their number, also without `all`.
    pub folded_count: u64,
    /// Such as "41 more have no fix". Null if there are none.
    pub folded_summary: Option<String>,
    /// Findings that a dismissal covers.
    pub dismissed: Vec<Finding>,
    /// What was not checked.
    pub gaps: Vec<AuditGap>,
    /// The dismissal of `unchecked` that covers the package. With it, gaps fail no audit.
    pub gaps_dismissal: Option<Dismissal>,
    /// Sentences about the limits of the audit. They never fail it.
    pub notes: Vec<String>,
    /// Each entry that was not checked, unless its name is hidden or could contain a password. `notes` counts those, too.
    #[serde(default)]
    pub unchecked: Vec<UncheckedEntry>,
}

/// A package with findings that are neither folded nor dismissed.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct Upgrade {
    pub package: AuditedPackage,
    /// The highest one of `findings`.
    pub severity: String,
    /// The lowest version that fixes all `findings`. Null if one of them has no fix.
    pub fixed_in: Option<String>,
    /// A bound such as `>0.7.19`, if the advisory names no version with the fix. `fixed_in` is then the next number, which may not exist.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = String, required = false)]
    pub fix_bound: Option<String>,
    /// The most severe first.
    pub findings: Vec<Finding>,
}

/// A package in an SBOM, as advisories name it.
#[derive(
    Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema,
)]
pub struct AuditedPackage {
    /// The type of its package URL, such as `npm`, `cargo` or `deb`.
    pub kind: String,
    /// For a distribution, the source package.
    pub name: String,
    /// For a direct dependency that no list names, its requirement, such as `^0.3`.
    pub version: String,
    /// The package of a distribution or a vendor that has installed it, such as `gosu`.
    pub part_of: Option<String>,
}

/// An entry of a list, or an entire file, that was not checked. Its `kind` is empty if it has no package URL.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct UncheckedEntry {
    pub package: AuditedPackage,
    /// `no_url`, `no_ecosystem`, `no_version`, `no_registry`, `guessed_name` or `unreadable`. For a file: `no_indirect_dependencies`,
    /// `no_standard_library`, `empty_file`, `unchecked_file` or `old_list`.
    pub reason: String,
}

/// An advisory that affects a package.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct Finding {
    pub package: AuditedPackage,
    /// The CVE if OSV has one, or else the ID of the report.
    pub advisory: String,
    /// Its other IDs.
    pub aliases: Vec<String>,
    /// `low`, `moderate`, `high` or `critical`. An advisory without a rating counts as `high`.
    pub severity: String,
    pub rated: bool,
    pub malware: bool,
    /// For a note of RustSec: `unmaintained`, `unsound` or `notice`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = String, required = false)]
    pub informational: Option<String>,
    /// One line from the report. It can be empty.
    pub summary: String,
    /// Address of the full report. Empty for a refusal by a mirror.
    pub url: String,
    pub fixed_in: Option<String>,
    /// A bound such as `>0.7.19`, if the advisory names no version with the fix. `fixed_in` is then the next number, which may not exist.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = String, required = false)]
    pub fix_bound: Option<String>,
    /// Why it is folded: `no_fix`, `unimportant` (according to its distribution, or an unrated note), `kernel` (an image contains only the headers), or
    /// `distribution` (only the distribution can rebuild the package that contains it).
    pub folded: Option<String>,
    pub dismissal: Option<Dismissal>,
}

/// Something that was not checked.
#[derive(
    Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema,
)]
pub struct AuditGap {
    /// About lists: `no_list`, `foreign_list`, `worker_failed`, `empty_list`, `unreadable_list`, `unknown_distribution`, `unchecked_entries`,
    /// `unlisted_program`. About advisories: `not_read`, `no_source`, `outdated`, `no_advisories`, `end_of_life`.
    pub kind: String,
    /// What was not checked and why, in sentences.
    pub text: String,
    /// True if the registry is working on it. Ask again in a few seconds.
    pub pending: bool,
}

/// The decision to accept an advisory in some packages for a while.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Dismissal {
    /// An ID, or `unchecked` for all gaps.
    pub advisory: String,
    /// A pattern. It covers only those packages that the author owns.
    pub packages: String,
    pub reason: String,
    pub author: String,
    #[schema(value_type = String, format = DateTime)]
    pub created_at: Timestamp,
    #[schema(value_type = String, format = DateTime)]
    pub until: Timestamp,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({"advisory": "CVE-2026-1234", "packages": "image:shop/*", "reason": "not reachable", "until": "2027-03-01T00:00:00Z"}))]
pub struct NewDismissal {
    /// An ID, or `unchecked` for all gaps.
    pub advisory: String,
    /// The ID of a package, or a pattern.
    pub packages: String,
    pub reason: String,
    #[schema(format = DateTime)]
    pub until: String,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct DismissalList {
    /// Those that have not ended.
    pub dismissals: Vec<Dismissal>,
}
