//! Nodes keep the bytes of popular crates in memory, but no decision about them.

use std::collections::BTreeMap;
use std::fs;

use cratekeeper_domain::Checksum;
use cratekeeper_tests::{
    Answer, BEFORE_FALLBACK, Client, Cluster, NO_TOKEN, Package, Scratch, Setup, Upstream,
    avoid_midnight, mirrored_crate_path, mirroring_crates, path_text, wait_until_within,
};
use reqwest::Method;
use serde_json::json;

use crate::mirror::denying;
use crate::object_store_away::s3_store;

/// The fast path leaves conditional requests to the router.
pub(crate) const THROUGH_ROUTER: &[(&str, &str)] = &[("if-none-match", "\"another\"")];
pub(crate) const AS_CLI: &[(&str, &str)] = &[("user-agent", "cratekeeper/0.7.0")];
const ANVILS: &str = "/api/v1/crates/anvils/1.0.0/download";

/// For tests of the store and the disk cache.
pub(crate) fn too_large_for_memory(name: &str, version: &str) -> Package {
    Package::new(name, version).noise(9_000)
}

async fn count_hits(cluster: &Cluster) -> f64 {
    cluster.nodes[0].metric("cratekeeper_tarball_memory_hits_total").await.unwrap_or_default()
}

/// Downloads a tarball until it comes from memory.
pub(crate) async fn make_popular(cluster: &Cluster, path: &str) {
    let (admin, before) = (cluster.admin(), count_hits(cluster).await);
    // Memory does not keep a mirrored tarball before the store has it.
    admin.send(Method::HEAD, path, None).await.expect_ok(path);
    wait_until_within("a download comes from memory", BEFORE_FALLBACK, async || {
        admin.get(path).await.expect_ok(path);
        count_hits(cluster).await > before
    })
    .await;
}

pub(crate) async fn get_with(client: &Client, path: &str, headers: &[(&str, &str)]) -> Answer {
    client.try_send(Method::GET, path, None, headers).await.expect("an answer")
}

async fn assert_status(client: &Client, path: &str, status: u16, otherwise: &str) {
    for headers in [&[], THROUGH_ROUTER] {
        assert_eq!(get_with(client, path, headers).await.status, status, "{otherwise}");
    }
}

async fn create_reader(admin: &Client, patterns: &[&str]) -> (String, Client) {
    let token = json!({"name": "builds", "scopes": ["read"], "crates": patterns});
    let (id, secret) = admin.create_token("rita", &token).await;
    (id, admin.with_token(&secret))
}

#[tokio::test(flavor = "multi_thread")]
async fn rights_and_rules_apply_to_crates_in_memory() {
    let upstream = Upstream::start().await;
    rights_and_rules_apply(&mirroring_crates(1, &upstream).start().await, &upstream).await;
}

