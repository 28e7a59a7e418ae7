//! Retention: what the rules will delete, and the daily run that does it. Nothing here hides packages: callers do that.
//!
//! A rule *marks* a release, which stays readable. On its day, it is deleted if a fresh plan still removes it. A pass plans all packages. Its
//! result is the [`Forecast`] that people read, and the work of the daily [`run`].

mod basis;
mod batches;
mod build_times;
mod daily_run;
mod dependencies;
mod folders;
mod forecasts;
mod inventory;
mod obstacles;
mod package_plan;
mod prune;
mod restore;
mod survey;

use std::sync::Arc;

use cratekeeper_domain::RunSummary;
use parking_lot::Mutex;

pub use basis::{forecast_ends, notice_ends, waiting_days};
use build_times::BuildTimes;
pub use daily_run::run;
use dependencies::Dependencies;
pub use dependencies::Release;
use forecasts::DryRun;
pub use forecasts::{dry_run, forecast};
pub use obstacles::{Obstacle, obstacles};
pub use package_plan::{PlannedOutcome, PlannedRelease, plan, scheduled_deletions};
pub use prune::{PruneRequest, prune_plan};
pub use restore::{RestorePlan, find_release};
pub use survey::{Forecast, PackageForecast, UNUSED_DAYS};

/// What a node remembers about retention.
#[derive(Default)]
pub struct Retention {
    dependencies: Dependencies,
    build_times: BuildTimes,
    /// Held during a pass over all packages, so that they never need more than one thread.
    turn: Arc<tokio::sync::Mutex<()>>,
    forecast: Mutex<Option<Arc<Forecast>>>,
    dry_run: Mutex<Option<DryRun>>,
    failure: Mutex<Option<String>>,
    /// What runs have done before they failed. The next one reports it.
    unreported: Mutex<RunSummary>,
}

impl Retention {
    /// Records why the last run on this node has failed, or that it has not. Returns whether that has changed.
    pub fn set_failure(&self, failure: Option<&str>) -> bool {
        let new = failure.map(str::to_owned);
        std::mem::replace(&mut *self.failure.lock(), new).as_deref() != failure
    }
}
