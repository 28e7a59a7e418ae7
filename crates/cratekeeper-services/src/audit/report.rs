//! Turns the contents of a release or a file into the answer of an audit.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use cratekeeper_api::{self as api, AuditGap, AuditReport, AuditedPackage, Upgrade};
use cratekeeper_cluster::ReadError;
use cratekeeper_domain::{AdvisoryVersion, Ecosystem, Severity, Visibility};
use cratekeeper_formats::sbom::{Component, Sbom};

use super::dismissals::{Dismissals, dismissal_to_api};
use super::findings::{Finding, advised_version, advisories_of, findings_among, findings_of};
use super::gaps::{Gap, section_of};
use super::own::{is_hidden, is_own};
use super::refusals::refusal_of;
use super::sentences::{self, Counts, FoldedCounts};
use super::unchecked::{name_foreign_crates, name_local_crates, name_unchecked};
use super::verdict::{Concern, Dependencies, verdict};
use crate::app::App;

/// A list does not show the repository of a package, so this cannot be a gap.
const ALPINE_NOTE: &str = "OSV has advisories only for Alpine's repository `main`. Packages from `community` were not checked.";

/// What an audit compares with advisories, and what it lacks.
#[derive(Default)]
pub struct Contents {
    pub list: Sbom,
    pub dependencies: Dependencies,
    pub gaps: Vec<AuditGap>,
    pub notes: BTreeSet<&'static str>,
    /// True if the caller has sent the list. The answer must then not depend on whether a hidden package exists.
    pub is_file: bool,
    /// True for a crate that is judged only by its requirements.
    pub is_library: bool,
    /// True if indirect dependencies can be missing. That fails no gate, because a complete list can look the same.
    pub is_partial: bool,
}

/// Sorts findings into a report.
struct Rows<'a> {
    report: &'a mut AuditReport,
    dismissals: &'a Dismissals,
    all: bool,
    folded: FoldedCounts,
}

/// Compares contents with the advisories. `all` also lists folded findings. Blocks for a moment.
pub fn audit(
    app: &App,
    visibility: &Visibility,
    contents: Contents,
    dismissals: &Dismissals,
    all: bool,
) -> Result<AuditReport, ReadError> {
    let mut report = AuditReport::default();
    let (mut counts, mut counted) = (Counts::default(), BTreeSet::new());
    let mut public = BTreeMap::new();
    for component in contents.list.components().filter(|it| !it.is_file()) {
        let hidden = is_hidden(&app.cluster, visibility, component)?;
        let own = !(hidden && contents.is_file) && is_own(&app.cluster, component)?;
        // Two lists can name the same package with other details.
        let key = (&component.kind, &component.name, &component.version, own);
        if !(own && hidden) && counted.insert(key) {
            counts.own += u64::from(own);
        }
        // Whoever can publish under a public name must not be able to silence its advisories unnoticed.
        if own && !hidden && !findings_of(&app.mirrors.osv, component).is_empty() {
            let text = format!("{} {} {}", component.kind, component.name, component.version);
            counts.namesakes.insert(text);
        }
        if !own {
            // One component stands for all binary packages of its source.
            public.insert(
                (package_of(component), component.distribution(), component.is_maintained),
                component,
            );
        }
    }
    report.packages = counted.len() as u64 + u64::from(contents.list.nameless());
    let reader = (!contents.is_file).then_some(visibility);
    counts.has_unchecked = name_unchecked(&app.cluster, reader, &contents.list, &mut report)?;
    counts.has_unchecked |= name_local_crates(app, reader, &contents.list, &mut report)?;
    counts.has_unchecked |=
        contents.is_library && name_foreign_crates(&contents.dependencies.foreign, &mut report);
    counts.is_library = contents.is_library;
    report.has_sbom = !contents.is_file && !contents.is_library && contents.list != Sbom::default();

    // Gaps come first. If advisories arrived after the comparison, both their gap and their findings would be missing.
    let (osv, now_ms) = (&app.mirrors.osv, app.cluster.time_ms());
    report.gaps = contents.gaps;
    let expected = contents.dependencies.expected.as_ref().filter(|_| report.has_sbom);
    report.gaps.extend(expected.and_then(|it| it.gap_in(&contents.list)).map(|it| it.to_api(None)));
    report.gaps.extend(Gap::of_guesses(contents.list.components()).map(|it| it.to_api(None)));
    let mut notes = contents.notes;
    for (ecosystem, distribution) in
        BTreeSet::from_iter(contents.list.components().filter_map(section_of))
    {
        notes.extend((ecosystem == Ecosystem::Alpine).then_some(ALPINE_NOTE));
        let gap = Gap::of_advisories(osv, ecosystem, distribution, now_ms);
        report.gaps.extend(gap.map(|it| it.to_api(None)));
    }
    let of_dependencies = contents.dependencies.gap.as_ref().map(|it| it.to_api(None));
    report.gaps.extend(of_dependencies.filter(|it| !report.gaps.contains(it)));
    report.gaps.dedup();
    let accepted = dismissals.covering_gaps();
    report.gaps_dismissal = accepted.filter(|_| !report.gaps.is_empty()).map(dismissal_to_api);

    report.verdict = verdict([], !report.gaps.is_empty() || contents.is_partial, dismissals);
    let mut rows = Rows { report: &mut report, dismissals, all, folded: FoldedCounts::default() };
    for ((package, ..), component) in &public {
        let advisories = advisories_of(osv, component);
        let findings = findings_among(&advisories, component);
        let refusal = refusal_of(app, component, findings.iter().map(|it| &it.advisory))?;
        rows.add(package, Vec::from_iter(refusal), |_| None);
        rows.add(package, findings, |remaining| {
            advised_version(&advisories, component, |finding| {
                dismissals.covering(finding).is_some()
                    || remaining.iter().any(|it| it.advisory.id == finding.advisory.id)
            })
        });
    }
    for concern in contents.dependencies.seen_by(&app.cluster, visibility)? {
        rows.add_dependency(concern, &contents.list);
    }
    let folded = rows.folded;

    let rank = |severity: &str| Reverse(Severity::parse(severity).ok());
    report
        .upgrades
        .sort_by_key(|it| (!it.findings.iter().any(|it| it.malware), rank(&it.severity)));
    report.folded.sort_by_cached_key(|it| rank(&it.severity));
    report.dismissed.sort_by_key(|it| rank(&it.severity));
    report.folded_summary = sentences::folded(&report, &folded);
    report.summary = sentences::summary(&report, &counts);
    let texts = notes.into_iter().map(str::to_owned);
    let refusals = sentences::refusals(&report);
    report.notes.extend(refusals.into_iter().chain(texts).chain(sentences::notes(&counts)));
    Ok(report)
}

