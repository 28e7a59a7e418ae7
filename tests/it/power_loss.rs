//! Power failures of all nodes at the same time, or of one. No acknowledged write is missing afterward, whatever the nodes were doing.

mod cluster_on_disks;
mod public_files;
mod writers;

use std::path::Path;
use std::time::{Duration, Instant};

use cratekeeper_tests::{PoweredDisk, Setup, amount, figure, prove_time, seed};
use fastrand::Rng;

use cluster_on_disks::{Cuts, OnDisks};
use writers::Writers;

const WRITERS: usize = 6;
/// Share of a long run, in percent. The tests without a share take as long as they need.
const WHOLE_SHARE: u32 = 75;
const SINGLE_SHARE: u32 = 10;
const TARBALLS_SHARE: u32 = 5;
/// After at most so many changes, nodes write their log to files that they have used before.
const CHANGES_UNTIL_REUSE: usize = 3000;
/// Files that appear one after the other in the directory of a node that founds or joins a cluster.
const FILES_WHILE_ENTERING: [&str; 6] = [
    "NODE",
    "raftlog/CURRENT",
    "PROMISE",
    "state/gen-000001/CURRENT",
    "state/CURRENT",
    "snapshots",
];
const MOMENT_WITHIN: Duration = Duration::from_secs(60);

/// The nodes create snapshots and purge their logs all the time, so that many power failures hit these steps.
fn setup() -> Setup {
    Setup::nodes(3).set("cluster.snapshot_entries", 60).set("cluster.keep_entries", 10)
}

/// Reports whether the test has done `least` rounds and used its share of a long run.
fn enough(done: usize, least: usize, began: Instant, percent: u32) -> bool {
    let share = prove_time().map(|time| time * percent / 100);
    least <= done && share.is_none_or(|share| share <= began.elapsed())
}

#[test]
fn only_synced_data_survives_a_simulated_power_cut() {
    if !PoweredDisk::is_available() {
        return;
    }
    let disk = PoweredDisk::new();
    let write = |name: &str, synced: bool| {
        let mut file = std::fs::File::create(disk.path().join(name)).expect("the disk is writable");
        std::io::Write::write_all(&mut file, &[7; 100_000]).expect("the disk has room");
        if synced {
            file.sync_all().expect("the disk has power");
        }
    };
    write("synced", true);
    write("unsynced", false);
    PoweredDisk::cut(&[&disk]);
    let refused = std::fs::write(disk.path().join("late"), "late");
    assert!(refused.is_err(), "the disk takes writes without power");
    disk.revive();
    let left = |name: &str| std::fs::read(disk.path().join(name)).ok();
    assert_eq!(left("synced"), Some(vec![7; 100_000]));
    assert!(left("unsynced").is_none_or(|bytes| bytes.is_empty()));
    assert_eq!(left("late"), None);
}

#[tokio::test(flavor = "multi_thread")]
async fn power_cuts_of_all_nodes_lose_no_acknowledged_write() {
    if !PoweredDisk::is_available() {
        return;
    }
    let mut dice = Rng::with_seed(seed("power cuts of the whole cluster"));
    let mut on = OnDisks::start(setup()).await;
    let mut writers = Writers::new(&on.cluster, WRITERS, &mut dice).await;
    let (mut cuts, began) = (Cuts::default(), Instant::now());
    while !enough(cuts.count, amount(4, 40), began, WHOLE_SHARE) {
        let at_work = writers.start(&on.cluster);
        if cuts.count % 4 == 1 {
            for _ in (0..CHANGES_UNTIL_REUSE).step_by(50) {
                if !on.reuse_files() {
                    at_work.progress(50).await;
                }
            }
            assert!(on.reuse_files(), "the Raft log only writes to new files");
        }
        at_work.progress(dice.usize(5..60)).await;
        match dice.u8(0..4) {
            // The most interesting writes to the disk happen around snapshots.
            0 => on.wait_for_a_snapshot(|name| name.starts_with(".tmp-")).await,
            1 => on.wait_for_a_snapshot(|name| !name.starts_with('.')).await,
            _ => {}
        }
        on.cut_all(&mut dice, &mut cuts);
        writers = at_work.stop().await;
        on.start_all(&mut dice, &mut cuts).await;
        on.assert_one_history().await;
        writers.assert_nothing_lost(&on.cluster).await;
        writers.next_round();
    }
    let at_work = writers.start(&on.cluster);
    at_work.progress(20).await;
    let writers = at_work.stop().await;
    on.cluster.one_history().await;
    writers.assert_nothing_lost_ever(&on.cluster).await;
    figure("whole-cluster power cuts", cuts.count);
    cuts.figures("whole-cluster power cuts", writers.acknowledged());
}

