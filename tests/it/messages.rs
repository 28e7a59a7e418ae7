//! Messages that operators get after common mistakes, and the ways to name a node in a command.

use std::time::Duration;

use cratekeeper_tests::Setup;
use cratekeeper_tests::lab::{self, SmallDisk};

const ENDS_WITHIN: Duration = Duration::from_secs(30);

#[tokio::test(flavor = "multi_thread")]
async fn a_data_directory_in_use_causes_a_clear_error() {
    let mut cluster = Setup::nodes(1).start().await;
    let directory = cluster.nodes[0].directory.clone();
    let second = cluster.add_node();
    second.live_in(&directory);
    second.start();
    let ended = second.ended(ENDS_WITHIN).await;
    assert!(!ended.success());
    let said = second.said();
    assert!(said.contains(&format!("another process is using {}", directory.display())), "{said}");
    assert!(!said.contains("Resource temporarily unavailable"), "{said}");
    assert!(cluster.nodes[0].ready().await, "the first one is disturbed");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restart_on_a_full_disk_explains_what_to_do() {
    if !lab::is_available() {
        return;
    }
    let mut disk = None;
    let mut cluster = Setup::nodes(1)
        .set("node.disk_reserve_bytes", 48 << 20)
        .start_with(|cluster| {
            disk = Some(SmallDisk::mount(&cluster.nodes[0].directory, 400));
        })
        .await;
    let disk = disk.expect("it is mounted");
    let node = &mut cluster.nodes[0];
    node.kill();
    disk.fill(0);
    node.start();
    assert!(!node.ended(ENDS_WITHIN).await.success());
    let said = node.said();
    assert!(said.contains("The disk is full: enlarge it"), "{said}");

    disk.free();
    node.start_and_wait().await;
    node.kill();
}

#[tokio::test(flavor = "multi_thread")]
async fn commands_accept_names_of_nodes_and_show_names_and_ids() {
    let mut cluster = Setup::nodes(3).quick_elections().start().await;
    // Give the third node an ID that differs from the number in its name.
    cluster.nodes[2].kill();
    cluster.nodes[2].wipe();
    cluster.nodes[2].start();
    cluster.wait_voters(3).await;
    let status = cluster.admin().cluster().await;
    let members = status["members"].as_array().expect("members");
    let third = members.iter().find(|member| member["name"] == "node-3");
    let id = third.expect("it is a member")["node"].to_string();
    assert_ne!(id, "3");

    let transfer = ["cluster", "transfer-leader", "node-2"];
    let said = cluster.cli(&transfer).ok().await;
    assert!(said.contains("(`node-2`) leads"), "{said}");
    let said = cluster.cli("cluster status").ok().await;
    assert!(said.contains("), `node-2`"), "{said}");

    let unknown = cluster.cli("cluster remove node-9").fails().await;
    assert!(unknown.contains("no node has the name `node-9`"), "{unknown}");
    let gone = cluster.cli("cluster remove 99").fails().await;
    assert!(gone.contains("cannot remove node 99: "), "{gone}");

    let said = cluster.cli("cluster remove node-3").ok().await;
    assert_eq!(said, format!("removed node {id} (`node-3`)\n"));
}
