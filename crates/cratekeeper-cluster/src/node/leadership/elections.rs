//! Counts the leader changes that this node sees, and the elections in which it is a candidate. Also ends the leadership of a node that the
//! others hear, but cannot call.

use std::sync::Arc;
use std::time::Duration;

use openraft::ServerState;
use openraft::async_runtime::WatchReceiver;

use tokio::time::{Instant, sleep};

use crate::fitness::Backoff;
use crate::node::{JoinedNode, Node};

const COMPLAINTS_INTERVAL: Duration = Duration::from_millis(500);
const HAND_OVER_TIMEOUT: Duration = Duration::from_secs(10);

/// The last leader, and the last election of this node.
#[derive(Debug, Default)]
struct LastElection {
    leader: Option<u64>,
    /// The newest term in which this node stood for election or led.
    stood_in: Option<u64>,
}

impl LastElection {
    /// Returns whether the leader has changed, and whether this node is in a new election.
    fn look(&mut self, leader: Option<u64>, contends: bool, term: u64) -> (bool, bool) {
        let another = leader.is_some() && leader != self.leader;
        if another {
            self.leader = leader;
        }
        let stands = contends && self.stood_in != Some(term);
        if stands {
            self.stood_in = Some(term);
        }
        (another, stands)
    }
}

pub(crate) async fn count(node: Arc<Node>) {
    let Some(member) = node.member() else { return };
    let changes = metrics::counter!("cratekeeper_raft_leader_changes_total");
    let elections = metrics::counter!("cratekeeper_raft_elections_total");
    // Both metrics must exist before the first change or election.
    changes.increment(0);
    elections.increment(0);
    let mut metrics = member.raft.server_metrics();
    let mut seen = LastElection::default();
    loop {
        let (leader, contends, term) = {
            let metrics = metrics.borrow_and_update();
            let contends = matches!(metrics.state, ServerState::Candidate | ServerState::Leader);
            (metrics.current_leader, contends, metrics.vote.leader_id.term)
        };
        let (another, stands) = seen.look(leader, contends, term);
        if another {
            tracing::info!(leader, term, "the cluster has a new leader");
        }
        changes.increment(u64::from(another));
        elections.increment(u64::from(stands));
        tokio::select! {
            () = node.stopping.cancelled() => return,
            changed = metrics.changed() => if changed.is_err() {
                return;
            },
        }
    }
}

/// Transfers the leadership if most voters cannot call this leader. Its heartbeats arrive, so they elect no other one, but no change
/// succeeds through them.
pub(crate) async fn heed_complaints(node: Arc<Node>) {
    let Some(member) = node.member() else { return };
    let mut backoff = Backoff::default();
    loop {
        tokio::select! {
            () = node.stopping.cancelled() => return,
            () = sleep(COMPLAINTS_INTERVAL) => {}
        }
        let Some(next) = node.best_of_complaining_quorum(member) else {
            continue;
        };
        if backoff.permits(Instant::now()) {
            let address = &node.options.peer_address;
            tracing::warn!(
                next,
                "most nodes cannot call this leader, so it transfers the leadership; check that they can connect to {address}"
            );
            let deadline = Instant::now() + HAND_OVER_TIMEOUT;
            if let Err(error) = node.hand_over_here(Some(next), deadline).await {
                tracing::warn!(?error, "leadership was not transferred");
            }
        }
    }
}

impl Node {
    /// Returns the best voter that cannot call this leader. The next leader has to find a quorum without this node, so `None` unless those
    /// voters are one.
    fn best_of_complaining_quorum(&self, member: &JoinedNode) -> Option<u64> {
        if !member.leads() {
            return None;
        }
        let mut voters = self.decide_as_leader(member).successors;
        voters
            .retain(|it| member.peers.get(*it).is_some_and(|peer| peer.report.cannot_call_leader));
        voters.first().copied().filter(|_| voters.len() > member.voters().len() / 2)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_new_leaders_and_new_terms_are_counted() {
        let mut seen = LastElection::default();
        assert_eq!(seen.look(None, true, 1), (false, true));
        assert_eq!(seen.look(Some(1), true, 1), (true, false));
        // Losing the leader and finding the same one again is not a change.
        assert_eq!(seen.look(None, false, 1), (false, false));
        assert_eq!(seen.look(Some(1), false, 1), (false, false));
        assert_eq!(seen.look(Some(2), false, 2), (true, false));
        assert_eq!(seen.look(None, true, 3), (false, true));
        assert_eq!(seen.look(None, true, 4), (false, true));
    }
}
