//! S3 over the simulated network: the unmodified SDK client on connections of turmoil.

use std::io;

use aws_sdk_s3::config::{BehaviorVersion, Builder, Credentials, Region};
use aws_smithy_runtime_api::client::http::{
    HttpConnector, HttpConnectorFuture, SharedHttpClient, SharedHttpConnector, http_client_fn,
};
use aws_smithy_runtime_api::client::orchestrator::{HttpRequest, HttpResponse};
use aws_smithy_runtime_api::client::result::ConnectorError;
use aws_smithy_types::body::SdkBody;
use hyper_util::rt::TokioIo;
use turmoil::net::TcpStream;

use super::options::S3Options;

/// Ignores the environment variables and files of this machine, so that simulations are reproducible.
pub(crate) fn base(options: &S3Options) -> Builder {
    let region = options.region.clone().unwrap_or("us-east-1".to_owned());
    let (key_id, secret) = options.credentials.clone().unwrap_or_default();
    Builder::new()
        .behavior_version(BehaviorVersion::latest())
        .region(Region::new(region))
        .credentials_provider(Credentials::new(key_id, secret, None, None, "simulation"))
        .http_client(http_client())
}

fn http_client() -> SharedHttpClient {
    http_client_fn(|_settings, _components| SharedHttpConnector::new(Connector))
}

/// Opens one connection per call.
#[derive(Debug)]
struct Connector;

impl HttpConnector for Connector {
    fn call(&self, request: HttpRequest) -> HttpConnectorFuture {
        HttpConnectorFuture::new_boxed(Box::pin(send(request)))
    }
}

async fn send(request: HttpRequest) -> Result<HttpResponse, ConnectorError> {
    let request = request.try_into_http1x().map_err(|error| ConnectorError::user(error.into()))?;
    let io = |error: io::Error| ConnectorError::io(error.into());
    let hyper = |error: hyper::Error| ConnectorError::io(error.into());
    let uri = request.uri().clone();
    let address = (uri.host().unwrap_or_default().to_owned(), uri.port_u16().unwrap_or(80));
    let stream = TcpStream::connect(address).await.map_err(io)?;
    let (mut sender, connection) =
        hyper::client::conn::http1::handshake(TokioIo::new(stream)).await.map_err(hyper)?;
    tokio::spawn(connection);
    let (mut parts, body) = request.into_parts();
    // An HTTP/1.1 server expects only the path. Only proxies expect a whole URL.
    let path = uri.path_and_query().map_or("/", |path| path.as_str());
    parts.uri =
        path.parse().map_err(|error: http::uri::InvalidUri| ConnectorError::user(error.into()))?;
    if let (None, Some(authority)) = (parts.headers.get("host"), uri.authority()) {
        let host =
            authority.as_str().parse().map_err(|error: http::header::InvalidHeaderValue| {
                ConnectorError::user(error.into())
            })?;
        parts.headers.insert("host", host);
    }
    let request = hyper::Request::from_parts(parts, body);
    let response = sender.send_request(request).await.map_err(hyper)?;
    HttpResponse::try_from(response.map(SdkBody::from_body_1_x))
        .map_err(|error| ConnectorError::other(error.into(), None))
}
