//! A cluster whose clocks jump ahead to its next garbage collection, so that no test waits for days.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::{SystemTime, UNIX_EPOCH};

use time::Date;

use crate::cargo::Outcome;
use crate::cli::Cli;
use crate::client::Client;
use crate::cluster::{Cluster, Setup};
use crate::scratch::Scratch;
use crate::wait::wait_until;

pub const LAST_SWEEP: &str = "cratekeeper_image_last_sweep_timestamp_seconds";
const KEEPS_ALL: &str = "keeping all public files";
const HAS_CLEANED: &str = "looked for unused public files";

pub struct SweptCluster {
    pub cluster: Cluster,
    pub admin: Client,
    store: PathBuf,
}

impl SweptCluster {
    pub async fn start(setup: Setup, scratch: Scratch) -> SweptCluster {
        let cluster = setup.with_clocks().start_in(scratch).await;
        let registry = SweptCluster { admin: cluster.admin(), store: cluster.store(), cluster };
        // The first sweep comes right after the start. Later ones come only after the clocks have jumped.
        registry.wait_for_sweep(1.0, None).await;
        registry
    }

    /// Looks for the files of the store in this directory, such as that of an S3 server.
    pub fn stored_in(self, store: PathBuf) -> SweptCluster {
        SweptCluster { store, ..self }
    }

    /// Sets all clocks this many seconds ahead of the real time.
    pub fn jump(&self, seconds: i64) {
        self.cluster.jump(seconds);
    }

    /// Sets the clocks ahead, and waits for the next sweep. A cleaning comes before it.
    pub async fn sweep_after(&self, seconds: i64) {
        self.jump_and_sweep(seconds, None).await;
    }

    /// Like [`SweptCluster::sweep_after`], while one node may not answer.
    pub async fn sweep_without(&self, frozen: usize, seconds: i64) {
        self.jump_and_sweep(seconds, Some(frozen)).await;
    }

    async fn jump_and_sweep(&self, seconds: i64, frozen: Option<usize>) {
        let now = SystemTime::now().duration_since(UNIX_EPOCH);
        let now = now.expect("the time").as_secs_f64();
        self.jump(seconds);
        self.wait_for_sweep(now + seconds as f64, frozen).await;
    }

    /// Waits for a sweep at this time or later.
    async fn wait_for_sweep(&self, time: f64, frozen: Option<usize>) {
        wait_until("a sweep", async || {
            for (place, node) in self.cluster.nodes.iter().enumerate() {
                if Some(place) != frozen && node.metric(LAST_SWEEP).await >= Some(time) {
                    return true;
                }
            }
            false
        })
        .await;
    }

    pub fn store(&self) -> PathBuf {
        self.store.clone()
    }

    /// Returns the names of all objects in the store.
    pub fn objects(&self) -> BTreeSet<String> {
        let folders = names_in(&self.store().join("images")).into_iter();
        let folders = folders.map(|folder| self.store().join("images").join(folder));
        folders.flat_map(|folder| names_in(&folder)).collect()
    }

    /// Runs the command line with the configuration of the first node.
    pub async fn run(&self, arguments: &[&str]) -> Outcome {
        Cli::new(arguments).arg("--config").arg(self.cluster.nodes[0].config()).run().await
    }

    /// Sets the clock ahead, and waits until the daily cleaning is over.
    pub async fn clean_after(&self, seconds: i64) {
        let cleanings = || {
            let log = self.cluster.nodes[0].said();
            log.matches(KEEPS_ALL).count() + log.matches(HAS_CLEANED).count()
        };
        let before = cleanings();
        self.jump(seconds);
        wait_until("a cleaning", async || before < cleanings()).await;
    }
}

fn names_in(folder: &Path) -> Vec<String> {
    let entries = fs::read_dir(folder).expect("a folder of the store");
    let names = entries.map(|entry| entry.expect("an entry").file_name());
    names.map(|name| name.into_string().expect("UTF-8")).collect()
}

/// Writes the record of a day on which the node was running, and no one downloaded anything.
pub fn record_quiet_day(store: &Path, day: Date) {
    let directory = store.join("downloaded-by");
    fs::create_dir_all(&directory).expect("the store is writable");
    let record = zstd::encode_all(format!("{day} 1=0-86400\n").as_bytes(), 1).expect("in memory");
    let name = format!("{:02}", day.to_julian_day() % 91);
    fs::write(directory.join(name), record).expect("the store is writable");
}
