//! Calls the registry's API with the caller's token. If the registry rejects a call, the error contains its message.

pub(crate) mod as_client;
pub(crate) mod as_if_at;
mod call;
mod caller_token;
mod cargo_files;
mod cargo_login;
mod connection;
mod hints;
mod retry;
mod stored_login;

use std::path::{Path, PathBuf};
use std::sync::Once;

use anyhow::{Context, anyhow, bail};
pub use call::Call;
pub(crate) use call::{LARGE_UPLOAD_TIMEOUT, NO_TIMEOUT};
pub(crate) use caller_token::{CallerToken, token_in};
pub(crate) use cargo_files::{
    CargoFiles, Definition, REGISTRIES, SOURCES, cargo_variable, file_in, is_alike, is_same_url,
};
pub(crate) use cargo_login::{TOKENS, env_marker};
use connection::{base, built};
pub use connection::{http_client, http_client_trusting, in_time};
use cratekeeper_api::{Me, lacking_members};
use cratekeeper_base::CaCertificates;
use cratekeeper_domain::index_path;
pub use hints::connection_hints;
use hints::hint;
pub(crate) use hints::{not_reached, proxies_for, status_hint};
use reqwest::header::HeaderMap;
use reqwest::{Body, Client, Method, Request, Response, StatusCode};
pub(crate) use retry::Retry;
#[cfg(target_os = "linux")]
pub(crate) use retry::is_temporary;
use serde::de::DeserializeOwned;
use serde_json::Value;
pub(crate) use stored_login::StoredLogin;
use url::Url;

use crate::terminal::note;

/// Maximum number of repetitions of a read whose upstream is slow.
const PENDING_REPEATS_MAX: usize = 4;
/// How all releases begin their answer to a path that they do not know.
const UNKNOWN_ROUTE: &str = "there is nothing at this address; the index";

/// The registry did not respond at its address.
#[derive(Debug, thiserror::Error)]
#[error("cannot reach the registry at {server}{hint}")]
pub(crate) struct Unreachable {
    server: Url,
    hint: String,
}

/// The registry cannot answer at the moment, for example because its node restarts.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct TryAgain(String);

/// The registry rejected the call.
#[derive(Debug, thiserror::Error)]
#[error("{message}")]
pub(crate) struct ApiRejection {
    status: StatusCode,
    message: String,
}

/// Returns the status with which the registry has rejected a call. `None` for all other errors.
pub fn status(error: &anyhow::Error) -> Option<StatusCode> {
    Some(error.downcast_ref::<ApiRejection>()?.status)
}

pub(crate) fn is_rejected(error: &anyhow::Error, statuses: &[StatusCode]) -> bool {
    status(error).is_some_and(|status| statuses.contains(&status))
}

/// Returns `None` if the registry does not have what a call is about.
pub(crate) fn if_found<T>(answer: anyhow::Result<T>) -> anyhow::Result<Option<T>> {
    match answer {
        Err(error) if status(&error) == Some(StatusCode::NOT_FOUND) => Ok(None),
        other => other.map(Some),
    }
}

pub struct Api {
    client: Client,
    authorities: CaCertificates,
    ca_file: Option<PathBuf>,
    server: Url,
    token: CallerToken,
}

impl Api {
    /// Creates a client for the registry at the URL `server`. Also trusts the CA certificates in `ca_file`.
    pub(crate) fn new(
        server: Url,
        ca_file: Option<PathBuf>,
        token: CallerToken,
    ) -> anyhow::Result<Api> {
        let authorities = CaCertificates::default().with_file(ca_file.as_deref())?;
        Ok(Api { client: built(base(&server, &authorities))?, authorities, ca_file, server, token })
    }

    /// Creates a client that ignores the caller's options and logins.
    pub fn for_token(server: &str, token: &str) -> anyhow::Result<Api> {
        Api::new(server_url(server)?, None, CallerToken::Passed(token.to_owned()))
    }

    /// Returns a client for the same registry with another token.
    pub(crate) fn with_token(self, token: CallerToken) -> Api {
        Api { token, ..self }
    }

