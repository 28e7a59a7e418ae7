//! What local upstreams of all formats share: they record all requests, and misbehave on demand.

use std::future::ready;
use std::sync::Arc;
use std::time::Instant;

use bytes::Bytes;
use hyper::body::Incoming;
use hyper::header::{ACCEPT_ENCODING, IF_NONE_MATCH};
use hyper::{HeaderMap, Method, Request, Uri};
use parking_lot::{Mutex, MutexGuard};
use serde_json::json;

use crate::http_server::{HttpServer, Reply};
use crate::tar_bytes::gzip;

/// Old enough for every rule.
pub(crate) const LONG_AGO: &str = "2020-01-01T00:00:00.000Z";

/// A way in which a whole upstream fails.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum UpstreamFault {
    /// Returns 500.
    Down,
    /// Accepts requests, and never answers.
    Silent,
    /// Returns 429, with this `retry-after`.
    Throttling { seconds: u32 },
    /// Refuses every second request whose path contains this text, beginning with the first. Like ECR Public, it names no time to wait.
    Rationing { path: &'static str, status: u16 },
    /// Returns 404.
    Forgetful,
    /// Returns 304 for every request with an ETag.
    AlwaysUnchanged,
    /// Returns 200 with HTML.
    LoginPage,
    /// Returns the first half of each document.
    InvalidJson,
    /// Returns bodies that never end.
    Endless,
    /// Changes the last byte of each file.
    WrongFiles,
    /// Closes the connection in the middle of each file.
    IncompleteFiles,
}

/// A request that an upstream has received.
#[derive(Debug, Clone)]
pub struct UpstreamRequest {
    /// The path as [`Content::path`] spells it.
    pub path: String,
    pub headers: HeaderMap,
    pub at: Instant,
    pub(crate) method: Method,
    pub(crate) uri: Uri,
    /// Which of the upstream's hosts received it.
    pub(crate) host: usize,
}

/// The packages of an upstream, and the protocol in which it serves them.
pub trait Content: Send + 'static {
    /// Answers a request that no reply of the test and no fault has replaced.
    fn answer(&mut self, request: &UpstreamRequest, behavior: &Behavior) -> Reply;

    /// Returns the one spelling of a path that tests use.
    fn path(&self, sent: &str) -> String {
        sent.to_owned()
    }

    /// Whether the reply that a test has set for `pattern` applies to this path.
    fn is_replaced(path: &str, pattern: &str) -> bool {
        path == pattern
    }

    /// Ends the faults that only this protocol has.
    fn recover(&mut self) {}

    /// Panics if a request has broken a rule of the protocol. Runs when the test drops the upstream.
    fn check(_requests: &[UpstreamRequest]) {}
}

/// A public registry on this machine. Dropping it closes all connections.
#[derive(Debug)]
pub struct FakeUpstream<C: Content> {
    hosts: Vec<HttpServer>,
    content: Arc<Mutex<C>>,
    behavior: Arc<Mutex<Behavior>>,
}

impl<C: Content> FakeUpstream<C> {
    /// Serves the content on this many ports.
    pub(crate) async fn listen(content: C, hosts: usize) -> Self {
        let mut upstream = FakeUpstream {
            hosts: Vec::new(),
            content: Arc::new(Mutex::new(content)),
            behavior: Arc::default(),
        };
        for host in 0..hosts {
            let content = Arc::clone(&upstream.content);
            let behavior = Arc::clone(&upstream.behavior);
            let answer =
                move |request| ready(behavior.lock().answer(&mut *content.lock(), host, &request));
            upstream.hosts.push(HttpServer::start(0, answer).await);
        }
        upstream
    }

    /// Requests wait as long as the guard exists.
    pub(crate) fn content(&self) -> MutexGuard<'_, C> {
        self.content.lock()
    }

    /// The URL of the first host, without a slash at its end.
    pub fn url(&self) -> String {
        self.url_of(0)
    }

    pub(crate) fn url_of(&self, host: usize) -> String {
        self.hosts[host].url()
    }

    /// Returns this reply for a path, until the upstream recovers. The first slash is optional.
    pub fn reply(&self, path: &str, reply: Reply) {
        self.behavior.lock().replies.push((rooted(path), reply));
    }

    /// Fails in this way on all its hosts, until the upstream recovers.
    pub fn fail(&self, fault: UpstreamFault) {
        self.behavior.lock().fault = Some(fault);
    }

    /// Ends all faults, and forgets all replies.
    pub fn recover(&self) {
        let mut behavior = self.behavior.lock();
        behavior.fault = None;
        behavior.replies.clear();
        self.content().recover();
    }

    /// All requests to all its hosts so far.
    pub fn requests(&self) -> Vec<UpstreamRequest> {
        self.behavior.lock().requests.clone()
    }

    /// The number of requests whose path counts.
    pub fn count(&self, counts: impl Fn(&str) -> bool) -> usize {
        self.behavior.lock().requests.iter().filter(|request| counts(&request.path)).count()
    }

    /// Whether the path of any request contained this text, in any case.
    pub fn has_seen(&self, text: &str) -> bool {
        self.count(|path| path.to_lowercase().contains(&text.to_lowercase())) > 0
    }
}

