//! Advisories about public packages: what rules and audits need from the reports of the OSV database.

mod crates;
mod list;
mod range;
mod rating;
mod refusal;
mod report;
mod twins;
mod update;
mod version;

pub use crates::CrateAdvisories;
pub use list::{AdvisoryTimes, PublicAdvisories};
pub use range::AffectedRange;
pub(super) use rating::of_vector;
pub use report::ChangedReport;
pub(super) use report::seconds;
pub use update::{AdvisoryUpdate, UpdatedAdvisories};
pub use version::AdvisoryVersion;

use crate::format::{Ecosystem, Format};
use crate::mirror::advisory::{AdvisoryKind, AdvisoryPattern};
use crate::mirror::rule::Rule;
use crate::rejection::{Rejection, invalid, shown};

/// What a report says about one package.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PublicAdvisory {
    /// Decides how versions are compared.
    pub ecosystem: Ecosystem,
    /// Such as `MAL-2025-46969` or `GHSA-pjwm-rvh2-c87w`.
    pub id: String,
    /// When the report was last changed, in seconds since 1970. 0 if OSV does not have it.
    pub changed_s: u64,
    /// IDs of the same problem in other databases, such as `CVE-2021-4229`.
    pub aliases: Vec<String>,
    /// Only crates have other kinds than `Malicious` and `Vulnerable`.
    pub kind: AdvisoryKind,
    /// Malware is always critical. `None` if the report has no rating.
    pub severity: Option<Severity>,
    /// True if the distribution calls it so, for flaws of the kernel, which no image runs, and for RustSec's notes without a rating.
    pub is_unimportant: bool,
    /// One line. It can be empty.
    pub summary: String,
    /// Kinds of weaknesses, such as `CWE-79`.
    pub weaknesses: Vec<String>,
    pub ranges: Vec<AffectedRange>,
}

/// How severe a vulnerability is. The greatest is `Critical`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Severity {
    Low,
    Moderate,
    High,
    Critical,
}

impl Severity {
    pub const ALL: [Severity; 4] =
        [Severity::Low, Severity::Moderate, Severity::High, Severity::Critical];

    /// Also accepts `medium`, which other databases write for `moderate`.
    pub fn parse(text: &str) -> Result<Severity, Rejection> {
        let word = if text == "medium" { "moderate" } else { text };
        match Severity::ALL.into_iter().find(|it| it.as_str() == word) {
            Some(severity) => Ok(severity),
            None => invalid(format!(
                "invalid severity `{}`: expected low, moderate, high or critical",
                shown(text),
            )),
        }
    }

    /// `low`, `moderate`, `high`, `critical`.
    pub fn as_str(self) -> &'static str {
        match self {
            Severity::Low => "low",
            Severity::Moderate => "moderate",
            Severity::High => "high",
            Severity::Critical => "critical",
        }
    }
}

impl std::fmt::Display for Severity {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.as_str())
    }
}

impl PublicAdvisory {
    /// Creates an advisory without versions. It is about a vulnerability, unless its ID is one of malware.
    fn new(ecosystem: Ecosystem, id: &str, severity: Option<Severity>) -> PublicAdvisory {
        let is_malware = id.starts_with("MAL-");
        PublicAdvisory {
            ecosystem,
            id: id.to_owned(),
            changed_s: 0,
            aliases: Vec::new(),
            kind: if is_malware { AdvisoryKind::Malicious } else { AdvisoryKind::Vulnerable },
            severity: if is_malware { Some(Severity::Critical) } else { severity },
            is_unimportant: false,
            summary: String::new(),
            weaknesses: Vec::new(),
            ranges: Vec::new(),
        }
    }

    /// Malware stays malware, and is critical. A note is important only with a rating, so set that first.
    fn set_kind(&mut self, kind: AdvisoryKind) {
        if self.is_malware() || kind == AdvisoryKind::Malicious {
            (self.kind, self.severity) = (AdvisoryKind::Malicious, Some(Severity::Critical));
        } else {
            self.kind = kind;
        }
        self.is_unimportant = kind != AdvisoryKind::Vulnerable && self.severity.is_none();
    }

    /// Rebuilds a lost advisory about one version from its ID, and from the rule that has denied the version because of it. That rule matches again.
    pub fn reconstruct(
        format: Format,
        id: &str,
        version: &str,
        rule: Option<&Rule>,
    ) -> PublicAdvisory {
        let least = rule.and_then(Rule::severity).unwrap_or(Severity::Low);
        let mut advisory = PublicAdvisory::new(format.into(), id, Some(least));
        advisory.summary.push_str("This registry has lost the details of this advisory.");
        advisory.ranges.extend(AdvisoryVersion::parse(format, version).map(AffectedRange::only));

        match rule.and_then(Rule::advisory) {
            Some(AdvisoryPattern::Kind(kind)) => advisory.set_kind(*kind),
            Some(AdvisoryPattern::Id(named)) if named != id => advisory.aliases.push(named.clone()),
            _ => {}
        }
        advisory
    }

