//! `/upstream/{upstream}/{name}?tab=dependents`: own crates that need a mirrored one.

use std::time::Duration;

use cratekeeper_cluster::Dependent;
use cratekeeper_domain::format::ranges::Choices;
use cratekeeper_domain::{CanonicalName, Format, StreamId, UpstreamCrateId, Version, Visibility};
use cratekeeper_http::error::ApiError;
use cratekeeper_pages::{DependentRow, MirroredTab};
use cratekeeper_services::app::App;
use cratekeeper_services::audit::problems::source_of;
use cratekeeper_services::audit::sboms::Verdicts;

use super::listing::Listing;
use crate::list_parts::part_at;
use crate::package::usage::row_of_crate;
use crate::visit::Visit;

/// Number of crates on a page. Their descriptions need space.
const ROWS_MAX: usize = 25;
/// Time for which the tab waits for the first survey of a node. Without one, it can only show an error.
const FIRST_WAIT_MAX: Duration = Duration::from_secs(2);

/// Lists the crates that the visitor can see.
pub(super) async fn list(
    visit: &Visit,
    krate: &UpstreamCrateId,
    listing: &Listing,
) -> Result<MirroredTab<'static>, ApiError> {
    let all = listing.rows.iter().zip(&listing.tarballs);
    let usable = all.filter(|(row, _)| row.is_usable());
    let versions: Vec<Version> = usable.map(|(_, (version, _))| version.clone()).collect();

    let stream = StreamId::Upstream(krate.clone());
    let mut verdicts = Verdicts::recent(&visit.app, visit.visibility()).await;
    if verdicts.require_survey().is_err() {
        (verdicts, _) =
            Verdicts::within(&visit.app, visit.visibility(), Some(FIRST_WAIT_MAX)).await;
    }
    let users = verdicts.users_of(&stream)?;
    let number = visit.parameter("page").unwrap_or_default();
    let address = format!("/upstream/{krate}?tab=dependents&page=");
    visit
        .read(move |app, visibility| {
            let mut visible = Vec::with_capacity(users.len());
            for (name, version) in users {
                if app.cluster.can_see(visibility, &name)? {
                    visible.push((name, Version::parse(&version)?));
                }
            }
            let (shown, neighbors) = part_at(visible, &address, &number, ROWS_MAX);
            let mut choices = Choices::new(Format::Crate, versions.iter().map(ToString::to_string));
            let mut rows = Vec::with_capacity(shown.len());
            for user in shown {
                rows.extend(row(app, visibility, user, &stream, &mut choices)?);
            }
            Ok(MirroredTab::Dependents { rows, neighbors })
        })
        .await
}

/// Returns `None` if the crate only has the name of the mirrored one.
fn row(
    app: &App,
    visibility: &Visibility,
    (name, version): (CanonicalName, Version),
    needed: &StreamId,
    choices: &mut Choices,
) -> Result<Option<DependentRow>, ApiError> {
    let Some((_, facts)) = app.cluster.read().version(&name, &version)? else {
        return Ok(None);
    };
    let mut all = facts.dependencies.into_iter();
    let dependency =
        all.find(|it| it.is_for_users() && source_of(app, it).as_ref() == Some(needed));
    let dependents = app.cluster.read().count_dependents(&name, visibility)?;
    let dependent = Dependent {
        name: facts.name,
        version,
        owners: app.cluster.read().owners(&name.id())?.into_iter().collect(),
        only_dev: false,
        dependents: u32::try_from(dependents.unwrap_or_default()).unwrap_or(u32::MAX),
    };
    Ok(dependency.map(|it| row_of_crate(dependent, facts.description, it, choices)))
}
