//! The service that other nodes call, with Raft's side of it, and the port it listens on.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use cratekeeper_domain::{Actor, PackageId};
use cratekeeper_state::Progress;
use cratekeeper_wire::decode_actor;
use cratekeeper_wire::pb::event as pb_event;
use cratekeeper_wire::pb::peer as pb;
use cratekeeper_wire::pb::peer::admission_server::AdmissionServer;
use cratekeeper_wire::pb::peer::peer_server::{Peer, PeerServer};
use futures::StreamExt;
use futures::stream::BoxStream;
use openraft::raft::AppendResult;
use tokio::sync::{mpsc, watch};
use tokio::time::{Interval, MissedTickBehavior, interval};
use tokio_stream::wrappers::ReceiverStream;
use tokio_util::sync::CancellationToken;
use tonic::service::interceptor::InterceptedService;
use tonic::transport::Server;
use tonic::{Extensions, Request, Response, Status, Streaming};
use tracing::Instrument;

use super::accept;
use super::admission::{AdmissionService, check_host};
use super::connection::PeerConnection;
use super::dial::{MESSAGE_BYTES_MAX, describe};
use super::encoding::{
    append_from_pb, append_result_to_pb, transfer_from_pb, transfer_reply_to_pb, vote_reply_to_pb,
    vote_request_from_pb,
};
use super::execution;
use super::forward_encoding::{change_reply_to_pb, deadline, read_index_reply_to_pb, status_to_pb};
use super::host::{Change, Confirmation, MemberState, PeerHost, stopped};
use super::identity::{Caller, not_a_member};
use super::refusals::Refusals;
use super::reports::AppliedReport;
use super::tls::PeerCertificates;
use super::trace;
use crate::RELEASE;
use crate::api::Delay;
use crate::clock::now_ms;
use crate::net::TcpListener;
use crate::peer::snapshot::receive::{Intake, receive_snapshot};
use crate::raft::Raft;
use crate::raft_types::convert::MalformedMessage;
use crate::raft_types::{TypeConfig, is_from_new_leader};

const REPORT_INTERVAL: Duration = Duration::from_millis(500);
/// How many bytes of append requests can be on their way to one stream before the sender has to wait.
const STREAM_WINDOW: u32 = 4 * 1024 * 1024;
const CONNECTION_WINDOW: u32 = 8 * 1024 * 1024;
/// With frames of this size, a chunk of a snapshot needs a few frames instead of 64.
const FRAME_BYTES_MAX: u32 = 256 * 1024;
const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(5);

/// The port is bound, but no call is answered yet.
pub(crate) struct BoundPeer {
    listener: TcpListener,
}

pub(crate) async fn bind(address: SocketAddr) -> std::io::Result<BoundPeer> {
    let listener = TcpListener::bind(address).await?;
    Ok(BoundPeer { listener })
}

impl BoundPeer {
    #[cfg(test)]
    pub(super) fn address(&self) -> SocketAddr {
        self.listener.local_addr().expect("it is bound")
    }

    /// Answers calls until `host.stopping` is cancelled. Running calls then get a few seconds to finish.
    pub(crate) async fn serve(self, host: Arc<PeerHost>, tls: Option<Arc<PeerCertificates>>) {
        let stopping = host.stopping.clone();
        let (door, refusals) = (host.clone(), Arc::<Refusals>::default());
        let peer = PeerServer::new(PeerCalls { host: host.clone() })
            .max_decoding_message_size(MESSAGE_BYTES_MAX)
            .max_encoding_message_size(MESSAGE_BYTES_MAX);
        let members_only =
            InterceptedService::new(peer, move |call: Request<()>| admit(&door, &refusals, call));
        let service = Server::builder()
            .initial_stream_window_size(STREAM_WINDOW)
            .initial_connection_window_size(CONNECTION_WINDOW)
            .max_frame_size(FRAME_BYTES_MAX)
            .http2_keepalive_interval(Some(KEEP_ALIVE_INTERVAL))
            .http2_keepalive_timeout(Some(KEEP_ALIVE_INTERVAL))
            .add_service(AdmissionServer::new(AdmissionService { host }))
            .add_service(members_only);
        accept::serve(self.listener, service, tls, stopping).await;
    }
}

