//! What a history needs in the tarball store: the files of its versions and of their documentation, lists of contents, the parts of its images, and the public
//! files that builds have used. Checks that a store has all of it.

use std::collections::HashMap;
use std::fmt::Display;

use anyhow::Context;
use bytes::Bytes;
use clap::ValueEnum;
use cratekeeper_api::{CheckedTarballs, MissingTarball};
use cratekeeper_cluster::Cluster;
use cratekeeper_domain::{
    CanonicalName, Checksum, ContentDigest, CrateEvent, Event, FetchedFile, Format, ImageEvent,
    ImageName, Mark, ObjectId, PackageEvent, PackageFile, PackageId, PackagePart, PolicyEvent,
    PublicEvent, PublicId, RecordedEvent, SbomEvent, SbomObject, SbomOrigin, StoredArchive,
    StoredDocs, StreamId, Upload, UpstreamCrate, UpstreamCrateId, UpstreamEvent, Version,
};
use cratekeeper_formats::maven::completion::is_completion;
use cratekeeper_store::{Store, StoreError};
use cratekeeper_wire::decode_record;
use futures::{StreamExt, TryStreamExt, stream};

use crate::builds::NewestBuilds;

/// Maximum number of concurrent requests to the store, and of tarballs in each.
const CONCURRENT_REQUESTS_MAX: usize = 16;
const REQUESTED_MAX: usize = 32;
/// Maximum number of events per check.
const EVENTS_PER_CHECK_MAX: usize = 500;
/// Begins what messages show as the file name of an SBOM.
pub(crate) const SBOM_FILE: &str = "SBOM from the";

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum CheckTarballs {
    /// Tarballs of all versions.
    All,
    /// Tarballs of the versions that the backup did not have yet.
    New,
    None,
}

/// A tarball that a version needs, or a part of an image.
#[derive(Debug, Clone)]
pub(crate) struct NeededTarball {
    name: String,
    /// For a part of an image, its digest.
    version: String,
    /// For a file package.
    file: Option<String>,
    pub(crate) place: Place,
    /// `None` for a mirrored crate, whose events name no size.
    pub(crate) bytes: Option<u64>,
    /// A mirrored crate, or a file of a public package. Backups contain it, because the upstream can remove it. But its loss is no error: nodes fetch it again.
    /// See also [`after_removal`].
    pub(crate) is_public: bool,
    /// Clients find this file only with the metadata of its public package.
    pub(crate) needs_metadata: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Place {
    Tarball(Checksum),
    /// Its content has this digest.
    Object(ObjectId, ContentDigest),
}

impl Place {
    pub(crate) fn of(checksum: Checksum, object: Option<ObjectId>) -> Place {
        match object {
            Some(object) => Place::Object(object, ContentDigest::Sha256(checksum.0)),
            None => Place::Tarball(checksum),
        }
    }
}

impl NeededTarball {
    /// Returns something that was published here, and has no file name.
    pub(crate) fn new(
        name: impl Display,
        version: impl Display,
        place: Place,
        bytes: u64,
    ) -> NeededTarball {
        NeededTarball {
            name: name.to_string(),
            version: version.to_string(),
            file: None,
            place,
            bytes: Some(bytes),
            is_public: false,
            needs_metadata: false,
        }
    }

    /// Returns what version 1.0.0 of a crate with these bytes needs.
    #[cfg(test)]
    pub(crate) fn by_crate(name: &str, bytes: &[u8]) -> NeededTarball {
        let place = Place::Tarball(Checksum::of(bytes));
        NeededTarball::new(name, "1.0.0", place, bytes.len() as u64)
    }

    pub(crate) fn is_mirrored_crate(&self) -> bool {
        self.bytes.is_none()
    }

    /// Returns whether this is a `go.mod` that can retract versions. Such a file is never an object.
    pub(crate) fn may_retract(&self) -> bool {
        matches!(self.place, Place::Tarball(_))
            && self.file == Some(format!("{}.mod", self.version))
    }

    fn has_size(&self, found: Option<u64>) -> bool {
        found.is_some() && (self.is_mirrored_crate() || found == self.bytes)
    }

    /// Names the package and its version.
    pub(crate) fn describe(&self) -> String {
        format!("{} {}", self.name, self.version)
    }

