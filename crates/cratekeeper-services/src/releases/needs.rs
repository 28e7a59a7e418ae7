//! What versions of packages need, and which other packages need them. The facts about each upload say so, and only the code of a format reads them.

use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::{
    Event, Format, NeededPackage, PackageEvent, PackageId, PackageNeeds, PackageVersion,
    PublishedFile, RecordedEvent,
};
use cratekeeper_formats::needs::needs;

/// Number of events that are read at the same time to find the facts about the newest version.
const EVENTS_READ: usize = 8;
/// Maximum number of such events. After the newest version, few packages change more often.
const EVENTS_READ_MAX: usize = 1_000;

/// A package whose newest version needs another one.
pub struct Dependent {
    pub id: PackageId,
    pub version: String,
    pub description: String,
    pub need: NeededPackage,
}

/// Returns what a version needs, according to its last upload with facts. Some files have none, such as those next to a POM.
pub fn needs_of(
    cluster: &Cluster,
    format: Format,
    version: &PackageVersion,
) -> Result<PackageNeeds, ReadError> {
    let mut uploads: Vec<_> = version.files.values().map(PublishedFile::build_order).collect();
    uploads.sort_unstable();
    uploads.dedup_by_key(|(_, sequence)| *sequence);
    for (_, sequence) in uploads.into_iter().rev() {
        if let Some((_, facts)) = cluster.event(sequence)?.as_ref().and_then(facts) {
            return Ok(needs(format, facts));
        }
    }
    Ok(PackageNeeds::default())
}

/// Returns the version that an event has published a part of, and the facts about it.
fn facts(event: &RecordedEvent) -> Option<(&str, &[u8])> {
    match &event.event {
        Event::Package(PackageEvent::FilesPublished { upload }) if !upload.facts.is_empty() => {
            Some((&upload.version, &upload.facts))
        }
        _ => None,
    }
}

/// Returns how the newest version of a package needs another one.
pub fn dependent(
    cluster: &Cluster,
    id: PackageId,
    needed: &PackageId,
) -> Result<Option<Dependent>, ReadError> {
    let Some(newest) = cluster.read().newest_version(&id)? else {
        return Ok(None);
    };
    let needs = needs_of_newest(cluster, &id, &newest.version)?;
    let is_needed = |package: &NeededPackage| {
        PackageId::new(id.format(), &package.name).is_ok_and(|it| it == *needed)
    };
    let need = needs.packages.into_iter().find(is_needed);
    Ok(need.map(|need| Dependent {
        id,
        version: newest.version,
        description: newest.description,
        need,
    }))
}

/// Like [`needs_of`]. Does not fold the package, because a search looks at thousands of them.
pub fn needs_of_newest(
    cluster: &Cluster,
    id: &PackageId,
    newest: &str,
) -> Result<PackageNeeds, ReadError> {
    let (mut before, mut read) = (None, 0);
    while read < EVENTS_READ_MAX {
        let events = cluster.stream_events(&id.stream(), before, EVENTS_READ)?;
        let mut found = events.iter().filter_map(facts);
        if let Some((_, facts)) = found.find(|(version, _)| *version == newest) {
            return Ok(needs(id.format(), facts));
        }
        let Some(first) = events.last().filter(|first| first.position > 1) else {
            break;
        };
        before = Some(first.position);
        read += events.len();
    }
    Ok(PackageNeeds::default())
}
