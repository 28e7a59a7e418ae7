//! `cratekeeper verify`: the packages in a lock file are compared with a log of all published versions, which only grows.

use std::fs;
use std::net::TcpListener;
use std::path::PathBuf;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use cratekeeper_domain::{CRATES_IO, Checksum};
use cratekeeper_tests::{
    Cargo, Client, Cluster, IdentityProvider, Outcome, Package, Setup, Workload, gitlab_job,
};
use cratekeeper_wire::TreeHead;
use reqwest::Method;
use serde_json::{Value, json};

const PROOFS: &str = "/api/v1/log/proofs";

/// A project that needs `anvil`, which needs `anvil-core`.
pub(crate) struct Project {
    cargo: Cargo,
    pub(crate) directory: PathBuf,
}

fn core() -> Package {
    Package::new("anvil-core", "1.0.0")
}

fn anvil(cluster: &Cluster, version: &str) -> Package {
    Package::new("anvil", version).depends_on("anvil-core", "1", &cluster.index())
}

impl Project {
    /// Publishes both crates, and creates a lock file.
    pub(crate) async fn new(cluster: &Cluster) -> Project {
        for package in [core(), anvil(cluster, "1.0.0")] {
            let published = cluster.admin().publish(&package).await;
            published.expect_ok(&package.name);
        }
        let cargo = cluster.cargo("project");
        let needs = "anvil = { version = \"1\", registry = \"mine\" }";
        let directory = cargo.library("project", "0.1.0", needs);
        let project = Project { cargo, directory };
        project.lock().await;
        project
    }

    /// Creates a new lock file with the newest versions.
    async fn lock(&self) {
        self.cargo.forget();
        let _ = fs::remove_file(self.directory.join("Cargo.lock"));
        self.cargo.ok(&self.directory, &["generate-lockfile"]).await;
    }

    fn read(&self, file: &str) -> String {
        fs::read_to_string(self.directory.join(file)).expect("a file of the project")
    }

    fn write(&self, file: &str, text: &str) {
        fs::write(self.directory.join(file), text).expect("the project is writable");
    }

    async fn verify(&self, cluster: &Cluster, arguments: &[&str]) -> Outcome {
        self.verify_in("", cluster, arguments).await
    }

    /// Runs the command in a folder of the project.
    async fn verify_in(&self, folder: &str, cluster: &Cluster, arguments: &[&str]) -> Outcome {
        cluster
            .faulty_cli("verify")
            .args(arguments)
            .current_dir(self.directory.join(folder))
            .run()
            .await
    }

    async fn verified(&self, cluster: &Cluster, arguments: &[&str]) -> String {
        let outcome = self.verify(cluster, arguments).await;
        assert!(outcome.success, "{arguments:?}: {}", outcome.stderr);
        outcome.stdout
    }

