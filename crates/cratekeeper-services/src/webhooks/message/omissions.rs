//! Which events get no message of their own.

use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::limits::OWNERS_PER_REQUEST_MAX;
use cratekeeper_domain::{
    CrateEvent, Event, ImageEvent, Mark, PackageEvent, PackagePart, RecordedEvent, StreamId,
    Version,
};

use crate::releases::new_versions::{Audience, is_news};
use crate::webhooks::Webhook;
use crate::webhooks::expiring::shown_name;

/// An import yanks a version right after it has published it.
const IMPORT_MS: u64 = 60 * 1000;

/// Returns whether an event is a part of something that the receiver learns from another one, or does not have to know: the first owners of a
/// package, files with which builds cannot choose a version yet or could do so before, yanks of an import, and the platforms and signatures of a restored image.
pub(super) fn is_part_of_another(
    cluster: &Cluster,
    webhook: &Webhook,
    recorded: &RecordedEvent,
) -> Result<bool, ReadError> {
    match &recorded.event {
        Event::Ownership(_) => {
            let first = cluster.stream_events(&recorded.stream, Some(2), 1)?;
            Ok(first.iter().any(|first| first.request == recorded.request))
        }
        Event::Crate(CrateEvent::VersionYanked { version }) => {
            is_import(cluster, &recorded.stream, recorded, version)
        }
        Event::Image(ImageEvent::ManifestRestored { digest, .. }) => {
            let StreamId::Image(image) = &recorded.stream else {
                return Ok(false);
            };
            Ok(shown_name(cluster, &image.id(), &digest.to_string())?.is_none())
        }
        // An import only yanks and deprecates.
        Event::Package(PackageEvent::VersionMarked { version, mark, message })
            if *mark == Mark::Yanked || (*mark == Mark::Usable && !message.is_empty()) =>
        {
            is_imported_mark(cluster, recorded, version)
        }
        _ => {
            let audience =
                if webhook.format.is_chat() { Audience::People } else { Audience::Programs };
            Ok(!is_news(cluster, recorded, audience)?)
        }
    }
}

/// Returns whether the same person has imported the whole version just before it was marked.
fn is_imported_mark(
    cluster: &Cluster,
    marked: &RecordedEvent,
    version: &str,
) -> Result<bool, ReadError> {
    let StreamId::Package(id) = &marked.stream else {
        return Ok(false);
    };
    let package = cluster.read().package_parts(id, &[PackagePart::Version(version)])?;
    let known = package.iter().filter_map(|it| it.versions.get(version));
    let files = known.flat_map(|known| known.files.values());
    let earlier = files.filter(|it| it.sequence < marked.sequence);
    // Receivers know a version that was published here.
    let is_imported = earlier.clone().all(|it| it.imported.is_some());
    let last = earlier.map(|file| file.sequence).max();
    let Some(sequence) = last.filter(|_| is_imported) else {
        return Ok(false);
    };
    Ok(cluster.event(sequence)?.is_some_and(|import| {
        import.actor.login == marked.actor.login && marked.time_ms - import.time_ms < IMPORT_MS
    }))
}

/// Returns whether the same person has imported the version just before this event.
fn is_import(
    cluster: &Cluster,
    stream: &StreamId,
    yanked: &RecordedEvent,
    version: &Version,
) -> Result<bool, ReadError> {
    // An import also adds the owners of a new crate.
    let before = Some(yanked.position);
    let earlier = cluster.stream_events(stream, before, OWNERS_PER_REQUEST_MAX + 1)?;
    let mut earlier = earlier.iter();
    let published = earlier.find(|it| !matches!(it.event, Event::Ownership(_)));
    Ok(published.is_some_and(|published| {
        let is_imported = matches!(
            &published.event,
            Event::Crate(CrateEvent::VersionPublished { facts, published_at_ms: Some(_), .. })
                if facts.version == *version
        );
        is_imported
            && published.actor.login == yanked.actor.login
            && yanked.time_ms - published.time_ms < IMPORT_MS
    }))
}
