//! The days that differ from the others: a denial, the upgrade and malware.

use cratekeeper_domain::NEWEST_LEVEL;
use cratekeeper_tests::{Cluster, wait_until};

use super::calendar::NOON_HOUR;
use super::company::{Company, REPLICA};
use super::world::{DEPENDENCY, public_paths, version_of};
use crate::previous_release::PREVIOUS_LEVEL;

/// The prefix of the IDs under which OSV reports the malware.
pub(super) const ADVISORY: &str = "MAL-2027-7";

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
    upgrade(&mut company.cluster, &[0, 1]).await;
    company.cluster.transfer_leader(0).await;
}

pub(super) async fn upgrade_the_rest(company: &mut Company) {
    let admin = company.cluster.admin();
    assert_eq!(admin.cluster().await["feature_level"], PREVIOUS_LEVEL);

    upgrade(&mut company.cluster, &[2, REPLICA]).await;
    wait_until("the feature level rises", async || {
        admin.cluster().await["feature_level"] == NEWEST_LEVEL
    })
    .await;
}

async fn upgrade(cluster: &mut Cluster, places: &[usize]) {
    for &place in places {
        let node = &mut cluster.nodes[place];
        node.stop().await;
        node.use_binary(None);
        node.start();
        cluster.wait_members(3, 1).await;
    }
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
