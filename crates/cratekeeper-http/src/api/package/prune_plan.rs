//! `/api/v1/package/prune-plan`: which releases `cratekeeper package prune` may remove.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use cratekeeper_api::PrunePlan;
use cratekeeper_domain::{Format, Pattern, RetentionRule, VersionSelection};
use cratekeeper_services::app::App;
use cratekeeper_services::storage::retention::{PruneRequest, prune_plan};
use http::Uri;
use tokio::time::timeout;

use crate::error::ApiError;
use crate::limits::{PRUNE_PLAN_TIME_MAX, PRUNED_RELEASES_MAX};
use crate::request::caller::{Caller, visibility_for};
use crate::request::lookup::catch_up;
use crate::request::query::{flag, number, parameter, parameters};
use crate::request::read_blocking::{not_prepared, read_blocking};

/// Plan the removal of old images or prereleases.
///
/// Applies the parameters like a retention rule, and changes nothing. It always needs a token.
#[utoipa::path(
    get, path = "/api/v1/package/prune-plan", operation_id = "plan_pruning", tag = "packages",
    params(
        ("id" = String, Query, description = "ID of an image or a file package, or a prefix with `*`."),
        ("tag" = Option<String>, Query, description = "Remove only images with such tags, as in `git-*`. Can be repeated. Default: all tags."),
        ("untagged" = Option<bool>, Query, description = "If true, also remove images without a tag."),
        ("keep" = Option<u32>, Query, description = "Number of the newest releases that stay in each package. Default: 0, or 1 if only prereleases are usable."),
        ("unused_days" = Option<u16>, Query, description = "Keep what was used within this many days."),
        ("force" = Option<bool>, Query, description = "If true, also remove what retention rules spare, unless an owner keeps it."),
    ),
    responses(
        (status = 200, description = "The plan for each matching package that the caller can read.", body = PrunePlan),
        (status = 400, description = "A parameter is invalid, or the packages have more than 200,000 releases."),
        (status = 403, description = "The token does not allow reading."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn show(
    State(app): State<Arc<App>>,
    caller: Caller,
    uri: Uri,
) -> Result<Json<PrunePlan>, ApiError> {
    caller.authenticate()?;
    caller.may_read()?;
    let query = uri.query();
    let text =
        parameter(query, "id").ok_or_else(|| ApiError::invalid("the parameter `id` is missing"))?;
    let pattern = Pattern::parse(&text)?;
    let rule = rule(&pattern, query)?;
    catch_up(&app).await?;

    let visibility = visibility_for(&app, Some(&caller));
    let visible = visibility.clone();
    let finding = read_blocking(&app, move |app| {
        let canonical = pattern.canonical();
        let prefix = canonical.trim_end_matches('*');
        let mut ids =
            app.cluster.read().packages_below(prefix, &visible)?.ok_or_else(not_prepared)?;
        ids.retain(|id| id.format() != Format::Crate && pattern.matches(id));
        Ok(ids)
    });
    let request = PruneRequest {
        packages: finding.await?,
        visibility,
        rule,
        spares_used: parameter(query, "unused_days").is_some() || flag(query, "untagged"),
        spares_last: parameter(query, "keep").is_none(),
        is_forced: flag(query, "force"),
        releases_max: PRUNED_RELEASES_MAX,
    };

    let planned = timeout(PRUNE_PLAN_TIME_MAX, prune_plan(&app, request)).await;
    let plan = planned.unwrap_or_else(|late| Err(late.into())).map_err(|fault| {
        let sentence = "cannot find out what must stay. Try again, or see the log of the node";
        ApiError::disturbed(sentence, fault)
    })?;
    plan.map(Json).ok_or_else(|| {
        ApiError::invalid(format!(
            "the packages have more than {PRUNED_RELEASES_MAX} releases; use a longer prefix, or a retention rule"
        ))
    })
}

fn rule(pattern: &Pattern, query: Option<&str>) -> Result<RetentionRule, ApiError> {
    let keep = number(query, "keep")?.map_or(0, |it| u32::try_from(it).unwrap_or(u32::MAX));
    let days = number(query, "unused_days")?.map_or(0, |it| u16::try_from(it).unwrap_or(u16::MAX));
    let (tags, untagged) = (Vec::from_iter(parameters(query, "tag")), flag(query, "untagged"));
    let is_image = pattern.format() == Format::Image;
    Ok(RetentionRule {
        name: "prune".to_owned(),
        packages: vec![pattern.clone()],
        versions: if is_image { VersionSelection::All } else { VersionSelection::Prereleases },
        tags: if tags.is_empty() { vec!["*".to_owned()] } else { tags },
        untagged,
        keep,
        // A push of an image for several platforms begins with manifests that have no tag.
        unused_days: days.max(untagged.into()).into(),
    })
}
