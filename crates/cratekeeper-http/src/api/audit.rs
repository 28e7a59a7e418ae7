//! `/api/v1/package/audit` and `/api/v1/audit`: the known vulnerabilities of a release or a file, and what was not checked.

mod release;

use std::sync::Arc;

use axum::Json;
use axum::extract::{Request, State};
use cratekeeper_api::AuditReport;
use cratekeeper_domain::{PackageId, Visibility};
use cratekeeper_services::app::App;
use cratekeeper_services::audit::dismissals::Dismissals;
use cratekeeper_services::audit::gaps::Gap;
use cratekeeper_services::audit::problems::Examiner;
use cratekeeper_services::audit::report::{Contents, audit};
use futures::future::BoxFuture;
use http::Uri;
use tokio::runtime::Handle;

use crate::api::package::{PackageParameter, ReleaseParameter};
use crate::api::sbom::{READING, name_ecosystems, note_listed, receive};
use crate::error::ApiError;
use crate::request::caller::{Caller, visibility_for};
use crate::request::extractors::KnownReader;
use crate::request::lookup::releases::resolve;
use crate::request::lookup::{as_published, catch_up, owners};
use crate::request::query::{flag, parameter};
use crate::request::read_blocking::read_blocking;

/// Audit a release.
///
/// Compares its SBOMs and its direct dependencies with the current advisories. For an index, this covers all platforms. The release is clean only if `gaps` is
/// empty, too.
#[utoipa::path(
    get, path = "/api/v1/package/audit", operation_id = "audit_release", tag = "packages",
    params(
        PackageParameter, ReleaseParameter,
        ("all" = Option<bool>, Query, description = "If true, also list the folded findings."),
    ),
    responses(
        (status = 200, description = "The findings, and what was not checked.", body = AuditReport),
        (status = 400, description = "A parameter is missing or invalid."),
        (status = 404, description = "There is no such package or release."),
    ),
    security((), ("token" = [])),
)]
pub(crate) async fn show(
    State(app): State<Arc<App>>,
    KnownReader(caller): KnownReader,
    uri: Uri,
) -> Result<Json<AuditReport>, ApiError> {
    let id = PackageParameter::read(&uri)?;
    let reference = parameter(uri.query(), "version")
        .ok_or_else(|| ApiError::invalid("the parameter `version` is missing"))?;

    // A node that is cut off could audit the image that a tag named before, or lack a list.
    catch_up(&app).await?;
    let visibility = visibility_for(&app, caller.as_ref());
    let report = of_release(&app, &visibility, &id, &reference, wants_all(&uri)).await?;
    Ok(Json(report))
}

/// Audits the release with this version, tag or digest. `all` also lists folded findings.
pub fn of_release<'a>(
    app: &'a Arc<App>,
    visibility: &'a Visibility,
    id: &'a PackageId,
    reference: &'a str,
    all: bool,
) -> BoxFuture<'a, Result<AuditReport, ApiError>> {
    Box::pin(async move {
        let parts = resolve(app, visibility, id, reference, None).await?;
        let published = as_published(app, id.clone())?;

        let package = published.clone();
        let version = parts[0].release.clone();
        let examining = read_blocking(app, move |app| {
            let mut examiner = Examiner::new(app)?;
            Ok(Handle::current().block_on(examiner.of_release(&package, &version))?)
        });
        let dependencies = examining.await?;

        let _turn = READING.acquire().await;
        let contents =
            Contents { dependencies, ..release::contents(app, &published, &parts).await? };
        let dismissals = Dismissals::of(&app.cluster, &published)?;
        let report = compare(app, visibility.clone(), contents, dismissals, all).await?;
        let release = (parts.len() == 1).then(|| parts[0].release.clone());
        Ok(AuditReport { release, ..report })
    })
}

/// Audit an SBOM without storing it.
///
/// The registry begins to read the advisories of ecosystems that no list has named before. Needs a token.
#[utoipa::path(
    post, path = "/api/v1/audit", operation_id = "audit_file", tag = "packages",
    params(
        ("id" = Option<String>, Query, description = "Apply the dismissals of this package. If it does not exist, your own and those of administrators count."),
        ("all" = Option<bool>, Query, description = "If true, also list the folded findings."),
    ),
    request_body(content_type = "application/octet-stream", description = "CycloneDX as JSON or XML, or SPDX 2 as JSON. Its content type does not matter."),
    responses(
        (status = 200, description = "The findings, and what was not checked.", body = AuditReport),
        (status = 400, description = "The ID is invalid, or the body is not an SBOM."),
        (status = 413, description = "The SBOM has more than 32 MiB or 50,000 packages."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn file(
    State(app): State<Arc<App>>,
    caller: Caller,
    request: Request,
) -> Result<Json<AuditReport>, ApiError> {
    caller.authenticate()?;
    caller.may_read()?;

    let visibility = visibility_for(&app, Some(&caller));
    let all = wants_all(request.uri());
    let named = parameter(request.uri().query(), "id").map(|text| PackageId::parse(&text));
    let mut dismissals = Dismissals::default();
    if let Some(id) = named.transpose()? {
        if app.cluster.can_see_package(&visibility, &id)? {
            dismissals = Dismissals::of(&app.cluster, &id)?;
        }
        if owners(&app, &visibility, &id)?.is_none() {
            dismissals.add_own(&app.cluster, &id, &caller.account.login);
        }
    }

    let received = receive(&app, &caller, request).await?;
    name_ecosystems(&app, &caller, &received).await?;
    let list = note_listed(&app, caller, received).await?;

    let gaps = Gap::in_list(&list, None);
    let contents = Contents {
        is_partial: list.is_partial(),
        list,
        gaps: gaps.iter().map(|gap| gap.to_api(None)).collect(),
        is_file: true,
        ..Contents::default()
    };
    let report = compare(&app, visibility, contents, dismissals, all).await?;
    Ok(Json(report))
}

async fn compare(
    app: &Arc<App>,
    visibility: Visibility,
    contents: Contents,
    dismissals: Dismissals,
    all: bool,
) -> Result<AuditReport, ApiError> {
    app.compute(move |app| Ok(audit(app, &visibility, contents, &dismissals, all)?)).await
}

fn wants_all(uri: &Uri) -> bool {
    flag(uri.query(), "all")
}
