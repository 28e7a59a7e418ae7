//! Upstreams whose documents are missing, outdated or unusable.

use std::sync::Arc;
use std::time::Duration;

use cratekeeper_tests::Lists::Npm;
use cratekeeper_tests::lab::{DAY, HOUR, MINUTE};
use cratekeeper_tests::{
    Client, NpmPackage, NpmUpstream, Reply, UpstreamFault, checked_list, mirroring_npm,
    npm_tarball_path, wait_until,
};
use futures::future::join_all;
use serde_json::json;
use tokio::sync::Notify;

#[tokio::test(flavor = "multi_thread")]
async fn unusable_answers_leave_the_last_document() {
    let faults = [
        UpstreamFault::Down,
        UpstreamFault::Silent,
        UpstreamFault::Forgetful,
        UpstreamFault::LoginPage,
        UpstreamFault::InvalidJson,
        UpstreamFault::Endless,
    ];
    let upstream = NpmUpstream::start().await;
    let mut cluster = mirroring_npm(1, &upstream).start().await;
    let client = cluster.admin();
    for fault in faults {
        let name = format!("{fault:?}").to_lowercase();
        upstream.add(&NpmPackage::new(&name, "1.0.0"));
        let last = Npm.list(&client, &name).await;
        // Otherwise, the upstream would return 304.
        upstream.add(&NpmPackage::new(&name, "1.1.0"));
        upstream.fail(fault);
        assert_eq!(checked_list(&client, &upstream, &name).await, last, "{name}");
        if !matches!(fault, UpstreamFault::Silent | UpstreamFault::Forgetful) {
            wait_until(&format!("the log names {name}"), async || {
                let log = cluster.nodes[0].said();
                let mut warnings = log.lines().filter(|line| line.contains("WARN"));
                warnings.any(|line| line.contains(&format!("npm/{name}")))
            })
            .await;
        }
        // The record is intact, too. The restart also ends a pause of requests.
        cluster.nodes[0].kill();
        upstream.fail(UpstreamFault::Down);
        cluster.nodes[0].start_and_wait().await;
        assert_eq!(Npm.list(&client, &name).await, last, "{name}");
        upstream.recover();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_first_request_outlasts_a_short_outage() {
    let upstream = NpmUpstream::start().await;
    upstream.add(&NpmPackage::new("left-pad", "1.0.0"));
    let cluster = mirroring_npm(1, &upstream).start().await;
    let client = cluster.admin();
    upstream.fail(UpstreamFault::Throttling { seconds: 2 });
    let recovering = async {
        let has_failed = async || upstream.document_requests("left-pad") > 0;
        wait_until("a request fails", has_failed).await;
        upstream.recover();
    };
    let clients = join_all((0..20).map(|_| Npm.list(&client, "left-pad")));
    let (lists, ()) = tokio::join!(clients, recovering);
    assert!(lists.iter().all(|list| Npm.versions(list) == ["1.0.0"]));
    let requests = upstream.requests();
    assert_eq!(requests.len(), 2, "{requests:?}");
    assert!(requests[1].at >= requests[0].at + Duration::from_secs(2), "asked too early");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_first_request_outlasts_a_429_without_a_pause() {
    let upstream = NpmUpstream::start().await;
    upstream.add(&NpmPackage::new("left-pad", "1.0.0"));
    let cluster = mirroring_npm(1, &upstream).start().await;
    let client = cluster.admin();
    upstream.fail(UpstreamFault::Throttling { seconds: 0 });
    let recovering = async {
        let has_failed = async || upstream.document_requests("left-pad") > 0;
        wait_until("a request fails", has_failed).await;
        upstream.recover();
    };
    let (listed, ()) = tokio::join!(Npm.list(&client, "left-pad"), recovering);
    assert_eq!(Npm.versions(&listed), ["1.0.0"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn clients_wait_for_a_document_that_is_arriving() {
    let upstream = NpmUpstream::start().await;
    let mut cluster = mirroring_npm(1, &upstream).start().await;
    let client = cluster.admin();
    for name in ["large", "silent"] {
        upstream.add(&NpmPackage::new(name, "1.0.0"));
        Npm.list(&client, name).await;
    }
    // After a restart, all checks are due.
    cluster.nodes[0].kill();
    cluster.nodes[0].start_and_wait().await;
    upstream.add(&NpmPackage::new("large", "1.1.0"));
    let arrival = Arc::new(Notify::new());
    let late = Reply::late_body(upstream.document("large").to_string(), &arrival);
    upstream.reply_with_document("large", late);
    upstream.reply_with_document("silent", Reply::silence());
    let delaying = async {
        let is_asked = async || upstream.document_requests("large") > 1;
        wait_until("the check begins", is_asked).await;
        // This takes as long as clients wait for an upstream that sends nothing.
        assert_eq!(Npm.versions(&Npm.list(&client, "silent").await), ["1.0.0"]);
        arrival.notify_one();
    };
    let (listed, ()) = tokio::join!(Npm.list(&client, "large"), delaying);
    assert_eq!(Npm.versions(&listed), ["1.0.0", "1.1.0"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_throttling_npm_upstream_gets_no_request() {
    let upstream = NpmUpstream::start().await;
    let package = NpmPackage::new("left-pad", "1.0.0");
    upstream.add(&package);
    let cluster = mirroring_npm(1, &upstream).start().await;
    let client = cluster.admin();
    let last = Npm.list(&client, "left-pad").await;
    upstream.fail(UpstreamFault::Throttling { seconds: 3600 });
    client.get(&Npm.path("first")).await.expect_status(503);

    upstream.recover();
    let requests = upstream.requests().len();
    for path in [Npm.path("second"), npm_tarball_path(&package)] {
        let refused = client.get(&path).await;
        refused.expect_status(503);
        assert!(refused.header("retry-after").is_some(), "{path}");
    }
    assert_eq!(Npm.list(&client, "left-pad").await, last);
    assert_eq!(upstream.requests().len(), requests);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_upstream_that_always_returns_304_hides_no_version() {
    let upstream = NpmUpstream::start().await;
    upstream.add(&NpmPackage::new("left-pad", "1.0.0"));
    let setup = mirroring_npm(1, &upstream);
    let cluster = setup.with_clocks().start().await;
    let client = cluster.admin();
    Npm.list(&client, "left-pad").await;
    upstream.fail(UpstreamFault::AlwaysUnchanged);

    let locked = NpmPackage::new("left-pad", "1.1.0");
    let tarball = upstream.add(&locked);
    let checked = checked_list(&client, &upstream, "left-pad").await;
    assert_eq!(Npm.versions(&checked), ["1.0.0"], "the mirror sends no ETag");
    wait_until("the version of a lock file is found", async || {
        client.get(&npm_tarball_path(&locked)).await.body == tarball
    })
    .await;

    upstream.add(&NpmPackage::new("left-pad", "1.2.0"));
    cluster.jump(DAY + HOUR);
    Npm.list_with(&client, "left-pad", &["1.0.0", "1.1.0", "1.2.0"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_removed_npm_version_is_refused_after_15_minutes() {
    let upstream = NpmUpstream::start().await;
    let removed = NpmPackage::new("left-pad", "1.1.0");
    upstream.add(&NpmPackage::new("left-pad", "1.0.0"));
    upstream.add(&removed);
    let setup = mirroring_npm(1, &upstream);
    let cluster = setup.with_clocks().start().await;
    let client = cluster.admin();
    cluster.use_version(&removed).await;
    upstream.remove(&removed);
    assert_still_available(&client, &upstream, &removed).await;

    // Another server of the upstream still has the version, so the time begins again.
    cluster.jump(10 * MINUTE);
    upstream.add(&removed);
    assert_still_available(&client, &upstream, &removed).await;
    cluster.jump(20 * MINUTE);
    upstream.remove(&removed);
    assert_still_available(&client, &upstream, &removed).await;

    cluster.jump(36 * MINUTE);
    let listed = Npm.list_with(&client, "left-pad", &["1.0.0"]).await;
    assert_eq!(listed["dist-tags"]["latest"], "1.0.0");
    let refused = client.get(&npm_tarball_path(&removed)).await;
    refused.expect_status(403);
    let allow = "policy allow npm/left-pad@1.1.0 --rule removed";
    assert!(refused.text().contains(allow), "{}", refused.text());
}

#[tokio::test(flavor = "multi_thread")]
async fn an_answer_to_another_node_delays_a_removal() {
    let upstream = NpmUpstream::start().await;
    let doubted = NpmPackage::new("left-pad", "1.1.0");
    upstream.add(&NpmPackage::new("left-pad", "1.0.0"));
    upstream.add(&doubted);
    let setup = mirroring_npm(3, &upstream);
    let cluster = setup.with_clocks().start().await;
    let (first, second) = (cluster.admin_at(0), cluster.admin_at(1));
    cluster.use_version(&doubted).await;
    Npm.list(&first, "left-pad").await;
    upstream.remove(&doubted);
    assert_still_available(&first, &upstream, &doubted).await;
    upstream.add(&doubted);
    checked_list(&second, &upstream, "left-pad").await;
    upstream.remove(&doubted);
    cluster.jump(16 * MINUTE);
    assert_still_available(&first, &upstream, &doubted).await;
}

async fn assert_still_available(client: &Client, upstream: &NpmUpstream, package: &NpmPackage) {
    let checked = checked_list(client, upstream, &package.name).await;
    assert!(Npm.versions(&checked).contains(&package.version.as_str()));
    client.get(&npm_tarball_path(package)).await.expect_ok("a file");
}

#[tokio::test(flavor = "multi_thread")]
async fn json_that_is_no_document_of_the_package_is_ignored() {
    let upstream = NpmUpstream::start().await;
    let cluster = mirroring_npm(1, &upstream).start().await;
    let client = cluster.admin();
    upstream.add(&NpmPackage::new("another", "9.0.0"));
    let answers =
        [json!({}), json!([]), json!({"error": "try later"}), upstream.document("another")];
    let checks = answers.iter().enumerate().map(async |(number, answer)| {
        let name = format!("package-{number}");
        upstream.add(&NpmPackage::new(&name, "1.0.0"));
        let last = client.get(&Npm.path(&name)).await.expect_ok(&name);
        upstream.reply_with_document(&name, Reply::json(200, answer));
        checked_list(&client, &upstream, &name).await;
        assert_eq!(Npm.get_again(&client, &last, &name).await.status, 304, "{answer}");
    });
    join_all(checks).await;
}
