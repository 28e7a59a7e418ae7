//! One verdict for everyone: on every node, and for tarballs that the mirror has kept.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use cratekeeper_tests::{
    Answer, Client, Cluster, Package, Upstream, ago, figure, mirrored_crate_path,
    mirrored_index_path, mirroring_crates, wait_until,
};
use futures::future::join_all;
use reqwest::Method;
use serde_json::{Value, json};

use super::get_again;

const DAY: Duration = Duration::from_secs(24 * 60 * 60);
const YANKED: &str = "\"yanked\":true";

/// Rules that refuse one crate.
pub(crate) fn denying(name: &str) -> Value {
    json!([{ "name": "a test", "deny": { "crate": name } }])
}

pub(crate) async fn rules_apply_to_stored_tarballs(client: &Client, upstream: &Upstream) {
    upstream.add(&Package::new("kept-crate", "1.0.0"));
    let path = mirrored_crate_path("kept-crate", "1.0.0");
    // The answer to HEAD means that the tarball is stored.
    let stored = client.send(Method::HEAD, &path, None).await;
    let stored = stored.expect_ok("a stored tarball");
    let caching = stored.header("cache-control").unwrap_or_default();
    assert!(caching.contains("no-cache"), "caches ignore rules: {caching}");
    client.set_rules(denying("kept-crate")).await;
    let refused = client.get(&path).await;
    assert_eq!(refused.status, 403, "a denied version can be downloaded");
}

#[tokio::test(flavor = "multi_thread")]
async fn all_nodes_return_the_same_verdict() {
    let upstream = Upstream::start().await;
    for name in ["disputed-crate", "calm-crate"] {
        upstream.add(&Package::new(name, "1.0.0"));
    }
    let cluster = mirroring_crates(3, &upstream).with_clocks().start().await;
    let nodes: Vec<Client> = (0..3).map(|node| cluster.admin_at(node)).collect();
    let calm = nodes[0].get(&mirrored_index_path("calm-crate")).await;
    let calm = calm.expect_ok("calm-crate");

    let done = AtomicBool::new(false);
    let reading = join_all(nodes.iter().cycle().take(6).map(|node| read(node, &calm, &done)));
    let changing = async {
        change_rules(&nodes).await;
        done.store(true, Ordering::Relaxed);
    };
    let (reads, ()) = tokio::join!(reading, changing);
    let reads: usize = reads.iter().sum();
    figure("index reads while the rules changed", reads);

    let young = json!([{ "name": "a day old", "hide": { "younger_than": "1d" } }]);
    nodes[0].set_rules(young).await;
    a_majority_of_clocks_decides_the_age(&nodes, &upstream, &cluster).await;
}

/// Reads a file that no rule concerns. Its bytes stay the same, so the client's copy must stay current.
async fn read(node: &Client, calm: &Answer, done: &AtomicBool) -> usize {
    let mut reads = 0;
    while !done.load(Ordering::Relaxed) {
        get_again(node, calm, "calm-crate").await.expect_status(304);
        reads += 1;
    }
    reads
}

/// Every node obeys a rule that one of them has confirmed.
async fn change_rules(nodes: &[Client]) {
    let name = "disputed-crate";
    for (round, changed) in nodes.iter().cycle().take(12).enumerate() {
        let is_denied = round % 2 == 0;
        let rules = if is_denied { denying(name) } else { json!([]) };
        changed.set_rules(rules).await;
        let file = changed.get(&mirrored_index_path(name)).await.expect_ok(name);
        assert_eq!(file.text().contains(YANKED), is_denied, "round {round}");
        for node in nodes {
            // A node that does not know the rule yet must wait for it, because it is older than the client's file.
            let same = get_again(node, &file, name).await;
            assert_eq!(same.status, 304, "round {round}: {}", same.text());
            let tarball = node.get(&mirrored_crate_path(name, "1.0.0")).await;
            assert_eq!(tarball.status == 403, is_denied, "round {round}");
        }
    }
}

/// The last node's clock is an hour ahead. Verdicts change only when a majority follows.
async fn a_majority_of_clocks_decides_the_age(
    nodes: &[Client],
    upstream: &Upstream,
    cluster: &Cluster,
) {
    cluster.jump_at(2, 3600);
    let crates = [
        ("young-crate", 2 * DAY / 3, [true, true, true]),
        ("ageing-crate", DAY - Duration::from_secs(1800), [true, true, true]),
        ("old-crate", 2 * DAY, [false, false, false]),
    ];
    for (name, age, expected) in crates {
        upstream.add_published(&Package::new(name, "1.0.0"), &ago(age));
        assert_eq!(hidden(nodes, name).await, expected, "{name}");
    }
    for (place, ahead) in [3600, 0, 3600].into_iter().enumerate() {
        cluster.jump_at(place, ahead);
    }
    wait_until("all nodes free the version", async || {
        hidden(nodes, "ageing-crate").await == [false; 3]
    })
    .await;
}

/// Returns whether each node hides a crate.
async fn hidden(nodes: &[Client], name: &str) -> Vec<bool> {
    let mut hidden = Vec::new();
    for node in nodes {
        let file = node.get(&mirrored_index_path(name)).await.expect_ok(name);
        hidden.push(file.text().contains(YANKED));
    }
    hidden
}
