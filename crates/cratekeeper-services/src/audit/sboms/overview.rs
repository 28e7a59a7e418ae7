//! What a client sees of the survey: the packages that it may read, with their dismissals applied.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::sync::Arc;

use cratekeeper_api::ReleaseVerdict;
use cratekeeper_api::audit_overview::{
    AuditOverview, OverviewFinding, OverviewGap, PackageOverview, ReleaseCounts,
};
use cratekeeper_cluster::ReadError;
use cratekeeper_domain::{AdvisoryVersion, Format, Owner, PackageId, Severity, Timestamp};
use cratekeeper_formats::sbom::Component;

use super::Verdicts;
use super::survey::SurveyedPackage;
use crate::audit::dismissals::Dismissals;
use crate::audit::findings::Finding;
use crate::audit::verdict::verdict;

/// Maximum number of packages in an answer, and of the findings and gaps of each.
const PACKAGES_MAX: usize = 1_000;
const DETAILS_MAX: usize = 3;
const OUTDATED: &str = "This node has not compared the newest releases, lists or advisories yet. Ask again in a moment.";
const PARTIAL: &str = "Its SBOM may lack indirect dependencies. That fails no gate.";
const NO_DOWNLOADS: &str = "This node has not read the newest downloads, so more releases can be in use. Ask again in a moment.";

/// The sums are about the packages that `owners` and `format` select. The other filters only leave out rows.
#[derive(Default)]
pub struct OverviewQuery {
    /// Empty for the packages of all owners.
    pub owners: Vec<Owner>,
    pub format: Option<Format>,
    /// The lowest one. Malware always counts.
    pub severity: Option<Severity>,
    /// A verdict, or the kind of a problem that does not change it.
    pub kind: Option<String>,
    /// Whether folded findings count like the others.
    pub all: bool,
}

/// Whether a finding is malware, and its rating.
type Rank = (bool, Severity);

/// What a finding means for a package. The most serious comes last.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Status {
    Dismissed,
    Folded,
    Counted,
}

/// The parts of a finding that counting needs. Thousands of images can share thousands of findings, so counting reads no text.
#[derive(Clone, Copy)]
struct FindingKey {
    /// Position in [`Tally::advisories`].
    advisory: usize,
    rank: Rank,
    is_folded: bool,
}

/// A finding in a release of a package.
#[derive(Clone, Copy)]
struct Occurrence<'a> {
    status: Status,
    rank: Rank,
    finding: &'a Finding,
    component: &'a Component,
    release: &'a str,
}

/// The verdict on some findings, and whether any of them counts.
type Outcome = (ReleaseVerdict, bool);

/// Counts the advisories of one package after another.
#[derive(Default)]
struct Tally<'a> {
    /// Whether folded findings count like the others.
    all: bool,
    /// Those of the current package.
    dismissals: Dismissals,
    positions: HashMap<&'a str, usize>,
    /// Each ID, with its worst finding in the current package.
    advisories: Vec<(&'a str, Option<Occurrence<'a>>)>,
    /// Positions of the advisories that have one.
    found: Vec<usize>,
}

/// What one overview remembers about an affected component.
#[derive(Clone, Default)]
struct ComponentMemo<'a> {
    keys: Option<Box<[FindingKey]>>,
    /// The last package that contained it.
    last: Option<(&'a SurveyedPackage, Outcome)>,
}

