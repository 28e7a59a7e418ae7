//! Reports problems of the tarball store that do not keep a node from serving: it rejects some operations, or it lacks tarballs of published
//! versions, because someone replaced it by an older copy. The leader also keeps the claim.

use std::collections::VecDeque;
use std::time::Duration;

use anyhow::{Context, ensure};
use cratekeeper_api::{CheckedTarballs, MissingTarball};
use cratekeeper_backup::check_events;
use cratekeeper_cluster::{Cluster, HistoryHead};
use cratekeeper_domain::words::counted;
use cratekeeper_store::{Store, StoreProblemKind};
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, MissedTickBehavior, interval, sleep, timeout};

use super::in_use;
use super::refill_claim::complete_claim;

/// Pause between two tests of a bucket's operations.
const OPERATIONS_INTERVAL: Duration = Duration::from_secs(3600);
/// The same after a failure. It doubles up to the maximum, because each test can leave versions or an unfinished upload.
const OPERATIONS_RETRY_MIN: Duration = Duration::from_secs(10);
const OPERATIONS_RETRY_MAX: Duration = Duration::from_secs(600);
const CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// How often a node that is not ready looks whether it can check now.
const READY_INTERVAL: Duration = Duration::from_millis(50);
/// Pause before the next events while there are more.
const CHECK_PAUSE: Duration = Duration::from_secs(1);
/// Pause before events are checked again because tarballs are missing.
const RECHECK_INTERVAL: Duration = Duration::from_secs(60);
/// With more gaps than this, the store is not the right one, and later events are not checked.
const GAPS_MAX: usize = 20;
const MISSING_LISTED_MAX: usize = 10;

/// Record with the last event up to which the store has all tarballs.
const COMPLETE: &str = "complete";
/// Number of events after which the record is updated.
const RECORDED_EVERY: u64 = 5_000;
/// Number of events that a node checks again after its start. While a store is being copied, the record may be copied later than the
/// tarballs.
const CHECKED_AGAIN: u64 = 10_000;

/// Runs until it is aborted.
pub(super) async fn watch(cluster: Cluster, store: Store) {
    tokio::join!(
        keep_claim(&cluster, &store),
        watch_operations(&cluster, &store),
        watch_tarballs(&cluster, &store)
    );
}

/// The leader answers a restore that wants the store, and completes the claim of a refill.
async fn keep_claim(cluster: &Cluster, store: &Store) {
    let mut ticks = interval(in_use::LOOK_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        ticks.tick().await;
        if cluster.is_leader()
            && let Ok(here) = cluster.lineage()
            && !here.head.history.is_empty()
        {
            in_use::answer(store, &here.head).await;
            complete_claim(store, &here).await;
        }
    }
}

async fn watch_operations(cluster: &Cluster, store: &Store) {
    let mut retry = OPERATIONS_RETRY_MIN;
    while !store.is_directory() {
        become_ready(cluster).await;
        let has_passed = match cluster.status().await {
            Ok(status) => store.test_operations(status.node).await,
            Err(_) => false,
        };

        sleep(if has_passed { OPERATIONS_INTERVAL } else { retry }).await;
        retry = if has_passed { OPERATIONS_RETRY_MIN } else { OPERATIONS_RETRY_MAX.min(2 * retry) };
    }
}

/// Checks whether the store has the tarball of every version.
async fn watch_tarballs(cluster: &Cluster, store: &Store) {
    let (mut checked, mut gaps) = (None, VecDeque::new());
    let mut recheck_at = Instant::now() + RECHECK_INTERVAL;
    loop {
        if store.take_replacement() {
            checked = None;
        }

        let was_ready = cluster.readiness().ready;
        let next = if Instant::now() >= recheck_at {
            let before = gaps.len();
            let checked = check_gap(cluster, store, &mut gaps).await;
            recheck_at = Instant::now();
            // After a copy of the missing files, the other gaps are probably filled, too.
            if gaps.is_empty() || gaps.len() == before {
                recheck_at += RECHECK_INTERVAL;
            }
            checked
        } else {
            check_next(cluster, store, &mut checked, &mut gaps).await
        };
        let pause = next.unwrap_or_else(|error| {
            tracing::debug!(error = %format!("{error:#}"), "cannot check tarballs");
            CHECK_INTERVAL
        });
        if was_ready {
            sleep(pause).await;
        } else {
            // Otherwise, a restored node would be healthy for some seconds without its packages.
            let _in_time = timeout(pause, become_ready(cluster)).await;
        }
    }
}

async fn become_ready(cluster: &Cluster) {
    while !cluster.readiness().ready {
        sleep(READY_INTERVAL).await;
    }
}

