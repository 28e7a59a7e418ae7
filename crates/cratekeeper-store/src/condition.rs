//! What is wrong with a tarball store, as far as this node knows. Operators see it, and nothing is stored where it would be lost.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::timeout;

/// A kind of problem. Each is reported and resolved separately.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum StoreProblemKind {
    /// The last write failed.
    NotWritable,
    /// Another cluster has claimed the store.
    Taken,
    /// The store lacks tarballs of published versions.
    Incomplete,
    /// The bucket rejects one kind of operation. All others continue to work.
    Unsupported,
}

/// Why this node must store nothing. Each reason has a message for the operator.
#[derive(Debug)]
pub enum Restriction {
    /// The node has started, and does not know yet whether the other nodes use this store.
    NotCompared(String),
    /// An outage prevents the comparison. Reads must continue, so they trust this store.
    Unclear(String),
    /// The other nodes use another store, which may have what this one lacks.
    Different(String),
}

impl Restriction {
    pub(crate) fn message(&self) -> String {
        let (Self::NotCompared(why) | Self::Unclear(why) | Self::Different(why)) = self;
        why.clone()
    }
}

#[derive(Debug, Default)]
pub(crate) struct Condition {
    pub(crate) restriction: watch::Sender<Option<Restriction>>,
    /// The other problems, each with a message for the operator.
    troubles: Mutex<BTreeMap<StoreProblemKind, String>>,
    /// `None` before the first read of the claim.
    pub(crate) last_claim: Mutex<Option<Option<String>>>,
    pub(crate) was_replaced: AtomicBool,
    /// Free space that writes leave on a volume.
    pub(crate) reserve_bytes: AtomicU64,
}

impl Condition {
    /// Replaces the problem of this kind. `None` resolves it. Returns whether anything has changed.
    pub(crate) fn note(&self, trouble: StoreProblemKind, message: Option<String>) -> bool {
        let mut troubles = self.troubles.lock();
        let before = match &message {
            Some(message) => troubles.insert(trouble, message.clone()),
            None => troubles.remove(&trouble),
        };
        before != message
    }

    pub(crate) fn get(&self, trouble: StoreProblemKind) -> Option<String> {
        self.troubles.lock().get(&trouble).cloned()
    }

    pub(crate) fn why_restricted(&self) -> Option<String> {
        self.restriction.borrow().as_ref().map(Restriction::message)
    }

    /// Waits while there is a restriction that `applies`, but no longer than `patience`.
    pub(crate) async fn wait_while(&self, applies: fn(&Restriction) -> bool, patience: Duration) {
        let is_over = |it: &Option<Restriction>| !it.as_ref().is_some_and(applies);
        if is_over(&self.restriction.borrow()) {
            return;
        }

        let mut restriction = self.restriction.subscribe();
        let waiting = async { drop(restriction.wait_for(is_over).await) };
        // Otherwise, the future of each call to the store would contain a timer.
        let _in_time = Box::pin(timeout(patience, waiting)).await;
    }

    /// Returns the first problem because of which uploads fail.
    pub(crate) fn prevents_writes(&self) -> Option<String> {
        self.why_restricted().or_else(|| self.get(StoreProblemKind::NotWritable))
    }

    /// Returns all problems in one text.
    pub(crate) fn describe(&self) -> Option<String> {
        let mut messages = Vec::from_iter(self.why_restricted());
        messages.extend(self.troubles.lock().values().cloned());
        (!messages.is_empty()).then(|| messages.join("; "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_some_problems_prevent_writes() {
        let condition = Condition::default();
        assert!(condition.note(StoreProblemKind::Incomplete, Some("one is missing".to_owned())));
        assert_eq!(condition.prevents_writes(), None);
        assert!(condition.note(StoreProblemKind::NotWritable, Some("full".to_owned())));
        assert!(!condition.note(StoreProblemKind::NotWritable, Some("full".to_owned())));
        assert_eq!(condition.prevents_writes().as_deref(), Some("full"));
        let all = condition.describe();
        assert_eq!(all.as_deref(), Some("full; one is missing"));
        assert!(condition.note(StoreProblemKind::NotWritable, None));
        assert!(condition.note(StoreProblemKind::Incomplete, None));
        assert_eq!(condition.describe(), None);
    }
}
