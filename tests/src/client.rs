//! A plain HTTP client for the registry. It can send what cargo sends, and also what cargo would never send.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use cratekeeper_api::IssuedToken;
use reqwest::Method;
use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use reqwest::header::{AUTHORIZATION, HeaderMap};
use reqwest::redirect::Policy;
use serde_json::{Value, json};

use crate::package::Package;
use crate::wait::wait_for;

/// Headers that differ between any two responses.
const UNIQUE_HEADERS: [&str; 3] = ["date", "x-request-id", "x-amz-request-id"];

/// Longer than a node delays a publish while there is no leader.
const TIMEOUT: Duration = Duration::from_secs(40);
pub(crate) const JSON: &str = "application/json";
pub(crate) const DOCS_HOST: &str = "docs.crates.example.test";
pub const NO_TOKEN: &str = "";
/// What publishers need.
pub const PUBLISHER_SCOPES: [&str; 5] =
    ["publish-new", "publish-update", "yank", "change-owners", "read"];

#[derive(Debug, Clone)]
pub struct Client {
    base: String,
    token: String,
    http: reqwest::Client,
    timeout: Duration,
    /// Makes [`Client::get`] request rustdoc from the host of [`crate::Setup::with_docs_host`].
    pub(crate) has_docs_host: bool,
}

/// Finds hosts like the system, except that all names below `example.test` lead to this machine, as in [`crate::Browser`].
struct Names;

impl Resolve for Names {
    fn resolve(&self, name: Name) -> Resolving {
        Box::pin(async move {
            let is_here = name.as_str().ends_with(".example.test");
            let host = if is_here { "127.0.0.1" } else { name.as_str() };
            let found: Vec<_> = tokio::net::lookup_host((host, 0)).await?.collect();
            Ok(Box::new(found.into_iter()) as Addrs)
        })
    }
}

/// A package that one request publishes.
pub trait Publishable {
    fn upload(&self) -> Upload;
}

/// A request with a body.
#[derive(Debug)]
pub struct Upload {
    method: Method,
    path: String,
    body: Bytes,
    content_type: Option<String>,
}

impl Upload {
    pub(crate) fn new(method: Method, path: &str, body: impl Into<Bytes>) -> Upload {
        Upload { method, path: path.to_owned(), body: body.into(), content_type: None }
    }

    pub(crate) fn content_type(self, content_type: &str) -> Upload {
        Upload { content_type: Some(content_type.to_owned()), ..self }
    }
}

impl Publishable for Package {
    fn upload(&self) -> Upload {
        Upload::new(Method::PUT, "/api/v1/crates/new", self.frame())
    }
}

/// The answer to a request.
#[derive(Debug, Clone)]
pub struct Answer {
    /// Method and URL, for the message of a failed check.
    request: String,
    pub status: u16,
    pub headers: HeaderMap,
    pub body: Bytes,
    pub version: reqwest::Version,
    /// The certificate of the server, as DER; only for connections with TLS.
    pub certificate: Option<Vec<u8>>,
}

impl Answer {
    pub fn text(&self) -> String {
        String::from_utf8_lossy(&self.body).into_owned()
    }

    pub fn json(&self) -> Value {
        serde_json::from_slice(&self.body)
            .unwrap_or_else(|error| panic!("not JSON ({error}): {} {}", self.status, self.text()))
    }

    /// The message of a refusal, in the format that cargo reads.
    pub fn detail(&self) -> String {
        let body = self.json();
        let detail = body["errors"][0]["detail"].as_str();
        detail.unwrap_or_else(|| panic!("no errors[0].detail: {} {body}", self.status)).to_owned()
    }

    /// Returns the answer if the status is 200. Panics otherwise.
    #[track_caller]
    pub fn expect_ok(self, what: &str) -> Answer {
        assert_eq!(self.status, 200, "{what}: {}: {}", self.request, self.text());
        self
    }

