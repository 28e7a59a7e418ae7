//! The client of one upstream: sends requests, follows redirects, and limits how many there are at a time.

use std::error::Error;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use cratekeeper_base::{ConnectionHints, Proxies};
use cratekeeper_domain::{CRATES_IO, Format, decode_text, is_loopback};
use parking_lot::Mutex;
use reqwest::header::{AUTHORIZATION, AsHeaderName, HeaderMap, HeaderValue, LOCATION, RETRY_AFTER};
use reqwest::{Certificate, ClientBuilder, Method, Proxy, Response, StatusCode};
use time::OffsetDateTime;
use tokio::time::{Instant, sleep, timeout};
use url::Url;

use crate::addresses::{ConfiguredResolver, NotPublic, PublicResolver};
use crate::audience::Advice;
use crate::body::read_explanation;
use crate::checksum_database::ChecksumDatabase;
use crate::config_json::KnownDownloads;
use crate::connections::Connections;
use crate::documents::DOCUMENTS_BYTES_MAX;
use crate::fault::{Cause, Fault, Postponement};
use crate::health::{Health, PROBE_INTERVAL, retry_after};
use crate::hosts::{Hosts, Route};
use crate::images::ImageState;
use crate::meaning::{Resource, StatusMeaning, head_timeout, needs_text};
use crate::options::{InvalidOption, Options};
use crate::plain_files::FixedPaths;
use crate::room::Room;
use crate::share::Share;
use crate::slots::{INDEX_FILES_MAX, Slot, Slots, TARBALLS_MAX, WAITING_MAX};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
const REDIRECTS_MAX: usize = 3;
/// Maximum time that a request waits for a rate limit. Many clients never try again, and cargo gives up after 30 seconds.
const THROTTLE_WAIT_MAX: Duration = Duration::from_secs(20);
/// Pauses before the further attempts after [`StatusMeaning::Sporadic`].
const SPORADIC_PAUSES: [Duration; 2] = [Duration::from_millis(100), Duration::from_millis(400)];

/// Client of one upstream registry. Cheap to clone.
#[derive(Clone)]
pub struct Upstream {
    pub(crate) shared: Arc<ClientState>,
}

pub(crate) struct ClientState {
    pub(crate) advice: &'static Advice,
    format: Format,
    pub(crate) index: Url,
    pub(crate) hosts: Hosts,
    pub(crate) hints: ConnectionHints,
    pub(crate) share: Share,
    pub(crate) fixed_paths: FixedPaths,
    pub(crate) token_file: Option<PathBuf>,
    pub(crate) tarball_bytes_max: u64,
    stored_bytes_max: u64,
    unused_days: u32,
    is_offline: bool,
    pub(crate) checksum_database: Option<ChecksumDatabase>,
    /// From the last `config.json`.
    pub(crate) downloads: KnownDownloads,
    /// For [`Route::Configured`].
    pub(crate) configured: reqwest::Client,
    /// For [`Route::Public`].
    pub(crate) public: reqwest::Client,
    connections: Connections,
    health: Mutex<Health>,
    index_files: Slots,
    tarballs: Slots,
    pub(crate) documents: Room,
    pub(crate) images: ImageState,
}

pub(crate) struct Request {
    pub(crate) method: Method,
    pub(crate) url: Url,
    pub(crate) headers: HeaderMap,
    /// Only for the host of `url`.
    pub(crate) token: Option<HeaderValue>,
}

/// A response whose body is still being received.
pub(crate) struct Answer {
    pub(crate) response: Response,
    pub(crate) meaning: StatusMeaning,
    /// What the operator can do about a 401 or 403.
    advice: Option<String>,
    /// Held until the body is received.
    _slot: Slot,
}

