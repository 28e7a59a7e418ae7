//! A server for a directory that answers like nginx, as the upstream of plain files. It records all requests, and misbehaves on demand.

use std::fs::{self, File};
use std::io::Read;
use std::ops::Deref;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use bytes::Bytes;
use hyper::header::{IF_MODIFIED_SINCE, IF_NONE_MATCH};
use percent_encoding::percent_decode_str;
use time::OffsetDateTime;
use time::format_description::well_known::Rfc2822;
use toml::Table;

use crate::fake_upstream::{Behavior, Content, FakeUpstream, UpstreamRequest, rooted};
use crate::http_server::Reply;
use crate::scratch::{Scratch, test_name};

/// 2020-01-01, in seconds.
const LONG_AGO: Duration = Duration::from_secs(1_577_836_800);

/// Dropping it closes all connections. Paths are not encoded, and their first slash is optional.
#[derive(Debug)]
pub struct FileServer {
    upstream: FakeUpstream<DirectoryContent>,
    root: PathBuf,
    /// The directory, if the server has created it.
    scratch: Option<Scratch>,
}

impl Deref for FileServer {
    type Target = FakeUpstream<DirectoryContent>;

    fn deref(&self) -> &Self::Target {
        &self.upstream
    }
}

#[derive(Debug)]
pub struct DirectoryContent {
    root: PathBuf,
    writes: u32,
}

impl FileServer {
    /// Serves a new, empty directory.
    pub async fn start() -> FileServer {
        let scratch = Scratch::quiet(&format!("{}-upstream", test_name()));
        let mut server = FileServer::serve(&scratch.path().join("files")).await;
        server.scratch = Some(scratch);
        server
    }

    /// Serves this directory, and follows symbolic links in it. Others can change its files at any time.
    pub async fn serve(root: &Path) -> FileServer {
        fs::create_dir_all(root).expect("the directory can be created");
        let upstream =
            FakeUpstream::listen(DirectoryContent { root: root.to_owned(), writes: 0 }, 1).await;
        FileServer { upstream, root: root.to_owned(), scratch: None }
    }

    pub fn root(&self) -> &Path {
        &self.root
    }

    /// The settings of a mirror of this server, for `upstream.NAME`. A kind is `apt`, `apk`, `rpm` or `rustup`.
    pub fn settings(&self, kind: Option<&str>) -> Table {
        let mut settings = Table::from_iter([
            ("format".to_owned(), "file".into()),
            ("index".to_owned(), format!("{}/", self.url()).into()),
        ]);
        settings.extend(kind.map(|kind| ("kind".to_owned(), kind.into())));
        settings
    }

    /// Adds a file or replaces it. The first is from 2020-01-01 00:00:00, and each later one is a minute newer.
    pub fn write(&self, path: &str, bytes: impl AsRef<[u8]>) {
        let earlier_writes = {
            let mut state = self.content();
            state.writes += 1;
            state.writes - 1
        };
        let since_1970 = LONG_AGO + Duration::from_mins(earlier_writes.into());
        self.write_modified(path, bytes, SystemTime::UNIX_EPOCH + since_1970);
    }

    /// Like `write`, with the time that `Last-Modified` and the ETag contain.
    pub fn write_modified(&self, path: &str, bytes: impl AsRef<[u8]>, modified: SystemTime) {
        let place = self.root.join(path.trim_start_matches('/'));
        // No request sees a part of the file.
        let _no_requests = self.content();
        fs::create_dir_all(place.parent().expect("it is below the root")).expect("a directory");
        fs::write(&place, bytes).expect("the directory is writable");
        let dated = File::open(&place).and_then(|file| file.set_modified(modified));
        dated.expect("the file is ours");
    }

    pub fn remove(&self, path: &str) {
        fs::remove_file(self.root.join(path.trim_start_matches('/'))).expect("the file exists");
    }

    /// All requests as they were sent, such as `GET /a%2Bb`.
    pub fn request_lines(&self) -> Vec<String> {
        self.requests().iter().map(|it| format!("{} {}", it.method, it.uri)).collect()
    }

    /// The number of requests for this path.
    pub fn count(&self, path: &str) -> usize {
        let counted = rooted(path);
        self.upstream.count(|other| other == counted)
    }
}

impl Content for DirectoryContent {
    fn path(&self, sent: &str) -> String {
        percent_decode_str(sent).decode_utf8_lossy().into_owned()
    }

    fn answer(&mut self, request: &UpstreamRequest, behavior: &Behavior) -> Reply {
        if request.path.split('/').any(|part| part == "..") {
            return Reply::status(400);
        }
        let Some((bytes, modified)) = read(&self.root.join(request.path.trim_start_matches('/')))
        else {
            let page = Reply::body("<html><title>404 Not Found</title></html>");
            return page.with_status(404).header("content-type", "text/html");
        };

        let etag = format!("\"{:x}-{:x}\"", modified.unix_timestamp(), bytes.len());
        let rfc_2822 = modified.format(&Rfc2822).expect("a time of these days");
        let date = rfc_2822.replace("+0000", "GMT");
        let reply = if is_unchanged(request, &etag, &date) {
            Reply::status(304)
        } else {
            let damaged = behavior.damaged(&bytes);
            let content = damaged.unwrap_or_else(|| Reply::body(bytes));
            content.header("content-type", content_type(&request.path))
        };
        reply.header("etag", &etag).header("last-modified", &date)
    }
}

/// Returns content and time of the same file, even if another one replaces it meanwhile.
fn read(place: &Path) -> Option<(Bytes, OffsetDateTime)> {
    let (mut file, mut bytes) = (File::open(place).ok()?, Vec::new());
    let modified = file.metadata().ok()?.modified().ok()?;
    file.read_to_end(&mut bytes).ok()?;
    Some((bytes.into(), modified.into()))
}

/// For nginx, all conditions must hold, and a date only counts if it is equal.
fn is_unchanged(request: &UpstreamRequest, etag: &str, date: &str) -> bool {
    let conditions = [(IF_NONE_MATCH, etag), (IF_MODIFIED_SINCE, date)]
        .map(|(name, ours)| request.headers.get(name).map(|theirs| theirs == ours));
    conditions.contains(&Some(true)) && !conditions.contains(&Some(false))
}

fn content_type(path: &str) -> &'static str {
    match path.rsplit_once('.') {
        Some((_, "html")) => "text/html",
        Some((_, "json")) => "application/json",
        _ => "application/octet-stream",
    }
}
