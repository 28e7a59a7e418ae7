//! The packages of a visitor and their teams, the worst first.

use std::cmp::Reverse;
use std::collections::HashSet;
use std::time::{Duration, Instant};

use cratekeeper_domain::{Owner, PackageId, SearchOrder, SearchQuery, Visibility};
use cratekeeper_http::error::ApiError;
use cratekeeper_http::request::read_blocking::not_prepared;
use cratekeeper_pages::{OwnPackage, OwnPackages};
use cratekeeper_services::app::App;
use cratekeeper_services::audit::sboms::{OverviewQuery, Verdicts};

use super::PACKAGES_MAX;
use crate::package::usage::usage;
use crate::search::{list_own, served};

/// Number of packages whose users are compared with their newest version. The most used ones come first.
const COMPARED_MAX: usize = 24;
/// After this time, no more are compared. Each comparison can look at all packages of its format.
const COMPARING_MAX: Duration = Duration::from_millis(300);

/// Blocks for a moment.
pub(super) fn read(
    app: &App,
    visibility: &Visibility,
    verdicts: &Verdicts,
    owners: &[Owner],
) -> Result<OwnPackages, ApiError> {
    let query = OverviewQuery { owners: owners.to_vec(), ..OverviewQuery::default() };
    let mut faulty = verdicts.overview(&query)?.packages;
    faulty.retain(|it| it.vulnerabilities + it.problems > 0);

    let (mut packages, mut seen) = (Vec::new(), HashSet::new());
    for row in faulty.iter().take(PACKAGES_MAX) {
        let id = PackageId::parse(&row.package)?;
        if let Some(mut listed) = list_own(app, visibility, &id)? {
            // The worst release in use need not be the newest.
            if row.vulnerabilities > 0 {
                listed.version = Some(row.release.clone());
            }
            let problems = row.vulnerabilities + row.problems;
            packages.push(OwnPackage { listed, problems, usage: None });
        }
        seen.insert(id);
    }

    let (mut counts, mut others) = (Vec::new(), Vec::new());
    for owner in owners {
        let (total, ids) = most_used(app, visibility, owner)?;
        counts.extend((total > 0).then(|| (owner.clone(), total)));
        others.extend(ids.into_iter().filter(|id| seen.insert(id.clone())).enumerate());
    }
    if packages.len() < PACKAGES_MAX {
        // The most used package of each owner, then the second one of each, and so on.
        others.sort_by_key(|(place, _)| *place);
        packages.extend(compared(app, visibility, others.iter().map(|(_, id)| id))?);
        packages.truncate(PACKAGES_MAX);
    }
    Ok(OwnPackages { packages, faulty: faulty.len(), with_malware: 0, owners: counts })
}

/// Returns the number of an owner's packages, and the most used ones.
fn most_used(
    app: &App,
    visibility: &Visibility,
    owner: &Owner,
) -> Result<(usize, Vec<PackageId>), ApiError> {
    let mut query = SearchQuery::parse(&format!("owner:{owner}"));
    query.formats = served(app);
    (query.order, query.downloads) = (SearchOrder::Use, app.downloads.recent());
    let found =
        app.cluster.read().search(&query, 0, COMPARED_MAX, visibility)?.ok_or_else(not_prepared)?;
    let ids = found.names.iter().map(|name| PackageId::parse(name));
    Ok((found.total, ids.collect::<Result<_, _>>()?))
}

/// Returns the first packages, beginning with those whose users are behind.
fn compared<'a>(
    app: &App,
    visibility: &Visibility,
    ids: impl Iterator<Item = &'a PackageId>,
) -> Result<Vec<OwnPackage>, ApiError> {
    let (mut packages, started) = (Vec::new(), Instant::now());
    for id in ids.take(COMPARED_MAX) {
        let Some(listed) = list_own(app, visibility, id)? else {
            continue;
        };
        let usage =
            if started.elapsed() < COMPARING_MAX { usage(app, visibility, id)? } else { None };
        packages.push(OwnPackage { listed, problems: 0, usage });
    }
    let behind = |it: &OwnPackage| it.usage.as_ref().map_or(0, |usage| usage.behind);
    packages.sort_by_key(|package| Reverse(behind(package)));
    Ok(packages)
}