    /// Panics with the request and the body, unless the answer has this status.
    #[track_caller]
    pub fn expect_status(&self, status: u16) {
        assert_eq!(self.status, status, "{}: {:.5000}", self.request, self.text());
    }

    /// Like [`Answer::expect_status`], for any status below 300.
    #[track_caller]
    pub fn expect_success(&self) {
        assert!(self.status < 300, "{}: {} {}", self.request, self.status, self.text());
    }

    /// True if the node refuses a read because it lacks acknowledged changes.
    pub fn is_from_lagging_node(&self) -> bool {
        self.status == 503 && self.text().contains("lacks recent changes")
    }

    fn index_lines(self, name: &str) -> Vec<Value> {
        if self.status == 404 {
            return Vec::new();
        }
        let text = self.expect_ok(name).text();
        text.lines()
            .map(|line| serde_json::from_str(line).expect("an index line is JSON"))
            .collect()
    }

    pub fn header(&self, name: &str) -> Option<&str> {
        self.headers.get(name)?.to_str().ok()
    }

    /// The address to which this redirect leads.
    pub fn target(&self) -> &str {
        let target = self.header("location");
        target.unwrap_or_else(|| panic!("no redirect: {} {}", self.status, self.text()))
    }

    /// Returns status, headers and body, except for what differs between any two responses.
    pub fn without_unique_parts(&self) -> String {
        let mut headers = self.headers.clone();
        for name in UNIQUE_HEADERS {
            headers.remove(name);
        }
        format!("{} {headers:?} {}", self.status, self.text())
    }
}

/// The name of the cookie with which the registry at this URL keeps a browser signed in.
pub(crate) fn session_cookie(url: &str) -> &'static str {
    if url.starts_with("https:") { "__Host-session" } else { "cratekeeper-session" }
}

impl Client {
    /// `base` is `http://host:port`. The token is sent like cargo sends it, without a scheme such as `Bearer`.
    pub fn new(base: &str, token: &str) -> Client {
        Client::trusting(base, token, "")
    }

    /// For `https://host:port`. Trusts only certificates that these authorities (PEM) have signed.
    pub fn trusting(base: &str, token: &str, authorities: &str) -> Client {
        Client::with_redirects(Policy::default(), base, token, authorities)
    }

    /// Like [`Client::trusting`]. The policy decides whether redirects are followed.
    pub(crate) fn with_redirects(
        redirects: Policy,
        base: &str,
        token: &str,
        authorities: &str,
    ) -> Client {
        let authorities = reqwest::Certificate::from_pem_bundle(authorities.as_bytes())
            .expect("authorities are PEM");
        let http = reqwest::Client::builder()
            .no_proxy()
            .dns_resolver(Arc::new(Names))
            .redirect(redirects)
            .tls_certs_only(authorities)
            .tls_info(true)
            .build()
            .expect("a client needs nothing that can be missing");
        let (base, token) = (base.to_owned(), token.to_owned());
        Client { base, token, http, timeout: TIMEOUT, has_docs_host: false }
    }

    /// For nodes that may delay a request for longer than by default.
    pub fn with_timeout(self, timeout: Duration) -> Client {
        Client { timeout, ..self }
    }

    pub fn without_redirects(&self) -> Client {
        let http = Client::with_redirects(Policy::none(), &self.base, &self.token, "").http;
        Client { http, ..self.clone() }
    }

    pub fn with_token(&self, token: &str) -> Client {
        Client { token: token.to_owned(), ..self.clone() }
    }

    /// Sends a request. On an error no answer arrived, so the request may or may not have taken effect.
    pub async fn try_send(
        &self,
        method: Method,
        path: &str,
        body: Option<Bytes>,
        headers: &[(&str, &str)],
    ) -> Result<Answer, reqwest::Error> {
        let described = format!("{method} {}{path}", self.base);
        let mut request = self.http.request(method, format!("{}{path}", self.base));
        request = request.timeout(self.timeout);
        if self.token != NO_TOKEN {
            request = request.header(AUTHORIZATION, &self.token);
        }
        for (name, value) in headers {
            request = request.header(*name, value.as_bytes());
        }
        if let Some(body) = body {
            request = request.body(body);
        }
        let response = request.send().await?;
        let tls = response.extensions().get::<reqwest::tls::TlsInfo>();
        Ok(Answer {
            request: described,
            certificate: tls.and_then(|tls| tls.peer_certificate().map(<[u8]>::to_vec)),
            version: response.version(),
            status: response.status().as_u16(),
            headers: response.headers().clone(),
            body: response.bytes().await?,
        })
    }

