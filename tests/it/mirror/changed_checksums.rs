//! A version whose checksum the upstream changes: clients get the old tarball until an administrator accepts the new one.

use cratekeeper_domain::Checksum;
use cratekeeper_tests::{Package, Upstream, mirrored_crate_path, mirroring_crates};

use super::{anomalies, checked_file};

#[tokio::test(flavor = "multi_thread")]
async fn a_checksum_changes_only_after_accept() {
    let upstream = Upstream::start().await;
    let cluster = mirroring_crates(1, &upstream).start().await;
    let client = cluster.admin();
    let (name, path) = ("changed-crate", mirrored_crate_path("changed-crate", "1.0.0"));
    let package = Package::new(name, "1.0.0");
    let old = upstream.add(&package);
    let file = upstream.file(name);
    assert_eq!(checked_file(&client, name).await, file);
    assert_eq!(client.get(&path).await.expect_ok("the old tarball").body, old);

    let new = upstream.add(&package.source("//! Published again.\n"));
    assert_eq!(checked_file(&client, name).await, file);
    assert_eq!(client.get(&path).await.expect_ok("the old tarball").body, old);
    assert_eq!(anomalies(&cluster, "changed").await, 1.0);
    let history = client.history().await;
    // Records about the download may follow.
    let mut newest = history.iter().rev();
    let event = newest.find(|event| event["type"] == "checksum_changed");
    let event = event.expect("the change is recorded");
    let (kept, received) = (Checksum::of(&old), Checksum::of(&new));
    assert_eq!(event["stream"], "upstream:crates-io/changed-crate");
    assert_eq!(event["content"]["kept"], kept.to_string());
    assert_eq!(event["content"]["received"], received.to_string());

    let accept = ["upstream", "accept", "crates-io/changed-crate@1.0.0"];
    let accepted = cluster.cli(&accept).ok().await;
    let expected = format!("now has the checksum {received} instead of {kept}");
    assert!(accepted.contains(&expected), "{accepted}");
    assert_eq!(checked_file(&client, name).await, upstream.file(name));
    assert_eq!(client.get(&path).await.expect_ok("the new tarball").body, new);
}

/// No one has downloaded the old tarball, so the mirror cannot deliver it.
#[tokio::test(flavor = "multi_thread")]
async fn a_refused_replacement_names_the_command_that_accepts_it() {
    let upstream = Upstream::start().await;
    let cluster = mirroring_crates(1, &upstream).start().await;
    let (client, name) = (cluster.admin(), "replaced-crate");
    let package = Package::new(name, "1.0.0");
    upstream.add(&package);
    checked_file(&client, name).await;
    upstream.add(&package.source("//! Published again.\n"));
    checked_file(&client, name).await;

    let refused = client.get(&mirrored_crate_path(name, "1.0.0")).await;
    refused.expect_status(502);
    let mirrored = "crates-io/replaced-crate@1.0.0";
    let command = format!("cratekeeper upstream accept {mirrored}");
    assert!(refused.detail().contains(&command), "{}", refused.text());
    let explained = cluster.cli("policy explain").arg(mirrored).ok().await;
    assert!(explained.contains(&command), "{explained}");
}
