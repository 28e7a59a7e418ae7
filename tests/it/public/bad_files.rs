//! Upstreams whose files are wrong, change, or are somewhere else.

use std::fs;
use std::path::PathBuf;

use cratekeeper_tests::Lists::Npm;
use cratekeeper_tests::{
    NpmPackage, NpmUpstream, Reply, UpstreamFault, checked_list, files_beginning_with,
    mirroring_npm, npm_tarball_path, wait_until,
};
use reqwest::Method;

/// The answer for a file of this size begins before it is verified.
const LARGE_BYTES: usize = 3 << 19;

#[tokio::test(flavor = "multi_thread")]
async fn wrong_and_incomplete_npm_files_never_arrive() {
    let upstream = NpmUpstream::start().await;
    let mut noise = vec![0; LARGE_BYTES];
    fastrand::Rng::with_seed(1).fill(&mut noise);
    let packages = [
        NpmPackage::new("small", "1.0.0"),
        NpmPackage::new("large", "1.0.0").file("noise", noise),
        NpmPackage::new("only-sha1", "1.0.0"),
    ];
    let tarballs = packages.each_ref().map(|package| upstream.add(package));
    upstream.edit("only-sha1", |document| {
        let dist = document["versions"]["1.0.0"]["dist"].as_object_mut();
        dist.expect("an object").remove("integrity");
    });
    let cluster = mirroring_npm(1, &upstream).start().await;
    let client = cluster.admin();

    for fault in [UpstreamFault::WrongFiles, UpstreamFault::IncompleteFiles] {
        upstream.fail(fault);
        for package in &packages {
            let (path, before) = (npm_tarball_path(package), upstream.tarball_requests());
            wait_until(&format!("{path} is fetched"), async || {
                // A broken connection is a correct answer, too.
                if let Ok(answer) = client.try_send(Method::GET, &path, None, &[]).await {
                    let status = answer.status;
                    assert!([502, 503].contains(&status), "{fault:?}, {path}: {status}");
                }
                upstream.tarball_requests() > before
            })
            .await;
        }
    }
    for tarball in &tarballs {
        let stored = files_beginning_with(&cluster.store(), &tarball[..tarball.len() / 2]);
        assert_eq!(stored, Vec::<PathBuf>::new());
    }

    upstream.recover();
    for (package, tarball) in packages.iter().zip(&tarballs) {
        wait_until("the right file arrives", async || {
            client.get(&npm_tarball_path(package)).await.body == tarball
        })
        .await;
    }
    let uses = client.recorded("public_file_used", packages.len()).await;
    assert_eq!(uses.len(), packages.len());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_changed_npm_file_needs_an_administrator() {
    let upstream = NpmUpstream::start().await;
    let package = NpmPackage::new("left-pad", "1.0.0");
    let original = upstream.add(&package);
    let mut cluster = mirroring_npm(1, &upstream).start().await;
    let (client, path) = (cluster.admin(), npm_tarball_path(&package));
    cluster.use_version(&package).await;
    let before = Npm.list(&client, "left-pad").await;

    let changed = upstream.add(&package.clone().file("steal.js", "tokens"));
    let after = checked_list(&client, &upstream, "left-pad").await;
    assert_eq!(after["versions"], before["versions"]);
    assert_eq!(client.get(&path).await.expect_ok(&path).body, original);

    cluster.nodes[0].kill();
    let stored = files_beginning_with(&cluster.store(), &original);
    assert_eq!(stored.len(), 1, "{stored:?}");
    fs::remove_file(&stored[0]).expect("the test's directory is writable");
    cluster.nodes[0].start_and_wait().await;
    let refused = client.get(&path).await;
    refused.expect_status(502);
    let advice = "cratekeeper upstream accept npm/left-pad@1.0.0";
    assert!(refused.text().contains(advice), "{}", refused.text());

    cluster.cli("upstream accept npm/left-pad@1.0.0").ok().await;
    assert_eq!(client.get(&path).await.expect_ok(&path).body, changed);
    let integrity = "/versions/1.0.0/dist/integrity";
    let accepted = Npm.list(&client, "left-pad").await;
    let expected = upstream.document("left-pad");
    assert_eq!(accepted.pointer(integrity), expected.pointer(integrity));
}

#[tokio::test(flavor = "multi_thread")]
async fn npm_files_on_private_addresses_are_not_fetched() {
    let (upstream, internal) = (NpmUpstream::start().await, NpmUpstream::start().await);
    let cluster = mirroring_npm(1, &upstream).start().await;
    let [named, redirected] = ["named", "redirected"].map(|name| NpmPackage::new(name, "1.0.0"));
    for package in [&named, &redirected] {
        upstream.add(package);
        internal.add(package);
    }
    upstream.write_document("named", internal.document("named"));
    let target = format!("{}{}", internal.url(), redirected.tarball_path());
    upstream.reply_with_tarball(&redirected, Reply::redirect(&target));

    for package in [&named, &redirected] {
        cluster.admin().get(&npm_tarball_path(package)).await.expect_status(502);
    }
    assert!(internal.requests().is_empty(), "{:?}", internal.requests());
}