    pub(crate) fn token_source(&self) -> &CallerToken {
        &self.token
    }

    /// Returns the URL of the registry as the caller has named it, without a slash at its end.
    pub(crate) fn url(&self) -> &str {
        self.server.as_str().trim_end_matches('/')
    }

    /// Returns the file with the CA certificates that the caller has named for this registry, now or at the login.
    pub fn ca_file(&self) -> Option<&Path> {
        self.ca_file.as_deref()
    }

    /// Returns the certificates in [`Api::ca_file`].
    pub(crate) fn ca_certificates(&self) -> &CaCertificates {
        &self.authorities
    }

    /// Returns the caller's account and token. Fails without a valid token.
    pub async fn me(&self) -> anyhow::Result<Me> {
        self.at_root(Method::GET, &["me"]).header("accept", "application/json").json().await
    }

    /// Returns the caller's token, for programs that also read the registry.
    pub(crate) fn token(&self) -> Option<&str> {
        self.token.text()
    }

    pub fn has_token(&self) -> bool {
        self.token().is_some()
    }

    pub fn get(&self, path: &[&str]) -> Call<'_> {
        self.call(Method::GET, path)
    }

    pub fn put(&self, path: &[&str]) -> Call<'_> {
        self.call(Method::PUT, path)
    }

    pub fn post(&self, path: &[&str]) -> Call<'_> {
        self.call(Method::POST, path)
    }

    pub fn delete(&self, path: &[&str]) -> Call<'_> {
        self.call(Method::DELETE, path)
    }

    /// Begins a call to a path below `/api/v1`.
    pub(crate) fn call(&self, method: Method, path: &[&str]) -> Call<'_> {
        self.at_root(method, &[&["api", "v1"], path].concat())
    }

    /// Begins a call to a path relative to the registry's URL.
    pub(crate) fn at_root(&self, method: Method, path: &[&str]) -> Call<'_> {
        let mut url = self.server.clone();
        // Only a URL without a host has no segments, and the client rejects that.
        if let Ok(mut segments) = url.path_segments_mut() {
            segments.pop_if_empty().extend(path);
        }
        Call::new(self, self.client.request(method, url))
    }

    /// Sends a plain file to its URL, which begins with that of the registry.
    pub(crate) async fn put_file(
        &self,
        url: &str,
        checksum: &str,
        bytes: u64,
        body: Body,
    ) -> anyhow::Result<String> {
        let answer = Call::new(self, self.client.put(url))
            .header("x-checksum-sha256", checksum)
            .header("content-length", &bytes.to_string())
            .upload(body)
            .timeout(LARGE_UPLOAD_TIMEOUT)
            .any_response()
            .await?;
        let status = answer.status();
        let text = as_client::reason(answer).await.replace(char::is_control, " ");
        if status.is_success() { Ok(text) } else { Err(self.rejection(status, &[&text])) }
    }

    /// Returns the index URL with which cargo would find this registry at the same address.
    pub(crate) fn index_url(&self) -> String {
        index_of(&self.server)
    }

    /// Returns the headers of what is at a path relative to the registry's URL, or `None` if there is nothing.
    pub(crate) async fn head(&self, path: &[&str]) -> anyhow::Result<Option<HeaderMap>> {
        let answer = self.at_root(Method::HEAD, path).any_response().await?;
        let status = answer.status();
        if status == StatusCode::NOT_FOUND {
            return Ok(None);
        }
        if status == StatusCode::INSUFFICIENT_STORAGE {
            // Unlike this, a GET can succeed.
            bail!("the mirror is full; raise its `stored_bytes_max`, or enlarge the volume");
        }
        if !status.is_success() {
            // Only the response to GET can contain the reason.
            self.at_root(Method::GET, path).send().await?;
            // A mirror can pass on a tarball that it cannot store.
            bail!("the registry returned {status}; try again in a moment");
        }
        Ok(Some(answer.headers().clone()))
    }

    /// Begins a call for the file of a crate in the index.
    pub(crate) fn index_file(&self, lower_name: &str) -> Call<'_> {
        let path = format!("index/{}", index_path(lower_name));
        self.at_root(Method::GET, &Vec::from_iter(path.split('/')))
    }

    /// Returns the host of the registry, with its port unless that is the default.
    pub(crate) fn authority(&self) -> &str {
        self.server.authority()
    }

    /// Returns what the registry would send for `url` if the name in it already led here. `None` for any other answer.
    pub(crate) async fn get_as_if_at<T: DeserializeOwned>(&self, url: &Url) -> Option<T> {
        let elsewhere = as_if_at::AsIfAt::new(self).ok()?;
        let answer = elsewhere.get(url, as_client::ANYTHING).await.ok()?;
        in_time(answer.json()).await.ok()?.ok()
    }

    /// Sends a request. cargo reads a public registry without its token, so people do not notice when that expires. It must not stop commands that need
    /// none either.
    async fn answer(&self, client: &Client, request: Request) -> anyhow::Result<Response> {
        let is_optional = matches!(self.token, CallerToken::OfCargo(_));
        let is_upload = request.method() == Method::PUT;
        let copy = request.try_clone().filter(|_| is_optional && !is_upload);
        let answer = self.execute(client, request).await?;
        let refusals = [StatusCode::UNAUTHORIZED, StatusCode::FORBIDDEN];
        let Some(mut anonymous) = copy.filter(|_| refusals.contains(&answer.status())) else {
            return Ok(answer);
        };
        anonymous.headers_mut().remove("authorization");
        let second = self.execute(client, anonymous).await?;
        // Otherwise, the first answer says what is wrong with the token.
        let has_helped = !second.status().is_client_error();
        Ok(if has_helped { second } else { answer })
    }

    async fn execute(&self, client: &Client, request: Request) -> anyhow::Result<Response> {
        // A node keeps fetching from a slow upstream, but does not let one request wait for long.
        for _ in 0..PENDING_REPEATS_MAX {
            let Some(copy) = request.try_clone() else { break };
            let answer = self.execute_once(client, copy).await?;
            if answer.headers().get("x-cache").is_none_or(|it| it != "pending") {
                return Ok(answer);
            }
        }
        self.execute_once(client, request).await
    }

    async fn execute_once(&self, client: &Client, request: Request) -> anyhow::Result<Response> {
        let sent = client.execute(request).await.inspect(warn_of_lacking_members);
        sent.map_err(reqwest::Error::without_url).map_err(|error| {
            let (server, hint) = (self.server.clone(), hint(&error, &self.server));
            anyhow::Error::new(error).context(Unreachable { server, hint })
        })
    }

    /// Returns the answer, or an error if the registry rejected the call.
    async fn accepted(&self, answer: Response) -> anyhow::Result<Response> {
        let status = answer.status();
        if status.is_success() {
            return Ok(answer);
        }

        let body: Value = answer.json().await.unwrap_or_default();
        let sentences = Vec::from_iter(rows(&body, "errors").filter_map(error_message));
        Err(self.rejection(status, &sentences))
    }

    fn rejection(&self, status: StatusCode, sentences: &[&str]) -> anyhow::Error {
        let hint = if status == StatusCode::UNAUTHORIZED {
            format!(" ({})", self.token.advice(&self.index_url()))
        } else if sentences.iter().any(|it| it.starts_with(UNKNOWN_ROUTE)) {
            ". If the URL of the registry is correct, it is too old for this command: upgrade it"
                .to_owned()
        } else {
            String::new()
        };
        let message = if sentences.is_empty() {
            format!(
                "{} returned {status}, but not the error message of a registry{}. Is the address correct?{hint}",
                self.server,
                status_hint(status, &self.server)
            )
        } else {
            format!("{}{hint}", sentences.join("\n"))
        };

        match status {
            StatusCode::TOO_MANY_REQUESTS
            | StatusCode::BAD_GATEWAY
            | StatusCode::SERVICE_UNAVAILABLE
            | StatusCode::GATEWAY_TIMEOUT => TryAgain(message).into(),
            _ => ApiRejection { status, message }.into(),
        }
    }
}

