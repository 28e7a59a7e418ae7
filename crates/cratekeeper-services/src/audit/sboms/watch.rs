//! Records new high findings that are not folded, so that webhooks report them. An attack is news for each package that gets it. The leader compares the survey with the history, so the next
//! leader misses no advisory, and repeats none.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::mem::take;
use std::time::Duration;

use cratekeeper_cluster::ReadError;
use cratekeeper_domain::limits::{REPORTED_ADVISORIES_MAX, REPORTED_PACKAGES_MAX};
use cratekeeper_domain::{
    Actor, AdvisoryVersion, AffectedPackage, AuditCommand, Checksum, Ecosystem, Event,
    FindingsReport, InstallationEvent, PackageId, ReportSubject, ReportedFindings, Severity,
    StreamId,
};
use cratekeeper_formats::sbom::Component;
use tokio::time::Instant;

use super::survey::{Survey, SurveyedRelease};
use crate::app::App;
use crate::audit::dismissals::Dismissals;
use crate::audit::findings::Finding;

/// More new advisories than this share one message. After this many messages in a period, the findings of new lists wait for its end.
const MESSAGES_MAX: usize = 20;
const PERIOD: Duration = Duration::from_secs(60 * 60);
const COMMAND_TIMEOUT: Duration = Duration::from_secs(10);
/// The first feature level of the release that watches the lock files in crates.
const LOCK_FILES_LEVEL: u32 = 24;

/// Limits the messages while a worker lists many old images. A new leader reports immediately what the previous one has deferred.
#[derive(Default)]
pub(super) struct Watch {
    period_began_at: Option<Instant>,
    /// Number of the messages in this period.
    messages: usize,
    /// The advisories that wait for the end of the period.
    deferred: HashSet<String>,
    /// Revisions of the advisories at the last report.
    revisions: BTreeMap<Ecosystem, u64>,
}

/// A finding that is not reported yet. Lists of them are sorted by `position`.
#[derive(Clone, Copy)]
struct NewFinding<'a> {
    /// Position of its component in [`Survey::affected`].
    position: usize,
    component: &'a Component,
    finding: &'a Finding,
}

/// What some findings mean for the packages that have not dismissed them.
struct Impact<'a> {
    report: FindingsReport,
    /// One finding for each advisory.
    examples: BTreeMap<&'a str, NewFinding<'a>>,
}

impl Watch {
    pub(super) async fn report(&mut self, app: &App, survey: &Survey) -> anyhow::Result<()> {
        let watched_since = lock_files_watched_since(app)?;
        let known = app.cluster.read().reported_findings()?;
        let mut new = unreported(survey, &known);
        let sections = survey.sections.iter();
        let revisions = sections.map(|((ecosystem, _), it)| (*ecosystem, it.revision)).collect();

        let is_over = self.period_began_at.is_none_or(|at| at.elapsed() > PERIOD);
        let has_backlog = is_over && !self.deferred.is_empty();
        if is_over {
            self.period_began_at = Some(Instant::now());
            self.messages = 0;
            self.deferred.clear();
        } else if self.messages >= MESSAGES_MAX {
            self.defer(&mut new, &revisions);
        }

        for report in reports_about(app, survey, &new, &known, has_backlog, watched_since)? {
            let is_message = !report.packages.is_empty();
            let command = AuditCommand::ReportFindings(Box::new(report));
            app.cluster.execute_within(Actor::default(), command.into(), COMMAND_TIMEOUT).await?;

            // After a backlog, the next period has only a summary, too.
            if is_message {
                self.messages += if has_backlog { MESSAGES_MAX } else { 1 };
            }
        }
        self.revisions = revisions;
        Ok(())
    }

    /// Removes the findings that can wait. Attacks cannot, and neither can what may come from a new advisory.
    fn defer(&mut self, new: &mut Vec<NewFinding<'_>>, revisions: &BTreeMap<Ecosystem, u64>) {
        for candidate in new.iter().filter(|it| !it.finding.is_attack()) {
            if let Some(ecosystem) = candidate.component.ecosystem()
                && self.revisions.get(&ecosystem) == revisions.get(&ecosystem)
            {
                self.deferred.insert(candidate.advisory().to_owned());
            }
        }
        new.retain(|it| !self.deferred.contains(it.advisory()));
    }
}

/// Returns the sequence of the event that has raised the feature level to [`LOCK_FILES_LEVEL`].
fn lock_files_watched_since(app: &App) -> Result<Option<u64>, ReadError> {
    let newest_first = app.cluster.stream_events(&StreamId::Installation, None, usize::MAX)?;
    let raised = newest_first.iter().rfind(|it| {
        matches!(it.event, Event::Installation(InstallationEvent::FeatureLevelRaised { level }) if LOCK_FILES_LEVEL <= level)
    });
    Ok(raised.map(|it| it.sequence))
}

fn unreported<'a>(survey: &'a Survey, known: &ReportedFindings) -> Vec<NewFinding<'a>> {
    let mut new = Vec::new();
    for (position, affected) in survey.affected.iter().enumerate() {
        for finding in affected.findings.iter() {
            let candidate = NewFinding { position, component: &affected.component, finding };
            let is_high = finding.fold.is_none() && finding.advisory.rating() >= Severity::High;
            // A twin that arrives later can rename an advisory.
            let is_known = finding.advisory.ids().any(|id| known.advisories.contains(id));
            if is_high && (finding.is_attack() || !is_known) {
                new.push(candidate);
            }
        }
    }
    new
}

