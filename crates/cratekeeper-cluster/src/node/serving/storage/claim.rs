//! Reads the claim. A node without a leader also reads the quorum record, to tell an outage of the others from a partition.

use std::sync::Arc;
use std::time::Duration;

use cratekeeper_base::{spawn_blocking, with_causes};
use tokio::time::{Instant, sleep};

use crate::api::Claim;
use crate::node::{JoinedNode, Node, checked_json};
use crate::serving::{Observation, QuorumRecord};

/// The interval between two reads can shrink at any time.
const DUE_CHECK_INTERVAL: Duration = Duration::from_millis(250);

pub(super) async fn keep_reading(node: &Arc<Node>, member: &JoinedNode) {
    loop {
        let was_leaderless = node.serving().contact.is_leaderless();
        let losing_leader = async {
            while was_leaderless || !node.serving().contact.is_leaderless() {
                sleep(DUE_CHECK_INTERVAL).await;
            }
        };
        let result = tokio::select! {
            biased;
            result = read_once(node, member) => result,
            // A read that hangs must not delay the first one of the quorum record.
            () = losing_leader => continue,
        };
        if let Err(why) = result {
            tracing::debug!(why, "cannot read the claim or the quorum record");
        }

        let ended = Instant::now();
        while ended.elapsed() < node.serving().claim_interval(member.leads()) {
            sleep(DUE_CHECK_INTERVAL).await;
        }
    }
}

async fn read_once(node: &Arc<Node>, member: &JoinedNode) -> Result<(), String> {
    // A disk that hangs must not stop the other probes.
    let reader = Arc::clone(node);
    let reading = spawn_blocking(move || reader.lineage()).await;
    let lineage = reading.map_err(Into::into).flatten().map_err(|error| with_causes(&error))?;
    // A node without a history has nothing to lose.
    if lineage.head.history.is_empty() {
        return Ok(());
    }

    let (began, leads) = (Instant::now(), member.leads());
    let name = node.quorum_record_name().filter(|_| node.serving().contact.is_leaderless());
    let read_claim = async {
        let review = || node.options.tarball_store.review_claim(lineage.clone(), leads);
        let claim = node.read_storage(review).await;
        node.observe(Observation::Claim { began, claim: claim.as_ref().ok().copied() });
        claim
    };
    let read_record = async { Some(read_quorum_record(node, name.as_deref()?).await) };
    let (claim, record) = tokio::join!(read_claim, read_record);

    if let (Claim::Own, Some(record)) = (claim?, record) {
        let (record, me) = (record?, member.identity.node);
        let (sequence, applied) = (node.state.newest(), node.state.applied());
        let has_passed = record.as_ref().is_some_and(|it| it.has_passed(me, sequence, applied));
        node.observe(Observation::QuorumRecord { began, record, has_passed });
    }
    Ok(())
}

async fn read_quorum_record(node: &Node, name: &str) -> Result<Option<QuorumRecord>, String> {
    let Some(bytes) = node.read_record(name).await? else { return Ok(None) };
    checked_json::decode(&bytes).map(Some).ok_or_else(|| "the quorum record is corrupt".to_owned())
}
