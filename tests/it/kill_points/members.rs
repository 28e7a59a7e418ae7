//! Kill points of elections, of dropping a former leader's log entries, and of nodes that join and leave.

use std::time::Duration;

use cratekeeper_tests::{
    Client, Cluster, Package, Setup, Workload, assert_nothing_lost, wait_until,
};
use serde_json::json;

use super::{ends_at, report_points};

pub(super) const GROUPS: &[&[&str]] = &[VOTING, DEPOSED, LETTING_IN, JOINING, LEAVING];

const VOTING: &[&str] = &["vote-before-write", "vote-written", "vote-synced"];

const DEPOSED: &[&str] = &["truncate-before-write", "truncate-written"];

/// Points on the leader.
const LETTING_IN: &[&str] = &["admit-decided", "membership-before-change", "membership-changed"];

/// Points on the node that joins.
const JOINING: &[&str] = &["join-admitted", "node-named"];

const LEAVING: &[&str] = &["removal-before-write"];

#[tokio::test(flavor = "multi_thread")]
async fn elections_and_joins_survive_a_crash_at_any_point() {
    let mut cluster = Setup::nodes(3).faulty().quick_elections().start().await;
    let publisher = cluster.admin().publisher("steady").await;
    let mut published = Published::default();
    for point in VOTING {
        vote(&mut cluster, point).await;
        published.one(&cluster, &publisher).await;
    }
    depose(&mut cluster, &publisher).await;
    published.one(&cluster, &publisher).await;

    let workload = Workload::start(&publisher, 1);
    for (number, point) in [LETTING_IN, JOINING].concat().into_iter().enumerate() {
        if number == 0 {
            cluster.add_node();
        } else {
            cluster.nodes[3].kill();
            cluster.nodes[3].wipe();
        }
        let place = if LETTING_IN.contains(&point) { cluster.leader().await } else { 3 };
        cluster.nodes[place].abort_at(point).await;
        cluster.nodes[3].start();
        ends_at(&mut cluster.nodes[place], point).await;
        cluster.nodes[place].start();
        cluster.wait_voters(4).await;
        workload.progress(5).await;
    }
    leave(&mut cluster).await;
    let acknowledged = workload.finish().await;
    cluster.one_history().await;
    assert_nothing_lost(&cluster, &acknowledged).await;
    published.are_there(&cluster).await;
    report_points("of leaders and members", GROUPS);
}

/// Counts the versions that one client has published outside of a workload.
#[derive(Default)]
struct Published(usize);

impl Published {
    async fn one(&mut self, cluster: &Cluster, publisher: &Client) {
        let place = cluster.leader().await;
        let client = cluster.nodes[place].client(publisher.token());
        self.0 += 1;
        let package = Package::new("between", &format!("1.{}.0", self.0));
        client.publish(&package).await.expect_ok("a publish");
    }

    async fn are_there(&self, cluster: &Cluster) {
        for place in 0..3 {
            let lines = cluster.admin_at(place).index_lines("between").await;
            assert_eq!(lines.len(), self.0, "{}", cluster.nodes[place].name);
        }
    }
}

/// A follower exits while it votes for another node or for itself.
async fn vote(cluster: &mut Cluster, point: &str) {
    let leader = cluster.leader().await;
    let place = (leader + 1) % 3;
    cluster.nodes[place].abort_at(point).await;
    let path = "/api/v1/cluster/leader";
    let asked = cluster.admin_at(leader);
    // The transfer may fail, because the follower exits.
    let asking = asked.try_send(reqwest::Method::POST, path, None, &[]);
    let (_, ()) = tokio::join!(asking, ends_at(&mut cluster.nodes[place], point));
    cluster.nodes[place].start();
    cluster.wait_voters(3).await;
}

/// A leader has entries that no other node received. It is killed, the others continue, and it must drop the entries after its restart.
async fn depose(cluster: &mut Cluster, publisher: &Client) {
    let leader = cluster.leader().await;
    leave_a_tail(cluster, leader, publisher, 2).await;
    for point in DEPOSED {
        cluster.nodes[leader].abort_at(point).await;
        cluster.nodes[leader].start();
        ends_at(&mut cluster.nodes[leader], point).await;
    }
    cluster.nodes[leader].start();
    cluster.wait_voters(3).await;
}

/// Kills `leader` when it has `entries` that no other node has. Then starts the others, which continue as the majority.
pub(crate) async fn leave_a_tail(
    cluster: &mut Cluster,
    leader: usize,
    publisher: &Client,
    entries: usize,
) {
    let others: Vec<usize> = (0..3).filter(|place| *place != leader).collect();
    // Without the others, the leader accepts entries only for an election timeout, and reading its metrics can take longer.
    let before = last_log(cluster, leader).await;
    // Kill the processes instead of pausing them. A paused process would read the entries from its connections when it resumes.
    for place in &others {
        cluster.nodes[*place].kill();
    }
    let mut asking = Vec::new();
    // Publishes in the same lane wait for each other, so send more than `entries`.
    for number in 0..2 * entries {
        let client = cluster.nodes[leader].client(publisher.token());
        let package = Package::new(&format!("unheard-{number}"), "1.0.0");
        asking.push(tokio::spawn(async move {
            let _ = client.try_publish(package.frame()).await;
        }));
    }
    let goal = before + entries as u64;
    wait_until("a tail", async || last_log(cluster, leader).await >= goal).await;
    cluster.nodes[leader].kill();
    for asking in asking {
        asking.abort();
    }
    for place in &others {
        cluster.nodes[*place].start();
    }
    // The new leader now has its own entry at the index where the old leader's extra entries begin.
    let next = cluster.leader().await;
    // Before it is ready, it accepts no uploads.
    cluster.nodes[next].wait_ready().await;
    let client = cluster.nodes[next].client(publisher.token());
    let package = Package::new("heard", "1.0.0");
    client.publish(&package).await.expect_ok("a publish");
}

async fn last_log(cluster: &Cluster, place: usize) -> u64 {
    // Read the node's metric, because this needs no confirmation from a majority.
    let found = cluster.nodes[place].metric("cratekeeper_raft_last_log_index").await;
    found.expect("a node tells how far its log goes") as u64
}

/// A removed node exits while it records its removal.
async fn leave(cluster: &mut Cluster) {
    let [point] = LEAVING else { return };
    let leader = cluster.leader().await;
    if leader == 3 {
        cluster.cli("cluster transfer-leader").ok().await;
    }
    let leader = cluster.leader().await;
    let members = cluster.admin_at(leader).cluster().await["members"].clone();
    let members = members.as_array().expect("a list of members");
    let named = members.iter().find(|it| it["name"] == json!("node-4"));
    let node = named.expect("it is a member")["node"].as_u64();
    let node = node.expect("an id").to_string();
    cluster.nodes[3].abort_at(point).await;
    cluster.cli("cluster remove").arg(&node).ok().await;
    ends_at(&mut cluster.nodes[3], point).await;
    // The record is missing, so the node has to find out about its removal again.
    cluster.nodes[3].start();
    let ended = cluster.nodes[3].ended(Duration::from_secs(30)).await;
    assert!(!ended.success(), "{ended}");
    let said = cluster.nodes[3].said();
    assert!(said.contains("was removed from its cluster"), "{said}");
    cluster.nodes.truncate(3);
    cluster.wait_voters(3).await;
}
