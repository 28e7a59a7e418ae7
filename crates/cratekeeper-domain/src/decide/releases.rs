//! Marks, deletes, restores and keeps releases. This file has what file packages and images share: who may do it, and on which state.

mod manifests;
#[cfg(test)]
mod tests;
mod versions;

use std::collections::{BTreeMap, BTreeSet};

use super::new_names::must_be_ours;
use super::ownership::existing;
use super::{Caller, Context, Decision, all_in};
use crate::access::Scope;
use crate::command::{DueRelease, PlanPosition, ReleaseChange, ReleaseCommand};
use crate::event::{Actor, Event, PackageEvent};
use crate::format::Format;
use crate::limits::{KEEPS_MAX, RELEASES_PER_COMMAND_MAX, RESTORABLE_DAYS_MIN};
use crate::name::{PackageId, StreamId};
use crate::rejection::{Rejection, conflict, forbidden, invalid, missing, shown};
use crate::retention::{ScheduledDeletion, is_rule_name};
use crate::state::{Package, Storage, View};
use crate::timestamp::{Day, day_of};
use crate::withdrawal::validate_reason;

/// The package that a command changes.
struct Target<'a> {
    id: &'a PackageId,
    package: &'a Package,
    view: &'a View,
    now_ms: u64,
}

pub(super) fn decide(
    command: &ReleaseCommand,
    context: Context<'_>,
) -> Decision<(StreamId, Event)> {
    let Context { actor, view, now_ms, .. } = context;
    let id = &command.package;
    if id.format() == Format::Crate {
        return invalid("retention never removes crates, so there is nothing to keep or restore");
    }
    match (&command.change, &actor.login) {
        (
            ReleaseChange::Schedule { .. }
            | ReleaseChange::Delete { .. }
            | ReleaseChange::Unhide { .. },
            Some(_),
        ) => {
            return forbidden("only the cluster itself applies retention rules");
        }
        (ReleaseChange::Keep { .. }, _)
        | (ReleaseChange::Unschedule { .. } | ReleaseChange::Restore { .. }, Some(_)) => {
            must_be_owner(id, &context.caller()?, view)?;
        }
        (_, None) => {}
    }

    let releases = command.change.releases();
    if RELEASES_PER_COMMAND_MAX < releases.len() {
        return invalid(format!(
            "too many releases in one request: {}, maximum {RELEASES_PER_COMMAND_MAX}",
            releases.len()
        ));
    }
    let Some(package) = view.package(id) else {
        return missing(format!("there is no `{id}` in this registry"));
    };
    let target = Target { id, package, view, now_ms };
    target.change(&command.change, &BTreeSet::from_iter(releases), actor)
}

fn must_be_owner(id: &PackageId, caller: &Caller<'_>, view: &View) -> Result<(), Rejection> {
    caller.may(Scope::Yank, id)?;
    let (_, ownership) = existing(id, caller, view)?;
    caller.must_own(id, ownership)
}

