//! Lists of images, tags and referrers, page by page.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use cratekeeper_domain::{ContentDigest, ImageName, StoredManifest, Tag};
use cratekeeper_formats::image::manifest::annotations;
use cratekeeper_services::app::App;
use futures::{StreamExt, TryStreamExt, stream};
use http::HeaderName;
use http::header::{CONTENT_TYPE, LINK};
use http::request::Parts;
use serde::Serialize;
use serde_json::{Value, json};
use url::form_urlencoded;

use super::client::Reader;
use super::manifests::text_of;
use super::{ImageRequest, measured};
use crate::error::ApiError;
use crate::limits::{LIST_ITEMS_MAX, MANIFESTS_READ_MAX, REFERRERS_BYTES_MAX, REFERRERS_READ_MAX};
use crate::request::lookup;
use crate::request::lookup::images::find_in;
use crate::request::query::{number, parameter};
use crate::request::read_blocking::read_blocking;
use crate::response::set_header;

pub(super) const FILTERS: HeaderName = HeaderName::from_static("oci-filters-applied");
const INDEX: &str = "application/vnd.oci.image.index.v1+json";

/// `GET /v2/_catalog`: lists the images that the client can see.
pub(super) async fn catalog(
    State(app): State<Arc<App>>,
    mut head: Parts,
) -> Result<Response, ApiError> {
    let listing = async {
        let reader = Reader::identify(&mut head, &app).await?;
        let (limit, last) = page(head.uri.query())?;
        let last = last.map(|last| ImageName::parse(&last)).transpose()?;
        let images = read_blocking(&app, move |app| {
            Ok(app.cluster.read().images(last.as_ref(), limit + 1, &reader.visibility)?)
        });
        let images = images.await?.into_iter().map(|image| image.to_string());
        let (images, more) = first(images.collect(), limit);
        let body = Json(json!({ "repositories": images }));
        Ok(linked(body, "/v2/_catalog", limit, more))
    };
    measured("image", "list", listing).await
}

pub(super) async fn tags(mut request: ImageRequest) -> Result<Response, ApiError> {
    let reader = request.reader().await?;
    let (app, image) = (&request.app, &request.image);
    let package =
        find_in(app, &reader.visibility, image, |cluster| cluster.read().package(&image.id()));
    if package.await?.is_none() {
        return Err(lookup::no_package(&image.id()));
    }
    let (limit, last) = page(request.head.uri.query())?;
    let last = last.map(|last| Tag::parse(&last)).transpose()?;
    let tags = app.cluster.read().image_tags(image, last.as_ref(), limit + 1)?;
    let tags = tags.into_iter().map(|(tag, _)| tag.to_string());
    let (tags, more) = first(tags.collect(), limit);
    let body = Json(json!({ "name": image.as_str(), "tags": tags }));
    Ok(linked(body, &format!("/v2/{image}/tags/list"), limit, more))
}

/// Returns the maximum number of items, and the last item of the previous page.
pub(super) fn page(query: Option<&str>) -> Result<(usize, Option<String>), ApiError> {
    let limit = number(query, "n")?
        .map_or(LIST_ITEMS_MAX, |limit| usize::try_from(limit).unwrap_or(LIST_ITEMS_MAX));
    let last = parameter(query, "last").filter(|last| !last.is_empty());
    Ok((limit.min(LIST_ITEMS_MAX), last))
}

/// Returns the items of a page. The second value is the last one, if there are more.
pub(super) fn first(mut items: Vec<String>, limit: usize) -> (Vec<String>, Option<String>) {
    let has_more = items.len() > limit;
    items.truncate(limit);
    let last = items.last().filter(|_| has_more).cloned();
    (items, last)
}

/// Adds the address of the next page, if there is one.
pub(super) fn linked(
    page: impl IntoResponse,
    path: &str,
    limit: usize,
    last: Option<String>,
) -> Response {
    let mut response = page.into_response();
    if let Some(last) = last {
        let next = format!("<{path}?n={limit}&last={last}>; rel=\"next\"");
        set_header(response.headers_mut(), LINK, &next);
    }
    response
}

