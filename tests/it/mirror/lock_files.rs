//! Lock files that contain versions which the mirror has not seen yet.

use std::time::Duration;

use cratekeeper_tests::{
    Client, Package, Upstream, ago, mirrored_index_path, mirroring_crates, wait_until,
};

use super::{cargo_with_mirror, locked_project};

#[tokio::test(flavor = "multi_thread")]
async fn a_lock_file_newer_than_the_cache_builds() {
    let upstream = Upstream::start().await;
    let cluster = mirroring_crates(2, &upstream).start().await;
    let first_node = cluster.admin_at(0);
    let names = ["for-a-warm-home", "for-a-cold-home", "for-another-node"];
    for name in names {
        upstream.add(&Package::new(name, "1.0.0"));
        first_node.get(&mirrored_index_path(name)).await.expect_ok(name);
    }
    let cargo = |who: &str, node: usize| {
        let url = cluster.nodes[node].url();
        cargo_with_mirror(&cluster, who, &url)
    };
    let warm = cargo("warm", 0);
    let project = locked_project(&warm, &Package::new(names[0], "1.0.0"));
    warm.ok(&project, &["fetch", "--locked"]).await;

    let newer = names.map(|name| Package::new(name, "1.1.0"));
    for package in &newer {
        upstream.add_published(package, &ago(Duration::ZERO));
    }
    for name in names {
        wait_for_old_check(&first_node, name).await;
    }
    // A warm cargo home starts with a conditional request, and a cold one repeats its request with a condition. The second node has never
    // asked the upstream.
    let homes = [warm, cargo("cold", 0), cargo("elsewhere", 1)];
    for (cargo, package) in homes.iter().zip(&newer) {
        let project = locked_project(cargo, package);
        cargo.ok(&project, &["fetch", "--locked"]).await;
    }
}

/// Waits until the last check is so old that a client can cause another one.
async fn wait_for_old_check(client: &Client, name: &str) {
    let what = format!("the check of {name} is two seconds old");
    wait_until(&what, async || {
        let file = client.get(&mirrored_index_path(name)).await.expect_ok(name);
        let age = file.header("age").and_then(|age| age.parse::<u64>().ok());
        age >= Some(2)
    })
    .await;
}
