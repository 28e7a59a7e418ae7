//! Remembers the little that lists need of a package, so that they cost the same however many versions it has. A node reads all versions when it
//! first lists a package, and from then on only what new events name. This module does not ask who may see a package.

pub mod cached_packages;
mod crates;
pub mod known_needs;
mod mirrored;
mod packages;
pub(crate) mod tarball_sizes;

use std::hash::Hash;
use std::sync::Arc;

use cached_packages::CachedPackages;
use cratekeeper_base::SizedCache;
use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::{
    CanonicalName, PackageId, PublicId, RecordedEvent, StreamId, UpstreamCrateId,
};
pub use crates::ListedCrate;
use known_needs::KnownNeeds;
pub use mirrored::{ListedMirroredCrate, VerdictSummary};
pub use packages::recommended;
use tarball_sizes::TarballSizes;

/// Maximum number of packages of each kind. One needs about 500 bytes.
const KEPT_MAX: usize = 10_000;
/// After more new events, a package is read like an unknown one.
const FOLLOWED_MAX: usize = 500;

pub struct Listings {
    pub cached_packages: CachedPackages,
    pub known_needs: KnownNeeds,
    pub(crate) tarball_sizes: TarballSizes,
    packages: Summaries<PackageId, packages::Shortlist>,
    crates: Summaries<CanonicalName, ListedCrate>,
    mirrored_crates: Summaries<UpstreamCrateId, ListedMirroredCrate>,
    public_verdicts: Summaries<PublicId, mirrored::PublicSummary>,
    public_latest: Summaries<PublicId, mirrored::PublicLatest>,
}

/// Each value says for which position of its stream it holds, so it does no harm if a slow request replaces a newer one.
type Summaries<K, V> = SizedCache<K, Arc<V>>;

impl Default for Listings {
    fn default() -> Listings {
        Listings {
            cached_packages: CachedPackages::default(),
            known_needs: KnownNeeds::default(),
            tarball_sizes: TarballSizes::default(),
            packages: SizedCache::with_entries(KEPT_MAX),
            crates: SizedCache::with_entries(KEPT_MAX),
            mirrored_crates: SizedCache::with_entries(KEPT_MAX),
            public_verdicts: SizedCache::with_entries(KEPT_MAX),
            public_latest: SizedCache::with_entries(KEPT_MAX),
        }
    }
}

fn remember<K: Hash + Eq + Clone, V>(cache: &Summaries<K, V>, key: &K, value: V) -> Arc<V> {
    let shared = Arc::new(value);
    cache.put(key.clone(), Arc::clone(&shared));
    shared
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
