//! Kill points of a node that was down too long. It receives a snapshot, installs it and uses it as its state.

use cratekeeper_tests::{Setup, Workload, assert_nothing_lost};

use super::{ends_at, report_points};

pub(super) const GROUPS: &[&[&str]] = &[RECEIVING];

/// Points in the order in which the node passes them. After each exit the node continues where it was.
const RECEIVING: &[&str] = &[
    "receive-begun",
    "receive-chunk-written",
    "receive-file-done",
    "receive-finished",
    "install-shelved",
    "install-linked",
    "install-checked",
    "switch-synced",
    "durable-created",
    "durable-synced",
    "durable-renamed",
    "durable-done",
    "switch-written",
    "install-switched",
];

#[tokio::test(flavor = "multi_thread")]
async fn receiving_a_snapshot_survives_a_crash_at_any_point() {
    let setup = Setup::nodes(3)
        .balanced()
        .faulty()
        .set("cluster.snapshot_entries", 50)
        .set("cluster.keep_entries", 10);
    let mut cluster = setup.quick_elections().start().await;
    let publisher = cluster.admin().publisher("steady").await;
    let workload = Workload::start(&publisher, 2);
    let away = (cluster.leader().await + 1) % 3;
    for point in RECEIVING {
        // The last exit may have undone or completed any step, so make sure that there is a newer snapshot to receive.
        let seen = if cluster.nodes[away].running() { cluster.applied(away).await } else { 0 };
        cluster.nodes[away].kill();
        workload.progress(80).await;
        cluster.purge_beyond(seen).await;
        cluster.nodes[away].abort_at(point).await;
        cluster.nodes[away].start();
        ends_at(&mut cluster.nodes[away], point).await;
    }
    cluster.nodes[away].start_and_wait().await;
    workload.progress(10).await;
    let acknowledged = workload.finish().await;
    cluster.one_history().await;
    assert_nothing_lost(&cluster, &acknowledged).await;
    report_points("of a snapshot that comes in", GROUPS);
}
