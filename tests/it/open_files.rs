//! Limits for open files: many connections neither stop a node nor lock out new clients.

use std::process::Command;

use cratekeeper_tests::{Cluster, Package, Setup};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

const CLIENTS: usize = 1100;

/// Starts one node with these limits, written as `soft:hard`.
async fn node_with(limits: &str) -> Cluster {
    let this = std::process::id().to_string();
    let raised = Command::new("prlimit").args(["--pid", &this, "--nofile=4096:"]).status();
    assert!(raised.expect("prlimit starts").success(), "the clients need {CLIENTS} open files");
    let prlimit = ["prlimit".to_owned(), format!("--nofile={limits}")];
    Setup::nodes(1).start_with(|cluster| cluster.nodes[0].start_through(&prlimit)).await
}

/// Reports whether the node answers a request before it closes the connection.
async fn asks(connection: &mut TcpStream, token: &str) -> bool {
    let request = format!(
        "HEAD /index/config.json HTTP/1.1\r\nhost: localhost\r\nauthorization: {token}\r\n\r\n"
    );
    let mut answer = Vec::new();
    let asked = connection.write_all(request.as_bytes()).await.is_ok();
    while asked && !answer.ends_with(b"\r\n\r\n") {
        match connection.read_buf(&mut answer).await {
            Ok(0) | Err(_) => break,
            Ok(_) => {}
        }
    }
    answer.starts_with(b"HTTP/1.1 200 ")
}

/// Opens the connections. Each client has received a response and keeps its connection open.
async fn clients(cluster: &Cluster) -> Vec<TcpStream> {
    let mut clients = Vec::new();
    for client in 0..CLIENTS {
        let connected = TcpStream::connect(cluster.nodes[0].http).await;
        let mut connection = connected.expect("the node listens");
        assert!(asks(&mut connection, &cluster.admin_token).await, "client {client} has no answer");
        clients.push(connection);
    }
    clients
}

async fn publishes(cluster: &Cluster) {
    for version in 0..10 {
        let package = Package::new("busy", &format!("1.{version}.0"));
        // Every call creates a client, which opens a new connection.
        let publisher = cluster.admin();
        publisher.publish(&package).await.expect_ok("a publish");
    }
    let node = &cluster.nodes[0];
    assert!(node.ready().await);
    let said = node.said();
    assert!(!said.contains("could not be accepted"), "{said}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_raises_its_soft_limit_of_open_files() {
    let cluster = node_with("1024:4096").await;
    let mut clients = clients(&cluster).await;
    publishes(&cluster).await;
    for client in &mut clients {
        assert!(asks(client, &cluster.admin_token).await, "a connection was closed");
    }
    let node = &cluster.nodes[0];
    assert_eq!(node.metric("process_max_fds").await, Some(4096.0));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_low_hard_limit_reserves_open_files_for_the_node() {
    let cluster = node_with("1024:1024").await;
    let said = cluster.nodes[0].said();
    assert!(said.contains("the limit of open files is too low for http.connections_max"), "{said}");
    let clients = clients(&cluster).await;
    publishes(&cluster).await;
    let open = cluster.nodes[0].metric("process_open_fds").await;
    assert!(open.is_some_and(|open| open < 900.0), "{open:?} open files");
    drop(clients);
}
