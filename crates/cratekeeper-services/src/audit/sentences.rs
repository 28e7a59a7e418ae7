//! The summary and the notes of an audit. The command line and the pages show them as they are.

use std::collections::{BTreeMap, BTreeSet};

use cratekeeper_api::{self as api, AuditReport, AuditedPackage, Upgrade};
use cratekeeper_domain::PublicAdvisory;
use cratekeeper_domain::words::{counted, plural, some_of};

use super::findings::{Finding, Fold};

/// Maximum number of packages in a note.
const NAMED_MAX: usize = 10;

/// Numbers of the entries that a client can see.
#[derive(Default)]
pub(super) struct Counts {
    pub(super) own: u64,
    pub(super) has_unchecked: bool,
    pub(super) is_library: bool,
    /// Own packages that would have findings if they were public.
    pub(super) namesakes: BTreeSet<String>,
}

pub(super) fn notes(counts: &Counts) -> impl Iterator<Item = String> {
    let own = plural(counts.own, "package is", "packages are")
        + " from this registry, so advisories about public packages do not apply.";
    (counts.own > 0).then_some(own).into_iter().chain(about_namesakes(&counts.namesakes))
}

/// Returns why the mirror refuses packages. Their IDs lead to no report.
pub(super) fn refusals(report: &AuditReport) -> Vec<String> {
    let refused = report.upgrades.iter().flat_map(|it| &it.findings).filter(|it| is_refusal(it));
    let sentence = |it: &api::Finding| {
        format!(
            "The mirror refuses {} {}, because {}.",
            it.package.label(),
            it.package.version,
            it.summary.trim_end_matches('.')
        )
    };
    refused.take(NAMED_MAX).map(sentence).collect()
}

fn is_refused(upgrade: &&Upgrade) -> bool {
    upgrade.findings.iter().any(is_refusal)
}

fn is_refusal(finding: &api::Finding) -> bool {
    PublicAdvisory::names_refusal(&finding.advisory)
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
    let mut parts = vec![match report.packages {
        _ if counts.is_library => "library, audited by its dependency requirements".to_owned(),
        0 => "no dependencies".to_owned(),
        count => counted(count, "package"),
    }];

    let is_malware = |upgrade: &&Upgrade| upgrade.findings.iter().any(|it| it.malware);
    let (malware, others): (Vec<_>, Vec<_>) = report.upgrades.iter().partition(is_malware);
    let (refused, others): (Vec<_>, Vec<_>) = others.into_iter().partition(is_refused);
    let (upgrades, unfixed): (Vec<_>, Vec<_>) =
        others.into_iter().partition(|it| it.fixed_in.is_some());
    if !malware.is_empty() {
        parts.push(plural(malware.len(), "is malware", "are malware"));
    }
    if !refused.is_empty() {
        parts.push(plural(refused.len(), "is", "are") + " refused by the mirror");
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

/// The folded findings of a report.
#[derive(Default)]
pub(super) struct FoldedCounts {
    vulnerabilities: u64,
    without_fix: u64,
    /// Names of the crates with a note of RustSec, by its kind.
    notes: BTreeMap<&'static str, BTreeSet<String>>,
}

impl FoldedCounts {
    pub(super) fn add(&mut self, package: &AuditedPackage, finding: &Finding) {
        if let (Some(kind), Some(Fold::Unimportant)) =
            (finding.advisory.informational(), finding.fold)
        {
            self.notes.entry(kind).or_default().insert(package.name.clone());
        } else {
            self.vulnerabilities += 1;
            self.without_fix += u64::from(finding.fold == Some(Fold::NoFix));
        }
    }
}

/// Returns a sentence such as "41 more have no fix; 2 crates are unmaintained", without a period.
pub(super) fn folded(report: &AuditReport, counts: &FoldedCounts) -> Option<String> {
    let notes = counts.notes.iter().map(|(kind, crates)| match *kind {
        "notice" => plural(crates.len(), "crate has", "crates have") + " a notice",
        _ => format!("{} {kind}", plural(crates.len(), "crate is", "crates are")),
    });
    let parts = Vec::from_iter(folded_vulnerabilities(report, counts).into_iter().chain(notes));
    (!parts.is_empty()).then(|| parts.join("; "))
}

fn folded_vulnerabilities(report: &AuditReport, counts: &FoldedCounts) -> Option<String> {
    let count = counts.vulnerabilities;
    let subject = match (count, report.upgrades.is_empty()) {
        (0, _) => return None,
        (_, true) => plural(count, "vulnerability", "vulnerabilities"),
        (_, false) => format!("{count} more"),
    };
    let reason = match (count, counts.without_fix == count) {
        (1, true) => "has no fix",
        (_, true) => "have no fix",
        (1, false) => "is unimportant, or is left to the distribution or the host",
        (_, false) => "are unimportant, or are left to the distribution or the host",
    };
    Some(format!("{subject} {reason}"))
}
