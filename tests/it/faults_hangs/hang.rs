//! The rows of the table: how each hang begins and ends, and how a test sees that it has taken effect.

use std::time::Duration;

use cratekeeper_tests::{Client, Node, Process, Reply, mirrored_index_path, wait_until};
use futures::future::join_all;
use reqwest::Method;
use serde_json::json;

use super::node_fault::NodeFault;
use super::site::{DISK_NODE, Site};

/// Their log lines fill a pipe, and twice as many lookups would use up the 512 blocking threads of a node.
const CROWD: usize = 300;
const CONFIG: &str = "/index/config.json";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Hang {
    Follower,
    Leader,
    BothFollowers,
    LeaderAndFollower,
    FollowerDisk,
    LeaderDisk,
    CacheDisk,
    PackageDisk,
    Bucket,
    Dns,
    Upstream,
    Provider,
    Webhook,
    Log,
    Traces,
    LeaderBucket,
    FollowerBucket,
    LeaderPackets,
    FollowerPackets,
    LeaderReads,
    FollowerReads,
}

/// Ends a hang when it is dropped.
pub(super) struct HangGuard<'a>(Option<Box<dyn FnOnce() + 'a>>);

impl Drop for HangGuard<'_> {
    fn drop(&mut self) {
        self.0.take().expect("it ends once")();
    }
}

pub(super) fn ended_by<'a>(end: impl FnOnce() + 'a) -> HangGuard<'a> {
    HangGuard(Some(Box::new(end)))
}

