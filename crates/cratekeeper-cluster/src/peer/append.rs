//! The leader's side of an append stream. Requests are sent as Raft produces them. Results return in the same order, and between them the
//! follower reports what it has applied.

use std::collections::VecDeque;
use std::time::Duration;

use cratekeeper_state::LogIndex;
use cratekeeper_wire::pb::peer as pb;
use cratekeeper_wire::pb::peer::peer_client::PeerClient;
use futures::{FutureExt, Stream, StreamExt};
use openraft::base::BoxStream;
use openraft::errors::RPCError;
use openraft::raft::{AppendEntriesRequest, AppendError, AppendResult};
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep, timeout_at};
use tokio_stream::wrappers::ReceiverStream;
use tokio_util::sync::CancellationToken;
use tonic::transport::Channel;
use tonic::{Status, Streaming};

use super::dial::{unreachable, within};
use super::encoding::{append_result_from_pb, append_to_pb};
use super::identity::{Stamp, stamped};
use super::peers::Connection;
use super::reports::About;
use crate::disk_condition::DISK_WAIT_MAX;
use crate::raft_types::TypeConfig;

/// Maximum size of a message, unless a single entry is larger.
const REQUEST_BYTES: usize = 2 * 1024 * 1024;
/// Maximum number of requests that are handed to the connection but not sent yet.
const QUEUED_REQUESTS: usize = 4;
const OPEN_TIMEOUT: Duration = Duration::from_millis(1500);
/// The follower sends a report at least every half second.
const REPORT_TIMEOUT: Duration = Duration::from_secs(4);
/// Time limit for the result of a request that the follower does not report to be writing. Only this limit detects that one direction of
/// the connection is broken, because the follower's reports still arrive.
const RESULT_TIMEOUT: Duration = Duration::from_secs(6);
const RESEND_DELAY_MIN: Duration = Duration::from_millis(50);
const RESEND_DELAY_MAX: Duration = Duration::from_secs(1);

/// Opens a stream. It ends when `input` has ended and every request is answered, after the first refusal, or with an error when the
/// follower is lost. Dropping the stream drops `input` immediately.
///
/// The first request waits for `resend_delay`, which grows while the follower accepts streams but no entries, as with a full disk. The stream is
/// open during that pause, unlike during Raft's backoff, so the leader keeps getting the follower's reports.
pub(super) async fn open<'s, S>(
    mut client: PeerClient<Channel>,
    stamp: &Stamp,
    input: S,
    connection: Connection,
    trust: CancellationToken,
    resend_delay: &'s mut Duration,
) -> Result<BoxStream<'s, Item>, RPCError<TypeConfig>>
where
    S: Stream<Item = AppendEntriesRequest<TypeConfig>> + Send + Unpin + 'static,
{
    let delay = std::mem::take(resend_delay);
    let input = sleep(delay).map(|()| input).flatten_stream().boxed();

    let (requests, outgoing) = mpsc::channel(QUEUED_REQUESTS);
    let opening = client.append(stamped(stamp, ReceiverStream::new(outgoing)));
    let replies = within(Instant::now() + OPEN_TIMEOUT, opening).await;
    let session = Session {
        outgoing: Outgoing { input: Some(input), parts: VecDeque::new(), requests: Some(requests) },
        replies: replies.map_err(|status| unreachable(&status))?,
        unanswered: 0,
        heard: Instant::now(),
        waiting: Instant::now(),
        writing: Instant::now(),
        connection,
        trust,
    };

    let mut next_delay = (delay * 2).clamp(RESEND_DELAY_MIN, RESEND_DELAY_MAX);
    let results = futures::stream::unfold(Some(session), |session| async { session?.next().await });
    let results = results.inspect(move |result| match result {
        Ok(_) => next_delay = Duration::ZERO,
        Err(_) => *resend_delay = next_delay,
    });
    Ok(results.boxed())
}

struct Session {
    outgoing: Outgoing,
    replies: Streaming<pb::AppendStreamReply>,
    unanswered: usize,
    heard: Instant,
    /// While requests are unanswered: since when no result has arrived.
    waiting: Instant,
    /// When the follower last reported that it is writing a request.
    writing: Instant,
    connection: Connection,
    /// Trust of the connection. When it ends, Raft opens another stream.
    trust: CancellationToken,
}

type Item = Result<AppendResult<TypeConfig>, RPCError<TypeConfig>>;

