//! Every public wheel has its metadata next to it. To read it is neither a use nor a download.

use cratekeeper_tests::Lists::Python;
use cratekeeper_tests::{
    Client, Cluster, PypiFeatures, PypiUpstream, PythonFile, Reply, UpstreamFault, Wheel,
    checked_list, mirroring_python,
};
use reqwest::Method;
use serde_json::{Value, json};
use sha2::{Digest, Sha512};

use super::files::{get_with, large, large_wheel, path};
use super::{entry, use_file};
use crate::public::usage::stored_lines;

const RECEIVED_BYTES: &str =
    "cratekeeper_upstream_tarball_bytes_total{upstream=\"pypi\",from=\"upstream\"}";

fn wheel(name: &str) -> PythonFile {
    (&Wheel::new(name, "1.0").field("Requires-Dist", "other>=1")).into()
}

fn metadata_path(file: &PythonFile) -> String {
    format!("{}.metadata", path(file))
}

async fn assert_has_metadata(client: &Client, file: &PythonFile) {
    let answer = client.get(&metadata_path(file)).await;
    assert_eq!(Some(answer.expect_ok(&file.name).text()), file.metadata);
}

#[tokio::test(flavor = "multi_thread")]
async fn metadata_is_verified_and_outlasts_the_upstream() {
    let upstream = PypiUpstream::start().await;
    let wheels = ["sound", "missing", "forged"].map(wheel);
    let [sound, missing, forged] = &wheels;
    let broken = wheel("broken");
    for file in wheels.iter().chain([&broken]) {
        upstream.add(file);
    }
    upstream.reply_with_metadata(missing, Reply::status(404));
    for file in [forged, &broken] {
        upstream.reply_with_metadata(file, Reply::body("Name: forged\nRequires-Dist: evil\n"));
    }
    upstream.reply_with_file(&broken, Reply::body(sound.bytes.clone()));
    let source = Wheel::new("sound", "1.0").source_archive();
    upstream.add(&source);
    let mut cluster = mirroring_python(1, &upstream).start().await;
    let client = cluster.admin();

    assert_has_metadata(&client, sound).await;
    assert_eq!(upstream.file_requests(), 0);
    assert_has_metadata(&client, missing).await;
    assert_has_metadata(&client, forged).await;
    client.get(&metadata_path(&broken)).await.expect_status(502);
    client.get(&metadata_path(&source)).await.expect_status(404);

    cluster.nodes[0].stop().await;
    upstream.recover();
    upstream.fail(UpstreamFault::Down);
    cluster.nodes[0].start_and_wait().await;
    for file in &wheels {
        assert_has_metadata(&client, file).await;
    }
    client.get(&metadata_path(&broken)).await.expect_status(503);
}

