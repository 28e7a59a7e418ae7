//! Manifests, by tag or digest.

use std::sync::Arc;

use axum::body::Body;
use axum::response::Response;
use bytes::Bytes;
use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::limits::IMAGE_MANIFEST_BYTES_MAX;
use cratekeeper_domain::{
    ContentDigest, ImageChange, ImageManifest, ImageName, StoredManifest, Tag, Visibility,
};
use cratekeeper_formats::image::hash::ContentHasher;
use cratekeeper_formats::image::manifest;
use cratekeeper_formats::image::path::Reference;
use cratekeeper_services::app::App;
use cratekeeper_store::new_object_id;
use http::header::{CONTENT_LENGTH, CONTENT_TYPE, ETAG, LAST_MODIFIED, USER_AGENT};
use http::request::Parts;
use http::{HeaderName, HeaderValue, Method};

use super::client::Reader;
use super::content::read_small;
use super::repair::{must_have_parts, must_have_text, repair_manifest};
use super::{CONTENT_DIGEST, ImageRequest};
use crate::error::{ApiError, ErrorKind, accepted, created, not_modified};
use crate::limits::MANIFESTS_READ_MAX;
use crate::request::accept::accepts;
use crate::request::body::IncomingBody;
use crate::request::caller::Caller;
use crate::request::downloader::{count_download, is_counted, lists_contents, note_download};
use crate::request::lookup;
use crate::request::lookup::images::{find_in, find_now};
use crate::request::lookup::removed::manifest_removal;
use crate::request::query::parameters;
use crate::request::read_blocking::read_blocking;
use crate::response::caching::revalidated;
use crate::response::{etag, set_header};
use crate::time::http_date;
use crate::uploads::quotas::admit_events;

const SUBJECT: HeaderName = HeaderName::from_static("oci-subject");
const TAG: HeaderName = HeaderName::from_static("oci-tag");
/// User agents that read a manifest back to tag or sign it. None of them runs images.
const PUSH_TOOLS: [&str; 3] = ["Helm/", "cosign/", "crane/"];
const READ_BACK_WITHIN_MS: u64 = 60 * 60 * 1000;

pub(super) async fn pull(mut request: ImageRequest, reference: &str) -> Result<Response, ApiError> {
    let reader = request.reader().await?;
    let reference = Reference::parse(reference)?;
    let ImageRequest { app, image, head, .. } = &request;
    let find = |cluster: &Cluster| find(cluster, image, &reference);
    let found = find_in(app, &reader.visibility, image, find).await?;
    let known = found.ok_or_else(|| why_missing(&request, &reader, &reference))?;
    let digest = known.manifest.digest.to_string();
    let etag = format!("\"{digest}\"");
    let is_head = head.method == Method::HEAD;
    let caller = reader.caller.as_ref();
    let is_download = !lists_contents(caller);
    if is_download && !is_head && !is_read_back(&request, caller, &known) {
        count_download(app, caller, &image.id(), &digest);
    } else if is_download && is_counted(app, caller) {
        // containerd sends only `HEAD` if it has the image. But clients also send it for a tag that they are about to move.
        app.downloads.note_use(&image.id(), &digest);
    }
    // After counting, so that `package prune` keeps a blocked image that machines still ask for.
    if let Some(block) = app.cluster.image_block(image, &known.manifest.digest)? {
        return Err(ApiError::forbidden(block.refusal(image)));
    }
    if is_download {
        note_download(app, caller, &image.id(), &digest);
    }
    if is_head {
        must_have_text(app, &known.manifest).await?;
    }
    let mut response = if etag::matches(&head.headers, &etag) {
        not_modified()
    } else {
        let body =
            if is_head { Body::empty() } else { text_of(app, &known.manifest).await?.into() };
        let mut response = Response::new(body);
        let bytes = HeaderValue::from(known.manifest.bytes);
        response.headers_mut().insert(CONTENT_LENGTH, bytes);
        response
    };
    let headers = response.headers_mut();
    set_header(headers, CONTENT_TYPE, known.manifest.media_type.as_str());
    set_header(headers, CONTENT_DIGEST, &digest);
    set_header(headers, ETAG, &etag);
    set_header(headers, LAST_MODIFIED, &http_date(known.pushed_at_ms));
    // Tags move, and manifests can be removed.
    revalidated(lookup::read_access(app, &image.id()), headers);
    Ok(response)
}

