//! If two logs have an entry with the same index, term and leader, it is the same entry.

use super::{Ledger, Look};

pub(super) fn judge(ledger: &mut Ledger, look: &Look, violations: &mut Vec<String>) {
    for (name, seen) in &look.nodes {
        let node = seen.view.node;
        // Entries that are not committed may have been replaced since the last look.
        let committed = seen.view.committed.map_or(0, |id| id.index);
        let read = ledger.read.get(&node).copied().unwrap_or(0);
        if seen.view.last_log <= Some(read) && read <= committed {
            continue;
        }
        let first = read.min(committed) + u64::from(read > 0);
        let Some(Ok(log)) = seen.inspector.log(first) else {
            continue;
        };
        for (id, hash) in log {
            let known = *ledger.entries.entry(id).or_insert(hash);
            if known != hash {
                violations.push(format!(
                    "log matching: {name} (node {node}) has other content at {id:?} than another node"
                ));
            }
            ledger.read.insert(node, id.index);
        }
    }
}
