//! State machine safety, checked with chain hashes: at the same sequence, all nodes have the same history.

use super::{Ledger, Look};

/// Number of looks between two complete comparisons. Each look compares only the newest sequence of each node.
const LOOKS_BETWEEN_COMPARISONS: usize = 4096;

pub(super) fn judge(ledger: &mut Ledger, look: &Look, violations: &mut Vec<String>) {
    for (name, seen) in &look.nodes {
        let sequence = seen.view.sequence;
        if sequence == 0
            || ledger.last.get(&seen.view.node).is_some_and(|last| last.sequence == sequence)
        {
            continue;
        }
        let Some(chain) = seen.inspector.chain_at(sequence) else {
            continue;
        };
        let known = *ledger.chain.entry(sequence).or_insert(chain);
        if known != chain {
            violations.push(format!(
                "one history: {name} has another history than the others at sequence {sequence}"
            ));
        }
        // A node that is ahead of all others must have the history that they had.
        if let Some((earlier, known)) = ledger.chain.range(..sequence).next_back()
            && let Some(here) = seen.inspector.chain_at(*earlier)
            && here != *known
        {
            violations.push(format!(
                "one history: {name} has another history than the others at sequence {earlier}"
            ));
        }
    }
    while LOOKS_BETWEEN_COMPARISONS < ledger.chain.len() {
        ledger.chain.pop_first();
    }
}
