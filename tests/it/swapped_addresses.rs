//! Nodes restart with each other's IP addresses, as pods can, and their names resolve to the old addresses for a while.

use std::fs;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use cratekeeper_tests::{
    Cluster, Node, Package, Setup, require_root, wait_until, wait_until_within, within,
};

const MOUNT: &str = r#"for file in hosts nsswitch.conf; do mount --bind "$0/$file" "/etc/$file" || exit; done; exec "$@""#;
/// Enough for several elections, in which each node connects to the wrong ones.
const STALE_FOR: Duration = Duration::from_secs(8);
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(10);
const PUBLISH_TIMEOUT: Duration = Duration::from_secs(3);
const WARNINGS_MAX: usize = 20;

#[tokio::test(flavor = "multi_thread")]
async fn nodes_that_swap_addresses_find_each_other_again() {
    if !require_root() {
        return;
    }
    let mut cluster = start_with_names().await;
    let earlier: Vec<usize> = cluster.nodes.iter().map(|node| warnings(node).len()).collect();

    cluster.nodes.iter_mut().for_each(Node::kill);
    assign_addresses(&mut cluster, [2, 3, 1]);
    for node in &mut cluster.nodes {
        node.start();
        node.wait_alive().await;
    }
    let began = Instant::now();
    wait_until("the stale names expire", async || {
        assert!(!publishes(&cluster, 0, "stale").await, "the names lead to the right nodes");
        began.elapsed() >= STALE_FOR
    })
    .await;

    update_names(&cluster);
    wait_until_within("all nodes are ready and publish", within(RECOVERY_TIMEOUT), async || {
        for (place, node) in cluster.nodes.iter().enumerate() {
            if !node.ready().await || !publishes(&cluster, place, &node.name).await {
                return false;
            }
        }
        true
    })
    .await;

    for (node, earlier) in cluster.nodes.iter().zip(earlier) {
        let logged = warnings(node).split_off(earlier);
        assert!(logged.len() <= WARNINGS_MAX, "{} floods its log: {logged:#?}", node.name);
    }
    cluster.one_history().await;
}

/// Starts three nodes that know each other only by name, through an `/etc/hosts` of their own.
async fn start_with_names() -> Cluster {
    let mut cluster = Setup::nodes(3).by_ordinal().set("log.level", "info").not_started();
    let directory = cluster.scratch.path().display().to_string();
    fs::write(format!("{directory}/nsswitch.conf"), "hosts: files\n").expect("it is writable");
    assign_addresses(&mut cluster, [1, 2, 3]);
    update_names(&cluster);

    let address = |node: &Node| format!("{}.test:{}", node.name, node.peer.port());
    let peers: Vec<String> = cluster.nodes.iter().map(address).collect();
    let command = ["unshare", "--mount", "sh", "-c", MOUNT, &directory].map(str::to_owned);
    for (node, own) in cluster.nodes.iter_mut().zip(&peers) {
        node.set("peer.advertise", own.as_str());
        node.set("cluster.peers", peers.clone());
        node.start_through(&command);
        node.start();
    }
    cluster.wait_voters(3).await;
    cluster
}

/// Like pods, all nodes use the same port.
fn assign_addresses(cluster: &mut Cluster, last_bytes: [u8; 3]) {
    let port = cluster.nodes[0].peer.port();
    for (node, last) in cluster.nodes.iter_mut().zip(last_bytes) {
        node.peer = SocketAddr::from(([127, 0, 0, last], port));
        node.set("peer.listen", node.peer.to_string());
    }
}

fn update_names(cluster: &Cluster) {
    let line = |node: &Node| format!("{} {}.test\n", node.peer.ip(), node.name);
    let hosts: String = cluster.nodes.iter().map(line).collect();
    fs::write(cluster.scratch.path().join("hosts"), hosts).expect("it is writable");
}

async fn publishes(cluster: &Cluster, through: usize, krate: &str) -> bool {
    let client = cluster.admin_at(through).with_timeout(PUBLISH_TIMEOUT);
    let answer = client.try_publish(Package::new(krate, "1.0.0").frame()).await;
    answer.is_ok_and(|answer| answer.status == 200)
}

fn warnings(node: &Node) -> Vec<String> {
    node.said().lines().filter(|line| line.contains("WARN")).map(str::to_owned).collect()
}