/// Checks every call of the `Peer` service before it is handled.
fn admit(
    host: &PeerHost,
    refusals: &Refusals,
    mut call: Request<()>,
) -> Result<Request<()>, Status> {
    let log = |refusal: &Status| refusals.log_call(refusal.message());
    let admitted = host.joined().and_then(|joined| {
        let incarnation_of = |node| joined.member(node).map(|member| member.incarnation);
        Ok((joined, joined.identity.admit(call.metadata(), incarnation_of).inspect_err(log)?))
    });
    if let Some(connection) = call.extensions().get::<PeerConnection>() {
        connection.note_call(admitted.is_ok());
    }

    let (joined, caller) = admitted?;
    check_member(joined, caller, call.extensions()).inspect_err(log)?;

    call.extensions_mut().insert(caller);
    Ok(call)
}

/// Refuses a member whose certificate is not for its own address, and refuses every removed node.
fn check_member(
    joined: &MemberState,
    caller: Caller,
    extensions: &Extensions,
) -> Result<(), Status> {
    match joined.member(caller.node) {
        Some(member) => check_host(extensions, &member.address).map_err(|why| {
            Status::permission_denied(format!("the call is from node {}, but {why}", caller.node))
        }),
        None if joined.requests.was_removed(caller.node) => Err(not_a_member(caller.node)),
        // The caller may have joined since this node last heard from the cluster.
        None => Ok(()),
    }
}

struct PeerCalls {
    host: Arc<PeerHost>,
}

impl PeerCalls {
    /// For calls in which members change or read something through the leader. If this node leads, an unknown caller was removed. If it
    /// does not lead, the caller may know more: this node may have just started and not know its members yet. Nor does a leader without a
    /// quorum know who has joined.
    fn for_member<T>(&self, call: &Request<T>) -> Result<&MemberState, Status> {
        let joined = self.host.joined()?;
        match caller(call)? {
            Caller { member: true, .. } => Ok(joined),
            Caller { node, .. } if joined.leads_since(0) && !self.host.lease.is_silent() => {
                Err(not_a_member(node))
            }
            Caller { .. } => {
                Err(Status::unavailable("this node does not know the cluster's members yet"))
            }
        }
    }
}

fn caller<T>(call: &Request<T>) -> Result<Caller, Status> {
    let caller = call.extensions().get::<Caller>().copied();
    caller.ok_or_else(|| Status::internal("the call was not admitted"))
}

/// Trust of the connection that a call uses.
fn trust<T>(call: &Request<T>) -> CancellationToken {
    let connection = call.extensions().get::<PeerConnection>();
    connection.map_or_else(CancellationToken::new, |one| one.trust.clone())
}

#[tonic::async_trait]
impl Peer for PeerCalls {
    type CommandsStream = BoxStream<'static, Result<pb::NumberedAnswer, Status>>;
    type AppendStream = BoxStream<'static, Result<pb::AppendStreamReply, Status>>;
    type SnapshotStream = ReceiverStream<Result<pb::SnapshotReply, Status>>;

    async fn append(
        &self,
        call: Request<Streaming<pb::AppendRequest>>,
    ) -> Result<Response<Self::AppendStream>, Status> {
        let raft = self.host.joined()?.raft.clone();
        self.host.lease.note_reached();
        let mut life = interval(REPORT_INTERVAL);
        life.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let unanswered = Arc::<AtomicUsize>::default();
        let answering = Answering {
            trust: trust(&call),
            results: append_results(self.host.clone(), raft, call.into_inner(), &unanswered),
            unanswered,
            progress: self.host.progress.clone(),
            condition: self.host.condition.clone(),
            life,
            about: Some(pb::About {
                release: RELEASE.to_owned(),
                feature_level_max: self.host.feature_level_max,
                time_ms: Some(now_ms()),
                name: Some(self.host.name.clone()),
                config_hash: Some(self.host.config_hash.clone()),
            }),
            stopping: self.host.stopping.clone(),
            stopped: false,
        };
        let replies = futures::stream::unfold(answering, Answering::next);
        Ok(Response::new(replies.boxed()))
    }

