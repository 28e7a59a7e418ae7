//! HTTP requests to issuers. No other file sends any.

use std::error::Error;
use std::path::Path;
use std::pin::Pin;
use std::time::Duration;

use cratekeeper_base::{
    CaCertificates, CaSetting, ConnectionHints, Proxies, resolve_host, with_causes,
};
use cratekeeper_domain::{decode_text, is_loopback};
use oauth2::{AsyncHttpClient, HttpRequest, HttpResponse};
use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use reqwest::header::ACCEPT;
use reqwest::redirect::Policy;
use reqwest::{Certificate, Client, Request, StatusCode};
use serde::de::DeserializeOwned;
use url::Url;

use crate::fault::{IdentityFault, InvalidOption, misconfigured};

/// Shorter than the limit for reading keys, so that the error can name a proxy that hangs.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(4);
const TIMEOUT: Duration = Duration::from_secs(10);
/// Maximum size of a key set, and of all other answers.
pub(crate) const ANSWER_BYTES_MAX: usize = 256 * 1024;
/// All answers are JSON, but under several names. Kubernetes serves its keys only as `application/jwk-set+json`, and returns 406 to clients that
/// do not accept it.
const ACCEPTED: &str = "application/json, */*;q=0.1";

/// Keeps lookups that hang from occupying the threads that disks need.
struct SharedResolver;

impl Resolve for SharedResolver {
    fn resolve(&self, name: Name) -> Resolving {
        Box::pin(
            async move { Ok(Box::new(resolve_host(name.as_str()).await?.into_iter()) as Addrs) },
        )
    }
}

/// HTTP client for one issuer. Cheap to clone.
#[derive(Clone)]
pub(crate) struct Requests {
    client: Client,
    hints: ConnectionHints,
    /// Whether errors may name the proxy and settings. Otherwise, only the log does.
    is_for_operator: bool,
}

impl Requests {
    pub(crate) fn new(issuer: &Url, trusted: &CaCertificates) -> Result<Requests, InvalidOption> {
        let mut builder = Client::builder()
            .user_agent(concat!("cratekeeper/", env!("CARGO_PKG_VERSION")))
            .dns_resolver(SharedResolver)
            .connect_timeout(CONNECT_TIMEOUT)
            .timeout(TIMEOUT)
            // A redirect could lead a token to another host.
            .redirect(Policy::none())
            .tls_certs_merge(trusted.der().flat_map(Certificate::from_der));
        let mut proxies = Proxies::from_env();
        if is_loopback(issuer) {
            // A proxy cannot reach an issuer on this machine.
            builder = builder.no_proxy();
            proxies = Proxies::none();
        }
        let client = builder.build().map_err(|error| {
            // The only cause that depends on the machine is a system without certificates.
            let problem = format!("cannot create the HTTP client: {}", root_cause(&error));
            InvalidOption::new("ca_file", problem)
        })?;
        let hints = ConnectionHints::new(CaSetting::Node, proxies);
        Ok(Requests { client, hints, is_for_operator: false })
    }

    /// Returns the same client for a caller that never shows [`IdentityFault::Unavailable`] to the registry's users.
    pub(crate) fn for_operator(&self) -> Requests {
        Requests { is_for_operator: true, ..self.clone() }
    }

    /// Sends a GET request, and parses the answer as JSON.
    pub(crate) async fn json<T: DeserializeOwned>(
        &self,
        url: &str,
        bearer: Option<&str>,
    ) -> Result<T, IdentityFault> {
        let mut request = self.client.get(url).header(ACCEPT, ACCEPTED);
        if let Some(token) = bearer {
            request = request.bearer_auth(token);
        }
        let request = request.build();
        let request = request.map_err(|error| unusable(url, root_cause(&error)))?;
        let answer = self.send(request).await?;
        let cause = match answer.status() {
            StatusCode::OK => match serde_json::from_slice(answer.body()) {
                Ok(parsed) => return Ok(parsed),
                Err(error) => format!("it returned invalid JSON: {error}"),
            },
            status @ StatusCode::TOO_MANY_REQUESTS => {
                return Err(unusable(url, format!("it returned {status}")));
            }
            status => format!("it returned {status}"),
        };
        // Server errors are handled already, so this is not an outage. Often, the URL in the configuration is wrong.
        misconfigured(no_usable_answer(url, &cause))
    }

    /// Returns all answers except 5xx.
    async fn send(&self, request: Request) -> Result<HttpResponse, IdentityFault> {
        let url = request.url().to_string();
        let failed = |error: reqwest::Error| unusable(&url, root_cause(&error));
        let mut response =
            self.client.execute(request).await.map_err(|error| self.not_sent(&url, &error))?;
        if response.status().is_server_error() {
            let cause = format!("it returned {}", response.status());
            return Err(unusable(&url, cause));
        }
        let mut body = Vec::new();
        while let Some(chunk) = response.chunk().await.map_err(failed)? {
            if body.len() + chunk.len() > ANSWER_BYTES_MAX {
                let cause = format!("it returned more than {ANSWER_BYTES_MAX} bytes");
                return Err(unusable(&url, cause));
            }
            body.extend_from_slice(&chunk);
        }
        let mut answer = HttpResponse::new(body);
        *answer.status_mut() = response.status();
        *answer.headers_mut() = response.headers().clone();
        Ok(answer)
    }

    fn not_sent(&self, url: &str, error: &reqwest::Error) -> IdentityFault {
        let cause = root_cause(error);
        match self.hints.explain(url, &with_causes(error)) {
            Some(reason) if self.is_for_operator => unusable(url, format!("{reason}: {cause}")),
            Some(reason) => {
                tracing::warn!(url, reason, "cannot reach the sign-in provider");
                unusable(url, cause)
            }
            None => unusable(url, cause),
        }
    }
}

/// Lets the library for OAuth send its requests.
impl<'c> AsyncHttpClient<'c> for Requests {
    type Error = IdentityFault;
    type Future = Pin<Box<dyn Future<Output = Result<HttpResponse, IdentityFault>> + Send + 'c>>;

    fn call(&'c self, request: HttpRequest) -> Self::Future {
        Box::pin(async move {
            let url = request.uri().to_string();
            let request = Request::try_from(request);
            let request = request.map_err(|error| unusable(&url, root_cause(&error)))?;
            self.send(request).await
        })
    }
}

fn unusable(url: &str, cause: String) -> IdentityFault {
    IdentityFault::Unavailable(no_usable_answer(url, &cause))
}

fn no_usable_answer(url: &str, cause: &str) -> String {
    format!("no usable answer from {url}: {cause}")
}

/// The outer errors of the HTTP client only repeat the URL.
fn root_cause(error: &reqwest::Error) -> String {
    let mut cause: &dyn Error = error;
    while let Some(inner) = cause.source() {
        cause = inner;
    }
    cause.to_string()
}

/// Reads a token or a client secret. Callers do this for every use, because the file can change at any time.
pub(crate) async fn read_secret(file: &Path) -> Result<String, IdentityFault> {
    let file_name = file.display();
    let bytes = match tokio::fs::read(file).await {
        Ok(bytes) => bytes,
        Err(error) => return misconfigured(format!("cannot read {file_name}: {error}")),
    };
    match decode_text(&bytes) {
        Ok(text) if text.trim().is_empty() => misconfigured(format!("{file_name} is empty")),
        Ok(text) => Ok(text.trim().to_owned()),
        Err(error) => misconfigured(format!("cannot read {file_name}: {error}")),
    }
}
