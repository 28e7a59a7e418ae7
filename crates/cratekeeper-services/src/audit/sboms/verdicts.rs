//! The last survey as one reader sees it. If it is outdated, it calls nothing clean.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use cratekeeper_api::ReleaseVerdict;
use cratekeeper_base::patience;
use cratekeeper_cluster::ReadError;
use cratekeeper_domain::{CanonicalName, CrateName, PackageId, Problem, StreamId, Tag, Visibility};

use super::PAGE_WAIT_MAX;
use super::survey::{Survey, SurveyedPackage, SurveyedRelease};
use crate::app::App;
use crate::audit::dismissals::Dismissals;
use crate::audit::gaps::Gap;
use crate::audit::problems::PROBLEMS_MAX;
use crate::audit::verdict::{Concern, hash, verdict};

/// From this age on, the releases in use count as a gap.
const AGE_MAX_MS: u64 = 10 * 60 * 1000;
/// From this age on, a reader causes a pass in the background.
const RENEWAL_AGE_MS: u64 = 60 * 1000;

pub struct Verdicts {
    pub(super) app: Arc<App>,
    pub(super) visibility: Visibility,
    pub(super) survey: Arc<Survey>,
    /// The survey is old, or the advisories have changed since.
    is_outdated: bool,
    /// Revision of the lists when the request began.
    revision: u64,
    /// The same for the changes of packages, if the answer must include all new releases.
    writes: u64,
}

impl Verdicts {
    /// Waits only if something has changed and a round is quick.
    pub async fn recent(app: &Arc<App>, visibility: Visibility) -> Verdicts {
        let limit = (!app.audit.sboms.is_slow.load(Ordering::Relaxed)).then_some(PAGE_WAIT_MAX);
        let (verdicts, is_exact) = Verdicts::within(app, visibility, limit.map(patience)).await;
        app.audit.sboms.wants_pass.fetch_or(!is_exact, Ordering::Relaxed);
        app.audit.sboms.is_slow.fetch_or(!is_exact, Ordering::Relaxed);
        verdicts
    }

    /// Waits so long for a round if something has changed. Also returns whether the result includes all events.
    pub async fn within(
        app: &Arc<App>,
        visibility: Visibility,
        limit: Option<Duration>,
    ) -> (Verdicts, bool) {
        let sequence = *app.cluster.sequence().borrow();
        let has_events = || sequence <= app.audit.sboms.followed.load(Ordering::Acquire);
        let (had_events, last) = (has_events(), Verdicts::last(app, visibility));
        let is_exact = match limit {
            _ if had_events && last.is_current() => return (last, true),
            Some(limit) => app.audit.sboms.wait_for_round(limit).await && has_events(),
            None => false,
        };
        (Verdicts { revision: last.revision, ..Verdicts::last(app, last.visibility) }, is_exact)
    }

    /// Always waits a moment for a pass, because downloads are not events.
    pub async fn fresh(app: &Arc<App>, visibility: Visibility) -> Verdicts {
        let last = Verdicts::last(app, visibility);
        let (writes, sequence) = (app.cluster.package_writes(), *app.cluster.sequence().borrow());
        app.audit.sboms.wait_for_crates(&app.cluster).await;
        app.audit.sboms.wants_pass.store(true, Ordering::Relaxed);

        let usual = app.audit.sboms.wait_max();
        let limit = patience(usual);
        let is_cut_short = !app.audit.sboms.wait_for_round(limit).await && limit < usual;
        let lacks_events = app.audit.sboms.followed.load(Ordering::Acquire) < sequence;
        let newest = Verdicts::last(app, last.visibility);
        let is_outdated = newest.is_outdated || (is_cut_short && lacks_events);
        Verdicts { revision: last.revision, writes, is_outdated, ..newest }
    }

    /// Never waits, and reads no package.
    pub fn last(app: &Arc<App>, visibility: Visibility) -> Verdicts {
        let survey = Arc::clone(&app.audit.sboms.survey.read());
        let age_ms = app.cluster.time_ms().saturating_sub(survey.basis.as_of_ms);
        let is_outdated = age_ms > AGE_MAX_MS || !survey.has_current_advisories(app);
        app.audit
            .sboms
            .wants_pass
            .fetch_or(is_outdated || age_ms > RENEWAL_AGE_MS, Ordering::Relaxed);
        let revision = app.cluster.read().sboms_revision().unwrap_or(u64::MAX);
        Verdicts { app: Arc::clone(app), visibility, survey, is_outdated, revision, writes: 0 }
    }

    pub fn is_current(&self) -> bool {
        !self.is_outdated
            && self.revision <= self.survey.revision
            && self.writes <= self.survey.basis.writes
    }

    /// Returns a number that grows with each survey.
    pub fn changes(&self) -> u64 {
        self.survey.number
    }

