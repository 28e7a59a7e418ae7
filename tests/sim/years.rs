//! Years with retention rules: a company publishes and downloads all formats on each workday, while nodes crash or are away, and clocks are wrong. A day
//! passes in a moment.

mod catalog;
mod company;
mod incident;
mod script;

use std::time::Duration;

use clap::Args;
use cratekeeper_domain::day_of;
use cratekeeper_domain::limits::RESTORABLE_DAYS_MIN;
use time::OffsetDateTime;

pub(crate) use script::{Script, perform};

use crate::clocks::{self, DAY};
use crate::dice::Dice;
use crate::run::sound;
use crate::space::Day;
use crate::stage::Stage;
use crate::store::BUCKET;
use company::Company;
use incident::Incident;

/// Time limit for the run and the sweep of a day. A node whose requests to the store were held back may first have to give them up.
const RUN_WITHIN: Duration = Duration::from_secs(180);
/// Time for the nodes to notice a jump of the clocks, and to write the record of the day. Before that, they may wait for one that is off.
const SHARE_WITHIN: Duration = Duration::from_secs(8);
/// Nodes share their downloads after such a jump, so these count for the right day.
const SMALL_JUMP: Duration = Duration::from_secs(120);
/// The clocks of the nodes begin in 1970, when none could be a year behind.
const FIRST_MORNING: Duration = Duration::from_secs(20_833 * DAY.as_secs() + 3600);

#[derive(Debug, Clone, Copy, Args)]
pub(crate) struct Years {
    /// Publish on this many days.
    #[arg(long, default_value_t = 157)]
    days: u32,
    /// Let this many days pass from one of them to the next. The nodes skip those between, because each would take them a second.
    #[arg(long, default_value_t = 7, value_parser = clap::value_parser!(u32).range(1..=7))]
    interval: u32,
}

/// Sets the clocks before the cluster is founded.
pub(crate) fn set_clocks() {
    clocks::install();
    clocks::pass(FIRST_MORNING);
}

/// Returns the space in the store at the end of each workday.
pub(crate) fn live(stage: &mut Stage, seed: u64, years: Years) -> Vec<Day> {
    let (mut company, mut dice) = (Company::new(seed, years.interval), Dice::new(seed, "years"));
    catalog::rules(stage).run(stage);

    let (mut incident, mut days) = (Incident::default(), Vec::new());
    let (mut known_since, mut jumped) = (today(stage), Duration::ZERO);
    for number in 0..years.days {
        if number > 0 {
            incident = incident.next(stage, number, &mut dice);
            let sweeps = stage.store.sweeps();
            for day in 1..years.interval {
                record_quiet_day(stage, day);
            }
            // Otherwise, the work would move toward midnight.
            clocks::pass(
                (years.interval + incident.lost_days()) * DAY - std::mem::take(&mut jumped),
            );
            stage.board.say(&format!("day {} begins", today(stage)));
            if incident.lost_days() > 0 {
                known_since = today(stage);
            }

            let crashed = incident.strike(stage, &mut dice);
            company.forget_uses_at(&crashed);
            // A run that cannot remove anything leaves no event.
            if incident.away().is_some() || today(stage) < known_since + RESTORABLE_DAYS_MIN {
                stage.step_until(SHARE_WITHIN, |_| false);
            } else {
                // After a crash, the sweep may pause for minutes.
                await_run(stage, crashed.is_empty().then_some(sweeps), &incident);
                company.confirm_uses();
            }
        }

        company.follow(stage);
        company.work(stage, number, &incident).run(stage);
        if dice.chance(0.5) {
            jumped = SMALL_JUMP;
            clocks::pass(SMALL_JUMP);
            stage.step_until(Duration::from_secs(1), |_| false);
        }
        company.follow(stage);
        if !sound(stage) {
            break;
        }
        days.push(Day::of(company.published(), stage.store.used(BUCKET)));
    }
    incident.end(stage);
    days
}

/// Writes the record of a later day without downloads, as the leader would have.
fn record_quiet_day(stage: &Stage, days_ahead: u32) {
    let time =
        OffsetDateTime::UNIX_EPOCH + Duration::from_millis(stage.time_ms()) + days_ahead * DAY;
    let node = stage.leader().and_then(|one| stage.view(one)).map_or(1, |view| view.node);
    let text = format!("{} {node}={}000", time.date(), time.unix_timestamp());
    let key = format!("downloads/{:02}", time.to_julian_day() % 90);
    match zstd::encode_all(text.as_bytes(), 1) {
        Ok(record) => stage.store.put(BUCKET, &key, record.into()),
        Err(error) => stage.board.violation(format!("the harness: {error}")),
    }
}

/// Waits for the daily run. With the number of earlier sweeps, also waits for another one.
fn await_run(stage: &mut Stage, sweeps: Option<u64>, incident: &Incident) {
    let has_swept = |stage: &Stage| Some(stage.store.sweeps()) != sweeps;
    if stage.step_until(RUN_WITHIN, |stage| has_run(stage) && has_swept(stage)) {
        stage.board.count("daily runs");
    } else if sound(stage) {
        let what = if has_run(stage) { "sweep" } else { "run" };
        let violation = format!("liveness: a day has passed without a {what}, during {incident:?}");
        stage.board.violation(violation);
    }
}

/// Returns whether all nodes know that the run of today is complete.
fn has_run(stage: &Stage) -> bool {
    let completed_on = |one: usize| {
        let storage = stage.cluster(one)?.storage();
        Some(day_of(storage.last_run.as_ref()?.completed_at_ms))
    };
    let mut running = stage.running().into_iter();
    running.all(|one| completed_on(one) == Some(today(stage)))
}

/// The true day, whatever the clock of a node shows.
fn today(stage: &Stage) -> u32 {
    day_of(stage.time_ms())
}
