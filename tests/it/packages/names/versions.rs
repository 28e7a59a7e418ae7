//! Checks why a name is refused, in every format.

use cratekeeper_tests::Client;

/// Panics unless the first version is refused with this status and reason.
pub(super) async fn refused(client: &Client, id: &str, status: u16, reason: &str) {
    let answer = client.publish_version(id, "1.0.0").await;
    assert_eq!(answer.status, status, "{id}: {}", answer.text());
    assert!(answer.text().contains(reason), "{id}: {}", answer.text());
}
