//! Founds a cluster from a backup. The node builds the new state from the records, next to the live one, and verifies it. Then the new
//! state becomes the live one, like an installed snapshot. The Raft log begins after it, so every node that joins receives a snapshot. The
//! file `data/RESTORING` exists from before the first record until the volume belongs to a node. Until then, the node does not serve.

use std::io;
use std::path::Path;
use std::sync::Arc;

use cratekeeper_base::spawn_blocking;
use cratekeeper_domain::{
    Actor, Installation, InstallationEvent, NEWEST_LEVEL, RequestId, StreamId, StreamState,
    continue_restored_history, issue_after_restore,
};
use cratekeeper_faults::point;
use cratekeeper_state::{
    META_APPLIED, META_MEMBERSHIP, Replay, ReplayError, State, StorageError, sync_directory,
    write_durably,
};
use cratekeeper_wire::{Append, decode_append, encode_append, pb};
use futures::FutureExt;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use prost::Message;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use crate::api::{
    NodeOptions, NodeRole, Restore, RestoreOutcome, Start, StartError, StoreOwner, StoreProblem,
};
use crate::clock::now_ms;
use crate::node::startup::lookup::ask_who_is_there;
use crate::node::startup::volume::{Volume, certificates, open_volume};
use crate::node::storage;
use crate::node_file::NodeFile;
use crate::peer::Dialer;
use crate::raft::log_store::LogStore;
use crate::raft_types::convert;
use crate::raft_types::{Member, Membership, StoredMembership};
use cratekeeper_base::with_causes;

const FILE_NAME: &str = "RESTORING";
/// The restored state looks as if it came from a single log entry, with this term and index.
const RESTORED_TERM: u64 = 1;
const RESTORED_INDEX: u64 = 1;

/// Contents of `data/RESTORING`: the history that this volume will hold.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Restoring {
    format: u32,
    /// Id of the new history. It is chosen only once: the tarball store may already be claimed for it when the node crashes.
    history: String,
}

/// Whether the data directory already belongs to a node. False if it does not exist.
pub fn has_node(data_dir: &Path) -> io::Result<bool> {
    NodeFile::has_node(data_dir)
}

/// Whether a restore into this directory has begun and is not complete.
pub fn was_interrupted(data_dir: &Path) -> io::Result<bool> {
    Ok(Restoring::read(data_dir)?.is_some())
}

/// Restores a backup into an empty data directory, as the first node of a new cluster. `options.start` and `options.restore` describe them.
/// The node is not started. After a crash, the same call starts over. Until it has succeeded, no node serves from the directory.
pub fn restore(options: NodeOptions) -> BoxFuture<'static, Result<RestoreOutcome, StartError>> {
    found_from_backup(options).boxed()
}

async fn found_from_backup(options: NodeOptions) -> Result<RestoreOutcome, StartError> {
    let (Start::Found { cluster, peers, .. }, Some(restore)) = (&options.start, &options.restore)
    else {
        return Err(StartError::Refused(
            "only a node that bootstraps a cluster can start from a backup: set cluster.start = \"found\"".to_owned(),
        ));
    };
    if NodeFile::has_node(&options.data_dir)
        .map_err(|error| storage("read the file NODE", error))?
    {
        return Err(StartError::Refused(format!(
            "{} already belongs to a node of a cluster; restore the backup into an empty data directory",
            options.data_dir.display()
        )));
    }
    let file = open_volume(&options.data_dir)?;
    let dialer = Dialer::new(certificates(&options, &file)?);
    let others = ask_who_is_there(&dialer, &options, peers).await;
    if let Some((address, other)) = others.cluster {
        return Err(StartError::Refused(format!(
            "the peer at {address} is still in the cluster `{other}`: let this node join that cluster instead, or stop all of its nodes permanently"
        )));
    }
    let file = Mutex::new(file);
    let log = LogStore::open(&options.data_dir.join("raftlog"))
        .map_err(|error| storage("open the Raft log", error))?;
    let state = State::open(&options.data_dir.join("state"), 10, 1 << 20)
        .map_err(|error| storage("open the state", error))?;
    let state = Arc::new(state);
    let volume = Volume { options: &options, file: &file, state: &state, log };
    take_over(volume, restore, cluster).await.map_err(StartError::Refused)
}

