//! A node: what it consists of, how it starts Raft, and how it stops.

mod checked_json;
pub(crate) mod downloads;
pub(crate) mod gauges;
pub(crate) mod integrity;
pub(crate) mod leadership;
pub(crate) mod membership;
pub(crate) mod peer_requests;
pub(crate) mod serving;
pub(crate) mod startup;
mod ticker;
pub(crate) mod write;

use std::io;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use cratekeeper_faults::point;
use cratekeeper_state::clock::millis;
use cratekeeper_state::{LogIndex, ReadFailures, State, background_error};
use openraft::async_runtime::WatchReceiver;
use openraft::{Config, SnapshotPolicy};
use parking_lot::Mutex;
use rocksdb::DB;
use tokio::sync::watch;
use tokio::time::{Instant, timeout};
use tokio_util::sync::CancellationToken;

use crate::api::{
    DownloadersReader, DownloadsReader, Failure, NodeOptions, RaftOptions, StartError,
};
use crate::cookie_key::CookieKey;
use crate::disk_condition::{DiskCondition, PendingWrites};
use crate::disk_space::Room;
use crate::identity::Identity;
use crate::node::integrity::corruption;
use crate::node::integrity::corruption::{corruption_message, while_starting};
use crate::node::leadership::attended_log::AttendedLog;
use crate::node::leadership::leader::NamedLeader;
use crate::node::membership::removal_notice::Notices;
use crate::node::serving::observing::SharedServingState;
use crate::node::startup::background;
use crate::node::startup::raft_thread::RaftThread;
use crate::node::write::lanes::Lanes;
use crate::node_file::NodeFile;
use crate::peer::{AppliedReport, Dialer, NewestVote, PeerHost, PeerNetwork, Peers};
use crate::raft::Raft;
use crate::raft::log_store::LogStore;
use crate::raft::proposals::Proposals;
use crate::raft::state_machine::StateMachine;
use crate::raft_types::{self, RaftRows};
use crate::read_lease::ReadLease;
use crate::serving::Observation;
use crate::snapshot::Snapshots;
use cratekeeper_base::with_causes;

const STOP_TIMEOUT: Duration = Duration::from_secs(10);

/// Everything that a node has from its first start on, even before it is in a cluster.
pub(crate) struct Node {
    options: NodeOptions,
    file: Arc<Mutex<NodeFile>>,
    state: Arc<State>,
    /// The log, until Raft takes it over.
    log: Mutex<Option<LogStore>>,
    log_database: Weak<DB>,
    member: OnceLock<JoinedNode>,
    host: Arc<PeerHost>,
    has_peer_port: bool,
    dialer: Dialer,
    reports: watch::Sender<AppliedReport>,
    lanes: Lanes,
    /// What has failed while reading the Raft log.
    log_failures: ReadFailures,
    serving: SharedServingState,
    /// Free space on the disk of the data directory.
    room: watch::Sender<Room>,
    pub(crate) writes: PendingWrites,
    /// An idle node writes nothing to its blob storage. Without a test, it would never learn that it shares another node's fault.
    wants_write_test: AtomicBool,
    /// The committed membership has contained this node since its start. If it no longer does, the node was removed.
    was_member: AtomicBool,
    /// Held while this node, as the leader, removes a member.
    removing: tokio::sync::Mutex<()>,
    /// Announcements that this node will be removed.
    removal_notices: Mutex<Notices>,
    /// Set by the server, which counts downloads.
    downloads_reader: Mutex<Option<DownloadsReader>>,
    downloaders_reader: Mutex<Option<DownloadersReader>>,
    failure: watch::Sender<Option<Failure>>,
    stopping: CancellationToken,
    thread: RaftThread,
}

/// What only a member of a cluster has.
pub(crate) struct JoinedNode {
    identity: Identity,
    raft: Raft,
    newest_vote: NewestVote,
    proposals: Proposals,
    peers: Arc<Peers>,
    network: PeerNetwork,
    snapshots: Arc<Snapshots>,
    named: Mutex<Option<NamedLeader>>,
}

impl JoinedNode {
    /// Raft's metrics at this moment. They are cloned, because Raft cannot update them while they are borrowed, and a second borrow in the
    /// meantime would block Raft forever.
    pub(crate) fn metrics(&self) -> raft_types::Metrics {
        self.raft.metrics().borrow_watched().clone()
    }
}

impl Node {
    pub(crate) fn member(&self) -> Option<&JoinedNode> {
        self.member.get()
    }

    pub(crate) fn is_leader(&self) -> bool {
        self.member().is_some_and(JoinedNode::leads)
    }

    pub(crate) fn state(&self) -> &State {
        &self.state
    }

    pub(crate) fn lease(&self) -> &ReadLease {
        &self.host.lease
    }

    pub(crate) fn cookie_key(&self) -> &CookieKey {
        &self.host.cookie_key
    }

