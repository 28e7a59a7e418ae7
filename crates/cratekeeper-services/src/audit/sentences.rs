//! The summary and the notes of an audit. The command line and the pages show them as they are.

use std::collections::BTreeSet;

use cratekeeper_api::{AuditReport, Upgrade};
use cratekeeper_domain::words::{counted, plural, some_of};

/// Maximum number of packages in a note.
const NAMED_MAX: usize = 10;

/// Numbers of the entries that a client can see.
#[derive(Default)]
pub(super) struct Counts {
    pub(super) own: u64,
    pub(super) has_unchecked: bool,
    /// Own packages that would have findings if they were public.
    pub(super) namesakes: BTreeSet<String>,
}

pub(super) fn notes(counts: &Counts) -> impl Iterator<Item = String> {
    let own = plural(counts.own, "package is", "packages are")
        + " from this registry, so advisories about public packages do not apply.";
    (counts.own > 0).then_some(own).into_iter().chain(about_namesakes(&counts.namesakes))
}

/// `hint` says where to find the names that do not fit.
pub(super) fn first_of(names: &BTreeSet<String>, hint: &str) -> String {
    some_of(names, NAMED_MAX) + if names.len() > NAMED_MAX { hint } else { "" }
}

fn about_namesakes(namesakes: &BTreeSet<String>) -> Option<String> {
    let named = first_of(namesakes, "");
    let note = format!(
        "Public packages with the same name and version as your own have advisories: {named}. Check that yours are not copies, and that the build got them from this registry."
    );
    (!namesakes.is_empty()).then_some(note)
}

pub(super) fn summary(report: &AuditReport, counts: &Counts) -> String {
    if report.packages == 0 && !report.gaps.is_empty() {
        return "not checked".to_owned();
    }
    let mut parts = vec![counted(report.packages, "package")];

    let is_malware = |upgrade: &&Upgrade| upgrade.findings.iter().any(|it| it.malware);
    let (malware, others): (Vec<_>, Vec<_>) = report.upgrades.iter().partition(is_malware);
    let (upgrades, unfixed): (Vec<_>, Vec<_>) =
        others.into_iter().partition(|it| it.fixed_in.is_some());
    if !malware.is_empty() {
        parts.push(plural(malware.len(), "is malware", "are malware"));
    }
    if !upgrades.is_empty() {
        let findings = upgrades.iter().flat_map(|upgrade| &upgrade.findings);
        let fixed = BTreeSet::from_iter(findings.map(|finding| &finding.advisory)).len();
        parts.push(format!(
            "{} {}",
            plural(upgrades.len(), "upgrade fixes", "upgrades fix"),
            plural(fixed, "vulnerability", "vulnerabilities"),
        ));
    }
    if !unfixed.is_empty() {
        parts.push(plural(unfixed.len(), "has", "have") + " a vulnerability without a fix");
    }

    let has_others = report.folded_count > 0 || !report.dismissed.is_empty();
    let verdict = match counts.has_unchecked {
        _ if !report.gaps.is_empty() => Some("not completely checked"),
        _ if !report.upgrades.is_empty() => None,
        _ if has_others => Some("nothing to upgrade"),
        false if counts.namesakes.is_empty() => Some("no known vulnerabilities"),
        _ => Some("no known vulnerabilities in those that were checked"),
    };
    parts.extend(verdict.map(str::to_owned));
    parts.join("; ")
}

/// Returns a sentence such as "41 more have no fix", without a period.
pub(super) fn folded(report: &AuditReport, all_lack_a_fix: bool) -> Option<String> {
    let count = report.folded_count;
    let subject = match (count, report.upgrades.is_empty()) {
        (0, _) => return None,
        (_, true) => plural(count, "vulnerability", "vulnerabilities"),
        (_, false) => format!("{count} more"),
    };
    let reason = match (count, all_lack_a_fix) {
        (1, true) => "has no fix",
        (_, true) => "have no fix",
        (1, false) => "is unimportant, or is left to the distribution or the host",
        (_, false) => "are unimportant, or are left to the distribution or the host",
    };
    Some(format!("{subject} {reason}"))
}
