//! Counts the leader changes that this node sees, and the elections in which it is a candidate. Also ends the leadership of a node that the
//! others hear, but cannot call.

use std::sync::Arc;
use std::time::Duration;

use openraft::ServerState;
use openraft::async_runtime::WatchReceiver;

use tokio::time::{Instant, sleep};

use crate::node::{JoinedNode, Node};

const COMPLAINTS_INTERVAL: Duration = Duration::from_millis(500);
const HAND_OVER_TIMEOUT: Duration = Duration::from_secs(10);
/// Minimum time between two transfers because of complaints. It doubles each time, in case all nodes have the same problem.
const HAND_OVER_INTERVAL: Duration = Duration::from_secs(10);
const HAND_OVER_INTERVAL_MAX: Duration = Duration::from_secs(600);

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

/// When leadership was last transferred because of complaints.
#[derive(Debug, Default)]
struct LastComplaint {
    last: Option<Instant>,
    pause: Duration,
}

impl LastComplaint {
    /// Returns whether to transfer the leadership now.
    fn permits(&mut self, now: Instant) -> bool {
        let since = self.last.map(|last| now.duration_since(last));
        if since.is_some_and(|since| since < self.pause) {
            return false;
        }
        let again = since.is_some_and(|since| since < HAND_OVER_INTERVAL_MAX);
        self.pause =
            if again { (self.pause * 2).min(HAND_OVER_INTERVAL_MAX) } else { HAND_OVER_INTERVAL };
        self.last = Some(now);
        true
    }
}

/// Transfers the leadership if most voters cannot call this leader. Its heartbeats arrive, so they elect no other one, but no change
/// succeeds through them.
pub(crate) async fn heed_complaints(node: Arc<Node>) {
    let Some(member) = node.member() else { return };
    let mut last = LastComplaint::default();
    loop {
        tokio::select! {
            () = node.stopping.cancelled() => return,
            () = sleep(COMPLAINTS_INTERVAL) => {}
        }
        let Some(next) = member.best_of_complaining_quorum() else {
            continue;
        };
        if last.permits(Instant::now()) {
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

impl JoinedNode {
    /// Returns the most complete voter that cannot call this leader. The next leader has to find a quorum without this node, so `None`
    /// unless those voters are one.
    fn best_of_complaining_quorum(&self) -> Option<u64> {
        if !self.leads() {
            return None;
        }
        let complains = |voter: &&u64| {
            let peer = self.peers.get(**voter);
            peer.is_some_and(|peer| peer.connected && peer.report.cannot_call_leader)
        };
        let voters = self.voters();
        let complaining: Vec<u64> = voters.iter().filter(complains).copied().collect();
        if complaining.len() <= voters.len() / 2 {
            return None;
        }
        let matched = self.matched();
        let complete = |voter: &u64| matched.get(voter).copied();
        complaining.into_iter().max_by_key(complete)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn repeated_complaints_move_the_leadership_ever_more_rarely() {
        let (mut last, began) = (LastComplaint::default(), Instant::now());
        let seconds: Vec<u64> =
            (0..200).filter(|second| last.permits(began + Duration::from_secs(*second))).collect();
        assert_eq!(seconds, [0, 10, 30, 70, 150]);
        assert!(last.permits(began + Duration::from_secs(1_000)));
        assert!(last.permits(began + Duration::from_secs(1_010)));
    }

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
