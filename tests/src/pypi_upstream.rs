//! A public index of Python packages, for tests. It serves real files on this machine, records all requests, and misbehaves on demand.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use cratekeeper_domain::Checksum;
use hyper::header::{ACCEPT, HeaderName, RANGE};
use serde_json::{Value, json};
use toml::Table;

use crate::fake_upstream::{Behavior, Content, FakeUpstream, LONG_AGO, UpstreamRequest, not_found};
use crate::http_server::Reply;
use crate::python_file::PythonFile;

const JSON: &str = "application/vnd.pypi.simple.v1+json";

pub type PypiUpstream = FakeUpstream<PypiContent>;

/// What PyPI has, and some proxies in front of it lack.
#[derive(Debug, Clone, Copy)]
pub struct PypiFeatures {
    /// Otherwise, lists are HTML, which has no times.
    pub json: bool,
    pub core_metadata: bool,
    pub ranges: bool,
    /// Otherwise, lists name files with relative URLs.
    pub second_host: bool,
}

impl PypiFeatures {
    pub const ALL: PypiFeatures =
        PypiFeatures { json: true, core_metadata: true, ranges: true, second_host: true };
    pub const NONE: PypiFeatures =
        PypiFeatures { json: false, core_metadata: false, ranges: false, second_host: false };
}

#[derive(Debug)]
pub struct PypiContent {
    features: PypiFeatures,
    /// By the name of the package.
    documents: BTreeMap<String, Value>,
    /// Wheels, source archives, metadata and attestations, by path.
    files: BTreeMap<String, Bytes>,
    /// The version that each file belongs to, by its name.
    versions: BTreeMap<String, String>,
}

impl PypiUpstream {
    /// Starts with the well-known package for which the check of an upstream asks.
    pub async fn like_public() -> PypiUpstream {
        let upstream = PypiUpstream::start().await;
        upstream.add(&crate::Wheel::new("pip", "1.0"));
        upstream
    }

    pub async fn start() -> PypiUpstream {
        PypiUpstream::start_with(PypiFeatures::ALL).await
    }

    pub async fn start_with(features: PypiFeatures) -> PypiUpstream {
        let content = PypiContent {
            features,
            documents: BTreeMap::new(),
            files: BTreeMap::new(),
            versions: BTreeMap::new(),
        };
        FakeUpstream::listen(content, 1 + usize::from(features.second_host)).await
    }

    /// The URL of the server with the files, without a slash at its end.
    pub fn files_url(&self) -> String {
        self.url_of(usize::from(self.content().features.second_host))
    }

    /// The URL of the index, with a slash at its end.
    pub fn simple(&self) -> String {
        format!("{}/simple/", self.url())
    }

    pub fn file_url(&self, file: impl Into<PythonFile>) -> String {
        format!("{}{}", self.files_url(), path_of(&file.into().name))
    }

    /// The settings of a mirror of this index, for `upstream.NAME`.
    pub fn settings(&self) -> Table {
        Table::from_iter([
            ("format".to_owned(), "pypi".into()),
            ("index".to_owned(), self.simple().into()),
            // A mirror only follows links to a private address if its settings name the host.
            ("hosts".to_owned(), vec![self.files_url()].into()),
        ])
    }

    /// Adds a file, or replaces the one with its name. Returns its bytes. The file is old enough for every rule.
    pub fn add(&self, file: impl Into<PythonFile>) -> Bytes {
        self.add_published(file, LONG_AGO)
    }

    /// Like `add`, with the time at which the file was uploaded.
    pub fn add_published(&self, file: impl Into<PythonFile>, time: &str) -> Bytes {
        let file: PythonFile = file.into();
        let path = path_of(&file.name);
        let host =
            if self.content().features.second_host { self.url_of(1) } else { "../..".to_owned() };
        let mut entry = json!({
            "filename": file.name,
            "url": host + &path,
            "hashes": {"sha256": file.sha256()},
            "requires-python": file.requires_python,
            "size": file.bytes.len(),
            "upload-time": time,
            "yanked": false,
            "core-metadata": false,
            "provenance": null,
        });

        let mut state = self.content();
        if let Some(metadata) = file.metadata.filter(|_| state.features.core_metadata) {
            let sha256 = Checksum::of(metadata.as_bytes()).to_string();
            entry["core-metadata"] = json!({"sha256": sha256});
            let path = format!("{path}.metadata");
            state.files.insert(path, metadata.into());
        }
        entry["data-dist-info-metadata"] = entry["core-metadata"].clone();
        state.files.insert(path, file.bytes.clone());
        state.versions.insert(file.name.clone(), file.version);
        state.change_files(&file.package, |files, _| {
            files.retain(|other| other["filename"] != file.name);
            files.push(entry);
        });
        file.bytes
    }

