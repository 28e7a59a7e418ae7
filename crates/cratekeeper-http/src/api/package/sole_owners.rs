//! Finds packages that no one could manage without a certain owner.

use std::sync::Arc;

use cratekeeper_domain::{Format, Owner, PackageId, SearchQuery};
use cratekeeper_services::app::App;

use crate::error::ApiError;
use crate::limits::SEARCH_RESULTS_MAX;
use crate::request::caller::{Caller, visibility_for};
use crate::request::lookup::owners;
use crate::request::owners::can_act;
use crate::request::read_blocking::{not_prepared, read_blocking};

/// Returns the IDs of the packages that no one could manage without this owner, in order.
pub async fn only_managed_by(
    app: &Arc<App>,
    caller: &Caller,
    owner: Owner,
) -> Result<Vec<String>, ApiError> {
    let visibility = visibility_for(app, Some(caller));
    read_blocking(app, move |app| {
        let mut managed = Vec::new();
        for format in Format::ALL {
            let mut query = SearchQuery::parse(&format!("owner:{owner}"));
            query.formats = vec![format];
            let found = app
                .cluster
                .read()
                .search(&query, 0, SEARCH_RESULTS_MAX, &visibility)?
                .ok_or_else(not_prepared)?;
            for id in found.names {
                let known = owners(app, &visibility, &PackageId::parse(&id)?)?;
                let Some(mut others) = known else {
                    continue;
                };
                others.remove(&owner);
                if !can_act(app, &others)? {
                    managed.push(id);
                }
            }
        }
        managed.sort();
        Ok(managed)
    })
    .await
}
