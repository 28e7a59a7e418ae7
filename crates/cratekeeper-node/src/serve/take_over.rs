//! Decides whether a restore may take blob storage from its owner, and transfers the claim.

use cratekeeper_cluster::{HistoryHead, StoreOwner, StoreProblem};
use cratekeeper_store::Store;

use super::in_use::must_be_unused;
use super::store::{belongs_to_another, read, saved_events_advice, unavailable, written};

/// Who allows a restore to take over the store from the cluster of the backup.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum TakeOver {
    /// An operator, on the command line, for this restore only.
    Asked,
    /// The configuration of a cluster with the same ID, after all its peers have reported that they are in no cluster. Applies only
    /// if no living cluster uses the store. The store must also belong to the backup's history, or to the one in `cluster.restore_replaces`,
    /// so that a forgotten setting cannot undo a later restore.
    Configured,
    No,
}

/// For a restore: claims the store for the new history. Takes it over from the old one only if that was allowed. `last_check` runs right before
/// that, because the old cluster can write until it is known to be gone.
pub(crate) async fn claim_restored(
    store: &Store,
    from: &HistoryHead,
    owner: &StoreOwner,
    take_over: TakeOver,
    last_check: impl Future<Output = Result<(), StoreProblem>>,
) -> Result<(), StoreProblem> {
    let ours = written(owner);
    let previous = store.claimed_by().await.map_err(unavailable)?;
    if let Some(holder) = previous.as_deref().filter(|it| *it != ours).map(read) {
        must_allow_take_over(store, &holder, &owner.cluster, from, take_over).await?;
        if take_over == TakeOver::Configured {
            must_be_unused(store).await?;
        }
    }
    last_check.await?;

    let holder = match previous {
        None => store.claim(&ours).await.map_err(unavailable)?,
        Some(holder) if holder == ours => holder,
        Some(holder) => store.reclaim(&holder, &ours).await.map_err(unavailable)?,
    };
    if holder == ours {
        return Ok(());
    }
    Err(belongs_to_another(store, &holder, &owner.cluster))
}

/// Fails unless a restore of `from` as the cluster `new_cluster` may take the store from `holder`.
pub(super) async fn must_allow_take_over(
    store: &Store,
    holder: &StoreOwner,
    new_cluster: &str,
    from: &HistoryHead,
    take_over: TakeOver,
) -> Result<(), StoreProblem> {
    let Err(mut why) = may_take_over(store, holder, new_cluster, from, take_over) else {
        return Ok(());
    };
    if holder.history.as_ref().is_some_and(|it| *it != from.history) {
        why.push_str(&saved_events_advice(store, Some(from.history.as_str())).await);
    }
    Err(StoreProblem::Refused(why))
}

fn may_take_over(
    store: &Store,
    holder: &StoreOwner,
    new_cluster: &str,
    from: &HistoryHead,
    take_over: TakeOver,
) -> Result<(), String> {
    let place = store.name();
    let cluster = &holder.cluster;
    if *cluster != from.cluster {
        return Err(format!(
            "{place} belongs to the cluster `{cluster}`, but the backup is of `{}`: configure the store of that cluster, or a copy of it",
            from.cluster
        ));
    }
    let same = holder.history.as_ref().is_none_or(|it| *it == from.history);
    match take_over {
        TakeOver::Asked => Ok(()),
        TakeOver::Configured if same && new_cluster == cluster => Ok(()),
        TakeOver::Configured if same => Err(format!(
            "{place} belongs to the cluster `{cluster}` whose backup this is; to take it over under the id `{new_cluster}` run `cratekeeper restore --take-over-store`, or configure cluster.id = \"{cluster}\" or a copy of the store"
        )),
        TakeOver::Configured => Err(format!(
            "{place} belongs to a history of `{cluster}` that was restored later than this backup was made. To keep its changes, restore a newer backup. \
             To drop them, set cluster.restore_replaces and cluster.restore_until (Helm: `--set restore.replaces={},restore.until={}`)",
            holder.history.as_deref().unwrap_or_default(),
            from.sequence
        )),
        TakeOver::No => Err(format!(
            "{place} belongs to the cluster `{cluster}` whose backup this is: if all of its nodes are gone or permanently stopped, add --take-over-store (they can no longer start); if not, configure a copy of the store"
        )),
    }
}
