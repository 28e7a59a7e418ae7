//! Sends many frames of HTTP/2 over TLS with one system call. The library flushes after each frame of at most 16 KiB, and that costs more
//! than finding and encrypting it.

use std::io::{self, IoSlice, Write};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio_rustls::server::TlsStream;

/// A larger batch waits for no further answers. They would all read their files first, and push each other out of the processor's cache.
const WAITING_BYTES_MAX: usize = 16 * 1024;
const RECORD_BYTES_MAX: usize = 16 * 1024;
/// A full frame and its head need two records. Dividing it here also avoids a copy to a few bytes behind the same offset in another page.
/// With Debian 12 on an AMD EPYC, such a copy takes 25 times as long.
const FIRST_RECORD_BYTES: usize = 1024;

/// Ignores flushes, and leaves records in the buffer of TLS until that is full, or until [`BatchingStream::end_turn`].
pub(super) struct BatchingStream<S>(Arc<Mutex<Batch<S>>>);

struct Batch<S> {
    tls: TlsStream<S>,
    /// Size of what was written since a turn has last ended with sending.
    bytes: usize,
    has_waited: bool,
}

impl<S> Clone for BatchingStream<S> {
    fn clone(&self) -> BatchingStream<S> {
        BatchingStream(Arc::clone(&self.0))
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> BatchingStream<S> {
    pub(super) fn new(tls: TlsStream<S>) -> BatchingStream<S> {
        BatchingStream(Arc::new(Mutex::new(Batch { tls, bytes: 0, has_waited: false })))
    }

    /// Call this whenever the connection has been polled. A small batch first lets the tasks run that are ready, so that their answers join it.
    pub(super) fn end_turn(&self, context: &mut Context<'_>) -> io::Result<()> {
        let mut batch = self.0.lock();
        if (1..=WAITING_BYTES_MAX).contains(&batch.bytes) && !batch.has_waited {
            batch.has_waited = true;
            context.waker().wake_by_ref();
            return Ok(());
        }

        (batch.bytes, batch.has_waited) = (0, false);
        // A full socket wakes the task as soon as it has room.
        let _sent = Pin::new(&mut batch.tls).poll_flush(context)?;
        Ok(())
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> AsyncRead for BatchingStream<S> {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0.lock().tls).poll_read(context, buffer)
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
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        pieces: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let encrypt = |tls: &mut TlsStream<S>| {
            let mut writer = tls.get_mut().1.writer();
            match pieces {
                [head, payload] if payload.len() >= RECORD_BYTES_MAX => {
                    writer.write_vectored(&[*head, IoSlice::new(&payload[..FIRST_RECORD_BYTES])])
                }
                _ => writer.write_vectored(pieces),
            }
        };

        let mut batch = self.0.lock();
        let mut written = encrypt(&mut batch.tls)?;
        if written == 0 {
            ready!(Pin::new(&mut batch.tls).poll_flush(context))?;
            written = encrypt(&mut batch.tls)?;
        }
        batch.bytes += written;
        Poll::Ready(Ok(written))
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0.lock().tls).poll_shutdown(context)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicUsize, Ordering};
    use std::task::{Wake, Waker};

    use futures::FutureExt;
    use rustls::crypto::aws_lc_rs::default_provider;
    use rustls_pki_types::{PrivateKeyDer, ServerName};
    use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, duplex};
    use tokio_rustls::{TlsAcceptor, TlsConnector, client};

    use super::*;

    const SOCKET_BYTES: usize = 8 * 1024;

    async fn connect() -> (BatchingStream<DuplexStream>, client::TlsStream<DuplexStream>) {
        let pair = rcgen::generate_simple_self_signed(["localhost".to_owned()]).unwrap();
        let key = PrivateKeyDer::Pkcs8(pair.signing_key.serialize_der().into());
        let server = rustls::ServerConfig::builder_with_provider(default_provider().into())
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_no_client_auth()
            .with_single_cert(vec![pair.cert.der().clone()], key);
        let mut roots = rustls::RootCertStore::empty();
        roots.add(pair.cert.der().clone()).unwrap();
        let client = rustls::ClientConfig::builder_with_provider(default_provider().into())
            .with_safe_default_protocol_versions()
            .unwrap()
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

    /// Writes a frame as the connection would. Returns whether the task runs again at once.
    fn take_turn(stream: &mut BatchingStream<DuplexStream>, frame: &[u8]) -> bool {
        let wakes = Arc::new(Wakes::default());
        let waker = Waker::from(Arc::clone(&wakes));
        let context = &mut Context::from_waker(&waker);

        if !frame.is_empty() {
            let written = Pin::new(&mut *stream).poll_write(context, frame);
            assert!(matches!(written, Poll::Ready(Ok(bytes)) if bytes == frame.len()));
            assert!(Pin::new(&mut *stream).poll_flush(context).is_ready());
        }
        stream.end_turn(context).unwrap();
        wakes.0.load(Ordering::Relaxed) > 0
    }

    #[tokio::test]
    async fn a_small_batch_waits_for_one_turn() {
        let (mut server, mut client) = connect().await;
        let mut received = [0; 6];

        assert!(take_turn(&mut server, b"one"));
        assert!(client.read(&mut received).now_or_never().is_none());
        assert!(!take_turn(&mut server, b"two"));
        client.read_exact(&mut received).await.unwrap();
        assert_eq!(&received, b"onetwo");
    }

    #[tokio::test]
    async fn a_full_socket_keeps_no_task_busy_and_loses_nothing() {
        let (mut server, mut client) = connect().await;
        let sent = [7; 3 * SOCKET_BYTES];
        assert!(!take_turn(&mut server, &sent));
        assert!(!take_turn(&mut server, b""));

        let mut received = [0; 3 * SOCKET_BYTES];
        let turns = std::future::poll_fn(|context| {
            server.end_turn(context).unwrap();
            Poll::<()>::Pending
        });
        tokio::select! {
            () = turns => {}
            read = client.read_exact(&mut received) => assert!(read.is_ok()),
        }
        assert!(received == sent);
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
