//! Publishes and changes of npm packages. Clients change warnings and remove versions by sending back the whole document of the package, so each change
//! names the position that the client has read.

use axum::response::{IntoResponse, Response};
use cratekeeper_base::spawn_blocking;
use cratekeeper_domain::limits::{MARKS_PER_REQUEST_MAX, NPM_DOCUMENT_BYTES_MAX};
use cratekeeper_domain::{Package, PackageChange, PackageId, Rejection, Scope, VersionMark};
use cratekeeper_formats::npm;
use cratekeeper_formats::npm::body::Body as PublishBody;
use cratekeeper_formats::npm::request::{self, Change, Request};
use cratekeeper_services::storage::quotas::FullQuota;

use super::done;
use crate::error::{ApiError, NPM_NOTICE};
use crate::files::request::PackageRequest;
use crate::files::upload::{admit, publish, receive};
use crate::request::body::IncomingBody;
use crate::request::caller::visibility_for;
use crate::request::lookup::public_packages::must_leave_public_scope;
use crate::request::lookup::{catch_up, package, visible_parts};
use crate::uploads::quotas::{may_be_exempt, refusal};

const PROVENANCE_DROPPED: &str = "The registry has published the package without its provenance statement, because it does not store those. Turn off `provenance`.";

/// Publishes a version, or changes warnings about versions.
pub(super) async fn publish_or_warn(
    request: &PackageRequest,
    id: &PackageId,
    body: IncomingBody,
) -> Result<Response, ApiError> {
    let obstacle = obstacle_to_tarball(request, id).await?;
    let (mut parser, mut is_refused) = (PublishBody::default(), None);
    let receiving = receive(request, body, |piece| {
        let tarball = parser.feed(piece)?;
        let refuses =
            || obstacle.as_ref().is_some_and(|it| it.refuses(request, id, parser.version()));
        if !tarball.is_empty() && *is_refused.get_or_insert_with(refuses) {
            return Err(Rejection::forbidden("it may not publish"));
        }
        Ok(tarball.into())
    });
    let outcome = receiving.await;
    let received = match obstacle.filter(|_| is_refused == Some(true)) {
        Some(Obstacle::Rights(refused)) => return Err(refused),
        Some(Obstacle::Quota(quota)) => {
            return Err(refusal(&request.app, request.caller()?, &quota).await);
        }
        None => outcome?,
    };
    match parse(id, parser.finish()?).await? {
        Request::Publish(publication) => {
            publication.must_match(&received.hashes)?;
            let tag = publication.tag.clone();
            let notice = publication.has_provenance.then_some([(NPM_NOTICE, PROVENANCE_DROPPED)]);
            publish(request, received, tag, move |file, bytes| publication.validate(file, bytes))
                .await?;
            Ok((notice, done()).into_response())
        }
        Request::Change(change) => {
            let seen = change.seen()?;
            mark(request, id, seen, |package| change.warnings(id, package)).await
        }
    }
}

/// Why a request may change warnings, but not contain a tarball.
enum Obstacle {
    Rights(ApiError),
    Quota(FullQuota),
}

impl Obstacle {
    /// `version` is the one that the request has named before its tarball. If in doubt, the quota is checked after the upload.
    fn refuses(&self, request: &PackageRequest, id: &PackageId, version: Option<&str>) -> bool {
        let is_new = |it| may_be_exempt(&request.app.cluster, id, it, None).is_ok_and(|may| !may);
        matches!(self, Obstacle::Rights(_)) || version.is_some_and(is_new)
    }
}

/// Returns why the caller may not publish, if it may still change warnings. These need another right, and not all clients say in advance what they
/// send. Fails if the caller may do neither.
async fn obstacle_to_tarball(
    request: &PackageRequest,
    id: &PackageId,
) -> Result<Option<Obstacle>, ApiError> {
    let admitting = async {
        let quota = admit(request, id).await?;
        must_leave_public_scope(&request.app, request.caller()?, id).await?;
        Ok::<_, ApiError>(quota)
    };
    let refused = match admitting.await {
        Ok(quota) => return Ok(quota.map(Obstacle::Quota)),
        Err(refused) => refused,
    };
    match request.caller()?.require(Scope::Yank, Some(id)) {
        Ok(()) => Ok(Some(Obstacle::Rights(refused))),
        Err(may_not_warn) if is_deprecation(request) => Err(may_not_warn),
        Err(_) => Err(refused),
    }
}

