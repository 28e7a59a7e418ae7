//! A withdrawal changes exactly what it names, and only once. Its undo restores that, and nothing else.

use std::fs;
use std::process::Stdio;

use cratekeeper_tests::{
    Cli, Client, Cluster, Gem, NO_TOKEN, NpmPackage, Outcome, Package, Process, Setup, Wheel,
    amount, free_port, haproxy, require_tool, serving_images, small_image, small_index, wait_until,
};
use reqwest::Method;
use serde_json::{Value, json};
use tokio::process::Command;

use crate::kill_points::ends_at;

const ID: &str = "1c9d7a20b3e4f561";
const UI: &str = "npm:@acme/ui";
const API: &str = "image:shop/api";

/// Points that only the leader passes. Long runs add those of the log and the state.
const LEADER: [&str; 5] =
    ["decided", "committed", "forward-before-reply", "visible-everywhere", "forward-received"];

pub(crate) fn serving_all(nodes: usize) -> Setup {
    Setup::nodes(nodes).set("packages.formats", vec!["image", "npm"])
}

/// Returns `cratekeeper recall` for the administrator. It runs in the directory of the test, and asks this node.
pub(super) fn recall_at(cluster: &Cluster, node: usize, arguments: &str) -> Command {
    Cli::new(&format!("recall {arguments}"))
        .login(&cluster.nodes[node].url(), &cluster.admin_token)
        .current_dir(cluster.scratch.path())
        .into_command()
}

pub(super) async fn run(mut command: Command) -> Outcome {
    command.output().await.expect("the binary starts").into()
}

pub(super) async fn succeeds(cluster: &Cluster, arguments: &str) -> String {
    let outcome = run(recall_at(cluster, 0, arguments)).await;
    let Outcome { stdout, stderr, .. } = &outcome;
    assert!(outcome.success, "{arguments}: {stdout}{stderr}");
    outcome.stdout
}

/// Returns the outcome for each release.
pub(crate) async fn withdraw(
    admin: &Client,
    action: &str,
    releases: &[(&str, &str)],
) -> Vec<String> {
    let named = releases.iter().map(|it| json!({"id": it.0, "version": it.1}));
    let body = json!({"id": ID, "action": action, "reason": "SEC-77", "releases": named.collect::<Vec<_>>()});
    let answer = admin.post("/api/v1/recall", &body).await.expect_ok(action).json();
    let reports = answer["releases"].as_array().into_iter().flatten();
    reports.map(|it| text(&it["outcome"])).collect()
}

fn text(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}

async fn mark(admin: &Client, id: &str, version: &str, yanked: bool, message: &str) {
    let path = format!("/api/v1/package/version?id={id}&version={version}");
    let body = json!({"yanked": yanked, "message": message}).to_string();
    admin.send(Method::PATCH, &path, Some(body.into())).await.expect_ok(&path);
}

/// Publishes each version of the crate `anvils` and of the npm package.
async fn publish(admin: &Client, versions: &[&str]) {
    for version in versions {
        let (krate, ui) = (Package::new("anvils", version), NpmPackage::new("@acme/ui", version));
        admin.publish(&krate).await.expect_ok("a crate");
        admin.publish(&ui).await.expect_ok("an npm package");
    }
}

/// Returns all changes of marks and blocks after an event, sorted.
async fn changes(admin: &Client, after: u64) -> Vec<String> {
    let history = admin.history().await;
    let later = history.iter().filter(|it| it["sequence"].as_u64() > Some(after));
    let mut found: Vec<String> = later
        .filter(|it| {
            ["yanked", "marked", "blocked"].iter().any(|end| text(&it["type"]).ends_with(end))
        })
        .map(|it| {
            let fields = ["version", "mark", "message"].map(|field| text(&it["content"][field]));
            let words = format!("{} {}", text(&it["type"]), fields.join(" "));
            words.trim().to_owned()
        })
        .collect();
    found.sort();
    found
}

