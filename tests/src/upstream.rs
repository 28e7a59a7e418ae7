//! Another registry, for tests of mirrors. It serves crates on this machine, records all requests, and misbehaves on demand.

use std::collections::BTreeMap;

use bytes::Bytes;
use cratekeeper_domain::{Checksum, index_path};
use serde_json::{Value, json};
use toml::Table;

use crate::fake_upstream::{Behavior, Content, FakeUpstream, UpstreamRequest, like_a_cdn};
use crate::http_server::Reply;
use crate::package::Package;
use crate::public_registry::public_file;

/// Where Kellnr has its index.
const KELLNR_INDEX: &str = "/api/v1/crates/";
const SEARCH: &str = "/api/v1/crates";

/// A registry with a sparse index. It has the crates that a test adds, and those of the public registry that are in this machine's
/// cargo cache. A reply applies to all paths that start with its path.
pub type Upstream = FakeUpstream<CrateContent>;

#[derive(Debug)]
pub struct CrateContent {
    /// Whether paths, search and downloads are those of Kellnr.
    is_kellnr: bool,
    /// What the test has added, by path.
    files: BTreeMap<String, Bytes>,
}

impl Upstream {
    pub async fn start() -> Upstream {
        Upstream::start_as(false).await
    }

    /// Like [`Upstream::start`], for a registry whose index has the paths of the API, and whose search returns up to 100 crates with a word.
    pub async fn start_like_kellnr() -> Upstream {
        Upstream::start_as(true).await
    }

