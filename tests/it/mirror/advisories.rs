//! What rules, audits and recalls make of RustSec's advisories, with and without OSV.

use std::fs;

use cratekeeper_tests::{
    CRATES_IO, Cli, Cluster, OsvDatabase, OsvReport, Package, Setup, Upstream, WebhookReceiver,
    cyclonedx, mirrored_crate_path, mirrored_index_path, mirroring_crates, previous_release,
    wait_until,
};
use insta::assert_snapshot;
use serde_json::json;
use time::format_description::well_known::Rfc3339;
use time::{Duration, OffsetDateTime};

use super::{cargo_with_mirror, locked_version, offline_settings};
use crate::audit::findings::audit_file;

const LEVEL_WITHOUT_ALIASES: u32 = 23;
const CRITICAL: &str =
    "aliases = ['CVE-2021-1', 'GHSA-aaaa']\ncvss = 'CVSS:3.1/AV:N/AC:L/PR:N/UI:N/S:U/C:H/I:H/A:H'";
/// The crate, further fields, and the safe versions of `RUSTSEC-1` and the following ones.
const ADVISORIES: [[&str; 3]; 7] = [
    ["engine", CRITICAL, "patched = ['>=2.0.0']\nunaffected = ['<1.1.0']"],
    ["web", "aliases = ['CVE-2021-2']", "patched = ['>0.7.19']"],
    ["web", "aliases = ['CVE-2021-2']", "patched = ['>0.7.19']"],
    ["hijacked", "categories = ['malicious']", "patched = []\nunaffected = ['<1.1.0', '>1.1.0']"],
    ["old", "informational = 'unmaintained'", "patched = []\nunaffected = ['>1.1.0']"],
    ["old", "informational = 'unsound'", "patched = []"],
    ["older", "informational = 'unmaintained'", "patched = []"],
];

async fn start(upstream: &Upstream, change: impl FnOnce(Setup) -> Setup) -> Cluster {
    for (name, version) in [("engine", "1.0.0"), ("engine", "1.1.0"), ("web", "0.7.19")] {
        upstream.add(&Package::new(name, version));
    }
    let cluster = change(mirroring_crates(1, upstream)).start_with(write_advisories).await;
    assert_eq!(download(&cluster).await, 200);
    cluster.admin().recorded("version_used", 1).await;
    cluster
}

fn write_advisories(cluster: &mut Cluster) {
    let source = cluster.scratch.path().join("advisories");
    for (number, [krate, fields, versions]) in (1..).zip(ADVISORIES) {
        let (folder, id) = (source.join("crates").join(krate), format!("RUSTSEC-{number}"));
        let head = format!("[advisory]\nid = '{id}'\npackage = '{krate}'\n{fields}");
        let text = format!("```toml\n{head}\n[versions]\n{versions}\n```\n");
        fs::create_dir_all(&folder).expect("the folder is writable");
        fs::write(folder.join(format!("{id}.md")), text).expect("the folder is writable");
    }
    cluster.nodes[0].set("policy.advisories", source.display().to_string());
}

/// Returns the status for the critical version.
async fn download(cluster: &Cluster) -> u16 {
    cluster.admin().get(&mirrored_crate_path("engine", "1.1.0")).await.status
}

async fn publish_car(cluster: &Cluster, dependency: &str, requirement: &str) {
    let table = format!("[dependencies.{dependency}]\nversion = \"{requirement}\"\n");
    cluster.admin().publish(&Package::new("car", "1.0.0").tables(&table)).await.expect_ok("car");
}

async fn as_json(cluster: &Cluster, command: &str) -> serde_json::Value {
    let outcome = cluster.cli(command).args(["--output", "json"]).run().await;
    serde_json::from_str(&outcome.stdout).expect(&outcome.stderr)
}

