//! Status of the cluster, as this node sees it. If the leader can be reached, the list of members comes from the leader.

use std::sync::Arc;
use std::time::Duration;

use cratekeeper_domain::{StreamId, StreamState};
use cratekeeper_state::StorageError;
use tokio::time::Instant;

use crate::api::{ClusterStatus, HistoryHead, MemberRole, MemberStatus, NodeRole, ReadError};
use crate::node::{JoinedNode, Node};

const STATUS_TIMEOUT: Duration = Duration::from_secs(1);

impl Node {
    /// Takes the members from the leader, because only the leader hears from all of them.
    pub(crate) async fn status(self: &Arc<Node>) -> Result<ClusterStatus, ReadError> {
        let member = self.member().ok_or(ReadError::NotReady)?;
        let mut status = self.status_here()?;
        if let Some((leader, at)) = member.leader()
            && leader != member.identity.node
            && let Ok(theirs) =
                member.network.status(leader, &at, Instant::now() + STATUS_TIMEOUT).await
        {
            let me = member.identity.node;
            status.members = theirs.members;
            for other in &mut status.members {
                other.this_node = other.node == me;
                if other.this_node {
                    other.disk = self.disk();
                    other.diagnosis = self.diagnosis();
                }
            }
        }
        Ok(status)
    }

    pub(crate) fn status_here(&self) -> Result<ClusterStatus, ReadError> {
        let member = self.member().ok_or(ReadError::NotReady)?;
        let live = self.state.live();
        let head = live.head()?;
        let (history, feature_level) = self.installation()?;
        let metrics = member.metrics();
        Ok(ClusterStatus {
            cluster: member.identity.cluster.clone(),
            history,
            node: member.identity.node,
            leader: self.known_leader(member),
            term: metrics.current_term,
            sequence: head.sequence,
            chain: hex::encode(&head.chain),
            feature_level,
            last_log: metrics.last_log_index.unwrap_or(0),
            applied: metrics.last_applied.map_or(0, |id| id.index),
            snapshot: metrics.snapshot.map(|id| id.index),
            purged: metrics.purged.map(|id| id.index),
            members: self.members_here(member),
        })
    }

    /// Raft remembers the last leader, even if it is down or has lost its data.
    pub(crate) fn known_leader(&self, member: &JoinedNode) -> Option<u64> {
        let lacks_voters = self.serving().contact.missing_voters.is_some();
        member.leader().map(|(leader, _)| leader).filter(|_| !lacks_voters)
    }

    /// See `Cluster::history`.
    pub(crate) fn history_here(&self) -> Result<HistoryHead, ReadError> {
        let member = self.member().ok_or(ReadError::NotReady)?;
        let head = self.state.live().head()?;
        let (history, _) = self.installation()?;
        Ok(HistoryHead {
            cluster: member.identity.cluster.clone(),
            history,
            sequence: head.sequence,
            chain: head.chain.as_ref().try_into().unwrap_or_default(),
        })
    }

    /// Id of the history, and the feature level. Empty and 0 before the founding.
    pub(crate) fn installation(&self) -> Result<(String, u32), StorageError> {
        let folded = self.state.folded(&StreamId::Installation)?;
        match &*folded.state {
            StreamState::Installation(Some(installation)) => {
                Ok((installation.history.clone(), installation.feature_level))
            }
            _ => Ok((String::new(), 0)),
        }
    }

    pub(crate) fn members_here(&self, member: &JoinedNode) -> Vec<MemberStatus> {
        let (voters, members) = (member.voters(), member.members());
        let leader = member.leader().map(|(leader, _)| leader);
        let leads = leader == Some(member.identity.node);
        let last = member.last_log_index();
        let own = self.own_report();
        let describe = |(node, at): (u64, crate::raft_types::Member)| {
            let this_node = node == member.identity.node;
            let (report, about) = if this_node {
                (Some(own.clone()), Some(self.about()))
            } else {
                let peer = member.peers.get(node);
                let heard = peer.filter(|peer| peer.connected && leads);
                (heard.map(|peer| peer.report), member.peers.about(node).filter(|_| leads))
            };
            let report = report.as_ref();
            MemberStatus {
                node,
                name: at.name,
                address: at.address,
                role: match at.role {
                    _ if voters.contains(&node) => MemberRole::Voter,
                    NodeRole::Reader => MemberRole::Reader,
                    NodeRole::Voter => MemberRole::Learner,
                },
                leader: leader == Some(node),
                this_node,
                sequence: report.map(|report| report.sequence),
                lag_entries: report.map(|report| report.applied_index.lag_behind(last)),
                ready: report.map(|report| report.ready).or(leads.then_some(false)),
                draining: report.is_some_and(|report| report.draining),
                release: about.as_ref().map(|about| about.release.clone()),
                config_hash: about.as_ref().and_then(|about| about.config_hash.clone()),
                feature_level_max: about.map(|about| about.feature_level_max),
                free_disk_bytes: report.and_then(|report| report.free_disk_bytes),
                cached_crates: report.and_then(|report| report.cached_crates),
                missing_crates: report.and_then(|report| report.missing_crates),
                disk: report.map(|report| report.disk).unwrap_or_default(),
                diagnosis: report.map(|report| report.diagnosis.clone()).unwrap_or_default(),
                clock_offset_seconds: report.map_or(0, |_| self.clock_offset_seconds(member, node)),
                certificate_expires_at_ms: report
                    .and_then(|report| report.certificate_expires_at_ms),
            }
        };
        members.into_iter().map(describe).collect()
    }
}