impl Upstream {
    /// Validates the options. Sends no requests.
    pub fn new(options: &Options) -> Result<Upstream, InvalidOption> {
        FixedPaths::check_keys(options)?;
        let index = options.index_url()?;
        let origins = options.origins(&index)?;
        let user_agent = options.user_agent()?;
        let builder = || {
            reqwest::Client::builder()
                .connect_timeout(CONNECT_TIMEOUT)
                .redirect(reqwest::redirect::Policy::none())
                // Unpacking has limits here. Some servers also send tarballs with a wrong `Content-Encoding: gzip`.
                .no_gzip()
                .user_agent(user_agent.clone())
                .tls_certs_merge(options.ca_certificates.der().flat_map(Certificate::from_der))
        };
        let (configured, proxies) = with_proxy(builder(), options.proxy_url()?, &index)?;
        let public = builder().no_proxy().dns_resolver(PublicResolver);
        let shared = ClientState {
            advice: options.audience.advice(),
            format: options.format,
            hints: ConnectionHints::new(options.audience.advice().ca_setting, proxies.clone()),
            hosts: Hosts::new(origins, proxies),
            share: Share::new(options, &index)?,
            fixed_paths: FixedPaths::new(options, &index)?,
            index,
            token_file: options.token_file.clone(),
            tarball_bytes_max: options.tarball_bytes_max,
            stored_bytes_max: options.stored_bytes_max,
            unused_days: options.unused_days,
            is_offline: options.offline,
            checksum_database: ChecksumDatabase::of(options)?,
            downloads: KnownDownloads::default(),
            configured: build(configured.dns_resolver(ConfiguredResolver))?,
            public: build(public)?,
            connections: Connections::default(),
            health: Mutex::default(),
            index_files: Slots::new(INDEX_FILES_MAX),
            tarballs: Slots::new(TARBALLS_MAX),
            documents: Room::new(DOCUMENTS_BYTES_MAX),
            images: ImageState::default(),
        };
        Ok(Upstream { shared: Arc::new(shared) })
    }

    pub fn format(&self) -> Format {
        self.shared.format
    }

    /// Returns what this node knows about the upstream. Sends no requests.
    pub fn health(&self) -> Health {
        self.shared.health.lock().clone()
    }

    /// Returns whether the operator has forbidden all requests. They would fail.
    pub fn is_offline(&self) -> bool {
        self.shared.is_offline
    }

    pub fn tarball_bytes_max(&self) -> u64 {
        self.shared.tarball_bytes_max
    }

    /// See [`Options::stored_bytes_max`].
    pub fn stored_bytes_max(&self) -> u64 {
        self.shared.stored_bytes_max
    }

    /// See [`Options::unused_days`].
    pub fn unused_days(&self) -> u32 {
        self.shared.unused_days
    }

    /// Returns the host of the index, with its port unless that is the default.
    pub fn host_and_port(&self) -> &str {
        &self.shared.index[url::Position::BeforeHost..url::Position::AfterPort]
    }

    /// Returns the `source` that packages of this registry have in a `Cargo.lock`. For other formats, it is the URL of the registry.
    pub fn lock_source(&self) -> String {
        if self.format() != Format::Crate {
            return self.shared.index.to_string();
        }
        let index = format!("sparse+{}", self.shared.index);
        if index == crates_index::sparse::URL { format!("registry+{CRATES_IO}") } else { index }
    }

    /// Like [`Upstream::send`], for a GET request with the token of the configuration.
    pub(crate) async fn get(
        &self,
        resource: Resource,
        url: Url,
        headers: HeaderMap,
    ) -> Result<Answer, Fault> {
        let request = Request { method: Method::GET, token: self.token(&url).await?, url, headers };
        self.send(resource, request).await
    }

    /// Sends a request, follows redirects, and waits for a short rate limit. Returns all responses except 407, 429, 5xx and takedowns. After a 200,
    /// the caller must call [`Upstream::note_answer`].
    pub(crate) async fn send(&self, resource: Resource, request: Request) -> Result<Answer, Fault> {
        let deadline = Instant::now() + THROTTLE_WAIT_MAX;
        let mut pauses = SPORADIC_PAUSES.into_iter();
        loop {
            let slot = self.slot(resource, deadline).await?;
            let (answer, text) = Box::pin(self.send_once(resource, &request, slot)).await?;

            let status = answer.response.status();
            match answer.meaning {
                StatusMeaning::Throttled => {
                    self.note_throttling(resource, &answer.response, &text);
                    continue;
                }
                StatusMeaning::Down => {
                    let described =
                        self.shared.hints.describe_status(answer.response.url().as_str(), status);
                    let cause = format!("the upstream returned {described}");
                    return Err(self.note_failure_of(&request.url, cause));
                }
                // Other statuses are the whole answer.
                _ if status != StatusCode::OK => self.note_answer(),
                _ => {}
            }

            match (answer.meaning, pauses.next()) {
                (StatusMeaning::TakenDown, _) => return Err(Fault::TakenDown(text)),
                // A refused HEAD is repeated as a GET anyway.
                (StatusMeaning::Sporadic, Some(pause)) if request.method == Method::GET => {
                    sleep(pause).await;
                }
                _ => return Ok(answer),
            }
        }
    }

