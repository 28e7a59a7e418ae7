//! The settings of the S3 client that can come from the environment: region, credentials and connections.

use aws_config::environment::EnvironmentVariableRegionProvider;
use aws_config::meta::region::RegionProviderChain;
use aws_config::profile::ProfileFileRegionProvider;
use aws_config::{BehaviorVersion, Region};
use aws_sdk_s3::config::{Builder, Credentials};

use super::client::connect_timeout;
use super::credentials::CredentialSource;
use super::https::Network;
use super::options::S3Options;
use super::plain_http;
use super::remedies::TimeoutHint;

pub(super) async fn base(options: &S3Options, timeout_hint: TimeoutHint) -> Builder {
    let (network, provider_hint) = (Network::new(options), TimeoutHint::default());
    let mut loader = aws_config::defaults(BehaviorVersion::latest())
        .http_client(network.clone().client_for_providers(provider_hint.clone()));
    if options.region.is_some() || options.endpoint.is_some() {
        loader = loader.region(region(options.region.clone()));
    }
    if let Some((key_id, secret)) = &options.credentials {
        let credentials = Credentials::new(key_id, secret, None, None, "configuration");
        loader = loader.credentials_provider(credentials);
    }
    let loaded = loader.load().await;

    let trimmed = loaded.region().map(|region| Region::new(region.as_ref().trim().to_owned()));
    let mut builder = Builder::from(&loaded).region(trimmed);
    if let Some(provider) = loaded.credentials_provider() {
        // Less than one attempt. Otherwise, a provider that hangs would fail requests while the old credentials are still valid.
        let timeout = options.timeout.mul_f64(0.45);
        let source = CredentialSource::new(provider, timeout, provider_hint);
        builder = builder.credentials_provider(source);
    }

    let timeout = connect_timeout(options.timeout);
    if options.endpoint_without_userinfo().is_some_and(|url| url.starts_with("http://")) {
        builder.http_client(plain_http::http_client(timeout))
    } else {
        builder.http_client(network.client_for_bucket(timeout, timeout_hint))
    }
}

/// Looks for the region in the same order as the SDK, but without AWS's metadata service, which does not exist for other stores.
fn region(configured: Option<String>) -> RegionProviderChain {
    RegionProviderChain::first_try(configured.map(Region::new))
        .or_else(EnvironmentVariableRegionProvider::new())
        .or_else(ProfileFileRegionProvider::new())
        .or_else(Region::new("us-east-1"))
}
