//! The nodes of a simulation: the directory of each, whether it is running, and the effects of a power cut, a restart or a lost
//! volume.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use cratekeeper::simulation::Backup;
use cratekeeper_cluster::simulation::{
    NodeInspector, View, call_only_copies, forget_disk, slow_disk,
};
use parking_lot::Mutex;
use tokio::runtime::{Handle, Id};
use tokio::sync::{Notify, watch};

use crate::dice::Dice;
use crate::power_cut::{self, Cut};
use crate::store::BUCKET;
use crate::swarm::Swarm;

/// Name of the directory with the copy of a volume. It is next to the volumes of the node.
const COPY: &str = "copy";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Power {
    Off,
    On,
}

/// A host that can run a node.
pub(crate) struct Slot {
    pub(crate) name: String,
    home: PathBuf,
    /// The current volume. Each start of the node uses a new directory.
    pub(crate) volume: PathBuf,
    lives: u32,
    /// True if the configuration tells this node to found the cluster. This applies only to the first one.
    founds: bool,
    /// True if the first volume was lost. Then peers other than the first members may know the cluster.
    lost: bool,
    /// The newest volume, while the node runs with an older copy.
    newest: Option<PathBuf>,
    /// While the node has a young copy of its volume: when it must have refused it or caught up.
    pub(crate) young_copy: Option<Duration>,
    /// The bucket in the node's configuration.
    pub(crate) bucket: &'static str,
    /// True for the copy of a node, which runs in another network than the original.
    pub(crate) is_copy: bool,
    pub(crate) power: Power,
    pub(crate) inspector: Option<NodeInspector>,
    /// The last known node ID.
    pub(crate) node: Option<u64>,
    /// True after the node was asked to stop, until it has stopped.
    pub(crate) stopping: bool,
    /// The reason why the node failed, if it did.
    pub(crate) failed: Option<String>,
    stop: Arc<Notify>,
    /// Lengths of pauses.
    pauses: watch::Sender<Duration>,
    /// The runtime of the running process.
    pub(crate) runtime: Option<Id>,
    clock: Option<Handle>,
    /// The history with which the node founds a cluster, if it is not to be a new one.
    pub(crate) backup: Option<Backup>,
    settings: Arc<Settings>,
}

/// Settings that all nodes share.
pub(crate) struct Settings {
    pub(crate) swarm: Swarm,
    pub(crate) admin_token: String,
    pub(crate) names: Vec<String>,
}

pub(crate) type Node = Arc<Mutex<Slot>>;

impl Slot {
    pub(crate) fn new(home: &Path, name: &str, founds: bool, settings: Arc<Settings>) -> Node {
        let home = home.join(name);
        Arc::new(Mutex::new(Slot {
            name: name.to_owned(),
            volume: home.join("life-0"),
            home,
            lives: 0,
            founds,
            lost: false,
            newest: None,
            young_copy: None,
            bucket: BUCKET,
            is_copy: false,
            power: Power::Off,
            inspector: None,
            node: None,
            stopping: false,
            failed: None,
            stop: Arc::default(),
            pauses: watch::Sender::default(),
            runtime: None,
            clock: None,
            backup: None,
            settings,
        }))
    }

    pub(crate) fn view(&self) -> Option<View> {
        // Outside of its runtime, no time passes for a node.
        let _runtime = self.clock.as_ref()?.enter();
        self.inspector.as_ref()?.view()
    }

    pub(crate) fn is_on(&self) -> bool {
        self.power == Power::On
    }

    /// Switches to a new directory for the next start, and returns the previous one. `bury` removes it later.
    fn next_life(&mut self) -> PathBuf {
        self.lives += 1;
        let next = self.home.join(format!("life-{}", self.lives));
        std::mem::replace(&mut self.volume, next)
    }

    /// Cuts the power and creates the volume for the next start. The caller must then crash the host and call `bury`.
    pub(crate) fn cut_power(&mut self, dice: &mut Dice) -> std::io::Result<(PathBuf, Cut)> {
        let before = self.next_life();
        let cut = power_cut::image(&before, &self.volume, dice)?;
        self.power = Power::Off;
        self.inspector = None;
        Ok((before, cut))
    }

    /// Ends the process but not the machine, so all written data is still there.
    pub(crate) fn killed(&mut self) -> std::io::Result<PathBuf> {
        let before = self.next_life();
        power_cut::copy_completely(&before, &self.volume)?;
        self.power = Power::Off;
        self.inspector = None;
        Ok(before)
    }

    /// Copies the current volume.
    pub(crate) fn copy_volume(&self) -> std::io::Result<()> {
        let copy = self.home.join(COPY);
        bury(&copy);
        power_cut::copy_completely(&self.volume, &copy)
    }

    /// Uses the copy for the next start. Call this while the power is off.
    pub(crate) fn put_copy_back(&mut self) {
        let copy = self.home.join(COPY);
        self.newest = Some(std::mem::replace(&mut self.volume, copy));
    }

    /// Ends the process, and creates the volume for the next start from the copy. Returns the newest volume. The caller must then crash
    /// the host and call `bury`.
    pub(crate) fn use_young_copy(&mut self) -> std::io::Result<PathBuf> {
        let newest = self.next_life();
        power_cut::copy_completely(&self.home.join(COPY), &self.volume)?;
        self.power = Power::Off;
        self.inspector = None;
        Ok(newest)
    }

    /// Copies the volume and the configuration of a running node, and switches the power on.
    pub(crate) fn start_as_copy_of(&mut self, original: &Slot) -> std::io::Result<()> {
        power_cut::copy_completely(&original.volume, &self.volume)?;
        self.bucket = original.bucket;
        self.failed = None;
        self.power = Power::On;
        Ok(())
    }

