//! State of a file package or an image, folded from its events. What an image contains is in rows, not here.

mod folders;
mod marks;
mod part;

use std::collections::{BTreeMap, BTreeSet};

use crate::event::{PackageEvent, RecordedEvent, Upload};
use crate::format::{Format, build_time_ms, equal_in};
use crate::limits::SNAPSHOT_BUILDS_MAX;
use crate::name::Login;
use crate::package::{FileOrigin, Mark, PackageFile};
use crate::retention::{Keep, Retirement};
use crate::state::ownership::Ownership;

pub use part::{PackagePart, VersionTotals};

/// A package, or those of its versions and files that a reader has asked for with [`PackagePart`].
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Package {
    pub created_at_ms: u64,
    pub ownership: Ownership,
    /// Position of the newest event in the package's stream. A client with the same position has the current state.
    pub position: u64,
    /// By version, in the spelling that its format prefers.
    pub versions: BTreeMap<String, PackageVersion>,
    /// The versions that are not in `versions`, because the reader has not asked for them.
    pub omitted: VersionTotals,
    /// Names of versions: the tags of npm, such as `latest`, and branches of Go modules.
    pub dist_tags: BTreeMap<String, String>,
    /// Releases that no rule removes, by version or digest. They may have been removed by hand.
    pub keeps: BTreeMap<String, Keep>,
}

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct PackageVersion {
    /// By name.
    pub files: BTreeMap<String, PublishedFile>,
    pub mark: Mark,
    /// Why it was yanked or removed, or a warning about a version that can be used.
    pub message: String,
    /// Size of the facts about all uploads of this version, except for builds of a snapshot.
    pub facts_bytes: usize,
    /// Set while the version is hidden. Its mark is then [`Mark::Removed`], but it still names its objects.
    pub retirement: Option<Box<Retirement>>,
    /// The retirement, after it has become final.
    pub expired: Option<Box<Retirement>>,
    /// Time of the last restore.
    pub restored_at_ms: Option<u64>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PublishedFile {
    pub file: PackageFile,
    /// For an imported file, the time in the other registry.
    pub published_at_ms: u64,
    /// `None` for an imported file.
    pub published_by: Option<Login>,
    /// Sequence of the event, which contains the facts about the upload.
    pub sequence: u64,
    /// See [`Upload::build`](crate::Upload).
    pub build: String,
    pub imported: Option<Box<Import>>,
}

/// How a file came from another registry.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Import {
    pub imported_at_ms: u64,
    pub origin: FileOrigin,
}

impl PublishedFile {
    /// Returns a key that sorts the files of a snapshot from the oldest build to the newest. Imports bring builds in any order, and files get other
    /// times when people copy them, so the name of an imported build decides. A name from the future must not hide later deployments.
    pub fn build_order(&self) -> (u64, u64) {
        let import = self.imported.as_ref();
        let named = import.and_then(|it| Some(build_time_ms(&self.build)?.min(it.imported_at_ms)));
        (named.unwrap_or(self.published_at_ms), self.sequence)
    }

    fn of(file: &PackageFile, upload: &Upload, recorded: &RecordedEvent) -> PublishedFile {
        let origin = upload.imported.get(&file.name);
        PublishedFile {
            file: file.clone(),
            published_at_ms: origin.map_or(recorded.time_ms, |it| it.published_at_ms),
            published_by: recorded.actor.login.clone().filter(|_| origin.is_none()),
            sequence: recorded.sequence,
            build: upload.build.clone(),
            imported: origin
                .cloned()
                .map(|origin| Box::new(Import { imported_at_ms: recorded.time_ms, origin })),
        }
    }
}

impl Package {
    /// Returns a version that no administrator has removed.
    pub fn available(&self, version: &str) -> Option<&PackageVersion> {
        let known = self.versions.get(version);
        known.filter(|known| known.mark != Mark::Removed)
    }

    /// Returns the version that clients mean by this text, if it exists. There are several if an older release accepted equal ones; the exact one is
    /// then the first.
    pub fn equal_versions(&self, format: Format, version: &str) -> Vec<(&str, &PackageVersion)> {
        equal_in(&self.versions, format, version)
    }

    /// Finds a file that clients can get, and its version. Its name must be unique in the package.
    pub fn file(&self, name: &str) -> Option<(&str, &PublishedFile)> {
        let mut versions = self.versions.iter();
        versions.find_map(|(version, known)| {
            let file = known.files.get(name)?;
            (known.mark != Mark::Removed).then_some((version.as_str(), file))
        })
    }

    /// Returns the sums over all versions, including the omitted ones.
    pub fn totals(&self) -> VersionTotals {
        let mut totals = self.omitted;
        for version in self.versions.values() {
            totals.add(version);
        }
        totals
    }

    /// Returns the number of versions that no administrator has removed.
    pub fn available_versions(&self) -> usize {
        self.totals().available
    }

