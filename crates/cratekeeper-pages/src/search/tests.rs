//! What the page of a search shows for different results.

use cratekeeper_domain::{Owner, PublicId, UpstreamCrateId, UpstreamName};

use super::*;
use crate::{Matches, Neighbors, Usability, samples};

/// What a search has found.
struct Found {
    results: PackageList,
    closeness: Closeness,
    owners: Vec<FoundOwner>,
    elsewhere: UpstreamMatches,
    unusable: Vec<PackageId>,
}

fn found(ids: &[&str]) -> Found {
    let owners = ["alice", "bob"].into_iter().cycle();
    let packages = ids.iter().zip(owners);
    let packages = packages.map(|(id, owner)| ListedPackage::example(id, &[owner]));
    Found {
        results: PackageList::example(packages.collect()),
        closeness: Closeness::AllWords,
        owners: Vec::new(),
        elsewhere: UpstreamMatches::default(),
        unusable: Vec::new(),
    }
}

impl Found {
    /// Renders the page for carol, who is a member of a team.
    fn render(&self, query: &str) -> String {
        let page = SearchPage {
            query,
            order: SearchOrder::Use,
            results: &self.results,
            closeness: self.closeness,
            owners: &self.owners,
            teams: &[&samples::team("smiths")],
            elsewhere: &self.elsewhere,
            unusable: &self.unusable,
            setup: Setup::default(),
        };
        let login = samples::login("carol");
        page.render(&Frame { search: query, ..Frame::example_for(&login, false) })
    }
}

#[track_caller]
fn assert_has(html: &str, parts: &[&str]) {
    for part in parts {
        assert!(html.contains(part), "{part} in {html}");
    }
}

fn upstream(name: &str) -> UpstreamName {
    UpstreamName::parse(name).expect("a name")
}

fn public(name: &str) -> PublicId {
    PublicId::new(upstream("npm"), Format::Npm, name).expect("an ID")
}

#[test]
fn packages_of_all_formats_are_in_one_list() {
    let mut search = found(&["the-api", "image:platform/api"]);
    search.results.matches.0.push((Format::Npm, 0));
    let html = search.render("api");
    let parts = [
        "<h1>2 packages match “api”</h1>",
        r#"aria-current="page">All <span class="count">2</span>"#,
        r#"href="/search?q=api%20format%3Aimage&amp;sort=downloads&amp;page=1""#,
        r#"href="/packages/image:platform/api">platform/<mark>api</mark></a>"#,
    ];
    assert_has(&html, &parts);
    assert!(!html.contains("format%3Anpm") && !html.contains("exact"));
    assert!(!found(&["the-api"]).render("api").contains("Formats"));
}

#[test]
fn the_title_counts_and_escapes() {
    let all = found(&["anvils", "coal"]).render(" ");
    assert!(all.contains("<h1>All crates</h1>") && !all.contains("Best match"));
    let one = found(&["anvils"]).render("<a>");
    assert_has(&one, &["<h1>1 crate matches “&lt;a&gt;”</h1>"]);
}

#[test]
fn an_exact_match_has_the_command_of_its_format() {
    for (id, query, command) in [
        ("big-anvils", "Big_Anvils owner:alice", "cargo add"),
        ("npm:@acme/ui", "npm:@acme/ui", "npm install"),
        ("pypi:acme-kit", "acme kit", "pip install"),
        ("image:platform/api", "platform/api", "docker pull"),
    ] {
        let html = found(&[id]).render(query);
        assert_has(&html, &[command]);
        assert_eq!(html.contains("cargo add"), command == "cargo add", "{id}");
    }
}

#[test]
fn a_crate_has_no_command_until_its_targets_are_known() {
    let mut search = found(&["anvils"]);
    search.results.packages[0].targets = None;
    assert!(!search.render("anvils").contains("--registry"));
}

#[test]
fn no_command_installs_malware_or_a_denied_crate() {
    let krate = UpstreamCrateId::parse("crates-io/rockets").expect("an ID");
    for (usability, has_command) in [
        (Usability::Usable, true),
        (Usability::SomeRefused, true),
        (Usability::Refused, false),
        (Usability::SomeMalware, false),
        (Usability::Malware, false),
    ] {
        let mut search = found(&["rockets"]);
        search.results.packages = vec![ListedPackage {
            version: Some("1.0.0".to_owned()),
            usability,
            ..ListedPackage::new(PackageOrigin::Mirrored(krate.clone()))
        }];
        let html = search.render("rockets");
        assert_eq!(html.contains("cargo add"), has_command, "{html}");
    }
}

#[test]
fn the_page_says_if_results_are_not_what_was_searched() {
    let mut search = found(&["anvils"]);
    for closeness in [Closeness::Typos, Closeness::SimilarName] {
        search.closeness = closeness;
        let parts = ["<h1>No crate matches “anvlis”</h1>", "Did you mean one of"];
        assert_has(&search.render("anvlis"), &parts);
    }
    search.closeness = Closeness::SomeWords;
    let parts = ["<h1>Results for “light anvils”</h1>", "most of these words"];
    assert_has(&search.render("light anvils"), &parts);
}

