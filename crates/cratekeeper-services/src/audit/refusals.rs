//! What a mirror refuses as an attack is a finding. A build with a warm cache never asks the mirror, and an advisory can take hours.
//! Once a report about malware explains a refusal, only the report counts.

use std::sync::Arc;

use cratekeeper_base::{SizedCache, memory};
use cratekeeper_cluster::ReadError;
use cratekeeper_domain::{
    CRATES_IO, Format, Problem, PublicAdvisory, StreamId, UpstreamCrateId, Version,
};
use cratekeeper_formats::sbom::Component;

use super::findings::Finding;
use crate::app::App;

/// What upstreams have removed of each crate, after the position of its stream. Only its events show that.
pub(super) struct RemovedVersions(SizedCache<UpstreamCrateId, (u64, Arc<[Version]>)>);

impl Default for RemovedVersions {
    fn default() -> RemovedVersions {
        RemovedVersions(SizedCache::new(memory::REMOVED_VERSIONS))
    }
}

/// Returns the finding if a mirror refuses a public component, because an administrator has denied it, or its upstream has removed it.
/// `reports` are the advisories that affect it.
pub fn refusal_of<'a>(
    app: &App,
    component: &Component,
    mut reports: impl Iterator<Item = &'a PublicAdvisory>,
) -> Result<Option<Finding>, ReadError> {
    if reports.any(PublicAdvisory::is_malware) {
        return Ok(None);
    }
    refusal_of_component(app, component)
}

/// Like [`refusal_of`], for a dependency with this problem, which `versions` match. Also returns the name of the rule.
pub(super) fn refusal_of_dependency(
    app: &App,
    krate: &UpstreamCrateId,
    versions: &[Version],
    problem: Option<&Problem>,
) -> Result<Option<(String, Finding)>, ReadError> {
    if problem.is_some_and(Problem::is_malware) {
        return Ok(None);
    }
    refusal_of_crates(app, krate, versions)
}

fn refusal_of_component(app: &App, component: &Component) -> Result<Option<Finding>, ReadError> {
    let (cluster, name, version) = (&app.cluster, &component.name, component.version.as_str());
    let Some(format) = component.format().filter(|_| !version.is_empty()) else {
        return Ok(None);
    };
    if format == Format::Crate {
        return Version::parse(version).map_or(Ok(None), |it| refusal_of_crate(app, name, it));
    }

    let Some((_, id)) = app.mirrors.public_id(format, name) else { return Ok(None) };
    let (policy, is_removed) =
        (cluster.read().policy()?, cluster.read().is_public_version_removed(&id, version)?);
    let rule =
        policy.about_public(&id, []).refusing_as_attack(version, is_removed, cluster.time_ms());
    Ok(rule.map(|it| finding(PublicAdvisory::of_refusal(format, id.name(), version, it))))
}

/// A list does not show the registry of a crate. So besides crates.io, each one counts from which a build has requested this name.
fn refusal_of_crate(app: &App, name: &str, version: Version) -> Result<Option<Finding>, ReadError> {
    let (crates_io, versions) = (app.mirrors.of(CRATES_IO).map(|it| &it.name), [version]);
    for krate in app.mirrors.all().filter_map(|it| it.krate(&name.to_ascii_lowercase())) {
        if (crates_io == Some(krate.upstream())
            || app.cluster.read().position(&StreamId::Upstream(krate.clone()))? > 0)
            && let Some((_, finding)) = refusal_of_crates(app, &krate, &versions)?
        {
            return Ok(Some(finding));
        }
    }
    Ok(None)
}

/// Returns the name of the rule and the finding for the first of these versions, if the mirror refuses all of them.
fn refusal_of_crates(
    app: &App,
    krate: &UpstreamCrateId,
    versions: &[Version],
) -> Result<Option<(String, Finding)>, ReadError> {
    let (policy, now_ms) = (app.cluster.read().policy()?, app.cluster.time_ms());
    let (rules, removed) = (policy.about(krate), removed_versions(app, krate)?);
    let refusing = |it: &Version| rules.refusing_as_attack(it, removed.contains(it), now_ms);

    let first = versions.first().filter(|_| versions[1..].iter().all(|it| refusing(it).is_some()));
    Ok(first.and_then(|version| {
        let rule = refusing(version)?;
        let advisory = PublicAdvisory::of_refusal(
            Format::Crate,
            krate.lower_name(),
            &version.to_string(),
            rule,
        );
        Some((rule.name.clone(), finding(advisory)))
    }))
}

fn removed_versions(app: &App, krate: &UpstreamCrateId) -> Result<Arc<[Version]>, ReadError> {
    let (cache, position) = (
        &app.audit.removed_versions.0,
        app.cluster.read().position(&StreamId::Upstream(krate.clone()))?,
    );
    if let Some((_, known)) = cache.get(krate).filter(|it| it.0 == position) {
        return Ok(known);
    }

    let recorded = app.cluster.read().upstream_crate(krate)?.unwrap_or_default().versions;
    let removed: Arc<[Version]> =
        recorded.into_iter().filter(|it| it.1.gone).map(|it| it.0).collect();
    cache.insert(krate.clone(), (position, Arc::clone(&removed)), size_of_val(&*removed));
    Ok(removed)
}

fn finding(advisory: PublicAdvisory) -> Finding {
    Finding { advisory, fix: None, fold: None }
}
