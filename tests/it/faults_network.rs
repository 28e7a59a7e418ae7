//! Networks that drop packets, delay them or are partitioned. The side with the majority continues, the other side acknowledges nothing,
//! and no leader is replaced without need.

use std::time::{Duration, Instant};

use cratekeeper_tests::lab::{Coverage, Cut, Link, Narrow, Weather, rounds};
use cratekeeper_tests::{
    CargoAtWork, Client, Ground, Namespace, Package, Setup, Workload, assert_nothing_lost, figure,
    longest_gap, wait_until, within,
};

const CLIENTS: usize = 4;

/// Returns the current term, which grows with every change of leader.
async fn term(client: &Client) -> u64 {
    let state = client.cluster().await;
    state["term"].as_u64().expect("a node knows its term")
}

fn networks(ground: &Ground, places: &[usize]) -> Vec<usize> {
    let all = 0..ground.cluster.nodes.len();
    all.filter(|place| !places.contains(place)).collect()
}

fn spaces<'a>(ground: &'a Ground, places: &[usize]) -> Vec<&'a Namespace> {
    let network = |place: &usize| ground.cluster.nodes[*place].network();
    places.iter().map(network).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_in_a_minority_acknowledges_nothing() {
    let name = "partitioned_leader";
    let Some(mut ground) = Ground::prepare(name, Setup::nodes(5)).await else {
        return;
    };
    let kinds = ["leader alone cut off", "leader in a minority of two"];
    let mut coverage = Coverage::demanding(&kinds).noted_in(ground.recorder());
    let mut gaps = Vec::new();
    for round in rounds(2) {
        let kind = kinds[round % 2];
        let leader = ground.cluster.leader().await;
        let minority: Vec<usize> = match round % 2 {
            0 => vec![leader],
            _ => vec![leader, (leader + 1) % 5],
        };
        let majority = networks(&ground, &minority);
        let token = ground.publisher.token().to_owned();
        let inside = ground.cluster.nodes[minority[0]].client(&token);
        let outside = ground.cluster.nodes[majority[0]].client(&token);
        let workload = Workload::start(&outside, CLIENTS);
        workload.progress(10).await;

        let cut = Cut::between(&spaces(&ground, &minority), &spaces(&ground, &majority));
        coverage.injected(kind);
        // The old leader can no longer commit what it accepts from now on.
        let vain = Package::new("in-vain", &format!("1.{round}.0"));
        let held = tokio::spawn({
            let frame = vain.frame();
            async move { inside.try_publish(frame).await }
        });
        workload.progress(40).await;
        drop(cut);
        let acknowledged = workload.finish().await;
        gaps.push(longest_gap(&acknowledged));
        // When the node finds the new leader, it sends the same command there. The publish may therefore succeed after all.
        let held = held.await.expect("a publish ends without a panic");
        if let Ok(answer) = held {
            assert!([200, 503].contains(&answer.status), "{}", answer.text());
        }
        ground.heals(5).await;
        assert_nothing_lost(&ground.cluster, &acknowledged).await;
    }
    ground.sound().await;
    let longest = gaps.iter().max().copied().unwrap_or_default();
    figure("publish gap of the majority after a partition, longest, ms", longest.as_millis());
    coverage.finish();
    assert!(longest <= within(Duration::from_secs(4)), "the majority stood still for {longest:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn one_way_network_failures_do_not_cause_repeated_elections() {
    let name = "one_way";
    let Some(mut ground) = Ground::prepare(name, Setup::nodes(3)).await else {
        return;
    };
    let kinds = [
        "a follower hears nothing from the leader",
        "the leader hears nothing from a follower",
        "two followers do not hear each other",
    ];
    let mut coverage = Coverage::demanding(&kinds).noted_in(ground.recorder());
    let cargo = CargoAtWork::fetching(&ground.cluster).await;
    for _ in rounds(1) {
        for kind in kinds {
            let leader = ground.cluster.leader().await;
            // A change sent to the node with the cut connection waits until the network is back, so the workload uses the leader.
            let client = ground.cluster.nodes[leader].client(ground.publisher.token());
            let workload = Workload::start(&client, CLIENTS);
            let (one, two) = ((leader + 1) % 3, (leader + 2) % 3);
            let admin = ground.cluster.admin_at(two);
            let before = term(&admin).await;
            let cut = {
                let network = |place: usize| ground.cluster.nodes[place].network();
                match kind {
                    "a follower hears nothing from the leader" => {
                        Cut::one_way(network(leader), network(one))
                    }
                    "the leader hears nothing from a follower" => {
                        Cut::one_way(network(one), network(leader))
                    }
                    _ => Cut::between(&[network(one)], &[network(two)]),
                }
            };
            coverage.injected(kind);
            let began = Instant::now();
            while began.elapsed() < Duration::from_secs(8) {
                workload.progress(5).await;
            }
            let passed = term(&admin).await - before;
            assert!(passed <= 1, "{kind}: {passed} terms passed in ten seconds");
            drop(cut);
            ground.heals(3).await;
            let acknowledged = workload.finish().await;
            assert_nothing_lost(&ground.cluster, &acknowledged).await;
        }
    }
    figure(
        "cargo fetches over links that fail in one direction, none failed",
        cargo.finish().await,
    );
    ground.sound().await;
    coverage.finish();
}

#[tokio::test(flavor = "multi_thread")]
async fn clients_cut_off_from_one_node_are_served_by_others() {
    let name = "cut_clients";
    let Some(mut ground) = Ground::prepare(name, Setup::nodes(3)).await else {
        return;
    };
    let kinds = ["clients cut from the leader", "balancer cut from one node"];
    let mut coverage = Coverage::demanding(&kinds).noted_in(ground.recorder());
    let cargo = CargoAtWork::fetching(&ground.cluster).await;
    for kind in kinds {
        let leader = ground.cluster.leader().await;
        let at = ground.cluster.nodes[leader].network();
        let bridge = ground.cluster.bridge.as_ref().expect("there are networks");
        let port = ground.cluster.nodes[leader].http.port();
        let cut = match kind {
            "clients cut from the leader" => Cut::port(bridge.gateway(), at, port),
            _ => {
                let balancer = ground.cluster.balancer.as_ref();
                let balancer = balancer.expect("there is a balancer").network();
                Cut::between(&[balancer], &[at])
            }
        };
        coverage.injected(kind);
        let token = ground.publisher.token();
        let follower = ground.cluster.nodes[(leader + 1) % 3].client(token);
        balancer_notices(&ground.publisher).await;
        for client in [&follower, &ground.publisher] {
            let workload = Workload::start(client, CLIENTS);
            workload.progress(20).await;
            let acknowledged = workload.finish().await;
            let gap = longest_gap(&acknowledged);
            assert!(gap < within(Duration::from_secs(8)), "{kind}: nothing for {gap:?}");
        }
        drop(cut);
        ground.heals(3).await;
    }
    figure("cargo fetches while a node was out of reach, none failed", cargo.finish().await);
    coverage.finish();
}

/// Waits until the balancer has noticed that a node is unreachable. Until then it loses requests on its open connections to that node: it
/// waits for the responses until its timeout, and so does the client.
async fn balancer_notices(client: &Client) {
    wait_until("the balancer has noticed", async || {
        for _ in 0..12 {
            let asking = client.get("/index/config.json");
            let answered = tokio::time::timeout(Duration::from_millis(500), asking).await;
            if answered.is_err() {
                return false;
            }
        }
        true
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn degraded_networks_lose_no_writes() {
    let name = "bad_weather";
    let Some(mut ground) = Ground::prepare(name, Setup::nodes(3)).await else {
        return;
    };
    let kinds = [
        "30 % loss at a follower",
        "30 % loss at the leader",
        "100 ± 50 ms between all nodes",
        "connections between nodes reset",
        "1 Mbit/s at a follower",
    ];
    let mut coverage = Coverage::demanding(&kinds).noted_in(ground.recorder());
    let workload = Workload::start(&ground.publisher, CLIENTS);
    for _ in rounds(1) {
        for kind in kinds {
            workload.progress(10).await;
            let leader = ground.cluster.leader().await;
            let follower = (leader + 1) % 3;
            let bad = weather(&ground, kind, leader, follower).await;
            coverage.injected(kind);
            workload.progress(20).await;
            drop(bad);
            ground.heals(3).await;
        }
    }
    let acknowledged = workload.finish().await;
    ground.sound().await;
    assert_nothing_lost(&ground.cluster, &acknowledged).await;
    coverage.finish();
}

#[expect(dead_code, reason = "kept for what happens when they are dropped")]
enum Bad {
    Cut(Cut),
    Links(Vec<Link>),
    Narrow(Narrow),
}

async fn weather(ground: &Ground, kind: &str, leader: usize, follower: usize) -> Bad {
    let network = |place: usize| ground.cluster.nodes[place].network();
    match kind {
        "30 % loss at a follower" => Bad::Cut(Cut::loss(&[network(follower)], 30)),
        "30 % loss at the leader" => Bad::Cut(Cut::loss(&[network(leader)], 30)),
        "1 Mbit/s at a follower" => Bad::Narrow(Narrow::link(network(follower), "1mbit")),
        _ => {
            let bridge = ground.cluster.bridge.as_ref().expect("there are networks");
            let slow = Weather {
                delay: Duration::from_millis(if kind.contains("reset") { 0 } else { 75 }),
                jitter: Duration::from_millis(if kind.contains("reset") { 0 } else { 75 }),
            };
            let mut links = Vec::new();
            for from in 0..3 {
                for to in (0..3).filter(|to| *to != from) {
                    let to = ground.cluster.nodes[to].peer;
                    links.push(Link::slow(bridge, network(from), to, slow).await);
                }
            }
            if kind.contains("reset") {
                ground.publisher.publish(&Package::new("over-links", "1.0.0")).await;
                for link in &links {
                    link.break_connections();
                }
            }
            Bad::Links(links)
        }
    }
}
