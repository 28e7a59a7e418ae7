//! Mutations are deliberate errors in the nodes, each a plausible mistake of a maintainer. The scenarios here must detect them. They test
//! what Cratekeeper promises, not the changed line. Every scenario first runs without a mutation, and must pass.

mod audits;
mod decisions;
mod documentation;
mod images;
mod imports;
mod joint_publishes;
mod lock_files;
mod lost_quorum;
mod members;
mod mirrors;
mod names;
mod old_tokens;
mod packages;
mod past_index;
mod popular_crates;
mod power;
mod promises;
mod proxies;
mod public;
mod public_images;
mod recalls;
mod replays;
mod retention;
mod sign_in;
mod single_faults;
mod space;
mod views;
mod webhooks;
mod withdrawals;

use std::cell::Cell;
use std::time::{Duration, Instant};

use cratekeeper_base::spawn_blocking;
use cratekeeper_faults::MUTATIONS;
use cratekeeper_tests::{
    Cluster, Scratch, Setup, figure, is_root, lab, mutated_cratekeeper, mutated_simulate,
};
use futures::StreamExt;
use futures::future::LocalBoxFuture;

pub(crate) use views::file_never_goes_back;

/// Time limit for the running nodes to agree on one history. They normally need a second.
const AGREEMENT_TIMEOUT: Duration = Duration::from_secs(30);
/// Time limit for a scenario without a mutation, on a busy machine.
const UNMUTATED_TIMEOUT: Duration = Duration::from_secs(300);
/// A scenario with a mutation is stopped after this many times the normal duration.
const MUTATED_TIMEOUT_FACTOR: u32 = 4;
/// Long enough for a wait to fail with its own message.
const MUTATED_TIMEOUT_MIN: Duration =
    Duration::from_secs(cratekeeper_tests::WAIT_TIMEOUT.as_secs() + 40);
/// Number of scenarios that run at the same time.
const CONCURRENT_SCENARIOS: usize = 2;

/// A scenario, and the mutations it catches.
struct Detector {
    name: &'static str,
    scenario: fn(Stage) -> LocalBoxFuture<'static, ()>,
    /// Each mutation, with a part of the message that reports it.
    mutations: &'static [(&'static str, &'static str)],
}

/// The directory of a scenario, and its mutation.
struct Stage {
    scratch: Scratch,
    mutation: Option<&'static str>,
}

impl Stage {
    async fn start(self, setup: Setup) -> Cluster {
        setup.quick_elections().mutated(self.mutation).start_in(self.scratch).await
    }
}

fn detectors() -> Vec<&'static Detector> {
    let all = [
        power::DETECTORS,
        decisions::DETECTORS,
        views::DETECTORS,
        members::DETECTORS,
        promises::DETECTORS,
        mirrors::DETECTORS,
        proxies::DETECTORS,
        public::DETECTORS,
        public_images::DETECTORS,
        sign_in::DETECTORS,
        single_faults::DETECTORS,
        images::DETECTORS,
        packages::DETECTORS,
        space::DETECTORS,
        retention::DETECTORS,
        names::DETECTORS,
        imports::DETECTORS,
        old_tokens::DETECTORS,
        joint_publishes::DETECTORS,
        past_index::DETECTORS,
        recalls::DETECTORS,
        audits::DETECTORS,
        replays::DETECTORS,
        lock_files::DETECTORS,
        documentation::DETECTORS,
        webhooks::DETECTORS,
        withdrawals::DETECTORS,
        lost_quorum::DETECTORS,
        popular_crates::DETECTORS,
    ];
    all.into_iter().flatten().collect()
}

thread_local! {
    /// True on threads where a panic is expected.
    static EXPECTED: Cell<bool> = const { Cell::new(false) };
}

