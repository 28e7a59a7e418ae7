//! The public npm registry, as the projects of the tests see it: a document for each name, and its tarball.

use std::collections::BTreeMap;
use std::sync::Arc;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use hyper::Request;
use hyper::body::Incoming;
use hyper::header::HOST;
use serde_json::{Value, json};
use sha2::{Digest, Sha512};

use crate::http_server::{HttpServer, Reply};
use crate::npm_package::NpmPackage;

#[derive(Debug)]
pub struct NpmRegistry(HttpServer);

impl NpmRegistry {
    /// Starts a registry with one version of each of these packages.
    pub async fn start(packages: impl IntoIterator<Item = NpmPackage>) -> NpmRegistry {
        let packages = packages.into_iter().map(|it| (it.name.clone(), it));
        let packages: Arc<BTreeMap<String, NpmPackage>> = Arc::new(packages.collect());
        let server = HttpServer::start(0, move |request: Request<Incoming>| {
            let reply = reply(&packages, &request);
            async move { reply }
        });
        NpmRegistry(server.await)
    }

    /// The URL without a slash at its end.
    pub fn url(&self) -> String {
        self.0.url()
    }
}

fn reply(packages: &BTreeMap<String, NpmPackage>, request: &Request<Incoming>) -> Reply {
    let path = request.uri().path().trim_start_matches('/');
    if let Some(package) = packages.get(path) {
        let host = request.headers().get(HOST).and_then(|it| it.to_str().ok());
        return Reply::json(200, &document(package, host.unwrap_or_default()));
    }
    let tarball = path.strip_suffix("/-/package.tgz");
    match tarball.and_then(|name| packages.get(name)) {
        Some(package) => Reply::body(package.tarball()),
        None => Reply::status(404),
    }
}

fn document(package: &NpmPackage, host: &str) -> Value {
    let NpmPackage { name, version, .. } = package;
    let hash = BASE64_STANDARD.encode(Sha512::digest(package.tarball()));
    let dist = json!({
        "tarball": format!("http://{host}/{name}/-/package.tgz"),
        "integrity": format!("sha512-{hash}"),
    });
    json!({
        "name": name,
        "dist-tags": {"latest": version},
        "versions": {version: {"name": name, "version": version, "dist": dist}},
        "time": {version: "2020-01-01T00:00:00.000Z"},
    })
}
