//! Lists about public packages: who gets them, in which forms, and what happens to their records.

use std::io::Read;
use std::path::PathBuf;

use cratekeeper_tests::Lists::Npm;
use cratekeeper_tests::lab::MINUTE;
use cratekeeper_tests::{
    Answer, Client, Cluster, NpmPackage, NpmUpstream, UpstreamFault, checked_list, mirroring_npm,
    npm_tarball_path,
};
use futures::future::join_all;
use reqwest::Method;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

const PAD: &str = "left-pad";

async fn send(client: &Client, method: Method, path: &str, headers: &[(&str, &str)]) -> Answer {
    let answer = client.try_send(method, path, None, headers).await;
    answer.unwrap_or_else(|error| panic!("{path}: {error:?}"))
}

/// Starts an upstream with these versions of `left-pad`.
async fn upstream_with(versions: &[&str]) -> NpmUpstream {
    let upstream = NpmUpstream::start().await;
    for version in versions {
        upstream.add(&NpmPackage::new(PAD, version));
    }
    upstream
}

#[tokio::test(flavor = "multi_thread")]
async fn a_public_list_is_the_same_in_each_encoding() {
    let upstream = upstream_with(&["1.0.0"]).await;
    let cluster = mirroring_npm(1, &upstream).start().await;
    let (client, path) = (cluster.admin(), Npm.path(PAD));
    let plain = client.get(&path).await.expect_ok("a list");
    assert_eq!(plain.header("content-encoding"), None);
    assert_eq!(plain.json()["readme"], "For people");

    let packed = send(&client, Method::GET, &path, &[("accept-encoding", "gzip")]).await;
    assert_eq!(packed.header("content-encoding"), Some("gzip"));
    let mut unpacked = Vec::new();
    let mut decoder = flate2::read::GzDecoder::new(&packed.body[..]);
    decoder.read_to_end(&mut unpacked).expect("it is gzip");
    assert_eq!(unpacked, plain.body);
    Npm.get_again(&client, &packed, PAD).await.expect_status(304);
    let head = send(&client, Method::HEAD, &path, &[]).await;
    let length = plain.body.len().to_string();
    assert_eq!(head.header("content-length"), Some(length.as_str()));

    let short = send(&client, Method::GET, &path, &[("npm-command", "install")]).await;
    assert_eq!(short.json()["readme"], Value::Null);
    Npm.get_again(&client, &short, PAD).await.expect_status(200);
    let varying = format!("{:?}", short.headers.get_all("vary").iter().collect::<Vec<_>>());
    assert!(varying.contains("npm-command"), "{varying}");
}

