//! The days on which the company loses a volume, the quorum, the bucket or all volumes.

use cratekeeper_tests::{Package, wait_until};
use serde_json::Value;

use super::builds::CRATE;
use super::calendar::NOON_HOUR;
use super::company::{BACKUPS, Company, REPLICA};
use super::{access, builds, messages, storage};
use crate::without_quorum::{CHANGE_ERROR, wait_serving_without_quorum};

const RESCUE: &str = "s3://backups/rescue";
/// A crate whose webhook is waiting when the bucket is lost.
const UNANNOUNCED: &str = "bellows";
/// The first node is configured to found a cluster, not to join one, so it is the one that survives.
const LOST_VOTERS: [usize; 2] = [1, 2];

/// The leader has undelivered webhooks at this time.
pub(super) async fn lose_the_leaders_volume(company: &mut Company) {
    let (cluster, place) = (&mut company.cluster, LOST_VOTERS[0]);
    cluster.transfer_leader(place).await;
    cluster.nodes[place].kill();
    cluster.nodes[place].wipe();

    cluster.leader().await;
    cluster.nodes[place].start();
    cluster.wait_members(3, 1).await;
}

pub(super) async fn lose_the_quorum_until_the_nodes_return(company: &mut Company) {
    build_without_a_quorum(company).await;

    for place in LOST_VOTERS {
        company.cluster.nodes[place].start();
    }
    company.cluster.wait_members(3, 1).await;
}

pub(super) async fn lose_two_volumes_and_restore_the_third(company: &mut Company) {
    let history = company.cluster.admin().history().await;
    build_without_a_quorum(company).await;
    for place in [0, REPLICA] {
        company.cluster.nodes[place].stop().await;
    }

    let rescue = company.node_cli(&format!("backup create --without-packages --to {RESCUE}"));
    rescue.arg("--data-dir").arg(&company.cluster.nodes[0].directory).ok().await;
    assert!(company.last_sequence_in(RESCUE).await >= Some(history.len() as u64));

    restore(company, RESCUE, &history).await;
}

/// Kills the leader and another voter. The others must serve and refuse the same as before.
async fn build_without_a_quorum(company: &mut Company) {
    let cluster = &mut company.cluster;
    cluster.transfer_leader(LOST_VOTERS[0]).await;
    cluster.wait_converged().await;
    for place in LOST_VOTERS {
        cluster.nodes[place].kill();
    }
    for place in [0, REPLICA] {
        wait_serving_without_quorum(&cluster.nodes[place]).await;
    }

    builds::earlier_builds_work_unless_refused(company).await;
    access::hidden_packages_stay_hidden(company).await;
    access::tokens_work_until_they_end(company).await;

    // After a 503, nginx can try a node that is down, and then answers 502.
    let alice = company.cluster.nodes[0].client(company.staff.alice.token());
    let refusal = alice.publish(&Package::new(CRATE, "2.0.0")).await;
    refusal.expect_status(503);
    assert!(refusal.text().contains(CHANGE_ERROR), "{}", refusal.text());
}

/// The nodes keep running. They also lose the records of downloads, on which retention and recalls rely.
pub(super) async fn lose_the_bucket_and_refill_it(company: &mut Company) {
    company.world.receiver.kill();
    company.staff.alice.publish(&Package::new(UNANNOUNCED, "1.0.0")).await.expect_success();
    wait_for_backup_with_packages(company).await;
    // The refill would hide what garbage collection has done.
    storage::only_deleted_files_have_left_the_bucket(company).await;

    company.s3.lose_bucket();
    builds::the_customers_crates_still_build(company).await;

    company.node_cli(&format!("restore --packages-only --from {BACKUPS}")).ok().await;
    company.cluster.wait_members(3, 1).await;

    messages::restart_the_receiver(company).await;
    let is_meant = |data: &Value| data["name"] == UNANNOUNCED;
    messages::wait_for_message(company, "version.published", UNANNOUNCED, is_meant).await;
}

/// Only the buckets survive. The previous release has written the first part of the backup.
pub(super) async fn lose_all_volumes_and_restore(company: &mut Company) {
    let history = company.cluster.admin().history().await;
    wait_for_backup_with_packages(company).await;
    for node in &mut company.cluster.nodes {
        node.kill();
    }

    company.node_cli(&format!("backup verify {BACKUPS} --tarballs")).ok().await;
    restore(company, BACKUPS, &history).await;
}

async fn wait_for_backup_with_packages(company: &Company) {
    company.wait_for_backup_at(NOON_HOUR).await;
    wait_until("the backup has all packages", async || {
        company.node_cli(&format!("backup verify {BACKUPS} --quick")).run().await.success
    })
    .await;
}

/// Starts all nodes with empty volumes.
async fn restore(company: &mut Company, backup: &str, history: &[Value]) {
    // Background tasks may have saved later events in the bucket.
    let end = company.last_sequence_in(backup).await.expect("a backup");
    let cluster = &mut company.cluster;
    cluster.nodes[0].set("cluster.restore_from", backup);
    cluster.nodes[0].set("cluster.restore_until", end.to_string());
    for node in &mut cluster.nodes {
        node.wipe();
        node.start_and_wait().await;
    }
    cluster.wait_members(3, 1).await;

    let restored = cluster.admin().history().await;
    assert!(restored.starts_with(history), "the restore has changed the event log");
}