pub(crate) async fn rights_and_rules_apply(cluster: &Cluster, upstream: &Upstream) {
    let (admin, mirrored) = (cluster.admin(), mirrored_crate_path("tongs", "1.0.0"));
    upstream.add(&Package::new("tongs", "1.0.0"));
    admin.publish(&Package::new("anvils", "1.0.0")).await.expect_ok("a crate");
    admin.create_account("rita", "reader").await.expect_ok("an account");
    let (_, reader) = create_reader(&admin, &[]).await;
    let (_, limited) = create_reader(&admin, &["others-*"]).await;

    for (path, if_limited) in [(ANVILS, 404), (&*mirrored, 403)] {
        make_popular(cluster, path).await;
        assert_status(&reader, path, 200, "a reader is refused").await;
        assert_status(&admin.with_token(NO_TOKEN), path, 401, "no token is needed").await;
        assert_status(&limited, path, if_limited, "a token for other crates works").await;

        let (id, leaver) = create_reader(&admin, &[]).await;
        assert_status(&leaver, path, 200, "a new token is refused").await;
        admin.delete(&format!("/api/v1/tokens/{id}")).await.expect_ok("a revocation");
        assert_status(&leaver, path, 401, "a revoked token works").await;
    }

    let licenses = json!([{"name": "licenses", "deny": {"license_outside": ["Apache-2.0"]}}]);
    let watching = json!([{"name": "watching", "deny": {"crate": "tongs"}, "watch": true}]);
    for (rules, status) in [(denying("tongs"), 403), (licenses, 403), (watching, 200)] {
        admin.set_rules(rules).await;
        // The node forgets its verdicts with each change of the rules. The first request renews them.
        for _ in 0..2 {
            assert_status(&reader, &mirrored, status, "a denied crate comes from memory").await;
        }
    }
    for (effect, count) in [("deny", 8.0), ("watch", 4.0)] {
        let name = format!(
            "cratekeeper_policy_refusals_total{{upstream=\"crates-io\",effect=\"{effect}\"}}"
        );
        assert_eq!(cluster.nodes[0].metric(&name).await, Some(count), "{effect}");
    }

    admin.hide("anvils").await;
    assert_status(&reader, ANVILS, 404, "a hidden crate comes from memory").await;
    assert_status(&admin, ANVILS, 200, "its owner is refused").await;
    cluster.cli("package remove anvils@1.0.0 --crate").ok().await;
    assert_status(&admin, ANVILS, 404, "a removed crate comes from memory").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_that_has_missed_a_removal_sends_nothing_from_memory() {
    // The check of a token would also wait until the node has caught up.
    let cluster = Setup::nodes(3).public().faulty().start().await;
    cluster.transfer_leader(1).await;
    let (admin, frozen) = (cluster.admin_at(1), &cluster.nodes[0]);
    admin.publish(&Package::new("anvils", "1.0.0")).await.expect_ok("a crate");
    make_popular(&cluster, ANVILS).await;

    frozen.hold_up("apply-before-write=sleep(400)").await;
    frozen.process().signal("STOP");
    let reason = json!({"reason": "It contained a key."}).to_string();
    let removal = admin.send(Method::DELETE, "/api/v1/crates/anvils/1.0.0", Some(reason.into()));
    removal.await.expect_ok("a removal");
    frozen.process().signal("CONT");
    let status = frozen.client(NO_TOKEN).get(ANVILS).await.status;
    assert!([404, 503].contains(&status), "{status}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_download_from_memory_is_answered_and_recorded_like_any_other() {
    avoid_midnight().await;
    let (upstream, scratch) = (Upstream::start().await, Scratch::new());
    let (_s3, store) = s3_store(&scratch).await;
    let cluster = mirroring_crates(1, &upstream).store(store).start_in(scratch).await;
    let admin = cluster.admin();
    upstream.add(&Package::new("tongs", "1.0.0"));
    admin.publish(&Package::new("anvils", "1.0.0")).await.expect_ok("a crate");
    let bob = admin.publisher("bob").await;

    let mirrored = mirrored_crate_path("tongs", "1.0.0");
    for (path, target) in [(ANVILS, "anvils@1.0.0"), (&*mirrored, "crates-io/tongs@1.0.0")] {
        make_popular(&cluster, path).await;
        let before = count_hits(&cluster).await;
        let (fast, from_store) = (bob.get(path).await, get_with(&admin, path, AS_CLI).await);
        let routed = get_with(&admin, path, THROUGH_ROUTER).await;
        assert_eq!(count_hits(&cluster).await - before, 2.0, "{path}");
        for answer in [fast, routed] {
            assert_eq!(lasting_headers(&answer), lasting_headers(&from_store), "{path}");
            assert_eq!(answer.body, from_store.body, "{path}");
        }

        let recall = cluster.cli(&["recall", target]).run().await;
        assert!(recall.stdout.contains("bob"), "{}{}", recall.stdout, recall.stderr);
    }

    let counted = admin.get("/api/v1/crates/anvils/downloads").await.json();
    let sent = cluster.nodes[0].metric("cratekeeper_downloads_total{source=\"stream\"}").await;
    assert_eq!(counted["version_downloads"][0]["downloads"].as_f64(), sent, "{counted}");

    let answers = "cratekeeper_upstream_answers_total{upstream=\"crates-io\",what=\"tarball\",from=\"cache\"}";
    let bytes = "cratekeeper_upstream_tarball_bytes_total{upstream=\"crates-io\",from=\"cache\"}";
    let read = async |name| cluster.nodes[0].metric(name).await.expect(name);
    let before = (read(answers).await, read(bytes).await);
    let size = bob.get(&mirrored).await.body.len() as f64;
    assert_eq!((read(answers).await, read(bytes).await), (before.0 + 1.0, before.1 + size));
}

fn lasting_headers(answer: &Answer) -> BTreeMap<&str, Vec<&[u8]>> {
    let names = answer.headers.keys().map(|name| name.as_str());
    let values = |name| answer.headers.get_all(name).iter().map(|it| it.as_bytes()).collect();
    let is_lasting = |name: &&str| *name != "date" && !name.ends_with("request-id");
    names.filter(is_lasting).map(|name| (name, values(name))).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn checks_and_backups_report_the_loss_of_a_crate_in_memory() {
    let cluster = Setup::nodes(1).start().await;
    let (admin, package) = (cluster.admin(), Package::new("anvils", "1.0.0"));
    admin.publish(&package).await.expect_ok("a crate");
    make_popular(&cluster, ANVILS).await;

    let file = cluster.stored_tarball(&Checksum::of(&package.tarball()).to_string());
    fs::remove_file(file.expect("it was stored")).expect("the store is writable");
    assert_eq!(admin.get(ANVILS).await.expect_ok("a build").body, package.tarball());
    assert!(get_with(&admin, ANVILS, AS_CLI).await.status >= 500);

    let place = cluster.scratch.path().join("backup");
    let backup = cluster.cli(&["backup", "create", "--to", path_text(&place)]).run().await;
    let said = backup.stdout + &backup.stderr;
    assert!(!backup.success && said.contains("anvils"), "{said}");
}
