//! Runs one seed: founds a cluster, injects faults for hours, heals them all, and then checks everything.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;
use std::time::Duration;

use clap::Subcommand;
use cratekeeper_domain::RecordedEvent;
use cratekeeper_tests::history::{self, Promises};

use crate::admin::Errand;
use crate::board::Board;
use crate::clocks::Clocks;
use crate::images;
use crate::invariants::registry;
use crate::nemesis::Nemesis;
use crate::outcome::Outcome;
use crate::packages;
use crate::restore::{self, Backups};
use crate::space::{self, Load};
use crate::stage::Stage;
use crate::store::BUCKET;
use crate::swarm::{Fault, Swarm};
use crate::years::{self, Years};

const FOUND_WITHIN: Duration = Duration::from_secs(120);
/// Time limit for the nodes to agree after all faults have healed.
const CONVERGE_WITHIN: Duration = Duration::from_secs(30);
const PROVE_WITHIN: Duration = Duration::from_secs(30);
/// Time limit for the clients to receive their last answers. It is longer than a client waits for one answer.
const HEARD_WITHIN: Duration = Duration::from_secs(90);
const COLLECT_WITHIN: Duration = Duration::from_secs(600);
const EVENTS_AT_ONCE: usize = 1000;

#[derive(Debug, Clone, Copy, Subcommand)]
pub(crate) enum Measurement {
    /// Deploy snapshot builds of Maven without faults, and print the space in the store for each day.
    Space(Load),
    /// Publish and download all formats with retention rules and faults, and print the space in the store for each day.
    Years(Years),
}

#[derive(Debug, Clone)]
pub(crate) struct Wish {
    pub(crate) seed: u64,
    pub(crate) simulated: Duration,
    pub(crate) nodes: Option<usize>,
    /// The only faults to inject. If this is empty, the seed decides.
    pub(crate) faults: Vec<Fault>,
    /// Clients publish packages of all formats, whatever the seed decides.
    pub(crate) packages: bool,
    /// Measure the space instead.
    pub(crate) measurement: Option<Measurement>,
    pub(crate) trace: Option<PathBuf>,
    pub(crate) loud: bool,
    /// The directory for volumes. The caller removes it.
    pub(crate) home: PathBuf,
}

pub(crate) fn swarm_of(wish: &Wish) -> Swarm {
    match wish.measurement {
        Some(Measurement::Space(load)) => Swarm::undisturbed(load.restorable_days),
        Some(Measurement::Years(_)) => Swarm::with_retention(),
        None => Swarm::draw(wish.seed, wish.nodes, &wish.faults, wish.packages),
    }
}

pub(crate) fn run(wish: &Wish) -> anyhow::Result<Outcome> {
    let trace = wish.trace.as_ref().map(std::fs::File::create).transpose()?;
    let board = Board::new(trace, wish.loud);
    let swarm = swarm_of(wish);
    board.say(&format!("seed {}: {}", wish.seed, swarm.describe()));
    let mut stage = Stage::build(wish.seed, swarm, &wish.home, board.clone());
    let mut days = Vec::new();
    match wish.measurement {
        Some(Measurement::Space(load)) => {
            found(&mut stage);
            days = space::measure(&mut stage, load);
        }
        Some(Measurement::Years(length)) => {
            years::set_clocks();
            found(&mut stage);
            days = years::live(&mut stage, wish.seed, length);
            stage.step_until(CONVERGE_WITHIN, |stage| converged(stage));
            judge(&mut stage);
        }
        None => endure(&mut stage, wish),
    }
    board.close();
    Ok(Outcome { days, ..Outcome::of(wish, &stage) })
}

fn endure(stage: &mut Stage, wish: &Wish) {
    stage.add_clients(wish.seed);
    found(stage);
    storm(stage, wish);
    calm(stage);
    judge_clients(stage, wish.trace.as_deref());
    let has_packages = stage.swarm.has_packages();
    if has_packages {
        images::judge(stage);
        packages::judge(stage);
    }
    judge(stage);
    if has_packages {
        restore::judge(stage);
    }
}

