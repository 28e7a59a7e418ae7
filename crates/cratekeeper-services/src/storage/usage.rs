//! Who uses the space in the store. The cluster knows the bytes of each package; teams are assigned when they are read, so a new namespace
//! takes the past of its packages along.

mod mirrored_crates;
mod report;

use std::collections::HashMap;
use std::sync::Arc;

use cratekeeper_cluster::{Cluster, PackageUsage, ReadError};
use cratekeeper_domain::{Access, NameOwner, PackageId, Policy, StreamId, TeamName};
use parking_lot::Mutex;
pub use report::{UsageQuestion, report};

/// With more new events than this, reading the row of every package is cheaper than finding those that have changed.
const NEW_EVENTS_MAX: usize = 256;

/// What a node keeps in memory to answer questions about usage.
#[derive(Default)]
pub struct Usage {
    shares: Mutex<Option<TeamShares>>,
    /// Held while mirrored crates are measured.
    measurement: Arc<tokio::sync::Mutex<()>>,
}

/// The packages that count for a team, with their bytes.
struct TeamShares {
    /// They include at least the events up to this one.
    sequence: u64,
    access: Arc<Access>,
    policy: Arc<Policy>,
    packages: HashMap<PackageId, (TeamName, u64)>,
}

impl Usage {
    /// Returns the bytes of a team, including hidden packages. `None` while rows catch up. Usually reads only the packages that have changed since
    /// the last call, but can block for a moment.
    pub fn team_bytes(&self, cluster: &Cluster, team: &TeamName) -> Result<Option<u64>, ReadError> {
        self.with_shares(cluster, |shares| {
            let own = shares.packages.values().filter(|(it, _)| it == team);
            own.map(|(_, bytes)| bytes).sum()
        })
    }

    /// Like [`Usage::team_bytes`], but returns the packages, in no order. There are none while rows catch up.
    pub fn team_packages(
        &self,
        cluster: &Cluster,
        team: &TeamName,
    ) -> Result<Vec<PackageId>, ReadError> {
        let packages = self.with_shares(cluster, |shares| {
            let own = shares.packages.iter().filter(|(_, (it, _))| it == team);
            own.map(|(id, _)| id.clone()).collect()
        })?;
        Ok(packages.unwrap_or_default())
    }

    fn with_shares<T>(
        &self,
        cluster: &Cluster,
        read: impl FnOnce(&TeamShares) -> T,
    ) -> Result<Option<T>, ReadError> {
        let mut kept = self.shares.lock();
        let sequence = cluster.history()?.sequence;
        if !cluster.read().knows_usage()? {
            return Ok(None);
        }

        let (access, policy) = (cluster.access(), cluster.read().policy()?);
        let usable = kept.take().filter(|it| {
            Arc::ptr_eq(&it.access, &access)
                && it.policy.private_names == policy.private_names
                && sequence.saturating_sub(it.sequence) <= NEW_EVENTS_MAX as u64
        });
        let (mut packages, changed) = match usable {
            Some(known) => (known.packages, changed_between(cluster, known.sequence, sequence)?),
            None => (HashMap::new(), cluster.read().usage_of_packages()?),
        };
        for package in changed {
            match counting_team(&package, &access, &policy).cloned() {
                Some(team) => packages.insert(package.id, (team, package.history.now())),
                None => packages.remove(&package.id),
            };
        }

        let shares = kept.insert(TeamShares { sequence, access, policy, packages });
        Ok(Some(read(shares)))
    }
}

fn changed_between(
    cluster: &Cluster,
    after: u64,
    until: u64,
) -> Result<Vec<PackageUsage>, ReadError> {
    let mut changed = Vec::new();
    for recorded in cluster.events_in(after, until) {
        let id = match recorded?.stream {
            StreamId::Crate(name) => name.id(),
            StreamId::Image(name) => name.id(),
            StreamId::Package(id) => id,
            _ => continue,
        };
        changed.extend(cluster.read().package_usage(&id)?);
    }
    Ok(changed)
}

/// Returns the team for which a package counts, or will count once it is created. `None` also while rows catch up.
pub fn team_of(cluster: &Cluster, id: &PackageId) -> Result<Option<TeamName>, ReadError> {
    if !cluster.read().knows_usage()? {
        return Ok(None);
    }

    let (access, policy) = (cluster.access(), cluster.read().policy()?);
    let team = match (cluster.read().package_usage(id)?, access.namespace_of(id, &policy)) {
        (Some(package), _) => counting_team(&package, &access, &policy).cloned(),
        (None, Some((_, NameOwner::Team(team)))) => Some(team.clone()),
        (None, Some(_)) => None,
        // Only members and administrators can create a package whose name begins with a team, and the team then owns it.
        (None, None) => access.team_in_name(id).map(|(team, _)| team.clone()),
    };
    Ok(team.filter(|team| access.teams.contains_key(team)))
}

/// Returns the team of the package's namespace, or else its first owning team that a member or an administrator has added.
fn counting_team<'a>(
    package: &'a PackageUsage,
    access: &'a Access,
    policy: &'a Policy,
) -> Option<&'a TeamName> {
    let by_namespace = match access.namespace_of(&package.id, policy) {
        Some((_, NameOwner::Team(team))) => Some(team),
        _ => None,
    };
    let mut candidates = by_namespace.into_iter().chain(&package.teams);
    candidates.find(|team| access.teams.contains_key(*team))
}
