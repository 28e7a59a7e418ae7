//! The days that differ from the others: a denial, the upgrade, a lost volume, malware and the restore.

use cratekeeper_domain::NEWEST_LEVEL;
use cratekeeper_tests::{Cluster, wait_until};

use super::calendar::NOON_HOUR;
use super::company::{BACKUPS, Company, REPLICA};
use super::storage::wait_for_retention;
use super::world::{DEPENDENCY, public_paths, version_of};

/// The prefix of the IDs under which OSV reports the malware.
pub(super) const ADVISORY: &str = "MAL-2027-7";
/// The highest feature level of release 0.5.0.
const OLD_LEVEL: u32 = 21;

pub(super) async fn deny_yesterdays_dependency(company: &mut Company) {
    let yesterday = company.today - 1;
    for upstream in ["npm", "crates-io"] {
        let version = format!("{upstream}/{DEPENDENCY}@{}", version_of(yesterday));
        company.cli(&format!("policy deny {version} --reason SEC-77")).ok().await;
    }
    company.refusals.insert(yesterday, "the policy denies");
}

/// Both releases then serve a whole day together, and the new one leads.
pub(super) async fn upgrade_two_nodes(company: &mut Company) {
    upgrade(&mut company.cluster, [0, 1]).await;
    company.cluster.transfer_leader(0).await;
}

pub(super) async fn upgrade_the_rest(company: &mut Company) {
    let admin = company.cluster.admin();
    assert_eq!(admin.cluster().await["feature_level"], OLD_LEVEL);

    upgrade(&mut company.cluster, [2, REPLICA]).await;
    wait_until("the feature level rises", async || {
        admin.cluster().await["feature_level"] == NEWEST_LEVEL
    })
    .await;
    wait_for_retention(company).await;
}

async fn upgrade(cluster: &mut Cluster, places: [usize; 2]) {
    for place in places {
        let node = &mut cluster.nodes[place];
        node.stop().await;
        node.use_binary(None);
        node.start();
        cluster.wait_members(3, 1).await;
    }
}

/// The leader has undelivered webhooks at this time.
pub(super) async fn lose_the_leaders_volume(company: &mut Company) {
    let cluster = &mut company.cluster;
    // The first node is configured to found a cluster, not to join one.
    cluster.transfer_leader(1).await;
    cluster.nodes[1].kill();
    cluster.nodes[1].wipe();

    cluster.leader().await;
    cluster.nodes[1].start();
    cluster.wait_members(3, 1).await;
}

pub(super) async fn find_malware_in_yesterdays_build(company: &mut Company) {
    let yesterday = company.today - 1;
    company.world.report_malware(ADVISORY, DEPENDENCY, &version_of(yesterday));
    company.go_to(NOON_HOUR).await;

    // If Alice still got the malware today, the recall would also list today's build.
    for node in company.cluster.admins() {
        for path in public_paths(yesterday) {
            let what = format!("{path} is refused");
            wait_until(&what, async || node.get(&path).await.status == 403).await;
        }
    }
    company.refusals.insert(yesterday, "malware");
}

/// Only the bucket survives. Release 0.5.0 has written the first half of the backup in it.
pub(super) async fn lose_all_volumes_and_restore(company: &mut Company) {
    let history = company.cluster.admin().history().await;
    company.wait_for_backup_at(NOON_HOUR).await;
    for node in &mut company.cluster.nodes {
        node.kill();
        node.wipe();
    }

    let verify = company.cli(&format!("backup verify {BACKUPS} --tarballs --config"));
    verify.arg(company.cluster.nodes[0].config()).ok().await;
    company.cluster.nodes[0].set("cluster.restore_from", BACKUPS);
    for node in &mut company.cluster.nodes {
        node.start_and_wait().await;
    }
    company.cluster.wait_members(3, 1).await;

    let restored = company.cluster.admin().history().await;
    assert!(restored.starts_with(&history), "the restore has changed the event log");
}
