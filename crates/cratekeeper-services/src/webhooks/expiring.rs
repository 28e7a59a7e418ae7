//! Messages that announce the day on which a retention rule will delete versions of one package.

use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::page_address::package_page;
use cratekeeper_domain::words::and_more;
use cratekeeper_domain::{ContentDigest, Day, PackageId, RecordedEvent, ScheduledDeletion};
use cratekeeper_formats::image::attached::subject_of;
use serde::Serialize;

use super::chat::{Line, Link};
use crate::app::App;

/// Maximum number of versions that a message lists.
const VERSIONS_MAX: usize = 20;

#[derive(Serialize)]
pub(super) struct ExpiringData {
    name: String,
    /// Never empty.
    versions: Vec<String>,
    total: usize,
    rule: String,
    delete_on: Day,
    url: String,
    sequence: u64,
}

impl ExpiringData {
    /// Returns `None` if only platforms and signatures are marked.
    pub(super) fn new(
        app: &App,
        releases: &[String],
        deletion: &ScheduledDeletion,
        recorded: &RecordedEvent,
    ) -> Result<Option<ExpiringData>, ReadError> {
        let Some(id) = app.cluster.read().published_id(&recorded.stream)? else {
            return Ok(None);
        };
        let mut versions = Vec::new();
        for release in releases {
            versions.extend(shown_name(&app.cluster, &id, release)?);
        }
        versions.sort();

        Ok((!versions.is_empty()).then(|| ExpiringData {
            name: id.to_string(),
            total: versions.len(),
            versions: versions.into_iter().take(VERSIONS_MAX).collect(),
            rule: deletion.rule.clone(),
            delete_on: Day(deletion.delete_on),
            url: format!("{}{}?tab=storage", app.settings.public_url, package_page(&id)),
            sequence: recorded.sequence,
        }))
    }

    pub(super) fn line(&self) -> Line {
        let ExpiringData { name, versions, rule, delete_on, .. } = self;
        let named = and_more(format!("{name} {}", versions[0]), self.total - 1);
        Line {
            links: vec![Link { text: named, url: self.url.clone() }],
            text: format!(
                " will be deleted on {delete_on} by the rule `{rule}`, unless used or kept"
            ),
        }
    }
}

/// Returns the version, the first tag, or else the digest. `None` for the platforms and signatures of an image.
pub(super) fn shown_name(
    cluster: &Cluster,
    id: &PackageId,
    release: &str,
) -> Result<Option<String>, ReadError> {
    let (Some(image), Ok(digest)) = (id.image(), ContentDigest::parse(release)) else {
        return Ok(Some(release.to_owned()));
    };
    if let Some((tag, _)) = cluster.read().image_tags_of(&image, &digest, 1)?.first() {
        return Ok(subject_of(tag.as_str()).is_none().then(|| tag.to_string()));
    }

    let known = cluster.read().image_manifest(&image, &digest)?;
    let belongs = known.is_some_and(|it| it.indexes > 0 || it.manifest.subject.is_some());
    Ok((!belongs).then(|| release.to_owned()))
}