    async fn append_entries(
        &self,
        call: Request<pb::AppendRequest>,
    ) -> Result<Response<pb::AppendReply>, Status> {
        let message = call.into_inner();
        let (renews_lease, without_majority) = (message.awaited, message.without_majority);
        let (time_ms, waits_for_disk) = (message.time_ms, message.waits_for_disk);
        let request = append_from_pb(message).map_err(malformed)?;
        let joined = self.host.joined()?;
        // A deposed leader may still send heartbeats.
        let is_current = joined.vote() <= request.vote;
        if is_current && waits_for_disk {
            self.host.delays.note(Delay::SlowDisk);
        }
        if is_current && !without_majority {
            self.host.delays.note_leader();
            if is_from_new_leader(&request) {
                self.host.delays.note(Delay::Election);
            }
            if renews_lease == Some(false) {
                self.host.lease.revoke();
            }
            if let Some(time_ms) = time_ms {
                joined.requests.hear_time(time_ms);
            }
            self.host.lease.on_heartbeat(Duration::ZERO);
        }
        if !self.host.has_room_for(&request.entries) {
            return Err(Status::resource_exhausted("the disk is almost full"));
        }
        let result = self.host.answer_heartbeat(request).await?;
        Ok(Response::new(append_result_to_pb(&result)))
    }

    async fn vote(
        &self,
        call: Request<pb::VoteRequest>,
    ) -> Result<Response<pb::VoteReply>, Status> {
        let joined = self.host.joined()?;
        let request =
            vote_request_from_pb(call.get_ref(), joined.newest_vote.get()).map_err(malformed)?;
        let Caller { node, member } = caller(&call)?;
        // A removed node may not know of its removal, so this reply informs it. The candidate asks for the term after its own.
        if !member && joined.leads_since(request.vote.leader_id.term.saturating_sub(1)) {
            return Err(not_a_member(node));
        }
        if call.get_ref().early {
            return self.host.vote_early(request).await.map(Response::new);
        }
        let raft = &joined.raft;
        let reply = if call.get_ref().pre_vote {
            raft.pre_vote(request).await
        } else {
            raft.vote(request).await
        };
        Ok(Response::new(vote_reply_to_pb(&reply.map_err(stopped)?)))
    }

    async fn transfer_leader(
        &self,
        call: Request<pb::TransferLeaderRequest>,
    ) -> Result<Response<pb::TransferLeaderReply>, Status> {
        let request = transfer_from_pb(call.get_ref()).map_err(malformed)?;
        let joined = self.host.joined()?;
        if *request.to_node_id() == joined.identity.node {
            *self.host.predecessor.lock() = Some(*request.from_leader());
        }

        let reply = joined.raft.handle_transfer_leader(request).await;
        Ok(Response::new(transfer_reply_to_pb(&reply.map_err(stopped)?)))
    }

    async fn snapshot(
        &self,
        call: Request<Streaming<pb::SnapshotPart>>,
    ) -> Result<Response<Self::SnapshotStream>, Status> {
        let joined = self.host.joined()?;
        // In an idle cluster, the leader opens no append stream before the snapshot is installed.
        self.host.lease.note_reached();
        let Ok(turn) = self.host.receiving.clone().try_lock_owned() else {
            return Err(Status::unavailable("already receiving another snapshot"));
        };
        let intake = Intake {
            incoming: self.host.incoming.clone(),
            cluster: joined.identity.cluster.clone(),
            state_format: self.host.state_format,
            turn,
        };
        let raft = joined.raft.clone();
        let (replies, outgoing) = mpsc::channel(4);
        // The installation continues even if the sender has given up.
        tokio::spawn(receive_snapshot(
            call.into_inner(),
            replies,
            intake,
            move |vote, snapshot| async move {
                let installed = raft.install_full_snapshot(vote, snapshot).await;
                installed.map(|reply| reply.vote).map_err(|fatal| fatal.to_string())
            },
        ));
        Ok(Response::new(ReceiverStream::new(outgoing)))
    }

