//! HTTP requests to issuers. No other file sends any.

use std::error::Error;
use std::path::Path;
use std::pin::Pin;
use std::time::Duration;

use cratekeeper_base::resolve_host;
use cratekeeper_domain::{decode_text, is_loopback, tidy_pem};
use oauth2::{AsyncHttpClient, HttpRequest, HttpResponse};
use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use reqwest::header::ACCEPT;
use reqwest::redirect::Policy;
use reqwest::{Certificate, Client, Request, StatusCode};
use serde::de::DeserializeOwned;
use url::Url;

use crate::fault::{IdentityFault, InvalidOption, misconfigured};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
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
pub(crate) struct Requests(Client);

impl Requests {
    /// `ca_file` contains certificates to trust in addition to the system's.
    pub(crate) fn new(issuer: &Url, ca_file: Option<&Path>) -> Result<Requests, InvalidOption> {
        let mut builder = Client::builder()
            .user_agent(concat!("cratekeeper/", env!("CARGO_PKG_VERSION")))
            .dns_resolver(SharedResolver)
            .connect_timeout(CONNECT_TIMEOUT)
            .timeout(TIMEOUT)
            // A redirect could lead a token to another host.
            .redirect(Policy::none())
            .tls_certs_merge(certificates(ca_file)?);
        if is_loopback(issuer) {
            // A proxy cannot reach an issuer on this machine.
            builder = builder.no_proxy();
        }
        let client = builder.build().map_err(|error| {
            // The only cause that depends on the machine is a system without certificates.
            let problem = format!("cannot create the HTTP client: {}", root_cause(&error));
            InvalidOption::new("ca_file", problem)
        })?;
        Ok(Requests(client))
    }

    /// Sends a GET request, and parses the answer as JSON.
    pub(crate) async fn json<T: DeserializeOwned>(
        &self,
        url: &str,
        bearer: Option<&str>,
    ) -> Result<T, IdentityFault> {
        let mut request = self.0.get(url).header(ACCEPT, ACCEPTED);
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
        let mut response = self.0.execute(request).await.map_err(failed)?;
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

fn certificates(ca_file: Option<&Path>) -> Result<Vec<Certificate>, InvalidOption> {
    let Some(file) = ca_file else {
        return Ok(Vec::new());
    };
    let file_name = file.display();
    let pem = std::fs::read(file).map_err(|error| {
        let problem = format!("cannot read the CA certificates in {file_name}: {error}");
        InvalidOption::new("ca_file", problem)
    })?;
    let certificates = Certificate::from_pem_bundle(&tidy_pem(&pem)).unwrap_or_default();
    if certificates.is_empty() {
        let problem = format!("{file_name} contains no PEM certificate");
        return Err(InvalidOption::new("ca_file", problem));
    }
    Ok(certificates)
}

/// Reads a token or a client secret. Callers do this for every use, because the file can change at any time.
pub(crate) async fn read_secret(file: &Path) -> Result<String, IdentityFault> {
    let file_name = file.display();
    let bytes = match tokio::fs::read(file).await {
        Ok(bytes) => bytes,
        Err(error) => return misconfigured(format!("cannot read {file_name}: {error}")),
    };
    match decode_text(&bytes) {
        Some(text) if text.trim().is_empty() => misconfigured(format!("{file_name} is empty")),
        Some(text) => Ok(text.trim().to_owned()),
        None => misconfigured(format!("{file_name} is not a text file")),
    }
}
