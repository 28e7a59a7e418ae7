//! The second half of the suite: three nodes publish, mirror, back up, send webhooks and collect garbage.

use cratekeeper_store::Store;
use cratekeeper_tests::lab::HOUR;
use cratekeeper_tests::{
    Cluster, MavenUpstream, Package, S3Server, Scratch, SweptCluster, WebhookReceiver,
    mirroring_maven, wait_until,
};
use futures::future::join_all;
use reqwest::Method;
use serde_json::json;

use super::large_file;
use crate::public_maven::get;

const PUBLIC: &str = "org.example:lib:1.0";
const LARGE: &str = "/maven/com/acme/large/1.0/large-1.0.jar";
const BACKUPS: &str = "s3://crates/backups";

pub(super) async fn check(mut s3: S3Server, scratch: Scratch) {
    let (upstream, receiver) = (MavenUpstream::start().await, WebhookReceiver::start().await);
    let setup = mirroring_maven(3, &upstream)
        .store(s3.store())
        .set("cache.bytes_max", 0)
        .set("images.restorable_days", 0)
        .set("webhook.ci", receiver.settings());
    let registry = SweptCluster::start(setup, scratch).await;
    let (cluster, store) = (&registry.cluster, Store::s3(s3.options("")).await.expect("a client"));

    mirror(cluster, &upstream).await;
    for version in ["1.0.0", "2.0.0"] {
        publish(cluster, version).await;
        back_up(cluster).await;
    }
    webhook_gets_each_event_once(&receiver, &store).await;
    collect_garbage(&registry, &store).await;

    for node in 0..3 {
        let status = cluster.admin_at(node).cluster().await;
        assert!(status["object_store_problem"].is_null(), "{status}");
    }
    // The cluster deletes the directory of the server.
    s3.kill();
}

/// Each file changes the same record.
async fn mirror(cluster: &Cluster, upstream: &MavenUpstream) {
    upstream.publish(PUBLIC, &[]);
    for ending in [".pom", ".jar"] {
        let expected = upstream.files.read(&MavenUpstream::path(PUBLIC, ending)).expect("a file");
        let downloads = (0..3).map(async |node| get(&cluster.admin_at(node), PUBLIC, ending).await);
        for download in join_all(downloads).await {
            assert_eq!(download.expect_ok(ending).body, expected);
        }
    }
}

async fn publish(cluster: &Cluster, version: &str) {
    let package = Package::new("anvils", version);
    cluster.admin_at(1).publish(&package).await.expect_ok(version);
    let download = cluster.admin_at(2).download("anvils", version).await;
    assert_eq!(download.expect_ok(version).body, package.tarball());
}

async fn back_up(cluster: &Cluster) {
    let config = cluster.nodes[0].config().to_str().expect("UTF-8");
    cluster
        .cli(&["backup", "create", "--to", BACKUPS, "--check-tarballs=all", "--config", config])
        .ok()
        .await;
}

async fn webhook_gets_each_event_once(receiver: &WebhookReceiver, store: &Store) {
    let sequences =
        || Vec::from_iter(receiver.accepted().iter().map(|it| it["data"]["sequence"].as_u64()));
    wait_until("both versions are announced", async || sequences().len() >= 2).await;
    wait_until("the position is stored", async || {
        let stored =
            store.webhook_records().content("ci").await.expect("a read").expect("a position");
        let position: serde_json::Value = serde_json::from_slice(&stored).expect("JSON");
        Some(position["sequence"].as_u64()) >= sequences().pop()
    })
    .await;
    assert!(sequences().is_sorted_by(|one, next| one < next), "{:?}", sequences());
}

/// The S3 client signs with the time of the server, so the clocks of the nodes can jump.
async fn collect_garbage(registry: &SweptCluster, store: &Store) {
    let (admin, before) = (&registry.admin, store.list_objects(None).await.expect("a list"));
    admin.send(Method::PUT, LARGE, Some(large_file())).await.expect_status(201);
    assert!(registry.cluster.admin_at(1).get(LARGE).await.expect_ok(LARGE).body == large_file());
    let mut unused = store.list_objects(None).await.expect("a list");
    unused.retain(|object| !before.contains(object));
    assert!(!unused.is_empty());

    let version = "/api/v1/package/version?id=maven:com.acme:large&version=1.0";
    let reason = json!({"reason": "no longer needed"}).to_string();
    admin.send(Method::DELETE, version, Some(reason.into())).await.expect_ok("a removal");
    for hours in [26, 52] {
        registry.sweep_after(hours * HOUR).await;
    }

    let left = store.list_objects(None).await.expect("a list");
    assert!(unused.iter().all(|object| !left.contains(object)), "unused files stay");
    assert!(!left.is_empty(), "the public files are deleted");
    admin.download("anvils", "1.0.0").await.expect_ok("a crate");
}
