//! All formats have the same head and overview, and each of their tabs leads somewhere.

use cratekeeper_tests::{
    Client, FORMATS, NpmPackage, NpmUpstream, OsvDatabase, OsvReport, Package, Visitor, Wheel,
    cyclonedx, mirroring_npm, serving_everything, small_image, wait_for,
};
use reqwest::Method;
use serde_json::json;

use super::start::page_with;

/// The first page of each package, and the name of its format.
const PACKAGES: [(&str, &str); 7] = [
    ("/crates/kit", "crate"),
    ("/packages/image:platform/kit", "image"),
    ("/packages/npm:@acme/kit", "npm package"),
    ("/packages/pypi:acme-kit", "Python package"),
    ("/packages/maven:com.acme:kit", "Maven artifact"),
    ("/packages/go:example.com/acme/kit", "Go module"),
    ("/packages/gem:acme_kit", "gem"),
];

#[tokio::test(flavor = "multi_thread")]
async fn all_formats_have_one_head_and_overview_on_one_node() {
    let cluster = serving_everything().start().await;
    let admin = cluster.admin();
    for version in ["1.0.0", "1.1.0"] {
        admin.publish(&Package::new("kit", version)).await.expect_ok("a crate");
    }
    let image = admin.image("platform/kit");
    image.push("1.0.0", &small_image(1)).await;
    for format in FORMATS {
        admin.publish_sample(format, "kit").await.expect_success();
    }
    let owner = cluster.visitor();
    let anyone = cluster.reading_visitor().await;
    for (path, format) in PACKAGES {
        let page = anyone.get(path).await.expect_ok(path).text();
        let tile = format!("role=\"img\" aria-label=\"{format}\"");
        let contact = "<a class=\"name\" href=\"/users/admin\">";
        for part in [&*tile, "card install", contact, "Published this version"] {
            assert!(page.contains(part), "{part} in {page}");
        }
        assert_eq!(page.matches("in 90 days").count(), 1, "{page}");
        assert!(!page.contains("Manage") && !page.contains(">Settings<"));
        each_tab_marks_itself(&owner, path).await;
    }
    a_team_names_its_members(&admin, &anyone).await;
}

async fn each_tab_marks_itself(owner: &Visitor, path: &str) {
    let page = owner.get(path).await.expect_ok(path).text();
    let tabs = page.split("aria-label=\"Package\">").nth(1).expect("tabs");
    let tabs = tabs.split("</details>").next().expect("their end");
    let links = tabs.split("href=\"").skip(1);
    let addresses: Vec<&str> = links.filter_map(|it| it.split('"').next()).collect();
    assert!(addresses.len() >= 6, "{tabs}");
    for address in addresses {
        let tab = owner.get(&address.replace("&amp;", "&")).await;
        let tab = tab.expect_ok(address).text().replace(" rel=\"nofollow\"", "");
        let current = format!("<a href=\"{address}\" aria-current=\"page\">");
        assert!(tab.contains(&current), "{current} in {tab}");
    }
}

async fn a_team_names_its_members(admin: &Client, anyone: &Visitor) {
    admin.publisher("hana").await;
    for (path, body) in [
        ("/api/v1/teams/web", Some(r#"{"groups":[]}"#)),
        ("/api/v1/teams/web/members/hana", None),
        ("/api/v1/crates/kit/owners", Some(r#"{"users":["team:web"]}"#)),
    ] {
        admin.send(Method::PUT, path, body.map(Into::into)).await.expect_ok(path);
    }
    let page = anyone.get("/crates/kit").await.text();
    assert!(page.contains("team:web</a> <p>hana</p>"), "{page}");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_npm_page_shows_latest_and_its_malware_on_one_node() {
    let (upstream, osv) = (NpmUpstream::start().await, OsvDatabase::start().await);
    osv.add(OsvReport::malware("MAL-2026-1", "colors", &["1.0.1"]));
    let setup = mirroring_npm(1, &upstream).set("policy.osv", osv.url());
    let cluster = setup.start().await;
    let admin = cluster.admin();
    for (version, tag, colors) in [("2.0.0", "latest", "1.0.1"), ("1.0.1", "old", "1.0.0")] {
        let package = NpmPackage::new("@acme/ui", version);
        let package = package.field("dependencies", json!({"colors": colors}));
        let mut request = package.request();
        request["dist-tags"] = json!({ tag: version });
        admin.put_json("/npm/@acme%2fui", &request).await.expect_ok(version);
    }
    let anyone = cluster.reading_visitor().await;
    let open = async |query: &str| {
        let path = format!("/packages/npm:@acme/ui{query}");
        anyone.get(&path).await.expect_ok(&path).text()
    };
    let page = wait_for("the page names the malware", async || {
        Some(open("").await).filter(|page| page.contains("MAL-2026-1"))
    })
    .await;
    assert!(page.contains("<title>@acme/ui 2.0.0 "), "{page}");
    let (above, _) = page.split_once("npm install").expect("a command");
    assert!(above.contains("Do not install it."), "{page}");
    assert!(open("?tab=dependencies").await.contains("MAL-2026-1"));
    assert!(open("?tab=badge").await.contains("2.0.0"));
    let old = open("?version=1.0.1").await;
    assert!(old.contains("Current version: 2.0.0"), "{old}");
    assert!(!old.contains("malware") && old.contains(">not completely checked<"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_page_opens_with_the_highest_release_on_one_node() {
    let osv = OsvDatabase::start().await;
    osv.add(OsvReport::malware("MAL-2026-1", "colors", &["1.0.1"]));
    let cluster = serving_everything().set("policy.osv", osv.url()).start().await;
    for version in ["2.0", "3.0rc1", "1.1"] {
        let wheel = Wheel::new("acme-kit", version);
        cluster.admin().publish(&wheel).await.expect_ok(version);
    }
    let anyone = cluster.reading_visitor().await;
    let page = anyone.get("/packages/pypi:acme-kit").await.text();
    assert!(page.contains("acme-kit==2.0<"), "{page}");
    let places = ["3.0rc1", "2.0", "1.1"].map(|it| page.find(&format!("?version={it}\"")));
    assert!(places[0].is_some() && places.is_sorted(), "{page}");
    let found = anyone.get("/search?q=acme-kit").await.text();
    assert!(found.contains("acme-kit==2.0<"), "{found}");

    // The last upload has another verdict.
    let path = "/api/v1/package/sbom?id=pypi:acme-kit&version=2.0";
    let admin = cluster.admin();
    admin.put_json(path, &cyclonedx(&["pkg:npm/colors@1.0.1"])).await.expect_ok("a list");
    let verdict = r#""malware" data-release="pypi:acme-kit 2.0""#;
    for path in ["/search?q=acme-kit", "/"] {
        page_with(&cluster, admin.token(), path, &[verdict]).await;
    }
}