pub(crate) fn sound(stage: &Stage) -> bool {
    stage.board.violations().is_empty()
}

/// Whether all running nodes are ready, and no membership change is in progress.
pub(crate) fn is_complete(stage: &Stage) -> bool {
    stage.running().iter().all(|one| {
        let view = stage.view(*one);
        view.is_some_and(|view| view.ready && view.voters == [view.voters.concat()])
    })
}

fn found(stage: &mut Stage) {
    let founded = stage.step_until(FOUND_WITHIN, |stage| {
        is_complete(stage) && stage.traffic.ready.load(Ordering::Relaxed)
    });
    if !founded && sound(stage) {
        stage.board.violation("the cluster was not founded in time, and nothing was wrong");
    }
}

fn storm(stage: &mut Stage, wish: &Wish) {
    stage.store.trouble(stage.swarm.store_trouble);
    let mut nemesis = Nemesis::new(wish.seed);
    let has_packages = stage.swarm.has_packages();
    let mut days = has_packages.then(|| (Clocks::new(wish.seed), Backups::new(wish.seed)));
    let end = stage.now() + wish.simulated;
    while stage.now() < end && sound(stage) {
        nemesis.act(stage);
        if let Some((clocks, backups)) = &mut days {
            clocks.act(stage);
            backups.act(stage);
        }
        stage.step();
    }
    nemesis.heal(stage);
    if let Some((mut clocks, backups)) = days {
        clocks.heal();
        stage.backups = backups.all;
    }
    stage.board.clients_stop.store(true, Ordering::Relaxed);
}

/// Checks that everything works again: all nodes agree on one history, a publish succeeds, and every node shows it.
fn calm(stage: &mut Stage) {
    if !sound(stage) {
        return;
    }
    stage.board.say("everything has healed");
    let down: Vec<usize> =
        (0..stage.nodes.len()).filter(|one| stage.nodes[*one].lock().node.is_some()).collect();
    for one in down {
        stage.power_on_soon(one);
    }
    let agreed = stage.step_until(CONVERGE_WITHIN, |stage| converged(stage));
    if !agreed && sound(stage) {
        let seen = state_of_all(stage);
        stage.board.violation(format!(
            "liveness: not one history {CONVERGE_WITHIN:?} after everything healed: {seen}"
        ));
        return;
    }
    let _ = stage.errands.send(Errand::Prove(stage.running_names()));
    let proven =
        stage.step_until(PROVE_WITHIN, |stage| stage.board.counts().contains_key("proven"));
    if !proven && sound(stage) {
        let seen = state_of_all(stage);
        stage.board.violation(format!(
            "liveness: no publish and read {PROVE_WITHIN:?} after all agreed: {seen}"
        ));
    }
    // Wait for the clients first. The history would not contain calls that are answered after it was read.
    let heard = stage.step_until(HEARD_WITHIN, |stage| {
        stage.traffic.finished.load(Ordering::Relaxed) == stage.traffic.asking_hosts()
    });
    if !heard && sound(stage) {
        stage.board.violation(format!(
            "liveness: a client still waits for its answer {HEARD_WITHIN:?} after everything healed"
        ));
    }
    stage.step_until(CONVERGE_WITHIN, |stage| converged(stage));
}

fn state_of_all(stage: &Stage) -> String {
    let running = stage.running();
    let views = running.iter().map(|one| format!("{}: {:?}", stage.name(*one), stage.view(*one)));
    views.collect::<Vec<_>>().join("; ")
}