    async fn commands(
        &self,
        call: Request<Streaming<pb::NumberedCommand>>,
    ) -> Result<Response<Self::CommandsStream>, Status> {
        self.for_member(&call)?;
        let (node, trust) = (caller(&call)?.node, trust(&call));
        let answers = execution::answers(self.host.clone(), node, trust, call.into_inner());
        Ok(Response::new(answers))
    }

    async fn read_index(
        &self,
        call: Request<pb::ReadIndexRequest>,
    ) -> Result<Response<pb::ReadIndexReply>, Status> {
        let joined = self.for_member(&call)?;
        // Otherwise, a node that has led since its start would be unready for a moment after it has transferred leadership.
        if joined.leads_since(0) {
            self.host.lease.note_reached();
        }
        let span = trace::call_span("ReadIndex", &trace::MetadataExtractor(call.metadata()));
        let deadline = deadline(call.get_ref().remaining_ms);
        let confirmation = match call.get_ref() {
            pb::ReadIndexRequest { await_me: true, .. } => Confirmation::WithLease,
            pb::ReadIndexRequest { with_heartbeat: true, .. } => Confirmation::WithHeartbeat,
            _ => Confirmation::Now,
        };
        let node = caller(&call)?.node;
        let asked = joined.requests.read_index(node, confirmation, deadline);
        let outcome = asked.instrument(span).await;
        let heard = self.host.lease.heartbeat_age();
        Ok(Response::new(pb::ReadIndexReply {
            heard_ms_ago: heard.and_then(|heard| heard.as_millis().try_into().ok()),
            term: Some(joined.vote().leader_id.term),
            ..read_index_reply_to_pb(outcome, &self.host.cookie_key)
        }))
    }

    async fn status(
        &self,
        call: Request<pb::StatusRequest>,
    ) -> Result<Response<pb::StatusReply>, Status> {
        let joined = self.for_member(&call)?;
        let status =
            joined.requests.status().ok_or_else(|| Status::unavailable("this node is stopping"))?;
        Ok(Response::new(status_to_pb(status)))
    }

    async fn probe(
        &self,
        call: Request<pb::ProbeRequest>,
    ) -> Result<Response<pb::ProbeReply>, Status> {
        let joined = self.for_member(&call)?;
        let pb::ProbeRequest { test_writes, padding } = call.into_inner();
        let report = joined.requests.report(test_writes);
        let report = report.ok_or_else(|| Status::unavailable("this node is stopping"))?;
        Ok(Response::new(pb::ProbeReply { report: Some(report.into()), padding }))
    }

    async fn remove(
        &self,
        call: Request<pb::RemoveRequest>,
    ) -> Result<Response<pb::ChangeReply>, Status> {
        let joined = self.for_member(&call)?;
        let pb::RemoveRequest { node, remaining_ms, by } = call.into_inner();
        let (by, deadline) = (author(by)?, deadline(remaining_ms));
        let change = Change::Remove(node);
        let outcome = joined.requests.change(change, by, deadline).await;
        Ok(Response::new(change_reply_to_pb(outcome)))
    }

    async fn hand_over(
        &self,
        call: Request<pb::HandOverRequest>,
    ) -> Result<Response<pb::ChangeReply>, Status> {
        let joined = self.for_member(&call)?;
        let pb::HandOverRequest { to, remaining_ms, by } = call.into_inner();
        let (by, deadline) = (author(by)?, deadline(remaining_ms));
        let change = Change::HandOver(to);
        let outcome = joined.requests.change(change, by, deadline).await;
        Ok(Response::new(change_reply_to_pb(outcome)))
    }

    async fn leave(
        &self,
        call: Request<pb::LeaveRequest>,
    ) -> Result<Response<pb::LeaveReply>, Status> {
        let joined = self.for_member(&call)?;
        let within = Duration::from_millis(call.get_ref().within_ms);
        let has_clients = if call.get_ref().only_announces {
            joined.requests.expect_removal(within)
        } else {
            joined.requests.leave(within);
            false
        };
        Ok(Response::new(pb::LeaveReply { has_clients }))
    }

