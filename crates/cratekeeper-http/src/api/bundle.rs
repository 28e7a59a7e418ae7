//! `/api/v1/upstreams/{upstream}/bundle…`: transfers public packages between registries, without their upstream.

pub(crate) mod advisories;
pub(crate) mod document;
pub(crate) mod file;
pub(crate) mod package;
pub(crate) mod record;

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::Json;
use axum::body::Body;
use axum::extract::{FromRequestParts, Path};
use axum::response::{IntoResponse, Response};
use cratekeeper_api::{BundleContents, BundlePosition, ExportablePackage};
use cratekeeper_base::spawn_blocking;
use cratekeeper_cluster::{Cluster, CommandOutcome, ReadError};
use cratekeeper_domain::{
    Actor, Checksum, PolicyCommand, PolicyEvent, PublicCommand, PublicId, StreamId, UpstreamName,
    shown,
};
use cratekeeper_mirror::public::PublicMirror;
use cratekeeper_mirror::public::owner::{is_public, must_be_public};
use cratekeeper_services::app::App;
use http::Uri;
use http::header::{CACHE_CONTROL, CONTENT_TYPE};
use http::request::Parts;
use serde::Deserialize;

use crate::error::ApiError;
use crate::request::body::IncomingBody;
use crate::request::confirmed::ConfirmedCaller;
use crate::request::extractors::Admin;
use crate::request::query::{number, parameter};

#[derive(Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Path)]
pub(crate) struct UpstreamPath {
    /// Name of an upstream of public packages.
    #[param(example = "npm")]
    upstream: String,
}

/// A request about an upstream of public packages that this node has.
pub(crate) struct BundleRequest {
    app: Arc<App>,
    mirror: Arc<PublicMirror>,
    uri: Uri,
}

impl FromRequestParts<Arc<App>> for BundleRequest {
    type Rejection = Response;

    async fn from_request_parts(parts: &mut Parts, app: &Arc<App>) -> Result<Self, Response> {
        let path = Path::from_request_parts(parts, app).await;
        let Path(UpstreamPath { upstream }) = path.map_err(IntoResponse::into_response)?;
        let mirror = app.mirrors.public_named(&upstream).ok_or_else(|| {
            ApiError::missing(format!(
                "this node has no upstream `{}` of public packages; add it to the configuration of every node",
                shown(&upstream)
            ))
            .into_response()
        })?;
        Ok(BundleRequest {
            app: Arc::clone(app),
            mirror: Arc::clone(mirror),
            uri: parts.uri.clone(),
        })
    }
}

impl BundleRequest {
    /// Returns the package in the parameter `name`, which may be private.
    fn id(&self) -> Result<PublicId, ApiError> {
        let (upstream, format) = (self.mirror.name.clone(), self.mirror.upstream.format());
        Ok(PublicId::new(upstream, format, &self.required("name")?)?)
    }

    /// Like [`BundleRequest::id`], but fails for a private name.
    fn public_id(&self) -> Result<PublicId, ApiError> {
        let id = self.id()?;
        must_be_public(&self.app.cluster, &id)?;
        Ok(id)
    }

    fn required(&self, key: &str) -> Result<String, ApiError> {
        parameter(self.uri.query(), key).filter(|it| !it.is_empty()).ok_or_else(|| absent(key))
    }

    fn required_number(&self, key: &str) -> Result<u64, ApiError> {
        number(self.uri.query(), key)?.ok_or_else(|| absent(key))
    }

    fn since_ms(&self) -> Result<u64, ApiError> {
        Ok(number(self.uri.query(), "since_ms")?.unwrap_or(0))
    }

    fn checksum(&self) -> Result<Checksum, ApiError> {
        checksum(&self.uri)
    }

    async fn verify(&self, body: IncomingBody, bytes_max: usize) -> Result<Vec<u8>, ApiError> {
        verify(&self.uri, body, bytes_max).await
    }
}

fn checksum(uri: &Uri) -> Result<Checksum, ApiError> {
    let text = parameter(uri.query(), "sha256").filter(|it| !it.is_empty());
    Ok(Checksum::parse(&text.ok_or_else(|| absent("sha256"))?)?)
}

/// Reads a body into memory, and compares it with the parameter `sha256`.
async fn verify(uri: &Uri, body: IncomingBody, bytes_max: usize) -> Result<Vec<u8>, ApiError> {
    let expected = checksum(uri)?;
    let bytes = body.read_up_to(bytes_max).await?;
    let (received, content) = spawn_blocking(move || (Checksum::of(&bytes), bytes)).await?;
    must_match(received, expected)?;
    Ok(content)
}

