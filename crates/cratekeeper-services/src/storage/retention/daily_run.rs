//! The daily run: deletes the marked releases whose day has come, marks what is due, and removes the marks that no longer count.
//!
//! The pass only proposes. Each package is planned again right before its changes, with the last downloads of all nodes, and the leader rejects
//! the commands if it has changed since.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use cratekeeper_base::on_own_thread;
use cratekeeper_cluster::ExecuteError;
use cratekeeper_domain::limits::{
    RELEASES_PER_COMMAND_MAX, REMOVALS_PER_DAY_MAX, RESTORABLE_DAYS_MIN,
};
use cratekeeper_domain::{
    Actor, Command, Day, DueRelease, Format, PackageId, RejectionKind, ReleaseChange, RuleSummary,
    RunSummary, StorageCommand, day_of,
};
use cratekeeper_downloads::LastUses;
use futures::FutureExt;
use futures::future::BoxFuture;
use tokio::time::{Instant, sleep};

use super::basis::{Action, Basis};
use super::batches::{Batch, batches};
use super::build_times;
use super::dependencies::Protection;
use super::inventory::Inventory;
use super::restore::unhide_all;
use super::survey::{Forecast, Proposal, Step, survey};
use crate::app::App;
use crate::releases::nested::packages_below;

const COMMAND_TIMEOUT: Duration = Duration::from_secs(10);
/// Maximum number of plans for a package that keeps changing. It then waits for the next run.
const ATTEMPTS_MAX: usize = 10;

struct DailyRun<'a> {
    app: &'a App,
    basis: &'a Basis,
    forecast: &'a Forecast,
    /// The versions of file packages in the steps so far. Those that go together can be in different ones.
    proposed: BTreeMap<(Action, &'a PackageId), Vec<&'a str>>,
    protection: Protection,
    summary: RunSummary,
    /// Number of releases that may still be marked today.
    allowance: usize,
    /// Packages that have lost a release.
    reduced: BTreeSet<PackageId>,
}

/// The result of one plan for a step.
#[derive(PartialEq)]
enum Attempt {
    Done,
    /// The package has changed, so it needs another plan.
    Outdated,
    /// The rest waits for the next run.
    Postponed,
}

/// Does the run of a day. The caller must be the leader, and the store must belong to its history. After a failure, another call does the rest.
pub fn run(app: &Arc<App>, today: u32) -> BoxFuture<'_, anyhow::Result<()>> {
    let node = Arc::clone(app);
    let running = async move {
        let app = &node;
        // An event with the date of a wrong clock would date all later ones, so there is none at all.
        let is_trusted = trusts_calendar(&app.downloads.recording(&app.cluster), today);
        if is_trusted {
            unhide_all(app).await?;
        }

        let turn = app.storage.retention.turn.lock().await;
        let (basis, forecast, work) = survey(app, None).await?;
        *app.storage.retention.forecast.lock() = Some(Arc::clone(&forecast));
        drop(turn);
        if let Some(why) = &basis.uses.unknown {
            bail!("{why}");
        }
        ensure!(basis.uses.today == today, "the day has changed");
        ensure!(
            trusts_calendar(&basis.uses, today) == is_trusted,
            "the records of downloads have changed"
        );

        let (scheduled, scheduled_bytes) = work.marked_today;
        let earlier = std::mem::take(&mut *app.storage.retention.unreported.lock());
        let mut run = DailyRun {
            app,
            basis: &basis,
            forecast: &forecast,
            proposed: BTreeMap::new(),
            protection: work.protection,
            summary: RunSummary { day: today, scheduled, scheduled_bytes, postponed: 0, ..earlier },
            allowance: REMOVALS_PER_DAY_MAX.saturating_sub(usize::try_from(scheduled)?),
            reduced: BTreeSet::new(),
        };
        if is_trusted {
            let result = run.execute_all(&work.steps, &work.to_unmark).boxed().await;
            result.inspect_err(|_| {
                app.storage.retention.unreported.lock().clone_from(&run.summary)
            })?;
        }

        let summary = run.summary;
        tracing::info!(
            releases = forecast.releases,
            pass_seconds = forecast.cost.as_secs_f64(),
            seconds = forecast.began_at.elapsed().as_secs_f64(),
            removed = summary.retired(),
            removed_bytes = summary.retired_bytes(),
            marked = summary.scheduled,
            unmarked = summary.restored,
            postponed = summary.postponed,
            "finished the retention run of {}",
            Day(today)
        );
        Ok(())
    };
    on_own_thread(running.boxed()).boxed()
}

/// Returns whether the cluster had no gap and no long pause in the week before this day. A clock that has jumped looks like either.
pub(super) fn trusts_calendar(uses: &LastUses, day: u32) -> bool {
    uses.running_since().saturating_add(RESTORABLE_DAYS_MIN) <= day
}

