//! The documentation of private crates: real output of `cargo doc`, read in a real browser.

mod addresses;
mod concurrent;
pub(crate) mod hostile;
pub(crate) mod own_host;

use std::process::Command;

use bytes::Bytes;
use cratekeeper_tests::{Answer, Browser, Cargo, Client, Cluster, ENTER, Package, Setup};
use reqwest::Method;
use serde_json::{Value, json};

/// What browsers accept, and programs that cannot unpack anything.
const ENCODINGS: [&str; 2] = ["gzip, deflate, br", "identity"];

#[tokio::test(flavor = "multi_thread")]
async fn documentation_appears_on_all_nodes() {
    // A public registry shows documentation next to its pages. `own_host` tests the other kind.
    let cluster = Setup::nodes(3).public().start().await;
    let alice = cluster.admin().publisher("alice").await;
    for version in ["1.0.0", "1.1.0"] {
        let package = Package::new("big-anvils", version);
        alice.publish(&package).await.expect_ok(version);
    }
    let none = alice.get("/docs/big-anvils").await;
    none.expect_status(404);
    let cargo = cluster.cargo("alice");
    let documented = cargo.library("big-anvils", "1.0.0", "");
    let source = documented.join("src/lib.rs");
    std::fs::write(&source, "/// Heavy.\npub struct Anvil;\n").expect("it is writable");
    let first = cargo_doc(&cargo, "big-anvils").await;
    let stored = alice.store_docs("big-anvils/1.0.0", first.clone()).await;
    let first_page = "/docs/big-anvils/1.0.0/big_anvils/";
    let stored = stored.expect_ok("the documentation").json();
    assert_eq!(stored["docs"], first_page);
    let page = format!("{first_page}struct.Anvil.html");
    every_node_shows(&cluster, &page, "Heavy.").await;
    lists_and_pages_link(&alice, first_page).await;
    browsers_search_and_show_sources(&cluster, first_page).await;

    // The same documentation again changes nothing, and another one replaces it everywhere.
    let before = cluster.admin().sequence().await;
    let again = alice.store_docs("big-anvils/1.0.0", first.clone()).await;
    again.expect_ok("the same again");
    assert_eq!(cluster.admin().sequence().await, before);
    std::fs::write(&source, "/// Heavier.\npub struct Anvil;\n").expect("it is writable");
    let second = cargo_doc(&cargo, "big-anvils").await;
    alice.store_docs("big-anvils/1.0.0", second).await.expect_ok("a new one");
    every_node_shows(&cluster, &page, "Heavier.").await;

    let before = alice.get(&page).await;
    alice.store_docs("big-anvils/1.1.0", first).await.expect_ok("another version");
    // The page now leads to the other version, so browsers must not keep the old one.
    let known = before.header("etag").expect("an ETag").to_owned();
    let headers = [("if-none-match", known.as_str())];
    let again = alice.try_send(Method::GET, &page, None, &headers).await;
    again.expect("an answer").expect_status(200);
    readers_find_the_way(&cluster, &page).await;
    let latest = page.replace("1.0.0", "latest");
    every_node_shows(&cluster, &latest, "Heavy.").await;
    removed_documentation_is_missing(&cluster, &alice).await;
}

/// Documents a library of this user, and returns the archive that people upload.
async fn cargo_doc(cargo: &Cargo, library: &str) -> Bytes {
    let place = cargo.place(library);
    cargo.ok(&place, &["doc", "--no-deps", "--offline"]).await;
    let packed = Command::new("tar")
        .args(["-cz", "-C"])
        .arg(cargo.place("target/doc"))
        .arg(".")
        .output()
        .expect("tar starts");
    assert!(packed.status.success());
    packed.stdout.into()
}

/// Checks that all nodes show a page with this text.
async fn every_node_shows(cluster: &Cluster, path: &str, text: &str) {
    for place in 0..cluster.nodes.len() {
        for encoding in ENCODINGS {
            let headers = [("accept-encoding", encoding)];
            let client = cluster.admin_at(place);
            let shown = client.try_send(Method::GET, path, None, &headers).await;
            let shown = shown.expect("an answer").expect_ok(path);
            let is_gzip = shown.header("content-encoding") == Some("gzip");
            assert_eq!(is_gzip, encoding != "identity");
            assert!(unpacked(&shown).contains(text), "node {place}: {path}");
        }
    }
}

