//! Starts a node: checks and opens its data directory before it serves anything, and gives the peer service what it needs.

use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use cratekeeper_state::{LogIndex, STATE_FORMAT, State};
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use crate::api::{
    Failure, MembershipError, NodeOptions, PEER_CERTIFICATES_MISSING, Start, StartError, StoreUse,
};
use crate::cookie_key::CookieKey;
use crate::delays::Delays;
use crate::disk_space;
use crate::node::integrity::corruption::while_starting;
use crate::node::membership::feature_level;
use crate::node::serving::observing::SharedServingState;
use crate::node::startup::raft_thread::RaftThread;
use crate::node::startup::restore::check_unfinished;
use crate::node::startup::volume::{certificates, open_volume};
use crate::node::{Node, storage};
use crate::node_file::NodeFile;
use crate::peer::{self, AppliedReport, BoundPeer, Dialer, PeerCertificates, PeerHost};
use crate::raft::log_store::LogStore;
use crate::raft_types::RaftRows;
use crate::read_lease::{LeaseTimeouts, ReadLease};

const SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(600);
const TRIGGER_INTERVAL: Duration = Duration::from_millis(500);
const PURGE_TIMEOUT: Duration = Duration::from_secs(5);

struct Stores {
    log: LogStore,
    state: State,
}

/// Returns `None` for a node that needs no peer port. In plain text, whoever reaches that port can join, and become an administrator.
fn peer_listen(options: &NodeOptions, state: &State) -> Result<Option<SocketAddr>, StartError> {
    if options.expects_peers {
        return Ok(Some(options.peer_listen));
    }
    let stored = state.live().membership();
    let stored =
        stored.map_err(|error| while_starting(&options.data_dir, "read the members", error))?;
    if stored.membership().nodes().count() > 1 {
        return Err(StartError::Refused(PEER_CERTIFICATES_MISSING.to_owned()));
    }

    tracing::info!("the peer port stays closed, because this node is alone");
    Ok(None)
}

async fn bind(listen: Option<SocketAddr>) -> Result<Option<BoundPeer>, StartError> {
    let Some(listen) = listen else { return Ok(None) };
    let bound = peer::bind(listen).await.map_err(|error| {
        StartError::Refused(format!("cannot listen on peer address {listen}: {error}"))
    })?;
    Ok(Some(bound))
}

impl Node {
    pub(crate) async fn start(options: NodeOptions) -> Result<Arc<Node>, StartError> {
        let thread =
            RaftThread::start().map_err(|error| storage("start the Raft runtime", error))?;
        let file = open_volume(&options.data_dir)?;
        let founds = matches!(options.start, Start::Found { .. });
        check_unfinished(&options.data_dir, &file, founds && options.restore.is_some())?;
        let tls = certificates(&options, &file)?;
        // Create both before NODE names a node. After that, a missing one means that the volume has lost data.
        let data_dir = &options.data_dir;
        let log = LogStore::open(&data_dir.join("raftlog"))
            .map_err(|error| while_starting(data_dir, "open the Raft log", error))?;
        let state = State::open(
            &data_dir.join("state"),
            options.folded_crates_max,
            options.index_cache_bytes,
        )
        .map_err(|error| while_starting(data_dir, "open the state", error))?;
        feature_level::check(&state, &options)?;

        // Connections and the peer service run on the Raft runtime, even if tasks of another runtime use them.
        let (listen, dialer_tls) = (peer_listen(&options, &state)?, tls.clone());
        let bound = thread.spawn(async move { (bind(listen).await, Dialer::new(dialer_tls)) });
        let (bound, dialer) = bound
            .await
            .map_err(|error| storage("start the peer service", io::Error::other(error)))?;
        let bound = bound?;

        let node = Node::new(options, file, Stores { log, state }, dialer, thread, bound.is_some());
        let host = node.host.clone();
        if let Some(tls) = &tls {
            node.watch_certificates(tls.clone());
        }
        // Clients can upload tarballs before this node is a member.
        node.options.tarball_store.restrict(&StoreUse::NotCompared);
        if let Some(bound) = bound {
            node.keep_running("answer other nodes", bound.serve(host, tls));
        }
        let entering = node.clone();
        node.keep_running("enter the cluster", async move {
            if let Err(why) = entering.enter().await
                && !entering.stopping.is_cancelled()
            {
                entering.fail(Failure::Refused(why));
            }
        });
        Ok(node)
    }

