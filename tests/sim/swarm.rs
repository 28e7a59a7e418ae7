//! The configuration of one seed: its cluster, load and selection of faults. Many runs with different faults find more than one run
//! with all faults at the same time.

use std::time::Duration;

use crate::dice::Dice;

/// The value of `registry.reads_without_quorum_seconds`, for the seeds that set it.
pub(crate) const READS_WITHOUT_QUORUM: Duration = Duration::from_secs(45);

/// The possible faults, and how often they happen.
#[derive(Debug, Clone)]
pub(crate) struct Swarm {
    pub(crate) nodes: usize,
    pub(crate) writers: usize,
    pub(crate) readers: usize,
    /// Pause between two calls of a writer. Readers pause half as long.
    pub(crate) think: Duration,
    pub(crate) heartbeat: Duration,
    pub(crate) election: (Duration, Duration),
    pub(crate) snapshot_entries: u64,
    pub(crate) keep_entries: u64,
    /// Latency of one message when there is no fault.
    pub(crate) latency: (Duration, Duration),
    pub(crate) sync_takes: (Duration, Duration),
    /// Pause between the end of one fault and the start of the next.
    pub(crate) calm: Duration,
    pub(crate) faults: Vec<Fault>,
    /// Probability that a request to the tarball store is affected by each kind of fault, while the store is available.
    pub(crate) store_trouble: f64,
    /// If clients also publish images, file packages and documentation: for how many days the registry keeps those that are removed.
    pub(crate) restorable_days: Option<u64>,
    /// Whether the nodes share their downloads and run retention rules.
    pub(crate) has_retention: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Fault {
    Crash,
    CrashAll,
    /// A link loses packets.
    Partition,
    /// A link holds packets back and delivers them when it heals.
    Hold,
    OneWay,
    LeaderAlone,
    /// Other nodes cannot call one node, which can call them.
    NoCallsIn,
    /// No log entries reach one node, but heartbeats do.
    NoEntriesIn,
    Loss,
    Delay,
    SlowDisk,
    /// All disks are slow, and the leader crashes.
    SlowFailover,
    /// All nodes are paused together.
    CommonPause,
    /// The syncs, applies or checkpoints of one node hang.
    HungDisk,
    /// A node is asked to stop, and is started again.
    Restart,
    Wipe,
    /// A volume is lost while all nodes are down. Its node keeps its configuration.
    WipeAndRestartAll,
    /// All nodes restart, one of them with an older copy of its volume.
    OlderCopy,
    /// One node restarts with a copy of its volume that is three seconds old.
    YoungCopy,
    /// Copies of all nodes run for a while in a network of their own, with the same tarball store.
    CopyAll,
    Grow,
    Shrink,
    Transfer,
    Snapshot,
    StoreAway,
    /// All nodes restart before their store is mounted.
    StoreUnmounted,
    /// One node restarts with a copy of the store. Then it returns to the original, or all nodes move to the copy.
    StoreMoves,
    /// Nodes get each other's addresses, and names resolve to the old ones for a while.
    SwappedAddresses,
    /// The store refuses the requests of one node, or never answers them.
    StoreFailsForOne,
    /// A minority loses the quorum for longer than it may serve reads without one.
    LostQuorum,
}

impl Fault {
    const COMMON: [Fault; 27] = [
        Fault::Crash,
        Fault::CrashAll,
        Fault::Partition,
        Fault::Hold,
        Fault::OneWay,
        Fault::LeaderAlone,
        Fault::NoCallsIn,
        Fault::NoEntriesIn,
        Fault::Loss,
        Fault::Delay,
        Fault::SlowDisk,
        Fault::Restart,
        Fault::Wipe,
        Fault::WipeAndRestartAll,
        Fault::OlderCopy,
        Fault::YoungCopy,
        Fault::CopyAll,
        Fault::Grow,
        Fault::Shrink,
        Fault::Transfer,
        Fault::Snapshot,
        Fault::StoreAway,
        Fault::StoreUnmounted,
        Fault::StoreMoves,
        Fault::SlowFailover,
        Fault::CommonPause,
        Fault::HungDisk,
    ];

    /// Faults that fewer seeds have. They are drawn with their own dice, so that one more does not change the other seeds.
    const RARE: [Fault; 3] = [Fault::SwappedAddresses, Fault::StoreFailsForOne, Fault::LostQuorum];

    /// Finds a fault by its name.
    pub(crate) fn named(name: &str) -> Result<Fault, String> {
        let faults = || Fault::COMMON.into_iter().chain(Fault::RARE);
        let found = faults().find(|fault| fault.name() == name);
        found.ok_or_else(|| {
            let all = faults().map(Fault::name).collect::<Vec<_>>().join(", ");
            format!("there is no such fault; these are: {all}")
        })
    }

    pub(crate) fn name(self) -> &'static str {
        match self {
            Fault::Crash => "crash",
            Fault::CrashAll => "crash of all",
            Fault::Partition => "partition",
            Fault::Hold => "stalled link",
            Fault::OneWay => "one-way partition",
            Fault::LeaderAlone => "leader alone",
            Fault::NoCallsIn => "no calls into a node",
            Fault::NoEntriesIn => "no entries into a node",
            Fault::Loss => "loss",
            Fault::Delay => "delay",
            Fault::SlowDisk => "slow disk",
            Fault::SlowFailover => "slow disks, crash of the leader",
            Fault::CommonPause => "pause of all",
            Fault::HungDisk => "hung disk",
            Fault::Restart => "restart",
            Fault::Wipe => "lost volume",
            Fault::WipeAndRestartAll => "lost volume, all restart",
            Fault::OlderCopy => "older copy of a volume, all restart",
            Fault::YoungCopy => "young copy of a volume",
            Fault::CopyAll => "copies of all nodes",
            Fault::Grow => "node added",
            Fault::Shrink => "node removed",
            Fault::Transfer => "transfer of leadership",
            Fault::Snapshot => "snapshot asked for",
            Fault::StoreAway => "tarball store away",
            Fault::StoreUnmounted => "tarball store not mounted, all restart",
            Fault::StoreMoves => "tarball store moves",
            Fault::SwappedAddresses => "swapped addresses",
            Fault::StoreFailsForOne => "bucket fails for one node",
            Fault::LostQuorum => "lost quorum",
        }
    }
}

