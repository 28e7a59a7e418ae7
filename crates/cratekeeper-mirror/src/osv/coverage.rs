//! The advisories for lists of contents, and whether finding none of them means anything.

use std::sync::Arc;

use cratekeeper_domain::limits::{ADVISORIES_PER_EVENT_MAX, DAY_MS};
use cratekeeper_domain::{Distribution, Ecosystem, Format, Policy, PublicAdvisory};

use super::Osv;
use super::ecosystem_list::EcosystemList;

const AGE_MS_MAX: u64 = 7 * DAY_MS;
/// Time for which a small ecosystem can be without any new or changed report.
const QUIET_MS_MAX: u64 = 30 * DAY_MS;

/// The state of the advisories of an ecosystem. Unless it is `Current`, a package without findings was not checked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Coverage {
    Current,
    /// This ends soon, so clients can wait.
    FirstReading,
    /// No source is set, and no bundle has brought them.
    NoSource,
    /// No attempt to read them has succeeded.
    Failed,
    /// They were last read over 7 days ago, or their copy is that old.
    Outdated,
    /// The release of the distribution is unknown, or no advisory is about it.
    UnknownRelease,
    EndOfLife,
}

impl Osv {
    /// Returns one advisory for each flaw of a package, in any version. For a distribution, `name` is that of the source package.
    pub fn about_component(
        &self,
        ecosystem: Ecosystem,
        distribution: Option<Distribution>,
        name: &str,
    ) -> Vec<PublicAdvisory> {
        if let Some(policy) = self.policy_for(ecosystem) {
            return policy.advisories.about_component(name);
        }
        let list = self.find(ecosystem).and_then(EcosystemList::list);
        list.map_or_else(Vec::new, |it| it.about_component(ecosystem, distribution, name))
    }

    /// Returns a number that grows with each change of these advisories. It is 0 without any.
    pub fn revision_of(&self, ecosystem: Ecosystem) -> u64 {
        match self.policy_for(ecosystem) {
            Some(policy) => policy.advisories.revision(),
            None => self.find(ecosystem).map_or(0, EcosystemList::revision),
        }
    }

    /// Returns the policy if it has the advisories of this ecosystem, and the node has caught up.
    fn policy_for(&self, ecosystem: Ecosystem) -> Option<Arc<Policy>> {
        (ecosystem == Format::Crate.into()).then(|| self.cluster.read().policy().ok())?
    }

    /// Call this before [`Osv::about_component`]. Otherwise, the first advisories can arrive between both calls.
    pub fn coverage(
        &self,
        ecosystem: Ecosystem,
        distribution: Option<Distribution>,
        now_ms: u64,
    ) -> Coverage {
        let of_osv = self.osv_coverage(ecosystem, distribution, now_ms);
        if ecosystem != Format::Crate.into() {
            return of_osv;
        }
        // Either source is enough, but none that is set may be missing. OSV also exports the news of RustSec.
        match (of_osv, self.rustsec_coverage(now_ms)) {
            (Coverage::NoSource, of_rustsec)
            | (Coverage::Current, of_rustsec @ (Coverage::FirstReading | Coverage::Failed)) => {
                of_rustsec
            }
            _ => of_osv,
        }
    }

    fn rustsec_coverage(&self, now_ms: u64) -> Coverage {
        let attempt = self.rustsec.reading.last();
        let Ok(policy) = self.cluster.read().policy() else {
            return Coverage::FirstReading;
        };
        // The first reading is recorded in parts, and more can follow a full one.
        let (recorded, has_source) = (policy.advisories.recorded(), self.rustsec.source.is_some());
        let is_first = has_source && attempt.read_ms.is_none();
        let is_partial = is_first && recorded.len().is_multiple_of(ADVISORIES_PER_EVENT_MAX);
        let changed_ms = match policy.advisories_changed_ms.filter(|_| !is_partial) {
            Some(changed_ms) => changed_ms,
            None if !has_source => return Coverage::NoSource,
            None if attempt.failure.is_some() => return Coverage::Failed,
            None => return Coverage::FirstReading,
        };

        // The dates of the reports reveal an old copy or bundle. Release 0.5.0 has recorded none.
        let dates = recorded.values().map(|it| it.reported_s);
        let newest_s = dates.filter(|date_s| (1..=now_ms / 1000).contains(date_s)).max();
        let copy_ms = renewed_ms(Format::Crate.into(), newest_s.unwrap_or(changed_ms / 1000));
        let read_ms = attempt.read_ms.map_or(copy_ms, |read_ms| read_ms.min(copy_ms));
        let is_outdated = now_ms.saturating_sub(read_ms) > AGE_MS_MAX;
        if is_outdated { Coverage::Outdated } else { Coverage::Current }
    }

    fn osv_coverage(
        &self,
        ecosystem: Ecosystem,
        distribution: Option<Distribution>,
        now_ms: u64,
    ) -> Coverage {
        let release = distribution.filter(|it| it.ecosystem() == ecosystem);
        if ecosystem.format().is_none() && release.is_none() {
            return Coverage::UnknownRelease;
        }
        let Some(kept) = self.find(ecosystem) else {
            return Coverage::NoSource;
        };
        // A quiet ecosystem can have a week without reports, but a busy one has none. So that reveals a server with an old copy.
        let newest_s = self.lists.iter().filter_map(|it| Some(it.list()?.newest_s())).max();
        let has_busy_list =
            self.lists.iter().any(|it| changes_daily(it.ecosystem) && it.revision() > 0);

        let known = kept.known.borrow();
        let is_unread = known.list.is_none() || known.status.current_ms() == 0;
        let list = match &known.list {
            _ if !known.has_looked => return Coverage::FirstReading,
            _ if is_unread && kept.has_source() => {
                let has_failed = known.status.has_failed || known.failure.is_some();
                return if has_failed { Coverage::Failed } else { Coverage::FirstReading };
            }
            None => return Coverage::NoSource,
            Some(list) => list,
        };

        let database_ms =
            newest_s.filter(|_| has_busy_list).unwrap_or(u64::MAX).saturating_mul(1000);
        let folder_ms = renewed_ms(ecosystem, list.newest_s());
        let read_ms = known.status.current_ms().min(database_ms).min(folder_ms);
        match release {
            Some(release) if !list.covers(release) => Coverage::UnknownRelease,
            Some(release) if release.has_ended(now_ms) => Coverage::EndOfLife,
            _ if now_ms.saturating_sub(read_ms) > AGE_MS_MAX => Coverage::Outdated,
            _ => Coverage::Current,
        }
    }
}

/// Returns the latest time at which the copy of one ecosystem can have been renewed, from its newest report.
pub(super) fn renewed_ms(ecosystem: Ecosystem, newest_s: u64) -> u64 {
    let quiet_ms = if changes_daily(ecosystem) { 0 } else { QUIET_MS_MAX - AGE_MS_MAX };
    newest_s.saturating_mul(1000).saturating_add(quiet_ms)
}

fn changes_daily(ecosystem: Ecosystem) -> bool {
    match ecosystem {
        Ecosystem::Debian
        | Ecosystem::Ubuntu
        | Ecosystem::Package(Format::Npm | Format::Pypi | Format::Maven | Format::Go) => true,
        Ecosystem::Alpine | Ecosystem::Package(_) => false,
    }
}