#[test]
fn a_person_comes_before_packages() {
    let mut search = found(&["alice-tools"]);
    search.owners.push(FoundOwner {
        owner: samples::login("alice").into(),
        name: Some("Alice <Smith>".to_owned()),
        packages: 2,
        most_used: vec![ListedPackage::example("anvils", &["alice"])],
    });
    let html = search.render("alice");
    let (before, _) = html.split_once("/crates/alice-tools").expect("a package");
    let parts =
        ["/users/alice", "Alice &lt;Smith&gt;", "Owns 2 packages", "Most used packages of alice"];
    assert_has(before, &parts);
}

#[test]
fn only_those_who_look_for_crates_get_a_command_for_an_unknown_name() {
    let mut search = found(&[]);
    search.elsewhere.maybe_in = Some(upstream("crates-io"));
    assert_has(&search.render("react"), &["cargo add", "spelling"]);
    search.results.matches.0.push((Format::Npm, 0));
    assert_has(&search.render("react format:crate"), &["cargo add"]);
    search.elsewhere.maybe_public = vec![public("react")];
    let html = search.render("react");
    assert_has(&html, &["/upstream/npm/react", "react%20format%3Acrate"]);
    assert!(!html.contains("cargo add"), "{html}");
}

#[test]
fn without_results_the_page_says_what_to_do() {
    let mut search = found(&[]);
    assert_has(&search.render("anvlis"), &["Check the spelling"]);
    assert_has(&search.render(""), &["to publish the first one"]);
    search.results.matches.0.push((Format::Npm, 0));
    let parts = ["There are no npm packages yet", "/setup?format=npm"];
    assert_has(&search.render("format:npm"), &parts);
    search.unusable = vec![PackageId::parse("pypi:acme-kit").expect("an ID")];
    let parts = [
        "<h1>No Python package can be used</h1>",
        r#"href="/packages/pypi:acme-kit">acme-kit</a>"#,
    ];
    assert_has(&search.render("format:pypi"), &parts);
}

#[test]
fn results_can_be_sorted_and_narrowed() {
    let search = found(&["anvils", "forge"]);
    let parts = [
        r#"href="/search?q=c%2B%2B%20owner%3Abob&amp;page=1">Best match</a>"#,
        r#"href="/search?q=c%2B%2B%20owner%3Abob&amp;sort=downloads&amp;page=1" aria-current="true">Most used</a>"#,
        r#"href="/search?q=c%2B%2B%20owner%3Abob%20owner%3Acarol&amp;sort=downloads&amp;page=1">Owned by me</a>"#,
        r#"%20owner%3Ateam%3Asmiths&amp;sort=downloads&amp;page=1">team smiths</a>"#,
        r#"href="/search?q=c%2B%2B&amp;sort=downloads&amp;page=1"><span class="hidden">Remove </span>owner:bob<"#,
    ];
    assert_has(&search.render("c++ owner:bob"), &parts);
    let without = r#"q=c%2B%2B&amp;sort=downloads&amp;page=1">search without filters</a>"#;
    assert_has(&found(&[]).render("c++ owner:bob"), &[without]);
    let own = search.render("owner:carol");
    assert!(!own.contains("Owned by me") && own.contains("team smiths"));
}

#[test]
fn the_longest_texts_fit_into_30_kb() {
    let filters = " needs:a needs:b needs:c needs:d needs:e needs:f";
    let long = format!("abc{filters} {}", "\"".repeat(999));
    let exact = format!("@acme/{}", "abc".repeat(60));
    for (repeats, query) in [(3, "abc"), (60, &exact), (66, "abc"), (66, &long), (66, "format:npm")]
    {
        let name = "abc".repeat(repeats);
        let package = |place: usize| ListedPackage {
            version: Some("1".repeat(200)),
            description: "abc abc abc \"&".repeat(999),
            keywords: vec![format!("{place}{}", "k".repeat(19))],
            owners: vec![Owner::parse(&format!("o{place}{}", "o".repeat(36))).expect("a login")],
            dependents: 100_000,
            ..ListedPackage::example(&format!("npm:@acme/{name}"), &[])
        };
        let mut search = found(&[]);
        search.results = PackageList {
            packages: (0..20).map(package).collect(),
            total: 100_000,
            neighbors: Neighbors::numbered(&first_page(limit_query(query), SearchOrder::Use), 2, 3),
            matches: Matches(Format::ALL.map(|format| (format, 100_000)).to_vec()),
        };
        let bytes = search.render(limit_query(query)).len();
        assert!(bytes < 30_000, "{bytes} bytes for {query}");
    }
}