    async fn read_record(
        &self,
        call: Request<pb::ReadRecordRequest>,
    ) -> Result<Response<pb::ReadRecordReply>, Status> {
        let joined = self.for_member(&call)?;
        let asks = joined
            .member(caller(&call)?.node)
            .ok_or_else(|| Status::unavailable("this node does not know you yet"))?;
        let record = joined.requests.record(asks.incarnation).await.map_err(Status::unavailable)?;
        Ok(Response::new(pb::ReadRecordReply { record }))
    }

    async fn last_downloads(
        &self,
        call: Request<pb::LastDownloadsRequest>,
    ) -> Result<Response<pb::LastDownloadsReply>, Status> {
        let joined = self.for_member(&call)?;
        let package = PackageId::parse(&call.get_ref().package)
            .map_err(|rejection| Status::invalid_argument(rejection.sentence))?;
        let answer = joined.requests.last_downloads(package).await;
        let known = answer.ok_or_else(|| Status::unavailable("its downloads may be incomplete"))?;
        let to_pb = |(version, day)| pb::LastDownload { version, day };
        let versions = known.into_iter().map(to_pb).collect();
        Ok(Response::new(pb::LastDownloadsReply { versions }))
    }

    async fn new_downloaders(
        &self,
        call: Request<pb::NewDownloadersRequest>,
    ) -> Result<Response<pb::NewDownloadersReply>, Status> {
        let answer = self.for_member(&call)?.requests.new_downloaders().await;
        let records = answer.ok_or_else(|| Status::unavailable("it cannot read its downloads"))?;
        Ok(Response::new(pb::NewDownloadersReply { records }))
    }
}

type AppendResults = BoxStream<'static, AppendResult<TypeConfig>>;

/// Raft's results for the requests. They end with the requests, after a refusal, when the disk is almost full, or when Raft has stopped.
fn append_results(
    host: Arc<PeerHost>,
    raft: Raft,
    requests: Streaming<pb::AppendRequest>,
    unanswered: &Arc<AtomicUsize>,
) -> AppendResults {
    let requests = futures::stream::unfold((host, requests), |(host, mut requests)| async {
        match requests.message().await {
            Ok(message) => match append_from_pb(message?) {
                Ok(request) if host.has_room_for(&request.entries) => {
                    Some((request, (host, requests)))
                }
                Ok(_) => {
                    tracing::debug!("an append stream ended: the disk is almost full");
                    None
                }
                Err(error) => {
                    tracing::error!(%error, "an append stream ended: cannot read a request");
                    None
                }
            },
            Err(status) => {
                tracing::debug!(cause = describe(&status), "an append stream broke");
                None
            }
        }
    });
    let unanswered = unanswered.clone();
    let results = raft.stream_append(requests.inspect(move |_| {
        unanswered.fetch_add(1, Ordering::Relaxed);
    }));
    results.scan((), |(), result| futures::future::ready(result.ok())).boxed()
}

struct Answering {
    results: AppendResults,
    /// Number of requests that Raft has received, but not answered.
    unanswered: Arc<AtomicUsize>,
    progress: watch::Receiver<Progress>,
    condition: watch::Receiver<AppliedReport>,
    life: Interval,
    /// `None` once it has been sent.
    about: Option<pb::About>,
    stopping: CancellationToken,
    /// The last report was sent.
    stopped: bool,
    /// Trust of the connection.
    trust: CancellationToken,
}

impl Answering {
    async fn next(mut self) -> Option<(Result<pb::AppendStreamReply, Status>, Answering)> {
        use pb::append_stream_reply::Reply;
        if let Some(about) = self.about.take() {
            let reply = Some(Reply::About(about));
            return Some((Ok(pb::AppendStreamReply { reply }), self));
        }
        if self.stopped {
            return None;
        }
        let reply = tokio::select! {
            biased;
            () = self.stopping.cancelled() => {
                self.stopped = true;
                Reply::Applied(self.report())
            }
            () = self.trust.cancelled() => return None,
            result = self.results.next() => {
                self.unanswered.fetch_sub(1, Ordering::Relaxed);
                Reply::Result(append_result_to_pb(&result?))
            }
            moved = self.progress.changed() => {
                moved.ok()?;
                Reply::Applied(self.report())
            }
            changed = self.condition.changed() => {
                changed.ok()?;
                Reply::Applied(self.report())
            }
            _ = self.life.tick() => Reply::Applied(self.report()),
        };
        Some((Ok(pb::AppendStreamReply { reply: Some(reply) }), self))
    }

