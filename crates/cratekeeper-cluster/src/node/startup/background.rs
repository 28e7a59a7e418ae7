//! Background tasks of a member: catch up after the start, report progress, and watch Raft, the storage and the membership. The leader also
//! promotes learners that have caught up.

use std::collections::BTreeSet;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use openraft::async_runtime::WatchReceiver;
use tokio::time::{Instant, sleep_until};

use crate::api::Failure;
use crate::node::Node;
use crate::node::integrity::missing_rows;
use crate::node::integrity::scrub;
use crate::node::integrity::version_log;
use crate::node::leadership::elections;
use crate::node::serving::disk_watch;
use crate::node::serving::give_way;
use crate::node::serving::missing_voters;
use crate::node::serving::quorum_contact;
use crate::node::serving::{announcing, confirmed_file};
use crate::node::ticker::Ticker;
use crate::raft_types::ServerMetrics;
use crate::serving::Observation;

/// Timeout of one attempt to catch up with the leader.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(3);
const RETRY_INTERVAL: Duration = Duration::from_millis(100);
/// How often a node checks its readiness while it applies entries.
const READINESS_INTERVAL: Duration = Duration::from_millis(100);
/// How often the leader looks for learners to promote, and each node checks whether it is still a member.
const MEMBERSHIP_INTERVAL: Duration = Duration::from_millis(300);
const STORAGE_CHECK_INTERVAL: Duration = Duration::from_secs(2);
const COMPARE_INTERVAL: Duration = Duration::from_secs(10);

/// Starts the tasks. The node must have joined its cluster.
pub(crate) fn start(node: &Arc<Node>) {
    confirmed_file::start(node);
    node.keep_running("write the quorum record", announcing::keep_announcing(node.clone()));
    node.keep_running("catch up", catch_up(node.clone()));
    node.keep_running("confirm", quorum_contact::confirm(node.clone()));
    node.keep_running("watch contact", quorum_contact::watch_lease(node.clone()));
    node.keep_running("keep asking", quorum_contact::maintain_lease(node.clone()));
    node.keep_running("watch the disk", disk_watch::watch_room(node.clone()));
    node.keep_running("give way", give_way::keep_deciding(node.clone()));
    node.keep_running("report", report(node.clone()));
    node.keep_running("watch Raft", watch_raft(node.clone()));
    node.keep_running("look after members", look_after_members(node.clone()));
    node.keep_running("watch the membership", watch_membership(node.clone()));
    node.keep_running("compare with others", compare(node.clone()));
    node.keep_running("watch the storage", watch_storage(node.clone()));
    node.keep_running("scrub the disk", scrub::keep_scrubbing(node.clone()));
    node.keep_running("add missing rows", missing_rows::keep_complete(node.clone()));
    node.keep_running("read the version log", version_log::keep_current(node.clone()));
    node.keep_running("count elections", elections::count(node.clone()));
    node.keep_running("heed complaints", elections::heed_complaints(node.clone()));
    node.keep_running("find missing voters", missing_voters::watch(node.clone()));
}

impl Node {
    /// Runs a task that this node needs. If it panics, the node fails, because it would otherwise continue with a wrong idea of its health.
    pub(crate) fn keep_running(
        self: &Arc<Node>,
        task: &'static str,
        running: impl Future<Output = ()> + Send + 'static,
    ) {
        let node = Arc::downgrade(self);
        self.thread.spawn(async move {
            if AssertUnwindSafe(running).catch_unwind().await.is_err()
                && let Some(node) = node.upgrade()
            {
                let why = format!("the background task `{task}` panicked");
                node.fail(Failure::Broken(why));
            }
        });
    }
}

/// Runs until this node has applied everything acknowledged so far, and holds a read lease. Before that, it cannot know that a crate does
/// not exist.
pub(crate) async fn catch_up(node: Arc<Node>) {
    while !node.stopping.is_cancelled() {
        let asked = Instant::now();
        let deadline = asked + CATCH_UP_TIMEOUT;
        // With the second answer, this node gets a read lease, unless it applies changes too slowly.
        if node.lease().wait_read_index(deadline).await
            && node.lease().wait_read_index(deadline).await
            && node.compare_history().await
            && node.has_supported_level()
            && !node.is_leaving()
        {
            node.observe(Observation::CaughtUp);
            node.note_confirmed(asked);
            warn_of_another_role(&node);
            return;
        }
        sleep_until(Instant::now() + RETRY_INTERVAL).await;
    }
}

