//! Finds the versions of public packages that are in use, and that a change of the policy or a removal refuses. These functions read the store,
//! so they must run on a thread that may block.

use std::sync::Arc;

use cratekeeper_api::{NewlyRefused, Replayed};
use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::{Policy, PublicId, Verdict};
use tokio::runtime::Handle;

use super::owner::is_public;
use super::verdicts::PublicVerdicts;
use crate::downloads::{DownloadedBy, Users};
use crate::mirror::Mirrors;

/// Where the facts about public packages and their users are.
pub(crate) struct PublicUses<'a> {
    pub(crate) cluster: &'a Cluster,
    pub(crate) mirrors: &'a Mirrors,
    pub(crate) downloaded_by: &'a DownloadedBy,
}

/// A version in use that no one can download.
struct Denied {
    id: PublicId,
    version: String,
    rule: String,
}

impl PublicUses<'_> {
    /// Adds the versions of these packages that only the second policy refuses, until `replayed` lists `listed_max`.
    pub(crate) fn add_newly_refused(
        &self,
        replayed: &mut Replayed,
        packages: &[PublicId],
        [current, new]: [&Arc<Policy>; 2],
        now_ms: u64,
        listed_max: usize,
    ) -> Result<(), ReadError> {
        let mut refused = Vec::new();
        // Most changes concern few packages, and reading a document takes long.
        let is_concerned = |id: &&PublicId| {
            !current
                .about_public(id, [])
                .has_rules_of(&new.about_public(id, []))
        };
        for id in packages.iter().filter(is_concerned) {
            let after = self.denied(id, new, now_ms)?;
            if !after.is_empty() {
                let before = self.denied(id, current, now_ms)?;
                let is_new = |it: &Denied| before.iter().all(|old| old.version != it.version);
                refused.extend(after.into_iter().filter(is_new));
            }
        }
        replayed.total += refused.len();
        refused.truncate(listed_max.saturating_sub(replayed.refused.len()));
        replayed.refused.extend(self.with_users(refused));
        Ok(())
    }

    /// Returns a version that the upstream has removed, if it is in use and refused now.
    pub(crate) fn removed(
        &self,
        id: &PublicId,
        version: &str,
        now_ms: u64,
    ) -> Result<Replayed, ReadError> {
        let mut denied = self.denied(id, &self.cluster.policy()?, now_ms)?;
        denied.retain(|it| it.version == version);
        Ok(Replayed {
            total: denied.len(),
            refused: self.with_users(denied),
        })
    }

    fn denied(
        &self,
        id: &PublicId,
        policy: &Arc<Policy>,
        now_ms: u64,
    ) -> Result<Vec<Denied>, ReadError> {
        let mirror = self.mirrors.public_named(id.upstream().as_str());
        let is_served = is_public(self.cluster, id.package())?;
        let Some(mirror) = mirror.filter(|_| is_served) else {
            return Ok(Vec::new());
        };
        let verdicts =
            PublicVerdicts::under(Arc::clone(policy), self.cluster, &self.mirrors.osv, id)?;
        let used = verdicts.recorded.used_versions();
        let mut versions = None;
        if used.iter().any(|version| verdicts.needs_versions(version)) {
            match Handle::current().block_on(mirror.documents.recorded(id)) {
                Ok(recorded) => versions = recorded,
                Err(error) => {
                    tracing::warn!(package = %id, %error, "cannot read the document, so the list of refused versions may be incomplete")
                }
            }
        }
        let denied =
            |version: &str| match verdicts.judge(versions.as_deref(), version, now_ms).verdict {
                Verdict::Denied { rule, .. } => Some(Denied {
                    id: id.clone(),
                    version: version.to_owned(),
                    rule,
                }),
                Verdict::Free | Verdict::Hidden { .. } => None,
            };
        Ok(used.into_iter().filter_map(denied).collect())
    }

    fn with_users(&self, denied: Vec<Denied>) -> Vec<NewlyRefused> {
        if denied.is_empty() {
            return Vec::new();
        }
        let versions: Vec<(&PublicId, &str)> =
            denied.iter().map(|it| (&it.id, &*it.version)).collect();
        let users = Handle::current().block_on(self.downloaded_by.downloaders_of(&versions));
        let to_api = |(Denied { id, version, rule }, users): (Denied, Users)| {
            let named = users.keys().filter(|user| user.has_name());
            NewlyRefused {
                upstream: id.upstream().to_string(),
                name: id.name().to_owned(),
                version,
                rule,
                logins: named.map(|user| user.as_str().to_owned()).collect(),
            }
        };
        denied.into_iter().zip(users).map(to_api).collect()
    }
}