fn reports_about(
    app: &App,
    survey: &Survey,
    new: &[NewFinding<'_>],
    known: &ReportedFindings,
    must_sum_up: bool,
    watched_since: Option<u64>,
) -> Result<Vec<FindingsReport>, ReadError> {
    let read = survey.sections.iter().filter(|(_, state)| state.revision > 0);
    let stored = read.map(|(key, _)| key.0).filter(|it| survey.stored_ecosystems.contains(it));
    let first_compared = &BTreeSet::from_iter(stored) - &known.ecosystems;

    let Impact { report, examples } = impact_of(app, survey, new, known, watched_since)?;
    let mut concerned = examples.values().filter_map(|it| it.component.ecosystem());
    let is_first = concerned.any(|ecosystem| first_compared.contains(&ecosystem));

    let mut reports = Vec::new();
    if must_sum_up || is_first || examples.len() > MESSAGES_MAX {
        reports.extend(in_parts(report));
    } else {
        for (id, example) in &examples {
            let same = Vec::from_iter(new.iter().copied().filter(|it| it.advisory() == *id));
            let of_one = impact_of(app, survey, &same, known, watched_since)?.report;
            reports.extend(in_parts(FindingsReport { subject: Some(example.subject()), ..of_one }));
        }
    }

    if !first_compared.is_empty() {
        reports.push(FindingsReport {
            ecosystems: Vec::from_iter(first_compared),
            ..FindingsReport::default()
        });
    }
    Ok(reports)
}

/// Only the first part names packages, so only it causes a message.
fn in_parts(mut report: FindingsReport) -> Vec<FindingsReport> {
    let ids = take(&mut report.advisories);
    let parts = ids.chunks(REPORTED_ADVISORIES_MAX);
    parts.map(|part| FindingsReport { advisories: part.to_vec(), ..take(&mut report) }).collect()
}

fn impact_of<'a>(
    app: &App,
    survey: &Survey,
    new: &[NewFinding<'a>],
    known: &ReportedFindings,
    watched_since: Option<u64>,
) -> Result<Impact<'a>, ReadError> {
    let mut packages = Vec::new();
    let mut examples = BTreeMap::new();
    let mut ids = BTreeSet::new();
    for package in survey.packages.iter().filter(|_| !new.is_empty()) {
        let dismissals = Dismissals::of(&app.cluster, &package.id)?;
        let mut advisories = HashSet::new();
        let mut releases: u32 = 0;
        let has_new = |it: &&SurveyedRelease| {
            it.affected.numbers().any(|position| !at_position(new, position).is_empty())
        };
        for release in package.releases.iter().filter(has_new) {
            let is_old = is_old_crate(app, release, watched_since)?;
            let mut is_affected = false;
            for &found in release.affected.numbers().flat_map(|it| at_position(new, it)) {
                let key = found.key_for(&package.id);
                let is_news = key.as_ref().map_or(!is_old, |it| !known.advisories.contains(it));
                if !is_news || dismissals.covering(found.finding).is_some() {
                    continue;
                }
                is_affected = true;
                if advisories.insert(found.advisory()) {
                    examples.entry(found.advisory()).or_insert(found);
                    ids.extend(found.ids().map(str::to_owned).into_iter().chain(key));
                }
            }
            releases += u32::from(is_affected);
        }

        if releases > 0 {
            packages.push(AffectedPackage {
                package: package.id.clone(),
                releases,
                advisories: u32::try_from(advisories.len()).unwrap_or(u32::MAX),
            });
        }
    }

    packages.sort_by_key(|it| Reverse((it.advisories, it.releases)));
    packages.truncate(REPORTED_PACKAGES_MAX);
    let report = FindingsReport {
        advisories: ids.into_iter().collect(),
        packages,
        ..FindingsReport::default()
    };
    Ok(Impact { report, examples })
}

/// Of such a crate, only attacks are reported. Otherwise, an upgrade or an import would announce the flaws of years as news.
fn is_old_crate(
    app: &App,
    release: &SurveyedRelease,
    watched_since: Option<u64>,
) -> Result<bool, ReadError> {
    let Some(tarball) = release.tarball else { return Ok(false) };
    if watched_since.is_none_or(|since| tarball.sequence < since) {
        return Ok(true);
    }
    // An import announces no version, whatever time the other registry has reported.
    let published = app.cluster.event(tarball.sequence)?;
    Ok(published.is_some_and(|it| it.event.version_change().is_none()))
}

fn at_position<'s, 'a>(new: &'s [NewFinding<'a>], position: usize) -> &'s [NewFinding<'a>] {
    let rest = &new[new.partition_point(|it| it.position < position)..];
    let count = rest.iter().take_while(|it| it.position == position).count();
    &rest[..count]
}

impl<'a> NewFinding<'a> {
    fn advisory(self) -> &'a str {
        self.finding.advisory.cve_or_id()
    }

    /// A report often gets its CVE later.
    fn ids(self) -> [&'a str; 2] {
        [self.advisory(), self.finding.advisory.id.as_str()]
    }

    /// Returns how the history remembers an attack on a package. Its name can be hidden, and an `@` would mean a refused crate.
    fn key_for(self, package: &PackageId) -> Option<String> {
        let key = || {
            format!("{} {}", self.finding.advisory.id, Checksum::of(package.as_str().as_bytes()))
        };
        self.finding.is_attack().then(key)
    }

    fn subject(self) -> ReportSubject {
        let severity = match self.finding.advisory.severity {
            _ if self.finding.is_malware() => "malware",
            Some(rating) => rating.as_str(),
            None => "unrated",
        };
        let component = self.component;
        let mut words = vec![&*component.kind, component.advisory_name()];
        // No report says which version a refusal is about.
        words.extend(self.finding.advisory.is_refusal().then_some(component.version.as_str()));
        ReportSubject {
            advisory: self.advisory().to_owned(),
            severity: severity.to_owned(),
            component: words.join(" "),
            fixed_in: self.finding.fix.as_ref().map(AdvisoryVersion::fix_version),
        }
    }
}
