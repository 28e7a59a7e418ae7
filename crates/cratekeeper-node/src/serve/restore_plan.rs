//! Compares a backup with what the blob storage knows: which events to restore, whether that would undo a later restore, and what is lost.

use cratekeeper_backup::{
    Archive, NewerEvents, Relation, Target, Until, earlier_restore, find_newer_events,
    newest_committed, saved_history, target,
};
use cratekeeper_cluster::{HistoryHead, StoreOwner, StoreProblem};
use cratekeeper_store::Store;

use super::in_use::must_be_unused;
use super::store::current_owner;
use super::take_over::{TakeOver, claim_restored, must_allow_take_over};

pub(crate) struct RestorePlan {
    pub(crate) archive: Archive,
    pub(crate) target: Target,
    until: Until,
    /// Last event of an earlier restore to the same target.
    earlier_restore: Option<u64>,
    /// The history that the configuration allows to replace. No history holds a store twice, so a forgotten value has no effect.
    pub(super) replaces: Option<String>,
}

/// The changes that a restore is known to lose.
#[derive(Default)]
pub(crate) struct RestoreGap {
    pub(crate) missing_events: u64,
    pub(crate) warnings: Vec<String>,
}

impl RestorePlan {
    pub(crate) async fn new(archive: Archive, until: Until) -> anyhow::Result<RestorePlan> {
        let target = target(&archive, until).await?;
        let earlier_restore = earlier_restore(&archive, target).await;
        Ok(RestorePlan { archive, target, until, earlier_restore, replaces: None })
    }

    /// Fails if the store has saved events that the backup lacks, unless the operator has chosen where to end. They are never added, because every
    /// writer of the store can forge them. Also fails if they are unreadable, because they may be newer.
    async fn must_not_drop_saved_events(&self, store: &Store) -> Result<(), StoreProblem> {
        let end = self.archive.manifest.last_sequence;
        if self.target.sequence < end || matches!(self.until, Until::Sequence(_) | Until::Chain(_))
        {
            return Ok(());
        }

        let holder = current_owner(store).await?.and_then(|it| it.history);
        match Box::pin(find_newer_events(&self.archive, self.until, store, holder.as_deref())).await
        {
            Ok(None) => Ok(()),
            Ok(Some(events)) => Err(StoreProblem::Refused(choices(end, &events))),
            Err(error) => Err(StoreProblem::Unavailable(format!(
                "cannot check whether the blob storage has newer events: {error:#}. {}",
                ending_at(end)
            ))),
        }
    }

    /// Fails if the claim would drop saved events. For a configured restore, also fails if `cluster` may not take the store. Changes nothing.
    pub(super) async fn check(
        &self,
        store: &Store,
        cluster: &str,
        take_over: TakeOver,
    ) -> Result<(), StoreProblem> {
        let holder = current_owner(store).await?;
        let Some(holder) = holder.filter(|_| take_over == TakeOver::Configured) else {
            return self.must_not_drop_saved_events(store).await;
        };
        let from = self.configured_origin(store, holder.history.as_deref()).await?;
        must_allow_take_over(store, &holder, cluster, &from, take_over).await?;

        let compared = self.must_not_drop_saved_events(store).await;
        if compared.is_err() {
            // A living cluster usually has newer events, and neither choice helps then.
            must_be_unused(store).await?;
        }
        compared
    }

    /// Transfers the store to the new history of `owner`.
    pub(super) async fn claim(
        &self,
        store: &Store,
        owner: StoreOwner,
        take_over: TakeOver,
    ) -> Result<RestoreGap, StoreProblem> {
        let holder = current_owner(store).await?.and_then(|it| it.history);
        let previous = holder.filter(|it| Some(it) != owner.history.as_ref());
        let from = match take_over {
            TakeOver::Configured => self.configured_origin(store, previous.as_deref()).await?,
            TakeOver::Asked | TakeOver::No => self.origin(),
        };
        let last_check = self.must_not_drop_saved_events(store);
        claim_restored(store, &from, &owner, take_over, last_check).await?;

        let mut gap = RestoreGap::default();
        if let Err(error) = self.find_gap(store, previous.as_deref(), &mut gap).await {
            gap.warnings
                .push(format!("cannot check whether the registry had newer events: {error:#}"));
        }
        Ok(gap)
    }

