//! What the head of a package says about retention: which releases go soon, and why one was removed.

use std::sync::Arc;

use cratekeeper_domain::{PackageId, PackageVersion, Tag, day_of};
use cratekeeper_http::error::ApiError;
use cratekeeper_pages::RuleRemoval;
use cratekeeper_services::app::App;
use cratekeeper_services::storage::retention::{
    Forecast, PlannedOutcome, PlannedRelease, forecast, forecast_ends, plan,
};

use super::OpenPackage;

impl OpenPackage {
    /// Adds the notices about retention. `lists_releases` is true if the page shows older ones.
    pub(super) async fn add_retention(
        &mut self,
        app: &Arc<App>,
        lists_releases: bool,
    ) -> Result<(), ApiError> {
        let head = &mut self.head;
        let release =
            match (head.id.image(), head.version().filter(|_| !self.package.keeps.is_empty())) {
                (Some(image), Some(tag)) => {
                    let stored = app.cluster.read().image_tag(&image, &Tag::parse(tag)?)?;
                    stored.map(|it| it.digest.to_string())
                }
                (_, version) => version.map(str::to_owned),
            };
        head.storage.keep = release.and_then(|it| self.package.keeps.get(&it)).cloned();

        if !app.cluster.storage().rules().rules.iter().any(|it| it.covers(&head.id)) {
            return Ok(());
        }
        let known = forecast(app).await;
        head.storage.is_computing = known.is_none();
        let sums = known.as_ref().and_then(|it| it.packages.get(&head.id));
        let leaving =
            sums.filter(|it| it.leaving > 0).and_then(|it| Some((it.leaving, it.first_day?)));
        // A plan reads the whole package, so most visits go without one.
        if !(lists_releases || head.is_chosen) || (known.is_some() && leaving.is_none()) {
            head.storage.leaving = leaving;
            return Ok(());
        }

        let last_day = last_announced_day(app, head.storage.is_computing);
        let Some(all) = releases(app, &head.id, known).await? else {
            head.storage.is_computing = true;
            return Ok(());
        };
        for planned in all {
            if let PlannedOutcome::Goes { day, rule } = planned.fate
                && (planned.is_marked || Some(day) <= last_day)
            {
                let (count, first_day) = head.storage.leaving.unwrap_or((0, day));
                head.storage.leaving = Some((count + 1, first_day.min(day)));
                let names = if head.id.image().is_some() { planned.tags } else { planned.members };
                head.storage.due.extend(names.into_iter().map(|name| (name, (day, rule.clone()))));
            }
        }
        Ok(())
    }
}

/// Returns the last day for which pages announce deletions without a mark. Only a forecast knows whether others need such a release.
pub(super) fn last_announced_day(app: &App, is_computing: bool) -> Option<u32> {
    (!is_computing).then(|| forecast_ends(app, day_of(app.cluster.time_ms())))
}

/// `None` while this node still builds its rows, and does not know which releases are marked.
pub(super) async fn releases(
    app: &Arc<App>,
    id: &PackageId,
    forecast: Option<Arc<Forecast>>,
) -> Result<Option<Vec<PlannedRelease>>, ApiError> {
    plan(app, id, forecast).await.map_err(|error| {
        ApiError::disturbed(
            "cannot find out what the retention rules will remove; try again in a moment",
            error,
        )
    })
}

pub(super) fn removal_of(known: &PackageVersion) -> Option<RuleRemoval> {
    let retirement = known.retirement.as_deref().or(known.expired.as_deref())?;
    Some(RuleRemoval { retirement: retirement.clone(), is_restorable: known.retirement.is_some() })
}
