//! Uploads of blobs. A node keeps nothing about them: each answer contains an address that names the parts that the image already has, so every
//! node can continue an upload.

mod progress;

use axum::body::{Body, HttpBody};
use axum::response::Response;
use cratekeeper_domain::{ContentDigest, ImageChange, ImageName, StoredBlob};
use cratekeeper_formats::image::hash::ContentHasher;
use cratekeeper_formats::image::range;
use http::HeaderName;
use http::header::{CONTENT_RANGE, LOCATION, RANGE};
use progress::Progress;
use tracing::Instrument;

use super::blobs::find;
use super::content::{NewContent, must_fit};
use super::repair::{is_missing_now, lacks_blob, repair_blob};
use super::{CONTENT_DIGEST, ImageRequest};
use crate::error::{ApiError, accepted, created, no_content};
use crate::limits::{IMAGE_PART_BYTES_MIN, IMAGE_UPLOAD_TIME_MAX, MOUNTED_FROM_MAX};
use crate::request::body::IncomingBody;
use crate::request::caller::{Caller, visibility_for};
use crate::request::lookup::images::find_now;
use crate::request::query::parameter;
use crate::response::set_header;
use crate::uploads::missing::is_missing;
use crate::uploads::quotas::admit_blob;

const PART_BYTES_MIN: HeaderName = HeaderName::from_static("oci-chunk-min-length");

/// `POST`: begins an upload, unless the blob is in the body or another image has it.
pub(super) async fn begin(mut request: ImageRequest, body: Body) -> Result<Response, ApiError> {
    let caller = request.pusher().await?;
    let query = request.head.uri.query();
    let announced = parameter(query, "mount").or_else(|| parameter(query, "digest"));
    let known = announced.and_then(|it| ContentDigest::parse(&it).ok());
    admit_blob(&request.app, &caller, &request.image, known.as_ref()).await?;

    if let Some(digest) = parameter(query, "mount") {
        let digest = parse_digest(&digest)?;
        let from = parameter(query, "from");
        if mount(&request, &caller, digest, from.as_deref()).await? {
            return stored(&request.image, &digest);
        }
    } else if let Some(digest) = parameter(query, "digest") {
        let digest = parse_digest(&digest)?;
        // Some clients send the digest, but then wait for an address.
        let is_complete = !body.is_end_stream() || ContentHasher::like(&digest).finish() == digest;
        if is_complete {
            let progress = Progress::new(query)?;
            return store(&request, &caller, &progress, digest, body).await;
        }
    }
    let progress = Progress::new(query)?;
    let mut response = continued(accepted(), &request.image, &progress);
    let bytes_min = IMAGE_PART_BYTES_MIN.to_string();
    set_header(response.headers_mut(), PART_BYTES_MIN, &bytes_min);
    Ok(response)
}

/// `GET`: returns how much has arrived.
pub(super) async fn state(mut request: ImageRequest, upload: &str) -> Result<Response, ApiError> {
    let caller = request.pusher().await?;
    let progress = Progress::load(&request, &caller, upload).await?;
    Ok(continued(no_content(), &request.image, &progress))
}

/// `DELETE`: ends an upload. What has arrived is removed a day later.
pub(super) async fn cancel(mut request: ImageRequest, upload: &str) -> Result<Response, ApiError> {
    let caller = request.pusher().await?;
    Progress::load(&request, &caller, upload).await?;
    Ok(no_content())
}

/// `PATCH`: stores a part as a blob of its own.
pub(super) async fn append(
    mut request: ImageRequest,
    upload: &str,
    body: Body,
) -> Result<Response, ApiError> {
    let caller = request.pusher().await?;
    admit_blob(&request.app, &caller, &request.image, None).await?;
    let mut progress = Progress::load(&request, &caller, upload).await?;
    let received = receive(&request, &caller, &progress, progress.hasher()?, body).await;
    let content = received.map_err(|error| error.after_parts(progress.bytes()))?;
    if content.bytes > 0 {
        let (digest, bytes) = (content.digest(), content.bytes);
        add_blob(&request, &caller, content).await?;
        progress.add(&request, &caller, digest, bytes).await?;
    }
    Ok(continued(accepted(), &request.image, &progress))
}

