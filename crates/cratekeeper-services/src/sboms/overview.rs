//! What a client sees of the survey: the packages that it may read, with their dismissals applied.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::sync::Arc;

use cratekeeper_api::audit_overview::{
    AuditOverview, OverviewFinding, OverviewGap, PackageOverview, ReleaseCounts,
};
use cratekeeper_base::spawn_blocking;
use cratekeeper_base::timestamp::rfc3339;
use cratekeeper_cluster::ReadError;
use cratekeeper_domain::{Owner, Severity, Visibility};
use futures::future::BoxFuture;
use tokio::sync::Semaphore;

use super::survey::{Survey, SurveyedPackage};
use crate::app::App;
use crate::audit::dismissals::Dismissals;
use crate::audit::findings::Finding;

/// Maximum number of packages in an answer, and of the findings and gaps of each.
const PACKAGES_MAX: usize = 1_000;
const DETAILS_MAX: usize = 3;
/// From this age on, the releases in use count as a gap.
const AGE_MAX_MS: u64 = 10 * 60 * 1000;
const OUTDATED: &str = "This node has not compared the newest releases, lists or advisories yet. Ask again in a moment.";
const NO_DOWNLOADS: &str = "This node has not read the newest downloads, so more releases can be in use. Ask again in a moment.";

static TURNS: Semaphore = Semaphore::const_new(2);

pub struct OverviewQuery {
    pub visibility: Visibility,
    /// `None` selects the packages of all owners.
    pub owner: Option<Owner>,
    /// Whether folded findings count like the others.
    pub all: bool,
}

/// Fails with `NotReady` until this node has its first survey.
pub fn overview(
    app: &Arc<App>,
    query: OverviewQuery,
) -> BoxFuture<'_, Result<AuditOverview, ReadError>> {
    Box::pin(async move {
        let revision = app.cluster.sboms_revision()?;
        app.sboms.catch_up().await;

        let (turn, app) = (TURNS.acquire().await, Arc::clone(app));
        let adding = spawn_blocking(move || {
            let _turn = turn;
            let survey = app.sboms.survey.read().clone().ok_or(ReadError::NotReady)?;
            let is_old = survey.as_of_ms + AGE_MAX_MS < app.cluster.time_ms();
            let is_outdated =
                is_old || survey.revision < revision || !survey.has_current_advisories(&app);
            let gaps = [
                is_outdated.then_some(OUTDATED),
                survey.lacks_downloads.then_some(NO_DOWNLOADS),
            ];
            Ok(AuditOverview {
                gaps: gaps.into_iter().flatten().map(str::to_owned).collect(),
                as_of: rfc3339(survey.as_of_ms),
                ..add_up(&app, &survey, &query)?
            })
        });
        let added = adding.await;
        added.map_err(|fault| ReadError::Storage(Box::new(fault)))?
    })
}

fn add_up(app: &App, survey: &Survey, query: &OverviewQuery) -> Result<AuditOverview, ReadError> {
    let (cluster, mut sums, mut rows) = (&app.cluster, ReleaseCounts::default(), Vec::new());
    for package in &survey.packages {
        let is_selected = match &query.owner {
            Some(owner) => cluster.owners(&package.id)?.contains(owner),
            None => true,
        };
        if !is_selected || !cluster.can_see_package(&query.visibility, &package.id)? {
            continue;
        }

        let (worst, row) = summarize(
            survey,
            package,
            &Dismissals::of(cluster, &package.id)?,
            query.all,
        );
        sums.in_use += row.releases.in_use;
        sums.affected += row.releases.affected;
        sums.unchecked += row.releases.unchecked;
        sums.unchecked_dismissed += row.releases.unchecked_dismissed;
        sums.not_in_use += row.releases.not_in_use;
        if row.vulnerabilities + row.folded + row.dismissed + row.releases.unchecked > 0 {
            rows.push((worst, row));
        }
    }

    rows.sort_by_key(|(worst, row)| Reverse((*worst, row.vulnerabilities, row.releases.unchecked)));
    Ok(AuditOverview {
        total: rows.len(),
        packages: rows
            .into_iter()
            .take(PACKAGES_MAX)
            .map(|(_, row)| row)
            .collect(),
        releases: sums,
        ..AuditOverview::default()
    })
}

/// Returns the highest rank of the findings of a package, and its row.
fn summarize(
    survey: &Survey,
    package: &SurveyedPackage,
    dismissals: &Dismissals,
    all: bool,
) -> (Option<(bool, Severity)>, PackageOverview) {
    let mut row = PackageOverview {
        package: package.id.to_string(),
        ..PackageOverview::default()
    };
    (row.releases.in_use, row.releases.not_in_use) = (package.releases.len(), package.not_in_use);
    // Releases share most components, so each is examined once. An advisory keeps its worst finding.
    let (mut fails, mut advisories) = (HashMap::new(), HashMap::new());
    for release in &package.releases {
        let mut is_affected = false;
        for at in &release.affected {
            is_affected |= *fails.entry(at).or_insert_with(|| {
                let (affected, mut any_counts) = (&survey.affected[*at as usize], false);
                for finding in affected.findings.iter() {
                    let is_open = dismissals.covering(finding).is_none();
                    let counts = is_open && (all || finding.fold.is_none());
                    let new = (
                        (counts, is_open, rank(finding)),
                        finding,
                        &affected.component,
                        &release.name,
                    );
                    let known = advisories
                        .entry(finding.advisory.cve_or_id())
                        .or_insert(new);
                    *known = if known.0 < new.0 { new } else { *known };
                    any_counts |= counts;
                }
                any_counts
            });
        }
        row.releases.affected += usize::from(is_affected);

        let Some(gap) = &release.gap else { continue };
        if dismissals.covering_gaps().is_some() {
            row.releases.unchecked_dismissed += 1;
            continue;
        }
        row.releases.unchecked += 1;
        if row.gaps.len() < DETAILS_MAX && row.gaps.iter().all(|known| known.message != *gap) {
            row.gaps.push(OverviewGap {
                message: gap.clone(),
                release: release.name.clone(),
            });
        }
    }

    let mut counting = Vec::from_iter(advisories.iter().filter(|(_, ((counts, ..), ..))| *counts));
    counting.sort_unstable_by_key(|(id, (order, ..))| Reverse((*order, **id)));
    row.vulnerabilities = counting.len();
    row.dismissed = advisories
        .values()
        .filter(|((_, is_open, _), ..)| !is_open)
        .count();
    row.folded = advisories.len() - row.vulnerabilities - row.dismissed;
    for (id, (_, finding, component, release)) in counting.iter().take(DETAILS_MAX) {
        let version = component.advisory_version().unwrap_or_default();
        row.worst.push(OverviewFinding {
            advisory: (**id).to_owned(),
            severity: if finding.is_malware() {
                "malware"
            } else {
                finding.advisory.rating().as_str()
            }
            .to_owned(),
            component: format!("{} {} {version}", component.kind, component.advisory_name()),
            fixed_in: finding.fix.as_ref().map(ToString::to_string),
            release: (*release).clone(),
        });
    }
    (counting.first().map(|(_, (order, ..))| order.2), row)
}

fn rank(finding: &Finding) -> (bool, Severity) {
    (finding.is_malware(), finding.advisory.rating())
}