/// Returns whether the client runs `deprecate` or `undeprecate`. Not all clients name their command.
pub(super) fn is_deprecation(request: &PackageRequest) -> bool {
    let command = request.headers.get("npm-command");
    command.is_some_and(|command| command.as_bytes().ends_with(b"deprecate"))
}

/// Yanks the versions that are missing in the document that a client sends back.
pub(super) async fn yank_missing(
    request: &PackageRequest,
    id: &PackageId,
    seen: &str,
    body: IncomingBody,
) -> Result<Response, ApiError> {
    request.caller()?;
    let document = body.read_up_to(NPM_DOCUMENT_BYTES_MAX).await?;
    let Request::Change(change) = parse(id, document).await? else {
        return Err(ApiError::invalid(
            "this address only removes versions; publish without a revision",
        ));
    };
    let yanks = |package: &Package| Change::yanks(&change, id, package);
    mark(request, id, position(seen)?, yanks).await
}

pub(super) async fn yank_all(
    request: &PackageRequest,
    id: &PackageId,
    seen: &str,
) -> Result<Response, ApiError> {
    let yanks = |package: &Package| Ok(request::yank_all(package));
    mark(request, id, position(seen)?, yanks).await
}

pub(super) async fn set_tag(
    request: &PackageRequest,
    id: &PackageId,
    tag: &str,
    body: IncomingBody,
) -> Result<Response, ApiError> {
    let caller = request.caller()?;
    let version: String = body.json().await?;
    npm::tag::validate(tag)?;
    let change =
        PackageChange::SetTag { tag: tag.to_owned(), version: Some(npm::clean_version(&version)?) };
    caller.execute(change.of(id.clone())).await?;
    Ok(done())
}

pub(super) async fn remove_tag(
    request: &PackageRequest,
    id: &PackageId,
    tag: &str,
) -> Result<Response, ApiError> {
    let tag = tag.to_owned();
    let change = PackageChange::SetTag { tag, version: None };
    request.caller()?.execute(change.of(id.clone())).await?;
    Ok(done())
}

/// Parses a document that can describe thousands of versions.
async fn parse(id: &PackageId, document: Vec<u8>) -> Result<Request, ApiError> {
    let id = id.clone();
    Ok(spawn_blocking(move || Request::parse(&id, &document)).await??)
}

fn position(revision: &str) -> Result<u64, ApiError> {
    revision.parse().map_err(|_| {
        ApiError::invalid("invalid revision: expected the `_rev` of the package's document")
    })
}

/// Marks versions. `marks` compares what the client wants with the package as the client has read it.
async fn mark(
    request: &PackageRequest,
    id: &PackageId,
    seen: u64,
    marks: impl Fn(&Package) -> Result<Vec<VersionMark>, Rejection>,
) -> Result<Response, ApiError> {
    let caller = request.caller()?;
    let (app, visibility) = (&request.app, visibility_for(&request.app, Some(caller)));
    let known = visible_parts(app, &visibility, id, &[])?;
    if known.is_none_or(|known| known.position < seen) {
        catch_up(app).await?;
    }
    let package = package(app, &visibility, id)?;
    let mut marks = marks(&package)?;
    if package.position != seen {
        // Only for the leader's answer, which says that the client must read the package again.
        marks.clear();
    }
    let change = |marks: &[VersionMark], seen| {
        let (marks, seen) = (marks.to_vec(), Some(seen));
        PackageChange::Mark { marks, seen }.of(id.clone())
    };
    let mut commands = marks.chunks(MARKS_PER_REQUEST_MAX);
    let first = change(commands.next().unwrap_or_default(), seen);
    let mut executed = caller.execute(first).await?;
    let mut position = seen;
    for marks in commands {
        // The package may only have changed by the commands before. Otherwise, the document of the client is outdated now.
        position += executed.events.len() as u64;
        executed = caller.execute_another(change(marks, position)).await?;
    }
    Ok(done())
}