#[tokio::test(flavor = "multi_thread")]
async fn an_interrupted_withdrawal_continues() {
    let mut cluster = serving_all(3).faulty().quick_elections().start().await;
    let admin = cluster.admin();
    publish(&admin, &["1.0.0", "1.1.0"]).await;
    admin.image("shop/api").push("1", &small_image(1)).await;
    mark(&admin, "anvils", "1.1.0", true, "").await;
    mark(&admin, UI, "1.1.0", true, "leaks sockets").await;
    mark(&admin, UI, "1.0.0", false, "use 2.0").await;
    let withdrawn =
        ["manifest_blocked", "version_marked 1.0.0 yanked SEC-77", "version_yanked 1.0.0"];
    let restored =
        ["manifest_unblocked", "version_marked 1.0.0 usable use 2.0", "version_unyanked 1.0.0"];

    let names = cratekeeper_faults::POINTS.iter().map(|point| point.name);
    let storing = names.filter(|name| name.starts_with("log-") || name.starts_with("apply-"));
    for point in LEADER.into_iter().chain(storing).take(amount(4, usize::MAX)) {
        let (leader, before) = (cluster.leader().await, admin.sequence().await);
        let arguments =
            format!("anvils {UI} {API} --yank --block --yes --reason SEC-77 --list {point}");
        cluster.nodes[leader].abort_at(point).await;
        let mut command = recall_at(&cluster, (leader + 1) % 3, &arguments);
        let mut first =
            command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("the binary starts");
        ends_at(&mut cluster.nodes[leader], point).await;
        // The command never learns what has become of its request.
        first.kill().await.expect("the command ends");
        cluster.nodes[leader].start_and_wait().await;
        cluster.wait_converged().await;

        succeeds(&cluster, &arguments).await;
        assert_eq!(changes(&admin, before).await, withdrawn, "{point}");
        let between = admin.sequence().await;
        for _ in 0..2 {
            succeeds(&cluster, &format!("--undo {point}")).await;
        }
        assert_eq!(changes(&admin, between).await, restored, "{point}");
    }
    cluster.one_history().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_undo_restores_only_what_its_withdrawal_has_changed() {
    let cluster = serving_all(1).start().await;
    others_keep_their_yanks(&cluster).await;
    let admin = cluster.admin();
    let path = format!("/api/v1/package/version?id={UI}&version=1.0.0");
    let reason = json!({"reason": "a key"}).to_string();
    admin.send(Method::DELETE, &path, Some(reason.into())).await.expect_ok("a removal");
    let digest = small_image(1).digest();
    let releases =
        [(UI, "1.0.0"), (UI, "9.0.0"), ("absent", "1.0.0"), (API, &digest), ("anvils", "1.0.0")];
    let expected = ["impossible", "impossible", "impossible", "impossible", "changed"];
    assert_eq!(withdraw(&admin, "yank", &releases).await, expected);
    assert_eq!(withdraw(&admin, "block", &releases).await, ["impossible"; 5]);

    let before = admin.sequence().await;
    for (id, reason, second) in [("7", "SEC-77", UI), (ID, "", UI), (ID, "SEC-77", "what:is")] {
        let named = json!([{"id": UI, "version": "1.3.0"}, {"id": second, "version": "1.3.0"}]);
        let body = json!({"id": id, "action": "yank", "reason": reason, "releases": named});
        assert_eq!(admin.post("/api/v1/recall", &body).await.status, 400, "{body}");
    }
    assert!(changes(&admin, before).await.is_empty());
}

pub(crate) async fn others_keep_their_yanks(cluster: &Cluster) {
    let admin = cluster.admin();
    publish(&admin, &["1.0.0", "1.1.0", "1.2.0", "1.3.0"]).await;
    for id in ["anvils", UI] {
        let releases = [(id, "1.0.0"), (id, "1.1.0"), (id, "1.2.0")];
        mark(&admin, id, "1.1.0", true, "").await;
        let first = withdraw(&admin, "yank", &releases).await;
        assert_eq!(first, ["changed", "unchanged", "changed"]);
        let again = withdraw(&admin, "yank", &releases[..1]).await;
        assert_eq!(again, ["changed_earlier"]);
        mark(&admin, id, "1.2.0", false, "").await;
        mark(&admin, id, "1.2.0", true, "").await;
        let undone = withdraw(&admin, "undo", &releases).await;
        assert_eq!(
            undone,
            ["changed", "unchanged", "unchanged"],
            "the undo took another yank back"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_blocked_image_can_be_neither_pulled_nor_pushed() {
    let setup = serving_images(3);
    let cluster = setup.start().await;
    let (admin, index) = (cluster.admin_at(1), small_index(1));
    let (image, digest) = (admin.image("shop/api"), index.digest());
    blocks_cover_platforms(&cluster).await;
    let etag = format!("\"{digest}\"");
    let (path, cached) = (image.path("manifests/1"), [("if-none-match", etag.as_str())]);
    let revalidated = admin.try_send(Method::GET, &path, None, &cached).await;
    revalidated.expect("an answer").expect_status(403);
    skopeo_prints_the_reason(&cluster).await;

    image.push_manifest("new", &index).await.expect_status(403);
    let copied = admin.image("shop/copy").try_push("1", &index).await;
    assert!(copied.expect_err("a copy").to_string().contains("SEC-77"));
    image.delete(&format!("manifests/{digest}")).await.expect_status(202);
    image.push_manifest("1", &index).await.expect_status(403);

    // For those who cannot see the image, its block does not exist.
    let readers = json!({"readers": ["admin"]});
    admin.put_json(&format!("/api/v1/limits/{API}"), &readers).await.expect_ok("a reading limit");
    let bob = admin.publisher_of("bob", &["image:*"]).await;
    let platform = format!("manifests/{}", index.parts[0].digest());
    bob.image("shop/api").get(&platform).await.expect_status(404);
    bob.image("bobs").push("1", &index).await;

    assert_eq!(withdraw(&admin, "undo", &[(API, &digest)]).await, ["changed"]);
    image.push("1", &index).await;
    image.assert_has("1", &index).await;
    assert_eq!(withdraw(&admin, "block", &[(API, &digest)]).await, ["changed"]);
    succeeds(&cluster, "--unblock image:shop/api@1").await;
    image.assert_has("1", &index).await;
    cluster.one_history().await;
}

/// Blocks `shop/api:1`, but not `shop/api:2`.
pub(crate) async fn blocks_cover_platforms(cluster: &Cluster) {
    let (admin, index) = (cluster.admin(), small_index(1));
    admin.image("shop/api").push("1", &index).await;
    admin.image("shop/api").push("2", &small_image(7)).await;
    let (digest, platform) = (index.digest(), index.parts[1].digest());
    let outcomes = withdraw(&admin, "block", &[(API, &digest), (API, "2")]).await;
    assert_eq!(outcomes, ["changed", "impossible"]);
    cluster.wait_converged().await;
    for node in 0..cluster.nodes.len() {
        let image = cluster.admin_at(node).image("shop/api");
        for reference in ["1", &digest, &platform] {
            let path = format!("manifests/{reference}");
            let (pulled, asked) = (image.get(&path).await, image.head(&path).await);
            assert_eq!((pulled.status, asked.status), (403, 403), "a blocked manifest was served");
            assert!(pulled.text().contains("SEC-77"), "{}", pulled.text());
        }
        image.assert_has("2", &small_image(7)).await;
    }
}

async fn skopeo_prints_the_reason(cluster: &Cluster) {
    let Some(skopeo) = require_tool("skopeo") else { return };
    let (host, home) = (cluster.public_url.trim_start_matches("http://"), cluster.scratch.path());
    let mut command = Command::new(skopeo);
    command
        .args(["copy", "--insecure-policy", "--src-tls-verify=false"])
        .args([format!("docker://{host}/shop/api:1"), format!("dir:{}/pulled", home.display())])
        .arg(format!("--src-creds=admin:{}", cluster.admin_token))
        .envs([("HOME", home), ("XDG_RUNTIME_DIR", home)])
        .env("NO_PROXY", "127.0.0.1");
    let Outcome { success, stderr, .. } = run(command).await;
    assert!(!success && stderr.contains("has blocked this image: SEC-77"), "{stderr}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_withdrawal_keeps_its_yanks_if_the_block_fails() {
    let cluster = serving_all(1).start().await;
    let admin = cluster.admin();
    publish(&admin, &["1.0.0"]).await;
    admin.image("shop/api").push("1", &small_image(1)).await;
    let (_firewall, url) = start_firewall_against_blocks(&cluster).await;

    let arguments = format!("anvils {API} --yank --block --yes --reason SEC-77");
    let mut command = recall_at(&cluster, 0, &arguments);
    command.env("CRATEKEEPER_SERVER", url);
    let Outcome { success, stderr, .. } = run(command).await;
    assert!(!success && stderr.contains("the withdrawal is incomplete"), "{stderr}");
    assert_eq!(changes(&admin, 0).await, ["version_yanked 1.0.0"]);

    succeeds(&cluster, &arguments).await;
    assert_eq!(changes(&admin, 0).await, ["manifest_blocked", "version_yanked 1.0.0"]);
}

/// Returns a proxy for the first node that refuses only requests to block, and its URL.
async fn start_firewall_against_blocks(cluster: &Cluster) -> (Process, String) {
    let (port, node) = (free_port(), cluster.nodes[0].http);
    let text = format!(
        "global
          maxconn 100
        listen firewall
          mode http
          bind 127.0.0.1:{port}
          option http-buffer-request
          http-request deny if {{ req.body -m sub block }}
          server node {node}\n"
    );
    let config = cluster.scratch.path().join("firewall.cfg");
    fs::write(&config, text).expect("it is writable");
    let arguments = ["-db", "-f", config.to_str().expect("UTF-8")];
    let process = Process::start("haproxy", haproxy(), arguments, &cluster.scratch.log("firewall"));

    let url = format!("http://127.0.0.1:{port}");
    let client = Client::new(&url, NO_TOKEN);
    wait_until("the proxy answers", async || {
        client.try_send(Method::GET, "/index/config.json", None, &[]).await.is_ok()
    })
    .await;
    (process, url)
}

#[tokio::test(flavor = "multi_thread")]
async fn an_own_version_includes_its_local_versions_and_platforms() {
    let setup = Setup::nodes(1).set("packages.formats", vec!["pypi", "gem"]);
    let cluster = setup.start().await;
    let admin = cluster.admin();
    for (python, ruby) in [("2.0", "2.0"), ("2.0+cpu", "2.0-java"), ("2.0.1", "2.0.1")] {
        let (wheel, gem) = (Wheel::new("kit", python), Gem::new("kit", ruby).bytes());
        admin.publish(&wheel).await.expect_ok(python);
        admin.send(Method::POST, "/gems/api/v1/gems", Some(gem.into())).await.expect_ok(ruby);
    }

    for (asked, expected) in [
        ("pypi:kit@2.0.0", &["2.0", "2.0+cpu"][..]),
        ("pypi:kit@2.0%2Bcpu", &["2.0+cpu"]),
        ("gem:kit@2.0", &["2.0", "2.0-java"]),
        ("gem:kit@2.0-java", &["2.0-java"]),
    ] {
        let answer = super::recall(&admin, asked).await;
        let releases = answer["releases"].as_array().into_iter().flatten();
        let recalled = releases.filter(|it| it["reason"] == "recalled");
        let versions = Vec::from_iter(recalled.map(|it| text(&it["version"])));
        assert_eq!(versions, expected, "{answer}");
    }
}