    fn watch_certificates(self: &Arc<Node>, certificates: Arc<PeerCertificates>) {
        let stopping = self.stopping.clone();
        self.keep_running("reload certificates", async move {
            tokio::select! {
                () = stopping.cancelled() => {}
                () = certificates.reload() => {}
            }
        });
    }

    fn new(
        options: NodeOptions,
        file: NodeFile,
        stores: Stores,
        dialer: Dialer,
        thread: RaftThread,
        has_peer_port: bool,
    ) -> Arc<Node> {
        let reports = watch::Sender::new(AppliedReport::default());
        let stopping = CancellationToken::new();
        let room = disk_space::watched(&options.data_dir, options.disk_reserve_bytes);
        let file = Arc::new(Mutex::new(file));
        let host = Arc::new(PeerHost {
            file: file.clone(),
            name: options.name.clone(),
            config_hash: options.config_hash.clone(),
            feature_level_max: feature_level::highest_supported(&options),
            state_format: STATE_FORMAT,
            incoming: options.data_dir.join("incoming"),
            progress: stores.state.progress(),
            condition: reports.subscribe(),
            lease: ReadLease::new(LeaseTimeouts::new(options.raft.heartbeat)),
            cookie_key: CookieKey::random(),
            delays: Arc::new(Delays::new(options.raft.election_min, options.raft.election_max)),
            room: room.subscribe(),
            invitations: watch::Sender::new(None),
            stopping: stopping.clone(),
            joined: OnceLock::new(),
            receiving: Arc::default(),
            predecessor: None.into(),
        });
        Arc::new(Node {
            serving: SharedServingState::new(&options),
            room,
            writes: stores.log.writes(),
            options,
            file,
            state: Arc::new(stores.state),
            log_failures: stores.log.failures(),
            log_database: stores.log.database(),
            log: Mutex::new(Some(stores.log)),
            member: OnceLock::new(),
            host,
            has_peer_port,
            dialer,
            reports,
            lanes: Default::default(),
            wants_write_test: false.into(),
            was_member: false.into(),
            removing: tokio::sync::Mutex::default(),
            removal_notices: Mutex::default(),
            downloads_reader: Mutex::default(),
            downloaders_reader: Mutex::default(),
            failure: watch::Sender::new(None),
            stopping,
            thread,
        })
    }

    /// See `Cluster::snapshot`.
    pub(crate) async fn snapshot(self: &Arc<Node>) -> Result<u64, MembershipError> {
        let member = self.member().ok_or(MembershipError::NoLeader)?;
        let refused = |error: &dyn std::error::Error| MembershipError::Refused(error.to_string());
        let LogIndex(wanted) = self.state.applied();
        let asked = Instant::now();
        let deadline = asked + SNAPSHOT_TIMEOUT;
        let index = loop {
            let trigger = member.raft.trigger();
            // Raft ignores this request while it builds an earlier snapshot, so the loop repeats it.
            trigger.snapshot().await.map_err(|error| refused(&error))?;
            let wait = member.raft.wait(Some(TRIGGER_INTERVAL));
            let made = wait.metrics(
                |metrics| metrics.snapshot.is_some_and(|id| wanted <= id.index),
                "the snapshot",
            );
            if let Ok(metrics) = made.await {
                break metrics.snapshot.map_or(wanted, |id| id.index);
            }
            if let Some(failure) = member.snapshots.failure()
                && asked <= failure.at
            {
                let why = format!("cannot create a snapshot: {}", failure.why);
                return Err(MembershipError::Refused(why));
            }
            if deadline < Instant::now() {
                return Err(MembershipError::Unfinished);
            }
        };
        let trigger = member.raft.trigger();
        trigger.purge_log(index).await.map_err(|error| refused(&error))?;
        let wait = member.raft.wait(Some(PURGE_TIMEOUT));
        let purged =
            wait.metrics(|metrics| metrics.purged.is_some_and(|id| index <= id.index), "the purge");
        if purged.await.is_err() {
            tracing::info!(index, "the log will be purged once no follower is receiving it");
        }
        Ok(index)
    }
}
