//! Raft's network: the calls that this node makes to each other node.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use cratekeeper_wire::pb::peer as pb;
use cratekeeper_wire::pb::peer::peer_client::PeerClient;
use futures::{Stream, StreamExt, future};
use openraft::base::{BoxFuture, BoxStream};
use openraft::errors::{RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::{Backoff, RPCOption, stream_append_sequential};
use openraft::raft::{
    AppendEntriesRequest, AppendResult, SnapshotResponse, TransferLeaderRequest,
    TransferLeaderResponse, VoteRequest, VoteResponse,
};
use openraft::{RaftNetworkFactory, RaftNetworkV2};
use parking_lot::Mutex;
use tokio::time::Instant;
use tonic::Status;
use tonic::transport::Channel;

use super::append;
use super::commands::CommandStream;
use super::dial::{Dialer, MESSAGE_BYTES_MAX, Purpose, unreachable, within};
use super::encoding::{
    append_result_from_pb, append_to_pb, transfer_reply_from_pb, transfer_to_pb,
    vote_reply_from_pb, vote_request_to_pb,
};
use super::identity::{Stamp, is_not_a_member, stamped};
use super::peers::Peers;
use crate::api::Delay;
use crate::delays::Delays;
use crate::identity::Identity;
use crate::peer::snapshot::send::send_snapshot;
use crate::raft_types::convert::MalformedMessage;
use crate::raft_types::{Member, TypeConfig, Vote, is_from_new_leader};
use crate::snapshot::Snapshot;
use crate::snapshot::SnapshotDirectory;

/// Creates a client for each target. Cheap to clone.
#[derive(Debug, Clone)]
pub(crate) struct PeerNetwork {
    pub(super) dialer: Dialer,
    pub(super) identity: Arc<Identity>,
    peers: Arc<Peers>,
    delays: Arc<Delays>,
    /// See `is_refused`.
    pub(super) refused: Arc<AtomicBool>,
    /// Nodes that answer no questions: when this was noticed first and last.
    pub(super) unanswered: Arc<Mutex<BTreeMap<u64, (Instant, Instant)>>>,
    /// To the newest leader to which a command was forwarded.
    pub(super) commands: Arc<Mutex<Option<Arc<CommandStream>>>>,
    snapshot_rate: Option<u64>,
}

impl PeerNetwork {
    pub(crate) fn new(
        dialer: Dialer,
        identity: Identity,
        peers: Arc<Peers>,
        delays: Arc<Delays>,
    ) -> PeerNetwork {
        PeerNetwork {
            dialer,
            identity: Arc::new(identity),
            peers,
            delays,
            refused: Arc::default(),
            unanswered: Arc::default(),
            commands: Arc::default(),
            snapshot_rate: None,
        }
    }

    /// Limits each snapshot transfer to `rate` bytes per second.
    pub(crate) fn with_snapshot_rate(self, rate: Option<u64>) -> PeerNetwork {
        PeerNetwork { snapshot_rate: rate, ..self }
    }

    fn target(&self, node: u64, member: &Member, purpose: Purpose) -> PeerTarget {
        PeerTarget {
            network: self.clone(),
            node,
            member: member.clone(),
            purpose,
            resend_delay: Duration::ZERO,
        }
    }

    /// Returns a client and the identity that its calls must carry.
    pub(super) fn client(
        &self,
        node: u64,
        member: &Member,
        purpose: Purpose,
    ) -> Result<(PeerClient<Channel>, Stamp), Status> {
        let channel = self.dialer.channel(&member.address, purpose)?;
        let client = PeerClient::new(channel)
            .max_decoding_message_size(MESSAGE_BYTES_MAX)
            .max_encoding_message_size(MESSAGE_BYTES_MAX);
        Ok((client, Stamp::new(&self.identity, node, &member.incarnation)?))
    }

    /// Remembers when a member reports that this node is no longer a member.
    pub(super) fn note_refusal(&self, status: &Status) {
        if is_not_a_member(status) && !self.refused.swap(true, Ordering::AcqRel) {
            tracing::error!(refusal = status.message(), "the cluster rejects this node");
        }
    }
}

impl RaftNetworkFactory<TypeConfig> for PeerNetwork {
    type Network = PeerTarget;

    async fn new_client(&mut self, target: u64, node: &Member) -> PeerTarget {
        self.target(target, node, Purpose::Append)
    }

    async fn new_heartbeat_client(&mut self, target: u64, node: &Member) -> PeerTarget {
        self.target(target, node, Purpose::Control)
    }

    async fn new_snapshot_client(&mut self, target: u64, node: &Member) -> PeerTarget {
        self.target(target, node, Purpose::Snapshot)
    }
}

/// Raft's calls to one other node.
#[derive(Debug)]
pub(crate) struct PeerTarget {
    network: PeerNetwork,
    node: u64,
    member: Member,
    /// What Raft has created this for. `Control` stands for heartbeats: they are single requests and must not open an append stream.
    purpose: Purpose,
    /// See [`append::open`].
    resend_delay: Duration,
}

impl PeerTarget {
    fn client(
        &self,
        purpose: Purpose,
    ) -> Result<(PeerClient<Channel>, Stamp), RPCError<TypeConfig>> {
        if self.network.delays.has_resigned() {
            return Err(withheld("this leader has resigned"));
        }
        let client = self.network.client(self.node, &self.member, purpose);
        client.map_err(|status| unreachable(&status))
    }

    async fn ask_for_vote(
        &self,
        request: VoteRequest<TypeConfig>,
        pre_vote: bool,
        option: RPCOption,
    ) -> Result<VoteResponse<TypeConfig>, RPCError<TypeConfig>> {
        let (mut client, stamp) = self.client(Purpose::Control)?;
        let call = stamped(&stamp, vote_request_to_pb(&request, pre_vote));
        let reply = within(Instant::now() + option.soft_ttl(), client.vote(call)).await.map_err(
            |status| {
                self.network.note_refusal(&status);
                unreachable(&status)
            },
        )?;
        vote_reply_from_pb(&reply).map_err(|error| malformed(&error))
    }
}

impl RaftNetworkV2<TypeConfig> for PeerTarget {
    type SnapshotData = SnapshotDirectory;

    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<AppendResult<TypeConfig>, RPCError<TypeConfig>> {
        let PeerNetwork { peers, delays, .. } = &self.network;
        if !delays.allows_heartbeat(peers.unanswered_for()) {
            return Err(withheld("no quorum answers this leader"));
        }

        let (mut client, stamp) = self.client(Purpose::Control)?;
        let (term, is_new) = (request.vote.leader_id.term, is_from_new_leader(&request));
        let part = pb::AppendRequest {
            awaited: Some(peers.renews_lease(self.node, term)),
            without_majority: !peers.has_quorum(term),
            waits_for_disk: delays.waits_for_disk(),
            time_ms: peers.announced.agreed_ms(),
            ..append_to_pb(request, MESSAGE_BYTES_MAX / 2).swap_remove(0)
        };
        let call = client.append_entries(stamped(&stamp, part));
        let reply = within(Instant::now() + option.soft_ttl(), call)
            .await
            .map_err(|status| unreachable(&status))?;
        if is_new && peers.has_quorum(term) {
            delays.note(Delay::Election);
        }

        append_result_from_pb(&reply).map_err(|error| malformed(&error))
    }

    fn stream_append<'s, S>(
        &'s mut self,
        input: S,
        option: RPCOption,
    ) -> BoxFuture<
        's,
        Result<
            BoxStream<'s, Result<AppendResult<TypeConfig>, RPCError<TypeConfig>>>,
            RPCError<TypeConfig>,
        >,
    >
    where
        S: Stream<Item = AppendEntriesRequest<TypeConfig>> + Send + Unpin + 'static,
    {
        if self.purpose == Purpose::Control {
            return stream_append_sequential(self, input, option);
        }
        Box::pin(async move {
            let trust = self.network.dialer.trust();
            let (client, stamp) = self.client(Purpose::Append)?;
            let connection = self.network.peers.connect(self.node);
            let delays = self.network.delays.clone();
            let input = input.take_while(move |_| future::ready(!delays.has_resigned()));
            append::open(client, &stamp, input, connection, trust, &mut self.resend_delay).await
        })
    }

    async fn vote(
        &mut self,
        request: VoteRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<VoteResponse<TypeConfig>, RPCError<TypeConfig>> {
        self.ask_for_vote(request, false, option).await
    }

    async fn pre_vote(
        &mut self,
        request: VoteRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<VoteResponse<TypeConfig>, RPCError<TypeConfig>> {
        // Raft tries again after another election timeout.
        if !self.network.delays.allows_election() {
            self.network.delays.note(Delay::Election);
            return Err(withheld("this node was paused or has waited for its disk"));
        }
        self.ask_for_vote(request, true, option).await
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: Snapshot,
        cancel: impl Future<Output = ReplicationClosed> + Send + 'static,
        _option: RPCOption,
    ) -> Result<SnapshotResponse<TypeConfig>, StreamingError<TypeConfig>> {
        let (client, stamp) = self.client(Purpose::Snapshot).map_err(StreamingError::from)?;
        let (node, rate) = (self.node, self.network.snapshot_rate);
        let started = Instant::now();
        let outcome = |outcome: &'static str| {
            metrics::counter!("cratekeeper_snapshot_sends_total", "outcome" => outcome)
                .increment(1);
        };
        tokio::select! {
            closed = cancel => Err(StreamingError::Closed(closed)),
            sent = send_snapshot(client, &stamp, vote, snapshot.snapshot, rate) => match sent {
                Ok(vote) => {
                    outcome("delivered");
                    metrics::histogram!("cratekeeper_snapshot_send_duration_seconds")
                        .record(started.elapsed().as_secs_f64());
                    Ok(SnapshotResponse::new(vote))
                }
                Err(failure) => {
                    outcome("failed");
                    tracing::warn!(node, %failure, "cannot deliver a snapshot");
                    Err(failure.into())
                }
            },
        }
    }

    async fn transfer_leader(
        &mut self,
        request: TransferLeaderRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<TransferLeaderResponse<TypeConfig>, RPCError<TypeConfig>> {
        let (mut client, stamp) = self.client(Purpose::Control)?;
        let call = client.transfer_leader(stamped(&stamp, transfer_to_pb(&request)));
        let reply = within(Instant::now() + option.soft_ttl(), call)
            .await
            .map_err(|status| unreachable(&status))?;
        transfer_reply_from_pb(&request, &reply).map_err(|error| malformed(&error))
    }

    /// An append stream also carries the follower's reports, so it is reopened soon, however often that has failed.
    fn backoff(&self) -> Option<Backoff> {
        if self.purpose != Purpose::Append {
            return None;
        }
        let (peers, node) = (self.network.peers.clone(), self.node);
        Some(Backoff::new(std::iter::repeat_with(move || peers.reconnect_interval(node))))
    }
}

/// The result of a call that this node does not send.
fn withheld(why: &str) -> RPCError<TypeConfig> {
    RPCError::Unreachable(Unreachable::from_string(format!("not sent: {why}")))
}

fn malformed(error: &MalformedMessage) -> RPCError<TypeConfig> {
    RPCError::Unreachable(Unreachable::from_string(error))
}
