//! Public images: decides whether a request is for one of them. Clients name the upstream in the first part of the name, or, like containerd,
//! with its host in `?ns=`.

mod answers;

use std::sync::Arc;

use answers::Pull;
use axum::response::Response;
use cratekeeper_domain::{Format, ImageName, PublicId, shown};
use cratekeeper_formats::image::path::Part;
use cratekeeper_mirror::public::PublicMirror;
use cratekeeper_mirror::public::owner::is_public;
use cratekeeper_services::addresses::{host_in, plain_host, requested_host};
use cratekeeper_services::app::App;
use http::Method;
use url::Url;

use super::ImageRequest;
use super::client::Reader;
use crate::error::ApiError;
use crate::request::lookup::catch_up;
use crate::request::lookup::public_packages::find_public;
use crate::request::query::parameter;

/// Returns `None` if the request is for an image of our own.
pub(super) async fn answer(
    request: &mut ImageRequest,
    part: Part<'_>,
) -> Result<Option<Response>, ApiError> {
    let app = Arc::clone(&request.app);
    if app.mirrors.public(Format::Image).is_none() {
        return Ok(None);
    }
    let is_read = matches!(request.head.method, Method::GET | Method::HEAD)
        && !matches!(part, Part::Uploads | Part::Upload(_));
    if let Some(host) = other_host(request) {
        let reader = request.reader().await?;
        let pull = Box::pin(from_host(request, &reader, &host, is_read, part));
        return pull.await.map(Some);
    }
    if upstream_of(&app, &request.image).is_none() {
        return Ok(None);
    }
    if !is_read {
        request.caller().await?;
        must_be_own(&app, &request.image).await?;
        return Ok(None);
    }
    let reader = request.reader().await?;
    Box::pin(by_name(request, &reader, part)).await
}

/// Returns the host in the name of the image, unless it is ours. containerd sends it to a mirror.
fn other_host(request: &ImageRequest) -> Option<String> {
    let (head, settings) = (&request.head, &request.app.settings);
    let named = parameter(head.uri.query(), "ns").filter(|it| !it.is_empty())?;
    if request.app.mirrors.public_for_host(&named).is_some() {
        return Some(named);
    }
    let host = plain_host(&named);
    let public_url = Url::parse(&settings.public_url).ok();
    let is_ours = public_url.and_then(|it| host_in(&it)).as_ref() == Some(&host)
        || settings.other_urls.has_host(&host)
        || requested_host(&head.uri, &head.headers).is_some_and(|it| plain_host(it) == host);
    (!is_ours).then_some(named)
}

/// Never returns an image of our own, because the client would run it in place of the public one with this name.
async fn from_host(
    request: &ImageRequest,
    reader: &Reader,
    host: &str,
    is_read: bool,
    part: Part<'_>,
) -> Result<Response, ApiError> {
    let Some(mirror) = request.app.mirrors.public_for_host(host) else {
        return Err(ApiError::missing(format!(
            "this registry mirrors no images of `{}`. An administrator can add that host to the `image_hosts` of an upstream, or to `http.other_urls` if it is a name of this registry",
            shown(host)
        )));
    };
    let name = format!("{}/{}", mirror.name, request.image);
    if !is_read {
        return Err(read_only(&name, mirror));
    }
    let Some(id) = find(request, reader, &name).await? else {
        return Err(ApiError::missing(format!(
            "`{name}` is not a public image here: the name is too long, or belongs to this registry"
        )));
    };
    Pull::new(request, reader, mirror).answer(&id, part).await
}

async fn by_name(
    request: &ImageRequest,
    reader: &Reader,
    part: Part<'_>,
) -> Result<Option<Response>, ApiError> {
    let (name, mirror) = (request.image.as_str(), upstream_of(&request.app, &request.image));
    let (Some(mirror), Some(id)) = (mirror, find(request, reader, name).await?) else {
        return Ok(None);
    };
    let pull = Pull::new(request, reader, mirror);
    let long = match mirror.in_library(&id) {
        Some(long) => find(request, reader, &long.to_string()).await.ok().flatten(),
        None => None,
    };
    let answer = match long {
        Some(long) => by_short_name(&pull, mirror, [&id, &long], part).await,
        None => pull.answer(&id, part).await,
    };
    match answer {
        // This node may have learned in the meantime that the name is ours.
        Err(error) if error.is_missing() && find(request, reader, name).await?.is_none() => {
            Ok(None)
        }
        answer => answer.map(Some),
    }
}

/// Clients add `library/` only if they talk to Docker Hub itself. Other registries do have images whose names have one part.
async fn by_short_name(
    pull: &Pull<'_>,
    mirror: &PublicMirror,
    [short, long]: [&PublicId; 2],
    part: Part<'_>,
) -> Result<Response, ApiError> {
    if let Some(meant) = mirror.meant_by(short, long).await? {
        return pull.answer(meant, part).await;
    }
    match pull.answer(short, part).await {
        Err(error) if error.is_missing() => {}
        answer => return answer,
    }
    let response = pull.answer(long, part).await?;
    // A blob can be missing just because no client has pulled its manifest by the short name.
    if matches!(part, Part::Manifest(_)) {
        mirror.note_short_name(long).await?;
    }
    Ok(response)
}

async fn find(
    request: &ImageRequest,
    reader: &Reader,
    name: &str,
) -> Result<Option<PublicId>, ApiError> {
    Ok(find_public(&request.app, &reader.visibility, Format::Image, name).await?.map(|(_, id)| id))
}

fn upstream_of<'a>(app: &'a App, image: &ImageName) -> Option<&'a Arc<PublicMirror>> {
    app.mirrors.public_named(image.group()?).filter(|it| it.upstream.format() == Format::Image)
}

/// Rejects a change below the name of an upstream. One own image there would replace all its public ones.
async fn must_be_own(app: &App, image: &ImageName) -> Result<(), ApiError> {
    let is_theirs = || is_public(&app.cluster, &image.id());
    if let Some(mirror) = upstream_of(app, image)
        && is_theirs()?
    {
        // Someone may just have claimed the name through another node.
        catch_up(app).await?;
        if is_theirs()? {
            return Err(read_only(image.as_str(), mirror));
        }
    }
    Ok(())
}

fn read_only(name: &str, mirror: &PublicMirror) -> ApiError {
    let upstream = &mirror.name;
    ApiError::forbidden(format!(
        "cannot change `{name}`: names that begin with `{upstream}/` are public images of the upstream `{upstream}`. Push to a name in your own namespace"
    ))
}
