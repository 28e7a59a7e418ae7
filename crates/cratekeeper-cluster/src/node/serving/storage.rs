//! The one task that observes blob storage for `ServingState`. Its probes run concurrently, so that a write that hangs delays no read.

mod claim;
mod comparison;

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use tokio::time::{sleep, timeout};

use crate::api::RecordFuture;
use crate::node::Node;
use crate::node::integrity::older_copies::{Recorder, keep_recording};

/// Blob storage that is only slow is not a fault.
const READ_TIMEOUT: Duration = Duration::from_secs(10);
/// A write to a directory needs two syncs, which can take five seconds each on a disk that is only slow.
const WRITE_TIMEOUT: Duration = Duration::from_secs(15);
/// Replaces both before Raft runs, because an outage must not keep a node from starting.
const START_TIMEOUT: Duration = Duration::from_secs(2);
/// After this time, a read is sent a second time. Otherwise, one lost request would interrupt reads without a quorum.
const REPEAT_AFTER: Duration = Duration::from_secs(3);
const UPLOAD_TEST_INTERVAL: Duration = Duration::from_secs(5);
/// Every sixth test is due even without a failure.
const UPLOAD_TESTS_PER_ROUND: u64 = 6;

/// Runs until the node stops.
pub(crate) async fn observe(node: Arc<Node>, recorder: Recorder) {
    let Some(member) = node.member() else { return };
    let probes = async {
        tokio::join!(
            claim::keep_reading(&node, member),
            keep_recording(&node, member, recorder),
            comparison::keep_comparing(&node, member),
            keep_testing_uploads(&node),
        )
    };
    node.stopping.run_until_cancelled(Box::pin(probes)).await;
}

async fn keep_testing_uploads(node: &Node) {
    for round in (1..=UPLOAD_TESTS_PER_ROUND).cycle() {
        sleep(UPLOAD_TEST_INTERVAL).await;
        let is_due = round == UPLOAD_TESTS_PER_ROUND && node.readiness().ready;
        node.options.tarball_store.test_uploads(is_due).await;
    }
}

/// All errors are messages for the operator.
impl Node {
    /// Every read of an observation goes through this.
    pub(crate) async fn read_storage<T>(
        &self,
        read: impl Fn() -> RecordFuture<T>,
    ) -> Result<T, String> {
        let again = async {
            sleep(REPEAT_AFTER).await;
            read().await
        };
        let first = async {
            tokio::select! {
                biased;
                answer = read() => answer,
                answer = again => answer,
            }
        };
        within(self.storage_timeout(READ_TIMEOUT), first).await
    }

    pub(crate) async fn read_record(&self, name: &str) -> Result<Option<Bytes>, String> {
        self.read_storage(|| (self.options.records.read)(name.to_owned())).await
    }

    pub(crate) async fn write_record(&self, name: &str, text: String) -> Result<(), String> {
        let write = (self.options.records.write)(name.to_owned(), text.into());
        within(self.storage_timeout(WRITE_TIMEOUT), write).await
    }

    fn storage_timeout(&self, while_running: Duration) -> Duration {
        if self.member().is_some() { while_running } else { START_TIMEOUT }
    }
}

pub(super) async fn within<T>(
    limit: Duration,
    call: impl Future<Output = Result<T, String>>,
) -> Result<T, String> {
    let answer = timeout(limit, call).await;
    answer.unwrap_or_else(|_| Err("the blob storage did not respond in time".to_owned()))
}
