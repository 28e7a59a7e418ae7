//! The web pages, in a real browser, with real cargo, and next to the API. Who may open them is in `access_matrix/pages.rs`.

mod changes;
mod comparisons;
mod copied_commands;
mod head;
mod hostile_content;
mod invitations;
mod keyboard;
mod mirrors;
mod people;
mod public;
mod public_python;
mod recall;
mod rights;
mod search;
pub(crate) mod setup;
mod site;
mod start;
mod stories;
mod tour;

use std::time::Duration;

use cratekeeper_tests::{
    Browser, Client, Cluster, ENTER, NO_TOKEN, Package, Setup, Visitor, figure, wait_until, within,
};
use reqwest::Method;

const PAGE_BYTES_MAX: u64 = 30_000;
const REQUESTS_MAX: usize = 3;
const NODE_TIME_MAX: Duration = Duration::from_millis(20);

#[tokio::test(flavor = "multi_thread")]
async fn pages_are_accessible_in_both_themes() {
    let problems = tour::pages().await.iter().flat_map(|page| {
        let problems = page.problems.iter();
        problems.map(move |problem| format!("{}: {problem}", page.name))
    });
    assert_none("problems", &problems.collect::<Vec<_>>());
}

#[tokio::test(flavor = "multi_thread")]
async fn pages_load_nothing_from_other_hosts() {
    let wrong = tour::pages().await.iter().flat_map(|page| {
        // Chromium draws its own icons, such as that of a date field, from `data:` URLs.
        let foreign =
            page.requests.iter().filter(|url| !url.starts_with('/') && !url.starts_with("data:"));
        // Chromium also logs what it was not allowed to load.
        let wrong = foreign.chain(&page.errors);
        wrong.map(move |wrong| format!("{}: {wrong}", page.name))
    });
    assert_none("requests and errors", &wrong.collect::<Vec<_>>());
}

#[tokio::test(flavor = "multi_thread")]
async fn pages_stay_within_budget() {
    let pages = tour::pages().await;
    let over = pages.iter().filter_map(|page| {
        // Images of the package are not counted, and neither is the icon, which browsers keep.
        let requests = page.requests.iter().filter(|url| url.starts_with('/'));
        let requests = requests.filter(|url| !url.contains("/files/") && !url.contains("/icon-"));
        let (bytes, requests, time) = (page.bytes, requests.count(), page.node_time);
        let is_fast = !page.is_about_package() || time <= within(NODE_TIME_MAX);
        let is_within = bytes <= PAGE_BYTES_MAX && requests <= REQUESTS_MAX && is_fast;
        let name = &page.name;
        (!is_within).then(|| format!("{name}: {bytes} bytes, {requests} requests, {time:?}"))
    });
    assert_none("pages over budget", &over.collect::<Vec<_>>());
    let largest = pages.iter().map(|page| page.bytes).max();
    let of_packages = pages.iter().filter(|page| page.is_about_package());
    let slowest = of_packages.map(|page| page.node_time).max();
    figure("largest page, bytes", largest.unwrap_or_default());
    let slowest = slowest.unwrap_or_default().as_millis();
    figure("slowest page of a crate, ms", slowest);
}

fn assert_none(what: &str, found: &[String]) {
    assert!(found.is_empty(), "{} {what}:\n{}", found.len(), found.join("\n"));
}

/// How links to the items of a list begin on pages.
const ROW: &str = "<th scope=\"row\"><a ";
const CARD: &str = "<a class=\"name\" ";
const OWNER: &str = "<a class=\"name\" href=\"/users/";

