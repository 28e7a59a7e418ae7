//! Compares public npm packages with the advisories: those in use, and those that own packages need. Sends no request to the upstream. These
//! functions read the store, so they must run on a thread that may block.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use cratekeeper_domain::{
    AdvisoryKind, Fault, FaultyDependency, Fit, Format, NeededPackage, PackageId, Problem,
    PublicAdvisory, PublicId, Verdict, Version, Visibility,
};
use cratekeeper_formats::ranges::Choices;
use cratekeeper_pages::FaultyPackage;
use tokio::runtime::Handle;
use tokio::time::timeout;

use super::malware::{Carrier, Found};
use crate::app::App;
use crate::downloads::Users;
use crate::http::api::package::needs::needs_of_newest;
use crate::http::error::ApiError;
use crate::http::request::look_through::not_prepared;
use crate::mirror::public::PublicMirror;
use crate::mirror::public::owner::is_public;
use crate::mirror::public::verdicts::PublicVerdicts;

const STORE_TIMEOUT: Duration = Duration::from_secs(3);
/// Time for which the people with malware are remembered. Finding them reads the records of 90 days.
const USERS_CURRENT_FOR: Duration = Duration::from_secs(60);

type UsedVersion = (PublicId, String);

/// What is known with one list of advisories.
#[derive(Default)]
pub(super) struct Npm {
    revision: u64,
    /// By the name of the package. Most have none.
    advisories: HashMap<String, Arc<[PublicAdvisory]>>,
    /// Own packages that need nothing with an advisory, each with the position of its stream.
    unaffected: HashMap<PackageId, u64>,
    users: HashMap<UsedVersion, (Instant, Users)>,
    /// True if the store has failed since [`Npm::begin`]. It is not asked again until the next time.
    has_failed: bool,
}

impl Npm {
    pub(super) fn begin(&mut self, app: &App) {
        let revision = app.mirrors.osv.revision();
        if revision != self.revision {
            *self = Npm::default();
        }
        (self.revision, self.has_failed) = (revision, false);
    }

    pub(super) fn is_complete(&self) -> bool {
        !self.has_failed
    }

    /// Returns the public packages of which a version with malware is in use.
    pub(super) fn malware(&mut self, app: &App) -> Result<Vec<Found>, ApiError> {
        let Some(mirror) = checked_mirror(app) else {
            return Ok(Vec::new());
        };
        let mut found = Vec::new();
        for id in app.cluster.public_packages()? {
            let is_reported = self.about(app, id.name()).iter().any(is_malware);
            if is_reported
                && *id.upstream() == mirror.name
                && is_public(&app.cluster, id.package())?
            {
                found.extend(in_use(app, &id)?.map(|malware| (id, malware)));
            }
        }
        let versions = found.iter().flat_map(|(id, malware)| {
            let versions = malware.versions.iter();
            versions.map(move |version| (id.clone(), version.clone()))
        });
        self.find_users(app, versions.collect());
        let with_users = found.into_iter().map(|(id, it)| self.with_users(&id, it));
        Ok(with_users.collect())
    }

    fn find_users(&mut self, app: &App, versions: Vec<UsedVersion>) {
        let is_known = |version: &UsedVersion| {
            let known = self.users.get(version);
            known.is_some_and(|(since, _)| since.elapsed() < USERS_CURRENT_FOR)
        };
        if versions.iter().all(is_known) {
            return;
        }
        let asked: Vec<_> = versions.iter().map(|(id, it)| (id, it.as_str())).collect();
        if let Some(users) = self.wait_for(app.downloaded_by.downloaders_of(&asked)) {
            let users = users.into_iter().map(|users| (Instant::now(), users));
            self.users = versions.into_iter().zip(users).collect();
        }
    }

    fn with_users(&self, id: &PublicId, mut found: Found) -> Found {
        let versions = found.versions.iter();
        let known = versions.filter_map(|version| self.users.get(&(id.clone(), version.clone())));
        for user in known.flat_map(|(_, users)| users.keys()) {
            if user.is_project() {
                found.projects.insert(user.as_str().to_owned());
            } else if user.has_name() {
                found.logins.insert(user.as_str().to_owned());
            }
        }
        found
    }