    /// Describes it as missing, or as having this size in the store.
    pub(crate) fn missing(self, found: Option<u64>) -> MissingTarball {
        let (checksum, object) = match self.place {
            Place::Tarball(checksum) => (checksum.to_string(), None),
            Place::Object(object, ContentDigest::Sha256(hash)) if self.file.is_some() => {
                (Checksum(hash).to_string(), Some(object.to_string()))
            }
            // The digest of a part of an image is its version.
            Place::Object(object, _) => (format!("images/{object}"), None),
        };
        MissingTarball {
            name: self.name,
            version: self.version,
            file: self.file,
            checksum,
            object,
            bytes: self.bytes.or(found).unwrap_or(0),
            found,
        }
    }
}

/// A package that a store lacks. The number is its size there, if it has other bytes.
pub(crate) type LackingTarball = (NeededTarball, Option<u64>);

/// A part of a stream that can need something. An image can have a manifest and a blob with the same digest.
enum Part {
    Version(String),
    /// The documentation of this version, with its scripts and styles.
    Docs(String),
    /// All files of this version of a file package.
    Files(String),
    /// The files of a snapshot that belong to this build.
    Build(String, String),
    /// The file of a snapshot that has this name, which contains no build.
    File(String, String),
    /// The file of a public package that has this name.
    PublicFile(String),
    Manifest(ContentDigest),
    Blob(ContentDigest),
    /// All lists of contents of this release. Like the next one, it is a part of the stream with the lists.
    Sboms(String),
    Sbom(String, SbomOrigin),
}

impl Part {
    /// Returns a hash, which needs much less memory than the names.
    fn key(&self, stream: &StreamId) -> Checksum {
        let name = match self {
            Part::Version(version) => format!("{stream} version {version}"),
            Part::Docs(version) => format!("{stream} docs {version}"),
            Part::Files(version) => format!("{stream} files {version}"),
            Part::Build(version, build) => format!("{stream} build {version} {build}"),
            Part::File(version, name) => format!("{stream} file {version} {name}"),
            Part::PublicFile(name) => format!("{stream} file {name}"),
            Part::Manifest(digest) => format!("{stream} manifest {digest}"),
            Part::Blob(digest) => format!("{stream} blob {digest}"),
            Part::Sboms(release) => format!("{stream} lists {release}"),
            Part::Sbom(release, origin) => format!("{stream} list {release} {origin:?}"),
        };
        Checksum::of(name.as_bytes())
    }
}

/// What an event needs in the store, and the parts of its stream that contain it.
type Need = (Vec<Part>, NeededTarball);

/// The last event that removes or replaces each part. A first pass over the history collects them. The second one can then handle a few records at a
/// time, because a list of everything that a history needs can have gigabytes.
#[derive(Default)]
pub(crate) struct Removals {
    last: HashMap<Checksum, u64>,
    builds: NewestBuilds,
    /// Whether one of the events completes the import of a bundle.
    pub(crate) has_import: bool,
}

impl Removals {
    /// The records must be in order.
    pub(crate) fn note(&mut self, records: &[Bytes]) -> anyhow::Result<()> {
        for record in records {
            self.add(&decode_record(record)?);
        }
        Ok(())
    }

    fn add(&mut self, recorded: &RecordedEvent) {
        self.has_import |=
            matches!(recorded.event, Event::Policy(PolicyEvent::BundleImported { .. }));
        let stream = &recorded.stream;
        for part in removed(recorded) {
            self.last.insert(part.key(stream), recorded.sequence);
        }
        if let Some((package, release)) = recorded.event.ends_sboms(stream) {
            let lists = Part::Sboms(release).key(&StreamId::Sbom(package));
            self.last.insert(lists, recorded.sequence);
        }
        if let Event::Package(PackageEvent::FilesPublished { upload }) = &recorded.event
            && !upload.build.is_empty()
        {
            let version = Part::Files(upload.version.clone()).key(stream);
            let build = Part::Build(upload.version.clone(), upload.build.clone()).key(stream);
            if let Some(forgotten) = self.builds.add(version, build) {
                self.last.insert(forgotten, recorded.sequence);
            }
        }
    }

    /// Returns what these records need, except for what a later event removes or replaces.
    pub(crate) fn lasting(&self, records: &[Bytes]) -> anyhow::Result<Vec<NeededTarball>> {
        let mut lasting = Vec::new();
        for record in records {
            lasting.extend(self.lasting_of(&decode_record(record)?));
        }
        Ok(lasting)
    }

