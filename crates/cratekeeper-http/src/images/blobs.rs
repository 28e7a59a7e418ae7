//! Blobs: layers, configurations and other files.

use axum::response::Response;
use cratekeeper_domain::{ContentDigest, ImageChange, ImageName, StoredBlob, Visibility};
use cratekeeper_services::app::App;
use http::Method;
use http::header::{ACCEPT_RANGES, CONTENT_TYPE, LOCATION};

use super::content::read_cached;
use super::repair::must_have_content;
use super::{CONTENT_DIGEST, ImageRequest, manifests};
use crate::error::{ApiError, accepted, temporarily_at};
use crate::request::lookup;
use crate::request::lookup::images::find_in;
use crate::response::caching::revalidated;
use crate::response::file::{Content, FileResponse};
use crate::response::set_header;

pub(super) async fn pull(mut request: ImageRequest, digest: &str) -> Result<Response, ApiError> {
    let reader = request.reader().await?;
    let digest = ContentDigest::parse(digest)?;
    let ImageRequest { app, image, head, .. } = &request;
    let found = find(app, &reader.visibility, image, &digest).await?;
    if found.is_none()
        && manifests::is_wanted_as_blob(head)
        && let Some(manifest) = manifests::as_blob(&request, &reader.visibility, &digest).await?
    {
        return Ok(manifest);
    }
    // Clients do not upload a blob that they find. So one that will soon be removed must be missing for them.
    let is_head = head.method == Method::HEAD;
    let found = found.filter(|blob| !is_head || blob.is_offered(app.cluster.time_ms()));
    let blob = found
        .ok_or_else(|| ApiError::missing(format!("the image `{image}` has no blob {digest}")))?;
    if is_head {
        must_have_content(app, &digest, &blob).await?;
    }

    let open = |part| async move {
        if let Some(url) = app.store.object_url(&blob.object).await? {
            return temporarily_at(&url).map(Content::Redirect);
        }
        let chunks = read_cached(app, blob.object, blob.bytes, &digest, part).await?;
        Ok(Content::stored(digest, (blob.bytes, chunks)))
    };
    let mut response = describe(&request, &digest, blob.bytes).send(open).await?;
    if response.headers().contains_key(LOCATION) {
        return Ok(response);
    }

    let headers = response.headers_mut();
    set_header(headers, CONTENT_DIGEST, &digest.to_string());
    set_header(headers, ACCEPT_RANGES, "bytes");
    // Never a type that the client has chosen, because pages have the same origin.
    set_header(headers, CONTENT_TYPE, "application/octet-stream");
    // The image can lose the blob, or get a reading limit.
    revalidated(lookup::read_access(app, &image.id()), headers);
    Ok(response)
}

pub(super) async fn remove(mut request: ImageRequest, digest: &str) -> Result<Response, ApiError> {
    let caller = request.caller().await?;
    let digest = ContentDigest::parse(digest)?;
    let change = ImageChange::RemoveBlob { digest };
    caller.execute(change.of(request.image)).await?;
    Ok(accepted())
}

/// Returns a blob of an image that the client can see.
pub(super) async fn find(
    app: &App,
    visibility: &Visibility,
    image: &ImageName,
    digest: &ContentDigest,
) -> Result<Option<StoredBlob>, ApiError> {
    find_in(app, visibility, image, |cluster| cluster.read().image_blob(image, digest)).await
}

/// Describes an own or a public blob. Its ETag is its digest.
pub(super) fn describe<'a>(
    ImageRequest { app, head, .. }: &'a ImageRequest,
    digest: &ContentDigest,
    bytes: u64,
) -> FileResponse<'a> {
    FileResponse {
        etag: Some(format!("\"{digest}\"")),
        is_layer: true,
        ..FileResponse::new(
            &app.cached_store,
            &head.method,
            &head.headers,
            digest.checksum(),
            Some(bytes),
        )
    }
}
