//! `/api/v1/audit/dismissals`: owners accept an advisory in their packages for a while.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use cratekeeper_api::{Acknowledgment, DismissalList, NewDismissal};
use cratekeeper_domain::{
    AuditCommand, Dismissal, Pattern, PublicAdvisory, Scope, parse_rfc3339, shown,
};
use cratekeeper_services::app::App;
use cratekeeper_services::audit::dismissals::dismissal_to_api;
use futures::future::BoxFuture;
use http::Uri;

use crate::error::ApiError;
use crate::request::body::IncomingBody;
use crate::request::caller::{Caller, visibility_for};
use crate::request::lookup::{no_package, owners};
use crate::request::query::parameter;

/// List dismissals.
///
/// With restricted read permissions, you get only your own and those for single packages that you can read. The scope `admin` shows all.
#[utoipa::path(
    get, path = "/api/v1/audit/dismissals", operation_id = "list_dismissals", tag = "packages",
    responses((status = 200, description = "The dismissals that have not ended, the oldest first.", body = DismissalList)),
    security(("token" = [])),
)]
pub(crate) async fn list(
    State(app): State<Arc<App>>,
    caller: Caller,
) -> Result<Json<DismissalList>, ApiError> {
    caller.authenticate()?;
    caller.may_read()?;
    let visibility = visibility_for(&app, Some(&caller));
    let is_unlimited = visibility.patterns().is_empty();
    let is_administrator = is_unlimited && caller.require(Scope::Admin, None).is_ok();

    let (audit, mut dismissals) = (app.cluster.audit(), Vec::new());
    for recorded in audit.in_force(app.cluster.time_ms()) {
        let is_own = is_unlimited && recorded.author == caller.account.login;
        // A prefix can reveal the names of hidden packages.
        let is_visible = match recorded.dismissal.packages.package() {
            _ if is_own || is_administrator || !visibility.can_hide() => true,
            Some(id) => owners(&app, &visibility, &id)?.is_some(),
            None => false,
        };
        dismissals.extend(is_visible.then(|| dismissal_to_api(recorded)));
    }
    Ok(Json(DismissalList { dismissals }))
}

/// Dismiss an advisory, or what was not checked.
///
/// The dismissal covers only packages that you own at the time of an audit. That of an administrator covers all packages, and malware. Replaces
/// your dismissal with the same advisory and pattern. Needs the scope `yank`.
#[utoipa::path(
    post, path = "/api/v1/audit/dismissals", operation_id = "dismiss_advisory", tag = "packages",
    request_body = NewDismissal,
    responses(
        (status = 200, description = "The dismissal is recorded.", body = Acknowledgment),
        (status = 400, description = "The body is invalid, the end is more than 366 days away, or you have too many dismissals."),
        (status = 403, description = "The token's scopes or patterns do not allow this, or the dismissal would have no effect."),
        (status = 404, description = "The pattern names a single package that does not exist."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn create(
    State(app): State<Arc<App>>,
    caller: Caller,
    body: IncomingBody,
) -> Result<Json<Acknowledgment>, ApiError> {
    caller.authenticate()?;
    dismiss(&app, &caller, &body.json().await?).await?;
    Ok(Json(Acknowledgment::DONE))
}

/// Records a dismissal, unless it clearly has no effect.
pub fn dismiss<'a>(
    app: &'a App,
    caller: &'a Caller,
    wanted: &'a NewDismissal,
) -> BoxFuture<'a, Result<(), ApiError>> {
    Box::pin(async move {
        let until_ms = parse_rfc3339(&wanted.until).ok_or_else(|| {
            let until = shown(&wanted.until);
            ApiError::invalid(format!(
                "invalid end `{until}`: expected a time such as `2027-03-01T00:00:00Z`"
            ))
        })?;
        let packages = Pattern::parse(&wanted.packages)?;

        let is_administrator = caller.require(Scope::Admin, None).is_ok();
        let advisory = wanted.advisory.to_ascii_uppercase();
        if !is_administrator
            && (advisory.starts_with("MAL-") || PublicAdvisory::names_refusal(&advisory))
        {
            return Err(ApiError::forbidden(
                "only administrators can dismiss malware and refusals",
            ));
        }
        if let Some(id) = packages.package() {
            caller.require(Scope::Yank, Some(&id))?;
            let visibility = visibility_for(app, Some(caller));
            let owners = owners(app, &visibility, &id)?.ok_or_else(|| no_package(&id))?;
            if !is_administrator && !app.cluster.access().includes(&owners, &caller.account) {
                return Err(ApiError::forbidden(format!(
                    "only the owners of {} can dismiss its findings",
                    id.in_words()
                )));
            }
        }

        let dismissal = Dismissal {
            advisory: wanted.advisory.clone(),
            packages,
            reason: wanted.reason.clone(),
            until_ms,
        };
        caller.execute(AuditCommand::Dismiss(dismissal)).await?;
        Ok(())
    })
}

/// End a dismissal.
///
/// Ends your own. An administrator ends those of all authors. Needs the scope `yank`.
#[utoipa::path(
    delete, path = "/api/v1/audit/dismissals", operation_id = "end_dismissal", tag = "packages",
    params(
        ("advisory" = String, Query, description = "The ID in the dismissal, or `unchecked`."),
        ("packages" = String, Query, description = "Exactly its pattern."),
    ),
    responses(
        (status = 200, description = "The dismissal has ended.", body = Acknowledgment),
        (status = 400, description = "A parameter is missing or invalid."),
        (status = 403, description = "The token's scopes or patterns do not allow this."),
        (status = 404, description = "There is no such dismissal that you can end."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn end(caller: Caller, uri: Uri) -> Result<Json<Acknowledgment>, ApiError> {
    caller.authenticate()?;
    let required = |key: &str| {
        let missing = || ApiError::invalid(format!("the parameter `{key}` is missing"));
        parameter(uri.query(), key).ok_or_else(missing)
    };
    let command = AuditCommand::EndDismissal {
        advisory: required("advisory")?,
        packages: Pattern::parse(&required("packages")?)?,
    };
    caller.execute(command).await?;
    Ok(Json(Acknowledgment::DONE))
}
