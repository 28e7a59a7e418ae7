//! The answer to probes and load balancers, with each check. A node is ready even without a quorum, because it can still serve the index and
//! tarballs. The exception is a registry where reads need a token, once the node may have missed a revocation.

use super::local_condition::Probe;
use super::signals::{Checkup, Signals};
use super::{Phase, ServingState};
use crate::api::{Check, MemberRole, MemberStatus, Readiness, StoreUse};
use crate::condition::{Diagnosis, Fault};
use crate::disk_condition::DiskCondition;

/// Why a write would fail, although the state shows no reason.
#[derive(Debug, Clone, Default)]
pub(crate) struct WriteTrial {
    /// See [`leader_problem`].
    pub(crate) leader: Option<&'static str>,
    /// Why the last upload to blob storage has failed, or why none is allowed.
    pub(crate) uploads: Option<String>,
}

/// `members` is the status from a leader that a quorum has just confirmed, if there is one.
pub(crate) fn leader_problem(members: Option<&[MemberStatus]>) -> Option<&'static str> {
    let Some(members) = members else {
        return Some("no quorum follows the leader");
    };

    // Each node stores its uploads itself, so the leader's blob storage does not matter.
    if let Some(leader) = members.iter().find(|it| it.leader)
        && (leader.diagnosis.fault >= Some(Fault::Replication)
            || leader.disk == DiskCondition::Stalled)
    {
        return Some(
            "the leader cannot make changes; `cratekeeper cluster status` shows the cause",
        );
    }

    // A voter answers heartbeats even if it cannot write.
    let voters = || members.iter().filter(|it| it.role == MemberRole::Voter);
    let writing = voters().filter(|it| it.sequence.is_some() && !it.disk.rejects_entries());
    (voters().any(|it| it.disk.rejects_entries()) && writing.count() <= voters().count() / 2)
        .then_some("no quorum of the voters can write to its disks")
}

impl ServingState {
    /// Whether this node should get reads.
    pub(crate) fn readiness(&self, signals: &Signals, checkup: &Checkup) -> Readiness {
        let mut checks = vec![check(
            "draining",
            !self.is_draining(),
            "this node is not draining",
            "this node is draining",
        )];
        match &self.phase {
            Phase::Joining(why) => {
                let why = why.as_ref().map(|why| format!(": {why}")).unwrap_or_default();
                checks
                    .push(failed("membership", format!("this node is not in a cluster yet{why}")));
            }
            _ => checks.extend(self.checks_of_member(signals, checkup)),
        }

        // The first failed check names the cause, such as a disk or DNS, so a partition must not hide it.
        let cause = checks.iter().find(|check| !check.passed).map(|check| check.found.clone());
        let partition = self.partition(signals.now).map(|why| why.to_string());
        checks.extend(partition.clone().map(|why| failed("contact", why)));

        let ready = cause.is_none() && partition.is_none();
        let reason = if ready {
            let write = self.write_check(signals, checkup);
            if write.passed { "ready".to_owned() } else { only_for_reads(&write) }
        } else {
            let outage = partition.or_else(|| self.why_quorum_is_needed(signals));
            Vec::from_iter(cause.into_iter().chain(outage)).join("; ")
        };
        Readiness { ready, reason, checks }
    }

    /// False if a [`WriteTrial`] is pointless, because this node's own checks fail.
    pub(crate) fn expects_writes(&self, signals: &Signals, checkup: &Checkup) -> bool {
        self.readiness_for_writes(signals, checkup, WriteTrial::default()).ready
    }

    /// Whether writes through this node would succeed.
    pub(crate) fn readiness_for_writes(
        &self,
        signals: &Signals,
        checkup: &Checkup,
        trial: WriteTrial,
    ) -> Readiness {
        let Readiness { ready, mut reason, mut checks } = self.readiness(signals, checkup);
        let mut write = self.write_check(signals, checkup);
        if let Some(why) = trial.leader.filter(|_| ready && write.passed) {
            write = failed("leader", why);
            reason = only_for_reads(&write);
        }
        let uploads = match trial.uploads {
            None => passed("uploads", "the blob storage accepts uploads"),
            Some(why) => failed("uploads", format!("the blob storage accepts no uploads: {why}")),
        };
        if ready && write.passed && !uploads.passed {
            reason.clone_from(&uploads.found);
        }

        let ready = ready && write.passed && uploads.passed;
        checks.extend([write, uploads]);
        Readiness { ready, reason, checks }
    }

