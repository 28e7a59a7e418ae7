//! Each name has one owner: the company, or the public registry.

use cratekeeper_tests::Lists::Npm;
use cratekeeper_tests::{
    Client, Cluster, NpmPackage, NpmUpstream, mirroring_npm, npm_tarball_path, wait_until,
};
use serde_json::json;

use super::clients::{Office, installed, write_app};

#[tokio::test(flavor = "multi_thread")]
async fn no_publisher_takes_a_public_name() {
    let upstream = NpmUpstream::start().await;
    for name in ["left-pad", "@types/node", "not-requested-yet"] {
        upstream.add(&NpmPackage::new(name, "1.0.0"));
    }
    let setup = mirroring_npm(3, &upstream).balanced();
    let mut cluster = setup.quick_elections().start().await;
    let admin = cluster.admin();
    let mallory = admin.publisher_of("mallory", &["npm:*"]).await;
    cluster.use_version(&NpmPackage::new("left-pad", "1.0.0")).await;

    let leader = cluster.leader().await;
    cluster.nodes[leader].kill();
    cluster.leader().await;
    for node in cluster.admins() {
        let publisher = node.with_token(mallory.token());
        for name in ["left-pad", "left_pad", "@types/node", "@types/new", "not-requested-yet"] {
            let refused = publisher.publish(&NpmPackage::new(name, "99.0.0")).await;
            assert_eq!(refused.status, 403, "{name}: {}", refused.text());
        }
        for name in ["left-pad", "@types/node", "not-requested-yet"] {
            assert_eq!(Npm.versions(&Npm.list(&node, name).await), ["1.0.0"], "{name}");
        }
    }

    let Some(office) = Office::open(&cluster).await else {
        return;
    };
    let user = office.user("mallory", mallory.token());
    let fork = json!({"name": "left-pad", "version": "1.0.1"});
    user.write("fork/package.json", fork.to_string());
    let advice = ["403", "You can create names that begin with `@acme/`"];
    user.refused("cd fork && npm publish", &advice).await;
    user.ok("cd fork && npm pkg set name=@acme/left-pad && npm publish").await;
    write_app(&user, &json!({"left-pad": "^1", "@acme/left-pad": "^1"}));
    user.ok("cd app && npm install").await;
    assert_eq!(installed(&user, "left-pad"), "1.0.0");
    assert_eq!(installed(&user, "@acme/left-pad"), "1.0.1");
}

