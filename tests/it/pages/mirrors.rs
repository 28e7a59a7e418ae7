//! The page Mirrors shows the last refusal at first sight, without scripts, on a phone and on a large screen.

use cratekeeper_tests::{
    Browser, Cluster, ENTER, NpmPackage, NpmUpstream, Visitor, mirroring_npm, npm_tarball_path,
    wait_until,
};
use serde_json::json;

use super::public::shows;
use super::sign_in;

const SCREENS: [(&str, u64, u64); 2] = [("dark", 390, 760), ("light", 1280, 720)];
const COMMAND: &str =
    "cratekeeper policy allow npm/is-odd@3.0.1 --rule 'npm/is-odd@3.0.1 denied' --reason TICKET";
/// Returns the text of the first refusal, if all of it is on the screen.
const FIRST_SIGHT: &str = "const row = document.querySelector('#refused li'); const box = row.getBoundingClientRect();
    return box.bottom <= innerHeight && document.documentElement.scrollWidth <= innerWidth ? row.textContent : JSON.stringify(box)";

#[tokio::test(flavor = "multi_thread")]
async fn the_last_refusal_is_visible_at_first_sight() {
    let upstream = NpmUpstream::start().await;
    // Visitors without an account must see no names, not even those of administrators.
    let cluster = mirroring_npm(1, &upstream).public().start().await;
    for name in ["left-pad", "is-number"] {
        let package = NpmPackage::new(name, "1.0.0");
        upstream.add(&package);
        cluster.use_version(&package).await;
    }
    let denied = NpmPackage::new("is-odd", "3.0.1");
    upstream.add(&denied);
    let denial = ["policy", "deny", "npm/is-odd@3.0.1", "--reason", "SEC-77"];
    cluster.cli(&denial).ok().await;
    let alice = cluster.admin().publisher("alice").await;
    alice.get(&npm_tarball_path(&denied)).await.expect_status(403);

    let reader = Visitor::new(&cluster.public_url);
    wait_until("the page has the refusal and the packages", async || {
        let page = shows(&reader, "/mirrors", &[]).await;
        page.contains("1 request") && page.contains("2 packages")
    })
    .await;
    find_it_in_a_browser(&cluster).await;
    readers_see_no_names_or_reasons(&reader).await;
    other_pages_lead_there(&reader).await;

    let rule = "npm/is-odd@3.0.1 denied";
    #[rustfmt::skip]
    let exception = ["policy", "allow", "npm/is-odd@3.0.1", "--rule", rule, "--reason", "SEC-78"];
    cluster.cli(&exception).ok().await;
    let admin = reader.with_token(&cluster.admin_token);
    let parts = ["allowed now", "despite its denial", "SEC-78", "built in"];
    let page = shows(&admin, "/mirrors/npm", &parts).await;
    assert!(!page.contains("policy allow"), "{page}");

    cluster.cli("namespace claim npm:@secret/*").ok().await;
    let rules = json!([{"name": "no confusion", "deny": {"package": "npm:@secret/*"}}]);
    cluster.admin().set_rules(rules).await;
    shows(&admin, "/mirrors?tab=rules", &["@secret"]).await;
    let for_readers = shows(&reader, "/mirrors?tab=rules", &[]).await;
    assert!(!for_readers.contains("@secret"), "{for_readers}");
}

async fn find_it_in_a_browser(cluster: &Cluster) {
    let browser = Browser::start(&cluster.scratch).await;
    sign_in(&browser, &cluster.public_url, &cluster.admin_token).await;
    browser.allow_scripts(false).await;
    for (theme, width, height) in SCREENS {
        browser.use_theme(theme).await;
        browser.resize(width, height).await;
        browser.open(&cluster.public_url).await;
        browser.click("Mirrors").await;
        browser.wait_text("Rules and exceptions").await;
        let first = browser.run(FIRST_SIGHT).await.to_string();
        for part in ["is-odd 3.0.1", "alice", COMMAND] {
            assert!(first.contains(part), "{width} pixels: {part} in {first}");
        }
        browser.wait_text("SEC-77").await;

        browser.tab_to("Name of a cached package").await;
        browser.press(&format!("odd-pad{ENTER}")).await;
        browser.wait_text("No cached package matches").await;
    }
}

async fn readers_see_no_names_or_reasons(reader: &Visitor) {
    for path in [
        "/mirrors",
        "/mirrors/npm?tab=refusals",
        "/mirrors?tab=rules",
        "/upstream/npm/is-odd?version=3.0.1",
    ] {
        let page = shows(reader, path, &["npm/is-odd@3.0.1"]).await;
        for hidden in ["alice", "/users/admin", "SEC-77"] {
            assert!(!page.contains(hidden), "{path}: {hidden} in {page}");
        }
    }
}

async fn other_pages_lead_there(reader: &Visitor) {
    for (path, target) in [
        ("/upstream", "/mirrors"),
        ("/upstream/npm", "/mirrors/npm"),
        ("/policy", "/mirrors?tab=rules"),
    ] {
        assert_eq!(reader.get(path).await.header("location"), Some(target));
    }

    let link = "href=\"/upstream/npm/left-pad\"";
    for path in ["/", "/search", "/search?q=pad", "/mirrors?tab=cached&name=PAD"] {
        let page = shows(reader, path, &[link]).await;
        let seems_empty = page.contains("Ready for the first") || page.contains("There are no");
        assert!(!seems_empty, "{path}: {page}");
    }
}
