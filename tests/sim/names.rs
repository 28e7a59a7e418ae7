//! The files in the store that a history names. The rules are written a second time here.

use std::collections::{BTreeMap, BTreeSet};

use cratekeeper_domain::limits::SNAPSHOT_BUILDS_MAX;
use cratekeeper_domain::{
    Checksum, CrateEvent, Event, ImageEvent, Mark, ObjectId, PackageEvent, PackageId,
    RecordedEvent, StreamId, Upload,
};

/// A file that a package, documentation or an image needs.
#[derive(Debug, Clone)]
pub(crate) struct NamedFile {
    /// In its bucket.
    pub(crate) key: String,
    /// Of the event that has named it.
    pub(crate) sequence: u64,
    /// Only for files of file packages.
    pub(crate) published: Option<Published>,
}

/// What clients know about a file of a file package.
#[derive(Debug, Clone)]
pub(crate) struct Published {
    pub(crate) package: PackageId,
    pub(crate) version: String,
    pub(crate) name: String,
    pub(crate) checksum: Checksum,
    build: String,
}

/// By stream, and by version or digest. The oldest file is first.
#[derive(Debug, Default)]
pub(crate) struct Names(BTreeMap<(String, String), Vec<NamedFile>>);

impl Names {
    pub(crate) fn in_history(events: &[RecordedEvent]) -> Names {
        let mut names = Names::default();
        for recorded in events {
            names.fold(recorded);
        }
        names
    }

    pub(crate) fn files(&self) -> impl Iterator<Item = &NamedFile> {
        self.0.values().flatten()
    }

    pub(crate) fn fold(&mut self, recorded: &RecordedEvent) {
        match (&recorded.stream, &recorded.event) {
            (StreamId::Package(id), Event::Package(PackageEvent::FilesPublished { upload })) => {
                self.publish(id, upload, recorded);
            }
            (_, Event::Package(PackageEvent::VersionMarked { version, mark, .. }))
                if *mark == Mark::Removed =>
            {
                self.replace(recorded, version.clone(), []);
            }
            (_, Event::Package(PackageEvent::VersionExpired { version })) => {
                self.replace(recorded, version.clone(), []);
            }
            (_, Event::Crate(CrateEvent::DocsStored { version, docs })) => {
                let archives = [&docs.pages].into_iter().chain(&docs.static_files);
                let keys = archives.map(|archive| key(archive.object, archive.checksum));
                self.replace(recorded, version.to_string(), keys);
            }
            (
                _,
                Event::Crate(
                    CrateEvent::DocsRemoved { version }
                    | CrateEvent::VersionRemoved { version, .. },
                ),
            ) => self.replace(recorded, version.to_string(), []),
            (_, Event::Image(event)) => self.fold_image(event, recorded),
            _ => {}
        }
    }

    fn fold_image(&mut self, event: &ImageEvent, recorded: &RecordedEvent) {
        match event {
            ImageEvent::BlobAdded { digest, object, .. } => {
                self.replace(recorded, format!("blob {digest}"), [object_key(*object)]);
            }
            ImageEvent::BlobsRemoved { digests } => {
                for digest in digests {
                    self.replace(recorded, format!("blob {digest}"), []);
                }
            }
            ImageEvent::ManifestPushed { manifest } => {
                let digest = manifest.digest.to_string();
                self.replace(recorded, digest, [object_key(manifest.object)]);
            }
            ImageEvent::ManifestRemoved { digest } | ImageEvent::ManifestExpired { digest } => {
                self.replace(recorded, digest.to_string(), []);
            }
            ImageEvent::TagSet { .. }
            | ImageEvent::TagRemoved { .. }
            | ImageEvent::ManifestRetired { .. }
            | ImageEvent::ManifestRestored { .. }
            | ImageEvent::ManifestBlocked { .. }
            | ImageEvent::ManifestUnblocked { .. } => {}
        }
    }

    /// Sets all files of a version or digest.
    fn replace(
        &mut self,
        recorded: &RecordedEvent,
        part: String,
        keys: impl IntoIterator<Item = String>,
    ) {
        let files = keys.into_iter().map(|key| NamedFile {
            key,
            sequence: recorded.sequence,
            published: None,
        });
        let place = (recorded.stream.to_string(), part);
        self.0.insert(place, files.collect());
    }

    fn publish(&mut self, id: &PackageId, upload: &Upload, recorded: &RecordedEvent) {
        let place = (recorded.stream.to_string(), upload.version.clone());
        let files = self.0.entry(place).or_default();
        files.extend(upload.files.iter().map(|file| NamedFile {
            key: key(file.object, file.checksum),
            sequence: recorded.sequence,
            published: Some(Published {
                package: id.clone(),
                version: upload.version.clone(),
                name: file.name.clone(),
                checksum: file.checksum,
                build: upload.build.clone(),
            }),
        }));
        forget_old_builds(files);
    }
}

fn forget_old_builds(files: &mut Vec<NamedFile>) {
    let mut newest = BTreeSet::new();
    for file in files.iter().rev().flat_map(|file| &file.published) {
        if newest.len() < SNAPSHOT_BUILDS_MAX {
            newest.insert(file.build.clone());
        }
    }
    let stays = |file: &Published| newest.contains(&file.build);
    files.retain(|file| file.published.as_ref().is_some_and(stays));
}

fn key(object: Option<ObjectId>, checksum: Checksum) -> String {
    let by_checksum = || format!("{}/{checksum}.crate", hex::encode(&checksum.0[..1]));
    object.map_or_else(by_checksum, object_key)
}

fn object_key(object: ObjectId) -> String {
    format!("images/{}/{object}", hex::encode(&object.0[15..]))
}
