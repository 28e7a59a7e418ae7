//! One connection between nodes, at either end: who the other node is, and how long it is trusted.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use futures::FutureExt;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::Instant;
use tokio_util::sync::{CancellationToken, DropGuard};
use tonic::transport::server::Connected;

use crate::certificates::CertificateFacts;

/// Time for running calls to finish after the connection's authorities are no longer trusted. Then the connection is cut.
pub(super) const UNTRUSTED_CALLS_TIMEOUT: Duration = Duration::from_secs(20);
/// Limits how often a caller with a wrong address reconnects.
const MISDIRECTED_AGE_MIN: Duration = Duration::from_secs(1);

/// What the calls on a connection know about it.
#[derive(Debug, Clone)]
pub(super) struct PeerConnection {
    /// The certificate that the other node showed; `None` in plain text.
    pub(super) certificate: Option<Arc<CertificateFacts>>,
    /// Cancelled when the connection must be replaced. Long-running calls watch it and end.
    pub(super) trust: CancellationToken,
    /// When it was opened. `None` once a call for this node has arrived.
    unproven_since: Arc<Mutex<Option<Instant>>>,
}

impl PeerConnection {
    pub(super) fn new(
        certificate: Option<CertificateFacts>,
        trust: CancellationToken,
    ) -> PeerConnection {
        let unproven_since = Arc::new(Mutex::new(Some(Instant::now())));
        PeerConnection { certificate: certificate.map(Arc::new), trust, unproven_since }
    }

    /// Closes a connection whose calls are all for another node, so that the caller resolves the name again. While a node replaces one
    /// with the same address, calls for both share a connection, which must stay open.
    pub(super) fn note_call(&self, is_for_this_node: bool) {
        let mut unproven_since = self.unproven_since.lock();
        if is_for_this_node {
            *unproven_since = None;
        } else if unproven_since.is_some_and(|since| since.elapsed() >= MISDIRECTED_AGE_MIN) {
            self.trust.cancel();
        }
    }
}

/// The byte stream of a connection, until the connection is cut.
pub(super) struct PeerStream<S> {
    io: S,
    connection: PeerConnection,
    cut: Option<BoxFuture<'static, ()>>,
    _over: DropGuard,
}

impl<S> PeerStream<S> {
    /// `over` is cancelled when the connection is dropped.
    pub(super) fn new(io: S, connection: PeerConnection, over: CancellationToken) -> PeerStream<S> {
        let trust = connection.trust.clone();
        let cut = async move {
            trust.cancelled().await;
            tokio::time::sleep(UNTRUSTED_CALLS_TIMEOUT).await;
        };
        PeerStream { io, connection, cut: Some(cut.boxed()), _over: over.drop_guard() }
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for PeerStream<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        // The owner of a connection always waits to read from it, so this is polled even when no bytes arrive.
        if self.cut.as_mut().is_none_or(|cut| cut.poll_unpin(cx).is_ready()) {
            self.cut = None;
            return Poll::Ready(Err(io::Error::new(
                io::ErrorKind::ConnectionAborted,
                "this connection has reached the wrong node, or its CA is no longer trusted",
            )));
        }
        Pin::new(&mut self.io).poll_read(cx, buffer)
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for PeerStream<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.io).poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.io).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.io).poll_shutdown(cx)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.io).poll_write_vectored(cx, bytes)
    }

    fn is_write_vectored(&self) -> bool {
        self.io.is_write_vectored()
    }
}

impl<S> Connected for PeerStream<S> {
    type ConnectInfo = PeerConnection;

    fn connect_info(&self) -> PeerConnection {
        self.connection.clone()
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_connection_closes_only_if_all_its_calls_are_for_another_node() {
        for is_shared in [false, true] {
            let connection = PeerConnection::new(None, CancellationToken::new());
            connection.note_call(is_shared);
            assert!(!connection.trust.is_cancelled());

            tokio::time::advance(MISDIRECTED_AGE_MIN).await;
            connection.note_call(false);
            assert_eq!(connection.trust.is_cancelled(), !is_shared);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_connection_closes_soon_after_its_trust_is_revoked() {
        let (here, mut there) = tokio::io::duplex(64);
        let (trust, over) = (CancellationToken::new(), CancellationToken::new());
        let connection = PeerConnection::new(None, trust.clone());
        let mut bounded = PeerStream::new(here, connection, over.clone());
        trust.cancel();
        there.write_all(b"last").await.unwrap();
        let mut buffer = [0; 4];
        bounded.read_exact(&mut buffer).await.unwrap();
        let begun = Instant::now();
        let error = bounded.read(&mut buffer).await.unwrap_err();
        assert_eq!(error.kind(), io::ErrorKind::ConnectionAborted);
        assert_eq!(begun.elapsed(), UNTRUSTED_CALLS_TIMEOUT);
        drop(bounded);
        assert!(over.is_cancelled());
    }
}