    /// Also returns the text with which the upstream explains a refusal.
    async fn send_once(
        &self,
        resource: Resource,
        request: &Request,
        mut slot: Slot,
    ) -> Result<(Answer, String), Fault> {
        let (format, url) = (self.format(), &request.url);
        let (limit, contact) = (head_timeout(format, resource), self.health().last_contact);
        let following = timeout(limit, Box::pin(self.follow(request)));
        let Ok(followed) = slot.wait_for(following).await else {
            let cause =
                self.shared.hints.wrap(url.as_str(), format!("no response within {limit:?}"));
            // If others were answered in the meantime, only this path is slow.
            if self.health().last_contact != contact {
                return Err(unavailable(cause));
            }
            return Err(self.note_failure_of(url, cause));
        };
        let (mut response, with_token) = followed?;
        self.shared.images.note_limit(response.headers());

        let status = response.status();
        let text = if needs_text(format, status) {
            read_explanation(&mut response).await
        } else {
            String::new()
        };

        let is_refusal = matches!(status, StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN);
        let answer = Answer {
            response,
            meaning: StatusMeaning::of(status, format, resource, with_token, &text),
            advice: is_refusal.then(|| self.advice(resource, url, status)),
            _slot: slot,
        };
        Ok((answer, text))
    }

    /// Returns what to do about a 401 or 403 for a request to `url`.
    fn advice(&self, resource: Resource, url: &Url, status: StatusCode) -> String {
        let has_token = self.shared.token_file.is_some();
        if has_token && !self.shared.hosts.is_configured(url) {
            let host = url.origin().ascii_serialization();
            return format!(
                "The token was not sent to {host:.200}. If that host needs it, {}",
                self.shared.advice.allow_host
            );
        }

        let can_be_guess = self.format() == Format::Go && resource == Resource::Metadata;
        let advice = if can_be_guess && status == StatusCode::FORBIDDEN {
            "If builds work, ignore this: `go` also tries paths that are not modules, and some proxies refuse them. Otherwise, ask the proxy's operator for access"
        } else if has_token {
            self.shared.advice.check_token
        } else {
            self.shared.advice.try_token
        };
        match self.shared.hints.explain_status(url.as_str(), status.as_u16()) {
            Some(explanation) => format!("{advice}. Also, {explanation}"),
            None => advice.to_owned(),
        }
    }

    /// Waits until another request may start. Does not wait during an outage, or for a rate limit that lasts beyond `deadline`.
    async fn slot(&self, resource: Resource, deadline: Instant) -> Result<Slot, Fault> {
        if self.is_offline() {
            return Err(Fault::Unusable(
                "requests are forbidden by the upstream's `offline`".to_owned(),
            ));
        }
        let health = self.health();
        let is_spared = health.spares(resource);
        if !is_spared {
            self.check_pause(health.pause(), deadline)?;
        }

        let slots = match resource {
            Resource::Metadata | Resource::FileHead => &self.shared.index_files,
            Resource::File => &self.shared.tarballs,
        };
        let slot = slots.take().await.ok_or_else(|| Fault::Unavailable {
            retry_after: PROBE_INTERVAL,
            cause: format!("{WAITING_MAX} other requests are waiting").into(),
        })?;
        if is_spared {
            return Ok(slot);
        }

        loop {
            let admitted = self.shared.health.lock().admit(Instant::now());
            let Err(pause) = admitted else {
                return Ok(slot);
            };
            self.check_pause(pause, deadline)?;
            sleep(pause).await;
        }
    }