impl Target<'_> {
    /// `named` has each release of the change once.
    fn change(
        &self,
        change: &ReleaseChange,
        named: &BTreeSet<&str>,
        actor: &Actor,
    ) -> Decision<(StreamId, Event)> {
        let image = self.id.image();
        match change {
            ReleaseChange::Schedule { releases, restorable_days, seen } => {
                self.must_be_unchanged(*seen)?;
                Ok(self.in_package(self.schedule(&self.due(releases)?, *restorable_days)))
            }
            ReleaseChange::Delete { releases, delete_on, seen } => {
                self.must_be_unchanged(*seen)?;
                self.must_have_reached(*delete_on)?;
                let due = self.due(releases)?;
                match image {
                    Some(image) => manifests::delete(self, &image, &due),
                    None => Ok(self.in_package(versions::delete(self, &due))),
                }
            }
            ReleaseChange::Unhide { .. } => match image {
                Some(image) => manifests::unhide(self, &image),
                None => Ok(self.in_package(versions::unhide(self, named))),
            },
            ReleaseChange::Unschedule { releases } if actor.login.is_none() => {
                let canceled = PackageEvent::DeletionCanceled { releases: releases.clone() };
                Ok(Vec::from_iter((!named.is_empty()).then(|| canceled.in_stream(self.id))))
            }
            ReleaseChange::Unschedule { .. } => match image {
                Some(image) => manifests::restore_marked(self, &image, named),
                None => Ok(self.in_package(versions::restore_marked(self, named)?)),
            },
            ReleaseChange::Restore { .. } => {
                must_be_ours(self.id, self.view)?;
                match image {
                    Some(image) => manifests::restore(self, &image, named),
                    None => Ok(self.in_package(versions::restore(self, named)?)),
                }
            }
            ReleaseChange::Keep { release, reason } => {
                Ok(self.in_package(self.keep(release, reason.as_deref())?))
            }
        }
    }

    fn in_package(&self, events: Vec<PackageEvent>) -> Vec<(StreamId, Event)> {
        all_in(self.id, events.into_iter().map(Event::from).collect())
    }

    /// A new version, tag, keep or rule can change what must stay.
    fn must_be_unchanged(&self, seen: PlanPosition) -> Result<(), Rejection> {
        let current = PlanPosition {
            package: self.package.position,
            image: self.view.image.position,
            rules: self.view.storage().map_or(0, Storage::rules_position),
        };
        if seen == current {
            return Ok(());
        }
        Err(Rejection::outdated(format!(
            "{} or the rules have changed since the plan; plan again",
            self.id.in_words()
        )))
    }

    /// Returns the rule by release. Rejects what no plan may remove.
    fn due<'a>(&self, releases: &'a [DueRelease]) -> Result<BTreeMap<&'a str, &'a str>, Rejection> {
        let rules = self.view.storage().map_or(&[][..], |it| &it.rules().rules);
        if !rules.iter().any(|rule| rule.covers(self.id)) {
            return conflict(format!("no retention rule matches {}", self.id));
        }

        let mut due = BTreeMap::new();
        for DueRelease { release, rule } in releases {
            if self.package.keeps.contains_key(release) {
                return conflict(format!("an owner keeps {} {release}", self.id));
            }
            if !is_rule_name(rule) {
                return invalid(format!("invalid rule name `{}`", shown(rule)));
            }
            self.must_exist(release)?;
            due.insert(release.as_str(), rule.as_str());
        }
        Ok(due)
    }

    fn must_exist(&self, release: &str) -> Result<(), Rejection> {
        match self.id.image() {
            Some(image) => manifests::must_exist(self, &image, release),
            None => versions::must_exist(self, release),
        }
    }

    fn schedule(&self, due: &BTreeMap<&str, &str>, restorable_days: u32) -> Vec<PackageEvent> {
        let scheduled_on = day_of(self.now_ms);
        let delete_on = (scheduled_on + 1).saturating_add(restorable_days.max(RESTORABLE_DAYS_MIN));
        marking(due.iter().map(|(&release, &rule)| {
            (
                release.to_owned(),
                ScheduledDeletion { rule: rule.to_owned(), scheduled_on, delete_on },
            )
        }))
    }

    fn must_have_reached(&self, delete_on: u32) -> Result<(), Rejection> {
        if day_of(self.now_ms) < delete_on {
            let date = Day(delete_on);
            return conflict(format!("cannot delete these versions of {} before {date}", self.id));
        }
        Ok(())
    }

    fn keep(&self, release: &str, reason: Option<&str>) -> Decision<PackageEvent> {
        let keeps = &self.package.keeps;
        let known = keeps.get(release);
        if known.map(|it| it.reason.as_str()) == reason {
            return Ok(Vec::new());
        }

        if let Some(reason) = reason {
            validate_reason(reason)?;
            self.must_exist(release)?;
            if known.is_none() && KEEPS_MAX <= keeps.len() {
                return invalid(format!(
                    "{} has {KEEPS_MAX} kept versions, which is the maximum; end some with `cratekeeper package keep --undo`",
                    self.id.in_words()
                ));
            }
        }
        Ok(vec![PackageEvent::KeepSet {
            release: release.to_owned(),
            reason: reason.map(str::to_owned),
        }])
    }
}

/// Returns one event for all releases that get the same mark.
fn marking(marks: impl Iterator<Item = (String, ScheduledDeletion)>) -> Vec<PackageEvent> {
    let mut groups = BTreeMap::<_, Vec<String>>::new();
    for (release, deletion) in marks {
        groups.entry(deletion).or_default().push(release);
    }
    let event = |(deletion, releases)| PackageEvent::DeletionScheduled { releases, deletion };
    groups.into_iter().map(event).collect()
}