/// List what a bundle can contain for an upstream.
///
/// `cratekeeper upstream export` sends this and the requests below it. Needs the scope `admin`.
#[utoipa::path(
    get, path = "/api/v1/upstreams/{upstream}/bundle", operation_id = "list_bundle_contents", tag = "mirrors",
    params(
        UpstreamPath,
        ("since_ms" = Option<u64>, Query, description = "List only records that have changed since this time, in milliseconds since 1970. Default: 0."),
    ),
    responses(
        (status = 200, description = "The packages and the records.", body = BundleContents),
        (status = 400, description = "A parameter is invalid."),
        (status = 403, description = "The token does not have the scope `admin`."),
        (status = 404, description = "There is no such upstream of public packages."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn contents(
    // Another node may have returned the events, so this one must not be behind.
    _admin: ConfirmedCaller<Admin>,
    request: BundleRequest,
) -> Result<Json<BundleContents>, ApiError> {
    let (app, mirror) = (&request.app, &request.mirror);
    let since_ms = request.since_ms()?;
    // Builds also read the metadata of packages that they never download, and no event names those.
    let described = mirror.documents.packages().await?;
    let reading = for_each_package(app, &mirror.name, described, |cluster, id| {
        Ok(vec![exportable(cluster, id)?])
    });
    let packages = reading.await?;
    let records = if mirror.upstream.format().facts().mirrors_paths {
        // Without packages, the client cannot tell whether an earlier bundle has had this upstream.
        record::changing_files(mirror, if packages.is_empty() { 0 } else { since_ms }).await?
    } else if packages.is_empty() {
        // An unused upstream whose advisories cannot be read must not stop the export of others.
        Vec::new()
    } else {
        record::names(app, mirror, since_ms).await?
    };
    Ok(Json(BundleContents { packages, records }))
}

fn exportable(cluster: &Cluster, id: &PublicId) -> Result<ExportablePackage, ReadError> {
    let before_second = cluster.stream_events(&StreamId::Public(id.clone()), Some(2), 1)?;
    Ok(ExportablePackage {
        name: id.name().to_owned(),
        sequence: cluster.read().public_sequence(id)?,
        first_sequence: before_second.first().map_or(0, |it| it.sequence),
    })
}

/// Begin or complete the import of an upstream's packages.
///
/// Without `until`, it only checks whether the registry can import them. `cratekeeper upstream import` sends this and the requests below it.
/// Needs the scope `admin`.
#[utoipa::path(
    post, path = "/api/v1/upstreams/{upstream}/bundle", operation_id = "follow_bundle", tag = "mirrors",
    params(
        UpstreamPath,
        ("history" = String, Query, description = "ID of the other registry's history."),
        ("after" = Option<u64>, Query, description = "Sequence number in that history up to which earlier bundles must have brought the packages. Default: 0."),
        ("until" = Option<u64>, Query, description = "Last sequence number in the bundle. Completes the import."),
    ),
    responses(
        (status = 200, description = "How far the packages were imported before.", body = BundlePosition),
        (status = 400, description = "A parameter is invalid."),
        (status = 403, description = "The token does not have the scope `admin`."),
        (status = 404, description = "There is no such upstream of public packages."),
        (status = 409, description = "An earlier bundle is missing."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn follow(
    ConfirmedCaller(Admin(caller)): ConfirmedCaller<Admin>,
    request: BundleRequest,
) -> Result<Json<BundlePosition>, ApiError> {
    let (app, mirror) = (&request.app, &request.mirror);
    // Each upstream has its own position, because a bundle or an import can leave it out. Both parts must fit into the ID of a history.
    let (other, upstream) = (request.required("history")?, mirror.name.as_str());
    let history = format!("{other:.16}/{upstream:.47}");
    let after = number(request.uri.query(), "after")?.unwrap_or(0);
    let policy = app.cluster.read().policy()?;
    policy.check_bundle(&history, after)?;
    let imported_until = policy.imported_until(&history);
    if let Some(until) = number(request.uri.query(), "until")?.filter(|it| imported_until < *it) {
        let events = vec![PolicyEvent::BundleImported { history, after, until }];
        caller.execute(PolicyCommand::Import { events }).await?;
    }
    Ok(Json(BundlePosition { imported_until }))
}

/// Joins what `read` returns for the packages of an upstream that are in use, and for `others`. Leaves out private names.
async fn for_each_package<T: Send + 'static>(
    app: &App,
    upstream: &UpstreamName,
    others: Vec<PublicId>,
    read: impl Fn(&Cluster, &PublicId) -> Result<Vec<T>, ReadError> + Send + 'static,
) -> Result<Vec<T>, ApiError> {
    let (cluster, wanted) = (app.cluster.clone(), upstream.clone());
    spawn_blocking(move || {
        let mut all = Vec::new();
        for id in BTreeSet::from_iter(cluster.read().public_packages()?.into_iter().chain(others)) {
            if *id.upstream() == wanted && is_public(&cluster, id.package())? {
                all.extend(read(&cluster, &id)?);
            }
        }
        Ok(all)
    })
    .await?
}

fn absent(key: &str) -> ApiError {
    ApiError::invalid(format!("the parameter `{key}` is missing"))
}

fn must_match(received: Checksum, expected: Checksum) -> Result<(), ApiError> {
    if received == expected {
        return Ok(());
    }
    Err(ApiError::invalid(format!(
        "the body has the SHA-256 {received} instead of {expected}; nothing was stored"
    )))
}

/// Executes a command in the name of the registry, as a mirror does.
async fn execute(app: &App, command: PublicCommand) -> Result<CommandOutcome, ApiError> {
    let limit = app.settings.publish_deadline;
    Ok(app.cluster.execute_within(Actor::default(), command.into(), limit).await?)
}

fn binary(body: impl Into<Body>) -> Response {
    let headers = [(CONTENT_TYPE, "application/octet-stream"), (CACHE_CONTROL, "no-store")];
    (headers, body.into()).into_response()
}