/// Returns whether a request completes a push. The account is not enough, because pods may use that of CI.
fn is_read_back(request: &ImageRequest, caller: Option<&Caller>, known: &StoredManifest) -> bool {
    let agent = request.head.headers.get(USER_AGENT).and_then(|it| it.to_str().ok());
    agent.is_some_and(|agent| PUSH_TOOLS.iter().any(|tool| agent.starts_with(tool)))
        && caller.is_some_and(|it| known.pushed_by.as_ref() == Some(&it.account.login))
        && request.app.cluster.time_ms() < known.pushed_at_ms + READ_BACK_WITHIN_MS
}

fn why_missing(request: &ImageRequest, reader: &Reader, reference: &Reference) -> ApiError {
    let ImageRequest { app, image, .. } = request;
    let what = match reference {
        Reference::Tag(tag) => format!("tag `{tag}`"),
        Reference::Digest(digest) => format!("manifest {digest}"),
    };

    let find = |cluster: &Cluster| manifest_removal(cluster, image, reference);
    match find_now(app, &reader.visibility, image, find) {
        Ok(Some(removed)) => removed.refuse(app, reader.caller.as_ref(), &image.id()),
        Ok(None) => ApiError::missing(format!("the image `{image}` has no {what}")),
        Err(error) => error.into(),
    }
}

/// Returns whether a client looks for a manifest at the address of a blob, as Dependabot does to learn when an image was pushed. Others must not find
/// it there: they would not upload a layer that has the same content.
pub(super) fn is_wanted_as_blob(head: &Parts) -> bool {
    head.method == Method::HEAD
        && accepts(&head.headers, ".manifest.")
        && !accepts(&head.headers, "*/*")
}

/// Describes a manifest as if it were a blob.
pub(super) async fn as_blob(
    request: &ImageRequest,
    visibility: &Visibility,
    digest: &ContentDigest,
) -> Result<Option<Response>, ApiError> {
    let ImageRequest { app, image, .. } = request;
    let find = |cluster: &Cluster| cluster.read().image_manifest(image, digest);
    Ok(find_in(app, visibility, image, find).await?.map(|known| {
        let mut response = Response::new(Body::empty());
        let headers = response.headers_mut();
        headers.insert(CONTENT_LENGTH, HeaderValue::from(known.manifest.bytes));
        set_header(headers, CONTENT_DIGEST, &digest.to_string());
        set_header(headers, LAST_MODIFIED, &http_date(known.pushed_at_ms));
        revalidated(lookup::read_access(app, &image.id()), headers);
        response
    }))
}

fn find(
    cluster: &Cluster,
    image: &ImageName,
    reference: &Reference,
) -> Result<Option<StoredManifest>, ReadError> {
    let digest = match reference {
        Reference::Digest(digest) => *digest,
        Reference::Tag(tag) => match cluster.read().image_tag(image, tag)? {
            Some(tag) => tag.digest,
            None => return Ok(None),
        },
    };
    cluster.read().image_manifest(image, &digest)
}

/// Returns the text of a manifest, exactly as it was pushed.
pub(super) async fn text_of(app: &App, manifest: &ImageManifest) -> Result<Bytes, ApiError> {
    read_small(app, manifest.object, manifest.bytes, &manifest.digest).await
}

pub(super) async fn push(
    mut request: ImageRequest,
    reference: &str,
    body: Body,
) -> Result<Response, ApiError> {
    let caller = request.pusher().await?;
    let reference = Reference::parse(reference)
        .map_err(|error| ApiError::from(error).or_codes("DIGEST_INVALID", ""))?;
    let mut tags = parameters(request.head.uri.query(), "tag")
        .map(|tag| Tag::parse(&tag))
        .collect::<Result<Vec<Tag>, _>>()?;
    // The text is in memory, which therefore has a limit, too.
    let (app, images) = (&request.app, &request.images);
    let admitted = images.space.take_for_object(app, &caller).await?;
    let incoming = IncomingBody::new(&request.head.headers, body, app.settings.body_idle_timeout);
    let text = Bytes::from(incoming.read_up_to(IMAGE_MANIFEST_BYTES_MAX).await?);
    let hasher = match &reference {
        Reference::Digest(digest) => ContentHasher::like(digest),
        Reference::Tag(_) => ContentHasher::default(),
    };
    let digest = hasher.clone().of(&text);
    match reference {
        Reference::Digest(expected) if expected != digest => {
            let sentence = format!("the digest of this manifest is {digest}, not {expected}");
            return Err(ApiError::invalid(sentence).or_codes("DIGEST_INVALID", ""));
        }
        Reference::Digest(_) => {}
        Reference::Tag(tag) => tags.push(tag),
    }
    let mut manifest = request.parse(&text, digest)?;
    must_have_parts(app, &request.image, &manifest).await?;
    if let Some(known) = app.cluster.read().image_manifest(&request.image, &digest)? {
        manifest.object = known.manifest.object;
        repair_manifest(app, &manifest, text).await?;
    } else {
        // Check first whether the leader would reject the manifest, so that no unused object is stored.
        let push = push_of(&manifest, &tags).of(request.image.clone());
        admit_events(app, &caller, &caller.dry_run(push).await?).await?;
        let mut content = images.begin_content(app, hasher, admitted).await?;
        content.write(text).await?;
        manifest.object = content.finish().await?;
    }
    let change = push_of(&manifest, &tags).of(request.image.clone());
    if caller.execute(change).await?.events.is_empty() {
        // Nothing else shows this use, so it also counts for ignored accounts.
        app.downloads.note_use(&request.image.id(), &digest.to_string());
    }
    let mut response = created(&format!("/v2/{}/manifests/{digest}", request.image))?;
    let headers = response.headers_mut();
    set_header(headers, CONTENT_DIGEST, &digest.to_string());
    if let Some(subject) = manifest.subject {
        set_header(headers, SUBJECT, &subject.to_string());
    }
    for tag in tags {
        if let Ok(tag) = HeaderValue::from_str(tag.as_str()) {
            headers.append(TAG, tag);
        }
    }
    Ok(response)
}

