//! Keeps a node out of a cluster that still runs below `OLDEST_LEVEL`. As its leader, this node would raise the level, and stop the older
//! nodes for good. A mistaken rolling update therefore ends here, before Raft starts, and the data directory still works with the old release.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use cratekeeper_base::with_causes;
use cratekeeper_domain::OLDEST_LEVEL;
use cratekeeper_wire::pb::peer as pb;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use tokio::time::Instant;

use crate::RELEASE;
use crate::api::Start;
use crate::identity::Identity;
use crate::node::Node;
use crate::node::startup::lookup::HELLO_TIMEOUT;
use crate::peer::HelloError;
use crate::raft_types::RaftRows;

const RETRY_INTERVAL: Duration = Duration::from_millis(250);

/// What runs at the address of a peer.
enum Answer {
    /// The cluster has a supported level, and only the state of this node lags behind.
    Supported,
    /// A node of this release, which may be empty. It has no history while it waits itself.
    Upgraded { has_history: bool },
    /// A node of this older release.
    Older(String),
    /// A node of 0.7.0 does not report its level, for this reason. It may be starting, or not know yet that this node has joined.
    Unclear(String),
    /// No node of this cluster answers.
    Silent,
}

/// What a node has found out about its peers.
struct Survey<'a> {
    /// By address.
    answers: BTreeMap<&'a str, Answer>,
    /// Number of the stored voters, and the addresses of those that are not this node.
    voters: usize,
    other_voters: Vec<&'a str>,
    /// The node has joined, and its log is still empty.
    is_new: bool,
}

impl Survey<'_> {
    /// Returns a message for the operator if the node must wait, although no peer has a supported level.
    fn obstacle(&self) -> Option<String> {
        let (mut older, mut unclear) = (Vec::new(), Vec::new());
        for (address, answer) in &self.answers {
            match answer {
                Answer::Older(release) => older.push(format!("{address} runs release {release}")),
                Answer::Unclear(why) => unclear.push(format!("{address}: {why}")),
                Answer::Supported | Answer::Upgraded { .. } | Answer::Silent => {}
            }
        }
        if !older.is_empty() {
            return Some(must_stop_all_nodes(&older.join(", ")));
        }
        if !unclear.is_empty() {
            return Some(format!("cannot ask for the feature level at {}", unclear.join("; ")));
        }

        let mut silent = self.other_voters.clone();
        silent.retain(|it| !matches!(self.answers.get(it), Some(Answer::Upgraded { .. })));
        if !silent.is_empty() && self.voters <= 2 * silent.len() {
            return Some(waits_for(&silent));
        }

        // A new node knows no voters, so it needs the answer of a running member. It would get a vote, and could become the leader.
        let is_member = |it: &Answer| matches!(it, Answer::Upgraded { has_history: true });
        let is_unanswered = !self.answers.is_empty() && !self.answers.values().any(is_member);
        (self.is_new && is_unanswered)
            .then(|| waits_for(&Vec::from_iter(self.answers.keys().copied())))
    }
}

impl Node {
    /// Waits until no older release answers, and a quorum runs this one. Silence alone proves nothing, because DNS or the network may fail.
    pub(super) async fn wait_for_upgrade(&self, identity: &Identity) -> Result<(), String> {
        while !self.has_supported_level() {
            let Some(obstacle) = self.upgrade_obstacle(identity).await? else { break };
            self.report_waiting(obstacle);
            if !self.runs_after(RETRY_INTERVAL).await {
                return Err("the node was stopped before it joined a cluster".to_owned());
            }
        }
        Ok(())
    }

    /// Returns a message for the operator if this node must wait.
    async fn upgrade_obstacle(&self, identity: &Identity) -> Result<Option<String>, String> {
        let stored = self.state.live().membership().map_err(|error| with_causes(&error))?;
        let members = stored.membership();
        let others = || members.nodes().filter(|(node, _)| **node != identity.node);

        // The stored members may be outdated, and a new node has none.
        let mut addresses = self.configured_peers();
        addresses.extend(others().map(|(_, at)| at.address.clone()));
        let ask = |address| async move { (address, self.ask_release(identity, address).await) };
        let mut asking: FuturesUnordered<_> =
            addresses.iter().map(String::as_str).map(ask).collect();
        let mut answers = BTreeMap::new();
        while let Some((address, answer)) = asking.next().await {
            if matches!(answer, Answer::Supported) {
                return Ok(None);
            }
            answers.insert(address, answer);
        }

        let voters: BTreeSet<u64> = members.voter_ids().collect();
        let other_voters = others().filter(|(node, _)| voters.contains(node));
        let has_empty_log = self.log.lock().as_ref().is_some_and(|log| log.last().is_none());
        let survey = Survey {
            answers,
            voters: voters.len(),
            other_voters: other_voters.map(|(_, at)| at.address.as_str()).collect(),
            // The founder has joined no one.
            is_new: has_empty_log && identity.node != 1,
        };
        Ok(survey.obstacle())
    }