    async fn start_as(is_kellnr: bool) -> Upstream {
        let upstream =
            FakeUpstream::listen(CrateContent { is_kellnr, files: BTreeMap::new() }, 1).await;
        let url = upstream.url();
        let downloads = if is_kellnr { "api/v1/crates/dl" } else { "crates" };
        let config = format!(r#"{{"dl":"{url}/{downloads}","api":"{url}"}}"#);
        upstream.content().write("/index/config.json", config);
        upstream
    }

    /// The index URL for cargo.
    pub fn index(&self) -> String {
        let path = if self.content().is_kellnr { KELLNR_INDEX } else { "/index/" };
        format!("sparse+{}{path}", self.url())
    }

    /// Sets the owners of a crate.
    pub fn own(&self, name: &str, logins: &[&str]) {
        let users = logins.iter().map(|login| json!({"id": 1, "login": login}));
        let users = json!({ "users": users.collect::<Vec<_>>() });
        let path = format!("{KELLNR_INDEX}{name}/owners");
        self.content().write(&path, users.to_string());
    }

    /// Returns all files that the test has added to the index or to the downloads, by path.
    pub fn files(&self) -> BTreeMap<String, Bytes> {
        self.content().files.clone()
    }

    /// The settings of a mirror of this registry, for `upstream.NAME`.
    pub fn settings(&self) -> Table {
        Table::from_iter([("index".to_owned(), self.index().into())])
    }

    /// Adds a version without dependencies, or replaces it. Returns its tarball. The version is old enough for every rule.
    pub fn add(&self, package: &Package) -> Bytes {
        self.add_published(package, "2020-01-01T00:00:00Z")
    }

    /// Like `add`, with the time at which the version was published.
    pub fn add_published(&self, package: &Package, time: &str) -> Bytes {
        self.add_packed(package, package.tarball(), time)
    }

    /// Like `add_published`, with a tarball that the test has packed.
    pub fn add_packed(&self, package: &Package, tarball: Vec<u8>, time: &str) -> Bytes {
        let (name, version) = (&package.name, &package.version);
        let tarball = Bytes::from(tarball);
        let tarball_path = format!("/crates/{name}/{version}/download");
        self.content().write(&tarball_path, tarball.clone());

        let checksum = Checksum::of(&tarball);
        let start = format!(r#"{{"name":"{name}","vers":"{version}","#);
        let rest = format!(r#""deps":[],"cksum":"{checksum}","features":{{}},"yanked":false"#);
        let line = format!(r#"{start}{rest},"pubtime":"{time}"}}"#);
        let file = self.content().added(&file_path(name)).unwrap_or_default();
        let file = String::from_utf8_lossy(&file);
        let mut lines: Vec<&str> = file.lines().collect();
        match lines.iter_mut().find(|known| known.starts_with(&start)) {
            Some(known) => *known = &line,
            None => lines.push(&line),
        }
        self.write_file(name, &format!("{}\n", lines.join("\n")));
        tarball
    }

    /// Returns the index file of a crate.
    pub fn file(&self, name: &str) -> String {
        let file = self.content().file(&file_path(name));
        let file = file.unwrap_or_else(|| panic!("the upstream has no crate `{name}`"));
        String::from_utf8(file.into()).expect("index files are UTF-8")
    }

    /// Replaces the index file of a crate.
    pub fn write_file(&self, name: &str, text: &str) {
        self.content().write(&file_path(name), text.to_owned());
    }

    /// Returns this reply instead of the index file of a crate.
    pub fn reply_with_file(&self, name: &str, reply: Reply) {
        self.reply(&file_path(name), reply);
    }

    /// The number of requests for the index file of a crate.
    pub fn file_requests(&self, name: &str) -> usize {
        let path = file_path(name);
        self.count(|other| other == path)
    }

    /// The number of requests for tarballs.
    pub fn tarball_requests(&self) -> usize {
        self.count(|path| path.starts_with("/crates/"))
    }
}

impl Content for CrateContent {
    /// Returns the path that other registries have for the same.
    fn path(&self, sent: &str) -> String {
        match sent
            .strip_prefix(KELLNR_INDEX)
            .filter(|_| self.is_kellnr && self.added(sent).is_none())
        {
            None => sent.to_owned(),
            Some(path) => match path.strip_prefix("dl/") {
                Some(download) => format!("/crates/{download}"),
                None => format!("/index/{path}"),
            },
        }
    }

    fn is_replaced(path: &str, pattern: &str) -> bool {
        path != SEARCH && path.starts_with(pattern)
    }

    fn answer(&mut self, request: &UpstreamRequest, _: &Behavior) -> Reply {
        if request.path == SEARCH {
            return self.search(request.uri.query().unwrap_or_default());
        }
        let is_index = request.path.starts_with("/index/");
        match self.file(&request.path.replace("%2B", "+")) {
            Some(file) if is_index => like_a_cdn(&file, &request.headers),
            Some(tarball) => Reply::body(tarball),
            None if is_index => Reply::status(404),
            // As in the store of the public registry.
            None => Reply::status(403),
        }
    }
}

impl CrateContent {
    fn write(&mut self, path: &str, bytes: impl Into<Bytes>) {
        self.files.insert(path.to_owned(), bytes.into());
    }

    fn added(&self, path: &str) -> Option<Bytes> {
        self.files.get(path).cloned()
    }

    fn file(&self, path: &str) -> Option<Bytes> {
        self.added(path).or_else(|| public_file(path).map(Bytes::from))
    }

    fn search(&self, query: &str) -> Reply {
        let parameter = |name: &str| {
            let mut parameters = query.split('&').filter_map(|pair| pair.split_once('='));
            parameters.find(|(key, _)| *key == name).map(|(_, value)| value)
        };
        let number = |name: &str| parameter(name).and_then(|number| number.parse().ok());
        let word = parameter("q").unwrap_or_default();
        if self.is_kellnr && word.is_empty() {
            return Reply::status(400);
        }
        let paths = self.files.keys().filter(|path| path.starts_with("/index/"));
        let names = paths.filter_map(|path| path.rsplit('/').next());
        let found: Vec<&str> =
            names.filter(|name| *name != "config.json" && name.contains(word)).collect();
        let per_page = number("per_page").unwrap_or(10).min(100);
        let page = match number("page") {
            Some(page) if !self.is_kellnr => page - 1,
            _ => 0,
        };
        let listed = found.iter().skip(page * per_page).take(per_page);
        let crates: Vec<Value> = listed.map(|name| json!({ "name": name })).collect();
        let total = if self.is_kellnr { crates.len() } else { found.len() };
        Reply::json(200, &json!({ "crates": crates, "meta": { "total": total } }))
    }
}

fn file_path(name: &str) -> String {
    format!("/index/{}", index_path(&name.to_lowercase()))
}
