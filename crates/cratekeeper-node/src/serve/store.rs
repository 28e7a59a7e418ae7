//! Ownership of the tarball store: founding claims it, and every start and running node checks the claim.

use std::time::Duration;

use cratekeeper_backup::saved_history;
use cratekeeper_base::with_causes;
use cratekeeper_cluster::{
    CheckFuture, Claim, HistoryHead, Lineage, RecordFuture, StoreOwner, StoreOwnership,
    StoreProblem, StoreUse,
};
use cratekeeper_store::{REFILL_ADVICE, Restriction, Store, StoreError, StoreProblemKind};
use futures::future::BoxFuture;

use super::refill_claim::{is_refill_for, provisional_history, provisional_problem};

/// Time limit for the checks at a start, which an unreachable store must not prevent, and before deletions.
const CONFIRM_TIMEOUT: Duration = Duration::from_secs(2);

const FOUNDED_BY: &str = "founded-by:";
pub(super) const RESTART_WARNING: &str =
    "Do not restart nodes; they cannot rejoin until the refill";

/// Formats the claim as it is stored: the cluster, and after a space the ID of a restored history, or the volume that founded the
/// cluster. The store is claimed before the first history has an ID. Release 0.1.0 wrote only the cluster.
pub(super) fn written(owner: &StoreOwner) -> String {
    let cluster = &owner.cluster;
    match (&owner.history, &owner.founder) {
        (Some(history), _) => format!("{cluster} {history}"),
        (None, Some(founder)) => format!("{cluster} {FOUNDED_BY}{founder}"),
        (None, None) => cluster.clone(),
    }
}

pub(super) fn read(holder: &str) -> StoreOwner {
    let (cluster, behind) = holder.split_once(' ').unwrap_or((holder, ""));
    let founder = behind.strip_prefix(FOUNDED_BY);
    let history = (founder.is_none() && !behind.is_empty()).then_some(behind);
    StoreOwner {
        cluster: cluster.to_owned(),
        history: history.map(str::to_owned),
        founder: founder.map(str::to_owned),
    }
}

pub(super) fn owner_of(head: &HistoryHead) -> StoreOwner {
    StoreOwner { cluster: head.cluster.clone(), history: Some(head.history.clone()), founder: None }
}

pub(super) async fn current_owner(store: &Store) -> Result<Option<StoreOwner>, StoreProblem> {
    Ok(store.claimed_by().await.map_err(unavailable)?.as_deref().map(read))
}

/// Returns a sentence that names the saved events of this store, or nothing if it has none but those of the history `except`.
pub(super) async fn saved_events_advice(store: &Store, except: Option<&str>) -> String {
    let folder = store.all_saved_events();
    let saved = saved_history(&folder).await.unwrap_or_default();
    if saved.is_none() || saved.as_deref() == except {
        return String::new();
    }

    let place = folder.location();
    format!(
        ". The registry has saved its events in this store. To restore them, set cluster.restore_from to {place}, or pass `--set restore.from={place}` to Helm"
    )
}

pub(super) fn unavailable(error: StoreError) -> StoreProblem {
    StoreProblem::Unavailable(with_causes(&error))
}

/// The tarball store of this node, with the claim of its cluster.
pub(super) struct TarballStore(pub(super) Store);