impl<C: Content> Drop for FakeUpstream<C> {
    fn drop(&mut self) {
        if !std::thread::panicking() {
            C::check(&self.behavior.lock().requests);
        }
    }
}

/// How an upstream misbehaves at the moment, and what it has received.
#[derive(Debug, Default)]
pub struct Behavior {
    /// Replies for single paths. They count before the fault, and the newest one first.
    replies: Vec<(String, Reply)>,
    fault: Option<UpstreamFault>,
    requests: Vec<UpstreamRequest>,
    has_just_refused: bool,
}

impl Behavior {
    fn answer<C: Content>(
        &mut self,
        content: &mut C,
        host: usize,
        sent: &Request<Incoming>,
    ) -> Reply {
        let request = UpstreamRequest {
            path: content.path(sent.uri().path()),
            headers: sent.headers().clone(),
            at: Instant::now(),
            method: sent.method().clone(),
            uri: sent.uri().clone(),
            host,
        };
        let reply = match self.replies.iter().rfind(|(it, _)| C::is_replaced(&request.path, it)) {
            Some((_, reply)) => reply.clone(),
            None => self.failure(&request).unwrap_or_else(|| content.answer(&request, self)),
        };
        self.requests.push(request);
        reply
    }

    /// Returns the reply of a fault that does not depend on what the upstream has.
    fn failure(&mut self, request: &UpstreamRequest) -> Option<Reply> {
        Some(match self.fault? {
            UpstreamFault::Down => Reply::status(500),
            UpstreamFault::Silent => Reply::silence(),
            UpstreamFault::Throttling { seconds } => {
                Reply::status(429).header("retry-after", &seconds.to_string())
            }
            UpstreamFault::Rationing { path, status } if request.path.contains(path) => {
                self.has_just_refused = !self.has_just_refused;
                let refusal = Reply::body("Rate exceeded").with_status(status);
                return self.has_just_refused.then_some(refusal);
            }
            UpstreamFault::Forgetful => not_found(),
            UpstreamFault::AlwaysUnchanged if request.headers.contains_key(IF_NONE_MATCH) => {
                Reply::status(304)
            }
            UpstreamFault::LoginPage => Reply::body("<!doctype html><title>Sign in</title>")
                .header("content-type", "text/html"),
            UpstreamFault::Endless => Reply::endless(),
            _ => return None,
        })
    }

    /// Returns the reply with a file, if the fault damages it.
    pub(crate) fn damaged(&self, file: &Bytes) -> Option<Reply> {
        match self.fault? {
            UpstreamFault::WrongFiles => {
                let mut wrong = file.to_vec();
                *wrong.last_mut().expect("no file is empty") ^= 1;
                Some(Reply::body(wrong))
            }
            UpstreamFault::IncompleteFiles => Some(Reply::half_of(file.clone())),
            _ => None,
        }
    }

    pub(crate) fn document(&self, mut text: Bytes, request: &UpstreamRequest) -> Reply {
        if self.fault == Some(UpstreamFault::InvalidJson) {
            text.truncate(text.len() / 2);
        }
        like_a_cdn(&text, &request.headers)
    }
}

pub(crate) fn not_found() -> Reply {
    Reply::json(404, &json!({"error": "Not found"}))
}

pub(crate) fn rooted(path: &str) -> String {
    format!("/{}", path.trim_start_matches('/'))
}

/// Returns a file with an ETag, and compressed for clients that accept it.
pub(crate) fn like_a_cdn(file: &Bytes, headers: &HeaderMap) -> Reply {
    // Old releases of Bundler require the MD5.
    let md5 = cratekeeper_formats::gem::index::checksum(file);
    let etag = format!("\"{md5}\"");
    if headers.get(IF_NONE_MATCH).is_some_and(|known| *known == etag) {
        return Reply::status(304).header("etag", &etag);
    }
    let accepted = headers.get(ACCEPT_ENCODING);
    let accepted = accepted.and_then(|value| value.to_str().ok());
    let reply = if accepted.is_some_and(|accepted| accepted.contains("gzip")) {
        Reply::body(gzip(file)).header("content-encoding", "gzip")
    } else {
        Reply::body(file.clone())
    };
    reply.header("etag", &etag)
}

#[cfg(test)]
mod tests {
    use crate::{Client, FileUpstream, NO_TOKEN, Reply, UpstreamFault};

    #[tokio::test]
    async fn the_newest_reply_counts_before_the_fault_until_the_upstream_recovers() {
        let upstream = FileUpstream::start().await;
        let client = Client::new(&upstream.url(), NO_TOKEN);
        upstream.write_file("/kit", "content");
        upstream.fail(UpstreamFault::Down);
        upstream.reply("/kit", Reply::status(403));
        upstream.reply("/kit", Reply::status(410));
        assert_eq!(client.get("/kit").await.status, 410);
        assert_eq!(client.get("/kit/other").await.status, 500);

        upstream.recover();
        assert_eq!(client.get("/kit").await.text(), "content");
        assert_eq!(upstream.count(|path| path == "/kit"), 2);
    }
}
