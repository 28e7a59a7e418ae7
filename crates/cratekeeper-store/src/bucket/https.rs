//! The SDK's default HTTP client, but with our CA certificates and resolver, and with explanations for errors of TLS and proxies.

use std::env;
use std::net::{IpAddr, SocketAddr};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use aws_smithy_http_client::Connector;
use aws_smithy_http_client::proxy::ProxyConfig;
use aws_smithy_http_client::tls::rustls_provider::CryptoMode;
use aws_smithy_http_client::tls::{Provider, TlsContext, TrustStore};
use aws_smithy_runtime_api::client::dns::{DnsFuture, ResolveDns, ResolveDnsError};
use aws_smithy_runtime_api::client::http::{
    HttpConnector, HttpConnectorFuture, HttpConnectorSettings, SharedHttpClient,
    SharedHttpConnector, http_client_fn,
};
use aws_smithy_runtime_api::client::orchestrator::HttpRequest;
use aws_smithy_runtime_api::client::result::ConnectorError;
use cratekeeper_base::{
    CaSetting, ConnectionHints, Proxies, is_tls_error, resolve_host, with_causes,
};
use http::Uri;

use super::options::{S3Options, SettingSource};
use super::remedies::{Explanation, TimeoutHint};
use crate::error::Cause;

/// What the connections to a bucket and to its credential providers share.
#[derive(Debug, Clone)]
pub(super) struct Network {
    tls: TlsContext,
    ca_setting: CaSetting,
    /// Ends errors of TLS if `AWS_CA_BUNDLE` is unusable. That alone is not an error, because the variable may be meant for other programs.
    bundle_problem: String,
}

impl Network {
    pub(super) fn new(options: &S3Options) -> Network {
        let bundle = env::var_os("AWS_CA_BUNDLE").filter(|file| !file.is_empty());
        let all = options.ca_certificates.with_file(bundle.as_deref().map(Path::new));
        let pem = all.as_ref().unwrap_or(&options.ca_certificates).pem();
        let trusted = TrustStore::default().with_pem_certificate(pem);

        let problem = all.err().map(|error| format!(". AWS_CA_BUNDLE is ignored: {error}"));
        Network {
            tls: TlsContext::builder().with_trust_store(trusted).build().unwrap_or_default(),
            ca_setting: match options.source {
                SettingSource::Tarballs | SettingSource::Backup => CaSetting::Node,
                SettingSource::CommandLine => CaSetting::CommandLine,
            },
            bundle_problem: problem.unwrap_or_default(),
        }
    }

    /// Reuses its connections, because all requests to the bucket have the same settings.
    pub(super) fn client_for_bucket(
        &self,
        connect_timeout: Duration,
        timeout_hint: TimeoutHint,
    ) -> SharedHttpClient {
        let settings = HttpConnectorSettings::builder().connect_timeout(connect_timeout).build();
        let https = self.connector(settings, ProxyConfig::from_env(), timeout_hint);
        let connector = SharedHttpConnector::new(https);
        http_client_fn(move |_settings, _components| connector.clone())
    }

    /// Opens a connection for each request. They are rare, and each provider has its own timeouts.
    pub(super) fn client_for_providers(self, timeout_hint: TimeoutHint) -> SharedHttpClient {
        http_client_fn(move |settings, _components| {
            SharedHttpConnector::new(ProviderConnector {
                network: self.clone(),
                settings: settings.clone(),
                timeout_hint: timeout_hint.clone(),
            })
        })
    }

    fn connector(
        &self,
        settings: HttpConnectorSettings,
        proxy: ProxyConfig,
        timeout_hint: TimeoutHint,
    ) -> Https {
        let proxies = if proxy.is_disabled() { Proxies::none() } else { Proxies::from_env() };
        let diagnosis = Arc::new(Diagnosis {
            hints: ConnectionHints::new(self.ca_setting, proxies),
            bundle_problem: self.bundle_problem.clone(),
        });

        let connector = Connector::builder()
            .tls_provider(Provider::Rustls(CryptoMode::AwsLc))
            .tls_context(self.tls.clone())
            .connector_settings(settings)
            .proxy_config(proxy)
            .build_with_resolver(Resolver);
        Https { connector, diagnosis, timeout_hint }
    }
}

#[derive(Debug)]
struct ProviderConnector {
    network: Network,
    settings: HttpConnectorSettings,
    timeout_hint: TimeoutHint,
}

impl HttpConnector for ProviderConnector {
    fn call(&self, request: HttpRequest) -> HttpConnectorFuture {
        let is_direct = is_local(&host_of(request.uri()));
        let proxy = if is_direct { ProxyConfig::disabled() } else { ProxyConfig::from_env() };
        let https = self.network.connector(self.settings.clone(), proxy, self.timeout_hint.clone());
        https.call(request)
    }
}

/// Returns whether the host is local to each machine. A proxy would send the pod's token to the provider on the proxy's machine.
fn is_local(host: &str) -> bool {
    match host.trim_matches(['[', ']']).parse::<IpAddr>() {
        Ok(IpAddr::V4(address)) => address.is_loopback() || address.is_link_local(),
        Ok(IpAddr::V6(address)) => {
            let is_of_ec2 = matches!(address.segments(), [0xfd00, 0xec2, ..]);
            address.is_loopback() || address.is_unicast_link_local() || is_of_ec2
        }
        Err(_) => host.eq_ignore_ascii_case("localhost"),
    }
}

fn host_of(url: &str) -> String {
    url.parse::<Uri>().ok().as_ref().and_then(Uri::host).unwrap_or_default().to_owned()
}

#[derive(Debug)]
struct Https {
    connector: Connector,
    diagnosis: Arc<Diagnosis>,
    timeout_hint: TimeoutHint,
}

impl HttpConnector for Https {
    fn call(&self, request: HttpRequest) -> HttpConnectorFuture {
        let (url, diagnosis) = (request.uri().to_owned(), Arc::clone(&self.diagnosis));
        *self.timeout_hint.lock() = diagnosis.describe(&url, "timed out");

        let sent = self.connector.call(request);
        HttpConnectorFuture::new(async move {
            sent.await.map_err(|error| diagnosis.explain(&url, error))
        })
    }
}

#[derive(Debug)]
struct Diagnosis {
    hints: ConnectionHints,
    bundle_problem: String,
}

impl Diagnosis {
    fn describe(&self, url: &str, causes: &str) -> Option<String> {
        let hint = self.hints.explain(url, causes)?;
        Some(format!("cannot reach {}: {hint}", host_of(url)))
    }

    /// The kind of the result decides whether the SDK retries.
    fn explain(&self, url: &str, error: ConnectorError) -> ConnectorError {
        let causes = with_causes(&error);
        let Some(text) = self.describe(url, &causes).filter(|_| !error.is_user()) else {
            return error;
        };
        if is_tls_error(&causes) {
            let explanation = Explanation(format!("{text}{}", self.bundle_problem));
            return ConnectorError::other(Box::new(explanation), None);
        }

        let cause: Cause = Box::new(Explanation(text));
        if error.is_timeout() {
            ConnectorError::timeout(cause)
        } else if error.is_io() {
            ConnectorError::io(cause)
        } else {
            ConnectorError::other(cause, error.as_other())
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_machines_own_providers_bypass_the_proxy() {
        for host in ["169.254.170.23", "[fd00:ec2::23]", "[fe80::1]", "[::1]", "localhost"] {
            assert!(is_local(host), "{host}");
        }
        for host in ["sts.test", "10.0.0.1", "[fd00::1]", "localhost.test"] {
            assert!(!is_local(host), "{host}");
        }
    }
}
