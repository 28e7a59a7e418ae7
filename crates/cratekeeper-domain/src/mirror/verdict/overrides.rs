//! Which rules an `allow` rule overrides: those that it names. Without names, all but those that keep malware away.

use std::fmt::Display;

use super::{CratePolicy, PackagePolicy};
use crate::mirror::advisory::{AdvisoryKind, AdvisoryPattern, is_id};
use crate::mirror::mirrored_facts::MirroredFacts;
use crate::mirror::public_advisory::PublicAdvisory;
use crate::mirror::rule::{Condition, Effect, Rule};

impl<'a> CratePolicy<'a> {
    /// Returns the advisories about vulnerabilities and malware in the crate that no `allow` rule accepts for this version.
    pub(crate) fn open_vulnerabilities(
        &self,
        facts: &MirroredFacts<'_>,
        now_ms: u64,
    ) -> Vec<&'a PublicAdvisory> {
        let matching = self.matching(facts, now_ms);
        let allowing = matching.filter(|rule| rule.effect == Effect::Allow);
        let allowing: Vec<&Rule> = allowing.collect();
        let is_open = |advisory: &&PublicAdvisory| {
            !advisory.is_unimportant && !allowing.iter().any(|allow| self.accepts(allow, advisory))
        };
        self.advisories.iter().copied().filter(is_open).collect()
    }

    /// Returns whether an `allow` rule names the advisory or a rule about it. Without names, it must be about the advisory itself:
    /// allowing a download says nothing about vulnerabilities.
    fn accepts(&self, allow: &Rule, advisory: &PublicAdvisory) -> bool {
        let mut rules = self.rules.iter();
        allow.names_advisory(advisory)
            || rules.any(|rule| allow.names(&rule.name) && rule.is_about_advisory(advisory))
            || (allow.overrides.is_empty() && allow.is_about_advisory(advisory))
    }
}

impl<V: Display + PartialEq + ?Sized> PackagePolicy<'_, V> {
    /// `allowing` are the `allow` rules that match the version.
    pub(super) fn is_overridden(&self, rule: &Rule, allowing: &[&Rule], version: &V) -> bool {
        let is_named = |name: &str| allowing.iter().any(|allow| allow.names(name));
        let is_covered = |allow: &&Rule| allow.overrides.is_empty() && self.is_meant(allow, rule);
        // A rule about vulnerable versions does not match if all vulnerabilities of the version are accepted.
        let has_accepted_advisories = || {
            let mut reasons = self.affecting(version).filter(|it| rule.is_about_advisory(it));
            (rule.advisory().is_some() || rule.severity().is_some())
                && reasons
                    .all(|advisory| allowing.iter().any(|allow| allow.names_advisory(advisory)))
        };
        !allowing.is_empty()
            && (is_named(&rule.name)
                || allowing.iter().any(is_covered)
                || has_accepted_advisories())
    }

    /// Returns whether an `allow` rule without names overrides this one. It can be older than the malware in a version, or than its
    /// removal, which nearly always means malware. So it must mention that. A denial of single versions usually means malware, too.
    fn is_meant(&self, allow: &Rule, rule: &Rule) -> bool {
        if self.is_about_malware(rule) {
            return self.is_about_malware(allow);
        }
        !rule.is_exception() && (!rule.is_about_removals() || allow.is_about_removals())
    }

    /// Returns whether the rule mentions malware that an advisory has found in the package.
    fn is_about_malware(&self, rule: &Rule) -> bool {
        let mut advisories = self.advisories.iter().copied();
        advisories.any(|it| it.is_malware() && rule.is_about_advisory(it))
    }
}

impl Rule {
    /// Returns whether this rule, which is one of `all`, can end a finding about a direct dependency on a crate.
    pub fn can_accept_advisories(&self, all: &[Rule]) -> bool {
        let is_about_advisories =
            |rule: &Rule| rule.advisory().is_some() || rule.severity().is_some();
        let leads_to_advisory = |name: &String| {
            all.iter().find(|it| it.name == *name).map_or_else(|| is_id(name), is_about_advisories)
        };
        self.effect == Effect::Allow
            && self.can_match_crates()
            && (self.overrides.iter().any(leads_to_advisory)
                || (self.overrides.is_empty() && is_about_advisories(self)))
    }

    /// Returns whether the rule overrides an advisory. Other IDs of malware look like those of vulnerabilities, and its report will also name
    /// later malware. So they count only in a rule about versions.
    fn names_advisory(&self, advisory: &PublicAdvisory) -> bool {
        let has_versions = self.conditions.iter().any(|it| {
            matches!(
                it,
                Condition::Version(_)
                    | Condition::ExactVersion(_)
                    | Condition::PythonVersion(_)
                    | Condition::VersionRange(_)
            )
        });
        if advisory.is_malware() && !has_versions {
            return self.names(&advisory.id);
        }
        advisory.ids().any(|id| self.names(id))
    }