    /// Uses the newest volume again for the next start. Returns the copy, which the caller must `bury`.
    pub(crate) fn put_newest_back(&mut self) -> Option<PathBuf> {
        let newest = self.newest.take()?;
        Some(std::mem::replace(&mut self.volume, newest))
    }

    pub(crate) fn has_older_copy(&self) -> bool {
        self.newest.is_some()
    }

    /// Loses the volume, and everything that the node knows about a cluster. If it is the founder, it founds one with this backup.
    pub(crate) fn start_over(&mut self, backup: &Backup) -> PathBuf {
        let before = self.lose_volume();
        self.lost = false;
        self.failed = None;
        self.backup = self.founds.then(|| backup.clone());
        before
    }

    /// Loses the volume. The node starts with an empty one and joins again.
    pub(crate) fn lose_volume(&mut self) -> PathBuf {
        let before = self.next_life();
        self.lost = true;
        self.young_copy = None;
        self.power = Power::Off;
        self.inspector = None;
        self.node = None;
        before
    }

    pub(crate) fn ask_to_stop(&mut self) {
        self.stopping = true;
        self.stop.notify_one();
    }

    /// Lets the process find that this much time has passed in which it has not run.
    pub(crate) fn pause(&self, time: Duration) {
        self.pauses.send_replace(time);
    }

    fn assignments(&self) -> Vec<String> {
        let Settings { swarm, admin_token, names } = &*self.settings;
        let initial = if self.founds && !self.lost { swarm.nodes } else { names.len() };
        let peers: Vec<String> = names[..initial]
            .iter()
            .filter(|name| **name != self.name)
            .map(|name| format!("\"{name}:81\""))
            .collect();
        let text = |key: &str, value: &str| format!("{key}={value}");
        let mut all = vec![
            text("node.data_dir", &self.volume.display().to_string()),
            text("node.name", &self.name),
            text("http.listen", "0.0.0.0:80"),
            text("http.public_url", "http://registry.example"),
            text("peer.listen", "0.0.0.0:81"),
            text("peer.advertise", &format!("{}:81", self.name)),
            text("peer.insecure", "true"),
            // The checks cover anonymous reads and rustdoc, as well as tokens.
            text("registry.read_access", "public"),
            text("cluster.start", if self.founds { "found" } else { "join" }),
            text("cluster.id", "simulated"),
            text("cluster.peers", &format!("[{}]", peers.join(","))),
            text("tarballs.bucket", self.bucket),
            text("tarballs.endpoint", "http://store:80"),
            text("tarballs.path_style", "true"),
            text("tarballs.access_key_id", "simulated"),
            text("tarballs.secret_access_key", "simulated"),
        ];
        let numbers = [
            ("cluster.heartbeat_ms", swarm.heartbeat.as_millis()),
            ("cluster.election_min_ms", swarm.election.0.as_millis()),
            ("cluster.election_max_ms", swarm.election.1.as_millis()),
            ("cluster.snapshot_entries", swarm.snapshot_entries.into()),
            ("cluster.keep_entries", swarm.keep_entries.into()),
            (
                "registry.reads_without_quorum_seconds",
                swarm.reads_without_quorum().as_secs().into(),
            ),
        ];
        all.extend(numbers.map(|(key, value)| format!("{key}={value}")));
        // Uploads have small parts in a simulation, and there is a maximum number of them.
        all.push(text("images.blob_bytes_max", "1000000"));
        all.push(text("packages.plain_file_bytes_max", "1000000"));
        if let Some(days) = swarm.restorable_days {
            let formats = r#"["image", "npm", "pypi", "maven", "go", "gem"]"#;
            all.push(text("packages.formats", formats));
            all.push(format!("images.restorable_days={days}"));
        }
        if self.founds {
            all.push(text("cluster.admin_token", admin_token));
        }
        all
    }
}

/// Removes a volume to which no process writes any more.
pub(crate) fn bury(volume: &Path) {
    forget_disk(&volume.join("raftlog"));
    // A RocksDB thread that is still ending may write a file at this moment. Then the directory stays until the simulation ends.
    let _ = fs::remove_dir_all(volume);
}

/// The program that runs on a host: a node, as long as the host has power.
pub(crate) async fn live(slot: Node) -> turmoil::Result {
    let (assignments, stop, log, backup) = {
        let mut slot = slot.lock();
        if !slot.is_on() {
            return Ok(());
        }
        slot.runtime = Some(Handle::current().id());
        slot.clock = Some(Handle::current());
        if slot.is_copy {
            call_only_copies();
        }
        let log = slot.volume.join("raftlog");
        let backup = slot.backup.clone();
        (slot.assignments(), slot.stop.clone(), log, backup)
    };
    let (shortest, longest) = slot.lock().settings.swarm.sync_takes;
    slow_disk(&log, shortest, longest);
    let node = match cratekeeper::simulation::start(assignments, backup).await {
        Ok(node) => node,
        Err(error) => {
            slot.lock().failed = Some(format!("{error:#}"));
            return Ok(());
        }
    };
    if slot.lock().settings.swarm.has_retention {
        node.share_downloads();
    }
    slot.lock().inspector = Some(node.cluster.inspector());
    let mut pauses = slot.lock().pauses.subscribe();
    let pausing = async {
        while pauses.changed().await.is_ok() {
            let time = *pauses.borrow();
            tokio::time::advance(time).await;
        }
    };
    tokio::select! {
        () = pausing => {}
        failure = node.cluster.failed() => slot.lock().failed = Some(failure.to_string()),
        () = stop.notified() => {
            node.stop().await;
            slot.lock().power = Power::Off;
        }
    }
    Ok(())
}
