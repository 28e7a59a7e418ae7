//! Common setup of the fault tests: nodes in separate networks behind a balancer, and clients whose calls are recorded. After a fault,
//! all nodes must have the same history within half a minute and accept the next publish. No client may see anything older than what was
//! acknowledged. In the end, everything recorded must match the history.

use std::time::{Duration, Instant};

use reqwest::Method;
use serde_json::Value;

use crate::client::{Answer, Client};
use crate::cluster::{Cluster, Setup};
use crate::effort::amount;
use crate::history::{Promises, Recorder, Traffic, TrafficSpec, assert_sound, collect};
use crate::lab;
use crate::package::Package;
use crate::scratch::figure;
use crate::wait::{wait_for_within, wait_until_within};

/// Logging each request would cost as much as answering it.
pub const FAULT_LOG_LEVEL: &str = "warn";
/// Time limit from the end of a fault until the cluster is healthy.
const HEAL_WITHIN: Duration = Duration::from_secs(30);

pub struct Ground {
    pub test: &'static str,
    pub cluster: Cluster,
    pub publisher: Client,
    /// Clients of the balancer and of all nodes that exist at the start.
    traffic: Option<Traffic>,
    markers: usize,
    slowest: Duration,
}

impl Ground {
    /// Returns `None` if the test must return; see [`lab::bridge`].
    pub async fn prepare(test: &'static str, setup: Setup) -> Option<Ground> {
        let bridge = lab::bridge()?;
        let setup = setup.quick_elections().balanced().in_networks(bridge);
        let cluster = setup.set("log.level", FAULT_LOG_LEVEL).start().await;
        Some(Ground::of(test, cluster).await)
    }

    pub async fn of(test: &'static str, cluster: Cluster) -> Ground {
        let publisher = cluster.admin().publisher("steady").await;
        let traffic = Some(Traffic::start(light(&cluster)).await);
        Ground { test, cluster, publisher, traffic, markers: 0, slowest: Duration::ZERO }
    }

    /// Call this after a fault. Checks that `voters` nodes vote, all running nodes reach the same history in time, and the next publish
    /// succeeds. Every node must then return that publish to a client that has already seen it.
    pub async fn heals(&mut self, voters: usize) {
        let began = Instant::now();
        let left = || HEAL_WITHIN.saturating_sub(began.elapsed());
        self.cluster.assert_all_run();
        self.markers += 1;
        let marker = Package::new("marker", &format!("1.{}.0", self.markers));
        let publisher = self.publisher.clone();
        wait_until_within("a publish is accepted again", left(), async || {
            let answer = publisher.try_publish(marker.frame()).await;
            answer.is_ok_and(|answer| answer.status == 200)
        })
        .await;
        self.same_everywhere(&marker.version, began).await;
        let what = format!("{voters} ready voters after the fault");
        wait_until_within(&what, left(), async || {
            for node in self.cluster.nodes.iter().filter(|node| node.running()) {
                if !node.ready().await {
                    return false;
                }
            }
            self.cluster.counts_voters(voters).await
        })
        .await;
        self.slowest = self.slowest.max(began.elapsed());
    }

    /// Every running node returns the marker, in the same bytes, to a client that has seen it on another node.
    async fn same_everywhere(&self, version: &str, began: Instant) {
        let seen = wait_for_within("a node shows the marker", HEAL_WITHIN, async || {
            let answer = self.marker_at(&self.publisher, None).await?;
            let there = answer.text().contains(&format!("\"vers\":\"{version}\""));
            there.then_some(answer)
        })
        .await;
        let etag = seen.header("etag").expect("an index file has an ETag");
        for node in self.cluster.nodes.iter().filter(|node| node.running()) {
            let client = node.client(self.publisher.token());
            let left = HEAL_WITHIN.saturating_sub(began.elapsed());
            let what = format!("{} shows what was acknowledged", node.name);
            wait_until_within(&what, left, async || {
                match self.marker_at(&client, Some(etag)).await {
                    Some(answer) if answer.status == 304 => true,
                    // A client that sends the ETag of the newer file never gets an older one.
                    Some(answer) => panic!("{} shows {}", node.name, answer.text()),
                    None => false,
                }
            })
            .await;
        }
    }

    /// Returns a 200 or 304 response, or `None` if the node cannot answer now.
    async fn marker_at(&self, client: &Client, etag: Option<&str>) -> Option<Answer> {
        let headers: Vec<(&str, &str)> = etag.iter().map(|etag| ("if-none-match", *etag)).collect();
        let path = "/index/ma/rk/marker";
        let answer = client.try_send(Method::GET, path, None, &headers).await;
        answer.ok().filter(|answer| [200, 304].contains(&answer.status))
    }

    /// Returns the recorder of the client traffic, which also records the faults.
    pub fn recorder(&self) -> Option<Recorder> {
        self.traffic.as_ref().map(|traffic| traffic.recorder().clone())
    }

    /// Call this at the end. Checks that all nodes have the same history and that every recorded response matches it. Returns the
    /// history.
    pub async fn sound(&mut self) -> Vec<Value> {
        if let Some(traffic) = self.traffic.take() {
            let history = traffic.finish().await;
            let last = collect(&self.cluster, &history).await;
            let scratch = &self.cluster.scratch;
            let promises = Promises {
                // A node that is cut off trusts tokens for 5 s.
                revoked_reads_ns: 7_000_000_000,
                ..Promises::ALWAYS
            };
            assert_sound(self.test, scratch, &history, &last, promises);
        }
        figure(
            &format!("{}: slowest healing after a fault, ms", self.test),
            self.slowest.as_millis(),
        );
        self.cluster.one_history().await
    }
}

/// Enough traffic to notice an error, but not so much that it slows down a busy machine.
fn light(cluster: &Cluster) -> TrafficSpec {
    let mut spec = TrafficSpec::of(cluster).clients(4, 3);
    spec.targets.retain(|(name, _)| {
        let node = cluster.nodes.iter().find(|node| node.name == *name);
        node.is_none_or(|node| node.running())
    });
    spec.plan.read_pause = Duration::from_millis(amount(50, 10) as u64);
    spec.plan.write_pause = Duration::from_millis(100);
    spec
}
