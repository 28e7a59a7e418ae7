//! Founds a cluster with the history of a backup, either at the first start as configured, or for `cratekeeper restore`.

use std::sync::Arc;

use anyhow::{Context, bail};
use cratekeeper_backup::{
    Archive, CopySpace, RestoredPackages, Target, order, restore_packages, target,
};
use cratekeeper_cluster::{HistoryHead, Restore, StoreCheck, StoreProblem, has_node};
use cratekeeper_domain::Login;
use cratekeeper_store::Store;
use tokio::runtime::Handle;

use super::store::{TakeOver, claim_restored};
use crate::config::{RestoreSettings, Settings, StartSettings};

/// Directory in the data directory for packages on their way to a bucket.
const SPOOL: &str = "restored";

/// Returns the configured backup with which a founding node starts. Returns `None` if there is none, or the node already exists.
pub(super) async fn configured(
    settings: &Settings,
    store: &Store,
) -> anyhow::Result<Option<Restore>> {
    let (Some(RestoreSettings { from, until }), StartSettings::Found { .. }) =
        (&settings.restore, &settings.start)
    else {
        return Ok(None);
    };
    if has_node(&settings.data_dir).context("read the file NODE")? {
        tracing::warn!(
            "cluster.restore_from is still set: remove it. It has no effect on a node with a history, but would restore the backup again if all nodes lost their data"
        );
        return Ok(None);
    }
    let archive = Archive::open(&from.open().await?).await.context("cluster.restore_from")?;
    let target = target(&archive, *until).await.context("cluster.restore_until")?;
    tracing::warn!(
        place = archive.record_store.describe(),
        cluster = archive.manifest.owner.cluster,
        events = target.sequence,
        "if no peer is in a cluster, this node founds one from this backup"
    );
    let place = StorePlace::new(settings, store);
    let take_over = TakeOver::Configured;
    let claim = claim_for(&archive, target, place, take_over, Arc::new(report));
    Ok(Some(order(archive, target, claim, Arc::new(|_| {}))))
}

fn report(packages: RestoredPackages) {
    let RestoredPackages { copied, bytes, .. } = packages;
    tracing::info!(copied, bytes, "packages restored");
    for problem in packages.problems() {
        tracing::error!("{problem}");
    }
}

/// The tarball store of a restored registry.
pub(crate) struct StorePlace {
    store: Store,
    space: CopySpace,
}

impl StorePlace {
    pub(crate) fn new(settings: &Settings, store: &Store) -> StorePlace {
        StorePlace {
            store: store.for_restore(),
            space: CopySpace {
                // The node empties its directory for uploads while it starts.
                spool: settings.data_dir.join(SPOOL),
                reserve_bytes: settings.disk_reserve_bytes,
            },
        }
    }
}

/// Returns the check that transfers the tarball store from the cluster of the backup. Then it copies the packages there which the backup
/// contains, and passes the result to `report`. An interrupted restore does both again.
pub(crate) fn claim_for(
    archive: &Archive,
    target: Target,
    to: StorePlace,
    take_over: TakeOver,
    report: Arc<dyn Fn(RestoredPackages) + Send + Sync>,
) -> StoreCheck {
    let owner = archive.manifest.owner.clone();
    let from = HistoryHead {
        cluster: owner.cluster,
        history: owner.history,
        sequence: target.sequence,
        chain: target.chain,
    };
    let claim = claim_restored(to.store.clone(), from, take_over);
    let (archive, to) = (Arc::new(archive.clone()), Arc::new(to));
    // The node calls this from its own runtime, but the client of the backup's bucket belongs to the current one.
    let runtime = Handle::current();
    Arc::new(move |owner| {
        let (claimed, report) = (claim(owner), report.clone());
        let (archive, to, runtime) = (archive.clone(), to.clone(), runtime.clone());
        Box::pin(async move {
            claimed.await?;
            let restoring = runtime.spawn(async move {
                let StorePlace { store, space } = &*to;
                let restored = restore_packages(&archive, target.sequence, store, space).await;
                // Only restores to a bucket create it.
                drop(tokio::fs::remove_dir_all(&space.spool).await);
                restored
            });
            let restored = restoring.await.map_err(anyhow::Error::new).flatten();
            report(restored.map_err(|error| {
                let why = format!("cannot restore the packages: {error:#}");
                StoreProblem::Unavailable(why)
            })?);
            Ok(())
        })
    })
}

/// Returns the login of the first administrator in the configuration.
pub(crate) fn founding_admin(settings: &Settings) -> anyhow::Result<Login> {
    match &settings.start {
        StartSettings::Found { admin, .. } => Ok(admin.clone()),
        StartSettings::Join { .. } => {
            bail!(
                "invalid start \"join\": expected \"found\", because only a node that bootstraps a cluster can start from a backup. Correct cluster.start."
            )
        }
    }
}