#[tokio::test(flavor = "multi_thread")]
async fn power_cuts_of_one_node_do_not_stop_the_others() {
    if !PoweredDisk::is_available() {
        return;
    }
    let mut dice = Rng::with_seed(seed("power cuts of one node"));
    let mut on = OnDisks::start(setup()).await;
    let mut writers = Writers::new(&on.cluster, WRITERS, &mut dice).await;
    let (mut cuts, began) = (Cuts::default(), Instant::now());
    while !enough(cuts.count, amount(2, 16), began, SINGLE_SHARE) {
        let at_work = writers.start(&on.cluster);
        at_work.progress(dice.usize(5..40)).await;
        let node =
            if cuts.count.is_multiple_of(2) { on.cluster.leader().await } else { dice.usize(..3) };
        on.cut(&[node], &mut dice, &mut cuts);
        at_work.progress(dice.usize(5..200)).await;
        on.start_nodes(&[node], &mut dice, &mut cuts).await;
        at_work.progress(5).await;
        writers = at_work.stop().await;
        on.assert_one_history().await;
        writers.assert_nothing_lost(&on.cluster).await;
        writers.next_round();
    }
    on.cluster.one_history().await;
    writers.assert_nothing_lost_ever(&on.cluster).await;
    figure("single power cuts", cuts.count);
    cuts.figures("single power cuts", writers.acknowledged());
}

#[tokio::test(flavor = "multi_thread")]
async fn receiving_a_snapshot_survives_power_cuts() {
    if !PoweredDisk::is_available() {
        return;
    }
    let mut dice = Rng::with_seed(seed("power cuts while a snapshot is received"));
    let mut on = OnDisks::start(setup()).await;
    let mut writers = Writers::new(&on.cluster, WRITERS, &mut dice).await;
    let mut cuts = Cuts::default();
    let away = (on.cluster.leader().await + 1) % 3;
    for round in 0..amount(2, 8) {
        let at_work = writers.start(&on.cluster);
        on.cut(&[away], &mut dice, &mut cuts);
        // Purge the log of the other nodes beyond the last entry of this node, so that it needs a snapshot.
        let seen = on.applied_elsewhere(away).await;
        at_work.progress(100).await;
        on.purge_beyond(seen).await;
        on.start_node_until_a_snapshot_arrives(away, round % 2 == 0);
        on.cut(&[away], &mut dice, &mut cuts);
        on.start_nodes(&[away], &mut dice, &mut cuts).await;
        at_work.progress(5).await;
        writers = at_work.stop().await;
        on.assert_one_history().await;
        writers.assert_nothing_lost(&on.cluster).await;
        writers.next_round();
    }
    writers.assert_nothing_lost_ever(&on.cluster).await;
    figure("power cuts around snapshots that are received", cuts.count);
    cuts.figures("snapshots that are received", writers.acknowledged());
}

#[tokio::test(flavor = "multi_thread")]
async fn founding_and_joining_survive_power_cuts() {
    if !PoweredDisk::is_available() {
        return;
    }
    let mut dice = Rng::with_seed(seed("power cuts while founding and joining"));
    let mut on = OnDisks::lay_out(setup()).await;
    let mut cuts = Cuts::default();
    for sign in FILES_WHILE_ENTERING {
        on.start_until_there(&[0], sign);
        on.cut(&[0], &mut dice, &mut cuts);
    }
    on.cluster.nodes[0].start_and_wait().await;
    for (round, sign) in FILES_WHILE_ENTERING.iter().enumerate() {
        on.start_until_there(&[1, 2], sign);
        if round % 2 == 0 {
            on.cut(&[1, 2], &mut dice, &mut cuts);
        } else {
            on.cut_all(&mut dice, &mut cuts);
            on.cluster.nodes[0].start();
        }
    }
    on.cluster.nodes[1].start();
    on.cluster.nodes[2].start();
    on.cluster.wait_voters(3).await;
    let writers = Writers::new(&on.cluster, WRITERS, &mut dice).await;
    let at_work = writers.start(&on.cluster);
    at_work.progress(30).await;
    let writers = at_work.stop().await;
    on.cluster.one_history().await;
    writers.assert_nothing_lost_ever(&on.cluster).await;
    figure("power cuts while founding and joining", cuts.count);
}

#[tokio::test(flavor = "multi_thread")]
async fn acknowledged_tarballs_survive_power_cuts() {
    if !PoweredDisk::is_available() {
        return;
    }
    let mut dice = Rng::with_seed(seed("power cuts of a single node"));
    let mut on = OnDisks::start_with_tarballs(Setup::nodes(1)).await;
    let mut writers = Writers::new(&on.cluster, WRITERS, &mut dice).await;
    let (mut cuts, began) = (Cuts::default(), Instant::now());
    while !enough(cuts.count, amount(3, 12), began, TARBALLS_SHARE) {
        let at_work = writers.start(&on.cluster);
        at_work.progress(dice.usize(1..80)).await;
        on.cut_all(&mut dice, &mut cuts);
        writers = at_work.stop().await;
        on.start_all(&mut dice, &mut cuts).await;
        writers.assert_nothing_lost(&on.cluster).await;
        writers.assert_tarballs(&on.cluster.admin_at(0)).await;
        writers.next_round();
    }
    writers.assert_nothing_lost_ever(&on.cluster).await;
    figure("power cuts of a single node with its tarballs", cuts.count);
    cuts.figures("power cuts of a single node", writers.acknowledged());
}

fn names_in(directory: &Path) -> Vec<String> {
    let entries = std::fs::read_dir(directory).into_iter().flatten().flatten();
    let name = |entry: std::fs::DirEntry| entry.file_name().into_string().ok();
    let mut names: Vec<String> = entries.filter_map(name).collect();
    names.sort();
    names
}
