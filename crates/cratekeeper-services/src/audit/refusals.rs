//! What a mirror refuses as an attack is a finding. A build with a warm cache never asks the mirror, and an advisory can take hours.

use std::sync::Arc;

use cratekeeper_base::{SizedCache, memory};
use cratekeeper_cluster::ReadError;
use cratekeeper_domain::{
    AdvisoryKind, CRATES_IO, Checksum, Format, PublicAdvisory, Rule, Severity, StreamId,
    UpstreamCrateId, Version,
};
use cratekeeper_formats::sbom::Component;

use super::findings::Finding;
use crate::app::App;

/// Number of the digits in the ID of such a finding.
const ID_DIGITS: usize = 10;

/// What upstreams have removed of each crate, after the position of its stream. Only its events show that.
pub(super) struct RemovedVersions(SizedCache<UpstreamCrateId, (u64, Arc<[Version]>)>);

impl Default for RemovedVersions {
    fn default() -> RemovedVersions {
        RemovedVersions(SizedCache::new(memory::REMOVED_VERSIONS))
    }
}

/// Returns the finding if a mirror refuses a public component, because an administrator has denied it, or its upstream has removed it.
pub(super) fn refusal_of(app: &App, component: &Component) -> Result<Option<Finding>, ReadError> {
    let Some(format) = component.format().filter(|_| !component.version.is_empty()) else {
        return Ok(None);
    };
    let (cluster, name, text) = (&app.cluster, &component.name, component.version.as_str());
    let (policy, now_ms) = (cluster.policy()?, cluster.time_ms());

    let mut rule = None;
    if let (Format::Crate, Ok(version)) = (format, Version::parse(text)) {
        if let Some(krate) =
            app.mirrors.of(CRATES_IO).and_then(|it| it.krate(&name.to_ascii_lowercase()))
        {
            let is_removed = removed_versions(app, &krate)?.contains(&version);
            rule = policy.about(&krate).refusing_as_attack(&version, is_removed, now_ms);
        }
    } else if let Some((_, id)) = app.mirrors.public_id(format, name) {
        let is_removed = cluster.is_public_version_removed(&id, text)?;
        rule = policy.about_public(&id, []).refusing_as_attack(text, is_removed, now_ms);
    }
    Ok(rule.map(|it| finding(format, component, it)))
}

fn removed_versions(app: &App, krate: &UpstreamCrateId) -> Result<Arc<[Version]>, ReadError> {
    let (cache, position) =
        (&app.audit.removed_versions.0, app.cluster.position(&StreamId::Upstream(krate.clone()))?);
    if let Some((_, known)) = cache.get(krate).filter(|it| it.0 == position) {
        return Ok(known);
    }

    let recorded = app.cluster.upstream_crate(krate)?.unwrap_or_default().versions;
    let removed: Arc<[Version]> =
        recorded.into_iter().filter(|it| it.1.gone).map(|it| it.0).collect();
    cache.insert(krate.clone(), (position, Arc::clone(&removed)), size_of_val(&*removed));
    Ok(removed)
}

fn finding(format: Format, component: &Component, rule: &Rule) -> Finding {
    // Not every reader may see the reason of a denial.
    let (prefix, summary) = match rule.is_about_removals() {
        true => ("REMOVED", "its registry has removed it, which usually means malware"),
        false => ("DENIED", "an administrator has denied it"),
    };
    // Dismissals and reports store the ID, so it may never change.
    let hash =
        Checksum::of([&*component.kind, &component.name, &component.version].join(" ").as_bytes());
    let advisory = PublicAdvisory {
        ecosystem: format.into(),
        id: format!("{prefix}-{}", &hash.to_string()[..ID_DIGITS]),
        changed_s: 0,
        aliases: Vec::new(),
        kind: AdvisoryKind::Vulnerable,
        severity: Some(Severity::Critical),
        is_unimportant: false,
        summary: summary.to_owned(),
        weaknesses: Vec::new(),
        ranges: Vec::new(),
    };
    Finding { advisory, fix: None, fold: None, is_refusal: true }
}
