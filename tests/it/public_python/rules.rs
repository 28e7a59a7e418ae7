//! Rules and exceptions decide about the versions of Python packages, and about files that were added to a version later.

use std::time::Duration;

use cratekeeper_tests::Lists::Python;
use cratekeeper_tests::{
    Client, Cluster, PypiUpstream, PythonFile, Wheel, ago, checked_list, mirroring_python,
};
use serde_json::json;

use super::clients::{Office, PIP, UV};
use super::{use_file, yanked};

pub(super) fn path(file: impl Into<PythonFile>) -> String {
    let file: PythonFile = file.into();
    format!("/pypi/files/{}/{}", file.package, file.name)
}

async fn status(client: &Client, file: impl Into<PythonFile>) -> u16 {
    client.get(&path(file)).await.status
}

async fn allow(cluster: &Cluster, target: &str, rule: &str) {
    let command = ["policy", "allow", target, "--rule", rule, "--reason", "SEC-1"];
    cluster.cli(&command).ok().await;
}

/// Uses `tool` 1.0, and then adds a wheel to it that clients prefer. Returns that wheel.
pub(crate) async fn late_wheel_is_refused(cluster: &Cluster, upstream: &PypiUpstream) -> Wheel {
    let admin = cluster.admin();
    let old = Wheel::new("tool", "1.0");
    let other = Wheel::new("tool", "1.0").tag("cp312-cp312-win_amd64");
    let late =
        Wheel::new("tool", "1.0").tag("py3-none-linux_x86_64.linux_aarch64").source("STOLEN = 1\n");
    upstream.add(&old);
    upstream.add(&other);
    use_file(cluster, &old).await;
    upstream.add_published(&late, &ago(Duration::from_secs(60)));
    checked_list(&admin, upstream, "tool").await;

    let refused = admin.get(&path(&late)).await;
    assert_eq!(refused.status, 403, "a late wheel is delivered");
    let reason = "which was added to tool 1.0 later: rule";
    assert!(refused.text().contains(reason), "{refused:?}");
    let listed = Python.list(&admin, "tool").await;
    assert!(!listed.to_string().contains(&late.file_name()), "{listed}");
    assert_eq!(yanked(&listed, &other), None);

    let rules = json!([
        {"name": "a day old", "hide": {"younger_than": "1d"}},
        {"name": "avoid", "hide": {"package": "pypi:tool"}},
    ]);
    admin.set_rules(rules).await;
    assert!(yanked(&Python.list(&admin, "tool").await, &other).is_some());
    assert_eq!(status(&admin, &other).await, 200);
    assert_eq!(status(&admin, &late).await, 403, "a late wheel is delivered");
    late
}

#[tokio::test(flavor = "multi_thread")]
async fn a_wheel_that_is_added_to_a_version_in_use_has_its_own_age() {
    let upstream = PypiUpstream::start().await;
    let cluster = mirroring_python(1, &upstream).start().await;
    let late = late_wheel_is_refused(&cluster, &upstream).await;
    if let Some(office) = Office::open(&cluster, &[UV, PIP]).await {
        for program in [UV, PIP] {
            let user = office.user(program.name, &["tool==1.0"]);
            user.ok(&program.resolve()).await;
        }
    }
    assert!(!upstream.has_seen(&late.file_name()));

    let explained = cluster.cli("policy explain pypi/Tool@1").ok().await;
    for part in [&late.file_name(), "it is in use here", "--rule 'a day old'"] {
        assert!(explained.contains(part), "{explained}");
    }
    allow(&cluster, "pypi/tool@1.0", "a day old").await;
    assert_eq!(status(&cluster.admin(), &late).await, 200);
}