/// Pages with a list, how their links begin, and where the API has the same list: path, name and field.
#[rustfmt::skip]
const LISTS: [[&str; 5]; 7] = [
    ["/crates/anvils/versions", ROW, "/crates/anvils/versions", "versions", "version"],
    ["/crates/anvils/dependencies", ROW, "/crates/anvils/1.10.0/dependencies", "dependencies", "name"],
    ["/crates/anvils/reverse_dependencies", ROW, "/crates/anvils/reverse_dependencies", "versions", "crate"],
    ["/crates/anvils", OWNER, "/crates/anvils/owners", "users", "login"],
    ["/search?q=a", CARD, "/crates?q=a", "crates", "name"],
    ["/search?q=a&sort=alphabetical", CARD, "/crates?q=a&sort=alphabetical", "crates", "name"],
    ["/users/alice", CARD, "/crates?q=owner:alice", "crates", "name"],
];

#[tokio::test(flavor = "multi_thread")]
async fn pages_and_api_agree() {
    let cluster = Setup::nodes(1).start().await;
    let (admin, index) = (cluster.admin(), cluster.index());
    let alice = admin.publisher("alice").await;
    let newest = Package::new("anvils", "1.10.0").depends_on("coal", "1", &index);
    for package in [
        Package::new("coal", "1.0.0"),
        Package::new("iron", "1.0.0"),
        Package::new("anvils", "1.0.0"),
        newest.depends_on("iron", "1", &index),
        Package::new("anvils", "1.9.0"),
        Package::new("forge", "1.0.0").depends_on("anvils", "1", &index),
    ] {
        alice.publish(&package).await.expect_ok(&package.name);
    }
    let visitor = cluster.visitor();
    for [page, link, path, list, field] in LISTS {
        let shown = visitor.get(page).await.expect_ok(page).text();
        let known = admin.get(&format!("/api/v1{path}")).await.json();
        let known = known[list].as_array().expect("a list").iter();
        let known: Vec<&str> = known.filter_map(|item| item[field].as_str()).collect();
        assert_eq!(links_after(&shown, link), known, "{page}");
        assert!(!known.is_empty(), "{path} is empty");
    }
    let shown = visitor.get("/crates/anvils/history").await.text();
    let events = admin.get("/api/v1/crates/anvils/history").await.json();
    let events = events["events"].as_array().map(Vec::len);
    // The first publish has also created the crate, and made alice its owner.
    assert_eq!(Some(shown.matches("<li><time").count() + 2), events);
    assert_eq!(shown.matches(", the first version").count(), 1);
    changes_and_errors_agree(&visitor, &admin).await;
    other_accounts_are_private(&cluster).await;
}

async fn changes_and_errors_agree(visitor: &Visitor, admin: &Client) {
    let form = [("yank", "1.9.0")];
    visitor.submit("/crates/anvils/versions", &form).await.expect_status(303);
    let version = admin.get("/api/v1/crates/anvils/1.9.0").await.json();
    assert_eq!(version["yanked"], true);
    let unyank = "/api/v1/crates/anvils/1.9.0/unyank";
    admin.send(Method::PUT, unyank, None).await.expect_ok("an unyank");
    let page = visitor.get("/crates/anvils/1.9.0").await.text();
    assert!(!page.contains("yanked"), "{page}");

    let removal = [("remove", "1.0.0"), ("reason", "a secret")];
    let iron = "/crates/iron/1.0.0";
    visitor.submit(iron, &removal[1..]).await.expect_status(400);
    visitor.submit(iron, &removal).await.expect_status(303);
    let page = visitor.get(iron).await.expect_ok(iron).text();
    let reason = "removed version 1.0.0, so it cannot be downloaded. Reason: a secret";
    assert!(page.contains(reason), "{page}");

    let page = visitor.get("/crates/anvlis").await;
    let answer = admin.get("/api/v1/crates/anvlis").await;
    assert_eq!(page.status, answer.status);
    // On the page, the message begins with a capital letter.
    let message = &answer.detail()[1..];
    let shown = page.text().replace("<code>", "`").replace("</code>", "`");
    assert!(shown.contains(message), "{shown}");
    assert!(shown.contains("href=\"/crates/anvils\""), "{shown}");
}

