//! Prefetching: the mirror stores what lock files need before anyone builds with them.

use cratekeeper_tests::{Package, Reply, Upstream, mirroring_crates};

use super::{cargo_with_mirror, locked_project};

#[tokio::test(flavor = "multi_thread")]
async fn an_interrupted_prefetch_can_run_again() {
    let upstream = Upstream::start().await;
    let cluster = mirroring_crates(1, &upstream).start().await;
    let cargo = cargo_with_mirror(&cluster, "developer", &cluster.public_url);
    let mut command = vec!["upstream".to_owned(), "prefetch".to_owned()];
    for name in ["first-crate", "second-crate", "late-crate"] {
        let package = Package::new(name, "1.0.0");
        upstream.add(&package);
        let project = locked_project(&cargo, &package);
        command.push(project.join("Cargo.lock").display().to_string());
    }
    let command: Vec<&str> = command.iter().map(String::as_str).collect();

    upstream.reply("/crates/late-crate/", Reply::status(500));
    let refused = cluster.cli(&command).fails().await;
    let reason = "crates-io/late-crate@1.0.0: cannot get late-crate 1.0.0 from crates-io";
    assert!(refused.contains(reason), "{refused}");
    upstream.recover();
    let stored = cluster.cli(&command).ok().await;
    assert!(stored.contains("stored tarballs: 3 of 3"), "{stored}");
    let requests = upstream.requests();
    let first = |path: &str| path.starts_with("/crates/first-crate/");
    let first = requests.iter().filter(|request| first(&request.path));
    assert_eq!(first.count(), 1, "a stored tarball was fetched again");

    // Everything is there, so the builds need no upstream.
    upstream.reply("/", Reply::status(500));
    let project = cargo.place("uses-late-crate");
    cargo.ok(&project, &["fetch", "--locked"]).await;
}