    /// Fails unless a request should wait for the end of this pause.
    fn check_pause(&self, pause: Duration, deadline: Instant) -> Result<(), Fault> {
        let cause = match pause {
            Duration::ZERO => return Ok(()),
            _ if self.health().is_outage() => Postponement::Paused(pause),
            _ if Instant::now() + pause > deadline => Postponement::Throttled,
            _ => return Ok(()),
        };
        Err(Fault::Unavailable { retry_after: pause, cause: cause.into() })
    }

    /// Returns the first response that is not a redirect, and whether it answers a request with the token.
    async fn follow(&self, first: &Request) -> Result<(Response, bool), Fault> {
        let (mut url, mut token) = (first.url.clone(), first.token.clone());
        for _ in 0..=REDIRECTS_MAX {
            let client = match self.shared.hosts.route(&url) {
                Some(Route::Configured) => &self.shared.configured,
                Some(Route::Public) => &self.shared.public,
                None => return Err(Fault::forbidden(&url, self.shared.advice)),
            };
            let mut request =
                client.request(first.method.clone(), url.clone()).headers(first.headers.clone());
            let with_token = token.is_some();
            if let Some(token) = &token {
                request = request.header(AUTHORIZATION, token);
            }
            let response = self
                .shared
                .connections
                .share(&url, request.send())
                .await
                .map_err(|error| self.not_sent(&first.url, &url, error))?;
            match redirect_target(&url, &response)? {
                Some(target) => url = target,
                None => return Ok((response, with_token)),
            }

            // Once dropped, the token never returns. S3 refuses a signed URL that comes with one.
            let is_signed = url
                .query_pairs()
                .any(|(key, _)| key == "sig" || key.to_lowercase().ends_with("signature"));
            token = token.filter(|_| url.origin() == first.url.origin() && !is_signed);
        }
        Err(Fault::Unusable(format!("the upstream redirects more than {REDIRECTS_MAX} times")))
    }

    /// Returns the token if this host gets it.
    pub(crate) async fn token(&self, url: &Url) -> Result<Option<HeaderValue>, Fault> {
        let Some(file) = &self.shared.token_file else {
            return Ok(None);
        };
        if !self.shared.hosts.is_configured(url) {
            return Ok(None);
        }
        let (file_name, line) = (file.display(), read_token(file).await?);
        let token = HeaderValue::from_str(&authorization(self.format(), &line))
            .ok()
            .filter(|_| !line.is_empty());
        let mut token = token.ok_or_else(|| {
            Fault::Unusable(format!("{file_name} contains no token on a single line"))
        })?;
        token.set_sensitive(true);
        Ok(Some(token))
    }

    fn not_sent(&self, first: &Url, url: &Url, error: reqwest::Error) -> Fault {
        if is_not_public(&error) {
            return Fault::forbidden(url, self.shared.advice);
        }
        // The upstream itself has answered. Often a proxy refuses the other host, so the log must name it.
        if url.origin() != first.origin()
            && let Ok(origin) = Url::parse(&url.origin().ascii_serialization())
        {
            return unavailable(self.shared.hints.wrap(url.as_str(), error.with_url(origin)));
        }
        self.note_failure_of(url, self.shared.hints.wrap(url.as_str(), error.without_url()))
    }

    /// Records a working upstream. An index file counts when it is complete, so that a stalling upstream causes an outage, too.
    pub(crate) fn note_answer(&self) {
        self.shared.health.lock().note_answer();
    }

    /// Records a request without a usable answer, and returns the fault for it.
    pub(crate) fn note_failure(&self, cause: impl Into<Cause>) -> Fault {
        self.shared.health.lock().note_failure(Instant::now());
        unavailable(cause.into())
    }

    /// The same for a failure that may only concern this URL. Requests for public packages are repeated, so each URL counts once.
    pub(crate) fn note_failure_of(&self, url: &Url, cause: impl Into<Cause>) -> Fault {
        if self.format() == Format::Crate {
            return self.note_failure(cause);
        }
        let mut health = self.shared.health.lock();
        health.note_failure_of(url, Instant::now());
        unavailable(cause.into())
    }

