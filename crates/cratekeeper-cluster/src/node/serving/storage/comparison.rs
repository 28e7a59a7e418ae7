//! Notices that this node uses another tarball store than the leader, for example because the store was copied to a new place while the
//! cluster was running. Each node writes its record to its own store, and asks the leader whether it finds the same record there. A leader
//! that has just started asks the other voters.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::join_all;
use tokio::time::{Instant, sleep};

use crate::api::StoreUse;
use crate::condition::Fault;
use crate::node::{JoinedNode, Node};
use crate::serving::{Comparison, Observation, Probe};

/// Time limit for the leader, which reads the record in its blob storage.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(3);
/// The same for the voters that a new leader asks. One that is away must not delay the start of a cluster.
const VOTERS_TIMEOUT: Duration = Duration::from_millis(500);
const HAND_OVER_TIMEOUT: Duration = Duration::from_secs(2);

pub(super) async fn keep_comparing(node: &Arc<Node>, member: &JoinedNode) {
    let mut agreed = None;
    loop {
        node.observe(Observation::Compared(node.compare_store(member, &mut agreed).await));
        let pause = node.serving().storage.comparison_interval(Instant::now());
        sleep(pause).await;
    }
}

impl Node {
    /// `agreed`: the last term in which the leader found the same record, and the record.
    async fn compare_store(
        self: &Arc<Node>,
        member: &JoinedNode,
        agreed: &mut Option<(u64, Bytes)>,
    ) -> Comparison {
        let Some((leader, at)) = member.leader() else {
            return Comparison::NoLeader;
        };
        if leader == member.identity.node {
            return self.compare_as_leader(member).await;
        }
        let term = member.metrics().current_term;
        let ours = match self.own_record(member).await {
            Ok(ours) => (term, ours),
            Err(unclear) => return unclear,
        };
        if agreed.as_ref() == Some(&ours) {
            return Comparison::Same;
        }
        let deadline = Instant::now() + ANSWER_TIMEOUT;
        match member.network.read_record(leader, &at, deadline).await {
            Ok(theirs) if theirs.as_ref() == Some(&ours.1) => {
                *agreed = Some(ours);
                Comparison::Same
            }
            // This node may have replaced its record in the meantime. After a pause, both are due at the same time.
            Ok(theirs) => match self.own_record(member).await {
                Ok(newer) if theirs.as_ref() == Some(&newer) => Comparison::Same,
                Ok(_) => Comparison::Different { other: leader },
                Err(unclear) => unclear,
            },
            // Other voters answer only if they have found the leader's store to be theirs.
            Err(why) => {
                let found = member.records_at_voters().await;
                if found.iter().any(|(_, theirs)| theirs.as_ref() == Some(&ours.1)) {
                    return Comparison::Same;
                }
                Comparison::Unknown(format!("the leader cannot answer: {why}"))
            }
        }
    }

    async fn own_record(&self, member: &JoinedNode) -> Result<Bytes, Comparison> {
        match self.stored_record(&member.identity.incarnation).await {
            Ok(Some(ours)) => Ok(ours),
            // `keep_recording` writes it again.
            Ok(None) => Err(Comparison::Unknown("its record is missing".to_owned())),
            Err(why) => Err(Comparison::Away(why)),
        }
    }

    /// The leader's store is the one that counts. So a node with another one does not lead if it can avoid it.
    async fn compare_as_leader(self: &Arc<Node>, member: &JoinedNode) -> Comparison {
        if !member.leads() {
            return Comparison::NoLeader;
        }
        let usage = self.serving().storage.usage.clone();
        match usage {
            StoreUse::Shared => return Comparison::Same,
            StoreUse::NotCompared | StoreUse::Unclear(_) => {
                return self.compare_with_voters(member).await;
            }
            StoreUse::Different { .. } => {}
        }
        if self.decide_as_leader(member).has_ready_successor
            && let Err(error) = self.step_aside(Instant::now() + HAND_OVER_TIMEOUT).await
        {
            tracing::warn!(%error, "this node uses another tarball store, and leadership could not be transferred");
        }
        Comparison::Leads
    }

