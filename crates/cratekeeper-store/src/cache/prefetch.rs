//! Fetches crates before a client needs them, so that builds do not depend on the bucket.

use std::ops::Bound::{Excluded, Unbounded};
use std::time::{Duration, UNIX_EPOCH};
use std::{io, mem};

use cratekeeper_base::now_ms;
use cratekeeper_domain::Checksum;
use futures::StreamExt;
use futures::future::{BoxFuture, join};
use futures::stream::FuturesUnordered;
use tokio::task::yield_now;
use tokio::time::{Instant, sleep, sleep_until};

use super::crates::{CrateCounts, CrateState, Status, WantedCrate};
use super::fill::{Fill, Handover};
use super::origin::{Origin, Presence};
use super::{DiskCache, LOAD_STEP, READS, State};
use crate::directory_calls::READ_WITHIN;
use crate::{CachedStore, StoreError};

/// Number of concurrent fetches. With the next two limits, a node fetches up to 320 crates or 32 MiB a second.
const SLOTS: usize = 8;
const SLOT_TIME_MIN: Duration = Duration::from_millis(25);
const SLOT_BYTES_PER_SECOND: u64 = 4 << 20;
const RETRY_MIN: Duration = Duration::from_secs(1);
/// After failures of the bucket or the disk, the delay doubles this often.
const DOUBLINGS_MAX: u8 = 5;
/// Longest delay for a lost crate. Also how long a mirrored one is expected after its event: an import stores its tarballs last.
const RETRY_MAX: Duration = Duration::from_secs(60 * 60);
/// How often the size of a crate that is too large is compared with the limit again. That needs no request.
const SIZE_CHECK_INTERVAL: Duration = Duration::from_secs(10 * 60);
/// How often the existence of one copy is checked.
const SAMPLE_INTERVAL: Duration = Duration::from_secs(2);

/// What an attempt has shown about a crate. It only matters if the crate has no copy afterwards.
#[derive(Clone, Copy)]
enum Finding {
    Nothing,
    Size(u64),
    Absent,
    Corrupt,
}

impl CachedStore {
    /// Fetches the wanted crates, and calls `report` after each change. Returns only if there is no cache.
    pub fn keep_prefetching<'a>(
        &'a self,
        report: &'a (dyn Fn(CrateCounts) + Sync),
    ) -> BoxFuture<'a, ()> {
        Box::pin(async move {
            if let Some(cache) = self.disk_cache() {
                join(cache.keep_fetching(self, report), cache.watch_for_deletion()).await;
            }
        })
    }
}

impl DiskCache {
    /// While this is set, new copies evict nothing, because any copy of the last process may be a crate.
    pub fn set_awaits_crates(&self, is_awaited: bool) {
        self.0.state.lock().index.crates.is_awaited = is_awaited;
    }

    pub fn awaits_crates(&self) -> bool {
        self.0.state.lock().index.crates.is_awaited
    }

    /// Returns whether some crates do not fit into their share.
    pub fn is_full_of_crates(&self) -> bool {
        self.0.state.lock().index.crates.overflow.is_some()
    }

    /// Returns whether the bucket lacked this mirrored crate at the last attempt.
    pub fn is_unstored_crate(&self, checksum: &Checksum) -> bool {
        let krate = self.0.state.lock().index.crates.get(checksum);
        krate.is_some_and(|it| matches!(it.status, Status::Unstored(_)))
    }

    /// Looks for all such crates again.
    pub fn retry_unstored_crates(&self) {
        self.0.state.lock().index.crates.queue_unstored();
    }

    /// Pins the copies of these crates, and queues those without one.
    pub async fn want_crates(&self, crates: &[WantedCrate]) {
        self.loaded().await;
        for step in crates.chunks(LOAD_STEP) {
            self.change(|state| step.iter().for_each(|krate| state.index.want(*krate)));
            self.0.crates_changed.notify_one();
            yield_now().await;
        }
    }

    /// Returns the checksums of all wanted crates.
    pub fn wanted_crates(&self) -> Vec<Checksum> {
        self.0.state.lock().index.crates.checksums()
    }

    /// Counts this many further crates as missing.
    pub fn set_omitted_crates(&self, omitted: usize) {
        self.0.state.lock().index.crates.omitted = omitted;
    }

    /// Stops wanting these crates, and deletes their copies.
    pub async fn forget_crates(&self, checksums: Vec<Checksum>) -> io::Result<()> {
        for checksum in &checksums {
            self.change(|state| {
                state.index.remove(checksum);
                state.index.crates.remove(checksum);
            });
        }
        self.remove(checksums).await
    }

    pub fn crate_counts(&self) -> CrateCounts {
        self.0.state.lock().index.crates.counts()
    }

    async fn keep_fetching(&self, store: &CachedStore, report: &(dyn Fn(CrateCounts) + Sync)) {
        let mut running = FuturesUnordered::new();
        loop {
            while running.len() < SLOTS
                && let Some(checksum) = self.take_due()
            {
                running.push(self.prefetch(store, checksum));
            }
            report(self.crate_counts());

            tokio::select! {
                Some(()) = running.next() => {}
                () = self.0.crates_changed.notified() => {}
                () = sleep(RETRY_MIN) => {}
            }
        }
    }

    fn take_due(&self) -> Option<Checksum> {
        let mut state = self.0.state.lock();
        let checksum = state.index.crates.first_due().filter(|_| state.index.admits(1))?;
        let taken = Status::Postponed(Instant::now() + RETRY_MAX);
        state.index.crates.update(checksum, |krate| krate.status = taken);
        Some(checksum)
    }

