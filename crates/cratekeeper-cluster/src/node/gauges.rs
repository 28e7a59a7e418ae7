//! Measurements of a node, taken on request: Raft, both databases, and the disk below them. The caller gives the metrics their names.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use cratekeeper_base::spawn_blocking;
use cratekeeper_state::{Family, search};
use openraft::Instant as _;
use openraft::type_config::alias::SerdeInstantOf;
use rocksdb::properties as property;
use rocksdb::{ColumnFamily, DB};

use crate::api::MemberRole;
use crate::condition::Diagnosis;
use crate::disk_condition::DiskCondition;
use crate::disk_space::bytes_below;
use crate::node::{JoinedNode, Node};
use crate::raft_types::TypeConfig;

/// Measurements at one moment. Parts that cannot be read are left out.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Gauges {
    /// `None` while the node is in no cluster.
    pub raft: Option<RaftGauges>,
    /// Sequence of the newest event applied on this node.
    pub sequence: u64,
    /// Sequence of the newest event that search covers. Equal to `sequence`, except while search is prepared after an upgrade.
    pub search_sequence: Option<u64>,
    pub databases: Vec<DatabaseGauges>,
    pub disk: Option<DiskGauges>,
    pub disk_stalled: bool,
    pub diagnosis: Diagnosis,
    /// See `MemberStatus::clock_offset_seconds`.
    pub clock_offset_seconds: i64,
    /// Total size of the files in each subdirectory of the data directory, in bytes. A file that two of them share by a hard link counts in
    /// both.
    pub directories: Vec<(&'static str, u64)>,
}

/// Raft as this node sees it. Indexes are 0 before the first entry.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct RaftGauges {
    pub term: u64,
    pub leader_known: bool,
    pub is_leader: bool,
    pub is_voter: bool,
    pub last_log: u64,
    /// Commit index, as last reported by the leader.
    pub committed: u64,
    pub applied: u64,
    pub snapshot: u64,
    pub purged: u64,
    /// Number of members in each role.
    pub members: Vec<(MemberRole, usize)>,
    /// Time since a quorum last confirmed this leader. Only set on a leader.
    pub quorum_ack_age: Option<Duration>,
    /// Only filled on a leader.
    pub peers: Vec<PeerGauges>,
}

/// Another member, as the leader sees it.
#[derive(Debug, Clone, PartialEq)]
pub struct PeerGauges {
    pub node: u64,
    /// Entries of the leader's log that the peer is not known to have.
    pub lag: u64,
    /// Time since it last answered a heartbeat or an append. `None` if it has not answered since this node became the leader.
    pub heard: Option<Duration>,
    /// An append stream to it is open, and the peer sends its reports.
    pub connected: bool,
}

/// One RocksDB database, with all its column families.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct DatabaseGauges {
    /// `state` or `raftlog`.
    pub name: &'static str,
    pub block_cache_bytes: u64,
    pub memtable_bytes: u64,
    pub table_bytes: u64,
    pub table_files: u64,
    /// Estimated number of bytes that compaction still has to rewrite.
    pub pending_compaction_bytes: u64,
    pub running_compactions: u64,
    pub running_flushes: u64,
    /// Number of failed flushes and compactions since the database was opened.
    pub background_errors: u64,
    /// Writes wait until compaction has caught up.
    pub writes_stopped: bool,
    /// Limit that RocksDB currently sets for writes, in bytes per second. 0 means no limit.
    pub delayed_write_rate: u64,
}

/// The file system of the data directory.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DiskGauges {
    pub size_bytes: u64,
    /// Space that a process without privileges can use.
    pub free_bytes: u64,
}

/// Prometheus waits for 10 seconds by default.
const DISK_TIMEOUT: Duration = Duration::from_secs(5);
const DIRECTORIES: [&str; 4] = ["raftlog", "state", "snapshots", "incoming"];

impl Node {
    /// See `Cluster::gauges`.
    pub(crate) async fn gauges(self: &Arc<Node>) -> Gauges {
        let mut gauges = Gauges {
            raft: self.member().map(|member| self.raft_gauges(member)),
            sequence: self.state.progress().borrow().sequence,
            disk_stalled: self.disk() == DiskCondition::Stalled,
            diagnosis: self.diagnosis(),
            clock_offset_seconds: self
                .member()
                .map_or(0, |it| self.clock_offset_seconds(it, it.identity.node)),
            ..Gauges::default()
        };
        if gauges.disk_stalled {
            return gauges;
        }

        let node = self.clone();
        let measured = spawn_blocking(move || {
            let data_dir = &node.options.data_dir;
            let bytes = |name| (name, bytes_below(&data_dir.join(name)));
            (
                search::newest_indexed(&node.state.live()).unwrap_or_default(),
                node.databases(),
                disk(data_dir),
                DIRECTORIES.map(bytes).to_vec(),
            )
        });
        if let Ok(Ok((search_sequence, databases, disk, directories))) =
            tokio::time::timeout(DISK_TIMEOUT, measured).await
        {
            gauges.search_sequence = Some(search_sequence);
            gauges.databases = databases;
            gauges.disk = disk;
            gauges.directories = directories;
        }
        gauges
    }

