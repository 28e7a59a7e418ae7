//! An import copies all that it can, and does not succeed while something stays behind.

use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};

use cratekeeper_domain::Format;
use cratekeeper_tests::recorded_registries::{Product, RecordedRegistry, Role};
use cratekeeper_tests::{
    Balancer, Cluster, MavenUpstream, NpmPackage, NpmUpstream, Reply, ScriptedServer, Wheel,
    serving_all_formats, zip,
};
use reqwest::Method;
use serde_json::json;

use super::selection::import;
use super::stage::{command, problems, report, run, write};

async fn nexus(repositories: &[(&str, Format)]) -> RecordedRegistry {
    let old = RecordedRegistry::start(Product::Nexus).await;
    for &(name, format) in repositories {
        old.add_repository(name, format, Role::Hosted);
    }
    old
}

async fn start(namespace: &str) -> Cluster {
    let cluster = serving_all_formats(1).start().await;
    cluster.cli("namespace claim").arg(namespace).ok().await;
    cluster
}

#[tokio::test(flavor = "multi_thread")]
async fn one_bad_file_does_not_keep_out_the_others() {
    let cluster = start("pypi:acme-*").await;
    let old = nexus(&[("pypi", Format::Pypi)]).await;
    let wheel = || Wheel::new("acme-kit", "1.0");
    old.add_wheel("pypi", &wheel());
    let broken = old.add_wheel("pypi", &wheel().tag("cp312-cp312-linux_x86_64"));
    old.add_file("pypi", &broken, "no archive");

    let before = import(&cluster, &old, &["--check"]).await;
    let expected = ["refused pypi:acme-kit 1.0", "missing pypi:acme-kit 1.0"];
    assert_eq!(problems(&before), expected, "{before:#}");
    let copied = import(&cluster, &old, &[]).await;
    assert_eq!(problems(&copied), expected[..1], "{copied:#}");
    assert_eq!(copied["same"], 1);
    assert_eq!(import(&cluster, &old, &["--check"]).await["complete"], true);
}

