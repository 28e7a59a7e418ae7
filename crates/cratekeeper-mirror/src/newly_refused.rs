//! Finds the versions in use that a change of the policy refuses.

use std::collections::{BTreeMap, BTreeSet};

use cratekeeper_api::{NewlyRefused, ReplayReport};
use cratekeeper_cluster::{Cluster, FirstUse, ReadError};
use cratekeeper_domain::{
    CrateVerdicts, PRIVATE_NAMES, PackageId, Pattern, Policy, PolicyVerdict, PublicAdvisories,
    UpstreamCrate, UpstreamCrateId, Version,
};

/// Returns the versions of the crates in `patterns` that are in use, and that only the second policy refuses. Lists up to `listed_max` of them. Reads the
/// events of each crate that the change concerns, so it blocks for a while if there are thousands.
pub(crate) fn newly_refused(
    cluster: &Cluster,
    patterns: &[Pattern],
    [current, new]: [&Policy; 2],
    now_ms: u64,
    listed_max: usize,
) -> Result<ReplayReport, ReadError> {
    let mut replayed = ReplayReport { refused: Vec::new(), total: 0, past: None };
    let crates = cluster.read().used_crates()?;
    for krate in crates.iter().filter(|it| includes(patterns, it) && current.differs_about(new, it))
    {
        let Some(recorded) = cluster.read().upstream_crate(krate)? else {
            continue;
        };
        let before = denied(krate, &recorded, current, now_ms);
        let mut after = denied(krate, &recorded, new, now_ms);
        after.retain(|version, _| !before.contains_key(version));
        if after.is_empty() {
            continue;
        }
        let (uses, name) = (cluster.read().uses(krate)?, recorded.name().unwrap_or_default());
        after.retain(|version, _| uses.iter().any(|first| first.version == **version));
        replayed.total += after.len();
        for (version, rule) in after.iter().take(listed_max - replayed.refused.len()) {
            replayed.refused.push(with_users(krate, [name, &version.to_string(), rule], &uses));
        }
    }
    Ok(replayed)
}

/// Returns the versions in use that only the advisories of OSV deny, so that no event of the policy reports them. Keys such as
/// `crates-io/evil@1.0.0 (malware)` stand for them and their rules among the reported findings.
pub fn refused_by_osv(cluster: &Cluster) -> Result<Vec<String>, ReadError> {
    let policy = cluster.read().policy()?;
    let mut without = Policy::clone(&policy);
    without.advisories.set_osv(PublicAdvisories::default());

    let found = newly_refused(cluster, &[], [&without, &policy], cluster.time_ms(), usize::MAX)?;
    Ok(found.refused.iter().map(key).collect())
}

/// Leaves out the versions whose refusal was reported because of OSV, before RustSec had the advisory or its alias.
pub fn omit_reported_by_osv(cluster: &Cluster, report: &mut ReplayReport) -> Result<(), ReadError> {
    let known = cluster.read().reported_findings()?;
    report.total -= report.refused.extract_if(.., |it| known.advisories.contains(&key(it))).count();
    Ok(())
}

fn key(NewlyRefused { upstream, name, version, rule, .. }: &NewlyRefused) -> String {
    format!("{upstream}/{name}@{version} ({rule})")
}

/// Returns the versions that these keys stand for. It needs no advisories, because a new leader may not have them yet.
pub fn reported_by_osv(
    cluster: &Cluster,
    patterns: &[Pattern],
    keys: &[String],
) -> Result<ReplayReport, ReadError> {
    let mut refused = Vec::new();
    let reported = keys.iter().filter_map(|key| parse_key(key));
    for (krate, texts) in reported.filter(|(krate, _)| includes(patterns, krate)) {
        refused.push(with_users(&krate, texts, &cluster.read().uses(&krate)?));
    }
    Ok(ReplayReport { total: refused.len(), refused, past: None })
}

/// Returns the crate, and its name as written, the version and the rule.
fn parse_key(key: &str) -> Option<(UpstreamCrateId, [&str; 3])> {
    let (id, rest) = key.split_once('@')?;
    let (version, rule) = rest.strip_suffix(')')?.split_once(" (")?;
    let krate = UpstreamCrateId::parse(&id.to_ascii_lowercase()).ok()?;
    Some((krate, [id.split_once('/')?.1, version, rule]))
}

fn with_users(krate: &UpstreamCrateId, texts: [&str; 3], uses: &[FirstUse]) -> NewlyRefused {
    let [name, version, rule] = texts.map(str::to_owned);
    let of_version = uses.iter().filter(|first| first.version.to_string() == version);
    let users = BTreeSet::from_iter(of_version.filter_map(|first| first.login.as_ref()));
    let logins = users.iter().map(ToString::to_string).collect();
    NewlyRefused { upstream: krate.upstream().to_string(), name, version, rule, logins }
}

fn includes(patterns: &[Pattern], krate: &UpstreamCrateId) -> bool {
    let id = PackageId::parse(krate.lower_name());
    patterns.is_empty() || id.is_ok_and(|id| patterns.iter().any(|it| it.matches(&id)))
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
            PolicyVerdict::Denied { rule, .. } => rule,
            PolicyVerdict::Free | PolicyVerdict::Hidden { .. } => return None,
        };
        Some((&version.recorded.line.version, rule))
    });
    denied.collect()
}
