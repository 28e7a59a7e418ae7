//! The result of the checkers: how much they checked, and a message for each violation.

use std::collections::BTreeMap;

/// The result. It is sound only if there are no violations and nothing is undecided.
#[derive(Debug, Clone, Default)]
pub struct HistoryReport {
    /// Operations whose outcome was compared with the history, by kind.
    pub checked: BTreeMap<&'static str, usize>,
    /// Operations whose outcome the client never learned.
    pub unknown: usize,
    /// Refusals that the history cannot confirm or contradict (a malformed request, too many requests).
    pub refusals_not_judged: usize,
    /// Plain index reads that were older than what had been acknowledged before them. This is allowed, but the tests report it as a
    /// figure.
    pub stale_reads: usize,
    /// Crates whose operations the black-box checker found linearizable.
    pub linearizable_crates: usize,
    pub violations: Vec<String>,
    /// What a checker could not decide. This counts as a failure, like a violation.
    pub undecided: Vec<String>,
}

/// Number of violations to print. More would hide the first ones.
const VIOLATIONS_SHOWN: usize = 30;

impl HistoryReport {
    pub fn is_sound(&self) -> bool {
        self.violations.is_empty() && self.undecided.is_empty()
    }

    /// The number of operations that were checked.
    pub fn operations(&self) -> usize {
        self.checked.values().sum()
    }

    pub(crate) fn violation(&mut self, sentence: String) {
        self.violations.push(sentence);
    }

    pub(crate) fn merge(&mut self, other: HistoryReport) {
        self.linearizable_crates += other.linearizable_crates;
        self.violations.extend(other.violations);
        self.undecided.extend(other.undecided);
    }

    /// The first entries of each list, one per line.
    pub fn complaints(&self) -> String {
        let mut text = String::new();
        for (what, all) in [("violation", &self.violations), ("undecided", &self.undecided)] {
            for sentence in all.iter().take(VIOLATIONS_SHOWN) {
                text.push_str(&format!("{what}: {sentence}\n"));
            }
            if all.len() > VIOLATIONS_SHOWN {
                text.push_str(&format!("… and {} more\n", all.len() - VIOLATIONS_SHOWN));
            }
        }
        text
    }
}
