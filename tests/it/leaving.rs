//! How nodes with the same configuration form a cluster, how they leave, and how they exit when they cannot continue.

use std::os::unix::net::UnixDatagram;
use std::path::{Path, PathBuf};
use std::time::Duration;

use cratekeeper_tests::{
    Cli, Package, Process, Scratch, Setup, cratekeeper, figure, wait_until, wait_until_within,
};
use serde_json::json;

#[tokio::test(flavor = "multi_thread")]
async fn stopping_does_not_wait_for_balancers_on_one_node() {
    let setup = Setup::nodes(1).set("node.drain_linger_seconds", 30);
    let mut cluster = setup.start().await;
    let stopping = cluster.nodes[0].stop().await;
    figure("a single node's stop, ms", stopping.as_millis());
    assert!(stopping < Duration::from_secs(15), "it took {stopping:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn verbose_probes_show_their_checks_on_one_node() {
    let cluster = Setup::nodes(1).start().await;
    let ops = cluster.nodes[0].ops_client();
    let ready = ops.get("/readyz?verbose").await.expect_ok("readyz");
    let text = ready.text();
    for line in [
        "[+]draining: this node is not draining",
        "[+]raft: Raft is running",
        "[+]membership: this node is a voter",
        "[+]caught-up: this node has caught up with the cluster since it started",
        "[+]lag: this node is 0 log entries behind",
    ] {
        assert!(text.contains(line), "{line}\n{text}");
    }
    assert!(text.ends_with("passed\n"), "{text}");
    let write = ops.get("/readyz/write?verbose").await.expect_ok("readyz/write");
    assert!(write.text().contains("[+]leader: node 1 is the leader"), "{}", write.text());
    for path in ["/livez", "/livez?verbose", "/healthz"] {
        ops.get(path).await.expect_ok(path);
    }
    let version = ops.get("/version").await.expect_ok("version").json();
    assert_eq!(version["feature_level_max"], 26);
    let metrics = ops.get("/metrics").await.text();
    assert!(metrics.contains("\ncratekeeper_feature_level 26"), "{metrics}");
    assert!(metrics.contains("\ncratekeeper_draining 0"), "{metrics}");
}

#[tokio::test(flavor = "multi_thread")]
async fn draining_needs_write_access_to_the_data_directory() {
    let cluster = Setup::nodes(1).start().await;
    let node = &cluster.nodes[0];
    let drain = || Cli::new("drain --ops").arg(format!("http://{}", node.ops));

    for path in ["/drain", "/drain?proof=1"] {
        let answer = node.ops_client().post(path, &json!({})).await;
        answer.expect_status(403);
        // An older CLI prints this.
        assert!(answer.text().contains("`cratekeeper drain` of release"), "{}", answer.text());
    }
    let refused = drain().arg("--data-dir").arg(cluster.scratch.path()).fails().await;
    assert!(refused.contains("as the node's user"), "{refused}");
    assert!(node.ready().await, "the node is draining");

    drain().ok().await;
    assert!(!node.ready().await, "the node is not draining");
    let files = std::fs::read_dir(&node.directory).expect("the data directory").flatten();
    let names = Vec::from_iter(files.map(|file| file.file_name().to_string_lossy().into_owned()));
    assert!(!names.iter().any(|name| name.starts_with("drain")), "{names:?}");
}

/// Compiles C code for `LD_PRELOAD`.
pub(crate) async fn build_library(scratch: &Scratch, code: &str) -> PathBuf {
    let [source, library] = ["preload.c", "preload.so"].map(|name| scratch.path().join(name));
    std::fs::write(&source, code).expect("the test's directory is writable");
    Cli::of(Path::new("cc")).args(["-shared", "-fPIC", "-o"]).arg(&library).arg(&source).ok().await;
    library
}

/// A library to preload, with which creating and deleting the proof of a drain hang.
const HUNG_VOLUME: &str = r#"
#include <fcntl.h>
#include <string.h>
#include <unistd.h>
static void hang(const char *path) { if (strstr(path, "/drain-")) sleep(60); }
int open64(const char *path, int flags, int mode) { hang(path); return openat(AT_FDCWD, path, flags, mode); }
int unlink(const char *path) { hang(path); return unlinkat(AT_FDCWD, path, 0); }
"#;

#[tokio::test(flavor = "multi_thread")]
async fn drain_gives_up_on_a_hung_volume() {
    let mut cluster = Setup::nodes(1).start().await;
    let library = build_library(&cluster.scratch, HUNG_VOLUME).await;
    let node = &mut cluster.nodes[0];
    node.kill();
    node.env("LD_PRELOAD", &library.display().to_string());
    node.start_and_wait().await;

    let drain = || Cli::new("drain --ops").arg(format!("http://{}", node.ops));
    let both = async { tokio::join!(drain().env("LD_PRELOAD", &library).fails(), drain().fails()) };
    let ended = tokio::time::timeout(Duration::from_secs(30), both).await;
    let (creating, deleting) = ended.expect("both commands exit");
    assert!(creating.contains("within 5 s"), "{creating}");
    assert!(deleting.contains("the data directory does not respond"), "{deleting}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_drains_only_when_the_others_have_a_quorum() {
    let setup = Setup::nodes(3).set("node.drain_wait_seconds", 60);
    let mut cluster = setup.quick_elections().start().await;
    let leader = cluster.leader().await;
    let (away, leaving) = ((leader + 1) % 3, (leader + 2) % 3);
    cluster.nodes[away].kill();

    // With only two nodes left, the cluster needs both.
    let mut drain = cluster.nodes[leaving].command(&["drain"]).spawn().expect("it starts");
    let wait = Duration::from_secs(10);
    wait_until_within("it is not ready", wait, async || !cluster.nodes[leaving].ready().await)
        .await;
    let again = cluster.nodes[leaving].command(&["drain", "--timeout", "1"]).output().await;
    let again = again.expect("it starts");
    assert!(!again.status.success(), "it drained at once");
    let said = String::from_utf8_lossy(&again.stderr).into_owned();
    assert!(said.contains("not drained within 1 s; the drain continues"), "{said}");
    // A draining node still accepts and forwards writes.
    let client = cluster.admin_at(leaving);
    client.publish(&Package::new("while-draining", "1.0.0")).await.expect_ok("a publish");

    cluster.nodes[away].start_and_wait().await;
    let drained = tokio::time::timeout(wait, drain.wait()).await;
    assert!(drained.expect("it ends").expect("it ends").success());
    // A drained node stops without draining again.
    let stopping = cluster.nodes[leaving].stop().await;
    assert!(stopping < Duration::from_secs(20), "it took {stopping:?}");
    let said = cluster.nodes[leaving].said();
    assert_eq!(said.matches("draining: the node now reports not ready").count(), 1, "{said}");
    let client = cluster.admin_at(leader);
    client.publish(&Package::new("without-it", "1.0.0")).await.expect_ok("a publish");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_needed_node_stops_after_its_maximum_drain_time() {
    let setup = Setup::nodes(3).set("node.drain_wait_seconds", 2);
    let mut cluster = setup.quick_elections().start().await;
    let leader = cluster.leader().await;
    cluster.nodes[(leader + 1) % 3].kill();
    // Until the leader notices this, it does not seem to be needed.
    let client = cluster.admin_at(leader);
    wait_until("two ready nodes", async || {
        let state = client.cluster().await;
        let members = state["members"].as_array().expect("members");
        members.iter().filter(|one| one["ready"] == true).count() == 2
    })
    .await;
    let stopping = cluster.nodes[leader].stop().await;
    assert!(Duration::from_secs(2) <= stopping, "it took {stopping:?}");
    let said = cluster.nodes[leader].said();
    let warning = "only 1 of 3 voters are ready and healthy, but 2 are required";
    assert!(said.contains(warning), "{said}");
}

#[tokio::test(flavor = "multi_thread")]
async fn systemd_is_notified_on_one_node() {
    let mut cluster = Setup::nodes(1).start().await;
    cluster.nodes[0].stop().await;
    // The path of a socket can have only 107 bytes.
    let directory = tempfile::tempdir_in("/tmp").expect("it is writable");
    let path = directory.path().join("notify");
    let socket = UnixDatagram::bind(&path).expect("a short path");
    let patience = Duration::from_secs(20);
    socket.set_read_timeout(Some(patience)).expect("a timeout");

    let log = cluster.scratch.log("supervised");
    let binary = cratekeeper();
    let notify = format!("NOTIFY_SOCKET={}", path.display());
    let config = cluster.nodes[0].config().to_owned();
    let mut process = Process::start(
        "supervised",
        Path::new("env"),
        [
            notify.as_ref(),
            "WATCHDOG_USEC=900000".as_ref(),
            binary.as_os_str(),
            "serve".as_ref(),
            "--config".as_ref(),
            config.as_os_str(),
        ],
        &log,
    );
    let mut received = String::new();
    let mut wait_received = |what: &str| {
        let mut buffer = [0; 4096];
        while !received.contains(what) {
            let length = socket.recv(&mut buffer);
            let length = length
                .unwrap_or_else(|error| panic!("{what} was not received ({error}): {received}"));
            received.push_str(&String::from_utf8_lossy(&buffer[..length]));
        }
    };
    wait_received("READY=1");
    wait_received("STATUS=ready");
    wait_received("WATCHDOG=1");
    process.signal("TERM");
    wait_received("STOPPING=1");
    assert!(process.ended(patience).await.success());
}

#[tokio::test(flavor = "multi_thread")]
async fn only_failed_storage_ends_a_node_and_not_a_failed_snapshot_on_one_node() {
    let mut cluster = Setup::nodes(1).start().await;
    let admin = cluster.admin();
    let snapshot = async || admin.post("/api/v1/cluster/snapshot", &json!({})).await;
    let in_the_way = |directory: &Path| {
        std::fs::remove_dir_all(directory).expect("it can go");
        std::fs::write(directory, "in the way").expect("it is writable");
    };
    let snapshots = cluster.nodes[0].directory.join("snapshots");
    in_the_way(&snapshots);
    let failed = snapshot().await;
    failed.expect_status(409);
    let detail = failed.detail();
    assert!(detail.contains("cannot create a snapshot: "), "{detail}");
    let package = Package::new("still-alive", "1.0.0");
    admin.publish(&package).await.expect_ok("a publish");
    std::fs::remove_file(&snapshots).expect("it can go");
    snapshot().await.expect_ok("the next snapshot");

    let package = Package::new("still-alive", "1.0.1");
    admin.publish(&package).await.expect_ok("a publish");
    let compactions = r#"cratekeeper_rocksdb_running_compactions{db="state"}"#;
    wait_until("no compaction runs", async || {
        cluster.nodes[0].metric(compactions).await == Some(0.0)
    })
    .await;
    in_the_way(&cluster.nodes[0].directory.join("state/gen-000001"));
    // RocksDB cannot write the state to disk, so it accepts no more changes.
    snapshot().await.expect_status(409);
    let asking = tokio::spawn(async move {
        let path = "/api/v1/crates/still-alive/1.0.0/yank";
        let _ = admin.try_send(reqwest::Method::DELETE, path, None, &[]).await;
    });
    let ended = cluster.nodes[0].ended(Duration::from_secs(20)).await;
    asking.abort();
    let said = cluster.nodes[0].said();
    assert_eq!(ended.code(), Some(70), "{ended}: {said}");
    assert!(said.contains("the node cannot continue: "), "{said}");
}

#[tokio::test(flavor = "multi_thread")]
async fn nodes_with_the_same_configuration_form_one_cluster() {
    let cluster = Setup::nodes(3).by_ordinal().start().await;
    let names: Vec<&str> = cluster.nodes.iter().map(|node| node.name.as_str()).collect();
    assert_eq!(names, ["node-0", "node-1", "node-2"]);
    cluster.one_history().await;
}
