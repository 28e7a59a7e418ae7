//! People find packages of all formats, in the same order everywhere, and see who uses a crate.

use cratekeeper_tests::{
    Browser, Cargo, Client, Cluster, NpmPackage, Package, Setup, Visitor, wait_until,
};
use reqwest::Method;
use serde_json::json;

const DOWNLOADS: usize = 40;

#[tokio::test(flavor = "multi_thread")]
async fn cargo_the_api_and_pages_show_the_most_used_crates_first() {
    let setup = Setup::nodes(1).set("packages.formats", vec!["npm", "maven"]);
    let mut cluster = setup.start().await;
    let alice = cluster.admin().publisher("alice").await;
    for (name, description) in [
        ("acme-json", "Reads JSON"),
        ("parser", "Parses everything"),
        ("the-json", "Reads JSON, too"),
        ("xml", "Parses XML"),
    ] {
        let package = Package::new(name, "1.0.0").description(description);
        alice.publish(&package).await.expect_ok(name);
    }
    assert_eq!(found(&alice, "json").await, ["acme-json", "the-json"]);
    for _ in 0..DOWNLOADS {
        alice.download("the-json", "1.0.0").await.expect_ok("a tarball");
    }
    // A node shares its numbers when it stops, and reads them when it starts.
    cluster.nodes[0].stop().await;
    cluster.nodes[0].start_and_wait().await;
    let what = "the crate with downloads is first";
    wait_until(what, async || found(&alice, "json").await == ["the-json", "acme-json"]).await;

    let cargo = Cargo::new(&cluster.scratch, "alice", &cluster.index(), alice.token());
    let place = cargo.library("app", "0.1.0", "");
    let visitor = cluster.visitor();
    for (query, expected) in [
        ("json", &["the-json", "acme-json"][..]),
        // Only some of them have both words.
        ("parse json", &["parser", "the-json", "acme-json", "xml"]),
        ("reading jsons", &["the-json", "acme-json"]),
    ] {
        let mut search = vec!["search", "--registry", "mine"];
        search.extend(query.split(' '));
        let listed = cargo.ok(&place, &search).await.stdout;
        let lines = listed.lines().filter_map(|line| line.split_once(" = \""));
        assert_eq!(lines.map(|(name, _)| name).collect::<Vec<_>>(), expected);
        assert_eq!(found(&alice, query).await, expected, "{query}");
        let page = visitor.get(&format!("/search?q={query}")).await.text();
        assert_eq!(names_on(&page), expected, "{query}");
    }
    all_formats_are_results(&cluster, &alice).await;
}

/// Returns what the API finds.
async fn found(client: &Client, query: &str) -> Vec<String> {
    let answer = client.get(&format!("/api/v1/crates?q={query}")).await;
    let answer = answer.expect_ok("a search").json();
    let crates = answer["crates"].as_array().expect("a list").iter();
    let names = crates.filter_map(|krate| krate["name"].as_str());
    names.map(str::to_owned).collect()
}

fn names_on(page: &str) -> Vec<String> {
    let unmarked = page.replace("<mark>", "").replace("</mark>", "");
    let rows = unmarked.split("<a class=\"name\" ").skip(1);
    let texts = rows.filter_map(|row| row.split("</a>").next()?.rsplit('>').next());
    texts.map(str::to_owned).collect()
}

