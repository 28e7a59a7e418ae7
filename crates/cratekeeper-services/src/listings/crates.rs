//! The few versions of a crate that lists can show.

use std::collections::BTreeMap;
use std::sync::Arc;

use cratekeeper_cluster::{Cluster, CrateSummary, ReadError, VersionSummary};
use cratekeeper_domain::{CanonicalName, CrateEvent, Event, RecordedEvent, StreamId};

use super::{Listings, events_between, remember};

#[derive(Clone)]
pub struct ListedCrate {
    /// Has only the highest and the last usable version, and the highest that is not removed. It says nothing about documentation or removals.
    pub summary: CrateSummary,
    /// Number of all versions, including removed ones.
    pub version_count: usize,
    position: u64,
}

impl Listings {
    /// Returns what lists show of a crate.
    pub fn krate(
        &self,
        cluster: &Cluster,
        name: &CanonicalName,
    ) -> Result<Option<Arc<ListedCrate>>, ReadError> {
        let stream = StreamId::Crate(name.clone());
        if let Some(known) = self.crates.get(name) {
            let position = cluster.read().position(&stream)?;
            if position == known.position {
                return Ok(Some(known));
            }
            if let Some(events) = events_between(cluster, &stream, known.position, position)?
                && let Some(followed) = known.after(cluster, &events)?
            {
                return Ok(Some(remember(&self.crates, name, followed)));
            }
        }

        let applied = *cluster.sequence().borrow();
        let Some(summary) = cluster.read().krate(name)? else {
            return Ok(None);
        };
        let last = cluster.stream_events(&stream, None, 1)?.pop();
        let listed = ListedCrate {
            version_count: summary.versions.len(),
            summary: shortened(summary),
            position: last.as_ref().map_or(0, |it| it.position),
        };
        // The summary can contain a part of an event that has arrived meanwhile.
        Ok(Some(if last.is_some_and(|it| it.sequence <= applied) {
            remember(&self.crates, name, listed)
        } else {
            Arc::new(listed)
        }))
    }
}

impl ListedCrate {
    /// Returns `None` if these events need more than the versions that are known here.
    fn after(
        &self,
        cluster: &Cluster,
        events: &[RecordedEvent],
    ) -> Result<Option<ListedCrate>, ReadError> {
        let mut next = self.clone();
        let summary = &mut next.summary;
        for recorded in events {
            next.position = recorded.position;
            match &recorded.event {
                Event::Crate(CrateEvent::VersionPublished { facts, .. }) => {
                    let name = summary.name.canonical();
                    let Some((new, _)) = cluster.read().version(&name, &facts.version)? else {
                        return Ok(None);
                    };
                    summary.created_at_ms = summary.created_at_ms.min(new.published_at_ms);
                    summary.versions.push(new);
                    next.version_count += 1;
                }
                Event::Crate(
                    CrateEvent::VersionYanked { version }
                    | CrateEvent::VersionRemoved { version, .. },
                ) if summary.versions.iter().all(|it| it.version != *version) => {}
                // These do not count as updates.
                Event::Crate(CrateEvent::DocsStored { .. } | CrateEvent::DocsRemoved { .. }) => {
                    continue;
                }
                _ => return Ok(None),
            }
            summary.updated_at_ms = recorded.time_ms;
        }

        next.summary = shortened(next.summary);
        Ok(Some(next))
    }
}

fn shortened(summary: CrateSummary) -> CrateSummary {
    let available = summary.versions.iter().filter(|it| !it.removed);
    let mut usable = available.clone().filter(|it| !it.yanked);
    let best = [
        available.max_by_key(|it| it.version.rank()),
        usable.clone().max_by_key(|it| it.version.rank()),
        usable.next_back(),
    ];

    let kept = summary.versions.iter().filter(|it| best.contains(&Some(*it)));
    let versions = Vec::from_iter(kept.map(|it| VersionSummary { docs: None, ..it.clone() }));
    CrateSummary { versions, removals: BTreeMap::new(), ..summary }
}
