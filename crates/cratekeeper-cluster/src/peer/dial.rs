//! Connections to other nodes. They open on first use and reopen when lost. Each purpose has its own connection, so that a heartbeat never
//! waits for a snapshot.

use std::collections::HashMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;
use std::{io, vec};

use cratekeeper_base::resolve_host;
use cratekeeper_wire::pb::peer as pb;
use cratekeeper_wire::pb::peer::admission_client::AdmissionClient;
use futures::FutureExt;
use futures::future::BoxFuture;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::client::legacy::connect::dns::Name;
use hyper_util::rt::TokioIo;
use openraft::errors::{RPCError, Unreachable};
use parking_lot::Mutex;
use rustls_pki_types::ServerName;
use tokio::net::TcpStream;
use tokio::time::{Instant, timeout_at};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tokio_util::sync::CancellationToken;
use tonic::codegen::http::Uri;
use tonic::transport::{Channel, Endpoint};
use tonic::{Code, ConnectError, Request, Response, Status};
use tower::util::ServiceFn;
use tower::{Service, ServiceExt};

use super::accept::HANDSHAKE_TIMEOUT;
use super::connection::{PeerConnection, PeerStream};
use super::refusals::Refusals;
use super::tls::{PeerCertificates, host_of};
use super::tls_faults::{is_broken_off, predicate_of_io};
use crate::certificates::CertificateFacts;
use crate::raft_types::TypeConfig;
use cratekeeper_base::with_causes;

/// Larger than any message. The largest is an append request with a single entry.
pub(crate) const MESSAGE_BYTES_MAX: usize = 16 * 1024 * 1024;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);
const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(2);
const KEEP_ALIVE_TIMEOUT: Duration = Duration::from_secs(4);
/// Calls for admission name no receiver, so a node that gets one by mistake does not close the connection.
const ADMISSION_REUSED_FOR: Duration = Duration::from_secs(10);

/// What a connection is used for. Each purpose has its own connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Purpose {
    /// Heartbeats, votes, transfers of leadership, reports.
    Control,
    Append,
    Snapshot,
    /// Forwarded commands, reads, status.
    Commands,
    Admission,
    /// Tests of large messages. A lost one blocks its connection.
    Echo,
}

/// Opens connections by address. Cheap to clone. All connections run on the runtime that created the dialer, even if another runtime uses
/// them.
#[derive(Debug, Clone)]
pub(crate) struct Dialer {
    shared: Arc<Shared>,
}

#[derive(Debug)]
struct Shared {
    tls: Option<Arc<PeerCertificates>>,
    refusals: Arc<Refusals>,
    runtime: tokio::runtime::Handle,
    channels: Mutex<HashMap<(String, Purpose), Open>>,
}

/// A channel that may be used until its trust ends.
#[derive(Debug)]
struct Open {
    channel: Channel,
    trust: CancellationToken,
    since: Instant,
}

impl Dialer {
    /// Call this on the runtime that should do the network's work.
    pub(crate) fn new(tls: Option<Arc<PeerCertificates>>) -> Dialer {
        Dialer {
            shared: Arc::new(Shared {
                tls,
                refusals: Arc::default(),
                runtime: tokio::runtime::Handle::current(),
                channels: Mutex::default(),
            }),
        }
    }

    /// Does not connect yet. Fails only if `address` is not `host:port`.
    pub(super) fn channel(&self, address: &str, purpose: Purpose) -> Result<Channel, Status> {
        let key = (address.to_owned(), purpose);
        let mut channels = self.shared.channels.lock();
        if let Some(open) = channels.get(&key)
            && !open.trust.is_cancelled()
            && (purpose != Purpose::Admission || open.since.elapsed() < ADMISSION_REUSED_FOR)
        {
            return Ok(open.channel.clone());
        }
        let endpoint = endpoint(address).map_err(|error| {
            Status::invalid_argument(format!(
                "cannot connect to `{address}`: {}",
                with_causes(&error)
            ))
        })?;
        let _runtime = self.shared.runtime.enter();
        let trust = self.trust();
        let channel = match &self.shared.tls {
            #[cfg(not(feature = "simulation"))]
            None => endpoint.connect_with_connector_lazy(tcp_connector()),
            #[cfg(feature = "simulation")]
            None => {
                let entries = purpose == Purpose::Append;
                endpoint
                    .connect_timeout(CONNECT_TIMEOUT)
                    .connect_with_connector_lazy(crate::net::connector(CONNECT_TIMEOUT, entries))
            }
            Some(tls) => {
                let connector = secure_connector(address, tls, &self.shared.refusals);
                // This limit includes the handshake, which needs processor time on both nodes. The connector limits the rest.
                let endpoint = endpoint.connect_timeout(CONNECT_TIMEOUT + HANDSHAKE_TIMEOUT);
                endpoint.connect_with_connector_lazy(connector)
            }
        };
        let open = Open { channel: channel.clone(), trust, since: Instant::now() };
        channels.insert(key, open);
        Ok(channel)
    }

