//! What the plans of all packages share, and how rules and marks result in the day of a deletion.

use std::collections::HashMap;
use std::sync::Arc;

use cratekeeper_domain::limits::{DAY_MS, FORECAST_DAYS, NOTICE_DAYS, RESTORABLE_DAYS_MIN};
use cratekeeper_domain::{Format, PackageId, RetentionRules, Storage, day_of, start_of_day};
use cratekeeper_downloads::LastUses;
use cratekeeper_formats::retention::{RetentionOutcome, Unit, after_pauses, plan};

use super::dependencies::{Departure, NEVER};
use super::inventory::Inventory;
use crate::app::App;

pub(super) struct Basis {
    pub(super) uses: LastUses,
    pub(super) storage: Arc<Storage>,
    /// Rules that count as applied today.
    pub(super) proposed: Option<Arc<RetentionRules>>,
    pub(super) waiting_days: u32,
    formats: Vec<Format>,
}

/// When releases are deleted if no one uses them.
#[derive(Clone, Copy)]
pub(super) struct Deadline {
    /// Never in the past. [`NEVER`] if they stay.
    pub(super) day: u32,
    /// Whether all of them have a mark that still counts.
    pub(super) is_marked: bool,
}

/// What the daily run does with releases, in this order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Action {
    Delete,
    Mark,
}

impl Basis {
    pub(super) fn new(app: &App, uses: LastUses, proposed: Option<Arc<RetentionRules>>) -> Basis {
        // An account can have left the list since the snapshot of the uses.
        let storage = app.cluster.storage();
        Basis {
            uses: uses.with_rules(&app.cluster, proposed.as_deref().unwrap_or(storage.rules())),
            formats: app.formats().collect(),
            waiting_days: waiting_days(app),
            storage,
            proposed,
        }
    }

    pub(super) fn rules(&self) -> &RetentionRules {
        self.proposed.as_deref().unwrap_or(self.storage.rules())
    }

    /// Returns the day of deletion for what is marked today.
    pub(super) fn delete_on(&self) -> u32 {
        self.uses.today.saturating_add(self.waiting_days)
    }

    pub(super) fn action(&self, deadline: Deadline) -> Option<Action> {
        if deadline.is_marked {
            return (deadline.day <= self.uses.today).then_some(Action::Delete);
        }
        (deadline.day <= self.delete_on()).then_some(Action::Mark)
    }

    /// Lets releases wait for a dependent that is deleted on this day. If that is not due yet, their marks no longer count.
    pub(super) fn postponed(&self, own: Deadline, day: u32) -> Deadline {
        let is_marked = own.is_marked && day <= own.day.max(self.delete_on());
        Deadline { day: own.day.max(day), is_marked }
    }

    /// Returns the units of a package in the order of removal. `holds` are its versions that others need.
    pub(super) fn plan<'a>(
        &'a self,
        id: &PackageId,
        inventory: &'a Inventory,
        holds: &[Departure],
    ) -> Vec<(Unit<'a>, Deadline)> {
        // No one can use a package whose format is turned off, so it stays.
        let rules = if self.formats.contains(&id.format()) { &self.rules().rules[..] } else { &[] };
        let (all, first_day) = (&inventory.releases, notice_ends(self.rules_changed_at_ms(id)));
        let mut needed_until: HashMap<&str, u32> =
            holds.iter().map(|hold| (&*hold.version, hold.day)).collect();

        let mut planned = Vec::new();
        for unit in plan(id, all, rules, self.uses.known_since, &self.uses.pauses) {
            let members = || unit.releases.iter().map(|at| &all[*at]);
            let own = self.deadline(&unit, inventory, first_day);
            let days = members().filter_map(|release| needed_until.get(&*release.name));
            let deadline = self.postponed(own, days.copied().max().unwrap_or_default());

            // Indexes that share a platform can have been marked on different days.
            for part in members().flat_map(|release| &release.parts) {
                let day = needed_until.entry(part).or_default();
                *day = deadline.day.max(*day);
            }
            planned.push((unit, deadline));
        }
        planned
    }

    /// A mark counts only if the release was due when it was marked. So a use or a changed rule cancels it, even if no run has seen that.
    fn deadline(&self, unit: &Unit, inventory: &Inventory, first_day: u32) -> Deadline {
        let RetentionOutcome::Goes { day, .. } = unit.fate else {
            return Deadline { day: NEVER, is_marked: false };
        };
        let (due_on, today) = (day.max(first_day), self.uses.today);
        let announced = unit.releases.iter().try_fold(today, |latest, at| {
            let mark = inventory.marks.get(&inventory.releases[*at].name)?;
            let counts = due_on <= mark.scheduled_on;
            let delete_on = after_pauses(mark.scheduled_on, mark.delete_on, &self.uses.pauses);
            counts.then_some(latest.max(delete_on))
        });
        Deadline {
            day: announced.unwrap_or(due_on.max(today).saturating_add(self.waiting_days)),
            is_marked: announced.is_some(),
        }
    }

    /// Returns since when the same rules cover this package.
    fn rules_changed_at_ms(&self, id: &PackageId) -> u64 {
        let current = Vec::from_iter(self.rules().rules.iter().filter(|rule| rule.covers(id)));
        let unchanged = self.storage.rule_sets.iter().rev().take_while(|set| {
            let earlier = set.rules.rules.iter().filter(|rule| rule.covers(id));
            !current.is_empty() && earlier.eq(current.iter().copied())
        });
        unchanged.last().map_or(start_of_day(self.uses.today), |set| set.applied_at_ms)
    }
}

/// Returns the first day on which rules that were applied at this time mark something. Their first day was not a full one.
pub fn notice_ends(applied_at_ms: u64) -> u32 {
    day_of(applied_at_ms).saturating_add(NOTICE_DAYS + 1)
}

/// Returns the last day for which deletions without a mark are announced. People look for the first ones right after a change of the rules.
pub fn forecast_ends(app: &App, today: u32) -> u32 {
    let applied_at_ms = app.cluster.storage().rule_sets.last().map_or(0, |set| set.applied_at_ms);
    let first_deletion = notice_ends(applied_at_ms).saturating_add(waiting_days(app));
    first_deletion.max(today.saturating_add(FORECAST_DAYS))
}

/// Returns the number of days from a mark to its deletion. The day of the mark is not a full one.
pub fn waiting_days(app: &App) -> u32 {
    let days = u32::try_from(app.settings.restorable.as_millis() / u128::from(DAY_MS));
    days.unwrap_or(u32::MAX).max(RESTORABLE_DAYS_MIN).saturating_add(1)
}