    fn lasting_of(&self, recorded: &RecordedEvent) -> Vec<NeededTarball> {
        let lasts = |part: &Part| {
            let last = self.last.get(&part.key(&recorded.stream));
            last.is_none_or(|last| *last <= recorded.sequence)
        };
        let lasting = needed(recorded).into_iter();
        lasting
            .filter_map(|(parts, needed)| {
                if parts.iter().all(lasts) {
                    Some(needed)
                } else {
                    after_removal(&recorded.stream, needed)
                }
            })
            .collect()
    }
}

/// Keeps the `go.mod` of a removed version if it can retract others. Backups of 0.4.0 can lack it, so its loss is
/// tolerated like that of a public file.
fn after_removal(stream: &StreamId, needed: NeededTarball) -> Option<NeededTarball> {
    let may_retract = matches!(stream, StreamId::Package(id) if id.format() == Format::Go)
        && needed.may_retract();
    may_retract.then_some(NeededTarball { is_public: true, ..needed })
}

fn needed(recorded: &RecordedEvent) -> Vec<Need> {
    match (&recorded.stream, &recorded.event) {
        (_, Event::Crate(CrateEvent::VersionPublished { facts, checksum, tarball_bytes, .. })) => {
            let (version, place) = (facts.version.to_string(), Place::Tarball(*checksum));
            let needed = NeededTarball::new(&facts.name, &version, place, *tarball_bytes);
            vec![(vec![Part::Version(version)], needed)]
        }
        (StreamId::Crate(name), Event::Crate(CrateEvent::DocsStored { version, docs })) => {
            needed_docs(name, version, docs)
        }
        (StreamId::Image(image), Event::Image(event)) => {
            needed_by_image(image, event).into_iter().collect()
        }
        (StreamId::Package(id), Event::Package(PackageEvent::FilesPublished { upload })) => {
            let files = upload.files.iter();
            // Such a file has no content.
            let files = files.filter(|file| !is_completion(&file.name));
            let files = files.map(|file| needed_file(id, upload, file));
            files.collect()
        }
        (
            StreamId::Public(id),
            Event::Public(
                PublicEvent::PublicFileUsed { file } | PublicEvent::PublicFileStored { file },
            ),
        ) => needed_public(id, file).into_iter().collect(),
        (StreamId::Upstream(krate), Event::Upstream(event)) => needed_mirrored(krate, event),
        (StreamId::Sbom(id), Event::Sbom(SbomEvent::Stored { release, origin, list })) => {
            vec![needed_sbom(id, release, *origin, list)]
        }
        _ => Vec::new(),
    }
}

fn needed_docs(name: &CanonicalName, version: &Version, docs: &StoredDocs) -> Vec<Need> {
    let needed = |archive: &StoredArchive| {
        let place = Place::of(archive.checksum, archive.object);
        let mut needed = NeededTarball::new(name, version, place, archive.bytes);
        needed.file = Some("documentation".to_owned());
        (vec![Part::Docs(version.to_string())], needed)
    };
    let archives = [&docs.pages].into_iter().chain(&docs.static_files);
    archives.map(needed).collect()
}

fn needed_sbom(id: &PackageId, release: &str, origin: SbomOrigin, list: &SbomObject) -> Need {
    let place = Place::of(list.checksum, Some(list.object));
    let mut needed = NeededTarball::new(id, release, place, list.bytes);
    needed.file = Some(format!("{SBOM_FILE} {}", origin.as_str()));

    let release = || release.to_owned();
    (vec![Part::Sboms(release()), Part::Sbom(release(), origin)], needed)
}

fn needed_file(id: &PackageId, upload: &Upload, file: &PackageFile) -> Need {
    let version = || upload.version.clone();
    let place = Place::of(file.checksum, file.object);
    let mut needed = NeededTarball::new(id, version(), place, file.bytes);
    needed.file = Some(file.name.clone());

    let within = if upload.build.is_empty() {
        Part::File(version(), file.name.clone())
    } else {
        Part::Build(version(), upload.build.clone())
    };
    (vec![Part::Files(version()), within], needed)
}

fn needed_public(id: &PublicId, file: &FetchedFile) -> Option<Need> {
    let place = Place::of(file.checksum, Some(file.object?));
    let needed = NeededTarball {
        file: Some(file.name.clone()),
        is_public: true,
        needs_metadata: !id.format().facts().mirrors_paths,
        ..NeededTarball::new(id, &file.version, place, file.bytes)
    };
    Some((vec![Part::PublicFile(file.name.clone())], needed))
}

/// A mirror records the license of each tarball that it stores. An import can bring all licenses of a crate with its index file.
fn needed_mirrored(krate: &UpstreamCrateId, event: &UpstreamEvent) -> Vec<Need> {
    let needed = |version: &Version, checksum| {
        let tarball = NeededTarball {
            name: krate.to_string(),
            version: version.to_string(),
            file: None,
            place: Place::Tarball(checksum),
            bytes: None,
            is_public: true,
            needs_metadata: false,
        };
        (Vec::new(), tarball)
    };

    match event {
        UpstreamEvent::LicenseRead { version, checksum, .. } => vec![needed(version, *checksum)],
        UpstreamEvent::IndexRead { seen, .. } if seen.iter().any(|it| it.license.is_some()) => {
            let mut file = None;
            UpstreamCrate::fold(&mut file, event);
            let versions = file.iter().flat_map(|it| &it.versions);
            let stored = versions.filter(|(_, known)| known.license.is_some());
            stored.map(|(version, known)| needed(version, known.line.checksum)).collect()
        }
        _ => Vec::new(),
    }
}

fn needed_by_image(image: &ImageName, event: &ImageEvent) -> Option<Need> {
    let needed = |part: fn(ContentDigest) -> Part, digest, object, bytes| {
        let needed = NeededTarball::new(image.id(), digest, Place::Object(object, digest), bytes);
        Some((vec![part(digest)], needed))
    };

    match event {
        ImageEvent::BlobAdded { digest, bytes, object } => {
            needed(Part::Blob, *digest, *object, *bytes)
        }
        ImageEvent::ManifestPushed { manifest } => {
            needed(Part::Manifest, manifest.digest, manifest.object, manifest.bytes)
        }
        ImageEvent::TagSet { .. }
        | ImageEvent::TagRemoved { .. }
        | ImageEvent::ManifestRemoved { .. }
        | ImageEvent::ManifestBlocked { .. }
        | ImageEvent::ManifestUnblocked { .. }
        | ImageEvent::ManifestRetired { .. }
        | ImageEvent::ManifestRestored { .. }
        | ImageEvent::ManifestExpired { .. }
        | ImageEvent::BlobsRemoved { .. } => None,
    }
}

/// Returns the parts that no longer need what earlier events have stored. What a rule has removed needs it until it expires.
fn removed(recorded: &RecordedEvent) -> Vec<Part> {
    match &recorded.event {
        Event::Crate(CrateEvent::VersionRemoved { version, .. }) => {
            let parts = [Part::Version, Part::Docs].map(|part| part(version.to_string()));
            parts.into()
        }
        // New documentation replaces the old one.
        Event::Crate(
            CrateEvent::DocsStored { version, .. } | CrateEvent::DocsRemoved { version },
        ) => vec![Part::Docs(version.to_string())],
        Event::Sbom(SbomEvent::Stored { release, origin, .. }) => {
            vec![Part::Sbom(release.clone(), *origin)]
        }
        // A part of an image can be pushed again, as another object. The sweep then deletes the first one.
        Event::Image(ImageEvent::BlobAdded { digest, .. }) => vec![Part::Blob(*digest)],
        Event::Image(ImageEvent::ManifestPushed { manifest }) => {
            vec![Part::Manifest(manifest.digest)]
        }
        Event::Image(
            ImageEvent::ManifestRemoved { digest } | ImageEvent::ManifestExpired { digest },
        ) => vec![Part::Manifest(*digest)],
        Event::Image(ImageEvent::BlobsRemoved { digests }) => {
            digests.iter().copied().map(Part::Blob).collect()
        }
        Event::Package(
            PackageEvent::VersionMarked { version, mark: Mark::Removed, .. }
            | PackageEvent::VersionExpired { version },
        ) => vec![Part::Files(version.clone())],
        Event::Public(PublicEvent::PublicFileStored { file }) => {
            vec![Part::PublicFile(file.name.clone())]
        }
        Event::Public(PublicEvent::PublicFileAccepted { file, .. }) => {
            vec![Part::PublicFile(file.clone())]
        }
        // Only a snapshot can get another file with the same name.
        Event::Package(PackageEvent::FilesPublished { upload })
            if upload.build.is_empty()
                && matches!(&recorded.stream, StreamId::Package(id) if id.is_snapshot(&upload.version)) =>
        {
            let names = upload.files.iter().map(|file| file.name.clone());
            names.map(|name| Part::File(upload.version.clone(), name)).collect()
        }
        _ => Vec::new(),
    }
}

/// Checks the tarballs that events after `after` up to `until` published. Leaves out versions that were removed since. Checks a
/// limited number of events.
pub async fn check_events(
    cluster: &Cluster,
    store: &Store,
    after: u64,
    until: u64,
) -> anyhow::Result<CheckedTarballs> {
    let mut events = cluster.events(after, EVENTS_PER_CHECK_MAX)?;
    events.retain(|recorded| recorded.sequence <= until);
    let next = events.last().map_or(after, |last| last.sequence);
    let mut wanted = Vec::new();
    for recorded in &events {
        for (_, needed) in needed(recorded) {
            if is_still_needed(cluster, recorded, &needed)? {
                wanted.push(needed);
            }
        }
    }
    let mut checked = CheckedTarballs { next, ..CheckedTarballs::default() };
    check(store, wanted, &mut checked).await?;
    Ok(checked)
}

/// Returns whether the version, or the part of an image, was not removed for good since. A store may lack any public file.
fn is_still_needed(
    cluster: &Cluster,
    recorded: &RecordedEvent,
    needed: &NeededTarball,
) -> anyhow::Result<bool> {
    if let (StreamId::Package(id), Some(name)) = (&recorded.stream, &needed.file) {
        let part = PackagePart::File { version: &needed.version, name };
        let package = cluster.read().package_parts(id, &[part])?;
        let version = package
            .as_deref()
            .and_then(|known| known.versions.get(&needed.version))
            .filter(|version| !version.is_gone());
        // Old builds of a Maven snapshot are missing there, too.
        let file = version.and_then(|version| version.files.get(name));
        // A later event can have replaced the file.
        return Ok(file.is_some_and(|file| file.sequence == recorded.sequence));
    }
    Ok(match (&recorded.stream, &recorded.event) {
        (_, Event::Crate(CrateEvent::VersionPublished { facts, .. })) => {
            cluster.read().has_version(&facts.name.canonical(), &facts.version)?
        }
        (StreamId::Crate(name), Event::Crate(CrateEvent::DocsStored { version, docs })) => {
            cluster.read().docs(name, version)?.as_ref() == Some(docs)
        }
        (StreamId::Sbom(id), Event::Sbom(event)) => {
            let known = cluster.read().sboms(id, event.release())?;
            known.lists().any(|(_, it)| it.sequence == recorded.sequence)
        }
        (StreamId::Image(image), Event::Image(ImageEvent::BlobAdded { digest, object, .. })) => {
            let blob = cluster.read().image_blob(image, digest)?;
            blob.is_some_and(|blob| blob.object == *object)
        }
        (StreamId::Image(image), Event::Image(ImageEvent::ManifestPushed { manifest })) => {
            let known = cluster.read().image_manifest(image, &manifest.digest)?;
            let retired = cluster.read().retired_manifest(image, &manifest.digest)?;
            let restorable = retired.filter(|it| !it.is_expired).map(|it| it.stored);
            known.or(restorable).is_some_and(|it| it.manifest.object == manifest.object)
        }
        _ => false,
    })
}

/// Looks for these in the store, except for public files, and adds the result to `all`.
pub(crate) async fn check(
    store: &Store,
    mut needed: Vec<NeededTarball>,
    all: &mut CheckedTarballs,
) -> anyhow::Result<()> {
    needed.retain(|it| !it.is_public);
    all.checked += needed.len() as u64;
    for (lost, found) in lacking(store, needed).await? {
        all.missing.push(lost.missing(found));
    }
    Ok(())
}

/// Returns those that the store does not have with the right size.
pub(crate) async fn lacking(
    store: &Store,
    needed: Vec<NeededTarball>,
) -> anyhow::Result<Vec<LackingTarball>> {
    let looks = stream::iter(needed).chunks(REQUESTED_MAX).map(async |some| {
        let found = sizes(store, &some).await;
        anyhow::Ok((some, found.context("look for packages")?))
    });
    let mut lacking = Vec::new();
    let mut looked = looks.buffered(CONCURRENT_REQUESTS_MAX);
    while let Some((some, found)) = looked.try_next().await? {
        let sized = some.into_iter().zip(found);
        lacking.extend(sized.filter(|(needed, found)| !needed.has_size(*found)));
    }
    Ok(lacking)
}

/// Returns the size of each in the store, or `None` if it is missing.
async fn sizes(store: &Store, some: &[NeededTarball]) -> Result<Vec<Option<u64>>, StoreError> {
    let checksums = some.iter().filter_map(|needed| match needed.place {
        Place::Tarball(checksum) => Some(checksum),
        Place::Object(..) => None,
    });
    let mut of_tarballs = store.sizes(checksums.collect()).await?.into_iter();
    let mut sizes = Vec::with_capacity(some.len());
    for needed in some {
        sizes.push(match &needed.place {
            Place::Tarball(_) => of_tarballs.next().flatten(),
            Place::Object(object, _) => store.object_bytes(object).await?,
        });
    }
    Ok(sizes)
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;

    use cratekeeper_domain::{
        Actor, CrateName, ImageManifest, ManifestType, RequestId, StreamState,
    };

    use super::*;

    fn history(events: impl IntoIterator<Item = (StreamId, Event)>) -> Vec<RecordedEvent> {
        let record = |(sequence, (stream, event))| RecordedEvent {
            sequence,
            stream,
            position: 1,
            time_ms: 1,
            actor: Actor::default(),
            request: RequestId::default(),
            event,
        };
        (1..).zip(events).map(record).collect()
    }

    /// Returns what the first `count` events need, if a backup sees all of them.
    fn lasting(seen: &[RecordedEvent], count: usize) -> Vec<NeededTarball> {
        let mut removals = Removals::default();
        seen.iter().for_each(|it| removals.add(it));
        let first = seen[..count].iter();
        first.flat_map(|it| removals.lasting_of(it)).collect()
    }

    /// Returns how much the history needs after each of these events.
    fn needed_after_each(events: impl IntoIterator<Item = (StreamId, Event)>) -> Vec<usize> {
        let history = history(events);
        let needed = |count| lasting(&history[..count], count).len();
        (1..=history.len()).map(needed).collect()
    }

    fn file(name: &str) -> PackageFile {
        PackageFile {
            name: name.to_owned(),
            checksum: Checksum::of(name.as_bytes()),
            bytes: 1,
            hashes: None,
            object: None,
        }
    }

    fn published(version: &str, build: &str, files: Vec<PackageFile>) -> PackageEvent {
        let upload = Box::new(Upload {
            version: version.to_owned(),
            files,
            description: String::new(),
            facts: Vec::new(),
            build: build.to_owned(),
            imported: [].into(),
        });
        PackageEvent::FilesPublished { upload }
    }

    fn marked(version: &str, mark: Mark) -> PackageEvent {
        PackageEvent::VersionMarked { version: version.to_owned(), mark, message: String::new() }
    }

    #[test]
    fn files_are_needed_until_their_version_is_removed() {
        let id = PackageId::parse("pypi:acme-kit").expect("an ID");
        let events = [
            published("1.0", "", vec![file("a"), file("b")]),
            published("1.0.1", "", vec![file("c")]),
            published("1.0", "", vec![file("d")]),
            marked("1.0", Mark::Yanked),
            marked("1.0", Mark::Removed),
        ];
        let left = needed_after_each(events.map(|event| event.in_stream(&id)));
        assert_eq!(left, [2, 3, 4, 4, 1]);
    }

    #[test]
    fn files_of_a_retired_version_are_needed_until_it_expires() {
        let id = PackageId::parse("pypi:acme-kit").expect("an ID");
        let version = || "1.0".to_owned();
        let retired = || PackageEvent::VersionRetired {
            version: version(),
            rule: "nightlies".to_owned(),
            restorable_until_ms: 2,
        };
        let events = [
            published("1.0", "", vec![file("a")]),
            retired(),
            PackageEvent::VersionRestored { version: version() },
            retired(),
            PackageEvent::VersionExpired { version: version() },
        ];
        let left = needed_after_each(events.map(|event| event.in_stream(&id)));
        assert_eq!(left, [1, 1, 1, 1, 0]);
    }

    fn list_stored(id: &PackageId, release: &str, origin: SbomOrigin) -> (StreamId, Event) {
        let list = SbomObject {
            object: ObjectId([7; 16]),
            checksum: Checksum([7; 32]),
            bytes: 1,
            packages: 1,
        };
        let release = release.to_owned();
        SbomEvent::Stored { release, origin, list }.in_stream(id)
    }

    #[test]
    fn lists_of_an_image_are_needed_until_replaced_or_gone_for_good() {
        let image = ImageName::parse("shop/api").expect("a name");
        let [digest, other] = [1, 2].map(|byte| ContentDigest::Sha256([byte; 32]));
        let stored =
            |digest: ContentDigest, origin| list_stored(&image.id(), &digest.to_string(), origin);
        let retired = ImageEvent::ManifestRetired {
            digest,
            tags: Vec::new(),
            rule: "commits".to_owned(),
            restorable_until_ms: 2,
        };
        let events = [
            stored(digest, SbomOrigin::Worker),
            stored(digest, SbomOrigin::Publisher),
            stored(digest, SbomOrigin::Publisher),
            stored(other, SbomOrigin::Publisher),
            ImageEvent::ManifestRemoved { digest }.in_stream(&image),
            // The digest was pushed again.
            stored(digest, SbomOrigin::Worker),
            retired.in_stream(&image),
            ImageEvent::ManifestExpired { digest }.in_stream(&image),
        ];
        assert_eq!(needed_after_each(events), [1, 2, 2, 3, 1, 2, 2, 1]);
    }

    #[test]
    fn lists_end_with_their_version_or_with_a_new_build() {
        let kit = PackageId::parse("maven:com.acme:kit").expect("an ID");
        let krate = CrateName::parse("Foo-Bar").expect("a name");
        let removed = CrateEvent::VersionRemoved {
            version: Version::parse("1.0.0+linux").expect("a version"),
            reason: String::new(),
        };
        let events = [
            list_stored(&kit, "1", SbomOrigin::Publisher),
            list_stored(&kit, "2-SNAPSHOT", SbomOrigin::Publisher),
            list_stored(&krate.id(), "1.0.0+linux", SbomOrigin::Publisher),
            published("1", "", Vec::new()).in_stream(&kit),
            published("2-SNAPSHOT", "20261222.101500-3", Vec::new()).in_stream(&kit),
            marked("1", Mark::Yanked).in_stream(&kit),
            marked("1", Mark::Removed).in_stream(&kit),
            removed.in_stream(&krate),
        ];
        assert_eq!(needed_after_each(events), [1, 2, 3, 3, 2, 2, 1, 0]);
    }

    /// Otherwise, each new backup would contain a secret that was removed from the registry.
    #[test]
    fn what_a_later_event_removes_is_not_copied() {
        let id = PackageId::parse("maven:com.acme:kit").expect("an ID");
        let jar = |version| published(version, "", vec![file(&format!("kit-{version}.jar"))]);
        let removed = marked("1-SNAPSHOT", Mark::Removed);
        let events = [jar("1-SNAPSHOT"), jar("2"), removed, jar("1-SNAPSHOT")];
        let history = history(events.map(|event| event.in_stream(&id)));
        let copied = |after: usize, until: usize| lasting(&history[after..], until - after).len();
        assert_eq!([copied(0, 1), copied(0, 3), copied(2, 4)], [0, 1, 1]);
    }

    /// Returns a history in which a snapshot gets new builds, late files of old ones, and other files without a build, and is removed.
    fn history_of_a_snapshot(id: &PackageId) -> Vec<RecordedEvent> {
        let upload = |step: u8, build: Option<u8>| {
            let name = build.map_or("kit.zip".to_owned(), |it| format!("kit-{it}-{step}.jar"));
            let mut file = file(&name);
            file.checksum = Checksum([0; 32]);
            file.object = Some(ObjectId([step; 16]));
            let build = build.map(|it| it.to_string()).unwrap_or_default();
            published("1-SNAPSHOT", &build, vec![file])
        };
        let events = (0..160).map(|step: u8| match step {
            0 => PackageEvent::PackageCreated,
            100 => marked("1-SNAPSHOT", Mark::Removed),
            101 => marked("1-SNAPSHOT", Mark::Usable),
            _ if step.is_multiple_of(11) => upload(step, None),
            _ if step.is_multiple_of(3) => upload(step, Some(step / 2 + 1)),
            _ => upload(step, Some(step)),
        });
        history(events.map(|event| event.in_stream(id)))
    }

    /// A backup that continues another one sees only the end of the history.
    #[test]
    fn events_need_exactly_the_objects_that_their_package_still_has() {
        let id = PackageId::parse("maven:com.acme:kit").expect("an ID");
        let history = history_of_a_snapshot(&id);
        let mut state = StreamState::new(&id.stream());
        for (until, next) in (1..).zip(&history) {
            state.fold(next);
            let StreamState::Package(Some(package)) = &state else {
                panic!("the first event creates the package");
            };
            for after in (0..until).step_by(25) {
                let versions = package.available("1-SNAPSHOT").into_iter();
                let files = versions.flat_map(|version| version.files.values());
                let named: HashSet<Place> = files
                    .filter(|it| it.sequence > after as u64)
                    .map(|it| Place::of(it.file.checksum, it.file.object))
                    .collect();
                let lasting = lasting(&history[after..until], until - after).into_iter();
                let needed: HashSet<Place> = lasting.map(|it| it.place).collect();
                assert_eq!(needed, named, "events {after} to {until}");
            }
        }
    }

    #[test]
    fn documentation_is_needed_until_it_is_replaced_or_removed() {
        let krate = CrateName::parse("anvils").expect("a name");
        let version = || Version::parse("1.2.0").expect("a version");
        let archive =
            |byte| StoredArchive { checksum: Checksum([byte; 32]), bytes: 1, object: None };
        let stored = |static_files| CrateEvent::DocsStored {
            version: version(),
            docs: StoredDocs { library: "anvils".to_owned(), pages: archive(1), static_files },
        };
        let version_removed =
            CrateEvent::VersionRemoved { version: version(), reason: String::new() };
        let events = [
            stored(Some(archive(2))),
            stored(None),
            CrateEvent::DocsRemoved { version: version() },
            stored(Some(archive(2))),
            version_removed,
        ];
        let left = needed_after_each(events.map(|event| event.in_stream(&krate)));
        assert_eq!(left, [2, 1, 0, 2, 0]);
    }

    #[test]
    fn a_public_file_is_needed_until_it_is_cleaned_or_replaced() {
        let id = PublicId::parse_stored("npm/npm:left-pad").expect("an ID");
        let fetched = |name: &str, object: Option<u8>| FetchedFile {
            name: name.to_owned(),
            version: "1.0.0".to_owned(),
            checksum: Checksum([1; 32]),
            bytes: 1,
            license: String::new(),
            object: object.map(|byte| ObjectId([byte; 16])),
        };
        let used = |name, object| PublicEvent::PublicFileUsed { file: fetched(name, object) };
        let stored = |name, object| PublicEvent::PublicFileStored { file: fetched(name, object) };
        let events = [
            used("a", Some(1)),
            used("b", None),
            stored("b", Some(2)),
            PublicEvent::PublicVersionRemoved { version: "1.0.0".to_owned() },
            stored("a", None),
            stored("a", Some(3)),
            PublicEvent::PublicFileAccepted { file: "b".to_owned(), checksum: Checksum([2; 32]) },
        ];
        let left = needed_after_each(events.map(|event| event.in_stream(&id)));
        assert_eq!(left, [1, 1, 2, 2, 1, 2, 1]);
    }

    #[test]
    fn a_manifest_is_needed_after_a_blob_with_its_digest_is_gone() {
        let image = ImageName::parse("platform/api").expect("a name");
        let digest = ContentDigest::Sha256([1; 32]);
        let manifest = Box::new(ImageManifest {
            digest,
            bytes: 2,
            object: ObjectId([1; 16]),
            media_type: ManifestType::OciManifest,
            artifact_type: None,
            subject: None,
            parts: [].into(),
            index_blobs: [].into(),
        });
        let blob =
            |object| ImageEvent::BlobAdded { digest, bytes: 2, object: ObjectId([object; 16]) };
        let digests = vec![digest];
        let events = [
            ImageEvent::ManifestPushed { manifest },
            blob(2),
            blob(3),
            ImageEvent::BlobsRemoved { digests },
            ImageEvent::ManifestRemoved { digest },
        ];
        let left = needed_after_each(events.map(|event| event.in_stream(&image)));
        assert_eq!(left, [1, 2, 2, 1, 0]);
    }
}