    fn checks_of_member(&self, signals: &Signals, checkup: &Checkup) -> Vec<Check> {
        let (raft, condition) = (&checkup.raft, &self.condition);
        let stuck = [Probe::Echo, Probe::Commits].into_iter().find_map(|it| condition.fault_of(it));
        let mut checks = vec![
            check("raft", raft.is_running, "Raft is running", "Raft has stopped on this node"),
            membership(raft.role),
            self.reachable(checkup),
            self.caught_up(),
            Check {
                name: "lag",
                passed: !condition.lags(raft.lag_entries),
                found: format!("this node is {} log entries behind", raft.lag_entries),
            },
            self.disk_check(checkup),
            self.storage_check(checkup),
            self.own_check("replication", stuck, "no changes are stuck on this node", checkup),
        ];

        // Otherwise, the check `caught-up` already reports what the node lacks.
        if self.has_complete_lists() {
            checks.push(if signals.is_behind {
                failed("current", self.why_behind(signals, checkup))
            } else {
                passed("current", "this node has all acknowledged changes")
            });
            checks.extend(self.rules.reads_need_tokens.then(|| self.tokens(signals)));
        }
        checks
    }

    /// After a start, the name of this node may still resolve to its old address. A rolling restart must not continue during that time.
    fn reachable(&self, checkup: &Checkup) -> Check {
        if !checkup.is_unreached {
            return passed("reachable", "this node is not waiting for the leader to connect");
        }
        let found = format!(
            "the leader has not reached this node since it started. If this lasts, check that the other nodes can connect to {}, and that DNS returns its current address",
            self.rules.peer_address
        );
        failed("reachable", found)
    }

    fn caught_up(&self) -> Check {
        const NOT_YET: &str = "this node has not caught up with the cluster since it started";
        let found = match &self.contact.missing_voters {
            _ if self.has_complete_data() => {
                "this node has caught up with the cluster since it started".to_owned()
            }
            Some(missing) if self.is_left_behind() => {
                format!("this node serves the data that it has, because {missing}")
            }
            Some(missing) => format!("{NOT_YET}, because {missing}"),
            None => NOT_YET.to_owned(),
        };
        Check { name: "caught-up", passed: self.has_complete_lists(), found }
    }

    /// A problem of this node fails a check only if other nodes are healthier.
    fn own_check(
        &self,
        name: &'static str,
        problem: Option<String>,
        otherwise: &str,
        checkup: &Checkup,
    ) -> Check {
        match problem {
            None => passed(name, otherwise),
            Some(found) if self.condition.diagnosis(checkup.disk).gives_way => failed(name, found),
            Some(found) => {
                passed(name, format!("{found}. It serves until healthy nodes can take over"))
            }
        }
    }

    fn disk_check(&self, checkup: &Checkup) -> Check {
        match disk_problem(checkup.disk) {
            // The disk blocks all threads of Raft.
            Some(found) if checkup.is_frozen => failed("disk", found),
            problem => {
                let problem = problem.or_else(|| self.condition.fault_of(Probe::Reads));
                self.own_check(
                    "disk",
                    problem,
                    "the disk works, and has enough free space",
                    checkup,
                )
            }
        }
    }

    fn storage_check(&self, checkup: &Checkup) -> Check {
        let (usage, fault) = (&self.storage.usage, self.condition.fault_of(Probe::Record));
        let is_fit_for_reads = match usage {
            StoreUse::Shared | StoreUse::Unclear(_) => true,
            // Without a leader, there is nothing to compare with, and no one can publish.
            StoreUse::NotCompared => checkup.raft.leader.is_none(),
            StoreUse::Different { .. } => false,
        };
        if is_fit_for_reads {
            self.own_check("tarballs", fault, "this node can use its blob storage", checkup)
        } else {
            failed("tarballs", fault.or(usage.problem()).unwrap_or_default())
        }
    }

