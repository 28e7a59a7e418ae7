//! `/upstream/{upstream}/{name}?tab=dependents`: own crates that need a mirrored one.

use cratekeeper_cluster::Dependent;
use cratekeeper_domain::format::ranges::Choices;
use cratekeeper_domain::{CanonicalName, Dependency, Format, UpstreamCrateId, Version, Visibility};
use cratekeeper_http::cargo::crates::max_version;
use cratekeeper_http::error::ApiError;
use cratekeeper_pages::{DependentRow, MirroredTab};
use cratekeeper_services::app::App;
use cratekeeper_services::problems::mirrored_source;
use cratekeeper_services::sboms::Verdicts;

use super::listing::Listing;
use crate::list_parts::part_at;
use crate::package::usage::row_of_crate;
use crate::visit::Visit;

/// Number of crates on a page. Their descriptions need space.
const ROWS_MAX: usize = 25;

/// Lists the crates that the visitor can see.
pub(super) async fn list(
    visit: &Visit,
    krate: &UpstreamCrateId,
    listing: &Listing,
) -> Result<MirroredTab<'static>, ApiError> {
    let all = listing.rows.iter().zip(&listing.tarballs);
    let usable = all.filter(|(row, _)| row.is_usable());
    let versions: Vec<Version> = usable.map(|(_, (version, _))| version.clone()).collect();

    let users = Verdicts::recent(&visit.app, visit.visibility()).await.users_of(krate)?;
    let number = visit.parameter("page").unwrap_or_default();
    let krate = krate.clone();
    let reading = visit.read(move |app, visibility| {
        let mut visible = Vec::with_capacity(users.len());
        for name in users {
            if app.cluster.can_see(visibility, &name)? {
                visible.push(name);
            }
        }
        let address = format!("/upstream/{krate}?tab=dependents&page=");
        let (shown, neighbors) = part_at(visible, &address, &number, ROWS_MAX);
        let mut choices = Choices::new(Format::Crate, versions.iter().map(ToString::to_string));
        let mut rows = Vec::with_capacity(shown.len());
        for name in shown {
            rows.extend(row(app, visibility, &name, &krate, &mut choices)?);
        }
        Ok(MirroredTab::Dependents { rows, neighbors })
    });
    reading.await
}

/// Returns `None` if the crate has changed since, and does not need the mirrored one any more.
fn row(
    app: &App,
    visibility: &Visibility,
    name: &CanonicalName,
    krate: &UpstreamCrateId,
    choices: &mut Choices,
) -> Result<Option<DependentRow>, ApiError> {
    let Some(summary) = app.cluster.krate(name)? else {
        return Ok(None);
    };
    let newest = max_version(&summary.versions);
    let published = match newest {
        Some(newest) => app.cluster.version(name, &newest.version)?,
        None => None,
    };
    let Some((newest, facts)) = published else {
        return Ok(None);
    };
    let is_on_this = |dependency: &Dependency| {
        let source = mirrored_source(app, dependency);
        dependency.is_for_users() && source.is_some_and(|(_, source)| source == *krate)
    };
    let dependency = facts.dependencies.into_iter().find(is_on_this);
    let dependents = app.cluster.count_dependents(name, visibility)?;
    let dependent = Dependent {
        name: summary.name,
        version: newest.version,
        owners: summary.owners.into_iter().collect(),
        only_dev: false,
        dependents: u32::try_from(dependents.unwrap_or_default()).unwrap_or(u32::MAX),
    };
    Ok(dependency.map(|it| row_of_crate(dependent, facts.description, it, choices)))
}
