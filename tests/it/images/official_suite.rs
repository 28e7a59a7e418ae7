//! The official conformance suite for registries of container images.

use cratekeeper_tests::{
    Cluster, S3Server, Scratch, figure, prove_time, require_tool, serving_images,
};
use serde_json::Value;
use tokio::process::Command;

/// Numbers of operations and of kinds of content in the results. The suite leaves out what it could not test at all.
const OPERATIONS: usize = 28;
const CONTENTS: usize = 24;
/// The only kind of content that the registry refuses: indexes whose parts are missing. The suite does not test it by default.
const REFUSED: &str = "Sparse Manifests";

#[tokio::test(flavor = "multi_thread")]
async fn the_official_suite_passes_completely_on_one_node() {
    let scratch = Scratch::new();
    let s3 = S3Server::start(&scratch).await;
    let setup = serving_images(1).store(s3.store());
    run(&setup.start_in(scratch).await, "on S3").await;
    if prove_time().is_some() {
        let cluster = serving_images(1).start().await;
        run(&cluster, "on a directory").await;
    }
}

/// The balancer sends each request to another node.
#[tokio::test(flavor = "multi_thread")]
async fn the_official_suite_passes_completely_on_three_nodes() {
    let setup = serving_images(3).balanced();
    let cluster = setup.start().await;
    run(&cluster, "on three nodes with a directory").await;
    drop(cluster);
    if prove_time().is_some() {
        let scratch = Scratch::new();
        let s3 = S3Server::start(&scratch).await;
        let setup = serving_images(3).balanced().store(s3.store());
        let cluster = setup.start_in(scratch).await;
        run(&cluster, "on three nodes with S3").await;
    }
}

async fn run(cluster: &Cluster, place: &str) {
    let what = format!("official suite for images {place}");
    let Some(program) = require_tool("conformance") else { return };
    let admin = cluster.admin();
    let client = admin.publisher_of("suite", &["image:conformance/*"]).await;
    let results = cluster.scratch.path().join("results");
    let host = cluster.public_url.trim_start_matches("http://");
    let output = Command::new(program)
        .env("OCI_REGISTRY", host)
        .env("OCI_TLS", "disabled")
        .env("OCI_USERNAME", "suite")
        .env("OCI_PASSWORD", client.token())
        .env("OCI_VERSION", "dev")
        .env("OCI_RESULTS_DIR", &results)
        .current_dir(cluster.scratch.path())
        .kill_on_drop(true)
        .output()
        .await;
    let output = output.expect("the suite starts");
    // One line for each failed check, with the reason.
    let failures = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{what}: {failures:.20000}");
    let printed = String::from_utf8_lossy(&output.stdout);

    // The suite also succeeds if it skips checks.
    let text = std::fs::read_to_string(results.join("results.yaml"));
    let text = text.unwrap_or_else(|error| panic!("{what} has no results: {error}"));
    let results: Value = serde_saphyr::from_str(&text).expect("the results are YAML");
    for (kind, number) in [("apis", OPERATIONS), ("data", CONTENTS)] {
        let found = results[kind].as_object().expect("a table of results");
        assert_eq!(found.len(), number, "{what}: {kind}: {found:?}");
        for (name, result) in found {
            let expected = if name == REFUSED { "Disabled" } else { "Pass" };
            assert_eq!(result, expected, "{what}: {name}: {printed:.20000}");
        }
    }
    let passed = printed.lines().find_map(|line| {
        let number = line.trim().strip_prefix("Pass..")?;
        number.trim_start_matches(['.', ':', ' ']).parse().ok()
    });
    let passed: usize = passed.expect("the suite counts its checks");
    assert!(passed > 900, "{what}: only {passed} checks: {printed}");
    figure(&what, format!("{passed} checks"));
}
