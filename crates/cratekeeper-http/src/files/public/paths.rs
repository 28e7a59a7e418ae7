//! `/upstream/NAME/PATH`: the files of an upstream of plain files, such as the repository of a distribution.

use std::sync::Arc;

use axum::Router;
use axum::response::Response;
use axum::routing::get;
use cratekeeper_domain::format::plain::{date_of_version, file_name, version_of_date};
use cratekeeper_domain::{FetchedFile, PolicyVerdict, PublicId};
use cratekeeper_mirror::public::PublicMirror;
use cratekeeper_mirror::public::verdicts::PublicVerdicts;
use cratekeeper_services::app::App;
use http::{Method, StatusCode};

use crate::error::ApiError;
use crate::files::request::PackageRequest;
use crate::request::downloader::note_download;
use crate::request::lookup::must_know_what_is_stored;
use crate::request::lookup::public_packages::must_show_public;
use crate::response::attachment::make_attachment;
use crate::response::caching::freshness;
use crate::response::file::{Content, FileResponse};

/// The router prefers a literal name to `{upstream}`, so this route wins over those of pages and cargo.
pub(in crate::files) fn router(mirror: &Arc<PublicMirror>) -> Router<Arc<App>> {
    let shared = Arc::clone(mirror);
    let answering = move |request: PackageRequest| async move { answer(&request, &shared).await };
    let route = format!("/upstream/{}/{{*path}}", mirror.name);
    Router::new().route(&route, get(answering))
}

/// Answers GET and HEAD.
async fn answer(
    request: &PackageRequest,
    mirror: &Arc<PublicMirror>,
) -> Result<Response, ApiError> {
    let (app, id) = (&request.app, requested(request, mirror)?);
    must_know_what_is_stored(app, mirror.upstream.is_offline()).await?;
    let can_be_fixed = mirror.upstream.can_be_fixed(id.name());
    let known = if can_be_fixed { mirror.known_fixed(&id)? } else { None };
    apply_rules(request, mirror, &id, can_be_fixed && known.is_none()).await?;

    let is_fixed = known.is_some() || (can_be_fixed && mirror.is_fixed(&id).await?);
    let (mut response, modified_ms) = if is_fixed {
        fixed(request, mirror, &id, known.as_ref()).await?
    } else {
        Box::pin(changing(request, mirror, &id)).await?
    };

    if request.method == Method::GET {
        let version = version_of_date(modified_ms);
        note_download(app, request.sender(), &id, &version);
    }
    let headers = response.headers_mut();
    make_attachment(headers);
    // A rule can refuse the path later, so caches must ask before they use their copy.
    freshness(app, headers);
    Ok(response)
}

/// Returns the file that the client wants, if it may read the mirror.
fn requested(request: &PackageRequest, mirror: &PublicMirror) -> Result<PublicId, ApiError> {
    let visibility = request.reader()?;
    if request.uri.query().is_some() {
        let sentence = "invalid URL: mirrors of plain files accept no query. Remove the `?` and what follows it";
        return Err(ApiError::invalid(sentence));
    }
    // Without its slash, the listing of a directory could be stored as a file that never changes.
    if request.has_trailing_slash {
        let sentence = "this mirror lists no directories. Request a file";
        return Err(ApiError::missing(sentence));
    }

    // axum's extractor would decode the path, and so hide an encoded slash.
    let path = request.uri.path().splitn(4, '/').nth(3).unwrap_or_default();
    let id = PublicId::new(mirror.name.clone(), mirror.upstream.format(), path)?;
    must_show_public(&visibility, &id)?;
    Ok(id)
}

/// Rules see no version, because the date of a file is unknown before its fetch. `hide` refuses only a file that `is_new`.
async fn apply_rules(
    request: &PackageRequest,
    mirror: &PublicMirror,
    id: &PublicId,
    is_new: bool,
) -> Result<(), ApiError> {
    let app = &request.app;
    let (policy, now_ms) = (app.cluster.read().policy()?, app.cluster.time_ms());
    let verdicts = PublicVerdicts::with_only(policy, &app.mirrors.osv, id, None, now_ms);
    let Err(refusal) = verdicts.at(None, now_ms).check_file("", id.name(), &mirror.measures) else {
        return Ok(());
    };
    let verdict = verdicts.at(None, now_ms).explain("").verdict;
    if matches!(verdict, PolicyVerdict::Hidden { .. }) && (!is_new || mirror.has_changing(id).await)
    {
        return Ok(());
    }

    mirror.measures.refusals.deny.increment(1);
    Err(request.requester().note_refusal(refusal.into()))
}

async fn fixed(
    request: &PackageRequest,
    mirror: &Arc<PublicMirror>,
    id: &PublicId,
    known: Option<&FetchedFile>,
) -> Result<(Response, Option<u64>), ApiError> {
    let open = |part| mirror.open_fixed(id, known, part);
    // Size and date of a new file arrive with the upstream's response.
    let (bytes, modified_ms, mut arriving) = match known {
        Some(file) => {
            mirror.revalidate(id);
            (Some(file.bytes), date_of_version(&file.version), None)
        }
        None => {
            let file = open(None).await?;
            (file.bytes, file.modified_ms, Some(file.content))
        }
    };
    let PackageRequest { app, method, headers, .. } = request;
    let file = FileResponse {
        modified_ms,
        public: Some((id, file_name(id.name()))),
        ..FileResponse::new(&app.cached_store, method, headers, known.map(|it| it.checksum), bytes)
    };
    let sending = file.send(|part| {
        let opened = arriving.take().filter(|_| part.is_none());
        async move {
            Ok(Content::new(
                bytes,
                match opened {
                    Some(chunks) => chunks,
                    None => open(part).await?.content,
                },
            ))
        }
    });
    let response = sending.await?;

    if request.method == Method::GET && response.status() == StatusCode::OK {
        let was_stored = known.is_some_and(|file| file.object.is_some());
        let downloads = &request.app.downloads;
        downloads.count_mirrored(&mirror.name, was_stored);
    }
    Ok((response, modified_ms))
}

async fn changing(
    request: &PackageRequest,
    mirror: &Arc<PublicMirror>,
    id: &PublicId,
) -> Result<(Response, Option<u64>), ApiError> {
    let PackageRequest { app, method, headers, .. } = request;
    let found = &mirror.find_changing(id, app.settings.request_timeout).await?;
    let file = FileResponse {
        modified_ms: found.modified_ms(),
        is_fixed: false,
        public: Some((id, file_name(id.name()))),
        ..FileResponse::new(&app.cached_store, method, headers, found.checksum(), found.bytes)
    };
    let sending = file.send(|part| async move {
        Ok(Content::new(found.bytes, mirror.open_changing(id, found, part).await?))
    });
    Ok((sending.await?, found.modified_ms()))
}
