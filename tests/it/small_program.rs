//! The program without a node, built as CI jobs install it.

use cratekeeper_tests::{Outcome, Setup, small_cratekeeper};

use crate::verify::Project;

#[tokio::test(flavor = "multi_thread")]
async fn it_calls_a_registry_and_says_that_it_has_no_node() {
    let program = small_cratekeeper();
    let cluster = Setup::nodes(1).start().await;
    let project = Project::new(&cluster).await;
    let run = async |arguments: &[&str]| -> Outcome {
        cluster.cli_of(&program, arguments).current_dir(&project.directory).run().await
    };

    let verified = run(&["verify", "--save"]).await;
    assert!(verified.success, "{}", verified.stderr);
    assert!(verified.stdout.contains("2 versions are exactly as published."));

    let version = run(&["--version"]).await.stdout;
    assert!(version.ends_with(" without node\n"), "{version}");
    let refused = run(&["backup", "create", "--to", "backup"]).await;
    assert!(!refused.success);
    assert!(refused.stderr.contains("has no node"), "{}", refused.stderr);
}