    async fn refused(&self, cluster: &Cluster, arguments: &[&str], what: &str) -> String {
        let outcome = self.verify(cluster, arguments).await;
        assert!(!outcome.success, "{what} was accepted: {}", outcome.stdout);
        outcome.stderr
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn changed_lock_files_are_rejected() {
    let gitlab = IdentityProvider::start().await;
    let setup = Setup::nodes(1).set("issuer.gitlab", gitlab.issuer_settings());
    let mut cluster = setup.start().await;
    publish_core_by_a_job(&cluster, &gitlab).await;
    let project = Project::new(&cluster).await;
    let shown = project.verified(&cluster, &["--save"]).await;
    for part in [
        "with a token",
        "acme/anvils 714a629 job 302",
        "2 versions are exactly as published.",
        "The log has 3 versions. Commit Cargo.checkpoint.",
    ] {
        assert!(shown.contains(part), "{part}: {shown}");
    }
    let below = project.verify_in("src", &cluster, &[]).await;
    below.says(&["continues ", "/project/Cargo.checkpoint (3)"]);
    let said = project.refused(&cluster, &["--only-jobs"], "a token").await;
    let by_hand = "anvil 1.0.0: it was not published by a job";
    assert!(said.contains(by_hand) && !said.contains("core"), "{said}");

    changes_are_named(&cluster, &project).await;
    another_history_of_the_same_size_is_rejected(&cluster, &project).await;

    let export = ["--export", "published.json"];
    project.verified(&cluster, &export).await;
    withdrawn_versions_are_named(&cluster, &project).await;
    cluster.nodes[0].kill();
    // No request is sent, so the token file in the arguments is not read.
    let token = cluster.scratch.path().join("admin-token");
    fs::remove_file(token).expect("the test's directory is writable");
    let offline = ["--offline", "published.json"];
    let shown = project.verified(&cluster, &offline).await;
    assert!(shown.contains("continues Cargo.checkpoint (3)"), "{shown}");
}

async fn withdrawn_versions_are_named(cluster: &Cluster, project: &Project) {
    let admin = cluster.admin();
    let path = "/api/v1/crates/anvil-core/1.0.0";
    let yanked = admin.delete(&format!("{path}/yank")).await;
    yanked.expect_ok("a yank");
    let shown = project.verified(cluster, &[]).await;
    assert!(shown.contains("Yanked since then: anvil-core 1.0.0."), "{shown}");

    let reason = Bytes::from_static(br#"{"reason": "It contained a key."}"#);
    let removed = admin.send(Method::DELETE, path, Some(reason)).await;
    removed.expect_ok("a removal");
    let json = ["--output", "json"];
    let outcome = project.verify(cluster, &json).await;
    assert!(!outcome.success, "a removed version was accepted");
    let problem = "anvil-core 1.0.0: an administrator has removed it";
    assert!(outcome.stderr.contains(problem), "{}", outcome.stderr);
    let result: Value = serde_json::from_str(&outcome.stdout).expect("JSON");
    let problems = result["problems"].as_array().map(Vec::len);
    assert_eq!(problems, Some(1), "{result}");
}

async fn publish_core_by_a_job(cluster: &Cluster, gitlab: &IdentityProvider) {
    let first = Package::new("anvil-core", "0.1.0");
    cluster.admin().publish(&first).await.expect_ok("a crate");
    let pipeline = ["trust", "gitlab", "acme/anvils", "--protected"];
    let rest = ["--file", ".gitlab-ci.yml", "--package", "anvil-*"];
    cluster.cli(&[&pipeline[..], &rest].concat()).ok().await;
    let token = gitlab.job_token(gitlab_job(gitlab, "acme/anvils"), &cluster.public_url);
    let job = cluster.admin().with_token(&token);
    job.publish(&core()).await.expect_ok("a version");
}

async fn changes_are_named(cluster: &Cluster, project: &Project) {
    let stranger = TcpListener::bind("127.0.0.1:0").expect("a free port");
    stranger.set_nonblocking(true).expect("it can");
    let address = stranger.local_addr().expect("its address");
    let elsewhere = format!("sparse+http://{address}/index/");

    let lock = project.read("Cargo.lock");
    let index = cluster.index();
    let checksum = |package: &Package| Checksum::of(&package.tarball()).to_string();
    let name = |version: &str| format!("name = \"anvil\"\nversion = \"{version}\"\n");
    let core = format!("name = \"anvil-core\"\nversion = \"1.0.0\"\nsource = \"{index}\"\n");
    let needs = "dependencies = [\n \"anvil-core\",\n";
    for (from, to, problem) in [
        (
            checksum(&anvil(cluster, "1.0.0")),
            "ab".repeat(32),
            "anvil 1.0.0: its checksum in the lock file is abab",
        ),
        (name("1.0.0"), name("1.0.7"), "anvil 1.0.7: it was never published"),
        (
            needs.to_owned(),
            format!("{needs} \"evil\",\n"),
            "anvil 1.0.0: as published, it does not need evil from crates.io",
        ),
        (
            core.clone(),
            core.replace(&index, &elsewhere),
            "anvil 1.0.0: as published, it does not need anvil-core from sparse+http",
        ),
        (index.clone(), elsewhere, "pass it with --server"),
    ] {
        let evil = format!(
            "\n[[package]]\nname = \"evil\"\nversion = \"1.0.0\"\nsource = \"registry+{CRATES_IO}\"\n"
        );
        let changed = lock.replace(&from, &to);
        assert_ne!(changed, lock, "{from}");
        project.write("Cargo.lock", &format!("{changed}{evil}"));
        let said = project.refused(cluster, &[], problem).await;
        assert!(said.contains(problem), "{problem}: {said}");
    }
    assert!(stranger.accept().is_err(), "another host got a request");

    // A patch in the manifest replaces a package by a folder.
    let source = format!("source = \"{index}\"\n");
    let checksum = format!("checksum = \"{}\"\n", checksum(&self::core()));
    let patched = core.replace(&source, "");
    let patched = lock.replace(&core, &patched).replace(&checksum, "");
    project.write("Cargo.lock", &patched);
    let shown = project.verified(cluster, &[]).await;
    assert!(shown.contains("1 version is exactly"), "{shown}");
    project.write("Cargo.lock", &lock);
}

/// Saves the history, and changes it in the file of the project.
pub(crate) async fn another_history_of_the_same_size_is_rejected(
    cluster: &Cluster,
    project: &Project,
) {
    project.verified(cluster, &["--save"]).await;
    let saved = project.read("Cargo.checkpoint");
    let lines: Vec<&str> = saved.lines().collect();
    let other = format!("{}\n{}\n{}\n", lines[0], lines[1], STANDARD.encode([1; 32]));
    project.write("Cargo.checkpoint", &other);
    let said = project.refused(cluster, &[], "another history").await;
    assert!(said.contains("another history than"), "{said}");
    project.write("Cargo.checkpoint", &saved);
}

/// Returns the log of a node. If the client has seen it before, proves that it has only grown.
async fn log(node: &Client, seen: Option<&str>) -> String {
    let wanted = json!({"seen": seen, "versions": []});
    let answer = node.post(PROOFS, &wanted).await.expect_ok("the log").json();
    let now = answer["checkpoint"].as_str().expect("a checkpoint");
    if let Some(seen) = seen {
        let proof = answer["consistency"].as_array();
        let proof = proof.unwrap_or_else(|| panic!("{now} does not continue {seen}"));
        let proof: Vec<[u8; 32]> = proof.iter().map(hash).collect();
        assert!(head(now).continues(&head(seen), &proof), "{seen} {now}");
    }
    now.to_owned()
}

fn head(checkpoint: &str) -> TreeHead {
    let lines: Vec<&str> = checkpoint.lines().collect();
    TreeHead { size: lines[1].parse().expect("a number"), root: hash(&Value::from(lines[2])) }
}

fn hash(text: &Value) -> [u8; 32] {
    let bytes = STANDARD.decode(text.as_str().expect("a text"));
    let bytes = bytes.expect("base64");
    bytes.try_into().expect("32 bytes")
}

#[tokio::test(flavor = "multi_thread")]
async fn logs_are_equal_on_all_nodes() {
    let setup = Setup::nodes(3).set("cluster.keep_entries", 5);
    let mut cluster = setup.start().await;
    let publisher = cluster.admin().publisher("steady").await;
    let workload = Workload::start(&publisher, 3);
    let mut seen = vec![log(&cluster.admin(), None).await];
    for node in (0..3).cycle().take(12) {
        workload.progress(2).await;
        let newest = seen.last().map(String::as_str);
        seen.push(log(&cluster.admin_at(node), newest).await);
    }
    workload.finish().await;
    removed_versions_stay_in_the_log(&mut cluster).await;

    let leader = cluster.admin_at(cluster.leader().await);
    let snapshot = leader.post("/api/v1/cluster/snapshot", &json!({})).await;
    snapshot.expect_ok("a snapshot");
    cluster.add_node().start();
    cluster.wait_voters(4).await;
    let newest = log(&leader, None).await;
    for node in 0..4 {
        for seen in &seen {
            let now = log(&cluster.admin_at(node), Some(seen)).await;
            assert_eq!(now, newest, "node {node}");
        }
    }
}

/// Removes a version, and then restarts the last node, which reads the history again.
pub(crate) async fn removed_versions_stay_in_the_log(cluster: &mut Cluster) {
    let admin = cluster.admin();
    let mistake = Package::new("mistake", "1.0.0");
    admin.publish(&mistake).await.expect_ok("a version");
    let seen = log(&admin, None).await;
    let reason = Bytes::from_static(br#"{"reason": "a test"}"#);
    let path = "/api/v1/crates/mistake/1.0.0";
    let removed = admin.send(Method::DELETE, path, Some(reason)).await;
    removed.expect_ok("a removal");
    let last = cluster.nodes.len() - 1;
    cluster.nodes[last].stop().await;
    cluster.nodes[last].start_and_wait().await;
    log(&cluster.admin_at(last), Some(&seen)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn proofs_respect_reading_limits() {
    let setup = Setup::nodes(1);
    let cluster = setup.start().await;
    hidden_versions_have_no_proof(&cluster).await;
}

/// Reading must need a token.
pub(crate) async fn hidden_versions_have_no_proof(cluster: &Cluster) {
    let admin = cluster.admin();
    let (alice, bob) = (admin.publisher("alice").await, admin.publisher("bob").await);
    let secret = Package::new("secret", "1.0.0");
    alice.publish(&secret).await.expect_ok("a version");
    let limit = Bytes::from_static(br#"{"readers": []}"#);
    let limited = admin.send(Method::PUT, "/api/v1/limits/secret", Some(limit));
    limited.await.expect_ok("a limit");
    let ask = async |client: &Client, name: &str| {
        let wanted = json!({"versions": [{"name": name, "version": "1.0.0"}]});
        client.post(PROOFS, &wanted).await.expect_ok(name).json()
    };
    let [hidden, missing] = [ask(&bob, "secret").await, ask(&bob, "vacant").await];
    assert_eq!(hidden, missing, "a hidden version has a proof");
    let seen = ask(&alice, "secret").await;
    let entry = seen["entries"][0]["entry"].as_str().unwrap_or_default();
    assert!(entry.starts_with("{\"name\":\"secret\""), "{seen}");
}

#[tokio::test(flavor = "multi_thread")]
async fn restores_are_reported() {
    let mut cluster = Setup::nodes(1).start().await;
    let project = Project::new(&cluster).await;
    project.verified(&cluster, &["--save"]).await;
    let backup = cluster.scratch.path().join("backup");
    let backup = backup.to_str().expect("UTF-8").to_owned();
    cluster.cli("backup create --to").arg(&backup).ok().await;

    restore(&mut cluster, &backup).await;
    let shown = project.verified(&cluster, &[]).await;
    assert!(shown.contains("continues Cargo.checkpoint (2)"), "{shown}");

    let continued = ["backup", "create", "--to", &backup, "--take-over-place"];
    cluster.cli(&continued).ok().await;

    // This restore loses a version.
    let lost = anvil(&cluster, "1.1.0");
    cluster.admin().publish(&lost).await.expect_ok("a version");
    project.lock().await;
    project.verified(&cluster, &["--save"]).await;
    restore(&mut cluster, &backup).await;
    let said = project.refused(&cluster, &[], "a lost version").await;
    for part in ["Cargo.checkpoint has 3 versions", "kept 2 of them", "--accept-restore"] {
        assert!(said.contains(part), "{part}: {said}");
    }

    // Its number is used again.
    let other = lost.source("//! Other code.\n");
    cluster.admin().publish(&other).await.expect_ok("a version");
    let accept = ["--accept-restore"];
    let said = project.refused(&cluster, &accept, "a reused number").await;
    assert!(said.contains("anvil 1.1.0: its checksum"), "{said}");
    project.lock().await;
    project.verified(&cluster, &accept).await;
    let shown = project.verified(&cluster, &[]).await;
    assert!(shown.contains("continues Cargo.checkpoint (3)"), "{shown}");
}

/// Replaces the only node by one with the history of a backup.
async fn restore(cluster: &mut Cluster, backup: &str) {
    let node = &mut cluster.nodes[0];
    node.kill();
    node.wipe();
    let config = node.config().to_str().expect("UTF-8").to_owned();
    let restore = ["restore", "--from", backup, "--config", &config];
    let restore = [&restore[..], &["--take-over-store"]].concat();
    cluster.cli(&restore).arg(crate::backups::end_of_backup(backup)).ok().await;
    cluster.nodes[0].start_and_wait().await;
}