impl StoreOwnership for TarballStore {
    /// For founding: claims the store, unless it is already ours.
    fn claim(&self, owner: StoreOwner) -> CheckFuture<'_> {
        let TarballStore(store) = self;
        Box::pin(async move {
            let ours = written(&owner);
            let holder = store.claim(&ours).await.map_err(unavailable)?;
            if holder == ours {
                return Ok(());
            }
            let cluster = &owner.cluster;
            if read(&holder).cluster == *cluster {
                let advice = saved_events_advice(store, None).await;
                return Err(StoreProblem::Refused(format!(
                    "{} belongs to the cluster `{cluster}`, which was bootstrapped earlier with another data directory. If that directory still exists, put it back. If other nodes of the cluster are alive, let this one join them. If all are lost, restore a backup (`cratekeeper restore`, or cluster.restore_from){advice}. To found a new registry instead, give it an empty store",
                    store.name()
                )));
            }
            Err(belongs_to_another(store, &holder, cluster))
        })
    }

    /// For joining: checks that the cluster uses this store, and that its history is the one for which the store is claimed.
    fn check(&self, owner: StoreOwner) -> CheckFuture<'_> {
        let TarballStore(store) = self;
        Box::pin(async move {
            let (place, cluster) = (store.name(), &owner.cluster);
            let Some(holder) = store.claimed_by().await.map_err(unavailable)? else {
                return Err(unclaimed(store, cluster));
            };
            let holder = read(&holder);
            if holder.cluster != *cluster {
                return Err(StoreProblem::Refused(format!(
                    "{place} belongs to the cluster `{}`, but this node is to join `{cluster}`: configure the store that `{cluster}` uses",
                    holder.cluster
                )));
            }
            if holder.history.is_some() && holder.history != owner.history {
                return Err(StoreProblem::Refused(format!(
                    "the peers of this node have an older history of `{cluster}` than the one that was restored and has {place} now. Stop those nodes, but keep their data directories until you know that nothing is missing"
                )));
            }
            Ok(())
        })
    }

    /// For a restart: checks that the store still belongs to this cluster and to the history in the data directory.
    fn confirm(&self, owner: StoreOwner) -> CheckFuture<'_> {
        let TarballStore(store) = self;
        Box::pin(async move { confirm_claim(store, read_claim(store).await?.as_deref(), &owner) })
    }

    fn review_claim(&self, lineage: Lineage, leads: bool) -> RecordFuture<Claim> {
        let store = self.0.clone();
        Box::pin(async move {
            let claim = store.watch_claim().await.map_err(|error| with_causes(&error))?;
            report_claim(&store, claim.as_deref(), &lineage, leads);
            Ok(match claim.as_deref().map(read) {
                None => Claim::Missing,
                Some(holder) if lineage.owns(&holder) => Claim::Own,
                Some(_) => Claim::Other,
            })
        })
    }

    fn test_uploads(&self, is_due: bool) -> BoxFuture<'_, ()> {
        let TarballStore(store) = self;
        Box::pin(async move {
            // An upload to a directory that hangs fails only after ten minutes.
            if store.has(StoreProblemKind::NotWritable) || (is_due && store.is_directory()) {
                store.test_write().await;
            }
        })
    }

    fn upload_problem(&self) -> Option<String> {
        self.0.why_not_writable()
    }

    fn restrict(&self, state: &StoreUse) {
        let why = state.problem();
        self.0.restrict(match state {
            StoreUse::Shared => None,
            StoreUse::NotCompared => why.map(Restriction::NotCompared),
            StoreUse::Unclear(_) => why.map(Restriction::Unclear),
            StoreUse::Different { .. } => why.map(Restriction::Different),
        });
    }
}

async fn read_claim(store: &Store) -> Result<Option<String>, StoreProblem> {
    let Ok(claim) = tokio::time::timeout(CONFIRM_TIMEOUT, store.claimed_by()).await else {
        let why = format!("{} did not respond in time", store.name());
        return Err(StoreProblem::Unavailable(why));
    };
    claim.map_err(unavailable)
}

fn confirm_claim(
    store: &Store,
    claim: Option<&str>,
    owner: &StoreOwner,
) -> Result<(), StoreProblem> {
    let holder = read(claim.ok_or_else(|| unclaimed(store, &owner.cluster))?);
    match (&holder.history, &owner.history) {
        (Some(theirs), Some(ours)) if theirs != ours => {
            Err(StoreProblem::Refused(taken_over(store, &holder, owner)))
        }
        _ if holder.cluster == owner.cluster => Ok(()),
        _ => Err(StoreProblem::Refused(format!(
            "{} belongs to the cluster `{}`, but this node is a member of `{}`: configure the store that `{}` uses",
            store.name(),
            holder.cluster,
            owner.cluster,
            owner.cluster
        ))),
    }
}

