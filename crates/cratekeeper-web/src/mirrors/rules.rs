//! The rules and exceptions in force. The policy does not contain their authors, so each node follows its events in memory.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::sync::Arc;

use cratekeeper_api::mirrored::denied_target;
use cratekeeper_domain::{
    Access, Condition, Effect, Event, Format, Login, NameOwner, PRIVATE_NAMES, Pattern, Policy,
    PolicyEvent, RecordedEvent, Rule, StreamId,
};
use cratekeeper_http::error::ApiError;
use cratekeeper_pages::{Neighbors, RuleAuthor, RuleRow, Rules};
use cratekeeper_services::app::App;
use parking_lot::Mutex;

use super::{Part, format_of};
use crate::public_package::sees_names;
use crate::visit::Visit;

/// Number of events that are read in one call, and for one page. After a worm, the next pages read the rest.
const EVENTS_PER_READ: usize = 100;
const EVENTS_PER_PAGE_MAX: u64 = 50_000;
/// Number of the newest events whose denials a node lists. There can be 250,000 denials.
const DENIAL_EVENTS_MAX: u64 = 2000;

/// Who has set each rule, each exception, and the newest denials.
#[derive(Default)]
pub(crate) struct RuleAuthors(Mutex<Changes>);

#[derive(Default)]
struct Changes {
    /// Position of the last event that was read.
    position: u64,
    by_name: HashMap<String, Change>,
}

struct Change {
    position: u64,
    login: Option<Login>,
    time_ms: u64,
}

pub(super) async fn list(
    visit: &Visit,
    upstream: Option<&str>,
    part: Part,
) -> Result<(Rules, Neighbors), ApiError> {
    let sees_details = sees_names(visit);
    let chosen = upstream.and_then(|name| Some((name.to_owned(), format_of(&visit.app, name)?)));
    let pages = Arc::clone(&visit.pages);
    visit
        .read(move |app, _| {
            let mut changes = pages.rule_authors.0.lock();
            let last = app.cluster.read().position(&StreamId::Policy)?;
            // Read second, so that it has all rules of the events up to there.
            let (policy, now_ms) = (app.cluster.read().policy()?, app.cluster.time_ms());
            changes.follow(app, &policy, last)?;

            let (mut rules, access) = (changes.rules(&policy), app.cluster.access());
            let unlisted =
                (policy.rules.len() + policy.denials.count()).saturating_sub(rules.len());
            rules.retain(|rule| {
                rule.until_ms.is_none_or(|end_ms| now_ms < end_ms)
                    && chosen.as_ref().is_none_or(|(name, format)| concerns(rule, name, *format))
                    && (sees_details || !has_private_name(rule, &policy, &access))
            });
            let total = rules.len();
            let (shown, neighbors) = part.of(rules);
            let rows = shown.into_iter().map(|rule| row(rule, changes.author(rule, last)));
            let listed = Rules {
                rows: rows.collect(),
                total,
                unlisted,
                private_names: policy.private_names.clone(),
            };
            Ok((listed, neighbors))
        })
        .await
}

impl Changes {
    fn follow(&mut self, app: &App, policy: &Policy, last: u64) -> Result<(), ApiError> {
        let end = last.min(self.position + EVENTS_PER_PAGE_MAX);
        while self.position < end {
            let until = end.min(self.position + EVENTS_PER_READ as u64);
            let events =
                app.cluster.stream_events(&StreamId::Policy, Some(until + 1), EVENTS_PER_READ)?;
            let known = self.position;
            for recorded in events.iter().rev().filter(|it| it.position > known) {
                self.note(recorded);
            }
            self.position = until;
            self.by_name.retain(|name, change| {
                change.position + DENIAL_EVENTS_MAX > last || policy.rules.contains_key(name)
            });
        }
        Ok(())
    }

