//! What `policy apply --dry-run --since` prints, also after mistakes.

use std::fs;
use std::time::Duration;

use cratekeeper_tests::{Cluster, NpmPackage, OsvReport, Outcome, ago};
use serde_json::{Value, json};

use crate::recall::{Company, Services};

const REPLAY: &str = "/api/v1/policy/replay";
const POLICY: &str = r#"rule = [
  { name = "a week old", hide = { younger_than = "7d" } },
  { name = "malware", deny = { advisory = "malicious" } },
  { name = "no pad", deny = { package = "npm:*", version = ">=9" }, watch = true },
]"#;
const RESULT: &str = "\
a week old: would have stopped 1 of 1 attacks, and delayed 50 % of 2 updates by 4 days in the median
  stopped: npm/debug 4.4.2, first used 26 minutes after its publication
  delayed most: gitlab:shop/web, 50 % of its 2 updates
malware: would have stopped 0 of 1 attacks, and delayed 0 of 2 updates
  not stopped: npm/debug 4.4.2, first used 26 minutes after its publication. The rule allows it
no pad (without `watch`): would have stopped 0 of 1 attacks, and refused 50 % of 2 updates permanently
  not stopped: npm/debug 4.4.2, first used 26 minutes after its publication. The rule allows it
  affected most: gitlab:shop/web, 50 % of its 2 updates
Left out: 1 version from before the mirror began, 1 version without a time of publication.
An attack counts as stopped only if the rule lasts until the version is known to be malware or removed.";

/// Without any rules, a build gets `debug` 26 minutes after its publication. Then OSV reports it.
pub(crate) async fn later_advisories_stop_nothing(cluster: &mut Cluster, services: &Services) {
    cluster.admin().set_rules(json!([])).await;
    let debug = NpmPackage::new("debug", "4.4.2");
    services.npm.add_published(&debug, &ago(Duration::from_secs(26 * 60)));
    cluster.use_version(&debug).await;
    services.osv.add(OsvReport::malware("MAL-2026-1", "debug", &["4.4.2"]));
    // A node that becomes the leader reads the source.
    cluster.nodes[0].stop().await;
    cluster.nodes[0].start_and_wait().await;
    let admin = cluster.admin();
    admin.recorded("public_version_reported", 1).await;
    let policy = json!({"rule": [{"name": "malware", "deny": {"advisory": "malicious"}}]});
    let answer = admin.post(&format!("{REPLAY}?since=1d"), &policy).await;
    let past = answer.expect_ok(REPLAY).json()["past"].take();
    let outcome = &past["rules"][0]["attacks"][0]["outcome"];
    assert_eq!(outcome, "missed", "a later advisory counts: {past:#}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_dry_run_shows_attacks_costs_and_what_it_leaves_out() {
    let services = Services::start().await;
    let cluster = services.setup(1).start().await;
    let mut company = Company::with(cluster, services).await;
    let unused = dry_run(&company.cluster, &["--since", "30d"]).await.stderr;
    assert!(unused.contains("warning: no one has downloaded"), "{unused}");
    later_advisories_stop_nothing(&mut company.cluster, &company.services).await;
    let (npm, web) = (&company.services.npm, company.job("gitlab:shop/web"));
    for (name, version, days) in
        [("ms", "2.0.0", 3), ("pad", "9.0.0", 10), ("old", "1.0.0", 99), ("undated", "1.0.0", 1)]
    {
        let package = NpmPackage::new(name, version);
        npm.add_published(&package, &ago(Duration::from_hours(days * 24)));
        if name == "undated" {
            npm.edit(name, |document| document["time"] = json!({}));
        }
        company.download(&web, &package).await;
    }

    let requests = npm.requests().len();
    let Outcome { stdout, stderr, .. } =
        dry_run(&company.cluster, &["--since", "2020-01-01"]).await;
    assert_eq!(npm.requests().len(), requests, "the upstream was asked");
    let lines: Vec<&str> = stdout.lines().skip_while(|it| !it.starts_with("Since ")).collect();
    assert_eq!(lines[1..].join("\n"), RESULT, "{stdout}");
    assert!(stderr.contains("warning: the first download from a mirror was on"), "{stderr}");
    let as_json = dry_run(&company.cluster, &["--since", "30d", "--output", "json"]).await;
    let answer: Value = serde_json::from_str(&as_json.stdout).expect("it is JSON");
    assert_eq!(answer["past"]["rules"][0]["stopped"], 1, "{answer:#}");
    mistakes_are_explained(&company).await;
}

async fn dry_run(cluster: &Cluster, options: &[&str]) -> Outcome {
    let file = cluster.scratch.path().join("new.toml");
    fs::write(&file, POLICY).expect("the test's directory is writable");
    cluster.faulty_cli("policy apply --dry-run").arg(file).args(options).run().await
}

async fn mistakes_are_explained(company: &Company) {
    let (cluster, admin) = (&company.cluster, company.cluster.admin());
    for (since, expected) in [
        ("2999-01-01", "a time in the past"),
        ("2026-02-30", "a day such as `2026-06-01`, or an age such as `30d`"),
        ("30", "a day such as"),
    ] {
        let Outcome { success, stderr, .. } = dry_run(cluster, &["--since", since]).await;
        assert!(!success && stderr.contains(expected), "{stderr}");
    }
    let for_real = ["policy", "apply", "new.toml", "--since", "30d"];
    let refused = cluster.cli(&for_real).fails().await;
    assert!(refused.contains("--dry-run"), "{refused}");
    let same = cluster.apply_policy("rule = []", &["--dry-run", "--since", "1d"]).await;
    assert!(same.contains("nothing to try on the past"), "{same}");

    let (path, none) = (format!("{REPLAY}?since=1d"), json!({"rule": []}));
    let without = admin.post(REPLAY, &none).await.json();
    assert_eq!(without, json!({"refused": [], "total": 0}));
    let job = company.job("gitlab:shop/web");
    job.post(&path, &none).await.expect_status(403);
    let rule = |number| json!({"name": format!("rule {number}"), "hide": {"younger_than": "1d"}});
    let many = admin.post(&path, &json!({"rule": Vec::from_iter((0..26).map(rule))})).await;
    assert!(many.status == 400 && many.detail().contains("maximum 25"), "{}", many.text());
}