#[tokio::test(flavor = "multi_thread")]
async fn versions_and_packages_that_stay_behind_fail_an_import() {
    let cluster = start("npm:@acme").await;
    let old = nexus(&[("npm", Format::Npm)]).await;
    for (name, version) in [("@acme/ui", "1.0.0"), ("@acme/ui", "1.x"), ("@Shop/ui", "1.0.0")] {
        old.add_npm("npm", &NpmPackage::new(name, version));
    }
    let expected = ["refused npm:@Shop/ui", "refused npm:@acme/ui 1.x"];
    for (options, is_complete) in [(&[][..], false), (&["--check"], true)] {
        let report = import(&cluster, &old, options).await;
        assert_eq!(report["complete"], is_complete, "{report:#}");
        assert_eq!(problems(&report), expected, "{report:#}");
    }
    let lock = "lockfileVersion: '9.0'\npackages:\n  '@Shop/ui@1.0.0':\n";
    write(&cluster, "pnpm-lock.yaml", lock);
    let needed = import(&cluster, &old, &["--check", "pnpm-lock.yaml"]).await;
    assert_eq!(problems(&needed)[2..], ["locked npm:@Shop/ui 1.0.0"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn replaced_files_of_snapshots_are_copied_again() {
    let cluster = start("maven:com.acme").await;
    let jar = |day: u8| zip(&[("day.txt", &day.to_string())]);
    let today = Arc::new(AtomicU8::new(1));
    let seen = Arc::clone(&today);
    let old = ScriptedServer::start(move |target| {
        let path = "/com/acme/kit/1-SNAPSHOT/kit-1-SNAPSHOT.jar";
        let next = path.strip_prefix(target)?.split_inclusive('/').next();
        let day = seen.load(Ordering::SeqCst);
        let weekday = ["Wed", "Thu"][usize::from(day) - 1];
        Some(match next {
            Some(name) => Reply::body(format!(
                "<html><h1>Index of /</h1><a href=\"{name}\">{name}</a></html>"
            ))
            .header("content-type", "text/html"),
            None => Reply::body(jar(day))
                .header("last-modified", &format!("{weekday}, 0{day} Jan 2020 03:04:05 GMT")),
        })
    })
    .await;
    let source = format!("maven+{}", old.url());
    for (day, files) in [(1, 1), (1, 0), (2, 1)] {
        today.store(day, Ordering::SeqCst);
        let report = report(command(&cluster, &[&source])).await;
        assert_eq!(report["problems"], json!([]));
        assert_eq!(report["copied"]["files"], files, "day {day}");
        let path = "/maven/com/acme/kit/1-SNAPSHOT/kit-1-SNAPSHOT.jar";
        assert_eq!(cluster.admin().get(path).await.body, jar(day));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn forks_cannot_hide_behind_a_public_copy() {
    let (npm, maven) = (NpmUpstream::start().await, MavenUpstream::start().await);
    let old = nexus(&[("a", Format::Npm), ("b", Format::Npm), ("maven", Format::Maven)]).await;
    let ms = NpmPackage::new("ms", "1.0.0");
    npm.add(&ms);
    old.add_npm("a", &ms);
    old.add_npm("b", &ms.file("fix.js", ""));
    let debug = NpmPackage::new("debug", "1.0.0");
    npm.add(&debug);
    old.add_npm("a", &debug);
    old.add_npm("a", &NpmPackage::new("debug", "1.x"));
    // Someone has patched the file, and left its checksum.
    maven.publish("org.example:kit:1.0", &[]);
    let path = MavenUpstream::path("org.example:kit:1.0", ".jar");
    old.add_file("maven", &path[1..], maven.files.read(&path).expect("a public file"));
    old.change("maven", &path[1..], |file| file.served = Some(zip(&[("fix", "")]).into()));
    let setup = serving_all_formats(1)
        .set("upstream.npm", npm.settings())
        .set("upstream.maven", maven.settings());
    let cluster = setup.start().await;

    let report = import(&cluster, &old, &["--dry-run", "--compare-upstream"]).await;
    let expected =
        ["fork maven:org.example:kit", "fork npm:debug", "fork npm:ms", "conflict npm:ms 1.0.0"];
    assert_eq!(problems(&report), expected, "{report:#}");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_import_does_not_compare_this_registry_with_itself() {
    let addresses = |cluster: &Cluster| {
        let port = cluster.nodes[0].http.port();
        ["npm+http://localhost:PORT/", "maven+http://localhost:PORT/repository/maven/"]
            .map(|it| it.replace("PORT", &port.to_string()))
    };
    let switch = |cluster: &mut Cluster| {
        let old = addresses(cluster).to_vec();
        cluster.nodes[0].set("registry.old_addresses", old);
    };
    let setup = serving_all_formats(1);
    let cluster = setup.start_with(switch).await;
    for source in addresses(&cluster) {
        let refused = run(command(&cluster, &[&source, "--check"])).await;
        assert!(!refused.success);
        refused.says(&["already leads to"]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_import_recognizes_this_registry_behind_a_proxy_with_its_own_request_ids() {
    // The index is readable without a token, as with one that this registry accepts.
    let cluster = serving_all_formats(1).public().start().await;
    let rule = "http-response set-header x-request-id %[uuid]";
    let proxy = Balancer::with_rule(rule, &cluster.scratch, &cluster.nodes[0]).await;
    let Some(proxy) = proxy else { return };

    for source in ["sparse+URL/index/", "npm+URL/npm/"] {
        let source = source.replace("URL", &proxy.url());
        let refused = run(command(&cluster, &[&source, "--check"])).await;
        assert!(!refused.success, "{source}");
        refused.says(&["already leads to"]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_file_that_cannot_be_read_is_not_a_fork() {
    let maven = MavenUpstream::start().await;
    maven.publish("org.example:kit:1.0", &[]);
    let old = ScriptedServer::start(|target| {
        let path = "/org/example/kit/1.0/kit-1.0.jar";
        let next = path.strip_prefix(target)?.split_inclusive('/').next();
        Some(match next {
            Some(name) => Reply::body(format!("Index of /<a href=\"{name}\">{name}</a>")),
            None => Reply::status(403),
        })
    })
    .await;
    let setup = serving_all_formats(1).set("upstream.maven", maven.settings());
    let cluster = setup.start().await;
    let source = format!("maven+{}", old.url());
    let report = report(command(&cluster, &[&source, "--dry-run", "--compare-upstream"])).await;
    assert_eq!(problems(&report), ["unclaimed maven:org.example:kit"]);
    assert_eq!(report["claims"], json!([]));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_old_registry_does_not_prove_that_a_package_is_public() {
    let old = NpmUpstream::start().await;
    old.add(&NpmPackage::new("acme-log", "1.0.0"));
    let setup = serving_all_formats(1).set("upstream.npm", old.settings());
    let cluster = setup.start().await;
    write(&cluster, "names", "acme-log");
    let source = format!("npm+{}", old.url());
    let report =
        report(command(&cluster, &[&source, "--names", "names", "--compare-upstream"])).await;
    assert_eq!(problems(&report), ["unclaimed npm:acme-log"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_snapshot_that_was_deployed_here_gets_the_newest_old_builds() {
    let cluster = start("maven:com.acme").await;
    let old = nexus(&[("maven", Format::Maven)]).await;
    let stem = |build: u8| format!("com/acme/kit/1-SNAPSHOT/kit-1-20200101.10{build}00-{build}");
    // They do not fit into one request.
    for build in 10..40 {
        for ending in [".jar", "-sources.jar", "-javadoc.jar", "-tests.jar"] {
            old.add_file("maven", &(stem(build) + ending), "classes");
        }
    }
    let admin = cluster.admin();
    let jar = |build| format!("/maven/{}.jar", stem(build));
    admin.send(Method::PUT, &jar(50), Some("new".into())).await.expect_status(201);

    for options in [&["--owner", "admin"][..], &["--check"]] {
        let report = import(&cluster, &old, options).await;
        assert_eq!(problems(&report), ["skipped maven:com.acme:kit 1-SNAPSHOT"]);
    }
    for (build, status) in [(39, 200), (26, 200), (25, 404)] {
        assert_eq!(admin.get(&jar(build)).await.status, status, "{build}");
    }
}
