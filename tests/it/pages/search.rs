//! A search finds people, teams and public packages, and reveals nothing to the visitor or to an upstream.

use cratekeeper_tests::{
    Cluster, NO_TOKEN, NpmPackage, NpmUpstream, OsvDatabase, OsvReport, Visitor, wait_until,
};
use reqwest::Method;

use crate::public::{WITHIN, list, mirroring_npm, use_version};

async fn search(visitor: &Visitor, query: &str) -> String {
    let path = format!("/search?q={query}");
    visitor.get(&path).await.expect_ok(&path).text()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_search_finds_people_and_public_packages_on_one_node() {
    let (upstream, osv) = (NpmUpstream::start().await, OsvDatabase::start().await);
    osv.add(OsvReport::malware("MAL-2026-1", "worm", &[]));
    osv.add(OsvReport::malware("MAL-2026-2", "@acme/ui", &[]));
    let setup = mirroring_npm(1, &upstream).set("policy.osv", osv.url());
    let cluster = setup.start("search_page").await;
    let own = NpmPackage::new("@acme/ui", "1.0.0");
    let published = cluster.admin().publish_npm(&own).await;
    published.expect_ok("a package");
    let admin = Visitor::new(&cluster.public_url).with_token(&cluster.admin_token);
    let anyone = admin.with_token(NO_TOKEN);
    public_packages_are_found(&cluster, &upstream, &anyone).await;
    people_are_found(&cluster, &admin, &anyone).await;

    for (path, is_similar) in [
        ("/packages/npm:@acme/iu", true),
        ("/crates/acme-uix", true),
        ("/packages/npm:@acme/something", false),
    ] {
        let missing = anyone.get(path).await;
        assert_eq!(missing.status, 404);
        let suggests = missing.text().contains("href=\"/packages/npm:@acme/ui\"");
        assert_eq!(suggests, is_similar, "{}", missing.text());
    }
    let pasted = search(&anyone, &"%22%C3%BC+".repeat(700)).await;
    assert!(pasted.len() < 30_000, "{}", pasted.len());
}

async fn public_packages_are_found(cluster: &Cluster, upstream: &NpmUpstream, anyone: &Visitor) {
    for name in ["react", "react-dom"] {
        let package = NpmPackage::new(name, "1.0.0");
        upstream.add(&package);
        list(&cluster.admin(), name).await;
        use_version(cluster, &package).await;
    }
    let used = search(anyone, "react").await;
    for part in [
        "Builds can use this version.",
        "npm install react",
        "href=\"/upstream/npm/react-dom\"",
    ] {
        assert!(used.contains(part), "{part} in {used}");
    }
    wait_until("malware is marked", WITHIN, async || {
        search(anyone, "worm").await.contains("badge bad")
    })
    .await;
    assert!(!search(anyone, "worm").await.contains("npm install"));

    // Strangers publish malware under the private names of others.
    let own = search(anyone, "@acme/ui").await;
    assert!(own.contains("npm install @acme/ui"), "{own}");
    let reserved = search(anyone, "@acme/plan").await;
    for page in [own, reserved] {
        assert!(!page.contains("/upstream/") && !page.contains("badge bad"));
    }
    let unknown = search(anyone, "left-pad").await;
    assert!(unknown.contains("href=\"/upstream/npm/left-pad\" rel=\"nofollow\""));
    assert!(!unknown.contains("npm install"), "{unknown}");
    for name in ["worm", "acme", "left-pad"] {
        assert!(!upstream.has_seen(name), "{name}");
    }
}

async fn people_are_found(cluster: &Cluster, admin: &Visitor, anyone: &Visitor) {
    let client = cluster.admin();
    client.publisher("hana").await;
    let link = "class=\"name\" href=\"/users/hana\"";
    let found = search(admin, "Hana").await;
    assert!(found.contains(link) && !found.contains("/upstream/"));
    // Others must not learn that the account exists, until it owns a package or joins a team.
    let hidden = search(anyone, "hana").await;
    assert_eq!(hidden.replace("hana", "nora"), search(anyone, "nora").await);

    let team = "/api/v1/teams/web";
    let groups = Some(r#"{"groups":[]}"#.into());
    let created = client.send(Method::PUT, team, groups).await;
    created.expect_ok("a team");
    let member = format!("{team}/members/hana");
    let joined = client.send(Method::PUT, &member, None).await;
    joined.expect_ok("a member");
    assert!(search(anyone, "hana").await.contains(link));
    for query in ["web", "team+web", "team:web"] {
        let found = search(anyone, query).await;
        assert!(found.contains("href=\"/teams/web\""), "{query}: {found}");
    }
}
