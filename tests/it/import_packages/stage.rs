//! A node next to an old registry for npm, and what all tests of imports do.

use cratekeeper_tests::{Cluster, NpmUpstream, Outcome, serving_all_formats};
use serde_json::Value;
use tokio::process::Command;

pub(super) struct NpmStage {
    pub(super) cluster: Cluster,
    pub(super) old: NpmUpstream,
}

impl NpmStage {
    pub(super) async fn start(names: &[&str]) -> NpmStage {
        NpmStage::with(serving_all_formats(1).start().await, names).await
    }

    /// Imports ask for these names. The team `web` owns the scope `@acme`.
    pub(super) async fn with(cluster: Cluster, names: &[&str]) -> NpmStage {
        cluster.cli("team create web").ok().await;
        cluster.cli("namespace claim npm:@acme --team web").ok().await;
        write(&cluster, "names", &names.join("\n"));
        let old = NpmUpstream::start().await;
        NpmStage { cluster, old }
    }

    pub(super) fn command(&self, options: &[&str]) -> Command {
        let source = format!("npm+{}", self.old.url());
        command(&self.cluster, &[&[&source, "--names", "names"], options].concat())
    }

    pub(super) async fn import(&self, options: &[&str]) -> Outcome {
        run(self.command(options)).await
    }

    pub(super) async fn report(&self, options: &[&str]) -> Value {
        report(self.command(options)).await
    }
}

/// Writes a file in the directory in which imports run.
pub(crate) fn write(cluster: &Cluster, name: &str, content: &str) {
    std::fs::write(cluster.scratch.path().join(name), content).expect("it can be written");
}

pub(crate) fn command(cluster: &Cluster, arguments: &[&str]) -> Command {
    let directory = cluster.scratch.path();
    // A killed import cannot delete its temporary files.
    cluster
        .faulty_cli("import")
        .args(arguments)
        .current_dir(directory)
        .env("TMPDIR", directory)
        .into_command()
}

pub(crate) async fn run(mut command: Command) -> Outcome {
    command.output().await.expect("the binary starts").into()
}

pub(crate) fn succeeded(outcome: Outcome) -> Outcome {
    assert!(outcome.success, "{}{}", outcome.stdout, outcome.stderr);
    outcome
}

/// Returns the report as JSON. The exit code must agree with it.
pub(crate) async fn report(mut command: Command) -> Value {
    let output = command.args(["--output", "json"]).output().await.expect("the binary starts");
    let stderr = String::from_utf8_lossy(&output.stderr);
    let report: Value = serde_json::from_slice(&output.stdout).expect(&stderr);
    let code = i32::from(report["complete"] != true);
    assert_eq!(output.status.code(), Some(code), "{report:#}{stderr}");
    report
}

/// Returns each problem as `KIND PACKAGE`, and its version if it has one.
pub(crate) fn problems(report: &Value) -> Vec<String> {
    let lines = report["problems"].as_array().expect("a list").iter().map(|problem| {
        let words = ["kind", "package", "version"].map(|field| problem[field].as_str());
        Vec::from_iter(words.into_iter().flatten()).join(" ")
    });
    lines.collect()
}

pub(crate) async fn package(cluster: &Cluster, id: &str) -> Value {
    let path = format!("/api/v1/package?id={id}");
    cluster.admin().get(&path).await.expect_ok(id).json()
}

/// Returns the IDs of all packages here.
pub(crate) async fn packages(cluster: &Cluster) -> Vec<String> {
    let list = cluster.admin().get("/api/v1/packages").await.json();
    let packages = list["packages"].as_array().expect("a list").iter();
    let mut ids = Vec::from_iter(packages.map(|it| it["id"].as_str().expect("a text").to_owned()));
    ids.sort();
    ids
}