#[tokio::test(flavor = "multi_thread")]
async fn metadata_comes_from_parts_of_the_wheel_if_the_upstream_has_none() {
    let features = PypiFeatures { ranges: true, ..PypiFeatures::NONE };
    let upstream = PypiUpstream::start_with(features).await;
    let (wide, whole, stored, replaced) =
        (large("wide"), wheel("whole"), wheel("stored"), wheel("replaced"));
    for file in [&wide, &whole, &stored, &replaced] {
        upstream.add(file);
    }
    let cluster = mirroring_python(1, &upstream).start().await;
    let client = cluster.admin();

    assert_eq!(entry(&Python.list(&client, "wide").await, &wide)["core-metadata"], true);
    assert_has_metadata(&client, &wide).await;
    let head = client.send(Method::HEAD, &path(&wide), None).await;
    let length = wide.bytes.len().to_string();
    assert_eq!(head.header("content-length"), Some(&*length));
    let received = cluster.nodes[0].metric(RECEIVED_BYTES).await;
    let half = wide.bytes.len() as f64 / 2.0;
    assert!(received.is_some_and(|bytes| bytes < half), "{received:?}");

    // This answer ignores the range.
    upstream.reply_with_file(&whole, Reply::body(whole.bytes.clone()));
    assert_has_metadata(&client, &whole).await;

    assert_has_metadata(&client, &replaced).await;
    let changed = PythonFile::from(&Wheel::new("replaced", "1.0").field("Requires-Dist", "new"));
    upstream.add(&changed);
    checked_list(&client, &upstream, "replaced").await;
    assert_has_metadata(&client, &replaced).await;
    cluster.cli("upstream accept pypi/replaced@1.0").ok().await;
    assert_has_metadata(&client, &changed).await;

    use_file(&cluster, &stored).await;
    upstream.fail(UpstreamFault::Down);
    assert_has_metadata(&client, &stored).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn after_the_first_use_all_nodes_return_verified_metadata() {
    let features = PypiFeatures { core_metadata: false, ..PypiFeatures::ALL };
    let upstream = PypiUpstream::start_with(features).await;
    let (source, old) = (large_wheel("wide"), wheel("old"));
    let wide = PythonFile::from(&source);
    let forged = PythonFile::from(&source.field("Requires-Dist", "evil"));
    upstream.add(&wide);
    upstream.add(&old);
    upstream.edit_file(&wide, |entry| entry["size"] = Value::Null);
    let sha512 = hex::encode(Sha512::digest(&old.bytes));
    upstream.edit_file(&old, |entry| entry["hashes"] = json!({"sha512": sha512}));
    let cluster = mirroring_python(3, &upstream).start().await;

    // The node cannot notice that these parts are those of another wheel.
    Python.list(&cluster.admin_at(0), "wide").await;
    upstream.add(&forged);
    assert_has_metadata(&cluster.admin_at(0), &forged).await;
    upstream.add(&wide);
    for file in [&wide, &old] {
        use_file(&cluster, file).await;
    }

    upstream.fail(UpstreamFault::Down);
    for client in (0..3).map(|node| cluster.admin_at(node)) {
        for file in [&wide, &old] {
            assert_has_metadata(&client, file).await;
            let end = get_with(&client, &path(file), &[("range", "bytes=-99")]).await;
            assert!(end.status == 206 && file.bytes.ends_with(&end.body));
        }
    }
}

/// Each person does one thing with a public wheel and with one of ours.
pub(crate) async fn only_bytes_of_a_wheel_count(cluster: &mut Cluster, upstream: &PypiUpstream) {
    let (public, unused, own) = (wheel("tool"), wheel("unused"), Wheel::new("acme-kit", "1.0"));
    upstream.add(&public);
    upstream.add(&unused);
    let admin = cluster.admin();
    admin.publish(&own).await.expect_ok("our wheel");
    let person = async |login: &str| {
        admin.publisher(login).await;
        admin.token_for(login, &["pypi:*"]).await
    };
    let (looks, part, again) = (person("looks").await, person("part").await, person("again").await);
    let own_file = PythonFile::from(&own);
    for file in [&public, &own_file, &unused] {
        assert_has_metadata(&looks, file).await;
        looks.send(Method::HEAD, &path(file), None).await.expect_status(200);
    }
    for file in [&public, &own_file] {
        let first = get_with(&part, &path(file), &[("range", "bytes=0-9")]).await;
        let caching = first.header("cache-control").unwrap_or_default();
        assert!(first.status == 206 && caching.contains("no-cache"), "{caching}");
        admin.recorded("public_file_used", 1).await;
        let known = [("if-none-match", first.header("etag").expect("an ETag"))];
        get_with(&again, &path(file), &known).await.expect_status(304);
    }

    let hide = json!([{"name": "not yet", "hide": {"package": "pypi:*"}}]);
    admin.set_rules(hide).await;
    assert_has_metadata(&looks, &public).await;
    for address in [metadata_path(&unused), path(&unused)] {
        let refused = looks.get(&address).await;
        assert_eq!(refused.status, 403, "a look has unlocked {address}");
        assert!(refused.text().contains("not yet"), "{}", refused.text());
    }
    cluster.nodes[0].stop().await;
    let expected = ["pypi/tool 1.0 again part", "pypi:acme-kit 1.0 again part"];
    assert_eq!(stored_lines(cluster), expected, "other downloads count");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_look_is_no_download_but_a_part_and_a_304_are() {
    let upstream = PypiUpstream::start().await;
    let mut cluster = mirroring_python(1, &upstream).start().await;
    only_bytes_of_a_wheel_count(&mut cluster, &upstream).await;
}
