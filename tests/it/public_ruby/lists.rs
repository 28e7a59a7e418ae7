//! The list of all gems is the same on all nodes, only grows, and exists without the upstream.

use cratekeeper_tests::{
    Answer, BEFORE_FALLBACK, Client, Cluster, Gem, GemUpstream, Setup, UpstreamFault,
    mirroring_gems, wait_for_within,
};
use reqwest::Method;
use serde_json::json;

use super::{Office, download, installed, publish, versions};

const PATH: &str = "/gems/versions";

#[tokio::test(flavor = "multi_thread")]
async fn lists_of_gems_only_grow() {
    Box::pin(new_names_are_appended(async |setup: Setup| setup.start().await)).await;
}

pub(crate) async fn new_names_are_appended(start: impl AsyncFnOnce(Setup) -> Cluster) {
    let upstream = GemUpstream::start().await;
    upstream.add(&Gem::new("left_pad", "1.0"));
    upstream.add(&Gem::new("taken", "99"));
    let cluster = start(mirroring_gems(3, &upstream)).await;
    let admin = cluster.admin();
    let first = grown(&cluster, None, "left_pad").await;
    assert_eq!(upstream.count(|path| path == "/versions"), 1);

    publish(&admin, &Gem::new("acme_kit", "1.0")).await;
    let with_own = grown(&cluster, Some(&first), "acme_kit").await;

    // Versions, rules and owners change only `info`, which Bundler always revalidates.
    publish(&admin, &Gem::new("acme_kit", "1.1")).await;
    cluster.cli("namespace claim gem:taken").ok().await;
    let banned = json!([{"name": "banned", "deny": {"package": "gem:left_pad"}}]);
    admin.set_rules(banned).await;
    let same = grown(&cluster, Some(&with_own), "acme_kit").await;
    assert_eq!(same.body, with_own.body);
    for name in ["taken", "left_pad"] {
        assert!(versions(&admin, name).await.is_empty(), "{name}");
    }

    // A new leader reads the upstream's list immediately.
    let leader = cluster.leader().await;
    upstream.add(&Gem::new("a_new", "1.0"));
    upstream.yank(&Gem::new("left_pad", "1.0"));
    upstream.rewrite_versions("2020-02-01T00:00:00Z");
    cluster.transfer_leader((leader + 1) % 3).await;
    let rewritten = grown(&cluster, Some(&same), "a_new").await;

    let hash = "0".repeat(32);
    let list = upstream.read("/versions").expect("the list exists");
    let line = format!("appended 1.0 {hash}\n");
    upstream.write_document("/versions", [&list[..], line.as_bytes()].concat());
    cluster.transfer_leader((leader + 2) % 3).await;
    grown(&cluster, Some(&rewritten), "appended").await;
}

/// Waits until the list has a name. All nodes must then have the same list, and return its new end to a client with the `known` one.
async fn grown(cluster: &Cluster, known: Option<&Answer>, name: &str) -> Answer {
    cluster.wait_converged().await;
    // The leader has new names before it has announced them to the others.
    let follower = cluster.admin_at((cluster.leader().await + 1) % 3);
    let what = format!("the list has {name}");
    let list = wait_for_within(&what, BEFORE_FALLBACK, async || {
        let list = follower.get(PATH).await.expect_ok(PATH);
        let has_name = list.text().contains(&format!("\n{name} "));
        has_name.then_some(list)
    })
    .await;
    for node in cluster.admins() {
        assert_eq!(node.get(PATH).await.body, list.body);
        let Some(known) = known else { continue };
        let has_grown = list.body.starts_with(&known.body);
        assert!(has_grown, "the list does not only grow");
        let end = end_after(&node, known).await;
        if known.body == list.body {
            end.expect_status(304);
            continue;
        }
        assert_eq!((end.status, end.header("etag")), (206, list.header("etag")));
        assert!(end.header("repr-digest").is_some());
        let appended = [&known.body[..], &end.body[1..]].concat();
        assert_eq!(appended, list.body);
    }
    list
}

/// Requests what Bundler does: everything from the last byte that it has.
async fn end_after(client: &Client, known: &Answer) -> Answer {
    let range = format!("bytes={}-", known.body.len() - 1);
    let etag = known.header("etag").expect("a list has an ETag");
    let headers = [("range", range.as_str()), ("if-none-match", etag)];
    let answer = client.try_send(Method::GET, PATH, None, &headers).await;
    answer.expect("the node answers")
}

#[tokio::test(flavor = "multi_thread")]
async fn bundler_needs_no_list_of_the_upstream_for_gems_in_use() {
    let upstream = GemUpstream::start().await;
    let (used, unused) = (Gem::new("left_pad", "1.0"), Gem::new("left_pad", "1.1"));
    upstream.add(&used);
    upstream.add(&unused);
    upstream.remove("/versions");
    let mut cluster = mirroring_gems(1, &upstream).start().await;
    let Some(office) = Office::open(&cluster, &upstream).await else {
        return;
    };
    let admin = cluster.admin();
    download(&admin, &used).await.expect_ok("a gem");
    admin.recorded("public_file_used", 1).await;
    upstream.fail(UpstreamFault::Down);
    let pinned = office.user("pinned", "source ENV['URL']\ngem 'left_pad', '1.0'\n");
    pinned.ok("bundle install").await;

    let mut settings = upstream.settings();
    settings.insert("offline".to_owned(), true.into());
    cluster.nodes[0].stop().await;
    cluster.nodes[0].set("upstream.gems", settings);
    cluster.nodes[0].start_and_wait().await;
    let asked = upstream.requests().len();
    let user = office.user("offline", "source ENV['URL']\ngem 'left_pad'\n");
    user.ok("bundle install").await;
    assert_eq!(installed(&user).await, ["left_pad-1.0"]);
    assert_eq!(upstream.requests().len(), asked);
}
