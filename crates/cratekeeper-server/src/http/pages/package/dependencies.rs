//! What a version of a package needs, and which packages need it.

use std::collections::BTreeMap;
use std::sync::Arc;

use cratekeeper_cluster::ReadError;
use cratekeeper_domain::{Mark, Package, PackageId, PackageNeeds, Visibility};
use cratekeeper_pages::{Neighbors, PackageDependencies, PackageDependentRow, PackageDependents};
use http::Uri;

use super::OpenPackage;
use crate::app::App;
use crate::http::api::package::needs::{dependent, needs_of};
use crate::http::error::ApiError;
use crate::http::limits::PAGE_ROWS_MAX;
use crate::http::pages::contents::Inspector;
use crate::http::pages::list_parts::part_at;
use crate::http::pages::visit::Visit;
use crate::http::request::look_through::look_through;
use crate::http::request::lookup::visible_parts;
use crate::http::request::query::parameter;

/// Number of dependents on a page. Their descriptions need space.
const DEPENDENTS_MAX: usize = 40;

/// Returns the part of the list on a tab that the visitor has asked for.
pub(super) fn part_of<T>(
    all: Vec<T>,
    uri: &Uri,
    tab: &str,
    rows_max: usize,
) -> (Vec<T>, Neighbors) {
    let wanted = |key| parameter(uri.query(), key);
    let version = wanted("version").map(|it| format!("&version={}", it.replace('+', "%2B")));
    let address = format!("?tab={tab}{}&page=", version.unwrap_or_default());
    part_at(all, &address, &wanted("page").unwrap_or_default(), rows_max)
}

pub(super) fn dependencies(
    app: &App,
    visibility: &Visibility,
    open: &OpenPackage,
    uri: &Uri,
) -> Result<PackageDependencies, ReadError> {
    let (id, package) = (&open.head.id, &open.package);
    let packages = open.needs.packages.clone();
    let (part, neighbors) = part_of(packages, uri, "dependencies", PAGE_ROWS_MAX);
    let mut known = BTreeMap::new();
    for package in &part {
        let Ok(needed) = PackageId::new(id.format(), &package.name) else {
            continue;
        };
        // One that the visitor cannot see looks like one of another registry.
        if visible_parts(app, visibility, &needed, &[])?.is_some() {
            known.insert(package.name.clone(), needed);
        }
    }
    let shown = open.shown.as_deref().unwrap_or_default();
    let before = match previous(package, shown) {
        Some(version) => needs_before(app, id, package, version)?,
        None => None,
    };
    Ok(PackageDependencies {
        needs: open.needs.clone(),
        part,
        known,
        before,
        neighbors,
    })
}

fn needs_before(
    app: &App,
    id: &PackageId,
    package: &Package,
    version: &str,
) -> Result<Option<(String, PackageNeeds)>, ReadError> {
    let Some(known) = package.available(version) else {
        return Ok(None);
    };
    let needs = needs_of(&app.cluster, id.format(), known)?;
    Ok(Some((version.to_owned(), needs)))
}

/// Returns the usable version before this one. Its place follows from the numbers at the beginning, which mean the same in all formats.
fn previous<'a>(package: &'a Package, version: &str) -> Option<&'a str> {
    let shown = numbers(version);
    let versions = package.versions.iter();
    let usable = versions.filter(|(_, known)| known.mark == Mark::Usable);
    let earlier = usable.filter(|(other, _)| numbers(other) < shown);
    let previous = earlier.max_by_key(|(other, known)| (numbers(other), known.first_sequence()));
    previous.map(|(version, _)| version.as_str())
}

/// Returns `[1, 2, 0]` for `v1.2.0-rc.1`.
fn numbers(version: &str) -> Vec<u64> {
    let version = version.trim_start_matches('v');
    let end = version.find(|c: char| c != '.' && !c.is_ascii_digit());
    let numbers = version[..end.unwrap_or(version.len())].split('.');
    numbers.filter_map(|number| number.parse().ok()).collect()
}

pub(super) async fn dependents_of(
    visit: &Visit,
    inspector: &Arc<Inspector>,
    id: &PackageId,
    uri: &Uri,
) -> Result<PackageDependents, ApiError> {
    let (app, inspector) = (Arc::clone(&visit.app), Arc::clone(inspector));
    let visibility = app.visibility(visit.signed_in());
    let (id, uri) = (id.clone(), uri.clone());
    let looking = look_through(move || {
        let cluster = &app.cluster;
        let all = inspector.needs.dependents(cluster, &id, &visibility)?;
        let total = all.len();
        let (part, neighbors) = part_of(all, &uri, "dependents", DEPENDENTS_MAX);
        let mut rows = Vec::with_capacity(part.len());
        for other in part {
            let package = visible_parts(&app, &visibility, &other, &[])?;
            // It can have changed in the meantime.
            let Some((package, dependent)) = package.zip(dependent(cluster, other, &id)?) else {
                continue;
            };
            rows.push(PackageDependentRow {
                id: dependent.id,
                version: dependent.version,
                description: dependent.description,
                need: dependent.need,
                owners: package.ownership.owners.iter().cloned().collect(),
            });
        }
        Ok(PackageDependents {
            rows,
            total,
            neighbors,
        })
    });
    looking.await
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::PackageVersion;

    use super::*;

    #[test]
    fn the_version_before_is_found_by_its_numbers() {
        let marks = [
            ("v1.9.0", Mark::Usable),
            ("v1.10.0", Mark::Usable),
            ("v1.11.0", Mark::Yanked),
            ("v2.0.0-rc.1", Mark::Usable),
            ("v2.0.0", Mark::Usable),
        ];
        let versions = marks.map(|(version, mark)| {
            let known = PackageVersion {
                mark,
                ..PackageVersion::default()
            };
            (version.to_owned(), known)
        });
        let package = Package {
            versions: versions.into(),
            ..Package::default()
        };
        for (version, expected) in [
            ("v2.0.0", Some("v1.10.0")),
            ("v2.0.0-rc.1", Some("v1.10.0")),
            ("v1.10.0", Some("v1.9.0")),
            ("v1.9.0", None),
            ("snapshot", None),
        ] {
            assert_eq!(previous(&package, version), expected, "{version}");
        }
    }
}
