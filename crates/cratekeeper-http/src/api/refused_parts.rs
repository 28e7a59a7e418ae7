//! Builds cannot use a new version while rules refuse something that it needs. Large projects consist of several crates that need each other's
//! exact version, and a security fix can need a new version of another crate.

use std::collections::BTreeSet;

use cratekeeper_api::RefusedPart;
use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::{
    CratePolicy, Need, Policy, UpstreamCrate, UpstreamCrateId, UpstreamLine, UpstreamVersion,
};

/// Maximum number of dependencies that are examined. The events of each crate are read for this.
const NEEDS_MAX: usize = 200;

/// Returns the refused versions without which no build can use that of `line`. Leaves out crates that no build has requested.
pub(super) fn refused_parts(
    cluster: &Cluster,
    policy: &Policy,
    krate: &UpstreamCrateId,
    line: &UpstreamLine,
    now_ms: u64,
) -> Result<Vec<RefusedPart>, ReadError> {
    let mut refused = Vec::new();
    let mut seen = BTreeSet::from([(krate.clone(), line.version.clone())]);
    let mut open = needs(krate, line);
    for _ in 0..NEEDS_MAX {
        // Parts of the same project come first, because most of them are as young.
        open.sort_by_key(|(_, need)| need.is_exact());
        let Some(next) = open.pop() else {
            break;
        };
        open.retain(|other| *other != next);
        let (krate, need) = next;
        let recorded = cluster.read().upstream_crate(&krate)?.unwrap_or_default();
        let policy = policy.about(&krate);
        let Some(part) = only_choice(&recorded, &need, &policy, now_ms) else {
            continue;
        };
        let version = &part.line.version;
        if !seen.insert((krate.clone(), version.clone())) {
            continue;
        }
        let refused_by = policy.refused_by(&part.facts(), now_ms);
        if !refused_by.is_empty() {
            refused.push(RefusedPart {
                name: part.line.name.clone(),
                version: version.to_string(),
                refused_by,
                malicious: policy.is_malicious(version),
            });
        }
        open.extend(needs(&krate, &part.line));
    }
    refused.sort_by(|one, other| one.name.cmp(&other.name));
    Ok(refused)
}

/// Returns the version that builds must use. That is the newest one if rules refuse all, and `None` if builds can choose one that they can use.
fn only_choice<'a>(
    recorded: &'a UpstreamCrate,
    need: &Need,
    policy: &CratePolicy<'_>,
    now_ms: u64,
) -> Option<&'a UpstreamVersion> {
    let versions = recorded.versions.values().rev();
    let mut fitting = versions.filter(|it| need.accepts(&it.line.version) && !it.line.yanked);
    let newest = fitting.next()?;
    let is_free = |it: &UpstreamVersion| policy.refused_by(&it.facts(), now_ms).is_empty();
    let has_choice = !need.is_exact() && (is_free(newest) || fitting.any(is_free));
    (!has_choice).then_some(newest)
}

fn needs(krate: &UpstreamCrateId, line: &UpstreamLine) -> Vec<(UpstreamCrateId, Need)> {
    let needs = line.needs().into_iter().filter_map(|need| Some((krate.other(&need.name)?, need)));
    needs.collect()
}
