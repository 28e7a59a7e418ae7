//! A client of the load. It opens another connection whenever all of its own are busy, and only counts the bytes of a file.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use bytes::Bytes;
use http::Method;
use http::header::LOCATION;
use http_body_util::{BodyExt, Full};
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::sync::Mutex;
use tokio::time::{Instant, timeout};
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::pki_types::CertificateDer;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::{ClientConfig, RootCertStore, crypto};

use super::request::{Kind, Request, Target};
use crate::nginx::Certificate;

/// A debug build can need minutes for a layer.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(300);

type Sender = SendRequest<Full<Bytes>>;

#[derive(Clone)]
pub(super) struct Server {
    address: SocketAddr,
    tls: Option<TlsConnector>,
}

impl Server {
    pub(super) fn plain(address: SocketAddr) -> Server {
        Server { address, tls: None }
    }

    pub(super) fn with_tls(
        address: SocketAddr,
        certificate: &Certificate,
    ) -> anyhow::Result<Server> {
        let mut roots = RootCertStore::empty();
        roots.add(CertificateDer::from_pem_file(&certificate.certificate)?)?;
        let config =
            ClientConfig::builder_with_provider(crypto::aws_lc_rs::default_provider().into())
                .with_safe_default_protocol_versions()?
                .with_root_certificates(roots)
                .with_no_client_auth();
        let tls = Some(Arc::new(config).into());
        Ok(Server { address, tls })
    }

    pub(super) async fn connect(&self) -> anyhow::Result<Sender> {
        let stream = TcpStream::connect(self.address).await?;
        stream.set_nodelay(true)?;
        match &self.tls {
            Some(tls) => speak_http(tls.connect(self.address.ip().into(), stream).await?).await,
            None => speak_http(stream).await,
        }
    }
}

async fn speak_http(
    stream: impl AsyncRead + AsyncWrite + Send + Unpin + 'static,
) -> anyhow::Result<Sender> {
    let (sender, connection) = handshake(TokioIo::new(stream)).await?;
    tokio::spawn(connection);
    Ok(sender)
}

pub(super) struct Outcome {
    pub(super) kind: Kind,
    pub(super) path: String,
    /// From the planned time to the last byte.
    pub(super) latency: Duration,
    pub(super) failure: Option<String>,
}

pub(super) struct Agent {
    server: Server,
    token: String,
    idle: Mutex<Vec<Sender>>,
}

impl Agent {
    pub(super) fn new(server: Server, token: String) -> Agent {
        Agent { server, token, idle: Mutex::default() }
    }

    /// Sends requests one after another, until one fails.
    pub(super) async fn send_all(&self, requests: &[Request], planned: Instant) -> Vec<Outcome> {
        let (mut outcomes, mut due, mut location) = (Vec::new(), planned, String::new());
        for request in requests {
            let path = path_of(request, &location);
            let answer = timeout(ANSWER_TIMEOUT, self.send(request, &path)).await;
            let result = answer.context("no answer").flatten();
            outcomes.push(Outcome {
                kind: request.kind,
                latency: due.elapsed(),
                failure: result
                    .as_ref()
                    .err()
                    .map(|error| format!("{} {path}: {error:#}", request.method)),
                path,
            });

            let Ok(next) = result else { break };
            (due, location) = (Instant::now(), next);
        }
        outcomes
    }

    /// Returns the location in the answer, if it has one.
    async fn send(&self, request: &Request, path: &str) -> anyhow::Result<String> {
        let mut sender = self.connection().await?;
        let sent = self.head(request, path).body(Full::new(request.body.clone()))?;
        let (head, mut body) = sender.send_request(sent).await?.into_parts();
        if !head.status.is_success() {
            let text = body.collect().await?.to_bytes();
            bail!("{} {:.300}", head.status, String::from_utf8_lossy(&text));
        }

        let mut bytes = 0;
        while let Some(frame) = body.frame().await {
            bytes += frame?.data_ref().map_or(0, Bytes::len);
        }
        let expected = request.answer_bytes.unwrap_or(bytes);
        ensure!(bytes == expected, "{bytes} bytes instead of {expected}");

        self.idle.lock().await.push(sender);
        let location = head.headers.get(LOCATION).and_then(|it| it.to_str().ok());
        Ok(location.unwrap_or_default().to_owned())
    }

    async fn connection(&self) -> anyhow::Result<Sender> {
        let idle = self.idle.lock().await.pop();
        if let Some(mut sender) = idle
            && sender.ready().await.is_ok()
        {
            return Ok(sender);
        }
        Box::pin(self.server.connect()).await
    }

    fn head(&self, request: &Request, path: &str) -> http::request::Builder {
        let (credential, value) = match request.kind {
            Kind::Search | Kind::Page => ("cookie", format!("__Host-session={}", self.token)),
            _ => ("authorization", format!("Bearer {}", self.token)),
        };
        let type_header = if request.method == Method::GET { "accept" } else { "content-type" };
        let encoding = if request.answer_bytes.is_some() { "identity" } else { "gzip" };
        http::Request::builder()
            .method(&request.method)
            .uri(path)
            .header("host", self.server.address.to_string())
            .header(credential, value)
            .header(type_header, request.media_type)
            .header("accept-encoding", encoding)
    }
}

fn path_of(request: &Request, location: &str) -> String {
    let upload = &location[location.find("/v2/").unwrap_or_default()..];
    match &request.target {
        Target::Path(path) => path.clone(),
        Target::Upload(None) => upload.to_owned(),
        Target::Upload(Some(digest)) if upload.contains('?') => format!("{upload}&digest={digest}"),
        Target::Upload(Some(digest)) => format!("{upload}?digest={digest}"),
    }
}
