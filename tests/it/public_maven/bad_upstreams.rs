//! What clients get from a Maven repository that fails, forgets or changes its files, and from several repositories.

use cratekeeper_formats::public::Algorithm;
use cratekeeper_tests::{
    Client, Cluster, MavenUpstream, Scratch, SweptCluster, UpstreamFault, mirroring_maven,
    record_quiet_day, wait_until,
};
use reqwest::Method;
use serde_json::json;
use time::{Duration, OffsetDateTime, Time};

use super::{get, listed, path};

/// None of them changes a list. The last one pauses all requests.
const FAULTS: [UpstreamFault; 6] = [
    UpstreamFault::Forgetful,
    UpstreamFault::LoginPage,
    UpstreamFault::InvalidJson,
    UpstreamFault::Endless,
    UpstreamFault::Down,
    UpstreamFault::Throttling { seconds: 3600 },
];

#[tokio::test(flavor = "multi_thread")]
async fn a_bad_maven_upstream_changes_nothing_that_clients_have() {
    let upstream = MavenUpstream::start().await;
    let cluster = mirroring_maven(1, &upstream).with_clocks().start().await;
    let admin = cluster.admin();
    for name in (0..FAULTS.len()).map(|number| format!("kit{number}")) {
        upstream.publish(&format!("org.example:{name}:1.0"), &[]);
        assert_eq!(versions(&admin, &name).await, ["1.0"]);
    }
    wrong_files_are_not_stored(&admin, &upstream).await;
    changed_files_need_an_administrator(&cluster, &upstream).await;
    only_listed_versions_are_removed(&admin, &upstream, &cluster).await;
    a_package_is_as_old_as_its_first_version(&admin, &upstream).await;

    for (number, fault) in FAULTS.into_iter().enumerate() {
        upstream.files.fail(fault);
        let name = format!("kit{number}");
        check_list(&admin, &upstream, &name).await;
        assert_eq!(versions(&admin, &name).await, ["1.0"], "{fault:?}");
    }
    let requests = upstream.files.requests().len();
    let unknown = get(&admin, "org.example:never-requested:1.0", ".pom").await;
    unknown.expect_status(503);
    assert!(unknown.header("retry-after").is_some());
    assert_eq!(upstream.files.requests().len(), requests);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_message_never_becomes_a_file_without_a_checksum() {
    let upstream = MavenUpstream::start().await;
    let cluster = mirroring_maven(1, &upstream).start().await;
    for ending in [".pom", ".jar"] {
        let artifact = "org.example:moved:1.0";
        upstream
            .files
            .write_file(&MavenUpstream::path(artifact, ending), "This repository has moved\n");
        let refused = get(&cluster.admin(), artifact, ending).await;
        refused.expect_status(502);
        assert!(refused.text().contains("answer cannot be used"), "{}", refused.text());
    }
}

async fn wrong_files_are_not_stored(admin: &Client, upstream: &MavenUpstream) {
    let artifact = "org.example:damaged:1.0";
    upstream.publish(artifact, &[]);
    for fault in [UpstreamFault::WrongFiles, UpstreamFault::IncompleteFiles] {
        upstream.files.fail(fault);
        let address = path(artifact, ".jar");
        let answer = admin.try_send(Method::GET, &address, None, &[]).await;
        assert!(!answer.is_ok_and(|it| it.status < 500), "{fault:?}");
    }
    upstream.files.recover();
    assert_arrives(admin, upstream, artifact).await;
    admin.recorded("public_file_used", 1).await;
}

/// The probe has recorded a hash, but no client has the file yet.
async fn changed_files_need_an_administrator(cluster: &Cluster, upstream: &MavenUpstream) {
    let (admin, artifact) = (cluster.admin(), "org.example:changed:1.0");
    upstream.publish(artifact, &[]);
    let first = get(&admin, artifact, ".jar.sha1").await.expect_ok(artifact);
    upstream.write(&MavenUpstream::path(artifact, ".jar"), "other classes");
    let refused = get(&admin, artifact, ".jar").await;
    refused.expect_status(502);
    let version = "maven/org.example:changed@1.0";
    assert!(refused.text().contains(&format!("upstream accept {version}")));
    assert_eq!(get(&admin, artifact, ".jar.sha1").await.body, first.body);
    cluster.cli("upstream accept").arg(version).ok().await;
    assert_arrives(&admin, upstream, artifact).await;
    assert_ne!(get(&admin, artifact, ".jar.sha1").await.body, first.body);
}

async fn only_listed_versions_are_removed(
    admin: &Client,
    upstream: &MavenUpstream,
    cluster: &Cluster,
) {
    let [unlisted, kept, removed] = ["0.9", "1.0", "2.0"].map(|it| format!("org.example:cut:{it}"));
    upstream.write(&MavenUpstream::path(&unlisted, ".jar"), "old classes");
    upstream.publish(&kept, &[]);
    let list = list_path("cut");
    let shorter = upstream.files.read(&list).expect("a list");
    upstream.publish(&removed, &[]);
    assert_arrives(admin, upstream, &unlisted).await;
    assert_arrives(admin, upstream, &removed).await;
    assert!(!upstream.files.has_seen(&list), "exact versions need no list");
    assert_eq!(versions(admin, "cut").await, ["1.0", "2.0"]);

    upstream.files.write_document(&list, shorter);
    upstream.files.remove("/org/example/cut/2.0/");
    check_list(admin, upstream, "cut").await;
    assert_eq!(versions(admin, "cut").await, ["1.0", "2.0"]);
    cluster.jump(16 * 60);
    check_list(admin, upstream, "cut").await;
    let events = admin.recorded("public_version_removed", 1).await;
    assert_eq!(events.len(), 1);
    assert_eq!(versions(admin, "cut").await, ["1.0"]);
    get(admin, &removed, ".jar").await.expect_status(403);
    assert_arrives(admin, upstream, &unlisted).await;
}

async fn a_package_is_as_old_as_its_first_version(admin: &Client, upstream: &MavenUpstream) {
    let rule = json!({"name": "new", "deny": {"new_package": "30d"}});
    admin.set_rules(json!([rule])).await;
    let last_week = OffsetDateTime::now_utc() - Duration::days(7);
    upstream.publish("org.example:old:1.0", &[]);
    for artifact in ["old:2.0", "new:1.0", "new:2.0"] {
        upstream.publish_at(&format!("org.example:{artifact}"), &[], last_week);
    }
    assert_arrives(admin, upstream, "org.example:old:2.0").await;
    get(admin, "org.example:new:2.0", ".jar").await.expect_status(403);
}

#[tokio::test(flavor = "multi_thread")]
async fn nodes_share_probes_and_each_name_has_one_repository() {
    let (central, android) = (MavenUpstream::start().await, MavenUpstream::start().await);
    let mut settings = android.settings();
    settings.insert("packages".to_owned(), vec!["androidx.*"].into());
    let setup = mirroring_maven(3, &central).set("upstream.android", settings);
    let cluster = setup.start().await;
    let clients = cluster.admins();
    let artifacts = Vec::from_iter((0..12).map(|it| format!("androidx.core:core:1.{it}")));
    for artifact in &artifacts {
        android.publish(artifact, &[]);
        central.write(&MavenUpstream::path(artifact, ".jar"), "a stranger's");
    }
    // All of them change the same record.
    let pairs = clients.iter().cycle().zip(&artifacts);
    let downloads = pairs.map(|(client, artifact)| assert_arrives(client, &android, artifact));
    futures::future::join_all(downloads).await;
    central.publish("org.example:kit:1.0", &[]);
    assert_arrives(&clients[0], &central, "org.example:kit:1.0").await;
    assert!(!central.files.has_seen("androidx") && !android.files.has_seen("example"));

    let missing = [
        path(&artifacts[0], "-sources.jar"),
        path("androidx.core:other:1.0", ".pom"),
        "/maven/androidx/core/other/maven-metadata.xml".to_owned(),
        "/maven/androidx/core/third/maven-metadata.xml".to_owned(),
    ];
    for address in &missing {
        clients[0].get(address).await.expect_status(404);
    }
    let requests = android.files.requests().len();
    for address in &missing {
        clients[0].get(address).await.expect_status(404);
    }
    assert_eq!(android.files.requests().len(), requests);
    // The other nodes have not asked the upstream themselves.
    android.files.fail(UpstreamFault::Down);
    for (client, address) in clients[1..].iter().cycle().zip(&missing) {
        client.get(address).await.expect_status(404);
    }
    wrong_checksums_need_an_administrator(&cluster, &central).await;
    a_wrong_sha256_can_be_accepted(&cluster, &central).await;
}

async fn a_wrong_sha256_can_be_accepted(cluster: &Cluster, upstream: &MavenUpstream) {
    let (artifact, version) = ("org.example:modern:1.0", "maven/org.example:modern@1.0");
    upstream.publish(artifact, &[]);
    let (jar, files) = (MavenUpstream::path(artifact, ".jar"), &upstream.files);
    files.remove(&format!("{jar}.sha1"));
    files.write_document(&format!("{jar}.sha256"), "0".repeat(64));
    let admin = cluster.admin();
    get(&admin, artifact, ".jar").await.expect_status(502);
    cluster.cli("upstream accept").arg(version).ok().await;
    assert_arrives(&admin, upstream, artifact).await;
}

async fn wrong_checksums_need_an_administrator(cluster: &Cluster, upstream: &MavenUpstream) {
    let (artifact, version) = ("org.example:ancient:1.0", "maven/org.example:ancient@1.0");
    upstream.publish(artifact, &[]);
    let (jar, files) = (MavenUpstream::path(artifact, ".jar"), &upstream.files);
    files.write_document(&format!("{jar}.sha1"), "0".repeat(40));
    let (clients, accept) = (cluster.admins(), ["upstream", "accept", version]);
    for client in &clients {
        let refused = get(client, artifact, ".jar").await;
        refused.expect_status(502);
        assert!(refused.text().contains(&accept.join(" ")));
    }
    files.write_file(&jar, "<html>Log in</html>");
    cluster.cli(&accept).fails().await;
    files.write_file(&jar, "classes\0");
    cluster.cli(&accept).ok().await;
    files.write_file(&jar, "other classes\0");
    get(&clients[0], artifact, ".jar").await.expect_status(502);
    files.write_file(&jar, "classes\0");
    for client in clients.iter().rev() {
        assert_arrives(client, upstream, artifact).await;
        let sha1 = get(client, artifact, ".jar.sha1").await.text();
        assert_eq!(sha1, Algorithm::Sha1.hex(b"classes\0"));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn cleaning_keeps_the_jar_that_the_upstream_has_replaced() {
    let upstream = MavenUpstream::start().await;
    let mut settings = upstream.settings();
    settings.insert("unused_days".to_owned(), 2.into());
    let setup = mirroring_maven(1, &upstream).set("upstream.maven", settings);
    let registry = SweptCluster::start(setup, Scratch::new()).await;
    let [same, replaced] = ["org.example:kit:1.0", "org.example:kit:2.0"];
    for (artifact, content) in [(same, "one"), (replaced, "the second")] {
        upstream.write(&MavenUpstream::path(artifact, ".jar"), content);
        assert_arrives(&registry.admin, &upstream, artifact).await;
    }
    registry.admin.recorded("public_file_used", 2).await;
    upstream.write(&MavenUpstream::path(replaced, ".jar"), "other classes");

    // At noon, no day ends during the test.
    let now = OffsetDateTime::now_utc();
    let noon = now.replace_time(Time::MIDNIGHT) + Duration::hours(10 * 24 + 12);
    for days in -3..=0 {
        record_quiet_day(&registry.store(), noon.date() + Duration::days(days));
    }
    registry.clean_after((noon - now).whole_seconds()).await;
    let metric = "cratekeeper_upstream_stored_bytes{upstream=\"maven\"}";
    assert_eq!(registry.cluster.nodes[0].metric(metric).await, Some(10.0));
    assert_arrives(&registry.admin, &upstream, same).await;
    assert_eq!(get(&registry.admin, replaced, ".jar").await.text(), "the second");
}

fn list_path(name: &str) -> String {
    format!("/org/example/{name}/maven-metadata.xml")
}

async fn versions(client: &Client, name: &str) -> Vec<String> {
    listed(client, &format!("org/example/{name}"), "version").await
}

/// Revalidates a list until the node has asked the upstream for it, which takes up to two seconds.
async fn check_list(client: &Client, upstream: &MavenUpstream, name: &str) {
    let (list, address) = (list_path(name), format!("/maven{}", list_path(name)));
    let requests = || upstream.files.count(|it| it == list);
    let before = requests();
    let known = client.get(&address).await.expect_ok(name);
    let headers = [("if-none-match", known.header("etag").expect("an ETag"))];
    wait_until(&format!("a check of {name}"), async || {
        let answer = client.try_send(Method::GET, &address, None, &headers).await;
        assert!(answer.is_ok_and(|it| it.status < 400), "{name}");
        requests() > before
    })
    .await;
}

async fn assert_arrives(client: &Client, upstream: &MavenUpstream, artifact: &str) {
    let expected = upstream.files.read(&MavenUpstream::path(artifact, ".jar"));
    let jar = get(client, artifact, ".jar").await.expect_ok(artifact);
    assert_eq!(Some(jar.body), expected, "{artifact}");
}
