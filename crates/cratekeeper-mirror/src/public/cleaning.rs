//! Takes the objects from files that no client needs, so that the sweep deletes them. The history keeps their checksums. A file stays unless the
//! upstream can deliver it again, or is a distribution that has deleted it. `serve/sweep/public_files.rs` chooses the files.

use std::time::Duration;

use cratekeeper_cluster::Cluster;
use cratekeeper_domain::limits::USES_PER_COMMAND_MAX;
use cratekeeper_domain::{
    Actor, Event, Format, PublicCommand, PublicEvent, PublicFile, PublicId, UnusedFile,
};
use cratekeeper_formats::public::PublicVersions;

use super::PublicMirror;
use super::documents::Need;
use super::owner::must_be_public;
use crate::failure::FailureKind;

const COMMAND_TIMEOUT: Duration = Duration::from_secs(10);

impl PublicMirror {
    /// Cleans those of these files that the upstream still has, and returns their number.
    pub async fn clean(
        &self,
        cluster: &Cluster,
        id: &PublicId,
        unused: &[PublicFile],
    ) -> anyhow::Result<usize> {
        let mut cleaned = 0;
        for some in unused.chunks(USES_PER_COMMAND_MAX) {
            let files = match id.format() {
                Format::Image => self.replaceable_parts(id, some).await,
                Format::File => self.dispensable_fixed(id, some).await,
                _ => self.replaceable(cluster, id, some).await,
            };
            if files.is_empty() {
                continue;
            }
            let command = PublicCommand::CleanPublicFiles(files).into();
            let executed =
                cluster.execute_within(Actor::default(), command, COMMAND_TIMEOUT).await?;
            for event in &executed.events {
                if let Event::Public(PublicEvent::PublicFileStored { file }) = event {
                    self.files.has_cleaned(file.bytes);
                    cleaned += 1;
                }
            }
        }
        Ok(cleaned)
    }

    async fn dispensable_fixed(&self, id: &PublicId, unused: &[PublicFile]) -> Vec<UnusedFile> {
        let mut files = Vec::new();
        for file in unused {
            if let Some(object) = file.object
                && self.can_clean_fixed(id, file).await
            {
                files.push(UnusedFile { package: id.clone(), name: file.name.clone(), object });
            }
        }
        files
    }

    /// Returns the files that the upstream can deliver again. Never sends a name that has become private.
    async fn replaceable(
        &self,
        cluster: &Cluster,
        id: &PublicId,
        unused: &[PublicFile],
    ) -> Vec<UnusedFile> {
        let mut files = Vec::new();
        for file in unused {
            // Lists of Maven and Go name no files, and need not exist.
            let facts = id.format().facts();
            let probe = facts.is_probed.then_some(Need::File(&file.name));
            let need = probe.unwrap_or(Need::Fresh);
            let versions = match self.documents.versions(id, need).await {
                Ok(versions) => versions,
                Err(failure) if failure.kind == FailureKind::Missing => continue,
                Err(_) => break,
            };
            let (Some(object), Some(url)) = (file.object, unchanged_url(&versions, file)) else {
                continue;
            };
            if must_be_public(cluster, id).is_err() {
                break;
            }
            // Caches of the upstream can deliver a removed version for a while.
            let removed = cluster.read().is_public_version_removed(id, &file.version);
            if matches!(removed, Ok(false)) && self.files.is_at(&self.upstream, &url, file).await {
                files.push(UnusedFile { package: id.clone(), name: file.name.clone(), object });
            }
        }
        files
    }
}

/// Returns `None` if the upstream is known to have other content for the file now, or has deleted it.
fn unchanged_url(versions: &PublicVersions, file: &PublicFile) -> Option<String> {
    let (_, listed) = versions.by_file(&file.name)?;
    (listed.changed.is_none() && !listed.is_gone).then(|| listed.url())
}
