//! Changes the policy for mirrored crates, records advisories, and imports the policy of another registry.

use std::collections::{BTreeMap, BTreeSet};

use super::{Context, Decision};
use crate::command::PolicyCommand;
use crate::event::PolicyEvent;
use crate::limits::ADVISORIES_MAX;
use crate::mirror::{Advisory, Rule, validate_policy};
use crate::name::Pattern;
use crate::rejection::{invalid, shown};
use crate::state::Policy;

pub(super) fn decide(command: &PolicyCommand, context: Context<'_>) -> Decision<PolicyEvent> {
    let initial = Policy::default();
    let policy = context.view.policy().unwrap_or(&initial);
    let events = match command {
        PolicyCommand::SetRules { contact, private_names, rules, seen, removed_denials } => {
            context.caller()?.may_change_policy()?;
            policy.check_seen(*seen)?;
            validate_policy(contact, private_names, rules)?;
            let removed = match removed_denials {
                Some(names) => names.clone(),
                None => policy.denials_missing_in(rules)?,
            };
            set_rules(contact, private_names, rules, &removed, policy)
        }
        PolicyCommand::ChangeDenials { set, removed } => {
            context.caller()?.may_change_policy()?;
            change_denials(set, removed, policy)?
        }
        PolicyCommand::RecordAdvisories { changed, gone } => {
            context.only_cluster_can("record advisories")?;
            return record_advisories(changed, gone, policy.advisories.recorded());
        }
        PolicyCommand::Import { events } => {
            context.caller()?.may_administer()?;
            import(events, policy)?
        }
    };

    let mut changed = policy.clone();
    events.iter().for_each(|event| changed.apply(event));
    changed.check_size()?;
    Ok(events)
}

fn set_rules(
    contact: &str,
    private_names: &[Pattern],
    rules: &[Rule],
    removed_denials: &[String],
    policy: &Policy,
) -> Vec<PolicyEvent> {
    let mut events = Vec::new();
    if policy.contact != contact {
        let contact = contact.to_owned();
        events.push(PolicyEvent::ContactSet { contact });
    }
    if policy.private_names != private_names {
        let patterns = private_names.to_vec();
        events.push(PolicyEvent::PrivateNamesSet { patterns });
    }

    let kept = BTreeSet::from_iter(rules.iter().map(|rule| &rule.name));
    let denials = removed_denials.iter().filter(|it| policy.rule(it).is_some());
    let names = BTreeSet::from_iter(policy.rules.keys().chain(denials));
    let removed = names.difference(&kept).map(|name| (*name).clone());
    events.extend(removed.map(|name| PolicyEvent::RuleRemoved { name }));

    let changed = rules.iter().filter(|it| policy.rule(&it.name) != Some(*it));
    events.extend(changed.map(|rule| PolicyEvent::RuleSet { rule: rule.clone() }));
    events
}

fn change_denials(set: &[Rule], removed: &[String], policy: &Policy) -> Decision<PolicyEvent> {
    if let Some(other) = set.iter().find(|rule| !rule.is_denial()) {
        return invalid(format!("the rule `{}` is not a denial", shown(&other.name)));
    }
    set.iter().try_for_each(Rule::validate)?;

    let set = BTreeMap::from_iter(set.iter().map(|rule| (&rule.name, rule)));
    let is_denial = |name: &&String| policy.rule(name).is_some_and(Rule::is_denial);
    let names = BTreeSet::from_iter(removed.iter().filter(is_denial).chain(set.keys().copied()));
    let is_overriding = |it: &&Rule| matches!(&it.overrides[..], [name] if names.contains(name));
    let exceptions = policy.rules.values().filter(is_overriding);
    let ended = names.iter().filter(|name| !set.contains_key(**name));
    let all_removed = exceptions.map(|it| it.name.clone()).chain(ended.map(|name| (*name).clone()));
    let mut events = Vec::from_iter(all_removed.map(|name| PolicyEvent::RuleRemoved { name }));

    for rule in set.values().copied() {
        if policy.rule(&rule.name) != Some(rule) {
            events.push(PolicyEvent::RuleSet { rule: rule.clone() });
        }
    }
    Ok(events)
}

/// Leaves out what is already recorded. Another node may have been the leader a moment ago, and read the same files.
fn record_advisories(
    changed: &[Advisory],
    gone: &[String],
    recorded: &BTreeMap<String, Advisory>,
) -> Decision<PolicyEvent> {
    let changed = changed.iter().filter(|advisory| recorded.get(&advisory.id) != Some(*advisory));
    let changed: Vec<Advisory> = changed.cloned().collect();
    let gone: Vec<String> = gone.iter().filter(|id| recorded.contains_key(*id)).cloned().collect();
    if recorded.len() + changed.len() > ADVISORIES_MAX + gone.len() {
        return invalid(format!("too many advisories: maximum {ADVISORIES_MAX}"));
    }
    if changed.is_empty() && gone.is_empty() {
        return Ok(Vec::new());
    }
    Ok(vec![PolicyEvent::AdvisoriesRead { changed, gone }])
}