impl<'a> DailyRun<'a> {
    async fn execute_all(
        &mut self,
        steps: &'a BTreeMap<Step, Proposal>,
        to_unmark: &BTreeSet<PackageId>,
    ) -> anyhow::Result<()> {
        // Versions that need each other have no safe order, so their downloads must be known before the first one goes.
        let deletions = steps.keys().filter(|step| step.action == Action::Delete);
        let packages = BTreeSet::from_iter(deletions.map(|step| &step.package));
        for id in packages {
            if id.format() == Format::Image {
                continue;
            }
            for version in self.last_downloads(id).await?.keys() {
                self.protection.hold(id, version);
            }
        }

        for (step, proposal) in steps {
            self.take_step(step, proposal).await?;
        }
        for id in to_unmark {
            self.unmark(id).await?;
        }

        let delete_on = if self.summary.scheduled > 0 { self.basis.delete_on() } else { 0 };
        let summary = RunSummary { delete_on, ..self.summary.clone() };
        self.execute(StorageCommand::CompleteRun { summary }.into()).await.map(drop)
    }

    async fn take_step(&mut self, step: &'a Step, proposal: &'a Proposal) -> anyhow::Result<()> {
        if self.allowance_for(step) == 0 {
            self.summary.postponed += proposal.releases as u64;
            return Ok(());
        }
        self.proposed.entry((step.action, &step.package)).or_default().extend(proposal.versions());

        let (mut changed, mut attempt) = (BTreeSet::new(), Attempt::Outdated);
        for _ in 0..ATTEMPTS_MAX {
            attempt = self.try_step(step, &mut changed).await?;
            if attempt != Attempt::Outdated {
                break;
            }
        }
        if attempt != Attempt::Done {
            self.summary.postponed += proposal.releases.saturating_sub(changed.len()) as u64;
        }

        // The pass has assumed that these go, so it has not protected what they need.
        for version in proposal.versions() {
            if self.allowance_for(step) > 0 && !changed.contains(version) {
                self.protection.hold(&step.package, version);
            }
        }
        Ok(())
    }

    /// Only marks have a limit, because each deletion needs one.
    fn allowance_for(&self, step: &Step) -> usize {
        if step.action == Action::Mark { self.allowance } else { usize::MAX }
    }

    /// Plans the package again, and marks or deletes what is still due.
    async fn try_step(
        &mut self,
        step: &Step,
        changed: &mut BTreeSet<String>,
    ) -> anyhow::Result<Attempt> {
        let id = &step.package;
        let mut inventory = Inventory::read(self.app, id, self.basis)?;
        if build_times::add(self.app, id, self.basis, &mut inventory.releases).await.is_err() {
            return Ok(Attempt::Postponed);
        }
        let is_deleted =
            |version: &str| step.action == Action::Delete && inventory.marks.contains_key(version);
        let last_downloads = self.last_downloads_with_nested(id, is_deleted).await?;
        for release in &mut inventory.releases {
            let late = last_downloads.get(&release.name).copied();
            release.downloaded_on = release.downloaded_on.max(late);
        }
        // The events up to the position of the inventory must be known.
        self.protection.catch_up(self.app).await?;

        let (mut seen, restorable_days) = (inventory.seen, self.basis.waiting_days - 1);
        let (commands, is_cut) = self.due_releases(step, &inventory);
        for batch in commands {
            let releases = Vec::from_iter(batch.iter().map(|(due, _)| due.clone()));
            let change = match step.action {
                Action::Mark => ReleaseChange::Schedule { releases, restorable_days, seen },
                Action::Delete => {
                    let marks = releases.iter().filter_map(|it| inventory.marks.get(&it.release));
                    let delete_on = marks.map(|it| it.delete_on).fold(self.summary.day, u32::max);
                    ReleaseChange::Delete { releases, delete_on, seen }
                }
            };
            let Some(events) = self.change(id, change).await? else {
                return Ok(Attempt::Outdated);
            };
            match (step.action, id.format()) {
                (Action::Delete, Format::Image) => seen.image += events,
                _ => seen.package += events,
            }
            self.add_up(step, &batch);
            changed.extend(batch.into_iter().map(|(due, _)| due.release));
        }
        if is_cut {
            self.allowance = 0;
            return Ok(Attempt::Postponed);
        }
        Ok(Attempt::Done)
    }

    /// Returns the releases for each command, and whether others exceed the limit of the day.
    fn due_releases(&self, step: &Step, inventory: &Inventory) -> (Vec<Batch>, bool) {
        let id = &step.package;
        let proposed = self.proposed.get(&(step.action, id)).into_iter().flatten().copied();
        let allowed = BTreeSet::from_iter(proposed.filter(|it| !self.protection.covers(id, it)));
        let may_go = |name: &str| id.format() == Format::Image || allowed.contains(name);

        let mut planned = self.basis.plan(id, inventory, &[]);
        planned.retain(|(unit, deadline)| {
            self.basis.action(*deadline) == Some(step.action) && inventory.names(unit).all(may_go)
        });
        let units = Vec::from_iter(planned.iter().map(|(unit, _)| unit));
        batches(
            &units,
            inventory.freed_bytes(&units),
            &inventory.releases,
            self.allowance_for(step),
        )
    }

