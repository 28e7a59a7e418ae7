//! Messages about runs of the retention rules, and about quotas. They have only sums, because a receiver may not know each package or rule.

use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::{
    Day, Event, QuotaLevel, RecordedEvent, StorageEvent, TeamName, format_size,
};
use serde::Serialize;

use super::chat::{Line, Link};

/// Number of earlier events in which the last level of a team is looked up, and that are read in one call.
const EARLIER_EVENTS_MAX: u64 = 5_000;
const STEP_EVENTS: usize = 50;

#[derive(Serialize)]
pub(super) struct StorageData {
    #[serde(flatten)]
    sums: Sums,
    url: String,
    sequence: u64,
}

#[derive(Serialize)]
#[serde(untagged)]
enum Sums {
    Run {
        removed: u64,
        removed_bytes: u64,
        packages: u64,
        restored: u64,
        expired: u64,
        scheduled: u64,
        scheduled_bytes: u64,
        delete_on: Option<Day>,
    },
    Quota {
        team: String,
        used_bytes: u64,
        quota_bytes: u64,
        level: &'static str,
    },
}

impl StorageData {
    /// Returns `None` if the level of a team has fallen.
    pub(super) fn new(
        cluster: &Cluster,
        event: &StorageEvent,
        recorded: &RecordedEvent,
        public_url: &str,
    ) -> Result<Option<StorageData>, ReadError> {
        let (sums, query) = match event {
            StorageEvent::RunCompleted { summary } => {
                let sums = Sums::Run {
                    removed: summary.retired(),
                    removed_bytes: summary.retired_bytes(),
                    packages: summary.packages,
                    restored: summary.restored,
                    expired: summary.expired,
                    scheduled: summary.scheduled,
                    scheduled_bytes: summary.scheduled_bytes,
                    delete_on: (summary.scheduled > 0).then_some(Day(summary.delete_on)),
                };
                (sums, String::new())
            }
            StorageEvent::QuotaLevelChanged { team, used_bytes, quota_bytes, level }
                if level_before(cluster, recorded, team)? < *level =>
            {
                let sums = Sums::Quota {
                    team: team.to_string(),
                    used_bytes: *used_bytes,
                    quota_bytes: *quota_bytes,
                    level: level.as_str(),
                };
                (sums, format!("?team={team}"))
            }
            _ => return Ok(None),
        };
        Ok(Some(StorageData {
            sums,
            url: format!("{public_url}/storage{query}"),
            sequence: recorded.sequence,
        }))
    }

    /// Returns a line such as `team:web uses 161 GiB of its quota of 200 GiB`.
    pub(super) fn line(&self) -> Line {
        let (subject, text) = match &self.sums {
            Sums::Run {
                removed,
                removed_bytes,
                restored,
                scheduled,
                scheduled_bytes,
                delete_on,
                ..
            } => {
                let mut parts = Vec::new();
                if *removed > 0 {
                    let size = format_size(*removed_bytes);
                    parts.push(format!(" deleted {} ({size})", versions(*removed)));
                }
                if *restored > 0 {
                    parts.push(format!(" canceled the deletion of {}", versions(*restored)));
                }
                if let Some(day) = delete_on {
                    let (what, size) = (versions(*scheduled), format_size(*scheduled_bytes));
                    parts.push(format!(
                        " will delete {what} ({size}) on {day}, unless someone uses them"
                    ));
                }
                ("Retention rules".to_owned(), parts.join(";"))
            }
            Sums::Quota { team, used_bytes, quota_bytes, .. } => {
                let (used, quota) = (format_size(*used_bytes), format_size(*quota_bytes));
                let effect =
                    if used_bytes < quota_bytes { "" } else { ", so new uploads fail in an hour" };
                (format!("team:{team}"), format!(" uses {used} of its quota of {quota}{effect}"))
            }
        };
        let link = Link { text: subject, url: self.url.clone() };
        Line { links: vec![link], text }
    }
}

fn versions(count: u64) -> String {
    format!("{count} {}", if count == 1 { "version" } else { "versions" })
}

fn level_before(
    cluster: &Cluster,
    recorded: &RecordedEvent,
    wanted: &TeamName,
) -> Result<QuotaLevel, ReadError> {
    let oldest = recorded.position.saturating_sub(EARLIER_EVENTS_MAX);
    for before in (oldest + 1..=recorded.position).rev().step_by(STEP_EVENTS) {
        for earlier in cluster.stream_events(&recorded.stream, Some(before), STEP_EVENTS)? {
            if let Event::Storage(StorageEvent::QuotaLevelChanged { team, level, .. }) =
                earlier.event
                && team == *wanted
            {
                return Ok(level);
            }
        }
    }
    Ok(QuotaLevel::Normal)
}

#[cfg(test)]
mod tests {
    use super::super::chat::slack;
    use super::*;

    #[test]
    fn chats_get_one_line_for_a_run_or_a_quota() {
        let run = |removed, restored, scheduled| Sums::Run {
            removed,
            removed_bytes: 3 << 29,
            packages: 1,
            restored,
            expired: 0,
            scheduled,
            scheduled_bytes: 5 << 29,
            delete_on: (scheduled > 0).then(|| "2026-11-29".parse().unwrap()),
        };
        let quota = |used_bytes| Sums::Quota {
            team: "web".to_owned(),
            used_bytes,
            quota_bytes: 200 << 30,
            level: "",
        };
        let lines = [run(1, 0, 0), run(12, 2, 3), quota(161 << 30), quota(201 << 30)].map(|sums| {
            let url = "url".to_owned();
            StorageData { sums, url, sequence: 1 }.line()
        });
        insta::assert_snapshot!(slack(&lines)["text"].as_str().unwrap(), @r"
        <url|Retention rules> deleted 1 version (1.5 GiB)
        <url|Retention rules> deleted 12 versions (1.5 GiB); canceled the deletion of 2 versions; will delete 3 versions (2.5 GiB) on 2026-11-29, unless someone uses them
        <url|team:web> uses 161 GiB of its quota of 200 GiB
        <url|team:web> uses 201 GiB of its quota of 200 GiB, so new uploads fail in an hour
        ");
    }
}
