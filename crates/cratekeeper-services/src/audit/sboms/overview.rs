//! What a client sees of the survey: the packages that it may read, with their dismissals applied.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::sync::Arc;

use cratekeeper_api::ReleaseVerdict;
use cratekeeper_api::audit_overview::{
    AuditOverview, OverviewFinding, OverviewGap, PackageOverview, ReleaseCounts,
};
use cratekeeper_cluster::ReadError;
use cratekeeper_domain::{Format, Owner, PackageId, Severity, Timestamp};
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

/// A finding in a release of a package.
#[derive(Clone, Copy)]
struct Occurrence<'a> {
    status: Status,
    finding: &'a Finding,
    component: &'a Component,
    release: &'a str,
}

impl Verdicts {
    /// Blocks for a moment.
    pub fn overview(&self, query: &OverviewQuery) -> Result<AuditOverview, ReadError> {
        let mut sums = ReleaseCounts::default();
        let mut rows = Vec::new();
        for package in &self.survey.packages {
            if !self.is_selected(&package.id, query)? {
                continue;
            }

            let (ranks, mut row) = summarize(self, package, query.all)?;
            sums.in_use += row.releases.in_use;
            sums.affected += row.releases.affected;
            sums.unchecked += row.releases.unchecked;
            sums.unchecked_dismissed += row.releases.unchecked_dismissed;
            sums.not_in_use += row.releases.not_in_use;

            let problems = self.problems(&package.id)?;
            row.problems = problems.len();
            let unchecked = row.releases.unchecked + row.releases.unchecked_dismissed;
            let worst = ranks.first().copied();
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
            && (wanted.is_empty() || cluster.owners(id)?.iter().any(|it| wanted.contains(it)))
            && cluster.can_see_package(&self.visibility, id)?)
    }
}

/// Returns the ranks of the findings of a package, the highest first, and its row.
fn summarize<'a>(
    verdicts: &'a Verdicts,
    package: &'a SurveyedPackage,
    all: bool,
) -> Result<(Vec<Rank>, PackageOverview), ReadError> {
    let dismissals = &Dismissals::of(&verdicts.app.cluster, &package.id)?;
    let mut row = PackageOverview { package: package.id.to_string(), ..PackageOverview::default() };
    row.releases.in_use = package.releases.len();
    row.releases.not_in_use = package.not_in_use;
    add_gaps(&mut row, package, dismissals);

    // An advisory keeps its worst finding.
    let mut advisories: HashMap<&str, Occurrence<'_>> = HashMap::new();
    let mut examine = |release, component, findings: &'a [Arc<Finding>]| {
        let mut counts = false;
        for finding in findings {
            let status = Status::of(finding, dismissals, all);
            let new = Occurrence { status, finding, component, release };
            let known = advisories.entry(new.advisory()).or_insert(new);
            if (known.status, known.rank()) < (status, new.rank()) {
                *known = new;
            }
            counts |= status == Status::Counted;
        }
        (verdict(findings.iter().map(Arc::as_ref), false, dismissals), counts)
    };

    // Releases share most components, so each is examined once.
    let mut by_position: HashMap<u32, (ReleaseVerdict, bool)> = HashMap::new();
    for release in &package.releases {
        let (name, mut worst) = (release.name.as_str(), (ReleaseVerdict::Clean, false));
        for &position in &release.affected {
            let affected = &verdicts.survey.affected[position as usize];
            let first_time = || examine(name, &*affected.component, &affected.findings);
            worst = worst.max(*by_position.entry(position).or_insert_with(first_time));
        }
        for concern in verdicts.concerns(release)? {
            worst = worst.max(examine(name, &concern.component, &concern.findings));
        }

        let (of_findings, is_affected) = worst;
        let has_gaps = release.gap.is_some() || !verdicts.is_current();
        let of_release = of_findings.max(verdict([], has_gaps, dismissals));
        if row.release.is_empty() || row.verdict < of_release {
            (row.verdict, row.release) = (of_release, name.to_owned());
        }
        row.releases.affected += usize::from(is_affected);
    }

    let mut counted: Vec<Occurrence<'_>> = Vec::new();
    for occurrence in advisories.into_values() {
        match occurrence.status {
            Status::Dismissed => row.dismissed += 1,
            Status::Folded => row.folded += 1,
            Status::Counted => counted.push(occurrence),
        }
    }
    counted.sort_unstable_by_key(|it| Reverse((it.rank(), it.advisory())));
    row.vulnerabilities = counted.len();
    row.worst = Vec::from_iter(counted.iter().take(DETAILS_MAX).map(|it| it.to_api()));
    Ok((counted.iter().map(|it| it.rank()).collect(), row))
}

fn add_gaps(row: &mut PackageOverview, package: &SurveyedPackage, dismissals: &Dismissals) {
    for release in &package.releases {
        let Some(gap) = &release.gap else { continue };
        if dismissals.covering_gaps().is_some() {
            row.releases.unchecked_dismissed += 1;
            continue;
        }

        row.releases.unchecked += 1;
        if row.gaps.len() < DETAILS_MAX && row.gaps.iter().all(|known| known.message != *gap) {
            row.gaps.push(OverviewGap { message: gap.clone(), release: release.name.clone() });
        }
    }
}

impl Status {
    fn of(finding: &Finding, dismissals: &Dismissals, all: bool) -> Status {
        if dismissals.covering(finding).is_some() {
            Status::Dismissed
        } else if finding.fold.is_some() && !all {
            Status::Folded
        } else {
            Status::Counted
        }
    }
}

impl<'a> Occurrence<'a> {
    fn advisory(self) -> &'a str {
        self.finding.advisory.cve_or_id()
    }

    fn rank(self) -> Rank {
        (self.finding.is_malware(), self.finding.advisory.rating())
    }

    fn to_api(self) -> OverviewFinding {
        let severity = match self.rank() {
            (true, _) => "malware",
            (false, rating) => rating.as_str(),
        };
        let name = self.component.advisory_name();
        let version = self.component.advisory_version().unwrap_or_default();
        OverviewFinding {
            advisory: self.advisory().to_owned(),
            severity: severity.to_owned(),
            unrated: self.finding.advisory.severity.is_none() && !self.finding.is_malware(),
            component: format!("{} {name} {version}", self.component.kind),
            fixed_in: self.finding.fix.as_ref().map(ToString::to_string),
            release: self.release.to_owned(),
        }
    }
}