/// Warns only once, because a command can make hundreds of changes.
fn warn_of_lacking_members(answer: &Response) {
    static WARNED: Once = Once::new();
    if let Some(header) = answer.headers().get(lacking_members::HEADER)
        && let Ok(members) = header.to_str()
    {
        WARNED.call_once(|| note(format!("warning: {}", lacking_members::warning(members))));
    }
}

/// The API has the text in `detail`, and the protocol for images in `message`.
fn error_message(error: &Value) -> Option<&str> {
    error["detail"].as_str().or(error["message"].as_str())
}

/// Receives a body of any size, as long as its parts keep arriving.
pub(crate) async fn whole_body(mut answer: Response) -> anyhow::Result<Vec<u8>> {
    let mut content = Vec::new();
    while let Some(chunk) = in_time(answer.chunk()).await?? {
        content.extend_from_slice(&chunk);
    }
    Ok(content)
}

/// Reads an answer as a type of the API.
pub(crate) fn parse<T: DeserializeOwned>(answer: &Value) -> anyhow::Result<T> {
    T::deserialize(answer).map_err(|error| {
        anyhow!("cannot read the answer of the registry: {error}. Use the release of `cratekeeper` that the registry runs")
    })
}

/// Returns the items of a list in an answer as they were sent, for `--output json`.
pub(crate) fn rows<'a>(answer: &'a Value, field: &str) -> impl Iterator<Item = &'a Value> {
    answer[field].as_array().into_iter().flatten()
}

