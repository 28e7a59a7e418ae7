//! Accepts connections and passes their requests to a router: HTTP/1.1 and HTTP/2, with or without TLS. Limits the number of
//! connections and their idle time, and closes them gracefully when the node stops.

mod batching;
mod connection;
mod net;
mod open;
pub mod running_requests;
mod socket;
mod tls;

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use axum::Router;
use bytes::Bytes;
use http::Response;
use http_body_util::Full;
use hyper::body::Incoming;
use rustix::io::Errno;
use tokio::sync::Notify;
use tokio_rustls::TlsAcceptor;
use tokio_util::sync::CancellationToken;

use self::connection::Connection;
pub use self::connection::EmptySegment;
use self::net::TcpListener;
pub use self::open::OpenConnections;
use self::tls::PublicCertificate;
use crate::addresses::{IndexAliases, OldAddresses};
use crate::tasks::{Task, keep_running};

/// Delay before the next accept after an error such as "too many open files".
const PAUSE_AFTER_ERROR: Duration = Duration::from_millis(100);

#[derive(Debug, Clone)]
pub struct ListenSettings {
    pub listen: SocketAddr,
    pub tls: Option<TlsFiles>,
    pub connections_max: usize,
    pub header_timeout: Duration,
}

/// PEM files with the certificate chain, and the key of its first certificate.
#[derive(Debug, Clone)]
pub struct TlsFiles {
    pub certificate: PathBuf,
    pub key: PathBuf,
}

/// Handles a request before the router if it can answer without waiting.
pub(crate) type FastPath = Arc<
    dyn Fn(SocketAddr, &hyper::Request<Incoming>) -> Option<Response<Full<Bytes>>> + Send + Sync,
>;

/// A bound port. The kernel queues connections until [`Listener::serve`] is called.
pub struct Listener {
    tcp: TcpListener,
    tls: Option<Secured>,
    connections_max: usize,
    header_timeout: Duration,
    at_once: Option<FastPath>,
    aliases: Arc<IndexAliases>,
    old_addresses: Arc<OldAddresses>,
    reconnect: Arc<Notify>,
}

struct Secured {
    acceptor: TlsAcceptor,
    certificate: Arc<PublicCertificate>,
}

impl Secured {
    fn load(files: &TlsFiles) -> anyhow::Result<Secured> {
        let certificate = PublicCertificate::load(files)?;
        Ok(Secured { acceptor: certificate.acceptor()?, certificate })
    }

    /// Returns the acceptor. The certificate is reloaded when it changes, until the second value is dropped.
    fn keep_up(self) -> (TlsAcceptor, Task) {
        (self.acceptor, keep_running("certificate", &self.certificate, PublicCertificate::reload))
    }
}

impl Listener {
    /// Binds the port and reads the certificate.
    pub async fn bind(settings: &ListenSettings) -> anyhow::Result<Listener> {
        let tls = settings.tls.as_ref().map(Secured::load).transpose()?;
        let tcp = TcpListener::bind(settings.listen)
            .await
            .with_context(|| format!("cannot listen on {}", settings.listen))?;
        Ok(Listener {
            tcp,
            tls,
            connections_max: settings.connections_max,
            header_timeout: settings.header_timeout,
            at_once: None,
            aliases: Arc::default(),
            old_addresses: Arc::default(),
            reconnect: Arc::default(),
        })
    }

    pub fn answering(self, at_once: FastPath) -> Listener {
        Listener { at_once: Some(at_once), ..self }
    }

    /// Also serves the index and file packages at these addresses.
    pub fn with_aliases(self, aliases: IndexAliases, old: OldAddresses) -> Listener {
        Listener { aliases: Arc::new(aliases), old_addresses: Arc::new(old), ..self }
    }

    /// Sets the maximum number of open connections.
    pub fn limited(self, connections_max: usize) -> Listener {
        Listener { connections_max, ..self }
    }

    /// Returns a signal that makes the current clients reconnect after their running requests. The port stays open.
    pub fn reconnect_signal(&self) -> Arc<Notify> {
        Arc::clone(&self.reconnect)
    }

