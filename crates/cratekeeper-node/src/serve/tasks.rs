//! Starts the background tasks: those of the leader, and those of every node.

use std::sync::Arc;
use std::time::Duration;

use cratekeeper_backup::run_scheduled_backups;
use cratekeeper_cluster::LeaderTask;
use cratekeeper_services::app::App;
use cratekeeper_services::audit::sboms;
use cratekeeper_services::storage::quotas::QuotaWatch;
use cratekeeper_services::tasks::{Task, keep_running};
use cratekeeper_services::webhooks::keep_delivering;
use metrics_exporter_prometheus::PrometheusHandle;

use super::{advisory_watch, saving_events, store_watch, supervisor, sweep};
use crate::config::Settings;

const METRICS_UPKEEP_INTERVAL: Duration = Duration::from_secs(5);

/// Starts every [`LeaderTask`]. Those without [`on_leader`] prepare something on each node first.
pub(super) fn start_leader_tasks(app: &Arc<App>, settings: &Settings) -> Vec<Task> {
    let mut tasks = vec![
        after_upgrade("sweep", app, |it| {
            let (has_images, restorable) = (it.settings.images.is_some(), it.settings.restorable);
            sweep::keep_sweeping(it.cluster.clone(), it.store.clone(), has_images, restorable)
        }),
        on_leader("public_files", app, sweep::public_files::PublicCleaning),
        on_leader("retention", app, sweep::retention::DailyRetention::new),
        on_leader("quotas", app, QuotaWatch::new),
        on_leader("advisory_watch", app, advisory_watch::AdvisoryWatch),
        after_upgrade(
            "advisories",
            app,
            |it| async move { it.mirrors.osv.rustsec.maintain().await },
        ),
    ];
    tasks.extend(settings.backup.clone().map(|backup| {
        after_upgrade("backups", app, move |app| {
            let spool = app.settings.spool_dir.clone();
            run_scheduled_backups(app.cluster.clone(), app.store.clone(), spool, backup.clone())
        })
    }));
    tasks.extend(app.webhooks.values().cloned().map(|webhook| {
        let data_dir = settings.data_dir.clone();
        after_upgrade("webhooks", app, move |app| {
            keep_delivering(app, webhook.clone(), data_dir.clone())
        })
    }));
    if settings.events_in_bucket {
        tasks.push(on_leader("saved_events", app, |it| {
            saving_events::EventSaving::new(it.cluster.clone(), it.store.clone())
        }));
    }
    tasks
}

/// Runs a task whenever this node leads. After a panic, `new` creates it again.
fn on_leader<T: LeaderTask + 'static>(
    name: &'static str,
    app: &Arc<App>,
    new: fn(Arc<App>) -> T,
) -> Task {
    after_upgrade(name, app, move |app| app.cluster.run_as_leader(new(Arc::clone(&app))))
}

/// Runs a task once the history has a supported feature level. Until then, older nodes may still run, and could not read what it stores.
pub(super) fn after_upgrade<F: Future<Output = ()> + Send>(
    name: &'static str,
    app: &Arc<App>,
    run: impl Fn(Arc<App>) -> F + Send + 'static,
) -> Task {
    keep_running(name, app, move |app: Arc<App>| {
        let running = run(Arc::clone(&app));
        async move {
            let mut sequence = app.cluster.sequence();
            while !app.cluster.has_supported_level() {
                if sequence.changed().await.is_err() {
                    return;
                }
            }
            running.await;
        }
    })
}

/// Starts the other tasks that need only the shared state.
pub(super) fn start_background(app: &Arc<App>, metrics: &PrometheusHandle) -> Vec<Task> {
    vec![
        keep_running("metrics", metrics, keep_up),
        after_upgrade("osv", app, |it| {
            it.mirrors.osv.clone().maintain(it.settings.spool_dir.clone())
        }),
        after_upgrade("sboms", app, sboms::keep_current),
        keep_running("supervisor", &app.cluster, supervisor::send_reports),
        keep_running("store", app, |it| store_watch::watch(it.cluster.clone(), it.store.clone())),
        after_upgrade("mirrors", app, |app| async move { app.mirrors.maintain().await }),
        after_upgrade("downloads", app, async |it| it.downloads.keep_sharing(&it.cluster).await),
        after_upgrade("users", app, async |it| it.downloaded_by.keep_sharing(&it.cluster).await),
        after_upgrade("refusals", app, async |it| it.refusals.keep_sharing(&it.cluster).await),
        after_upgrade("token_uses", app, async |it| {
            it.authentication.token_uses.keep_sharing(&it.cluster).await;
        }),
    ]
}

/// Aggregates histograms regularly. Otherwise they would grow as long as no one scrapes them.
async fn keep_up(metrics: PrometheusHandle) {
    let mut ticks = tokio::time::interval(METRICS_UPKEEP_INTERVAL);
    loop {
        ticks.tick().await;
        metrics.run_upkeep();
    }
}
