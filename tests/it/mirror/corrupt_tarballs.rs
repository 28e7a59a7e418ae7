//! Corrupt tarballs of an upstream: clients never receive them completely, and the mirror never keeps them.

use std::fs;

use bytes::Bytes;
use cratekeeper_domain::Checksum;
use cratekeeper_tests::{
    Client, Cluster, Package, Reply, Upstream, mirrored_crate_path, mirroring_crates, wait_for,
    wait_until,
};
use reqwest::Method;

use super::anomalies;

/// A response starts before the mirror has received all of this.
const LARGE_BYTES: usize = 20 << 20;

#[tokio::test(flavor = "multi_thread")]
async fn corrupt_upstream_bytes_are_never_cached() {
    let upstream = Upstream::start().await;
    let cluster = mirroring_crates(1, &upstream).start().await;
    corrupt_tarballs_never_arrive(&cluster.admin(), &upstream).await;
    assert!(anomalies(&cluster, "corrupt").await > 0.0);
    a_copy_that_rots_is_replaced(&cluster, &upstream).await;
}

pub(crate) async fn corrupt_tarballs_never_arrive(client: &Client, upstream: &Upstream) {
    for (name, bytes) in [("small-crate", 1000), ("large-crate", LARGE_BYTES)] {
        let mut noise = vec![0; bytes];
        fastrand::Rng::with_seed(7).fill(&mut noise);
        let package = Package::new(name, "1.0.0").file("noise", &noise);
        let tarball = upstream.add(&package);
        for place in [0, tarball.len() / 2, tarball.len() - 1] {
            let mut corrupt = tarball.to_vec();
            corrupt[place] ^= 1;
            upstream.reply(&format!("/crates/{name}/"), Reply::body(corrupt));
            is_refused(client, name, bytes).await;
        }
        upstream.recover();
        arrives(client, name, &tarball).await;
    }
}

/// The tarball store of this registry can fail, too. Then the upstream helps.
async fn a_copy_that_rots_is_replaced(cluster: &Cluster, upstream: &Upstream) {
    let (client, name) = (cluster.admin(), "rotten-crate");
    let tarball = upstream.add(&Package::new(name, "1.0.0"));
    arrives(&client, name, &tarball).await;
    let checksum = Checksum::of(&tarball).to_string();
    let stored = async || cluster.stored_tarball(&checksum);
    let copy = wait_for("the tarball is stored", stored).await;
    fs::write(&copy, "rotten").expect("the test's directory is writable");

    // For a moment, clients still get what the upstream has sent.
    let path = mirrored_crate_path(name, "1.0.0");
    wait_until("a download fails", async || {
        let sent = client.try_send(Method::GET, &path, None, &[]).await;
        !sent.is_ok_and(|answer| answer.status == 200)
    })
    .await;
    arrives(&client, name, &tarball).await;
}

async fn is_refused(client: &Client, name: &str, bytes: usize) {
    let path = mirrored_crate_path(name, "1.0.0");
    match client.try_send(Method::GET, &path, None, &[]).await {
        Ok(answer) => {
            assert_eq!(answer.status, 502, "a corrupt tarball arrives completely");
            assert_eq!(answer.header("x-cache"), Some("upstream-corrupt"));
            let message = answer.detail();
            let expected = format!(
                "cannot download {name} 1.0.0: crates-io returned bytes with a wrong checksum. Nothing was stored. Try again in a moment."
            );
            assert!(message.starts_with(&expected), "{message}");
        }
        // The status was sent before the last bytes came, so the connection breaks off.
        Err(error) => assert_eq!(bytes, LARGE_BYTES, "{error:?}"),
    }
}

/// The upstream works again, so the next download does, too. A client that is very fast still gets the last failure.
async fn arrives(client: &Client, name: &str, tarball: &Bytes) {
    let what = format!("{name} can be downloaded");
    let path = mirrored_crate_path(name, "1.0.0");
    let downloaded = wait_for(&what, async || {
        let sent = client.try_send(Method::GET, &path, None, &[]).await;
        sent.ok().filter(|answer| answer.status == 200)
    });
    let is_same = downloaded.await.body == *tarball;
    assert!(is_same, "{name} arrives with other bytes");
}
