//! Moves the clocks of all nodes. No day is skipped, so the nodes write every record themselves.

use cratekeeper_tests::wait_until;
use serde_json::Value;
use time::{Duration, OffsetDateTime};

use super::company::{BACKUPS, Company};

pub(super) const MORNING_HOUR: i64 = 8;
pub(super) const NOON_HOUR: i64 = 12;
pub(super) const EVENING_HOUR: i64 = 18;

pub(super) struct Calendar {
    start: OffsetDateTime,
}

impl Calendar {
    /// Day 0 is tomorrow, so that no clock is ever behind that of the bucket.
    pub(super) fn from_tomorrow() -> Calendar {
        Calendar { start: OffsetDateTime::now_utc().date().midnight().assume_utc() + Duration::DAY }
    }

    pub(super) fn midnight(&self, day: u8) -> OffsetDateTime {
        self.start + Duration::days(day.into())
    }

    pub(super) fn seconds_until(&self, day: u8, hour: i64) -> i64 {
        (self.midnight(day) + Duration::hours(hour) - OffsetDateTime::now_utc()).whole_seconds()
    }
}

impl Company {
    pub(super) async fn begin(&mut self, day: u8) {
        self.today = day;
        self.go_to(MORNING_HOUR).await;
    }

    /// Goes to a later hour of today, and waits until all nodes have shared their downloads. These then count for the right day.
    pub(super) async fn go_to(&self, hour: i64) {
        self.cluster.jump(self.calendar.seconds_until(self.today, hour));

        let time = self.calendar.midnight(self.today) + Duration::hours(hour);
        let since_ms = (time - Duration::MINUTE).unix_timestamp() * 1000;
        let records = self.bucket.download_records();
        let name = format!("{:02}", time.date().to_julian_day() % 90);
        wait_until(&format!("all nodes share their downloads at {hour}:00"), async || {
            let stored = records.content(&name).await.expect("the bucket").unwrap_or_default();
            let bytes = zstd::decode_all(&stored[..]).unwrap_or_default();
            let text = String::from_utf8_lossy(&bytes);
            let words = text.lines().next().unwrap_or_default().split(' ');
            let times = words.filter_map(|word| word.split_once('=')?.1.parse::<i64>().ok());
            times.filter(|at_ms| since_ms <= *at_ms).count() >= self.cluster.nodes.len()
        })
        .await;
    }

    /// Goes to a later hour of today, and waits until the leader has backed up everything before it.
    pub(super) async fn wait_for_backup_at(&self, hour: i64) {
        let (sequence, _) = self.cluster.wait_converged().await;
        // After a jump, all nodes write at once, and Garage can lose a write that was already visible.
        // Its node repeats it after the next jump. If that were tomorrow, retention would wait a day longer.
        self.go_to(hour - 1).await;
        self.go_to(hour).await;

        wait_until("the scheduled backup is complete", async || {
            self.last_sequence_in(BACKUPS).await >= Some(sequence)
        })
        .await;
    }

    pub(super) async fn last_sequence_in(&self, backup: &str) -> Option<u64> {
        let shown = self.node_cli(&format!("backup show {backup} --output json")).run().await;
        serde_json::from_str::<Value>(&shown.stdout).ok()?["last_sequence"].as_u64()
    }
}