    /// Why this node lacks acknowledged changes.
    pub(crate) fn why_behind(&self, signals: &Signals, checkup: &Checkup) -> String {
        let address = &self.rules.peer_address;
        let why = if let Some(delay) = signals.delay_sign {
            delay.to_string()
        } else if signals.is_silent {
            format!("no heartbeats arrive; check that the other nodes can connect to {address}")
        } else if checkup.cannot_call_leader {
            "it cannot connect to the leader".to_owned()
        } else {
            "log entries arrive too late or are applied too slowly".to_owned()
        };
        format!("this node lacks acknowledged changes: {why}")
    }

    /// A delay affects all nodes, so this one stays ready, and its requests wait.
    fn tokens(&self, signals: &Signals) -> Check {
        const UNKNOWN: &str = "so it does not know which tokens are valid";
        let (passed, found) = if self.has_recent_tokens(signals.now) {
            (true, "this node knows which tokens are valid".to_owned())
        } else if let Some(left) = self.grace_period_for_probes(signals) {
            let seconds = left.as_secs();
            (true, format!("this node accepts tokens without a quorum for {seconds} more seconds"))
        } else if let Some(delay) = self.delay(signals) {
            (true, format!("requests with tokens wait, because {delay}"))
        } else if let Some(delay) = signals.delay_sign {
            (false, format!("no leader confirms this node, {UNKNOWN}: {delay}"))
        } else {
            (false, format!("this node has had no contact with a quorum for a while, {UNKNOWN}"))
        };
        Check { name: "tokens", passed, found }
    }

    /// Explains why a node with a grace period in its settings does not serve without a leader.
    fn why_quorum_is_needed(&self, signals: &Signals) -> Option<String> {
        let (limit, now) = (self.rules.reads_without_quorum, signals.now);
        let is_alone = !matches!(self.phase, Phase::Joining(_)) && signals.is_silent;
        if limit.is_zero() || !is_alone || self.contact.has_quorum(now.monotonic) {
            return None;
        }

        let why = match self.contact.grace_period {
            None => "it has no valid confirmation by a leader",
            Some(period) if period.left(limit, now).is_none() => {
                "registry.reads_without_quorum_seconds have passed"
            }
            Some(_) if self.watched_grace_period(now).is_some() => return None,
            Some(_) => "it must first read the file CLUSTER and the quorum record in blob storage",
        };
        Some(format!("it cannot serve without a quorum, because {why}"))
    }

    /// Checks whether this node can write, and knows a leader.
    fn write_check(&self, signals: &Signals, checkup: &Checkup) -> Check {
        let Diagnosis { fault, reason, .. } = self.condition.diagnosis(checkup.disk);
        let fault = fault.map(|fault| format!("this node {fault}: {reason}"));
        if let Some(found) = disk_problem(checkup.disk).or(fault) {
            return failed("writes", found);
        }
        if let Some(missing) = &self.contact.missing_voters {
            return failed("leader", format!("no contact with a quorum: {missing}"));
        }
        if self.expects_no_leader(signals) || self.grace_period_left(signals).is_some() {
            return failed("leader", "no contact with a quorum");
        }
        match (checkup.raft.leader, signals.delay_sign) {
            (Some(leader), _) => passed("leader", format!("node {leader} is the leader")),
            (None, Some(delay)) => failed("leader", format!("no known leader: {delay}")),
            (None, None) => failed("leader", "no known leader"),
        }
    }
}

/// A future voter is not ready until it votes. Otherwise a rolling restart would stop the next node too early.
fn membership(role: Option<MemberRole>) -> Check {
    match role {
        Some(MemberRole::Voter) => passed("membership", "this node is a voter"),
        Some(MemberRole::Reader) => passed("membership", "this node is a reader"),
        Some(MemberRole::Learner) => failed("membership", "this node is not a voter yet"),
        None => failed("membership", "this node is not a member of the cluster"),
    }
}

fn disk_problem(disk: DiskCondition) -> Option<String> {
    Some(format!("the disk of the data directory {}", disk.problem()?))
}

fn only_for_reads(write: &Check) -> String {
    format!("ready for reads; {}", write.found)
}

fn check(name: &'static str, is_passed: bool, yes: &str, no: &str) -> Check {
    if is_passed { passed(name, yes) } else { failed(name, no) }
}

fn passed(name: &'static str, found: impl Into<String>) -> Check {
    Check { name, passed: true, found: found.into() }
}

fn failed(name: &'static str, found: impl Into<String>) -> Check {
    Check { name, passed: false, found: found.into() }
}
