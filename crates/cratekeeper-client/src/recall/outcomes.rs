//! What has happened to each release. Lines appear while the command runs, and the totals at its end.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::ensure;
use cratekeeper_api::{ReleaseOutcome, ReleaseReport, WithdrawalAction};
use cratekeeper_domain::words::counted;

use super::words::{note, say};
use crate::Output;

pub(super) struct Outcomes {
    output: Output,
    pub(super) reports: Vec<ReleaseReport>,
    /// Number of releases for each word, such as `yanked`.
    totals: BTreeMap<&'static str, usize>,
    /// What the changes mean for clients.
    effects: BTreeSet<String>,
}

impl Outcomes {
    pub(super) fn new(output: Output) -> Outcomes {
        Outcomes { output, reports: Vec::new(), totals: BTreeMap::new(), effects: BTreeSet::new() }
    }

    /// Prints a paragraph for people, also next to JSON.
    pub(super) fn tell(&self, text: String) {
        match self.output {
            Output::Text => [String::new(), text].iter().for_each(say),
            Output::Json => note(text),
        }
    }

    pub(super) fn add(&mut self, action: WithdrawalAction, name: &str, report: ReleaseReport) {
        let verb = action.result();
        let (word, remark) = match report.outcome {
            ReleaseOutcome::Changed => (verb, String::new()),
            ReleaseOutcome::ChangedEarlier => (verb, " (earlier in this recall)".to_owned()),
            ReleaseOutcome::Unchanged => ("unchanged", format!(": {}", report.detail)),
            ReleaseOutcome::Impossible => ("failed", format!(": {}", report.detail)),
        };
        if self.output == Output::Text {
            say(format!("{word:<9}  {name}{remark}"));
        }
        *self.totals.entry(word).or_default() += 1;
        if word == verb {
            self.effects.insert(report.detail.clone());
        }
        self.reports.push(report);
    }

    pub(super) fn print_totals(&self) {
        say("");
        if self.reports.is_empty() {
            return say("Nothing was changed, because no such release was found.");
        }
        let totals = self.totals.iter().rev();
        let parts: Vec<String> = totals.map(|(word, count)| format!("{count} {word}")).collect();
        let releases = counted(self.reports.len(), "release");
        say(format!("{releases}: {}.", parts.join(", ")));
        self.effects.iter().for_each(say);
    }

    /// Fails if a release is not as the user wants it.
    pub(super) fn finish(&self) -> anyhow::Result<()> {
        let is_failure = |it: &&ReleaseReport| it.outcome == ReleaseOutcome::Impossible;
        let failed = self.reports.iter().filter(is_failure).count();
        let releases = counted(failed, "release");
        ensure!(failed == 0, "cannot change {releases}; the output has the reasons");
        Ok(())
    }
}