/// A node keeps the role with which it joined. A later change of the configuration has no effect.
fn warn_of_another_role(node: &Node) {
    let Some(member) = node.member() else { return };
    let me = member.identity.node;
    let here = member.members().into_iter().find(|(node, _)| *node == me);
    if let Some((_, here)) = here
        && here.role != node.options.role
    {
        tracing::warn!(
            joined = ?here.role,
            configured = ?node.options.role,
            "node.role differs from the role that this node joined with, and has no effect; to change the role, remove the node and let it join again with an empty data directory"
        );
    }
}

/// Reports the condition of this node after each change, and at most every 100 ms while entries are applied. The append streams report the
/// progress itself.
async fn report(node: Arc<Node>) {
    let Some(member) = node.member() else { return };
    let (mut progress, mut metrics) = (node.state.progress(), member.raft.server_metrics());
    loop {
        let before = without_heartbeat(&metrics.borrow_and_update());
        node.report();
        let look_again = Instant::now() + READINESS_INTERVAL;
        let moved = async {
            let moved = progress.changed().await;
            sleep_until(look_again).await;
            moved
        };
        let continues = tokio::select! {
            () = node.stopping.cancelled() => false,
            moved = moved => moved.is_ok(),
            changed = metrics.wait_until(|now| without_heartbeat(now) != before) => changed.is_ok(),
        };
        if !continues {
            return;
        }
    }
}

/// Leaves out what changes with every message from the leader.
fn without_heartbeat(metrics: &ServerMetrics) -> ServerMetrics {
    ServerMetrics { last_leader_contact: None, ..metrics.clone() }
}

/// Stops the process when Raft stops, because a node that cannot apply entries must not look alive.
async fn watch_raft(node: Arc<Node>) {
    let Some(member) = node.member() else { return };
    // They end when Raft does. They change less often than the complete metrics.
    let mut metrics = member.raft.server_metrics();
    let ended = async { while metrics.changed().await.is_ok() {} };
    tokio::select! {
        () = node.stopping.cancelled() => return,
        () = ended => {}
    }
    if !node.stopping.is_cancelled() && !node.stop_if_corrupt() {
        let why = member.metrics().running_state.err();
        let why =
            why.map_or_else(|| "Raft stopped".to_owned(), |why| format!("Raft stopped: {why}"));
        node.fail(Failure::Broken(why));
    }
}

/// Stops the node after a failed flush or compaction. RocksDB would still serve reads, but lose new writes.
async fn watch_storage(node: Arc<Node>) {
    let mut ticker = Ticker::new(STORAGE_CHECK_INTERVAL, &node.stopping);
    while ticker.tick().await {
        node.mend_snapshot().await;
        let met = node.meet_background_errors();
        if node.stop_if_corrupt() {
            return;
        }
        if let Err(error) = met {
            node.fail(Failure::Broken(format!("its storage failed: {error}")));
            return;
        }
    }
}

/// The leader's work on the membership. Some steps wait for other nodes.
async fn look_after_members(node: Arc<Node>) {
    let mut ticker = Ticker::new(MEMBERSHIP_INTERVAL, &node.stopping);
    while ticker.tick().await {
        node.promote_learners().await;
        node.complete_removals().await;
        node.raise_feature_level().await;
    }
}

/// Notices that this node was removed, or that an announced removal does not happen.
async fn watch_membership(node: Arc<Node>) {
    let mut ticker = Ticker::new(MEMBERSHIP_INTERVAL, &node.stopping);
    while ticker.tick().await {
        node.ask_whether_removed().await;
        if node.was_removed().await {
            node.note_removal();
            return;
        }
        node.withdraw_expired_notice();
    }
}

/// Compares the history with the leader's, and on the leader the clocks of all nodes. Also tests the network.
async fn compare(node: Arc<Node>) {
    let mut warnings = BTreeSet::new();
    let mut ticker = Ticker::new(COMPARE_INTERVAL, &node.stopping);
    while ticker.tick().await {
        node.compare_history().await;
        node.compare_clocks(&mut warnings);
        node.stopping.run_until_cancelled(node.check_large_messages()).await;
    }
}