/// Lists the manifests about another one, such as its signatures. The list is empty if the image does not exist, because clients would look for
/// a tag instead after a 404.
pub(super) async fn referrers(
    mut request: ImageRequest,
    subject: &str,
) -> Result<Response, ApiError> {
    let reader = request.reader().await?;
    let subject = ContentDigest::parse(subject)?;
    let (app, image) = (&request.app, &request.image);
    let query = request.head.uri.query();
    let wanted = parameter(query, "artifactType");
    let last = parameter(query, "last").map(|last| ContentDigest::parse(&last)).transpose()?;
    let package =
        find_in(app, &reader.visibility, image, |cluster| cluster.read().package(&image.id()));
    let (referrers, more) = if package.await?.is_some() {
        describe(&request, &subject, wanted.as_deref(), last).await?
    } else {
        (Vec::new(), None)
    };
    let mut response = referrers_index(&referrers);
    let headers = response.headers_mut();
    if let Some(last) = more {
        let mut query = form_urlencoded::Serializer::new(String::new());
        query.append_pair("last", &last.to_string());
        query.extend_pairs(wanted.iter().map(|wanted| ("artifactType", wanted)));
        let query = query.finish();
        let next = format!("</v2/{image}/referrers/{subject}?{query}>; rel=\"next\"");
        set_header(headers, LINK, &next);
    }
    if wanted.is_some() {
        set_header(headers, FILTERS, "artifactType");
    }
    Ok(response)
}

pub(super) fn referrers_index(descriptors: &[impl Serialize]) -> Response {
    let list = json!({ "schemaVersion": 2, "mediaType": INDEX, "manifests": descriptors });
    let mut response = Json(list).into_response();
    set_header(response.headers_mut(), CONTENT_TYPE, INDEX);
    response
}

/// Returns the descriptors of a page of referrers. The second value is the last one, if there are more.
async fn describe(
    request: &ImageRequest,
    subject: &ContentDigest,
    wanted: Option<&str>,
    mut last: Option<ContentDigest>,
) -> Result<(Vec<Value>, Option<ContentDigest>), ApiError> {
    let (app, image) = (&request.app, &request.image);
    let mut page = Vec::new();
    let mut bytes = 0;
    loop {
        let batch = app.cluster.read().image_referrers(
            image,
            subject,
            last.as_ref(),
            MANIFESTS_READ_MAX,
        )?;
        let is_end = batch.len() < MANIFESTS_READ_MAX;
        let next = batch.last().map(|it| it.manifest.digest);
        let matching = batch.into_iter().filter(|it| {
            let known = it.manifest.artifact_type.as_deref();
            wanted.is_none_or(|wanted| known == Some(wanted))
        });
        let described: Vec<_> = matching.map(|it| describe_one(request, it)).collect();
        let mut described = stream::iter(described).buffered(REFERRERS_READ_MAX);
        while let Some((digest, descriptor)) = described.try_next().await? {
            bytes += descriptor.to_string().len();
            let is_full = page.len() == LIST_ITEMS_MAX || bytes > REFERRERS_BYTES_MAX;
            if is_full && !page.is_empty() {
                return Ok((page, last));
            }
            page.push(descriptor);
            last = Some(digest);
        }
        if is_end {
            return Ok((page, None));
        }
        last = next;
    }
}

async fn describe_one(
    request: &ImageRequest,
    StoredManifest { manifest, .. }: StoredManifest,
) -> Result<(ContentDigest, Value), ApiError> {
    let text = text_of(&request.app, &manifest).await?;
    let mut descriptor = json!({
        "mediaType": manifest.media_type.as_str(),
        "digest": manifest.digest.to_string(),
        "size": manifest.bytes,
    });
    // An image without such a field has the type of its configuration, and an index has none.
    if let Some(artifact_type) = &manifest.artifact_type {
        descriptor["artifactType"] = json!(artifact_type);
    }
    let annotations = annotations(&text);
    if !annotations.is_empty() {
        descriptor["annotations"] = json!(annotations);
    }
    Ok((manifest.digest, descriptor))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_page_ends_with_the_address_of_the_next_one() {
        let items = |count: usize| (0..count).map(|item| item.to_string()).collect();
        assert_eq!(first(items(2), 2), (items(2), None));
        assert_eq!(first(items(3), 2), (items(2), Some("1".to_owned())));
        assert_eq!(first(items(1), 0), (Vec::new(), None));
        let next = linked("", "/v2/a/tags/list", 2, Some("1".to_owned()));
        let next = next.headers()[LINK].to_str().expect("text").to_owned();
        assert_eq!(next, "</v2/a/tags/list?n=2&last=1>; rel=\"next\"");
    }

    #[test]
    fn pages_have_at_most_a_thousand_items() {
        assert_eq!(page(None).expect("valid"), (1000, None));
        let query = Some("n=99999&last=a");
        assert_eq!(page(query).expect("valid"), (1000, Some("a".to_owned())));
        assert_eq!(page(Some("n=0")).expect("valid").0, 0);
        assert!(page(Some("n=all")).is_err());
    }
}