    /// Returns whether one advisory meets both `advisory` and `severity`. False if the rule has neither.
    pub(super) fn is_about_advisory(&self, advisory: &PublicAdvisory) -> bool {
        let least = self.severity();
        let is_meant = match self.advisory() {
            Some(AdvisoryPattern::Kind(kind)) => advisory.has_kind(*kind),
            Some(AdvisoryPattern::Id(id)) => advisory.is_named(id),
            None => least.is_some() && advisory.has_kind(AdvisoryKind::Vulnerable),
        };
        is_meant && least <= Some(advisory.rating())
    }
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;

    use super::super::tests::{NOW_MS, advisory, licenses, policy, verdict};
    use super::*;
    use crate::limits::DAY_MS;
    use crate::test_registry::{crate_condition, rule, version};
    use crate::{
        AdvisoryPattern, Condition, Effect, MirroredFacts, PolicyVerdict, PublicFacts, Requirement,
        UpstreamCrateId,
    };

    #[test]
    fn an_exception_for_one_rule_overrides_no_other() {
        let malware = advisory("A-1", AdvisoryKind::Malicious);
        let about = |pattern: &str| Condition::Advisory(AdvisoryPattern::parse(pattern).unwrap());
        let overriding = |overrides: &[&str], conditions: &[Condition]| {
            let all = [&[crate_condition("foo-*")][..], conditions].concat();
            let mut allow = rule("z", Effect::Allow, &all);
            allow.overrides = overrides.iter().map(|name| (*name).to_owned()).collect();
            let mut policy = policy(&[
                rule("malware", Effect::Deny, &[about("malicious")]),
                rule("only mit", Effect::Deny, &[licenses(&["GPL-2.0-only"])]),
                rule("young", Effect::Hide, &[Condition::YoungerThan(DAY_MS)]),
                allow,
            ]);
            policy.advisories.record(std::slice::from_ref(&malware), &[]);
            verdict(&policy)
        };
        assert_snapshot!(overriding(&["only mit"], &[]), @"denied by malware");
        assert_snapshot!(overriding(&["malware"], &[]), @"denied by only mit");
        assert_snapshot!(overriding(&["malware", "only mit"], &[]), @"hidden by young for 23 h");
        assert_snapshot!(overriding(&["A-1", "only mit", "young"], &[]), @"free");
        // Without names, it overrides everything but malware, unless it is about malware itself.
        assert_snapshot!(overriding(&[], &[]), @"denied by malware");
        assert_snapshot!(overriding(&[], &[about("malicious")]), @"free");
        assert_snapshot!(overriding(&[], &[about("A-1")]), @"free");
        assert_snapshot!(overriding(&[], &[about("vulnerable")]), @"denied by malware");
    }

    #[test]
    fn an_exception_for_another_reason_never_covers_a_removal() {
        let removed = rule("removed", Effect::Deny, &[Condition::RemovedUpstream]);
        let exact = Condition::Version(Requirement::parse("=1.2.0").unwrap());
        let krate = UpstreamCrateId::parse("crates-io/foo-bar").unwrap();
        for (condition, overrides, is_free) in [
            (None, None, false),
            (Some(exact.clone()), None, false),
            (Some(exact.clone()), Some("licenses"), false),
            (Some(exact), Some("removed"), true),
            (Some(Condition::RemovedUpstream), None, true),
        ] {
            let mut conditions = vec![crate_condition("foo-bar")];
            conditions.extend(condition);
            let mut allow = rule("a", Effect::Allow, &conditions);
            allow.overrides = overrides.into_iter().map(str::to_owned).collect();
            let policy = policy(&[removed.clone(), allow]);
            let facts = MirroredFacts {
                version: &version("1.2.0"),
                published_ms: None,
                removed: true,
                license: None,
                public: PublicFacts::default(),
            };
            let verdict = policy.about(&krate).verdict(&facts, NOW_MS);
            assert_eq!(verdict == PolicyVerdict::Free, is_free, "{conditions:?} {overrides:?}");
        }
    }

    #[test]
    fn an_accepted_advisory_does_not_hide_the_next_one() {
        let pattern = AdvisoryPattern::Kind(AdvisoryKind::Vulnerable);
        let mut allow = rule("b", Effect::Allow, &[crate_condition("foo-bar")]);
        allow.overrides = vec!["A-1".to_owned()];
        let deny = rule("a", Effect::Deny, &[Condition::Advisory(pattern)]);
        let mut policy = policy(&[deny, allow]);
        for (id, expected) in [("A-1", "free"), ("A-2", "denied by a")] {
            let advisory = advisory(id, AdvisoryKind::Vulnerable);
            policy.advisories.record(&[advisory], &[]);
            assert_eq!(verdict(&policy), expected);
        }
    }
}
