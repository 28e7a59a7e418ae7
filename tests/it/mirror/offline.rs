//! Offline mirrors: they send no requests, and cargo selects only what is stored.

use std::fs;

use cratekeeper_domain::Checksum;
use cratekeeper_tests::{
    Package, Upstream, mirrored_crate_path, mirrored_index_path, mirroring_crates,
};
use reqwest::Method;

use super::{cargo_with_mirror, locked_project, locked_version, offline_settings};

#[tokio::test(flavor = "multi_thread")]
async fn offline_mode_selects_stored_versions() {
    let name = "half-stored";
    let upstream = Upstream::start().await;
    let [stored, newer] = ["1.0.0", "1.1.0"].map(|version| Package::new(name, version));
    upstream.add(&stored);
    upstream.add(&newer);
    let mut cluster = mirroring_crates(1, &upstream).start().await;
    let client = cluster.admin();
    let path = mirrored_crate_path(name, "1.0.0");
    client.send(Method::HEAD, &path, None).await.expect_ok("a stored tarball");

    let node = &mut cluster.nodes[0];
    node.kill();
    node.set("upstream.crates-io", offline_settings(&upstream));
    node.start_and_wait().await;
    let requests = upstream.requests().len();
    let cargo = cargo_with_mirror(&cluster, "offline", &cluster.public_url);
    let project = cargo.library("project", "0.1.0", &format!("{name} = \"1\""));
    cargo.ok(&project, &["fetch"]).await;
    assert_eq!(locked_version(&project, name), "1.0.0");

    // The index of an earlier day also has only what is stored. The node does not look up all tarballs again.
    let checksum = Checksum::of(&stored.tarball()).to_string();
    let tarball = cluster.stored_tarball(&checksum).expect("a tarball");
    let elsewhere = tarball.with_extension("elsewhere");
    fs::rename(&tarball, &elsewhere).expect("the store is writable");
    let path = format!("/at/2021-12-31{}", mirrored_index_path(name));
    let past = client.get(&path).await.expect_ok("a past index file").text();
    fs::rename(&elsewhere, &tarball).expect("the store is writable");
    let yanked: Vec<bool> = past.lines().map(|line| line.contains("\"yanked\":true")).collect();
    assert_eq!(yanked, [false, true], "{past}");

    let reason = "this mirror is offline and has no copy";
    let locked = locked_project(&cargo, &newer);
    let refused = cargo.refused(&locked, &["fetch", "--locked"]).await;
    refused.says(&["got 403", reason]);
    let missing = client.get(&mirrored_index_path("never-mirrored")).await;
    missing.expect_status(404);
    assert!(missing.detail().contains(reason), "{}", missing.text());
    client.publish(&Package::new("own-crate", "1.0.0")).await.expect_ok("a private crate");
    let private = client.get(&mirrored_index_path("own-crate")).await;
    let reason = "own-crate is private here";
    assert!(private.detail().contains(reason), "{}", private.text());
    let mirrors = cluster.cli("upstream list").ok().await;
    assert!(mirrors.contains("offline"), "{mirrors}");
    assert_eq!(upstream.requests().len(), requests);
}
