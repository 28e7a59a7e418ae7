//! One log line per request, with the data that operators need and without secrets. Cargo shows the ID of the request.

use std::process::Command;

use cratekeeper_tests::{Cluster, Node, Package, Setup, WAIT_TIMEOUT, wait_for, wait_until};
use serde_json::Value;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::net::unix::pipe;
use tokio::time::timeout;

/// Waits for the log line of a request and returns it.
async fn line_about(node: &Node, request: &str) -> Value {
    wait_for("the request's line", async || {
        let said = node.said();
        let mut lines = said.lines().filter_map(|line| serde_json::from_str(line).ok());
        lines.find(|line: &Value| line["message"] == "answered" && line["request"] == request)
    })
    .await
}

async fn one_node() -> Cluster {
    Setup::nodes(1).set("log.format", "json").start().await
}

#[tokio::test(flavor = "multi_thread")]
async fn every_request_is_logged_with_its_id_on_one_node() {
    let cluster = one_node().await;
    let admin = cluster.admin();
    let package = Package::new("logged", "1.0.0");
    let frame = package.frame();
    let length = frame.len();
    let published = admin.publish_frame(frame).await.expect_ok("a publish");
    let id = published.header("x-request-id").expect("an id").to_owned();
    let line = line_about(&cluster.nodes[0], &id).await;
    assert_eq!(line["method"], "PUT");
    assert_eq!(line["route"], "/api/v1/crates/new");
    assert_eq!(line["status"], 200);
    assert_eq!(line["login"], "admin");
    assert_eq!(line["received_bytes"], length);
    assert_eq!(line["sent_bytes"], published.body.len());
    assert!(line["duration_ms"].as_f64().is_some_and(|it| it > 0.0), "{line}");

    // The first request skips the router, and the second one cannot.
    for (path, status) in [("/index/lo/gg/logged", 200), ("/index/mi/ss/missing", 404)] {
        let file = admin.get(path).await;
        let read = line_about(&cluster.nodes[0], file.header("x-request-id").expect("an id")).await;
        assert_eq!(read["route"], "/index/{*path}");
        assert_eq!(read["status"], status);
        assert_eq!(read["login"], "admin");
        assert_eq!(read["sent_bytes"], file.body.len());
    }

    let query = "/api/v1/crates?q=secret-word&per_page=5";
    let found = admin.get(query).await.expect_ok("a search");
    let id = found.header("x-request-id").expect("an id").to_owned();
    assert_eq!(line_about(&cluster.nodes[0], &id).await["route"], "/api/v1/crates");
    let said = cluster.nodes[0].said();
    assert!(!said.contains(&cluster.admin_token), "a token is in the log");
    assert!(!said.contains("secret-word"), "a query is in the log");
}

#[tokio::test(flavor = "multi_thread")]
async fn only_faults_show_cargo_their_request_id_on_one_node() {
    let cluster = one_node().await;
    let admin = cluster.admin();
    let missing = admin.download("nothing", "1.0.0").await;
    missing.expect_status(404);
    let id = missing.header("x-request-id").expect("an id");
    assert!(!missing.detail().contains(id), "{}", missing.detail());

    let package = Package::new("lost", "1.0.0");
    admin.publish(&package).await.expect_ok("a publish");
    // The node may be writing there, so a removal could fail.
    let store = cluster.store();
    std::fs::rename(&store, store.with_extension("lost")).expect("the store can go");
    let fault = admin.download("lost", "1.0.0").await;
    assert!(fault.status >= 500, "{}", fault.status);
    let id = fault.header("x-request-id").expect("an id");
    let named = format!("(request {id})");
    assert!(fault.detail().ends_with(&named), "{}", fault.detail());
    line_about(&cluster.nodes[0], id).await;
    let said = cluster.nodes[0].said();
    let logged = said.lines().any(|line| line.contains("\"ERROR\"") && line.contains(id));
    assert!(logged, "the fault is in the log under the same id");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_log_level_changes_without_a_restart_on_one_node() {
    let mut cluster = one_node().await;
    for (level, shown) in [("warning", false), ("info", true)] {
        cluster.nodes[0].set("log.level", level);
        cluster.nodes[0].write_config();
        let node = &cluster.nodes[0];
        let count_reloads = |said: &str| said.matches("log level reloaded").count();
        let before = count_reloads(&node.said());
        node.process().signal("HUP");
        wait_until("the new level", async || count_reloads(&node.said()) > before).await;
        let answer = cluster.admin().get("/api/v1/cluster").await;
        let id = answer.header("x-request-id").expect("an id").to_owned();
        if shown {
            line_about(node, &id).await;
        }
        assert!(shown || !node.said().contains(&id), "{level} shows requests");
    }
}

/// Makes the node log its level until it drops more lines.
async fn overflow_log(node: &Node) {
    let dropped = async || node.metric("cratekeeper_log_lines_dropped_total").await;
    let before = dropped().await;
    wait_until("lines are dropped", async || {
        node.process().signal("HUP");
        dropped().await > before
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_serves_and_exits_while_no_one_reads_its_log() {
    // Requests would need much longer to fill the queue.
    let level = format!("info,{}=off", "x".repeat(300_000));
    let mut cluster = Setup::nodes(1).set("log.level", level).not_started();
    let path = cluster.scratch.path().join("pipe");
    assert!(Command::new("mkfifo").arg(&path).status().unwrap().success());
    let mut log = BufReader::new(pipe::OpenOptions::new().open_receiver(&path).unwrap()).lines();
    let redirect = ["sh", "-c", r#"exec "$@" >"$0" 2>&1"#, path.to_str().unwrap()];
    cluster.nodes[0].start_through(&redirect.map(str::to_owned));
    cluster.nodes[0].start_and_wait().await;

    overflow_log(&cluster.nodes[0]).await;
    let package = Package::new("logged", "1.0.0");
    let published = cluster.admin().publish(&package).await.expect_ok("a publish");
    let last = published.header("x-request-id").expect("an id");
    let reading = async { while !log.next_line().await.unwrap().unwrap().contains(last) {} };
    timeout(WAIT_TIMEOUT, reading).await.expect("the newest lines are kept");

    let node = &mut cluster.nodes[0];
    overflow_log(node).await;
    node.stop().await;

    // The pipe is still full.
    std::fs::write(node.directory.join("DAMAGED"), "a flipped bit").unwrap();
    node.start();
    assert_eq!(node.ended(WAIT_TIMEOUT).await.code(), Some(65));
}
