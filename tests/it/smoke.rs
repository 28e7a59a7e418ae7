//! `cratekeeper smoke` reports whether a registry works, whichever server delivers the tarballs.

use cratekeeper_tests::{S3Server, Scratch, Setup};

#[tokio::test(flavor = "multi_thread")]
async fn smoke_publishes_fetches_and_yanks_on_any_node() {
    let cluster = Setup::nodes(3).balanced().start().await;
    for _ in 0..3 {
        let said = cluster.cli("smoke").ok().await;
        let steps: Vec<&str> =
            said.lines().filter_map(|line| line.split_whitespace().next()).collect();
        assert_eq!(steps, ["published", "indexed", "downloaded", "yanked"]);
    }
    let lines = cluster.admin().index_lines("cratekeeper-smoke-test").await;
    assert_eq!(lines.len(), 3);
    assert!(lines.iter().all(|line| line["yanked"] == true));
}

#[tokio::test(flavor = "multi_thread")]
async fn smoke_follows_a_download_into_the_bucket() {
    let scratch = Scratch::new();
    let s3 = S3Server::start(&scratch).await;
    let store = s3.store();
    let setup = Setup::nodes(1).store(store).set("tarballs.redirect_seconds", 60);
    let cluster = setup.start_in(scratch).await;
    let said = cluster.cli("smoke --crate another-name").ok().await;
    assert!(said.contains("published  another-name 0.0."), "{said}");
    assert!(said.contains("downloaded the same bytes"), "{said}");
}
