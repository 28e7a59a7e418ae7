//! Members that join, leave, lose their volume and lag behind, under load and while other nodes are killed. The remaining members lose
//! nothing, no ID is used twice, and no client of the balancer reads older data than before.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use cratekeeper_tests::lab::{Coverage, Cut, Seed, rounds};
use cratekeeper_tests::{
    CargoAtWork, Client, Cluster, Ground, Package, Setup, Workload, assert_nothing_lost, figure,
    wait_until,
};
use futures::future::join_all;
use reqwest::Method;
use tokio::task::JoinHandle;

const CLIENTS: usize = 4;

async fn id_of(cluster: &Cluster, place: usize) -> u64 {
    let state = cluster.admin_at(place).cluster().await;
    state["node"].as_u64().expect("a member has an id")
}

#[tokio::test(flavor = "multi_thread")]
async fn membership_changes_survive_killed_nodes() {
    let name = "churn";
    let Some(mut ground) = Ground::prepare(name, Setup::nodes(3).spares(2)).await else {
        return;
    };
    let kinds = ["members 3 to 5", "members 5 to 3", "killed while members change"];
    let mut coverage = Coverage::demanding(&kinds).noted_in(ground.recorder());
    let mut seed = Seed::of(name);
    let workload = Workload::start(&ground.publisher, CLIENTS);
    let cargo = CargoAtWork::start(&ground.cluster);
    let mut ids = Vec::new();
    for _ in rounds(1) {
        for place in [3, 4] {
            ground.cluster.nodes[place].start();
        }
        // The kill happens while the new nodes catch up and become voters.
        let victim = seed.below(3);
        ground.cluster.nodes[victim].kill();
        coverage.injected(kinds[2]);
        workload.progress(20).await;
        ground.cluster.nodes[victim].start();
        ground.heals(5).await;
        coverage.injected(kinds[0]);
        for place in [3, 4] {
            let id = id_of(&ground.cluster, place).await;
            assert!(!ids.contains(&id), "the id {id} was given out before");
            ids.push(id);
        }
        for (place, victim) in [(3, 4), (4, seed.below(3))] {
            let id = id_of(&ground.cluster, place).await.to_string();
            // A cluster of five or four voters tolerates one node that is down.
            ground.cluster.nodes[victim].kill();
            coverage.injected(kinds[2]);
            workload.progress(10).await;
            ground.cluster.cli("cluster remove").arg(&id).ok().await;
            ground.cluster.nodes[place].ended(Duration::from_secs(30)).await;
            ground.cluster.nodes[place].wipe();
            workload.progress(10).await;
            ground.cluster.nodes[victim].start();
            ground.heals(if place == 3 { 4 } else { 3 }).await;
        }
        coverage.injected(kinds[1]);
    }
    figure("cargo commands while members changed, none failed", cargo.finish().await);
    let acknowledged = workload.finish().await;
    ground.sound().await;
    assert_nothing_lost(&ground.cluster, &acknowledged).await;
    coverage.finish();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_being_removed_never_serves_stale_data() {
    let setup = Setup::nodes(3).spares(1).set("log.level", "warn");
    let mut cluster = setup.quick_elections().start().await;
    let publisher = cluster.admin().publisher("steady").await;
    let mut versions = [0; 4];
    for _ in rounds(2) {
        cluster.nodes[3].start_and_wait().await;
        let leaving = cluster.nodes[3].client(publisher.token());
        let id = id_of(&cluster, 3).await.to_string();
        let removal = ["cluster", "remove", &id];
        let looking = versions.iter_mut().enumerate();
        let looking =
            looking.map(|(n, versions)| publish_and_look(&publisher, &leaving, n, versions));
        tokio::join!(cluster.cli(&removal).ok(), join_all(looking));
        cluster.nodes[3].ended(Duration::from_secs(30)).await;
        cluster.nodes[3].wipe();
    }
    figure(
        "publishes looked for at a node that is being removed, none missing in what it showed",
        versions.iter().sum::<usize>(),
    );
}

/// Publishes until the node behind `leaving` has stopped. While that node returns an index file, the file must contain every acknowledged
/// version.
async fn publish_and_look(publisher: &Client, leaving: &Client, n: usize, versions: &mut usize) {
    let (name, path) = (format!("shown-{n}"), format!("/index/sh/ow/shown-{n}"));
    loop {
        *versions += 1;
        let package = Package::new(&name, &format!("0.{versions}.0"));
        publisher.publish(&package).await.expect_ok("a publish");
        match leaving.try_send(Method::GET, &path, None, &[]).await {
            Ok(shown) if shown.status == 200 => {
                assert_eq!(shown.text().lines().count(), *versions, "an older file");
            }
            Ok(refused) => refused.expect_status(503),
            Err(_) => return,
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_that_lost_its_volume_rejoins_under_load() {
    let name = "lost_volume";
    let Some(mut ground) = Ground::prepare(name, Setup::nodes(3)).await else {
        return;
    };
    let kinds = ["follower's volume lost", "leader's volume lost"];
    let mut coverage = Coverage::demanding(&kinds).noted_in(ground.recorder());
    let workload = Workload::start(&ground.publisher, CLIENTS);
    for (kind, leader) in kinds.into_iter().zip([0, 1]) {
        ground.cluster.transfer_leader(leader).await;
        workload.progress(20).await;
        let before = id_of(&ground.cluster, 1).await;
        ground.cluster.nodes[1].kill();
        ground.cluster.nodes[1].wipe();
        coverage.injected(kind);
        ground.cluster.nodes[1].start();
        ground.heals(3).await;
        let after = id_of(&ground.cluster, 1).await;
        assert!(before < after, "{kind}: it came back as {after}, after {before}");
        workload.progress(20).await;
    }
    let acknowledged = workload.finish().await;
    ground.sound().await;
    assert_nothing_lost(&ground.cluster, &acknowledged).await;
    coverage.finish();
}

#[tokio::test(flavor = "multi_thread")]
async fn the_next_leader_completes_a_change_by_joint_consensus() {
    let mut cluster = Setup::nodes(3).faulty().start().await;
    cluster.transfer_leader(0).await;
    // The leader proposes the second step when it has the answer to the first.
    cluster.nodes[0].hold_up("apply-before-answers=sleep(1500)").await;
    cluster.nodes[2].kill();
    cluster.nodes[2].wipe();
    cluster.nodes[2].start();

    wait_until("the old and the new node are both voters", async || {
        let status = cluster.admin_at(0).cluster().await;
        let members = status["members"].as_array().expect("a list");
        members.iter().filter(|member| member["role"] == "voter").count() == 4
    })
    .await;
    cluster.nodes[0].kill();
    cluster.nodes[0].disarm().await;
    cluster.nodes[0].start();

    cluster.wait_voters(3).await;
    cluster.one_history().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lagging_node_never_serves_older_index_files() {
    let name = "lagging_node";
    let Some(mut ground) = Ground::prepare(name, Setup::nodes(3)).await else {
        return;
    };
    let kinds = ["node behind the balancer hears nothing", "rolling restart"];
    let mut coverage = Coverage::demanding(&kinds).noted_in(ground.recorder());
    let package = Package::new("load-0-0", "0.1.0");
    ground.publisher.publish(&package).await.expect_ok("a publish");
    let mut acknowledged = Vec::new();
    let readers: Vec<Reader> = (0..4).map(|_| Reader::start(&ground.publisher)).collect();
    let cargo = CargoAtWork::fetching(&ground.cluster).await;
    for round in rounds(2) {
        let leader = ground.cluster.leader().await;
        let lone = (leader + 1 + round % 2) % 3;
        // A change sent to the isolated node waits until the network is back, so the workload uses another node.
        let client = ground.cluster.nodes[leader].client(ground.publisher.token());
        let workload = Workload::start(&client, 1);
        let network = |place: usize| ground.cluster.nodes[place].network();
        let others: Vec<_> = (0..3).filter(|place| *place != lone).map(network).collect();
        let cut = Cut::between(&[network(lone)], &others);
        coverage.injected(kinds[0]);
        workload.progress(20).await;
        drop(cut);
        ground.heals(3).await;
        acknowledged.extend(workload.finish().await);
    }
    for node in &mut ground.cluster.nodes[..3] {
        node.stop().await;
        node.start_and_wait().await;
        coverage.injected(kinds[1]);
    }
    ground.heals(3).await;
    let (mut asked, mut failed) = (0, 0);
    for reader in readers {
        let read = reader.finish().await;
        asked += read.asked;
        failed += read.failed;
    }
    figure("cargo fetches among lagging nodes, none failed", cargo.finish().await);
    figure("reads through the balancer that never went back in time", asked);
    let rate = f64::from(failed) / f64::from(asked.max(1)) * 100.0;
    figure("of them without an answer, raw error rate, %", format!("{rate:.3}"));
    ground.sound().await;
    assert_nothing_lost(&ground.cluster, &acknowledged).await;
    coverage.finish();
}

/// Reads one index file repeatedly. Like cargo, it always sends the ETag of the newest file it has seen.
struct Reader {
    stop: Arc<AtomicBool>,
    reading: JoinHandle<Read>,
}

#[derive(Debug, Default)]
struct Read {
    asked: u32,
    failed: u32,
}

impl Reader {
    fn start(client: &Client) -> Reader {
        let stop = Arc::new(AtomicBool::new(false));
        let reading = tokio::spawn(read(client.clone(), stop.clone()));
        Reader { stop, reading }
    }

    async fn finish(self) -> Read {
        self.stop.store(true, Ordering::Relaxed);
        self.reading.await.expect("it never goes back in time")
    }
}

async fn read(client: Client, stop: Arc<AtomicBool>) -> Read {
    let mut read = Read::default();
    let (mut seen, mut lines) = (None::<String>, 0);
    while !stop.load(Ordering::Relaxed) {
        let headers: Vec<(&str, &str)> =
            seen.iter().map(|etag| ("if-none-match", etag.as_str())).collect();
        let path = "/index/lo/ad/load-0-0";
        let answer = client.try_send(Method::GET, path, None, &headers).await;
        read.asked += 1;
        match answer {
            Ok(answer) if answer.status == 304 => {}
            Ok(answer) if answer.status == 200 => {
                let now = answer.text().lines().count();
                assert!(lines <= now, "after {lines} versions only {now} were shown");
                lines = now;
                seen = answer.header("etag").map(str::to_owned);
            }
            _ => read.failed += 1,
        }
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    read
}
