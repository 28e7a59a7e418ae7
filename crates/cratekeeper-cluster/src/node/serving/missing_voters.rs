//! Finds out why this node has no contact with a quorum, by asking at the address of each voter. If a quorum has lost its data, only an
//! operator can help, and nothing else would report it.

use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use tokio::time::Instant;

use crate::node::Node;
use crate::node::startup::lookup::HELLO_TIMEOUT;
use crate::serving::{MissingVoters, Observation};

/// Elections are shorter.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// Runs until the node stops.
pub(crate) async fn watch(node: Arc<Node>) {
    while node.runs_after(CHECK_INTERVAL).await {
        let missing = if node.has_quorum() { None } else { node.find_missing_voters().await };
        let has_supported_level = node.has_supported_level();
        node.observe(Observation::Voters { missing, has_supported_level });
    }
}

impl Node {
    async fn find_missing_voters(&self) -> Option<MissingVoters> {
        let member = self.member()?;
        let voters = member.voters();
        let mut missing =
            MissingVoters { voters: voters.len(), lost: Vec::new(), silent: Vec::new() };
        let others = member
            .members()
            .into_iter()
            .filter(|(node, _)| voters.contains(node) && *node != member.identity.node);
        let asked = others.map(|(_, at)| async {
            let deadline = Instant::now() + HELLO_TIMEOUT;
            let answer = self.dialer.hello(&at.address, self.options.hello(), deadline).await;
            (at, answer)
        });
        for (at, answer) in join_all(asked).await {
            match answer {
                Ok(there) if there.incarnation == at.incarnation => {}
                Ok(there) if there.vacant => missing.lost.push(at.name),
                Ok(_) | Err(_) => missing.silent.push(at.name),
            }
        }
        missing.is_quorum_missing().then_some(missing)
    }
}
