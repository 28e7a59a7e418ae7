//! The calls about packages accept crates, and agree with the calls about crates and with the index. `access_matrix.rs` tests who may use them.

use cratekeeper_tests::{Answer, Client, Cluster, Package, serving_all_formats};
use reqwest::Method;
use serde_json::{Value, json};

const NAME: &str = "Anvil-Kit";
/// Another spelling of the name.
const ID: &str = "anvil_kit";
const CRATE: &str = "/api/v1/crates/Anvil-Kit";
/// In the order in which they are published.
const VERSIONS: [&str; 4] = ["1.0.0", "1.1.0+linux", "1.2.0", "2.0.0"];

/// Returns a registry with the crate, and its owner.
async fn start() -> (Cluster, Client) {
    let cluster = serving_all_formats(1).start().await;
    let alice = cluster.admin().publisher("alice").await;
    for version in VERSIONS {
        alice.publish(&Package::new(NAME, version)).await.expect_ok(version);
    }
    (cluster, alice)
}

async fn read(client: &Client, path: &str) -> Value {
    client.get(path).await.expect_ok(path).json()
}

async fn send(client: &Client, method: Method, path: &str, body: Value) -> Answer {
    let text = body.to_string();
    client.send(method, path, Some(text.into())).await
}

/// Returns the path of a call about the crate as a package.
fn about(topic: &str, query: &str) -> String {
    format!("/api/v1/package{topic}?id={ID}{}", query.replace('+', "%2B"))
}

async fn change(client: &Client, method: Method, version: &str, body: Value) -> Answer {
    let path = about("/version", &format!("&version={version}"));
    send(client, method, &path, body).await
}

fn rows(list: &Value) -> &[Value] {
    list.as_array().expect("a list")
}

fn column<'a>(list: &'a Value, field: &str) -> Vec<&'a str> {
    let values = rows(list).iter().map(|row| row[field].as_str());
    values.map(|value| value.expect(field)).collect()
}

