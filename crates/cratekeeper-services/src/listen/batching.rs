//! Sends many frames of HTTP/2 over TLS with one system call. The library flushes after each frame of at most 16 KiB, and that costs more
//! than finding and encrypting it.

use std::io::{self, IoSlice, Write};
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio_rustls::server::TlsStream;

/// Leaves records in the buffer of TLS until it is full, or until the next read. That is only right for HTTP/2, which reads whenever its
/// task runs.
pub(super) struct BatchingStream<S> {
    tls: TlsStream<S>,
    /// If set, the socket wakes the task as soon as it has room.
    is_socket_full: bool,
}

impl<S: AsyncRead + AsyncWrite + Unpin> BatchingStream<S> {
    pub(super) fn new(tls: TlsStream<S>) -> BatchingStream<S> {
        BatchingStream {
            tls,
            is_socket_full: false,
        }
    }

    fn poll_send(&mut self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let sent = Pin::new(&mut self.tls).poll_flush(context);
        self.is_socket_full = sent.is_pending();
        sent
    }

    /// Returns 0 if the buffer is full.
    fn encrypt(&mut self, pieces: &[IoSlice<'_>]) -> io::Result<usize> {
        self.tls.get_mut().1.writer().write_vectored(pieces)
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> AsyncRead for BatchingStream<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        // A full socket must not stop reading: the client may wait until we do.
        let _sent = self.poll_send(context)?;
        Pin::new(&mut self.tls).poll_read(context, buffer)
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> AsyncWrite for BatchingStream<S> {
    fn poll_write(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.poll_write_vectored(context, &[IoSlice::new(bytes)])
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        pieces: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let mut written = self.encrypt(pieces)?;
        if written == 0 {
            ready!(self.poll_send(context))?;
            written = self.encrypt(pieces)?;
        }
        Poll::Ready(Ok(written))
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    /// Runs the task again after the others that are ready, so that their answers join the batch.
    fn poll_flush(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        if self.tls.get_ref().1.wants_write() && !self.is_socket_full {
            context.waker().wake_by_ref();
        }
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.tls).poll_shutdown(context)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicUsize, Ordering};
    use std::task::{Wake, Waker};

    use futures::FutureExt;
    use rustls_pki_types::{PrivateKeyDer, ServerName};
    use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, duplex};
    use tokio_rustls::{TlsAcceptor, TlsConnector, client};

    use super::*;

    const SOCKET_BYTES: usize = 8 * 1024;

    async fn connect() -> (
        BatchingStream<DuplexStream>,
        client::TlsStream<DuplexStream>,
    ) {
        let pair = rcgen::generate_simple_self_signed(["localhost".to_owned()]).unwrap();
        let key = PrivateKeyDer::Pkcs8(pair.signing_key.serialize_der().into());
        let server = rustls::ServerConfig::builder()
            .with_no_client_auth()
            .with_single_cert(vec![pair.cert.der().clone()], key);
        let mut roots = rustls::RootCertStore::empty();
        roots.add(pair.cert.der().clone()).unwrap();
        let client = rustls::ClientConfig::builder()
            .with_root_certificates(roots)
            .with_no_client_auth();

        let (ours, theirs) = duplex(SOCKET_BYTES);
        let name = ServerName::try_from("localhost").unwrap();
        let (accepted, connected) = tokio::join!(
            TlsAcceptor::from(Arc::new(server.unwrap())).accept(ours),
            TlsConnector::from(Arc::new(client)).connect(name, theirs),
        );
        (BatchingStream::new(accepted.unwrap()), connected.unwrap())
    }

    #[derive(Default)]
    struct Wakes(AtomicUsize);

    impl Wake for Wakes {
        fn wake(self: Arc<Wakes>) {
            self.0.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Does what HTTP/2 does whenever its task runs. Returns whether the task runs again at once.
    fn take_turn(stream: &mut BatchingStream<DuplexStream>, frame: &[u8]) -> bool {
        let wakes = Arc::new(Wakes::default());
        let waker = Waker::from(Arc::clone(&wakes));
        let context = &mut Context::from_waker(&waker);
        let mut stream = Pin::new(stream);

        let read = (stream.as_mut()).poll_read(context, &mut ReadBuf::new(&mut [0]));
        assert!(read.is_pending());
        let written = stream.as_mut().poll_write(context, frame);
        assert!(matches!(written, Poll::Ready(Ok(bytes)) if bytes == frame.len()));
        assert!(stream.poll_flush(context).is_ready());
        wakes.0.load(Ordering::Relaxed) > 0
    }

    #[tokio::test]
    async fn frames_are_sent_in_the_next_turn() {
        let (mut server, mut client) = connect().await;
        let mut received = [0; 5];

        assert!(take_turn(&mut server, b"frame"));
        assert!(client.read(&mut received).now_or_never().is_none());
        assert!(!take_turn(&mut server, b""));
        client.read_exact(&mut received).await.unwrap();
        assert_eq!(&received, b"frame");
    }

    #[tokio::test]
    async fn a_client_that_does_not_read_keeps_no_task_busy() {
        let (mut server, _client) = connect().await;
        assert!(take_turn(&mut server, &[0; 2 * SOCKET_BYTES]));
        assert!(!take_turn(&mut server, b"more"));
    }

    #[tokio::test]
    async fn more_than_the_buffer_arrives_completely() {
        let (mut server, mut client) = connect().await;
        let sent = Vec::from_iter((0..=250).cycle().take(1 << 20));
        let mut received = Vec::new();
        let sending = async {
            server.write_all(&sent).await?;
            server.shutdown().await
        };
        tokio::try_join!(sending, client.read_to_end(&mut received)).unwrap();
        assert!(received == sent);
    }
}
