//! Which dismissals count for a package. The rights of their authors are checked now, because owners and roles change.

use cratekeeper_api as api;
use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::{Dismissal, Login, PackageId, RecordedDismissal, Role, Timestamp};

use super::findings::Finding;

/// The dismissals that count for one package. The default has none.
#[derive(Debug, Clone, Default)]
pub struct Dismissals(Vec<RecordedDismissal>);

impl Dismissals {
    /// Reads nothing from the disk unless a pattern matches.
    pub fn of(cluster: &Cluster, id: &PackageId) -> Result<Dismissals, ReadError> {
        let (audit, access, mut counting) = (cluster.audit(), cluster.access(), Vec::new());
        let in_force = audit.in_force(cluster.time_ms());
        for recorded in in_force.filter(|it| it.dismissal.packages.matches(id)) {
            let Some(author) = cluster.read().account(&recorded.author)?.filter(|it| !it.disabled)
            else {
                continue;
            };
            let as_administrator = recorded.as_administrator && author.role == Role::Admin;
            if as_administrator || access.includes(&cluster.read().owners(id)?, &author) {
                counting.push(RecordedDismissal { as_administrator, ..recorded.clone() });
            }
        }
        Ok(Dismissals(counting))
    }

    /// Adds the caller's own dismissals, but not for malware. They stand in for those of the owners while a package is not published.
    pub fn add_own(&mut self, cluster: &Cluster, id: &PackageId, caller: &Login) {
        let audit = cluster.audit();
        let own = audit.in_force(cluster.time_ms()).filter(|it| it.author == *caller);
        let matching = own.filter(|it| it.dismissal.packages.matches(id)).cloned();
        self.0.extend(matching.map(|it| RecordedDismissal { as_administrator: false, ..it }));
    }

    /// Returns a dismissal that names one of the IDs of a finding.
    #[inline]
    pub fn covering(&self, finding: &Finding) -> Option<&RecordedDismissal> {
        self.0.iter().find(|it| {
            (it.as_administrator || !finding.is_attack())
                && finding.advisory.ids().any(|id| id.eq_ignore_ascii_case(&it.dismissal.advisory))
        })
    }

    /// Returns a dismissal of what was not checked.
    pub fn covering_gaps(&self) -> Option<&RecordedDismissal> {
        let mut all = self.0.iter();
        all.find(|it| Dismissal::UNCHECKED.eq_ignore_ascii_case(&it.dismissal.advisory))
    }
}

pub fn dismissal_to_api(recorded: &RecordedDismissal) -> api::Dismissal {
    let dismissal = &recorded.dismissal;
    api::Dismissal {
        advisory: dismissal.advisory.clone(),
        packages: dismissal.packages.to_string(),
        reason: dismissal.reason.clone(),
        author: recorded.author.to_string(),
        created_at: Timestamp(recorded.dismissed_at_ms),
        until: Timestamp(dismissal.until_ms),
    }
}