/// For a running node: returns why it must delete nothing in this store, if that may belong to another cluster.
pub(super) async fn why_taken(
    store: &Store,
    here: &Lineage,
) -> Result<Option<String>, StoreProblem> {
    let claim = read_claim(store).await?;
    let claim = claim.as_deref();
    let problem = claim_problem(store, claim, here);
    Ok(problem.or_else(|| provisional_problem(store, claim?, &here.head)))
}

/// For a running node: reports it if the claim is not that of its registry.
fn report_claim(store: &Store, claim: Option<&str>, here: &Lineage, leads: bool) {
    // A follower may lack the events that show whether the leader will complete a provisional claim.
    let provisional = claim.filter(|it| leads && !is_refill_for(it, here));
    let taken = claim_problem(store, claim, here)
        .or_else(|| provisional_problem(store, provisional?, &here.head));
    if store.note(StoreProblemKind::Taken, taken.clone()) {
        match taken {
            Some(problem) => tracing::error!("{problem}"),
            None => tracing::info!("the tarball store belongs to this cluster again"),
        }
    }
}

/// Returns why this claim is not that of the registry. A provisional one passes.
fn claim_problem(store: &Store, claim: Option<&str>, here: &Lineage) -> Option<String> {
    let owner = owner_of(&here.head);
    let Err(problem) = confirm_claim(store, claim, &owner) else {
        return founder_problem(store, claim?, here);
    };
    Some(match claim {
        None => format!("{problem}. {RESTART_WARNING}"),
        Some(holder) => format!(
            "another cluster has taken over {}, which this registry still uses: the file CLUSTER there contains `{holder}`. This registry continues, but its nodes cannot restart. If it is the one to keep, stop the other cluster, and write `{}` to that file",
            store.name(),
            written(&owner)
        ),
    })
}

/// A start accepts the claim of any founder with this cluster ID. Only the events tell a restored copy from its original.
fn founder_problem(store: &Store, claim: &str, here: &Lineage) -> Option<String> {
    let (holder, place) = (read(claim), store.name());
    (provisional_history(&holder).is_none() && !here.owns(&holder)).then(|| format!(
        "{place} belongs to another registry with the same cluster ID: the file CLUSTER there contains `{claim}`. This registry deletes no packages there. Give it its own copy of the store, and write `{}` to the file CLUSTER in that copy. If the other registry is permanently gone, you need no copy",
        written(&owner_of(&here.head))
    ))
}

pub(super) fn belongs_to_another(store: &Store, holder: &str, cluster: &str) -> StoreProblem {
    let holder = read(holder).cluster;
    StoreProblem::Refused(format!(
        "{} belongs to the cluster `{holder}`, not to `{cluster}`: give this cluster its own store, or join or restore `{holder}`",
        store.name()
    ))
}

fn unclaimed(store: &Store, cluster: &str) -> StoreProblem {
    let question = if store.is_directory() {
        "Is the share mounted?"
    } else {
        "Are bucket and prefix correct?"
    };
    StoreProblem::Unclaimed(format!(
        "{} is not the blob storage of the cluster `{cluster}`: it has no file CLUSTER. {question} All nodes need one store, in S3 or in a directory that they share. If you moved the tarballs there, copy the file CLUSTER too. {REFILL_ADVICE}",
        store.name()
    ))
}

/// The data directory may contain publishes that the restored backup lacks, so the message must not advise deleting it.
fn taken_over(store: &Store, holder: &StoreOwner, ours: &StoreOwner) -> String {
    let claim = written(ours);
    format!(
        "the cluster `{}` was restored from a backup, and {} now belongs to its history {}. This data directory has another history, so the node does not start. \
         If that was only a drill, stop the restored cluster, and write `{claim}` to the file CLUSTER in the store. \
         Do not delete the directory: it may hold versions that the backup lacked. `cratekeeper backup create --without-packages --data-dir` shows how far it reaches. \
         If it should replace the restored cluster, restore from that backup with `--take-over-store`. If the restored cluster has everything, \
         move the directory away and start the node with an empty one",
        holder.cluster,
        store.name(),
        holder.history.as_deref().unwrap_or_default()
    )
}