impl Rows<'_> {
    /// `advice` returns the version to upgrade to, if the findings that it gets may remain.
    fn add(
        &mut self,
        package: &AuditedPackage,
        findings: Vec<Finding>,
        advice: impl Fn(&[Finding]) -> Option<AdvisoryVersion>,
    ) {
        let (report, mut open) = (&mut *self.report, Vec::new());
        report.verdict = report.verdict.max(verdict(&findings, false, self.dismissals));
        for finding in findings {
            if let Some(dismissal) = self.dismissals.covering(&finding) {
                report.dismissed.push(api::Finding {
                    dismissal: Some(dismissal_to_api(dismissal)),
                    ..finding.to_api(package)
                });
            } else if finding.fold.is_some() {
                self.folded.add(package, &finding);
                report.folded_count += 1;
                report.folded.extend(self.all.then(|| finding.to_api(package)));
            } else {
                open.push(finding);
            }
        }

        let mut fix = open.first().and_then(|_| advice(&[]));
        // A flaw without a fix must not hide the fix of others, so it gets a row of its own.
        if fix.is_none() && !open.iter().any(Finding::is_malware) {
            let mut remaining = Vec::from_iter(open.extract_if(.., |it| it.fix.is_none()));
            fix = open.first().and_then(|_| advice(&remaining));
            if fix.is_none() {
                open.append(&mut remaining);
            }
            report.upgrades.extend(upgrade(package, remaining, None));
        }
        report.upgrades.extend(upgrade(package, open, fix));
    }

    /// Leaves out what a list has shown already.
    fn add_dependency(&mut self, concern: &Concern, list: &Sbom) {
        let (package, report) = (package_of(&concern.component), &*self.report);
        let shown = report.upgrades.iter().flat_map(|it| &it.findings).chain(&report.dismissed);
        let listed =
            Vec::from_iter(shown.filter(|it| {
                (&it.package.kind, &it.package.name) == (&package.kind, &package.name)
            }));
        let mut new = Vec::from_iter(concern.findings.iter().map(|it| Finding::clone(it)));
        new.retain(|Finding { advisory, .. }| {
            // No refusal has a URL.
            let is_same = |it: &&api::Finding| {
                if advisory.is_refusal() {
                    it.advisory == advisory.id
                } else {
                    it.url == advisory.url()
                }
            };
            !listed.iter().any(is_same)
        });

        self.report.packages +=
            u64::from(!new.is_empty() && list.components().all(|it| it.name != package.name));
        self.add(&package, new, |_| concern.findings.first()?.fix.clone());
    }
}

fn package_of(component: &Component) -> AuditedPackage {
    AuditedPackage {
        kind: component.kind.clone(),
        name: component.advisory_name().to_owned(),
        version: component.advisory_version().unwrap_or_default().to_owned(),
        part_of: component.part_of.clone(),
    }
}

/// Returns the row for the findings of a package that are neither folded nor dismissed.
fn upgrade(
    package: &AuditedPackage,
    mut open: Vec<Finding>,
    fix: Option<AdvisoryVersion>,
) -> Option<Upgrade> {
    open.sort_by_key(|it| Reverse((it.is_malware(), it.advisory.rating())));
    Some(Upgrade {
        package: package.clone(),
        severity: open.first()?.advisory.rating().to_string(),
        fixed_in: fix.as_ref().map(AdvisoryVersion::fix_version),
        fix_bound: fix.and_then(|it| it.fix_bound()),
        findings: open.iter().map(|it| it.to_api(package)).collect(),
    })
}
