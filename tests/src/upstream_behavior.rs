//! What local upstreams of all formats share: they record all requests, and misbehave on demand.

use std::collections::BTreeMap;

use bytes::Bytes;
use hyper::header::IF_NONE_MATCH;
use serde_json::json;

use crate::http_server::Reply;
use crate::upstream::{UpstreamRequest, like_a_cdn};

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

#[derive(Debug, Default)]
pub(crate) struct Behavior {
    /// Replies for single paths. They count before the fault.
    pub(crate) replies: BTreeMap<String, Reply>,
    pub(crate) fault: Option<UpstreamFault>,
    pub(crate) requests: Vec<UpstreamRequest>,
    has_just_refused: bool,
}

impl Behavior {
    /// Records a request. Returns the reply if it does not depend on what the upstream has.
    pub(crate) fn receive(&mut self, request: &UpstreamRequest) -> Option<Reply> {
        self.requests.push(request.clone());
        if let Some(reply) = self.replies.get(&request.path) {
            return Some(reply.clone());
        }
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

    pub(crate) fn recover(&mut self) {
        self.fault = None;
        self.replies.clear();
    }

    /// The number of requests whose path counts.
    pub(crate) fn count(&self, counts: impl Fn(&str) -> bool) -> usize {
        let paths = self.requests.iter().map(|request| request.path.as_str());
        paths.filter(|path| counts(path)).count()
    }

    pub(crate) fn has_seen(&self, text: &str) -> bool {
        self.count(|path| path.to_lowercase().contains(&text.to_lowercase())) > 0
    }
}

pub(crate) fn not_found() -> Reply {
    Reply::json(404, &json!({"error": "Not found"}))
}
