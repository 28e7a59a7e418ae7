//! A committed entry never changes: every node that has an entry at its index has this one.

use super::{Ledger, Look};

pub(super) fn judge(ledger: &mut Ledger, look: &Look, violations: &mut Vec<String>) {
    for (name, seen) in &look.nodes {
        let Some(committed) = seen.view.committed else {
            continue;
        };
        if ledger.committed_up_to.is_none_or(|known| known.index < committed.index) {
            remember(ledger, committed.index, seen, violations);
            ledger.committed_up_to = Some(committed);
        }
        let known = ledger.committed.get(&committed.index);
        if known.is_some_and(|known| known.id != committed) {
            violations.push(format!(
                "committed entries stay: {name} has {committed:?} as committed, where {known:?} was"
            ));
        }
    }
}

/// Reads the entries that were committed since the last look.
fn remember(
    ledger: &mut Ledger,
    until: u64,
    seen: &super::ObservedNode,
    violations: &mut Vec<String>,
) {
    let first = ledger.committed_up_to.map_or(0, |id| id.index + 1);
    let Some(Ok(log)) = seen.inspector.log(first) else {
        return;
    };
    for (id, hash) in log {
        if until < id.index {
            break;
        }
        let entry = super::Entry { id, hash };
        let known = *ledger.committed.entry(id.index).or_insert(entry);
        if known != entry {
            violations.push(format!(
                "committed entries stay: {entry:?} is committed, where {known:?} was"
            ));
        }
    }
}