    /// Fails until this node has its first survey.
    pub fn require_survey(&self) -> Result<(), ReadError> {
        if self.survey.number == 0 { Err(ReadError::NotReady) } else { Ok(()) }
    }

    /// Returns the verdict on a version, a tag or a digest of a package that the reader can see. The flag is false if an audit may know more.
    pub fn of(&self, id: &PackageId, name: &str) -> Result<(ReleaseVerdict, bool), ReadError> {
        let cluster = &self.app.cluster;
        // A tag can have moved since the survey.
        let version = match (id.image(), Tag::parse(name)) {
            (Some(image), Ok(tag)) => {
                cluster.read().image_tag(&image, &tag)?.map(|it| it.digest.to_string())
            }
            _ => Some(name.to_owned()),
        };
        let is_meant = |it: &&SurveyedRelease| Some(&it.version) == version.as_ref();
        let found = self.package(id).and_then(|it| Some((it, it.releases.iter().find(is_meant)?)));
        let Some((package, release)) = found else { return Ok((ReleaseVerdict::Unchecked, false)) };

        let is_current =
            !self.is_outdated && !release.is_unread_crate() && package.is_unchanged(&self.app)?;
        let has_gaps = release.gap.is_some() || release.is_partial || !is_current;
        let listed =
            release.affected.numbers().flat_map(|place| &*self.survey.affected[place].findings);
        let direct = self.concerns(release)?.into_iter().flat_map(|it| &it.findings);
        let findings = listed.chain(direct).map(Arc::as_ref);
        Ok((verdict(findings, has_gaps, &Dismissals::of(cluster, id)?), is_current))
    }

    /// Returns the problems of the newest release that do not change its verdict: yanks, licenses and refusals.
    pub fn problems(&self, id: &PackageId) -> Result<Vec<Problem>, ReadError> {
        let newest = self.package(id).and_then(SurveyedPackage::default_release);
        let concerns = newest.map(|it| self.concerns(it)).transpose()?;
        let others = concerns.into_iter().flatten().filter(|it| it.findings.is_empty());
        Ok(others.map(|it| it.problem.clone()).collect())
    }

    /// Returns the crates whose newest version needs a mirrored crate for more than development, including hidden ones.
    pub fn users_of(&self, krate: &StreamId) -> Result<Vec<(CanonicalName, String)>, ReadError> {
        self.require_survey()?;
        let wanted = hash(krate);
        let users = self.crates().filter(|(_, it)| it.dependencies.streams.contains(&wanted));
        Ok(users.map(|(name, release)| (name.canonical(), release.version.clone())).collect())
    }

    /// Returns the problems of the newest version of all crates, including hidden ones.
    pub fn crate_problems(&self) -> impl Iterator<Item = (CrateName, &str, Vec<&Problem>)> {
        self.crates().map(|(name, release)| {
            let concerns = release.dependencies.concerns.iter().take(PROBLEMS_MAX);
            (name, release.version.as_str(), concerns.map(|it| &it.problem).collect())
        })
    }

    /// Returns the newest versions, in the order of canonical names. The IDs of other formats are not names of crates.
    fn crates(&self) -> impl Iterator<Item = (CrateName, &SurveyedRelease)> {
        let packages = self.survey.packages.iter();
        packages.filter_map(|it| CrateName::parse(it.id.as_str()).ok().zip(it.default_release()))
    }

    /// Returns whether the survey lacks the dependencies of versions that the reader can see.
    pub(crate) fn lacks_versions(&self) -> bool {
        let is_unread = |it: &SurveyedRelease| it.dependencies.gap == Some(Gap::Dependencies);
        let packages = self.survey.packages.iter().filter(|it| it.id.image().is_none());
        let mut partial =
            packages.filter(|it| it.not_in_use > 0 || it.releases.iter().any(is_unread));
        let is_visible =
            |id| self.app.cluster.can_see_package(&self.visibility, id).unwrap_or(true);
        !self.is_current() || partial.any(|it| is_visible(&it.id))
    }

    /// Returns the versions in use that depend on malware, including those of hidden packages.
    pub(crate) fn needing_malware(&self) -> Result<Vec<(&PackageId, &str, &Concern)>, ReadError> {
        let mut found = Vec::new();
        for package in &self.survey.packages {
            for release in &package.releases {
                let malware =
                    self.concerns(release)?.into_iter().filter(|it| it.problem.is_malware());
                found.extend(malware.map(|it| (&package.id, release.version.as_str(), it)));
            }
        }
        Ok(found)
    }

    pub(super) fn concerns<'a>(
        &self,
        release: &'a SurveyedRelease,
    ) -> Result<Vec<&'a Concern>, ReadError> {
        release.dependencies.seen_by(&self.app.cluster, &self.visibility)
    }

    fn package(&self, id: &PackageId) -> Option<&SurveyedPackage> {
        let packages = &self.survey.packages;
        packages.get(packages.binary_search_by(|package| package.id.cmp(id)).ok()?)
    }
}