/// Returns the index URL of the registry at this address, like [`Api::index_url`]. Needs no token.
pub(crate) fn index_of(server: &Url) -> String {
    format!("sparse+{}/index/", server.as_str().trim_end_matches('/'))
}

/// Also accepts the URL of the index, as cargo's configuration has it.
pub(crate) fn server_url(text: &str) -> anyhow::Result<Url> {
    let url = Url::parse(text.strip_prefix("sparse+").unwrap_or(text))
        .ok()
        .filter(|url| matches!(url.scheme(), "http" | "https"));
    let mut url = url.with_context(|| {
        format!(
            "invalid registry URL `{text}`: expected something like `https://crates.example.org` in --server or CRATEKEEPER_SERVER"
        )
    })?;
    let path = url.path().trim_end_matches('/');
    if let Some(registry) = path.strip_suffix("/index") {
        let registry = registry.to_owned();
        url.set_path(&registry);
    }
    Ok(url)
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpListener;
    use tokio::time::{Duration, sleep};

    use super::*;

    #[tokio::test]
    async fn a_download_takes_as_long_as_bytes_arrive() {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let server = format!("http://{}", listener.local_addr().expect("its address"));
        let serving = async {
            let (mut stream, _) = listener.accept().await.expect("a client");
            let _request = stream.read(&mut [0; 4096]).await;
            // From now on, the clock jumps to the next timeout.
            tokio::time::pause();
            let head = "HTTP/1.1 200 OK\r\ncontent-length: 300\r\n\r\n";
            stream.write_all(head.as_bytes()).await.expect("a head");
            for _ in 0..300 {
                sleep(Duration::from_secs(1)).await;
                stream.write_all(b"x").await.expect("a byte");
            }
            stream
        };
        let url = server_url(&server).expect("a URL");
        let api = Api::new(url, None, CallerToken::Missing).expect("a client");
        let (received, _stream) = tokio::join!(api.get(&["file"]).bytes(), serving);
        assert_eq!(received.expect("the file").len(), 300);
    }

    #[test]
    fn the_url_of_the_index_leads_to_the_registry() {
        for (text, url) in [
            ("https://a.example", "https://a.example/"),
            ("https://a.example/index/", "https://a.example/"),
            ("sparse+https://a.example/index//", "https://a.example/"),
            ("http://a.example/crates/index", "http://a.example/crates"),
            ("http://a.example/crates/", "http://a.example/crates/"),
        ] {
            let parsed = server_url(text).expect("a URL");
            assert_eq!(parsed.as_str(), url, "{text}");
        }
        assert!(server_url("a.example:8080").is_err());
    }
}
