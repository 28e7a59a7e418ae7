//! People who update a crate see what changes: in a browser without JavaScript, with versions that real cargo has published.

use std::fs;
use std::path::Path;

use cratekeeper_tests::{
    Browser, Cargo, Client, Cluster, ENTER, Package, Setup, Upstream, Visitor, mirrored_crate_path,
    mirroring_crates,
};
use reqwest::Method;
use serde_json::json;

use super::PAGE_BYTES_MAX;

#[tokio::test(flavor = "multi_thread")]
async fn an_update_shows_what_it_changes() {
    let cluster = Setup::nodes(1).start().await;
    let alice = cluster.admin().publisher("alice").await;
    publish_versions(&cluster, &alice).await;

    let browser = Browser::start(&cluster.scratch).await;
    super::sign_in(&browser, &cluster.public_url, &cluster.admin_token).await;
    let off = json!({ "value": true });
    browser.devtools("Emulation.setScriptExecutionDisabled", off).await;
    let krate = format!("{}/crates/acme-http", cluster.public_url);
    browser.open(&krate).await;
    browser.tab_to("Compare with 1.0.0").await;
    browser.press(&ENTER.to_string()).await;
    browser.wait_text("Changes from 1.0.0 to 1.1.0").await;
    let shown = browser.run("return document.body.innerText").await;
    let shown = shown.as_str().expect("a text").replace('\n', " ");
    for part in [
        "Rust version\t1.70\t1.85",
        "Build script new code\tnone\tbuild.rs",
        "acme-json new\t\t1, optional",
        "retry new\tenables dep:acme-json",
        "src/lib.rs +3 −0",
        "src/pool.rs renamed from src/connections.rs",
    ] {
        assert!(shown.contains(part), "{part} in {shown}");
    }
    let new_line = "pub fn retry()";
    assert!(!shown.contains(new_line), "the diff is open: {shown}");
    browser.tab_to("src/lib.rs").await;
    browser.press(&ENTER.to_string()).await;
    browser.wait_text(new_line).await;

    // The form leads to other versions.
    browser.open(&format!("{krate}/diff/1.0.0...1.1.0")).await;
    browser.tab_to("From").await;
    browser.press("0").await;
    browser.tab_to("Compare").await;
    browser.press(&ENTER.to_string()).await;
    browser.wait_text("Changes from 0.9.0 to 1.1.0").await;

    let visitor = cluster.visitor();
    every_pair_of_versions_has_an_answer(&visitor, &cluster.admin()).await;
}

/// Publishes three versions with cargo. Most changes are in the last one.
async fn publish_versions(cluster: &Cluster, alice: &Client) {
    let json = alice.publish(&Package::new("acme-json", "1.0.0")).await;
    json.expect_ok("a dependency");
    let cargo = Cargo::new(&cluster.scratch, "alice", &cluster.index(), alice.token());
    let publish = async |version: &str, rust: &str, dependencies: &str| {
        let place = cargo.library("acme-http", version, dependencies);
        let manifest = place.join("Cargo.toml");
        let text = fs::read_to_string(&manifest).expect("the manifest was written");
        let text = text.replace("publish = ", &format!("rust-version = \"{rust}\"\npublish = "));
        fs::write(manifest, text).expect("it is writable");
        if version == "1.1.0" {
            change(&place);
        }
        let publish = ["publish", "--registry", "mine", "--no-verify"];
        cargo.ok(&place, &publish).await;
    };
    fs::create_dir_all(cargo.place("acme-http/src")).expect("the test's directory is writable");
    let connections = cargo.place("acme-http/src/connections.rs");
    fs::write(connections, "//! Open connections.\n").expect("it is writable");
    publish("0.9.0", "1.70", "").await;
    publish("1.0.0", "1.70", "").await;
    let json = "acme-json = { version = \"1\", registry = \"mine\", optional = true }\n\n\
                [features]\nretry = [\"dep:acme-json\"]";
    publish("1.1.0", "1.85", json).await;
}

