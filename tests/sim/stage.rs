//! The simulated world: hosts with their links and power. It advances in ticks and checks the state of all nodes at intervals.

mod copies;

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use cratekeeper::simulation::Backup;
use cratekeeper_cluster::Cluster;
use cratekeeper_cluster::simulation::{View, disk};
use parking_lot::Mutex;
use tokio::sync::mpsc;
use turmoil::{Builder, Sim};

use crate::admin::{self, Admin, Errand};
use crate::board::Board;
use crate::clocks;
use crate::dice::Dice;
use crate::images;
use crate::invariants::{Ledger, Look, NamedFiles, ObservedNode};
use crate::nodes::{self, Node, Power, Settings, Slot};
use crate::observer::{self, Observer};
use crate::packages;
use crate::store::{self, Store};
use crate::swarm::Swarm;
use crate::traffic::{self, Traffic};

/// Virtual time between two deliveries of messages.
const TICK: Duration = Duration::from_millis(20);
const CHECK_INTERVAL: Duration = Duration::from_millis(200);
/// Time after which a supervisor restarts a failed process.
const RESTART_AFTER: Duration = Duration::from_secs(2);
/// Time limit for a node to recognize a young copy of its volume, or to catch up with it.
pub(crate) const YOUNG_COPY_TIMEOUT: Duration = Duration::from_secs(20);
/// Time limit for the leader to notice that a sweep is due, and to do it.
const SWEEP_WITHIN: Duration = Duration::from_secs(60);
/// Number of additional hosts, for nodes that join later.
const SPARE: usize = 2;
/// The start of virtual time, since 1970. Nothing depends on the exact day.
const EPOCH: Duration = Duration::from_secs(1_800_000_000);

/// Messages of panics that were not reported yet.
pub(crate) static PANICS: Mutex<Vec<String>> = Mutex::new(Vec::new());

pub(crate) struct Stage {
    pub(crate) sim: Sim<'static>,
    pub(crate) nodes: Vec<Node>,
    /// For each node, a host in another network that can run a copy of it. Empty if this seed copies no nodes.
    copies: Vec<Node>,
    pub(crate) store: Arc<Store>,
    pub(crate) board: Arc<Board>,
    pub(crate) traffic: Arc<Traffic>,
    pub(crate) swarm: Swarm,
    pub(crate) ledger: Ledger,
    pub(crate) named_files: NamedFiles,
    /// Number of operations that were checked at the end.
    pub(crate) operations: u64,
    pub(crate) unknown: u64,
    /// Number of events in the final history.
    pub(crate) events: u64,
    pub(crate) errands: mpsc::UnboundedSender<Errand>,
    /// Backups, with the time of each.
    pub(crate) backups: Vec<(Duration, Backup)>,
    cuts: Dice,
    restarts: BTreeMap<usize, Duration>,
    looked: Duration,
}

impl Stage {
    pub(crate) fn build(seed: u64, swarm: Swarm, home: &Path, board: Arc<Board>) -> Stage {
        let mut sim = Builder::new()
            .tick_duration(TICK)
            .simulation_duration(Duration::MAX)
            .epoch(std::time::UNIX_EPOCH + EPOCH)
            .rng_seed(seed)
            .min_message_latency(swarm.latency.0)
            .max_message_latency(swarm.latency.1)
            .tcp_capacity(4096)
            .ephemeral_ports(1024..=65535)
            .build();
        let names: Vec<String> =
            (1..=swarm.nodes + SPARE).map(|number| format!("node-{number}")).collect();
        let admin_token =
            cratekeeper_domain::TokenText::from_random(Dice::new(seed, "admin").bytes());
        let settings = Arc::new(Settings {
            swarm: swarm.clone(),
            admin_token: admin_token.as_str().to_owned(),
            names: names.clone(),
        });
        let store = Store::new(Dice::new(seed, "store"));
        let served = store.clone();
        sim.host(store::HOST, move || store::serve(served.clone()));
        let nodes = add_nodes(&mut sim, home, &settings);
        let copies = copies::add_hosts(&mut sim, home, &settings);
        let hosts = names[..swarm.nodes].to_vec();
        let traffic = Traffic::new(seed, board.clone(), &swarm, hosts);
        let (errands, queue) = mpsc::unbounded_channel();
        let admin = Admin {
            board: board.clone(),
            traffic: traffic.clone(),
            token: admin_token.as_str().to_owned(),
        };
        sim.client("admin", admin::serve(admin, queue));
        Stage {
            sim,
            nodes,
            copies,
            store,
            board,
            traffic,
            swarm,
            ledger: Ledger::default(),
            named_files: NamedFiles::default(),
            operations: 0,
            unknown: 0,
            events: 0,
            errands,
            backups: Vec::new(),
            cuts: Dice::new(seed, "cuts"),
            restarts: BTreeMap::new(),
            looked: Duration::ZERO,
        }
    }

