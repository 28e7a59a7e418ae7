//! Copies of the nodes or of their tarball store never cost the original cluster an acknowledged publish.

use std::fs;
use std::path::Path;
use std::process::Command;

use cratekeeper_tests::{
    BEFORE_FALLBACK, Bridge, Cluster, FORMATS, FileServer, GemUpstream, GoUpstream, ImageUpstream,
    MavenUpstream, NpmPackage, NpmUpstream, Package, PypiUpstream, Setup, Upstream, lab,
    mirrored_crate_path, mirrored_index_path, mirroring_npm, small_image, wait_until,
    wait_until_within,
};
use futures::future::join_all;
use serde_json::{Value, json};

use crate::closed_registries::offline;
use crate::operator_mistakes::{copy, kill_all, publish, refuses, versions, wait_reason};

const NODES: usize = 3;

#[tokio::test(flavor = "multi_thread")]
async fn copies_of_nodes_and_store_never_lose_a_publish() {
    let Some(bridge) = lab::bridge() else { return };
    let mut cluster = Setup::nodes(NODES).quick_elections().start().await;
    publish(&cluster, 0, "kept", "1.0.0").await;
    copies_in_a_test_network_stop(&mut cluster, &bridge).await;
    a_node_with_a_copy_of_the_store_waits(&mut cluster).await;
    an_outdated_copy_of_the_store_is_reported(&mut cluster).await;
}

/// Snapshots of all machines are started in a network of their own, where they reach the same tarball store.
async fn copies_in_a_test_network_stop(cluster: &mut Cluster, bridge: &Bridge) {
    let network = bridge.attach();
    for place in 0..NODES {
        let original = &cluster.nodes[place];
        let (directory, peer) = (original.directory.clone(), original.peer);
        let copied = directory.with_extension("copy");
        copy(&directory, &copied);
        let twin = cluster.add_node();
        twin.live_in(&copied);
        twin.set("peer.listen", peer.to_string());
        twin.set("peer.advertise", peer.to_string());
        twin.start_through(&network.enter());
    }
    for twin in &mut cluster.nodes[NODES..] {
        twin.start();
    }
    // What the originals change before this would reveal that the copies are older.
    wait_until("the copies count their starts", async || {
        let mut twins = cluster.nodes[NODES..].iter();
        twins.all(|twin| {
            fs::read_to_string(twin.directory.join("STARTS")).is_ok_and(|starts| starts == "2\n")
        })
    })
    .await;
    let mut minor = 1;
    while cluster.nodes[NODES..].iter_mut().any(|twin| twin.exited().is_none()) {
        publish(cluster, minor % NODES, "kept", &format!("1.{minor}.0")).await;
        minor += 1;
    }
    for place in NODES..2 * NODES {
        let advice = ["is running with the original", "a copy of the blob storage"];
        refuses(cluster, place, &advice).await;
        cluster.nodes[place].start();
        refuses(cluster, place, &["is an older copy", "Do not delete"]).await;
    }
    cluster.nodes.truncate(NODES);
    for place in 0..NODES {
        assert_eq!(cluster.nodes[place].exited(), None, "node {place}");
        cluster.nodes[place].stop().await;
        cluster.nodes[place].start_and_wait().await;
        assert_eq!(versions(cluster, place, "kept").await, minor);
    }
}

fn use_store(cluster: &mut Cluster, place: usize, store: &Path) {
    let store = store.display().to_string();
    cluster.nodes[place].set("tarballs.directory", store);
}

/// The store is copied while the nodes run. Then one of them is restarted with the copy.
async fn a_node_with_a_copy_of_the_store_waits(cluster: &mut Cluster) {
    let [old, new] = ["tarballs", "moved"].map(|name| cluster.scratch.path().join(name));
    copy(&old, &new);
    let leader = cluster.leader().await;
    publish(cluster, leader, "late", "1.0.0").await;
    let moved = (leader + 1) % NODES;
    cluster.nodes[moved].stop().await;
    use_store(cluster, moved, &new);
    cluster.nodes[moved].start();
    let why = ["uses different blob storage than node"];
    wait_reason(cluster, moved, &why).await;
    cluster.admin_at(moved).publish(&Package::new("late", "1.1.0")).await.expect_status(503);
    publish(cluster, leader, "late", "1.1.0").await;

    // It serves what it has, and does not report the rest as lost.
    cluster.admin_at(moved).download("kept", "1.0.0").await.expect_ok("a copied tarball");
    cluster.admin_at(moved).download("late", "1.0.0").await.expect_status(503);
    let unknown = format!("/api/v1/backup/packages/{}", "0".repeat(64));
    for path in [
        &unknown,
        "/api/v1/backup/metadata",
        "/api/v1/backup/metadata/file?name=downloads/last-uses",
    ] {
        cluster.admin_at(moved).get(path).await.expect_status(503);
    }
    cluster.admin_at(leader).get(&unknown).await.expect_status(404);

    cluster.nodes[moved].stop().await;
    use_store(cluster, moved, &old);
    cluster.nodes[moved].start_and_wait().await;
    publish(cluster, moved, "late", "1.2.0").await;
}

