//! Errors that appear after a power failure or an exit at a bad moment. No acknowledged write is missing, each term has one leader, and
//! the logs match.

use std::time::Duration;

use cratekeeper_tests::{
    Cluster, Package, Setup, Workload, assert_nothing_lost, wait_for_within, wait_until_within,
};
use futures::FutureExt;

use super::{Detector, Stage, agree};
use crate::kill_points::leave_a_tail;

pub(super) const DETECTORS: &[Detector] = &[
    Detector {
        name: "power cuts of one node under load",
        scenario: |stage| power_cuts(stage).boxed_local(),
        mutations: &[
            ("acknowledge-before-sync", "ended"),
            ("snapshot-not-synced", "is corrupt"),
            ("small-files-not-synced", "ended"),
        ],
    },
    Detector {
        name: "a follower that ends before it has written a batch",
        scenario: |stage| ends_before_the_batch(stage).boxed_local(),
        mutations: &[("applied-outside-the-batch", "ended")],
    },
    Detector {
        name: "a power cut between a vote and the next entry",
        scenario: |stage| power_cut_after_a_vote(stage).boxed_local(),
        mutations: &[("vote-not-synced", "two leaders in term")],
    },
    Detector {
        name: "an election on slow disks",
        scenario: |stage| election_on_slow_disks(stage).boxed_local(),
        mutations: &[("slow-votes-not-awaited", "a new leader")],
    },
    Detector {
        name: "a deposed leader that restarts twice",
        scenario: |stage| deposed(stage).boxed_local(),
        mutations: &[("truncated-in-memory-only", "ended")],
    },
];

async fn power_cuts(stage: Stage) {
    let setup = Setup::nodes(1).set("cluster.snapshot_entries", 40).set("cluster.keep_entries", 5);
    let mut cluster = stage.start(setup).await;
    let publisher = cluster.admin().publisher("steady").await;
    let workload = Workload::start(&publisher, 4);
    for _ in 0..2 {
        workload.progress(60).await;
        cluster.cli("cluster snapshot").ok().await;
        cluster.nodes[0].cut_power();
        let said_before = cluster.nodes[0].said().len();
        cluster.nodes[0].start_and_wait().await;
        assert_whole(&cluster, said_before).await;
    }
    workload.progress(5).await;
    let acknowledged = workload.finish().await;
    agree(&mut cluster).await;
    assert_nothing_lost(&cluster, &acknowledged).await;
}

/// After its start, a node reads all its data. The power failure must not have corrupted any of it.
async fn assert_whole(cluster: &Cluster, said_before: usize) {
    let read = ["all data is intact", "damaged", "corrupt"];
    let said = wait_for_within("it has read all", Duration::from_secs(30), async || {
        let said = cluster.nodes[0].said().split_off(said_before);
        read.iter().any(|words| said.contains(words)).then_some(said)
    });
    let said = said.await;
    let damaged = said.lines().find(|line| line.contains("damaged") || line.contains("corrupt"));
    assert_eq!(damaged, None, "something is corrupt");
}

async fn ends_before_the_batch(stage: Stage) {
    let mut cluster = stage.start(Setup::nodes(3)).await;
    let publisher = cluster.admin().publisher("steady").await;
    let workload = Workload::start(&publisher, 3);
    workload.progress(10).await;
    let place = (cluster.leader().await + 1) % 3;
    cluster.nodes[place].abort_at("apply-before-write").await;
    ends(&mut cluster, place).await;
    cluster.nodes[place].disarm().await;
    cluster.nodes[place].start_and_wait().await;
    workload.progress(20).await;
    let acknowledged = workload.finish().await;
    agree(&mut cluster).await;
    assert_nothing_lost(&cluster, &acknowledged).await;
}

async fn ends(cluster: &mut Cluster, place: usize) {
    let within = Duration::from_secs(60);
    wait_until_within("it passes the point", within, async || {
        cluster.nodes[place].exited().is_some()
    })
    .await;
    cluster.nodes[place].kill();
}

/// A node votes for another one, receives its first entry and loses power. The third node, which received nothing, is elected next.
async fn power_cut_after_a_vote(stage: Stage) {
    let mut cluster = stage.start(Setup::nodes(3)).await;
    let voter = (cluster.leader().await + 2) % 3;
    // The long timeout makes this node vote for others instead of becoming a candidate.
    cluster.nodes[voter].kill();
    cluster.nodes[voter].set("cluster.election_min_ms", 4000);
    cluster.nodes[voter].set("cluster.election_max_ms", 5000);
    cluster.nodes[voter].start_and_wait().await;
    let first = cluster.leader().await;
    assert!(first != voter, "it does not ask for votes");
    let next = 3 - first - voter;
    cluster.nodes[voter].abort_at("log-before-write").await;
    cluster.nodes[first].kill();
    ends(&mut cluster, voter).await;
    let elected = leads_in(&cluster, next).await;
    cluster.nodes[next].kill();
    cluster.nodes[voter].cut_power();
    cluster.nodes[voter].disarm().await;
    cluster.nodes[first].start();
    cluster.nodes[voter].start();
    let leader = cluster.leader().await;
    let now = leads_in(&cluster, leader).await;
    assert!(elected != now || leader == next, "two leaders in term {now}");
    assert!(elected < now, "terms went back from {elected} to {now}");
}

/// The only node that stands for election needs the vote of one with a slower disk.
async fn election_on_slow_disks(stage: Stage) {
    let sync = Duration::from_secs(2);
    let mut cluster = stage.start(Setup::nodes(3)).await;
    let first = cluster.leader().await;
    let (candidate, voter) = ((first + 1) % 3, (first + 2) % 3);
    cluster.nodes[voter].kill();
    // Its lease ends after five seconds, and it would stand for election only after another four.
    cluster.nodes[voter].set("cluster.election_min_ms", 4000);
    cluster.nodes[voter].set("cluster.election_max_ms", 5000);
    cluster.nodes[voter].start_and_wait().await;
    cluster.transfer_leader(first).await;
    let slow = format!("log-before-sync=sleep({})", sync.as_millis());
    cluster.nodes[voter].hold_up(&slow).await;

    cluster.nodes[first].kill();
    let limit = Duration::from_secs(10) + 10 * sync;
    wait_until_within("a new leader", limit, async || {
        cluster.nodes[candidate].probe("/readyz/write").await
    })
    .await;
}

/// Waits until the node leads, and returns its term. Without a majority, only its metrics say that it leads.
async fn leads_in(cluster: &Cluster, place: usize) -> u64 {
    let node = &cluster.nodes[place];
    let what = format!("{} leads", node.name);
    wait_until_within(&what, Duration::from_secs(30), async || {
        node.metric("cratekeeper_raft_is_leader").await == Some(1.0)
    })
    .await;
    let state = cluster.admin_at(place).cluster().await;
    state["term"].as_u64().expect("a node has a term")
}

async fn deposed(stage: Stage) {
    let mut cluster = stage.start(Setup::nodes(3)).await;
    let publisher = cluster.admin().publisher("steady").await;
    let leader = cluster.leader().await;
    leave_a_tail(&mut cluster, leader, &publisher, 6).await;
    for version in ["1.0.0", "1.1.0"] {
        cluster.nodes[leader].start_and_wait().await;
        let at = cluster.leader().await;
        let client = cluster.nodes[at].client(publisher.token());
        let package = Package::new("later", version);
        client.publish(&package).await.expect_ok("a publish");
        agree(&mut cluster).await;
        cluster.nodes[leader].kill();
    }
    cluster.nodes[leader].start_and_wait().await;
    agree(&mut cluster).await;
}
