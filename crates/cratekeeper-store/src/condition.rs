//! What is wrong with a tarball store, as far as this node knows. Operators see it, and nothing is stored where it would be lost.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::timeout;

/// A kind of problem. Each is reported and resolved separately.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum StoreProblemKind {
    /// The other nodes use another store, so they would not find what this node stores.
    NotShared,
    /// The last write failed.
    NotWritable,
    /// Another cluster has claimed the store.
    Taken,
    /// The store lacks tarballs of published versions.
    Incomplete,
    /// The bucket rejects one kind of operation. All others continue to work.
    Unsupported,
}

impl StoreProblemKind {
    fn prevents_writes(self) -> bool {
        matches!(self, StoreProblemKind::NotShared | StoreProblemKind::NotWritable)
    }
}

#[derive(Debug, Default)]
pub(crate) struct Condition {
    /// The current problems, each with a message for the operator.
    troubles: watch::Sender<BTreeMap<StoreProblemKind, String>>,
    /// The other nodes are known to use another store. `NotShared` also applies while that is only possible.
    pub(crate) differs: AtomicBool,
    /// Free space that writes leave on a volume.
    pub(crate) reserve_bytes: AtomicU64,
}

impl Condition {
    /// Replaces the problem of this kind. `None` resolves it. Returns whether anything has changed.
    pub(crate) fn note(&self, trouble: StoreProblemKind, message: Option<String>) -> bool {
        self.troubles.send_if_modified(|troubles| {
            let before = match &message {
                Some(message) => troubles.insert(trouble, message.clone()),
                None => troubles.remove(&trouble),
            };
            before != message
        })
    }

    pub(crate) fn get(&self, trouble: StoreProblemKind) -> Option<String> {
        self.troubles.borrow().get(&trouble).cloned()
    }

    /// Waits until the problem of this kind is resolved. After `patience`, returns its message.
    pub(crate) async fn wait_resolved(
        &self,
        trouble: StoreProblemKind,
        patience: Duration,
    ) -> Result<(), String> {
        let mut troubles = self.troubles.subscribe();
        let resolved = async {
            drop(troubles.wait_for(|it| !it.contains_key(&trouble)).await);
        };
        let _in_time = timeout(patience, resolved).await;
        self.get(trouble).map_or(Ok(()), Err)
    }

    /// Returns the first problem because of which uploads fail.
    pub(crate) fn prevents_writes(&self) -> Option<String> {
        let troubles = self.troubles.borrow();
        let mut preventing = troubles.iter().filter(|(it, _)| it.prevents_writes());
        preventing.next().map(|(_, message)| message.clone())
    }

    /// Returns all problems in one text.
    pub(crate) fn describe(&self) -> Option<String> {
        let troubles = self.troubles.borrow();
        let messages: Vec<&str> = troubles.values().map(String::as_str).collect();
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
