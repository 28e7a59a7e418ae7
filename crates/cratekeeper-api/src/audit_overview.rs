//! The findings of all releases in use, by package.

use cratekeeper_domain::Timestamp;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::ReleaseVerdict;

/// The packages that the caller may read, and what is wrong with their releases in use. A release is in use if it is the newest of its package, or
/// was downloaded within 30 days.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct AuditOverview {
    /// Those with findings, gaps or problems. The most severe come first, then those with gaps, then those whose findings are all folded or dismissed.
    pub packages: Vec<PackageOverview>,
    /// Number of all such packages. `packages` has at most 1,000.
    pub total: usize,
    /// Sums over all selected packages, including those without findings.
    pub releases: ReleaseCounts,
    /// Sentences about what makes the entire answer incomplete. If there is one, the answer is not a clean result.
    pub gaps: Vec<String>,
    /// Later releases and downloads are not included yet.
    #[schema(value_type = String, format = DateTime)]
    pub as_of: Timestamp,
}

/// Numbers of releases. An image for several platforms is one release.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ReleaseCounts {
    pub in_use: usize,
    /// Releases in use that have a finding.
    pub affected: usize,
    /// Releases in use that have no SBOM, or another gap. They can also count as `affected`.
    pub unchecked: usize,
    /// Like `unchecked`, but a dismissal covers their gaps. They do not count there.
    pub unchecked_dismissed: usize,
    /// Other releases in use whose SBOM may lack indirect dependencies. They fail no gate.
    #[serde(default)]
    pub partial: usize,
    /// Releases that were not examined because they are not in use. They can still run somewhere.
    pub not_in_use: usize,
}

impl ReleaseCounts {
    pub fn not_completely_checked(self) -> usize {
        self.unchecked + self.unchecked_dismissed + self.partial
    }
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct PackageOverview {
    /// ID, such as `image:shop/api`.
    pub package: String,
    /// The worst one of its releases in use.
    #[serde(default)]
    pub verdict: ReleaseVerdict,
    /// The newest release in use that has this verdict.
    #[serde(default)]
    pub release: String,
    /// Number of yanked or refused dependencies and refused licenses of its newest release. They do not change the verdict.
    #[serde(default)]
    pub problems: usize,
    pub releases: ReleaseCounts,
    /// Number of distinct advisories that affect its releases in use, and that are neither folded nor dismissed.
    pub vulnerabilities: usize,
    /// Number of those that have no fix or are unimportant. With `all=true`, they count as `vulnerabilities` instead.
    pub folded: usize,
    pub dismissed: usize,
    /// The three most severe of the `vulnerabilities`, in that order.
    pub worst: Vec<OverviewFinding>,
    /// Up to three distinct causes for which releases count as `unchecked`.
    pub gaps: Vec<OverviewGap>,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct OverviewFinding {
    /// ID, such as `CVE-2021-23337`.
    pub advisory: String,
    /// `low`, `moderate`, `high`, `critical` or `malware`. An advisory without a rating counts as `high`.
    pub severity: String,
    /// True for a vulnerability without a rating.
    #[serde(default)]
    pub unrated: bool,
    /// The affected package and its version, such as `npm lodash 4.17.15`.
    pub component: String,
    pub fixed_in: Option<String>,
    /// A bound such as `>0.7.19`, if the advisory names no version with the fix. `fixed_in` is then the next number, which may not exist.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = String, required = false)]
    pub fix_bound: Option<String>,
    /// The newest release in use that it affects: a version, a tag or a digest.
    pub release: String,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct OverviewGap {
    /// What was not checked.
    pub message: String,
    /// The newest release in use that has this gap: a version, a tag or a digest.
    pub release: String,
}

impl OverviewFinding {
    /// Returns the cell for its severity.
    pub fn label(&self) -> &str {
        if self.unrated { "unrated" } else { &self.severity }
    }
}
