//! Limits the total size of several caches. The values that were not used for the longest time are removed first, in whichever cache they are.

use std::sync::Weak;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicU64, AtomicUsize};

use parking_lot::Mutex;

/// A cache frees this much at a time, so that few insertions have to look at all caches.
const STEP_BYTES: usize = 128 << 10;

/// A cache, without the types of its keys and values.
pub(super) trait Member {
    /// Returns when the oldest value was last used, or `None` if the cache must not shrink further.
    fn oldest_use(&self) -> Option<u64>;
    /// Returns the size of the removed value.
    fn remove_oldest(&mut self) -> usize;
}

type WeakMember = Weak<Mutex<dyn Member + Send>>;

pub(super) struct Pool {
    members: Mutex<Vec<WeakMember>>,
    bytes: AtomicUsize,
    bytes_max: fn() -> usize,
    /// Serves as a clock that hits only read, so that they do not contend for it.
    insertions: AtomicU64,
}

impl Pool {
    pub(super) const fn new(bytes_max: fn() -> usize) -> Pool {
        Pool {
            members: Mutex::new(Vec::new()),
            bytes: AtomicUsize::new(0),
            bytes_max,
            insertions: AtomicU64::new(0),
        }
    }

    pub(super) fn join(&self, member: WeakMember) {
        let mut members = self.members.lock();
        members.retain(|it| it.strong_count() > 0);
        members.push(member);
    }

    pub(super) fn now(&self) -> u64 {
        self.insertions.load(Relaxed)
    }

    pub(super) fn add(&self, bytes: usize) {
        self.insertions.fetch_add(1, Relaxed);
        self.bytes.fetch_add(bytes, Relaxed);
    }

    pub(super) fn subtract(&self, bytes: usize) {
        self.bytes.fetch_sub(bytes, Relaxed);
    }

    /// Removes values until the rest fits. The caller has locked `own` and maybe other caches, so this skips every cache that is locked.
    pub(super) fn shrink(&self, own: &mut dyn Member) {
        while self.bytes.load(Relaxed) > (self.bytes_max)() {
            let members: Vec<_> = self.members.lock().iter().filter_map(Weak::upgrade).collect();
            let own_use = own.oldest_use();
            let older = members
                .iter()
                .filter_map(|member| member.try_lock())
                .filter_map(|member| Some((member.oldest_use()?, member)))
                .filter(|(used, _)| own_use.is_none_or(|it| *used <= it))
                .min_by_key(|(used, _)| *used);

            match older {
                Some((_, mut member)) => free_one_step(&mut *member),
                None if own_use.is_some() => free_one_step(own),
                None => return,
            }
        }
    }
}

fn free_one_step(member: &mut dyn Member) {
    let mut freed = 0;
    while freed < STEP_BYTES && member.oldest_use().is_some() {
        freed += member.remove_oldest();
    }
}
