//! Connects to the collector of traces, with the node's CA certificates.

use std::sync::Arc;
use std::time::Duration;
use std::{env, thread};

use anyhow::{anyhow, bail};
use async_trait::async_trait;
use bytes::Bytes;
use cratekeeper_base::{CaCertificates, CaSetting, ConnectionHints, Proxies, with_causes};
use http::{Request, Response};
use opentelemetry_http::{HttpClient, HttpError};
use opentelemetry_otlp::tonic_types::transport::{Certificate, ClientTlsConfig};
use opentelemetry_otlp::{
    OTEL_EXPORTER_OTLP_TIMEOUT_DEFAULT, Protocol, SpanExporter, WithExportConfig, WithHttpConfig,
    WithTonicConfig,
};
use parking_lot::Mutex;

#[derive(Debug)]
pub(super) struct Collector {
    pub(super) exporter: SpanExporter,
    /// `None` with gRPC.
    http: Option<Arc<HttpTransport>>,
}

/// Remembers why the last request has failed, because the exporter only reports a "network error".
#[derive(Debug)]
struct HttpTransport {
    client: reqwest::blocking::Client,
    hints: ConnectionHints,
    explanation: Mutex<Option<String>>,
}

impl Collector {
    /// Sends no requests.
    pub(super) fn new(trusted: &CaCertificates) -> anyhow::Result<Collector> {
        match setting("PROTOCOL").as_deref() {
            Some("grpc") => Ok(Collector { exporter: grpc_exporter(trusted)?, http: None }),
            None | Some("http/protobuf") => {
                let transport = Arc::new(HttpTransport::new(trusted)?);
                let exporter = SpanExporter::builder()
                    .with_http()
                    .with_protocol(Protocol::HttpBinary)
                    .with_shared_http_client(transport.clone())
                    .build()?;
                Ok(Collector { exporter, http: Some(transport) })
            }
            Some(other) => bail!(
                "invalid OTEL_EXPORTER_OTLP_PROTOCOL `{other}`: expected `grpc` or `http/protobuf`"
            ),
        }
    }

    /// Explains the error of the last export, if TLS or a proxy is involved.
    pub(super) fn explain(&self, error: &str) -> Option<String> {
        match &self.http {
            Some(transport) => transport.explanation.lock().take(),
            // gRPC uses no proxy, so the URL does not matter.
            None => ConnectionHints::new(CaSetting::Node, Proxies::none()).explain("", error),
        }
    }
}

impl HttpTransport {
    fn new(trusted: &CaCertificates) -> anyhow::Result<HttpTransport> {
        let timeout_ms = setting("TIMEOUT").and_then(|text| text.parse::<u64>().ok());
        let builder = reqwest::blocking::Client::builder()
            .timeout(timeout_ms.map_or(OTEL_EXPORTER_OTLP_TIMEOUT_DEFAULT, Duration::from_millis))
            .tls_certs_merge(trusted.der().flat_map(reqwest::Certificate::from_der));

        // A blocking client cannot be created on a thread of the runtime.
        let built = thread::spawn(move || builder.build()).join();
        Ok(HttpTransport {
            client: built.map_err(|_| anyhow!("cannot create the HTTP client"))??,
            hints: ConnectionHints::new(CaSetting::Node, Proxies::from_env()),
            explanation: Mutex::default(),
        })
    }
}

#[async_trait]
impl HttpClient for HttpTransport {
    async fn send_bytes(&self, request: Request<Bytes>) -> Result<Response<Bytes>, HttpError> {
        let url = request.uri().to_string();
        let sent = self.client.send_bytes(request).await;

        *self.explanation.lock() = match &sent {
            Ok(response) => self.hints.explain_status(&url, response.status().as_u16()),
            Err(error) => self.hints.explain(&url, &with_causes(&**error)),
        };
        sent
    }
}

/// Without a configuration for TLS, tonic trusts no CA at all.
fn grpc_exporter(trusted: &CaCertificates) -> anyhow::Result<SpanExporter> {
    let builder = || SpanExporter::builder().with_tonic();
    let tls = ClientTlsConfig::new().ca_certificate(Certificate::from_pem(trusted.pem()));

    let exporter = builder()
        .with_tls_config(tls.clone().with_native_roots())
        .build()
        // The system may have no certificates.
        .or_else(|_| builder().with_tls_config(tls).build())
        // A Unix socket accepts no configuration for TLS.
        .or_else(|_| builder().build())?;
    Ok(exporter)
}

/// Returns the exporter's variable for traces, or else the one for all signals.
pub(super) fn setting(name: &str) -> Option<String> {
    variable(&format!("OTEL_EXPORTER_OTLP_TRACES_{name}"))
        .or_else(|| variable(&format!("OTEL_EXPORTER_OTLP_{name}")))
}

/// Returns the value of a variable. An empty one counts as not set.
pub(super) fn variable(name: &str) -> Option<String> {
    env::var(name).ok().filter(|value| !value.is_empty())
}
