//! Finds the mirrored versions in use that the advisories of a question affect.

use std::collections::BTreeSet;

use cratekeeper_cluster::ReadError;
use cratekeeper_domain::limits::VERSIONS_PER_RECALL_MAX;
use cratekeeper_domain::{Format, PublicAdvisory};

use super::Asker;
use super::question::{Package, Question};
use super::sentences::Warning;
use crate::app::App;
use crate::audit::gaps::Gap;

/// Adds these versions to the question, and returns why some may be missing.
pub(super) fn add_downloaded(
    app: &App,
    asker: &Asker,
    question: &mut Question,
) -> Result<Vec<Warning>, ReadError> {
    if question.advisories.is_empty() {
        return Ok(Vec::new());
    }
    let (osv, now_ms) = (&app.mirrors.osv, app.cluster.time_ms());
    let mut formats = BTreeSet::from_iter(app.mirrors.all_public().map(|it| it.upstream.format()));
    formats.retain(|format| format.facts().is_in_osv);
    let gap = |format: Format| Gap::of_advisories(osv, format.into(), None, now_ms);
    let mut warnings = Vec::from_iter(formats.into_iter().filter_map(gap).map(Warning::Advisories));

    let mut found = downloaded(app, &question.advisories)?;
    found.retain(|(package, _)| asker.may_ask_about(package));
    warnings.extend((found.len() > VERSIONS_PER_RECALL_MAX).then_some(Warning::TooManyVersions));
    for (package, version) in found.into_iter().take(VERSIONS_PER_RECALL_MAX) {
        let versions = question.packages.entry(package).or_default();
        versions.insert(Some(version));
    }
    Ok(warnings)
}

fn downloaded(app: &App, asked: &BTreeSet<String>) -> Result<Vec<(Package, String)>, ReadError> {
    let about = |format: Format, name: &str| {
        let mut all = app.mirrors.osv.about_component(format.into(), None, name);
        all.retain(|advisory| ids(advisory).any(|id| asked.contains(id)));
        all
    };
    let mut found = Vec::new();
    for id in app.cluster.public_packages()? {
        let advisories = about(id.format(), id.name());
        if !advisories.is_empty() {
            let recorded = app.cluster.public_package(&id)?.package;
            let used = recorded.used_versions().into_iter();
            let affected = used.filter(|version| advisories.iter().any(|it| it.affects(version)));
            found.extend(affected.map(|it| (Package::Public(id.clone()), it.to_owned())));
        }
    }

    let policy = app.cluster.policy()?;
    for id in app.cluster.used_crates()? {
        let (advisories, rustsec) = (about(Format::Crate, id.lower_name()), policy.about(&id));
        for first in app.cluster.uses(&id)? {
            let version = first.version.to_string();
            let is_named = (rustsec.advisories(&first.version)).any(|it| asked.contains(it));
            if is_named || advisories.iter().any(|it| it.affects(&version)) {
                found.push((Package::Crate(id.clone()), version));
            }
        }
    }
    Ok(found)
}

/// Returns the ID of an advisory, and its aliases.
pub(super) fn ids(advisory: &PublicAdvisory) -> impl Iterator<Item = &String> {
    std::iter::once(&advisory.id).chain(&advisory.aliases)
}
