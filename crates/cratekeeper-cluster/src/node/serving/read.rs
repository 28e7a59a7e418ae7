//! Reads that must not return older data than the client has already seen: index files for a client with an ETag, and ReadIndex through the
//! leader.

use std::sync::Arc;
use std::time::Duration;

use cratekeeper_base::spawn_blocking;
use cratekeeper_domain::UpstreamCrateId;
use cratekeeper_state::StorageError;
use tokio::time::{Instant, sleep_until, timeout_at};

use crate::api::{IndexFile, ReadError, UpstreamFile};
use crate::node::Node;
use crate::peer::{CallError, Confirmation, NoQuorum, ReadIndex};
use crate::serving::ServingState;

/// How long a node waits for newer data before it asks the leader. A follower rarely lags more than this.
const FOLLOWER_LAG_TIMEOUT: Duration = Duration::from_millis(100);
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(1);
const BARRIER_TIMEOUT: Duration = Duration::from_secs(3);
const RETRY_INTERVAL: Duration = Duration::from_millis(50);
/// Larger index files of mirrored crates are rendered on another thread, so that they do not delay other requests. Each of these threads
/// needs several MiB.
const INLINE_BYTES_MAX: usize = 64 << 10;

impl Node {
    /// See `Cluster::index_file`.
    pub(crate) async fn index_file(
        &self,
        lower_name: &str,
        known_position: Option<u64>,
    ) -> Result<Option<Arc<IndexFile>>, ReadError> {
        if self.serving().is_left_behind() {
            // What this node has never received must not look like missing crates or versions.
            return match self.state.index_file(lower_name)? {
                Some(file) if is_new_enough(Some(&file), known_position) => Ok(Some(file)),
                _ => Err(ReadError::NotReady),
            };
        }
        // If a node that is starting or being removed does not catch up in time, the client can ask another node.
        if !self.wait_complete_data(Instant::now() + CATCH_UP_TIMEOUT).await {
            return Err(ReadError::NotReady);
        }

        // The client may have seen a newer file on another node. Its events are usually about to be applied here.
        let mut progress = self.state.progress();
        let until = Instant::now() + FOLLOWER_LAG_TIMEOUT;
        loop {
            let file = self.state.index_file(lower_name)?;
            if is_new_enough(file.as_deref(), known_position) {
                return Ok(file);
            }
            let Ok(Ok(())) = timeout_at(until, progress.changed()).await else { break };
        }

        // If the file is still older after the barrier, the client's ETag is from another history.
        self.shared_barrier(Instant::now() + BARRIER_TIMEOUT).await?;
        Ok(self.state.index_file(lower_name)?)
    }

    /// See `ImmediateRead::index_file`.
    pub(crate) fn index_file_at_once(
        &self,
        lower_name: &str,
        known_position: Option<u64>,
    ) -> Option<Arc<IndexFile>> {
        // On an error, fall back to `index_file`, which reports it.
        let file = self.state.index_file(lower_name).ok()??;
        is_new_enough(Some(&file), known_position).then_some(file)
    }

    /// See `Cluster::upstream_file`.
    pub(crate) async fn upstream_file(
        &self,
        krate: &UpstreamCrateId,
        known_position: Option<u64>,
    ) -> Result<Option<Arc<UpstreamFile>>, ReadError> {
        let is_left_behind = self.serving().is_left_behind();
        if !is_left_behind && !self.wait_complete_data(Instant::now() + CATCH_UP_TIMEOUT).await {
            return Err(ReadError::NotReady);
        }

        let known = known_position.unwrap_or(0);
        if !self.wait_sequence(known, Instant::now() + FOLLOWER_LAG_TIMEOUT).await {
            // If the history is still shorter after the barrier, the client's ETag is from another history.
            self.shared_barrier(Instant::now() + BARRIER_TIMEOUT).await?;
        }

        if let Some(file) = self.state.upstream_file_at_once(krate) {
            return Ok(Some(file));
        }
        match self.state.upstream_lines_bytes(krate)? {
            None if is_left_behind => return Err(ReadError::NotReady),
            None => return Ok(None),
            Some(..=INLINE_BYTES_MAX) if self.state.has_policy() => {
                return Ok(self.state.small_upstream_file(krate)?);
            }
            Some(_) => {}
        }
        let (state, krate) = (self.state.clone(), krate.clone());
        Ok(spawn_blocking(move || state.upstream_file(&krate)).await??)
    }

    /// See `ImmediateRead::upstream_file`.
    pub(crate) fn upstream_file_at_once(
        &self,
        krate: &UpstreamCrateId,
        known_position: Option<u64>,
    ) -> Option<Arc<UpstreamFile>> {
        let is_behind = known_position.is_some_and(|known| self.state.newest() < known);
        if is_behind {
            return None;
        }
        self.state.upstream_file_at_once(krate)
    }

    /// When this succeeds, everything acknowledged before the call is applied on this node.
    pub(crate) async fn barrier(&self, deadline: Instant) -> Result<(), ReadError> {
        if self.ask(ServingState::expects_no_leader) {
            return Err(ReadError::Behind);
        }
        let index = self
            .read_index(Confirmation::Now, deadline)
            .await
            .map_err(|NoQuorum| ReadError::Behind)?
            .index;
        if self.wait_applied(index, deadline).await { Ok(()) } else { Err(ReadError::Behind) }
    }

    /// Asks the leader, which may be this node, what must be applied here to see everything acknowledged before this call.
    pub(crate) async fn read_index(
        &self,
        confirmation: Confirmation,
        deadline: Instant,
    ) -> Result<ReadIndex, NoQuorum> {
        while Instant::now() < deadline {
            let member = self.member().ok_or(NoQuorum)?;
            if let Some((leader, at)) = member.leader() {
                let result = if leader == member.identity.node {
                    let index = member.read_index(confirmation, None, deadline).await;
                    index.map(|index| ReadIndex { index, has_lease: true })
                } else {
                    tokio::select! {
                        result = member.network.read_index(leader, &at, confirmation, self.cookie_key(), deadline) => result,
                        () = member.no_longer_led_by(leader) => Err(CallError::NotLeader(None)),
                    }
                };
                if let Ok(answer) = result {
                    if leader != member.identity.node {
                        self.host.lease.note_answer();
                    }
                    return Ok(answer);
                }
            }
            sleep_until(deadline.min(Instant::now() + RETRY_INTERVAL)).await;
        }
        Err(NoQuorum)
    }
}

/// Returns whether a client that has seen `known_position` may get this answer. A missing file is older than every position.
fn is_new_enough(file: Option<&IndexFile>, known_position: Option<u64>) -> bool {
    known_position <= file.map(|file| file.position)
}

impl From<StorageError> for ReadError {
    fn from(error: StorageError) -> ReadError {
        ReadError::Storage(Box::new(error))
    }
}
