//! Warnings that cargo prints after a publish.

use std::collections::BTreeSet;

use cratekeeper_domain::{CRATES_IO, CrateName, Version, VersionFacts, Visibility};
use cratekeeper_services::app::App;

use crate::error::ApiError;
use crate::request::lookup::crates::exists;

/// Returns a warning for each dependency on crates.io that has the same name as a crate of this registry. The author may have forgotten
/// `registry`.
pub(super) fn warn_of_own_crates(
    app: &App,
    visibility: &Visibility,
    facts: &VersionFacts,
) -> Result<Vec<String>, ApiError> {
    let mut names = BTreeSet::new();
    for dependency in &facts.dependencies {
        let from_crates_io = dependency.registry.as_deref() == Some(CRATES_IO);
        let Ok(name) = CrateName::parse(dependency.crate_name()) else {
            continue;
        };
        if from_crates_io && exists(app, visibility, &name)? {
            names.insert(dependency.crate_name());
        }
    }
    let warning = |name: &&str| {
        format!(
            "the dependency `{name}` comes from crates.io, but this registry also has a crate `{name}`; if you mean that one, add `registry` to the dependency in Cargo.toml"
        )
    };
    Ok(names.iter().map(warning).collect())
}

/// Returns a warning if the version is yanked. After a publish, cargo looks for the version for a minute, and never finds a yanked one.
pub(super) fn warn_if_yanked(app: &App, name: &CrateName, version: &Version) -> Option<String> {
    // The publish has succeeded, so a failed read only omits the warning.
    let (summary, _) = app.cluster.read().version(&name.canonical(), version).ok()??;
    let registry = &app.settings.registry_name;
    summary.yanked.then(|| {
        format!(
            "version {version} of `{name}` was published before and is yanked, so cargo does not find it; to undo the yank, run `cargo yank --registry {registry} --undo {name}@{version}`"
        )
    })
}
