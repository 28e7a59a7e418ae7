//! Backups that are made while hours pass. At the end, all nodes are lost, and one of these is restored with the old tarball store. If it is
//! young enough, all its images, file packages and documentation are complete.

use std::time::Duration;

use cratekeeper::simulation::Backup;

use crate::clocks::{self, DAY};
use crate::dice::Dice;
use crate::images;
use crate::invariants::Ledger;
use crate::packages;
use crate::run::{is_complete, sound};
use crate::stage::Stage;

const BACKUPS_EVERY: Duration = Duration::from_secs(60);
const RESTORE_WITHIN: Duration = Duration::from_secs(120);
/// More than the time between two sweeps.
const BETWEEN_SWEEPS: Duration = Duration::from_secs(25 * 60 * 60);

/// The backups so far, each with its time.
pub(crate) struct Backups {
    dice: Dice,
    next: Duration,
    pub(crate) all: Vec<(Duration, Backup)>,
}

impl Backups {
    pub(crate) fn new(seed: u64) -> Backups {
        Backups { dice: Dice::new(seed, "backups"), next: BACKUPS_EVERY, all: Vec::new() }
    }

    /// Called after each tick.
    pub(crate) fn act(&mut self, stage: &Stage) {
        if stage.now() < self.next {
            return;
        }
        let ready = |one: &usize| stage.view(*one).is_some_and(|view| view.ready);
        let Some(one) = stage.running().into_iter().find(ready) else {
            return;
        };
        self.next = stage.now() + self.dice.pause(BACKUPS_EVERY);
        let inspector = stage.nodes[one].lock().inspector.clone();
        let Some(cluster) = inspector.and_then(|inspector| inspector.cluster()) else {
            return;
        };
        match Backup::of(&cluster) {
            Ok(backup) => self.all.push((time(stage), backup)),
            Err(error) => stage.board.violation(format!("a backup: {error:#}")),
        }
    }
}

fn time(stage: &Stage) -> Duration {
    stage.now() + clocks::passed()
}

/// Restores the oldest backup that must be complete. Call this when no node runs.
pub(crate) fn judge(stage: &mut Stage) {
    if !sound(stage) {
        return;
    }
    let days = u32::try_from(stage.swarm.restorable_days.unwrap_or_default()).unwrap_or(u32::MAX);
    let restorable = DAY * days.max(1);
    let now = time(stage);
    let mut backups = std::mem::take(&mut stage.backups).into_iter();
    let Some((made, backup)) = backups.find(|(made, _)| now - *made < restorable) else {
        return;
    };
    let (age, events) = (now - made, backup.sequence());
    stage.board.say(&format!(
        "all nodes are lost; a backup with {events} events that is {age:?} old is restored"
    ));
    let looks = stage.ledger.looks;
    stage.ledger = Ledger::default();
    stage.ledger.looks = looks;
    stage.named_files.restore(events);
    for number in 0..stage.nodes.len() {
        stage.start_over(number, &backup);
    }
    for number in 0..stage.swarm.nodes {
        stage.power_on(number);
    }
    if !stage.step_until(RESTORE_WITHIN, |stage| is_complete(stage)) && sound(stage) {
        let what = format!("liveness: no cluster {RESTORE_WITHIN:?} after a restore");
        return stage.board.violation(what);
    }
    // Sweeps delete what the restored history does not name.
    for _ in 0..days + 3 {
        if stage.await_sweep_after(BETWEEN_SWEEPS) {
            stage.board.count("sweeps after a restore");
        }
    }
    images::judge_again(stage);
    packages::judge(stage);
    stage.board.count("restored backups");
}