    /// Returns the severity for rules and audits. A report without a rating counts as high.
    pub fn rating(&self) -> Severity {
        self.severity.unwrap_or(Severity::High)
    }

    pub fn is_malware(&self) -> bool {
        self.kind == AdvisoryKind::Malicious
    }

    /// A note of RustSec is also a vulnerability if any database rates it.
    pub fn has_kind(&self, kind: AdvisoryKind) -> bool {
        self.kind == kind
            || (kind == AdvisoryKind::Vulnerable && !self.is_malware() && !self.is_unimportant)
    }

    /// Returns `unmaintained`, `unsound` or `notice` for a note of RustSec.
    pub fn informational(&self) -> Option<&'static str> {
        (!self.is_malware() && self.kind != AdvisoryKind::Vulnerable).then(|| self.kind.as_str())
    }

    /// Returns the ID that people know. Malware keeps its own. So does an advisory that only RustSec has, as in cargo-audit: several can share a CVE.
    pub fn cve_or_id(&self) -> &str {
        let keeps_id = self.is_malware() || self.is_only_in_rustsec();
        self.ids().find(|id| !keeps_id && is_cve(id)).unwrap_or(&self.id)
    }

    fn is_only_in_rustsec(&self) -> bool {
        self.ecosystem == Format::Crate.into() && self.changed_s == 0
    }

    /// Returns whether this is its ID or an alias. All CVEs that a notice such as `DSA-5764-1` fixes have that as an alias.
    pub fn is_named(&self, id: &str) -> bool {
        self.ids().any(|known| known == id)
    }

    pub fn ids(&self) -> impl Iterator<Item = &String> {
        std::iter::once(&self.id).chain(&self.aliases)
    }

    pub fn affects(&self, version: &str) -> bool {
        self.range_of(version).is_some()
    }

    /// Like [`PublicAdvisory::affects`], for a version that is already parsed.
    pub fn includes(&self, version: &AdvisoryVersion) -> bool {
        self.ranges.iter().any(|range| range.contains(version))
    }

    /// Returns the first versions with a fix, in any order. Joined reports can disagree, and a fix counts only if all accept it.
    pub fn fixes(&self) -> impl Iterator<Item = AdvisoryVersion> {
        // RustSec ends these after the last version that exists, which promises no later one.
        let needs_version = self.ecosystem == Format::Crate.into()
            && matches!(self.kind, AdvisoryKind::Malicious | AdvisoryKind::Unmaintained);
        let ends = self.ranges.iter().filter_map(AffectedRange::fix);
        let named = ends.filter(move |end| !(needs_version && end.is_lowest_prerelease()));
        named.map(|end| end.to_fix(self.ecosystem)).filter(|fix| !self.includes(fix))
    }

    /// Returns the range that contains a version. A text that is no version is affected only if all versions are.
    pub fn range_of(&self, version: &str) -> Option<&AffectedRange> {
        let parsed = AdvisoryVersion::parse(self.ecosystem, version);
        self.ranges.iter().find(|range| match &parsed {
            Some(parsed) => range.contains(parsed),
            None => range.is_everything(),
        })
    }

    /// Returns whether this is the first version with a fix. Later ones do not count: most of them have nothing to do with the problem.
    pub fn is_fixed_by(&self, version: &str) -> bool {
        let is_named = AdvisoryVersion::parse(self.ecosystem, version)
            .is_some_and(|parsed| self.ranges.iter().any(|it| it.fix() == Some(&parsed)));
        // Anyone with a stolen token could add `1.1+a` years later, and pip prefers it to `1.1`.
        let is_other_build = self.ecosystem == Format::Pypi.into() && version.contains('+');
        // RustSec also ends ranges before versions that do not exist yet, which the same attacker can publish.
        let is_hijacked_crate = self.ecosystem == Format::Crate.into() && self.is_malware();
        is_named && !is_hijacked_crate && !is_other_build && !self.affects(version)
    }

    /// Returns the address of the full report.
    pub fn url(&self) -> String {
        if self.is_refusal() {
            return String::new();
        }
        format!("https://osv.dev/vulnerability/{}", self.id)
    }
}

fn is_cve(id: &str) -> bool {
    id.starts_with("CVE-")
}

/// Returns the CVE of a report such as `DEBIAN-CVE-2024-6119`. Older ones have no prefix. Other reports of distributions are notices.
fn cve_in(id: &str) -> Option<&str> {
    id.find("CVE-").map(|start| &id[start..])
}

#[cfg(test)]
mod distribution_tests;
#[cfg(test)]
mod tests;
