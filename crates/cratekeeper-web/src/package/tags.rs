//! The tags of an image, newest first: all of them in their tab, and the first ones in the overview.

use std::collections::HashMap;
use std::time::Duration;

use cratekeeper_cluster::ReadError;
use cratekeeper_domain::{ContentDigest, ImageName, StoredTag, Tag};
use cratekeeper_downloads::PackageDownloads;
use cratekeeper_formats::about::About;
use cratekeeper_formats::image::attached::SIGNATURE;
use cratekeeper_http::api::actors::job;
use cratekeeper_http::api::package::attachments::{AttachedManifests, set_by_people};
use cratekeeper_http::api::package::manifests::Reader;
use cratekeeper_http::error::ApiError;
use cratekeeper_http::limits::PAGE_ROWS_MAX;
use cratekeeper_pages::{FormatDetails, ImageAbout, PackageHead, Referrers, TagRow, TagsPage};
use cratekeeper_services::app::App;
use tokio::time::timeout;

use super::OpenPackage;
use super::contents::Inside;
use super::overview::Overview;
use crate::downloads::pulled_on_ms;
use crate::visit::Visit;

/// Number of tags in the overview.
const NEWEST_MAX: usize = 5;
/// After this time, a page that does not otherwise need the store is sent without the description of the image.
const DESCRIPTION_WAIT_MAX: Duration = Duration::from_millis(50);

pub(super) async fn page(
    visit: &Visit,
    open: OpenPackage,
    image: ImageName,
) -> Result<String, ApiError> {
    let before = visit.parameter("before").map(|text| Tag::parse(&text));
    let after = before.transpose()?;
    let is_first = after.is_none();
    let removed = match Tag::parse(visit.done()) {
        Ok(tag) if open.may_yank(visit) => {
            visit.app.cluster.read().removed_image_tag(&image, &tag)?.map(|_| tag)
        }
        _ => None,
    };
    let reading = visit.read(move |app, _| {
        let cluster = &app.cluster;
        let mut tags = cluster.read().newest_tags(&image, after.as_ref(), PAGE_ROWS_MAX + 1)?;
        let has_more = tags.len() > PAGE_ROWS_MAX;
        tags.truncate(PAGE_ROWS_MAX);
        let last = tags.last().filter(|_| has_more).map(|(tag, _)| tag.clone());
        let downloads = app.downloads.of(&image.id());
        let rows = Rows::new(app, &image, &downloads).list(tags, PAGE_ROWS_MAX)?;
        Ok((rows, last))
    });
    let (tags, last) = reading.await?;
    let page = TagsPage {
        may_restore: open.may_restore(visit),
        removed,
        is_first,
        last,
        head: open.head,
        tags,
    };
    Ok(page.render(&visit.frame()))
}

pub(super) async fn overview(
    visit: &Visit,
    mut open: OpenPackage,
    image: ImageName,
) -> Result<String, ApiError> {
    let inside = describe(visit, &mut open.head, &image).await?;
    let tag = shown_tag(&open.head);
    let reading = visit.read(move |app, _| {
        let (cluster, downloads) = (&app.cluster, app.downloads.of(&image.id()));
        let mut rows = Rows::new(app, &image, &downloads);
        let stored = tag.as_ref().map(|tag| cluster.read().image_tag(&image, tag));
        let shown = tag.zip(stored.transpose()?.flatten());
        let newest =
            rows.list(cluster.read().newest_tags(&image, None, PAGE_ROWS_MAX)?, NEWEST_MAX)?;
        Ok((shown.map(|shown| rows.read(shown)).transpose()?, newest))
    });
    let (shown, newest) = reading.await?;
    let running = inside.as_ref().and_then(|it| it.of_platform.image.clone());
    let about = inside.as_ref().map(about).unwrap_or_default();
    let mut platforms = inside.map(|it| it.platforms).unwrap_or_default();
    platforms.retain(|(name, _)| !name.is_empty());
    let details = ImageAbout {
        shown,
        newest,
        platforms,
        settings: running.map(|it| it.settings.clone()).unwrap_or_default(),
        may_remove: open.may_yank(visit),
        may_restore: open.may_restore(visit),
    };
    let overview = Overview {
        head: open.head,
        created_at_ms: open.package.created_at_ms,
        contents: None,
        about,
        details: FormatDetails::Image(Box::new(details)),
    };
    overview.page(visit).await
}

/// Adds the description of an image to the head of another tab, if that takes no time.
pub(super) async fn try_to_describe(
    visit: &Visit,
    head: &mut PackageHead,
    image: &ImageName,
) -> Result<(), ApiError> {
    let describing = Box::pin(describe(visit, head, image));
    let described = timeout(DESCRIPTION_WAIT_MAX, describing).await;
    described.ok().transpose().map(drop)
}

