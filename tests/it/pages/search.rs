//! A search finds people, teams and public packages, and reveals nothing to the visitor or to an upstream.

use std::fs;

use cratekeeper_tests::Lists::Npm;
use cratekeeper_tests::{
    Cluster, NpmPackage, NpmUpstream, OsvDatabase, OsvReport, Package, Setup, Tar, Upstream,
    Visitor, frame, mirrored_crate_path, mirroring_npm, wait_until,
};
use reqwest::Method;
use serde_json::json;

async fn search(visitor: &Visitor, query: &str) -> String {
    let path = format!("/search?q={query}");
    visitor.get(&path).await.expect_ok(&path).text()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_search_finds_people_and_public_packages_on_one_node() {
    let (upstream, osv) = (NpmUpstream::start().await, OsvDatabase::start().await);
    osv.add(OsvReport::malware("MAL-2026-1", "worm", &[]));
    osv.add(OsvReport::malware("MAL-2026-2", "@acme/ui", &[]));
    osv.add(OsvReport::malware("MAL-2026-3", "paint", &["1.0.1"]));
    let setup = mirroring_npm(1, &upstream).set("policy.osv", osv.url());
    let cluster = setup.start().await;
    let own = NpmPackage::new("@acme/ui", "1.0.0");
    cluster.admin().publish(&own).await.expect_ok("a package");
    let admin = cluster.visitor();
    let anyone = cluster.reading_visitor().await;
    public_packages_are_found(&cluster, &upstream, &anyone).await;
    people_are_found(&cluster, &admin, &anyone).await;
    cluster.admin().set_rules(json!([])).await;
    let harmless = NpmPackage::new("paint", "1.0.0");
    upstream.add(&harmless);
    upstream.add(&NpmPackage::new("paint", "1.0.1"));
    Npm.list(&cluster.admin(), "paint").await;
    cluster.use_version(&harmless).await;
    does_not_recommend_malware(&search(&anyone, "paint").await);

    for (path, is_similar) in [
        ("/packages/npm:@acme/iu", true),
        ("/crates/acme-uix", true),
        ("/packages/npm:@acme/something", false),
    ] {
        let missing = anyone.get(path).await;
        missing.expect_status(404);
        let suggests = missing.text().contains("href=\"/packages/npm:@acme/ui\"");
        assert_eq!(suggests, is_similar, "{}", missing.text());
    }
    let pasted = search(&anyone, &"%22%C3%BC+".repeat(700)).await;
    assert!(pasted.len() < 30_000, "{}", pasted.len());
}

/// The newest version is malware, and no rule blocks it.
fn does_not_recommend_malware(page: &str) {
    assert!(page.contains("malware in some versions"), "{page}");
    assert!(!page.contains("Builds can use this version"), "{page}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_search_offers_only_right_commands_on_one_node() {
    let upstream = Upstream::start().await;
    for version in ["1.0.0", "1.0.1"] {
        upstream.add(&Package::new("paint", version));
    }
    let setup = Setup::nodes(1)
        .set("packages.formats", vec!["npm", "maven"])
        .set("upstream.crates-io", upstream.settings());
    let cluster = setup.start_with(report_crates).await;
    let (admin, anyone) = (cluster.admin(), cluster.reading_visitor().await);
    wait_until("unused malware is marked", async || {
        search(&anyone, "A_Worm").await.contains("badge bad")
    })
    .await;
    let worm = search(&anyone, "a-worm+format:crate").await;
    assert!(worm.contains("badge bad") && !worm.contains("cargo add"));
    admin.set_rules(json!([])).await;
    admin.get(&mirrored_crate_path("paint", "1.0.0")).await.expect_ok("a mirrored crate");
    does_not_recommend_malware(&search(&anyone, "paint").await);

    publish_unusual_packages(&cluster).await;
    wait_until("a program is installed", async || {
        let page = search(&anyone, "hammer").await;
        assert!(!page.contains("cargo add"), "{page}");
        page.contains("cargo install --locked --registry")
    })
    .await;
    for (query, part) in [
        ("com.acme:platform", "&lt;type&gt;pom&lt;/type&gt;"),
        ("@acme/ui", "npm install @acme/ui@2.0.0"),
    ] {
        let page = search(&anyone, query).await;
        assert!(page.contains(part), "{part} in {page}");
    }
}

fn report_crates(cluster: &mut Cluster) {
    let source = cluster.scratch.path().join("advisories");
    for (name, harmless) in [("a-worm", ""), ("paint", "\"<1.0.1\"")] {
        let folder = source.join("crates").join(name);
        fs::create_dir_all(&folder).expect("the test's directory is writable");
        let advisory = format!(
            "```toml\n[advisory]\nid = \"MAL-{name}\"\npackage = \"{name}\"\ncategories = [\"malicious\"]\n[versions]\npatched = []\nunaffected = [{harmless}]\n```\n# Malware\n"
        );
        fs::write(folder.join(format!("MAL-{name}.md")), advisory).expect("it is writable");
    }
    cluster.nodes[0].set("policy.advisories", source.display().to_string());
}

/// Publishes a crate without a library, an artifact without a JAR, and a prerelease after `latest`.
async fn publish_unusual_packages(cluster: &Cluster) {
    let (admin, program) = (cluster.admin(), Package::new("hammer", "1.0.0"));
    let manifest = program.manifest();
    let (without_library, _) = manifest.split_once("[lib]").expect("a library");
    let tar = Tar::new()
        .file(&program.path("Cargo.toml"), without_library.as_bytes())
        .file(&program.path("src/main.rs"), b"fn main() {}");
    let body = frame(program.metadata().to_string().as_bytes(), &tar.tarball());
    admin.publish_frame(body).await.expect_ok("a program");
    admin.publish_sample("maven", "platform").await.expect_success();
    for (version, tag) in [("2.0.0", "latest"), ("3.0.0-beta.1", "next")] {
        let mut request = NpmPackage::new("@acme/ui", version).request();
        request["dist-tags"] = json!({ tag: version });
        admin.put_json("/npm/@acme%2fui", &request).await.expect_ok(version);
    }
}

async fn public_packages_are_found(cluster: &Cluster, upstream: &NpmUpstream, anyone: &Visitor) {
    for name in ["react", "react-dom"] {
        let package = NpmPackage::new(name, "1.0.0");
        upstream.add(&package);
        Npm.list(&cluster.admin(), name).await;
        cluster.use_version(&package).await;
    }
    let used = search(anyone, "react").await;
    for part in
        ["Builds can use this version.", "npm install react", "href=\"/upstream/npm/react-dom\""]
    {
        assert!(used.contains(part), "{part} in {used}");
    }
    wait_until("malware is marked", async || search(anyone, "worm").await.contains("badge bad"))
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
    client.send(Method::PUT, team, groups).await.expect_ok("a team");
    let member = format!("{team}/members/hana");
    client.send(Method::PUT, &member, None).await.expect_ok("a member");
    assert!(search(anyone, "hana").await.contains(link));
    for query in ["web", "team+web", "team:web"] {
        let found = search(anyone, query).await;
        assert!(found.contains("href=\"/teams/web\""), "{query}: {found}");
    }
}