#[tokio::test(flavor = "multi_thread")]
async fn recalls_rules_and_dismissals_know_aliases() {
    let upstream = Upstream::start().await;
    let cluster = start(&upstream, |same| same).await;
    let recall = as_json(&cluster, "recall CVE-2021-1").await;
    assert!(recall.to_string().contains("crates-io/engine"), "{recall}");

    cluster.admin().set_rules(json!([{"name": "one", "deny": {"advisory": "GHSA-aaaa"}}])).await;
    assert_eq!(download(&cluster).await, 403);

    publish_car(&cluster, "engine", "1.1").await;
    cluster.cli("audit dismiss CVE-2021-1 car --reason unused --for 1d").ok().await;
    let report = as_json(&cluster, "audit car@1.0.0").await;
    assert_eq!(report["dismissed"][0]["advisory"], "RUSTSEC-1");
    assert_eq!(report["dismissed"][0]["aliases"], json!(["CVE-2021-1", "GHSA-aaaa"]));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_bundle_adds_aliases_to_the_advisories_of_an_older_one() {
    let upstream = Upstream::start().await;
    let offline = Setup::nodes(1).set("upstream.crates-io", offline_settings(&upstream));
    let Some(offline) = offline.at_old_level(LEVEL_WITHOUT_ALIASES) else { return };
    let (mut source, mut air_gapped) =
        tokio::join!(start(&upstream, without_aliases), offline.start());

    source.admin().set_rules(json!([{"name": "one", "deny": {"advisory": "CVE-2021-1"}}])).await;
    assert_eq!(download(&source).await, 200);
    let bundle = source.scratch.path().join("bundle.tar");
    let import = async |from: &Cluster, to: &Cluster| {
        from.cli("upstream export --to").arg(&bundle).ok().await;
        to.cli("upstream import").arg(&bundle).ok().await;
        fs::remove_file(&bundle).unwrap();
        download(to).await
    };
    assert_eq!(import(&source, &air_gapped).await, 200);

    source.nodes[0].upgrade().await;
    source.admin().recorded("advisories_read", 2).await;
    assert_eq!(download(&source).await, 403);

    air_gapped.nodes[0].upgrade().await;
    assert_eq!(download(&air_gapped).await, 200);
    assert_eq!(import(&source, &air_gapped).await, 403);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_upgrade_adds_aliases_and_repeats_no_webhook() {
    if previous_release().is_none() {
        return;
    }
    let (upstream, osv) = (Upstream::start().await, OsvDatabase::start().await);
    let twin = OsvReport::vulnerability("GHSA-aaaa", "engine", "2.0.0", "CRITICAL");
    osv.add(twin.in_ecosystem("crates.io").field("aliases", json!(["CVE-2021-1", "RUSTSEC-1"])));
    let receiver = WebhookReceiver::start().await;
    let setup = |it: Setup| without_aliases(it).set("webhook.security", receiver.settings());
    let mut cluster = start(&upstream, setup).await;
    let admin = cluster.admin();
    admin.set_rules(json!([{"name": "one", "deny": {"advisory": "CVE-2021-1"}}])).await;
    admin.publish(&Package::new("car", "1.0.0")).await.expect_ok("car");
    let list = cyclonedx(&["pkg:cargo/engine@1.1.0"]);
    admin.put_json("/api/v1/package/sbom?id=car&version=1.0.0", &list).await.expect_ok("an SBOM");
    let has_sent = async |count| {
        wait_until("a webhook arrives", async || receiver.accepted().len() >= count).await
    };
    has_sent(2).await;

    // Without the source, the node has only what the older release has recorded.
    cluster.nodes[0].use_this_release();
    cluster.nodes[0].set("policy.advisories", "off");
    restart(&mut cluster).await;
    let recall = as_json(&cluster, "recall CVE-2021-1").await;
    assert!(recall["warnings"].to_string().contains("no CVE or GHSA IDs"), "{recall}");

    cluster.nodes[0].set("policy.osv", osv.url());
    restart(&mut cluster).await;
    has_sent(3).await;
    write_advisories(&mut cluster);
    restart(&mut cluster).await;
    admin.recorded("advisories_read", 2).await;
    let report = audit_file(&admin, "", &["pkg:cargo/engine@1.1.0"]).await;
    assert_eq!(report["summary"], "1 package; 1 upgrade fixes 1 vulnerability");

    admin.publish(&Package::new("last", "1.0.0")).await.expect_ok("a crate");
    has_sent(4).await;
    let types = json!(Vec::from_iter(receiver.accepted().iter().map(|it| &it["type"])));
    assert_snapshot!(types, @r#"["version.published","vulnerability.found","version.refused","version.published"]"#);

    cluster.nodes[0].kill();
    cluster.nodes[0].verify_derived_data("the upgraded node").await;
}

fn without_aliases(setup: Setup) -> Setup {
    setup.at_old_level(LEVEL_WITHOUT_ALIASES).expect("the previous release is built")
}

async fn restart(cluster: &mut Cluster) {
    cluster.nodes[0].kill();
    cluster.nodes[0].start_and_wait().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn severity_matches_crates_only_with_their_upstream() {
    let upstream = Upstream::start().await;
    let cluster = start(&upstream, |same| same).await;
    let apply = async |rules: &str| {
        let file = cluster.scratch.path().join("policy.toml");
        fs::write(&file, format!("rule = [{rules}]")).unwrap();
        cluster.cli("policy apply").arg(file).succeeds().await.stderr
    };

    let general = "{ name = 'all', deny = { severity = 'critical' } }";
    let mistyped = "{ name = 'typo', deny = { upstream = 'crates', severity = 'low' } }";
    let scripts = "{ name = 'scripts', deny = { upstream = 'crates-io', install_scripts = true } }";
    assert_snapshot!(apply(&[general, mistyped, scripts].join(",")).await, @r#"
    warning: the rule "all" matches no crate, because `severity` needs their upstream. For crates, add a rule with `upstream = "crates-io"`
    warning: the rule "typo" has no effect: this registry has no upstream `crates`
    warning: the rule "scripts" has no effect: nothing from the upstream `crates-io` can meet its conditions
    "#);
    assert_eq!(download(&cluster).await, 200);

    for (names, status) in [("crate = 'other',", 200), ("crate = 'eng*',", 403), ("", 403)] {
        let conditions = format!("{names} upstream = 'crates-io', severity = 'critical'");
        assert_eq!(
            apply(&format!("{general}, {{ name = 'b', deny = {{ {conditions} }} }}")).await,
            ""
        );
        assert_eq!(download(&cluster).await, status, "{names}");
    }
    let cargo = cargo_with_mirror(&cluster, "alice", &cluster.public_url);
    let project = cargo.library("car", "1.0.0", "engine = \"1\"\nweb = \"0.7\"");
    cargo.ok(&project, &["fetch"]).await;
    assert_eq!(locked_version(&project, "engine"), "1.0.0");
}

#[tokio::test(flavor = "multi_thread")]
async fn findings_invent_no_fix_and_call_notes_by_their_kind() {
    let upstream = Upstream::start().await;
    let cluster = start(&upstream, |same| same).await;
    let entries = ["engine", "web", "hijacked", "old", "older"].map(|name| {
        let version = if name == "web" { "0.7.19" } else { "1.1.0" };
        format!(
            "[[package]]\nname = '{name}'\nversion = '{version}'\nsource = 'registry+{CRATES_IO}'\n"
        )
    });
    fs::write(cluster.scratch.path().join("Cargo.lock"), entries.concat()).unwrap();
    let audit = || cluster.cli("audit Cargo.lock").current_dir(cluster.scratch.path());
    assert_snapshot!(audit().run().await.stdout, @r"
    Cargo.lock: 5 packages; 1 is malware; 2 upgrades fix 3 vulnerabilities
    SEVERITY  PACKAGE         HAS     FIXED IN   ADVISORIES
    malware   cargo hijacked  1.1.0   remove it  RUSTSEC-4
    critical  cargo engine    1.1.0   2.0.0      RUSTSEC-1
    unrated   cargo web       0.7.19  >0.7.19    RUSTSEC-2 and 1 more
    2 crates are unmaintained; 1 crate is unsound; `--all` lists them.
    ");
    let all = audit().arg("--all").run().await.stdout;
    assert_snapshot!(all.split_once("\n\n").expect("two tables").1, @r"
    SEVERITY      PACKAGE         HAS     FIXED IN      ADVISORIES
    malware       cargo hijacked  1.1.0   remove it     RUSTSEC-4
    critical      cargo engine    1.1.0   2.0.0         RUSTSEC-1  CVE-2021-1
    unrated       cargo web       0.7.19  >0.7.19       RUSTSEC-2  CVE-2021-2
    unrated       cargo web       0.7.19  >0.7.19       RUSTSEC-3  CVE-2021-2
    unmaintained  cargo old       1.1.0   no known fix  RUSTSEC-5
    unsound       cargo old       1.1.0   no known fix  RUSTSEC-6
    unmaintained  cargo older     1.1.0   no known fix  RUSTSEC-7
    ");

    // No version after the bound exists, so builds cannot avoid the flaw.
    cluster.admin().get(&mirrored_index_path("web")).await.expect_ok("web");
    publish_car(&cluster, "web", "0.7").await;
    let upgrade = &as_json(&cluster, "audit car@1.0.0").await["upgrades"][0];
    let problem = &as_json(&cluster, "policy problems").await["crates"][0]["problems"][0];
    for row in [upgrade, &upgrade["findings"][0], problem] {
        assert_eq!([&row["fixed_in"], &row["fix_bound"]], ["0.7.20", ">0.7.19"], "{row}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn only_an_exception_for_its_advisory_ends_a_finding() {
    let upstream = Upstream::start().await;
    let cluster = start(&upstream, |same| same).await;
    publish_car(&cluster, "engine", "1.1").await;
    cluster.cli("policy allow crates-io/engine --reason needed").ok().await;
    assert_eq!(as_json(&cluster, "audit car@1.0.0").await["verdict"], "vulnerable");

    cluster.cli("policy allow crates-io/engine --rule CVE-2021-1 --reason unused").ok().await;
    assert_eq!(as_json(&cluster, "audit car@1.0.0").await["upgrades"], json!([]));
    assert_snapshot!(cluster.cli("audit dismissals").succeeds().await.stderr, @"the exception `crates-io/engine: CVE-2021-1` also accepts advisories in direct dependencies; see `cratekeeper policy show`");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_registry_of_crates_reads_only_their_part_of_osv() {
    let osv = OsvDatabase::start().await;
    osv.add(OsvReport::malware("MAL-1", "worm", &[]));
    // A week without news about crates does not mean that the copy is old.
    let time = OffsetDateTime::now_utc() - Duration::days(10);
    osv.date("crates.io", &time.format(&Rfc3339).unwrap());
    let cluster = Setup::nodes(1)
        .set("packages.formats", vec!["file"])
        .set("policy.osv", osv.url())
        .start()
        .await;
    let admin = cluster.admin();

    let report = audit_file(&admin, "", &["pkg:cargo/never-used@1.0.0"]).await;
    assert_eq!((&report["verdict"], &report["gaps"]), (&json!("malware"), &json!([])));
    assert!(!osv.has_seen("/npm/"), "{:?}", osv.requests());

    let week_ago = (OffsetDateTime::now_utc() - Duration::days(7)).unix_timestamp() as f64;
    wait_until("the metric causes no alert", async || {
        cluster.nodes[0].metric("cratekeeper_osv_newest_timestamp_seconds").await > Some(week_ago)
    })
    .await;

    // This returns the first answer that is not pending.
    assert_eq!(audit_file(&admin, "", &["pkg:npm/worm@1.0.0"]).await["verdict"], "malware");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_empty_assignment_removes_an_optional_key() {
    let keys = ["policy.osv", "policy.advisories", "http.tls_key", "upstream.crates-io.token_file"];
    let upstream = Upstream::start().await;
    let mut section = upstream.settings();
    section.insert("token_file".to_owned(), "missing".into());
    let mirroring = Setup::nodes(1).set("upstream.crates-io", section);
    let setup = keys[..3].iter().fold(mirroring, |it, key| it.set(key, "missing"));
    let cluster = setup.not_started();
    cluster.nodes[0].write_config();

    let check = || {
        Cli::new("config check --config")
            .arg(cluster.nodes[0].config())
            .args(keys.map(|key| format!("--set={key}=")))
    };
    check().ok().await;
    check().arg("--set=policy.osv=missing").fails().await;
    check().arg("--set=cluster.feature_level_max=").fails().await;
}