    fn note_throttling(&self, resource: Resource, response: &Response, explanation: &str) {
        let value = header(response.headers(), RETRY_AFTER);
        let wanted = value.and_then(|value| retry_after(value, OffsetDateTime::now_utc()));

        let mut health = self.shared.health.lock();
        health.spares_layers = self.format() == Format::Image && resource != Resource::File;
        let pause = health.note_throttling(Instant::now(), wanted);
        drop(health);

        let host = self.host_and_port();
        tracing::warn!(
            host,
            ?pause,
            explanation,
            "an upstream returned 429; requests to it are paused"
        );
    }
}

impl Answer {
    /// Returns whether the upstream states that it does not have the file.
    pub(crate) fn is_absent(&self) -> bool {
        self.meaning == StatusMeaning::Absent
    }

    /// Returns this answer if it is a 200, and `None` if the upstream does not have the file.
    pub(crate) fn if_found(self) -> Result<Option<Answer>, Fault> {
        match self.response.status() {
            StatusCode::OK => Ok(Some(self)),
            _ if self.is_absent() => Ok(None),
            _ => Err(self.refused()),
        }
    }

    /// Like [`Answer::if_found`], for a file that must exist.
    pub(crate) fn found(self) -> Result<Answer, Fault> {
        self.if_found()?.ok_or(Fault::Missing)
    }

    /// Returns the fault for a status that is no answer to the request.
    pub(crate) fn refused(&self) -> Fault {
        let status = self.response.status();
        Fault::Unusable(match &self.advice {
            Some(advice) => format!("the upstream returned {status}. {advice}"),
            None => format!("the upstream returned {status}"),
        })
    }
}

/// Returns the value of a header, unless it is missing or not text.
pub(crate) fn header(headers: &HeaderMap, name: impl AsHeaderName) -> Option<&str> {
    headers.get(name)?.to_str().ok()
}

/// Returns whether a request was not sent because the name of its host leads to a private address.
pub(crate) fn is_not_public(error: &reqwest::Error) -> bool {
    let mut causes = std::iter::successors(error.source(), |&cause| cause.source());
    causes.any(|cause| cause.is::<NotPublic>())
}

/// Returns the text of a token file, without spaces around it.
async fn read_token(file: &Path) -> Result<String, Fault> {
    let unreadable = |cause: String| {
        Fault::Unusable(format!("cannot read the token file {}: {cause}", file.display()))
    };
    let bytes = tokio::fs::read(file).await.map_err(|error| unreadable(error.to_string()))?;
    let text = decode_text(&bytes).map_err(|error| unreadable(error.to_string()))?;
    Ok(text.trim().to_owned())
}

/// Returns the value of the header for the line in a token file.
fn authorization(format: Format, line: &str) -> String {
    let first_word = line.split(' ').next().unwrap_or_default();
    if format.facts().accepts_passwords && first_word.contains(':') {
        return format!("Basic {}", BASE64_STANDARD.encode(line));
    }
    // cargo sends a token as it is. Other clients add a scheme, and people copy the token without it.
    if format != Format::Crate && first_word == line {
        return format!("Bearer {line}");
    }
    line.to_owned()
}

pub(crate) fn unavailable(cause: Cause) -> Fault {
    Fault::Unavailable { retry_after: PROBE_INTERVAL, cause }
}

/// Configures the proxy, and returns the rules that select its URLs. Both read the environment in the same way.
fn with_proxy(
    builder: ClientBuilder,
    proxy: Option<Url>,
    index: &Url,
) -> Result<(ClientBuilder, Proxies), InvalidOption> {
    let Some(url) = proxy else {
        // A proxy cannot reach an index on this machine.
        return Ok(if is_loopback(index) {
            (builder.no_proxy(), Proxies::none())
        } else {
            (builder, Proxies::from_env())
        });
    };
    let rules = Proxies::configured(url.as_str(), "the upstream's `proxy`");
    let proxy = Proxy::all(url).map_err(|error| {
        let problem = format!("invalid upstream proxy: {}", error.without_url());
        InvalidOption::new("proxy", problem)
    })?;
    Ok((builder.proxy(proxy), rules))
}