    /// Adds a file as PyTorch lists its nightly wheels: without a hash or size, and with an encoded `+`.
    pub fn add_nightly(&self, file: &PythonFile) {
        self.add(file);
        self.edit_file(file, |entry| {
            entry["url"] = text(&entry["url"]).replace('+', "%2B").into();
            (entry["hashes"], entry["size"]) = (json!({}), Value::Null);
        });
    }

    /// Adds an attestation to a file. Returns what the upstream sends for it.
    pub fn attest(&self, file: impl Into<PythonFile>) -> Value {
        let file: PythonFile = file.into();
        let (package, version, name) = (&file.package, &file.version, &file.name);
        let path = format!("/integrity/{package}/{version}/{name}/provenance");
        let url = format!("{}{path}", self.url());
        self.edit_file(&file, |entry| entry["provenance"] = url.into());
        let all = json!({"version": 1, "attestation_bundles": [{"attestations": []}]});
        self.content().files.insert(path, all.to_string().into());
        all
    }

    /// Yanks all files of a version. The reason may be empty.
    pub fn yank(&self, name: &str, version: &str, reason: &str) {
        self.content().change_files(name, |files, versions| {
            for entry in files {
                if versions[text(&entry["filename"])] == version {
                    entry["yanked"] = match reason {
                        "" => true.into(),
                        _ => reason.into(),
                    };
                }
            }
        });
    }

    /// Removes a version with all its files.
    pub fn remove(&self, name: &str, version: &str) {
        let mut state = self.content();
        state.remove(name, |_, its_version| its_version == version);
    }

    pub fn remove_file(&self, file: impl Into<PythonFile>) {
        let file: PythonFile = file.into();
        let mut state = self.content();
        state.remove(&file.package, |name, _| name == file.name);
    }

    /// The list of a package, as JSON.
    pub fn document(&self, name: &str) -> Value {
        let document = self.content().documents.get(name).cloned();
        document.unwrap_or_else(|| panic!("the upstream has no package `{name}`"))
    }

    /// Replaces a document, for example with an older one.
    pub fn write_document(&self, name: &str, document: Value) {
        let mut state = self.content();
        state.documents.insert(name.to_owned(), document);
    }

    pub fn edit(&self, name: &str, change: impl FnOnce(&mut Value)) {
        let mut document = self.document(name);
        change(&mut document);
        self.write_document(name, document);
    }

    /// Changes what the list says about a file.
    pub fn edit_file(&self, file: impl Into<PythonFile>, change: impl FnOnce(&mut Value)) {
        let file: PythonFile = file.into();
        self.edit(&file.package, |document| {
            let mut files = document["files"].as_array_mut().into_iter().flatten();
            let entry = files.find(|entry| entry["filename"] == file.name);
            change(entry.expect("the file was added"));
        });
    }

    /// Returns this reply instead of a document, until the upstream recovers.
    pub fn reply_with_document(&self, name: &str, reply: Reply) {
        self.reply(&format!("/simple/{name}/"), reply);
    }

    /// Returns this reply instead of a file, until the upstream recovers.
    pub fn reply_with_file(&self, file: impl Into<PythonFile>, reply: Reply) {
        self.reply(&path_of(&file.into().name), reply);
    }

    /// Returns this reply instead of the metadata of a wheel, until the upstream recovers.
    pub fn reply_with_metadata(&self, file: impl Into<PythonFile>, reply: Reply) {
        self.reply(&format!("{}.metadata", path_of(&file.into().name)), reply);
    }

    /// The number of requests for the document of a package.
    pub fn document_requests(&self, name: &str) -> usize {
        self.count(|path| path == format!("/simple/{name}/"))
    }

    /// The number of requests for wheels and source archives, or for parts of them.
    pub fn file_requests(&self) -> usize {
        self.count(|path| path.starts_with("/packages/") && !path.ends_with(".metadata"))
    }
}

impl Content for PypiContent {
    fn path(&self, sent: &str) -> String {
        sent.replace("%2B", "+").replace("%21", "!")
    }

    fn answer(&mut self, request: &UpstreamRequest, behavior: &Behavior) -> Reply {
        match self.files.get(&request.path) {
            Some(file) => behavior.damaged(file).unwrap_or_else(|| self.file(file, request)),
            None => self.document(request, behavior).unwrap_or_else(not_found),
        }
    }
}