fn unpacked(answer: &Answer) -> String {
    if answer.header("content-encoding") != Some("gzip") {
        return answer.text();
    }
    let mut text = String::new();
    let mut decoder = flate2::read::GzDecoder::new(&answer.body[..]);
    std::io::Read::read_to_string(&mut decoder, &mut text).expect("a page is UTF-8");
    text
}

async fn lists_and_pages_link(alice: &Client, first_page: &str) {
    let krate = alice.get("/api/v1/crates/big-anvils").await.json();
    let docs = krate["versions"].as_array().expect("a list").iter();
    let docs: Vec<&Value> = docs.map(|version| &version["docs"]).collect();
    assert_eq!(docs, [&json!(first_page), &Value::Null]);
    let link = format!("href=\"{first_page}\"");
    for page in ["/crates/big-anvils/1.0.0", "/crates/big-anvils/versions"] {
        let shown = alice.get(page).await.expect_ok(page).text();
        assert!(shown.contains(&link), "{page}");
    }
}

async fn browsers_search_and_show_sources(cluster: &Cluster, first_page: &str) {
    let browser = Browser::start(&cluster.scratch).await;
    let url = |path: &str| format!("{}{path}", cluster.public_url);
    browser.open(&url(&format!("{first_page}?search=anvil"))).await;
    browser.wait_text("big_anvils::Anvil").await;
    browser.open(&url("/docs/big-anvils/1.0.0/src/big_anvils/lib.rs.html")).await;
    browser.wait_text("pub struct Anvil;").await;
    // The list of files comes from a script.
    let files = "return document.querySelectorAll('#src-sidebar a').length";
    assert_ne!(browser.run(files).await, 0);
    let fonts = "return document.fonts.ready.then((all) => [...all].some((font) => font.status === 'loaded'))";
    assert_eq!(browser.run(fonts).await, true);
    let unexpected = browser.errors().await;
    assert!(unexpected.is_empty(), "{unexpected:#?}");
}

/// From an old version to the same page of the newest one, and from there to the crate. Items that it does not have are searched.
async fn readers_find_the_way(cluster: &Cluster, page: &str) {
    let browser = Browser::start(&cluster.scratch).await;
    let url = |path: &str| format!("{}{path}", cluster.public_url);
    let here = async || browser.run("return location.href").await;
    browser.open(&url(page)).await;
    for (link, text, address) in [
        ("Current version: 1.1.0", "Heavy.", page.replace("1.0.0", "1.1.0")),
        ("big-anvils", "Overview", "/crates/big-anvils/1.1.0".to_owned()),
    ] {
        browser.tab_to(link).await;
        browser.press(&ENTER.to_string()).await;
        browser.wait_text(text).await;
        assert_eq!(here().await, url(&address));
    }
    let moved = page.replace("1.0.0", "1.1").replace("struct.", "forge/enum.");
    browser.open(&url(&moved)).await;
    browser.wait_text("big_anvils::Anvil").await;
    let menu = "document.querySelector('#registry-bar button').click();
        return document.querySelector('#registry-bar :popover-open').innerText";
    assert_eq!(browser.run(menu).await, "1.1.0\n1.0.0\nAll versions");
    let unexpected = browser.errors().await;
    assert!(unexpected.is_empty(), "{unexpected:#?}");
}

async fn removed_documentation_is_missing(cluster: &Cluster, alice: &Client) {
    let path = "/api/v1/crates/big-anvils/1.1.0/docs";
    alice.delete(path).await.expect_ok("removing documentation");
    let removal = json!({"reason": "It contained a key."}).to_string();
    let (admin, version) = (cluster.admin(), "/api/v1/crates/big-anvils/1.0.0");
    admin.send(Method::DELETE, version, Some(removal.into())).await.expect_ok("removing a version");
    for place in 0..cluster.nodes.len() {
        for version in ["1.0.0", "1.1.0", "latest"] {
            let page = format!("/docs/big-anvils/{version}/big_anvils/struct.Anvil.html");
            let shown = cluster.admin_at(place).get(&page).await;
            assert_eq!(shown.status, 404, "node {place}: {page}");
        }
    }
}