    fn raft_gauges(&self, member: &JoinedNode) -> RaftGauges {
        let metrics = member.metrics();
        let last_log = metrics.last_log_index.unwrap_or(0);
        let mut members: Vec<(MemberRole, usize)> = Vec::new();
        for status in self.members_here(member) {
            match members.iter_mut().find(|(role, _)| *role == status.role) {
                Some((_, count)) => *count += 1,
                None => members.push((status.role, 1)),
            }
        }
        let me = member.identity.node;
        let heartbeats = metrics.heartbeat.unwrap_or_default();
        let replication = metrics.replication.unwrap_or_default();
        let others = replication.into_iter().filter(|(node, _)| *node != me);
        let peers = others.map(|(node, matched)| PeerGauges {
            node,
            lag: last_log.saturating_sub(matched.map_or(0, |id| id.index)),
            heard: heartbeats.get(&node).copied().flatten().map(age),
            connected: member.peers.get(node).is_some_and(|peer| peer.connected),
        });
        let committed = metrics.cluster_committed.max(metrics.local_committed);
        RaftGauges {
            term: metrics.current_term,
            leader_known: self.known_leader(member).is_some(),
            is_leader: member.leads(),
            is_voter: member.voters().contains(&me),
            last_log,
            committed: committed.map_or(0, |id| id.index),
            applied: metrics.last_applied.map_or(0, |id| id.index),
            snapshot: metrics.snapshot.map_or(0, |id| id.index),
            purged: metrics.purged.map_or(0, |id| id.index),
            members,
            quorum_ack_age: member.quorum_age(),
            peers: peers.collect(),
        }
    }

    fn databases(&self) -> Vec<DatabaseGauges> {
        let live = self.state.live();
        let families: Vec<&ColumnFamily> =
            Family::ALL.map(|family| live.family(family).ok()).into_iter().flatten().collect();
        // All column families share one cache, so only one of each database is counted.
        let cached = families.iter().take(1).copied().collect();
        let mut databases = vec![database("state", live.raw(), &families, cached)];
        if let Some(log) = self.log_database() {
            let names = crate::raft::log_rows::FAMILIES;
            let families: Vec<&ColumnFamily> =
                names.iter().filter_map(|name| log.cf_handle(name)).collect();
            let cached = families.iter().take(1).copied().collect();
            databases.push(database("raftlog", &log, &families, cached));
        }
        databases
    }
}

fn database(
    name: &'static str,
    db: &DB,
    families: &[&ColumnFamily],
    cached: Vec<&ColumnFamily>,
) -> DatabaseGauges {
    let one = |family: &ColumnFamily, name: &property::PropName| {
        let value = db.property_int_value_cf(&family, name);
        value.ok().flatten().unwrap_or(0)
    };
    let sum = |name| families.iter().map(|family| one(family, name)).sum();
    // These values are for the whole database, so any family returns the same.
    let of_database = |name| families.first().map_or(0, |family| one(family, name));
    let table_files = db.live_files().map_or(0, |files| files.len() as u64);
    DatabaseGauges {
        name,
        block_cache_bytes: cached
            .into_iter()
            .map(|family| one(family, property::BLOCK_CACHE_USAGE))
            .sum(),
        memtable_bytes: sum(property::CUR_SIZE_ALL_MEM_TABLES),
        table_bytes: sum(property::TOTAL_SST_FILES_SIZE),
        table_files,
        pending_compaction_bytes: sum(property::ESTIMATE_PENDING_COMPACTION_BYTES),
        running_compactions: of_database(property::NUM_RUNNING_COMPACTIONS),
        running_flushes: of_database(property::NUM_RUNNING_FLUSHES),
        background_errors: of_database(property::BACKGROUND_ERRORS),
        writes_stopped: of_database(property::IS_WRITE_STOPPED) != 0,
        delayed_write_rate: of_database(property::ACTUAL_DELAYED_WRITE_RATE),
    }
}

pub(crate) fn age(moment: SerdeInstantOf<TypeConfig>) -> Duration {
    moment.elapsed()
}

fn disk(directory: &Path) -> Option<DiskGauges> {
    let stats = rustix::fs::statvfs(directory).ok()?;
    Some(DiskGauges {
        size_bytes: stats.f_blocks * stats.f_frsize,
        free_bytes: stats.f_bavail * stats.f_frsize,
    })
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn bytes_are_counted_at_any_depth() {
        let directory = tempfile::tempdir().expect("a directory");
        fs::create_dir(directory.path().join("inner")).expect("a directory");
        fs::write(directory.path().join("a"), [0; 10]).expect("a file");
        fs::write(directory.path().join("inner/b"), [0; 5]).expect("a file");
        assert_eq!(bytes_below(directory.path()), 15);
        assert_eq!(bytes_below(&directory.path().join("absent")), 0);
        let disk = disk(directory.path()).expect("a file system");
        assert!(disk.free_bytes <= disk.size_bytes);
    }
}
