//! A recall finds a version under all its spellings, and warns if the records may have it under another name.

use cratekeeper_domain::limits::SNAPSHOT_BUILDS_MAX;
use cratekeeper_tests::{
    MavenUpstream, NpmPackage, Package, PypiUpstream, Upstream, Wheel, avoid_midnight,
    mirrored_crate_path, small_image,
};
use reqwest::Method;
use serde_json::{Value, json};

use super::withdrawal::{recall_at, run};
use super::{Company, Services, listed, recall, warnings};
use crate::public_python::file_path;

const AUDIT: &str = "/npm/-/npm/v1/security/advisories/bulk";

#[tokio::test(flavor = "multi_thread")]
async fn python_versions_and_crates_are_found_in_any_spelling() {
    let (services, pypi) = (Services::start().await, PypiUpstream::start().await);
    let crates = Upstream::start().await;
    let setup = (services.setup(1).set("upstream.pypi", pypi.settings()))
        .set("upstream.crates-io", crates.settings());
    let company = Company::with(setup.start().await, services).await;
    let (admin, job) =
        (company.cluster.admin(), |name: &str| company.job(&format!("gitlab:shop/{name}")));
    let wheels = [("plain", "2.0"), ("cpu", "2.0+cpu"), ("fixed", "2.0.1")];
    for (_, version) in wheels {
        pypi.add(&Wheel::new("my-tool", version));
    }
    for (name, version) in wheels {
        let path = file_path(&admin, &Wheel::new("my-tool", version)).await;
        job(name).get(&path).await.expect_ok(&path);
    }
    crates.add(&Package::new("Curl-Sys", "0.4.1+curl-8.1"));
    let path = mirrored_crate_path("Curl-Sys", "0.4.1+curl-8.1");
    job("rust").get(&path).await.expect_ok(&path);
    admin.recorded("public_file_used", 3).await;
    admin.recorded("version_used", 1).await;
    for (seed, name) in (1..).zip(["plain", "cpu", "fixed", "rust"]) {
        let image = job(name).image(&format!("shop/{name}"));
        image.push("1", &small_image(seed)).await;
    }

    for version in ["0.4.1", "0.4.1%2Bcurl-8.1"] {
        let answer = recall(&admin, &format!("crates-io/CURL-sys@{version}")).await;
        assert_eq!(answer["projects"], json!(["gitlab:shop/rust"]), "{answer}");
        assert_eq!(listed(&answer, "releases"), ["image:shop/rust 1 same_day"]);
        assert_eq!(answer["warnings"], json!([]));
    }
    let both = ["image:shop/cpu 1 same_day", "image:shop/plain 1 same_day"];
    for (asked, expected) in [
        ("pypi/my-tool@2.0%2Bcpu", &both[..1]),
        ("pypi/My.Tool@2.0.0", &both[..]),
        ("pypi/my_tool@2", &both[..]),
    ] {
        let answer = recall(&admin, asked).await;
        assert_eq!(listed(&answer, "releases"), expected, "{answer}");
        let unknown = ["image:shop/rust 1 no_downloads"];
        assert_eq!(listed(&answer, "unknown"), unknown);
        assert_eq!(answer["warnings"], json!([]));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn names_of_another_ecosystem_are_found_or_cause_a_warning() {
    let (services, pypi) = (Services::start().await, PypiUpstream::start().await);
    let setup = services.setup(1).set("upstream.pypi", pypi.settings());
    let company = Company::with(setup.start().await, services).await;
    let (cluster, admin) = (&company.cluster, company.cluster.admin());
    let (web, wheel) = (company.job("gitlab:shop/web"), Wheel::new("fast-llm", "1.82.7"));
    pypi.add(&wheel);
    let path = file_path(&admin, &wheel).await;
    company.job("gitlab:shop/chat").get(&path).await.expect_ok(&path);
    company.download(&web, &company.public("tinted", "4.4.2")).await;
    admin.recorded("public_file_used", 2).await;
    let own = NpmPackage::new("@acme/ui", "1.0.0");
    web.publish(&own).await.expect_ok("a package");

    let list =
        "pypi:fast-llm:1.82.7\nnpm:tinted@4.4.2\nnpm:@acme/ui@1.0.0\ncomposer:kit/lang:1.0\n";
    std::fs::write(cluster.scratch.path().join("list"), list).expect("a list");
    let outcome = run(recall_at(cluster, 0, "--file list --json")).await;
    let answer: Value = serde_json::from_str(&outcome.stdout).expect(&outcome.stderr);
    assert_eq!(answer["projects"], json!(["gitlab:shop/chat", "gitlab:shop/web"]));
    assert_eq!(warnings(&answer, "unknown_version"), "");
    for part in ["Read 3 versions", "Private: 1 package (npm:@acme/ui)", "(kit/lang)"] {
        assert!(outcome.stderr.contains(part), "{}", outcome.stderr);
    }

    for (asked, meant) in [
        ("npm/fast-llm@1.82.7", "pypi/fast-llm@1.82.7"),
        ("pypi:fast-llm", "pypi/fast-llm@1.82.7"),
        ("npm:tinted@4.4.2", "npm/tinted@4.4.2"),
    ] {
        let warning = warnings(&recall(&admin, asked).await, "other_name");
        assert!(warning.contains(meant), "{asked}: {warning}");
    }
    let unrelated = recall(&admin, "npm/fast-llm@2.0.0").await;
    assert_eq!(warnings(&unrelated, "other_name"), "");
}

#[tokio::test(flavor = "multi_thread")]
async fn other_names_of_a_version_cause_a_warning() {
    let services = Services::start().await;
    let cluster = services.setup(1).start().await;
    let mut company = Company::with(cluster, services).await;
    let (admin, job) = (company.cluster.admin(), company.job("gitlab:shop/api"));
    let (first, image) = (small_image(1), job.image("shop/base"));
    image.push("latest", &first).await;
    let unmoved = recall(&admin, "image:shop/base@latest").await;
    image.push("latest", &small_image(2)).await;
    let moved = recall(&admin, "image:shop/base@latest").await;

    let own = NpmPackage::new("@acme/ui", "1.0.0");
    job.publish(&own).await.expect_ok("a package");
    // The job has got the package of a stranger from the public registry.
    let lock_file = json!({"@acme/ui": ["99.0.0"]});
    job.post(AUDIT, &lock_file).await.expect_ok("an audit");
    let as_public = recall(&admin, "npm/@acme/ui@99.0.0").await;
    let as_own = recall(&admin, "npm:@acme/ui@99.0.0").await;

    let debug = company.public("debug", "4.4.2");
    company.download(&job, &debug).await;
    let (node, services) = (&mut company.cluster.nodes[0], &company.services);
    node.stop().await;
    node.unset("issuer.gitlab");
    node.set("issuer.ci", services.gitlab.issuer_settings());
    node.start_and_wait().await;
    let of_issuer = recall(&admin, "npm/debug@4.4.2").await;
    node.stop().await;
    node.unset("upstream.npm");
    node.set("upstream.npmjs", services.npm.settings());
    node.start_and_wait().await;
    let of_upstream = recall(&admin, "npmjs/debug@4.4.2").await;

    let expected = [
        (&moved, format!("image:shop/base@{}", first.digest())),
        (&as_public, "npm:@acme/ui".to_owned()),
        (&of_issuer, "`gitlab`".to_owned()),
        (&of_upstream, "`npm`".to_owned()),
    ];
    let warned = expected.map(|(answer, name)| warnings(answer, "other_name").contains(&name));
    let is_found = as_own["projects"] == json!(["gitlab:shop/api"]);
    assert_eq!((warned, is_found), ([true; 4], true));
    assert_eq!(unmoved["warnings"], json!([]));
    let text = as_own["versions"][0]["text"].to_string();
    assert!(text.contains("from elsewhere"), "{text}");
}

#[tokio::test(flavor = "multi_thread")]
async fn forgotten_builds_of_a_snapshot_count_without_a_hyphen_too() {
    avoid_midnight().await;
    let services = Services::start().await;
    let company = Company::with(services.setup(1).start().await, services).await;
    let (admin, job) = (company.cluster.admin(), company.job("gitlab:shop/web"));
    let deploy = async |build: usize| {
        let path = format!("/maven/com/acme/kit/1.0.SNAPSHOT/kit-1.0.20261222.101500-{build}.pom");
        let pom = MavenUpstream::pom("com.acme:kit:1.0.SNAPSHOT", &[]);
        admin.send(Method::PUT, &path, Some(pom.into())).await.expect_success();
        path
    };

    job.get(&deploy(1).await).await.expect_success();
    job.image("shop/web").push("1", &small_image(1)).await;
    for build in 2..=SNAPSHOT_BUILDS_MAX + 1 {
        deploy(build).await;
    }

    let answer = recall(&admin, "maven:com.acme:kit@1.0.SNAPSHOT").await;
    let expected = ["image:shop/web 1 same_day", "maven:com.acme:kit 1.0.SNAPSHOT recalled"];
    assert_eq!(listed(&answer, "releases"), expected, "{answer}");
}
