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
use crate::peer::NO_CHECKSUM;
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
        let mut answers: FuturesUnordered<_> =
            addresses.iter().map(String::as_str).map(ask).collect();

        let (mut older, mut unclear) = (BTreeSet::new(), BTreeSet::new());
        let mut upgraded = BTreeMap::new();
        while let Some((address, answer)) = answers.next().await {
            match answer {
                Answer::Supported => return Ok(None),
                Answer::Upgraded { has_history } => _ = upgraded.insert(address, has_history),
                Answer::Older(release) => {
                    _ = older.insert(format!("{address} runs release {release}"))
                }
                Answer::Unclear(why) => _ = unclear.insert(format!("{address}: {why}")),
                Answer::Silent => {}
            }
        }
        if !older.is_empty() {
            return Ok(Some(must_stop_all_nodes(&Vec::from_iter(older).join(", "))));
        }
        if !unclear.is_empty() {
            let reasons = Vec::from_iter(unclear).join("; ");
            return Ok(Some(format!("cannot ask for the feature level at {reasons}")));
        }

        let voters: BTreeSet<u64> = members.voter_ids().collect();
        let silent: Vec<&str> = others()
            .filter(|(node, _)| voters.contains(node))
            .map(|(_, at)| at.address.as_str())
            .filter(|address| !upgraded.contains_key(address))
            .collect();
        if !silent.is_empty() && voters.len() <= 2 * silent.len() {
            return Ok(Some(waits_for(&silent)));
        }

        // A node that has just joined knows no voters, so it needs the answer of a running member. It would get a vote, and could become the leader.
        let is_new = self.log.lock().as_ref().is_some_and(|log| log.last().is_none());
        let is_unanswered = is_new && !upgraded.values().any(|it| *it) && !addresses.is_empty();
        Ok((is_unanswered && identity.node != 1)
            .then(|| waits_for(&Vec::from_iter(addresses.iter().map(String::as_str)))))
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
            Err(why) if why == NO_CHECKSUM => {
                return Answer::Older("0.1.0, unless its answer was corrupted".to_owned());
            }
            Err(_) => return Answer::Silent,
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
