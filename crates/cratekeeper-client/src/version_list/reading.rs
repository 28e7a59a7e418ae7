//! What was found in a list, and the explanation of how it was understood.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::ensure;
use cratekeeper_domain::words::{counted, grouped};
use cratekeeper_domain::{Format, is_hidden, shown};

use super::titles::{self, Ecosystem};

/// Maximum number of versions before duplicates are removed, including those of other ecosystems.
const ENTRIES_MAX: usize = 200_000;
/// Maximum number of remarks about the layout, and of names in one line of the explanation.
const NAMED_MAX: usize = 10;

pub(super) struct Entry {
    pub(super) line: usize,
    pub(super) name: String,
    /// `None` for all versions.
    pub(super) version: Option<String>,
    /// Set if the list shows which clients use the package.
    pub(super) format: Option<Format>,
    /// Whether the name was written as in `npm:debug`. Vendors mean a public package by that, but it is also the ID of a private one.
    pub(super) has_prefix: bool,
}

#[derive(Default)]
pub(super) struct ParsedList {
    pub(super) entries: Vec<Entry>,
    /// The ecosystems that the list speaks of anywhere, even in comments.
    pub(super) mentioned: BTreeSet<Ecosystem>,
    layout: Vec<String>,
    /// Packages by what became of them, such as "Looked up in `npm`".
    outcomes: BTreeMap<String, Outcome>,
    total: usize,
}

#[derive(Default)]
struct Outcome {
    names: BTreeSet<String>,
    is_named: bool,
}

impl ParsedList {
    pub(super) fn add(&mut self, entry: Entry) -> anyhow::Result<()> {
        self.count()?;
        self.mentioned.extend(entry.format.map(Ecosystem::Mirrored));
        self.entries.push(entry);
        Ok(())
    }

    /// Leaves out a package of an ecosystem that this registry does not mirror.
    pub(super) fn skip(&mut self, name: &str, ecosystem: Ecosystem) -> anyhow::Result<()> {
        self.count()?;
        self.mentioned.insert(ecosystem);
        let word = ecosystem.word();
        self.name(&format!("Warning: skipped, as no upstream has `{word}`"), name);
        Ok(())
    }

    pub(super) fn is_empty(&self) -> bool {
        self.total == 0
    }

    pub(super) fn note_mentions(&mut self, text: &str) {
        self.mentioned.extend(titles::mentioned(text));
    }

    /// Adds a sentence about the layout. It must be harmless for a terminal.
    pub(super) fn remark(&mut self, sentence: String) {
        if self.layout.len() <= NAMED_MAX && !self.layout.contains(&sentence) {
            self.layout.push(sentence);
        }
    }

    /// Counts a package for the explanation.
    pub(super) fn tally(&mut self, outcome: &str, name: &str) {
        let known = self.outcomes.entry(outcome.to_owned()).or_default();
        known.names.insert(shown(name));
    }

    /// Like [`ParsedList::tally`], but the explanation also names the package.
    pub(super) fn name(&mut self, outcome: &str, name: &str) {
        let known = self.outcomes.entry(outcome.to_owned()).or_default();
        known.names.insert(shown(name));
        known.is_named = true;
    }

    /// Returns indented lines, each after a line break.
    pub(super) fn explanation(&self) -> String {
        let mut lines = Vec::from_iter(self.layout.iter().take(NAMED_MAX).cloned());
        if self.layout.len() > NAMED_MAX {
            lines.push("More tables or headings follow.".to_owned());
        }
        for (outcome, Outcome { names, is_named }) in &self.outcomes {
            let count = counted(names.len(), "package");
            let first = Vec::from_iter(names.iter().take(NAMED_MAX).map(String::as_str));
            let more = if names.len() > NAMED_MAX { ", …" } else { "" };
            lines.push(if *is_named {
                format!("{outcome}: {count} ({}{more}).", first.join(", "))
            } else {
                format!("{outcome}: {count}.")
            });
        }
        let indented: String = lines.iter().flat_map(|line| ["\n  ", line]).collect();
        indented.replace(is_hidden, "")
    }

    fn count(&mut self) -> anyhow::Result<()> {
        self.total += 1;
        ensure!(
            self.total <= ENTRIES_MAX,
            "the list has more than {} entries; split it",
            grouped(ENTRIES_MAX)
        );
        Ok(())
    }
}