    /// Serves connections until `stop` is cancelled. Then accepts no more, and returns those that are still open.
    pub async fn serve(self, router: Router, stop: CancellationToken) -> OpenConnections {
        let mut open = OpenConnections::new();
        let (acceptor, _reloading) = self.tls.map(Secured::keep_up).unzip();
        loop {
            let accepted = tokio::select! {
                accepted = self.tcp.accept() => accepted,
                () = self.reconnect.notified() => {
                    open.close_used();
                    continue;
                }
                () = stop.cancelled() => break,
            };
            tokio::select! {
                () = open.below(self.connections_max) => {}
                () = stop.cancelled() => break,
            }
            match accepted {
                Ok((stream, peer)) => {
                    cratekeeper_faults::point!("connection-accepted");
                    let tls = acceptor.clone();
                    open.spawn(|activity| {
                        let connection = Connection {
                            peer,
                            router: router.clone(),
                            at_once: self.at_once.clone(),
                            aliases: Arc::clone(&self.aliases),
                            old_addresses: Arc::clone(&self.old_addresses),
                            header_timeout: self.header_timeout,
                            activity,
                        };
                        connection.accept(stream, tls)
                    });
                }
                Err(error) => {
                    tracing::warn!(%error, "a connection could not be accepted");
                    if Errno::from_io_error(&error) == Some(Errno::MFILE) {
                        open.close_idlest();
                    }
                    tokio::time::sleep(PAUSE_AFTER_ERROR).await;
                }
            }
        }
        open
    }
}

#[cfg(test)]
mod tests {
    use axum::routing::get;
    use rustls::crypto::aws_lc_rs::default_provider;
    use rustls_pki_types::ServerName;
    use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpStream;
    use tokio::sync::oneshot;
    use tokio::task::JoinHandle;

    use super::*;

    const LONG_TIMEOUT: Duration = Duration::from_secs(30);
    const SHORT_TIMEOUT: Duration = Duration::from_millis(20);

    struct Served {
        address: SocketAddr,
        stop: CancellationToken,
        done: JoinHandle<()>,
    }

    async fn serve(router: Router, header_timeout: Duration, tls: Option<TlsFiles>) -> Served {
        let settings = ListenSettings {
            listen: SocketAddr::from(([127, 0, 0, 1], 0)),
            tls,
            connections_max: 2,
            header_timeout,
        };
        let listener = Listener::bind(&settings).await.expect("any port is free");
        let address = listener.tcp.local_addr().expect("it is bound");
        let stop = CancellationToken::new();
        let serving = listener.answering(Arc::new(fast_path)).serve(router, stop.clone());
        let done = tokio::spawn(async move { serving.await.close(LONG_TIMEOUT).await });
        Served { address, stop, done }
    }

    fn fast_path(
        _: SocketAddr,
        request: &hyper::Request<Incoming>,
    ) -> Option<Response<Full<Bytes>>> {
        assert_ne!(request.uri().query(), Some("panic"));
        None
    }

    fn hello() -> Router {
        Router::new().route("/", get(|| async { "hello" }))
    }

    async fn ask(address: SocketAddr, head: &str) -> TcpStream {
        let mut stream = TcpStream::connect(address).await.expect("it listens");
        stream.write_all(head.as_bytes()).await.expect("it reads");
        stream
    }

    async fn answer(mut stream: impl AsyncRead + Unpin) -> String {
        let mut bytes = Vec::new();
        let _ = stream.read_to_end(&mut bytes).await;
        String::from_utf8_lossy(&bytes).into_owned()
    }

    #[tokio::test]
    async fn the_router_answers_after_a_panic_on_the_fast_path() {
        let served = serve(hello(), LONG_TIMEOUT, None).await;
        let head = "GET /?panic HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n";
        let answer = answer(ask(served.address, head).await).await;
        assert!(answer.ends_with("hello"), "{answer}");
    }

    #[tokio::test]
    async fn an_offer_to_upgrade_to_http_2_is_ignored() {
        let served = serve(hello(), LONG_TIMEOUT, None).await;
        let head = "GET / HTTP/1.1\r\nHost: x\r\nConnection: Upgrade, HTTP2-Settings, close\r\nUpgrade: h2c\r\nHTTP2-Settings: AAMAAABkAAQCAAAAAAIAAAAA\r\n\r\n";
        let answer = answer(ask(served.address, head).await).await;
        assert!(answer.starts_with("HTTP/1.1 200 OK"), "{answer}");
        assert!(answer.ends_with("hello"), "{answer}");
    }

