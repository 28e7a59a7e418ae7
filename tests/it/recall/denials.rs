//! `policy deny` stops a version in the minutes before any advisory names it.

use cratekeeper_tests::{Package, PypiUpstream, PythonFile, Upstream, Wheel};

use super::{Company, Services, recall};
use crate::mirror;
use crate::public::{apply, nodes, tarball_path};
use crate::public_python::{list, mirroring_python};

#[tokio::test(flavor = "multi_thread")]
async fn a_denial_outlasts_new_policies_and_general_exceptions() {
    let (services, crates) = (Services::start().await, Upstream::start().await);
    crates.add(&Package::new("ring", "1.0.0"));
    let setup = services
        .setup(3)
        .set("upstream.crates-io", crates.settings());
    let company = Company::with(setup.start().await, services).await;
    let (cluster, admin) = (&company.cluster, company.cluster.admin());
    let name = "@a-scope-with-a-long-name/and-a-package-with-a-long-name";
    let [bad, good] = ["4.4.2", "4.4.1"].map(|version| company.public(name, version));
    company.download(&admin, &bad).await;
    let (package, version) = (format!("npm/{name}"), format!("npm/{name}@4.4.2"));
    let allow = ["policy", "allow", &package, "--reason", "we trust them"];
    cluster.command(&allow).await;

    let both = ["policy", "deny", &version, "crates-io/ring@1.0.0"];
    let deny = [&both[..], &["--reason", "SEC-77"]].concat();
    cluster.command(&deny).await;
    cluster.command(&deny).await;
    apply(cluster, "rule = []", &[]).await;
    cluster.command(&["policy", "disallow", &package]).await;
    cluster.command(&allow).await;
    let denied = [tarball_path(&bad), mirror::tarball_path("ring", "1.0.0")];
    for node in nodes(cluster) {
        for path in &denied {
            let refusal = node.get(path).await;
            assert_eq!(refusal.status, 403, "{path}");
            assert!(refusal.text().contains(" denied"), "{}", refusal.text());
        }
        node.get(&tarball_path(&good)).await.expect_ok("another");
    }
    let answer = recall(&admin, &version).await;
    assert_eq!(answer["versions"][0]["rule"], format!("{version} denied"));

    let rule = format!("{version} denied");
    let exception = [
        "policy", "allow", &version, "--rule", &rule, "--reason", "a",
    ];
    cluster.command(&exception).await;
    admin.get(&denied[0]).await.expect_ok("an exception");
    cluster.command(&deny).await;
    assert_eq!(admin.get(&denied[0]).await.status, 403);

    let undo = [&both[..], &["--undo"]].concat();
    cluster.command(&undo).await;
    for path in &denied {
        admin.get(path).await.expect_ok(path);
    }
    let again = cluster.refused_command(&undo).await;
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
    list(&admin, "my-tool").await;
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
        ("pypi/my-tool@2.0.", "invalid range"),
        ("pypi/acme-kit@1.0", "is a private name"),
    ] {
        let error = cluster.refused_command(&deny(target)).await;
        assert!(error.contains(cause), "{error}");
    }
    cluster.command(&deny("pypi/My.Tool@2.0.0")).await;
    assert_eq!(statuses().await, [403, 403, 200]);
    let undo = |target: &'static str| ["policy", "deny", target, "--undo"];
    cluster.refused_command(&undo("pypi/my-tool")).await;
    cluster.command(&undo("pypi/my_tool@2")).await;
    assert_eq!(statuses().await, [200, 200, 200]);
}