    /// Cancelled when the connections that open now must be replaced.
    pub(super) fn trust(&self) -> CancellationToken {
        match &self.shared.tls {
            None => CancellationToken::new(),
            Some(tls) => tls.current().trust.clone(),
        }
    }

    /// See `PeerCertificates::belong_to`.
    pub(crate) fn belong_to(&self, cluster: &str) -> Result<(), String> {
        match &self.shared.tls {
            None => Ok(()),
            Some(tls) => tls.belong_to(cluster),
        }
    }

    fn admission(&self, address: &str) -> Result<AdmissionClient<Channel>, Status> {
        Ok(AdmissionClient::new(self.channel(address, Purpose::Admission)?))
    }

    /// Asks the node at `address` who it is and whether it belongs to a cluster.
    pub(crate) async fn hello(
        &self,
        address: &str,
        hello: pb::HelloRequest,
        deadline: Instant,
    ) -> Result<pb::HelloReply, HelloError> {
        Ok(within(deadline, self.admission(address)?.hello(Request::new(hello))).await?)
    }

    pub(crate) async fn join(
        &self,
        address: &str,
        join: pb::JoinRequest,
        deadline: Instant,
    ) -> Result<pb::JoinReply, String> {
        let mut client = self.admission(address).map_err(|status| describe(&status))?;
        within(deadline, client.join(Request::new(join))).await.map_err(|status| describe(&status))
    }

    pub(crate) async fn invite(
        &self,
        address: &str,
        invite: pb::InviteRequest,
        deadline: Instant,
    ) -> Result<pb::InviteReply, String> {
        let mut client = self.admission(address).map_err(|status| describe(&status))?;
        within(deadline, client.invite(Request::new(invite)))
            .await
            .map_err(|status| describe(&status))
    }
}

/// The scheme only determines how the port is found, because `secured` adds TLS below HTTP/2.
fn endpoint(address: &str) -> Result<Endpoint, tonic::transport::Error> {
    Ok(Endpoint::from_shared(format!("http://{address}"))?
        .http2_keep_alive_interval(KEEP_ALIVE_INTERVAL)
        .keep_alive_timeout(KEEP_ALIVE_TIMEOUT)
        .keep_alive_while_idle(true))
}

type BoxError = Box<dyn std::error::Error + Send + Sync>;
type Secured = TokioIo<PeerStream<TlsStream<TcpStream>>>;
type Resolver = ServiceFn<fn(Name) -> BoxFuture<'static, io::Result<vec::IntoIter<SocketAddr>>>>;

/// With the default resolver, lookups would use up the blocking threads while DNS hangs.
fn tcp_connector() -> HttpConnector<Resolver> {
    let resolver: Resolver = tower::service_fn(|name: Name| {
        async move { resolve_host(name.as_str()).await.map(Vec::into_iter) }.boxed()
    });
    let mut connector = HttpConnector::new_with_resolver(resolver);
    connector.set_nodelay(true);
    connector.set_connect_timeout(Some(CONNECT_TIMEOUT));
    connector
}

/// Connects with the certificates that are current at that moment. The other node's certificate is checked before any byte of a call is
/// sent.
fn secure_connector(
    address: &str,
    tls: &Arc<PeerCertificates>,
    refusals: &Arc<Refusals>,
) -> impl Service<Uri, Response = Secured, Error = BoxError, Future: Send> + Clone + Send + 'static
{
    let plain = tcp_connector();
    let (address, tls, refusals) = (address.to_owned(), tls.clone(), refusals.clone());
    tower::service_fn(move |uri: Uri| {
        let connecting = plain.clone().oneshot(uri).boxed();
        let (address, tls, refusals) = (address.clone(), tls.clone(), refusals.clone());
        async move {
            let stream = connecting.await?.into_inner();
            let secured = secure(stream, &address, &tls).await;
            let stream = secured.map_err(|Fault { why, broken_off }| {
                // A name can still resolve to an address that now belongs to another program.
                let is_name = host_of(&address).parse::<IpAddr>().is_err();
                if broken_off || is_name {
                    refusals.log_if_lasting(&address, &why);
                } else {
                    refusals.log(&address, &why);
                }
                format!("the node at `{address}` {why}")
            })?;
            Ok(TokioIo::new(stream))
        }
    })
}

