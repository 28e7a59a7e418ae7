//! Tries new rules on the past: which attacks they would have stopped, and which updates they would have delayed.

mod first_download;
mod knowledge;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::fmt::Display;

use crate::format::Format;
use crate::limits::{REPLAYED_RULES_MAX, UPDATE_AGE_MS_MAX};
use crate::mirror::{Effect, MirroredFacts, PublicAdvisory, Rule};
use crate::name::{PublicId, UpstreamCrateId};
use crate::rejection::{Rejection, invalid};
use crate::state::mirror::policy::Policy;
use crate::state::mirror::upstream::UpstreamVersion;
pub use first_download::AttackOutcome;
use first_download::FirstDownload;
pub use knowledge::{CrateHistory, PolicyHistory, PublicHistory};

/// The result so far. Callers add the first download of each version.
pub struct Replay<'a> {
    current: &'a Policy,
    new: &'a Policy,
    /// The new and changed rules that refuse versions, by name.
    pub rules: Vec<&'a Rule>,
    pub updates: Vec<ReplayedUpdate>,
    pub attacks: Vec<ReplayedAttack>,
    /// Numbers of versions that are no updates, see [`VersionOrigin`].
    pub before_mirror: usize,
    pub imported: usize,
    pub without_time: usize,
}

/// How a version got into the registry.
#[derive(Debug, Clone, Copy)]
pub struct VersionOrigin {
    /// Time of its first download.
    pub used_ms: u64,
    /// Time of the first download of any version from its upstream. Projects had much older versions before, so those are no updates.
    pub mirror_began_ms: u64,
}

/// A version of a crate or a public package.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReplayedVersion {
    /// Such as `npm/debug`.
    pub package: String,
    pub version: String,
    pub used_ms: u64,
}

#[derive(Debug)]
pub struct ReplayedUpdate {
    pub version: ReplayedVersion,
    /// The rules that refuse it, as places in [`Replay::rules`], and until when. `None` is forever.
    held: Vec<(usize, Option<u64>)>,
}

/// A version that is malware or removed now.
#[derive(Debug)]
pub struct ReplayedAttack {
    pub version: ReplayedVersion,
    pub published_ms: Option<u64>,
    /// When the registry learned that.
    pub known_ms: u64,
    /// For each of [`Replay::rules`].
    pub outcomes: Vec<AttackOutcome>,
}

/// What a rule would have done to all updates.
#[derive(Debug, PartialEq, Eq)]
pub struct RuleCost {
    pub delayed: usize,
    pub median_delay_ms: Option<u64>,
    /// Updates that the rule never allows.
    pub refused: usize,
}

/// What a rule would have done to the updates of one project.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct ProjectCost<'a> {
    pub project: &'a str,
    pub updates: usize,
    pub affected: usize,
}

