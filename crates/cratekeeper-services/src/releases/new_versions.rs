//! Tells since when builds can choose a version. Clients upload its files one by one, and often only the last one makes it complete. Feeds, webhooks and
//! pages announce it then.

use std::collections::BTreeSet;

use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::format::go::version::names_commit;
use cratekeeper_domain::limits::SNAPSHOT_BUILDS_MAX;
use cratekeeper_domain::{
    Event, Format, Package, PackageEvent, PackageId, PackagePart, PackageVersion, RecordedEvent,
    StreamId,
};
use cratekeeper_formats::maven;
use cratekeeper_formats::package::PackageListing;

/// Who learns about new versions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Audience {
    /// They want to know about releases. CI can publish snapshots and commits many times a day.
    People,
    /// They follow each build.
    Programs,
}

/// Returns whether builds can choose a version since this event, and could not before. True for events that are no uploads of files. The answer stays the
/// same, so that nothing is announced twice, except that old builds of a snapshot are forgotten.
pub fn is_news(
    cluster: &Cluster,
    recorded: &RecordedEvent,
    audience: Audience,
) -> Result<bool, ReadError> {
    let (StreamId::Package(id), Event::Package(PackageEvent::FilesPublished { upload })) =
        (&recorded.stream, &recorded.event)
    else {
        return Ok(true);
    };
    match id.format() {
        Format::Maven => {}
        Format::Go if audience == Audience::People && names_commit(&upload.version) => {
            return Ok(false);
        }
        _ => return Ok(!cluster.adds_files(recorded)?),
    }
    let Some(package) =
        cluster.read().package_parts(id, &[PackagePart::Version(&upload.version)])?
    else {
        return Ok(false);
    };
    let Some(artifact) = Artifact::find(cluster, id, &package, &upload.version) else {
        return Ok(false);
    };
    let (build, sequence) = (&*upload.build, recorded.sequence);
    let is_complete = artifact
        .ask(build, |package| maven::is_completed_by(package, &upload.version, sequence))?;
    if !is_complete || build.is_empty() || audience == Audience::Programs {
        return Ok(is_complete);
    }
    let mut others = artifact.builds();
    others.remove(build);
    // The first build may be forgotten.
    let are_all_known = others.len() + 1 < SNAPSHOT_BUILDS_MAX;
    Ok(are_all_known && !artifact.could_choose(&others, sequence)?)
}

/// Returns whether builds can choose a version. Only clients of Maven need several files for that.
pub fn can_choose(
    cluster: &Cluster,
    id: &PackageId,
    package: &Package,
    version: &str,
) -> Result<bool, ReadError> {
    match Artifact::find(cluster, id, package, version) {
        Some(artifact) if id.format() == Format::Maven => {
            artifact.could_choose(&artifact.builds(), u64::MAX)
        }
        found => Ok(found.is_some()),
    }
}

/// A version of a Maven artifact.
struct Artifact<'a> {
    cluster: &'a Cluster,
    id: &'a PackageId,
    package: &'a Package,
    version: &'a str,
    known: &'a PackageVersion,
}

impl<'a> Artifact<'a> {
    fn find(
        cluster: &'a Cluster,
        id: &'a PackageId,
        package: &'a Package,
        version: &'a str,
    ) -> Option<Artifact<'a>> {
        Some(Artifact { cluster, id, package, version, known: package.versions.get(version)? })
    }

    /// Returns the names of all builds. A version that is no snapshot has one without a name.
    fn builds(&self) -> BTreeSet<&'a str> {
        let files = self.known.files.values();
        files.map(|file| &*file.build).collect()
    }

    /// Returns whether one of these builds was complete before the upload with this sequence.
    fn could_choose(&self, builds: &BTreeSet<&str>, sequence: u64) -> Result<bool, ReadError> {
        for build in builds {
            let could_choose = |package: &PackageListing<'_>| {
                maven::could_choose(package, self.version, build, sequence)
            };
            if self.ask(build, could_choose)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Answers a question about one build.
    fn ask(
        &self,
        build: &str,
        question: impl FnOnce(&PackageListing<'_>) -> bool,
    ) -> Result<bool, ReadError> {
        let facts = self.cluster.build_facts(self.known, build)?;
        Ok(question(&PackageListing { id: self.id, package: self.package, facts: &facts, url: "" }))
    }
}
