//! The memory budget and the allocator of the real program.

use cratekeeper_tests::{Cli, Package, Setup, cratekeeper, wait_for};
use serde_json::Value;

const MIB: i64 = 1 << 20;

#[tokio::test(flavor = "multi_thread")]
async fn the_configured_budget_sizes_the_caches_on_one_node() {
    let setup = Setup::nodes(1)
        .set("log.format", "json")
        .set("node.memory_bytes", 768 * MIB)
        .set("node.index_cache_bytes", 136 * MIB);
    let cluster = setup.start().await;
    let frame = Package::new("small", "1.0.0").frame();
    cluster.admin().publish_frame(frame).await.expect_ok("a publish");

    let line = wait_for("the line about the budget", async || {
        let log = cluster.nodes[0].said();
        let mut lines = log.lines().filter_map(|line| serde_json::from_str(line).ok());
        lines.find(|line: &Value| line["message"] == "memory budget")
    })
    .await;
    assert_eq!(line["cache_bytes"], 200 * MIB);
    assert_eq!(line["database_bytes"], 96 * MIB);
}

/// glibc 2.44 does this.
#[tokio::test]
async fn a_library_may_free_null_before_the_program_starts() {
    let directory = tempfile::tempdir().unwrap();
    let source = "void free(void *); __attribute__((constructor)) void early(void) { free(0); }";
    std::fs::write(directory.path().join("early.c"), source).unwrap();
    let mut compiler = std::process::Command::new("cc");
    compiler.args(["-fno-builtin", "-shared", "-fPIC", "early.c", "-o", "early.so"]);
    assert!(compiler.current_dir(&directory).status().unwrap().success());

    let library = directory.path().join("early.so");
    Cli::of(cratekeeper()).arg("--version").env("LD_PRELOAD", library).ok().await;
}
