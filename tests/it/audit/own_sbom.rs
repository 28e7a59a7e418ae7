//! The SBOM and the notices that are shipped with the program.

use std::fs;
use std::path::Path;

use cratekeeper_tests::{Scratch, Setup, workspace};
use tokio::process::Command;

const SBOM: &str = "cratekeeper.cdx.json";

#[tokio::test(flavor = "multi_thread")]
async fn audit_checks_all_crates_of_the_program() {
    let cluster = Setup::nodes(1).start_with(|it| it.advise("hex", "patched = []")).await;
    let (list, notices) = write_licenses(cluster.scratch.path(), &[]).await;

    let report = cluster.cli("audit").arg(cluster.scratch.path().join(SBOM)).ok().await;
    let count = format!("{} packages", list.matches("\"library\"").count());
    assert!(report.contains("TEST-hex") && report.contains(&count), "{count}: {report}");
    assert!(!report.to_lowercase().contains("not checked"), "{report}");

    // Public crates can have the names of ours. Tests and macros are not shipped.
    for name in ["cratekeeper", "insta@", "syn@"] {
        assert!(!list.contains(&format!("cargo/{name}")), "{name}");
    }
    for part in ["The LevelDB Authors", "Facebook, Inc.", "xxHash", "Ethiraric", "Mozilla Public"] {
        assert!(notices.contains(part), "{part}");
    }
    assert!(!notices.contains("AFFERO"), "the program has no code under this license");
}

#[tokio::test]
async fn the_files_of_the_cli_omit_the_crates_of_nodes() {
    let scratch = Scratch::new();
    let (list, notices) = write_licenses(scratch.path(), &["--no-default-features"]).await;

    for text in [list, notices] {
        assert!(text.contains("reqwest") && !text.contains("rocksdb"));
    }
}

/// Returns the SBOM and the notices.
async fn write_licenses(folder: &Path, options: &[&str]) -> (String, String) {
    // cargo may download crates, so the script needs the developer's proxy, which `Cli` removes.
    let mut script = Command::new(workspace().join("scripts/write-licenses"));
    // Many CI jobs set this variable.
    script.arg(folder).args(options).env("CARGO_TERM_COLOR", "always");
    let output = script.output().await.expect("the script starts");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));

    let read =
        |name| String::from_utf8_lossy(&fs::read(folder.join(name)).expect(name)).into_owned();
    (read(SBOM), read("LICENSE-THIRD-PARTY"))
}