    /// Makes one attempt, and then keeps its slot for as long as the rate limit demands.
    async fn prefetch(&self, store: &CachedStore, checksum: Checksum) {
        let began = Instant::now();
        let origin = store.origin(checksum.into(), Presence::Optional);
        let finding = match self.change(|state| self.start_prefetch(state, &origin)) {
            Some((fill, handover)) => finish(fill, handover).await,
            None => Finding::Nothing,
        };

        let (mut must_log, is_corrupt) = (false, matches!(finding, Finding::Corrupt));
        let (largest, has_copy) = self.change(|state| {
            let largest = state.index.largest_bytes();
            // A copy that did not fit into the share before is not fetched again.
            state.index.pin(checksum);
            state.index.crates.update(checksum, |krate| {
                if matches!(krate.status, Status::Postponed(_)) {
                    postpone(krate, finding, largest);
                }
                let is_lost = matches!(finding, Finding::Absent) && !krate.is_mirrored;
                must_log = (is_lost || is_corrupt) && !mem::replace(&mut krate.is_logged, true);
            });
            (largest, state.index.peek(&checksum).is_some())
        });
        if must_log {
            tracing::warn!(%checksum, is_corrupt, "cannot prefetch a crate: the bucket has no intact copy of its tarball");
        }

        let busy_for = match finding {
            Finding::Size(bytes) => {
                Duration::from_millis(bytes.min(largest) * 1000 / SLOT_BYTES_PER_SECOND)
            }
            Finding::Nothing | Finding::Corrupt if !has_copy => RETRY_MIN,
            _ => Duration::ZERO,
        };
        sleep_until(began + busy_for.max(SLOT_TIME_MIN)).await;
    }

    fn start_prefetch(&self, state: &mut State, origin: &Origin) -> Option<(Fill, Handover)> {
        let checksum = &origin.file.checksum;
        let krate = state.index.crates.get(checksum)?;
        let has_copy = state.index.peek(checksum).is_some() || state.fills.contains_key(checksum);
        if has_copy || !state.index.admits(krate.bytes.max(1)) {
            return None;
        }
        Fill::start(
            self,
            state,
            origin,
            None,
            Some(UNIX_EPOCH + Duration::from_millis(krate.used_ms)),
        )
    }

    /// The operator may delete the cache at any time, and without this, only downloads would notice.
    async fn watch_for_deletion(&self) {
        let mut sample = (0, Checksum([0; 32]));
        loop {
            sleep(SAMPLE_INTERVAL).await;
            let next = self.change(|state| {
                let pinned = state.index.crates.pinned();
                let following = pinned.range((Excluded(sample), Unbounded)).next();
                following.or(pinned.first()).copied().filter(|_| !state.is_stalled())
            });
            let Some(rank) = next else { continue };
            sample = rank;

            if self.forget_deleted(vec![sample.1]).await {
                let all = self.checksums().await;
                for step in all.chunks(LOAD_STEP) {
                    self.forget_deleted(step.to_vec()).await;
                }
            }
        }
    }

    /// Removes those copies from the index whose files are gone. Returns whether there are any.
    async fn forget_deleted(&self, mut checksums: Vec<Checksum>) -> bool {
        checksums.retain(|checksum| !self.0.state.lock().fills.contains_key(checksum));
        let cache = self.clone();
        let looking = READS.run(READ_WITHIN, move || {
            checksums.retain(|checksum| cache.0.directory.find(checksum).is_none());
            checksums
        });
        let Ok(deleted) = looking.await else {
            self.note_stall();
            return false;
        };

        for checksum in &deleted {
            self.change(|state| state.index.remove(checksum));
        }
        !deleted.is_empty()
    }
}

/// Waits for the end of a fill.
async fn finish(mut fill: Fill, handover: Handover) -> Finding {
    if let Ok(answer) = handover.await {
        return match answer {
            Ok((bytes, _)) => Finding::Size(bytes),
            Err(StoreError::Absent(_)) => Finding::Absent,
            Err(StoreError::Corrupt(_)) => Finding::Corrupt,
            Err(_) => Finding::Nothing,
        };
    }

    while fill.progress.changed().await.is_ok() {}
    let progress = fill.progress.borrow();
    if progress.is_corrupt {
        return Finding::Corrupt;
    }
    progress.copy.as_ref().map_or(Finding::Nothing, |copy| Finding::Size(copy.bytes))
}

/// Decides when a crate gets its next attempt.
fn postpone(krate: &mut CrateState, finding: Finding, largest_bytes: u64) {
    if let Finding::Size(bytes) = finding {
        krate.bytes = bytes;
    }
    // Waiting for as long as the crate is old doubles the delay each time.
    let (now, age) = (Instant::now(), Duration::from_millis(now_ms().abs_diff(krate.used_ms)));
    let later = now + age.clamp(RETRY_MIN, RETRY_MAX);

    krate.status = match finding {
        Finding::Absent if krate.is_mirrored => {
            Status::Unstored((age < RETRY_MAX).then_some(later))
        }
        Finding::Absent | Finding::Corrupt => Status::Postponed(later),
        _ if krate.bytes > largest_bytes => Status::Postponed(now + SIZE_CHECK_INTERVAL),
        _ => {
            let delay = RETRY_MIN * (1_u32 << krate.failures);
            krate.failures = DOUBLINGS_MAX.min(krate.failures + 1);
            Status::Postponed(now + delay)
        }
    };
}
