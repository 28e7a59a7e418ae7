//! A running node with a fault of its own gives way. One that is only slow, or shares its fault with all others, does not.

use std::net::Ipv4Addr;
use std::time::{Duration, Instant};

use cratekeeper_tests::lab::{self, Cut, FaultyStore, StoreFault};
use cratekeeper_tests::{
    Cluster, Node, Package, S3Server, Scratch, Setup, figure, wait_until, wait_until_within,
};

const GIVES_WAY_WITHIN: Duration = Duration::from_secs(80);
/// Longer than a node needs to find a fault, and to give way.
const WATCHED_FOR: Duration = Duration::from_secs(50);

/// Three nodes, each with its own way to the bucket.
pub(crate) struct Site {
    cluster: Cluster,
    stores: Vec<FaultyStore>,
    _s3: S3Server,
}

impl Site {
    pub(crate) async fn start(scratch: Scratch, setup: Setup) -> Site {
        let (s3, mut stores) = (S3Server::start(&scratch).await, Vec::new());
        for _ in 0..3 {
            stores.push(FaultyStore::in_front_of(&s3.endpoint(), Ipv4Addr::LOCALHOST).await);
        }
        let divert = |cluster: &mut Cluster| {
            for (node, store) in cluster.nodes.iter_mut().zip(&stores) {
                node.set("tarballs.endpoint", store.endpoint());
            }
        };
        let cluster = setup.store(s3.store()).start_in_with(scratch, divert).await;
        cluster.transfer_leader(0).await;
        Site { cluster, stores, _s3: s3 }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn long_loss_of_the_bucket_ends_a_leadership() {
    refuse_the_leader(Site::start(Scratch::new(), Setup::nodes(3)).await).await;
}

pub(crate) async fn refuse_the_leader(mut site: Site) {
    site.stores[0].fails(StoreFault::Forbidden);
    wait_until_replaced(&site.cluster).await;
    site.stores[0].fails(StoreFault::None);
    site.cluster.nodes[0].wait_ready().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn long_delays_and_shared_outages_of_the_bucket_leave_all_ready() {
    let site = Site::start(Scratch::new(), Setup::nodes(3)).await;
    let (slow, hung) = (StoreFault::Slow(Duration::from_secs(4)), StoreFault::Slow(WATCHED_FOR));
    for faults in [
        [slow, StoreFault::None, StoreFault::None],
        [StoreFault::Down, hung, hung],
        [StoreFault::None; 3],
    ] {
        site.stores.iter().zip(faults).for_each(|(store, fault)| store.fails(fault));
        let began = Instant::now();
        wait_until("a node could have given way", async || {
            for node in &site.cluster.nodes {
                assert!(node.ready().await, "{} is not ready with {faults:?}", node.name);
            }
            began.elapsed() > WATCHED_FOR
        })
        .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_starting_node_that_cannot_write_waits_unless_idle_nodes_cannot_either() {
    let mut site = Site::start(Scratch::new(), Setup::nodes(3)).await;
    site.cluster.nodes[2].kill();
    site.stores[2].fails(StoreFault::ReadOnly);
    site.cluster.nodes[2].start();

    let node = &mut site.cluster.nodes[2];
    node.wait_alive().await;
    wait_until("only its writes keep it from being ready", async || {
        let probe = node.ops_client().get("/readyz").await;
        probe.expect_status(503);
        probe.text().contains("cannot write to its blob storage")
    })
    .await;

    site.stores.iter().for_each(|store| store.fails(StoreFault::ReadOnly));
    node.wait_ready().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn long_loss_of_large_packets_ends_a_leadership() {
    if lab::is_available() && lab::isolate() {
        lose_large_packets(start_in_networks(Scratch::new(), Setup::nodes(3)).await).await;
    }
}

pub(crate) async fn start_in_networks(scratch: Scratch, setup: Setup) -> Cluster {
    setup.in_networks(lab::bridge().expect("faults can be injected")).start_in(scratch).await
}

pub(crate) async fn lose_large_packets(mut cluster: Cluster) {
    cluster.transfer_leader(0).await;
    let leader = cluster.nodes[0].network();
    let both_ways = |peer: &Node| {
        [Cut::large_packets(leader, peer.network()), Cut::large_packets(peer.network(), leader)]
    };
    let cuts: Vec<_> = cluster.nodes[1..].iter().map(both_ways).collect();

    let features: String = (0..200).map(|number| format!("feature-{number} = []\n")).collect();
    let large = Package::new("large", "1.0.0").tables(&format!("[features]\n{features}"));
    let impatient = cluster.admin_at(0).with_timeout(Duration::from_secs(2));
    assert!(impatient.try_publish(large.frame()).await.is_err(), "the entry is not stuck");
    wait_until_replaced(&cluster).await;

    drop(cuts);
    cluster.nodes[0].wait_ready().await;
    cluster.one_history().await;
}

async fn wait_until_replaced(cluster: &Cluster) {
    let (first, began) = (&cluster.nodes[0], Instant::now());
    // The old leader may never hear of its successor, because a TLS handshake needs large packets.
    let leads = async |node: usize| {
        cluster.nodes[node].metric("cratekeeper_raft_is_leader").await == Some(1.0)
    };
    wait_until_within("the leader gives way", GIVES_WAY_WITHIN, async || {
        !first.ready().await && (leads(1).await || leads(2).await)
    })
    .await;
    cluster.admin_at(1).publish(&Package::new("after", "1.0.0")).await.expect_ok("a publish");
    figure("a leader with a fault is replaced after, s", began.elapsed().as_secs());
}
