//! Why the rules remove nothing now, or less than they could.

use cratekeeper_domain::limits::{NOTICE_DAYS, RESTORABLE_DAYS_MIN};
use cratekeeper_domain::{Day, Storage, Timestamp, day_of};
use cratekeeper_downloads::LastUses;
use cratekeeper_formats::retention::first_day_unused;

use super::basis::{notice_ends, waiting_days};
use super::daily_run::trusts_calendar;
use super::forecasts::last_forecast;
use crate::app::App;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Obstacle {
    /// Whole sentences. They name hidden packages, too.
    pub reason: String,
    /// First day without it, if that is known.
    pub until: Option<u32>,
}

/// Returns nothing without rules.
pub fn obstacles(app: &App) -> Vec<Obstacle> {
    let (cluster, storage) = (&app.cluster, app.cluster.storage());
    if storage.rules().rules.is_empty() {
        return Vec::new();
    }

    let uses = app.downloads.recording(cluster);
    let unknown =
        uses.unknown.map(|why| format!("Nothing is removed while downloads are not known: {why}."));
    let failure = app.storage.retention.failure.lock().clone();
    let failed = failure
        .filter(|_| cluster.is_leader())
        .map(|why| format!("The daily run has failed, and is repeated soon: {why}."));
    let stop = unknown.or(failed).or_else(|| overdue_run(&storage, &uses));
    let forecast = last_forecast(app);
    let problems = forecast.iter().flat_map(|it| it.problems.iter().cloned());

    let endless = stop.into_iter().chain(problems).map(|reason| Obstacle { reason, until: None });
    let ending = waits(&storage, &uses, waiting_days(app)).into_iter();
    endless.chain(ending.filter(|it| Some(uses.today) < it.until)).collect()
}

/// Only the leader knows why a run fails, but all nodes see that it is missing.
fn overdue_run(storage: &Storage, uses: &LastUses) -> Option<String> {
    let yesterday = uses.today.saturating_sub(1);
    let last_run = storage.last_run.as_ref().map_or(0, |run| run.summary.day);
    let applied_on = day_of(storage.rule_sets.last()?.applied_at_ms);
    let is_overdue = last_run.max(applied_on) < yesterday && trusts_calendar(uses, yesterday);
    is_overdue.then(|| "No daily run has completed since the day before yesterday. The log of the leader has the reason.".to_owned())
}

/// Returns the obstacles that end automatically, also if they have ended.
fn waits(storage: &Storage, uses: &LastUses, waiting_days: u32) -> Vec<Obstacle> {
    let mut found = Vec::new();
    let rules = &storage.rules().rules;
    let first_day =
        |rule| first_day_unused(uses.known_since, rule, &uses.pauses).saturating_add(waiting_days);
    let waiting = Vec::from_iter(rules.iter().filter(|rule| uses.today < first_day(*rule)));
    if let Some(next) = waiting.iter().min_by_key(|it| it.unused_days) {
        let (since, gap) = (Day(uses.known_since), uses.gap);
        let effect = if waiting.len() == rules.len() {
            "no rule removes anything yet".to_owned()
        } else {
            let names = Vec::from_iter(waiting.iter().map(|it| format!("`{}`", it.name)));
            format!("these rules remove nothing yet: {}", names.join(", "))
        };
        found.push(Obstacle {
            reason: format!("Everything counts as used on {since}, because {gap}. So {effect}."),
            until: Some(first_day(next)),
        });
    }
    if uses.known_since < uses.running_since() {
        let (started, days) = (Day(uses.running_since()), RESTORABLE_DAYS_MIN);
        found.push(Obstacle {
            reason: format!("The registry was off until {started}. Nothing is marked or deleted until it has run for {days} days."),
            until: Some(uses.running_since().saturating_add(days)),
        });
    }
    if let Some(last) = storage.rule_sets.last() {
        let (changed, days) = (Timestamp(last.applied_at_ms).day(), NOTICE_DAYS + waiting_days);
        found.push(Obstacle {
            reason: format!("The rules were applied on {changed}. New and changed rules delete nothing for {days} days."),
            until: Some(notice_ends(last.applied_at_ms) + waiting_days),
        });
    }
    found
}
