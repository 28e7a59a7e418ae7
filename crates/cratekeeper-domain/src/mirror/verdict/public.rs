//! What lists and downloads of public packages need in addition to the verdict.

use super::PublicPolicy;
use crate::format::Format;
use crate::limits::RELEASE_SPREAD_MS;
use crate::mirror::mirrored_facts::MirroredFacts;
use crate::mirror::rule::{Condition, Effect, Rule};

impl<'a> PublicPolicy<'a> {
    /// Exempts versions that the security fixes of other packages need from rules about age.
    #[must_use]
    pub fn with_parts_of_fixes(mut self, versions: impl Iterator<Item = &'a str>) -> Self {
        self.parts_of_fixes.extend(versions);
        self
    }

    /// Returns the rule for which other packages of a free version's release can still be too young, and the end of that. The parts of a release
    /// appear in any order. Only npm needs this: the clients of Python go back to an older version if a part is missing.
    pub fn young_parts(
        &self,
        facts: &MirroredFacts<'_, str>,
        now_ms: u64,
    ) -> Option<(&'a Rule, Option<u64>)> {
        let part = last_part(facts);
        if self.format != Format::Npm || !self.may_be_young(&part, now_ms) {
            return None;
        }
        let mut refusing = self.refusing(&part, now_ms).into_iter();
        let rule = refusing.find(|rule| !rule.watch && rule.age_ms().is_some())?;
        Some((rule, rule.ends(&part).min()))
    }

    /// Returns the next time at which the verdict or [`Self::young_parts`] can change without an event.
    pub fn next_list_change(&self, facts: &MirroredFacts<'_, str>, now_ms: u64) -> Option<u64> {
        if self.format != Format::Npm {
            return self.next_change(facts, now_ms);
        }
        let both = [*facts, last_part(facts)];
        both.iter().filter_map(|it| self.next_change(it, now_ms)).min()
    }

    /// Returns a rule that refuses a late file for its own age or provenance, and the end of that. The use of its version says nothing about
    /// such a file.
    pub fn holding(
        &self,
        facts: &MirroredFacts<'_, str>,
        now_ms: u64,
    ) -> Option<(&'a Rule, Option<u64>)> {
        if !facts.public.is_late_file {
            return None;
        }
        let is_about_files = |rule: &Rule| {
            rule.age_ms().is_some() || rule.conditions.contains(&Condition::ProvenanceDropped)
        };
        let mut refusing = self.refusing(facts, now_ms).into_iter();
        let rule = refusing.find(|rule| !rule.watch && is_about_files(rule))?;
        Some((rule, rule.ends(facts).min()))
    }

    /// Returns whether the download of a file in use depends on facts that only the document of the package has.
    pub fn needs_document(&self) -> bool {
        // Hidden versions in use can be downloaded, so only a rule that denies, and its exceptions, make a difference.
        let has_effect = |effect: Effect| {
            let rules = self.rules.iter().filter(|rule| rule.effect == effect);
            rules.flat_map(|rule| &rule.conditions).any(is_in_document)
        };
        has_effect(Effect::Deny) || has_effect(Effect::Allow)
    }
}

/// Returns the facts of a version, as if it were the last part of its release.
fn last_part<'a>(facts: &MirroredFacts<'a, str>) -> MirroredFacts<'a, str> {
    MirroredFacts {
        published_ms: facts.published_ms.map(|at| at.saturating_add(RELEASE_SPREAD_MS)),
        ..*facts
    }
}

fn is_in_document(condition: &Condition) -> bool {
    match condition {
        Condition::YoungerThan(_)
        | Condition::NewPackage(_)
        | Condition::InstallScripts
        | Condition::ProvenanceDropped => true,
        // The history has the license of a version in use.
        Condition::LicenseOutside(_)
        | Condition::Upstream(_)
        | Condition::Crate(_)
        | Condition::Package(_)
        | Condition::Version(_)
        | Condition::ExactVersion(_)
        | Condition::PythonVersion(_)
        | Condition::VersionRange(_)
        | Condition::RemovedUpstream
        | Condition::Advisory(_)
        | Condition::Severity(_) => false,
    }
}
