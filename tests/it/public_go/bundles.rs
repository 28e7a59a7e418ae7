//! A closed registry gets the checksum database in excerpts, which fit together in any order. It also gets modules without files.

use std::collections::BTreeSet;
use std::fs;

use bytes::Bytes;
use cratekeeper_domain::Checksum;
use cratekeeper_tests::{GoUpstream, S3Server, Scratch, files_below, mirroring_go};
use reqwest::Method;
use serde_json::json;

use super::DATABASE;

const RECORD: &str = "/api/v1/upstreams/go/bundle/record";

#[tokio::test(flavor = "multi_thread")]
async fn excerpts_of_the_checksum_database_fit_in_any_order() {
    let upstream = GoUpstream::start().await;
    let scratch = Scratch::new();
    let s3 = S3Server::start(&scratch).await;
    let in_bucket = mirroring_go(1, &upstream).store(s3.store());
    let open = in_bucket.start_in(scratch).await;
    let mut offline = upstream.settings();
    offline.insert("offline".to_owned(), true.into());
    let setup = mirroring_go(1, &upstream).set("upstream.go", offline);
    let closed = setup.start().await;
    let (exporter, importer) = (open.admin(), closed.admin());
    let rules = json!([{"name": "removed", "deny": {"removed_upstream": true}}]);
    exporter.set_rules(rules).await;

    let versions = ["v1.0.0", "v1.1.0", "v1.2.0"];
    let (mut excerpts, mut since_ms) = (Vec::<Bytes>::new(), 0);
    for (place, version) in versions.into_iter().enumerate() {
        upstream.grow(300);
        upstream.publish("example.net/kit", version, &[]);
        let path = format!("/go/example.net/kit/@v/{version}.mod");
        exporter.get(&path).await.expect_ok(&path);
        exporter.recorded("public_file_used", place + 1).await;
        let wanted = format!("{RECORD}?name=checksums-{since_ms}-0-1");
        excerpts.push(exporter.get(&wanted).await.expect_ok(&wanted).body);
        since_ms = std::time::UNIX_EPOCH.elapsed().unwrap().as_millis() + 1;
    }
    let import_all = async || {
        for place in [1, 2, 0, 1] {
            let (excerpt, hash) = (excerpts[place].clone(), Checksum::of(&excerpts[place]));
            let path = format!("{RECORD}?name=checksums-0-0-1&sha256={hash}");
            let imported = importer.send(Method::PUT, &path, Some(excerpt)).await;
            imported.expect_ok(&path);
        }
    };
    import_all().await;
    // A node answers only after it has verified the record with the tiles that clients need.
    for version in versions {
        let path = format!("{DATABASE}/lookup/example.net/kit@{version}");
        let theirs = importer.get(&path).await.expect_ok(&path);
        assert_eq!(theirs.text(), exporter.get(&path).await.text());
    }

    // Another import repairs lost records and tiles, although the node has them in memory. The head (JSON) and the empty lock stay.
    let mut lost = BTreeSet::new();
    files_below(&closed.store().join("public/metadata/go"), &mut lost);
    lost.retain(|file| fs::read(file).unwrap().first().is_some_and(|byte| *byte != b'{'));
    lost.iter().for_each(|file| fs::remove_file(file).unwrap());
    import_all().await;
    assert!(lost.len() > versions.len() && lost.iter().all(|file| file.exists()), "{lost:?}");

    // No event names this module, so the export must find it in the bucket.
    upstream.publish("example.net/Graph", "v0.5.2", &[]);
    let info = "/go/example.net/!graph/@v/v0.5.2.info";
    let expected = exporter.get(info).await.expect_ok(info);
    let bundle = open.scratch.path().join("bundle").display().to_string();
    open.cli("upstream export --to").arg(&bundle).ok().await;
    closed.cli("upstream import").arg(&bundle).ok().await;
    assert_eq!(importer.get(info).await.text(), expected.text());
}
