//! Decides whether this node is ready, and reports each check to probes and load balancers. A node is ready even without a quorum, because
//! it can still serve the index and tarballs. The exception is a registry where reads need a token: the node may have missed a revocation.
//! `without_quorum.rs` can accept that risk for a limited time, and finds out whether the node is only cut off.

use std::sync::Arc;
use std::time::Duration;

use cratekeeper_base::spawn_blocking;
use tokio::time::{Instant, sleep, timeout_at};

use crate::api::{Check, MemberRole, NodeRole, Readiness, StoreUse};
use crate::condition::{Diagnosis, Fault};
use crate::disk_condition::DiskCondition;
use crate::node::serving::health::Probe;
use crate::node::{JoinedNode, Node};
use crate::peer::Confirmation;
use crate::raft_types::Metrics;

const CONFIRM_TIMEOUT: Duration = Duration::from_secs(1);
const SLOW_AFTER: Duration = Duration::from_millis(500);
/// Longer than any pause that is not a hang. Short enough for the usual probe timeouts with several attempts.
const ALIVE_TIMEOUT: Duration = Duration::from_secs(5);

impl Node {
    pub(crate) fn readiness(&self) -> Readiness {
        let mut checks = vec![check(
            "draining",
            !self.health.is_draining(),
            "this node is not draining",
            "this node is draining",
        )];
        match self.member() {
            None => checks.push(self.why_not_in_a_cluster()),
            Some(member) => checks.extend(self.checks_of(member)),
        }

        // The first failed check names the cause, such as a disk or DNS, so being cut off must not hide it.
        let failed = checks.iter().find(|check| !check.passed).map(|check| check.found.clone());
        let cut_off = self.cut_off().map(|why| why.to_string());
        checks.extend(cut_off.as_deref().map(|why| check("contact", false, "", why)));

        let write = self.write_check();
        let ready = failed.is_none() && cut_off.is_none();
        let outage = if ready { None } else { cut_off.or_else(|| self.why_quorum_is_needed()) };
        let reason = match (failed, outage) {
            (Some(failed), Some(outage)) => format!("{failed}; {outage}"),
            (Some(why), None) | (None, Some(why)) => why,
            (None, None) if write.passed => "ready".to_owned(),
            (None, None) => format!("ready for reads; {}", write.found),
        };
        let write_ready = ready && write.passed;
        checks.push(write);
        Readiness { ready, write_ready, reason, checks }
    }

    /// See `Cluster::readiness_for_writes`. A leader that has lost its quorum does not notice immediately, and neither do its followers.
    pub(crate) async fn readiness_for_writes(self: &Arc<Node>) -> Readiness {
        let mut readiness = self.readiness();
        if readiness.write_ready
            && let Some(why) = self.why_no_writes().await
        {
            readiness.write_ready = false;
            readiness.reason = format!("ready for reads; {why}");
            readiness.checks.pop();
            readiness.checks.push(check("leader", false, "", why));
        }
        readiness
    }

    async fn why_no_writes(self: &Arc<Node>) -> Option<&'static str> {
        let confirming = self.read_index(Confirmation::Now, Instant::now() + CONFIRM_TIMEOUT);
        let (Ok(_), Ok(status)) = tokio::join!(confirming, self.status()) else {
            return Some("no quorum follows the leader");
        };

        // Each node stores its uploads itself, so the leader's blob storage does not matter.
        if let Some(leader) = status.members.iter().find(|it| it.leader)
            && (leader.diagnosis.fault >= Some(Fault::Replication)
                || leader.disk == DiskCondition::Stalled)
        {
            return Some(
                "the leader cannot make changes; `cratekeeper cluster status` shows the cause",
            );
        }

