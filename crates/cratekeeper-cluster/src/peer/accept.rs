//! The peer port: accepts connections, checks each against this node's configuration, and passes it to the peer service.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::task::JoinSet;
use tokio::time::timeout;
use tokio_rustls::TlsAcceptor;
use tokio_util::sync::CancellationToken;
use tonic::transport::server::Router;

use super::connection::{PeerConnection, PeerStream};
use super::refusals::Refusals;
use super::tls::PeerCertificates;
use super::tls_faults::{is_broken_off, predicate_of_io};
use crate::certificates::CertificateFacts;
use crate::net::{TcpListener, TcpStream, peek};

/// Time limit for the first byte of a connection, and again for its TLS handshake.
pub(super) const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(5);
/// Time limit for calls that still run when the node stops.
const RUNNING_CALLS_TIMEOUT: Duration = Duration::from_secs(3);
/// Pause before the next attempt to accept after an error such as "too many open files".
const PAUSE_AFTER_ERROR: Duration = Duration::from_millis(100);
/// Time for a refused node to read the reason.
const REFUSAL_DELAY: Duration = Duration::from_secs(1);
/// First byte of a TLS handshake; HTTP/2 begins with a `P`.
const TLS_HANDSHAKE: u8 = 0x16;

/// Each connection is served by its own clone.
#[derive(Clone)]
struct Port {
    service: Router,
    tls: Option<Arc<PeerCertificates>>,
    stopping: CancellationToken,
    refusals: Arc<Refusals>,
}

/// Runs until `stopping` is cancelled. Running calls then get a few seconds to finish.
pub(super) async fn serve(
    listener: TcpListener,
    service: Router,
    tls: Option<Arc<PeerCertificates>>,
    stopping: CancellationToken,
) {
    let port = Port { service, tls, stopping: stopping.clone(), refusals: Arc::default() };
    let mut connections = JoinSet::new();
    loop {
        let accepted = tokio::select! {
            accepted = listener.accept() => accepted,
            () = stopping.cancelled() => break,
        };
        // Removes finished tasks, so that the set holds only open connections.
        while connections.try_join_next().is_some() {}
        match accepted {
            Ok((stream, from)) => {
                connections.spawn(port.clone().take(stream, from));
            }
            Err(error) => {
                tracing::warn!(%error, "a peer's connection could not be accepted");
                tokio::time::sleep(PAUSE_AFTER_ERROR).await;
            }
        }
    }
    drop(listener);
    let finished = async { while connections.join_next().await.is_some() {} };
    let _ = timeout(RUNNING_CALLS_TIMEOUT, finished).await;
    connections.shutdown().await;
}

impl Port {
    async fn take(self, mut stream: TcpStream, from: SocketAddr) {
        // Replies are small and written in one piece, so waiting for more data would only delay them.
        let _ = stream.set_nodelay(true);
        let mut first = [0];
        let Ok(Ok(1)) = timeout(HANDSHAKE_TIMEOUT, peek(&mut stream, &mut first)).await else {
            return;
        };
        match (self.tls.clone(), first[0] == TLS_HANDSHAKE) {
            (None, false) => {
                let connection = PeerConnection::new(None, CancellationToken::new());
                self.serve(stream, connection).await;
            }
            (Some(tls), true) => self.secure(stream, from, &tls).await,
            (None, true) => {
                let why = "uses TLS, but this node has no peer.tls_certificate: configure both nodes the same way";
                self.refuse(stream, from, why).await;
            }
            (Some(_), false) => {
                let why = "uses plain text, but this node requires TLS (peer.tls_certificate): configure both nodes the same way";
                self.refuse(stream, from, why).await;
            }
        }
    }

    async fn secure(self, stream: TcpStream, from: SocketAddr, tls: &PeerCertificates) {
        let current = tls.current();
        let acceptor = TlsAcceptor::from(current.server.clone());
        let stream = match timeout(HANDSHAKE_TIMEOUT, acceptor.accept(stream)).await {
            Ok(Ok(stream)) => stream,
            Ok(Err(error)) => {
                let why = predicate_of_io(&error, tls.authorities_file());
                let node = from.ip().to_string();
                if is_broken_off(&error) {
                    return self.refusals.log_if_lasting(&node, &why);
                }
                return self.refusals.log(&node, &why);
            }
            Err(_) => return,
        };
        let shown = stream
            .get_ref()
            .1
            .peer_certificates()
            .and_then(|chain| chain.first())
            .ok_or_else(|| "shows no certificate".to_owned());
        let judged = shown.and_then(|shown| {
            let facts = CertificateFacts::read(shown)
                .map_err(|why| format!("shows an invalid certificate: {why}"))?;
            tls.check_cluster(&facts).map_err(|why| format!("shows a certificate that {why}"))?;
            Ok(facts)
        });
        match judged {
            Ok(facts) => {
                let connection = PeerConnection::new(Some(facts), current.trust.child_token());
                self.serve(stream, connection).await;
            }
            Err(why) => self.refuse(stream, from, &why).await,
        }
    }

    /// Returns when the connection closes, its trust ends, or the node stops. In the last two cases, running calls finish first.
    async fn serve<S>(self, stream: S, connection: PeerConnection)
    where
        S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
    {
        let (trust, over) = (connection.trust.clone(), CancellationToken::new());
        let stream = PeerStream::new(stream, connection, over.clone());
        let only = futures::stream::iter([Ok::<_, io::Error>(stream)]);
        let end = async move {
            tokio::select! {
                () = over.cancelled() => {}
                () = trust.cancelled() => {}
                () = self.stopping.cancelled() => {}
            }
        };
        // The server shuts down when the stream of incoming connections ends, so this stream never ends.
        let incoming = only.chain(futures::stream::pending());
        let served = self.service.serve_with_incoming_shutdown(incoming, end);
        if let Err(error) = served.await {
            tracing::debug!(%error, "a peer's connection ended with an error");
        }
    }

    /// Logs the reason, and sends it to the other node as far as the protocol allows.
    async fn refuse<S>(&self, mut stream: S, from: SocketAddr, why: &str)
    where
        S: AsyncRead + AsyncWrite + Unpin,
    {
        self.refusals.log(&from.ip().to_string(), why);
        let farewell = async {
            stream.write_all(&go_away(why)).await?;
            stream.shutdown().await?;
            // Read until the other node closes. Closing with unread bytes would discard what was just written.
            let mut rest = [0; 1024];
            while stream.read(&mut rest).await? > 0 {}
            io::Result::Ok(())
        };
        let _ = timeout(REFUSAL_DELAY, farewell).await;
    }
}

/// An HTTP/2 farewell: an empty SETTINGS frame, then GOAWAY with INADEQUATE_SECURITY and the reason (RFC 9113, 6.5 and 6.8).
fn go_away(why: &str) -> Vec<u8> {
    let sentence = format!("this node {why}");
    let length = u32::try_from(8 + sentence.len()).unwrap_or(8);
    let mut bytes = vec![0, 0, 0, 4, 0, 0, 0, 0, 0];
    bytes.extend_from_slice(&length.to_be_bytes()[1..]);
    bytes.extend_from_slice(&[7, 0, 0, 0, 0, 0]);
    bytes.extend_from_slice(&[0, 0, 0, 0, 0, 0, 0, 0x0c]);
    bytes.extend_from_slice(sentence.as_bytes());
    bytes
}
