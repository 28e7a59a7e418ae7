//! The manifests of an image as JSON, page by page. A manifest can name 4,000 others, so only a few are in memory at the same time.

use cratekeeper_api::{self as api, ImageTag};
use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::{ContentDigest, Day, ImageName, Login, StoredManifest, Timestamp};
use cratekeeper_downloads::PackageDownloads;
use cratekeeper_formats::image::path::Reference;
use cratekeeper_services::app::App;
use cratekeeper_services::releases::retired_tags::restorable_tags;
use utoipa::IntoParams;

use crate::api::package::texts;
use crate::api::package::versions::removal_to_api;
use crate::error::ApiError;
use crate::limits::{
    IMAGE_PARTS_READ_MAX, MANIFEST_REFERRERS_MAX, MANIFEST_TAGS_MAX, MANIFESTS_READ_MAX,
};
use crate::request::lookup::removed::manifest_removal;
use crate::request::query::{flag, limit, parameter};

#[derive(IntoParams)]
#[into_params(parameter_in = Query)]
#[expect(dead_code, reason = "only its description is used")]
pub(crate) struct ManifestParameters {
    /// Only return this version, or the manifest with this tag or digest.
    #[param(example = "1.4.0")]
    reference: Option<String>,
    /// Only return versions after this one, or manifests after this digest. Default: start with the first one.
    after: Option<String>,
    /// If true, return the manifests that a retention rule of release 0.5.0 has hidden, instead of those that the image has.
    removed: Option<bool>,
    /// If true, also return what the retention rules have marked for deletion.
    deletions: Option<bool>,
}

/// Which manifests a client has asked for.
pub(super) struct ManifestQuery {
    reference: Option<Reference>,
    after: Option<ContentDigest>,
    limit: usize,
    pub(super) wants_removed: bool,
}

impl ManifestQuery {
    pub(super) fn parse(query: Option<&str>) -> Result<ManifestQuery, ApiError> {
        let after = parameter(query, "after");
        let reference = parameter(query, "reference").map(|text| Reference::parse(&text));
        Ok(ManifestQuery {
            reference: reference.transpose()?,
            after: after.map(|it| ContentDigest::parse(&it)).transpose()?,
            limit: limit(query)?,
            wants_removed: flag(query, "removed"),
        })
    }
}

/// Returns one page of manifests, and the digest after which the next page begins. A page ends early if its manifests name very much.
pub(super) fn read_page(
    app: &App,
    image: &ImageName,
    query: &ManifestQuery,
    downloads: &PackageDownloads,
) -> Result<(Vec<api::Manifest>, Option<String>), ApiError> {
    let mut reader = Reader::new(app, image, downloads);
    if let Some(reference) = &query.reference {
        let known = find(app, image, reference)?;
        return Ok((vec![reader.read(&known)?], None));
    }
    let mut page: Vec<api::Manifest> = Vec::new();
    let mut after = query.after;
    loop {
        let batch =
            app.cluster.read().image_manifests(image, after.as_ref(), MANIFESTS_READ_MAX)?;
        let is_last = batch.len() < MANIFESTS_READ_MAX;
        for known in batch {
            let manifest = reader.read(&known)?;
            let is_full = page.len() == query.limit || reader.left == 0;
            if let Some(last) = page.last()
                && is_full
            {
                let next = last.digest.clone();
                return Ok((page, Some(next)));
            }
            after = Some(known.manifest.digest);
            page.push(manifest);
        }
        if is_last {
            return Ok((page, None));
        }
    }
}

/// Like [`read_page`], for the manifests that owners can restore.
pub(super) fn read_removed(
    cluster: &Cluster,
    image: &ImageName,
    query: &ManifestQuery,
) -> Result<(Vec<api::RemovedManifest>, Option<String>), ApiError> {
    let (mut page, mut parts) = (Vec::<api::RemovedManifest>::new(), 0);
    let mut after = query.after;
    loop {
        let batch = cluster.read().retired_manifests(image, after.as_ref(), MANIFESTS_READ_MAX)?;
        for retired in &batch {
            if page.len() == query.limit || parts > IMAGE_PARTS_READ_MAX {
                return Ok((page, after.map(|it| it.to_string())));
            }

            let manifest = &retired.stored.manifest;
            parts += manifest.manifests().len() + retired.tags.len();
            after = Some(manifest.digest);
            page.push(api::RemovedManifest {
                digest: manifest.digest.to_string(),
                tags: restorable_tags(cluster, image, retired)?,
                platforms: texts(manifest.manifests()),
                subject: manifest.subject.as_ref().map(ToString::to_string),
                removed_by_rule: removal_to_api(&retired.retirement),
            });
        }
        if batch.len() < MANIFESTS_READ_MAX {
            return Ok((page, None));
        }
    }
}