    /// Adds the hosts of all clients except the administrator.
    pub(crate) fn add_clients(&mut self, seed: u64) {
        let Stage { sim, nodes, board, traffic, swarm, .. } = self;
        for share in 0..traffic::CLIENT_HOSTS {
            let traffic = traffic.clone();
            sim.host(format!("clients-{share}"), move || traffic::clients(traffic.clone(), share));
        }
        let observer = (board.clone(), traffic.clone(), nodes.clone());
        sim.host("observer", move || {
            let (board, traffic, nodes) = observer.clone();
            observer::observe(Observer { board, traffic, nodes, dice: Dice::new(seed, "observer") })
        });
        if swarm.has_packages() {
            let (pushes, publishes) = (traffic.clone(), traffic.clone());
            sim.host("images", move || images::push(pushes.clone(), seed));
            sim.host("packages", move || packages::publish(publishes.clone(), seed));
        }
    }

    pub(crate) fn now(&self) -> Duration {
        self.sim.elapsed()
    }

    /// What a right clock shows.
    pub(crate) fn time_ms(&self) -> u64 {
        let time = self.now() + clocks::passed();
        u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
    }

    /// Advances by one tick, and looks at the nodes if it is time. Returns false if there is no reason to continue.
    pub(crate) fn step(&mut self) -> bool {
        if let Err(error) = self.sim.step() {
            self.board.violation(format!("a host failed: {error}"));
        }
        self.board.set_elapsed(self.sim.elapsed());
        for panicked in std::mem::take(&mut *PANICS.lock()) {
            self.board.violation(format!("a panic: {panicked}"));
        }
        if self.looked + CHECK_INTERVAL <= self.now() {
            self.look();
            self.supervise();
        }
        self.board.violations().is_empty()
    }

    /// Advances until `done` returns true, but at most for `within`. Returns whether `done` returned true.
    pub(crate) fn step_until(
        &mut self,
        within: Duration,
        mut done: impl FnMut(&mut Stage) -> bool,
    ) -> bool {
        let deadline = self.now() + within;
        while self.now() < deadline {
            if done(self) {
                return true;
            }
            if !self.step() {
                return false;
            }
        }
        done(self)
    }

    /// Advances until the administrator has done an errand, which increases the count `done`. Returns whether this has happened in time.
    pub(crate) fn run_errand(&mut self, errand: Errand, done: &str, within: Duration) -> bool {
        let count = |stage: &Stage| stage.board.counts().get(done).copied();
        let before = count(self);
        let _ = self.errands.send(errand);
        self.step_until(within, |stage| count(stage) != before)
    }

    /// Lets all clocks jump ahead, and advances until a sweep has ended. Returns whether this has happened in time.
    pub(crate) fn await_sweep_after(&mut self, jump: Duration) -> bool {
        let before = self.store.sweeps();
        clocks::pass(jump);
        self.step_until(SWEEP_WITHIN, |stage| stage.store.sweeps() != before)
    }

    /// Checks the invariants against the current state of all nodes.
    pub(crate) fn look(&mut self) {
        self.looked = self.now();
        let mut look = Look { nodes: BTreeMap::new() };
        for node in &self.nodes {
            let mut slot = node.lock();
            if let (Some(inspector), Some(view)) = (slot.inspector.clone(), slot.view()) {
                slot.node = Some(view.node);
                look.nodes.insert(slot.name.clone(), ObservedNode { view, inspector });
            }
        }
        for (name, seen) in &look.nodes {
            let view = &seen.view;
            let position =
                |id: Option<cratekeeper_cluster::simulation::EntryId>| id.map_or(0, |id| id.index);
            self.board.trace_state(&format!(
                "{name} is node {} term {} vote {:?} leads {} log {:?} synced {:?} committed {} applied {} purged {} sequence {}",
                view.node, view.term, view.vote, view.leads, view.last_log, view.synced_log,
                position(view.committed), position(view.applied), position(view.purged), view.sequence
            ));
        }
        for node in &self.nodes {
            let slot = node.lock();
            if slot.has_older_copy() && slot.view().is_some() {
                let name = &slot.name;
                let violation = format!("{name} runs with an older copy of its volume");
                self.board.violation(violation);
            }
        }
        for violation in self.ledger.judge(&look) {
            self.board.violation(violation);
        }
        if self.swarm.has_packages() {
            let bucket = self.bucket();
            self.named_files.judge(&look, &self.store, bucket, &self.board);
        }
    }

    /// Restarts nodes that have failed, like the supervisor of real nodes.
    fn supervise(&mut self) {
        for number in 0..self.nodes.len() {
            let failed = self.nodes[number].lock().failed.take();
            if let Some(why) = failed {
                let name = self.name(number);
                self.board.say(&format!("{name} cannot continue: {why}"));
                let has_young_copy = self.nodes[number].lock().young_copy.is_some();
                if self.nodes[number].lock().has_older_copy() {
                    self.put_newest_back(number, &why);
                } else if has_young_copy && why.contains("older copy") {
                    self.board.count("young copies refused");
                    self.lose_volume(number);
                    self.restarts.insert(number, self.now() + RESTART_AFTER);
                } else if must_not_be(&why) {
                    self.board.violation(format!("{name} cannot continue: {why}"));
                } else if why.contains("was removed from its cluster") {
                    self.board.count("removed nodes that noticed");
                    self.lose_volume(number);
                } else {
                    self.kill(number);
                    self.restarts.insert(number, self.now() + RESTART_AFTER);
                }
            }
            self.judge_young_copy(number);
            let due = self.restarts.get(&number).is_some_and(|at| *at <= self.now());
            let slot = self.nodes[number].lock();
            let stopping = slot.is_on() && slot.stopping;
            drop(slot);
            if due && !stopping {
                self.power_on(number);
            }
        }
    }

