//! The rows in which only one node has a fault, and gives way to the others.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use cratekeeper_tests::lab::{Cut, StoreFault, failing_reads};
use cratekeeper_tests::{Cluster, Node, Package, wait_for, wait_until};
use futures::future::join_all;
use reqwest::Method;
use serde_json::Value;

use super::hang::{HangGuard, ended_by};
use super::site::Site;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum NodeFault {
    HangingBucket,
    RefusingBucket,
    LargePackets,
    TableReads,
}

impl NodeFault {
    fn finding(self) -> &'static str {
        match self {
            NodeFault::HangingBucket | NodeFault::RefusingBucket => "cannot reach its blob storage",
            NodeFault::LargePackets => "cannot exchange changes with the other nodes",
            NodeFault::TableReads => "cannot read its data directory",
        }
    }

    pub(super) async fn begin(self, site: &Site, place: usize) -> HangGuard<'_> {
        let (cluster, node) = (&site.cluster, &site.cluster.nodes[place]);
        match self {
            NodeFault::HangingBucket => {
                fail_bucket(site, place, StoreFault::Slow(Duration::from_secs(3600)))
            }
            NodeFault::RefusingBucket => fail_bucket(site, place, StoreFault::Forbidden),
            NodeFault::LargePackets => {
                wait_for_connections(node, &site.nodes_except(&[place])).await;
                let peers = site.nodes_except(&[place]).into_iter();
                let cuts: Vec<Cut> =
                    peers.map(|peer| Cut::large_packets(node.network(), peer.network())).collect();
                ended_by(|| drop(cuts))
            }
            NodeFault::TableReads => {
                let table = create_cold_table(cluster, place).await;
                let tracer = failing_reads(node, &cluster.scratch, &table).await;
                ended_by(|| drop(tracer))
            }
        }
    }

    /// Returns when the node has given way, and the balancer has noticed. No client has requested the crate `uncached`.
    pub(super) async fn settle(self, cluster: &Cluster, place: usize, uncached: &str) {
        let node = &cluster.nodes[place];
        if self == NodeFault::TableReads {
            let index = format!("/index/cr/at/{uncached}");
            cluster.admin_at(place).get(&index).await.expect_status(503);
        }
        wait_until("it gives way", async || {
            node.metric("cratekeeper_gives_way").await == Some(1.0) && !node.ready().await
        })
        .await;

        let client = cluster.admin();
        // The first node leads when a fault begins.
        let is_reported = |status| self.is_reported(&status, &node.name, place == 0);
        wait_until("only the others answer, and they name the fault", async || {
            let requests =
                (0..6).map(|_| client.try_send(Method::GET, "/api/v1/cluster", None, &[]));
            join_all(requests)
                .await
                .into_iter()
                .all(|sent| sent.is_ok_and(|it| it.status == 200 && is_reported(it.json())))
        })
        .await;
    }

    /// Returns whether another node reports that the node `name` has this fault, gives way, and does not lead.
    fn is_reported(self, status: &Value, name: &str, was_leader: bool) -> bool {
        let has_finding = |text| status["findings"].to_string().contains(&format!("{name} {text}"));
        let mut members = status["members"].as_array().into_iter().flatten();
        let member = members.find(|it| it["name"] == name).expect("it remains a member");

        let gives_way = has_finding(self.finding()) && member["gives_way"] == true;
        // Its successor cannot connect to it, because a TLS handshake needs large packets.
        let is_unreached =
            was_leader && self == NodeFault::LargePackets && has_finding("is not connected");

        status["health"] == "degraded"
            && (gives_way || is_unreached)
            && member["this_node"] == false
            && member["leader"] == false
    }
}

/// A follower opens its connections for reports and echoes within ten seconds. Without large packets, their TLS handshakes would fail.
async fn wait_for_connections(node: &Node, peers: &[&Node]) {
    for peer in peers {
        wait_until("the node has connected to the others", async || {
            let listed = Command::new("nsenter")
                .args(["--net", "--target", &node.process().pid().to_string()])
                .args(["ss", "-Htn", "state", "established", "dst", &peer.peer.to_string()])
                .output();
            String::from_utf8_lossy(&listed.expect("ss starts").stdout).lines().count() >= 2
        })
        .await;
    }
}

/// Waits until no node reports a fault, which would affect the next row.
pub(super) async fn wait_for_no_faults(cluster: &Cluster) {
    for client in cluster.admins() {
        wait_until("all faults have ended", async || {
            let status = client.get("/api/v1/cluster").await.json();
            let is_sound =
                |member: &Value| member["fault"].is_null() && member["gives_way"] != true;
            status["members"].as_array().is_some_and(|members| members.iter().all(is_sound))
        })
        .await;
    }
}

fn fail_bucket(site: &Site, place: usize, fault: StoreFault) -> HangGuard<'_> {
    let proxy = &site.bucket_proxies[place];
    proxy.fails(fault);
    ended_by(move || proxy.fails(StoreFault::None))
}

/// Moves the index lines of a node to an uncached table, and returns its file. It works once for each node.
///
/// Only index requests read that table. An error in another one could fail `/livez`, or end the process while it applies a publish.
async fn create_cold_table(cluster: &Cluster, place: usize) -> PathBuf {
    let client = cluster.admin_at(place);
    let (sequence, _) = cluster.wait_converged().await;
    client.send(Method::POST, "/api/v1/cluster/snapshot", None).await.expect_status(200);

    // The next index request makes RocksDB compact the table, and a failed compaction would end the process, too.
    // This name sorts after all others, so its request caches nothing of the table.
    let name = format!("z{sequence:06}");
    client.publish(&Package::new(&name, "1.0.0")).await.expect_ok(&name);
    client.index_lines(&name).await;

    let open_files = format!("/proc/{}/fd", cluster.nodes[place].process().pid());
    wait_for("the table is compacted", async || {
        let tables: Vec<PathBuf> = fs::read_dir(&open_files)
            .expect("the node runs")
            .filter_map(|entry| fs::read_link(entry.ok()?.path()).ok())
            .filter(|file| file.extension().is_some_and(|it| it == "sst"))
            // The end of the property `rocksdb.column.family.name`, and its value.
            .filter(|file| contains(file, "namelines"))
            .collect();
        let [table] = &tables[..] else { return None };
        let is_compacted = contains(&table.with_file_name("LOG"), "[lines] compacted to");
        (is_compacted && table.exists()).then(|| table.clone())
    })
    .await
}

fn contains(file: &Path, text: &str) -> bool {
    fs::read(file).is_ok_and(|bytes| String::from_utf8_lossy(&bytes).contains(text))
}