/// Reads what the shown tag says about itself, and adds its description to the head.
async fn describe(
    visit: &Visit,
    head: &mut PackageHead,
    image: &ImageName,
) -> Result<Option<Inside>, ApiError> {
    let app = &visit.app;
    let stored = shown_tag(head).map(|tag| app.cluster.read().image_tag(image, &tag));
    let digest = stored.transpose()?.flatten().map(|it| it.digest);
    let known = digest.map(|digest| app.cluster.read().image_manifest(image, &digest));
    let Some(manifest) = known.transpose()?.flatten() else {
        return Ok(None);
    };
    let inside = Inside::read(visit, image, manifest, None).await?;
    let [own, more] = [&inside.of_tag, &inside.of_platform].map(|it| it.description.clone());
    head.description = own.or(more).unwrap_or_default();
    Ok(Some(inside))
}

fn shown_tag(head: &PackageHead) -> Option<Tag> {
    Tag::parse(head.version()?).ok()
}

/// Builders often write labels only to the images for single platforms.
fn about(inside: &Inside) -> About {
    let [own, more] = [&inside.of_tag, &inside.of_platform].map(|it| it.about.clone());
    About {
        license: own.license.or(more.license),
        homepage: own.homepage.or(more.homepage),
        repository: own.repository.or(more.repository),
        documentation: own.documentation.or(more.documentation),
    }
}

/// Reads what the table shows. Several tags often name the same manifest.
struct Rows<'a> {
    app: &'a App,
    image: &'a ImageName,
    downloads: &'a PackageDownloads,
    reader: Reader<'a>,
    known: HashMap<ContentDigest, Facts>,
}

/// What is known about a manifest.
#[derive(Clone)]
struct Facts {
    artifact_type: Option<String>,
    bytes: Option<u64>,
    pulled_on_ms: Option<u64>,
    referrers: Referrers,
    is_blocked: bool,
}

impl<'a> Rows<'a> {
    fn new(app: &'a App, image: &'a ImageName, downloads: &'a PackageDownloads) -> Rows<'a> {
        Rows {
            app,
            image,
            downloads,
            reader: Reader::new(app, image, downloads),
            known: HashMap::new(),
        }
    }

    /// Reads the rows of those tags that people have set.
    fn list(&mut self, tags: Vec<(Tag, StoredTag)>, max: usize) -> Result<Vec<TagRow>, ReadError> {
        let by_people = set_by_people(&self.app.cluster, self.image, tags)?.into_iter();
        by_people.take(max).map(|tag| self.read(tag)).collect()
    }

    fn read(&mut self, (tag, stored): (Tag, StoredTag)) -> Result<TagRow, ReadError> {
        let digest = stored.digest;
        let facts = match self.known.get(&digest) {
            Some(known) => known.clone(),
            None => {
                let facts = self.facts(&digest)?;
                self.known.insert(digest, facts.clone());
                facts
            }
        };
        Ok(TagRow {
            tag,
            digest,
            artifact_type: facts.artifact_type,
            set_at_ms: stored.set_at_ms,
            job: job(self.app, stored.set_by.as_ref(), stored.set_in.as_ref())?,
            set_by: stored.set_by,
            bytes: facts.bytes,
            pulled_on_ms: facts.pulled_on_ms,
            referrers: facts.referrers,
            is_blocked: facts.is_blocked,
        })
    }

    fn facts(&mut self, digest: &ContentDigest) -> Result<Facts, ReadError> {
        let manifest = self.app.cluster.read().image_manifest(self.image, digest)?;
        Ok(Facts {
            artifact_type: manifest.and_then(|it| it.manifest.artifact_type),
            bytes: self.reader.total_bytes(*digest)?,
            pulled_on_ms: pulled_on_ms(self.downloads, digest),
            referrers: self.referrers(digest)?,
            is_blocked: self.app.cluster.image_block(self.image, digest)?.is_some(),
        })
    }

    fn referrers(&self, digest: &ContentDigest) -> Result<Referrers, ReadError> {
        let attached = AttachedManifests::find(&self.app.cluster, self.image, digest)?;
        let kinds = attached.manifests.iter().map(|(kind, _)| kind.as_str());
        let signatures = kinds.filter(|kind| *kind == SIGNATURE).count();
        Ok(Referrers {
            signatures: signatures as u64,
            others: (attached.manifests.len() - signatures) as u64,
            has_more: attached.has_more,
        })
    }
}