    pub(crate) fn name(&self, number: usize) -> String {
        self.nodes[number].lock().name.clone()
    }

    pub(crate) fn view(&self, number: usize) -> Option<View> {
        self.nodes[number].lock().view()
    }

    pub(crate) fn cluster(&self, number: usize) -> Option<Cluster> {
        self.nodes[number].lock().inspector.as_ref()?.cluster()
    }

    pub(crate) fn leader(&self) -> Option<usize> {
        let leads = |one: &usize| self.view(*one).is_some_and(|view| view.leads);
        self.running().into_iter().find(leads)
    }

    /// The nodes that have power.
    pub(crate) fn running(&self) -> Vec<usize> {
        let all = 0..self.nodes.len();
        all.filter(|number| self.nodes[*number].lock().is_on()).collect()
    }

    pub(crate) fn running_names(&self) -> Vec<String> {
        let running = self.running();
        running.into_iter().map(|one| self.name(one)).collect()
    }

    pub(crate) fn has_planned_restarts(&self) -> bool {
        !self.restarts.is_empty()
    }

    pub(crate) fn cut_power(&mut self, number: usize) {
        let cut = self.nodes[number].lock().cut_power(&mut self.cuts);
        let (before, cut) = match cut {
            Ok(cut) => cut,
            Err(error) => return self.board.violation(format!("the harness: {error}")),
        };
        let name = self.name(number);
        self.board.say(&format!("{name} loses power: {cut:?}"));
        self.end(number, &before);
    }

    pub(crate) fn kill(&mut self, number: usize) {
        let killed = self.nodes[number].lock().killed();
        match killed {
            Ok(before) => self.end(number, &before),
            Err(error) => self.board.violation(format!("the harness: {error}")),
        }
    }

    pub(crate) fn lose_volume(&mut self, number: usize) {
        if let Some(node) = self.nodes[number].lock().node {
            self.ledger.lost(node);
        }
        let before = self.nodes[number].lock().lose_volume();
        self.end(number, &before);
    }

    /// Loses the node and all that it knows. The first one founds a cluster with this backup at its next start.
    pub(crate) fn start_over(&mut self, number: usize, backup: &Backup) {
        let before = self.nodes[number].lock().start_over(backup);
        self.end(number, &before);
    }

    fn end(&mut self, number: usize, before: &Path) {
        // The node may have synced more since the last look.
        let node = self.nodes[number].lock().node;
        if let Some((node, index)) = node.zip(disk(&before.join("raftlog")).synced_index) {
            self.ledger.synced(node, index);
        }

        self.sim.crash(self.name(number));
        self.restarts.remove(&number);
        nodes::bury(before);
    }

    /// Starts the node soon. If it is still stopping, this happens once it has stopped.
    pub(crate) fn power_on_soon(&mut self, number: usize) {
        self.restarts.insert(number, self.now());
    }

    pub(crate) fn power_on(&mut self, number: usize) {
        self.restarts.remove(&number);
        {
            let mut slot = self.nodes[number].lock();
            if slot.is_on() {
                return;
            }
            slot.power = Power::On;
            slot.stopping = false;
            slot.inspector = None;
            if let Some(node) = slot.node {
                self.ledger.restarted(node);
            }
        }
        let name = self.name(number);
        self.board.say(&format!("{name} starts"));
        self.board.isolation.started(name.clone(), self.now());
        self.sim.bounce(name);
    }
}

/// Adds a host for each node. Only the first members have power.
fn add_nodes(sim: &mut Sim<'static>, home: &Path, settings: &Arc<Settings>) -> Vec<Node> {
    let mut nodes = Vec::new();
    for (number, name) in settings.names.iter().enumerate() {
        let slot = Slot::new(home, name, number == 0, settings.clone());
        if number < settings.swarm.nodes {
            slot.lock().power = Power::On;
        }
        nodes.push(slot.clone());
        sim.host(name.as_str(), move || nodes::live(slot.clone()));
    }
    nodes
}

/// Returns true for failures that no injected fault explains, such as storage that cannot be opened, Raft having stopped, or a copy that
/// no one has made.
fn must_not_be(why: &str) -> bool {
    [
        "Raft stopped",
        "damaged",
        "is corrupt",
        "open the",
        "RocksDB",
        "start Raft",
        "has lost its",
        "older copy",
        "a copy of the data directory",
    ]
    .iter()
    .any(|sign| why.contains(sign))
}
