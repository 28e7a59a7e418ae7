//! The SDK's default HTTP client, but with our resolver, and with errors that name the proxy.

use std::net::SocketAddr;
use std::time::Duration;

use aws_smithy_http_client::Connector;
use aws_smithy_http_client::proxy::ProxyConfig;
use aws_smithy_http_client::tls::Provider;
use aws_smithy_http_client::tls::rustls_provider::CryptoMode;
use aws_smithy_runtime_api::client::dns::{DnsFuture, ResolveDns, ResolveDnsError};
use aws_smithy_runtime_api::client::http::{
    HttpConnector, HttpConnectorFuture, HttpConnectorSettings, SharedHttpClient,
    SharedHttpConnector, http_client_fn,
};
use aws_smithy_runtime_api::client::orchestrator::HttpRequest;
use aws_smithy_runtime_api::client::result::ConnectorError;
use cratekeeper_base::resolve_host;
use hyper_util::client::proxy::matcher::Matcher;

use crate::error::Cause;

/// Only for requests to the bucket, which all have the same settings. The credential providers keep their own client and timeouts.
pub(crate) fn http_client(connect_timeout: Duration) -> SharedHttpClient {
    let settings = HttpConnectorSettings::builder().connect_timeout(connect_timeout);
    let builder = Connector::builder()
        .tls_provider(Provider::Rustls(CryptoMode::AwsLc))
        .connector_settings(settings.build())
        .proxy_config(ProxyConfig::from_env());
    let connector = SharedHttpConnector::new(Https {
        connector: builder.build_with_resolver(Resolver),
        proxies: Matcher::from_env(),
    });
    http_client_fn(move |_settings, _components| connector.clone())
}

#[derive(Debug)]
struct Https {
    connector: Connector,
    /// The same rules as in the connector, which does not reveal its choice.
    proxies: Matcher,
}

impl HttpConnector for Https {
    fn call(&self, request: HttpRequest) -> HttpConnectorFuture {
        let route = ProxyRoute::find(&self.proxies, request.uri());
        let sent = self.connector.call(request);
        match route {
            Some(route) => {
                HttpConnectorFuture::new(
                    async move { sent.await.map_err(|error| route.explain(error)) },
                )
            }
            None => sent,
        }
    }
}

#[derive(Debug)]
struct ProxyRoute {
    /// Only host and port, because the rest of the URL can contain a password.
    proxy: String,
    host: String,
}

#[derive(Debug, thiserror::Error)]
#[error("cannot connect through the proxy {proxy} (to bypass it, add `{host}` to NO_PROXY)")]
struct ProxyError {
    proxy: String,
    host: String,
    source: Cause,
}

impl ProxyRoute {
    fn find(proxies: &Matcher, url: &str) -> Option<ProxyRoute> {
        let server = url.parse().ok()?;
        let proxy = proxies.intercept(&server)?;
        let port = proxy.uri().port_u16().map(|port| format!(":{port}")).unwrap_or_default();
        Some(ProxyRoute {
            proxy: format!("{}{port}", proxy.uri().host()?),
            host: server.host()?.to_owned(),
        })
    }

    /// Keeps the kind of the error, because it decides whether the SDK retries.
    fn explain(self, error: ConnectorError) -> ConnectorError {
        if error.is_user() {
            return error;
        }

        let (is_timeout, is_io, kind) = (error.is_timeout(), error.is_io(), error.as_other());
        let cause: Cause = Box::new(ProxyError {
            proxy: self.proxy,
            host: self.host,
            source: error.into_source(),
        });
        if is_timeout {
            ConnectorError::timeout(cause)
        } else if is_io {
            ConnectorError::io(cause)
        } else {
            ConnectorError::other(cause, kind)
        }
    }
}

#[derive(Debug, Clone)]
struct Resolver;

impl ResolveDns for Resolver {
    fn resolve_dns<'a>(&'a self, name: &'a str) -> DnsFuture<'a> {
        DnsFuture::new(async move {
            let found = resolve_host(name).await.map_err(ResolveDnsError::new)?;
            Ok(found.iter().map(SocketAddr::ip).collect())
        })
    }
}
