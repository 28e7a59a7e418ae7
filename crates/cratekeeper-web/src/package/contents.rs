//! `/packages/{id}?tab=contents`: what a tag or a manifest of an image consists of.

use std::sync::Arc;

use cratekeeper_cluster::ReadError;
use cratekeeper_domain::{ContentDigest, ImageContents, ImageName, StoredManifest, Tag};
use cratekeeper_formats::image::path::Reference;
use cratekeeper_http::api::package::attachments::{AttachedManifests, newest_tag};
use cratekeeper_http::api::package::manifests::Reader;
use cratekeeper_http::error::ApiError;
use cratekeeper_http::request::lookup::removed::manifest_removal;
use cratekeeper_pages::{Attachment, ContentsPage, PlatformRow, ShownImage};
use cratekeeper_services::app::App;

use super::OpenPackage;
use super::tags;
use crate::contents_cache::Contents;
use crate::visit::Visit;

/// Most people run containers on this platform.
const COMMON_PLATFORM: &str = "linux/amd64";

/// A manifest, and the image for one platform that it names, if it names several.
pub(super) struct Inside {
    pub(super) of_tag: Arc<Contents>,
    /// The same as `of_tag` if there are no platforms.
    pub(super) of_platform: Arc<Contents>,
    platform: StoredManifest,
    /// Those that the image has, with their names.
    pub(super) platforms: Vec<(String, ContentDigest)>,
}

impl Inside {
    /// Reads a manifest. `platform` is the one that the visitor has chosen.
    pub(super) async fn read(
        visit: &Visit,
        image: &ImageName,
        known: StoredManifest,
        platform: Option<&ContentDigest>,
    ) -> Result<Inside, ApiError> {
        let app = &visit.app;
        let manifest = known.manifest.clone();
        let of_tag = visit.pages.inspector.contents_of_image(app, image, manifest).await;
        // Someone may have copied only some platforms of a public image.
        let mut platforms = Vec::new();
        for (name, digest) in of_tag.image.iter().flat_map(|it| &it.platforms) {
            if app.cluster.read().has_image_manifest(image, digest)? {
                platforms.push((name.clone(), *digest));
            }
        }
        let chosen = platforms.iter().find(|(_, digest)| Some(digest) == platform);
        let common = || platforms.iter().find(|(name, _)| name == COMMON_PLATFORM);
        let shown = chosen.or_else(common).or(platforms.first());
        let part = match shown {
            Some((_, digest)) => app.cluster.read().image_manifest(image, digest)?,
            None => None,
        };
        let Some(part) = part else {
            return Ok(Inside {
                of_platform: Arc::clone(&of_tag),
                of_tag,
                platform: known,
                platforms,
            });
        };
        let manifest = part.manifest.clone();
        Ok(Inside {
            of_platform: visit.pages.inspector.contents_of_image(app, image, manifest).await,
            of_tag,
            platform: part,
            platforms,
        })
    }
}

pub(super) async fn page(
    visit: &Visit,
    mut open: OpenPackage,
    image: ImageName,
) -> Result<String, ApiError> {
    let app = &visit.app;
    let wanted = |key| visit.parameter(key);
    let parsed = wanted("digest").map(|text| ContentDigest::parse(&text));
    let digest = parsed.transpose()?;
    let tag = match wanted("tag") {
        Some(tag) => Some(Tag::parse(&tag)?),
        None if digest.is_some() => None,
        None => newest_tag(&app.cluster, &image)?.map(|(tag, _)| tag),
    };
    let known = match (&tag, &digest) {
        (Some(tag), _) => manifest_of(app, &image, tag)?,
        (None, Some(digest)) => app.cluster.read().image_manifest(&image, digest)?,
        // This page says that there are no tags.
        (None, None) => return tags::page(visit, open, image).await,
    };
    let reference = tag.as_ref().map(Tag::to_string);
    // A digest alone can mean any tag, or none.
    open.head.shown.take_if(|_| tag.is_none());
    let digest_text = || digest.map(|it| it.to_string()).unwrap_or_default();
    let reference = reference.unwrap_or_else(digest_text);
    if known.is_none()
        && let Some(removed) =
            manifest_removal(&app.cluster, &image, &Reference::parse(&reference)?)?
    {
        return Err(removed.into());
    }
    let missing = || ApiError::missing(format!("the image `{image}` has no content `{reference}`"));
    let known = known.ok_or_else(missing)?;
    let root = known.manifest.digest;
    let inside = Inside::read(visit, &image, known, digest.as_ref()).await?;
    let shown = inside.platform.manifest;
    let block = app.cluster.image_block(&image, &root)?;
    open.head.block = block.or(app.cluster.image_block(&image, &shown.digest)?);
    let digests = [root, shown.digest];
    let reading = visit.read(move |app, _| {
        let contents = inside.of_tag.image.as_deref();
        let attached = attachments(app, &image, digests, contents)?;
        Ok((platforms(app, &image, &inside.platforms)?, attached))
    });
    let (platforms, (attachments, more_attachments)) = reading.await?;
    let page = ContentsPage {
        head: open.head,
        shown: ShownImage {
            digest: shown.digest,
            artifact_type: shown.artifact_type,
            contents: inside.of_platform.image.clone(),
        },
        platforms,
        attachments,
        more_attachments,
    };
    Ok(page.render(&visit.frame()))
}

fn manifest_of(
    app: &App,
    image: &ImageName,
    tag: &Tag,
) -> Result<Option<StoredManifest>, ReadError> {
    let known = app.cluster.read().image_tag(image, tag)?;
    known.map_or(Ok(None), |known| app.cluster.read().image_manifest(image, &known.digest))
}

fn platforms(
    app: &App,
    image: &ImageName,
    platforms: &[(String, ContentDigest)],
) -> Result<Vec<PlatformRow>, ApiError> {
    let downloads = app.downloads.of(&image.id());
    let mut reader = Reader::new(app, image, &downloads);
    let rows = platforms.iter().map(|(name, digest)| {
        Ok(PlatformRow {
            // Some programs name none.
            name: match name.as_str() {
                "" => "unknown".to_owned(),
                name => name.to_owned(),
            },
            digest: *digest,
            bytes: reader.total_bytes(*digest)?,
        })
    });
    rows.collect()
}

/// Returns what describes the image for all platforms, or the one for the shown platform.
fn attachments(
    app: &App,
    image: &ImageName,
    [of_tag, shown]: [ContentDigest; 2],
    contents: Option<&ImageContents>,
) -> Result<(Vec<Attachment>, bool), ApiError> {
    let mut found = AttachedManifests::find(&app.cluster, image, &of_tag)?;
    if shown != of_tag {
        let more = AttachedManifests::find(&app.cluster, image, &shown)?;
        found.manifests.extend(more.manifests);
        found.has_more |= more.has_more;
    }
    let attestations = contents.map(|contents| contents.attestations.as_slice());
    let built = attestations.unwrap_or_default().iter();
    for (_, attestation) in built.filter(|(about, _)| *about == shown) {
        let known = app.cluster.read().image_manifest(image, attestation)?;
        let kind = "Attestation of the build".to_owned();
        found.manifests.extend(known.map(|known| (kind, known)));
    }
    let rows = found.manifests.into_iter().map(|(kind, known)| Attachment {
        kind,
        digest: known.manifest.digest,
        pushed_at_ms: known.pushed_at_ms,
        pushed_by: known.pushed_by,
    });
    Ok((rows.collect(), found.has_more))
}