    fn origin(&self) -> HistoryHead {
        let (backup, Target { sequence, chain }) =
            (self.archive.manifest.owner.clone(), self.target);
        HistoryHead { cluster: backup.cluster, history: backup.history, sequence, chain }
    }

    /// Returns the end of the restore, with the history from which a configured restore may take the store that `holder` has.
    async fn configured_origin(
        &self,
        store: &Store,
        holder: Option<&str>,
    ) -> Result<HistoryHead, StoreProblem> {
        let Some(holder) = holder else {
            return Ok(self.origin());
        };
        if self.replaces.as_deref() != Some(holder) {
            self.must_not_repeat_restore(holder)?;
            let is_unsaved = self.was_lost_before_first_save(store, holder).await;
            if !is_unsaved.map_err(|error| StoreProblem::Unavailable(format!("{error:#}")))? {
                return Ok(self.origin());
            }
        }
        Ok(HistoryHead { history: holder.to_owned(), ..self.origin() })
    }

    fn must_not_repeat_restore(&self, holder: &str) -> Result<(), StoreProblem> {
        match self.earlier_restore {
            None => Ok(()),
            Some(end) => Err(StoreProblem::Refused(format!(
                "this registry was already restored up to event {}, and has continued since. Remove cluster.restore_until (chart: restore.until) to restore its newest events. To drop these, set it to {end}. \
                 If you know of no such restore, they may be forged: set cluster.restore_replaces instead (Helm: `--set restore.replaces={holder}`)",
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
        Ok(newest_committed(store, history).await? == 0)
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

        let history = self.archive.manifest.owner.history.as_str();
        let committed = newest_committed(store, history).await?;
        let first = self.target.sequence + 1;
        if first <= committed {
            gap.missing_events = committed - self.target.sequence;
            gap.warnings.push(format!(
                "at least the events {first} to {committed} are missing: the blob storage shows that the registry had committed them. \
                 If a newer volume or backup exists, restore that instead. Otherwise, repeat the lost publishes, removals and token revocations"
            ));
        }

        if let Some(other) = previous.filter(|it| *it != history)
            && let reached @ 1.. = newest_committed(store, other).await?
        {
            gap.warnings.push(format!(
                "the blob storage belonged to the history {other}, which had reached event {reached}. Its changes since its own restore are missing. \
                 To keep them, restore its backup instead"
            ));
        }
        Ok(())
    }
}

fn ending_at(end: u64) -> String {
    format!(
        "To end at the backup, pass `--until-sequence {end}`, or set cluster.restore_until (Helm: `--set restore.until={end}`)"
    )
}

/// Explains the saved events that a backup with `end` events lacks, and how to restore either.
fn choices(end: u64, saved: &NewerEvents) -> String {
    let NewerEvents { location, last_sequence, relation } = saved;
    let problem = match relation {
        Relation::Continuation => format!(
            "the blob storage has newer events than this backup: the backup ends at event {end}, and the saved events at {last_sequence}"
        ),
        Relation::Contradiction => format!(
            "the {end} events of this backup differ from the {last_sequence} events that its cluster saved in the blob storage. \
             The saved events may be forged, unless the backup comes from the volume of a former leader, which can end with changes that were never acknowledged"
        ),
        Relation::OtherHistory => "the blob storage has events that this backup lacks, because another restore has continued the registry from an earlier event".to_owned(),
    };
    format!(
        "{problem}. Choose one source; neither choice deletes saved events. {}. That omits the changes that only the blob storage has, including token revocations. \
         To restore from the blob storage, pass `--from {location}`, or set cluster.restore_from (Helm: `--set restore.from={location}`). \
         That trusts everyone who can write there",
        ending_at(end)
    )
}
