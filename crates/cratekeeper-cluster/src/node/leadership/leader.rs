//! Who leads, as far as this node knows. A node that the others cannot reach learns nothing from Raft: no heartbeat, no election, and not even
//! that its own leadership has ended. But it can call them, and their answers name the leader.

use std::time::Duration;

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use openraft::async_runtime::WatchReceiver;
use tokio::time::{Instant, timeout};

use crate::node::JoinedNode;
use crate::raft_types::{Member, Vote};

const SEARCH_TIMEOUT: Duration = Duration::from_millis(200);
const LOOK_INTERVAL: Duration = Duration::from_millis(500);

/// Result of a search for a leader. What counts is the highest result of all members.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Search {
    /// No other member answers.
    NoAnswer,
    /// Other members answer, but do not hear a leader either.
    NotFound,
    /// Another member has heard a leader a moment ago. The leader may have died since then.
    Unclear,
    /// Another member has heard a leader that this node has not heard. So it may have what this node lacks, even if that leader has died.
    Found,
}

impl Search {
    /// `heard`: how long ago another member has heard a leader, if ever. `silence`: the same for this node. `overdue_after`: time in which each
    /// node hears a living leader.
    fn judge(heard: Option<Duration>, silence: Duration, overdue_after: Duration) -> Search {
        match heard {
            Some(heard) if heard + overdue_after <= silence => Search::Found,
            Some(heard) if heard <= overdue_after => Search::Unclear,
            Some(_) | None => Search::NotFound,
        }
    }
}

/// A leader that another node has named.
#[derive(Debug)]
pub(crate) struct NamedLeader {
    leader: (u64, Member),
    /// Term of the vote that the other node knew.
    term: u64,
    /// The vote that this node knew at that time. Once Raft has a newer one, it knows better.
    vote: Vote,
    at: Instant,
}

impl JoinedNode {
    /// The current leader, as far as this node knows.
    pub(crate) fn leader(&self) -> Option<(u64, Member)> {
        let metrics = self.raft.server_metrics();
        let metrics = metrics.borrow_watched();
        if let Some(named) = &*self.named.lock()
            && named.vote == metrics.vote
        {
            return Some(named.leader.clone());
        }
        let leader = metrics.current_leader?;
        let membership = metrics.membership_config.membership();
        Some((leader, membership.get_node(&leader).cloned()?))
    }

    /// True if this node leads, and has not transferred the leadership.
    pub(crate) fn leads(&self) -> bool {
        let me = self.identity.node;
        self.raft.is_leader() && self.leader().is_some_and(|(leader, _)| leader == me)
    }

    /// Returns when this node no longer regards `leader` as the leader. The caller should then ask the next leader, because the old one may
    /// be frozen or cut off and never answer.
    pub(crate) async fn no_longer_led_by(&self, leader: u64) {
        let mut metrics = self.raft.server_metrics();
        loop {
            drop(metrics.borrow_and_update());
            if self.leader().is_none_or(|(known, _)| known != leader) {
                return;
            }
            // Raft does not report a leader that another node has named.
            if let Ok(Err(_)) = timeout(LOOK_INTERVAL, metrics.changed()).await {
                return;
            }
        }
    }

    /// Records that another node regards `leader` as the leader, unless this node knows better. `term`: that of the other node's vote.
    pub(crate) fn name_leader(&self, leader: (u64, Member), term: u64) {
        let (vote, current) = {
            let metrics = self.raft.server_metrics();
            let metrics = metrics.borrow_watched();
            (metrics.vote, metrics.current_leader)
        };
        let own = vote.leader_id.term;
        let is_newer = own < term || (own == term && current.is_none());
        let mut named = self.named.lock();
        let known = named.as_ref().filter(|named| named.vote == vote);
        if !is_newer || known.is_some_and(|known| term < known.term) {
            return;
        }
        let at = Instant::now();
        *named = Some(NamedLeader { leader, term, vote, at });
    }

    /// Called while Raft leads here, with the time since it sent the last heartbeat that a quorum has answered. Without this, an outdated
    /// answer could name the leader before, and this node would refuse to lead until the next election.
    pub(crate) fn trust_quorum(&self, age: Duration) {
        let mut named = self.named.lock();
        named.take_if(|named| age < named.at.elapsed());
    }

    /// Asks the other members who leads. See `Search::judge`.
    pub(crate) async fn search_leader(&self, silence: Duration, overdue_after: Duration) -> Search {
        let deadline = Instant::now() + SEARCH_TIMEOUT;
        let me = self.identity.node;
        // The leader known here is asked anyway. If it has died, an answer from it would only be waited for.
        let known = self.leader().map(|(leader, _)| leader);
        let mut others = self.members();
        others.retain(|(node, _)| *node != me);
        if others.len() > 1 {
            others.retain(|(node, _)| Some(*node) != known);
        }
        let mut asked: FuturesUnordered<_> = others
            .into_iter()
            .map(|(node, at)| async move { self.network.leader_of(node, &at, deadline).await })
            .collect();
        let mut search = Search::NoAnswer;
        while let Some(answer) = asked.next().await {
            let Some(sighting) = answer else { continue };
            let leader = sighting.leader.filter(|(leader, _)| *leader != me);
            let heard = sighting.heard.filter(|_| leader.is_some());
            search = search.max(Search::judge(heard, silence, overdue_after));
            if let (Search::Found, Some(leader)) = (search, leader) {
                self.name_leader(leader, sighting.term);
                break;
            }
        }
        search
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_continues_alone_only_if_no_member_has_heard_more() {
        let judge = |heard: u64, silence: u64| {
            let [heard, silence, overdue_after] = [heard, silence, 250].map(Duration::from_millis);
            Search::judge(Some(heard), silence, overdue_after)
        };
        // The leader lives, but does not reach this node.
        for heard in [0, 90, 180] {
            assert_ne!(judge(heard, 350), Search::NotFound);
            assert_eq!(judge(heard, 450), Search::Found);
        }
        // The leader has died. The other member had just asked it something.
        assert_eq!(judge(200, 350), Search::Unclear);
        assert_eq!(judge(300, 450), Search::NotFound);
        assert_eq!(judge(60_000, 60_150), Search::NotFound);
        // This node had lost contact long before.
        assert_eq!(judge(60_000, 70_000), Search::Found);
    }
}
