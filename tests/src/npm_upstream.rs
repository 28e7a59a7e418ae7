//! A public npm registry, for tests. It serves packages on this machine, records all requests, and misbehaves on demand.

use std::collections::BTreeMap;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use bytes::Bytes;
use serde_json::{Value, json};
use sha1::Sha1;
use sha2::{Digest, Sha512};
use toml::Table;

use crate::fake_upstream::{Behavior, Content, FakeUpstream, LONG_AGO, UpstreamRequest, not_found};
use crate::http_server::Reply;
use crate::npm_package::NpmPackage;

const KEYS: &str = "/-/npm/v1/keys";
const ATTESTATIONS: &str = "/-/npm/v1/attestations/";
const PROVENANCE: &str = "https://slsa.dev/provenance/v1";

/// In the paths of its requests, `@` and `/` are not escaped.
pub type NpmUpstream = FakeUpstream<NpmContent>;

#[derive(Debug, Default)]
pub struct NpmContent {
    /// By the name of the package.
    documents: BTreeMap<String, Value>,
    /// Tarballs, attestations and keys, by path.
    files: BTreeMap<String, Bytes>,
}

impl NpmUpstream {
    /// Starts with the well-known package for which the check of an upstream asks.
    pub async fn like_public() -> NpmUpstream {
        let upstream = NpmUpstream::start().await;
        upstream.add(&NpmPackage::new("ms", "1.0.0"));
        upstream
    }

    pub async fn start() -> NpmUpstream {
        let keys = json!({"keys": [{"expires": null, "keyid": "SHA256:test", "key": "dGVzdA=="}]});
        let files = BTreeMap::from([(KEYS.to_owned(), Bytes::from(keys.to_string()))]);
        FakeUpstream::listen(NpmContent { files, documents: BTreeMap::new() }, 1).await
    }

    /// The settings of a mirror of this registry, for `upstream.NAME`.
    pub fn settings(&self) -> Table {
        Table::from_iter([
            ("format".to_owned(), "npm".into()),
            ("index".to_owned(), format!("{}/", self.url()).into()),
        ])
    }

    /// Adds a version, or replaces it, and tags it as `latest`. Returns its tarball. The version is old enough for every rule.
    pub fn add(&self, package: &NpmPackage) -> Bytes {
        self.add_published(package, LONG_AGO)
    }

    /// Like `add`, with the time at which the version was published.
    pub fn add_published(&self, package: &NpmPackage, time: &str) -> Bytes {
        let (name, version) = (&package.name, &package.version);
        let tarball = Bytes::from(package.tarball());
        let path = package.tarball_path();
        let mut entry = package.manifest();
        entry["_id"] = format!("{name}@{version}").into();
        entry["maintainers"] = json!([{"name": "stranger", "email": "stranger@example.net"}]);
        entry["dist"] = json!({
            "tarball": format!("{}{path}", self.url()),
            "integrity": format!("sha512-{}", BASE64_STANDARD.encode(Sha512::digest(&tarball))),
            "shasum": hex::encode(Sha1::digest(&tarball)),
            "signatures": [{"keyid": "SHA256:test", "sig": "dGVzdA=="}],
        });

        let mut state = self.content();
        state.files.insert(path, tarball.clone());
        let document = state.documents.entry(name.clone()).or_insert_with(
            || json!({"_id": name, "name": name, "readme": "For people", "time": {"created": time}}),
        );
        document["versions"][version] = entry;
        document["dist-tags"]["latest"] = version.as_str().into();
        document["time"][version] = time.into();
        document["time"]["modified"] = time.into();
        tarball
    }

    /// Adds an attestation to a version. Returns what the upstream sends for it.
    pub fn attest(&self, package: &NpmPackage) -> Value {
        let path = format!("{ATTESTATIONS}{}@{}", package.name, package.version);
        let url = format!("{}{path}", self.url());
        self.edit(&package.name, |document| {
            document["versions"][&package.version]["dist"]["attestations"] =
                json!({"url": url, "provenance": {"predicateType": PROVENANCE}});
        });
        let all = json!({"attestations": [{"predicateType": PROVENANCE, "bundle": {}}]});
        self.content().files.insert(path, all.to_string().into());
        all
    }

    /// Removes a version and its tarball. Its time stays, as in the public registry. The highest other version becomes `latest`.
    pub fn remove(&self, package: &NpmPackage) {
        self.edit(&package.name, |document| {
            let versions = document["versions"].as_object_mut().expect("versions");
            versions.remove(&package.version);
            let highest =
                versions.keys().max_by_key(|version| semver::Version::parse(version).ok());
            document["dist-tags"] = match highest {
                Some(version) => json!({"latest": version}),
                None => json!({}),
            };
        });
        self.content().files.remove(&package.tarball_path());
    }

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

    /// Returns this reply instead of a document, until the upstream recovers.
    pub fn reply_with_document(&self, name: &str, reply: Reply) {
        self.reply(name, reply);
    }

    /// Returns this reply instead of a tarball, until the upstream recovers.
    pub fn reply_with_tarball(&self, package: &NpmPackage, reply: Reply) {
        self.reply(&package.tarball_path(), reply);
    }

    /// The number of requests for the document of a package.
    pub fn document_requests(&self, name: &str) -> usize {
        self.count(|path| path.strip_prefix('/') == Some(name))
    }

    /// The number of requests for tarballs.
    pub fn tarball_requests(&self) -> usize {
        self.count(|path| path.ends_with(".tgz"))
    }
}

impl Content for NpmContent {
    fn path(&self, sent: &str) -> String {
        sent.replace("%40", "@").replace("%2f", "/").replace("%2F", "/")
    }

    fn answer(&mut self, request: &UpstreamRequest, behavior: &Behavior) -> Reply {
        if let Some(file) = self.files.get(&request.path) {
            let damaged = behavior.damaged(file);
            return damaged.unwrap_or_else(|| Reply::body(file.clone()));
        }
        let Some(document) = self.documents.get(&request.path[1..]) else {
            return not_found();
        };
        let json = Bytes::from(document.to_string());
        let reply = behavior.document(json, request);
        reply.header("content-type", "application/json")
    }
}
