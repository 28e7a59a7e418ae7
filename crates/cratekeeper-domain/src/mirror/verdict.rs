//! Verdicts of the policy on the versions of one mirrored crate or public package.

mod overrides;
mod public;

use std::fmt::Display;
use std::sync::Arc;

use crate::format::order::as_semantic;
use crate::format::{Format, names_version};
use crate::krate::Version;
use crate::krate::licenses::are_enough;
use crate::mirror::denials::PackageDenials;
use crate::mirror::mirrored_facts::MirroredFacts;
use crate::mirror::public_advisory::PublicAdvisory;
use crate::mirror::rule::{Condition, Effect, Rule};

/// Whether clients can use a version. `until_ms` is the time at which the rule stops matching.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PolicyVerdict {
    Free,
    /// See [`Effect::Hide`].
    Hidden {
        rule: String,
        until_ms: Option<u64>,
    },
    /// See [`Effect::Deny`].
    Denied {
        rule: String,
        until_ms: Option<u64>,
    },
}

/// The part of the policy that concerns one package of an upstream. `V` is as in [`MirroredFacts`].
#[derive(Debug)]
pub struct PackagePolicy<'a, V: ?Sized> {
    pub(crate) format: Format,
    pub(crate) rules: Vec<&'a Rule>,
    pub(crate) denials: Option<&'a Arc<PackageDenials>>,
    pub(crate) advisories: Vec<&'a PublicAdvisory>,
    /// Versions that the fixes of other packages need.
    pub(crate) parts_of_fixes: Vec<&'a V>,
}

pub type CratePolicy<'a> = PackagePolicy<'a, Version>;
pub type PublicPolicy<'a> = PackagePolicy<'a, str>;

impl<'a, V: Display + PartialEq + ?Sized> PackagePolicy<'a, V> {
    pub fn verdict(&self, facts: &MirroredFacts<'_, V>, now_ms: u64) -> PolicyVerdict {
        let refusing = self.refusing(facts, now_ms).into_iter();
        let enforced = refusing.filter(|rule| !rule.watch);
        // Of rules with the same effect, this returns the first by name.
        let Some(strongest) = enforced.min_by_key(|rule| rule.effect) else {
            return PolicyVerdict::Free;
        };
        let rule = strongest.name.clone();
        let until_ms = strongest.ends(facts).min();
        match strongest.effect {
            Effect::Allow => PolicyVerdict::Free,
            Effect::Deny => PolicyVerdict::Denied { rule, until_ms },
            Effect::Hide => PolicyVerdict::Hidden { rule, until_ms },
        }
    }

    /// Returns the rules that hide or deny a version, by name, and that no `allow` rule overrides. Some of them may only watch.
    fn refusing(&self, facts: &MirroredFacts<'_, V>, now_ms: u64) -> Vec<&'a Rule> {
        let (allowing, mut refusing): (Vec<&Rule>, Vec<&Rule>) =
            self.matching(facts, now_ms).partition(|rule| rule.effect == Effect::Allow);
        refusing.retain(|rule| !self.is_overridden(rule, &allowing, facts.version));
        refusing
    }

    /// Returns the rule that refuses a version as an attack: an administrator's denial, or one against what the upstream has removed.
    pub fn refusing_as_attack(&self, version: &V, removed: bool, now_ms: u64) -> Option<&'a Rule> {
        let facts = MirroredFacts { removed, ..MirroredFacts::unknown(version) };
        let is_against_attacks = |rule: &&Rule| rule.is_denial() || rule.is_about_removals();
        let enforced = self
            .refusing(&facts, now_ms)
            .into_iter()
            .filter(|it| !it.watch && it.effect == Effect::Deny);
        enforced.filter(is_against_attacks).min_by_key(|rule| rule.is_about_removals())
    }

    /// Returns the names of the rules that an exception must name to allow a version.
    pub fn refused_by(&self, facts: &MirroredFacts<'_, V>, now_ms: u64) -> Vec<String> {
        let refusing = self.refusing(facts, now_ms).into_iter();
        let enforced = refusing.filter(|rule| !rule.watch);
        enforced.map(|rule| rule.name.clone()).collect()
    }