    fn add_up(&mut self, step: &Step, batch: &Batch) {
        let summary = &mut self.summary;
        if step.action == Action::Mark {
            self.allowance -= batch.len();
            summary.scheduled += count("marked", batch.len());
            summary.scheduled_bytes += batch.iter().map(|(_, bytes)| bytes).sum::<u64>();
            return;
        }

        count("removed", batch.len());
        summary.expired += count("expired", batch.len());
        summary.packages += u64::from(self.reduced.insert(step.package.clone()));
        for (DueRelease { rule, .. }, bytes) in batch {
            match summary.rules.iter_mut().find(|sum| sum.rule == *rule) {
                Some(sum) => (sum.releases, sum.bytes) = (sum.releases + 1, sum.bytes + bytes),
                None => summary.rules.push(RuleSummary {
                    rule: rule.clone(),
                    releases: 1,
                    bytes: *bytes,
                }),
            }
        }
    }

    /// Removes the marks that no longer count, so that such a release gets new notice when it is due again.
    async fn unmark(&mut self, id: &PackageId) -> anyhow::Result<()> {
        // A file that cannot be read for a moment must not restart the wait of its whole format.
        let mut holds = self.forecast.holds_of(id).to_vec();
        holds.retain(|hold| hold.held_by.is_some());

        let mut inventory = Inventory::read(self.app, id, self.basis)?;
        // A failure only leaves more marks, which each deletion checks again.
        let _ = build_times::add(self.app, id, self.basis, &mut inventory.releases).await;
        let mut void = BTreeSet::from_iter(inventory.marks.keys().cloned());
        for (unit, deadline) in self.basis.plan(id, &inventory, &holds) {
            for name in inventory.names(&unit).filter(|_| deadline.is_marked) {
                void.remove(name);
            }
        }

        for batch in Vec::from_iter(void).chunks(RELEASES_PER_COMMAND_MAX) {
            let change = ReleaseChange::Unschedule { releases: batch.to_vec() };
            if self.change(id, change).await?.is_some() {
                self.summary.restored += count("restored", batch.len());
            }
        }
        Ok(())
    }

    /// Returns the day of the last use of each release that any node has served today or yesterday.
    async fn last_downloads(&self, id: &PackageId) -> anyhow::Result<BTreeMap<String, u32>> {
        let app = self.app;
        let collected = app.downloads.collect_last(&app.cluster, id).await?;
        if let Some(missing) = collected.missing.first() {
            bail!("node {} does not report its last downloads", missing.node);
        }
        let days = collected
            .versions
            .into_iter()
            .map(|(release, day)| (release, day.parse().map_or(self.summary.day, |Day(day)| day)));
        Ok(days.collect())
    }

    /// Like `last_downloads`. For the versions that pass `is_wanted`, it includes the packages below them.
    async fn last_downloads_with_nested(
        &self,
        id: &PackageId,
        is_wanted: impl Fn(&str) -> bool,
    ) -> anyhow::Result<BTreeMap<String, u32>> {
        let mut days = self.last_downloads(id).await?;
        for (folder, inner) in packages_below(&self.app.cluster, id)? {
            if is_wanted(&folder)
                && let Some(day) = self.last_downloads(&inner).await?.into_values().max()
            {
                days.entry(folder).and_modify(|last| *last = day.max(*last)).or_insert(day);
            }
        }
        Ok(days)
    }

    /// Returns the number of events, or `None` if the package is no longer what was planned.
    async fn change(&self, id: &PackageId, change: ReleaseChange) -> anyhow::Result<Option<u64>> {
        let began_at = Instant::now();
        let events = match self.execute(change.of(id.clone()).into()).await {
            Ok(events) => events,
            Err(error) => match error.downcast_ref() {
                Some(ExecuteError::Busy) => return Ok(None),
                Some(ExecuteError::Rejected(it)) if it.kind == RejectionKind::Outdated => {
                    return Ok(None);
                }
                // One package must not keep the run from all others.
                Some(ExecuteError::Rejected(rejection)) => {
                    tracing::warn!(package = %id, error = %rejection, "cannot apply the retention rules");
                    return Ok(None);
                }
                _ => return Err(error).with_context(|| format!("cannot change {id}")),
            },
        };
        // So the log belongs to publishes for at least half of the time.
        sleep(began_at.elapsed()).await;
        Ok(Some(events))
    }

    /// Returns the number of events. Fails if the basis of the whole run no longer holds.
    async fn execute(&self, command: Command) -> anyhow::Result<u64> {
        let cluster = &self.app.cluster;
        let now_ms = cluster.cleanup_time_ms();
        let today = day_of(now_ms.context("another node leads the cluster now")?);
        ensure!(today == self.summary.day, "the day has changed");
        let position = self.basis.storage.rules_position();
        ensure!(cluster.storage().rules_position() == position, "the rules have changed");

        let outcome = cluster.execute_within(Actor::default(), command, COMMAND_TIMEOUT).await?;
        Ok(outcome.events.len() as u64)
    }
}

/// Adds a number to the metric, and returns it.
fn count(outcome: &'static str, releases: usize) -> u64 {
    metrics::counter!("cratekeeper_retention_releases_total", "outcome" => outcome)
        .increment(releases as u64);
    releases as u64
}