    fn configured_peers(&self) -> BTreeSet<String> {
        let (Start::Found { peers, .. } | Start::Join { peers, .. }) = &self.options.start;
        let invited = self.host.invitations.borrow().clone().map(|it| it.peers);
        let all = peers.iter().cloned().chain(invited.into_iter().flatten());
        all.filter(|address| *address != self.options.peer_address).collect()
    }

    async fn ask_release(&self, identity: &Identity, address: &str) -> Answer {
        let deadline = Instant::now() + HELLO_TIMEOUT;
        let there = match self.dialer.hello(address, self.options.hello(), deadline).await {
            Ok(there) => there,
            Err(HelloError::NoChecksum) => {
                return Answer::Older("0.1.0, unless its answer was corrupted".to_owned());
            }
            Err(HelloError::NoAnswer(_)) => return Answer::Silent,
        };
        if there.cluster.as_ref().is_some_and(|cluster| *cluster != identity.cluster) {
            return Answer::Silent;
        }

        match there.feature_level {
            Some(OLDEST_LEVEL..) => Answer::Supported,
            Some(_) => Answer::Upgraded { has_history: there.history.is_some() },
            // An empty node of an older release does no harm, but it shows no upgrade either.
            None if there.vacant => Answer::Silent,
            None if there.feature_level_max() < OLDEST_LEVEL => Answer::Older(there.release),
            None => match self.dialer.feature_level(identity, address, &there, deadline).await {
                Ok(OLDEST_LEVEL..) => Answer::Supported,
                Ok(_) => Answer::Older(there.release),
                Err(why) => Answer::Unclear(why),
            },
        }
    }
}

/// Returns why a new node must not ask this peer to join.
pub(super) fn too_old_to_join(there: &pb::HelloReply) -> Option<String> {
    (there.feature_level_max() < OLDEST_LEVEL)
        .then(|| must_stop_all_nodes(&format!("it runs release {}", there.release)))
}

fn must_stop_all_nodes(obstacle: &str) -> String {
    format!(
        "release {RELEASE} needs feature level {OLDEST_LEVEL}, and {obstacle}. To upgrade, create a backup, stop all nodes, and start them with this release. \
         To keep serving instead, return this node to its previous release"
    )
}

fn waits_for(silent: &[&str]) -> String {
    format!(
        "release {RELEASE} does not answer at {}. If an older release runs there, stop all nodes, and start them with this one",
        silent.join(", ")
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    const WAITING: Answer = Answer::Upgraded { has_history: false };
    const RUNNING: Answer = Answer::Upgraded { has_history: true };

    /// The first of three voters, or a new node that has their addresses in its configuration.
    fn waits(is_new: bool, [second, third]: [Answer; 2]) -> bool {
        let answers = BTreeMap::from([("second", second), ("third", third)]);
        let (voters, other_voters) =
            if is_new { (0, Vec::new()) } else { (3, vec!["second", "third"]) };
        Survey { answers, voters, other_voters, is_new }.obstacle().is_some()
    }

    #[test]
    fn a_voter_starts_with_an_upgraded_quorum_and_no_older_node() {
        assert!(!waits(false, [WAITING, Answer::Silent]));
        assert!(waits(false, [Answer::Silent, Answer::Silent]));
        assert!(waits(false, [RUNNING, Answer::Older("0.5.0".to_owned())]));
        assert!(waits(false, [RUNNING, Answer::Unclear("it is starting".to_owned())]));
    }

    #[test]
    fn two_new_nodes_do_not_release_each_other() {
        assert!(waits(true, [WAITING, Answer::Silent]));
        assert!(!waits(true, [RUNNING, Answer::Silent]));
    }
}
