//! Kill points while a cluster is founded, restored from a backup, or rebuilt.

use std::path::Path;

use cratekeeper_tests::{Cluster, Node, Package, Setup, Workload, assert_nothing_lost, path_text};

use super::{ends_at, report_points};

pub(super) const GROUPS: &[&[&str]] = &[FOUNDING, STARTING, RESTORING, REBUILDING];

/// Each list is in the order in which a process passes the points.
const FOUNDING: &[&str] = &["founding-claimed", "founding-initialized", "founding-told"];

const STARTING: &[&str] = &["rows-before-catch-up"];

const RESTORING: &[&str] = &[
    "restore-marked",
    "restore-folded",
    "restore-claimed",
    "restore-switched",
    "restore-log-begun",
];

/// A process passes this point for each package that it copies.
const COPIED: &str = "tarball-renamed";

const REBUILDING: &[&str] = &["rebuild-folded", "rebuild-flushed"];

#[tokio::test(flavor = "multi_thread")]
async fn founding_rebuild_and_restore_survive_a_crash_at_any_point() {
    let mut cluster = Setup::nodes(1).faulty().not_started();
    for point in FOUNDING.iter().chain(STARTING) {
        cluster.nodes[0].abort_at(point).await;
        cluster.nodes[0].start();
        ends_at(&mut cluster.nodes[0], point).await;
    }
    cluster.nodes[0].start_and_wait().await;
    let publisher = cluster.admin().publisher("steady").await;
    let workload = Workload::start(&publisher, 2);
    workload.progress(30).await;
    let acknowledged = workload.finish().await;

    let history = cluster.one_history().await;
    cluster.nodes[0].stop().await;
    let directory = path_text(&cluster.nodes[0].directory).to_owned();
    let rebuild = ["rebuild", "--data-dir", &directory];
    for point in REBUILDING {
        run_to(&cluster.nodes[0], point, &rebuild).await;
        go_on(&mut cluster, "after-a-rebuild", point).await;
        assert_nothing_lost(&cluster, &acknowledged).await;
        cluster.nodes[0].stop().await;
    }
    cluster.nodes[0].faulty_cli(&rebuild).ok().await;
    cluster.nodes[0].faulty_cli(&[&rebuild[..], &["--verify"]].concat()).ok().await;
    cluster.nodes[0].start_and_wait().await;
    let now = cluster.one_history().await;
    assert_eq!(now[..history.len()], history);

    restore(&mut cluster).await;
    assert_nothing_lost(&cluster, &acknowledged).await;
    let restored = cluster.one_history().await;
    assert_eq!(restored[..now.len()], now);
    go_on(&mut cluster, "after-all", "the end").await;
    report_points("of a founding, a rebuild and a restore", GROUPS);
}

/// Loses the machine with all packages, and restores it. Interrupts the backup while it copies packages, and the restore at every point.
async fn restore(cluster: &mut Cluster) {
    cluster.nodes[0].stop().await;
    let node = &mut cluster.nodes[0];
    let backup = cluster.scratch.path().join("backup");
    let paths: [&Path; 3] = [&backup, &node.directory, node.config()];
    let [backup, directory, config] = paths.map(|path| path_text(path).to_owned());
    let create = ["backup", "create", "--to", &backup, "--config", &config];
    let create = [&create[..], &["--data-dir", &directory]].concat();
    let interrupted = async || {
        run_to(node, COPIED, &create).await;
        node.faulty_cli(&create).ok().await;
        node.faulty_cli(&["backup", "verify", &backup]).ok().await;
    };
    interrupted().await;
    // As if someone had moved the backup without them. Its manifest still lists them.
    let packages = Path::new(&backup).join("packages");
    std::fs::remove_dir_all(packages).expect("the backup has packages");
    interrupted().await;
    node.wipe();
    let store = cluster.scratch.path().join("tarballs");
    std::fs::remove_dir_all(store).expect("the test's directory is writable");
    let restore = ["restore", "--from", &backup, "--config", &config];
    for point in [&[COPIED][..], RESTORING].concat() {
        run_to(node, point, &restore).await;
    }
    node.faulty_cli(&restore).ok().await;
    node.start_and_wait().await;
}

/// Checks that the node serves and accepts a publish.
async fn go_on(cluster: &mut Cluster, name: &str, when: &str) {
    if !cluster.nodes[0].running() {
        cluster.nodes[0].start_and_wait().await;
    }
    let package = Package::new(&format!("{name}-{}", when.replace(' ', "-")), "1.0.0");
    cluster.admin().publish(&package).await.expect_ok(when);
}

/// Runs a command that exits at `point`.
async fn run_to(node: &Node, point: &str, arguments: &[&str]) {
    node.abort_at(point).await;
    let said = node.faulty_cli(arguments).run().await.stderr;
    assert!(
        said.contains(&format!("faults: aborted at `{point}`")),
        "{arguments:?} was to end at `{point}`: {said}"
    );
    node.disarm().await;
}