    pub async fn send(&self, method: Method, path: &str, body: Option<Bytes>) -> Answer {
        let sent = self.try_send(method.clone(), path, body, &[]).await;
        sent.unwrap_or_else(|error| panic!("{method} {}{path}: {error:?}", self.base))
    }

    pub async fn get(&self, path: &str) -> Answer {
        let is_docs = self.has_docs_host && path.starts_with("/docs/");
        let host = is_docs.then_some(("host", DOCS_HOST));
        let sent = self.try_send(Method::GET, path, None, host.as_slice()).await;
        sent.unwrap_or_else(|error| panic!("GET {}{path}: {error:?}", self.base))
    }

    /// Opens a web page, signed in with the token. Pages ignore the header `authorization`.
    pub async fn page(&self, path: &str) -> Answer {
        self.page_with(path, &[]).await
    }

    pub async fn page_with(&self, path: &str, headers: &[(&str, &str)]) -> Answer {
        let cookie = format!("{}={}", session_cookie(&self.base), self.token);
        let headers = [&[("cookie", cookie.as_str())], headers].concat();
        let sent = self.try_send(Method::GET, path, None, &headers).await;
        sent.unwrap_or_else(|error| panic!("GET {}{path}: {error:?}", self.base))
    }

    pub async fn delete(&self, path: &str) -> Answer {
        self.send(Method::DELETE, path, None).await
    }

    pub async fn post(&self, path: &str, body: &Value) -> Answer {
        self.upload(Upload::new(Method::POST, path, body.to_string()).content_type(JSON)).await
    }

    pub async fn put_json(&self, path: &str, body: &Value) -> Answer {
        self.upload(Upload::new(Method::PUT, path, body.to_string()).content_type(JSON)).await
    }

    pub async fn publish_frame(&self, frame: Bytes) -> Answer {
        self.send(Method::PUT, "/api/v1/crates/new", Some(frame)).await
    }

    pub async fn try_publish(&self, frame: Bytes) -> Result<Answer, reqwest::Error> {
        self.try_send(Method::PUT, "/api/v1/crates/new", Some(frame), &[]).await
    }

    pub async fn publish(&self, package: &impl Publishable) -> Answer {
        self.upload(package.upload()).await
    }

    pub(crate) async fn upload(&self, upload: Upload) -> Answer {
        let Upload { method, path, body, content_type } = upload;
        let header = content_type.as_deref().map(|kind| ("content-type", kind));
        let sent = self.try_send(method.clone(), &path, Some(body), header.as_slice()).await;
        sent.unwrap_or_else(|error| panic!("{method} {}{path}: {error:?}", self.base))
    }

    /// The lines of a crate's index file, or nothing if there is no such file.
    pub async fn index_lines(&self, name: &str) -> Vec<Value> {
        self.get(&index_path(name)).await.index_lines(name)
    }

    /// Like [`Client::index_lines`]. Returns `None` if the node reports that it lags.
    pub async fn try_index_lines(&self, name: &str) -> Option<Vec<Value>> {
        let answer = self.get(&index_path(name)).await;
        (!answer.is_from_lagging_node()).then(|| answer.index_lines(name))
    }

    pub async fn download(&self, name: &str, version: &str) -> Answer {
        self.get(&format!("/api/v1/crates/{name}/{version}/download")).await
    }

    /// The state of the cluster as this node sees it. Requires an administrator's token.
    pub async fn cluster(&self) -> Value {
        let answer = self.get("/api/v1/cluster").await;
        answer.expect_ok("the cluster's state").json()
    }