#[tokio::test(flavor = "multi_thread")]
async fn single_versions_and_tags_obey_the_rules() {
    let upstream = upstream_with(&["1.0.0", "1.1.0"]).await;
    let cluster = mirroring_npm(1, &upstream).start().await;
    let client = cluster.admin();
    let json = async |path: &str| client.get(path).await.expect_ok(path).json();
    let (latest, tags) = ("/npm/left-pad/latest", "/npm/-/package/left-pad/dist-tags");
    assert_eq!(json(latest).await["version"], "1.1.0");
    assert_eq!(json(tags).await["latest"], "1.1.0");
    assert_eq!(json("/npm/left-pad/v1.1.0").await["version"], "1.1.0");
    assert_eq!(upstream.requests().len(), 1);

    let deny = json!({"package": "npm:left-pad", "version": "=1.1.0"});
    client.set_rules(json!([{"name": "too new", "deny": deny}])).await;
    assert_eq!(json(latest).await["version"], "1.0.0");
    assert_eq!(json(tags).await["latest"], "1.0.0");
    let refused = client.get("/npm/left-pad/1.1.0").await;
    refused.expect_status(403);
    assert!(refused.text().contains("too new"), "{}", refused.text());

    upstream.add(&NpmPackage::new(PAD, "2.0.0"));
    assert_eq!(json("/npm/left-pad/2.0.0").await["version"], "2.0.0");
    for missing in ["/npm/left-pad/3.0.0", "/npm/left-pad/next"] {
        assert_eq!(client.get(missing).await.status, 404, "{missing}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_hidden_package_looks_like_one_that_the_upstream_lacks() {
    let upstream = NpmUpstream::start().await;
    let setup = mirroring_npm(1, &upstream);
    let mut cluster = setup.start().await;
    let admin = cluster.admin();
    for name in ["secret", "@secret/kit"] {
        let own = NpmPackage::new(name, "1.0.0");
        admin.publish(&own).await.expect_ok(name);
        let limit = format!("/api/v1/limits/npm:{name}");
        admin.put_json(&limit, &json!({"readers": []})).await.expect_ok("a reading limit");
    }
    let reader = admin.publisher("mallory").await;
    let answer = async |path: &str, name: &str| {
        let got = reader.get(&path.replace('#', name)).await;
        let sentence = got.json()["error"].as_str().unwrap_or_default().to_owned();
        // A request ID may follow.
        let cause = sentence.split(". ").next().map(|it| it.replace(name, "#"));
        (got.status, cause)
    };
    let paths = [
        "/npm/#",
        "/npm/#/1.0.0",
        "/npm/@#%2fkit",
        "/npm/@#%2fother",
        "/npm/#/-/#-1.0.0.tgz",
        "/npm/-/package/#/dist-tags",
    ];
    for (fault, status) in [
        (UpstreamFault::Forgetful, 404),
        (UpstreamFault::LoginPage, 502),
        (UpstreamFault::Throttling { seconds: 3600 }, 503),
    ] {
        upstream.fail(fault);
        for path in paths {
            let unknown = answer(path, "absent").await;
            assert_eq!(unknown.0, status, "{path}: {unknown:?}");
            assert_eq!(answer(path, "secret").await, unknown, "{path}");
        }
        // The node remembers which names are missing.
        cluster.nodes[0].kill();
        cluster.nodes[0].start_and_wait().await;
    }
    assert!(!upstream.has_seen("secret"), "{:?}", upstream.requests());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_token_for_some_packages_gets_no_public_ones() {
    let upstream = upstream_with(&["1.0.0"]).await;
    let setup = mirroring_npm(1, &upstream);
    let cluster = setup.start().await;
    let admin = cluster.admin();
    admin.publisher("alice").await;
    let paths = [Npm.path(PAD), npm_tarball_path(&NpmPackage::new(PAD, "1.0.0"))];
    for (pattern, status) in [("npm:@acme/*", 403), ("npm:*", 200)] {
        assert!(upstream.requests().is_empty());
        let token = json!({"name": "ci", "scopes": ["read-matching"], "crates": [pattern]});
        let (_, secret) = admin.create_token("alice", &token).await;
        for path in &paths {
            admin.with_token("").get(path).await.expect_status(401);
            admin.with_token(&secret).get(path).await.expect_status(status);
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_merges_into_the_record_of_another() {
    let upstream = upstream_with(&["1.0.0"]).await;
    let cluster = mirroring_npm(3, &upstream).start().await;
    let (first, second) = (cluster.admin_at(0), cluster.admin_at(1));
    tokio::join!(Npm.list(&first, PAD), Npm.list(&second, PAD));
    let only_seen_once = NpmPackage::new(PAD, "1.1.0");
    upstream.add(&only_seen_once);
    Npm.list_with(&first, PAD, &["1.0.0", "1.1.0"]).await;
    upstream.remove(&only_seen_once);
    upstream.add(&NpmPackage::new(PAD, "1.2.0"));
    Npm.list_with(&second, PAD, &["1.0.0", "1.1.0", "1.2.0"]).await;

    upstream.fail(UpstreamFault::Down);
    first.get("/npm/left-pad/1.2.0").await.expect_ok("a version that only the other node has seen");
}

fn record_of(cluster: &Cluster, name: &str) -> PathBuf {
    let folder = hex::encode(&Sha256::digest(name)[..1]);
    let records = cluster.scratch.path().join("tarballs/public/documents/npm");
    records.join(folder).join(name)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restored_or_corrupt_record_does_not_stop_clients() {
    let upstream = upstream_with(&["1.0.0"]).await;
    let mut cluster = mirroring_npm(1, &upstream).start().await;
    let (client, record) = (cluster.admin(), record_of(&cluster, PAD));
    Npm.list(&client, PAD).await;
    let older = std::fs::read(&record).expect("there is a record");
    upstream.add(&NpmPackage::new(PAD, "1.1.0"));
    Npm.list_with(&client, PAD, &["1.0.0", "1.1.0"]).await;
    let newest = client.get(&Npm.path(PAD)).await;

    cluster.nodes[0].kill();
    std::fs::write(&record, &older).expect("the record is restored");
    upstream.fail(UpstreamFault::Down);
    cluster.nodes[0].start_and_wait().await;
    let restored = Npm.get_again(&client, &newest, PAD).await.expect_ok("a list");
    assert_eq!(Npm.versions(&restored.json()), ["1.0.0"]);

    cluster.nodes[0].kill();
    std::fs::write(&record, &older[..older.len() - 20]).expect("the record is cut");
    upstream.recover();
    cluster.nodes[0].start_and_wait().await;
    assert_eq!(Npm.list(&client, PAD).await, newest.json());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_removed_npm_version_returns_after_15_minutes() {
    let upstream = upstream_with(&["1.0.0", "1.1.0"]).await;
    let setup = mirroring_npm(1, &upstream);
    let mut cluster = setup.with_clocks().start().await;
    let (client, version) = (cluster.admin(), NpmPackage::new(PAD, "1.1.0"));
    Npm.list(&client, PAD).await;
    upstream.remove(&version);
    checked_list(&client, &upstream, PAD).await;
    // The time is in the record.
    cluster.nodes[0].stop().await;
    cluster.jump(16 * MINUTE);
    cluster.nodes[0].start_and_wait().await;
    Npm.list_with(&client, PAD, &["1.0.0"]).await;

    upstream.add(&version);
    let checked = checked_list(&client, &upstream, PAD).await;
    assert_eq!(Npm.versions(&checked), ["1.0.0"]);
    cluster.jump(32 * MINUTE);
    Npm.list_with(&client, PAD, &["1.0.0", "1.1.0"]).await;
    client.recorded("public_version_restored", 1).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_upstream_that_loses_its_packages_removes_none() {
    let upstream = NpmUpstream::start().await;
    let names: Vec<String> = (0..25).map(|number| format!("part-{number}")).collect();
    let setup = mirroring_npm(1, &upstream);
    let cluster = setup.with_clocks().start().await;
    let client = cluster.admin();
    for name in &names {
        upstream.add(&NpmPackage::new(name, "1.0.0"));
        Npm.list(&client, name).await;
    }
    upstream.fail(UpstreamFault::Forgetful);
    for minutes in [0, 16, 32] {
        cluster.jump(minutes * MINUTE);
        let checks = names.iter().map(|it| checked_list(&client, &upstream, it));
        for checked in join_all(checks).await {
            assert_eq!(Npm.versions(&checked), ["1.0.0"], "after {minutes} minutes");
        }
    }
}
