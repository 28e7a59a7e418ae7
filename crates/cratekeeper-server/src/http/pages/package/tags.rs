//! `/packages/{id}`: the tags of an image, newest first.

use std::collections::HashMap;
use std::sync::Arc;

use cratekeeper_cluster::ReadError;
use cratekeeper_domain::{ContentDigest, ImageName, StoredTag, Tag};
use cratekeeper_formats::image::attached::SIGNATURE;
use cratekeeper_pages::{DownloadsBox, ImageAbout, ImagePage, Neighbors, Referrers, TagRow};
use http::Uri;

use super::OpenPackage;
use super::contents::Inside;
use super::versions::links_of;
use crate::app::App;
use crate::downloads::PackageDownloads;
use crate::http::api::actors::job;
use crate::http::api::package::attachments::{Attached, newest_tag, set_by_people};
use crate::http::api::package::manifests::Reader;
use crate::http::error::ApiError;
use crate::http::limits::PAGE_ROWS_MAX;
use crate::http::pages::contents::Inspector;
use crate::http::pages::downloads::{begin_ms, downloads_box};
use crate::http::pages::visit::Visit;
use crate::http::request::look_through::look_through;
use crate::http::request::query::parameter;

/// What a visitor has asked for.
struct Asked {
    /// The tag for the commands. Without one, they name the newest.
    tag: Option<Tag>,
    /// The last tag of the page before.
    before: Option<Tag>,
    /// The tag that a form has just changed.
    changed: Option<Tag>,
}

/// One page of tags.
struct Found {
    shown: Option<TagRow>,
    tags: Vec<TagRow>,
    downloads: DownloadsBox,
    /// The tag after which the next page begins.
    last: Option<Tag>,
    /// The changed tag, if it does not exist any more.
    removed: Option<Tag>,
}

pub(super) async fn page(
    visit: &Visit,
    inspector: &Arc<Inspector>,
    mut open: OpenPackage,
    image: ImageName,
    uri: &Uri,
) -> Result<String, ApiError> {
    let tag = |key| {
        let text = parameter(uri.query(), key);
        text.map(|text| Tag::parse(&text)).transpose()
    };
    let asked = Asked {
        tag: tag("tag")?,
        before: tag("before")?,
        changed: Tag::parse(visit.done()).ok(),
    };
    let is_first = asked.before.is_none();
    open.head.version = asked.tag.as_ref().map(Tag::to_string);
    let (app, name) = (Arc::clone(&visit.app), image.clone());
    let created_at_ms = open.package.created_at_ms;
    let found = look_through(move || find(&app, &name, created_at_ms, &asked)).await?;
    let about = match &found.shown {
        Some(shown) => about(&visit.app, inspector, &image, &shown.digest).await?,
        None => ImageAbout::default(),
    };
    let page = ImagePage {
        may_remove: open.may_yank(visit),
        may_restore: open.may_restore(visit),
        removed: found.removed,
        neighbors: Neighbors {
            before: (!is_first).then(|| uri.path().to_owned()),
            after: found.last.map(|last| format!("?before={last}")),
            position: None,
        },
        head: open.head,
        owners: open.owners,
        shown: found.shown,
        about,
        tags: found.tags,
        downloads: found.downloads,
    };
    Ok(page.render(&visit.frame()))
}

/// Returns what the image with this digest says about itself.
async fn about(
    app: &Arc<App>,
    inspector: &Arc<Inspector>,
    image: &ImageName,
    digest: &ContentDigest,
) -> Result<ImageAbout, ApiError> {
    let Some(known) = app.cluster.image_manifest(image, digest)? else {
        return Ok(ImageAbout::default());
    };
    let inside = Inside::read(app, inspector, image, known, None).await?;
    // Builders often write labels only to the images for single platforms.
    let [own, more] = [&inside.of_tag, &inside.of_platform];
    let platforms = inside.platforms.iter().map(|(name, _)| name.as_str());
    // An image for only one platform names it in its configuration.
    let single = own.image.as_ref().and_then(|it| it.setting("Platform"));
    let both = [own, more].map(|contents| links_of(&contents.about));
    let links = both.into_iter().find(|links| !links.is_empty());
    Ok(ImageAbout {
        description: own.description.clone().or(more.description.clone()),
        license: own.about.license.clone().or(more.about.license.clone()),
        links: links.unwrap_or_default(),
        platforms: platforms
            .chain(single)
            .filter(|name| !name.is_empty())
            .map(str::to_owned)
            .collect(),
    })
}

fn find(
    app: &App,
    image: &ImageName,
    created_at_ms: u64,
    asked: &Asked,
) -> Result<Found, ApiError> {
    let cluster = &app.cluster;
    let shown = match &asked.tag {
        Some(tag) => {
            let known = cluster.image_tag(image, tag)?;
            let missing = || ApiError::missing(format!("the image `{image}` has no tag `{tag}`"));
            Some((tag.clone(), known.ok_or_else(missing)?))
        }
        None => newest_tag(cluster, image)?,
    };
    let mut removed = None;
    if let Some(tag) = &asked.changed {
        let known = cluster.removed_image_tag(image, tag)?;
        removed = known.map(|_| tag.clone());
    }
    let mut tags = cluster.newest_tags(image, asked.before.as_ref(), PAGE_ROWS_MAX + 1)?;
    let has_more = tags.len() > PAGE_ROWS_MAX;
    tags.truncate(PAGE_ROWS_MAX);
    let last = tags.last().filter(|_| has_more).map(|(tag, _)| tag.clone());
    let downloads = app.downloads.of(&image.id());
    let mut rows = Rows {
        app,
        image,
        downloads: &downloads,
        reader: Reader::new(app, image, &downloads),
        known: HashMap::new(),
    };
    let by_people = set_by_people(cluster, image, tags)?.into_iter();
    let tags = by_people.map(|tag| rows.read(tag));
    Ok(Found {
        tags: tags.collect::<Result<_, _>>()?,
        shown: shown.map(|shown| rows.read(shown)).transpose()?,
        downloads: downloads_box(&downloads, created_at_ms, None),
        last,
        removed,
    })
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
}

impl Rows<'_> {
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
        })
    }

    fn facts(&mut self, digest: &ContentDigest) -> Result<Facts, ReadError> {
        let manifest = self.app.cluster.image_manifest(self.image, digest)?;
        Ok(Facts {
            artifact_type: manifest.and_then(|it| it.manifest.artifact_type),
            bytes: self.reader.total_bytes(*digest)?,
            pulled_on_ms: self.pulled_on_ms(digest),
            referrers: self.referrers(digest)?,
        })
    }

    fn pulled_on_ms(&self, digest: &ContentDigest) -> Option<u64> {
        let days = self.downloads.versions.get(&digest.to_string())?;
        days.keys().next_back().map(|day| begin_ms(*day))
    }

    fn referrers(&self, digest: &ContentDigest) -> Result<Referrers, ReadError> {
        let attached = Attached::find(&self.app.cluster, self.image, digest)?;
        let kinds = attached.manifests.iter().map(|(kind, _)| kind.as_str());
        let signatures = kinds.filter(|kind| *kind == SIGNATURE).count();
        Ok(Referrers {
            signatures: signatures as u64,
            others: (attached.manifests.len() - signatures) as u64,
            has_more: attached.has_more,
        })
    }
}
