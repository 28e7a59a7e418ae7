//! What goes wrong during the years. The kinds take turns, so that a short run has each of them.

use std::time::Duration;

use cratekeeper_domain::limits::DAY_MS;

use crate::clocks;
use crate::dice::Dice;
use crate::run::{is_complete, sound};
use crate::stage::Stage;
use crate::store;

/// Before this day, no rule marks anything.
const FIRST_DAY: u32 = 9;
/// Number of days from the beginning of one incident to that of the next.
const PERIOD_DAYS: u32 = 4;
const AWAY_DAYS: u32 = 3;
/// Every so many workdays, all clocks jump by a month, as if the cluster had been off.
const PAUSE_EVERY_DAYS: u32 = 52;
const PAUSE_DAYS: u32 = 30;
const YEAR_MS: i64 = 365 * DAY_MS as i64;
const RECOVER_WITHIN: Duration = Duration::from_secs(120);

#[derive(Debug, Default)]
pub(super) enum Incident {
    #[default]
    None,
    /// These nodes lose power around the daily run, and start again.
    Crash(Vec<usize>),
    WrongClock(usize),
    /// The node serves clients, but its requests to the store are held back.
    Silent(usize),
    Off(usize),
    Pause,
}

impl Incident {
    /// Returns the incident of the day with this number. Ends this one, unless it continues.
    pub(super) fn next(self, stage: &mut Stage, number: u32, dice: &mut Dice) -> Incident {
        let days = number.checked_sub(FIRST_DAY);
        let Some((turn, age)) = days.map(|days| (days / PERIOD_DAYS, days % PERIOD_DAYS)) else {
            return Incident::None;
        };
        if self.away().is_some() && age < AWAY_DAYS {
            return self;
        }

        self.end(stage);
        let Some(leader) = stage.leader() else {
            return Incident::None;
        };
        let follower = (leader + 1 + dice.below(stage.swarm.nodes - 1)) % stage.swarm.nodes;
        let (name, incident) = match turn % 8 {
            _ if number % PAUSE_EVERY_DAYS == PAUSE_EVERY_DAYS - 1 => {
                ("pauses of a month", Incident::Pause)
            }
            _ if age > 0 => return Incident::None,
            0 => ("leaders a year ahead", wrong_clock(stage, leader, YEAR_MS)),
            1 => {
                stage.sim.hold(stage.name(follower), store::HOST);
                ("silent nodes", Incident::Silent(follower))
            }
            2 => ("crashes of the leader", Incident::Crash(vec![leader])),
            3 => ("followers a year ahead", wrong_clock(stage, follower, YEAR_MS)),
            4 => ("nodes that are off", Incident::Off(follower)),
            5 => ("crashes of all", Incident::Crash(stage.running())),
            6 => ("leaders a year behind", wrong_clock(stage, leader, -YEAR_MS)),
            _ => ("crashes of a follower", Incident::Crash(vec![follower])),
        };
        stage.board.count(name);
        stage.board.say(&format!("{name}: {incident:?}"));
        incident
    }

    pub(super) fn end(self, stage: &mut Stage) {
        match self {
            Incident::WrongClock(_) => clocks::correct(),
            Incident::Silent(node) => stage.sim.release(stage.name(node), store::HOST),
            Incident::Off(node) => restart(stage, &[node]),
            Incident::None | Incident::Crash(_) | Incident::Pause => {}
        }
    }

    /// Called when the day has just begun. Returns the nodes that have crashed.
    pub(super) fn strike(&self, stage: &mut Stage, dice: &mut Dice) -> Vec<usize> {
        match self {
            Incident::Crash(nodes) => {
                stage.step_until(dice.millis(0, 3000), |_| false);
                for node in nodes {
                    stage.cut_power(*node);
                }
                restart(stage, nodes);
                nodes.clone()
            }
            Incident::Off(node) if stage.running().contains(node) => {
                stage.cut_power(*node);
                vec![*node]
            }
            _ => Vec::new(),
        }
    }

    /// Returns the number of days that pass without a record of downloads.
    pub(super) fn lost_days(&self) -> u32 {
        match self {
            Incident::Pause => PAUSE_DAYS,
            _ => 0,
        }
    }

    /// Returns the node that cannot share its downloads.
    pub(super) fn away(&self) -> Option<usize> {
        match self {
            Incident::Silent(node) | Incident::Off(node) => Some(*node),
            _ => None,
        }
    }

    /// The leader refuses uploads through a node whose clock is wrong.
    pub(super) fn refuses_uploads(&self, node: usize) -> bool {
        matches!(self, Incident::WrongClock(wrong) if *wrong == node)
    }

    pub(super) fn silent(&self) -> Option<usize> {
        self.away().filter(|_| matches!(self, Incident::Silent(_)))
    }
}

fn wrong_clock(stage: &Stage, node: usize, ahead_ms: i64) -> Incident {
    if let Some(runtime) = stage.nodes[node].lock().runtime {
        clocks::falsify(runtime, ahead_ms);
    }
    Incident::WrongClock(node)
}

fn restart(stage: &mut Stage, nodes: &[usize]) {
    for node in nodes {
        stage.power_on(*node);
    }
    let has_recovered = |stage: &mut Stage| is_complete(stage) && stage.leader().is_some();
    if !stage.step_until(RECOVER_WITHIN, has_recovered) && sound(stage) {
        let what = format!("liveness: not all nodes are ready after {RECOVER_WITHIN:?}");
        stage.board.violation(what);
    }
}
