//! Checks that this node has the same history as the cluster. It compares its chain hash with the leader's at a sequence that both have. A
//! node with another hash has lost or changed acknowledged events, and must not serve. The same holds if it lacks a log entry that it has
//! acknowledged to the leader.

use std::time::Duration;

use cratekeeper_state::history;
use tokio::time::Instant;

use crate::api::Failure;
use crate::node::Node;
use crate::node::integrity::corruption::{self, START_EMPTY, corruption_message};
use crate::raft_types::LogId;
use crate::serving::Observation;

const STATUS_TIMEOUT: Duration = Duration::from_secs(1);
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(5);

impl Node {
    /// Stops the node if its history differs from the leader's. Returns true if both are equal, or if this node leads.
    pub(crate) async fn compare_history(&self) -> bool {
        let Some(member) = self.member() else {
            return false;
        };
        let Some((leader, at)) = member.leader() else {
            return false;
        };
        if leader == member.identity.node {
            return true;
        }
        let Ok(theirs) = member.network.status(leader, &at, Instant::now() + STATUS_TIMEOUT).await
        else {
            return false;
        };
        if !self.wait_sequence(theirs.sequence, Instant::now() + CATCH_UP_TIMEOUT).await {
            return false;
        }
        match history::chain_at(&self.state.live(), theirs.sequence) {
            Ok(Some(ours)) if ours == theirs.chain => true,
            Ok(ours) => {
                self.observe(Observation::DataInDoubt);
                self.fail(Failure::Refused(differs(
                    leader,
                    theirs.sequence,
                    ours.as_deref(),
                    &theirs.chain,
                )));
                false
            }
            Err(error) => {
                self.fail(Failure::Broken(format!(
                    "cannot read the chain hash at sequence {}: {error}",
                    theirs.sequence
                )));
                false
            }
        }
    }

    /// Permanently stops the node, because it lacks a log entry that it has acknowledged to the leader. An older copy of its data directory
    /// was put back, which is too young for the record in the tarball store. Together with another node that lacks the entry, it could elect
    /// a leader without it.
    pub(crate) fn stop_as_older_copy(&self, lost: LogId) {
        let node = self.member().map_or(0, |member| member.identity.node);
        let found = format!(
            "it is an older copy of node {node}, and lacks log entry {}, which the node had acknowledged. If the newer directory still exists, put it back",
            lost.index
        );
        corruption::mark(&self.options.data_dir, &found);
        let message = corruption_message(&self.options.data_dir, &found);
        self.fail(Failure::Refused(message));
    }
}

fn differs(leader: u64, sequence: u64, ours: Option<&str>, theirs: &str) -> String {
    let ours = ours.unwrap_or("nothing");
    format!(
        "the history on this node is not the cluster's: at sequence {sequence} the chain hash is {ours} here and {theirs} on node {leader}. \
         {START_EMPTY}"
    )
}
