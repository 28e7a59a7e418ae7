//! Quotas of teams: which one is used up, what publishers then read, and the warnings for webhooks.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use cratekeeper_cluster::{LeaderTask, LeaderTurn, ReadError};
use cratekeeper_domain::limits::{QUOTA_GRACE_MS, QUOTA_PAUSE_MS};
use cratekeeper_domain::{
    Actor, PackageId, QuotaLevel, StorageCommand, TeamName, Visibility, format_size,
};
use futures::FutureExt;
use futures::future::BoxFuture;
use tokio::time::Instant;

use crate::app::{App, UNLIMITED};
use crate::storage::retention::forecast;
use crate::storage::usage::team_of;

/// Maximum pause between two looks at all quotas.
const PAUSE_MAX: Duration = Duration::from_secs(60);
/// The pause is this many times as long as the last look took.
const PAUSE_FACTOR: u32 = 50;

/// A team that uses all of its quota.
pub struct FullQuota {
    team: TeamName,
    used_bytes: u64,
    quota_bytes: u64,
}

/// Returns the quota for which a package counts, if that refuses uploads. While usage is not known, none does.
pub fn full_quota<'a>(
    app: &'a Arc<App>,
    id: &'a PackageId,
) -> BoxFuture<'a, Result<Option<FullQuota>, ReadError>> {
    async move {
        let access = app.cluster.access();
        if access.teams.values().all(|it| it.quota_bytes.is_none()) {
            return Ok(None);
        }
        let with_quota = |team: TeamName| Some((access.teams.get(&team)?.quota_bytes?, team));
        let Some((quota_bytes, team)) = team_of(&app.cluster, id)?.and_then(with_quota) else {
            return Ok(None);
        };

        // The hour begins when the leader reports the level, so all nodes agree on it.
        let reported = app.cluster.storage().quota_levels.get(&team).copied();
        let Some((QuotaLevel::Full, filled_at_ms)) = reported else {
            return Ok(None);
        };

        // The sum of a team can need the row of every package.
        app.read(&UNLIMITED, move |app| {
            if may_finish(app, &team, filled_at_ms)? {
                return Ok(None);
            }
            let used = app.storage.usage.team_bytes(&app.cluster, &team)?;
            let exceeding = used.filter(|bytes| quota_bytes <= *bytes);
            Ok(exceeding.map(|used_bytes| FullQuota { team, used_bytes, quota_bytes }))
        })
        .await
    }
    .boxed()
}

/// Returns whether a team may still complete its releases. No upload shows where one ends, so the hour is extended until a pause.
fn may_finish(app: &App, team: &TeamName, filled_at_ms: u64) -> Result<bool, ReadError> {
    let now_ms = app.cluster.time_ms();
    // An event from a clock that was far ahead must not suspend the quota.
    let hours = now_ms.abs_diff(filled_at_ms) / QUOTA_GRACE_MS;
    if hours != 1 {
        return Ok(hours == 0);
    }

    for stream in
        app.storage.usage.team_packages(&app.cluster, team)?.iter().flat_map(PackageId::streams)
    {
        let newest = app.cluster.stream_events(&stream, None, 1)?;
        if newest.iter().any(|event| now_ms < event.time_ms + QUOTA_PAUSE_MS) {
            return Ok(true);
        }
    }
    Ok(false)
}

impl FullQuota {
    /// Returns the error message. It counts as unused only what the publisher can find with the command that it names.
    pub fn refusal<'a>(
        &'a self,
        app: &'a Arc<App>,
        visibility: Visibility,
    ) -> BoxFuture<'a, Result<String, ReadError>> {
        async move {
            let Some(forecast) = forecast(app).await else {
                return Ok(self.sentence(0));
            };

            let team = self.team.clone();
            let adding = app.read(&UNLIMITED, move |app| {
                let mut unused_bytes = 0;
                for id in app.storage.usage.team_packages(&app.cluster, &team)? {
                    if app.cluster.can_see_package(&visibility, &id)? {
                        unused_bytes += forecast.packages.get(&id).map_or(0, |it| it.unused_bytes);
                    }
                }
                Ok::<_, ReadError>(unused_bytes)
            });
            Ok(self.sentence(adding.await?))
        }
        .boxed()
    }

    fn sentence(&self, unused_bytes: u64) -> String {
        let (used, quota) = (format_size(self.used_bytes), format_size(self.quota_bytes));
        let unit = quota.trim_start_matches(|c| c != ' ');
        let unused = match unused_bytes {
            0 => String::new(),
            bytes => format!(". No one has used {} of it for 90 days", format_size(bytes)),
        };
        format!(
            "team:{0} uses {1} of {quota}{unused}: see `cratekeeper usage --team {0}`, or ask an administrator",
            self.team,
            used.strip_suffix(unit).unwrap_or(&used),
        )
    }
}

