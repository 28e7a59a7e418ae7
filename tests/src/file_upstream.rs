//! A public registry that consists of files, for tests. Those of Maven, Go and Ruby fill it. It records all requests, and misbehaves on demand.

use std::collections::BTreeMap;

use bytes::Bytes;
use hyper::header::RANGE;
use toml::Table;

use crate::fake_upstream::{Behavior, Content, FakeUpstream, UpstreamRequest};
use crate::http_server::Reply;

/// Old enough for every rule.
const LONG_AGO: &str = "Wed, 01 Jan 2020 00:00:00 GMT";

/// All paths begin with a slash.
pub type FileUpstream = FakeUpstream<FileContent>;

#[derive(Debug, Default)]
pub struct FileContent {
    entries: BTreeMap<String, Entry>,
}

#[derive(Debug)]
struct Entry {
    bytes: Bytes,
    /// `None` for a document.
    modified: Option<String>,
}

impl FileUpstream {
    pub async fn start() -> FileUpstream {
        FakeUpstream::listen(FileContent::default(), 1).await
    }

    /// The settings of a mirror of this registry, for `upstream.NAME`.
    pub fn settings(&self, format: &str) -> Table {
        Table::from_iter([
            ("format".to_owned(), format.into()),
            ("index".to_owned(), format!("{}/", self.url()).into()),
        ])
    }

    /// Adds an old file, or replaces it. `WrongFiles` and `IncompleteFiles` damage it.
    pub fn write_file(&self, path: &str, bytes: impl Into<Bytes>) {
        self.write_file_modified(path, bytes, LONG_AGO);
    }

    /// Like `write_file`, with its `last-modified`.
    pub fn write_file_modified(&self, path: &str, bytes: impl Into<Bytes>, modified: &str) {
        self.write(path, bytes.into(), Some(modified.to_owned()));
    }

    /// Adds a list or a checksum, or replaces it. It has an ETag, and can be read from a position.
    pub fn write_document(&self, path: &str, bytes: impl Into<Bytes>) {
        self.write(path, bytes.into(), None);
    }

    fn write(&self, path: &str, bytes: Bytes, modified: Option<String>) {
        let mut state = self.content();
        let entry = Entry { bytes, modified };
        state.entries.insert(path.to_owned(), entry);
    }

    pub fn read(&self, path: &str) -> Option<Bytes> {
        let state = self.content();
        state.entries.get(path).map(|entry| entry.bytes.clone())
    }

    /// Removes everything whose path begins like this.
    pub fn remove(&self, beginning: &str) {
        let mut state = self.content();
        state.entries.retain(|path, _| !path.starts_with(beginning));
    }
}

impl Content for FileContent {
    fn path(&self, sent: &str) -> String {
        sent.replace("%21", "!").replace("%2B", "+")
    }

    fn answer(&mut self, request: &UpstreamRequest, behavior: &Behavior) -> Reply {
        let Some(Entry { bytes, modified }) = self.entries.get(&request.path) else {
            return Reply::status(404);
        };
        if let Some(modified) = modified {
            let damaged = behavior.damaged(bytes);
            let reply = damaged.unwrap_or_else(|| Reply::body(bytes.clone()));
            return reply.header("last-modified", modified);
        }
        rest_of(bytes, request).unwrap_or_else(|| behavior.document(bytes.clone(), request))
    }
}

/// Answers a request such as `bytes=100-`.
fn rest_of(bytes: &Bytes, request: &UpstreamRequest) -> Option<Reply> {
    let range = request.headers.get(RANGE)?.to_str().ok()?;
    let start = range.strip_prefix("bytes=")?.strip_suffix('-')?;
    let (start, size) = (start.parse::<usize>().ok()?, bytes.len());
    if start >= size {
        return Some(Reply::status(416));
    }
    let part = format!("bytes {start}-{}/{size}", size - 1);
    let reply = Reply::body(bytes.slice(start..)).with_status(206);
    Some(reply.header("content-range", &part))
}
