//! Tests of the version log, with a real node.

use cratekeeper_domain::{CanonicalName, Version};
use cratekeeper_state::Database;

use crate::access_tests::publish;
use crate::cluster_tests::{Place, administrator, until};

#[tokio::test(flavor = "multi_thread")]
async fn a_node_reads_the_version_log_after_its_start() {
    let place = Place::for_nodes(1);
    let node = place.start(0).await;
    // Their rows are in another order. The log of this process gets them from new events.
    for name in ["sprockets", "gears"] {
        let state = node.node.state();
        state.version_log.lock().catch_up(&state.live()).expect("reads");
        let published = publish(&node, &administrator(), name, &[]).await;
        published.expect("published");
    }
    let head = {
        let state = node.node.state();
        let mut log = state.version_log.lock();
        log.catch_up(&state.live()).expect("reads");
        log.head()
    };
    node.shutdown().await;
    drop(node);
    let state = place.data_dir(0).join("state/gen-000001");
    until(|| Database::open(&state).is_ok()).await;

    let node = place.start(0).await;
    let name = CanonicalName::parse("gears").expect("a name");
    let version = Version::parse("1.0.0").expect("a version");
    let entry = node.read().log_entry(&name, &version).expect("reads");
    let entry = entry.expect("the version is published");
    assert_eq!(entry.by.as_deref(), Some("admin"));
    // No client asks for the log.
    until(|| node.log_number(&entry) == Some(2)).await;

    let state = node.node.state();
    let mut log = state.version_log.lock();
    let before = std::mem::take(&mut *log);
    assert_eq!(before.head(), head);
    // Each step reads one event. Those that publish no version are never read.
    for _ in 0..2 {
        log.catch_up_by(&state.live(), 1).expect("reads");
    }
    assert_eq!(log.head(), head);
}
