//! What `cratekeeper import` reads from old registries, and what it does if they answer badly.

mod bad_answers;
mod busy;
mod kinds;

use cratekeeper_domain::Checksum;
use cratekeeper_tests::{Cluster, NpmPackage, Outcome, Reply, Setup};
use serde_json::{Value, json};

use crate::import_packages::stage::{command, run, write};

/// Starts a node that owns all names in these tests. The file `token` contains a token of the old registry.
async fn start() -> Cluster {
    let formats = vec!["npm", "pypi", "maven", "go", "gem"];
    let setup = Setup::nodes(1).set("packages.formats", formats);
    let cluster = setup.start().await;
    for names in ["npm:@acme", "pypi:acme-kit", "maven:com.acme", "go:example.com/Kit", "gem:kit"] {
        cluster.cli("namespace claim").arg(names).ok().await;
    }
    write(&cluster, "token", "old-secret\n");
    cluster
}

/// Runs an import with the token, which must fail.
async fn failure(cluster: &Cluster, source: &str, options: &[&str]) -> Outcome {
    let arguments = [&[source, "--from-token-file", "token"], options].concat();
    let outcome = run(command(cluster, &arguments)).await;
    assert!(!outcome.success, "{}{}", outcome.stdout, outcome.stderr);
    outcome
}

fn ok(body: &Value) -> Option<Reply> {
    Some(Reply::json(200, body))
}

fn sha256(bytes: &[u8]) -> String {
    Checksum::of(bytes).to_string()
}

/// Returns the document of a package with one version.
fn document(package: &NpmPackage, tarball: &str) -> Value {
    let (name, version) = (&package.name, &package.version);
    let about = json!({"name": name, "version": version, "dist": {"tarball": tarball}});
    json!({"name": name, "versions": {version: about}, "dist-tags": {"latest": version}})
}

/// Returns a page of npm's search.
fn results(names: &[&str], total: usize) -> Option<Reply> {
    let objects = Vec::from_iter(names.iter().map(|name| json!({"package": {"name": name}})));
    ok(&json!({"objects": objects, "total": total}))
}

/// Returns the list of a folder, as Apache renders it.
fn folder(names: &[&str]) -> Option<Reply> {
    let links = names.iter().map(|name| format!("<li><a href=\"{name}\"> {name}</a></li>\n"));
    let page = format!("<html><h1>Index of /</h1>\n{}</html>", String::from_iter(links));
    Some(Reply::body(page).header("content-type", "text/html"))
}