/// Why a TLS handshake has failed.
struct Fault {
    /// Continues "the other node …".
    why: String,
    /// See `is_broken_off`.
    broken_off: bool,
}

impl From<String> for Fault {
    fn from(why: String) -> Fault {
        Fault { why, broken_off: false }
    }
}

async fn secure(
    stream: TcpStream,
    address: &str,
    tls: &PeerCertificates,
) -> Result<PeerStream<TlsStream<TcpStream>>, Fault> {
    let current = tls.current();
    let host = host_of(address);
    let name = ServerName::try_from(host.to_owned())
        .map_err(|_| format!("has the host name `{host}`, which cannot appear in a certificate"))?;
    let stream = TlsConnector::from(current.client.clone()).connect(name, stream).await.map_err(
        |error| Fault {
            why: predicate_of_io(&error, tls.authorities_file()),
            broken_off: is_broken_off(&error),
        },
    )?;
    let shown = stream
        .get_ref()
        .1
        .peer_certificates()
        .unwrap_or_default()
        .first()
        .ok_or_else(|| "shows no certificate".to_owned())?;
    let facts = CertificateFacts::read(shown)
        .map_err(|why| format!("shows an invalid certificate: {why}"))?;
    tls.check_cluster(&facts).map_err(|why| format!("shows a certificate that {why}"))?;
    let connection = PeerConnection::new(Some(facts), current.trust.clone());
    Ok(PeerStream::new(stream, connection, CancellationToken::new()))
}

/// Returns the reply, or DEADLINE_EXCEEDED.
pub(super) async fn within<T>(
    deadline: Instant,
    call: impl Future<Output = Result<Response<T>, Status>>,
) -> Result<T, Status> {
    match timeout_at(deadline, call).await {
        Ok(reply) => reply.map(Response::into_inner),
        Err(_) => Err(Status::deadline_exceeded("no answer in time")),
    }
}

/// True if the call cannot have reached the other node, because no connection could be opened.
pub(super) fn never_sent(status: &Status) -> bool {
    let mut source: Option<&(dyn std::error::Error + 'static)> = Some(status);
    while let Some(error) = source {
        if error.is::<ConnectError>() {
            return true;
        }
        source = error.source();
    }
    false
}

/// Describes a failure with its causes, because tonic's own message is often only "transport error".
pub(super) fn describe(status: &Status) -> String {
    match std::error::Error::source(status).and_then(std::error::Error::source) {
        Some(cause) => format!("{}: {}", status.message(), with_causes(cause)),
        None => format!("{}: {}", status.code(), status.message()),
    }
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum HelloError {
    /// The peer runs, but its answer cannot be used.
    #[error("its answer has no valid checksum, as in release 0.1.0")]
    NoChecksum,
    #[error("{0}")]
    NoAnswer(String),
}

impl From<Status> for HelloError {
    fn from(status: Status) -> HelloError {
        match status.code() {
            Code::DataLoss => HelloError::NoChecksum,
            _ => HelloError::NoAnswer(describe(&status)),
        }
    }
}

/// Reports every network failure as `Unreachable`, so that Raft waits a little before it retries.
pub(super) fn unreachable(status: &Status) -> RPCError<TypeConfig> {
    RPCError::Unreachable(Unreachable::from_string(describe(status)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_refused_connection_differs_from_a_missing_answer() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let dialer = Dialer::new(None);
        let hello = || async {
            let mut client = dialer.admission(&address).unwrap();
            let call = client.hello(Request::new(pb::HelloRequest::default()));
            within(Instant::now() + Duration::from_millis(300), call).await.unwrap_err()
        };
        // It listens but never speaks HTTP/2.
        let silent = hello().await;
        assert!(!never_sent(&silent), "{silent:?}");
        drop(listener);
        let gone = loop {
            // The listener's queue may have accepted the first connection, which is lost now.
            let status = hello().await;
            if never_sent(&status) {
                break status;
            }
        };
        assert!(describe(&gone).contains("refused"), "{}", describe(&gone));
    }

    #[tokio::test]
    async fn an_invalid_peer_address_is_reported_immediately() {
        let error = Dialer::new(None).channel("not an address", Purpose::Control).unwrap_err();
        assert!(error.message().contains("cannot connect to `not an address`"), "{error:?}");
    }
}
