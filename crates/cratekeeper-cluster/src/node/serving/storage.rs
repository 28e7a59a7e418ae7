//! The one task that observes blob storage for `ServingState`. Its probes run concurrently, so that a write that hangs delays no read.

mod claim;
mod comparison;

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use tokio::time::{Instant, sleep, timeout, timeout_at};

use crate::api::RecordFuture;
use crate::node::Node;
use crate::node::integrity::older_copies::{Recorder, keep_recording};

/// Blob storage that is only slow is not a fault.
const READ_TIMEOUT: Duration = Duration::from_secs(10);
/// A write to a directory needs two syncs, which can take five seconds each on a disk that is only slow.
const WRITE_TIMEOUT: Duration = Duration::from_secs(15);
/// Replaces both before Raft runs, because an outage must not keep a node from starting.
const START_TIMEOUT: Duration = Duration::from_secs(2);
/// An unanswered read is sent again this often. Otherwise, a short hang would interrupt reads without a quorum.
const REPEAT_INTERVAL: Duration = Duration::from_secs(2);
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
        within(self.storage_timeout(READ_TIMEOUT), repeat_until_answered(read)).await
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

/// Returns the first success. An error counts only if no other attempt is pending, because a throttled bucket can reject just the repetition.
async fn repeat_until_answered<T>(read: impl Fn() -> RecordFuture<T>) -> Result<T, String> {
    let mut attempts = FuturesUnordered::new();
    loop {
        attempts.push(read());
        let repeat_at = Instant::now() + REPEAT_INTERVAL;
        while let Ok(Some(answer)) = timeout_at(repeat_at, attempts.next()).await {
            if answer.is_ok() || attempts.is_empty() {
                return answer;
            }
        }
    }
}

pub(super) async fn within<T>(
    limit: Duration,
    call: impl Future<Output = Result<T, String>>,
) -> Result<T, String> {
    let answer = timeout(limit, call).await;
    answer.unwrap_or_else(|_| Err("the blob storage did not respond in time".to_owned()))
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    /// `bucket` returns when and how a request is answered that is sent after so many seconds. Returns the result, and its time.
    async fn read_from(bucket: fn(u64) -> (u64, bool)) -> (bool, u64) {
        let began = Instant::now();
        let read = || {
            let (seconds, succeeds) = bucket(began.elapsed().as_secs());
            let answer = succeeds.then_some(()).ok_or_else(|| "rejected".to_owned());
            sleep(Duration::from_secs(seconds)).map(|()| answer).boxed()
        };
        let result = within(READ_TIMEOUT, repeat_until_answered(read)).await;
        (result.is_ok(), began.elapsed().as_secs())
    }

    #[tokio::test(start_paused = true)]
    async fn a_read_succeeds_soon_after_a_hang() {
        assert_eq!(read_from(|sent| (if sent < 7 { 60 } else { 0 }, true)).await, (true, 8));
        assert_eq!(read_from(|_| (60, true)).await, (false, 10));
    }

    #[tokio::test(start_paused = true)]
    async fn a_rejected_repetition_does_not_discard_a_slow_answer() {
        assert_eq!(
            read_from(|sent| if sent == 0 { (5, true) } else { (0, false) }).await,
            (true, 5)
        );
        assert_eq!(read_from(|_| (1, false)).await, (false, 1));
    }
}