    /// Database of the log, while Raft has it open. Only read from it.
    pub(crate) fn log_database(&self) -> Option<Arc<DB>> {
        self.log_database.upgrade()
    }

    /// Opens the snapshots and starts Raft as `identity`. Runs on the Raft runtime, and only once for each node.
    pub(crate) async fn start_raft(
        self: &Arc<Node>,
        identity: Identity,
    ) -> Result<&JoinedNode, StartError> {
        let data_dir = &self.options.data_dir;
        let log = self
            .log
            .lock()
            .take()
            .ok_or_else(|| StartError::Refused("this node is already a member".to_owned()))?;
        log.belong_to(&identity).await.map_err(|error| {
            while_starting(data_dir, "compare the file NODE with the log", error)
        })?;
        let snapshots = Snapshots::open(&data_dir.join("snapshots"), &identity.cluster)
            .map_err(|error| while_starting(data_dir, "open the snapshots", error))?;
        let snapshots = Arc::new(snapshots);
        self.check_what_the_log_needs(&log, &snapshots)?;
        let peers = Peers::new(self.host.lease.timeouts);
        let (dialer, delays) = (self.dialer.clone(), self.host.delays.clone());
        let network = PeerNetwork::new(dialer, identity.clone(), peers.clone(), delays.clone())
            .with_snapshot_rate(self.options.snapshot_bytes_per_second);
        let machine =
            StateMachine::new(self.state.clone(), snapshots.clone(), delays, log.writes());
        let newest_vote = NewestVote::new(log.vote());
        let config = raft_config(&identity.cluster, &self.options.raft)?;
        let raft = Raft::new(
            identity.node,
            Arc::new(config),
            network.clone(),
            AttendedLog::new(log, self, newest_vote.clone()),
            machine,
        )
        .await
        .map_err(|error| self.raft_does_not_start(&error))?;
        let (proposals, grouping) = Proposals::new(raft.clone());
        self.keep_running("group proposals", grouping);
        let member = JoinedNode {
            identity,
            proposals,
            raft,
            newest_vote,
            peers,
            network,
            snapshots,
            named: Mutex::default(),
        };
        if self.member.set(member).is_err() {
            return Err(StartError::Refused("this node is already a member".to_owned()));
        }
        let member = self
            .member()
            .ok_or_else(|| StartError::Refused("the member was just set".to_owned()))?;
        self.observe(Observation::RaftStarted);
        self.serve_members(member);
        background::start(self);
        Ok(member)
    }

    /// Checks that no entries are missing between the state and the log. The log begins after a snapshot of the state, so a state that ends
    /// earlier has lost data.
    fn check_what_the_log_needs(
        &self,
        log: &LogStore,
        snapshots: &Snapshots,
    ) -> Result<(), StartError> {
        let applied = self
            .state
            .live()
            .applied()
            .map_err(|error| while_starting(&self.options.data_dir, "read the state", error))?;
        // Applying does not wait for this node's own log, so a power cut can cause this. So can a disk that does not really sync. openraft
        // closes the gap with a snapshot, but the operator should know.
        if log.last() < applied {
            tracing::warn!(?applied, log = ?log.last(), "the Raft log ends before the last applied entry: the last shutdown was not clean");
        }

        let in_snapshot = snapshots.newest().and_then(|newest| newest.meta.last_log_id);
        let (have, begins) = (applied.max(in_snapshot), log.purged());
        if begins <= have {
            return Ok(());
        }
        let found = format!(
            "the Raft log starts after {begins:?}, but the state and the snapshot end at {have:?}"
        );
        let message = corruption_message(&self.options.data_dir, &found);
        Err(StartError::Refused(message))
    }