    /// For a leader that has not compared its store yet. Only voters that have compared theirs answer. If there are none, this node's
    /// store counts. Readers do not matter, because none of them can lead instead.
    async fn compare_with_voters(&self, member: &JoinedNode) -> Comparison {
        let found = member.records_at_voters().await;
        let Some((other, _)) = found.first() else {
            return match self.serving().storage.last_comparison {
                // The voter that found this difference does not answer now.
                Comparison::Different { other } => Comparison::Different { other },
                _ => Comparison::Same,
            };
        };
        let ours = match self.own_record(member).await {
            Ok(ours) => Some(ours),
            Err(unclear) => return unclear,
        };
        if found.iter().any(|(_, theirs)| *theirs == ours) {
            Comparison::Same
        } else {
            Comparison::Different { other: *other }
        }
    }

    /// Returns the record of another node from this node's store, unless this store may be the wrong one.
    pub(crate) async fn record_for_others(
        &self,
        incarnation: &str,
    ) -> Result<Option<Bytes>, String> {
        let problem = self.serving().storage.usage.problem();
        match problem {
            Some(problem) => Err(problem),
            None => self.stored_record(incarnation).await,
        }
    }

    /// Fails immediately if blob storage is known to be away. A starting node is not ready before it has a result.
    async fn stored_record(&self, incarnation: &str) -> Result<Option<Bytes>, String> {
        let fault = self.serving().condition.faults.get(&Probe::Record).cloned();
        match fault {
            Some((Fault::BlobReads, why)) => Err(why),
            _ => self.read_record(incarnation).await,
        }
    }
}

impl JoinedNode {
    /// The record of this node, as each other voter finds it.
    async fn records_at_voters(&self) -> Vec<(u64, Option<Bytes>)> {
        let deadline = Instant::now() + VOTERS_TIMEOUT;
        let asked = self.other_voters().into_iter().map(|(node, at)| async move {
            let found = self.network.read_record(node, &at, deadline).await;
            found.ok().map(|found| (node, found))
        });
        join_all(asked).await.into_iter().flatten().collect()
    }
}

#[cfg(test)]
mod tests {
    use cratekeeper_state::Database;

    use super::*;
    use crate::cluster_tests::{Place, until};
    use crate::node::integrity::progress::Progress;
    use crate::{Cluster, NodeOptions, NodeRole, Records};

    /// Records in another store than that of the other nodes.
    fn elsewhere() -> Records {
        let Records { read, write } = Records::in_memory();
        Records {
            read: Arc::new(move |name| read(format!("elsewhere/{name}"))),
            write: Arc::new(move |name, bytes| write(format!("elsewhere/{name}"), bytes)),
        }
    }

    /// The shared store, in which the record of the reading node changes right after each read.
    fn changing() -> Records {
        let Records { read, write } = Records::in_memory();
        let replace = Arc::clone(&write);
        Records {
            read: Arc::new(move |name| {
                let (read, replace) = (Arc::clone(&read), Arc::clone(&replace));
                Box::pin(async move {
                    let stored = read(name.clone()).await?;
                    if let Some(mut progress) = stored.as_deref().and_then(Progress::decode) {
                        progress.began.0 += 1;
                        replace(name, progress.encode().expect("encodes").into()).await?;
                    }
                    Ok(stored)
                })
            }),
            write,
        }
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_record_that_changes_during_the_comparison_is_no_other_store() {
        let place = Place::for_nodes(2);
        let _voter = place.start(0).await;
        let options =
            NodeOptions { role: NodeRole::Reader, records: changing(), ..place.options(1) };

        let reader = Cluster::start(options).await.expect("starts");
        until(|| reader.node.serving().storage.usage != StoreUse::NotCompared).await;
        assert_eq!(reader.node.serving().storage.usage, StoreUse::Shared);
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_reader_with_the_previous_store_does_not_stop_the_only_voter() {
        let place = Place::for_nodes(2);
        let voter = place.start(0).await;
        let reader = NodeOptions { role: NodeRole::Reader, ..place.options(1) };
        let reader = Cluster::start(reader).await.expect("starts");
        until(|| reader.readiness().ready).await;
        voter.shutdown().await;
        drop(voter);
        until(|| Database::open(&place.data_dir(0).join("state/gen-000001")).is_ok()).await;

        let moved = NodeOptions { records: elsewhere(), ..place.options(0) };
        let voter = Cluster::start(moved).await.expect("starts");
        let differs = || matches!(voter.node.serving().storage.usage, StoreUse::Different { .. });
        until(|| voter.readiness().ready || differs()).await;
        assert!(!differs(), "{}", voter.readiness().reason);
    }
}
