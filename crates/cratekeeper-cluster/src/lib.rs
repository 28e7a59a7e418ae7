//! A replicated and durable history of events with projections, built on openraft and RocksDB. The server uses it through [`Cluster`]. Code
//! outside this crate never names a type of Raft or RocksDB.

// The futures of this crate nest deeper than the default allows when cargo only checks it.
#![recursion_limit = "256"]

#[cfg(test)]
mod access_tests;
mod api;
pub mod certificates;
mod clock;
mod cluster;
#[cfg(test)]
mod cluster_tests;
mod condition;
mod cookie_key;
mod delays;
mod disk_condition;
mod disk_space;
mod fitness;
#[cfg(test)]
mod fitness_tests;
mod identity;
#[cfg(test)]
mod image_tests;
mod leader_task;
mod net;
mod node;
mod node_file;
mod peer;
mod raft;
mod raft_types;
mod read;
mod read_lease;
#[cfg(test)]
mod read_lease_tests;
#[cfg(test)]
mod restore_tests;
mod running_time;
mod serving;
#[cfg(feature = "simulation")]
mod simulated_calls;
#[cfg(feature = "simulation")]
mod simulated_disk;
#[cfg(feature = "simulation")]
pub mod simulation;
mod snapshot;
#[cfg(test)]
mod version_log_tests;

pub use api::*;
pub use cluster::{Cluster, ImmediateRead, rebuild};
pub use condition::{Diagnosis, Fault};
pub use cratekeeper_state::{Replay, ReplayError};
pub use disk_condition::DiskCondition;
pub use leader_task::{LeaderTask, LeaderTurn, Timer};
pub use node::integrity::offline::{EntryId, StoppedNode, VolumeReport};
pub use node::integrity::progress::recorded_sequence;
pub use node::membership::removal_notice::RemovalNotice;
pub use node::startup::restore::{has_node, restore, was_interrupted};
pub use node::startup::volume::needs_another_volume;
pub use peer::check_peer_certificate;
pub use read::ReadView;
pub use serving::{Admission, BuildOutlook, Reason, RequestKind};

/// Release of this node, as reported to other nodes.
pub const RELEASE: &str = env!("CARGO_PKG_VERSION");
pub use node::gauges::{DatabaseGauges, DiskGauges, Gauges, PeerGauges, RaftGauges};
