//! The claim of blob storage that `restore --packages-only` refills.
//!
//! A backup cannot show whether its cluster was restored later, and nodes exit at the claim of another history. So unless the registry reports its
//! history, the claim is provisional, and the leader completes it. Until then, it looks like a founder's claim, which older releases accept, too.

use anyhow::ensure;
use cratekeeper_backup::Archive;
use cratekeeper_cluster::{Cluster, HistoryHead, StoreOwner};
use cratekeeper_domain::{Event, InstallationEvent, StreamId};
use cratekeeper_store::Store;

use super::store::{owner_of, read, written};

/// In a provisional claim, this and the backup's history replace the founder.
const PROVISIONAL: &str = "refill-of-";

/// Claims an unclaimed store, and refuses that of another cluster. `registry` must share events with the backup. Returns whether the claim was missing.
pub(crate) async fn claim_for_refill(
    store: &Store,
    archive: &Archive,
    registry: Option<&HistoryHead>,
) -> anyhow::Result<bool> {
    let backup = &archive.manifest.owner;
    let owner = match registry {
        Some(head) => owner_of(head),
        None => StoreOwner {
            cluster: backup.cluster.clone(),
            history: None,
            founder: Some(format!("{PROVISIONAL}{}", backup.history)),
        },
    };
    let ours = written(&owner);

    let was_missing = store.claimed_by().await?.is_none();
    let claim = store.claim(&ours).await?;
    if claim == ours {
        return Ok(was_missing);
    }

    let (holder, place) = (read(&claim), store.describe());
    ensure!(
        holder.cluster == owner.cluster,
        "cannot refill {place}: it belongs to the cluster `{}`, not to `{}`. Correct the section [tarballs] of the configuration",
        holder.cluster,
        owner.cluster
    );
    if provisional_history(&holder).is_some() {
        store.reclaim(&claim, &ours).await?;
    } else if let Some(history) = &holder.history {
        let (expected, advice) = match registry {
            Some(head) => (&head.history, "Check --server and the section [tarballs]"),
            None => (
                &backup.history,
                "If the cluster was restored after this backup, pass --server and an admin token to confirm that",
            ),
        };
        ensure!(
            history == expected,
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

fn provisional_history(holder: &StoreOwner) -> Option<&str> {
    holder.founder.as_deref()?.strip_prefix(PROVISIONAL)
}

/// Called on the leader: replaces a provisional claim. Nodes of a history from before the backup must not get the store.
pub(super) async fn complete_claim(
    cluster: &Cluster,
    store: &Store,
    here: &HistoryHead,
    claim: &str,
) -> anyhow::Result<()> {
    let holder = read(claim);
    let Some(of_backup) = provisional_history(&holder) else {
        return Ok(());
    };

    let events = cluster.stream_events(&StreamId::Installation, None, usize::MAX)?;
    let is_ancestor = events.iter().any(|recorded| match &recorded.event {
        Event::Installation(InstallationEvent::HistoryRestored { from_history, .. }) => {
            from_history == of_backup
        }
        _ => false,
    });
    if is_ancestor || here.history == of_backup {
        store.reclaim(claim, &written(&owner_of(here))).await?;
    }
    Ok(())
}