impl Hang {
    pub(super) fn title(self) -> &'static str {
        match self {
            Hang::Follower => "a follower",
            Hang::Leader => "the leader",
            Hang::BothFollowers => "both followers",
            Hang::LeaderAndFollower => "the leader and a follower",
            Hang::FollowerDisk => "a follower's data disk",
            Hang::LeaderDisk => "the leader's data disk",
            Hang::CacheDisk => "separate cache disks",
            Hang::PackageDisk => "a shared package directory",
            Hang::Bucket => "the bucket",
            Hang::Dns => "DNS for the bucket",
            Hang::Upstream => "an upstream",
            Hang::Provider => "the sign-in provider and a CI issuer",
            Hang::Webhook => "a webhook receiver",
            Hang::Log => "the reader of the logs",
            Hang::Traces => "the trace collector",
            Hang::LeaderBucket => "the bucket, only for the leader",
            Hang::FollowerBucket => "a follower's access to the bucket (refused)",
            Hang::LeaderPackets => "the leader's large packets to peers (dropped)",
            Hang::FollowerPackets => "a follower's large packets to peers (dropped)",
            Hang::LeaderReads => "the leader's disk reads (I/O errors)",
            Hang::FollowerReads => "a follower's disk reads (I/O errors)",
        }
    }

    pub(super) fn is_of_disk(self) -> bool {
        matches!(self, Hang::FollowerDisk | Hang::LeaderDisk | Hang::CacheDisk | Hang::PackageDisk)
    }

    /// The first node leads when a hang begins.
    pub(super) fn frozen_nodes(self) -> &'static [usize] {
        match self {
            Hang::Follower => &[1],
            Hang::Leader => &[0],
            Hang::BothFollowers => &[1, 2],
            Hang::LeaderAndFollower => &[0, 1],
            _ => &[],
        }
    }

    /// Returns the fault and the place of its node, if the row is about one node alone.
    pub(super) fn node_fault(self) -> Option<(NodeFault, usize)> {
        match self {
            Hang::LeaderBucket => Some((NodeFault::HangingBucket, 0)),
            Hang::FollowerBucket => Some((NodeFault::RefusingBucket, 1)),
            Hang::LeaderPackets => Some((NodeFault::LargePackets, 0)),
            Hang::FollowerPackets => Some((NodeFault::LargePackets, 1)),
            Hang::LeaderReads => Some((NodeFault::TableReads, 0)),
            Hang::FollowerReads => Some((NodeFault::TableReads, 1)),
            _ => None,
        }
    }

    pub(super) async fn begin(self, site: &Site) -> HangGuard<'_> {
        match self {
            Hang::Follower | Hang::Leader | Hang::BothFollowers | Hang::LeaderAndFollower => {
                let places = self.frozen_nodes().iter();
                freeze(places.map(|place| site.cluster.nodes[*place].process()).collect())
            }
            Hang::FollowerDisk | Hang::LeaderDisk | Hang::CacheDisk | Hang::PackageDisk => {
                if self == Hang::LeaderDisk {
                    site.cluster.transfer_leader(DISK_NODE).await;
                }
                let frozen = site.disk.as_ref().expect("a disk").freeze();
                ended_by(|| drop(frozen))
            }
            Hang::Bucket => {
                site.s3.signal("STOP");
                ended_by(|| site.s3.signal("CONT"))
            }
            Hang::Dns => {
                let bucket = site.named_bucket.as_ref().expect("a named bucket");
                bucket.set_resolvable(false);
                ended_by(|| bucket.set_resolvable(true))
            }
            Hang::Upstream => {
                site.upstream.reply("/", Reply::silence());
                ended_by(|| site.upstream.recover())
            }
            Hang::Provider => {
                // Only nodes call this path. A browser that waits for the provider tests nothing.
                site.provider.reply("/token", Reply::silence());
                site.issuer.reply("/", Reply::silence());
                ended_by(|| {
                    site.provider.recover();
                    site.issuer.recover();
                })
            }
            Hang::Webhook | Hang::Traces => {
                let receiver = if self == Hang::Webhook { &site.webhook } else { &site.collector };
                receiver.reply(Some(Reply::silence()));
                ended_by(|| receiver.reply(None))
            }
            Hang::Log => freeze(site.log_readers.iter().collect()),
            Hang::LeaderBucket
            | Hang::FollowerBucket
            | Hang::LeaderPackets
            | Hang::FollowerPackets
            | Hang::LeaderReads
            | Hang::FollowerReads => {
                let (fault, place) = self.node_fault().expect("a fault of one node");
                fault.begin(site, place).await
            }
        }
    }

    /// Lets requests run into the hang, and returns when the nodes and the balancer have reacted. No node has a copy of `uncached`.
    pub(super) async fn settle(self, site: &Site, uncached: &str) {
        let (cluster, first) = (&site.cluster, site.cluster.admin_at(0));
        let file = format!("/api/v1/crates/{uncached}/1.0.0/download");
        match self {
            Hang::Follower | Hang::Leader => wait_for_failover(site, self.frozen_nodes()).await,
            Hang::BothFollowers | Hang::LeaderAndFollower => {
                let last = site.nodes_except(self.frozen_nodes())[0];
                wait_until("no node is ready", async || !last.ready().await).await;
                let known = async || last.metric("cratekeeper_raft_leader_known").await;
                wait_until("it knows no leader", async || known().await == Some(0.0)).await;
                wait_for_balancer(site, 503).await;
            }
            Hang::FollowerDisk | Hang::LeaderDisk => {
                let node = &cluster.nodes[DISK_NODE];
                wait_for_metric(node, "cratekeeper_disk_stalled", 1.0).await;
                assert_ne!(node.metric("cratekeeper_search_sequence").await, Some(0.0));
                wait_until("it is not ready", async || !node.ready().await).await;
                wait_for_failover(site, &[DISK_NODE]).await;
            }
            Hang::LeaderBucket
            | Hang::FollowerBucket
            | Hang::LeaderPackets
            | Hang::FollowerPackets
            | Hang::LeaderReads
            | Hang::FollowerReads => {
                let (fault, place) = self.node_fault().expect("a fault of one node");
                fault.settle(cluster, place, uncached).await;
                wait_for_failover(site, &[place]).await;
            }
            Hang::CacheDisk => {
                let download = async |node: &Node| {
                    node.client(&cluster.admin_token).get(&file).await.expect_ok(&file);
                    wait_for_metric(node, "cratekeeper_disk_cache_write_failures_total", 1.0).await;
                };
                join_all(cluster.nodes.iter().map(download)).await;
            }
            Hang::PackageDisk => {
                for node in &cluster.nodes {
                    wait_until("it reports the hang", async || !node.probe("/readyz/write").await)
                        .await;
                }
            }
            Hang::Bucket | Hang::Dns => {
                for _ in 0..2 {
                    crowd(&first, |_| file.clone()).await;
                }
                let threads = cluster.nodes[0].metric("process_threads").await.expect("a metric");
                assert!(threads < CROWD as f64, "{self:?}: {threads} threads");
            }
            Hang::Upstream => crowd(&first, |it| mirrored_index_path(&format!("public{it}"))).await,
            Hang::Provider => {
                let token = site.issuer.job_token(json!({"sub": "job"}), &cluster.public_url);
                crowd(&first.with_token(&token), |_| CONFIG.to_owned()).await;
            }
            Hang::Webhook => {
                let age = r#"cratekeeper_webhook_oldest_event_seconds{webhook="ci"}"#;
                wait_for_metric(&cluster.nodes[0], age, 15.0).await;
            }
            Hang::Log => crowd(&first, |_| CONFIG.to_owned()).await,
            Hang::Traces => {
                wait_until("an export hangs", async || {
                    site.collector.messages().iter().any(|it| !it.accepted)
                })
                .await;
                crowd(&first, |_| CONFIG.to_owned()).await;
            }
        }
    }
}

fn freeze(processes: Vec<&Process>) -> HangGuard<'_> {
    let signal = move |name: &str| processes.iter().for_each(|process| process.signal(name));
    signal("STOP");
    ended_by(move || signal("CONT"))
}

/// Sends many requests at the same time. Each must get an answer, which may be an error.
async fn crowd(client: &Client, path: impl Fn(usize) -> String) {
    join_all((0..CROWD).map(async |number| client.get(&path(number)).await)).await;
}

async fn wait_for_metric(node: &Node, name: &str, minimum: f64) {
    wait_until(name, async || node.metric(name).await.expect(name) >= minimum).await;
}

async fn wait_for_failover(site: &Site, failed: &[usize]) {
    for node in site.nodes_except(failed) {
        wait_until("the others accept changes", async || node.probe("/readyz/write").await).await;
    }
    wait_for_balancer(site, 200).await;
}

/// Waits until the balancer sends no more requests to nodes that hang.
async fn wait_for_balancer(site: &Site, status: u16) {
    let client = site.cluster.admin().with_timeout(Duration::from_secs(1));
    wait_until("the balancer has noticed", async || {
        let answers =
            join_all((0..9).map(|_| client.try_send(Method::GET, CONFIG, None, &[]))).await;
        answers.into_iter().all(|sent| sent.is_ok_and(|answer| answer.status == status))
    })
    .await;
}
