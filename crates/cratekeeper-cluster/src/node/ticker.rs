//! The pace of a periodic task, which ends when its node stops.

use std::time::Duration;

use tokio::time::{Interval, MissedTickBehavior, interval};
use tokio_util::sync::CancellationToken;

pub(crate) struct Ticker<'a> {
    ticks: Interval,
    stopping: &'a CancellationToken,
}

impl<'a> Ticker<'a> {
    /// The first tick is immediate. After a slow round, missed ticks are not repeated.
    pub(crate) fn new(period: Duration, stopping: &'a CancellationToken) -> Ticker<'a> {
        let mut ticks = interval(period);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        Ticker { ticks, stopping }
    }

    /// Waits for the next round. Returns false as soon as the node stops.
    pub(crate) async fn tick(&mut self) -> bool {
        self.stopping.run_until_cancelled(self.ticks.tick()).await.is_some()
    }
}
