//! Which file packages need which others. Each node keeps this in memory, and follows the history when a page asks for it.

use std::collections::{BTreeSet, HashMap};
use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;
use std::time::Duration;

use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::{Event, Format, PackageId, StreamId, Visibility};
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::releases::needs::needs_of_newest;

/// Maximum number of events, and of packages, that one question reads. After a start, a large registry needs many such steps.
const STEP_MAX: usize = 500;
/// A step ends early after this time, because other pages wait for the lock, each with a permit of the pool that all pages share.
const STEP_TIME_MAX: Duration = Duration::from_millis(100);
/// Number of packages that even a slow step reads, so that a busy node keeps up with changes.
const STEP_MIN: usize = 32;

#[derive(Default)]
pub struct KnownNeeds(Mutex<Index>);

/// Names of needed packages are only kept as hashes, because most of them are in other registries.
#[derive(Default)]
struct Index {
    hasher: RandomState,
    /// The packages that changed up to this event are read, or in `unread`. `None` before the first question.
    sequence: Option<u64>,
    unread: BTreeSet<PackageId>,
    /// What the newest version of each package needs.
    needs: HashMap<Arc<PackageId>, Vec<u64>>,
    /// The opposite direction.
    dependents: HashMap<u64, Vec<Arc<PackageId>>>,
}

/// What one step has achieved.
#[derive(PartialEq)]
enum Progress {
    Complete,
    Partial,
    /// The node still prepares search.
    Blocked,
}

impl KnownNeeds {
    /// Returns the packages whose newest version needs this one and that the client can see, in order. `None` if one step was not enough to
    /// read everything that has changed.
    pub fn dependents(
        &self,
        cluster: &Cluster,
        id: &PackageId,
        visibility: &Visibility,
    ) -> Result<Option<Vec<PackageId>>, ReadError> {
        let all = {
            let mut index = self.0.lock();
            if index.advance(cluster)? != Progress::Complete {
                return Ok(None);
            }
            let all = index.dependents.get(&index.hasher.hash_one(id));
            all.cloned().unwrap_or_default()
        };
        let mut visible = Vec::with_capacity(all.len());
        for other in all {
            if *other != *id && cluster.can_see_package(visibility, &other)? {
                visible.push(PackageId::clone(&other));
            }
        }
        visible.sort_by(|one, other| one.as_str().cmp(other.as_str()));
        Ok(Some(visible))
    }

    /// Reads everything that has changed, so it can block for a while. Other questions get their turn between the steps.
    pub fn catch_up(&self, cluster: &Cluster) -> Result<(), ReadError> {
        while self.0.lock().advance(cluster)? == Progress::Partial {}
        Ok(())
    }
}

impl Index {
    fn advance(&mut self, cluster: &Cluster) -> Result<Progress, ReadError> {
        // A snapshot can bring rows that are not prepared yet. What is read from them would stay wrong.
        if !cluster.read().can_search()? {
            return Ok(Progress::Blocked);
        }
        // Read first, so that a change in the meantime is not missed.
        let newest = *cluster.sequence().borrow();
        let cheaper_than_all = (self.needs.len() + self.unread.len()).max(STEP_MAX - 1) as u64;
        let is_near = |read: &u64| newest.saturating_sub(*read) <= cheaper_than_all;
        let has_all_events = match self.sequence.filter(is_near) {
            Some(read) => self.follow(cluster, read, newest)?,
            None if self.list(cluster, newest)? => true,
            None => return Ok(Progress::Blocked),
        };
        let started = Instant::now();
        for _ in (0..STEP_MAX).take_while(|it| *it < STEP_MIN || started.elapsed() < STEP_TIME_MAX)
        {
            let Some(id) = self.unread.first().cloned() else {
                break;
            };
            self.read(cluster, &id)?;
            self.unread.remove(&id);
        }
        Ok(if has_all_events && self.unread.is_empty() {
            Progress::Complete
        } else {
            Progress::Partial
        })
    }

    /// Marks all file packages as unread. Returns false while the node still prepares search.
    fn list(&mut self, cluster: &Cluster, sequence: u64) -> Result<bool, ReadError> {
        // The index is for all visitors, so it ignores reading limits. Each answer applies them.
        let everything = Visibility::new(Arc::default(), None);
        for format in Format::ALL.into_iter().filter(|it| has_needs(*it)) {
            let Some(all) = cluster.read().packages(format, &everything)? else {
                return Ok(false);
            };
            self.unread.extend(all);
        }
        self.sequence = Some(sequence);
        Ok(true)
    }

    /// Marks the packages of the next events as unread. Returns whether these were the last events.
    fn follow(&mut self, cluster: &Cluster, after: u64, newest: u64) -> Result<bool, ReadError> {
        let until = newest.min(after + STEP_MAX as u64);
        for event in cluster.events_in(after, until) {
            let recorded = event?;
            self.sequence = Some(recorded.sequence);
            if let (StreamId::Package(id), Event::Package(_)) = (recorded.stream, recorded.event)
                && has_needs(id.format())
            {
                self.unread.insert(id);
            }
        }
        Ok(until == newest)
    }

    fn read(&mut self, cluster: &Cluster, id: &PackageId) -> Result<(), ReadError> {
        let newest = cluster.read().newest_version(id)?;
        let needs = newest.map(|newest| needs_of_newest(cluster, id, &newest.version));
        let packages = needs.transpose()?.unwrap_or_default().packages;
        let ids = packages.iter().map(|it| PackageId::new(id.format(), &it.name));
        let now: BTreeSet<u64> = ids.flatten().map(|it| self.hasher.hash_one(it)).collect();
        let known = self.needs.remove_entry(id);
        let (id, before) = known.unwrap_or_else(|| (Arc::new(id.clone()), Vec::new()));
        for dropped in before.iter().filter(|it| !now.contains(it)) {
            let others = self.dependents.entry(*dropped).or_default();
            others.retain(|other| !Arc::ptr_eq(other, &id));
            if others.is_empty() {
                self.dependents.remove(dropped);
            }
        }
        for added in now.iter().filter(|it| before.binary_search(it).is_err()) {
            let others = self.dependents.entry(*added).or_default();
            others.push(Arc::clone(&id));
        }
        self.needs.insert(id, now.into_iter().collect());
        Ok(())
    }
}

fn has_needs(format: Format) -> bool {
    !matches!(format, Format::Crate | Format::Image) && !format.facts().is_opaque
}
