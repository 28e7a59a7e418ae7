//! Handles one connection, from the TLS handshake to its end.

use std::future::poll_fn;
use std::net::SocketAddr;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::Poll;
use std::time::Duration;

use axum::body::Body;
use axum::extract::ConnectInfo;
use axum::{BoxError, Router};
use futures::TryFutureExt;
use futures::future::Either;
use http::{Uri, Version};
use http_body_util::Either as EitherBody;
use hyper::body::Incoming;
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use hyper_util::server::conn::auto;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_io_timeout::TimeoutWriter;
use tokio_rustls::TlsAcceptor;
use tokio_util::either::Either as EitherStream;
use tokio_util::io::{InspectReader, InspectWriter};
use tower::ServiceExt;

use super::FastPath;
use super::batching::BatchingStream;
use super::net::TcpStream;
use super::open::Activity;
use super::socket::Socket;
use crate::addresses::{IndexAliases, OldAddresses, TrailingSlash, set_path};

const TLS_HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);
/// A peer that does not answer a ping within this time is gone, even if the TCP connection is still open.
const PING_INTERVAL: Duration = Duration::from_secs(20);
/// Time limit for the head of the first request. Later requests may wait as long as the connection may be idle.
const FIRST_REQUEST_TIMEOUT: Duration = Duration::from_secs(20);
/// Buffer size of an HTTP/1 connection in each direction, and maximum size of a request's head. It limits how far the server reads
/// ahead for a slow client.
const BUFFER_BYTES: usize = 64 * 1024;

pub(super) struct Connection {
    pub(super) peer: SocketAddr,
    pub(super) router: Router,
    pub(super) at_once: Option<FastPath>,
    pub(super) aliases: Arc<IndexAliases>,
    pub(super) old_addresses: Arc<OldAddresses>,
    pub(super) header_timeout: Duration,
    pub(super) activity: Arc<Activity>,
}

impl Connection {
    pub(super) async fn accept(self, stream: TcpStream, tls: Option<TlsAcceptor>) {
        // Answers are small and written in one piece, so waiting for more data would only delay them.
        let _ = stream.set_nodelay(true);
        let needs_reset = Arc::default();
        let socket = Socket { stream, needs_reset: Arc::clone(&needs_reset) };

        let Some(tls) = tls else {
            return self.drive(socket, None, needs_reset).await;
        };
        match tokio::time::timeout(TLS_HANDSHAKE_TIMEOUT, tls.accept(socket)).await {
            Ok(Ok(stream)) => {
                let (secured, batch) = if stream.get_ref().1.alpn_protocol() == Some(b"h2") {
                    let batch = BatchingStream::new(stream);
                    (EitherStream::Left(batch.clone()), Some(batch))
                } else {
                    (EitherStream::Right(stream), None)
                };
                self.drive(secured, batch, needs_reset).await;
            }
            Ok(Err(error)) => {
                tracing::debug!(peer = %self.peer, %error, "a TLS handshake failed");
            }
            Err(_) => tracing::debug!(peer = %self.peer, "a TLS handshake took too long"),
        }
    }