impl Verdicts {
    /// Blocks for a moment.
    pub fn overview(&self, query: &OverviewQuery) -> Result<AuditOverview, ReadError> {
        let mut sums = ReleaseCounts::default();
        let mut rows = Vec::new();
        let mut tally = Tally { all: query.all, ..Tally::default() };
        let mut memos = vec![ComponentMemo::default(); self.survey.affected.len()];
        for package in &self.survey.packages {
            if !self.is_selected(&package.id, query)? {
                continue;
            }

            let (ranks, mut row) = summarize(self, package, &mut tally, &mut memos)?;
            sums.in_use += row.releases.in_use;
            sums.affected += row.releases.affected;
            sums.unchecked += row.releases.unchecked;
            sums.unchecked_dismissed += row.releases.unchecked_dismissed;
            sums.partial += row.releases.partial;
            sums.not_in_use += row.releases.not_in_use;

            let problems = self.problems(&package.id)?;
            row.problems = problems.len();
            let unchecked = row.releases.not_completely_checked();
            let worst = ranks.iter().max().copied();
            let has_kind = |kind: &str| match kind {
                "vulnerable" if ranks.iter().any(|(is_malware, _)| !is_malware) => true,
                "unchecked" if unchecked > 0 => true,
                _ if kind == row.verdict.as_str() => true,
                _ => problems.iter().any(|it| it.fault.kind() == kind),
            };
            if row.vulnerabilities + row.folded + row.dismissed + row.problems + unchecked > 0
                && worst >= query.severity.map(|lowest| (false, lowest))
                && query.kind.as_deref().is_none_or(has_kind)
            {
                rows.push((worst, row));
            }
        }

        rows.sort_by_key(|(worst, row)| {
            Reverse((*worst, row.vulnerabilities, row.problems, row.releases.unchecked))
        });
        let gaps = [
            (!self.is_current()).then_some(OUTDATED),
            self.survey.basis.lacks_downloads.then_some(NO_DOWNLOADS),
        ];
        Ok(AuditOverview {
            total: rows.len(),
            packages: rows.into_iter().take(PACKAGES_MAX).map(|(_, row)| row).collect(),
            releases: sums,
            gaps: gaps.into_iter().flatten().map(str::to_owned).collect(),
            as_of: Timestamp(self.survey.basis.as_of_ms),
        })
    }

    fn is_selected(&self, id: &PackageId, query: &OverviewQuery) -> Result<bool, ReadError> {
        let (cluster, wanted) = (&self.app.cluster, &query.owners);
        Ok(query.format.is_none_or(|format| format == id.format())
            && (wanted.is_empty()
                || cluster.read().owners(id)?.iter().any(|it| wanted.contains(it)))
            && cluster.can_see_package(&self.visibility, id)?)
    }
}

/// Returns the ranks of the findings of a package, and its row.
fn summarize<'a>(
    verdicts: &'a Verdicts,
    package: &'a SurveyedPackage,
    tally: &mut Tally<'a>,
    memos: &mut [ComponentMemo<'a>],
) -> Result<(Vec<Rank>, PackageOverview), ReadError> {
    tally.dismissals = Dismissals::of(&verdicts.app.cluster, &package.id)?;
    let mut row = PackageOverview { package: package.id.to_string(), ..PackageOverview::default() };
    row.releases.in_use = package.releases.len();
    row.releases.not_in_use = package.not_in_use;
    add_gaps(&mut row, package, &tally.dismissals);

    for release in &package.releases {
        let (name, mut worst) = (release.name.as_str(), (ReleaseVerdict::Clean, false));
        for position in release.affected.numbers() {
            let (affected, memo) = (&verdicts.survey.affected[position], &mut memos[position]);
            // Releases share most components, so each is examined once.
            let outcome = match memo.last {
                Some((last, known)) if std::ptr::eq(last, package) => known,
                _ => {
                    let keys = memo.keys.get_or_insert_with(|| tally.keys_of(&affected.findings));
                    tally.examine(name, &affected.component, &affected.findings, keys)
                }
            };
            memo.last = Some((package, outcome));
            worst = worst.max(outcome);
        }
        for concern in verdicts.concerns(release)? {
            let keys = tally.keys_of(&concern.findings);
            worst = worst.max(tally.examine(name, &concern.component, &concern.findings, &keys));
        }

        let (of_findings, is_affected) = worst;
        let has_gaps = release.gap.is_some() || release.is_partial || !verdicts.is_current();
        let of_release = of_findings.max(verdict([], has_gaps, &tally.dismissals));
        if row.release.is_empty() || row.verdict < of_release {
            (row.verdict, row.release) = (of_release, name.to_owned());
        }
        row.releases.affected += usize::from(is_affected);
    }
    Ok((tally.finish(&mut row), row))
}