    /// The newest sequence number of this node.
    pub async fn sequence(&self) -> u64 {
        let state = self.cluster().await;
        state["sequence"].as_u64().expect("the cluster has a sequence")
    }

    /// The complete history of this node.
    pub async fn history(&self) -> Vec<Value> {
        let mut events: Vec<Value> = Vec::new();
        loop {
            let path = format!("/api/v1/events?after={}&limit=500", events.len());
            let answer = self.get(&path).await.expect_ok("the history").json();
            let more = answer["events"].as_array().cloned().unwrap_or_default();
            if more.is_empty() {
                return events;
            }
            events.extend(more);
        }
    }

    pub async fn create_account(&self, login: &str, role: &str) -> Answer {
        let body = json!({"login": login, "role": role});
        self.post("/api/v1/accounts", &body).await
    }

    /// Creates a token of `login`. Returns its ID and the secret.
    pub async fn create_token(&self, login: &str, body: &Value) -> (String, String) {
        let path = format!("/api/v1/accounts/{login}/tokens");
        let answer = self.post(&path, body).await;
        assert!(answer.status < 300, "a token for {login}: {}", answer.text());
        let issued = serde_json::from_slice(&answer.body);
        let IssuedToken { id, token, .. } = issued.expect("id and token");
        (id, token)
    }

    /// Creates a publisher with this login, and a token with the permissions that publishers need.
    pub async fn publisher(&self, login: &str) -> Client {
        let answer = self.create_account(login, "publisher").await;
        assert!(answer.status < 300, "account {login}: {}", answer.text());
        let body = json!({"name": "tests", "scopes": PUBLISHER_SCOPES});
        let (_, token) = self.create_token(login, &body).await;
        self.with_token(&token)
    }

    /// Like [`Client::publisher`], with a token for the packages that these patterns match.
    pub async fn publisher_of(&self, login: &str, patterns: &[&str]) -> Client {
        self.publisher(login).await;
        self.token_for(login, patterns).await
    }

    pub fn token(&self) -> &str {
        &self.token
    }

    /// Creates a token of `login` for the packages that these patterns match, with all that publishers need.
    pub async fn token_for(&self, login: &str, patterns: &[&str]) -> Client {
        let token = json!({"name": "packages", "scopes": PUBLISHER_SCOPES, "crates": patterns});
        let (_, token) = self.create_token(login, &token).await;
        self.with_token(&token)
    }

    /// Creates a publisher with a token for everything.
    pub async fn publisher_of_everything(&self, login: &str) -> Client {
        self.publisher(login).await;
        let all = ["*", "image:*", "npm:*", "pypi:*", "maven:*", "go:*", "gem:*", "file:*"];
        self.token_for(login, &all).await
    }

    /// Lets only owners and administrators read the packages that this pattern matches.
    pub async fn hide(&self, pattern: &str) {
        let readers = Bytes::from(json!({"readers": []}).to_string());
        let path = format!("/api/v1/limits/{pattern}");
        self.send(Method::PUT, &path, Some(readers)).await.expect_success();
    }

    /// Waits until the history has at least this many events of a type, and returns them.
    pub async fn recorded(&self, kind: &str, count: usize) -> Vec<Value> {
        let what = format!("{count} events of the type {kind}");
        wait_for(&what, async || {
            let mut events = self.history().await;
            events.retain(|event| event["type"] == kind);
            (events.len() >= count).then_some(events)
        })
        .await
    }
}

/// The path of a crate's index file, as cargo requests it.
pub(crate) fn index_path(name: &str) -> String {
    let name = name.to_lowercase();
    let directory = match name.len() {
        1 => "1".to_owned(),
        2 => "2".to_owned(),
        3 => format!("3/{}", &name[..1]),
        _ => format!("{}/{}", &name[..2], &name[2..4]),
    };
    format!("/index/{directory}/{name}")
}
