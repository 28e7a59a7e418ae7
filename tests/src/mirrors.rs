//! What tests of mirrors share: the policy, and the paths of public packages.

use std::fs;
use std::time::Duration;

use cratekeeper_domain::index_path;
use reqwest::Method;
use serde_json::{Value, json};
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

use crate::client::Client;
use crate::cluster::Cluster;
use crate::npm_package::NpmPackage;
use crate::wait::wait_until;

/// A time in the past, as index files contain it.
pub fn ago(time: Duration) -> String {
    let time = OffsetDateTime::now_utc() - time;
    let time = time.replace_nanosecond(0).expect("a whole second");
    time.format(&Rfc3339).expect("a time of these days")
}

/// The path of an index file in the mirror.
pub fn mirrored_index_path(name: &str) -> String {
    let path = index_path(&name.to_lowercase());
    format!("/upstream/crates-io/index/{path}")
}

/// The path of a tarball in the mirror.
pub fn mirrored_crate_path(name: &str, version: &str) -> String {
    format!("/upstream/crates-io/crates/{name}/{version}/download")
}

pub fn npm_tarball_path(package: &NpmPackage) -> String {
    format!("/npm{}", package.tarball_path())
}

impl Client {
    /// Replaces the rules through this node.
    pub async fn set_rules(&self, rules: Value) {
        let policy = json!({ "rule": rules }).to_string();
        let path = "/api/v1/policy";
        let answer = self.send(Method::PUT, path, Some(policy.into())).await;
        answer.expect_ok("new rules");
    }
}

impl Cluster {
    /// Adds an advisory to the source of all nodes, before they start.
    pub fn advise(&mut self, krate: &str, versions: &str) {
        let source = self.scratch.path().join("advisories");
        let package = source.join("crates").join(krate);
        fs::create_dir_all(&package).expect("the test's directory is writable");
        let id = format!("TEST-{krate}");
        let head = format!("[advisory]\nid = \"{id}\"\npackage = \"{krate}\"");
        let advisory =
            format!("```toml\n{head}\n\n[versions]\n{versions}\n```\n\n# Made by a test\n");
        fs::write(package.join(format!("{id}.md")), advisory).expect("it is writable");
        for node in &mut self.nodes {
            node.set("policy.advisories", source.display().to_string());
        }
    }

    /// Replaces the rules with those of a policy file. Returns what the command line says.
    pub async fn apply_policy(&self, policy: &str, options: &[&str]) -> String {
        let file = self.scratch.path().join("policy.toml");
        fs::write(&file, policy).expect("the test's directory is writable");
        self.cli("policy apply").arg(file).args(options).ok().await
    }

    /// Downloads a version, and waits until all nodes know that it is in use.
    pub async fn use_version(&self, package: &NpmPackage) {
        let (admin, path) = (self.admin(), npm_tarball_path(package));
        admin.get(&path).await.expect_ok(&path);
        let stream = format!("public:npm/npm:{}", package.name);
        let what = format!("the use of {path} is recorded");
        wait_until(&what, async || {
            admin.history().await.iter().any(|event| {
                let version = format!("\"{}\"", package.version);
                event["type"] == "public_file_used"
                    && event["stream"] == stream
                    && event.to_string().contains(&version)
            })
        })
        .await;
        self.wait_converged().await;
    }
}
