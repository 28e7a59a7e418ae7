//! The leader rewrites the quorum record while a node may need it: while a member is missing, and after a removal.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use super::storage::within;
use crate::node::gauges::age;
use crate::node::{JoinedNode, Node, checked_json};
use crate::raft_types::index_of;
use crate::serving::QuorumRecord;

const TICK: Duration = Duration::from_millis(250);
const WRITE_INTERVAL: Duration = Duration::from_secs(2);
/// A longer pause between two writes would look like the loss of the quorum.
const WRITE_TIMEOUT: Duration = Duration::from_secs(3);
const MISSING_AFTER: Duration = Duration::from_secs(3);
/// A single write could fail, or the late write of an earlier leader could replace it.
const REMOVAL_REPEATED_FOR: Duration = Duration::from_secs(60);

pub(crate) async fn keep_announcing(node: Arc<Node>) {
    let Some(member) = node.member() else { return };
    let mut known = BTreeSet::<u64>::new();
    let mut repeat_until = Instant::now();
    let mut next_write = Instant::now() + MISSING_AFTER;
    let mut counter = 0;
    while node.runs_after(TICK).await {
        // Followers track removals, too, because they may lead next.
        let now = Instant::now();
        let members: BTreeSet<u64> = member.members().into_iter().map(|(id, _)| id).collect();
        if !known.is_subset(&members) {
            repeat_until = now + REMOVAL_REPEATED_FOR;
        }
        known = members;

        let Some(quorum_age) = member.quorum_age() else {
            // A new leader must first give all members time to answer.
            next_write = now + MISSING_AFTER;
            continue;
        };
        if now < next_write || member.peers.is_quorum_overdue(quorum_age) {
            continue;
        }

        let record = current_record(&node, member, counter);
        if now < repeat_until || !known.is_subset(&record.present) {
            next_write = now + WRITE_INTERVAL;
            counter += 1;
            // The node's own record already reports a fault of the blob storage.
            if let Err(why) = write(&node, &record).await {
                tracing::debug!(why, "cannot write the quorum record");
            }
        }
    }
}

fn current_record(node: &Node, member: &JoinedNode, counter: u64) -> QuorumRecord {
    let metrics = member.metrics();
    let heartbeats = metrics.heartbeat.unwrap_or_default().into_iter();
    let answering = heartbeats.filter(|(_, at)| at.is_some_and(|at| age(at) < MISSING_AFTER));
    QuorumRecord {
        term: metrics.current_term,
        counter,
        sequence: node.state.newest(),
        membership: index_of(*metrics.committed_membership_config.log_id()),
        present: answering.map(|(id, _)| id).chain([member.identity.node]).collect(),
    }
}

async fn write(node: &Node, record: &QuorumRecord) -> Result<(), String> {
    let Some(name) = node.quorum_record_name() else { return Ok(()) };
    let text = checked_json::encode(record).map_err(|error| error.to_string())?;
    within(WRITE_TIMEOUT, (node.options.records.write)(name, text.into())).await
}

impl Node {
    /// Returns `None` until this node has the history at a level at which it may serve.
    pub(super) fn quorum_record_name(&self) -> Option<String> {
        let (history, _) = self.installation().ok()?;
        self.has_supported_level().then(|| QuorumRecord::name(&history))
    }
}
