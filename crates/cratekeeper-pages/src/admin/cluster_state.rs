//! The state of the cluster in a few words, for the header of every page.

use super::cluster::{ClusterHealth, ClusterPage, NodeRole, NodeRow};

/// The worst that is known about the cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ClusterState {
    Healthy,
    Warning(String),
    Failure(String),
}

impl ClusterState {
    pub fn without_majority() -> ClusterState {
        ClusterState::Failure("No quorum".to_owned())
    }

    pub(crate) fn words(&self) -> &str {
        match self {
            ClusterState::Healthy => "Healthy",
            ClusterState::Warning(words) | ClusterState::Failure(words) => words,
        }
    }

    pub(crate) fn class(&self) -> &'static str {
        match self {
            ClusterState::Healthy => "good",
            ClusterState::Warning(_) => "warn",
            ClusterState::Failure(_) => "bad",
        }
    }
}

impl ClusterPage {
    pub fn state(&self, now_ms: u64) -> ClusterState {
        let down: Vec<&NodeRow> = self.nodes.iter().filter(|it| it.is_down()).collect();
        match (self.health, &down[..]) {
            (ClusterHealth::NoMajority, _) => ClusterState::without_majority(),
            (ClusterHealth::Healthy, _) => match self.backup_trouble(now_ms) {
                Some((words, _)) => ClusterState::Warning(words.to_owned()),
                None => ClusterState::Healthy,
            },
            (ClusterHealth::Degraded, []) => ClusterState::Warning("Degraded".to_owned()),
            (ClusterHealth::Degraded, [node]) => {
                ClusterState::Failure(format!("{} is down", node.name))
            }
            (ClusterHealth::Degraded, nodes) => {
                ClusterState::Failure(format!("{} nodes are down", nodes.len()))
            }
        }
    }

    /// Returns what is wrong with the backups: in a few words, and with what to do.
    pub(super) fn backup_trouble(&self, now_ms: u64) -> Option<(&'static str, &'static str)> {
        let Some(backup) = &self.backup else {
            let advice = "This node creates no automatic backups. Set `backup.to` in the configuration of all nodes.";
            return Some(("No backup", advice));
        };
        match backup.finished_at_ms {
            _ if backup.problem.is_some() => Some((
                "Backup unknown",
                "This node cannot find out when the last backup was created. Check the location in `backup.to`.",
            )),
            None => Some((
                "No backup",
                "The first backup is not finished. If it has failed, the log of the leader gives the reason.",
            )),
            Some(time_ms) if now_ms.saturating_sub(time_ms) > backup.overdue_after_ms => Some((
                "Backup overdue",
                "Newer backups have failed, or are not finished. The log of the leader gives the reason.",
            )),
            Some(_) => None,
        }
    }
}

impl NodeRow {
    /// True if the leader has no connection to the node. One that joins or stops is expected to be away.
    pub(super) fn is_down(&self) -> bool {
        let is_expected = self.draining || self.role == NodeRole::Learner;
        self.ready == Some(false) && self.lag.is_none() && !is_expected
    }
}
