//! A client never gets a list that is older than the one that it has, whichever node answers.

use cratekeeper_tests::Lists::Npm;
use cratekeeper_tests::{
    Cluster, NpmPackage, NpmUpstream, UpstreamFault, checked_list, mirroring_npm, npm_tarball_path,
};
use reqwest::Method;
use serde_json::json;

use crate::mutations::file_never_goes_back;

#[tokio::test(flavor = "multi_thread")]
async fn no_client_gets_an_older_list() {
    let upstream = NpmUpstream::start().await;
    let setup = mirroring_npm(3, &upstream).faulty();
    let mut cluster = setup.quick_elections().start().await;
    older_answers_drop_no_version(&cluster, &upstream).await;
    lists_never_lose_a_rule(&cluster, &upstream).await;

    // All nodes have the first list in memory, and only one of them ever gets the second.
    upstream.add(&NpmPackage::new("frame", "1.0.0"));
    for node in cluster.admins() {
        assert_eq!(Npm.versions(&Npm.list(&node, "frame").await), ["1.0.0"]);
    }
    let older = upstream.document("frame");
    upstream.add(&NpmPackage::new("frame", "1.1.0"));
    let place = cluster.leader().await;
    let first = cluster.admin_at(place);
    Npm.list_with(&first, "frame", &["1.0.0", "1.1.0"]).await;
    let newest = first.get(&Npm.path("frame")).await.expect_ok("a list");
    upstream.write_document("frame", older);
    cluster.nodes[place].kill();
    for node in cluster.admins() {
        Npm.get_again(&node, &newest, "frame").await.expect_status(304);
        assert_eq!(Npm.list(&node, "frame").await, newest.json());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn new_clients_get_the_newest_list_in_an_outage() {
    let upstream = NpmUpstream::start().await;
    let cluster = mirroring_npm(3, &upstream).start().await;
    let (first, other) = (cluster.admin_at(0), cluster.admin_at(1));
    let old = NpmPackage::new("frame", "1.0.0");
    upstream.add(&old);
    Npm.list(&first, "frame").await;
    // The other node reads the record without asking the upstream, so its copy is not fresh.
    other.send(Method::HEAD, &npm_tarball_path(&old), None).await.expect_status(200);
    upstream.add(&NpmPackage::new("frame", "1.1.0"));
    Npm.list_with(&first, "frame", &["1.0.0", "1.1.0"]).await;

    upstream.fail(UpstreamFault::Down);
    assert_eq!(Npm.versions(&Npm.list(&other, "frame").await), ["1.0.0", "1.1.0"]);
}

/// The upstream returns an older document, and then one that has a new version but lacks a known one.
pub(crate) async fn older_answers_drop_no_version(cluster: &Cluster, upstream: &NpmUpstream) {
    let client = cluster.admin_at(0);
    upstream.add(&NpmPackage::new("left-pad", "1.0.0"));
    let older = upstream.document("left-pad");
    upstream.add_published(&NpmPackage::new("left-pad", "1.1.0"), "2021-01-01T00:00:00Z");
    let newer = Npm.list(&client, "left-pad").await;
    assert_eq!(Npm.versions(&newer), ["1.0.0", "1.1.0"]);

    upstream.write_document("left-pad", older);
    let checked = checked_list(&client, upstream, "left-pad").await;
    assert_eq!(Npm.versions(&checked), Npm.versions(&newer), "a version is lost");
    assert_eq!(checked["dist-tags"]["latest"], "1.1.0");

    upstream.add_published(&NpmPackage::new("left-pad", "1.2.0"), "2022-01-01T00:00:00Z");
    Npm.list_with(&client, "left-pad", &["1.0.0", "1.1.0", "1.2.0"]).await;
}

/// A node that lags does not know a rule that the list of the client already obeys.
pub(crate) async fn lists_never_lose_a_rule(cluster: &Cluster, upstream: &NpmUpstream) {
    for version in ["1.0.0", "1.1.0"] {
        upstream.add(&NpmPackage::new("ruled", version));
    }
    let place = cluster.leader().await;
    let (leader, lagging) = (cluster.admin_at(place), (place + 1) % 3);
    Npm.list(&cluster.admin_at(lagging), "ruled").await;
    let slow = &cluster.nodes[lagging];
    slow.hold_up("apply-before-write=sleep(400)").await;
    let denying = json!([{"name": "no", "deny": {"package": "npm:ruled", "version": "=1.1.0"}}]);
    for rules in [denying.clone(), json!([]), denying] {
        let change = leader.set_rules(rules);
        file_never_goes_back(cluster, lagging, &Npm.path("ruled"), change).await;
    }
    slow.disarm().await;
}