    /// Returns all rules that match a version, by name. Some of them can be overridden.
    pub fn matching(
        &self,
        facts: &MirroredFacts<'_, V>,
        now_ms: u64,
    ) -> impl Iterator<Item = &'a Rule> {
        let rules = self.rules.iter().copied();
        let mut matching = Vec::from_iter(rules.chain(self.denials_for(facts.version)));
        matching.retain(|rule| {
            let mut conditions = rule.conditions.iter();
            rule.until_ms.is_none_or(|end| now_ms < end)
                && conditions.all(|condition| self.matches(rule, condition, facts, now_ms))
        });
        matching.sort_by_key(|rule| &rule.name);
        matching.into_iter()
    }

    fn denials_for(&self, version: &V) -> impl Iterator<Item = &'a Rule> {
        let denials = self.denials.into_iter();
        denials.flat_map(move |it| it.candidates(self.format, &version.to_string()))
    }

    /// Returns whether both have the same rules and denials.
    pub fn has_rules_of(&self, other: &PackagePolicy<'_, V>) -> bool {
        self.rules == other.rules && self.denials == other.denials
    }

    /// Returns whether a rule or a denial names exactly this version.
    pub fn names_exactly(&self, version: &V) -> bool {
        let named = Condition::ExactVersion(version.to_string());
        let mut rules = self.rules.iter().copied().chain(self.denials_for(version));
        rules.any(|rule| rule.conditions.contains(&named))
    }

    fn matches(
        &self,
        rule: &Rule,
        condition: &Condition,
        facts: &MirroredFacts<'_, V>,
        now_ms: u64,
    ) -> bool {
        let MirroredFacts { version, published_ms, removed, license, public } = *facts;
        let is_younger = |since_ms: Option<u64>, age_ms: u64| {
            since_ms.is_some_and(|at| now_ms < at.saturating_add(age_ms))
        };
        let mut advisories = self.advisories.iter().copied();
        match condition {
            // Other rules are not in this part of the policy.
            Condition::Upstream(_) | Condition::Crate(_) | Condition::Package(_) => true,
            // A requirement is about numbers, so it matches no version without them.
            Condition::Version(requirement) => as_semantic(self.format, &version.to_string())
                .is_some_and(|it| requirement.matches(&Version::new(it))),
            Condition::ExactVersion(text) => names_version(self.format, text, &version.to_string()),
            Condition::PythonVersion(range) => range.contains(&version.to_string()),
            Condition::VersionRange(range) => range.contains(self.format, &version.to_string()),
            Condition::YoungerThan(age_ms) => {
                is_younger(published_ms, *age_ms)
                    && (public.is_late_file || !self.is_fix(version))
                    && !self.parts_of_fixes.contains(&version)
            }
            Condition::NewPackage(age_ms) => is_younger(public.created_ms, *age_ms),
            Condition::RemovedUpstream => removed,
            Condition::Advisory(_) | Condition::Severity(_) => {
                advisories.any(|it| rule.is_about_advisory(it) && it.affects(&version.to_string()))
            }
            Condition::LicenseOutside(allowed) => {
                license.is_some_and(|license| !are_enough(allowed, license))
            }
            Condition::InstallScripts => public.has_install_scripts,
            Condition::ProvenanceDropped => public.has_dropped_provenance,
        }
    }

    /// Returns whether a license can change anything.
    pub(crate) fn depends_on_licenses(&self) -> bool {
        self.rules.iter().any(|rule| rule.is_about_licenses())
    }

    /// Returns whether the version can be denied because of its license, which no one has read yet.
    pub fn needs_license(&self, facts: &MirroredFacts<'_, V>, now_ms: u64) -> bool {
        if facts.license.is_some() || !self.depends_on_licenses() {
            return false;
        }
        // Without any license, every such condition matches.
        let license = Some("");
        let verdict = self.verdict(&MirroredFacts { license, ..*facts }, now_ms);
        matches!(verdict, PolicyVerdict::Denied { .. })
    }

    /// Returns the next time at which the verdict on a version can change by itself.
    pub(crate) fn next_change(&self, facts: &MirroredFacts<'_, V>, now_ms: u64) -> Option<u64> {
        let ends = self.rules.iter().flat_map(|rule| rule.ends(facts));
        ends.filter(|end| now_ms < *end).min()
    }

    /// Returns whether a version is the first one that fixes an advisory.
    pub(crate) fn is_fix(&self, version: &V) -> bool {
        let mut advisories = self.advisories.iter();
        advisories.any(|advisory| advisory.is_fixed_by(&version.to_string()))
    }

    /// Returns whether an advisory calls a version malware.
    pub fn is_malicious(&self, version: &V) -> bool {
        self.malware_report(version).is_some()
    }

    /// Returns the ID of such an advisory.
    pub fn malware_report(&self, version: &V) -> Option<&'a str> {
        let mut malware = self.advisories.iter().copied().filter(|it| it.is_malware());
        malware.find(|it| it.affects(&version.to_string())).map(|it| it.id.as_str())
    }

    /// Returns the IDs of the advisories that affect a version.
    pub fn advisories(&self, version: &V) -> impl Iterator<Item = &'a str> {
        self.affecting(version).map(|advisory| advisory.id.as_str())
    }

    pub fn affecting(&self, version: &V) -> impl Iterator<Item = &'a PublicAdvisory> {
        let text = version.to_string();
        self.advisories.iter().copied().filter(move |advisory| advisory.affects(&text))
    }

    /// Returns the rule that would decide about the version if it did not only watch.
    pub fn watching(&self, facts: &MirroredFacts<'_, V>, now_ms: u64) -> Option<&'a Rule> {
        let refusing = self.refusing(facts, now_ms).into_iter();
        let strongest = refusing.min_by_key(|rule| rule.effect)?;
        strongest.watch.then_some(strongest)
    }

    /// Returns whether a rule about young versions can match, depending on other crates. See [`crate::FixParts`].
    pub(crate) fn may_be_young(&self, facts: &MirroredFacts<'_, V>, now_ms: u64) -> bool {
        let oldest = self.rules.iter().filter_map(|rule| rule.age_ms()).max();
        let published = oldest.zip(facts.published_ms);
        published.is_some_and(|(age_ms, at)| now_ms < at.saturating_add(age_ms))
    }

    /// Returns whether the version is too young for a rule.
    pub(crate) fn is_young(&self, facts: &MirroredFacts<'_, V>, now_ms: u64) -> bool {
        let mut refusing = self.refusing(facts, now_ms).into_iter();
        refusing.any(|rule| !rule.watch && rule.age_ms().is_some())
    }
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;

    use super::*;
    use crate::limits::DAY_MS;
    use crate::mirror::mirrored_facts::PublicFacts;
    use crate::test_registry::{crate_condition, rule, version};
    use crate::{Advisory, AdvisoryKind, Policy, Requirement, UpstreamCrateId, UpstreamName};

    pub(super) const NOW_MS: u64 = 100 * DAY_MS;

    pub(super) fn policy(rules: &[Rule]) -> Policy {
        let rules = rules.iter().map(|rule| (rule.name.clone(), rule.clone()));
        let mut policy = Policy::default();
        policy.rules = rules.collect();
        policy
    }

    pub(super) fn licenses(allowed: &[&str]) -> Condition {
        let allowed = allowed.iter().map(|name| (*name).to_owned());
        Condition::LicenseOutside(allowed.collect())
    }

    /// The verdict on `foo-bar` 1.2.0, which was published an hour ago.
    pub(super) fn verdict(policy: &Policy) -> String {
        let krate = UpstreamCrateId::parse("crates-io/foo-bar").unwrap();
        let facts = MirroredFacts {
            version: &version("1.2.0"),
            published_ms: Some(NOW_MS - DAY_MS / 24),
            removed: false,
            license: Some("MIT OR GPL-3.0-only"),
            public: PublicFacts::default(),
        };
        let in_hours = |until_ms: Option<u64>| match until_ms {
            Some(until_ms) => format!(" for {} h", (until_ms - NOW_MS) * 24 / DAY_MS),
            None => String::new(),
        };
        match policy.about(&krate).verdict(&facts, NOW_MS) {
            PolicyVerdict::Free => "free".to_owned(),
            PolicyVerdict::Hidden { rule, until_ms } => {
                format!("hidden by {rule}{}", in_hours(until_ms))
            }
            PolicyVerdict::Denied { rule, until_ms } => {
                format!("denied by {rule}{}", in_hours(until_ms))
            }
        }
    }

    #[test]
    fn the_initial_rules_hide_young_versions() {
        assert_snapshot!(verdict(&Policy::default()), @"hidden by a day old for 23 h");
        assert_snapshot!(verdict(&policy(&[])), @"free");
    }

    #[test]
    fn allow_overrides_deny_and_deny_overrides_hide() {
        let hide = rule("a", Effect::Hide, &[Condition::YoungerThan(DAY_MS)]);
        let deny = rule("b", Effect::Deny, &[crate_condition("foo*")]);
        let mut allow = rule("c", Effect::Allow, &[crate_condition("Foo_Bar")]);
        let rules = [hide, deny, allow.clone()];
        assert_snapshot!(verdict(&policy(&rules[..1])), @"hidden by a for 23 h");
        assert_snapshot!(verdict(&policy(&rules[..2])), @"denied by b");
        assert_snapshot!(verdict(&policy(&rules)), @"free");
        allow.until_ms = Some(NOW_MS);
        assert_snapshot!(verdict(&policy(&[rules[1].clone(), allow])), @"denied by b");
    }

    pub(super) fn advisory(id: &str, kind: AdvisoryKind) -> Advisory {
        Advisory {
            id: id.to_owned(),
            package: crate::test_registry::krate("Foo_Bar").canonical(),
            kind,
            patched: Vec::new(),
            unaffected: Vec::new(),
            severity: None,
            reported_s: 0,
            aliases: Vec::new(),
        }
    }

    #[test]
    fn all_conditions_of_a_rule_must_match() {
        let upstream = |name: &str| Condition::Upstream(UpstreamName::parse(name).unwrap());
        let requirement = |text: &str| Condition::Version(Requirement::parse(text).unwrap());
        for (conditions, matches) in [
            (vec![upstream("crates-io"), requirement("<1.3")], true),
            (vec![upstream("crates-io"), requirement("<1.2")], false),
            (vec![upstream("other"), requirement("<1.3")], false),
            (vec![crate_condition("foo-*"), Condition::RemovedUpstream], false),
            (vec![licenses(&["MIT"])], false),
            (vec![licenses(&["Apache-2.0", "BSD-3-Clause"])], true),
        ] {
            let denied = verdict(&policy(&[rule("a", Effect::Deny, &conditions)]));
            assert_eq!(denied == "denied by a", matches, "{conditions:?}");
        }
    }

    #[test]
    fn watched_rules_refuse_nothing() {
        let mut watched = rule("a", Effect::Deny, &[crate_condition("*")]);
        watched.watch = true;
        assert_snapshot!(verdict(&policy(&[watched])), @"free");
    }

    #[test]
    fn the_license_is_needed_only_if_it_can_matter() {
        let other = UpstreamCrateId::parse("crates-io/other").unwrap();
        let facts = MirroredFacts {
            version: &version("1.2.0"),
            published_ms: None,
            removed: false,
            license: None,
            public: PublicFacts::default(),
        };
        let only_mit = rule("a", Effect::Deny, &[licenses(&["MIT"])]);
        let allow = rule("b", Effect::Allow, &[crate_condition("other")]);
        let hide = rule("c", Effect::Hide, &[licenses(&["MIT"])]);
        for (rules, needed, can_matter) in [
            (vec![only_mit.clone()], true, true),
            (vec![only_mit, allow.clone()], false, true),
            (vec![hide], false, true),
            (vec![allow], false, false),
            (vec![], false, false),
        ] {
            let policy = policy(&rules);
            let about = policy.about(&other);
            assert_eq!(about.verdict(&facts, NOW_MS), PolicyVerdict::Free);
            assert_eq!(about.needs_license(&facts, NOW_MS), needed, "{rules:?}");
            assert_eq!(about.depends_on_licenses(), can_matter, "{rules:?}");
        }
    }

    #[test]
    fn a_security_fix_is_available_at_once() {
        let advisory = |patched: &str| Advisory {
            patched: vec![Requirement::parse(patched).unwrap()],
            ..advisory("RUSTSEC-2026-0001", AdvisoryKind::Vulnerable)
        };
        let mut policy = Policy::default();
        for (patched, expected) in [
            (">= 1.2.0", "free"),
            // This version is fixed, too, but it was not published for that.
            (">= 1.1.0", "hidden by a day old for 23 h"),
        ] {
            let advisory = advisory(patched);
            policy.advisories.record(&[advisory], &[]);
            assert_eq!(verdict(&policy), expected);
        }
    }
}