/// Turns an empty volume into the first node of a cluster with the history of `restore`.
pub(crate) async fn take_over(
    volume: Volume<'_>,
    restore: &Restore,
    cluster: &str,
) -> Result<RestoreOutcome, String> {
    let data_dir = &volume.options.data_dir;
    let began = Instant::now();
    let owner = |history| StoreOwner { cluster: cluster.to_owned(), history, founder: None };
    let is_first_attempt = !was_interrupted(data_dir).map_err(|error| with_causes(&error))?;
    if let Some(check) = restore.check_store.as_ref().filter(|_| is_first_attempt) {
        check(owner(None)).await.map_err(|problem| problem.to_string())?;
    }
    let restoring = begin(&volume)?;
    point!("restore-marked");
    let (number, path) =
        volume.state.generations.next_path().map_err(|error| with_causes(&error))?;
    let founder = Founder {
        cluster: cluster.to_owned(),
        history: restoring.history.clone(),
        me: Member {
            address: volume.options.peer_address.clone(),
            incarnation: volume.file.lock().incarnation.clone(),
            name: volume.options.name.clone(),
            role: NodeRole::Voter,
        },
    };
    let (building, records) = (restore.clone(), (restore.records)());
    let built = spawn_blocking(move || {
        let mut replay = replay(&path, &building, records)?;
        let node = continue_history(&mut replay, &building, &founder)?;
        Ok::<_, String>((replay, node))
    });
    let (replay, node) = built.await.map_err(|error| error.to_string())??;
    point!("restore-folded");
    let now = crate::HistoryHead {
        cluster: cluster.to_owned(),
        history: restoring.history.clone(),
        sequence: replay.sequence(),
        chain: replay.chain(),
    };
    if let Err(problem) = (restore.claim_store)(owner(Some(restoring.history))).await {
        // After other failures, the store may be claimed for the history in the mark.
        if is_first_attempt && matches!(problem, StoreProblem::Refused(_)) {
            end(data_dir).map_err(|error| with_causes(&error))?;
        }
        return Err(problem.to_string());
    }
    point!("restore-claimed");
    let switched = replay.finish().and_then(|database| volume.state.switch(number, database));
    switched.map_err(|error| with_causes(&error))?;
    point!("restore-switched");
    let begins = convert::log_id_from_pb(&log_id(node));
    volume.log.begin_at(begins).await.map_err(|error| with_causes(&error))?;
    point!("restore-log-begun");
    volume.file.lock().become_node(data_dir, cluster, node).map_err(|error| with_causes(&error))?;
    end(data_dir).map_err(|error| with_causes(&error))?;
    tracing::info!(
        from = restore.from.history,
        history = now.history,
        events = restore.from.sequence,
        chain = hex::encode(restore.from.chain),
        ms = began.elapsed().as_millis(),
        "history restored"
    );
    Ok(RestoreOutcome { now, node })
}

struct Founder {
    cluster: String,
    history: String,
    me: Member,
}

/// Marks the volume with `RESTORING`. Refuses a volume that has a history, unless an interrupted restore left it there.
fn begin(volume: &Volume<'_>) -> Result<Restoring, String> {
    let data_dir = &volume.options.data_dir;
    if let Some(restoring) = Restoring::read(data_dir).map_err(|error| with_causes(&error))? {
        return Ok(restoring);
    }
    let head = volume.state.live().head();
    if head.map_err(|error| with_causes(&error))?.sequence > 0 {
        return Err(format!(
            "{} already contains a history; restore the backup into an empty data directory",
            data_dir.display()
        ));
    }
    let restoring = Restoring { format: 1, history: uuid::Uuid::new_v4().to_string() };
    let mut text = serde_json::to_vec_pretty(&restoring).map_err(|error| error.to_string())?;
    text.push(b'\n');
    write_durably(&data_dir.join(FILE_NAME), &text).map_err(|error| with_causes(&error))?;
    Ok(restoring)
}

/// Handles a `RESTORING` file when a node starts. If the volume belongs to a node, the restore was complete, and the file is removed.
/// Otherwise the backup must be restored again.
pub(crate) fn check_unfinished(
    data_dir: &Path,
    file: &NodeFile,
    again: bool,
) -> Result<(), StartError> {
    let unfinished = Restoring::read(data_dir)
        .map_err(|error| storage("read the file RESTORING", error))?
        .is_some();
    if !unfinished {
        return Ok(());
    }
    if file.node.is_some() {
        return end(data_dir).map_err(|error| storage("remove the file RESTORING", error));
    }
    if again {
        tracing::warn!("restarting an interrupted restore");
        return Ok(());
    }
    Err(StartError::Refused(format!(
        "a restore into {} was interrupted: run the same `cratekeeper restore` again, or empty the directory",
        data_dir.display()
    )))
}

fn end(data_dir: &Path) -> io::Result<()> {
    match std::fs::remove_file(data_dir.join(FILE_NAME)) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        _ => sync_directory(data_dir),
    }
}

impl Restoring {
    fn read(data_dir: &Path) -> io::Result<Option<Restoring>> {
        match std::fs::read(data_dir.join(FILE_NAME)) {
            Ok(bytes) => serde_json::from_slice(&bytes).map(Some).map_err(io::Error::other),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(error),
        }
    }
}