    /// Returns the own packages whose newest version directly needs a public package of which every fitting version has an advisory.
    pub(super) fn faulty(&mut self, app: &App) -> Result<Vec<FaultyPackage>, ApiError> {
        let Some(mirror) = checked_mirror(app) else {
            return Ok(Vec::new());
        };
        // Without reading limits, everyone sees all packages.
        let everything = Visibility::new(Arc::default(), None);
        let own = app.cluster.packages(Format::Npm, &everything)?;
        let mut faulty = Vec::new();
        for id in own.ok_or_else(not_prepared)? {
            let position = app.cluster.position(&id.stream())?;
            if self.unaffected.get(&id) != Some(&position) {
                faulty.extend(self.examine(app, mirror, id, position)?);
            }
        }
        Ok(faulty)
    }

    fn examine(
        &mut self,
        app: &App,
        mirror: &PublicMirror,
        id: PackageId,
        position: u64,
    ) -> Result<Option<FaultyPackage>, ApiError> {
        let Some(newest) = app.cluster.newest_version(&id)? else {
            return Ok(None);
        };
        let mut reported = needs_of_newest(&app.cluster, &id, &newest.version)?.packages;
        reported.retain(|needed| !self.about(app, &needed.name).is_empty());
        if reported.is_empty() {
            self.unaffected.insert(id, position);
            return Ok(None);
        }
        let (mut malware, mut problems) = (Vec::new(), Vec::new());
        for needed in reported {
            // Strangers publish malware under the private names of others.
            let public = match mirror.id(&needed.name) {
                Some(public) if is_public(&app.cluster, public.package())? => public,
                _ => continue,
            };
            let advisories = self.about(app, &needed.name);
            let versions = self.versions(mirror, &public);
            let malicious: Vec<_> = advisories.iter().filter(|it| is_malware(it)).collect();
            match problem(&public, &needed, &versions, &malicious) {
                Some(problem) => malware.push(problem),
                None => {
                    let all = Vec::from_iter(&*advisories);
                    problems.extend(problem(&public, &needed, &versions, &all));
                }
            }
        }
        let is_faulty = !malware.is_empty() || !problems.is_empty();
        Ok(is_faulty.then_some(FaultyPackage {
            id,
            version: newest.version,
            malware,
            problems,
        }))
    }

    /// Returns the versions in the recorded document. There is none until a build has requested the package.
    fn versions(&mut self, mirror: &PublicMirror, id: &PublicId) -> Vec<String> {
        let read = self.wait_for(Box::pin(mirror.documents.recorded(id)));
        self.has_failed |= matches!(read, Some(Err(_)));
        let recorded = read.and_then(Result::ok).flatten();
        let versions = recorded.iter().flat_map(|it| &it.versions);
        versions.map(|it| it.version.clone()).collect()
    }

    fn about(&mut self, app: &App, name: &str) -> Arc<[PublicAdvisory]> {
        let known = self.advisories.entry(name.to_owned());
        Arc::clone(known.or_insert_with(|| app.mirrors.osv.about_name(name).into()))
    }

    fn wait_for<T>(&mut self, reading: impl Future<Output = T>) -> Option<T> {
        if self.has_failed {
            return None;
        }
        let read = Handle::current().block_on(timeout(STORE_TIMEOUT, reading));
        self.has_failed = read.is_err();
        read.ok()
    }
}

/// Returns the mirror of public npm packages, if this node has advisories about them.
pub(super) fn checked_mirror(app: &App) -> Option<&Arc<PublicMirror>> {
    let mirror = app.mirrors.public(Format::Npm);
    mirror.filter(|_| app.mirrors.osv.revision() > 0)
}

fn is_malware(advisory: &PublicAdvisory) -> bool {
    advisory.kind == AdvisoryKind::Malicious
}