/// Runs a scenario and returns its failure, if any. It has its own thread and runtime, which end with it.
fn play(
    detector: &'static Detector,
    mutation: Option<&'static str>,
    within: Duration,
) -> Result<(), String> {
    let place = format!("mutations-{}-{}", detector.name, mutation.unwrap_or("none"));
    let place = place.replace(' ', "-");
    let scratch = match mutation {
        Some(_) => Scratch::quiet(&place),
        None => Scratch::named(&place),
    };
    let begin = move || EXPECTED.set(mutation.is_some());
    let playing = std::thread::Builder::new().name(place).spawn(move || {
        begin();
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(2)
            .enable_all()
            .on_thread_start(begin)
            .build()
            .expect("a runtime starts");
        runtime.block_on(async {
            let playing = (detector.scenario)(Stage { scratch, mutation });
            tokio::time::timeout(within, playing).await
        })
    });
    match playing.expect("a thread starts").join() {
        Ok(Ok(())) => Ok(()),
        Ok(Err(_)) => Err(format!("did not end within {within:?}")),
        Err(panic) => {
            let text = panic.downcast_ref::<String>().cloned();
            let text = text.or_else(|| panic.downcast_ref::<&str>().map(ToString::to_string));
            Err(text.unwrap_or_else(|| "a panic without a message".to_owned()))
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn every_mutation_is_caught() {
    let mut detectors = detectors();
    if let Ok(only) = std::env::var("CRATEKEEPER_ONLY_MUTATION") {
        let is_named = |mutation: &(&str, &str)| only.split(',').any(|name| name == mutation.0);
        detectors
            .retain(|detector| detector.name == only || detector.mutations.iter().any(is_named));
        assert!(!detectors.is_empty(), "no mutation is called {only}");
    } else if !lab::is_available() {
        return;
    }
    if let Ok(shard) = std::env::var("CRATEKEEPER_MUTATION_SHARD") {
        let numbers = shard.split_once('/').expect("a shard looks like 1/3");
        let (number, count): (usize, usize) =
            (numbers.0.parse().unwrap(), numbers.1.parse().unwrap());
        detectors = detectors.into_iter().skip(number - 1).step_by(count).collect();
    }

    // These builds take longer than a scenario may.
    if detectors.iter().any(|it| it.name != lost_quorum::SIMULATED) {
        mutated_cratekeeper();
    }
    if detectors.iter().any(|it| it.name == lost_quorum::SIMULATED) {
        mutated_simulate();
    }

    // The builds may need the network. Without root, the scenarios that need no bridge can still run.
    if is_root() && !lab::isolate() {
        return;
    }

    let default_hook = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        if !EXPECTED.get() {
            default_hook(panic);
        }
    }));
    let all: usize = detectors.iter().map(|one| one.mutations.len()).sum();
    let outcomes = futures::stream::iter(detectors).map(async |detector| {
        let examining = spawn_blocking(move || examine(detector));
        examining.await.expect("examining does not panic")
    });
    let outcomes: Vec<_> = outcomes.buffer_unordered(CONCURRENT_SCENARIOS).collect().await;
    let wrong: Vec<String> = outcomes.concat();
    assert!(wrong.is_empty(), "{wrong:#?}");
    figure("mutations caught", format!("{all} of {all}"));
}

/// Returns what is wrong with a detector.
fn examine(detector: &'static Detector) -> Vec<String> {
    let began = Instant::now();
    let unhurt = play(detector, None, UNMUTATED_TIMEOUT);
    let needed = began.elapsed();
    let unhurt = judge(detector, None, unhurt, needed);
    let within = MUTATED_TIMEOUT_MIN.max(needed * MUTATED_TIMEOUT_FACTOR);
    let mutated = detector.mutations.iter().map(|mutation| {
        let began = Instant::now();
        let outcome = play(detector, Some(mutation.0), within);
        judge(detector, Some(*mutation), outcome, began.elapsed())
    });
    let outcomes = std::iter::once(unhurt).chain(mutated);
    outcomes.filter_map(Result::err).collect()
}

fn judge(
    detector: &Detector,
    mutation: Option<(&str, &str)>,
    outcome: Result<(), String>,
    took: Duration,
) -> Result<(), String> {
    let (name, seconds) = (detector.name, took.as_secs_f64());
    match (mutation, outcome) {
        (None, Ok(())) => {
            figure(&format!("{name}, nothing mutated, s"), format!("{seconds:.1}"));
            Ok(())
        }
        (None, Err(why)) => Err(format!("{name}, without a mutation: {why}")),
        (Some((mutation, _)), Ok(())) => Err(format!("{name} did not catch `{mutation}`")),
        (Some((mutation, expected)), Err(why)) if why.contains(expected) => {
            let why = why.lines().next().unwrap_or_default();
            let shortened: String = why.chars().take(120).collect();
            figure(
                &format!("mutation `{mutation}` caught after, s"),
                format!("{seconds:.1} ({shortened})"),
            );
            Ok(())
        }
        (Some((mutation, expected)), Err(why)) => {
            Err(format!("{name} found something else than {expected:?} with `{mutation}`: {why}"))
        }
    }
}

#[test]
fn every_mutation_has_one_detector() {
    let detectors = detectors();
    let mutations = detectors.iter().flat_map(|detector| detector.mutations);
    let mut caught: Vec<&str> = mutations.map(|(mutation, _)| *mutation).collect();
    let mut known: Vec<&str> = MUTATIONS.iter().map(|mutation| mutation.name).collect();
    caught.sort_unstable();
    known.sort_unstable();
    assert_eq!(caught, known);
}

/// Checks that every node runs and that all have the same history. Returns the history.
async fn agree(cluster: &mut Cluster) -> Vec<serde_json::Value> {
    cluster.assert_all_run();
    let history = tokio::time::timeout(AGREEMENT_TIMEOUT, cluster.one_history()).await;
    cluster.assert_all_run();
    history.unwrap_or_else(|_| panic!("the nodes tell different histories"))
}
