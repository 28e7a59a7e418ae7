//! The pages of mirrored crates and public packages say whether builds can use a version, and who has malware.

use std::fs;
use std::time::Duration;

use cratekeeper_tests::{
    Cluster, NpmPackage, NpmUpstream, OsvDatabase, OsvReport, Package, Setup, Upstream, Visitor,
    ago, mirrored_crate_path, mirrored_index_path, mirroring_npm, npm_tarball_path, wait_until,
};
use serde_json::json;
use toml::Value;

use super::PAGE_BYTES_MAX;

const CRATE: &str = "/upstream/crates-io/paint";
const PACKAGE: &str = "/upstream/npm/@shiny/paint";
const MALWARE: &str = "1.0.1";
const LONG_AGO: &str = "2020-01-01T00:00:00Z";
const POLICY: &str = r#"
contact = "Ask #platform."
rule = [
    { name = "malware", deny = { advisory = "malicious" } },
    { name = "a day old", hide = { younger_than = "1d" } },
    { name = "old crate", deny = { crate = "paint", version = "<1.0.0" }, reason = "No one maintains it" },
    { name = "old package", deny = { package = "npm:@shiny/paint", version = "<1.0.0" }, reason = "No one maintains it" },
]"#;

/// Both upstreams have the same versions, and both pages must say the same about them.
#[tokio::test(flavor = "multi_thread")]
async fn pages_say_why_a_mirrored_version_cannot_be_used() {
    let (crates, npm) = (Upstream::start().await, NpmUpstream::start().await);
    let young = ago(Duration::from_secs(60));
    for version in ["0.9.0", "1.0.0", MALWARE, "2.0.0", "3.0.0"] {
        let time = if version == "3.0.0" { &young } else { LONG_AGO };
        crates.add_published(&Package::new("paint", version), time);
        npm.add_published(&NpmPackage::new("@shiny/paint", version), time);
    }
    let osv = OsvDatabase::start().await;
    osv.add(OsvReport::malware("MAL-1", "@shiny/paint", &[MALWARE]));
    report_flaws(&osv, &npm);
    let setup = mirroring_npm(1, &npm)
        .set("upstream.crates-io", crates.settings())
        .set("policy.osv", osv.url());
    let cluster = setup.start_with(report_malware).await;
    let alice = download_malware(&cluster).await;
    let stranger = cluster.reading_visitor().await;
    let admin = stranger.with_token(&cluster.admin_token);
    for page in [CRATE, PACKAGE] {
        let unblocked = ["Version 1.0.1 is malware.", "No rule blocks it"];
        shows(&alice, &format!("{page}?version={MALWARE}"), &unblocked).await;
    }

    cluster.apply_policy(POLICY, &[]).await;
    let fetched = crates.tarball_requests() + npm.tarball_requests();
    for page in [CRATE, PACKAGE] {
        refusals_are_explained(&alice, page).await;
        only_some_see_who_has_it(page, &admin, [&alice, &stranger]).await;
    }
    assert_eq!(crates.tarball_requests() + npm.tarball_requests(), fetched);
    shows(&stranger, CRATE, &["1 account has downloaded the malware."]).await;
    flaws_are_explained(&stranger).await;
    long_lists_stay_small(&cluster, &crates, &npm).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_page_of_a_crate_that_cannot_be_downloaded_says_so() {
    let crates = Upstream::start().await;
    for version in ["1.0.0", "2.0.0"] {
        crates.add(&Package::new("paint", version));
    }
    let setup = Setup::nodes(1).set("upstream.crates-io", crates.settings());
    let mut cluster = setup.set("policy.advisories", "off").start().await;
    let stored = mirrored_crate_path("paint", "1.0.0");
    cluster.admin().get(&stored).await.expect_ok(&stored);
    let visitor = cluster.visitor();
    let empty = cluster.scratch.path().join("advisories");
    fs::create_dir(&empty).expect("the test's directory is writable");
    let unreadable = empty.display().to_string();
    let mut offline = crates.settings();
    offline.insert("offline".to_owned(), true.into());
    for (key, value, cause) in [
        ("upstream.crates-io", Some(Value::from(offline)), "no copy"),
        ("policy.advisories", Some(unreadable.into()), "not read"),
        ("upstream.crates-io", None, "no longer has"),
    ] {
        let node = &mut cluster.nodes[0];
        node.stop().await;
        match value {
            Some(value) => node.set(key, value),
            None => node.unset(key),
        }
        node.start_and_wait().await;
        let answer = ["Builds cannot download version 2.0.0 now.", cause];
        assert!(!shows(&visitor, CRATE, &answer).await.contains("cargo add"));
    }
}

fn report_flaws(osv: &OsvDatabase, npm: &NpmUpstream) {
    osv.add(OsvReport::vulnerability("GHSA-1", "leaky", "1.1.0", "HIGH"));
    let unfixed =
        json!([{"package": {"ecosystem": "npm", "name": "leaky"}, "versions": ["2.0.0"]}]);
    osv.add(OsvReport::vulnerability("GHSA-2", "leaky", "3.0.0", "LOW").field("affected", unfixed));
    osv.add(OsvReport::malware("MAL-2", "leaky", &["1.1.1"]));
    for version in ["1.0.0", "1.1.0", "2.0.0"] {
        npm.add(&NpmPackage::new("leaky", version));
    }
}

async fn flaws_are_explained(visitor: &Visitor) {
    let page = |version| format!("/upstream/npm/leaky?version={version}");
    let fixed = ["has 1 known problem.", "A flaw in leaky", "leaky@1.1.0"];
    shows(visitor, &page("1.0.0"), &fixed).await;
    let unfixed = shows(visitor, &page("2.0.0"), &["leaky@2.0.0"]).await;
    assert!(!unfixed.contains("instead"), "{unfixed}");
    let deleted = ["Version 1.1.1 is malware.", ">version 1.1.0</a> instead."];
    shows(visitor, &page("1.1.1"), &deleted).await;
    shows(visitor, &page("1.1.2"), &["There is no version"]).await;
}

fn report_malware(cluster: &mut Cluster) {
    let source = cluster.scratch.path().join("advisories");
    let folder = source.join("crates/paint");
    fs::create_dir_all(&folder).expect("the test's directory is writable");
    let head = "id = \"MAL-1\"\npackage = \"paint\"\ncategories = [\"malicious\"]";
    let versions = "patched = []\nunaffected = [\"<1.0.1\", \">1.0.1\"]";
    let advisory = format!("```toml\n[advisory]\n{head}\n[versions]\n{versions}\n```\n# A worm\n");
    fs::write(folder.join("MAL-1.md"), advisory).expect("it is writable");
    cluster.nodes[0].set("policy.advisories", source.display().to_string());
}

/// Removes all rules, and returns the person who then downloads both packages.
async fn download_malware(cluster: &Cluster) -> Visitor {
    let admin = cluster.admin();
    admin.set_rules(json!([])).await;
    let alice = admin.publisher("alice").await;
    let package = npm_tarball_path(&NpmPackage::new("@shiny/paint", MALWARE));
    for path in [mirrored_crate_path("paint", MALWARE), package] {
        alice.get(&path).await.expect_ok(&path);
    }
    for kind in ["advisories_read", "version_used", "public_file_used"] {
        admin.recorded(kind, 1).await;
    }
    Visitor::new(&cluster.public_url).with_token(alice.token())
}

async fn refusals_are_explained(visitor: &Visitor, page: &str) {
    let waiting = [
        "version 3.0.0",
        "because it is less than 1 day old. That ends ",
        ">version 2.0.0</a> instead.",
        "Ask #platform.",
        "<strong>Malware</strong> in version ",
        "2 of 5 blocked",
    ];
    shows(visitor, page, &waiting).await;
    let blocked = [
        "Builds cannot use version 0.9.0.",
        "” blocks it.",
        "No one maintains it",
        "paint@0.9.0 --rule 'old ",
    ];
    shows(visitor, &format!("{page}?version=0.9.0"), &blocked).await;
    let malware = [
        "Version 1.0.1 is malware.",
        "MAL-1",
        "blocks all downloads",
        ">version 1.0.0</a> instead.",
    ];
    let text = shows(visitor, &format!("{page}?version={MALWARE}"), &malware).await;
    let recall = format!("{}@{MALWARE}", page.replace("/upstream/", "/recall?version="));
    let (before, after) = text.split_once(&recall).expect("a link to the recall");
    for command in ["policy allow", "paint@1.0.1", "paint@=1.0.1"] {
        assert!(!before.contains(command) && !after.contains(command), "{command} in {text}");
    }
    let usable = ["Builds can use version 2.0.0."];
    shows(visitor, &format!("{page}?version=2.0.0"), &usable).await;
}

async fn only_some_see_who_has_it(page: &str, admin: &Visitor, others: [&Visitor; 2]) {
    let name = "href=\"/users/alice\">alice</a></th>";
    for query in ["", "?tab=users", "?tab=users&version=1.0.1"] {
        let address = format!("{page}{query}");
        wait_until(&address, async || shows(admin, &address, &[]).await.contains(name)).await;
        for visitor in others {
            let text = shows(visitor, &address, &["malware</span>"]).await;
            assert!(!text.contains(name), "{address}: {text}");
        }
    }
    let unused = shows(admin, &format!("{page}?tab=users&version=2.0.0"), &[]).await;
    assert!(!unused.contains(name), "{unused}");
}

async fn long_lists_stay_small(cluster: &Cluster, crates: &Upstream, npm: &NpmUpstream) {
    for (name, letters) in [("usual", 40), ("longest", 140)] {
        for patch in 10..40 {
            let version = format!("0.1.{patch}-{}", "a".repeat(letters));
            // No page fetches the tarball.
            crates.add_packed(&Package::new(name, &version), Vec::new(), LONG_AGO);
            npm.add(&NpmPackage::new(name, &version));
        }
        cluster.admin().get(&mirrored_index_path(name)).await.expect_ok(name);
        let visitor = cluster.visitor();
        for upstream in ["crates-io", "npm"] {
            let page = format!("/upstream/{upstream}/{name}");
            shows(&visitor, &page, &["All 30 versions"]).await;
            shows(&visitor, &format!("{page}?tab=versions"), &["Older versions"]).await;
        }
    }
}

pub(super) async fn shows(visitor: &Visitor, address: &str, parts: &[&str]) -> String {
    let text = visitor.get(address).await.expect_ok(address).text();
    for part in parts {
        assert!(text.contains(part), "{address}: {part} in {text}");
    }
    let bytes = text.len() as u64;
    assert!(bytes < PAGE_BYTES_MAX, "{address} has {bytes} bytes");
    text
}