    /// Serves requests until the client is finished, the listener closes the connection, or the first request does not arrive in time.
    async fn drive<S>(
        self,
        stream: S,
        batch: Option<BatchingStream<Socket>>,
        needs_reset: Arc<AtomicBool>,
    ) where
        S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
    {
        let Connection { peer, router, at_once, aliases, old_addresses, header_timeout, activity } =
            self;
        let seen = activity.clone();
        let service = hyper::service::service_fn(move |mut request: hyper::Request<Incoming>| {
            seen.request();
            needs_reset.store(request.version() == Version::HTTP_10, Ordering::Relaxed);
            if request.uri().path().ends_with('/') {
                request.extensions_mut().insert(TrailingSlash);
            }
            if request.uri().path().trim_start_matches('/').contains("//") {
                request.extensions_mut().insert(EmptySegment);
            }
            simplify(request.uri_mut());
            if !aliases.resolve(&mut request) {
                old_addresses.resolve(&mut request);
            }
            // After a panic, the router gets the request. It answers 500 if it panics, too.
            let fast_path = || at_once.as_ref().and_then(|answer| answer(peer, &request));
            if let Ok(Some(ready)) = catch_unwind(AssertUnwindSafe(fast_path)) {
                return Either::Left(std::future::ready(Ok(ready.map(EitherBody::Left))));
            }
            let mut request = request.map(Body::new);
            request.extensions_mut().insert(ConnectInfo(peer));
            let routed = router.clone().oneshot(request);
            Either::Right(routed.map_ok(|response| response.map(EitherBody::Right)))
        });
        // An answer stays in memory until the client has read it.
        let mut stream = TimeoutWriter::new(stream);
        stream.set_timeout(Some(header_timeout));
        let (receiving, sending) = (activity.clone(), activity.clone());
        let stream = InspectReader::new(Box::pin(stream), move |bytes| receiving.transfer(bytes));
        let stream = InspectWriter::new(stream, move |bytes| sending.transfer(bytes));
        // Upgrades are off: cargo offers `Upgrade: h2c` on plain text, and servers may ignore it.
        let connection =
            builder(header_timeout).serve_connection(TokioIo::new(stream), service).into_owned();
        let mut connection = Box::pin(connection);
        let result = tokio::select! {
            result = in_turns(connection.as_mut(), batch.as_ref()) => result,
            () = activity.closing() => {
                connection.as_mut().graceful_shutdown();
                in_turns(connection.as_mut(), batch.as_ref()).await
            }
            () = first_request_missing(&activity, header_timeout.min(FIRST_REQUEST_TIMEOUT)) => return,
        };
        if let Err(error) = result {
            tracing::debug!(%peer, error, "a connection ended with an error");
        }
    }
}

/// Runs a connection, and sends what it has added to its batch.
async fn in_turns(
    mut connection: Pin<&mut impl Future<Output = Result<(), BoxError>>>,
    batch: Option<&BatchingStream<Socket>>,
) -> Result<(), BoxError> {
    poll_fn(|context| {
        let result = connection.as_mut().poll(context);
        if let (Poll::Pending, Some(batch)) = (&result, batch) {
            batch.end_turn(context)?;
        }
        result
    })
    .await
}

/// Marks a request whose path had `//` after its first segment, before this node removed it. An empty variable in a script causes that.
#[derive(Debug, Clone, Copy)]
pub struct EmptySegment;

/// Removes empty segments from a path. People and tools create them when they join URLs: `/index//config.json`, `/crates/serde/`.
fn simplify(uri: &mut Uri) {
    let path = uri.path();
    if !path.contains("//") && (path == "/" || !path.ends_with('/')) {
        return;
    }
    let segments: Vec<&str> = path.split('/').filter(|it| !it.is_empty()).collect();
    let simple = format!("/{}", segments.join("/"));
    set_path(uri, &simple);
}

fn builder(header_timeout: Duration) -> auto::Builder<TokioExecutor> {
    let mut builder = auto::Builder::new(TokioExecutor::new());
    builder
        .http1()
        .timer(TokioTimer::new())
        .header_read_timeout(header_timeout)
        .max_buf_size(BUFFER_BYTES);
    builder
        .http2()
        .timer(TokioTimer::new())
        .keep_alive_interval(PING_INTERVAL)
        .keep_alive_timeout(PING_INTERVAL)
        .max_concurrent_streams(256)
        // The default is too small for large identity tokens.
        .max_header_list_size(BUFFER_BYTES as u32)
        .adaptive_window(true);
    builder
}

/// Resolves if no request arrived within `timeout`. Unlike hyper's header timeout, this also covers HTTP/2.
async fn first_request_missing(activity: &Activity, timeout: Duration) {
    tokio::time::sleep(timeout).await;
    if activity.has_sent_request() {
        std::future::pending::<()>().await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn empty_segments_of_a_path_are_ignored() {
        for (sent, simple) in [
            ("/", "/"),
            ("//", "/"),
            ("/index//config.json", "/index/config.json"),
            ("//api/v1/crates?q=a//b/", "/api/v1/crates?q=a//b/"),
            ("/crates/serde/", "/crates/serde"),
            ("/crates/serde/?v=1", "/crates/serde?v=1"),
            ("https://a.example//index///se/rd/serde", "https://a.example/index/se/rd/serde"),
            ("/crates/a%2F%2Fb", "/crates/a%2F%2Fb"),
            ("*", "*"),
        ] {
            let mut uri = sent.parse().expect("a URI");
            simplify(&mut uri);
            assert_eq!(uri.to_string(), simple, "{sent}");
        }
    }
}
