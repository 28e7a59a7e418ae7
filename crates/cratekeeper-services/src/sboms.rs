//! All lists of contents in memory, and what follows from them for the releases in use. One thread does all the work, in rounds: it loads new
//! lists into the index, finds the releases in use, and compares their components with the advisories. Requests read its last survey.

mod index;
mod overview;
mod rounds;
mod survey;
mod watch;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::RwLock;
use tokio::sync::watch::Sender;
use tokio::time::timeout;

use index::Index;
pub use index::{Mention, Mentions};
pub use overview::{OverviewQuery, overview};
pub use rounds::keep_current;
use survey::Survey;

/// With up to this many releases, a round is so cheap that every request gets a complete one.
const SMALL_RELEASES_MAX: usize = 1_000;
/// How long a request waits for a round, in a large and in a small registry.
const WAIT_MAX: Duration = Duration::from_secs(1);
const SMALL_WAIT_MAX: Duration = Duration::from_secs(8);

#[derive(Default)]
pub struct Sboms {
    index: RwLock<Index>,
    survey: RwLock<Option<Arc<Survey>>>,
    /// Number of requests for a round, and of those that a finished round has served.
    requested: Sender<u64>,
    served: Sender<u64>,
    /// The last revision of the lists of which this node has tried to read all.
    indexed: Sender<u64>,
    has_many_lists: AtomicBool,
}

impl Sboms {
    /// Waits a moment until the index has the lists of this revision. Never starts a search for the releases in use.
    pub(crate) async fn wait_for_lists(&self, revision: u64) {
        if *self.indexed.borrow() < revision {
            // This wakes the thread, but is not a request.
            self.requested.send_modify(|_| {});
            self.wait_until(&self.indexed, revision).await;
        }
    }

    /// Waits a moment for a round that begins after this call.
    async fn wait_for_round(&self) {
        let mut ticket = 0;
        self.requested.send_modify(|count| {
            *count += 1;
            ticket = *count;
        });
        self.wait_until(&self.served, ticket).await;
    }

    /// A timeout is not an error, because answers report what is missing.
    async fn wait_until(&self, progress: &Sender<u64>, wanted: u64) {
        let is_large = self.has_many_lists.load(Ordering::Relaxed);
        let wait = if is_large { WAIT_MAX } else { SMALL_WAIT_MAX };
        let mut changes = progress.subscribe();
        let reaching = changes.wait_for(|reached| wanted <= *reached);
        let _is_late = timeout(wait, reaching).await.is_err();
    }
}