/// Events whose tarballs are not all in the store.
struct Gap {
    after: u64,
    until: u64,
    missing: Vec<MissingTarball>,
}

/// The last event that this process has checked, and the one in the record.
#[derive(Debug, Clone, Copy)]
struct Progress {
    sequence: u64,
    recorded: u64,
}

#[derive(Debug, Serialize, Deserialize)]
struct Complete {
    /// The place of the store. If it has moved, everything is checked again.
    store: String,
    history: String,
    sequence: u64,
}

/// Checks the tarballs of the next events. Returns when to continue.
async fn check_next(
    cluster: &Cluster,
    store: &Store,
    checked: &mut Option<Progress>,
    gaps: &mut VecDeque<Gap>,
) -> anyhow::Result<Duration> {
    let here = cluster.history()?;
    let mut now = match *checked {
        Some(progress) if progress.sequence <= here.sequence => progress,
        _ => {
            gaps.clear();
            recorded(store, &here).await?
        }
    };
    *checked = Some(now);
    if now.sequence == here.sequence || gaps.len() >= GAPS_MAX {
        return Ok(CHECK_INTERVAL);
    }
    let found = check(cluster, store, now.sequence, here.sequence).await?;
    if !found.missing.is_empty() {
        gaps.push_back(Gap { after: now.sequence, until: found.next, missing: found.missing });
    }
    report(store, gaps);
    now.sequence = found.next;
    *checked = Some(now);
    // The next start begins before the first gap.
    if gaps.is_empty() && now.sequence >= now.recorded + RECORDED_EVERY {
        let complete =
            Complete { store: store.describe(), history: here.history, sequence: now.sequence };
        let text = serde_json::to_vec(&complete)?;
        let written = store.node_records().put(COMPLETE, text.into()).await;
        written.context("record the last check")?;
        now.recorded = now.sequence;
        *checked = Some(now);
    }
    Ok(if now.sequence < here.sequence { CHECK_PAUSE } else { CHECK_INTERVAL })
}

/// Checks the gap that was not checked for the longest time. Returns when to continue.
async fn check_gap(
    cluster: &Cluster,
    store: &Store,
    gaps: &mut VecDeque<Gap>,
) -> anyhow::Result<Duration> {
    if let Some(gap) = gaps.front_mut() {
        gap.missing = check(cluster, store, gap.after, gap.until).await?.missing;
        gaps.rotate_left(1);
        gaps.retain(|gap| !gap.missing.is_empty());
        report(store, gaps);
    }
    Ok(CHECK_PAUSE)
}

async fn check(
    cluster: &Cluster,
    store: &Store,
    after: u64,
    until: u64,
) -> anyhow::Result<CheckedTarballs> {
    // Otherwise, it is not the cluster's store. It may not be mounted yet.
    let claim = store.claimed_by().await?;
    ensure!(claim.is_some(), "the store has no file CLUSTER");
    check_events(cluster, store, after, until).await
}

/// Where to begin after a start.
async fn recorded(store: &Store, here: &HistoryHead) -> anyhow::Result<Progress> {
    let found = store.node_records().get(COMPLETE).await?;
    let complete = found.and_then(|found| serde_json::from_slice::<Complete>(&found.bytes).ok());
    let complete = complete.filter(|it| {
        it.store == store.describe() && it.history == here.history && it.sequence <= here.sequence
    });
    let recorded = complete.map_or(0, |complete| complete.sequence);
    Ok(Progress { sequence: recorded.saturating_sub(CHECKED_AGAIN), recorded })
}

fn report(store: &Store, gaps: &VecDeque<Gap>) {
    let mut gaps: Vec<&Gap> = gaps.iter().collect();
    // The same message is logged only once.
    gaps.sort_by_key(|gap| gap.after);
    let missing: Vec<&MissingTarball> = gaps.iter().flat_map(|gap| &gap.missing).collect();
    let problem = (!missing.is_empty()).then(|| {
        let named = missing.iter().take(MISSING_LISTED_MAX);
        let named: Vec<_> = named.map(ToString::to_string).collect();
        format!(
            "{} lacks at least {} of published packages: {}. Was it replaced by an older copy, or was a backup without packages restored? Run `cratekeeper restore --packages-only --from BACKUP`, copy the missing files from the store that the nodes used before, or publish or push them again",
            store.name(),
            counted(missing.len(), "file"),
            named.join("; ")
        )
    });
    if store.note(StoreProblemKind::Incomplete, problem.clone()) {
        match problem {
            Some(problem) => tracing::error!("{problem}"),
            None => tracing::info!("the store has the missing package files again"),
        }
    }
}
