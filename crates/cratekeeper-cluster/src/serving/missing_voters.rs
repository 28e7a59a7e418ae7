//! The voters that a node without a quorum misses, and whether they can return.

use std::fmt;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct MissingVoters {
    /// Number of all voters.
    pub(crate) voters: usize,
    /// Names of the voters at whose address a node with an empty data directory runs.
    pub(crate) lost: Vec<String>,
    /// Names of the other voters that do not answer. They may only be cut off.
    pub(crate) silent: Vec<String>,
}

impl MissingVoters {
    /// True if the voters that still have their data can never be a quorum. Then nothing can be acknowledged that this node lacks.
    pub(super) fn is_quorum_lost(&self) -> bool {
        self.voters - self.lost.len() <= self.voters / 2
    }

    /// False if enough voters answer. There may be an election then, for example.
    pub(crate) fn is_quorum_missing(&self) -> bool {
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