async fn all_formats_are_results(cluster: &Cluster, alice: &Client) {
    let admin = cluster.admin();
    let package = NpmPackage::new("@acme/json", "1.0.0");
    admin.publish(&package).await.expect_ok("a package");
    let team = "/api/v1/teams/smiths";
    let groups = Some(r#"{"groups":[]}"#.into());
    admin.send(Method::PUT, team, groups).await.expect_ok("a team");
    let member = format!("{team}/members/alice");
    admin.send(Method::PUT, &member, None).await.expect_ok("a member");
    let visitor = Visitor::new(&cluster.public_url).with_token(alice.token());
    let open = async |path: &str| visitor.get(path).await.expect_ok(path).text();
    let page = open("/search?q=json").await;
    assert_eq!(names_on(&page), ["the-json", "acme-json", "@acme/json"]);
    for part in [
        "<h1>3 packages match “json”</h1>",
        "aria-label=\"npm package\"",
        ">All <span class=\"count\">3</span>",
        ">npm <span class=\"count\">1</span>",
        "owner%3Aalice&amp;page=1\">Owned by me</a>",
        "owner%3Ateam%3Asmiths&amp;page=1\">team smiths</a>",
    ] {
        assert!(page.contains(part), "{part} in {page}");
    }
    let own = open("/search?q=json+owner:alice").await;
    assert_eq!(names_on(&own), ["the-json", "acme-json"]);
    let npm = open("/search?q=json+format:npm").await;
    assert_eq!(names_on(&npm), ["@acme/json"]);
    admin.publish_sample("maven", "Forge").await.expect_success();
    let capital = open("/search?q=forge").await;
    assert_eq!(names_on(&capital), ["com.acme:Forge"]);
}

/// Alice owns four crates. One of them, `secret`, is hidden from bob.
async fn searches_suggest_only_visible_crates(alice: &Visitor, bob: &Visitor) {
    for (visitor, suggested, owned) in [(alice, &["secret"][..], 4), (bob, &[], 3)] {
        for typo in ["secert", "sceert"] {
            let page = visitor.get(&format!("/search?q={typo}")).await.text();
            assert_eq!(names_on(&page), suggested, "{typo}: {page}");
            assert!(page.contains(&format!("<h1>No crate matches “{typo}”</h1>")));
            let suggests = page.contains("Did you mean one of these?");
            assert_eq!(suggests, !suggested.is_empty(), "{page}");
        }
        let page = visitor.get("/search?q=alice").await.text();
        assert!(page.contains(&format!("Owns {owned} packages")), "{page}");
        assert_eq!(page.contains("/crates/secret"), owned == 4, "{page}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_team_lead_sees_who_uses_an_old_version() {
    let setup = Setup::nodes(1);
    let cluster = setup.start().await;
    let (admin, index) = (cluster.admin(), cluster.index());
    let [alice, bob] = [admin.publisher("alice").await, admin.publisher("bob").await];
    for version in ["0.4.0", "1.0.0", "1.2.0"] {
        let package = Package::new("anvils", version);
        alice.publish(&package).await.expect_ok(version);
    }
    for (name, requirement) in [("forge", "1"), ("hammer", "0.4"), ("secret", "=1.0.0")] {
        let package = Package::new(name, "1.0.0").depends_on("anvils", requirement, &index);
        // As in a manifest.
        let package = package.description(r#"=HYPERLINK(\"http://localhost\"), \"quoted\""#);
        alice.publish(&package).await.expect_ok(name);
    }
    let limit = Some(json!({"readers": []}).to_string().into());
    admin.send(Method::PUT, "/api/v1/limits/secret", limit).await.expect_ok("a reading limit");

    let visitor = Visitor::new(&cluster.public_url);
    let [alice, bob] = [&alice, &bob].map(|client| visitor.with_token(client.token()));
    searches_suggest_only_visible_crates(&alice, &bob).await;
    let address = "/crates/anvils/reverse_dependencies";
    for (visitor, summary) in
        [(&alice, "2 of 3 crates cannot use version"), (&bob, "1 of 2 crates cannot use version")]
    {
        let page = visitor.get(address).await.expect_ok(address).text();
        assert!(page.contains(summary), "{page}");
    }
    let behind = format!("{address}.csv?show=behind");
    let table = alice.get(&behind).await.expect_ok(&behind);
    let kind = table.header("content-type").unwrap_or_default();
    assert_eq!(kind, "text/csv; charset=utf-8");
    let description = r#""'=HYPERLINK(""http://localhost""), ""quoted""""#;
    let expected = [
        "crate,version,description,requires,kind,uses,can use newest,owners,dependents".to_owned(),
        format!(r#""hammer","1.0.0",{description},"^0.4","normal","0.4.x","no","alice","0""#),
        format!(r#""secret","1.0.0",{description},"'=1.0.0","normal","1.x","no","alice","0""#),
    ];
    assert_eq!(table.text().lines().collect::<Vec<_>>(), expected);
    let all = bob.get(&format!("{address}.csv")).await.text();
    assert!(all.contains("forge") && !all.contains("secret"), "{all}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_badge_shows_the_current_version() {
    let setup = Setup::nodes(1).set("packages.formats", vec!["npm"]);
    // Other sites show badges, and cache them, only if they need no token.
    let cluster = setup.public().start().await;
    let alice = cluster.admin().publisher("alice").await;
    let visitor = Visitor::new(&cluster.public_url);
    let badge = "/crates/anvils/badge.svg";
    let mut before = None;
    for version in ["1.0.0", "1.1.0-rc.1", "1.1.0"] {
        let package = Package::new("anvils", version);
        alice.publish(&package).await.expect_ok(version);
        let answer = visitor.get(badge).await.expect_ok(badge);
        let current = version.trim_end_matches("1.1.0-rc.1");
        let title = format!("<title>anvils {current}");
        assert!(answer.text().contains(&title), "{}", answer.text());
        let caching = ["cache-control", "content-type"].map(|name| answer.header(name));
        assert_eq!(caching, ["public, no-cache", "image/svg+xml"].map(Some));
        let etag = answer.header("etag").expect("an ETag").to_owned();
        let headers = [("if-none-match", etag.as_str())];
        let again = alice.try_send(Method::GET, badge, None, &headers).await;
        again.expect("an answer").expect_status(304);
        assert_eq!(before.replace(etag.clone()) == Some(etag), current.is_empty());
    }
    let package = NpmPackage::new("@acme/ui", "2.0.0");
    cluster.admin().publish(&package).await.expect_ok("npm");
    let npm = visitor.get("/packages/npm:@acme/ui?tab=badge").await;
    let npm = npm.expect_ok("a badge").text();
    assert!(npm.contains("<title>@acme/ui 2.0.0 in "), "{npm}");
    visitor.get("/crates/nothing/badge.svg").await.expect_status(404);
    texts_fit(&cluster, badge).await;
}

/// Compares the width that the badge reserves for each text with that in a browser.
async fn texts_fit(cluster: &Cluster, badge: &str) {
    let browser = Browser::start(&cluster.scratch).await;
    browser.open(&cluster.public_url).await;
    let measure = format!(
        "return fetch('{badge}').then(answer => answer.text()).then(svg => {{
            const place = document.body.appendChild(document.createElement('div'));
            place.innerHTML = svg;
            return [...place.querySelectorAll('text')].map(text => {{
                const reserved = Number(text.getAttribute('textLength'));
                text.removeAttribute('textLength');
                return text.getComputedTextLength() / reserved;
            }});
        }});"
    );
    let ratios = browser.run(&measure).await;
    let ratios: Vec<f64> = serde_json::from_value(ratios).expect("two numbers");
    assert_eq!(ratios.len(), 2);
    let fits = |ratio: &f64| (0.85..1.15).contains(ratio);
    assert!(ratios.iter().all(fits), "{ratios:?}");
}