impl Session {
    /// Returns the next result and, unless it is the last one, the session to continue with.
    async fn next(mut self) -> Option<(Item, Option<Session>)> {
        loop {
            if self.outgoing.is_done() && self.unanswered == 0 {
                return None;
            }
            let reply = tokio::select! {
                biased;
                () = self.trust.cancelled() => {
                    let status = Status::unavailable("reconnecting to apply the new CA certificates");
                    return Some((Err(unreachable(&status)), None));
                }
                reply = timeout_at(self.deadline(), self.replies.message()) => reply,
                sent = self.outgoing.send_next(), if self.outgoing.is_open() => {
                    if self.unanswered == 0 {
                        self.waiting = Instant::now();
                    }
                    self.unanswered += usize::from(sent);
                    continue;
                }
            };
            if reply.is_ok() {
                self.heard = Instant::now();
            }
            let item = match reply {
                Ok(Ok(Some(reply))) => self.receive(reply),
                Ok(Ok(None)) => Err(Status::unavailable("the follower closed the append stream")),
                Ok(Err(status)) => Err(status),
                Err(_) if self.heard + REPORT_TIMEOUT <= Instant::now() => {
                    Err(Status::deadline_exceeded("the follower does not respond"))
                }
                Err(_) => {
                    Err(Status::deadline_exceeded("the follower does not acknowledge the entries"))
                }
            };
            match item {
                Ok(None) => {}
                Ok(Some(Ok(matched))) => return Some((Ok(Ok(matched)), Some(self))),
                Ok(Some(refusal)) => return Some((Ok(refusal), None)),
                Err(status) => return Some((Err(unreachable(&status)), None)),
            }
        }
    }

    /// Deadline for the next reply.
    fn deadline(&self) -> Instant {
        let life = self.heard + REPORT_TIMEOUT;
        let busy_until = self.writing.clamp(self.waiting, self.waiting + DISK_WAIT_MAX);
        match self.unanswered {
            0 => life,
            _ => life.min(busy_until + RESULT_TIMEOUT),
        }
    }

    fn receive(
        &mut self,
        reply: pb::AppendStreamReply,
    ) -> Result<Option<AppendResult<TypeConfig>>, Status> {
        match reply.reply {
            Some(pb::append_stream_reply::Reply::Result(result)) => {
                self.unanswered = self.unanswered.saturating_sub(1);
                self.waiting = Instant::now();
                let result = append_result_from_pb(&result)
                    .map_err(|error| Status::data_loss(error.to_string()))?;
                if let Err(AppendError::Conflict { log_id, .. }) = &result
                    && !self.connection.accepts_conflict(LogIndex(log_id.index), Instant::now())
                {
                    let why = "the follower lacks entries that it has applied";
                    return Err(Status::unavailable(why));
                }
                Ok(Some(result))
            }
            Some(pb::append_stream_reply::Reply::Applied(applied)) => {
                if applied.is_writing {
                    self.writing = Instant::now();
                }
                self.connection.hear_clock(applied.time_ms);
                let is_newest = self.connection.report(applied.into());
                // Raft finishes opening a stream that it has canceled, so that one can displace the stream that is in use.
                if !is_newest {
                    return Err(Status::aborted("another append stream was opened"));
                }
                Ok(None)
            }
            Some(pb::append_stream_reply::Reply::About(about)) => {
                self.connection.hear_clock(about.time_ms);
                self.connection.introduce(About {
                    release: about.release,
                    feature_level_max: about.feature_level_max,
                    name: about.name.unwrap_or_default(),
                    config_hash: about.config_hash,
                });
                Ok(None)
            }
            // A reply that only newer releases send.
            None => Ok(None),
        }
    }
}

struct Outgoing {
    /// `None` when Raft has no more requests for this stream.
    input: Option<BoxStream<'static, AppendEntriesRequest<TypeConfig>>>,
    /// Remaining parts of the request that is being sent.
    parts: VecDeque<pb::AppendRequest>,
    /// `None` when the connection accepts no more requests.
    requests: Option<mpsc::Sender<pb::AppendRequest>>,
}

impl Outgoing {
    fn is_done(&self) -> bool {
        self.input.is_none() && self.parts.is_empty()
    }

    fn is_open(&self) -> bool {
        self.requests.is_some()
    }

    /// Hands over one more message. Returns false if there was none or the connection accepted none. Dropping the future loses nothing.
    async fn send_next(&mut self) -> bool {
        let Some(requests) = &self.requests else {
            return false;
        };
        let Ok(permit) = requests.reserve().await else {
            // The replies report what happened to the connection.
            self.requests = None;
            return false;
        };
        if self.parts.is_empty() {
            let next = match &mut self.input {
                Some(input) => input.next().await,
                None => None,
            };
            match next {
                Some(request) => self.parts.extend(append_to_pb(request, REQUEST_BYTES)),
                None => self.input = None,
            }
        }
        match self.parts.pop_front() {
            Some(part) => {
                permit.send(part);
                true
            }
            None => {
                drop(permit);
                self.requests = None;
                false
            }
        }
    }
}