fn build(builder: ClientBuilder) -> Result<reqwest::Client, InvalidOption> {
    builder.build().map_err(|error| {
        let cause = error.source().map_or_else(|| error.to_string(), ToString::to_string);
        // The only cause that depends on the machine is a system without certificates.
        InvalidOption::new("ca_file", format!("cannot create the HTTP client: {cause}"))
    })
}

/// Returns the next URL if the response is a redirect.
pub(crate) fn redirect_target(from: &Url, response: &Response) -> Result<Option<Url>, Fault> {
    if !matches!(response.status().as_u16(), 301 | 302 | 303 | 307 | 308) {
        return Ok(None);
    }
    let location = response
        .headers()
        .get(LOCATION)
        .and_then(|value| std::str::from_utf8(value.as_bytes()).ok());
    let target = location.and_then(|location| resolve_location(from, location));
    target.map(Some).ok_or_else(|| {
        Fault::Unusable("the upstream redirects to an invalid or unencrypted URL".to_owned())
    })
}

/// Returns `None` if the URL is invalid, or if following it would give up encryption.
pub(crate) fn resolve_location(from: &Url, location: &str) -> Option<Url> {
    let target = from.join(location).ok()?;
    let allowed = match target.scheme() {
        "https" => true,
        "http" => from.scheme() == "http",
        _ => false,
    };
    allowed.then_some(target)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use reqwest::dns::{Name, Resolve, Resolving};

    use super::*;
    use crate::index::IndexAnswer;
    use crate::test_upstream::{Reply, TestUpstream, pass_time, with_token};

    fn redirect(location: &str) -> Reply {
        Reply::new(302, "").header("location", location)
    }

    #[tokio::test]
    async fn the_token_stays_with_the_host_that_was_configured_for_it() {
        let storage = TestUpstream::start(|_| Reply::new(200, "{}")).await;
        let target = format!("{}/file", storage.url());
        let upstream = TestUpstream::start(move |_| redirect(&target)).await;
        let mut options = upstream.options();
        options.hosts = vec![storage.url()];
        let (client, token_file) = with_token(options, "");

        for (number, token) in ["secret", "changed"].iter().enumerate() {
            fs::write(&token_file, format!("\u{feff}{token}\r\n")).unwrap();
            let answer = client.index("foo", None).await.unwrap();
            assert!(matches!(answer, IndexAnswer::File { .. }));
            let header = format!("authorization: {token}\r\n");
            assert!(upstream.requests()[number].contains(&header));
            assert!(!storage.requests()[number].contains("authorization"));
        }
        fs::write(&token_file, "").unwrap();
        assert!(client.index("foo", None).await.is_err());
        assert_eq!(upstream.requests().len(), 2);
    }

    #[tokio::test]
    async fn an_offline_upstream_gets_no_request() {
        let upstream = TestUpstream::start(|_| Reply::new(200, "{}")).await;
        let mut options = upstream.options();
        options.offline = true;
        let client = Upstream::new(&options).unwrap();
        assert!(client.index("foo", None).await.is_err());
        assert!(client.check().await.is_err());
        assert_eq!(upstream.requests().len(), 0);
    }

    #[tokio::test]
    async fn lock_files_have_their_own_name_for_the_public_registry() {
        let upstream = TestUpstream::start(|_| Reply::never()).await;
        let expected = format!("sparse+{}/index/", upstream.url());
        assert_eq!(upstream.client().lock_source(), expected);
        let mut options = upstream.options();
        options.index = "crates.io".to_owned();
        let public = Upstream::new(&options).unwrap().lock_source();
        assert_eq!(public, format!("registry+{CRATES_IO}"));
    }

    #[tokio::test]
    async fn redirects_lead_only_to_allowed_hosts() {
        let other = TestUpstream::start(|_| Reply::new(200, "{}")).await;
        let target = other.url();
        let upstream = TestUpstream::start(move |_| redirect(&target)).await;
        let fault = upstream.client().index("foo", None).await.unwrap_err();
        let expected = format!("the upstream uses {}, which is not allowed", other.url());
        assert!(fault.to_string().starts_with(&expected), "{fault}");
        assert_eq!(other.requests().len(), 0);
    }

    #[tokio::test]
    async fn redirects_end_after_three() {
        let upstream = TestUpstream::start(|_| redirect("/elsewhere")).await;
        let fault = upstream.client().index("foo", None).await.unwrap_err();
        assert_eq!(fault.to_string(), "the upstream redirects more than 3 times");
        assert_eq!(upstream.requests().len(), 1 + REDIRECTS_MAX);
    }

    #[test]
    fn redirects_keep_the_encryption() {
        let target = |from: &str, location: &str| {
            let target = resolve_location(&Url::parse(from).unwrap(), location);
            target.map(String::from)
        };
        let found = |url: &str| Some(url.to_owned());
        let https = "https://example.com/a/b";
        assert_eq!(target(https, "c"), found("https://example.com/a/c"));
        assert_eq!(target(https, "//b.test/"), found("https://b.test/"));
        assert_eq!(target(https, "http://example.com/a/b"), None);
        assert_eq!(target(https, "file:///etc/passwd"), None);
        assert_eq!(target(https, "https://"), None);
        let http = "http://example.com/";
        assert_eq!(target(http, "http://b.test/"), found("http://b.test/"));
        assert_eq!(target(http, https), found(https));
    }

    /// Fails like [`PublicResolver`] for a private host, but needs no such host.
    struct Private;

    impl Resolve for Private {
        fn resolve(&self, name: Name) -> Resolving {
            let error: Cause = Box::new(NotPublic(name.as_str().to_owned()));
            Box::pin(std::future::ready(Err(error)))
        }
    }

    #[tokio::test]
    async fn a_name_with_a_private_address_is_a_forbidden_host() {
        let upstream = TestUpstream::start(|_| Reply::never()).await;
        let client = reqwest::Client::builder().no_proxy().dns_resolver(Private);
        let url = Url::parse("http://private.test/").unwrap();
        let error = client.build().unwrap().get(url.clone()).send().await;
        let fault = upstream.client().not_sent(&url, &url, error.unwrap_err());
        assert_eq!(
            fault.to_string(),
            Fault::forbidden(&url, crate::Audience::Operator.advice()).to_string()
        );
    }

    #[tokio::test]
    async fn a_throttling_upstream_gets_no_early_request() {
        let upstream =
            TestUpstream::start(|_| Reply::new(429, "").header("retry-after", "60")).await;
        let client = upstream.client();
        for _ in 0..2 {
            let fault = client.index("foo", None).await.unwrap_err();
            let Fault::Unavailable { retry_after, .. } = fault else {
                panic!("{fault}");
            };
            assert!(retry_after > Duration::from_secs(50), "{retry_after:?}");
        }
        assert_eq!(upstream.requests().len(), 1);
        upstream.answer(|_| Reply::new(200, "{}"));
        pass_time(Duration::from_secs(60)).await;
        client.index("foo", None).await.unwrap();
    }

    #[tokio::test]
    async fn a_limit_for_manifests_pauses_no_layer() {
        let upstream =
            TestUpstream::start(|_| Reply::new(429, "").header("retry-after", "3600")).await;
        let mut client = upstream.npm_client();
        Arc::get_mut(&mut client.shared).unwrap().format = Format::Image;

        for (resource, sent) in [
            (Resource::Metadata, 1),
            (Resource::Metadata, 1),
            (Resource::File, 2),
            (Resource::File, 2),
        ] {
            let url = client.shared.index.clone();
            assert!(client.get(resource, url, HeaderMap::new()).await.is_err());
            assert_eq!(upstream.requests().len(), sent);
        }
    }

    #[tokio::test]
    async fn a_host_that_the_proxy_refuses_is_named_and_is_no_outage() {
        let proxy = TestUpstream::start(|_| redirect("https://cdn.example.net/file?secret")).await;
        let mut options = proxy.options();
        options.proxy = Some(proxy.url());
        let client = Upstream::new(&options).unwrap();

        let fault = client.index("foo", None).await.unwrap_err();
        let cause = cratekeeper_base::with_causes(&fault);
        assert!(cause.contains("correct the upstream's `proxy`"), "{cause}");
        assert!(cause.contains("(https://cdn.example.net/)"), "{cause}");
        assert_eq!(client.health().failures, 0);
    }

    #[tokio::test]
    async fn an_outage_pauses_requests_until_a_probe_succeeds() {
        let upstream = TestUpstream::start(|_| Reply::new(503, "")).await;
        let client = upstream.client();
        for _ in 0..10 {
            let fault = client.index("foo", None).await.unwrap_err();
            assert!(matches!(fault, Fault::Unavailable { .. }));
        }
        assert_eq!(upstream.requests().len(), 5);
        upstream.answer(|_| Reply::new(200, "{}"));
        pass_time(PROBE_INTERVAL).await;
        for _ in 0..2 {
            client.index("foo", None).await.unwrap();
        }
        assert!(client.health().last_contact.is_some());
    }

    #[tokio::test]
    async fn a_silent_upstream_is_unavailable_after_a_timeout() {
        let upstream = TestUpstream::start(|_| Reply::never()).await;
        let client = upstream.client();
        let silence = async {
            upstream.wait_for_request().await;
            // Nothing else arrives, so the paused clock jumps to the timeout.
            tokio::time::pause();
        };
        let (answer, ()) = tokio::join!(client.index("foo", None), silence);
        assert!(matches!(answer, Err(Fault::Unavailable { .. })));
    }

    #[tokio::test]
    async fn files_and_go_paths_may_be_slow_and_cause_no_outage() {
        for (format, resource, seconds) in [
            (Format::Go, Resource::Metadata, 60),
            (Format::Maven, Resource::FileHead, 240),
            (Format::Npm, Resource::File, 240),
        ] {
            let upstream = TestUpstream::start(|_| Reply::never()).await;
            let mut client = upstream.npm_client();
            Arc::get_mut(&mut client.shared).unwrap().format = format;
            let (url, began) = (client.shared.index.clone(), Instant::now());
            let another_answer = async {
                upstream.wait_for_request().await;
                client.note_answer();
                tokio::time::pause();
            };
            let (answer, ()) =
                tokio::join!(client.get(resource, url, HeaderMap::new()), another_answer);
            tokio::time::resume();

            assert!(answer.is_err() && began.elapsed().as_secs() > seconds);
            assert_eq!(client.health().failures, 0);
        }
    }

    #[tokio::test]
    async fn slow_downloads_do_not_delay_index_files() {
        let upstream = TestUpstream::start(|_| Reply::new(200, "{}")).await;
        let client = upstream.client();
        let mut downloads = Vec::new();
        for _ in 0..TARBALLS_MAX {
            downloads.push(client.slot(Resource::File, Instant::now()).await.unwrap());
        }
        let mut next = Box::pin(client.slot(Resource::File, Instant::now()));
        assert!(futures::poll!(&mut next).is_pending());
        client.index("foo", None).await.unwrap();
        downloads.pop();
        next.await.unwrap();
    }

    #[tokio::test]
    async fn a_proxy_receives_requests_only_for_public_names() {
        let proxy = TestUpstream::start(|_| Reply::new(200, "{}")).await;
        let upstream = TestUpstream::start(|_| Reply::never()).await;
        let mut options = upstream.options();
        options.proxy = Some(proxy.url());
        let client = Upstream::new(&options).unwrap();
        client.index("foo", None).await.unwrap();
        let first_line = format!("GET {}/index/foo HTTP/1.1\r\n", upstream.url());
        assert!(proxy.requests()[0].starts_with(&first_line));

        proxy.answer(|_| redirect("http://other.internal/"));
        let fault = client.index("foo", None).await;
        assert!(matches!(fault, Err(Fault::Unusable(_))));
        assert_eq!(proxy.requests().len(), 2);
        assert_eq!(upstream.requests().len(), 0);
    }
}
