//! Retention: what the rules will remove, the daily run that removes it, and the way back. Nothing here hides packages: callers do that.
//!
//! A release that a rule has removed is *retired*, until it is restored or has *expired*. A pass plans all packages. Its result is the
//! [`Forecast`] that people read, and the work of the daily [`run`].

mod basis;
mod daily_run;
mod dependencies;
mod forecasts;
mod inventory;
mod obstacles;
mod package_plan;
mod protection;
mod restore;
mod survey;

use std::sync::Arc;

use parking_lot::Mutex;

pub use basis::notice_ends;
pub use daily_run::run;
use dependencies::Dependencies;
pub use dependencies::Release;
use forecasts::DryRun;
pub use forecasts::{dry_run, forecast};
pub use obstacles::{Obstacle, obstacles};
pub use package_plan::{Fate, PlannedRelease, plan};
pub use restore::{RestorePlan, find_release, restore_dependencies};
pub use survey::{Forecast, PackageForecast, UNUSED_DAYS};

/// What a node remembers about retention.
#[derive(Default)]
pub struct Retention {
    dependencies: Dependencies,
    /// Held during a pass over all packages, so that they never need more than one thread.
    turn: Arc<tokio::sync::Mutex<()>>,
    forecast: Mutex<Option<Arc<Forecast>>>,
    dry_run: Mutex<Option<DryRun>>,
    failure: Mutex<Option<String>>,
}

impl Retention {
    /// Records why the last run on this node has failed, or that it has not. Returns whether that has changed.
    pub fn set_failure(&self, failure: Option<&str>) -> bool {
        let new = failure.map(str::to_owned);
        std::mem::replace(&mut *self.failure.lock(), new).as_deref() != failure
    }
}
