//! The command line adds and removes nodes, and a node that lost its volume rejoins as a new member.

use cratekeeper_tests::{Cluster, Package, Setup, Workload, assert_nothing_lost, wait_until};
use serde_json::Value;

#[tokio::test(flavor = "multi_thread")]
async fn one_node_grows_to_five_and_shrinks_again() {
    let setup = Setup::nodes(1).set("node.drain_linger_seconds", 0);
    let mut cluster = setup.start().await;
    let publisher = cluster.admin().publisher("steady").await;
    let workload = Workload::start(&publisher, 2);
    workload.progress(20).await;
    for count in 2..=5 {
        let address = {
            let node = cluster.add_node();
            node.set("cluster.peers", toml::Value::Array(Vec::new()));
            node.start();
            node.wait_alive().await;
            node.peer.to_string()
        };
        cluster.cli("cluster join").arg(&address).ok().await;
        cluster.wait_voters(count).await;
        workload.progress(20).await;
    }
    let acknowledged = workload.finish().await;
    cluster.one_history().await;
    assert_nothing_lost(&cluster, &acknowledged).await;

    // Keep the first node, because the public URL points to it.
    for count in [4, 3, 2, 1] {
        let id = id_of(&cluster, &cluster.nodes[count].name).await;
        cluster.cli("cluster remove").arg(id.to_string()).ok().await;
        cluster.nodes[count].kill();
        cluster.nodes.truncate(count);
        cluster.wait_voters(count).await;
    }
    let answer = cluster.admin().publish(&Package::new("alone-again", "1.0.0")).await;
    answer.expect_ok("a publish on the node that is left");
    assert_nothing_lost(&cluster, &acknowledged).await;
    let history = cluster.admin().history().await;
    let authors = |kind: &str| -> Vec<Value> {
        let events = history.iter().filter(|event| event["type"] == kind);
        events.map(|event| event["actor"]["login"].clone()).collect()
    };
    // The first node has founded the cluster.
    assert_eq!(authors("node_admitted")[1..], ["admin"; 4]);
    assert_eq!(authors("node_removed"), ["admin"; 4]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_single_node_can_change_its_name_and_address() {
    let mut cluster = Setup::nodes(1).start().await;
    let port = cluster.nodes[0].peer.port();
    let address = format!("localhost:{port}");
    let node = &mut cluster.nodes[0];
    node.stop().await;
    node.set("peer.advertise", address.as_str());
    node.set("node.name", "renamed");
    node.start_and_wait().await;
    wait_until("it has moved", async || {
        let members = cluster.admin().cluster().await["members"].take();
        members[0]["address"] == *address && members[0]["name"] == "renamed"
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn refuses_to_found_over_an_existing_store() {
    let mut cluster = Setup::nodes(1).start().await;
    let answer = cluster.admin().publish(&Package::new("precious", "1.0.0")).await;
    answer.expect_ok("a publish");
    let node = &mut cluster.nodes[0];
    node.stop().await;
    node.start_and_wait().await;
    node.stop().await;
    node.wipe();
    node.start();
    wait_until("it refuses", async || node.exited().is_some()).await;
    let said = node.said();
    for part in ["bootstrapped earlier", "cratekeeper restore", "empty store"] {
        assert!(said.contains(part), "it did not say {part:?}:\n{said}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_without_its_directory_rejoins_with_a_new_id() {
    let mut cluster = Setup::nodes(3).balanced().quick_elections().start().await;
    let publisher = cluster.admin().publisher("steady").await;
    let workload = Workload::start(&publisher, 2);
    workload.progress(20).await;
    let mut ids: Vec<u64> = ids(&cluster).await;
    for place in [2, 0] {
        cluster.nodes[place].kill();
        cluster.nodes[place].wipe();
        // The founder must not found a second cluster. Its disk is empty, but the cluster still exists.
        let others: Vec<String> = (0..3)
            .filter(|other| *other != place)
            .map(|other| cluster.nodes[other].peer.to_string())
            .collect();
        cluster.nodes[place].set("cluster.peers", others);
        cluster.nodes[place].set("cluster.start", "join");
        cluster.nodes[place].start_and_wait().await;
        cluster.wait_voters(3).await;
        let id = id_of(&cluster, &cluster.nodes[place].name).await;
        assert!(!ids.contains(&id), "the id {id} was given out before: {ids:?}");
        ids.push(id);
        workload.progress(20).await;
    }
    let acknowledged = workload.finish().await;
    cluster.one_history().await;
    assert_nothing_lost(&cluster, &acknowledged).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_founder_with_an_empty_disk_does_not_found_a_second_cluster() {
    let mut cluster = Setup::nodes(1).start().await;
    let answer = cluster.admin().publish(&Package::new("once", "1.0.0")).await;
    answer.expect_ok("a publish");
    cluster.nodes[0].kill();
    cluster.nodes[0].wipe();
    cluster.nodes[0].set("cluster.id", "another");
    cluster.nodes[0].start();
    let ended = cratekeeper_tests::wait_for("the node refuses to found", async || {
        cluster.nodes[0].exited()
    })
    .await;
    assert!(!ended.success());
    let said = cluster.nodes[0].said();
    assert!(said.contains("tests"), "it names the cluster that the tarballs belong to:\n{said}");
}

async fn members(cluster: &Cluster) -> Vec<Value> {
    let place = cluster.leader().await;
    let state = cluster.admin_at(place).cluster().await;
    state["members"].as_array().cloned().expect("a list of members")
}

async fn ids(cluster: &Cluster) -> Vec<u64> {
    let members = members(cluster).await;
    members.iter().filter_map(|member| member["node"].as_u64()).collect()
}

async fn id_of(cluster: &Cluster, name: &str) -> u64 {
    let members = members(cluster).await;
    let named = members.iter().find(|member| member["name"] == name);
    named.and_then(|member| member["node"].as_u64()).expect("a member of that name")
}
