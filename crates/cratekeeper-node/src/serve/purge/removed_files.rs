//! Finds the files that clients can no longer get after an event. Too many are harmless: another package with the same content reads it again.

use std::collections::HashSet;
use std::ops::ControlFlow::{self, Break, Continue};

use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::limits::SNAPSHOT_BUILDS_MAX;
use cratekeeper_domain::{
    Checksum, CrateEvent, Event, ImageEvent, Mark, PackageEvent, PackageId, PackagePart,
    PublicEvent, PublishedFile, RecordedEvent, StreamId, Upload, Version,
};
use cratekeeper_http::images::content::cache_key;

/// Number of earlier events of a stream that are read in one step.
const STEP_EVENTS: usize = 50;
/// Builds that are purged with each new one. Concurrent deployments make it uncertain which of them is the oldest.
const PURGED_BUILDS: usize = 3;

type Files = Result<Vec<Checksum>, ReadError>;

/// Reads up to `limit` events after a sequence. Returns the sequence of the last one, and the files that they remove.
pub(super) fn after(
    cluster: &Cluster,
    sequence: u64,
    limit: u64,
) -> Result<Option<(u64, HashSet<Checksum>)>, ReadError> {
    let mut files = HashSet::new();
    let mut last = None;
    for read in cluster.events_in(sequence, sequence + limit) {
        let recorded = &read?;
        last = Some(recorded.sequence);
        files.extend(Removal { cluster, recorded }.files()?);
        let event = &recorded.event;
        if matches!(event, Event::Sbom(_)) || event.ends_sboms(&recorded.stream).is_some() {
            files.extend(cluster.dropped_sboms(recorded.sequence)?);
        }
    }
    Ok(last.map(|last| (last, files)))
}

/// An event that may remove files.
struct Removal<'a> {
    cluster: &'a Cluster,
    recorded: &'a RecordedEvent,
}

impl Removal<'_> {
    fn files(&self) -> Files {
        match (&self.recorded.event, &self.recorded.stream) {
            (Event::Crate(CrateEvent::VersionRemoved { version, .. }), _) => {
                self.of_crate(version, true)
            }
            (
                Event::Crate(
                    CrateEvent::DocsRemoved { version } | CrateEvent::DocsStored { version, .. },
                ),
                _,
            ) => self.of_crate(version, false),
            (Event::Package(event), StreamId::Package(id)) => self.of_package(id, event),
            (
                Event::Image(
                    ImageEvent::ManifestRemoved { digest } | ImageEvent::ManifestExpired { digest },
                ),
                _,
            ) => Ok(vec![cache_key(digest)]),
            (Event::Image(ImageEvent::BlobsRemoved { digests }), _) => {
                Ok(digests.iter().map(cache_key).collect())
            }
            (Event::Public(PublicEvent::PublicFileStored { file }), _) if file.object.is_none() => {
                Ok(vec![file.checksum])
            }
            (Event::Public(PublicEvent::PublicFileAccepted { file, .. }), _) => {
                self.replaced_public_file(file)
            }
            _ => Ok(Vec::new()),
        }
    }

    /// Returns the earlier documentation of a version, and its tarball if that is removed, too.
    fn of_crate(&self, removed: &Version, with_tarball: bool) -> Files {
        self.search(|event, files| {
            match event {
                Event::Crate(CrateEvent::DocsStored { version, docs }) if version == removed => {
                    files.push(docs.pages.checksum);
                }
                Event::Crate(CrateEvent::VersionPublished { facts, checksum, .. })
                    if facts.version == *removed =>
                {
                    files.extend(with_tarball.then_some(*checksum));
                    return Break(());
                }
                _ => {}
            }
            Continue(())
        })
    }

    fn of_package(&self, id: &PackageId, event: &PackageEvent) -> Files {
        match event {
            PackageEvent::VersionMarked { version, mark: Mark::Removed, .. }
            | PackageEvent::VersionExpired { version } => {
                if id.is_snapshot(version) {
                    return self.all_builds(version);
                }
                let files = self.current_files(id, version)?;
                Ok(files.iter().map(|it| it.file.checksum).collect())
            }
            PackageEvent::FilesPublished { upload } if !upload.build.is_empty() => {
                self.displaced_builds(id, upload)
            }
            _ => Ok(Vec::new()),
        }
    }

    /// The files of a removed version keep their rows, unless it is a snapshot that is deployed again.
    fn current_files(
        &self,
        id: &PackageId,
        version: &str,
    ) -> Result<Vec<PublishedFile>, ReadError> {
        let package = self.cluster.read().package_parts(id, &[PackagePart::Version(version)])?;
        let known = package.as_ref().and_then(|it| it.versions.get(version));
        Ok(known.map_or_else(Vec::new, |it| it.files.values().cloned().collect()))
    }

    fn all_builds(&self, version: &str) -> Files {
        self.search(|event, files| {
            if let Some(upload) = upload_of(event, version) {
                files.extend(upload.files.iter().map(|it| it.checksum));
            }
            Continue(())
        })
    }

    /// Returns the files of the oldest builds of a snapshot, if this upload begins one build too many.
    fn displaced_builds(&self, id: &PackageId, new: &Upload) -> Files {
        let current = self.current_files(id, &new.version)?;
        let is_continued =
            |it: &PublishedFile| it.build == new.build && it.sequence < self.recorded.sequence;
        let kept: HashSet<&str> = current.iter().map(|it| it.build.as_str()).collect();
        if kept.len() < SNAPSHOT_BUILDS_MAX || current.iter().any(is_continued) {
            return Ok(Vec::new());
        }

        let mut newest_first = vec![new.build.clone()];
        self.search(|event, files| {
            let Some(upload) = upload_of(event, &new.version) else {
                return Continue(());
            };
            if !newest_first.contains(&upload.build) {
                newest_first.push(upload.build.clone());
            }
            if newest_first.len() > SNAPSHOT_BUILDS_MAX + PURGED_BUILDS {
                return Break(());
            }
            let mut displaced = newest_first.iter().skip(SNAPSHOT_BUILDS_MAX);
            if displaced.any(|build| *build == upload.build) {
                files.extend(upload.files.iter().map(|it| it.checksum));
            }
            Continue(())
        })
    }

    fn replaced_public_file(&self, name: &str) -> Files {
        self.search(|event, files| match event {
            Event::Public(
                PublicEvent::PublicFileUsed { file } | PublicEvent::PublicFileStored { file },
            ) if file.name == name => {
                files.push(file.checksum);
                Break(())
            }
            _ => Continue(()),
        })
    }

    /// Lets `visit` collect files from the earlier events of the same stream, newest first.
    fn search(
        &self,
        mut visit: impl FnMut(&Event, &mut Vec<Checksum>) -> ControlFlow<()>,
    ) -> Files {
        let (stream, mut before) = (&self.recorded.stream, self.recorded.position);
        let mut files = Vec::new();
        loop {
            let events = self.cluster.stream_events(stream, Some(before), STEP_EVENTS)?;
            let visited = events.iter().try_for_each(|it| visit(&it.event, &mut files));
            match events.last() {
                Some(oldest) if visited.is_continue() => before = oldest.position,
                _ => return Ok(files),
            }
        }
    }
}

fn upload_of<'a>(event: &'a Event, version: &str) -> Option<&'a Upload> {
    match event {
        Event::Package(PackageEvent::FilesPublished { upload }) if upload.version == version => {
            Some(upload)
        }
        _ => None,
    }
}