/// Repeats the events of another registry, except for those that would change nothing here.
fn import(events: &[PolicyEvent], policy: &Policy) -> Decision<PolicyEvent> {
    let mut imported = policy.clone();
    let mut repeated = Vec::new();
    for event in events.iter().cloned() {
        let is_known = match &event {
            PolicyEvent::RuleSet { rule } => imported.rule(&rule.name) == Some(rule),
            PolicyEvent::RuleRemoved { name } => imported.rule(name).is_none(),
            PolicyEvent::ContactSet { contact } => imported.contact == *contact,
            PolicyEvent::PrivateNamesSet { patterns } => imported.private_names == *patterns,
            PolicyEvent::AdvisoriesRead { changed, gone } => {
                record_advisories(changed, gone, imported.advisories.recorded())?.is_empty()
            }
            PolicyEvent::BundleImported { history, after, .. } => {
                imported.check_bundle(history, *after)?;
                false
            }
        };
        if !is_known {
            imported.apply(&event);
            repeated.push(event);
        }
    }

    let set = repeated.iter().filter_map(PolicyEvent::rule);
    let names = BTreeSet::from_iter(set.map(|rule| &rule.name));
    let denials = names.into_iter().filter_map(|it| imported.denials.get(it));
    let rules = Vec::from_iter(imported.rules.values().chain(denials).cloned());
    validate_policy(&imported.contact, &imported.private_names, &rules)?;
    Ok(repeated)
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;

    use crate::test_registry::{Registry, crate_condition, krate, rule};
    use crate::{
        Advisory, AdvisoryKind, Condition, Effect, Pattern, Policy, PolicyCommand, PolicyEvent,
        Role, Rule, Scope, UpstreamName,
    };

    fn registry() -> Registry {
        Registry::with(&[("alice", Role::Publisher), ("root", Role::Admin)])
    }

    fn set(rules: &[Rule], seen: Option<u64>) -> PolicyCommand {
        PolicyCommand::SetRules {
            contact: "Ask alice.".to_owned(),
            private_names: vec![Pattern::parse("acme-*").unwrap()],
            rules: rules.to_vec(),
            seen,
            removed_denials: None,
        }
    }

    fn denials(numbers: std::ops::Range<usize>) -> Vec<Rule> {
        let upstream = Condition::Upstream(UpstreamName::parse("crates-io").unwrap());
        let denial = |number| {
            let conditions = [upstream.clone(), crate_condition(&format!("a{number}"))];
            rule(&format!("crates-io/a{number} denied"), Effect::Deny, &conditions)
        };
        numbers.map(denial).collect()
    }

    fn deny(set: Vec<Rule>) -> PolicyCommand {
        let removed = Vec::new();
        PolicyCommand::ChangeDenials { set, removed }
    }

    fn exception() -> Rule {
        let mut exception = rule("crates-io/a0: a", Effect::Allow, &[crate_condition("a0")]);
        exception.overrides = vec!["crates-io/a0 denied".to_owned()];
        exception
    }

    #[test]
    fn denials_do_not_count_as_exceptions() {
        let mut registry = registry();
        let mut rules = denials(0..1000);
        assert!(registry.ask("root", set(&rules, None)).contains("RuleSet"));
        rules.push(exception());
        assert_snapshot!(registry.ask("root", set(&rules, None)), @"policy RuleSet crates-io/a0: a");
        let added = registry.ask("root", deny(denials(900..1100)));
        assert_eq!(added.matches("RuleSet").count(), 100);
        assert_snapshot!(registry.ask("root", set(&[], None)), @"Invalid: the new policy would end too many denials: 1100, maximum 1000. Set `keeps_denials` to keep them, or end them with `cratekeeper policy deny --undo --file`");
    }

    #[test]
    fn only_the_command_for_denials_ends_their_exceptions() {
        let mut registry = registry();
        let mut rules = [denials(0..1), vec![exception()]].concat();
        registry.ask("root", set(&rules, None));
        rules[0].reason = Some("another".to_owned());
        assert_snapshot!(registry.ask("root", set(&rules, None)), @"policy RuleSet crates-io/a0 denied");
        assert_snapshot!(registry.ask("root", deny(rules[..1].to_vec())), @"policy RuleRemoved crates-io/a0: a");
        assert_snapshot!(registry.ask("root", deny(initial_rules())), @"Invalid: the rule `a day old` is not a denial");
        assert_snapshot!(registry.ask("root", set(&[], None)), @"policy RuleRemoved crates-io/a0 denied");
    }

    #[test]
    fn a_bundle_brings_each_of_many_denials_once() {
        let mut registry = registry();
        let rules = denials(0..1100).into_iter();
        let events = rules.map(|rule| PolicyEvent::RuleSet { rule }).collect();
        let import = PolicyCommand::Import { events };
        let added = registry.ask("root", import.clone());
        assert_eq!(added.matches("RuleSet").count(), 1100);
        assert_snapshot!(registry.ask("root", import), @"nothing to do");
    }

    fn initial_rules() -> Vec<Rule> {
        Policy::default().rules.into_values().collect()
    }

    #[test]
    fn only_differences_are_recorded() {
        let mut registry = registry();
        let mut rules = initial_rules();
        rules[0].conditions = vec![Condition::YoungerThan(1000)];
        let added = Rule { name: "new".to_owned(), effect: Effect::Deny, ..rules.remove(1) };
        rules.push(added);
        assert_snapshot!(registry.ask("root", set(&rules, Some(0))), @r"
        policy ContactSet Ask alice.
        policy PrivateNamesSet acme-*
        policy RuleRemoved malware
        policy RuleSet a day old
        policy RuleSet new
        ");
        assert_snapshot!(registry.ask("root", set(&rules, None)), @"nothing to do");
        assert_snapshot!(registry.ask("root", set(&rules, Some(0))), @"Outdated: the policy has changed since you read it; read it again, and repeat your change");
        let seen = registry.view.policy().unwrap().changed;
        assert_snapshot!(registry.ask("root", set(&rules[..2], Some(seen))), @"policy RuleRemoved new");
    }

    #[test]
    fn a_policy_needs_its_own_scope() {
        let mut registry = registry();
        let rules = initial_rules();
        registry.token("alice", "build", |token| {
            if let crate::AccountEvent::TokenIssued { scopes, .. } = token {
                *scopes = vec![Scope::Read, Scope::PublishUpdate];
            }
        });
        assert_snapshot!(registry.ask_with("alice", "build", set(&rules, None)), @"Forbidden: the token `44575cf5b28512d7` of `alice` does not have the scope `policy`; use one that has it");
        assert_snapshot!(registry.ask("alice", set(&rules, None)), @r"
        policy ContactSet Ask alice.
        policy PrivateNamesSet acme-*
        ");
    }

    #[test]
    fn advisories_are_recorded_once_and_only_by_the_cluster() {
        let mut registry = registry();
        let advisory = Advisory {
            id: "A-1".to_owned(),
            package: krate("foo").canonical(),
            kind: AdvisoryKind::Malicious,
            patched: Vec::new(),
            unaffected: Vec::new(),
            severity: None,
            reported_s: 0,
            aliases: Vec::new(),
        };
        let record = |changed: &[Advisory], gone: &[&str]| PolicyCommand::RecordAdvisories {
            changed: changed.to_vec(),
            gone: gone.iter().map(|id| (*id).to_owned()).collect(),
        };
        let one = std::slice::from_ref(&advisory);
        assert_snapshot!(registry.ask("root", record(one, &[])), @"Forbidden: `root` cannot do this: only the cluster itself can record advisories");
        assert_snapshot!(registry.ask_itself(record(one, &["A-2"])), @"policy AdvisoriesRead changed [A-1] gone []");
        assert_snapshot!(registry.ask_itself(record(one, &[])), @"nothing to do");
        assert_snapshot!(registry.ask_itself(record(&[], &["A-1"])), @"policy AdvisoriesRead changed [] gone [A-1]");
        assert_eq!(registry.view.policy().unwrap().changed, 0);
    }

    #[test]
    fn bundles_must_follow_one_another() {
        let mut registry = registry();
        let removed = PolicyEvent::RuleRemoved { name: "malware".to_owned() };
        let private =
            PolicyEvent::PrivateNamesSet { patterns: vec![Pattern::parse("acme-*").unwrap()] };
        let import = |history: &str, after, until| PolicyCommand::Import {
            events: vec![
                removed.clone(),
                private.clone(),
                PolicyEvent::BundleImported { history: history.to_owned(), after, until },
            ],
        };
        assert_snapshot!(registry.ask("alice", import("h1", 0, 10)), @"Forbidden: the account `alice` has the role publisher, which does not allow `admin`; ask an administrator");
        assert_snapshot!(registry.ask("root", import("h1", 5, 10)), @"Conflict: a bundle is missing: this one begins after sequence 5, but the last imported one ended at 0. First import the bundle that `cratekeeper upstream export --after 0` creates");
        assert_snapshot!(registry.ask("root", import("h1", 0, 10)), @r"
        policy RuleRemoved malware
        policy PrivateNamesSet acme-*
        policy BundleImported h1 after 0 until 10
        ");
        assert_snapshot!(registry.ask("root", import("h1", 11, 20)), @"Conflict: a bundle is missing: this one begins after sequence 11, but the last imported one ended at 10. First import the bundle that `cratekeeper upstream export --after 10` creates");
        // Bundles can overlap.
        assert_snapshot!(registry.ask("root", import("h1", 8, 20)), @"policy BundleImported h1 after 8 until 20");
        assert_snapshot!(registry.ask("root", import("h1", 0, 10)), @"policy BundleImported h1 after 0 until 10");
        assert_snapshot!(registry.ask("root", import("h1", 20, 20)), @"policy BundleImported h1 after 20 until 20");
        assert!(registry.ask("root", import("h2", 20, 30)).contains("ended at 0"));
    }
}