    fn report(&mut self) -> pb::Applied {
        let progress = *self.progress.borrow_and_update();
        let report = self.condition.borrow_and_update().clone();
        pb::Applied {
            index: progress.applied.0,
            sequence: progress.sequence,
            stopped: self.stopped,
            is_writing: self.unanswered.load(Ordering::Relaxed) > 0,
            time_ms: Some(now_ms()),
            ..report.into()
        }
    }
}

fn author(by: Option<pb_event::Actor>) -> Result<Actor, Status> {
    decode_actor(by.as_ref()).map_err(|error| Status::invalid_argument(error.to_string()))
}

fn malformed(error: MalformedMessage) -> Status {
    Status::invalid_argument(error.to_string())
}

#[cfg(test)]
mod tests {
    use std::sync::OnceLock;

    use parking_lot::Mutex;
    use tokio::time::Instant;

    use super::*;
    use crate::identity::Identity;
    use crate::node_file::NodeFile;
    use crate::peer::host::Invitation;
    use crate::peer::peers::Peers;
    use crate::peer::{Dialer, PeerNetwork};
    use crate::raft_types::Member;
    use crate::read_lease::{LeaseTimeouts, ReadLease};

    fn soon() -> Instant {
        Instant::now() + Duration::from_secs(10)
    }

    #[tokio::test]
    async fn a_node_without_a_cluster_accepts_hello_and_invitations() {
        let bound = bind(([127, 0, 0, 1], 0).into()).await.unwrap();
        let address = bound.address().to_string();
        let (_applying, progress) = watch::channel(Progress::default());
        let (_reports, condition) = watch::channel(AppliedReport::default());
        let timeouts = LeaseTimeouts::new(Duration::from_millis(150));
        let host = Arc::new(PeerHost {
            file: Arc::new(Mutex::new(NodeFile::vacant("volume-b"))),
            name: "b".into(),
            config_hash: String::new(),
            state_format: 1,
            feature_level_max: 1,
            incoming: std::path::PathBuf::new(),
            progress,
            condition,
            lease: ReadLease::new(timeouts),
            delays: Arc::default(),
            room: watch::Sender::new(crate::disk_space::Room::Enough).subscribe(),
            invitations: watch::Sender::new(None),
            stopping: CancellationToken::new(),
            joined: OnceLock::new(),
            receiving: Arc::default(),
            cookie_key: crate::cookie_key::CookieKey::random(),
            predecessor: None.into(),
        });
        let serving = tokio::spawn(bound.serve(host.clone(), None));

        let dialer = Dialer::new(None);
        let hello = dialer.hello(&address, pb::HelloRequest::default(), soon()).await.unwrap();
        assert_eq!(
            (hello.cluster, hello.incarnation.as_str(), hello.vacant),
            (None, "volume-b", true)
        );

        let invite = pb::InviteRequest { cluster: "c1".into(), peers: vec!["a:8081".into()] };
        let reply = dialer.invite(&address, invite, soon()).await.unwrap();
        let accepted = pb::invite_reply::Outcome::Accepted("volume-b".into());
        assert_eq!(reply.outcome, Some(accepted));
        let invitation = Invitation { cluster: "c1".into(), peers: vec!["a:8081".into()] };
        assert_eq!(*host.invitations.borrow(), Some(invitation));

        let identity = Identity { cluster: "c1".into(), node: 1, incarnation: "volume-a".into() };
        let member = Member {
            address,
            incarnation: "volume-b".into(),
            name: "b".into(),
            role: crate::NodeRole::Voter,
        };
        let network = PeerNetwork::new(dialer, identity, Peers::new(timeouts), Arc::default());
        let why = network.status(2, &member, soon()).await.unwrap_err();
        assert!(why.contains("this node is not in a cluster yet"), "{why}");

        host.stopping.cancel();
        serving.await.unwrap();
    }
}