impl Swarm {
    /// Returns true if the tarball store has no faults. Recognizing an older copy of a volume requires a working store, because the
    /// necessary record is there.
    pub(crate) fn store_always_works(&self) -> bool {
        self.store_trouble == 0.0
            && !self.faults.contains(&Fault::StoreAway)
            && !self.faults.contains(&Fault::StoreFailsForOne)
    }

    /// Returns for how long nodes may serve reads without a quorum, during any fault. Zero turns that off.
    pub(crate) fn reads_without_quorum(&self) -> Duration {
        if self.faults.contains(&Fault::LostQuorum) { READS_WITHOUT_QUORUM } else { Duration::ZERO }
    }

    pub(crate) fn has_packages(&self) -> bool {
        self.restorable_days.is_some()
    }

    /// One node with packages of all formats, and no faults.
    pub(crate) fn undisturbed(restorable_days: u64) -> Swarm {
        Swarm {
            restorable_days: Some(restorable_days),
            faults: Vec::new(),
            store_trouble: 0.0,
            snapshot_entries: 10_000,
            keep_entries: 1_000,
            latency: (Duration::ZERO, Duration::ZERO),
            sync_takes: (Duration::ZERO, Duration::ZERO),
            ..Swarm::draw(0, Some(1), &[], true)
        }
    }

    /// Three nodes. The sweep waits as little as it can, so that it would soon delete what it must not.
    pub(crate) fn with_retention() -> Swarm {
        Swarm {
            nodes: 3,
            has_retention: true,
            heartbeat: Duration::from_millis(250),
            election: (Duration::from_secs(1), Duration::from_secs(2)),
            snapshot_entries: 1_000,
            keep_entries: 500,
            ..Swarm::undisturbed(0)
        }
    }

    /// `only`: the faults to inject, unless it is empty. `packages`: whether clients publish all formats in any case.
    pub(crate) fn draw(seed: u64, nodes: Option<usize>, only: &[Fault], packages: bool) -> Swarm {
        let dice = &mut Dice::new(seed, "swarm");
        let drawn = *dice.pick(&[3, 3, 3, 5]);
        let heartbeat = *dice.pick(&[150, 250, 400, 600]);
        let election_min = heartbeat * dice.between(3, 5);
        let snapshot_entries = *dice.pick(&[20, 60, 200, 1_000]);
        let latency_max = *dice.pick(&[10, 20, 60]);
        let sync_max = *dice.pick(&[0, 3, 10, 40]);
        let mut faults: Vec<Fault> =
            Fault::COMMON.into_iter().filter(|_| dice.chance(0.5)).collect();
        if !faults.contains(&Fault::Crash) && dice.chance(0.7) {
            faults.push(Fault::Crash);
        }
        let is_drawn = |fault: &Fault| Dice::new(seed, fault.name()).chance(0.25);
        faults.extend(Fault::RARE.into_iter().filter(is_drawn));
        if !only.is_empty() {
            faults = only.to_vec();
        }
        let of_packages = &mut Dice::new(seed, "images");
        let has_packages = of_packages.chance(0.25) || packages;
        let days = *of_packages.pick(&[0, 1, 3, 7]);
        Swarm {
            restorable_days: has_packages.then_some(days),
            has_retention: false,
            nodes: nodes.unwrap_or(drawn),
            writers: *dice.pick(&[2, 3, 4, 6]),
            readers: *dice.pick(&[1, 2, 3]),
            think: dice.millis(1_000, 12_000),
            heartbeat: Duration::from_millis(heartbeat),
            election: (
                Duration::from_millis(election_min),
                Duration::from_millis(election_min * 2),
            ),
            snapshot_entries,
            keep_entries: snapshot_entries / 2,
            latency: (Duration::ZERO, Duration::from_millis(latency_max)),
            sync_takes: (Duration::ZERO, Duration::from_millis(sync_max)),
            calm: dice.millis(5_000, 60_000),
            faults,
            store_trouble: *dice.pick(&[0.0, 0.0, 0.005, 0.03]),
        }
    }

    /// Describes the configuration in one line.
    pub(crate) fn describe(&self) -> String {
        let faults: Vec<&str> = self.faults.iter().map(|fault| fault.name()).collect();
        format!(
            "{} nodes, {} writers that think {:?}, {} readers, heartbeat {:?}, election {:?}..{:?}, snapshot after {} entries, \
             messages {:?} at most, fsync {:?} at most, calm {:?}, store trouble {}, {}faults: {}",
            self.nodes,
            self.writers,
            self.think,
            self.readers,
            self.heartbeat,
            self.election.0,
            self.election.1,
            self.snapshot_entries,
            self.latency.1,
            self.sync_takes.1,
            self.calm,
            self.store_trouble,
            self.restorable_days.map_or_else(String::new, |days| format!(
                "all formats, restorable for {days} days, "
            )),
            if faults.is_empty() { "none".to_owned() } else { faults.join(", ") }
        )
    }
}