/// On the leader, records each team that reaches or leaves a level of its quota.
pub struct QuotaWatch {
    app: Arc<App>,
    /// The number of writes to packages at which all recorded levels were right.
    seen_writes: Option<u64>,
}

impl QuotaWatch {
    pub fn new(app: Arc<App>) -> QuotaWatch {
        QuotaWatch { app, seen_writes: None }
    }
}

impl LeaderTask for QuotaWatch {
    fn run(&mut self, turn: LeaderTurn) -> BoxFuture<'_, Duration> {
        Box::pin(async move {
            let writes = self.app.cluster.package_writes();
            if !turn.is_first && self.seen_writes == Some(writes) {
                return Duration::ZERO;
            }

            let began_at = Instant::now();
            // This fails while the rows catch up.
            let changes = self.app.read(&UNLIMITED, changed_levels).await;
            let pause = PAUSE_MAX.min(began_at.elapsed() * PAUSE_FACTOR);
            self.seen_writes = changes.as_ref().is_ok_and(Vec::is_empty).then_some(writes);
            if changes.is_ok_and(|changes| !changes.is_empty())
                && let Err(error) = report(&self.app).await
            {
                tracing::debug!(%error, "cannot record the level of a quota; trying again");
            }
            pause
        })
    }
}

async fn report(app: &Arc<App>) -> anyhow::Result<()> {
    let limit = app.settings.request_timeout;
    // A new leader may lack the last changes, and would warn a second time.
    app.cluster.barrier(Instant::now() + limit).await?;
    for change in app.read(&UNLIMITED, changed_levels).await? {
        app.cluster.execute_within(Actor::default(), change.into(), limit).await?;
    }
    Ok(())
}

fn changed_levels(app: &App) -> Result<Vec<StorageCommand>, ReadError> {
    let (access, storage) = (app.cluster.access(), app.cluster.storage());
    let limited = access.teams.iter().filter_map(|(name, team)| team.quota_bytes.map(|_| name));
    let teams: BTreeSet<&TeamName> = limited.chain(storage.quota_levels.keys()).collect();

    let mut changes = Vec::new();
    for team in teams {
        let used_bytes =
            app.storage.usage.team_bytes(&app.cluster, team)?.ok_or(ReadError::NotReady)?;
        let quota = access.teams.get(team).and_then(|it| it.quota_bytes);
        let before = storage.quota_level(team);
        let level = quota.map_or(QuotaLevel::Normal, |bytes| before.next(used_bytes, bytes));
        if level != before {
            changes.push(StorageCommand::ReportQuota {
                team: team.clone(),
                used_bytes,
                quota_bytes: quota.unwrap_or(0),
                level,
            });
        }
    }
    Ok(changes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_names_the_way_out() {
        let full = |used_bytes| FullQuota {
            team: TeamName::parse("web").unwrap(),
            used_bytes,
            quota_bytes: 200 << 30,
        };
        insta::assert_snapshot!(full(201 << 30).sentence(48 << 30), @"team:web uses 201 of 200 GiB. No one has used 48 GiB of it for 90 days: see `cratekeeper usage --team web`, or ask an administrator");
        insta::assert_snapshot!(full(3 << 39).sentence(0), @"team:web uses 1.5 TiB of 200 GiB: see `cratekeeper usage --team web`, or ask an administrator");
    }
}
