//! Backups restore everything after a total loss, and a backup that was changed is rejected.

mod bad_entries;
mod bucket_packages;
mod configured_token;
mod corrupt_volumes;
mod losses;
mod lost_files;
mod refills;
mod saved_events;
mod slow_volumes;
mod webhook_positions;

use std::path::{Path, PathBuf};
use std::time::Instant;

use cratekeeper_tests::{
    Cli, Client, Cluster, Node, Package, S3Server, Scratch, Setup, Workload, assert_nothing_lost,
    cratekeeper, digest_of, figure, path_text, serving_images, small_image, wait_for, wait_until,
};
use serde_json::Value;

async fn json(cluster: &Cluster, arguments: &[&str]) -> Value {
    let arguments = [arguments, &["--output", "json"]].concat();
    let outcome = cluster.cli(&arguments).run().await;
    assert!(outcome.success, "{arguments:?}: {}", outcome.stderr);
    serde_json::from_str(&outcome.stdout).expect("JSON")
}

/// Runs a command that must fail, and returns its error output.
async fn refused(cluster: &Cluster, arguments: &[&str]) -> String {
    let outcome = cluster.cli(arguments).run().await;
    assert!(!outcome.success, "{arguments:?}: {}", outcome.stdout);
    outcome.stderr
}

async fn chain_at(client: &Client, sequence: u64) -> Value {
    let answer = client.get(&format!("/api/v1/backup?at={sequence}")).await;
    answer.expect_ok("the backup's position").json()["at"]["chain"].clone()
}

/// Returns the flag with which a restore drops the newer events in the blob storage.
pub(crate) fn end_of_backup(place: impl AsRef<Path>) -> String {
    let manifest = std::fs::read(place.as_ref().join("manifest.json")).expect("a backup");
    let manifest: Value = serde_json::from_slice(&manifest).expect("JSON");
    format!("--until-sequence={}", manifest["last_sequence"])
}