#[cfg(not(feature = "simulation"))]
fn next_batch(records: &mut crate::RecordBatches) -> Option<Result<Vec<bytes::Bytes>, String>> {
    records.blocking_recv()
}

/// In a simulation, all batches are there, and nothing may wait.
#[cfg(feature = "simulation")]
fn next_batch(records: &mut crate::RecordBatches) -> Option<Result<Vec<bytes::Bytes>, String>> {
    records.try_recv().ok()
}

/// Builds a state from all records of the backup, and verifies that the history ends where the manifest says.
fn replay(
    path: &Path,
    restore: &Restore,
    mut records: crate::RecordBatches,
) -> Result<Replay, String> {
    let failed = |error: ReplayError| with_causes(&error);
    let mut replay = Replay::create(path).map_err(failed)?;
    while let Some(batch) = next_batch(&mut records) {
        replay.extend(&batch?).map_err(failed)?;
        (restore.progress)(replay.sequence());
    }
    let wanted = &restore.from;
    if (replay.sequence(), replay.chain()) != (wanted.sequence, wanted.chain) {
        return Err(format!(
            "the restored history ends at sequence {} with the chain hash {}, but the backup should end at {} with {}",
            replay.sequence(),
            hex::encode(replay.chain()),
            wanted.sequence,
            hex::encode(wanted.chain)
        ));
    }
    Ok(replay)
}

/// Appends the events that describe the restore. Also writes what Raft expects to find: a membership of only this node, as of the first log
/// entry.
fn continue_history(
    replay: &mut Replay,
    restore: &Restore,
    founder: &Founder,
) -> Result<u64, String> {
    let failed = |error: StorageError| with_causes(&error);
    let installation = installation(replay).map_err(failed)?;
    // The backup may have been continued by another cluster after the last restored event.
    let restored = InstallationEvent::HistoryRestored {
        from_cluster: installation.cluster.clone(),
        from_history: installation.history.clone(),
        sequence: restore.from.sequence,
        chain: restore.from.chain,
        cluster: founder.cluster.clone(),
        history: founder.history.clone(),
    };
    let (node, mut events) =
        continue_restored_history(&installation, restored, &founder.me.incarnation);
    if let Some((login, token, hash)) = &restore.admin_token
        && !replay.knows_token(hash).map_err(failed)?
    {
        let stream = StreamId::Account(login.clone());
        let StreamState::Account(account) = replay.stream(&stream).map_err(failed)? else {
            return Err(format!("cannot read the account `{login}`"));
        };
        match issue_after_restore(account.as_deref(), login, token.clone(), *hash) {
            Ok(issued) => events.push(issued),
            Err(_) if restore.is_admin_token_optional => tracing::warn!(
                %login,
                "cannot add the configured admin token: this account is not an active administrator. Run `cratekeeper token recover LOGIN` for another one"
            ),
            Err(rejection) => return Err(rejection.sentence),
        }
    }
    let proposed = encode_append(&Append {
        read: Vec::new(),
        events,
        time_ms: now_ms(),
        actor: Actor::default(),
        request: RequestId(*uuid::Uuid::new_v4().as_bytes()),
        feature_level: NEWEST_LEVEL,
    });
    let proposed = decode_append(proposed).map_err(|error| with_causes(&error))?;
    replay.append(proposed).map_err(failed)?;
    begin_raft(replay, node, &founder.me).map_err(failed)?;
    Ok(node)
}

fn installation(replay: &mut Replay) -> Result<Installation, StorageError> {
    match replay.stream(&StreamId::Installation)? {
        StreamState::Installation(Some(installation)) => Ok(installation),
        _ => Err(StorageError::Damaged(
            "the backup ends before the bootstrap of its cluster".to_owned(),
        )),
    }
}

fn begin_raft(replay: &mut Replay, node: u64, me: &Member) -> Result<(), StorageError> {
    let applied = log_id(node);
    let members = std::collections::BTreeMap::from([(node, me.clone())]);
    let membership = Membership::new(vec![std::collections::BTreeSet::from([node])], members)
        .map_err(|error| StorageError::Damaged(error.to_string()))?;
    let stored = StoredMembership::new(Some(convert::log_id_from_pb(&applied)), membership);
    let stored = convert::stored_membership_to_pb(&stored);
    replay.put_meta(META_APPLIED, applied.encode_to_vec())?;
    replay.put_meta(META_MEMBERSHIP, stored.encode_to_vec())
}

fn log_id(node: u64) -> pb::peer::LogId {
    pb::peer::LogId { term: RESTORED_TERM, leader: node, index: RESTORED_INDEX }
}