/// Checks that the package, the crate and the index show these states of the versions, newest first.
async fn assert_states(client: &Client, expected: [&str; 4]) {
    let package = read(client, &about("", "")).await;
    assert_eq!(column(&package["versions"], "state"), expected);
    let listed = read(client, &format!("{CRATE}/versions")).await;
    let lines = client.index_lines(NAME).await;
    for shown in rows(&package["versions"]) {
        let (version, state) = (&shown["version"], &shown["state"]);
        let mut of_crate = rows(&listed["versions"]).iter();
        let same =
            of_crate.find(|it| it["version"] == *version).expect("the crate has the version");
        assert_eq!(same["removed"], *state == "removed", "{version}");
        for field in ["published_at", "published_by", "downloads"] {
            assert_eq!(shown[field], same[field], "{field} of {version}");
        }
        let line = lines.iter().find(|line| line["vers"] == *version);
        assert_eq!(line.is_none(), *state == "removed", "{version}");
        if let Some(line) = line {
            assert_eq!(line["yanked"], *state == "yanked", "{version}");
            assert_eq!(line["yanked"], same["yanked"], "{version}");
            let name = format!("{NAME}-{}.crate", version.as_str().expect("a text"));
            let file =
                json!({"name": name, "checksum": line["cksum"], "bytes": same["tarball_bytes"]});
            assert_eq!(shown["files"], json!([file]));
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_crate_has_the_same_versions_as_a_package_and_in_the_index() {
    let (cluster, alice) = start().await;
    let package = read(&alice, &about("", "")).await;
    assert_eq!(package["id"], NAME);
    assert_eq!(package["owners"], json!(["alice"]));
    let newest_first: Vec<&str> = VERSIONS.into_iter().rev().collect();
    assert_eq!(column(&package["versions"], "version"), newest_first);
    assert_states(&alice, ["usable"; 4]).await;

    // Like cargo, the calls find a version with and without its build metadata.
    for version in ["1.1.0+linux", "1.1.0"] {
        let one = read(&alice, &about("", &format!("&reference={version}"))).await;
        assert_eq!(column(&one["versions"], "version"), ["1.1.0+linux"]);
        for (yanked, state) in [(true, "yanked"), (false, "usable")] {
            let changed = change(&alice, Method::PATCH, version, json!({"yanked": yanked})).await;
            changed.expect_ok(version);
            assert_states(&alice, ["usable", "usable", state, "usable"]).await;
        }
    }
    alice.get(&about("", "&reference=9.0.0")).await.expect_status(404);

    alice.delete(&format!("{CRATE}/1.0.0/yank")).await.expect_ok("a yank");
    let reason = json!({"reason": "a secret"});
    change(&cluster.admin(), Method::DELETE, "1.2.0", reason).await.expect_ok("a removal");
    assert_states(&alice, ["usable", "removed", "usable", "yanked"]).await;
    assert_ne!(alice.download(NAME, "1.2.0").await.status, 200);

    // The first page ends with build metadata, which is then part of the position.
    let first = read(&alice, &about("", "&limit=3")).await;
    assert_eq!(column(&first["versions"], "version"), newest_first[..3]);
    assert_eq!(column(&first["versions"], "message"), ["", "a secret", ""]);
    let next = first["next"].as_str().expect("there is another page");
    let last = read(&alice, &about("", &format!("&limit=3&after={next}"))).await;
    assert_eq!(column(&last["versions"], "version"), ["1.0.0"]);
    assert_eq!(last["next"], Value::Null);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_yank_of_a_crate_with_a_message_changes_nothing() {
    let (cluster, alice) = start().await;
    let before = cluster.admin().sequence().await;
    for yanked in [true, false] {
        let settings = json!({"yanked": yanked, "message": "leaks sockets"});
        let refused = change(&alice, Method::PATCH, "1.0.0", settings).await;
        refused.expect_status(400);
        let reason = refused.detail();
        assert!(reason.contains("cannot keep a message"), "{reason}");
    }
    assert_eq!(cluster.admin().sequence().await, before);
    assert_states(&alice, ["usable"; 4]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_crate_has_the_same_owners_and_history_as_a_package() {
    let (cluster, alice) = start().await;
    cluster.admin().publisher("bob").await;
    let owners = about("/owners", "");
    for (method, expected) in [(Method::PUT, &["alice", "bob"][..]), (Method::DELETE, &["alice"])] {
        let changed = send(&alice, method, &owners, json!({"users": ["bob"]})).await;
        changed.expect_ok("a change of owners");
        let listed = read(&alice, &owners).await;
        assert_eq!(column(&listed["users"], "login"), expected);
        assert_eq!(listed, read(&alice, &format!("{CRATE}/owners")).await);
    }

    let (mut events, mut query) = (Vec::new(), "&limit=3".to_owned());
    loop {
        let page = read(&alice, &about("/history", &query)).await;
        events.extend_from_slice(rows(&page["events"]));
        let Some(next) = page["next"].as_u64() else {
            break;
        };
        query = format!("&limit=3&before={next}");
    }
    let history = read(&alice, &format!("{CRATE}/history")).await;
    let expected = rows(&history["events"]);
    assert!(expected.len() > 6, "there are several pages: {history}");
    assert_eq!(events.len(), expected.len());
    for (event, of_crate) in events.iter().zip(expected) {
        for (field, value) in of_crate.as_object().expect("an event") {
            assert_eq!(event[field], *value, "{field} of {event}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_list_of_packages_has_crates_only_on_request() {
    let (cluster, alice) = start().await;
    cluster.admin().publish_sample("npm", "anvil").await.expect_success();
    for (query, expected) in [
        ("", &["npm:@acme/anvil"][..]),
        ("anvil", &["npm:@acme/anvil"]),
        ("owner:alice", &[]),
        ("format:crate", &[NAME]),
        ("format:crate+owner:alice", &[NAME]),
    ] {
        let list = read(&alice, &format!("/api/v1/packages?q={query}")).await;
        assert_eq!(column(&list["packages"], "id"), expected, "{query}");
        assert_eq!(list["meta"]["total"], expected.len(), "{query}");
    }
    let crates = read(&alice, "/api/v1/packages?q=format:crate").await;
    assert_eq!(column(&crates["packages"], "newest_version"), ["2.0.0"]);
    assert_eq!(crates["packages"][0]["owners"], json!(["alice"]));
}
