//! All lists of contents in memory, and what follows from them for the releases in use. One thread does all the work, in rounds: it loads new
//! lists into the index, finds the releases in use, and compares their components and direct dependencies with the advisories. Requests read its last survey.

mod crate_reader;
mod index;
pub mod lock_files;
pub mod objects;
mod overview;
pub mod queue;
mod rounds;
mod survey;
mod usage;
mod verdicts;
mod watch;
pub mod workers;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use cratekeeper_base::patience;
use cratekeeper_cluster::Cluster;
use parking_lot::RwLock;
use tokio::sync::watch::Sender;
use tokio::time::timeout;

use index::Index;
pub use index::{Mention, Mentions};
pub use overview::OverviewQuery;
pub use rounds::keep_current;
use survey::Survey;
pub use verdicts::Verdicts;

/// With up to this many releases, reading all is so cheap that every overview gets a pass.
const SMALL_RELEASES_MAX: usize = 1_000;
/// How long a request waits for a round, in a large and in a small registry.
const WAIT_MAX: Duration = Duration::from_secs(1);
const SMALL_WAIT_MAX: Duration = Duration::from_secs(8);
/// The same for a page that only marks some releases. It does not wait for a slow round.
const PAGE_WAIT_MAX: Duration = Duration::from_secs(2);
/// How long a request waits for the lock files of new crates.
const CRATES_WAIT_MAX: Duration = Duration::from_secs(2);

#[derive(Default)]
pub struct Sboms {
    index: RwLock<Index>,
    survey: RwLock<Arc<Survey>>,
    /// Number of requests for a round, and of those that a finished round has served.
    requested: Sender<u64>,
    served: Sender<u64>,
    /// The last revision of the lists of which this node has tried to read all.
    indexed: Sender<u64>,
    /// The last result of `Cluster::package_writes` for which this node has tried to read all crates.
    crates_indexed: Sender<Option<u64>>,
    /// The newest event that the survey includes.
    followed: AtomicU64,
    has_many_lists: AtomicBool,
    /// A request has asked for a pass since the last one.
    wants_pass: AtomicBool,
    /// The last pass took long, or a page has waited for the running round without success.
    is_slow: AtomicBool,
}

impl Sboms {
    /// Waits a moment until the index has the lists of this revision. Never starts a search for the releases in use.
    pub(crate) async fn wait_for_lists(&self, revision: u64) {
        if *self.indexed.borrow() < revision {
            // This wakes the thread, but is not a request.
            self.requested.send_modify(|_| {});
            wait_until(&self.indexed, revision, self.wait_max()).await;
        }
    }

    /// Waits a moment until the index has the lock files of all crates.
    pub(crate) async fn wait_for_crates(&self, cluster: &Cluster) {
        let writes = Some(cluster.package_writes());
        if *self.crates_indexed.borrow() < writes && cluster.read().has_crates() {
            self.requested.send_modify(|_| {});
            wait_until(&self.crates_indexed, writes, patience(CRATES_WAIT_MAX)).await;
        }
    }

    /// Waits for a round that begins after this call, and returns whether it has ended in time.
    async fn wait_for_round(&self, limit: Duration) -> bool {
        let mut ticket = 0;
        self.requested.send_modify(|count| {
            *count += 1;
            ticket = *count;
        });
        wait_until(&self.served, ticket, limit).await
    }

    fn wait_max(&self) -> Duration {
        if self.has_many_lists.load(Ordering::Relaxed) { WAIT_MAX } else { SMALL_WAIT_MAX }
    }
}

/// A timeout is not an error, because answers report what is missing.
async fn wait_until<T: Ord>(progress: &Sender<T>, wanted: T, limit: Duration) -> bool {
    timeout(limit, progress.subscribe().wait_for(|reached| wanted <= *reached)).await.is_ok()
}
