//! Whether versions are yanked, and what the history knows about their last yank.

use std::collections::BTreeMap;

use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::{
    CrateEvent, Event, Login, Mark, PackageEvent, PackageId, PackagePart, RequestId, StreamId,
    Version,
};

/// Number of events that are read in one call.
const BATCH: usize = 100;

#[derive(Clone)]
pub(super) struct YankStatus {
    /// As it was published.
    pub(super) version: String,
    pub(super) mark: Mark,
    /// Only for a yanked version.
    pub(super) yank: Option<Yank>,
    /// The version has no earlier events.
    first_sequence: u64,
}

#[derive(Clone)]
pub(super) struct Yank {
    pub(super) request: RequestId,
    pub(super) by: Option<Login>,
    /// The warning that the yank has replaced, as from `npm deprecate`.
    pub(super) warning: String,
}

/// Returns the position of a package, and the standing of each version that exists. Reads events, so it blocks for a while.
pub(super) fn read(
    cluster: &Cluster,
    id: &PackageId,
    versions: &[String],
) -> Result<(u64, Vec<Option<YankStatus>>), ReadError> {
    let stream = id.stream();
    // First, so that it shows any change during the reads below.
    let position = cluster.read().position(&stream)?;
    let mut standings = marks(cluster, id, versions)?;
    let known = standings.iter().flatten();
    let yanked = known.filter(|it| it.mark == Mark::Yanked);
    let wanted = yanked.map(|it| (it.version.clone(), it.first_sequence));
    let yanks = last_yanks(cluster, &stream, wanted.collect())?;
    for standing in standings.iter_mut().flatten() {
        standing.yank = yanks.get(&standing.version).cloned();
    }
    Ok((position, standings))
}

fn marks(
    cluster: &Cluster,
    id: &PackageId,
    versions: &[String],
) -> Result<Vec<Option<YankStatus>>, ReadError> {
    let standing =
        |version, mark, first_sequence| YankStatus { version, mark, yank: None, first_sequence };
    let StreamId::Crate(name) = id.stream() else {
        let parts: Vec<_> = versions.iter().map(|it| PackagePart::Version(it)).collect();
        let package = cluster.read().package_parts(id, &parts)?.unwrap_or_default();
        let found = versions.iter().map(|wanted| {
            let (version, known) = *package.equal_versions(id.format(), wanted).first()?;
            let first_sequence = known.first_sequence();
            // A version that a rule has removed must come back yanked.
            let mark = known.retirement.as_ref().map_or(known.mark, |it| it.mark);
            Some(standing(version.to_owned(), mark, first_sequence))
        });
        return Ok(found.collect());
    };
    let all = cluster.read().versions(&name)?;
    let by_number: BTreeMap<_, _> = all.iter().map(|it| (it.version.without_build(), it)).collect();
    let found = versions.iter().map(|wanted| {
        let known = by_number.get(&Version::parse(wanted).ok()?.without_build())?;
        let mark = match (known.removed, known.yanked) {
            (true, _) => Mark::Removed,
            (false, true) => Mark::Yanked,
            (false, false) => Mark::Usable,
        };
        // Crates have no warnings, so nothing before the yank matters.
        Some(standing(known.version.to_string(), mark, u64::MAX))
    });
    Ok(found.collect())
}

/// Reads a stream backwards, until it has the last two marks of each version in `open`, or has passed its first sequence.
fn last_yanks(
    cluster: &Cluster,
    stream: &StreamId,
    mut open: BTreeMap<String, u64>,
) -> Result<BTreeMap<String, Yank>, ReadError> {
    let (mut yanks, mut before) = (BTreeMap::<String, Yank>::new(), None);
    while !open.is_empty() {
        let events = cluster.stream_events(stream, before, BATCH)?;
        let Some((position, sequence)) = events.last().map(|it| (it.position, it.sequence)) else {
            break;
        };
        for recorded in events {
            let marked = marked(recorded.event).filter(|it| open.contains_key(&it.0));
            let Some((version, warning)) = marked else {
                continue;
            };
            if let Some(yank) = yanks.get_mut(&version) {
                yank.warning = warning;
                open.remove(&version);
            } else {
                let yank = Yank {
                    request: recorded.request,
                    by: recorded.actor.login,
                    warning: String::new(),
                };
                yanks.insert(version, yank);
            }
        }
        open.retain(|version, first| *first < sequence || !yanks.contains_key(version));
        before = Some(position);
    }
    Ok(yanks)
}

/// Returns the version whose mark an event changes, and the warning that it has afterwards.
fn marked(event: Event) -> Option<(String, String)> {
    match event {
        Event::Crate(
            CrateEvent::VersionYanked { version } | CrateEvent::VersionUnyanked { version },
        ) => Some((version.to_string(), String::new())),
        Event::Package(PackageEvent::VersionMarked { version, mark: Mark::Usable, message }) => {
            Some((version, message))
        }
        Event::Package(PackageEvent::VersionMarked { version, .. }) => {
            Some((version, String::new()))
        }
        _ => None,
    }
}