impl<'a> Replay<'a> {
    /// `new` comes from [`Policy::proposed`], so its rules include the new denials.
    pub fn new(current: &'a Policy, new: &'a Policy) -> Result<Replay<'a>, Rejection> {
        let refusing = new.rules.values().filter(|it| it.effect != Effect::Allow);
        let changed = refusing.filter(|it| current.rules.get(&it.name) != Some(it));
        let rules = Vec::from_iter(changed);
        if rules.len() > REPLAYED_RULES_MAX {
            return invalid(format!(
                "too many new or changed rules to try them on the past: {}, maximum {REPLAYED_RULES_MAX}; try some of them at a time",
                rules.len(),
            ));
        }
        Ok(Replay {
            current,
            new,
            rules,
            updates: Vec::new(),
            attacks: Vec::new(),
            before_mirror: 0,
            imported: 0,
            without_time: 0,
        })
    }

    pub fn add_crate(
        &mut self,
        krate: &UpstreamCrateId,
        recorded: &UpstreamVersion,
        origin: VersionOrigin,
        (policy, history): (&PolicyHistory, &CrateHistory),
    ) {
        let facts = recorded.facts();
        let download = FirstDownload {
            policies: [self.current, self.new]
                .map(|it| self.without_denials(it.about(krate).rules)),
            facts,
            used_ms: origin.used_ms,
            removed_ms: history.removed_ms(recorded),
            advisories: policy.advisories_about(krate, &self.current.advisories),
            part_of_fix_ms: policy.part_of_fix_ms(krate, facts.version),
            format: Format::Crate,
        };
        let is_imported = history.has_imported(recorded);
        self.add(krate.to_string(), &download, origin, is_imported);
    }

    /// `facts` and `advisories` are those of today. `history` shows since when they are known.
    pub fn add_public(
        &mut self,
        id: &PublicId,
        facts: MirroredFacts<'_, str>,
        advisories: &[PublicAdvisory],
        origin: VersionOrigin,
        history: &PublicHistory,
    ) {
        let download = FirstDownload {
            policies: [self.current, self.new]
                .map(|it| self.without_denials(it.about_public(id, []).rules)),
            facts,
            used_ms: origin.used_ms,
            removed_ms: history.removed_ms(facts.version),
            advisories: history.known(advisories, facts.version),
            part_of_fix_ms: None,
            format: id.format(),
        };
        self.add(id.to_string(), &download, origin, false);
    }

    /// People add denials of single versions after an attack, so these did not exist at its first download.
    fn without_denials<'r>(&self, mut rules: Vec<&'r Rule>) -> Vec<&'r Rule> {
        rules.retain(|rule| !rule.is_denial() || self.current.rule(&rule.name) != Some(*rule));
        rules
    }

    fn add<V: Display + PartialEq + ?Sized>(
        &mut self,
        package: String,
        download: &FirstDownload<'_, V>,
        origin: VersionOrigin,
        is_imported: bool,
    ) {
        let version = ReplayedVersion {
            package,
            version: download.facts.version.to_string(),
            used_ms: origin.used_ms,
        };
        let published_ms = download.facts.published_ms;
        // No attack is left out, because the rule would look better than it is.
        if let Some(known_ms) = download.bad_since_ms() {
            let outcomes = self.rules.iter().map(|it| download.outcome(it, known_ms));
            return self.attacks.push(ReplayedAttack {
                version,
                published_ms,
                known_ms,
                outcomes: outcomes.collect(),
            });
        }
        let oldest_ms = origin.mirror_began_ms.saturating_sub(UPDATE_AGE_MS_MAX);
        match published_ms {
            _ if is_imported => self.imported += 1,
            None => self.without_time += 1,
            Some(at_ms) if at_ms < oldest_ms => self.before_mirror += 1,
            Some(_) => {
                let held = download.delays(&self.rules);
                self.updates.push(ReplayedUpdate { version, held });
            }
        }
    }

    /// `rule` is a place in [`Replay::rules`].
    pub fn cost(&self, rule: usize) -> RuleCost {
        let (mut delays, mut refused) = (Vec::new(), 0);
        for update in &self.updates {
            match update.held_until(rule) {
                Some(Some(end_ms)) => delays.push(end_ms - update.version.used_ms),
                Some(None) => refused += 1,
                None => {}
            }
        }
        delays.sort_unstable();
        let count = delays.len();
        RuleCost {
            delayed: count,
            median_delay_ms: (count > 0)
                .then(|| delays[(count - 1) / 2].midpoint(delays[count / 2])),
            refused,
        }
    }

    /// Returns the projects that a rule affects, those with the most updates first. `downloads` returns the projects that have a version, each
    /// with the beginning of the day of its first download. A project that came after the end of a delay would not have waited.
    pub fn costs_by_project<'p, D: Iterator<Item = (&'p str, u64)>>(
        &self,
        rule: usize,
        downloads: impl Fn(&ReplayedVersion) -> D,
    ) -> Vec<ProjectCost<'p>> {
        let mut costs: BTreeMap<&str, ProjectCost<'p>> = BTreeMap::new();
        for update in &self.updates {
            let held = update.held_until(rule);
            for (project, day_ms) in downloads(&update.version) {
                let cost = costs.entry(project).or_default();
                cost.project = project;
                cost.updates += 1;
                let waits = held.is_some_and(|end| end.is_none_or(|end_ms| day_ms < end_ms));
                cost.affected += usize::from(waits);
            }
        }
        let mut affected = Vec::from_iter(costs.into_values().filter(|it| it.affected > 0));
        affected.sort_by_key(|it| (std::cmp::Reverse(it.affected), it.updates));
        affected
    }
}

impl ReplayedUpdate {
    fn held_until(&self, rule: usize) -> Option<Option<u64>> {
        let found = self.held.iter().find(|(place, _)| *place == rule);
        found.map(|(_, end_ms)| *end_ms)
    }
}