/// `PUT`: completes a blob. The body can contain its last part, or all of it.
pub(super) async fn finish(
    mut request: ImageRequest,
    upload: &str,
    body: Body,
) -> Result<Response, ApiError> {
    let caller = request.pusher().await?;
    let digest = parameter(request.head.uri.query(), "digest").unwrap_or_default();
    let digest = parse_digest(&digest)?;
    admit_blob(&request.app, &caller, &request.image, Some(&digest)).await?;
    let mut progress = Progress::load(&request, &caller, upload).await?;
    if progress.bytes() == 0 {
        return store(&request, &caller, &progress, digest, body).await;
    }
    if !body.is_end_stream() {
        // The client may be gone when all earlier parts are copied.
        let received = receive(&request, &caller, &progress, progress.hasher()?, body).await;
        let last = received.map_err(|error| error.after_parts(progress.bytes()))?;
        if last.bytes > 0 {
            let (part, bytes) = (last.digest(), last.bytes);
            add_another_blob(&request, &caller, last).await?;
            progress.add(&request, &caller, part, bytes).await?;
        }
    }
    if progress.is_only(&digest) {
        return stored(&request.image, &digest);
    }
    let bytes = progress.bytes();
    Box::pin(join(request, caller, progress, digest))
        .await
        .map_err(|error| error.after_parts(bytes))
}

/// Joins the parts of a blob. That takes longer than some balancers wait, so it continues without the client, which finds the blob when it tries again.
async fn join(
    request: ImageRequest,
    caller: Caller,
    progress: Progress,
    digest: ContentDigest,
) -> Result<Response, ApiError> {
    let turns = &request.images.joined;
    let turn = turns.of((request.image.clone(), digest)).lock_owned().await;
    if is_joined(&request, &caller, &progress, &digest).await? {
        return stored(&request.image, &digest);
    }
    let joining = async move {
        let _turn = turn;
        let (app, images) = (&request.app, &request.images);
        let admitted = images.space.take_for_object(app, &caller).await?;
        let hasher = ContentHasher::like(&digest);
        let mut content = images.begin_content(app, hasher, admitted).await?;
        progress.copy_to(&mut content, &request, &caller).await?;
        complete(&request, &caller, content, digest).await
    };
    tokio::spawn(joining.in_current_span()).await?
}

/// Returns whether an earlier request has joined these parts.
async fn is_joined(
    request: &ImageRequest,
    caller: &Caller,
    progress: &Progress,
    digest: &ContentDigest,
) -> Result<bool, ApiError> {
    let (app, image) = (&request.app, &request.image);
    let visibility = visibility_for(app, Some(caller));
    let known =
        find_now(app, &visibility, image, |cluster| cluster.read().image_blob(image, digest));
    let is_same = |blob: &StoredBlob| {
        blob.bytes == progress.bytes() && blob.is_offered(app.cluster.time_ms())
    };
    match known?.filter(is_same) {
        Some(blob) => Ok(!is_missing_now(app, blob.object, blob.bytes).await?),
        None => Ok(false),
    }
}

/// Stores a blob that consists only of the body.
async fn store(
    request: &ImageRequest,
    caller: &Caller,
    progress: &Progress,
    digest: ContentDigest,
    body: Body,
) -> Result<Response, ApiError> {
    let hasher = ContentHasher::like(&digest);
    let content = receive(request, caller, progress, hasher, body).await?;
    complete(request, caller, content, digest).await
}

/// Writes the body, which is the next part of an upload, to a new object.
async fn receive(
    request: &ImageRequest,
    caller: &Caller,
    progress: &Progress,
    hasher: ContentHasher,
    body: Body,
) -> Result<NewContent, ApiError> {
    let mut part = Part::expect(request, body, progress)?;
    let (app, images) = (&request.app, &request.images);
    let admitted = images.space.take_for_object(app, caller).await?;
    // Joining copies the earlier parts, so an upload that cannot be completed ends here.
    let announced = part.incoming.claimed_bytes.unwrap_or(0);
    app.store.must_have_space(progress.bytes() + announced).await?;

    let mut content = images.begin_content(app, hasher, admitted).await?;
    content.receive(&mut part.incoming).await?;
    part.must_have(content.bytes)?;
    let bytes_max = images.settings.blob_bytes_max;
    must_fit(progress.bytes() + content.bytes, bytes_max)?;
    Ok(content)
}

/// Adds a blob to the image if it has the digest that the client has sent.
async fn complete(
    request: &ImageRequest,
    caller: &Caller,
    content: NewContent,
    digest: ContentDigest,
) -> Result<Response, ApiError> {
    let found = content.digest();
    if found != digest {
        let sentence =
            format!("the digest of the uploaded bytes is {found}, not {digest}; push again");
        return Err(ApiError::invalid(sentence).or_codes("DIGEST_INVALID", ""));
    }
    add_blob(request, caller, content).await?;
    stored(&request.image, &digest)
}

/// Makes new content a blob of the image. If manifests name the blob already, the image keeps its object, which may need a repair.
async fn add_blob(
    request: &ImageRequest,
    caller: &Caller,
    content: NewContent,
) -> Result<(), ApiError> {
    let blob = content.finish_blob().await?;
    caller.execute(blob.change().of(request.image.clone())).await?;
    repair_blob(request, blob).await
}

