//! Finds the packages from which retention rules will soon remove something.

use std::cmp::Reverse;

use cratekeeper_api::NO_TEAM;
use cratekeeper_domain::{Format, TeamName};
use cratekeeper_http::error::ApiError;
use cratekeeper_pages::{LeavingPackage, LeavingPackages};
use cratekeeper_services::storage::retention::forecast;
use cratekeeper_services::storage::usage::team_of;

use super::has_rules;
use crate::visit::Visit;

/// Returns all that the visitor can see, the earliest first. `team` is a name, or [`NO_TEAM`].
pub(super) async fn find(
    visit: &Visit,
    team: Option<String>,
    format: Option<Format>,
) -> Result<LeavingPackages, ApiError> {
    if !has_rules(&visit.app) {
        return Ok(LeavingPackages::default());
    }
    let Some(known) = forecast(&visit.app).await else {
        return Ok(LeavingPackages { is_computing: true, ..LeavingPackages::default() });
    };

    visit
        .read(move |app, visibility| {
            let (cluster, mut packages) = (&app.cluster, Vec::new());
            let storage = cluster.storage();
            for (id, sums) in &known.packages {
                let Some(first_day) =
                    sums.first_day.filter(|_| format.is_none_or(|it| it == id.format()))
                else {
                    continue;
                };
                if let Some(team) = &team
                    && team_of(cluster, id)?.as_ref().map_or(NO_TEAM, TeamName::as_str)
                        != team.as_str()
                {
                    continue;
                }
                if sums.leaving > 0 && cluster.can_see_package(visibility, id)? {
                    let rules = storage.rules().rules.iter().filter(|rule| rule.covers(id));
                    packages.push(LeavingPackage {
                        id: id.clone(),
                        releases: sums.leaving,
                        first_day,
                        freed_bytes: sums.freed_bytes,
                        rules: rules.map(|rule| rule.name.clone()).collect(),
                    });
                }
            }

            packages.sort_by_key(|it| (it.first_day, Reverse(it.freed_bytes)));
            Ok(LeavingPackages { total: packages.len(), packages, ..LeavingPackages::default() })
        })
        .await
}
