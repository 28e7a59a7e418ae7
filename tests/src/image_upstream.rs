//! A public registry of images that behaves like Docker Hub, for tests. It has a token service, sends blobs from a second host, and
//! limits pulls. It records all requests, and misbehaves on demand.

mod samples;

use std::collections::{BTreeMap, HashMap};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use hyper::Method;
use hyper::header::{ACCEPT, AUTHORIZATION};
use reqwest::Url;
use serde_json::{Value, json};
use toml::Table;

use crate::fake_upstream::{Behavior, Content, FakeUpstream, UpstreamRequest};
use crate::http_server::Reply;
use crate::oci::{ImageContent, descriptor, digest_of};
pub use samples::{SampleImage, sample_images};

const TOKEN_SERVICE: usize = 1;
const BLOB_HOST: usize = 2;

/// Dropping it fails the test if the host of the blobs has seen a token.
pub type ImageUpstream = FakeUpstream<HubContent>;

#[derive(Debug, Default)]
pub struct HubContent {
    repositories: BTreeMap<String, Repository>,
    /// By digest.
    blobs: HashMap<String, Bytes>,
    /// The repository that each token allows.
    tokens: HashMap<String, String>,
    realm: String,
    blob_url: String,
    /// The header that the token service requires.
    login: Option<String>,
    pulls: usize,
    pulls_max: Option<usize>,
    tag_checks: usize,
    answers_head_like_ecr: bool,
}

#[derive(Debug, Default)]
struct Repository {
    /// The digest of each tag.
    tags: BTreeMap<String, String>,
    /// The type and bytes of each manifest, by digest.
    manifests: HashMap<String, (&'static str, Bytes)>,
    blobs: Vec<String>,
}

impl ImageUpstream {
    pub async fn start() -> ImageUpstream {
        let upstream = FakeUpstream::listen(HubContent::default(), 3).await;
        upstream.content().realm = format!("{}/token", upstream.url_of(TOKEN_SERVICE));
        upstream.content().blob_url = upstream.url_of(BLOB_HOST);
        upstream
    }

    /// The first part of the names of its images: `127.0.0.1:PORT`.
    pub fn host(&self) -> String {
        self.url().replace("http://", "")
    }

    /// The settings of a mirror of this registry, for `upstream.NAME`.
    pub fn settings(&self) -> Table {
        // A mirror only connects to a private address if its settings name the host.
        let hosts = vec![self.url_of(TOKEN_SERVICE), self.url_of(BLOB_HOST)];
        Table::from_iter([
            ("format".to_owned(), "image".into()),
            ("index".to_owned(), format!("{}/", self.url()).into()),
            ("hosts".to_owned(), hosts.into()),
        ])
    }

    /// Adds an image, and points a tag to it. The earlier image of the tag keeps its digest.
    pub fn add(&self, repository: &str, tag: &str, content: &ImageContent) {
        let mut state = self.content();
        let tags = &mut state.store(repository, content).tags;
        tags.insert(tag.to_owned(), content.digest());
    }

    /// Adds all [`sample_images`], and returns them.
    pub fn add_samples(&self) -> Vec<SampleImage> {
        let samples = sample_images();
        for sample in &samples {
            self.add(sample.repository, sample.tag, &sample.content);
        }
        samples
    }

    pub fn remove_tag(&self, repository: &str, tag: &str) {
        let mut state = self.content();
        let found = state.repositories.get_mut(repository);
        found.expect("the image was added").tags.remove(tag);
    }

    /// Like ECR Public, answers `HEAD` with 401 for a blob, and without the digest for a manifest.
    pub fn answer_head_like_ecr(&self) {
        self.content().answers_head_like_ecr = true;
    }

    /// Issues tokens only to this user.
    pub fn require_login(&self, user: &str, password: &str) {
        let encoded = STANDARD.encode(format!("{user}:{password}"));
        self.content().login = Some(format!("Basic {encoded}"));
    }