fn lose_everything(cluster: &mut Cluster) {
    for node in &mut cluster.nodes {
        node.kill();
        node.wipe();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cluster_that_lost_every_volume_can_be_restored() {
    let mut cluster = Setup::nodes(3).start().await;
    let place = cluster.scratch.path().join("backup");
    let publisher = cluster.admin().publisher("steady").await;
    let consumer = consumer(&cluster).await;

    let workload = Workload::start(&publisher, 3);
    workload.progress(30).await;
    let first = json(&cluster, &["backup", "create", "--to", path_text(&place)]).await;
    workload.progress(30).await;
    let acknowledged = workload.finish().await;
    let second = json(&cluster, &["backup", "create", "--to", path_text(&place)]).await;
    let sequence = second["sequence"].as_u64().expect("a sequence");
    assert!(first["sequence"].as_u64() < Some(sequence));
    let added = sequence - first["sequence"].as_u64().expect("a sequence");
    assert_eq!(second["events"], added, "the second one brings what is new");
    assert_eq!(second["tarballs"]["missing"].as_array().map(Vec::len), Some(0));
    cluster.cli("backup verify").arg(&place).ok().await;

    // A copy of a volume from before the loss. The restored cluster must reject it later.
    let aside = cluster.scratch.path().join("aside");
    cluster.nodes[2].kill();
    copy(&cluster.nodes[2].directory, &aside);
    cluster.nodes[2].start();
    lose_everything(&mut cluster);

    let config = cluster.nodes[0].config().to_owned();
    let restore = ["restore", "--from", path_text(&place), "--config", path_text(&config)];
    let said = refused(&cluster, &restore).await;
    assert!(said.contains("add --take-over-store"), "{said}");
    let began = Instant::now();
    let restored = json(&cluster, &[&restore[..], &["--take-over-store"]].concat()).await;
    figure("restore of a small backup, ms", began.elapsed().as_millis());
    assert_eq!(restored["events"], sequence);
    assert_eq!(restored["chain"], second["chain"]);
    let again = refused(&cluster, &[&restore[..], &["--take-over-store"]].concat()).await;
    assert!(again.contains("already belongs to a node of a cluster"), "{again}");

    cluster.nodes[0].start_and_wait().await;
    cluster.nodes[1].start();
    cluster.nodes[2].start();
    cluster.wait_voters(3).await;
    assert_eq!(chain_at(&cluster.admin_at(1), sequence).await, second["chain"]);
    assert_nothing_lost(&cluster, &acknowledged).await;
    consumer.cargo.forget();
    consumer.cargo.ok(&consumer.directory, &["fetch", "--locked"]).await;
    let package = Package::new("after-all", "1.0.0");
    publisher.publish(&package).await.expect_ok("publishing continues");
    let history = cluster.one_history().await;
    let restored = usize::try_from(sequence).expect("small");
    let kinds: Vec<&str> =
        history[restored..restored + 3].iter().filter_map(|event| event["type"].as_str()).collect();
    assert!(kinds.contains(&"history_restored"), "{kinds:?}");

    let create = ["backup", "create", "--to", path_text(&place)];
    let said = refused(&cluster, &create).await;
    assert!(said.contains("--take-over-place"), "{said}");
    let third = json(&cluster, &[&create[..], &["--take-over-place"]].concat()).await;
    assert!(third["sequence"].as_u64() > Some(sequence), "it continues where it was");
    old_volume_is_refused(&mut cluster, &aside).await;
}

async fn old_volume_is_refused(cluster: &mut Cluster, aside: &Path) {
    let node = &mut cluster.nodes[2];
    node.kill();
    node.wipe();
    copy(aside, &node.directory);
    node.start();
    ends(node).await;
    let said = node.said();
    assert!(said.contains("was restored from a backup"), "{said}");
}

async fn ends(node: &mut Node) {
    wait_until("the node ends", async || node.exited().is_some()).await;
    node.kill();
}

struct Consumer {
    cargo: cratekeeper_tests::Cargo,
    directory: PathBuf,
}

/// Creates a project whose lock file names a crate of this registry.
async fn consumer(cluster: &Cluster) -> Consumer {
    let cargo = cluster.cargo("consumer");
    let library = cargo.library("library", "1.2.0", "");
    cargo.ok(&library, &["publish", "--registry", "mine", "--no-verify"]).await;
    let dependency = "library = { version = \"1\", registry = \"mine\" }";
    let directory = cargo.library("consumer", "0.1.0", dependency);
    cargo.ok(&directory, &["generate-lockfile"]).await;
    Consumer { cargo, directory }
}

fn copy(from: &Path, to: &Path) {
    let status = std::process::Command::new("cp")
        .args(["-a", path_text(from), path_text(to)])
        .status()
        .expect("cp starts");
    assert!(status.success());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_scheduled_backup_on_s3_can_be_restored_by_configuration() {
    let scratch = Scratch::new();
    let s3 = S3Server::start(&scratch).await;
    let store = s3.store();
    let setup = Setup::nodes(3)
        .balanced()
        .store(store)
        .set("backup.to", "s3://crates/backups/mine")
        .set("backup.every", "1s");
    let mut cluster = setup.quick_elections().start_in(scratch).await;
    let publisher = cluster.admin().publisher("steady").await;
    publish(&publisher, "before", 3).await;
    backed_up(&cluster).await;
    wait_until("it is counted", async || {
        // Each leader counts its own events.
        let mut events = 0.0;
        for node in &cluster.nodes {
            events += metric(node, "cratekeeper_backup_events_total").await;
        }
        let at = most(&cluster, "cratekeeper_backup_last_success_timestamp_seconds").await;
        9.0 <= events && 1.7e9 < at
    })
    .await;
    // The status does not wait for a slow bucket.
    let status = wait_for("the status shows the backup", async || {
        let status = cluster.admin().cluster().await;
        status["backup"]["sequence"].is_u64().then_some(status)
    })
    .await;
    assert_eq!(status["backup"]["location"], "s3://crates/backups/mine");
    assert_eq!(status["backup"]["problem"], Value::Null);

    // The next leader continues the backup.
    let leader = cluster.leader().await;
    cluster.nodes[leader].kill();
    cluster.leader().await;
    let balancer = cluster.balancer.as_mut().expect("a balancer");
    balancer.wait_serving().await;
    publish(&publisher, "after", 3).await;
    let (sequence, chain) = backed_up(&cluster).await;
    cluster.nodes[leader].start_and_wait().await;
    let config = cluster.nodes[0].config().to_owned();
    let place = ["s3://crates/backups/mine", "--config", path_text(&config)];
    let verified =
        json(&cluster, &[&["backup", "verify", "--tarballs"], &place[..]].concat()).await;
    assert_eq!(verified["tarballs"]["checked"], 6);
    assert_eq!(verified["tarballs"]["missing"], serde_json::json!([]));
    assert_eq!(verified["packages"]["checked"], 6);

    lose_everything(&mut cluster);
    for node in &mut cluster.nodes {
        node.set("cluster.restore_from", "s3://crates/backups/mine");
    }
    cluster.nodes[0].start();
    cluster.nodes[1].start();
    cluster.nodes[2].start();
    cluster.wait_voters(3).await;
    assert_eq!(chain_at(&cluster.admin_at(2), sequence).await, chain);
    assert_eq!(cluster.admin().index_lines("after").await.len(), 3);
    publish(&publisher, "at-last", 1).await;
    assert!(backed_up(&cluster).await.0 > sequence);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_scheduled_backup_brings_packages_from_a_disk_to_a_bucket() {
    let scratch = Scratch::new();
    let s3 = S3Server::start(&scratch).await;
    let setup = serving_images(1)
        .set("backup.to", "s3://crates/backups/mine")
        .set("backup.every", "1s")
        .set("backup.path_style", true)
        .set("backup.endpoint", s3.endpoint())
        .set("backup.region", s3.region())
        .set("backup.access_key_id", s3.key_id())
        .set("backup.secret_access_key", s3.secret());
    let mut cluster = setup.start_in(scratch).await;
    let admin = cluster.admin();
    publish(&admin, "anvils", 2).await;
    let image = small_image(1);
    admin.image("acme/api").push("1.0", &image).await;
    let sequence = admin.sequence().await;
    let config = cluster.nodes[0].config().to_owned();
    let place = ["s3://crates/backups/mine", "--config", path_text(&config)];
    let show = [&["backup", "show"], &place[..]].concat();
    wait_until("the packages are there", async || {
        let shown = cluster.cli(&[&show[..], &["--output", "json"]].concat()).run().await;
        let manifest = serde_json::from_str::<Value>(&shown.stdout);
        // At first, there is no backup.
        manifest.is_ok_and(|it| it["packages_until"].as_u64() >= Some(sequence))
    })
    .await;
    let verify = [&["backup", "verify"], &place[..]].concat();
    let verified = json(&cluster, &verify).await;
    assert_eq!(verified["packages"]["missing"], serde_json::json!([]));

    lose_everything(&mut cluster);
    std::fs::remove_dir_all(cluster.store()).expect("it is writable");
    let node = &mut cluster.nodes[0];
    node.set("cluster.restore_from", "s3://crates/backups/mine");
    node.start_and_wait().await;
    let path = "/api/v1/crates/anvils/1.1.0/download";
    admin.get(path).await.expect_ok("a crate");
    for blob in &image.blobs {
        let path = format!("blobs/{}", digest_of(blob));
        let pulled = admin.image("acme/api").get(&path).await;
        assert_eq!(pulled.expect_ok("a layer").body, *blob);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn backups_inside_the_data_directory_are_refused() {
    let cluster = Setup::nodes(1).prepare(|_| {});
    let node = &cluster.nodes[0];
    node.write_config();
    let check = |to: &str| {
        let setting = format!("--set=backup.to={}", node.directory.join(to).display());
        Cli::new("config check --config").arg(node.config()).arg(setting)
    };

    let refusal = check("backup").fails().await;
    assert!(refusal.contains("expected a location outside node.data_dir"), "{refusal}");
    check("../backup").ok().await;

    std::fs::create_dir_all(&node.directory).expect("the test's directory is writable");
    std::os::unix::fs::symlink(&node.directory, cluster.scratch.path().join("link"))
        .expect("a link");
    let linked = cluster.scratch.path().join("link/backup");
    let refusal = check(path_text(&linked)).fails().await;
    assert!(refusal.contains("expected a location outside node.data_dir"), "{refusal}");

    for to in [node.directory.join("backup"), linked] {
        let create = Cli::new("backup create --without-packages --to").arg(to);
        let refusal = create.arg("--data-dir").arg(&node.directory).fails().await;
        assert!(refusal.contains("outside the data directory"), "{refusal}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_backup_into_the_data_directory_of_a_running_node_is_refused() {
    let cluster = Setup::nodes(1).start().await;
    let create = |to| cluster.cli("backup create --to").arg(cluster.nodes[0].directory.join(to));

    let refusal = create("backups/daily").fails().await;

    assert!(refusal.contains("outside the data directory"), "{refusal}");
    assert!(!cluster.nodes[0].directory.join("backups").exists());

    let link = cluster.scratch.path().join("link");
    std::os::unix::fs::symlink(cluster.nodes[0].directory.join("state"), link).expect("a link");
    assert!(create("../link/backup").fails().await.contains("outside the data directory"));
    create("../backup").ok().await;
}

/// Publishes versions of a crate and waits for each.
async fn publish(publisher: &Client, name: &str, versions: usize) {
    for minor in 0..versions {
        let package = Package::new(name, &format!("1.{minor}.0"));
        publisher.publish(&package).await.expect_ok("publishing");
    }
}

/// Waits until the backup is complete. Returns its last sequence number and chain hash.
async fn backed_up(cluster: &Cluster) -> (u64, Value) {
    let config = cluster.nodes[0].config().to_owned();
    let show = ["backup", "show", "s3://crates/backups/mine", "--config", path_text(&config)];
    let show = [&show[..], &["--output", "json"]].concat();
    let (sequence, _) = cluster.wait_converged().await;
    wait_for("a complete backup", async || {
        let shown = cluster.cli(&show).run().await;
        let manifest: Value = serde_json::from_str(&shown.stdout).ok()?;
        let there = manifest["last_sequence"].as_u64()?;
        (manifest["packages_until"].as_u64() >= Some(sequence))
            .then(|| (there, manifest["chain"].clone()))
    })
    .await
}

/// Returns the highest value of any node, because only the leader creates backups.
async fn most(cluster: &Cluster, name: &str) -> f64 {
    let mut most = 0.0;
    for node in &cluster.nodes {
        most = metric(node, name).await.max(most);
    }
    most
}

async fn metric(node: &Node, name: &str) -> f64 {
    let client = Client::new(&format!("http://{}", node.ops), cratekeeper_tests::NO_TOKEN);
    let text = client.get("/metrics").await.text();
    let line = text.lines().find(|line| line.starts_with(name));
    let value = line.and_then(|line| line.split(' ').next_back());
    value.and_then(|value| value.parse().ok()).unwrap_or(0.0)
}

/// Returns a version with a large event, so that a few versions fill a segment.
fn large(version: usize) -> Package {
    use std::fmt::Write;
    let mut features = "[features]\n".to_owned();
    for number in 0..2400 {
        let value = "x".repeat(90);
        let _ = writeln!(features, "feature-{version}-{number} = []\n{value}-{number} = []");
    }
    Package::new("large", &format!("1.{version}.0")).tables(&features)
}

struct Backup {
    cluster: Cluster,
    place: PathBuf,
    /// First sequence number, last sequence number and path of each segment.
    segments: Vec<(u64, u64, PathBuf)>,
}

/// Starts one node and creates a backup of it in three segments.
async fn backup_in_segments() -> Backup {
    let cluster = Setup::nodes(1).start().await;
    let place = cluster.scratch.path().join("backup");
    let admin = cluster.admin();
    for round in 0..3 {
        for version in 0..5 {
            let package = large(round * 5 + version);
            admin.publish(&package).await.expect_ok("publishing");
        }
        json(&cluster, &["backup", "create", "--to", path_text(&place)]).await;
    }
    let shown = json(&cluster, &["backup", "show", path_text(&place)]).await;
    let segments = shown["segments"].as_array().expect("segments").iter();
    let segments: Vec<_> = segments
        .map(|segment| {
            let number = |field: &str| segment[field].as_u64().expect("a number");
            let file = place.join(segment["file"].as_str().expect("a name"));
            (number("first"), number("last"), file)
        })
        .collect();
    assert_eq!(segments.len(), 3);
    Backup { cluster, place, segments }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_error_for_a_tampered_backup_names_the_sequence() {
    let Backup { cluster, place, segments } = backup_in_segments().await;
    let (first, _, second) = &segments[1];
    let breaks = format!("the backup is invalid at sequence {first}:");
    let whole = std::fs::read(second).expect("a segment");
    let verify = ["backup", "verify", path_text(&place)];
    let must_break = async |how: &str| {
        let said = refused(&cluster, &verify).await;
        assert!(said.contains(&breaks), "{how}: {said}");
    };
    let mut flipped = whole.clone();
    flipped[whole.len() / 2] ^= 1;
    write(second, &flipped);
    must_break("a flipped byte").await;
    write(second, &whole[..whole.len() - 100]);
    must_break("cut off").await;
    write(second, &std::fs::read(&segments[2].2).expect("a segment"));
    must_break("another segment").await;
    std::fs::remove_file(second).expect("it is there");
    must_break("no file").await;
    write(second, &whole);

    let manifest = place.join("manifest.json");
    let good = std::fs::read(&manifest).expect("a manifest");
    let changed = |change: fn(&mut Value)| {
        let mut json: Value = serde_json::from_slice(&good).expect("JSON");
        change(&mut json);
        write(&manifest, json.to_string().as_bytes());
    };
    changed(|it| drop(segments_of(it).remove(1)));
    must_break("a segment dropped from the manifest").await;
    changed(|it| segments_of(it).swap(1, 2));
    must_break("segments in another order").await;
    changed(|it| it["segments"][1]["chain_after"] = it["segments"][0]["chain_after"].clone());
    let said = refused(&cluster, &verify).await;
    assert!(said.contains("is invalid at sequence"), "{said}");
    let config = cluster.nodes[0].config().to_owned();
    let restore = ["restore", "--from", path_text(&place), "--config", path_text(&config)];
    let said = refused(&cluster, &restore).await;
    assert!(said.contains("is invalid at sequence"), "{said}");

    write(&manifest, &good);
    let verified = json(&cluster, &verify).await;
    assert_eq!(verified["sequence"], segments[2].1);
    let token = cluster.scratch.path().join("new-token");
    let new = ["--take-over-store", "--new-admin-token-file", path_text(&token)];
    let said = refused(&cluster, &[&restore[..], &new].concat()).await;
    assert!(said.contains("already belongs to a node of a cluster"), "{said}");
    assert!(!token.exists(), "it would prevent the next attempt");
    missing_tarball_is_reported(&cluster, &place).await;
}

fn segments_of(manifest: &mut Value) -> &mut Vec<Value> {
    let segments = manifest["segments"].as_array_mut();
    segments.expect("a manifest has segments")
}

fn write(path: &Path, bytes: &[u8]) {
    std::fs::write(path, bytes).expect("the test's directory is writable");
}

async fn missing_tarball_is_reported(cluster: &Cluster, place: &Path) {
    let package = Package::new("gone", "1.0.0");
    cluster.admin().publish(&package).await.expect_ok("publish");
    let checksum = cratekeeper_domain::Checksum::of(&package.tarball()).to_string();
    let file = cluster.stored_tarball(&checksum).expect("it was stored");
    std::fs::remove_file(file).expect("removes");
    let create = ["backup", "create", "--to", path_text(place)];
    let outcome = cluster.cli(&create).run().await;
    assert!(!outcome.success);
    assert!(outcome.stdout.contains("missing: gone 1.0.0"), "{}", outcome.stdout);
    assert!(outcome.stderr.contains("the events are complete"), "{}", outcome.stderr);
    let again = cluster.cli(&[&create[..], &["--output", "json"]].concat()).run().await;
    assert!(!again.success, "the backup still lacks it");
    let result: Value = serde_json::from_str(&again.stdout).expect("JSON");
    assert_eq!(result["packages"]["missing"][0]["name"], "gone");
    assert_eq!(result["events"], 0, "the first run has saved them");
    let all = refused(cluster, &[&create[..], &["--check-tarballs", "all"]].concat()).await;
    assert!(all.contains("1 package file is missing"), "{all}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restore_stops_at_the_given_event_and_survives_a_crash() {
    let Backup { mut cluster, place, segments } = backup_in_segments().await;
    let history = cluster.admin().history().await;
    lose_everything(&mut cluster);
    let config = cluster.nodes[0].config().to_owned();
    let restore = [
        "restore",
        "--from",
        path_text(&place),
        "--config",
        path_text(&config),
        "--take-over-store",
    ];

    // A node that was killed during a restore does not serve. The same command starts the restore again.
    let directory = cluster.nodes[0].directory.clone();
    let mut child =
        Cli::of(cratekeeper()).args(restore).into_command().spawn().expect("the binary starts");
    let restoring = directory.join("RESTORING");
    wait_until("the restore begins", async || restoring.exists()).await;
    child.kill().await.expect("it can be killed");
    assert!(restoring.exists(), "it was killed too late to say anything");
    cluster.nodes[0].start();
    ends(&mut cluster.nodes[0]).await;
    let said = cluster.nodes[0].said();
    assert!(said.contains("was interrupted: run the same"), "{said}");

    // One request created the first version of `large`, together with its crate and its owner.
    let first = history.iter().position(|event| event["type"] == "crate_created");
    let first = first.expect("it was published") + 1;
    let middle = ["--until-sequence", &first.to_string()];
    let said = refused(&cluster, &[&restore[..], &middle].concat()).await;
    assert!(said.contains("belong together"), "{said}");
    let too_far = refused(&cluster, &[&restore[..], &["--until-sequence", "9999"]].concat()).await;
    assert!(too_far.contains("cannot restore up to event 9999"), "{too_far}");

    let until = segments[1].1;
    let sequence = ["--until-sequence", &until.to_string()];
    let restored = json(&cluster, &[&restore[..], &sequence].concat()).await;
    assert_eq!(restored["events"], until);
    cluster.nodes[0].start_and_wait().await;
    assert_eq!(cluster.admin().index_lines("large").await.len(), 10);
    // The history differs from here on, so the old backup cannot be continued.
    let said = refused(&cluster, &["backup", "create", "--to", path_text(&place)]).await;
    for part in ["has only", "restored for a drill, remove [backup]"] {
        assert!(said.contains(part), "{said}");
    }

    lose_everything(&mut cluster);
    let last = usize::try_from(until).expect("small") - 2;
    let time = history[last]["time"].as_str().expect("a time");
    let token = cluster.scratch.path().join("new-token");
    let new = ["--until-time", time, "--new-admin-token-file", path_text(&token)];
    // A failed attempt does not prevent the next one.
    let without_store = [&restore[..restore.len() - 1], &new].concat();
    let said = refused(&cluster, &without_store).await;
    assert!(said.contains("add --take-over-store"), "{said}");
    let restored = json(&cluster, &[&restore[..], &new].concat()).await;
    assert_eq!(restored["events"], until - 1);
    cluster.nodes[0].start_and_wait().await;
    let token = std::fs::read_to_string(&token).expect("it was written");
    let client = cluster.admin().with_token(token.trim());
    assert_eq!(client.index_lines("large").await.len(), 9);
    client.publish(&large(20)).await.expect_ok("with the new token");
}

#[tokio::test(flavor = "multi_thread")]
async fn one_surviving_volume_is_enough_for_a_restore() {
    let mut cluster = Setup::nodes(3).quick_elections().start().await;
    let publisher = cluster.admin().publisher("steady").await;
    let workload = Workload::start(&publisher, 3);
    workload.progress(40).await;
    let leader = cluster.leader().await;
    let left = (leader + 1) % 3;
    // Kill all nodes at the same time, while clients publish.
    for node in &mut cluster.nodes {
        node.kill();
    }
    let place = cluster.scratch.path().join("backup");
    let volume = cluster.nodes[left].directory.clone();
    let config = cluster.nodes[0].config().to_owned();
    let create = ["backup", "create", "--to", path_text(&place), "--data-dir", path_text(&volume)];
    let create = [&create[..], &["--config", path_text(&config)]].concat();
    let created = json(&cluster, &create).await;
    assert_eq!(created["tarballs"]["missing"], serde_json::json!([]));
    for node in &mut cluster.nodes {
        node.wipe();
    }
    let restore = [
        "restore",
        "--from",
        path_text(&place),
        "--config",
        path_text(&config),
        "--take-over-store",
    ];
    json(&cluster, &restore).await;
    cluster.nodes[0].start_and_wait().await;
    let acknowledged = workload.finish().await;
    assert_nothing_lost(&cluster, &acknowledged).await;
    let sequence = created["sequence"].as_u64().expect("a sequence");
    assert_eq!(chain_at(&cluster.admin_at(0), sequence).await, created["chain"]);
}
