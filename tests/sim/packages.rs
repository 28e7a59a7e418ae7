//! File packages and documentation in the simulation: who publishes them, and the check that nothing is lost.

mod download;
mod publisher;
mod release;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::future::join_all;
use parking_lot::Mutex;
use tokio::time::sleep;

pub(crate) use download::{Download, download_everywhere};
pub(crate) use release::{DOCUMENTED, Kind, NAMESPACES, snapshot_build};

use crate::admin::Errand;
use crate::names::Names;
use crate::run::{history_now, sound};
use crate::stage::Stage;
use crate::traffic::Traffic;
use publisher::Publisher;

/// Time limit for the nodes to return all files, after everything has healed.
const DOWNLOAD_WITHIN: Duration = Duration::from_secs(300);
const DOWNLOADED: &str = "times that all packages were downloaded";

/// What clients share about file packages.
#[derive(Default)]
pub(crate) struct Publishes {
    /// Allows publishing all of them.
    pub(crate) token: Mutex<String>,
    /// Only an administrator can remove versions.
    pub(crate) admin_token: Mutex<String>,
    /// What was acknowledged and not removed, when the clients stopped.
    expected: Mutex<BTreeSet<Download>>,
}

/// The program that runs on the host of these clients.
pub(crate) async fn publish(traffic: Arc<Traffic>, seed: u64) -> turmoil::Result {
    while !traffic.ready.load(Ordering::Relaxed) {
        sleep(Duration::from_millis(500)).await;
    }
    join_all(Kind::ALL.map(|kind| Publisher::new(traffic.clone(), seed, kind).work())).await;
    traffic.finished.fetch_add(1, Ordering::Relaxed);
    Ok(())
}

/// Checks that each node returns all that clients expect, and all that the history names. Clients expect nothing after the first call, so a
/// restore can follow.
pub(crate) fn judge(stage: &mut Stage) {
    let Some(events) = history_now(stage) else {
        return;
    };
    let mut downloads = std::mem::take(&mut *stage.traffic.packages.expected.lock());
    let names = Names::in_history(&events);
    let published = names.files().flat_map(|file| &file.published);
    downloads.extend(published.map(Download::of));
    let errand = Errand::Download(stage.running_names(), downloads);
    if !stage.run_errand(errand, DOWNLOADED, DOWNLOAD_WITHIN) && sound(stage) {
        stage.board.violation(format!(
            "liveness: not all packages were downloaded {DOWNLOAD_WITHIN:?} after everything healed"
        ));
    }
}
