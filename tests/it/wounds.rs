//! Wounds are deliberate errors in the nodes, each a plausible mistake of a maintainer. The scenarios here must detect them. They test
//! what Cratekeeper promises, not the changed line. Every scenario first runs without a wound, and must pass.

mod decisions;
mod documentation;
mod images;
mod imports;
mod joint_publishes;
mod lock_files;
mod members;
mod mirrors;
mod names;
mod old_tokens;
mod packages;
mod past_index;
mod power;
mod promises;
mod proxies;
mod public;
mod public_images;
mod recalls;
mod replays;
mod sign_in;
mod space;
mod views;
mod webhooks;
mod withdrawals;

use std::cell::Cell;
use std::time::{Duration, Instant};

use cratekeeper_base::spawn_blocking;
use cratekeeper_faults::WOUNDS;
use cratekeeper_tests::{Cluster, Scratch, Setup, figure, older_release, wounded_cratekeeper};
use futures::StreamExt;
use futures::future::LocalBoxFuture;

pub(crate) use views::file_never_goes_back;

/// Time limit for the running nodes to agree on one history. They normally need a second.
const AGREEMENT_TIMEOUT: Duration = Duration::from_secs(30);
/// Time limit for a scenario without a wound, on a busy machine.
const UNWOUNDED_TIMEOUT: Duration = Duration::from_secs(300);
/// A scenario with a wound is stopped after this many times the normal duration.
const WOUNDED_TIMEOUT_FACTOR: u32 = 4;
/// Long enough for a wait to fail with its own message.
const WOUNDED_TIMEOUT_MIN: Duration =
    Duration::from_secs(cratekeeper_tests::WAIT_TIMEOUT.as_secs() + 40);
/// Number of scenarios that run at the same time.
const CONCURRENT_SCENARIOS: usize = 2;

/// A scenario, and the wounds it catches.
struct Detector {
    name: &'static str,
    scenario: fn(Stage) -> LocalBoxFuture<'static, ()>,
    /// Each wound, with a part of the message that reports it.
    wounds: &'static [(&'static str, &'static str)],
}

/// The directory of a scenario, and its wound.
struct Stage {
    scratch: Scratch,
    wound: Option<&'static str>,
}

impl Stage {
    async fn start(self, setup: Setup) -> Cluster {
        setup
            .quick_elections()
            .wounded(self.wound)
            .start_in(self.scratch)
            .await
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
        images::DETECTORS,
        packages::DETECTORS,
        space::DETECTORS,
        names::DETECTORS,
        imports::DETECTORS,
        old_tokens::DETECTORS,
        joint_publishes::DETECTORS,
        past_index::DETECTORS,
        recalls::DETECTORS,
        replays::DETECTORS,
        lock_files::DETECTORS,
        documentation::DETECTORS,
        webhooks::DETECTORS,
        withdrawals::DETECTORS,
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
    wound: Option<&'static str>,
    within: Duration,
) -> Result<(), String> {
    let place = format!("wounds-{}-{}", detector.name, wound.unwrap_or("none"));
    let place = place.replace(' ', "-");
    let scratch = match wound {
        Some(_) => Scratch::quiet(&place),
        None => Scratch::named(&place),
    };
    let begin = move || EXPECTED.set(wound.is_some());
    let playing = std::thread::Builder::new().name(place).spawn(move || {
        begin();
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(2)
            .enable_all()
            .on_thread_start(begin)
            .build()
            .expect("a runtime starts");
        runtime.block_on(async {
            let playing = (detector.scenario)(Stage { scratch, wound });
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
async fn every_wound_is_caught() {
    let mut detectors = detectors();
    if let Ok(only) = std::env::var("CRATEKEEPER_ONLY_WOUND") {
        let is_named = |wound: &(&str, &str)| only.split(',').any(|name| name == wound.0);
        detectors.retain(|detector| detector.name == only || detector.wounds.iter().any(is_named));
        assert!(!detectors.is_empty(), "no wound is called {only}");
    }

    // These builds take longer than a scenario may.
    wounded_cratekeeper();
    if detectors.iter().any(|it| it.name == packages::ROLLBACK) {
        older_release("0.3.0");
    }

    let default_hook = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        if !EXPECTED.get() {
            default_hook(panic);
        }
    }));
    let all: usize = detectors.iter().map(|one| one.wounds.len()).sum();
    let outcomes = futures::stream::iter(detectors).map(async |detector| {
        let examining = spawn_blocking(move || examine(detector));
        examining.await.expect("examining does not panic")
    });
    let outcomes: Vec<_> = outcomes
        .buffer_unordered(CONCURRENT_SCENARIOS)
        .collect()
        .await;
    let wrong: Vec<String> = outcomes.concat();
    assert!(wrong.is_empty(), "{wrong:#?}");
    figure("wounds caught", format!("{all} of {all}"));
}

/// Returns what is wrong with a detector.
fn examine(detector: &'static Detector) -> Vec<String> {
    let began = Instant::now();
    let unhurt = play(detector, None, UNWOUNDED_TIMEOUT);
    let needed = began.elapsed();
    let unhurt = judge(detector, None, unhurt, needed);
    let within = WOUNDED_TIMEOUT_MIN.max(needed * WOUNDED_TIMEOUT_FACTOR);
    let wounded = detector.wounds.iter().map(|wound| {
        let began = Instant::now();
        let outcome = play(detector, Some(wound.0), within);
        judge(detector, Some(*wound), outcome, began.elapsed())
    });
    let outcomes = std::iter::once(unhurt).chain(wounded);
    outcomes.filter_map(Result::err).collect()
}

fn judge(
    detector: &Detector,
    wound: Option<(&str, &str)>,
    outcome: Result<(), String>,
    took: Duration,
) -> Result<(), String> {
    let (name, seconds) = (detector.name, took.as_secs_f64());
    match (wound, outcome) {
        (None, Ok(())) => {
            figure(
                &format!("{name}, nothing wounded, s"),
                format!("{seconds:.1}"),
            );
            Ok(())
        }
        (None, Err(why)) => Err(format!("{name}, without a wound: {why}")),
        (Some((wound, _)), Ok(())) => Err(format!("{name} did not catch `{wound}`")),
        (Some((wound, expected)), Err(why)) if why.contains(expected) => {
            let why = why.lines().next().unwrap_or_default();
            let shortened: String = why.chars().take(120).collect();
            figure(
                &format!("wound `{wound}` caught after, s"),
                format!("{seconds:.1} ({shortened})"),
            );
            Ok(())
        }
        (Some((wound, expected)), Err(why)) => Err(format!(
            "{name} found something else than {expected:?} with `{wound}`: {why}"
        )),
    }
}

#[test]
fn every_wound_has_one_detector() {
    let detectors = detectors();
    let wounds = detectors.iter().flat_map(|detector| detector.wounds);
    let mut caught: Vec<&str> = wounds.map(|(wound, _)| *wound).collect();
    let mut known: Vec<&str> = WOUNDS.iter().map(|wound| wound.name).collect();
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