/// All nodes are restarted with the copy, but no one has copied the newest tarballs.
async fn an_outdated_copy_of_the_store_is_reported(cluster: &mut Cluster) {
    let [old, new] = ["tarballs", "moved"].map(|name| cluster.scratch.path().join(name));
    kill_all(cluster);
    for place in 0..NODES {
        use_store(cluster, place, &new);
        cluster.nodes[place].start();
    }
    cluster.wait_voters(NODES).await;
    wait_until_within("a report", BEFORE_FALLBACK, async || {
        let status = cluster.cli("cluster status").ok().await;
        status.contains("late 1.2.0") && status.contains("replaced by an older copy")
    })
    .await;

    for entry in fs::read_dir(&old).expect("reads").flatten() {
        copy(&entry.path(), &new);
    }
    for place in 0..NODES {
        let client = cluster.admin_at(place);
        for version in ["1.0.0", "1.1.0", "1.2.0"] {
            client.download("late", version).await.expect_ok(version);
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_copy_of_the_store_is_not_used_before_it_is_compared() {
    let mut cluster = Setup::nodes(NODES).quick_elections().start().await;
    publish(&cluster, 0, "kept", "1.0.0").await;
    let [old, new] = ["tarballs", "copied"].map(|name| cluster.scratch.path().join(name));
    copy(&old, &new);
    let moved = if cluster.leader().await == 1 { 2 } else { 1 };
    cluster.nodes[moved].stop().await;
    use_store(&mut cluster, moved, &new);
    a_node_accepts_no_uploads_while_it_starts(&mut cluster, moved, &new).await;
    a_new_leader_steps_aside(&mut cluster, moved).await;
}

/// The start takes some seconds, because the record of the node does not respond.
async fn a_node_accepts_no_uploads_while_it_starts(
    cluster: &mut Cluster,
    place: usize,
    store: &Path,
) {
    let node = node_file(cluster, place);
    let incarnation = node["incarnation"].as_str().expect("an incarnation");
    let record = store.join("nodes").join(incarnation);
    fs::remove_file(&record).expect("the node has a record");
    let pipe = Command::new("mkfifo").arg(&record).status();
    assert!(pipe.expect("mkfifo runs").success());
    cluster.nodes[place].start();
    cluster.nodes[place].wait_alive().await;
    cluster.admin_at(place).publish(&Package::new("kept", "1.1.0")).await.expect_status(503);
    cluster.nodes[place].kill();
    fs::remove_file(&record).expect("the pipe can go");
}

/// The node is elected right after its start. The others continue with their store.
async fn a_new_leader_steps_aside(cluster: &mut Cluster, place: usize) {
    let node = json!({ "node": node_file(cluster, place)["node"] });
    cluster.nodes[place].start();
    wait_until("the node leads", async || {
        let asked = cluster.admin().post("/api/v1/cluster/leader", &node).await;
        asked.status == 200
    })
    .await;
    let why = ["uses different blob storage than node"];
    wait_reason(cluster, place, &why).await;
    for other in (0..NODES).filter(|other| *other != place) {
        publish(cluster, other, "kept", &format!("2.{other}.0")).await;
    }
    wait_until("another leader", async || cluster.leader().await != place).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_with_another_store_hides_no_version_and_plans_no_removal() {
    let (crates, npm) = (Upstream::start().await, NpmUpstream::start().await);
    crates.add(&Package::new("late", "1.0.0"));
    npm.add(&NpmPackage::new("early", "1.0.0"));
    npm.add(&NpmPackage::new("late", "1.0.0"));
    let setup = with_offline_mirrors(mirroring_npm(NODES, &npm)).await;
    let mut cluster = setup.set("upstream.crates-io", crates.settings()).start().await;
    let [old, new] = ["tarballs", "moved"].map(|name| cluster.scratch.path().join(name));
    let leader = cluster.leader().await;
    let admin = cluster.admin_at(leader);
    admin.get("/npm/early").await.expect_ok("a list that is in the copy");

    copy(&old, &new);
    for number in 1..=2 {
        admin.image("late").push(&format!("git-{number}"), &small_image(number)).await;
    }
    let [index, no_index] = ["late", "absent"].map(mirrored_index_path);
    let tarball = mirrored_crate_path("late", "1.0.0");
    let answers = [
        (index.as_str(), 200),
        (no_index.as_str(), 404),
        (tarball.as_str(), 200),
        ("/npm/early", 200),
        ("/npm/late", 200),
        ("/pypi/simple/absent/", 404),
        ("/maven/org/example/absent/maven-metadata.xml", 404),
        ("/go/example.net/absent/@v/list", 404),
        ("/go/sumdb/sum.example.net/tile/8/0/000", 404),
        ("/gems/info/absent", 404),
        // Two gems could have a file with this name.
        ("/gems/gems/absent-1-1.0.gem", 404),
        ("/v2/hub/library/absent/manifests/latest", 404),
        ("/upstream/debian/dists/absent/Release", 404),
        // A plan needs the times in the configurations of the images.
        ("/api/v1/package/prune-plan?id=image:late&keep=1", 200),
    ];
    for (path, status) in answers {
        assert_eq!(admin.get(path).await.status, status, "{path}");
    }

    let moved = (leader + 1) % NODES;
    cluster.nodes[moved].stop().await;
    use_store(&mut cluster, moved, &new);
    cluster.nodes[moved].set("upstream.crates-io", offline(crates.settings()));
    cluster.nodes[moved].set("upstream.npm", offline(npm.settings()));
    cluster.nodes[moved].start();
    cluster.nodes[moved].wait_alive().await;

    // The comparison takes some seconds. Answers during that time must be correct, too.
    let client = cluster.admin_at(moved);
    let names_reason = async |path: &str| {
        let answer = client.get(path).await;
        assert_eq!(answer.status, 503, "{path}");
        let reason = if path.contains("prune") { "what must stay" } else { "same blob storage" };
        answer.text().contains(reason)
    };
    let all_do = async || !join_all(answers.map(|it| names_reason(it.0))).await.contains(&false);
    wait_until("all answers name their reason", &all_do).await;
    wait_reason(&cluster, moved, &["uses different blob storage than node"]).await;
    assert!(all_do().await);

    let status = client.get("/api/v1/cluster").await.json();
    let problem = status["object_store_problem"].as_str().expect("a problem");
    assert!(!problem.contains("lacks"), "{problem}");
}

/// Serves all formats, and adds an empty mirror for each one except cargo and npm.
async fn with_offline_mirrors(setup: Setup) -> Setup {
    let upstreams = [
        ("upstream.pypi", PypiUpstream::start().await.settings()),
        ("upstream.maven", MavenUpstream::start().await.settings()),
        ("upstream.go", GoUpstream::start().await.settings()),
        ("upstream.gems", GemUpstream::start().await.settings()),
        ("upstream.hub", ImageUpstream::start().await.settings()),
        ("upstream.debian", FileServer::start().await.settings(Some("apt"))),
    ];
    let setup = setup.set("packages.formats", [&["image"][..], &FORMATS].concat());
    upstreams.into_iter().fold(setup, |setup, (key, settings)| setup.set(key, offline(settings)))
}

#[tokio::test(flavor = "multi_thread")]
async fn a_missing_tarball_never_hides_later_ones() {
    let mut cluster = Setup::nodes(1).start().await;
    publish(&cluster, 0, "lost", "1.0.0").await;
    // The nodes check 500 events at a time.
    let admin = cluster.admin();
    for _ in 0..250 {
        admin.delete("/api/v1/crates/lost/1.0.0/yank").await.expect_ok("a yank");
        let path = "/api/v1/crates/lost/1.0.0/unyank";
        admin.send(reqwest::Method::PUT, path, None).await.expect_ok("an unyank");
    }
    publish(&cluster, 0, "lost", "1.1.0").await;
    cluster.nodes[0].stop().await;
    let store = cluster.store();
    for entry in fs::read_dir(store).expect("reads").flatten() {
        // Only the directories with tarballs have such short names.
        if entry.file_name().len() == 2 {
            fs::remove_dir_all(entry.path()).expect("the tarballs can go");
        }
    }
    cluster.nodes[0].start_and_wait().await;
    wait_until_within("a report", BEFORE_FALLBACK, async || {
        let status = cluster.cli("cluster status").ok().await;
        status.contains("lost 1.0.0") && status.contains("lost 1.1.0")
    })
    .await;
}

fn node_file(cluster: &Cluster, place: usize) -> Value {
    let text = fs::read(cluster.nodes[place].directory.join("NODE")).expect("reads");
    serde_json::from_slice(&text).expect("the file is JSON")
}
