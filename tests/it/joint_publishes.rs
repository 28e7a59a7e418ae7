//! Joint publishes: several crates are published in one step, or none of them. With `cratekeeper publish`, cargo packages them.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use bytes::Bytes;
use cratekeeper_domain::Checksum;
use cratekeeper_tests::{
    Answer, Cargo, Cli, Client, Cluster, NO_TOKEN, Outcome, Package, Reply, Setup, Upstream,
    amount, mirroring_crates, wait_until,
};
use reqwest::Method;
use serde_json::json;

use crate::kill_points::ends_at;

const PUBLISH: &str = "/api/v1/publish";
/// Number of crates in the workspace. Each depends on the one before it.
const CRATES: usize = 9;

#[tokio::test(flavor = "multi_thread")]
async fn a_workspace_is_published_completely_or_not_at_all() {
    // One dry run has no token, and cargo still needs the index.
    let cluster = Setup::nodes(1).public().start().await;
    let (alice, bob) = publishers(&cluster).await;
    let cargo = Cargo::new(&cluster.scratch, "alice", &cluster.index(), alice.token());
    let root = workspace(&cargo);
    let quick = &["--no-verify"][..];

    // An earlier attempt with cargo has ended after the first crate.
    let first = ["publish", "--registry", "mine", "--no-verify", "-p", "part-1"];
    cargo.ok(&root, &first).await;
    bob.publish(&Package::new("part-5", "0.0.1")).await.expect_ok("a crate of someone else");
    let refused = publish(&cluster, &cargo, &root, alice.token(), &[]).await;
    assert!(!refused.success, "{}", refused.stdout);
    refused.says(&["Nothing was published.\n  part-5 0.1.0: the crate `part-5` is owned by bob"]);
    let built = refused.stderr.contains("Verifying");
    assert!(!built, "it was rejected late: {}", refused.stderr);
    for number in [2, 4, 9] {
        let lines = alice.index_lines(&format!("part-{number}")).await;
        assert!(lines.is_empty(), "part-{number} is published: {lines:?}");
    }

    let owners = Bytes::from(json!({"users": ["alice"]}).to_string());
    let path = "/api/v1/crates/part-5/owners";
    bob.send(Method::PUT, path, Some(owners)).await.expect_ok("another owner");
    let dry_run = [quick, &["--dry-run", "-p", "part-2"]].concat();
    // Without another token, it uses the one that cargo has.
    let checked = publish(&cluster, &cargo, &root, "", &dry_run).await;
    checked.says(&["Can be published: part-2 0.1.0\n"]);
    let stranger = Cargo::new(&cluster.scratch, "stranger", &cluster.index(), NO_TOKEN);
    let unasked = publish(&cluster, &stranger, &root, "", &dry_run).await;
    unasked.says(&["the registry was not asked", "Packaged: part-2 0.1.0\n"]);
    let refused = publish(&cluster, &cargo, &root, "ck_old", &dry_run).await;
    assert!(!refused.success, "{}", refused.stdout);
    refused.says(&["cannot publish: invalid token"]);
    assert!(alice.index_lines("part-2").await.is_empty());
    let published = publish(&cluster, &cargo, &root, alice.token(), quick).await;
    published.says(&[
        "Published 8 versions in one step: ",
        "part-5 0.1.0",
        "Already published: part-1 0.1.0\n",
    ]);

    let changed = root.join("part-1/src/lib.rs");
    fs::write(changed, "//! Changed.\n").expect("the test's directory is writable");
    let refused = publish(&cluster, &cargo, &root, alice.token(), quick).await;
    assert!(!refused.success, "{}", refused.stdout);
    refused.says(&[
        "cannot publish part-1 0.1.0: it is already published with other files: src/lib.rs (changed). Raise its version, or add `--exclude part-1`",
    ]);
    let others = [quick, &["--exclude", "part-1"]].concat();
    let published = publish(&cluster, &cargo, &root, alice.token(), &others).await;
    assert!(!published.stdout.contains("Published"), "{}", published.stdout);

    // A package without a workspace, which cargo builds first. It uses everything that was published above.
    let needs = "part-9 = { version = \"0.1\", registry = \"mine\" }";
    let app = cargo.library("app", "1.0.0", needs);
    let published = publish(&cluster, &cargo, &app, alice.token(), &[]).await;
    published.says(&["Verifying app v1.0.0", "Published app 1.0.0\n"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_tarball_of_an_earlier_run_is_never_published() {
    let cluster = Setup::nodes(1).start().await;
    let (cargo, token) = (cluster.cargo("alice"), &cluster.admin_token);
    let anvils = cargo.library("anvils", "1.0.0", "");
    cargo.ok(&anvils, &["package", "--no-verify"]).await;

    let options = ["--no-verify", "--", "--target-dir", "../other"];
    let outcome = publish(&cluster, &cargo, &anvils, token, &options).await;

    assert!(cluster.admin().index_lines("anvils").await.is_empty());
    outcome.says(&["set CARGO_TARGET_DIR"]);
}

async fn publishers(cluster: &Cluster) -> (Client, Client) {
    let admin = cluster.admin();
    (admin.publisher("alice").await, admin.publisher("bob").await)
}

/// Creates the workspace, and returns its folder.
fn workspace(cargo: &Cargo) -> PathBuf {
    for number in 1..=CRATES {
        let needs = match number - 1 {
            0 => String::new(),
            before => format!(
                "part-{before} = {{ path = \"../part-{before}\", version = \"0.1\", registry = \"mine\" }}"
            ),
        };
        cargo.library(&format!("release/part-{number}"), "0.1.0", &needs);
    }
    let root = cargo.place("release");
    let manifest = "[workspace]\nresolver = \"2\"\nmembers = [\"part-*\"]\n";
    fs::write(root.join("Cargo.toml"), manifest).expect("the test's directory is writable");
    root
}

/// Runs `cratekeeper publish` with the cargo of this user.
async fn publish(
    cluster: &Cluster,
    cargo: &Cargo,
    directory: &Path,
    token: &str,
    arguments: &[&str],
) -> Outcome {
    Cli::new("publish --server")
        .arg(&cluster.public_url)
        .args(arguments)
        .with_cargo(cargo)
        .env("CRATEKEEPER_TOKEN", token)
        .current_dir(directory)
        .run()
        .await
}

/// Publishes these packages in one step.
pub(crate) async fn release(client: &Client, packages: &[Package]) -> Answer {
    client.send(Method::PUT, PUBLISH, Some(body(packages))).await
}

fn body(packages: &[Package]) -> Bytes {
    let frames: Vec<Bytes> = packages.iter().map(Package::frame).collect();
    frames.concat().into()
}

#[tokio::test(flavor = "multi_thread")]
async fn all_rejections_are_reported() {
    let cluster = Setup::nodes(1).start().await;
    let (alice, bob) = publishers(&cluster).await;
    for name in ["bolts", "gears"] {
        bob.publish(&Package::new(name, "1.0.0")).await.expect_ok(name);
    }
    let index = cluster.index();
    let packages = [
        Package::new("anvils", "1.0.0"),
        Package::new("bolts", "2.0.0").depends_on("anvils", "1", &index),
        Package::new("gears", "2.0.0"),
        Package::new("tools", "1.0.0").depends_on("nowhere", "1", &index),
    ];
    let refused = release(&alice, &packages).await;
    refused.expect_status(403);
    let detail = refused.detail();
    let lines: Vec<&str> = detail.lines().collect();
    let reasons = [
        "bolts 2.0.0: the crate `bolts` is owned by bob",
        "gears 2.0.0: the crate `gears` is owned by bob",
        "tools 1.0.0: the dependency `nowhere` is not in this registry",
    ];
    assert_eq!(lines.len(), reasons.len(), "{detail}");
    for (line, reason) in lines.iter().zip(reasons) {
        assert!(line.starts_with(reason), "{line}");
    }
    for package in &packages {
        let checksum = Checksum::of(&package.tarball()).to_string();
        let stored = cluster.stored_tarball(&checksum);
        assert!(stored.is_none(), "a tarball of {} is stored", package.name);
    }

    let check = async |dry_run: &str| {
        let path = format!("{PUBLISH}?dry_run={dry_run}");
        let checked = alice.send(Method::PUT, &path, Some(body(&packages[..1])));
        checked.await.status
    };
    assert_eq!([check("true").await, check("perhaps").await], [200, 400]);

    let invalid = [Package::new("std", "1.0.0"), packages[0].clone()];
    let refused = release(&alice, &invalid).await;
    refused.expect_status(400);
    let detail = refused.detail();
    assert!(detail.starts_with("std 1.0.0: the crate name `std` is reserved"), "{detail}");
    assert!(alice.index_lines("anvils").await.is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn an_upstream_without_answers_does_not_delay_large_releases() {
    let upstream = Upstream::start().await;
    let cluster = mirroring_crates(1, &upstream).start().await;
    // Otherwise, no new name would be sent to the upstream.
    let allow = ["policy", "allow", "crates-io/*", "--rule", "private_names"];
    let allow = [&allow[..], &["--reason", "copies"]].concat();
    cluster.cli(&allow).ok().await;
    upstream.reply("/", Reply::silence());
    let packages = (0..150).map(|number| Package::new(&format!("part{number}"), "1.0.0"));
    let packages: Vec<Package> = packages.collect();
    let began = Instant::now();
    let published = release(&cluster.admin(), &packages).await;
    let took = began.elapsed();
    let warnings = published.expect_ok("a release").json()["warnings"]["other"].clone();
    assert!(took < Duration::from_secs(18), "it took {took:?}");
    assert_eq!(warnings.as_array().map(Vec::len), Some(1), "{warnings}");
    let warning = warnings[0].as_str().unwrap_or_default();
    let named = ["`part0`, `part1`, `part10`", ", and 140 more. "];
    assert!(named.iter().all(|it| warning.contains(it)), "{warning}");
}

/// Points at which a node may end during a publish, the most interesting ones first.
const POINTS: [&str; 9] = [
    "committed",
    "apply-written",
    "log-written",
    "decided",
    "tarball-put",
    "log-before-sync",
    "apply-before-write",
    "apply-before-answers",
    "publish-before-answer",
];

#[tokio::test(flavor = "multi_thread")]
async fn a_release_survives_a_crash_at_any_point() {
    let setup = Setup::nodes(1).faulty();
    let mut cluster = setup.start().await;
    for point in &POINTS[..amount(4, POINTS.len())] {
        an_interrupted_release_is_complete_or_missing(&mut cluster, point).await;
    }
    a_new_crate_has_one_publisher(&cluster).await;
}

/// The node ends at this point while it publishes a release, and starts again.
pub(crate) async fn an_interrupted_release_is_complete_or_missing(
    cluster: &mut Cluster,
    point: &str,
) {
    let admin = cluster.admin();
    let packages = ["core", "net", "app"];
    let packages = packages.map(|name| Package::new(&format!("{point}-{name}"), "1.0.0"));
    cluster.nodes[0].abort_at(point).await;
    let sending = admin.try_send(Method::PUT, PUBLISH, Some(body(&packages)), &[]);
    let (_, ()) = tokio::join!(sending, ends_at(&mut cluster.nodes[0], point));
    cluster.nodes[0].start_and_wait().await;
    let mut published = Vec::new();
    for package in &packages {
        if !admin.index_lines(&package.name).await.is_empty() {
            published.push(&package.name);
        }
    }
    assert!(
        [0, packages.len()].contains(&published.len()),
        "only a part of the release is published: {published:?}"
    );
    release(&admin, &packages).await.expect_ok("the repeated request");
    for package in &packages {
        let lines = admin.index_lines(&package.name).await;
        assert_eq!(lines.len(), 1, "{lines:?}");
    }
}

/// After the decision about a release, someone else publishes one of its crates.
pub(crate) async fn a_new_crate_has_one_publisher(cluster: &Cluster) {
    let (alice, bob) = publishers(cluster).await;
    let packages = ["first", "second"].map(|name| Package::new(name, "1.0.0"));
    cluster.nodes[0].hold_up("decided=1*sleep(3000)").await;
    let stored = Checksum::of(&packages[1].tarball()).to_string();
    let taking = async {
        let what = "the release is about to be decided";
        let is_stored = async || cluster.stored_tarball(&stored).is_some();
        wait_until(what, is_stored).await;
        bob.publish(&Package::new("second", "0.9.0")).await
    };
    let (released, taken) = tokio::join!(release(&alice, &packages), taking);
    cluster.nodes[0].disarm().await;
    let statuses = [released.status, taken.status];
    assert_ne!(statuses, [200, 200], "`second` was published by both");
    assert!(statuses.contains(&200), "{}", released.text());
}