impl PypiContent {
    /// Changes the files of a package, and then lists the versions that they have.
    fn change_files(
        &mut self,
        name: &str,
        change: impl FnOnce(&mut Vec<Value>, &BTreeMap<String, String>),
    ) {
        let empty = || json!({"meta": {"api-version": "1.3"}, "name": name, "files": []});
        let document = self.documents.entry(name.to_owned()).or_insert_with(empty);
        let files = document["files"].as_array_mut().expect("files");
        change(files, &self.versions);
        let names = files.iter().map(|entry| text(&entry["filename"]));
        let versions: BTreeSet<_> = names.filter_map(|name| self.versions.get(name)).collect();
        document["versions"] = json!(versions);
    }

    /// Removes the files of a package that `goes` chooses by their name and version.
    fn remove(&mut self, package: &str, goes: impl Fn(&str, &str) -> bool) {
        let mut gone = Vec::new();
        self.change_files(package, |files, versions| {
            gone.extend(files.extract_if(.., |entry| {
                let name = text(&entry["filename"]);
                goes(name, &versions[name])
            }));
        });
        for entry in gone {
            let path = path_of(text(&entry["filename"]));
            self.files.retain(|other, _| !other.starts_with(&path));
        }
    }

    fn file(&self, file: &Bytes, request: &UpstreamRequest) -> Reply {
        if !self.features.ranges {
            return Reply::body(file.clone());
        }
        let reply = match range(header(request, RANGE), file.len()) {
            Some((first, last)) => Reply::part_of(file, first, last),
            None => Reply::body(file.clone()),
        };
        reply.header("accept-ranges", "bytes")
    }

    fn document(&self, request: &UpstreamRequest, behavior: &Behavior) -> Option<Reply> {
        let name = request.path.strip_prefix("/simple/")?.strip_suffix('/')?;
        let document = self.documents.get(name)?;
        let (text, kind) = if self.features.json && header(request, ACCEPT).contains(JSON) {
            (document.to_string(), JSON)
        } else {
            (html(document), "text/html")
        };
        let reply = behavior.document(text.into(), request);
        Some(reply.header("content-type", kind))
    }
}

/// As at PyPI, no one can guess the path of a file from its name.
fn path_of(file_name: &str) -> String {
    let hash = Checksum::of(file_name.as_bytes()).to_string();
    format!("/packages/{}/{}/{file_name}", &hash[..2], &hash[2..16])
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn header(request: &UpstreamRequest, name: HeaderName) -> &str {
    let value = request.headers.get(name);
    value.and_then(|value| value.to_str().ok()).unwrap_or("")
}

/// Returns the first and the last byte that a header asks for.
fn range(header: &str, size: usize) -> Option<(usize, usize)> {
    let end = size.checked_sub(1)?;
    let (first, last) = match header.strip_prefix("bytes=")?.split_once('-')? {
        ("", count) => (size.saturating_sub(count.parse().ok()?), end),
        (first, "") => (first.parse().ok()?, end),
        (first, last) => (first.parse().ok()?, end.min(last.parse().ok()?)),
    };
    (first <= last).then_some((first, last))
}

fn html(document: &Value) -> String {
    let name = text(&document["name"]);
    let files = document["files"].as_array().into_iter().flatten();
    let links: String = files.map(link).collect();
    format!(
        "<!DOCTYPE html>\n<html><head><title>Links for {name}</title></head>\n\
         <body><h1>Links for {name}</h1>\n{links}</body></html>\n"
    )
}

fn link(entry: &Value) -> String {
    let hash = |hashes: &Value| Some(format!("sha256={}", hashes["sha256"].as_str()?));
    let owned = |field: &str| entry[field].as_str().map(str::to_owned);
    let fragment = hash(&entry["hashes"]).map_or(String::new(), |hash| format!("#{hash}"));
    let without_reason = (entry["yanked"] == true).then(String::new);
    let attributes = [
        ("href", owned("url").map(|url| url + &fragment)),
        ("data-requires-python", owned("requires-python")),
        ("data-core-metadata", hash(&entry["core-metadata"])),
        ("data-yanked", owned("yanked").or(without_reason)),
        ("data-provenance", owned("provenance")),
    ];
    let attributes = attributes.into_iter().filter_map(|(name, value)| {
        let value = value?.replace('&', "&amp;").replace('"', "&quot;");
        let escaped = value.replace('<', "&lt;").replace('>', "&gt;");
        Some(format!(" {name}=\"{escaped}\""))
    });
    let (attributes, name) = (attributes.collect::<String>(), text(&entry["filename"]));
    format!("<a{attributes}>{name}</a><br />\n")
}
