//! Founds a cluster with the history of a backup, either at the first start as configured, or for `cratekeeper restore`.

use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use anyhow::Context;
use cratekeeper_backup::{
    Archive, CopySpace, RestoredPackages, Until, order, restore_packages, restore_positions,
};
use cratekeeper_base::random_bytes;
use cratekeeper_cluster::{Restore, StoreCheck, StoreProblem, has_node};
use cratekeeper_domain::TokenId;
use cratekeeper_store::Store;
use tokio::runtime::Handle;

use super::restore_plan::{RestoreGap, RestorePlan};
use super::take_over::TakeOver;
use crate::config::{RestoreSettings, Settings, StartSettings};

/// Directory in the data directory for packages on their way to a bucket.
const SPOOL: &str = "restored";

/// Returns the configured backup with which a founding node starts. Returns `None` if there is none, or the node already exists.
pub(super) async fn configured(
    settings: &Settings,
    store: &Store,
) -> anyhow::Result<Option<Restore>> {
    let (
        Some(RestoreSettings { from, until, replaces }),
        StartSettings::Found { admin, admin_token, .. },
    ) = (&settings.restore, &settings.start)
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
    let key = if *until == Until::End { "cluster.restore_from" } else { "cluster.restore_until" };
    let mut plan = Box::pin(RestorePlan::new(archive, *until)).await.context(key)?;
    plan.replaces.clone_from(replaces);
    tracing::warn!(
        place = plan.archive.record_store.describe(),
        cluster = plan.archive.manifest.owner.cluster,
        events = plan.target.sequence,
        "if no peer is in a cluster, this node founds one from this backup"
    );
    let place = StorePlace::new(settings, store);

    // The old token may be lost with the volumes, and the chart then generates another one.
    let id = TokenId::from_random(random_bytes());
    Ok(Some(Restore {
        admin_token: admin_token.as_ref().map(|token| (admin.clone(), id, token.hash())),
        is_admin_token_optional: true,
        ..restore_order(plan, place, TakeOver::Configured, Arc::new(report), Arc::new(|_| {}))
    }))
}

fn report(packages: RestoredPackages, gap: RestoreGap) {
    let RestoredPackages { copied, bytes, missing_count, .. } = packages;
    if missing_count == 0 {
        tracing::info!(copied, bytes, "packages restored");
    } else {
        tracing::error!(copied, bytes, missing = missing_count, "the restore is incomplete");
    }
    for problem in packages.problems().into_iter().chain(gap.warnings) {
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

/// Receives what a restore has copied, and what it has lost.
type Report = Arc<dyn Fn(RestoredPackages, RestoreGap) + Send + Sync>;

/// Returns the restore of `plan`, without a new admin token. `progress` receives the number of restored events.
pub(crate) fn restore_order(
    plan: RestorePlan,
    to: StorePlace,
    take_over: TakeOver,
    report: Report,
    progress: Arc<dyn Fn(u64) + Send + Sync>,
) -> Restore {
    let (plan, to) = (Arc::new(plan), Arc::new(to));
    let claim = claim_for(plan.clone(), to.clone(), take_over, report);
    let restore = order(plan.archive.clone(), plan.target, claim, progress);

    let check: StoreCheck = Arc::new(move |owner| {
        let (plan, to) = (plan.clone(), to.clone());
        Box::pin(async move { Box::pin(plan.check(&to.store, &owner.cluster, take_over)).await })
    });
    Restore { check_store: Some(check), ..restore }
}

/// Returns the check that transfers the tarball store from the cluster of the backup. Then it copies the packages there which the backup
/// contains, and passes the result to `report`. An interrupted restore does both again.
fn claim_for(
    plan: Arc<RestorePlan>,
    to: Arc<StorePlace>,
    take_over: TakeOver,
    report: Report,
) -> StoreCheck {
    // The node calls this from its own runtime, but the client of the backup's bucket belongs to the current one.
    let runtime = Handle::current();
    Arc::new(move |owner| {
        let (plan, to, runtime, report) =
            (plan.clone(), to.clone(), runtime.clone(), report.clone());
        Box::pin(async move {
            let gap = Box::pin(plan.claim(&to.store, owner, take_over)).await?;
            let restoring = runtime.spawn(async move {
                let StorePlace { store, space } = &*to;
                if let Err(error) =
                    Box::pin(restore_positions(&plan.archive.record_store, store)).await
                {
                    tracing::warn!(
                        error = format!("{error:#}"),
                        "cannot restore the positions of webhooks"
                    );
                }
                let restored = restore_packages(
                    &plan.archive,
                    plan.target.sequence,
                    store,
                    space,
                    &AtomicU64::new(0),
                    Arc::default(),
                )
                .await;
                // Only restores to a bucket create it.
                drop(tokio::fs::remove_dir_all(&space.spool).await);
                restored
            });
            let restored = restoring.await.map_err(anyhow::Error::new).flatten();
            let packages = restored.map_err(|error| {
                let why = format!("cannot restore the packages: {error:#}");
                StoreProblem::Unavailable(why)
            })?;
            report(packages, gap);
            Ok(())
        })
    })
}
