//! What `/admin/problems` says about retention and quotas.

use std::cmp::Reverse;

use cratekeeper_domain::QuotaLevel;
use cratekeeper_http::error::ApiError;
use cratekeeper_pages::StorageProblems;
use cratekeeper_services::storage::retention::{forecast, obstacles};
use futures::future::BoxFuture;

use super::{has_rules, quota_use, watched_teams};
use crate::visit::Visit;

/// Only for administrators.
pub(crate) fn find(visit: &Visit) -> BoxFuture<'_, Result<StorageProblems, ApiError>> {
    Box::pin(async move {
        let (app, mut problems) = (&visit.app, StorageProblems::default());
        if has_rules(app) {
            // Only a forecast finds unreadable dependencies.
            forecast(app).await;
            let found = obstacles(app).into_iter();
            problems.obstacles = found.map(|it| (it.reason, it.until)).collect();
        }

        let teams = watched_teams(visit);
        let reading = visit.read(move |app, _| {
            for team in &teams {
                let quota = quota_use(app, team)?;
                problems.quotas.extend(quota.filter(|it| it.level() != QuotaLevel::Normal));
            }
            problems.quotas.sort_by_key(|quota| Reverse(quota.percent()));
            Ok(problems)
        });
        reading.await
    })
}
