//! Advisories that stand for a refusal by a mirror. No database has a report about them.

use super::{AdvisoryVersion, AffectedRange, PublicAdvisory, Severity};
use crate::checksum::Checksum;
use crate::format::Format;
use crate::mirror::advisory::AdvisoryKind;
use crate::mirror::rule::Rule;

const DENIED: &str = "DENIED-";
const REMOVED: &str = "REMOVED-";
const ID_DIGITS: usize = 10;

impl PublicAdvisory {
    /// Returns the advisory for a version that `rule` refuses as an attack.
    pub fn of_refusal(format: Format, name: &str, version: &str, rule: &Rule) -> PublicAdvisory {
        // Not every reader may see the reason of a denial.
        let (prefix, summary) = if rule.is_about_removals() {
            (REMOVED, "its registry has removed it, which usually means malware")
        } else {
            (DENIED, "an administrator has denied it")
        };
        // Dismissals and reports store the ID, so it may never change.
        let hash = Checksum::of([format.as_str(), name, version].join(" ").as_bytes());

        PublicAdvisory {
            ecosystem: format.into(),
            id: format!("{prefix}{}", &hash.to_string()[..ID_DIGITS]),
            changed_s: 0,
            aliases: Vec::new(),
            kind: AdvisoryKind::Vulnerable,
            severity: Some(Severity::Critical),
            is_unimportant: false,
            summary: summary.to_owned(),
            weaknesses: Vec::new(),
            ranges: Vec::from_iter(
                AdvisoryVersion::parse(format, version).map(AffectedRange::only),
            ),
        }
    }

    pub fn is_refusal(&self) -> bool {
        PublicAdvisory::names_refusal(&self.id)
    }

    pub fn names_refusal(id: &str) -> bool {
        id.starts_with(DENIED) || id.starts_with(REMOVED)
    }
}
