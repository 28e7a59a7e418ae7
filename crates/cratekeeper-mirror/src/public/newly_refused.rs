//! Finds the versions of public packages that are in use, and that a change of the policy, a removal or an advisory refuses. These functions
//! read the store, so they must run on a thread that may block.

use std::sync::Arc;
use std::time::Duration;

use cratekeeper_api::{NewlyRefused, ReplayReport};
use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::{Pattern, Policy, PublicId, ReportedVersion, Rule};
use cratekeeper_downloads::{DownloadedBy, Users};
use cratekeeper_formats::public::PublicVersions;
use tokio::runtime::Handle;
use tokio::time::timeout;

use super::owner::is_public;
use super::verdicts::PublicVerdicts;
use crate::Mirrors;
use crate::newly_refused::newly_refused;

/// Where the facts about public packages and their users are.
pub struct PublicUses<'a> {
    pub cluster: &'a Cluster,
    pub mirrors: &'a Mirrors,
    pub downloaded_by: &'a DownloadedBy,
    /// After this wait for the records of downloads, versions are listed without their users.
    pub users_wait_max: Duration,
}

/// A version in use that no one can download.
pub struct DeniedVersion {
    pub id: PublicId,
    pub version: String,
    pub rule: String,
}

impl PublicUses<'_> {
    /// Returns the versions of crates and packages that only the second policy refuses, and lists up to `listed_max`. No patterns mean all names.
    pub fn newly_refused(
        &self,
        patterns: &[Pattern],
        [current, new]: [&Arc<Policy>; 2],
        now_ms: u64,
        listed_max: usize,
    ) -> Result<ReplayReport, ReadError> {
        let mut replayed =
            newly_refused(self.cluster, patterns, [current, new], now_ms, listed_max)?;

        let (mut packages, mut refused) = (self.cluster.read().public_packages()?, Vec::new());
        packages
            .retain(|id| patterns.is_empty() || patterns.iter().any(|it| it.matches(id.package())));
        // Most changes concern few packages, and reading a document takes long.
        let is_concerned =
            |id: &&PublicId| !current.about_public(id, []).has_rules_of(&new.about_public(id, []));
        for id in packages.iter().filter(is_concerned) {
            let after = self.denied(id, new, now_ms)?;
            if !after.is_empty() {
                let before = self.denied(id, current, now_ms)?;
                let is_new =
                    |it: &DeniedVersion| before.iter().all(|old| old.version != it.version);
                refused.extend(after.into_iter().filter(is_new));
            }
        }
        let space = listed_max.saturating_sub(replayed.refused.len());
        let added = self.listed(refused, space);
        replayed.total += added.total;
        replayed.refused.extend(added.refused);
        Ok(replayed)
    }

    /// Returns a version that the upstream has removed, if it is in use and refused for that reason. Malware has had its message before.
    pub fn removed(
        &self,
        id: &PublicId,
        version: &str,
        now_ms: u64,
    ) -> Result<ReplayReport, ReadError> {
        let policy = self.cluster.read().policy()?;
        let is_reason = |name: &str| policy.rules.get(name).is_some_and(Rule::is_about_removals);
        let mut denied = self.denied(id, &policy, now_ms)?;
        denied.retain(|it| it.version == version && is_reason(&it.rule));
        Ok(self.listed(denied, 1))
    }

    /// Returns the versions in use that have an advisory which the history lacks. Those that it newly refuses come first.
    pub fn unreported(&self, now_ms: u64) -> Result<Vec<ReportedVersion>, ReadError> {
        let (policy, mut reports) = (self.cluster.read().policy()?, Vec::new());
        for id in self.cluster.read().public_packages()? {
            if self.mirrors.osv.about(&id).is_empty() {
                continue;
            }
            let Some(verdicts) = self.verdicts(&id, &policy)? else {
                continue;
            };
            let affected = verdicts.unreported();
            let versions = self.versions(&id, &verdicts, &affected);
            let judge = verdicts.at(versions.as_deref(), now_ms);
            reports.extend(affected.into_iter().map(|version| judge.report(version)));
        }
        reports.sort_by_key(|it| it.rule.is_none());
        Ok(reports)
    }

    /// Returns `None` if the name is ours now, or if its upstream is gone.
    fn verdicts(
        &self,
        id: &PublicId,
        policy: &Arc<Policy>,
    ) -> Result<Option<PublicVerdicts>, ReadError> {
        let has_mirror = self.mirrors.public_named(id.upstream().as_str()).is_some();
        if !has_mirror || !is_public(self.cluster, id.package())? {
            return Ok(None);
        }
        PublicVerdicts::under(Arc::clone(policy), self.cluster, &self.mirrors.osv, id).map(Some)
    }

    /// Reads the document, if the verdict on one of these versions needs it.
    fn versions(
        &self,
        id: &PublicId,
        verdicts: &PublicVerdicts,
        judged: &[&str],
    ) -> Option<Arc<PublicVersions>> {
        let mirror = self.mirrors.public_named(id.upstream().as_str())?;
        if !judged.iter().any(|it| verdicts.needs_versions(it)) {
            return None;
        }
        let recorded = Handle::current().block_on(mirror.documents.stored_versions(id));
        recorded.unwrap_or_else(|error| {
            tracing::warn!(package = %id, %error, "cannot read the document, so the list of refused versions may be incomplete");
            None
        })
    }

    fn denied(
        &self,
        id: &PublicId,
        policy: &Arc<Policy>,
        now_ms: u64,
    ) -> Result<Vec<DeniedVersion>, ReadError> {
        let Some(verdicts) = self.verdicts(id, policy)? else {
            return Ok(Vec::new());
        };
        let used = Vec::from_iter(verdicts.recorded.used_versions());
        let versions = self.versions(id, &verdicts, &used);
        let rules = verdicts.denied(versions.as_deref(), now_ms);
        let denied = rules.into_iter().map(|(version, rule)| DeniedVersion {
            id: id.clone(),
            version: version.to_owned(),
            rule,
        });
        Ok(denied.collect())
    }

    /// Counts the versions, and finds the users of the first ones.
    pub fn listed(&self, mut denied: Vec<DeniedVersion>, listed_max: usize) -> ReplayReport {
        let total = denied.len();
        denied.truncate(listed_max);
        if denied.is_empty() {
            return ReplayReport { refused: Vec::new(), total, past: None };
        }

        let versions = Vec::from_iter(denied.iter().map(|it| (&it.id, &*it.version)));
        let searching = self.downloaded_by.downloaders_of(&versions);
        let found = Handle::current().block_on(timeout(self.users_wait_max, searching));
        let users = found.unwrap_or_else(|_| vec![Users::new(); denied.len()]);
        let to_api = |(DeniedVersion { id, version, rule }, users): (DeniedVersion, Users)| {
            let named = users.keys().filter(|user| user.has_name());
            NewlyRefused {
                upstream: id.upstream().to_string(),
                name: id.name().to_owned(),
                version,
                rule,
                logins: named.map(|user| user.as_str().to_owned()).collect(),
            }
        };
        let refused = denied.into_iter().zip(users).map(to_api).collect();
        ReplayReport { refused, total, past: None }
    }
}
