//! Finds the versions in use that a change of the policy refuses.

use std::collections::{BTreeMap, BTreeSet};

use cratekeeper_api::{NewlyRefused, ReplayReport};
use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::{
    CrateVerdicts, PRIVATE_NAMES, Policy, PublicAdvisories, UpstreamCrate, UpstreamCrateId,
    Verdict, Version,
};

/// Returns the versions of these crates that are in use, and that only the second policy refuses. Lists up to `listed_max` of them. Reads the
/// events of each crate that the change concerns, so it blocks for a while if there are thousands.
pub fn newly_refused(
    cluster: &Cluster,
    crates: &[UpstreamCrateId],
    [current, new]: [&Policy; 2],
    now_ms: u64,
    listed_max: usize,
) -> Result<ReplayReport, ReadError> {
    let mut replayed = ReplayReport { refused: Vec::new(), total: 0, past: None };
    for krate in crates.iter().filter(|it| current.differs_about(new, it)) {
        let Some(recorded) = cluster.upstream_crate(krate)? else {
            continue;
        };
        let before = denied(krate, &recorded, current, now_ms);
        let mut after = denied(krate, &recorded, new, now_ms);
        after.retain(|version, _| !before.contains_key(version));
        if after.is_empty() {
            continue;
        }
        let uses = cluster.uses(krate)?;
        for (version, rule) in after {
            let users = uses.iter().filter(|first| first.version == *version);
            let users: BTreeSet<_> = users.map(|first| first.login.as_ref()).collect();
            if users.is_empty() {
                continue;
            }
            replayed.total += 1;
            if replayed.refused.len() < listed_max {
                replayed.refused.push(NewlyRefused {
                    upstream: krate.upstream().to_string(),
                    name: recorded.name().unwrap_or_default().to_owned(),
                    version: version.to_string(),
                    rule,
                    logins: users.into_iter().flatten().map(ToString::to_string).collect(),
                });
            }
        }
    }
    Ok(replayed)
}

/// Returns the versions in use that only the advisories of OSV deny, so that no event of the policy reports them. The keys, such as
/// `crates-io/evil@1.0.0 (malware)`, stand for them and their rules among the reported findings.
pub fn refused_by_osv(
    cluster: &Cluster,
    crates: &[UpstreamCrateId],
) -> Result<BTreeMap<String, NewlyRefused>, ReadError> {
    let policy = cluster.policy()?;
    let mut without = Policy::clone(&policy);
    without.advisories.set_osv(PublicAdvisories::default());

    let found = newly_refused(cluster, crates, [&without, &policy], cluster.time_ms(), usize::MAX)?;
    let key =
        |it: &NewlyRefused| format!("{}/{}@{} ({})", it.upstream, it.name, it.version, it.rule);
    Ok(found.refused.into_iter().map(|it| (key(&it), it)).collect())
}

/// Returns the versions that cannot be downloaded, each with the reason.
fn denied<'a>(
    krate: &UpstreamCrateId,
    recorded: &'a UpstreamCrate,
    policy: &'a Policy,
    now_ms: u64,
) -> BTreeMap<&'a Version, String> {
    let verdicts = CrateVerdicts::new(krate, recorded, policy, now_ms);
    let is_private = verdicts.is_private;
    let denied = verdicts.versions.into_iter().filter_map(|version| {
        let rule = match version.verdict {
            _ if is_private => PRIVATE_NAMES.to_owned(),
            Verdict::Denied { rule, .. } => rule,
            Verdict::Free | Verdict::Hidden { .. } => return None,
        };
        Some((&version.recorded.line.version, rule))
    });
    denied.collect()
}