/// Only administrators may list accounts, so other visitors cannot find out whether one without crates exists.
async fn other_accounts_are_private(cluster: &Cluster) {
    cluster.admin().publisher("bob").await;
    let path = "/users/bob";
    let shown = cluster.visitor().get(path).await.expect_ok(path).text();
    assert!(shown.contains("publisher"), "{shown}");
    let anyone = cluster.reading_visitor().await;
    let there = anyone.get(path).await.expect_ok(path).text();
    let missing = anyone.get("/users/eve").await.text();
    assert_eq!(there.replace("bob", "eve"), missing);
}

/// Returns the text of each link whose markup begins like this.
fn links_after<'a>(html: &'a str, beginning: &str) -> Vec<&'a str> {
    let links = html.split(beginning).skip(1);
    let texts = links.filter_map(|link| link.split("</a>").next()?.rsplit('>').next());
    texts.collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn pages_work_without_a_majority() {
    let setup = Setup::nodes(2).set("registry.token_trust_seconds", 3);
    // Without a quorum, only reads that need no token continue.
    let mut cluster = setup.quick_elections().public().start().await;
    let alice = cluster.admin().publisher("alice").await;
    alice.publish(&Package::new("anvils", "1.0.0")).await.expect_ok("a crate");
    let admin = cluster.visitor();
    let anyone = admin.with_token(NO_TOKEN);
    let banner = "This node has no contact with a quorum";
    assert!(!anyone.get("/").await.text().contains(banner));

    cluster.nodes[1].kill();
    wait_until("pages have a banner", async || anyone.get("/").await.text().contains(banner)).await;
    for path in ["/search?q=anvils", "/crates/anvils", "/crates/anvils/1.0.0/code", "/users/alice"]
    {
        let page = anyone.get(path).await.expect_ok(path).text();
        assert!(page.contains(banner) && page.contains("anvils"), "{path}: {page}");
    }
    wait_until("the cluster has no quorum", async || {
        let state = admin.get("/admin/cluster").await;
        let state = state.expect_ok("the state of the cluster").text();
        state.contains("No quorum.")
    })
    .await;
    // The token may have been revoked meanwhile, so it opens nothing else.
    for path in ["/me", "/admin/history"] {
        admin.get(path).await.expect_status(503);
    }
    admin.submit("/me/tokens", &[("name", "ci")]).await.expect_status(503);
}

#[tokio::test(flavor = "multi_thread")]
async fn pages_keep_their_style_during_an_upgrade() {
    let cluster = Setup::nodes(1).start().await;
    let visitor = cluster.visitor();
    let page = visitor.get("/").await.text();
    let assets = page.split("\"/assets/").skip(1);
    let assets: Vec<&str> = assets.filter_map(|rest| rest.split('"').next()).collect();
    assert_eq!(assets.len(), 3, "{page}");
    for asset in assets {
        let current = visitor.get(&format!("/assets/{asset}")).await.expect_ok(asset);
        let (stem, rest) = asset.split_once('-').expect("a checksum follows");
        let (_, extension) = rest.split_once('.').expect("a file has an extension");
        // A node of another release has sent the page.
        let other = format!("/assets/{stem}-0123456789abcdef.{extension}");
        let answer = visitor.get(&other).await.expect_ok(&other);
        assert_eq!(answer.body, current.body);
        assert_eq!(answer.header("cache-control"), Some("no-store"));
        let kept = current.header("cache-control").unwrap_or_default();
        assert!(kept.contains("immutable"), "{asset}: {kept}");
    }
}

/// Signs in with the keyboard. Afterward, the browser shows the account.
async fn sign_in(browser: &Browser, url: &str, token: &str) {
    // Forms work only at `url`, and the page leads there before anyone types a token.
    let same_machine = url.replace("127.0.0.1", "localhost");
    browser.open(&format!("{same_machine}/login/token?next=/me")).await;
    browser.tab_to("Token").await;
    browser.press(&format!("{token}{ENTER}")).await;
    browser.wait_text("Create another token").await;
}