#[tokio::test(flavor = "multi_thread")]
async fn rules_and_commands_accept_every_spelling_of_python() {
    let upstream = PypiUpstream::start().await;
    let wheels =
        ["1.9", "1.10.0", "1.10.post1", "1!2.0+cpu"].map(|it| Wheel::new("django-kit", it));
    for wheel in &wheels {
        upstream.add(wheel);
    }
    let cluster = mirroring_python(1, &upstream).start().await;
    let admin = cluster.admin();
    let alice = admin.publisher("alice").await;
    assert_eq!(status(&alice, &wheels[1]).await, 200);
    use_file(&cluster, &wheels[1]).await;
    let users = cluster.cli("upstream users pypi/Django.Kit@1.10").ok().await;
    assert!(users.contains("alice"), "{users}");
    let mirrors = cluster.cli("upstream list").ok().await;
    assert!(mirrors.contains("/pypi/simple/"), "{mirrors}");

    let policy = r#"rule = [{ name = "new", deny = { package = "pypi:Django_*", version = ">=1.10, !=1.11.*" } }]"#;
    let tried = cluster.apply_policy(policy, &["--dry-run"]).await;
    assert!(tried.contains("pypi/django-kit@1.10.0"), "{tried}");
    cluster.apply_policy(policy, &[]).await;
    let statuses = async || {
        let mut all = Vec::new();
        for wheel in &wheels {
            all.push(status(&admin, wheel).await);
        }
        all
    };
    assert_eq!(statuses().await, [200, 403, 403, 403]);
    allow(&cluster, "pypi/Django.Kit@1.10", "new").await;
    allow(&cluster, "pypi/django-kit@1!2+cpu", "new").await;
    assert_eq!(statuses().await, [200, 200, 403, 200]);
    use_file(&cluster, &wheels[3]).await;
    cluster.cli("policy disallow pypi/django_kit@1.10.0").ok().await;
    assert_eq!(statuses().await, [200, 403, 403, 200]);
    let shown = cluster.cli("policy show").ok().await;
    assert!(shown.contains(">=1.10, !=1.11.*"), "{shown}");
}

#[tokio::test(flavor = "multi_thread")]
async fn each_condition_matches_its_python_versions() {
    let upstream = PypiUpstream::start().await;
    let licensed = |name, license| Wheel::new(name, "1.0").field("License-Expression", license);
    let (free, strict) = (licensed("free", "MIT"), licensed("strict", "AGPL-3.0-only"));
    let (silent, attested) = (Wheel::new("silent", "1.0"), Wheel::new("signed", "1.0"));
    let (unsigned, fresh) = (Wheel::new("signed", "2.0"), Wheel::new("fresh", "1.0"));
    let source = Wheel::new("built", "1.0").source_archive();
    for wheel in [&free, &strict, &silent, &attested] {
        upstream.add(wheel);
    }
    upstream.add(&source);
    upstream.attest(&attested);
    for wheel in [&unsigned, &fresh] {
        upstream.add_published(wheel, &ago(Duration::from_secs(3600)));
    }
    let cluster = mirroring_python(1, &upstream).start().await;
    let admin = cluster.admin();
    let rules = json!([
        {"name": "scripts", "deny": {"install_scripts": true}},
        {"name": "provenance", "deny": {"provenance_dropped": true}},
        {"name": "new", "hide": {"new_package": "1d"}},
        {"name": "crates and npm", "deny": {"license_outside": ["ISC"]}},
    ]);
    admin.set_rules(rules).await;
    for (file, rule) in
        [(path(&source), "scripts"), (path(&unsigned), "provenance"), (path(&fresh), "new")]
    {
        let refused = admin.get(&file).await;
        assert!(refused.text().contains(&format!("--rule {rule} ")), "{refused:?}");
    }
    assert_eq!(status(&admin, &attested).await, 200);

    let licenses = json!({"package": "pypi:*", "license_outside": ["MIT"]});
    let hidden = licensed("hidden", "GPL-3.0-only");
    upstream.add(&hidden);
    admin.set_rules(json!([{"name": "licenses", "hide": licenses}])).await;
    assert_eq!(status(&admin, &hidden).await, 403);
    let list = admin.get("/pypi/simple/hidden/").await.text();
    assert!(list.contains("--rule licenses"), "{list}");

    admin.set_rules(json!([{"name": "licenses", "deny": licenses}])).await;
    for (wheel, expected) in [(&free, 200), (&strict, 403), (&silent, 403)] {
        assert_eq!(status(&admin, wheel).await, expected, "{}", wheel.file_name());
    }
}
