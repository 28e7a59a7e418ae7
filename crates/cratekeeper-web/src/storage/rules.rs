//! The retention rules, as far as a visitor may know them. A pattern can name a hidden package, so people see only those that match a visible one.

use cratekeeper_cluster::ReadError;
use cratekeeper_domain::{PackageId, Pattern, RetentionRule, Visibility};
use cratekeeper_http::error::ApiError;
use cratekeeper_pages::RetentionOverview;
use cratekeeper_services::app::App;
use cratekeeper_services::storage::retention::obstacles;

use super::has_rules;
use crate::visit::Visit;

pub(super) async fn overview(visit: &Visit) -> Result<RetentionOverview, ApiError> {
    if !has_rules(&visit.app) {
        return Ok(RetentionOverview::default());
    }
    let storage = visit.app.cluster.storage();
    let mut overview = RetentionOverview {
        has_rules: true,
        last_run_ms: storage.last_run.as_ref().map(|run| run.completed_at_ms),
        ..RetentionOverview::default()
    };

    if visit.administers() {
        overview.rules.clone_from(&storage.rules().rules);
        overview.ignored_accounts.clone_from(&storage.rules().ignore_downloads_by);
        overview.last_run = storage.last_run.as_ref().map(|run| run.summary.clone());
        overview.has_obstacles = !obstacles(&visit.app).is_empty();
    } else {
        overview.rules = visit.read(|app, visibility| Ok(visible_rules(app, visibility)?)).await?;
    }
    Ok(overview)
}

/// Returns the rules for a package.
pub(crate) fn rules_for(app: &App, id: &PackageId) -> Vec<RetentionRule> {
    narrowed(app, |pattern| pattern.matches(id))
}

fn visible_rules(app: &App, visibility: &Visibility) -> Result<Vec<RetentionRule>, ReadError> {
    let all = app.cluster.read().usage_of_packages()?.into_iter();
    let visible = all.filter(|it| !visibility.hides(&it.id, &it.owners));
    let ids: Vec<PackageId> = visible.map(|it| it.id).collect();
    Ok(narrowed(app, |pattern| ids.iter().any(|id| pattern.matches(id))))
}

/// Returns the rules that have such patterns, without their other ones.
fn narrowed(app: &App, is_shown: impl Fn(&Pattern) -> bool) -> Vec<RetentionRule> {
    let storage = app.cluster.storage();
    let rules = storage.rules().rules.iter().filter_map(|rule| {
        let packages: Vec<Pattern> =
            rule.packages.iter().filter(|it| is_shown(it)).cloned().collect();
        (!packages.is_empty()).then(|| RetentionRule { packages, ..rule.clone() })
    });
    rules.collect()
}