/// Changes the files of the package.
fn change(place: &Path) {
    let write = |path: &str, text: &str| {
        fs::write(place.join(path), text).expect("the test's directory is writable");
    };
    write("build.rs", "fn main() {}\n");
    let library = "pub fn answer() -> u32 {\n    42\n}\n";
    write("src/lib.rs", &format!("{library}\npub fn retry() {{\n}}\n"));
    let renamed = fs::rename(place.join("src/connections.rs"), place.join("src/pool.rs"));
    renamed.expect("the file exists");
}

async fn every_pair_of_versions_has_an_answer(visitor: &Visitor, admin: &Client) {
    let krate = "/crates/acme-http";
    let changes = async |versions: &str| visitor.get(&format!("{krate}/diff/{versions}")).await;
    let backward = changes("1.1.0...1.0.0").await.expect_ok("a downgrade");
    assert!(backward.text().contains("/diff/1.0.0...1.1.0\">Swap"));
    assert!(changes("1.0.0...1.0.0").await.text().contains("Choose two different versions."));
    let page = changes("1.0.0...1.1.0").await;
    assert!((page.body.len() as u64) < PAGE_BYTES_MAX);
    let file = changes("1.0.0...1.1.0/src/lib.rs").await.text();
    assert!(file.contains("<ins>+\n+pub fn retry() {\n+}\n</ins>"), "{file}");
    changes("1.0.0...1.1.0/src/none.rs").await.expect_status(404);

    let yank = format!("/api/v1{krate}/0.9.0/yank");
    admin.delete(&yank).await.expect_ok("a yank");
    changes("0.9.0...1.0.0").await.expect_ok("a yanked version");
    let removal = (format!("/api/v1{krate}/0.9.0"), r#"{"reason":""}"#);
    admin.send(Method::DELETE, &removal.0, Some(removal.1.into())).await.expect_ok("a removal");
    for (versions, why) in [
        ("0.9.0...1.0.0", "administrator removed version 0.9.0"),
        ("1.0.0...2.0.0", "no version <code>2.0.0</code>"),
        ("latest...1.0.0", "no version <code>latest</code>"),
        ("1.0.0", "Choose two different versions."),
    ] {
        let page = changes(versions).await.text();
        assert!(page.contains(why) && page.contains("<select"), "{versions}: {page}");
    }
    let missing = visitor.get("/crates/acme-htpp/diff/1.0.0...1.1.0").await;
    missing.expect_status(404);
    assert!(missing.text().contains("href=\"/crates/acme-http\""));
}

/// No build has used the newer version, so no one has downloaded it yet.
#[tokio::test(flavor = "multi_thread")]
async fn an_update_of_a_mirrored_crate_can_be_read_before_it_is_used() {
    let upstream = Upstream::start().await;
    for version in ["1.0.0", "1.1.0"] {
        let source = format!("pub const VERSION: &str = \"{version}\";\n");
        upstream.add(&Package::new("rockets", version).source(&source));
    }
    let cluster = mirroring_crates(1, &upstream).start().await;
    let client = cluster.admin();
    client.get(&mirrored_crate_path("rockets", "1.0.0")).await.expect_ok("a mirrored crate");

    let visitor = cluster.visitor();
    let krate = "/upstream/crates-io/rockets";
    let changes = format!("{krate}/diff/1.0.0...1.1.0");
    let link = format!("href=\"{changes}\"");
    for page in [krate.to_owned(), format!("{krate}?tab=versions")] {
        let shown = visitor.get(&page).await.expect_ok(&page).text();
        assert!(shown.contains(&link), "{page}: {shown}");
    }
    assert_eq!(upstream.tarball_requests(), 1);
    let shown = visitor.get(&changes).await.expect_ok("the changes").text();
    assert!(shown.contains("VERSION: &amp;str = &quot;1.1.0&quot;"), "{shown}");
    assert_eq!(upstream.tarball_requests(), 2);
    visitor.get(&format!("{krate}/diff/1.0.0...7.0.0")).await.expect_status(404);

    let refused = json!({ "crate": "rockets", "version": ">=1.1" });
    client.set_rules(json!([{ "name": "they explode", "deny": refused }])).await;
    let refused = visitor.get(&changes).await;
    refused.expect_status(403);
    let shown = refused.text();
    assert!(shown.contains("they explode") && !shown.contains("VERSION"), "{shown}");
}