    #[tokio::test]
    async fn clients_that_never_finish_their_headers_are_disconnected() {
        let served = serve(hello(), SHORT_TIMEOUT, None).await;
        for beginning in ["", "PRI * HT", "GET / HTTP/1.1\r\nHost: x\r\n"] {
            let answer = answer(ask(served.address, beginning).await).await;
            assert!(!answer.contains("200 OK"), "{answer}");
        }
    }

    #[tokio::test]
    async fn clients_that_stop_reading_are_disconnected() {
        let (held, is_released) = oneshot::channel::<()>();
        let held = Arc::new(parking_lot::Mutex::new(Some(held)));
        let endless = get(move || async move {
            let held = held.lock().take();
            let pieces = futures::stream::repeat_with(move || {
                let _held = &held;
                Ok::<_, std::io::Error>(Bytes::from_static(&[0; 65_536]))
            });
            axum::body::Body::from_stream(pieces)
        });
        // This also limits the wait for the request, so it must outlast a stall of a busy machine.
        let timeout = Duration::from_secs(3);
        let served = serve(Router::new().route("/", endless), timeout, None).await;
        let head = "GET / HTTP/1.1\r\nHost: x\r\n\r\n";
        let _silent = ask(served.address, head).await;
        assert!(is_released.await.is_err(), "nothing is sent through it");
    }

    #[tokio::test]
    async fn a_stopping_server_finishes_running_requests() {
        let (begun, has_begun) = oneshot::channel();
        let (go_on, may_go_on) = oneshot::channel::<()>();
        let slots = Arc::new(parking_lot::Mutex::new(Some((begun, may_go_on))));
        let slow = get(move || async move {
            let taken = slots.lock().take();
            let (begun, may_go_on) = taken.expect("it is asked once");
            let _ = begun.send(());
            let _ = may_go_on.await;
            "finished"
        });
        let served = serve(Router::new().route("/", slow), LONG_TIMEOUT, None).await;
        let asking = ask(served.address, "GET / HTTP/1.1\r\nHost: x\r\n\r\n").await;
        has_begun.await.expect("the request arrives");
        served.stop.cancel();
        while TcpStream::connect(served.address).await.is_ok() {
            tokio::task::yield_now().await;
        }
        assert!(!served.done.is_finished());
        let _ = go_on.send(());
        served.done.await.expect("it ends well");
        assert!(answer(asking).await.ends_with("finished"));
    }

    #[tokio::test]
    async fn idle_connections_are_closed_for_new_ones() {
        let served = serve(hello(), LONG_TIMEOUT, None).await;
        let head = "GET / HTTP/1.1\r\nHost: x\r\n\r\n";
        let silent = ask(served.address, "").await;
        let mut waiting = Vec::new();
        for _ in 0..10 {
            let mut client = ask(served.address, head).await;
            let mut first = [0; 1];
            client.read_exact(&mut first).await.expect("an answer");
            waiting.push(client);
        }
        // The first connection closes without an answer, the second after one.
        assert_eq!(answer(silent).await, "");
        assert!(answer(waiting.remove(0)).await.ends_with("hello"));
    }

    #[tokio::test]
    async fn tls_offers_http_2() {
        let files = tempfile::tempdir().expect("a temporary directory");
        let pair =
            rcgen::generate_simple_self_signed(["localhost".to_owned()]).expect("a certificate");
        let tls = TlsFiles {
            certificate: files.path().join("certificate.pem"),
            key: files.path().join("key.pem"),
        };
        std::fs::write(&tls.certificate, pair.cert.pem()).expect("a temporary file");
        std::fs::write(&tls.key, pair.signing_key.serialize_pem()).expect("a temporary file");
        let served = serve(hello(), LONG_TIMEOUT, Some(tls)).await;

        let mut roots = rustls::RootCertStore::empty();
        roots.add(pair.cert.der().clone()).expect("a certificate");
        let mut client = rustls::ClientConfig::builder_with_provider(default_provider().into())
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_root_certificates(roots)
            .with_no_client_auth();
        client.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
        let stream = TcpStream::connect(served.address).await.expect("it listens");
        let name = ServerName::try_from("localhost").expect("a name");
        let stream = tokio_rustls::TlsConnector::from(Arc::new(client))
            .connect(name, stream)
            .await
            .expect("the certificate is trusted");
        assert_eq!(stream.get_ref().1.alpn_protocol(), Some(&b"h2"[..]));
    }
}
