//! The answer to a dry run.

use std::cmp::Reverse;
use std::sync::Arc;

use cratekeeper_api::{self as api, PlannedRemovals, RetentionPlan};
use cratekeeper_domain::{Day, PackageId, Pattern, RetentionRules};
use cratekeeper_services::app::App;
use cratekeeper_services::storage::retention::{
    self, Forecast, PackageForecast, PlannedOutcome, PlannedRelease,
};

use super::notice;
use crate::error::ApiError;
use crate::limits::{LIST_ITEMS_MAX, PLANNED_RELEASES_MAX};
use crate::request::read_blocking::{not_prepared, read_blocking};

/// Sums up a forecast, and lists the releases of the packages that match `listed`.
pub(super) async fn describe(
    app: &Arc<App>,
    rules: &RetentionRules,
    forecast: &Arc<Forecast>,
    listed: Option<Pattern>,
) -> Result<RetentionPlan, ApiError> {
    let sums = rules.rules.iter().map(|rule| {
        let own = forecast.by_rule.iter().filter(|((name, _), _)| *name == rule.name);
        removals(&rule.name, None, own.map(|(_, sum)| sum))
    });
    let mut largest: Vec<_> = forecast.by_rule.iter().collect();
    largest.sort_by_key(|(_, sum)| Reverse(sum.freed_bytes));
    let packages = (largest.iter().take(LIST_ITEMS_MAX))
        .map(|((rule, id), sum)| removals(rule, Some(id), [*sum].into_iter()));
    let (rule_rows, package_rows) = (sums.collect(), packages.collect());

    let mut plan = RetentionPlan {
        notice: notice::about(app, rules).await?,
        rules: rule_rows,
        packages: package_rows,
        other_packages: largest.len().saturating_sub(LIST_ITEMS_MAX) as u64,
        releases: Vec::new(),
        has_other_releases: false,
    };
    plan.notice.warnings.extend_from_slice(&forecast.problems);
    if let Some(pattern) = listed {
        add_releases(&mut plan, app, forecast, pattern).await?;
    }
    Ok(plan)
}

pub(super) fn failed(fault: anyhow::Error) -> ApiError {
    ApiError::disturbed("cannot compute what the rules would remove; try again", fault)
}

fn removals<'a>(
    rule: &str,
    package: Option<&PackageId>,
    sums: impl Iterator<Item = &'a PackageForecast> + Clone,
) -> PlannedRemovals {
    PlannedRemovals {
        rule: rule.to_owned(),
        package: package.map(ToString::to_string),
        releases: sums.clone().map(|sum| sum.leaving).sum(),
        freed_bytes: sums.clone().map(|sum| sum.freed_bytes).sum(),
        first_on: sums.filter_map(|sum| sum.first_day).min().map(Day),
    }
}

async fn add_releases(
    plan: &mut RetentionPlan,
    app: &Arc<App>,
    forecast: &Arc<Forecast>,
    pattern: Pattern,
) -> Result<(), ApiError> {
    let mut ids =
        read_blocking(app, move |app| app.cluster.read().package_ids()?.ok_or_else(not_prepared))
            .await?;
    ids.retain(|id| pattern.matches(id));
    if ids.is_empty() {
        let warning =
            format!("`{pattern}` matches no image or file package, so no release is listed");
        plan.notice.warnings.push(warning);
    }

    plan.has_other_releases = ids.len() > LIST_ITEMS_MAX;
    for id in ids.iter().take(LIST_ITEMS_MAX) {
        let planning = retention::plan(app, id, Some(Arc::clone(forecast)));
        let releases = planning.await.map_err(failed)?.ok_or_else(ApiError::marks_unknown)?;
        plan.releases.extend(releases.into_iter().map(|it| to_api(id, it)));
        if plan.releases.len() > PLANNED_RELEASES_MAX {
            plan.releases.truncate(PLANNED_RELEASES_MAX);
            plan.has_other_releases = true;
            break;
        }
    }
    Ok(())
}

fn to_api(id: &PackageId, planned: PlannedRelease) -> api::PlannedRelease {
    let (goes_on, rule, stays) = match planned.fate {
        PlannedOutcome::Goes { day, rule } => (Some(Day(day)), Some(rule), None),
        PlannedOutcome::Stays(reason) => (None, None, Some(reason)),
        PlannedOutcome::NeededBy(dependent) => {
            let reason = format!("is needed by {} {}", dependent.package, dependent.version);
            (None, None, Some(reason))
        }
    };
    api::PlannedRelease {
        package: id.to_string(),
        release: planned.release,
        tags: planned.tags,
        used_on: Day(planned.used_on),
        goes_on,
        rule,
        stays,
    }
}
