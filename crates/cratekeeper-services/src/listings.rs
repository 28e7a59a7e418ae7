//! Remembers the little that lists need of a package, so that they cost the same however many versions it has. A node reads all versions when it
//! first lists a package, and from then on only what new events name. This module does not ask who may see a package.

pub mod cached_packages;
mod crates;
pub mod known_needs;
mod mirrored;
mod packages;

use std::hash::Hash;
use std::num::NonZeroUsize;
use std::sync::Arc;

use cached_packages::CachedPackages;
use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::{
    CanonicalName, PackageId, PublicId, RecordedEvent, StreamId, UpstreamCrateId,
};
pub use crates::ListedCrate;
use known_needs::KnownNeeds;
use lru::LruCache;
pub use mirrored::{ListedMirroredCrate, VerdictSummary};
pub use packages::recommended;
use parking_lot::Mutex;

/// Maximum number of packages of each kind. One needs about 500 bytes.
const KEPT_MAX: NonZeroUsize = NonZeroUsize::new(10_000).expect("not zero");
/// After more new events, a package is read like an unknown one.
const FOLLOWED_MAX: usize = 500;

#[derive(Default)]
pub struct Listings {
    pub cached_packages: CachedPackages,
    pub known_needs: KnownNeeds,
    packages: Kept<PackageId, packages::Shortlist>,
    crates: Kept<CanonicalName, ListedCrate>,
    mirrored_crates: Kept<UpstreamCrateId, ListedMirroredCrate>,
    public_verdicts: Kept<PublicId, mirrored::PublicSummary>,
    public_latest: Kept<PublicId, mirrored::PublicLatest>,
}

/// Each value says for which position of its stream it holds, so it does no harm if a slow request replaces a newer one.
struct Kept<K, V>(Mutex<LruCache<K, Arc<V>>>);

impl<K: Hash + Eq, V> Default for Kept<K, V> {
    fn default() -> Kept<K, V> {
        Kept(Mutex::new(LruCache::new(KEPT_MAX)))
    }
}

impl<K: Hash + Eq + Clone, V> Kept<K, V> {
    fn get(&self, key: &K) -> Option<Arc<V>> {
        self.0.lock().get(key).cloned()
    }

    fn put(&self, key: &K, value: V) -> Arc<V> {
        let shared = Arc::new(value);
        self.0.lock().put(key.clone(), Arc::clone(&shared));
        shared
    }
}

/// Returns the events of a stream after one position and up to another, in order. `None` if there are too many.
fn events_between(
    cluster: &Cluster,
    stream: &StreamId,
    after: u64,
    last: u64,
) -> Result<Option<Vec<RecordedEvent>>, ReadError> {
    let missing = last.checked_sub(after).map(usize::try_from);
    let Some(Ok(count @ ..=FOLLOWED_MAX)) = missing else {
        return Ok(None);
    };

    let mut events = cluster.stream_events(stream, Some(last + 1), count)?;
    events.reverse();
    Ok(Some(events))
}
