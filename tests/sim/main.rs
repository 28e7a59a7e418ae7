//! `simulate` runs the whole registry (Raft, forwarding, HTTP, the tarball store) in one process, with a seed and in virtual time.
//! The same seed always gives the same run. A process runs only one simulation, because randomness and clocks belong to the
//! process. To run many seeds, it starts many child processes.

mod admin;
mod board;
mod clocks;
mod dice;
mod home;
mod images;
mod invariants;
mod many;
mod names;
mod nemesis;
mod nodes;
mod observer;
mod outcome;
mod packages;
mod power_cut;
mod restore;
mod run;
mod space;
mod stage;
mod store;
mod swarm;
mod token_reader;
mod traffic;
mod wire;
mod years;

use std::ops::Range;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use clap::Parser;
use mad_turmoil::time::SimClocksGuard;
use rand::SeedableRng;
use rand::rngs::StdRng;

/// Simulate the registry, one seed or many.
#[derive(Debug, Clone, Parser)]
struct Arguments {
    /// Run this seed.
    #[arg(long, conflicts_with = "seeds", default_value_t = 0)]
    seed: u64,
    /// Run these seeds, `A..B`, until the time is up.
    #[arg(long, value_parser = seeds)]
    seeds: Option<Range<u64>>,
    /// Run many seeds for this many real minutes.
    #[arg(long, default_value_t = 1.0)]
    minutes: f64,
    /// With many seeds: start no more once this many hours are simulated or running.
    #[arg(long, default_value_t = f64::INFINITY)]
    enough_hours: f64,
    /// With many seeds: run this many at the same time.
    #[arg(long, default_value_t = 2)]
    jobs: usize,
    /// Simulate this many hours with load and faults, for each seed.
    #[arg(long, default_value_t = 0.5)]
    hours: f64,
    /// Start with this many members; by default the seed decides.
    #[arg(long)]
    nodes: Option<usize>,
    /// Inject only faults with this name. Repeat it for more than one; by default the seed decides.
    #[arg(long = "fault", value_parser = swarm::Fault::named)]
    faults: Vec<swarm::Fault>,
    /// Let clients publish images, file packages and documentation, and hours pass; by default the seed decides.
    #[arg(long)]
    packages: bool,
    /// Write everything that happens to this file; the same seed writes the same trace.
    #[arg(long)]
    trace: Option<PathBuf>,
    /// Add the logs of the nodes to the trace.
    #[arg(long)]
    log: Option<String>,
    /// Inject this defect, which the simulation must find. Needs the build of `scripts/build-mutated simulate`.
    #[arg(long)]
    mutation: Option<String>,
    /// Print what happens to standard error.
    #[arg(long)]
    loud: bool,
    /// Make the last line of output machine-readable for a parent process.
    #[arg(long, hide = true)]
    child: bool,
    #[command(subcommand)]
    measurement: Option<run::Measurement>,
}

/// Stack size. Futures are large in builds without optimization.
const STACK: usize = 64 << 20;

fn seeds(text: &str) -> Result<Range<u64>, String> {
    let parsed = text
        .split_once("..")
        .and_then(|(first, end)| Some(first.trim().parse().ok()?..end.trim().parse().ok()?));
    parsed.ok_or_else(|| format!("`{text}` is no range of seeds; write it as 1..100"))
}

fn main() -> ExitCode {
    let arguments = Arguments::parse();
    match simulate(&arguments) {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            print(&format!("error: {error:#}"));
            ExitCode::FAILURE
        }
    }
}

/// Runs one seed or many. Returns true if there was no violation.
fn simulate(arguments: &Arguments) -> anyhow::Result<bool> {
    if let Some(mutation) = &arguments.mutation {
        cratekeeper_faults::enable_mutation(mutation).map_err(anyhow::Error::msg)?;
    }
    match (&arguments.seeds, arguments.measurement) {
        (Some(seeds), None) => many::run(arguments, seeds.clone()),
        _ => one(arguments),
    }
}

/// Runs one seed. Returns true if there was no violation.
fn one(arguments: &Arguments) -> anyhow::Result<bool> {
    let began = many::real_time();
    let home = home::Home::new()?;
    let wish = run::Wish {
        seed: arguments.seed,
        simulated: Duration::from_secs_f64(arguments.hours * 3600.0),
        nodes: arguments.nodes,
        faults: arguments.faults.clone(),
        packages: arguments.packages,
        measurement: arguments.measurement,
        trace: arguments.trace.clone(),
        loud: arguments.loud,
        home: home.0.clone(),
    };
    let clocks = tame(arguments)?;
    // Use a new thread, because this one may have initialized its thread-local random state before `tame` replaced the source.
    let running = std::thread::Builder::new().stack_size(STACK);
    let ran = wish.clone();
    let running = running.spawn(move || run::run(&ran))?;
    let outcome = running.join().unwrap_or_else(|_| {
        Err(anyhow::anyhow!("the harness panicked: {:?}", stage::PANICS.lock()))
    })?;
    drop(clocks);
    if arguments.child {
        print(&serde_json::to_string(&outcome)?);
    } else {
        let swarm = run::swarm_of(&wish);
        print(&format!("seed {}: {}", arguments.seed, swarm.describe()));
        print(&space::table(&outcome.days));
        print(&outcome.violations.join("\n"));
        print(&outcome.summary(many::real_time() - began));
    }
    Ok(outcome.violations.is_empty())
}

/// Replaces randomness and clocks by simulated ones that depend only on the seed.
fn tame(arguments: &Arguments) -> anyhow::Result<SimClocksGuard> {
    mad_turmoil::rand::set_rng(StdRng::seed_from_u64(arguments.seed));
    // Each of these libraries chooses its source of randomness on first use. Trigger this now, before any failure can influence the
    // choice.
    let mut random = [0; 8];
    getrandom::fill(&mut random)?;
    let _ = uuid::Uuid::new_v4();
    let clocks = SimClocksGuard::init();
    std::panic::set_hook(Box::new(|panic| stage::PANICS.lock().push(panic.to_string())));
    if let Some(directives) = &arguments.log {
        tracing_subscriber::fmt()
            .with_env_filter(tracing_subscriber::EnvFilter::try_new(directives)?)
            .with_writer(std::io::stderr)
            .without_time()
            .with_ansi(false)
            .init();
    }
    Ok(clocks)
}

fn print(line: &str) {
    if !line.is_empty() {
        println!("{line}");
    }
}
