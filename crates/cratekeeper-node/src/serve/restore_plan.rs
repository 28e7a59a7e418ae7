//! Compares a backup with what the blob storage knows: which events to restore, whether that would undo a later restore, and what is lost.

use cratekeeper_backup::{
    Archive, NewestEvents, Target, Until, add_saved_events, earlier_restore, newest_events,
    saved_history, target,
};
use cratekeeper_cluster::{HistoryHead, StoreOwner, StoreProblem};
use cratekeeper_store::Store;
use cratekeeper_wire::backup::BrokenBackup;

use super::store::{TakeOver, claim_restored, current_owner};
use crate::config::Settings;

pub(crate) struct RestorePlan {
    pub(crate) archive: Archive,
    pub(crate) target: Target,
    /// Number of events after the end of the backup that come from the blob storage.
    pub(crate) saved_events: u64,
    until: Until,
    /// Why the saved events cannot be used.
    corruption: Option<BrokenBackup>,
    /// Whether this configuration has `backup.events_in_bucket`.
    saves_events: bool,
    /// Last event of an earlier restore to the same target.
    earlier_restore: Option<u64>,
}

/// The changes that a restore is known to lose.
#[derive(Default)]
pub(crate) struct RestoreGap {
    pub(crate) missing_events: u64,
    pub(crate) warnings: Vec<String>,
}

impl RestorePlan {
    /// Only reads, because a running cluster may still use the store.
    pub(crate) async fn new(
        mut archive: Archive,
        until: Until,
        settings: &Settings,
        store: &Store,
    ) -> anyhow::Result<RestorePlan> {
        let in_backup = archive.manifest.last_sequence;
        // Without the setting, the operator has not chosen to trust the writers of the bucket.
        let corruption = if until == Until::End && settings.events_in_bucket {
            Box::pin(add_saved_events(&mut archive, store)).await?
        } else {
            None
        };

        let target = target(&archive, until).await?;
        let earlier_restore = earlier_restore(&archive, target).await;
        Ok(RestorePlan {
            saved_events: archive.manifest.last_sequence - in_backup,
            archive,
            target,
            until,
            corruption,
            saves_events: settings.events_in_bucket,
            earlier_restore,
        })
    }

    /// Transfers the store to the new history of `owner`.
    pub(super) async fn claim(
        &self,
        store: &Store,
        owner: StoreOwner,
        take_over: TakeOver,
    ) -> Result<RestoreGap, StoreProblem> {
        let (backup, Target { sequence, chain }) =
            (self.archive.manifest.owner.clone(), self.target);
        let mut from =
            HistoryHead { cluster: backup.cluster, history: backup.history, sequence, chain };
        let holder = current_owner(store).await?.and_then(|it| it.history);
        let previous = holder.filter(|it| Some(it) != owner.history.as_ref());

        if take_over == TakeOver::Configured
            && let Some(history) = &previous
        {
            self.must_not_repeat_restore()?;
            let is_unsaved = self.was_lost_before_first_save(store, history).await;
            if is_unsaved.map_err(|error| StoreProblem::Unavailable(format!("{error:#}")))? {
                from.history.clone_from(history);
            }
        }
        let claim = claim_restored(store.clone(), from, take_over);
        claim(owner).await?;

        let mut gap = RestoreGap::default();
        if let Err(error) = self.find_gap(store, previous.as_deref(), &mut gap).await {
            gap.warnings
                .push(format!("cannot check whether the registry had newer events: {error:#}"));
        }
        Ok(gap)
    }

    fn must_not_repeat_restore(&self) -> Result<(), StoreProblem> {
        match self.earlier_restore {
            None => Ok(()),
            Some(end) => Err(StoreProblem::Refused(format!(
                "this registry was already restored up to event {}, and has continued since. Remove cluster.restore_until (chart: restore.until) to restore its newest events. To drop these, set it to {end}. \
                 If you know of no such restore, they may be forged: run `cratekeeper restore --take-over-store --until-chain HASH` instead",
                self.target.sequence
            ))),
        }
    }

    /// Returns whether the backup's history is still the newest that can be restored, although a restore has claimed the store for `history`.
    async fn was_lost_before_first_save(
        &self,
        store: &Store,
        history: &str,
    ) -> anyhow::Result<bool> {
        let saved = saved_history(&store.all_saved_events()).await?;
        if saved.as_ref() != Some(&self.archive.manifest.owner.history) {
            return Ok(false);
        }
        // If a node has started with that history, it may have run for years without saving.
        Ok(newest_events(store, history).await?.committed == 0)
    }

    async fn find_gap(
        &self,
        store: &Store,
        previous: Option<&str>,
        gap: &mut RestoreGap,
    ) -> anyhow::Result<()> {
        if self.until != Until::End {
            return Ok(());
        }
        if let Some(error) = &self.corruption {
            gap.warnings
                .push(format!("cannot use the events that are saved in the blob storage: {error}"));
        }

        let history = self.archive.manifest.owner.history.as_str();
        let NewestEvents { saved, committed } = newest_events(store, history).await?;
        let first = self.target.sequence + 1;
        if first <= committed {
            gap.missing_events = committed - self.target.sequence;
            gap.warnings.push(format!(
                "at least the events {first} to {committed} are missing: the blob storage shows that the registry had committed them. \
                 If a newer volume or backup exists, restore that instead. Otherwise, repeat the lost publishes, removals and token revocations"
            ));
        }

        if !self.saves_events && first <= saved {
            gap.warnings.push(format!(
                "{} has newer events, which were not restored. If you trust everyone who can write there, restore again with backup.events_in_bucket = true",
                store.saved_events(history).location()
            ));
        }

        if let Some(other) = previous.filter(|it| *it != history)
            && let reached @ 1.. = newest_events(store, other).await?.committed
        {
            gap.warnings.push(format!(
                "the blob storage belonged to the history {other}, which had reached event {reached}. Its changes since its own restore are missing. \
                 To keep them, restore its backup instead, or {} if it has saved its events",
                store.saved_events(other).location()
            ));
        }
        Ok(())
    }
}