#[tokio::test(flavor = "multi_thread")]
async fn neither_a_team_nor_a_fork_opens_a_public_scope() {
    let upstream = NpmUpstream::start().await;
    let used = NpmPackage::new("@babel/core", "1.0.0");
    upstream.add(&used);
    let cluster = mirroring_npm(1, &upstream).start().await;
    let admin = cluster.admin();
    let alice = admin.publisher_of("alice", &["npm:*"]).await;
    cluster.cli("team create shop").ok().await;
    cluster.cli("team add shop alice").ok().await;
    cluster.use_version(&used).await;
    let publish = async |client: &Client, name: &str, version: &str| {
        client.publish(&NpmPackage::new(name, version)).await
    };
    let claim = async |name: &str| cluster.cli("namespace claim").arg(name).ok().await;

    claim("npm:@babel/ours").await;
    publish(&alice, "@babel/ours", "1.0.0").await.expect_ok("a fork");
    for (name, scope) in [("@shop/core", "npm:@shop"), ("@babel/core", "npm:@babel")] {
        let refused = publish(&alice, name, "99.0.0").await;
        assert_eq!(refused.status, 403, "{name}: {}", refused.text());
        assert!(refused.text().contains(&format!("claim {scope}")));
        claim(scope).await;
        publish(&alice, name, "99.0.0").await.expect_ok(name);
    }

    // A scope that was ours before needs no claim.
    for (client, name) in [(&admin, "@corp/first"), (&alice, "@corp/second")] {
        publish(client, name, "1.0.0").await.expect_ok(name);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn no_list_mixes_two_owners() {
    let upstream = NpmUpstream::start().await;
    let setup = mirroring_npm(3, &upstream).balanced().faulty();
    // Without a quorum, only reads that need no token continue.
    let mut cluster = setup.quick_elections().public().start().await;
    a_node_that_lags_sends_no_private_name(&cluster, &upstream).await;
    let follower = (cluster.leader().await + 1) % 3;
    cluster.nodes[follower].kill();
    strangers_add_nothing_to_our_names(&cluster, &upstream).await;
    a_name_changes_its_owner_completely(&cluster, &upstream).await;

    let Some(office) = Office::open(&cluster).await else {
        return;
    };
    let user = office.user("alice", &cluster.admin_token);
    write_app(&user, &json!({"@acme/secret-ui": "*", "ms": "*"}));
    user.ok("cd app && npm install").await;
    assert_eq!(installed(&user, "@acme/secret-ui"), "1.0.0");
    assert_eq!(installed(&user, "ms"), "2.1.3");
    a_lonely_node_sends_no_new_name(&mut cluster, &upstream).await;
}

/// The other nodes may have a package or a claim that this one has missed.
pub(crate) async fn a_lonely_node_sends_no_new_name(cluster: &mut Cluster, upstream: &NpmUpstream) {
    upstream.add(&NpmPackage::new("known", "1.0.0"));
    let place = cluster.leader().await;
    let lonely = cluster.admin_at(place);
    Npm.list(&lonely, "known").await;
    for other in [(place + 1) % 3, (place + 2) % 3] {
        if cluster.nodes[other].running() {
            cluster.nodes[other].kill();
        }
    }
    // At first, the node refuses all requests, because it looks for the others.
    wait_until("the node answers alone", async || {
        let refused = lonely.get(&Npm.path("secret-elsewhere")).await;
        assert!(!upstream.has_seen("secret"), "the upstream sees a private name");
        refused.expect_status(503);
        refused.text().contains("whether the name is private")
    })
    .await;
    wait_until("the node returns what it has", async || {
        lonely.get(&Npm.path("known")).await.status == 200
    })
    .await;
}

/// The names become private through the leader, and another node is asked before it has applied that.
async fn a_node_that_lags_sends_no_private_name(cluster: &Cluster, upstream: &NpmUpstream) {
    let place = cluster.leader().await;
    let (leader, lagging) = (cluster.admin_at(place), (place + 1) % 3);
    let client = cluster.admin_at(lagging);
    for name in ["secret-package", "secret-claim"] {
        upstream.add(&NpmPackage::new(name, "99.0.0"));
    }
    cluster.wait_converged().await;
    let slow = &cluster.nodes[lagging];
    slow.hold_up("apply-before-write=sleep(900)").await;

    let own = NpmPackage::new("secret-package", "1.0.0");
    leader.publish(&own).await.expect_ok("an own package");
    let listed = client.get(&Npm.path(&own.name)).await;
    let owner = json!({"owner": "company"});
    leader.put_json("/api/v1/namespaces/npm:secret-claim", &owner).await.expect_ok("a claim");
    let stranger = NpmPackage::new("secret-claim", "99.0.0");
    let file = client.get(&npm_tarball_path(&stranger)).await;
    slow.disarm().await;

    assert!(!upstream.has_seen("secret"), "the upstream sees a private name");
    assert_eq!(Npm.versions(&listed.expect_ok("our list").json()), ["1.0.0"]);
    file.expect_status(404);
}

/// A stranger has a higher version of each name.
async fn strangers_add_nothing_to_our_names(cluster: &Cluster, upstream: &NpmUpstream) {
    let published = ["@acme/secret-ui", "@corp/secret-kit", "secret-tool"];
    let unpublished = ["@acme/secret-plan", "@corp/secret-plan", "Secret-Tool", "secret-listed"];
    let admin = cluster.admin();
    for name in published {
        let own = NpmPackage::new(name, "1.0.0");
        admin.publish(&own).await.expect_ok(name);
    }
    let policy = "private_names = [\"npm:secret-list*\"]\nrule = []\n";
    cluster.apply_policy(policy, &[]).await;
    for node in cluster.admins() {
        for name in published.iter().chain(&unpublished) {
            let higher = NpmPackage::new(name, "99.0.0");
            upstream.add(&higher);
            for path in [npm_tarball_path(&higher), format!("{}/99.0.0", Npm.path(name))] {
                node.get(&path).await.expect_status(404);
            }
        }
        for name in published {
            let ours = Npm.list(&node, name).await;
            assert_eq!(Npm.versions(&ours), ["1.0.0"], "{name}");
            assert_eq!(ours["dist-tags"]["latest"], "1.0.0", "{name}");
        }
        for name in unpublished {
            assert_eq!(node.get(&Npm.path(name)).await.status, 404, "{name}");
        }
    }
    assert!(!upstream.has_seen("secret"), "{:?}", upstream.requests());

    upstream.add(&NpmPackage::new("@acme/sdk", "3.0.0"));
    cluster.cli("namespace claim npm:@acme/sdk --public").ok().await;
    assert_owner(cluster, "@acme/sdk", &["3.0.0"]).await;
}

/// An administrator claims a public name, publishes a fork, removes it, and gives the name back.
async fn a_name_changes_its_owner_completely(cluster: &Cluster, upstream: &NpmUpstream) {
    let public = NpmPackage::new("ms", "2.1.3");
    upstream.add(&public);
    cluster.use_version(&public).await;
    assert_owner(cluster, "ms", &["2.1.3"]).await;
    let admin = cluster.admin();
    let cached = admin.get(&Npm.path("ms")).await;
    let caching = cached.header("cache-control").unwrap_or_default();
    assert!(caching.contains("no-cache"), "clients keep a list: {caching}");

    let fork = NpmPackage::new("ms", "1.0.0");
    let unclaimed = admin.publish(&fork).await;
    assert_eq!(unclaimed.status, 403, "builds use this name");
    assert!(unclaimed.text().contains("namespace claim npm:ms"));
    cluster.cli("namespace claim npm:ms").ok().await;
    admin.publish(&fork).await.expect_ok("a fork");
    assert_owner(cluster, "ms", &["1.0.0"]).await;
    for node in cluster.admins() {
        let revalidated = Npm.get_again(&node, &cached, "ms").await.expect_ok("ours");
        assert_eq!(Npm.versions(&revalidated.json()), ["1.0.0"]);
        assert!(!can_download(&node, &public).await);
    }

    cluster.cli("package remove npm:ms 1.0.0").ok().await;
    cluster.wait_converged().await;
    for node in cluster.admins() {
        let removed = node.get(&Npm.path("ms")).await.text();
        assert!(!removed.contains("2.1.3"), "{removed}");
        assert!(!can_download(&node, &public).await);
    }

    cluster.cli("namespace claim npm:ms --public").ok().await;
    assert_owner(cluster, "ms", &["2.1.3"]).await;
    assert!(can_download(&admin, &public).await);
}

/// Asserts that all nodes list exactly these versions.
async fn assert_owner(cluster: &Cluster, name: &str, expected: &[&str]) {
    cluster.wait_converged().await;
    for node in cluster.admins() {
        assert_eq!(Npm.versions(&Npm.list(&node, name).await), expected, "{name}");
    }
}

async fn can_download(client: &Client, package: &NpmPackage) -> bool {
    let answer = client.get(&npm_tarball_path(package)).await;
    assert!([200, 404].contains(&answer.status), "{}", answer.text());
    answer.status == 200
}