    /// Returns the size of the facts that lists for clients are rendered from.
    pub(crate) fn facts_bytes(&self) -> usize {
        self.totals().facts_bytes
    }

    /// Lets a tag name a version. `None` removes the tag.
    pub fn set_tag(&mut self, tag: &str, version: Option<&str>) {
        match version {
            Some(version) => self.dist_tags.insert(tag.to_owned(), version.to_owned()),
            None => self.dist_tags.remove(tag),
        };
    }

    /// Makes an imported package as old as its first file.
    pub fn be_as_old_as(&mut self, upload: &Upload) {
        let since_ms = upload.imported_since_ms().unwrap_or(u64::MAX);
        self.created_at_ms = self.created_at_ms.min(since_ms);
    }

    /// Returns the usable version that was published last. That is not always the highest.
    pub fn newest(&self) -> Option<&str> {
        let usable = self.versions.iter().filter(|(_, known)| known.mark == Mark::Usable);
        let newest = usable.max_by_key(|(_, known)| known.order());
        newest.map(|(version, _)| version.as_str())
    }

    pub(crate) fn fold(
        package: &mut Option<Package>,
        event: &PackageEvent,
        recorded: &RecordedEvent,
    ) {
        if *event == PackageEvent::PackageCreated {
            *package = Some(Package {
                created_at_ms: recorded.time_ms,
                position: recorded.position,
                ..Package::default()
            });
        } else if let Some(package) = package {
            package.position = recorded.position;
            package.fold_later(event, recorded);
        }
    }

    fn fold_later(&mut self, event: &PackageEvent, recorded: &RecordedEvent) {
        match event {
            // `fold` handles the first event. Only rows contain the marks of rules, because no decision reads them.
            PackageEvent::PackageCreated
            | PackageEvent::DeletionScheduled { .. }
            | PackageEvent::DeletionCanceled { .. } => {}
            PackageEvent::FilesPublished { upload } => {
                self.be_as_old_as(upload);
                let version = self.versions.entry(upload.version.clone()).or_default();
                let is_new_build = !version.has_build(&upload.build);
                for file in &upload.files {
                    let published = PublishedFile::of(file, upload, recorded);
                    version.files.insert(file.name.clone(), published);
                }
                if upload.build.is_empty() {
                    version.facts_bytes += upload.facts.len();
                }
                // A snapshot can have hundreds of thousands of these events, and most of them add a file to the newest build.
                if is_new_build {
                    version.forget_old_builds();
                }
            }
            PackageEvent::VersionMarked { version, .. }
            | PackageEvent::VersionRetired { version, .. }
            | PackageEvent::VersionRestored { version }
            | PackageEvent::VersionExpired { version } => {
                if let Some(known) = self.versions.get_mut(version) {
                    if known.loses_files(event) {
                        known.files.clear();
                    }
                    known.fold_mark(event, recorded.time_ms);
                }
            }
            PackageEvent::KeepSet { release, reason } => {
                let keep = reason.clone().map(|reason| Keep {
                    reason,
                    kept_at_ms: recorded.time_ms,
                    kept_by: recorded.actor.login.clone(),
                });
                match keep {
                    Some(keep) => self.keeps.insert(release.clone(), keep),
                    None => self.keeps.remove(release),
                };
            }
            PackageEvent::DistTagSet { tag, version } => self.set_tag(tag, version.as_deref()),
        }
    }
}

impl PackageVersion {
    /// Returns the sequence of the event that created the version.
    pub fn first_sequence(&self) -> u64 {
        let sequences = self.files.values().map(|file| file.sequence);
        sequences.min().unwrap_or_default()
    }

    /// Returns a key that sorts versions by the time of their first file, here or in another registry.
    pub fn order(&self) -> (u64, u64) {
        let times = self.files.values().map(|file| file.published_at_ms);
        (times.min().unwrap_or_default(), self.first_sequence())
    }

    fn has_build(&self, build: &str) -> bool {
        build.is_empty() || self.files.values().any(|file| file.build == build)
    }

    fn forget_old_builds(&mut self) {
        let mut newest = BTreeMap::<&str, u64>::new();
        for file in self.files.values().filter(|file| !file.build.is_empty()) {
            let sequence = newest.entry(&file.build).or_default();
            *sequence = file.sequence.max(*sequence);
        }
        if newest.len() <= SNAPSHOT_BUILDS_MAX {
            return;
        }
        let mut builds: Vec<(u64, &str)> = newest.into_iter().map(|(it, at)| (at, it)).collect();
        builds.sort_unstable();
        let oldest = &builds[..builds.len() - SNAPSHOT_BUILDS_MAX];
        let old: BTreeSet<String> = oldest.iter().map(|(_, build)| (*build).to_owned()).collect();
        self.files.retain(|_, file| !old.contains(&file.build));
    }
}
