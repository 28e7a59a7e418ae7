//! Every leader has all entries that were committed in earlier terms.

use super::{Ledger, Look};

pub(super) fn judge(ledger: &mut Ledger, look: &Look, violations: &mut Vec<String>) {
    let newest =
        look.nodes.values().filter(|seen| seen.view.leads).max_by_key(|seen| seen.view.term);
    let (Some(leader), Some(committed)) = (newest, ledger.committed_up_to) else {
        return;
    };
    let view = &leader.view;
    let known = ledger.last.get(&view.node);
    if view.term <= committed.term || known.is_some_and(|last| last.leads && last.term == view.term)
    {
        return;
    }
    if view.last_log < Some(committed.index) {
        violations.push(format!(
            "leader completeness: node {} leads in term {} with a log up to {:?}, and {committed:?} was committed",
            view.node, view.term, view.last_log
        ));
        return;
    }
    let Some(Ok(log)) = leader.inspector.log(committed.index) else {
        return;
    };
    let here = log.first().map(|(id, _)| *id);
    if here.is_some_and(|here| here.index == committed.index && here != committed) {
        violations.push(format!(
            "leader completeness: node {} leads in term {} with {here:?}, where {committed:?} was committed",
            view.node, view.term
        ));
    }
}
