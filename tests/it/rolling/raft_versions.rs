//! The previous release has another version of openraft. Each of the two must be able to lead the other.

use std::path::Path;
use std::process::Command;

use cratekeeper_tests::{
    Cluster, Setup, Workload, assert_nothing_lost, previous_commit, previous_release, workspace,
};

use super::change;

#[tokio::test(flavor = "multi_thread")]
async fn each_release_leads_the_other() {
    if let Some(previous) = previous_release() {
        lead_each_other(previous).await;
    }
}

/// Node 0 runs this release, and node 1 the previous one. Node 2 runs the release of the node that follows.
pub(super) async fn lead_each_other(previous: &Path) {
    assert_has_its_own_openraft(previous);
    let setup = Setup::nodes(3).set("cluster.snapshot_entries", 50).set("cluster.keep_entries", 10);
    let mut cluster = setup.balanced().binary(previous).start().await;
    change(&mut cluster, 0, None).await;
    let workload = Workload::start(&cluster.admin().publisher("steady").await, 2);

    lead_and_fail(&mut cluster, &workload, 0, 1).await;
    change(&mut cluster, 2, None).await;
    lead_and_fail(&mut cluster, &workload, 1, 0).await;

    let acknowledged = workload.finish().await;
    cluster.one_history().await;
    assert_nothing_lost(&cluster, &acknowledged).await;
}

/// `leader` takes over from the other release, sends it a snapshot, changes the voters, and loses the leadership to it in a crash.
async fn lead_and_fail(cluster: &mut Cluster, workload: &Workload, leader: usize, follower: usize) {
    cluster.transfer_leader(follower).await;
    cluster.transfer_leader(leader).await;

    cluster.nodes[follower].kill();
    let seen = cluster.applied(leader).await;
    workload.progress(20).await;
    cluster.purge_beyond(seen + 10).await;
    cluster.nodes[follower].start_and_wait().await;

    // Node 2 is removed and promoted, which takes one entry or two, depending on the version. Then it is replaced by joint consensus.
    cluster.transfer_leader(leader).await;
    cluster.cli("cluster remove").arg(&cluster.nodes[2].name).ok().await;
    for _ in 0..2 {
        cluster.nodes[2].kill();
        cluster.nodes[2].wipe();
        cluster.nodes[2].start_and_wait().await;
        cluster.wait_voters(3).await;
    }

    cluster.transfer_leader(leader).await;
    cluster.nodes[leader].kill();
    workload.progress(10).await;
    cluster.nodes[leader].start_and_wait().await;
    cluster.wait_voters(3).await;
}

/// A program contains the paths of its libraries' sources, for the messages of panics.
fn assert_has_its_own_openraft(previous: &Path) {
    let lock_file = format!("{}:Cargo.lock", previous_commit());
    let shown = Command::new("git").current_dir(workspace()).args(["show", &lock_file]).output();
    let locked = String::from_utf8(shown.expect("git starts").stdout).expect("a lock file is text");
    let (_, rest) = locked.split_once("name = \"openraft\"\nversion = \"").expect("it is locked");
    let (version, _) = rest.split_once('"').expect("the version ends");

    let folder = format!("/openraft-{version}/");
    let found = Command::new("grep").args(["-qF", &folder]).arg(previous).status();
    assert!(found.expect("grep starts").success(), "{} lacks {folder}", previous.display());
}
