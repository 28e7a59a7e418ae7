//! How the last attempt to read the advisories about crates has ended. Only the leader reads them, so the other nodes learn it from a record.

use cratekeeper_api::UpstreamFailure;
use cratekeeper_base::now_ms;
use cratekeeper_base::with_causes;
use cratekeeper_store::RecordStore;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use crate::last_failure::failure;

/// The other records in its folder have the names of upstreams, which contain no dot.
const RECORD: &str = "advisories.json";
const REMEDY: &str =
    "Check `policy.advisories`, and whether the leader can reach it. It tries again automatically.";

pub(crate) struct AdvisoryReading {
    records: RecordStore,
    last: Mutex<Attempt>,
}

#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Attempt {
    ended_ms: u64,
    /// End of the last attempt that succeeded.
    pub(crate) read_ms: Option<u64>,
    pub(crate) failure: Option<UpstreamFailure>,
}

impl AdvisoryReading {
    pub(crate) fn new(records: RecordStore) -> AdvisoryReading {
        AdvisoryReading { records, last: Mutex::default() }
    }

    pub(crate) fn last(&self) -> Attempt {
        self.last.lock().clone()
    }

    /// Shares the result of an attempt of this node.
    pub(crate) async fn note(&self, result: &Result<(), String>) {
        let (ended_ms, error) = (now_ms(), result.as_ref().err());
        let attempt = Attempt {
            ended_ms,
            read_ms: error.map_or(Some(ended_ms), |_| self.last().read_ms),
            failure: error.map(|reason| failure(None, reason, REMEDY)),
        };
        let json = serde_json::json!(attempt).to_string();
        *self.last.lock() = attempt;

        if let Err(fault) = self.records.put(RECORD, json.into()).await {
            let error = with_causes(&fault);
            tracing::warn!(error, "cannot record when the advisories were read");
        }
    }

    pub(crate) async fn keep_following(&self) {
        loop {
            self.follow().await;
            tokio::time::sleep(crate::SHARE_INTERVAL).await;
        }
    }

    /// Learns of a later attempt of another node. While the store fails, the known one stays.
    async fn follow(&self) {
        let entry = self.records.get(RECORD).await.ok().flatten();
        let shared = entry.and_then(|it| serde_json::from_slice::<Attempt>(&it.bytes).ok());
        let mut last = self.last.lock();
        if let Some(later) = shared.filter(|it| it.ended_ms > last.ended_ms) {
            *last = later;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn other_nodes_learn_of_the_last_success_and_failure() {
        let directory = tempfile::tempdir().unwrap();
        let node = || AdvisoryReading::new(RecordStore::directory(directory.path().to_owned()));
        let (leader, follower) = (node(), node());
        leader.note(&Ok(())).await;
        leader.note(&Err("no such file".to_owned())).await;

        follower.follow().await;
        let last = follower.last();
        assert!(last.read_ms.is_some());
        assert_eq!(last.failure.unwrap().reason, "no such file");
    }
}
