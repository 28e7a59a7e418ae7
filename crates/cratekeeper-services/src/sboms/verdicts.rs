//! The last survey as one reader sees it. If it is outdated, it calls nothing clean.

use std::sync::Arc;

use cratekeeper_api::ReleaseVerdict;
use cratekeeper_cluster::ReadError;
use cratekeeper_domain::{
    CanonicalName, CrateName, PackageId, Problem, Tag, UpstreamCrateId, Visibility,
};

use super::survey::{Survey, SurveyedPackage, SurveyedRelease};
use crate::app::App;
use crate::audit::dismissals::Dismissals;
use crate::audit::gaps::Gap;
use crate::audit::verdict::{Concern, hash, verdict};

/// From this age on, the releases in use count as a gap.
const AGE_MAX_MS: u64 = 10 * 60 * 1000;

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
        let last = Verdicts::last(app, visibility);
        if last.is_current() && last.survey.basis.sequence == *app.cluster.sequence().borrow() {
            return last;
        }
        app.sboms.wait_for_quick_round().await;
        Verdicts { revision: last.revision, ..Verdicts::last(app, last.visibility) }
    }

    /// Like [`Verdicts::recent`]. But without advisories and lists, nothing is checked, so a search starts no round.
    pub async fn for_search(app: &Arc<App>, visibility: Visibility) -> Verdicts {
        if app.mirrors.osv.revision() == 0 && matches!(app.cluster.sboms_revision(), Ok(0)) {
            return Verdicts::last(app, visibility);
        }
        Verdicts::recent(app, visibility).await
    }

    /// Always waits a moment for a round, because downloads are not events.
    pub async fn fresh(app: &Arc<App>, visibility: Visibility) -> Verdicts {
        let last = Verdicts::last(app, visibility);
        let writes = app.cluster.package_writes();
        app.sboms.wait_for_round().await;
        Verdicts { revision: last.revision, writes, ..Verdicts::last(app, last.visibility) }
    }

    fn last(app: &Arc<App>, visibility: Visibility) -> Verdicts {
        let survey = Arc::clone(&app.sboms.survey.read());
        let is_old = survey.basis.as_of_ms + AGE_MAX_MS < app.cluster.time_ms();
        let is_outdated = is_old || !survey.has_current_advisories(app);
        let revision = app.cluster.sboms_revision().unwrap_or(u64::MAX);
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

    /// Returns the verdict on a version, a tag or a digest of a package that the reader can see.
    pub fn of(&self, id: &PackageId, release: &str) -> Result<ReleaseVerdict, ReadError> {
        Ok(self.find(id, release)?.unwrap_or_default().0)
    }

    /// Like [`Verdicts::of`], but returns `None` if an audit of the release may know more.
    pub fn current(
        &self,
        id: &PackageId,
        release: &str,
    ) -> Result<Option<ReleaseVerdict>, ReadError> {
        Ok(self.find(id, release)?.and_then(|(verdict, is_current)| is_current.then_some(verdict)))
    }

    /// Also returns whether the verdict is current.
    fn find(
        &self,
        id: &PackageId,
        name: &str,
    ) -> Result<Option<(ReleaseVerdict, bool)>, ReadError> {
        let cluster = &self.app.cluster;
        // A tag can have moved since the survey.
        let version = match (id.image(), Tag::parse(name)) {
            (Some(image), Ok(tag)) => {
                cluster.image_tag(&image, &tag)?.map(|it| it.digest.to_string())
            }
            _ => Some(name.to_owned()),
        };
        let Some((package, version)) = self.package(id).zip(version) else { return Ok(None) };
        let Some(release) = package.releases.iter().find(|it| it.version == version) else {
            return Ok(None);
        };

        let is_current = !self.is_outdated && package.is_unchanged(&self.app)?;
        let has_gaps = release.gap.is_some() || !is_current;
        let listed =
            release.affected.iter().flat_map(|it| &*self.survey.affected[*it as usize].findings);
        let direct = self.concerns(release)?.into_iter().flat_map(|it| &it.findings);
        let findings = listed.chain(direct).map(Arc::as_ref);
        Ok(Some((verdict(findings, has_gaps, &Dismissals::of(cluster, id)?), is_current)))
    }

    /// Returns the problems of the newest release that do not change its verdict: yanks, licenses and refusals.
    pub fn problems(&self, id: &PackageId) -> Result<Vec<Problem>, ReadError> {
        let newest = self.package(id).and_then(SurveyedPackage::default_release);
        let concerns = newest.map(|it| self.concerns(it)).transpose()?;
        let others = concerns.into_iter().flatten().filter(|it| it.findings.is_empty());
        Ok(others.map(|it| it.problem.clone()).collect())
    }

    /// Returns the crates whose newest version needs a mirrored crate for more than development, including hidden ones.
    pub fn users_of(&self, krate: &UpstreamCrateId) -> Result<Vec<CanonicalName>, ReadError> {
        self.require_survey()?;
        let wanted = hash(krate);
        let is_user = |release: &SurveyedRelease| release.dependencies.mirrored.contains(&wanted);
        let users =
            self.survey.packages.iter().filter(|it| it.default_release().is_some_and(is_user));
        Ok(users.flat_map(|it| CrateName::parse(it.id.name())).map(|it| it.canonical()).collect())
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
