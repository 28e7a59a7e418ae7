//! The claim of blob storage that `restore --packages-only` refills.
//!
//! Nodes exit at the claim of another history. A backup cannot show whether its cluster was restored later, and `--server` may name a restored copy.
//! So the claim is provisional, and a leader that uses the store completes it. Until then, it looks like a founder's claim.

use anyhow::ensure;
use cratekeeper_backup::Archive;
use cratekeeper_base::with_causes;
use cratekeeper_cluster::{HistoryHead, Lineage, StoreOwner};
use cratekeeper_store::Store;

use super::store::{owner_of, read, written};

/// In a provisional claim, this and the expected history replace the founder.
const PROVISIONAL: &str = "refill-of-";

/// Claims an unclaimed store, and refuses that of another cluster. `registry` must share events with the backup. Returns whether the claim was missing.
pub(crate) async fn claim_for_refill(
    store: &Store,
    archive: &Archive,
    registry: Option<&HistoryHead>,
) -> anyhow::Result<bool> {
    let backup = &archive.manifest.owner;
    let (cluster, expected, advice) = match registry {
        Some(head) => (&head.cluster, &head.history, "Check --server and the section [tarballs]"),
        None => (
            &backup.cluster,
            &backup.history,
            "If this backup is of the same registry, pass --server and an admin token to confirm that",
        ),
    };
    let founder = Some(format!("{PROVISIONAL}{expected}"));
    let owner = StoreOwner { cluster: cluster.clone(), history: None, founder };
    let ours = written(&owner);

    let was_missing = store.claimed_by().await?.is_none();
    let claim = store.claim(&ours).await?;
    if claim == ours {
        return Ok(was_missing);
    }

    let (holder, place) = (read(&claim), store.name());
    ensure!(
        holder.cluster == owner.cluster,
        "cannot refill {place}: it belongs to the cluster `{}`, not to `{}`. Correct the section [tarballs] of the configuration",
        holder.cluster,
        owner.cluster
    );

    let provisional = provisional_history(&holder);
    if provisional.is_some() && registry.is_some() {
        store.reclaim(&claim, &ours).await?;
    } else if let Some(history) = holder.history.as_deref().or(provisional) {
        ensure!(
            history == expected.as_str(),
            "cannot refill {place}: it belongs to the history {history}, not to {expected}. {advice}"
        );
    } else if holder.founder.is_some() {
        ensure!(
            holder.founder == archive.founder().await?,
            "cannot refill {place}: it belongs to another cluster that also has the ID `{}`. Check --from and the section [tarballs]",
            holder.cluster
        );
    }
    Ok(was_missing)
}

pub(super) fn provisional_history(holder: &StoreOwner) -> Option<&str> {
    holder.founder.as_deref()?.strip_prefix(PROVISIONAL)
}

/// Returns a message for the operator if the claim is provisional.
pub(super) fn provisional_problem(
    store: &Store,
    claim: &str,
    here: &HistoryHead,
) -> Option<String> {
    let holder = read(claim);
    let history = provisional_history(&holder)?;
    Some(format!(
        "{} was refilled for the history {history}, and this registry has not claimed it. If it belongs to this registry, repeat `cratekeeper restore --packages-only` with its backup, --server and an admin token. Or write `{}` to the file CLUSTER there",
        store.name(),
        written(&owner_of(here))
    ))
}

/// Returns whether this is a provisional claim for this history or an earlier one.
pub(super) fn is_refill_for(claim: &str, here: &Lineage) -> bool {
    let holder = read(claim);
    let mut histories = here.ancestors.iter().chain([&here.head.history]);
    provisional_history(&holder).is_some_and(|expected| histories.any(|it| it == expected))
}

/// Called on the leader: replaces such a claim, if the node has found one.
pub(super) async fn complete_claim(store: &Store, here: &Lineage) {
    if let Some(claim) = store.last_claim().filter(|it| is_refill_for(it, here))
        && let Err(error) = store.reclaim(&claim, &written(&owner_of(&here.head))).await
    {
        tracing::warn!(error = with_causes(&error), "cannot update the file CLUSTER");
    }
}
