//! Publishing a crate is enough for its audit: a program has its lock file, and a library its requirements.

use std::fs;

use cratekeeper_tests::{
    Client, Cluster, Company, NpmUpstream, OsvDatabase, OsvReport, Package, Scratch, Setup,
    Upstream, Visitor, WebhookReceiver, cyclonedx, digest_of, mirrored_crate_path,
    mirroring_crates, mirroring_npm, objects_in, wait_for,
};
use insta::assert_snapshot;
use serde_json::{Value, json};

use super::overview::messages;
use super::real_tools::urls;
use super::settled_audit;

const CRATES_IO: &str = "source = 'registry+https://github.com/rust-lang/crates.io-index'";
const FIXED_IN_1_1: &str = "patched = ['>=1.1.0']";

#[tokio::test(flavor = "multi_thread")]
async fn cargo_publish_is_enough_for_an_audit_on_any_node() {
    let company = Company::start_in(Scratch::new(), Setup::nodes(3), |_| {}).await;
    let cargo = company.cargo("alice", &company.cluster.admin_token);
    let admin = company.cluster.admin_at(2);
    let needs_kit = "kit = { version = '1', registry = 'mine' }";
    let publish = async |name: &str, needs: &str, smallvec: &str| {
        let folder = cargo.library(name, "1.0.0", needs);
        if needs == needs_kit {
            fs::write(folder.join("src/main.rs"), "fn main() {}").unwrap();
        }
        cargo.ok(&folder, &["update", "smallvec", "--precise", smallvec]).await;
        cargo.ok(&folder, &["publish", "--registry=mine", "--no-verify", "--allow-dirty"]).await;
    };

    publish("kit", "smallvec = '1'", "1.6.0").await;
    assert_snapshot!(company.cli("audit kit@1.0.0 --fail-on low").ok().await, @"
    kit 1.0.0: library, audited by its dependency requirements; no known vulnerabilities
    Note: The users of a library choose the versions of its dependencies. So only direct dependencies count, and only if all matching versions have an advisory.
    ");
    assert_snapshot!(company.cli("sbom get kit@1.0.0").fails().await, @"error: `kit@1.0.0` has no SBOM, because the users of a library choose the versions of its dependencies. `cratekeeper sbom upload` stores one");
    publish("sound", needs_kit, "1.6.1").await;
    assert_eq!(verdict(&admin, "sound").await, "clean");
    assert_eq!(problems(&admin).await, [""; 0]);

    let authority = fs::read_to_string(&company.ca_file).unwrap();
    let visitor =
        Visitor::trusting(&company.cluster.nodes[2].url(), &authority).with_token(admin.token());
    for (path, text) in [
        ("/search?q=sound", "no open findings"),
        ("/crates/kit/vulnerabilities", "audited by its dependency requirements"),
    ] {
        let page = visitor.get(path).await.expect_ok(path).text();
        assert!(page.contains(text) && !page.contains("not completely checked"), "{page}");
    }

    publish("tool", needs_kit, "1.6.0").await;
    assert_eq!(verdict(&admin, "tool").await, "vulnerable");
    assert_snapshot!(company.cli("audit tool@1.0.0").ok().await, @"
    tool 1.0.0: 2 packages; 1 upgrade fixes 1 vulnerability
    SEVERITY  PACKAGE         HAS    FIXED IN  ADVISORIES
    unrated   cargo smallvec  1.6.0  1.6.1     TEST-smallvec
    Note: The SBOM is the `Cargo.lock` in the crate, which `cargo install` uses only with `--locked`.
    Note: 1 package is from this registry, so advisories about public packages do not apply.
    ");
    assert_eq!(problems(&admin).await, ["tool vulnerable"]);
    assert_snapshot!(company.cli("policy problems").succeeds().await.stderr, @"This list covers only direct dependency requirements and licenses. For findings in lock files and SBOMs, run `cratekeeper audit NAME@VERSION` or `cratekeeper audit --team TEAM`.");
    assert_eq!(listed(&admin, "crates-io/smallvec@1.6.0").await, ["tool"]);
    let download = company.cli("sbom get tool@1.0.0").ok().await;
    assert_eq!(urls(&download), ["pkg:cargo/kit@1.0.0", "pkg:cargo/smallvec@1.6.0"]);

    // An upload replaces the packaged lock file, but that of another project proves nothing.
    company.cli("sbom upload tool@1.0.0").arg(cargo.place("sound/Cargo.lock")).ok().await;
    assert_eq!(verdict(&admin, "tool").await, "unchecked foreign_list");
    assert_eq!(problems(&admin).await, ["tool unchecked"]);
    assert_eq!(listed(&admin, "crates-io/smallvec@1.6.0").await, [""; 0]);

    let bob = admin.publisher("bob").await;
    admin.hide("kit").await;
    for route in ["audit", "sbom"] {
        let path = format!("/api/v1/package/{route}?id=sound&version=1.0.0");
        assert!(!bob.get(&path).await.expect_ok(&path).text().contains("kit"));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_crate_that_was_read_and_understood_is_clean() {
    let mut cluster = Setup::nodes(1).start_with(|it| it.advise("flawed", FIXED_IN_1_1)).await;
    let admin = cluster.admin();
    let locking = |name: &str, lock: &str| {
        library(name, "fine", "1").file("src/main.rs", b"").file("Cargo.lock", lock.as_bytes())
    };
    let oldest =
        lock("ancient", "fine").replacen("[[package]]", "[root]", 1) + &entry("flawed", CRATES_IO);
    let (lost, large) = (program("lost", "fine"), program("large", "flawed").noise(4_000));
    let cases = [
        (Package::new("alone", "1.0.0").file("src/main.rs", b""), "clean"),
        (locking("ancient", &oldest), "vulnerable"),
        (locking("broken", "<<<<<<< HEAD"), "unchecked no_list"),
        (program("disabled", "flawed").package_lines("autobins = false"), "clean"),
        (locking("huge", &(lock("huge", "fine") + &"\n".repeat(2 << 20))), "unchecked no_list"),
        (large.clone(), "vulnerable"),
        (lost.clone(), "clean"),
        (library("pinned", "flawed", "~1.0"), "vulnerable"),
        (locking("stale", &lock("stale", "other")), "unchecked foreign_list"),
        (library("unlocked", "fine", "1").file("src/main.rs", b""), "unchecked no_list"),
    ];
    let mut expected = Vec::new();
    for (package, outcome) in &cases {
        admin.publish(package).await.expect_ok(&package.name);
        assert_eq!(verdict(&admin, &package.name).await, *outcome, "{}", package.name);
        let word = outcome.split(' ').next().filter(|it| *it != "clean");
        expected.extend(word.map(|it| format!("{} {it}", package.name)));
    }
    assert_eq!(problems(&admin).await, expected);
    assert!(objects_in(&cluster.store()).is_empty());

    let proxied =
        "[dependencies]\nzip = { version = '1', registry-index = 'sparse+https://old.example/' }";
    admin.publish(&Package::new("flawed", "1.0.0").tables(proxied)).await.expect_ok("a fork");
    assert_snapshot!(cluster.cli("audit flawed@1.0.0").ok().await, @"
    flawed 1.0.0: library, audited by its dependency requirements; no known vulnerabilities in those that were checked
    Note: Crates from the project or from Git have the name and version of public crates with advisories: flawed 1.0.0 (TEST-flawed). If they are copies, the advisories apply.
    Note: Not checked, because their registry is not crates.io: zip.
    Note: The users of a library choose the versions of its dependencies. So only direct dependencies count, and only if all matching versions have an advisory.
    ");

    // A record spares the next start the large tarball.
    cluster.nodes[0].kill();
    for package in [lost, large] {
        let checksum = digest_of(&package.tarball()).replace("sha256:", "");
        fs::remove_file(cluster.stored_tarball(&checksum).expect("a tarball")).unwrap();
    }
    cluster.nodes[0].start_and_wait().await;
    assert_eq!(verdict(&admin, "lost").await, "unchecked unreadable_list");
    assert!(admin.get("/api/v1/package/sbom?id=lost&version=1.0.0").await.status >= 500);
    assert_eq!(listed(&admin, "crate/flawed@1.0.0").await, ["ancient", "large"]);
    assert!(
        admin.get("/api/v1/recall?version=crate/fine").await.text().contains("not read 1 SBOM")
    );
    let visitor = Visitor::new(&cluster.public_url).with_token(admin.token());
    let page = visitor.get("/vulnerabilities").await.text();
    assert!(page.contains(r#""unchecked" data-release="lost 1.0.0""#), "{page}");

    // An unread `Cargo.lock` cannot name a package of npm.
    let path = "/api/v1/package/sbom?id=alone&version=1.0.0";
    admin.put_json(path, &cyclonedx(&["pkg:npm/ms@1.0.0"])).await.expect_ok(path);
    let recall = admin.get("/api/v1/recall?version=npm/ms").await.expect_ok("a recall").text();
    assert!(recall.contains("alone") && !recall.contains("unread_lists"), "{recall}");
}

#[tokio::test(flavor = "multi_thread")]
async fn crates_from_before_the_upgrade_send_webhooks_only_for_malware() {
    let (receiver, osv, npm) =
        tokio::join!(WebhookReceiver::start(), OsvDatabase::start(), NpmUpstream::start());
    let report = |id, name| {
        osv.add(OsvReport::vulnerability(id, name, "1.1.0", "HIGH").in_ecosystem("crates.io"))
    };
    report("GHSA-1", "flawed");
    osv.add(OsvReport::malware("MAL-1", "worm", &[]).in_ecosystem("crates.io"));
    // Neither a mirror of crates nor an upload asks for their advisories.
    let setup = mirroring_npm(1, &npm).set("webhook.ci", receiver.settings());
    let Some(old) = setup.at_old_level(23) else { return };
    let mut cluster = old.start().await;
    let admin = cluster.admin();
    for package in [program("old", "flawed"), program("infected", "worm")] {
        admin.publish(&package).await.expect_ok(&package.name);
    }

    cluster.nodes[0].set("policy.osv", osv.url());
    cluster.nodes[0].use_this_release();
    restart(&mut cluster).await;
    assert_eq!(messages(&receiver, 1).await, ["MAL-1: infected 1"]);
    for package in [program("early", "fine"), program("new", "flawed")] {
        admin.publish(&package).await.expect_ok(&package.name);
    }
    assert_eq!(messages(&receiver, 2).await[1], "GHSA-1: new 1");

    // Neither a restart nor lost records make a crate old. The restart can repeat the last message.
    report("GHSA-2", "fine");
    let _may_be_absent = fs::remove_dir_all(cluster.store().join("sbom"));
    restart(&mut cluster).await;
    let is_last = |it: &String| it == "GHSA-2: early 1";
    wait_for("the new advisory", async || messages(&receiver, 3).await.pop().filter(is_last)).await;
    assert_eq!(admin.recorded("findings_reported", 3).await.len(), 3);
}

#[tokio::test(flavor = "multi_thread")]
async fn patches_are_findings_and_other_local_crates_are_named() {
    let advise = |it: &mut Cluster| {
        ["patched", "forked", "copied", "cloned"]
            .into_iter()
            .for_each(|name| it.advise(name, FIXED_IN_1_1))
    };
    let cluster = Setup::nodes(1).start_with(advise).await;
    let audit = async |text: String| {
        fs::write(cluster.scratch.path().join("Cargo.lock"), text).unwrap();
        cluster
            .cli("audit Cargo.lock --fail-on critical")
            .current_dir(cluster.scratch.path())
            .ok()
            .await
    };

    let git = "source = 'git+https://git.example/fork#0123'";
    let web = entry("web", &format!("{CRATES_IO}\ndependencies = ['patched', 'forked 1.0.0']"));
    let others = [("patched", ""), ("forked", git), ("copied", ""), ("cloned", git)];
    assert_snapshot!(audit(web + &others.map(|(name, source)| entry(name, source)).concat()).await, @"
    Cargo.lock: 4 packages; 2 upgrades fix 2 vulnerabilities
    SEVERITY  PACKAGE        HAS    FIXED IN  ADVISORIES
    unrated   cargo forked   1.0.0  1.1.0     TEST-forked
    unrated   cargo patched  1.0.0  1.1.0     TEST-patched
    Note: Not checked, because the source is Git, a URL or a local archive: cloned 1.0.0.
    Note: Crates from the project or from Git have the name and version of public crates with advisories: cloned 1.0.0 (TEST-cloned), copied 1.0.0 (TEST-copied). If they are copies, the advisories apply.
    ");
    assert_snapshot!(audit(entry("app", "")).await, @"Cargo.lock: no dependencies; no known vulnerabilities");
}

#[tokio::test(flavor = "multi_thread")]
async fn what_the_mirror_refuses_as_an_attack_is_a_finding() {
    let (receiver, upstream) = (WebhookReceiver::start().await, Upstream::start().await);
    let setup = mirroring_crates(1, &upstream).set("webhook.ci", receiver.settings());
    let cluster = setup.start_with(|it| it.advise("other", FIXED_IN_1_1)).await;
    let admin = cluster.admin();
    for name in ["worm", "banned"] {
        upstream.add(&Package::new(name, "1.0.0"));
        admin.get(&mirrored_crate_path(name, "1.0.0")).await.expect_ok(name);
    }
    for package in [program("tool", "worm"), library("kit", "worm", "1"), program("fine", "banned")]
    {
        admin.publish(&package).await.expect_ok(&package.name);
    }
    admin
        .set_rules(json!([{"name": "we prefer another crate", "deny": {"crate": "banned"}}]))
        .await;
    assert_eq!(problems(&admin).await, ["fine clean"]);

    cluster.cli("policy deny crates-io/worm@1.0.0 --reason").arg("it steals tokens").ok().await;
    assert_eq!(problems(&admin).await, ["fine clean", "kit vulnerable", "tool vulnerable"]);
    assert_eq!(verdict(&admin, "kit").await, "vulnerable");
    let message = messages(&receiver, 1).await.remove(0);
    assert!(message.ends_with(": tool 1"), "{message}");
    assert!(Value::from(receiver.accepted()).to_string().contains("cargo worm 1.0.0"));

    let file = cluster.scratch.path().join("Cargo.lock");
    fs::write(&file, lock("app", "worm")).unwrap();
    let audit = || {
        cluster
            .faulty_cli("audit Cargo.lock --fail-on critical")
            .current_dir(cluster.scratch.path())
    };
    let failed = audit().run().await;
    assert!(!failed.success);
    assert_snapshot!(failed.stdout, @"
    Cargo.lock: 1 package; 1 is refused by the mirror
    SEVERITY  PACKAGE     HAS    FIXED IN      ADVISORIES
    critical  cargo worm  1.0.0  no known fix  DENIED-89cdd00e2f
    Note: The mirror refuses cargo worm 1.0.0, because an administrator has denied it.
    ");

    cluster.cli("policy deny crates-io/worm@1.0.0 --undo").ok().await;
    assert!(audit().run().await.success);
    assert_eq!(problems(&admin).await, ["fine clean"]);

    // No build has asked the mirror for this crate, so its other versions are unknown.
    for (name, requirement) in [("pinned", "=1.0.0"), ("open", "1")] {
        admin.publish(&library(name, "ghost", requirement)).await.expect_ok(name);
    }
    cluster.cli("policy deny crates-io/ghost@1.0.0 --reason malware").succeeds().await;
    assert_eq!(problems(&admin).await, ["fine clean", "pinned vulnerable"]);

    let bob = admin.publisher("bob").await;
    let dismissal = json!({"advisory": "DENIED-1", "packages": "bobs-*", "reason": "no", "until": "2099-01-01T00:00:00Z"});
    let refused = bob.post("/api/v1/audit/dismissals", &dismissal).await;
    assert!(refused.text().contains("only administrators"), "{}", refused.text());
}

async fn restart(cluster: &mut Cluster) {
    cluster.nodes[0].kill();
    cluster.nodes[0].start_and_wait().await;
}

fn entry(name: &str, lines: &str) -> String {
    format!("[[package]]\nname = '{name}'\nversion = '1.0.0'\n{lines}\n")
}

fn lock(name: &str, needed: &str) -> String {
    entry(name, "") + &entry(needed, CRATES_IO)
}

fn library(name: &str, needed: &str, requirement: &str) -> Package {
    Package::new(name, "1.0.0")
        .tables(&format!("[dependencies.{needed}]\nversion = '{requirement}'"))
}

/// Its manifest does not name the program, like those that older releases of cargo have packaged.
fn program(name: &str, needed: &str) -> Package {
    library(name, needed, "1")
        .file("src/bin/run.rs", b"")
        .file("Cargo.lock", lock(name, needed).as_bytes())
}

fn text(value: &Value) -> &str {
    value.as_str().expect("a text")
}

/// Returns the verdict of an audit, and the kinds of its gaps.
async fn verdict(client: &Client, name: &str) -> String {
    let report = settled_audit(client, name, "1.0.0").await;
    let kinds = report["gaps"].as_array().expect("a list").iter().map(|gap| &gap["kind"]);
    Vec::from_iter([&report["verdict"]].into_iter().chain(kinds).map(text)).join(" ")
}

/// Returns the rows of the overview, with their verdicts.
async fn problems(client: &Client) -> Vec<String> {
    let overview = wait_for("a current overview", async || {
        let answer = client.get("/api/v1/audit/overview").await;
        Some(answer.json())
            .filter(|it| it["gaps"] == json!([]) && !answer.text().contains("not read"))
    })
    .await;
    let rows = overview["packages"].as_array().expect("a list").iter();
    let mut found =
        Vec::from_iter(rows.map(|it| format!("{} {}", text(&it["package"]), text(&it["verdict"]))));
    found.sort();
    found
}

/// Returns the programs in whose SBOMs a recall finds a version.
async fn listed(client: &Client, version: &str) -> Vec<String> {
    let path = format!("/api/v1/recall?version={version}");
    let recall = client.get(&path).await.expect_ok(&path).json();
    let releases = recall["releases"].as_array().expect("a list").iter();
    let named =
        releases.filter(|it| it["library"] == false && it.to_string().contains("its SBOM names"));
    let mut found = Vec::from_iter(named.map(|it| text(&it["id"]).to_owned()));
    found.sort();
    found
}
