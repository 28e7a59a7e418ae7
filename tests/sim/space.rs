//! Measures the space in the store while Maven modules get snapshot builds day after day. There is one node, and no fault.

use std::fmt::Write;
use std::time::Duration;

use clap::Args;
use futures::future::join_all;
use serde::{Deserialize, Serialize};

use crate::admin::Errand;
use crate::board::Board;
use crate::clocks::{self, DAY};
use crate::packages::{self, snapshot_build};
use crate::run::sound;
use crate::stage::Stage;
use crate::store::{BUCKET, Used};
use crate::traffic::Traffic;
use crate::wire::ask;

const DEPLOYED: &str = "days with snapshot builds";
/// Simulated time for the builds of a day. The rest of the day passes in a moment.
const DEPLOY_WITHIN: Duration = Duration::from_secs(3600);

/// How much is deployed, and for how long.
#[derive(Debug, Clone, Copy, Args)]
pub(crate) struct Load {
    /// Deploy to this many modules.
    #[arg(long, default_value_t = 50)]
    modules: u64,
    /// Deploy this many builds of each module a day. Each is one file of 500 bytes.
    #[arg(long, default_value_t = 50)]
    builds: u64,
    /// Continue for this many days.
    #[arg(long, default_value_t = 14)]
    days: u64,
    /// Set `images.restorable_days` to this.
    #[arg(long, default_value_t = 7)]
    pub(crate) restorable_days: u64,
}

/// The space after the builds of a day, before the next sweep.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Day {
    /// Since the first day.
    builds: u64,
    #[serde(flatten)]
    used: Used,
}

impl Day {
    pub(crate) fn of(builds: u64, used: Used) -> Day {
        Day { builds, used }
    }
}

pub(crate) fn measure(stage: &mut Stage, load: Load) -> Vec<Day> {
    clocks::install();
    let mut days = Vec::new();
    for day in 0..load.days {
        if day > 0 && !stage.await_sweep_after(DAY) && sound(stage) {
            stage.board.violation("liveness: a day has passed without a sweep");
        }
        let is_deployed = stage.run_errand(Errand::Deploy(load, day), DEPLOYED, DEPLOY_WITHIN);
        if !is_deployed && sound(stage) {
            let what = format!("liveness: the builds of a day need more than {DEPLOY_WITHIN:?}");
            stage.board.violation(what);
        }
        if !sound(stage) {
            return days;
        }
        days.push(Day {
            builds: (day + 1) * load.modules * load.builds,
            used: stage.store.used(BUCKET),
        });
    }
    packages::judge(stage);
    days
}

/// Deploys the builds of a day, which counts from 0.
pub(crate) async fn deploy(board: &Board, traffic: &Traffic, load: Load, day: u64) {
    let token = traffic.packages.token.lock().clone();
    let deploying = (0..load.modules).map(async |module| {
        for build in 1..=load.builds {
            let number = day * load.builds + build;
            let mut request = snapshot_build(&format!("module-{module}"), "1.0", number);
            request.headers.push(("authorization", token.clone()));
            let path = request.path.clone();
            let answered = ask(traffic.hosts[0].clone(), request).await;
            if !answered.as_ref().is_ok_and(|answer| answer.status == 201) {
                return board.violation(format!("space: cannot deploy {path}: {answered:?}"));
            }
        }
    });
    join_all(deploying).await;
    board.count(DEPLOYED);
}

/// Returns nothing if no day was measured.
pub(crate) fn table(days: &[Day]) -> String {
    if days.is_empty() {
        return String::new();
    }
    let mut table = String::from(
        "| day | builds so far | objects | their bytes | bytes of saved events | bytes of everything else |\n|---|---|---|---|---|---|\n",
    );
    for (number, Day { builds, used }) in (1..).zip(days) {
        let Used { objects, object_bytes, saved_event_bytes, other_bytes } = used;
        // Writing to a string cannot fail.
        let _ = writeln!(
            table,
            "| {number} | {builds} | {objects} | {object_bytes} | {saved_event_bytes} | {other_bytes} |"
        );
    }
    table
}
