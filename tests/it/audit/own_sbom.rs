//! The SBOM and the notices that are shipped with the program.

use std::fs;

use cratekeeper_tests::{Cli, Setup, workspace};

#[tokio::test(flavor = "multi_thread")]
async fn audit_checks_all_crates_of_the_program() {
    let cluster = Setup::nodes(1).start_with(|it| it.advise("hex", "patched = []")).await;
    let folder = cluster.scratch.path().join("licenses");
    Cli::of(workspace().join("scripts/write-licenses")).arg(&folder).ok().await;

    let sbom = folder.join("cratekeeper.cdx.json");
    let report = cluster.cli("audit").arg(&sbom).ok().await;
    assert!(report.contains("TEST-hex") && !report.contains("not checked"), "{report}");

    // Public crates can have the names of ours, and the tests are not shipped.
    let list = fs::read_to_string(sbom).unwrap();
    assert!(!list.contains("cargo/cratekeeper") && !list.contains("cargo/insta@"));

    let notices = fs::read(folder.join("LICENSE-THIRD-PARTY")).unwrap();
    let notices = String::from_utf8_lossy(&notices);
    for part in ["\nopenraft ", "The LevelDB Authors", "Mozilla Public License"] {
        assert!(notices.contains(part), "{part}");
    }
}
