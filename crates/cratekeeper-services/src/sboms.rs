//! All lists of contents in memory, and what follows from them for the releases in use. One thread does all the work, in rounds: it loads new
//! lists into the index, finds the releases in use, and compares their components with the advisories. Requests read its last survey.

mod index;
mod overview;
mod rounds;
mod survey;
mod watch;

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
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
}

impl Sboms {
    /// Waits a moment for a round that begins after this call. Answers still report what is missing afterwards.
    pub fn catch_up(&self) -> BoxFuture<'_, ()> {
        Box::pin(async {
            let mut ticket = 0;
            self.requested.send_modify(|count| {
                *count += 1;
                ticket = *count;
            });
            let is_small = self.index.read().named <= SMALL_RELEASES_MAX;
            let wait = if is_small { SMALL_WAIT_MAX } else { WAIT_MAX };
            let mut served = self.served.subscribe();
            let _late = timeout(wait, served.wait_for(|count| ticket <= *count))
                .await
                .is_err();
        })
    }
}