    /// Allows this many more pulls. Then `GET` of a manifest returns 429, until the upstream recovers.
    pub fn limit_pulls(&self, pulls: usize) {
        let mut state = self.content();
        state.pulls_max = Some(state.pulls + pulls);
    }

    /// Returns this reply instead of a blob, until the upstream recovers.
    pub fn reply_with_blob(&self, digest: &str, reply: Reply) {
        self.reply(&format!("/data/{digest}"), reply);
    }

    /// The number of manifests that it has sent.
    pub fn pulls(&self) -> usize {
        self.content().pulls
    }

    /// The number of `HEAD` requests for manifests that it has.
    pub fn tag_checks(&self) -> usize {
        self.content().tag_checks
    }

    /// The number of downloads of a blob.
    pub fn blob_requests(&self, digest: &str) -> usize {
        let path = format!("/data/{digest}");
        self.requests().iter().filter(|it| it.path == path && it.method == Method::GET).count()
    }

    pub fn token_requests(&self) -> usize {
        self.count(|path| path == "/token")
    }
}

impl Content for HubContent {
    fn answer(&mut self, request: &UpstreamRequest, behavior: &Behavior) -> Reply {
        match request.host {
            TOKEN_SERVICE => self.token(request),
            BLOB_HOST => self.blob(request, behavior),
            _ => self.registry(request),
        }
    }

    fn recover(&mut self) {
        self.pulls_max = None;
    }

    fn check(requests: &[UpstreamRequest]) {
        // Clients in Go keep their token for another port of the same host.
        for request in requests.iter().filter(|it| it.host == BLOB_HOST && is_from_mirror(it)) {
            assert!(authorization(request).is_none(), "the host of the blobs has seen a token");
        }
    }
}

impl HubContent {
    fn store(&mut self, name: &str, content: &ImageContent) -> &mut Repository {
        for part in &content.parts {
            self.store(name, part);
        }
        let repository = self.repositories.entry(name.to_owned()).or_default();
        for blob in &content.blobs {
            let digest = digest_of(blob);
            self.blobs.insert(digest.clone(), blob.clone());
            repository.blobs.push(digest);
        }
        let manifest = (content.media_type, content.manifest.clone());
        repository.manifests.insert(content.digest(), manifest);
        repository
    }

    fn token(&mut self, request: &UpstreamRequest) -> Reply {
        if self.login.is_some() && self.login.as_deref() != authorization(request) {
            return Reply::json(401, &json!({"details": "wrong user or password"}));
        }
        let url = Url::parse(&format!("http://localhost{}", request.uri)).expect("a URL");
        let scope = url.query_pairs().find(|(name, _)| name == "scope");
        let repository = scope.and_then(|(_, scope)| Some(scope.split(':').nth(1)?.to_owned()));
        let token = format!("token-{}", self.tokens.len());
        let header = format!("Bearer {token}");
        self.tokens.insert(header, repository.unwrap_or_default());
        let answer = json!({"token": token, "access_token": token, "expires_in": 300});
        Reply::json(200, &answer)
    }

    fn blob(&self, request: &UpstreamRequest, behavior: &Behavior) -> Reply {
        let digest = request.path.trim_start_matches("/data/");
        let Some(blob) = self.blobs.get(digest) else {
            return Reply::status(404);
        };
        let damaged = behavior.damaged(blob);
        damaged.unwrap_or_else(|| sized(blob))
    }