fn add_gaps(row: &mut PackageOverview, package: &SurveyedPackage, dismissals: &Dismissals) {
    for release in &package.releases {
        let Some(gap) = release.gap.as_deref().or(release.is_partial.then_some(PARTIAL)) else {
            continue;
        };
        if dismissals.covering_gaps().is_some() {
            row.releases.unchecked_dismissed += 1;
            continue;
        }

        row.releases.unchecked += usize::from(release.gap.is_some());
        row.releases.partial += usize::from(release.gap.is_none());
        if row.gaps.len() < DETAILS_MAX && row.gaps.iter().all(|known| known.message != gap) {
            row.gaps.push(OverviewGap { message: gap.to_owned(), release: release.name.clone() });
        }
    }
}

impl<'a> Tally<'a> {
    fn keys_of(&mut self, findings: &'a [Arc<Finding>]) -> Box<[FindingKey]> {
        let keys = findings.iter().map(|finding| {
            let id = finding.advisory.cve_or_id();
            let advisory = *self.positions.entry(id).or_insert_with(|| {
                self.advisories.push((id, None));
                self.advisories.len() - 1
            });
            let rank = (finding.is_malware(), finding.advisory.rating());
            FindingKey { advisory, rank, is_folded: finding.fold.is_some() }
        });
        keys.collect()
    }

    /// Adds findings to the current package.
    fn examine(
        &mut self,
        release: &'a str,
        component: &'a Component,
        findings: &'a [Arc<Finding>],
        keys: &[FindingKey],
    ) -> Outcome {
        let (pairs, mut counts) = (findings.iter().map(Arc::as_ref).zip(keys), false);
        for (finding, &FindingKey { advisory, rank, is_folded }) in pairs.clone() {
            let status = match self.dismissals.covering(finding) {
                Some(_) => Status::Dismissed,
                None if is_folded && !self.all => Status::Folded,
                None => Status::Counted,
            };
            let (_, worst) = &mut self.advisories[advisory];
            if worst.is_none() {
                self.found.push(advisory);
            }
            if worst.is_none_or(|known| (known.status, known.rank) < (status, rank)) {
                *worst = Some(Occurrence { status, rank, finding, component, release });
            }
            counts |= status == Status::Counted;
        }

        let unfolded = pairs.filter(|(_, key)| !key.is_folded).map(|(finding, _)| finding);
        (verdict(unfolded, false, &self.dismissals), counts)
    }

    /// Moves the findings of the current package into its row. Returns the ranks of those that count.
    fn finish(&mut self, row: &mut PackageOverview) -> Vec<Rank> {
        let (mut ranks, mut highest) = (Vec::new(), Vec::<(&str, Occurrence<'_>)>::new());
        for position in self.found.drain(..) {
            let (id, worst) = &mut self.advisories[position];
            let Some(new) = worst.take() else { continue };
            match new.status {
                Status::Dismissed => row.dismissed += 1,
                Status::Folded => row.folded += 1,
                Status::Counted => {
                    ranks.push(new.rank);
                    let place =
                        highest.partition_point(|(other, it)| (it.rank, *other) > (new.rank, *id));
                    highest.insert(place, (*id, new));
                    highest.truncate(DETAILS_MAX);
                }
            }
        }

        row.vulnerabilities = ranks.len();
        row.worst = highest.into_iter().map(|(_, it)| it.to_api()).collect();
        ranks
    }
}

impl Occurrence<'_> {
    fn to_api(self) -> OverviewFinding {
        let severity = match self.rank {
            (true, _) => "malware",
            (false, rating) => rating.as_str(),
        };
        let name = self.component.advisory_name();
        let version = self.component.advisory_version().unwrap_or_default();
        OverviewFinding {
            advisory: self.finding.advisory.cve_or_id().to_owned(),
            severity: severity.to_owned(),
            unrated: self.finding.advisory.severity.is_none() && !self.finding.is_malware(),
            component: format!("{} {name} {version}", self.component.kind),
            fixed_in: self.finding.fix.as_ref().map(AdvisoryVersion::fix_version),
            fix_bound: self.finding.fix.as_ref().and_then(AdvisoryVersion::fix_bound),
            release: self.release.to_owned(),
        }
    }
}