    fn note(&mut self, recorded: &RecordedEvent) {
        if let Event::Policy(PolicyEvent::RuleSet { rule }) = &recorded.event {
            let change = Change {
                position: recorded.position,
                login: recorded.actor.login.clone(),
                time_ms: recorded.time_ms,
            };
            self.by_name.insert(rule.name.clone(), change);
        }
    }

    /// Returns the general rules by name, and then the exceptions and the known denials, the newest first.
    fn rules<'a>(&self, policy: &'a Policy) -> Vec<&'a Rule> {
        let names = self.by_name.keys();
        let denials = names.filter(|name| !policy.rules.contains_key(*name));
        let mut rules = Vec::from_iter(policy.rules.values());
        rules.extend(denials.filter_map(|name| policy.rule(name)));
        rules.sort_by_cached_key(|rule| {
            let position = self.by_name.get(&rule.name).map(|change| change.position);
            is_exception(rule).then_some(Reverse(position))
        });
        rules
    }

    fn author(&self, rule: &Rule, last: u64) -> RuleAuthor {
        match self.by_name.get(&rule.name) {
            // A later event may have replaced the rule.
            _ if self.position < last => RuleAuthor::Unknown,
            Some(change) => RuleAuthor::Account(change.login.clone(), change.time_ms),
            None if Policy::default().rule(&rule.name) == Some(rule) => RuleAuthor::BuiltIn,
            None => RuleAuthor::Unknown,
        }
    }
}

/// `policy allow` and `policy deny` name their rules after a package, as in `npm/debug@4.4.2`.
fn is_exception(rule: &Rule) -> bool {
    rule.effect != Effect::Hide && rule.name.contains('/')
}

/// Returns whether a rule can match the packages of an upstream.
fn concerns(rule: &Rule, upstream: &str, format: Format) -> bool {
    if format.facts().mirrors_paths && !rule.can_match_paths() {
        return false;
    }
    rule.conditions.iter().all(|condition| match condition {
        Condition::Upstream(name) => name.as_str() == upstream,
        Condition::Crate(pattern) | Condition::Package(pattern) => pattern.format() == format,
        Condition::NewPackage(_)
        | Condition::InstallScripts
        | Condition::ProvenanceDropped
        | Condition::Severity(_) => format != Format::Crate,
        _ => true,
    })
}

/// Returns whether a rule would reveal a name that is private here.
fn has_private_name(rule: &Rule, policy: &Policy, access: &Access) -> bool {
    let is_private = |condition: &Condition| match condition {
        Condition::Crate(pattern) | Condition::Package(pattern) => {
            let mut names = policy.private_names.iter();
            names.any(|private| private.covers(pattern)) || is_claimed(pattern, access)
        }
        _ => false,
    };
    rule.overrides.iter().any(|name| name == PRIVATE_NAMES)
        || rule.conditions.iter().any(is_private)
}

/// Claims of crates, and of all names of a format, keep nothing from a mirror.
fn is_claimed(pattern: &Pattern, access: &Access) -> bool {
    let has_name = |it: &Pattern| it.as_str().split_once(':').is_some_and(|(_, name)| name != "*");
    let claims = access.namespaces.values();
    let around = claims.filter(|it| has_name(&it.pattern) && it.pattern.covers(pattern));
    let precision = |name: &str| (!name.ends_with('*'), name.len());
    let closest = around.max_by_key(|it| precision(it.pattern.as_str()));
    closest.is_some_and(|it| it.owner != NameOwner::Public)
}

fn row(rule: &Rule, author: RuleAuthor) -> RuleRow {
    // The name of an exception ends with the rule that it overrides.
    let allowed = rule.name.split_once(": ").filter(|_| is_exception(rule));
    let target = allowed.map(|(target, _)| target).or_else(|| denied_target(&rule.name));
    let named = |name: &String| denied_target(name).is_none().then(|| name.clone());
    RuleRow {
        title: target.unwrap_or(&rule.name).to_owned(),
        overridden: rule.overrides.iter().map(named).collect(),
        rule: rule.clone(),
        author,
    }
}
