//! Public packages in a closed network: a registry whose upstreams are offline gets them in bundles from one that can reach them.

pub(crate) mod installs;
pub(crate) mod later_bundles;
mod mistakes;
mod recorder;
mod replays;
pub(crate) mod restores;
mod two_sources;

use cratekeeper_tests::{Cluster, NpmUpstream, Setup, serving_npm};
use serde_json::Value;
use toml::Table;

/// A file that `upstream export` has written.
pub(crate) struct Bundle {
    path: String,
    /// The value of `--after` for the next one.
    pub(crate) until: u64,
    /// Number of public files.
    files: u64,
}

pub(crate) fn offline(mut settings: Table) -> Table {
    settings.insert("offline".to_owned(), true.into());
    settings
}

/// Nodes that know this upstream as `npm`, but must not use it.
pub(crate) fn closed_npm(nodes: usize, upstream: &NpmUpstream) -> Setup {
    serving_npm(nodes).set("upstream.npm", offline(upstream.settings()))
}

pub(crate) async fn export(open: &Cluster, name: &str, after: u64) -> Bundle {
    let path = open.scratch.path().join(name).display().to_string();
    let options = ["--after", &after.to_string(), "--to", &path];
    let command = [&["upstream", "export", "--output", "json"][..], &options].concat();
    let answer: Value = serde_json::from_str(&open.cli(&command).ok().await).expect("JSON");
    let number = |field: &str| answer[field].as_u64().expect("a number");
    Bundle { until: number("until"), files: number("public_files"), path }
}

/// Returns everything that the command has printed.
pub(crate) async fn import(closed: &Cluster, bundle: &Bundle, options: &[&str]) -> String {
    let outcome =
        closed.faulty_cli("upstream import").arg(&bundle.path).args(options).succeeds().await;
    closed.wait_converged().await;
    outcome.stdout + &outcome.stderr
}

async fn assert_refused(closed: &Cluster, path: &str, reason: &str) {
    let before = closed.admin().sequence().await;
    let refused = closed.cli("upstream import").arg(path).fails().await;
    assert!(refused.contains(reason), "{refused}");
    let after = closed.admin().sequence().await;
    assert_eq!(after, before, "a refused import has changed something");
}