fn in_use(app: &App, id: &PublicId) -> Result<Option<Found>, ApiError> {
    let verdicts = PublicVerdicts::read(&app.cluster, &app.mirrors.osv, id)?;
    let mut found = Found::new(Carrier::Package(id.clone()));
    for version in verdicts.recorded.used_versions() {
        let judged = verdicts.judge(None, version, app.cluster.time_ms());
        if judged.malicious {
            found.is_blocked &= matches!(judged.verdict, Verdict::Denied { .. });
            found.versions.push(version.to_owned());
        }
    }
    Ok((!found.versions.is_empty()).then_some(found))
}

/// Returns a problem if builds cannot avoid these advisories. `recorded` may lack versions, so fixes and an exact requirement count, too.
fn problem(
    id: &PublicId,
    needed: &NeededPackage,
    recorded: &[String],
    advisories: &[&PublicAdvisory],
) -> Option<Problem> {
    let ranges = advisories.iter().flat_map(|advisory| &advisory.ranges);
    let fixes = ranges.filter_map(|range| Version::parse(&range.fix()?.to_string()).ok());
    let fixes: Vec<Version> = fixes.collect();
    let exact = Version::parse(&needed.versions).ok();
    let named = fixes.iter().chain(&exact).map(Version::to_string);
    let versions: Vec<String> = named.chain(recorded.iter().cloned()).collect();
    let fit = |is_meant: &dyn Fn(&str) -> bool| {
        let meant = versions.iter().filter(|version| is_meant(version));
        Choices::new(Format::Npm, meant).fit(&needed.versions)
    };
    let is_safe = |version: &str| !advisories.iter().any(|it| it.affects(version));
    if fit(&is_safe) != Fit::Nothing {
        return None;
    }
    // A text that is not a version is affected only if all versions are.
    let applies = |it: &PublicAdvisory| it.affects("") || fit(&|v| it.affects(v)) != Fit::Nothing;
    let applying: Vec<_> = advisories.iter().filter(|it| applies(it)).collect();
    let ids: Vec<String> = applying.iter().map(|it| it.id.clone()).collect();
    let fixes_it = |fix: &&Version| {
        let fix = fix.to_string();
        is_safe(&fix) && applying.iter().any(|it| it.is_fixed_by(&fix))
    };
    (!ids.is_empty()).then(|| Problem {
        dependency: Some(FaultyDependency {
            name: needed.name.clone(),
            requirement: needed.versions.clone(),
            registry: Some(id.upstream().to_string()),
        }),
        fault: Fault::Vulnerable(ids),
        fixed_in: fixes.iter().filter(fixes_it).max().cloned(),
    })
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::AffectedRange;

    use super::*;

    /// `range` is written as [`AffectedRange::parse_stored`] expects it.
    fn has_problem(requirement: &str, recorded: &[&str], range: &str) -> bool {
        let advisory = PublicAdvisory {
            id: "MAL-2026-1".to_owned(),
            aliases: Vec::new(),
            kind: AdvisoryKind::Malicious,
            severity: None,
            summary: String::new(),
            weaknesses: Vec::new(),
            ranges: vec![AffectedRange::parse_stored(range).unwrap()],
        };
        let needed = NeededPackage {
            name: "ms".to_owned(),
            versions: requirement.to_owned(),
            condition: String::new(),
        };
        let recorded: Vec<String> = recorded.iter().map(ToString::to_string).collect();
        let id = PublicId::parse_stored("npm/npm:ms").unwrap();
        problem(&id, &needed, &recorded, &[&advisory]).is_some()
    }

    #[test]
    fn a_need_is_a_problem_only_if_builds_cannot_avoid_it() {
        let recorded = ["1.0.0", "1.0.1"];
        assert!(!has_problem("^1.0.0", &recorded, "1.0.1"));
        assert!(has_problem("^1.0.1", &recorded, "1.0.1"));
        assert!(!has_problem("^1.0.0", &recorded, "!1.0.2"));
        assert!(has_problem("~1.0.0", &recorded, "!1.1.0"));
        assert!(!has_problem("file:../ms", &recorded, "*"));
    }

    #[test]
    fn without_a_document_only_certain_problems_count() {
        assert!(!has_problem("^1.0.1", &[], "1.0.1"));
        assert!(has_problem("1.0.1", &[], "1.0.1"));
        assert!(has_problem("^1.0.1", &[], "*"));
    }
}
