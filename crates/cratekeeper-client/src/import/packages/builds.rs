//! Leaves out the old builds of a Maven snapshot that the leader would ignore, because newer ones were deployed here.

use cratekeeper_api::PackageVersion;
use cratekeeper_domain::{KnownBuilds, PackageId, Timestamp};
use cratekeeper_formats::import::build_age;

use super::catalog::{Catalog, OldVersion};
use super::here::Here;
use super::problem::{Kind, Problem};

/// The leader sees only one request at a time, so it cannot choose the newest builds of a large version.
pub(super) fn drop_outdated(catalog: &mut Catalog, here: &Here) -> Vec<Problem> {
    let mut problems = Vec::new();
    for (id, package) in catalog {
        for old in &mut package.versions {
            if let Some(ours) = here.version(id, &old.version) {
                problems.extend(drop_in_version(id, old, ours));
            }
        }
    }
    problems
}

fn drop_in_version(id: &PackageId, old: &mut OldVersion, ours: &PackageVersion) -> Option<Problem> {
    let build = |name: &str| {
        let age = build_age(id, &ours.version, name);
        age.map(|(time, number)| format!("{time}-{number}"))
    };
    let mut deployed = ours.files.iter().filter(|it| it.imported.is_none());
    if !deployed.any(|it| build(&it.name).is_some()) {
        return None;
    }
    let known = KnownBuilds {
        names: ours.files.iter().filter_map(|it| build(&it.name)).collect(),
        newest_ms: ours.updated_at.map(Timestamp::ms),
        is_deployed_here: true,
    };
    let kept = known.accept(old.files.keys().map(String::as_str).filter_map(build));
    let count = old.files.len();
    old.files.retain(|name, _| build(name).is_none_or(|it| kept.contains(&it)));
    let reason = "its oldest builds are left out, because a newer one was deployed here";
    let problem = Problem::new(Kind::Skipped, id, reason).in_version(&old.version);
    (old.files.len() < count).then_some(problem)
}
