//! A node that cannot do its work leaves its clients and its leadership to the others, but only if they are better off. This collects
//! their reports, and acts on the decision of `fitness.rs`.

use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use tokio::time::{Instant, timeout};

use crate::api::MemberStatus;
use crate::condition::{Condition, Diagnosis, Fault};
use crate::disk_condition::DiskCondition;
use crate::fitness::{Decision, Memory, Report, Survey, decide};
use crate::node::serving::replication_checks::CommitWait;
use crate::node::{JoinedNode, Node};
use crate::peer::AppliedReport;
use crate::raft_types::Member;
use crate::serving::{Observation, Probe};

const DECISION_INTERVAL: Duration = Duration::from_millis(500);
pub(super) const PEER_TIMEOUT: Duration = Duration::from_secs(2);

/// Has a task of its own, because it must not touch the disk.
pub(crate) async fn keep_deciding(node: Arc<Node>) {
    let Some(member) = node.member() else { return };
    let (mut memory, mut commits) = (Memory::starting(Instant::now()), CommitWait::default());
    let (mut was_stalled, mut gave_way) = (false, false);
    loop {
        let commit_wait = node.check_commits(member, &mut commits);
        let fault = node.read_error().map(|why| (Fault::DiskReads, why));
        node.observe(Observation::Fault(Probe::Reads, fault));
        let condition = node.condition();
        log_stall(&mut was_stalled, condition.disk == DiskCondition::Stalled);

        let reports =
            if condition.has_problem() { member.ask_voters(condition).await } else { Vec::new() };
        let survey = node.survey(member, reports);
        // Reports from before a change would hide that the others share it. And after a pause of the process, a stall ends immediately.
        if survey.condition != condition {
            continue;
        }

        let decision = decide(survey, memory);
        memory = decision.memory;
        node.observe(Observation::StepsAside(decision.gives_way));
        node.report();
        log_decision(&mut gave_way, decision.gives_way);
        if decision.steps_down && !node.is_quorum_full(member) {
            node.step_down(member, commit_wait).await;
        }

        if timeout(DECISION_INTERVAL, node.stopping.cancelled()).await.is_ok() {
            return;
        }
    }
}

fn log_stall(was_stalled: &mut bool, is_stalled: bool) {
    match (std::mem::replace(was_stalled, is_stalled), is_stalled) {
        (false, true) => tracing::error!("the disk of the data directory has stalled"),
        (true, false) => tracing::info!("the disk of the data directory works again"),
        _ => {}
    }
}

fn log_decision(gave_way: &mut bool, gives_way: bool) {
    match (std::mem::replace(gave_way, gives_way), gives_way) {
        (false, true) => tracing::warn!(
            "this node gives way: it is not ready until its problem ends, or no other nodes can do better"
        ),
        (true, false) => tracing::info!("this node no longer gives way"),
        _ => {}
    }
}

impl Node {
    pub(crate) fn condition(&self) -> Condition {
        self.serving().condition.with_disk(self.disk())
    }

    pub(crate) fn diagnosis(&self) -> Diagnosis {
        self.serving().condition.diagnosis(self.disk())
    }

    /// A transfer needs a successor with the whole log. If entries are stuck here, the others must elect one without them.
    async fn step_down(self: &Arc<Node>, member: &JoinedNode, commit_wait: Duration) {
        let decision = self.decide_as_leader(member);
        let is_stuck = commit_wait >= PEER_TIMEOUT || decision.successors.is_empty();
        if is_stuck && self.condition().fault >= Some(Fault::Replication) {
            tracing::warn!("this leader pauses its heartbeats, so that the others elect a new one");
            self.host.delays.resign();
        } else if decision.has_better_successor
            && let Err(error) = self.step_aside(Instant::now() + PEER_TIMEOUT).await
        {
            tracing::warn!(%error, "cannot transfer the leadership to a node that is better off");
        }
    }

    pub(crate) fn survey(&self, member: &JoinedNode, reports: Vec<Report>) -> Survey {
        Survey {
            now: Instant::now(),
            node: member.identity.node,
            condition: self.condition(),
            leads: member.leads(),
            is_catching_up: !self.serving().has_complete_lists(),
            voters: member.voters().into_iter().collect(),
            reports,
        }
    }

    /// Decides from what the other voters report on their append streams.
    pub(crate) fn decide_as_leader(&self, member: &JoinedNode) -> Decision {
        let (matched, last) = (member.matched(), member.last_log_index());
        let reports = member.other_voters().into_iter().filter_map(|(node, _)| {
            let peer = member.peers.get(node).filter(|peer| peer.connected)?;
            let lag_entries = matched.get(&node).copied().unwrap_or_default().lag_behind(last);
            Some(Report { lag_entries, heard: peer.heard, ..member.report_of(node, &peer.report) })
        });
        decide(self.survey(member, reports.collect()), Memory::default())
    }

    /// Called on the leader. True if another voter could lead instead, and accept changes.
    pub(crate) fn could_hand_over(&self, member: &JoinedNode) -> bool {
        !self.is_quorum_full(member) && self.decide_as_leader(member).can_hand_over
    }
}

impl JoinedNode {
    pub(super) fn other_voters(&self) -> Vec<(u64, Member)> {
        let (voters, mut others) = (self.voters(), self.others());
        others.retain(|(node, _)| voters.contains(node));
        others
    }

    /// Asks each voter itself, because the leader, or Raft on this node, may be what fails.
    pub(super) async fn ask_voters(&self, own: Condition) -> Vec<Report> {
        let deadline = Instant::now() + PEER_TIMEOUT;
        let asking = self.other_voters().into_iter().map(|(node, at)| async move {
            let report = self.network.report(node, &at, own.fault, deadline).await.ok()?;
            Some(self.report_of(node, &report))
        });
        join_all(asking).await.into_iter().flatten().collect()
    }

    fn report_of(&self, node: u64, report: &AppliedReport) -> Report {
        Report {
            node,
            condition: Condition { disk: report.disk, fault: report.diagnosis.fault },
            ready: report.ready,
            draining: report.draining,
            lag_entries: report.applied_index.lag_behind(self.last_log_index()),
            heard: Instant::now(),
        }
    }
}

/// `None` if the status has no report of this member.
pub(crate) fn report_in(status: &MemberStatus) -> Option<Report> {
    Some(Report {
        node: status.node,
        condition: Condition { disk: status.disk, fault: status.diagnosis.fault },
        ready: status.ready?,
        draining: status.draining,
        lag_entries: status.lag_entries?,
        heard: Instant::now(),
    })
}
