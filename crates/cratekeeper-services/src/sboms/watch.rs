//! Records new high findings with a fix, and malware, so that webhooks report them. The leader compares the survey with the history, so the next
//! leader misses no advisory, and repeats none.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::time::Duration;

use cratekeeper_cluster::{ReadError, Request};
use cratekeeper_domain::limits::{REPORTED_ADVISORIES_MAX, REPORTED_PACKAGES_MAX};
use cratekeeper_domain::{
    Actor, AffectedPackage, AuditCommand, FindingsReport, ReportSubject, Severity,
};
use cratekeeper_formats::sbom::Component;
use tokio::time::Instant;

use super::survey::Survey;
use crate::app::App;
use crate::audit::dismissals::Dismissals;
use crate::audit::findings::Finding;

/// More new advisories than this share one message.
const MESSAGES_MAX: usize = 20;
const COMMAND_TIMEOUT: Duration = Duration::from_secs(10);

pub(super) async fn report(app: &App, survey: &Survey) -> anyhow::Result<()> {
    for report in unreported(app, survey)? {
        let request = Request::new(
            Actor::default(),
            AuditCommand::ReportFindings(Box::new(report)),
        );
        app.cluster
            .execute(request, Instant::now() + COMMAND_TIMEOUT)
            .await?;
    }
    Ok(())
}

fn unreported(app: &App, survey: &Survey) -> Result<Vec<FindingsReport>, ReadError> {
    let known = app.cluster.reported_findings()?;
    let mut new = Vec::new();
    for (at, affected) in (0..).zip(&survey.affected) {
        let is_high = |it: &&Finding| it.fold.is_none() && it.advisory.rating() >= Severity::High;
        let is_new = |it: &&Finding| !ids_of(it).iter().any(|id| known.advisories.contains(*id));
        let findings = affected
            .findings
            .iter()
            .map(|it| &**it)
            .filter(is_high)
            .filter(is_new);
        new.extend(findings.map(|finding| (at, &*affected.component, finding)));
    }
    let (everything, open) = report_of(app, survey, &new)?;

    let compared = survey
        .sections
        .iter()
        .filter(|(_, (revision, _))| *revision > 0);
    let first = &BTreeSet::from_iter(compared.map(|(section, _)| section.0)) - &known.ecosystems;
    let is_first = |(_, component, _): &NewFinding<'_>| {
        component.ecosystem().is_some_and(|it| first.contains(&it))
    };
    let mut reports = Vec::new();
    if open.len() > MESSAGES_MAX || open.values().any(is_first) {
        // Only the first part names packages, so only it causes a message.
        let mut packages = everything.packages;
        reports.extend(
            everything
                .advisories
                .chunks(REPORTED_ADVISORIES_MAX)
                .map(|part| FindingsReport {
                    advisories: part.to_vec(),
                    packages: std::mem::take(&mut packages),
                    ..FindingsReport::default()
                }),
        );
    } else {
        for (id, example) in open {
            let own = Vec::from_iter(
                new.iter()
                    .copied()
                    .filter(|it| it.2.advisory.cve_or_id() == id),
            );
            let subject = Some(subject_of(example));
            reports.push(FindingsReport {
                subject,
                ..report_of(app, survey, &own)?.0
            });
        }
    }
    let ecosystems = Vec::from_iter(first);
    reports.extend((!ecosystems.is_empty()).then(|| FindingsReport {
        ecosystems,
        ..FindingsReport::default()
    }));
    Ok(reports)
}

/// A finding, after the position of its component in the survey. Lists of them are sorted by that.
type NewFinding<'a> = (u32, &'a Component, &'a Finding);

/// Returns the report about those findings that are not dismissed in all of their packages, and one of them for each advisory.
fn report_of<'a>(
    app: &App,
    survey: &Survey,
    new: &[NewFinding<'a>],
) -> Result<(FindingsReport, BTreeMap<&'a str, NewFinding<'a>>), ReadError> {
    let (mut packages, mut open, mut ids) = (Vec::new(), BTreeMap::new(), BTreeSet::new());
    for package in survey.packages.iter().filter(|_| !new.is_empty()) {
        let (dismissals, mut advisories, mut releases) = (
            Dismissals::of(&app.cluster, &package.id)?,
            HashSet::new(),
            0,
        );
        for release in &package.releases {
            let of_component = |&at: &u32| {
                new[new.partition_point(|it| it.0 < at)..]
                    .iter()
                    .take_while(move |it| it.0 == at)
            };
            let mut found = release
                .affected
                .iter()
                .flat_map(of_component)
                .filter(|it| dismissals.covering(it.2).is_none())
                .peekable();
            releases += u32::from(found.peek().is_some());
            for &finding in found {
                if advisories.insert(finding.2.advisory.cve_or_id()) {
                    open.entry(finding.2.advisory.cve_or_id())
                        .or_insert(finding);
                    ids.extend(ids_of(finding.2));
                }
            }
        }
        packages.extend((releases > 0).then(|| AffectedPackage {
            package: package.id.clone(),
            releases,
            advisories: u32::try_from(advisories.len()).unwrap_or(u32::MAX),
        }));
    }

    packages.sort_by_key(|it| Reverse((it.advisories, it.releases)));
    packages.truncate(REPORTED_PACKAGES_MAX);
    let advisories = ids.into_iter().map(str::to_owned).collect();
    Ok((
        FindingsReport {
            advisories,
            packages,
            ..FindingsReport::default()
        },
        open,
    ))
}

/// A report often gets its CVE later.
fn ids_of(finding: &Finding) -> [&str; 2] {
    [finding.advisory.cve_or_id(), &finding.advisory.id]
}

fn subject_of((_, component, finding): NewFinding<'_>) -> ReportSubject {
    let rating = finding
        .advisory
        .severity
        .map_or("unrated", Severity::as_str);
    ReportSubject {
        advisory: finding.advisory.cve_or_id().to_owned(),
        severity: if finding.is_malware() {
            "malware"
        } else {
            rating
        }
        .to_owned(),
        component: format!("{} {}", component.kind, component.advisory_name()),
        fixed_in: finding.fix.as_ref().map(ToString::to_string),
    }
}
