//! Common mistakes with data directories and tarball stores never lose an acknowledged publish.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use cratekeeper_tests::{Cluster, Package, S3Server, Scratch, Setup, wait_for, wait_until};

const STEP_TIMEOUT: Duration = Duration::from_secs(30);

pub(crate) async fn publish(cluster: &Cluster, place: usize, name: &str, version: &str) {
    cluster.admin_at(place).publish(&Package::new(name, version)).await.expect_ok("a publish");
}

pub(crate) async fn versions(cluster: &Cluster, place: usize, name: &str) -> usize {
    cluster.admin_at(place).index_lines(name).await.len()
}

pub(crate) fn kill_all(cluster: &mut Cluster) {
    cluster.nodes.iter_mut().for_each(cratekeeper_tests::Node::kill);
}

/// Gives the node an empty directory as its tarball store, as if a share were not mounted yet. Returns its path.
pub(crate) fn unmount_store(cluster: &mut Cluster, place: usize) -> PathBuf {
    let mount = cluster.scratch.path().join(format!("mount-{place}"));
    fs::create_dir(&mount).expect("the test's directory is writable");
    let text = mount.display().to_string();
    cluster.nodes[place].set("tarballs.directory", text);
    mount
}

pub(crate) fn mount_store(cluster: &Cluster, mount: &Path) {
    fs::remove_dir_all(mount).expect("the mount point can go");
    symlink(cluster.store(), mount).expect("links");
}

pub(crate) fn copy(from: &Path, to: &Path) {
    let copied = Command::new("cp").arg("-a").args([from, to]).status();
    assert!(copied.expect("cp runs").success());
}

/// Waits until the probe reports a reason that contains all `parts`.
pub(crate) async fn wait_reason(cluster: &Cluster, place: usize, parts: &[&str]) {
    let client = cluster.nodes[place].ops_client();
    let what = format!("node {place} is not ready because of {parts:?}");
    wait_until(&what, async || {
        let answer = client.try_send(reqwest::Method::GET, "/readyz", None, &[]).await;
        answer.is_ok_and(|it| it.status == 503 && parts.iter().all(|part| it.text().contains(part)))
    })
    .await;
}

/// Waits until the node exits with an error. Its log must contain all `parts`.
pub(crate) async fn refuses(cluster: &mut Cluster, place: usize, parts: &[&str]) {
    let node = &mut cluster.nodes[place];
    let status = node.ended(STEP_TIMEOUT).await;
    let log = node.said();
    assert!(!status.success(), "{log}");
    for part in parts {
        assert!(log.contains(part), "no {part:?} in:\n{log}");
    }
}