/// Like [`add_blob`], for the further blobs of a request.
async fn add_another_blob(
    request: &ImageRequest,
    caller: &Caller,
    content: NewContent,
) -> Result<(), ApiError> {
    let blob = content.finish_blob().await?;
    let command = blob.change().of(request.image.clone());
    caller.execute_another(command).await?;
    repair_blob(request, blob).await
}

/// Takes the blob from another image, if the caller can read one that has it. Returns whether that has worked. If an object is missing,
/// the client must upload the blob, because only that repairs it.
async fn mount(
    request: &ImageRequest,
    caller: &Caller,
    digest: ContentDigest,
    from: Option<&str>,
) -> Result<bool, ApiError> {
    let app = &request.app;
    if caller.may_read().is_err() || lacks_blob(app, &request.image, &digest).await? {
        return Ok(false);
    }
    let visibility = visibility_for(app, Some(caller));
    let named = from.and_then(|from| ImageName::parse(from).ok());
    let others = app.cluster.read().images_with_blob(&digest, MOUNTED_FROM_MAX)?;
    for from in named.into_iter().chain(others) {
        let found =
            find_now(app, &visibility, &from, |cluster| cluster.read().image_blob(&from, &digest));
        let Some(blob) = found?.filter(|blob| blob.is_offered(app.cluster.time_ms())) else {
            continue;
        };
        if is_missing(app, blob.object, blob.bytes).await? {
            return Ok(false);
        }
        let change = ImageChange::MountBlob { digest, from };
        return match caller.execute(change.of(request.image.clone())).await {
            Ok(_) => Ok(true),
            // It was removed in the meantime.
            Err(error) if error.is_missing() => Ok(false),
            Err(error) => Err(error),
        };
    }
    Ok(false)
}

/// The body of a request, which is one part of an upload.
struct Part {
    incoming: IncomingBody,
    /// Size that the client has announced in `Content-Range`.
    bytes: Option<u64>,
}

impl Part {
    /// Checks everything that is known before the body is read.
    fn expect(request: &ImageRequest, body: Body, progress: &Progress) -> Result<Part, ApiError> {
        let headers = &request.head.headers;
        let range = headers.get(CONTENT_RANGE).filter(|_| !body.is_end_stream());
        let range = range.map(|range| {
            range.to_str().ok().and_then(range::sent).ok_or_else(|| {
                ApiError::invalid("invalid `Content-Range`: expected the first and the last byte, such as `0-1023`")
            })
        });
        let range = range.transpose()?;
        let so_far = progress.bytes();
        if let Some(range) = &range
            && range.start != so_far
        {
            return Err(ApiError::other_range(format!(
                "the next part must begin with byte {so_far}, not {}",
                range.start,
            )));
        }
        let incoming = IncomingBody::new(headers, body, request.app.settings.body_idle_timeout);
        let claimed = incoming.claimed_bytes.unwrap_or(0);
        let bytes_max = request.images.settings.blob_bytes_max;
        must_fit(so_far.saturating_add(claimed), bytes_max)?;
        Ok(Part {
            incoming: incoming.within(IMAGE_UPLOAD_TIME_MAX),
            bytes: range.map(|range| range.end - range.start),
        })
    }

    fn must_have(&self, bytes: u64) -> Result<(), ApiError> {
        match self.bytes {
            Some(expected) if expected != bytes => {
                let sentence = format!(
                    "the body has {bytes} bytes, but its `Content-Range` has {expected}; send it again"
                );
                Err(ApiError::invalid(sentence).or_codes("SIZE_INVALID", ""))
            }
            _ => Ok(()),
        }
    }
}

/// Tells the client where to continue.
fn continued(mut response: Response, image: &ImageName, progress: &Progress) -> Response {
    let headers = response.headers_mut();
    set_header(headers, LOCATION, &progress.address(image));
    // Docker repeats an upload for minutes without this header, and cannot read an empty range.
    let last = progress.bytes().saturating_sub(1);
    set_header(headers, RANGE, &format!("0-{last}"));
    response
}

fn stored(image: &ImageName, digest: &ContentDigest) -> Result<Response, ApiError> {
    let mut response = created(&format!("/v2/{image}/blobs/{digest}"))?;
    set_header(response.headers_mut(), CONTENT_DIGEST, &digest.to_string());
    Ok(response)
}

fn parse_digest(text: &str) -> Result<ContentDigest, ApiError> {
    ContentDigest::parse(text).map_err(|error| ApiError::from(error).or_codes("DIGEST_INVALID", ""))
}
