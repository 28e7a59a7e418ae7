//! The verdicts on a version from its first download on, each with only what the registry knew at its time.

use std::fmt::Display;

use super::knowledge::TimedFact;
use crate::format::Format;
use crate::mirror::{Effect, MirroredFacts, PackagePolicy, PolicyVerdict, PublicAdvisory, Rule};

/// What a rule would have done about a version that turned out to be bad.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AttackOutcome {
    /// The rule lasts until the version is known to be bad, and the new policy never allows it in between.
    Stopped,
    /// Builds get the version at this time.
    Delayed { until_ms: u64 },
    /// The rule allows the first download.
    Missed,
    /// The current rules refuse the first download, too. Either they did not exist then, or a lock file has bypassed them.
    AlreadyRefused,
}

pub(super) struct FirstDownload<'a, V: ?Sized> {
    pub(super) format: Format,
    /// The current and the new rules about the package.
    pub(super) policies: [Vec<&'a Rule>; 2],
    /// Those of today.
    pub(super) facts: MirroredFacts<'a, V>,
    pub(super) used_ms: u64,
    pub(super) removed_ms: Option<u64>,
    pub(super) advisories: Vec<TimedFact<&'a PublicAdvisory>>,
    /// Since when a security fix needs the version.
    pub(super) part_of_fix_ms: Option<u64>,
}

impl<V: Display + PartialEq + ?Sized> FirstDownload<'_, V> {
    /// Returns when the registry learned that the version is bad, if it still is.
    pub(super) fn bad_since_ms(&self) -> Option<u64> {
        let malware = self.advisories.iter().filter(|known| {
            known.value.is_malware() && known.value.affects(&self.facts.version.to_string())
        });
        let is_malware = malware.clone().any(|known| known.until_ms.is_none());
        let times = malware.filter(|_| is_malware).map(|known| known.from_ms);
        times.chain(self.removed_ms).min()
    }

    /// Returns the places of the rules that refuse the download, and until when. Returns none if the current rules refuse it, too.
    pub(super) fn delays(&self, rules: &[&Rule]) -> Vec<(usize, Option<u64>)> {
        if self.refuses(&self.policies[0], self.used_ms) {
            return Vec::new();
        }
        let ends = rules.iter().map(|rule| self.allowed_at_ms(rule));
        let places = ends.enumerate();
        places.filter(|(_, end)| *end != Some(self.used_ms)).collect()
    }

    pub(super) fn outcome(&self, rule: &Rule, bad_since_ms: u64) -> AttackOutcome {
        let [current, new] = &self.policies;
        let is_taken_over = |at_ms| self.refuses(new, at_ms) && self.refuses(new, u64::MAX);
        match self.allowed_at_ms(rule) {
            _ if self.refuses(current, self.used_ms) => AttackOutcome::AlreadyRefused,
            Some(at_ms) if at_ms == self.used_ms => AttackOutcome::Missed,
            // A delay only helps if another rule takes over permanently.
            Some(until_ms) if until_ms < bad_since_ms || !is_taken_over(until_ms) => {
                AttackOutcome::Delayed { until_ms }
            }
            Some(_) | None => AttackOutcome::Stopped,
        }
    }

    /// Returns the first time from the download on at which a rule and its exceptions allow the version. `None` is never.
    fn allowed_at_ms(&self, rule: &Rule) -> Option<u64> {
        let new = self.policies[1].iter().copied();
        if !new.clone().any(|about| about.name == rule.name) {
            return Some(self.used_ms);
        }
        let enforced = Rule { watch: false, ..rule.clone() };
        let exceptions = new.filter(|it| it.effect == Effect::Allow);
        let rules = Vec::from_iter(exceptions.chain([&enforced]));
        let mut at_ms = self.used_ms;
        while self.refuses(&rules, at_ms) {
            let ends = rules.iter().flat_map(|it| it.ends(&self.facts));
            at_ms = ends.chain(self.news()).filter(|it| at_ms < *it).min()?;
        }
        Some(at_ms)
    }

    /// Returns all times at which the registry learned something about the version.
    fn news(&self) -> impl Iterator<Item = u64> {
        let advisories = self.advisories.iter();
        let changes = advisories.flat_map(|known| [Some(known.from_ms), known.until_ms]);
        changes.chain([self.removed_ms, self.part_of_fix_ms]).flatten()
    }

    fn refuses(&self, rules: &[&Rule], at_ms: u64) -> bool {
        let is_past = |time_ms: Option<u64>| time_ms.is_some_and(|it| it <= at_ms);
        let known = self.advisories.iter().filter(|it| it.holds_at(at_ms));
        let parts = is_past(self.part_of_fix_ms).then_some(self.facts.version);
        let policy = PackagePolicy {
            format: self.format,
            rules: rules.to_vec(),
            denials: None,
            advisories: known.map(|it| it.value).collect(),
            parts_of_fixes: parts.into_iter().collect(),
        };
        let facts = MirroredFacts { removed: is_past(self.removed_ms), ..self.facts };
        match policy.verdict(&facts, at_ms) {
            PolicyVerdict::Free => false,
            // Only lists of npm have licenses. Others cannot hide a version because of its license before its first download.
            PolicyVerdict::Hidden { .. } if self.format != Format::Npm => {
                let license = None;
                policy.verdict(&MirroredFacts { license, ..facts }, at_ms) != PolicyVerdict::Free
            }
            PolicyVerdict::Hidden { .. } | PolicyVerdict::Denied { .. } => true,
        }
    }
}