/// Runs the test with the nodes in `first` started before the others.
async fn a_lost_founder_joins(nodes: usize, first: &[usize]) {
    let mut cluster = Setup::nodes(nodes).by_ordinal().quick_elections().start().await;
    publish(&cluster, 0, "kept", "1.0.0").await;
    kill_all(&mut cluster);
    cluster.nodes[0].wipe();
    let mount = unmount_store(&mut cluster, 0);
    for place in first {
        cluster.nodes[*place].start();
        cluster.nodes[*place].wait_alive().await;
    }
    for node in cluster.nodes.iter_mut().filter(|node| !node.running()) {
        node.start();
    }
    wait_reason(&cluster, 0, &["CLUSTER", "Is the share mounted?"]).await;
    cluster.nodes[1].wait_ready().await;
    assert_eq!(versions(&cluster, 1, "kept").await, 1);

    mount_store(&cluster, &mount);
    cluster.wait_voters(nodes).await;
    publish(&cluster, 0, "kept", "1.1.0").await;
    for place in 0..nodes {
        assert_eq!(versions(&cluster, place, "kept").await, 2, "node {place}");
    }
    cluster.one_history().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_founder_without_data_or_share_never_founds_again() {
    a_lost_founder_joins(3, &[0]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lost_founder_joins_a_cluster_of_five_that_starts_late() {
    a_lost_founder_joins(5, &[0, 3]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_forgotten_restore_setting_never_replaces_live_nodes() {
    let mut cluster = Setup::nodes(3).by_ordinal().quick_elections().start().await;
    publish(&cluster, 0, "kept", "1.0.0").await;
    let backup = cluster.scratch.path().join("backup").display().to_string();
    cluster.cli("backup create --to").arg(&backup).ok().await;
    publish(&cluster, 0, "kept", "1.1.0").await;
    kill_all(&mut cluster);
    cluster.nodes[0].wipe();
    cluster.nodes[0].set("cluster.restore_from", backup);
    cluster.nodes[0].start();
    cluster.nodes[0].wait_alive().await;
    for node in &mut cluster.nodes[1..] {
        node.start();
    }
    cluster.wait_voters(3).await;
    assert_eq!(versions(&cluster, 0, "kept").await, 2);
    for node in &mut cluster.nodes {
        node.stop().await;
        node.start_and_wait().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_without_the_share_accepts_no_tarballs() {
    let mut cluster = Setup::nodes(3).quick_elections().start().await;
    publish(&cluster, 0, "kept", "1.0.0").await;
    cluster.nodes[1].stop().await;
    let mount = unmount_store(&mut cluster, 1);
    cluster.nodes[1].start();
    wait_reason(&cluster, 1, &["Is the share mounted?"]).await;
    cluster.admin_at(1).publish(&Package::new("kept", "1.1.0")).await.expect_status(503);

    mount_store(&cluster, &mount);
    cluster.nodes[1].wait_ready().await;
    publish(&cluster, 1, "kept", "1.1.0").await;
    let tarball = cluster.admin_at(0).download("kept", "1.1.0").await;
    tarball.expect_ok("a tarball that another node stored");

    // The share disappears while the node runs. An earlier start has left files in the mount point.
    fs::remove_file(&mount).expect("the link can go");
    fs::create_dir_all(mount.join("incoming")).expect("the test's directory is writable");
    cluster.admin_at(1).publish(&Package::new("kept", "1.2.0")).await.expect_status(503);
    fs::remove_dir_all(&mount).expect("the mount point can go");
    a_node_gives_way_until_its_share_is_there(&mut cluster, &mount).await;
    a_node_gives_way_while_its_store_hangs(&mut cluster, &mount).await;
}

/// The directory of node 1 is a link into a share that is not mounted yet.
async fn a_node_gives_way_until_its_share_is_there(cluster: &mut Cluster, mount: &Path) {
    cluster.nodes[1].kill();
    let share = mount.with_extension("share");
    symlink(&share, mount).expect("links");
    cluster.nodes[1].start();
    wait_reason(cluster, 1, &["cannot reach its blob storage", "is the volume mounted?"]).await;
    assert_eq!(versions(cluster, 1, "kept").await, 2);
    cluster.admin_at(1).publish(&Package::new("kept", "1.2.0")).await.expect_status(503);
    let why = cluster.nodes[1].ops_client().get("/readyz/write").await;
    why.expect_status(503);
    assert!(why.text().contains("is the volume mounted?"), "{}", why.text());

    symlink(cluster.store(), &share).expect("links");
    wait_until("uploads", async || cluster.nodes[1].probe("/readyz/write").await).await;
    publish(cluster, 1, "kept", "1.2.0").await;
}

/// Opening a pipe that no one writes to never returns, like a file on a server that is away.
async fn a_node_gives_way_while_its_store_hangs(cluster: &mut Cluster, mount: &Path) {
    cluster.nodes[1].kill();
    fs::remove_file(mount).expect("the link can go");
    fs::create_dir_all(mount.join("incoming")).expect("the test's directory is writable");
    let pipe = Command::new("mkfifo").arg(mount.join("CLUSTER")).status();
    assert!(pipe.expect("mkfifo runs").success());
    cluster.nodes[1].start();
    wait_reason(cluster, 1, &["cannot reach its blob storage", "did not respond in time"]).await;
    assert_eq!(versions(cluster, 1, "kept").await, 3);

    mount_store(cluster, mount);
    wait_until("uploads", async || cluster.nodes[1].probe("/readyz/write").await).await;
    publish(cluster, 1, "kept", "1.3.0").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_stops_even_if_its_last_write_hangs() {
    let mut cluster = Setup::nodes(1).start().await;
    let file = cluster.nodes[0].directory.join("downloads-written-until");
    assert!(Command::new("mkfifo").arg(file).status().expect("mkfifo runs").success());
    cluster.nodes[0].stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_with_the_store_of_another_cluster_does_not_start() {
    let mut cluster = Setup::nodes(1).start().await;
    publish(&cluster, 0, "kept", "1.0.0").await;
    cluster.nodes[0].stop().await;
    let mount = unmount_store(&mut cluster, 0);
    fs::write(mount.join("CLUSTER"), "another\n").expect("the test's directory is writable");
    cluster.nodes[0].start();
    refuses(&mut cluster, 0, &["belongs to the cluster `another`"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_older_copy_of_a_data_directory_never_outvotes_the_newest() {
    an_older_copy_is_refused(Setup::nodes(3).quick_elections().start().await).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_older_copy_is_also_detected_with_a_bucket() {
    let scratch = Scratch::new();
    let s3 = S3Server::start(&scratch).await;
    let setup = Setup::nodes(3).store(s3.store());
    an_older_copy_is_refused(setup.quick_elections().start_in(scratch).await).await;
}

async fn an_older_copy_is_refused(mut cluster: Cluster) {
    publish(&cluster, 0, "kept", "1.0.0").await;
    let directory = cluster.nodes[1].directory.clone();
    let (older, newest) = (directory.with_extension("older"), directory.with_extension("newest"));
    cluster.nodes[1].stop().await;
    copy(&directory, &older);
    cluster.nodes[1].start_and_wait().await;
    cluster.nodes[2].kill();
    for patch in 1..=20 {
        publish(&cluster, 0, "kept", &format!("1.0.{patch}")).await;
    }
    kill_all(&mut cluster);

    fs::rename(&directory, &newest).expect("renames");
    copy(&older, &directory);
    cluster.nodes[1].start();
    cluster.nodes[2].start();
    let advice = ["is an older copy", "put it back", "Do not delete", "cluster status"];
    refuses(&mut cluster, 1, &advice).await;
    cluster.nodes[0].start_and_wait().await;
    cluster.nodes[2].wait_ready().await;
    assert_eq!(versions(&cluster, 2, "kept").await, 21);

    // The mistake is easy to undo.
    fs::remove_dir_all(&directory).expect("the copy can go");
    fs::rename(&newest, &directory).expect("renames");
    cluster.nodes[1].start();
    cluster.wait_voters(3).await;
    assert_eq!(versions(&cluster, 1, "kept").await, 21);
    cluster.one_history().await;
}

/// The copy is younger than the record in the tarball store, and from the same run. So only the leader can notice it.
#[tokio::test(flavor = "multi_thread")]
async fn a_copy_that_is_seconds_old_is_refused() {
    let mut cluster = Setup::nodes(3).quick_elections().start().await;
    publish(&cluster, 0, "kept", "1.0.0").await;
    let place = (cluster.leader().await + 1) % 3;
    let directory = cluster.nodes[place].directory.clone();
    let older = directory.with_extension("older");
    copy(&directory, &older);
    publish(&cluster, 0, "kept", "1.0.1").await;
    cluster.nodes[place].kill();
    fs::rename(&directory, directory.with_extension("newest")).expect("renames");
    fs::rename(&older, &directory).expect("renames");
    cluster.nodes[place].start();
    let advice = ["is an older copy", "put it back", "Do not delete"];
    refuses(&mut cluster, place, &advice).await;
    // It does not start again, even if the leader has changed.
    cluster.nodes[place].start();
    refuses(&mut cluster, place, &advice).await;

    fs::remove_dir_all(&directory).expect("the copy can go");
    fs::rename(directory.with_extension("newest"), &directory).expect("renames");
    cluster.nodes[place].start_and_wait().await;
    assert_eq!(versions(&cluster, place, "kept").await, 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_left_by_a_lost_majority_serves_what_it_has() {
    // Without a quorum, only reads that need no token continue.
    let mut cluster = Setup::nodes(3).quick_elections().public().start().await;
    publish(&cluster, 0, "kept", "1.0.0").await;
    kill_all(&mut cluster);
    cluster.nodes[0].start();
    let admin = cluster.admin_at(0);
    wait_until("the status reports that builds fail", async || {
        let status = admin.try_send(reqwest::Method::GET, "/api/v1/cluster", None, &[]).await;
        status.is_ok_and(|status| status.text().contains("Builds fail on this node"))
    })
    .await;

    for node in &mut cluster.nodes[1..] {
        node.wipe();
        node.start();
    }
    cluster.nodes[0].wait_ready().await;
    assert_eq!(versions(&cluster, 0, "kept").await, 1);
    cluster.admin_at(0).download("kept", "1.0.0").await.expect_ok("a tarball");
    cluster.admin_at(0).get("/index/un/kn/unknown").await.expect_status(503);

    let lost = "2 of 3 voters have lost their data";
    let probe = cluster.nodes[0].ops_client().get("/readyz/write").await;
    probe.expect_status(503);
    assert!(probe.text().contains(lost), "{}", probe.text());
    let status = cluster.admin_at(0).cluster().await;
    let problem = status["problem"].as_str().unwrap_or_default();
    assert!(problem.contains(lost), "{status}");
    assert!(status["leader"].is_null(), "{status}");
    assert_eq!(status["health"], "no majority");
    let said = cluster.cli("cluster status").fails().await;
    assert!(said.contains("the cluster has no quorum"), "{said}");
    assert!(cluster.nodes[0].said().contains(lost));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_error_for_swapped_data_directories_names_both_nodes() {
    let mut cluster = Setup::nodes(3).quick_elections().start().await;
    publish(&cluster, 0, "kept", "1.0.0").await;
    kill_all(&mut cluster);
    let exchange = |cluster: &Cluster| {
        let [one, other] = [1, 2].map(|place| cluster.nodes[place].directory.clone());
        let aside = one.with_extension("aside");
        fs::rename(&one, &aside).expect("renames");
        fs::rename(&other, &one).expect("renames");
        fs::rename(&aside, &other).expect("renames");
    };
    exchange(&cluster);
    for place in [1, 2] {
        cluster.nodes[place].start();
        let names = ["swapped", "`node-2`", "`node-3`"];
        refuses(&mut cluster, place, &names).await;
    }
    exchange(&cluster);
    for node in &mut cluster.nodes {
        node.start();
    }
    cluster.wait_voters(3).await;
    assert_eq!(versions(&cluster, 1, "kept").await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn all_volumes_can_be_replaced_one_after_the_other() {
    let mut cluster = Setup::nodes(3).by_ordinal().quick_elections().start().await;
    for place in [2, 1, 0] {
        publish(&cluster, place, "kept", &format!("{place}.0.0")).await;
        cluster.nodes[place].stop().await;
        cluster.nodes[place].wipe();
        // Then the founder generates a token, which it does not need when it joins.
        cluster.nodes[place].unset("cluster.admin_token_file");
        cluster.nodes[place].start();
        cluster.wait_voters(3).await;
    }
    let token = cluster.nodes[0].directory.join("admin-token");
    wait_until("the unknown token is deleted", async || !token.exists()).await;
    for place in 0..3 {
        assert_eq!(versions(&cluster, place, "kept").await, 3, "node {place}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_resumed_node_serves_no_stale_index_files() {
    let cluster = Setup::nodes(3).start().await;
    let leader = cluster.leader().await;
    let frozen = (leader + 1) % 3;
    for patch in 0..10 {
        cluster.nodes[frozen].process().signal("STOP");
        let version = format!("1.0.{patch}");
        let answer = wait_for("a publish without the frozen node", async || {
            let published = cluster.admin_at(leader).publish(&Package::new("kept", &version)).await;
            (published.status == 200).then_some(published)
        });
        answer.await;
        cluster.nodes[frozen].process().signal("CONT");
        assert_eq!(versions(&cluster, frozen, "kept").await, patch + 1);
    }
}
