//! At every moment, the store has each file that a package, documentation or an image names.

use std::collections::BTreeSet;

use super::Look;
use crate::board::Board;
use crate::names::Names;
use crate::store::Store;

const EVENTS_AT_ONCE: usize = 1000;

/// Follows the history, and compares it with the store.
#[derive(Default)]
pub(crate) struct NamedFiles {
    names: Names,
    /// Of the last event in `names`.
    sequence: u64,
    /// Until a restore has reached this sequence, the history names files that were deleted long ago.
    restored: u64,
    /// The bucket, and the number of deletions, when all files were last found.
    complete: Option<(&'static str, u64)>,
    /// Files that file packages have ever named, and that are still in the store.
    published: BTreeSet<String>,
}

impl NamedFiles {
    /// Begins again with a backup that ends at this sequence.
    pub(crate) fn restore(&mut self, sequence: u64) {
        *self = NamedFiles {
            restored: sequence,
            published: std::mem::take(&mut self.published),
            ..NamedFiles::default()
        };
    }

    /// Checks what new events name. After a deletion, checks everything again.
    pub(crate) fn judge(
        &mut self,
        look: &Look,
        store: &Store,
        bucket: &'static str,
        board: &Board,
    ) {
        let before = self.sequence;
        if let Err(error) = self.follow(look) {
            return board.violation(format!("the history: {error}"));
        }
        if self.sequence < self.restored {
            return;
        }
        let now = Some((bucket, store.deletions()));
        let has_changed = std::mem::replace(&mut self.complete, now) != now;
        let files = self.names.files();
        for file in files.filter(|file| has_changed || before < file.sequence) {
            let (key, sequence) = (&file.key, file.sequence);
            if !store.contains(bucket, key) {
                board.violation(format!(
                    "named files are there: event {sequence} names {key}, which is not in the store"
                ));
            } else if file.published.is_some() {
                self.published.insert(key.clone());
            }
        }
        if has_changed {
            let is_deleted = |key: &String| !store.contains(bucket, key);
            for _ in self.published.extract_if(.., is_deleted) {
                board.count("files of packages deleted");
            }
        }
    }

    /// Reads new events from the node that has applied the most.
    fn follow(&mut self, look: &Look) -> anyhow::Result<()> {
        let newest = look.nodes.values().max_by_key(|node| node.view.sequence);
        let ahead = newest.filter(|node| self.sequence < node.view.sequence);
        let Some(cluster) = ahead.and_then(|node| node.inspector.cluster()) else {
            return Ok(());
        };
        loop {
            let events = cluster.events(self.sequence, EVENTS_AT_ONCE)?;
            if events.is_empty() {
                return Ok(());
            }
            for recorded in &events {
                self.names.fold(recorded);
                self.sequence = recorded.sequence;
            }
        }
    }
}
