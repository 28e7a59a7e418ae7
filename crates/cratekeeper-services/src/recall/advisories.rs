//! Finds the mirrored versions in use that the advisories of a question affect.

use std::collections::BTreeSet;

use cratekeeper_cluster::ReadError;
use cratekeeper_domain::limits::VERSIONS_PER_RECALL_MAX;
use cratekeeper_domain::{Format, PublicAdvisory};

use super::RecallScope;
use super::question::{Package, Question};
use super::sentences::Warning;
use super::targets::public::reports;
use crate::app::App;
use crate::audit::gaps::Gap;

/// Adds these versions to the question, and returns why some may be missing.
pub(super) fn add_downloaded(
    app: &App,
    asker: &RecallScope,
    question: &mut Question,
) -> Result<Vec<Warning>, ReadError> {
    if question.advisories.is_empty() {
        return Ok(Vec::new());
    }
    let mut warnings = Vec::from_iter(gaps(app).map(Warning::Advisories));
    let has_alias =
        question.advisories.iter().any(|id| id.starts_with("CVE-") || id.starts_with("GHSA-"));
    if has_alias && app.cluster.read().policy()?.advisories.lacks_aliases() {
        warnings.push(Warning::NoAliases);
    }

    let is_asked = |it: &PublicAdvisory| it.ids().any(|id| question.advisories.contains(id));
    let mut found = downloaded(app, is_asked, 0)?;
    found.retain(|(package, _)| asker.may_ask_about(package));
    warnings.extend((found.len() > VERSIONS_PER_RECALL_MAX).then_some(Warning::TooManyVersions));
    for (package, version) in found.into_iter().take(VERSIONS_PER_RECALL_MAX) {
        let versions = question.packages.entry(package).or_default();
        versions.insert(Some(version));
    }
    Ok(warnings)
}

/// Returns what is wrong with the advisories about mirrored packages.
pub(super) fn gaps(app: &App) -> impl Iterator<Item = Gap> {
    let mut formats = BTreeSet::from_iter(app.mirrors.all_public().map(|it| it.upstream.format()));
    formats.retain(|format| format.facts().is_in_osv);
    formats.extend(app.mirrors.all().map(|_| Format::Crate));
    let (osv, now_ms) = (&app.mirrors.osv, app.cluster.time_ms());
    formats.into_iter().filter_map(move |it| Gap::of_advisories(osv, it.into(), None, now_ms))
}

/// Returns the versions in use that some advisories affect, unless the history shows that they were reported earlier. It cannot show that for crates.
pub(super) fn downloaded(
    app: &App,
    is_wanted: impl Fn(&PublicAdvisory) -> bool,
    since_ms: u64,
) -> Result<Vec<(Package, String)>, ReadError> {
    let osv = &app.mirrors.osv;
    let mut found = Vec::new();
    for id in app.cluster.read().public_packages()? {
        let advisories = Vec::from_iter(osv.about(&id).into_iter().filter(&is_wanted));
        if advisories.is_empty() {
            continue;
        }
        let recorded = app.cluster.read().public_package(&id)?.package;
        let reports = reports(app, &id, &recorded)?;
        for version in recorded.used_versions() {
            let mut affecting = advisories.iter().filter(|it| it.affects(version));
            let last = reports.iter().find(|it| it.version == version);
            let is_old = last.is_some_and(|it| it.time_ms < since_ms);
            if affecting.any(|it| !is_old || !recorded.has_report(version, &it.id)) {
                found.push((Package::Public(id.clone()), version.to_owned()));
            }
        }
    }

    for id in app.cluster.read().used_crates()? {
        let mut advisories = osv.about_component(Format::Crate.into(), None, id.lower_name());
        advisories.retain(&is_wanted);
        if !advisories.is_empty() {
            let mut used = BTreeSet::from_iter(
                app.cluster.read().uses(&id)?.iter().map(|it| it.version.to_string()),
            );
            used.retain(|version| advisories.iter().any(|it| it.affects(version)));
            found.extend(used.into_iter().map(|it| (Package::Crate(id.clone()), it)));
        }
    }
    Ok(found)
}