fn converged(stage: &Stage) -> bool {
    if stage.has_planned_restarts() {
        return false;
    }
    let running = stage.running();
    let views: Option<Vec<_>> = running.iter().map(|one| stage.view(*one)).collect();
    let Some(views) = views else { return false };
    let Some(first) = views.first() else {
        return false;
    };
    let agree = |one: &cratekeeper_cluster::simulation::View| {
        let is_settled = one.voters.len() == 1;
        one.ready && is_settled && one.sequence == first.sequence && one.leader == first.leader
    };
    first.leader.is_some() && views.iter().all(agree)
}

/// Checks the answers that clients received against the final history.
fn judge_clients(stage: &mut Stage, trace: Option<&Path>) {
    if !sound(stage) {
        return;
    }
    let _ = stage.errands.send(Errand::Collect(stage.running_names()));
    let collected = stage.step_until(COLLECT_WITHIN, |stage| stage.traffic.last.lock().is_some());
    let Some(last) = stage.traffic.last.lock().take() else {
        if !collected && sound(stage) {
            stage.board.violation("what there is at the end could not be asked for");
        }
        return;
    };
    let history = stage.traffic.recorder.history();
    if let Some(trace) = trace
        && let Err(error) = history::write_journal(&trace.with_extension("jsonl"), &history, &last)
    {
        stage.board.say(&format!("the history is not kept: {error}"));
    }

    let mut promises = Promises::ALWAYS;
    promises.revoked_reads_ns += stage.swarm.reads_without_quorum().as_secs() * 1_000_000_000;
    let verdict = history::judge(&history, &last, promises);
    stage.operations = verdict.operations() as u64;
    stage.unknown = verdict.unknown as u64;
    for sentence in verdict.violations.iter().chain(&verdict.undecided) {
        stage.board.violation(sentence.clone());
    }
}

fn judge(stage: &mut Stage) {
    if !sound(stage) {
        return;
    }
    stage.look();
    let mut histories = Vec::new();
    for one in stage.running() {
        match history_of(stage, one) {
            Ok(events) => histories.push((one, events)),
            Err(error) => stage.board.violation(format!("the history of {one}: {error}")),
        }
    }
    let Some((_, events)) = histories.first() else {
        return;
    };
    for (one, other) in &histories {
        if other != events {
            let name = stage.name(*one);
            stage.board.violation(format!("{name} has another history at the end"));
        }
    }
    let buckets = stage.running().into_iter();
    let buckets: BTreeSet<&str> = buckets.map(|one| stage.nodes[one].lock().bucket).collect();
    if 1 < buckets.len() {
        stage.board.violation(format!("the nodes use different buckets: {buckets:?}"));
    }
    let bucket = buckets.first().copied().unwrap_or(BUCKET);
    for violation in registry::judge(events, &stage.store, bucket) {
        stage.board.violation(violation);
    }
    stage.events = events.len() as u64;
    for one in stage.running() {
        stage.kill(one);
        let (name, volume) = (stage.name(one), stage.nodes[one].lock().volume.clone());
        let mut violations = Vec::new();
        registry::projections(&name, &volume, &mut violations);
        for violation in violations {
            stage.board.violation(violation);
        }
    }
}

/// Returns the history of a running node, unless there was a violation.
pub(crate) fn history_now(stage: &Stage) -> Option<Vec<RecordedEvent>> {
    let one = *stage.running().first().filter(|_| sound(stage))?;
    let report = |error| stage.board.violation(format!("the history: {error}"));
    history_of(stage, one).map_err(report).ok()
}

fn history_of(stage: &Stage, one: usize) -> anyhow::Result<Vec<RecordedEvent>> {
    let cluster = stage.cluster(one).ok_or_else(|| anyhow::anyhow!("it does not run"))?;
    let mut events: Vec<RecordedEvent> = Vec::new();
    loop {
        let after = events.last().map_or(0, |last| last.sequence);
        let more = cluster.events(after, EVENTS_AT_ONCE)?;
        if more.is_empty() {
            return Ok(events);
        }
        events.extend(more);
    }
}
