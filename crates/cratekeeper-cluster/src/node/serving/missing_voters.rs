//! Finds out why this node has no contact with a quorum, by asking at the address of each voter. If a quorum has lost its data, only an
//! operator can help, and nothing else would say so.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use tokio::time::{Instant, sleep};

use crate::node::Node;
use crate::node::startup::lookup::HELLO_TIMEOUT;

/// Elections are shorter.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct MissingVoters {
    /// Number of all voters.
    voters: usize,
    /// Names of the voters at whose address a node with an empty data directory runs.
    lost: Vec<String>,
    /// Names of the other voters that do not answer. They may only be cut off.
    silent: Vec<String>,
}

impl MissingVoters {
    /// True if the voters that still have their data can never be a quorum. Then nothing can be acknowledged that this node lacks.
    fn is_quorum_lost(&self) -> bool {
        self.voters - self.lost.len() <= self.voters / 2
    }

    /// False if enough voters answer. There may be an election then, for example.
    fn is_quorum_missing(&self) -> bool {
        self.voters - self.lost.len() - self.silent.len() <= self.voters / 2
    }
}

impl fmt::Display for MissingVoters {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names = |names: &[String]| format!("`{}`", names.join("`, `"));
        if !self.lost.is_empty() {
            let (lost, voters) = (self.lost.len(), self.voters);
            let names = names(&self.lost);
            write!(f, "{lost} of {voters} voters have lost their data: {names}")?;
        }
        if !self.silent.is_empty() {
            let separator = if self.lost.is_empty() { "" } else { "; " };
            let (silent, voters) = (self.silent.len(), self.voters);
            let names = names(&self.silent);
            write!(f, "{separator}{silent} of {voters} voters do not answer: {names}")?;
        }
        if self.is_quorum_lost() {
            f.write_str(
                ". If their data directories still exist, put them back. Otherwise, follow \"Disaster recovery\" in the documentation",
            )?;
        }
        Ok(())
    }
}

/// Runs until the node stops.
pub(crate) async fn watch(node: Arc<Node>) {
    loop {
        tokio::select! {
            () = node.stopping.cancelled() => return,
            () = sleep(CHECK_INTERVAL) => {}
        }
        let found = if node.health.has_quorum() { None } else { node.find_missing_voters().await };
        let missing = found.clone().map(|MissingVoters { voters, lost, silent }| {
            crate::serving::MissingVoters { voters, lost, silent }
        });
        let has_supported_level = node.has_supported_level();
        node.observe(crate::serving::Observation::Voters { missing, has_supported_level });
        // The quorum may have returned in the meantime.
        node.note_missing_voters(found.filter(|_| !node.health.has_quorum()));
        node.report();
    }
}

impl Node {
    async fn find_missing_voters(&self) -> Option<MissingVoters> {
        let member = self.member()?;
        let voters = member.voters();
        let mut missing =
            MissingVoters { voters: voters.len(), lost: Vec::new(), silent: Vec::new() };
        let others = member
            .members()
            .into_iter()
            .filter(|(node, _)| voters.contains(node) && *node != member.identity.node);
        let asked = others.map(|(_, at)| async {
            let deadline = Instant::now() + HELLO_TIMEOUT;
            let answer = self.dialer.hello(&at.address, self.options.hello(), deadline).await;
            (at, answer)
        });
        for (at, answer) in join_all(asked).await {
            match answer {
                Ok(there) if there.incarnation == at.incarnation => {}
                Ok(there) if there.vacant => missing.lost.push(at.name),
                Ok(_) | Err(_) => missing.silent.push(at.name),
            }
        }
        missing.is_quorum_missing().then_some(missing)
    }

    fn note_missing_voters(&self, found: Option<MissingVoters>) {
        let found = found.map(Arc::new);
        let mut known = self.missing_voters.lock();
        if let Some(missing) = found.as_ref().filter(|_| found != *known) {
            tracing::warn!("this node has no contact with a majority: {missing}");
        }
        *known = found;
    }

    /// See `Cluster::missing_voters`.
    pub(crate) fn missing_voters(&self) -> Option<Arc<MissingVoters>> {
        self.missing_voters.lock().clone()
    }

    /// True if a quorum of the voters has lost its data, so that this node can never catch up. It then serves what it has.
    pub(crate) fn is_quorum_lost(&self) -> bool {
        let missing = self.missing_voters.lock();
        missing.as_ref().is_some_and(|it| it.is_quorum_lost())
    }

    /// Called when a quorum follows a leader again. From then on, this node may lack newer changes.
    pub(crate) fn forget_missing_voters(&self) {
        self.observe(crate::serving::Observation::LeaderAnswered);
        *self.missing_voters.lock() = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn missing(voters: usize, lost: &[&str], silent: &[&str]) -> MissingVoters {
        let names = |names: &[&str]| names.iter().map(ToString::to_string).collect();
        MissingVoters { voters, lost: names(lost), silent: names(silent) }
    }

    #[test]
    fn only_lost_data_means_that_a_quorum_cannot_return() {
        let cases = [
            (missing(3, &["b", "c"], &[]), true),
            (missing(3, &["b"], &["c"]), false),
            (missing(3, &[], &["b", "c"]), false),
            (missing(2, &["b"], &[]), true),
            (missing(5, &["b", "c"], &["d", "e"]), false),
            (missing(5, &["b", "c", "d"], &[]), true),
        ];
        for (missing, lost) in cases {
            assert_eq!(missing.is_quorum_lost(), lost, "{missing:?}");
        }
    }

    #[test]
    fn the_message_names_the_voters_and_what_to_do() {
        let message = missing(3, &["b", "c"], &[]).to_string();
        assert!(
            message.starts_with("2 of 3 voters have lost their data: `b`, `c`. If"),
            "{message}"
        );
        assert_eq!(
            missing(3, &["b"], &["c"]).to_string(),
            "1 of 3 voters have lost their data: `b`; 1 of 3 voters do not answer: `c`"
        );
    }
}