        // A voter answers heartbeats even if it cannot write.
        let voters = || status.members.iter().filter(|it| it.role == MemberRole::Voter);
        let writing = voters().filter(|it| it.sequence.is_some() && !it.disk.rejects_entries());
        (voters().any(|it| it.disk.rejects_entries()) && writing.count() <= voters().count() / 2)
            .then_some("no quorum of the voters can write to its disks")
    }

    /// See `Cluster::alive`. A restart would not make the disk faster.
    pub(crate) async fn alive(self: &Arc<Node>) -> Result<(), String> {
        let waiting_for_disk = async {
            while self.health.writes.longest_wait() < SLOW_AFTER {
                sleep(SLOW_AFTER / 2).await;
            }
        };
        tokio::select! {
            biased;
            () = waiting_for_disk => Ok(()),
            result = self.check_responses(Instant::now() + ALIVE_TIMEOUT) => result,
        }
    }

    async fn check_responses(self: &Arc<Node>, deadline: Instant) -> Result<(), String> {
        let node = self.clone();
        let read = spawn_blocking(move || node.state.live().head().map(drop));
        match timeout_at(deadline, read).await {
            Ok(Ok(Ok(()))) => {}
            Ok(Ok(Err(error))) => return Err(error.to_string()),
            Ok(Err(_)) | Err(_) => return Err("the state store does not respond".to_owned()),
        }
        let Some(member) = self.member() else {
            return Ok(());
        };
        // This goes through the queue of the Raft core, so that a core that hangs does not look alive.
        match timeout_at(deadline, member.raft.with_raft_state(|_| ())).await {
            Ok(Ok(())) => Ok(()),
            Ok(Err(error)) => Err(format!("Raft has stopped: {error}")),
            Err(_) if self.delay().is_some() => Ok(()),
            Err(_) => Err("Raft does not respond".to_owned()),
        }
    }

    fn why_not_in_a_cluster(&self) -> Check {
        let found = "this node is not in a cluster yet";
        let found = match self.waiting.lock().as_ref() {
            Some(why) => format!("{found}: {why}"),
            None => found.to_owned(),
        };
        check("membership", false, "", &found)
    }

    fn checks_of(&self, member: &JoinedNode) -> Vec<Check> {
        let metrics = member.metrics();
        let missing = self.missing_voters();
        let caught_up = self.health.has_caught_up() || self.is_left_behind();
        let lag = lag_of(&metrics);
        let lagging = self.health.note_lag(lag);
        let mut checks = vec![
            check(
                "raft",
                metrics.running_state.is_ok(),
                "Raft is running",
                "Raft has stopped on this node",
            ),
            membership(member.identity.node, &metrics),
            self.reachable(member),
            Check {
                name: "caught-up",
                passed: caught_up,
                found: match missing {
                    _ if self.health.has_caught_up() => {
                        "this node has caught up with the cluster since it started".to_owned()
                    }
                    None => {
                        "this node has not caught up with the cluster since it started".to_owned()
                    }
                    Some(missing) if caught_up => {
                        format!("this node serves the data that it has, because {missing}")
                    }
                    Some(missing) => format!(
                        "this node has not caught up with the cluster since it started, because {missing}"
                    ),
                },
            },
            Check {
                name: "lag",
                passed: !lagging,
                found: format!("this node is {lag} log entries behind"),
            },
        ];
        checks.extend([self.disk_check(), self.store_check(&metrics), self.replication_check()]);
        if caught_up {
            let is_behind = self.host.lease.is_behind();
            checks.push(Check {
                name: "current",
                passed: !is_behind,
                found: if is_behind {
                    self.why_behind()
                } else {
                    "this node has all acknowledged changes".to_owned()
                },
            });
        }
        // A node that has not caught up does not know the tokens yet. The check `caught-up` already reports that.
        if self.options.reads_need_tokens && caught_up {
            checks.push(self.tokens());
        }
        checks
    }

    /// A problem of this node fails a check only if other nodes are better off.
    fn own_check(&self, name: &'static str, problem: Option<String>, otherwise: &str) -> Check {
        match problem {
            None => check(name, true, otherwise, ""),
            Some(found) => {
                let stays = format!("{found}. It serves until healthy nodes can take over");
                check(name, !self.health.gives_way(), &stays, &found)
            }
        }
    }

    fn disk_check(&self) -> Check {
        match self.disk_problem() {
            // The disk blocks all threads of Raft.
            Some(found) if self.host.lease.is_frozen() => check("disk", false, "", &found),
            problem => self.own_check(
                "disk",
                problem.or_else(|| self.health.fault_of(Probe::Reads)),
                "the disk works, and has enough free space",
            ),
        }
    }

    fn store_check(&self, metrics: &Metrics) -> Check {
        let (store, fault) = (self.health.store(), self.health.fault_of(Probe::Record));
        // Without a leader, there is nothing to compare with, and no one can publish.
        let is_waiting = store == StoreUse::NotCompared && metrics.current_leader.is_none();
        if store.is_fit_for_reads() || is_waiting {
            self.own_check("tarballs", fault, "this node can use its blob storage")
        } else {
            check("tarballs", false, "", &fault.or(store.problem()).unwrap_or_default())
        }
    }

    fn replication_check(&self) -> Check {
        let fault =
            [Probe::Echo, Probe::Commits].into_iter().find_map(|it| self.health.fault_of(it));
        self.own_check("replication", fault, "no changes are stuck on this node")
    }

    fn disk_problem(&self) -> Option<String> {
        Some(format!("the disk of the data directory {}", self.health.disk().problem()?))
    }

    /// A delay affects all nodes, so this one stays ready, and its requests wait.
    fn tokens(&self) -> Check {
        const UNKNOWN: &str = "so it does not know which tokens are valid";
        let (passed, found) = if self.health.knows_tokens_now() {
            (true, "this node knows which tokens are valid".to_owned())
        } else if let Some(left) = self.ready_without_quorum_left() {
            let seconds = left.as_secs();
            (true, format!("this node accepts tokens without a quorum for {seconds} more seconds"))
        } else if let Some(delay) = self.delay() {
            (true, format!("requests with tokens wait, because {delay}"))
        } else if let Some(delay) = self.host.delays.cause() {
            (false, format!("no leader confirms this node, {UNKNOWN}: {delay}"))
        } else {
            (false, format!("this node has had no contact with a quorum for a while, {UNKNOWN}"))
        };
        Check { name: "tokens", passed, found }
    }

    /// After a start, the name of this node may still resolve to its old address. A rolling restart must not continue during that time.
    fn reachable(&self, member: &JoinedNode) -> Check {
        let passed = !self.host.lease.is_unreached() || member.leads();
        let found = if passed {
            "this node is not waiting for the leader to connect".to_owned()
        } else {
            format!(
                "the leader has not reached this node since it started. If this lasts, check that the other nodes can connect to {}, and that DNS returns its current address",
                self.options.peer_address
            )
        };
        Check { name: "reachable", passed, found }
    }

    /// Checks whether this node can write, and knows a leader. It does not ask other nodes.
    fn write_check(&self) -> Check {
        let Diagnosis { fault, reason, .. } = self.health.diagnosis();
        let fault = fault.map(|fault| format!("this node {fault}: {reason}"));
        if let Some(found) = self.disk_problem().or(fault) {
            return Check { name: "writes", passed: false, found };
        }
        let no = |found: &str| check("leader", false, "", found);
        let Some(member) = self.member() else {
            return no("no known leader");
        };
        if let Some(missing) = self.missing_voters() {
            return no(&format!("no contact with a quorum: {missing}"));
        }
        if self.expects_no_leader() || self.reads_without_quorum_left().is_some() {
            return no("no contact with a quorum");
        }
        let Some((leader, _)) = member.leader() else {
            return match self.host.delays.cause() {
                Some(delay) => no(&format!("no known leader: {delay}")),
                None => no("no known leader"),
            };
        };
        Check { name: "leader", passed: true, found: format!("node {leader} is the leader") }
    }
}

/// Number of log entries that exist, here or in the cluster, and are not applied on this node.
pub(super) fn lag_of(metrics: &Metrics) -> u64 {
    let applied = metrics.last_applied.map_or(0, |id| id.index);
    let committed = metrics.cluster_committed.map_or(0, |id| id.index);
    let known = metrics.last_log_index.unwrap_or(0).max(committed);
    known.saturating_sub(applied)
}

/// A future voter is not ready until it votes. Otherwise a rolling restart would stop the next node too early.
fn membership(node: u64, metrics: &Metrics) -> Check {
    let committed = metrics.committed_membership_config.membership();
    let found = match committed.get_node(&node) {
        None => "this node is not a member of the cluster",
        Some(_) if committed.voter_ids().any(|voter| voter == node) => {
            return check("membership", true, "this node is a voter", "");
        }
        Some(at) if at.role == NodeRole::Reader => {
            return check("membership", true, "this node is a reader", "");
        }
        Some(_) => "this node is not a voter yet",
    };
    check("membership", false, "", found)
}

fn check(name: &'static str, passed: bool, yes: &str, no: &str) -> Check {
    Check { name, passed, found: if passed { yes } else { no }.to_owned() }
}
