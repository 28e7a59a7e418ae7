//! The time of decisions and events. Events keep their time forever, and later ones are never earlier. So a single jump of the leader's clock
//! would date all events wrong for as long as the jump was. The leader uses the time of a quorum instead, and warns.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use cratekeeper_state::clock::differ;
use tokio::time::{Instant, sleep_until};

use crate::api::ExecuteError;
use crate::clock::{now_ms, offset_seconds};
use crate::node::{JoinedNode, Node};
use crate::peer::CallError;

const RETRY_INTERVAL: Duration = Duration::from_millis(5);

impl JoinedNode {
    /// The time of a quorum if this node's clock differs from it. `None` while this node knows too few clocks.
    fn time_ms(&self) -> Option<u64> {
        let own = now_ms();
        let clocks = &self.peers.clocks;
        let agreed = clocks.agreed(self.identity.node, own, &self.voters())?;
        Some(if differ(own, agreed) { agreed } else { own })
    }

    /// The time for new events. A leader that has heard no predecessor first waits for the clocks of a quorum. That costs nothing, because
    /// the same nodes must then acknowledge the events.
    pub(crate) async fn event_time_ms(
        &self,
        deadline: Instant,
    ) -> Result<u64, CallError<ExecuteError>> {
        loop {
            if let Some(time_ms) = self.time_ms() {
                return Ok(time_ms);
            }
            if !self.leads() {
                return Err(CallError::NotLeader(self.leader()));
            }
            if deadline <= Instant::now() {
                return Err(ExecuteError::NoLeader.into());
            }
            sleep_until(Instant::now() + RETRY_INTERVAL).await;
        }
    }
}

impl Node {
    /// The time by which this node decides, for example whether a token has expired.
    pub(crate) fn decision_time_ms(&self) -> u64 {
        let leader = self.member().filter(|member| member.leads());
        let agreed_ms = leader.and_then(JoinedNode::time_ms);
        agreed_ms.unwrap_or_else(|| self.state.clock.now_ms())
    }

    /// See `Cluster::agreed_time_ms`.
    pub(crate) fn agreed_time_ms(&self) -> Option<u64> {
        let clock = &self.state.clock;
        match self.member().filter(|member| member.leads()) {
            Some(leader) => leader.time_ms(),
            None => clock.agreed_ms().map(|_| clock.now_ms()),
        }
    }

    /// On the leader, passes the time of a quorum to its heartbeats and its own state.
    pub(crate) fn share_time(&self) {
        if let Some(leader) = self.member().filter(|member| member.leads())
            && let Some(time_ms) = leader.time_ms()
        {
            leader.peers.announced.set(Some(time_ms));
            // A single voter is its own quorum, also right after its clock was corrected.
            let has_others = leader.voters().len() > 1;
            self.state.clock.set(has_others.then_some(time_ms));
        }
    }

    /// See `Cluster::deletion_time_ms`.
    pub(crate) fn deletion_time_ms(&self) -> Option<u64> {
        let leader = self.member().filter(|member| member.leads())?;
        let newest_ms = self.state.live().head().ok()?.time_ms;
        Some(leader.time_ms()?.max(newest_ms))
    }

    /// Called on the leader. Warns about clocks that differ from those of a quorum, and about a history that is ahead of them. `known`
    /// contains the warnings that were logged before and still hold.
    pub(crate) fn compare_clocks(&self, known: &mut BTreeSet<String>) {
        let leader = self.member().filter(|member| member.leads());
        let found = leader.map_or_else(BTreeMap::new, |member| self.wrong_clocks(member));
        for (what, seconds) in &found {
            if !known.contains(what) {
                tracing::warn!(seconds, "{what}");
            }
        }
        *known = found.into_keys().collect();
    }

    /// See `MemberStatus::clock_offset_seconds`. Only the leader knows the clocks of other nodes.
    pub(crate) fn clock_offset_seconds(&self, member: &JoinedNode, node: u64) -> i64 {
        let (own_ms, time_ms) = (now_ms(), self.decision_time_ms());
        let is_own = node == member.identity.node;
        let clock_ms = if is_own { Some(own_ms) } else { member.peers.clocks.read(node) };
        clock_ms.map_or(0, |clock_ms| offset_seconds(clock_ms, time_ms))
    }

    /// Returns what is wrong, and by how many seconds.
    fn wrong_clocks(&self, member: &JoinedNode) -> BTreeMap<String, u64> {
        let mut wrong = BTreeMap::new();
        let Some(time_ms) = member.time_ms() else {
            return wrong;
        };
        for (node, at) in member.members() {
            let offset = self.clock_offset_seconds(member, node);
            if offset != 0 {
                let what = format!(
                    "the clock of node {node} (`{}`) differs from those of a majority; check its time synchronization",
                    at.name
                );
                wrong.insert(what, offset.unsigned_abs());
            }
        }
        let newest_ms = self.state.live().head().map_or(0, |head| head.time_ms);
        if time_ms < newest_ms && differ(newest_ms, time_ms) {
            let what = "the newest event is dated in the future, because a clock was wrong; until that time, all new events get the same date, and no unused files are deleted from the blob storage";
            wrong.insert(what.to_owned(), (newest_ms - time_ms) / 1000);
        }
        wrong
    }
}