fn push_of(manifest: &ImageManifest, tags: &[Tag]) -> ImageChange {
    ImageChange::PushManifest { manifest: Box::new(manifest.clone()), tags: tags.to_vec() }
}

impl ImageRequest {
    /// Returns the manifest with any object.
    fn parse(&self, text: &Bytes, digest: ContentDigest) -> Result<ImageManifest, ApiError> {
        let content_type = self.head.headers.get(CONTENT_TYPE);
        let content_type = content_type.and_then(|value| value.to_str().ok());
        let parsed = manifest::parse(content_type, text)?;
        let mut parts = parsed.parts;
        for digest in parsed.available_elsewhere {
            // Clients may push such a layer, too. Then it must stay as long as the manifest.
            if self.app.cluster.read().image_blob(&self.image, &digest)?.is_some() {
                parts.insert(digest);
            }
        }
        let mut index_blobs = parsed.other_parts;
        for digest in index_blobs.clone() {
            // Its type may just be unusual.
            if self.app.cluster.read().has_image_manifest(&self.image, &digest)? {
                index_blobs.remove(&digest);
                parts.insert(digest);
            }
        }
        Ok(ImageManifest {
            digest,
            bytes: text.len() as u64,
            object: new_object_id(),
            media_type: parsed.media_type,
            artifact_type: parsed.artifact_type,
            subject: parsed.subject,
            parts,
            index_blobs,
        })
    }
}

pub(super) async fn remove(
    mut request: ImageRequest,
    reference: &str,
) -> Result<Response, ApiError> {
    let caller = request.caller().await?;
    let reference = Reference::parse(reference)?;
    let (change, digest) = match reference {
        Reference::Tag(tag) => (ImageChange::RemoveTag { tag }, None),
        Reference::Digest(digest) => (ImageChange::RemoveManifest { digest }, Some(digest)),
    };
    let image = request.image;
    match (caller.execute(change.of(image.clone())).await, digest) {
        (Ok(_), _) => Ok(accepted()),
        // The leader does not look for what is in the way, because an image can have thousands of manifests.
        (Err(error), Some(digest)) if error.kind() == ErrorKind::Invalid => {
            let named = named_by(&request.app, image, digest).await;
            Err(named.ok().flatten().unwrap_or(error))
        }
        (Err(error), _) => Err(error),
    }
}

/// Returns an error with the first index that names this manifest, if there is one.
async fn named_by(
    app: &Arc<App>,
    image: ImageName,
    part: ContentDigest,
) -> Result<Option<ApiError>, ApiError> {
    read_blocking(app, move |app| {
        let mut after = None;
        loop {
            let cluster = &app.cluster;
            let batch = cluster.read().image_manifests(&image, after.as_ref(), MANIFESTS_READ_MAX)?;
            let Some(last) = batch.last() else {
                return Ok(None);
            };
            after = Some(last.manifest.digest);
            let mut indexes = batch.iter().map(|it| &it.manifest);
            let Some(index) = indexes.find(|it| it.manifests().contains(&part)) else {
                continue;
            };
            let index = &index.digest;
            let tag = cluster.read().image_tags_of(&image, index, 1)?.pop().map_or_else(
                || "which has no tag".to_owned(),
                |(tag, _)| format!("which has the tag `{tag}`"),
            );
            return Ok(Some(ApiError::invalid(format!(
                "the manifest {part} belongs to the image for several platforms {index}, {tag}; remove that first"
            ))));
        }
    }).await
}