    fn registry(&mut self, request: &UpstreamRequest) -> Reply {
        let allowed = authorization(request).and_then(|token| self.tokens.get(token));
        let path = request.path.trim_start_matches("/v2/");
        let mut parts = path.rsplitn(3, '/');
        let (Some(last), Some(kind), Some(name)) = (parts.next(), parts.next(), parts.next())
        else {
            return allowed.map_or_else(|| self.challenge(""), |_| Reply::json(200, &json!({})));
        };
        let scope = format!(r#",scope="repository:{name}:pull""#);
        let Some(allowed) = allowed else {
            return self.challenge(&scope);
        };
        let Some(repository) = self.repositories.get(name).filter(|_| allowed == name) else {
            return self.challenge(&format!(r#"{scope},error="insufficient_scope""#));
        };
        match kind {
            "manifests" => {
                let digest = repository.tags.get(last).map_or(last, String::as_str);
                let manifest = repository.manifests.get(digest).cloned();
                self.manifest(request, manifest)
            }
            "blobs" if self.answers_head_like_ecr && request.method == Method::HEAD => {
                error(401, "DENIED")
            }
            "blobs" if repository.blobs.iter().any(|digest| digest == last) => {
                Reply::redirect(&format!("{}/data/{last}", self.blob_url)).with_status(307)
            }
            "tags" => {
                let tags: Vec<_> = repository.tags.keys().collect();
                Reply::json(200, &json!({"name": name, "tags": tags}))
            }
            "referrers" => repository.referrers(last),
            _ => error(404, "BLOB_UNKNOWN"),
        }
    }

    fn manifest(&mut self, request: &UpstreamRequest, found: Option<(&str, Bytes)>) -> Reply {
        let accepted = format!("{:?}", Vec::from_iter(request.headers.get_all(ACCEPT)));
        let Some((media_type, bytes)) = found.filter(|(kind, _)| accepted.contains(*kind)) else {
            return error(404, "MANIFEST_UNKNOWN");
        };
        let is_pull = request.method == Method::GET;
        let reply = if is_pull && self.pulls_max == Some(self.pulls) {
            error(429, "TOOMANYREQUESTS").header("retry-after", "3600")
        } else {
            self.pulls += usize::from(is_pull);
            self.tag_checks += usize::from(!is_pull);
            if self.answers_head_like_ecr && !is_pull {
                return sized(&bytes).header("content-type", media_type);
            }
            sized(&bytes)
                .header("content-type", media_type)
                .header("docker-content-digest", &digest_of(&bytes))
        };
        match self.pulls_max {
            Some(max) => {
                reply.header("ratelimit-remaining", &format!("{};w=21600", max - self.pulls))
            }
            None => reply,
        }
    }

    fn challenge(&self, rest: &str) -> Reply {
        let text = format!(r#"Bearer realm="{}",service="hub"{rest}"#, self.realm);
        error(401, "UNAUTHORIZED").header("www-authenticate", &text)
    }
}

impl Repository {
    /// If there are none, answers like a registry without this route.
    fn referrers(&self, subject: &str) -> Reply {
        let describe = |(kind, bytes): &(&str, Bytes)| {
            let manifest: Value = serde_json::from_slice(bytes).ok()?;
            let mut listed = descriptor(kind, bytes);
            listed["artifactType"] = manifest["artifactType"].clone();
            (manifest["subject"]["digest"] == subject).then_some(listed)
        };
        let manifests: Vec<Value> = self.manifests.values().filter_map(describe).collect();
        if manifests.is_empty() {
            return Reply::status(404);
        }
        Reply::json(200, &json!({"schemaVersion": 2, "manifests": manifests}))
    }
}

/// A reply that also has its size for `HEAD`.
fn sized(bytes: &Bytes) -> Reply {
    Reply::body(bytes.clone()).header("content-length", &bytes.len().to_string())
}

fn error(status: u16, code: &str) -> Reply {
    let errors = json!({"errors": [{"code": code, "message": code.to_lowercase()}]});
    Reply::json(status, &errors)
}

fn authorization(request: &UpstreamRequest) -> Option<&str> {
    request.headers.get(AUTHORIZATION)?.to_str().ok()
}

fn is_from_mirror(request: &UpstreamRequest) -> bool {
    let agent = request.headers.get("user-agent");
    agent.is_some_and(|agent| agent.as_bytes().starts_with(b"cratekeeper/"))
}
