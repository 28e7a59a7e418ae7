//! `policy deny` stops a version in the minutes before any advisory names it.

use std::ops::Range;

use cratekeeper_tests::Lists::{Npm, Python};
use cratekeeper_tests::{
    Cluster, NpmPackage, NpmUpstream, Package, PypiUpstream, PythonFile, Upstream, WebhookReceiver,
    Wheel, amount, mirrored_crate_path, mirroring_npm, mirroring_python, npm_tarball_path,
    wait_until,
};
use reqwest::Method;
use serde_json::{Value, json};

use super::{Company, Services, recall};

/// Writes a list in which half of the versions belong to `kit`, and returns its path.
fn worm(cluster: &Cluster, numbers: Range<usize>, last: &str) -> String {
    let lines = numbers.map(|number| match number % 2 {
        0 => format!("npm/worm-{number}@1.0.0\n"),
        _ => format!("npm/kit@2.0.{number}\n"),
    });
    let file = cluster.scratch.path().join("worm.txt");
    std::fs::write(&file, String::from_iter(lines) + last).expect("a writable directory");
    file.display().to_string()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_denial_outlasts_new_policies_and_general_exceptions() {
    let (services, crates) = (Services::start().await, Upstream::start().await);
    crates.add(&Package::new("ring", "1.0.0"));
    let setup = services.setup(3).set("upstream.crates-io", crates.settings());
    let company = Company::with(setup.start().await, services).await;
    let (cluster, admin) = (&company.cluster, company.cluster.admin());
    let name = "@a-scope-with-a-long-name/and-a-package-with-a-long-name";
    let [bad, good] = ["4.4.2", "4.4.1"].map(|version| company.public(name, version));
    company.download(&admin, &bad).await;
    let (package, version) = (format!("npm/{name}"), format!("npm/{name}@4.4.2"));
    let allow = ["policy", "allow", &package, "--reason", "we trust them"];
    cluster.cli(&allow).ok().await;

    let both = ["policy", "deny", &version, "crates-io/ring@1.0.0"];
    let deny = [&both[..], &["--reason", "SEC-77"]].concat();
    cluster.cli(&deny).ok().await;
    cluster.cli(&deny).ok().await;
    cluster.apply_policy("rule = []", &[]).await;
    cluster.cli("policy disallow").arg(&package).ok().await;
    cluster.cli(&allow).ok().await;
    let denied = [npm_tarball_path(&bad), mirrored_crate_path("ring", "1.0.0")];
    for node in cluster.admins() {
        for path in &denied {
            let refusal = node.get(path).await;
            refusal.expect_status(403);
            assert!(refusal.text().contains("the policy denies"), "{refusal:?}");
        }
        node.get(&npm_tarball_path(&good)).await.expect_ok("another");
    }
    let answer = recall(&admin, &version).await;
    assert_eq!(answer["versions"][0]["rule"], format!("{version} denied"));

    let rule = format!("{version} denied");
    let exception = ["policy", "allow", &version, "--rule", &rule, "--reason", "a"];
    cluster.cli(&exception).ok().await;
    admin.get(&denied[0]).await.expect_ok("an exception");
    cluster.cli(&deny).ok().await;
    admin.get(&denied[0]).await.expect_status(403);

    let undo = [&both[..], &["--undo"]].concat();
    cluster.cli(&undo).ok().await;
    for path in &denied {
        admin.get(path).await.expect_ok(path);
    }
    let again = cluster.cli(&undo).fails().await;
    assert!(again.contains("there is no denial"), "{again}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_denial_has_an_effect_in_any_spelling_or_fails() {
    let upstream = PypiUpstream::start().await;
    let wheels = ["2.0", "2.0+cpu", "2.0.1"].map(|it| Wheel::new("my-tool", it));
    for wheel in &wheels {
        upstream.add(wheel);
    }
    let cluster = mirroring_python(1, &upstream).start().await;
    let admin = cluster.admin();
    Python.list(&admin, "my-tool").await;
    let statuses = async || {
        let mut statuses = Vec::new();
        for file in wheels.iter().map(PythonFile::from) {
            let path = format!("/pypi/files/my-tool/{}", file.name);
            statuses.push(admin.get(&path).await.status);
        }
        statuses
    };
    let deny = |target: &'static str| ["policy", "deny", target, "--reason", "SEC-77"];
    for (target, cause) in [
        ("pypy/my-tool@2.0.0", "no upstream `pypy`"),
        ("pypi/my-tool@latest", "no tag or range"),
        ("pypi/my-tool@2.0.", "no tag or range"),
        ("pypi/my-tool@2.0,2.0.1", "no tag or range"),
        ("pypi/my-tool@2..0", "invalid range"),
        ("pypi/acme-kit@1.0", "is a private name"),
    ] {
        let error = cluster.cli(&deny(target)).fails().await;
        assert!(error.contains(cause), "{error}");
    }
    cluster.cli(&deny("pypi/My.Tool@2.0.0")).ok().await;
    assert_eq!(statuses().await, [403, 403, 200]);
    let undo = |target: &'static str| ["policy", "deny", target, "--undo"];
    cluster.cli(&undo("pypi/my-tool")).fails().await;
    cluster.cli(&undo("pypi/my_tool@2")).ok().await;
    assert_eq!(statuses().await, [200, 200, 200]);

    for (target, is_mistyped) in
        [("pypi/My.Tool", false), ("pypi/my_*", false), ("pypi/my-tol", true)]
    {
        let said = cluster.cli(&deny(target)).run().await.stderr;
        assert_eq!(said.contains("matches no cached package"), is_mistyped, "{target}: {said}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_long_list_of_versions_is_denied_and_undone() {
    let (upstream, receiver) = (NpmUpstream::start().await, WebhookReceiver::start().await);
    let [good, bad] = ["1.0.0", "1.0.1"].map(|version| NpmPackage::new("kit", version));
    upstream.add(&good);
    upstream.add(&bad);
    let setup = mirroring_npm(1, &upstream).set("webhook.security", receiver.settings());
    let mut cluster = setup.start().await;
    let admin = cluster.admin();
    cluster.use_version(&bad).await;
    let status = async |package| admin.get(&npm_tarball_path(package)).await.status;

    let file = worm(&cluster, 0..1_000, "npm/@acme/ui@1.0.0");
    let deny = ["policy", "deny", "--file", &file, "--reason", "SEC-77"];
    let sequence = admin.sequence().await;
    let error = cluster.cli(&deny).fails().await;
    assert!(error.contains("@acme/ui"), "{error}");
    assert_eq!(admin.sequence().await, sequence);

    let earlier = ["policy", "deny", "npm/kit@2.0.1", "--reason", "SEC-1"];
    cluster.cli(&earlier).ok().await;
    // This much of the list has arrived before an interruption.
    worm(&cluster, 0..2_000, "");
    cluster.cli(&deny).ok().await;
    let known = admin.get(&Npm.path("kit")).await.expect_ok("a list");
    let count = amount(6_000, 50_000);
    worm(&cluster, 0..count - 1, "npm/kit@1.0.1");
    let denied = cluster.cli(&deny).ok().await;
    assert_eq!(denied.trim(), format!("denied: {count}, of which new: {}", count - 2_000));
    assert_eq!([status(&good).await, status(&bad).await], [200, 403]);
    let listed = Npm.get_again(&admin, &known, "kit").await;
    assert_eq!(Npm.versions(&listed.expect_ok("a list").json()), ["1.0.0"]);
    wait_until("the webhook names the version in use", async || {
        let messages = Value::from(receiver.accepted()).to_string();
        messages.contains("npm/kit@1.0.1 denied")
    })
    .await;

    // Without `keeps_denials`, a program reads and replaces everything.
    let mut policy = admin.get("/api/v1/policy").await.json();
    let rules = policy["rule"].as_array_mut().expect("rules");
    assert_eq!(rules.len(), count + 3);
    rules.retain(|rule| rule["name"] != "npm/worm-0@1.0.0 denied");
    rules.push(json!({"name": "npm/kit denied", "deny": {"upstream": "npm", "crate": "kit"}}));
    let body = Some(policy.to_string().into());
    admin.send(Method::PUT, "/api/v1/policy", body).await.expect_ok("a policy with all denials");
    assert_eq!(status(&good).await, 403);
    cluster.cli("policy deny npm/kit --undo").ok().await;

    cluster.apply_policy("rule = []", &[]).await;
    cluster.nodes[0].stop().await;
    cluster.nodes[0].verify_derived_data("with many denials").await;
    cluster.nodes[0].start_and_wait().await;
    assert_eq!([status(&good).await, status(&bad).await], [200, 403]);

    let undo = [&deny[..], &["--undo"]].concat();
    let undone = cluster.cli(&undo).ok().await;
    assert_eq!(undone.trim(), format!("ended: {}, not denied for this reason: 2", count - 2));
    assert_eq!(status(&bad).await, 200);
    let left = admin.get("/api/v1/policy").await.json();
    assert_eq!(left["rule"].as_array().map(Vec::len), Some(1));
    assert_eq!(left["rule"][0]["reason"], "SEC-1");
}