fn find(app: &App, image: &ImageName, reference: &Reference) -> Result<StoredManifest, ApiError> {
    let digest = match reference {
        Reference::Digest(digest) => Some(*digest),
        Reference::Tag(tag) => app.cluster.read().image_tag(image, tag)?.map(|it| it.digest),
    };
    let found = match digest {
        Some(digest) => app.cluster.read().image_manifest(image, &digest)?,
        None => None,
    };
    if found.is_none()
        && let Some(removed) = manifest_removal(&app.cluster, image, reference)?
    {
        return Err(removed.into());
    }
    found.ok_or_else(|| {
        let reference = match reference {
            Reference::Digest(digest) => format!("manifest {digest}"),
            Reference::Tag(tag) => format!("tag `{tag}`"),
        };
        ApiError::missing(format!("the image `{image}` has no {reference}"))
    })
}

/// Reads what is known about manifests of one image.
pub struct Reader<'a> {
    app: &'a App,
    image: &'a ImageName,
    downloads: &'a PackageDownloads,
    /// How many more rows this request may read.
    left: usize,
}

impl Reader<'_> {
    pub fn new<'a>(
        app: &'a App,
        image: &'a ImageName,
        downloads: &'a PackageDownloads,
    ) -> Reader<'a> {
        Reader { app, image, downloads, left: IMAGE_PARTS_READ_MAX }
    }

    fn read(&mut self, known: &StoredManifest) -> Result<api::Manifest, ReadError> {
        let manifest = &known.manifest;
        let digest = manifest.digest.to_string();
        let (tags, referrers) =
            (self.tags(known)?, referrers(&self.app.cluster, self.image, &manifest.digest)?);
        self.left = self.left.saturating_sub(tags.len() + referrers.len());
        let (total, last) =
            (self.downloads.recent_of(&digest), self.downloads.used_on.get(&digest));
        Ok(api::Manifest {
            digest,
            media_type: manifest.media_type.as_str().to_owned(),
            artifact_type: manifest.artifact_type.clone(),
            tags,
            total_bytes: self.total_bytes(manifest.digest)?,
            platforms: texts(manifest.manifests()),
            indexes: known.indexes,
            subject: manifest.subject.as_ref().map(ToString::to_string),
            referrers: texts(&referrers),
            pushed_by: known.pushed_by.as_ref().map(Login::to_string),
            pushed_at: Timestamp(known.pushed_at_ms),
            restored_at: known.restored_at_ms.map(Timestamp),
            downloads: total.all,
            pipeline_downloads: total.by_jobs,
            downloaded_on: last.copied().map(Day::from),
        })
    }

    fn tags(&self, known: &StoredManifest) -> Result<Vec<ImageTag>, ReadError> {
        let digest = &known.manifest.digest;
        let stored =
            self.app.cluster.read().image_tags_of(self.image, digest, MANIFEST_TAGS_MAX)?;
        let tags = stored.into_iter().map(|(name, tag)| ImageTag {
            name: name.to_string(),
            set_by: tag.set_by.as_ref().map(Login::to_string),
            set_at: Timestamp(tag.set_at_ms),
        });
        Ok(tags.collect())
    }

    /// Returns the size of a manifest and of all that it names, or `None` if this would read too many rows.
    pub fn total_bytes(&mut self, digest: ContentDigest) -> Result<Option<u64>, ReadError> {
        let cluster = &self.app.cluster;
        let mut total = 0_u64;
        let mut manifests = vec![digest];
        while let Some(digest) = manifests.pop() {
            let Some(known) = cluster.read().image_manifest(self.image, &digest)? else {
                continue;
            };
            let manifest = known.manifest;
            total = total.saturating_add(manifest.bytes);
            let parts = manifest.parts.len() + manifest.index_blobs.len();
            self.left = self.left.saturating_sub(parts + 1);
            if self.left == 0 {
                return Ok(None);
            }
            manifests.extend(manifest.manifests());
            for blob in manifest.blobs() {
                let blob = cluster.read().image_blob(self.image, blob)?;
                total = total.saturating_add(blob.map_or(0, |blob| blob.bytes));
            }
        }
        Ok(Some(total))
    }
}

/// Returns the digests of the manifests whose subject is this one, up to a limit.
fn referrers(
    cluster: &Cluster,
    image: &ImageName,
    subject: &ContentDigest,
) -> Result<Vec<ContentDigest>, ReadError> {
    let mut referrers = Vec::new();
    let mut after = None;
    while referrers.len() < MANIFEST_REFERRERS_MAX {
        let batch =
            cluster.read().image_referrers(image, subject, after.as_ref(), MANIFESTS_READ_MAX)?;
        let Some(last) = batch.last() else {
            break;
        };
        after = Some(last.manifest.digest);
        referrers.extend(batch.iter().map(|it| it.manifest.digest));
    }
    Ok(referrers)
}
