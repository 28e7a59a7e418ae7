//! Finds out whether a living cluster uses a tarball store, before a restored cluster takes the store over. The new node writes a question
//! to the store, and the leader of a living cluster answers there. Their networks may be separate.

use std::time::Duration;

use cratekeeper_base::with_causes;
use cratekeeper_cluster::{HistoryHead, StoreProblem};
use cratekeeper_store::{RecordStoreError, Store};
use tokio::time::{Instant, sleep};

/// Record with the question or the answer.
const IN_USE: &str = "in-use";
const QUESTION: &str = "asked\n";
const ANSWER: &str = "used by ";
const UNUSED: &str = "unused\n";
/// How often a leader looks for the question.
pub(super) const LOOK_INTERVAL: Duration = Duration::from_secs(5);
/// Without an answer in this time, the cluster is gone.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(12);
const ANSWER_INTERVAL: Duration = Duration::from_millis(250);

/// Fails if the leader of a living cluster answers.
pub(super) async fn must_be_unused(store: &Store) -> Result<(), StoreProblem> {
    let unavailable = |error: RecordStoreError| StoreProblem::Unavailable(with_causes(&error));
    let records = store.node_records();
    let asked = records.put(IN_USE, QUESTION.into()).await;
    asked.map_err(unavailable)?;
    tracing::info!(
        seconds = ANSWER_TIMEOUT.as_secs(),
        "checking whether a living cluster uses the tarball store"
    );
    let deadline = Instant::now() + ANSWER_TIMEOUT;
    while Instant::now() < deadline {
        sleep(ANSWER_INTERVAL).await;
        let found = records.get(IN_USE).await.map_err(unavailable)?;
        let text = found.map(|found| String::from_utf8_lossy(&found.bytes).into_owned());
        let answer = text.as_deref().and_then(|text| text.strip_prefix(ANSWER));
        if let Some(owner) = answer {
            return Err(StoreProblem::Refused(format!(
                "{} is in use by a living cluster: {}. For a drill, configure a copy of the store. To replace that cluster, stop all of its nodes first",
                store.describe(),
                owner.trim()
            )));
        }
    }
    // Otherwise the leader of the new cluster would answer.
    let settled = records.put(IN_USE, UNUSED.into()).await;
    settled.map_err(unavailable)
}

/// Called regularly on the leader: answers the question, if another node has asked.
pub(super) async fn answer(store: &Store, here: &HistoryHead) {
    let records = store.node_records();
    let question = records.get(IN_USE).await;
    if !question.is_ok_and(|found| found.is_some_and(|found| found.bytes == QUESTION)) {
        return;
    }
    tracing::warn!(
        "a node tried to restore a backup with the tarball store of this cluster, and was refused"
    );
    let answer = format!("{ANSWER}`{}`, history {}\n", here.cluster, here.history);
    if let Err(error) = records.put(IN_USE, answer.into()).await {
        tracing::warn!(error = with_causes(&error), "cannot answer that node");
    }
}