    /// openraft keeps the message of a storage error but not its source. So this looks for corruption that the stores have found.
    fn raft_does_not_start(&self, error: &(dyn std::error::Error + 'static)) -> StartError {
        match self.damage() {
            Some(found) => StartError::Refused(corruption_message(&self.options.data_dir, &found)),
            None => storage("start Raft", io::Error::other(with_causes(error))),
        }
    }

    /// Corruption found so far while reading the stores.
    pub(crate) fn damage(&self) -> Option<String> {
        let of_log = || Some(format!("the Raft log: {}", self.log_failures.corruption()?));
        let of_state = || Some(format!("the state: {}", self.state.damage()?));
        of_log().or_else(of_state)
    }

    /// The last I/O error while reading the stores, unless a scrub has passed since then.
    pub(crate) fn read_error(&self) -> Option<String> {
        self.log_failures.io_error().or_else(|| self.state.live().failures().io_error())
    }

    /// Returns the error if a flush or compaction of one of the stores has failed. Also records the error if it is corruption.
    pub(crate) fn meet_background_errors(&self) -> io::Result<()> {
        let live = self.state.live();
        background_error(live.raw()).inspect_err(|error| live.failures().note(error))?;
        match self.log_database() {
            Some(log) => background_error(&log).inspect_err(|error| self.log_failures.note(error)),
            None => Ok(()),
        }
    }

    /// Permanently stops the node if data on its disk is corrupt. The other nodes continue to serve.
    pub(crate) fn stop_if_corrupt(&self) -> bool {
        let Some(found) = self.damage() else {
            return false;
        };
        corruption::mark(&self.options.data_dir, &found);
        let message = corruption_message(&self.options.data_dir, &found);
        self.fail(Failure::Refused(message));
        true
    }

    /// Progress and condition of this node at this moment.
    pub(crate) fn own_report(&self) -> AppliedReport {
        let progress = *self.state.progress().borrow();
        let reported = self.reports.borrow().clone();
        AppliedReport {
            applied_index: progress.applied,
            sequence: progress.sequence,
            ready: self.readiness().ready,
            draining: self.serving().is_draining(),
            disk: self.disk(),
            diagnosis: self.diagnosis(),
            cannot_call_leader: self.cannot_call_leader(),
            ..reported
        }
    }

    /// Reports the progress and the readiness of this node to the leader.
    pub(crate) fn report(&self) {
        let report = self.own_report();
        self.reports.send_if_modified(|current| std::mem::replace(current, report) != *current);
    }

    /// Returns when the state here has reached `sequence`, or at `deadline`.
    pub(crate) async fn wait_sequence(&self, sequence: u64, deadline: Instant) -> bool {
        let mut reached = self.state.sequence();
        tokio::time::timeout_at(deadline, reached.wait_for(|here| *here >= sequence))
            .await
            .is_ok_and(|waited| waited.is_ok())
    }

    /// Returns when the state here has applied the log up to `index`, or at `deadline`.
    pub(crate) async fn wait_applied(&self, index: LogIndex, deadline: Instant) -> bool {
        let mut reached = self.state.progress();
        tokio::time::timeout_at(deadline, reached.wait_for(|here| here.applied >= index))
            .await
            .is_ok_and(|waited| waited.is_ok())
    }

    /// Records why the process must exit. Only the first reason counts.
    pub(crate) fn fail(&self, why: Failure) {
        if matches!(why, Failure::Refused(_)) {
            self.observe(Observation::Refused);
        }
        self.failure.send_if_modified(|failure| {
            let first = failure.is_none();
            failure.get_or_insert(why);
            first
        });
    }

    /// See `Cluster::failed`.
    pub(crate) async fn failed(&self) -> Failure {
        let mut failure = self.failure.subscribe();
        let why = match failure.wait_for(Option::is_some).await {
            Ok(why) => why.clone(),
            Err(_) => None,
        };
        why.unwrap_or_else(|| Failure::Broken("the node is gone".to_owned()))
    }

    /// Sleeps, and returns false as soon as the node stops.
    pub(crate) async fn runs_after(&self, pause: Duration) -> bool {
        timeout(pause, self.stopping.cancelled()).await.is_err()
    }

    /// See `Cluster::shutdown`.
    pub(crate) async fn shutdown(&self) {
        self.stopping.cancel();
        if let Some(member) = self.member()
            && timeout(STOP_TIMEOUT, member.raft.shutdown()).await.is_err()
        {
            tracing::warn!("Raft did not stop in time");
        }
        point!("stop-raft-stopped");
        if self.disk() >= DiskCondition::Slow {
            tracing::warn!("the disk does not respond; the next start replays the log");
        } else if let Err(error) = self.state.live().flush() {
            tracing::warn!(%error, "cannot flush the state; the next start replays the log");
        }
        point!("stop-flushed");
    }
}

fn raft_config(cluster: &str, options: &RaftOptions) -> Result<Config, StartError> {
    let config = Config {
        cluster_name: cluster.to_owned(),
        heartbeat_interval: millis(options.heartbeat),
        election_timeout_min: millis(options.election_min),
        election_timeout_max: millis(options.election_max),
        enable_pre_vote: Some(true),
        // A restarted leader would campaign without a pre-vote, and could depose its successor.
        enable_leader_restore: Some(false),
        snapshot_policy: SnapshotPolicy::LogsSinceLast(options.snapshot_entries),
        max_in_snapshot_log_to_keep: options.keep_entries,
        purge_batch_size: 4_096,
        install_snapshot_timeout: 60_000,
        // See `Delays::allows_heartbeat`.
        quorum_loss_probe_interval: None,
        ..Config::default()
    };
    config
        .validate()
        .map_err(|error| StartError::Refused(format!("the Raft timings are inconsistent: {error}")))
}

pub(crate) fn storage(
    what: &str,
    source: impl std::error::Error + Send + Sync + 'static,
) -> StartError {
    StartError::Storage { what: what.to_owned(), source: Box::new(source) }
}
