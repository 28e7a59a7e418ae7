//! Runs one node: starts all its parts in order, owns every task, and stops them in reverse order.

mod advisory_watch;
mod assembly;
mod cache;
mod drain;
mod founding;
mod in_use;
mod node_records;
pub(crate) mod open_files;
mod ops;
mod purge;
mod refill_claim;
mod removal;
mod restore_plan;
mod restoring;
mod saving_events;
mod signals;
mod store;
mod store_watch;
mod supervisor;
mod sweep;
mod take_over;
mod tasks;
pub(crate) mod token_recovery;

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, bail};
pub(crate) use assembly::{node_options, open_store};
use cratekeeper_backup::BackupStatusCache;
use cratekeeper_cluster::{Cluster, Failure};
use cratekeeper_http::limits::IMAGE_UPLOADS_MAX;
use cratekeeper_http::routes::fast_path;
use cratekeeper_services::addresses::IndexAliases;
use cratekeeper_services::app::App;
use cratekeeper_services::listen::{ListenSettings, Listener, OpenConnections};
use cratekeeper_services::tasks::{Task, keep_running};
use cratekeeper_web::PageState;
use metrics_exporter_prometheus::PrometheusHandle;
pub(crate) use refill_claim::claim_for_refill;
pub(crate) use restore_plan::{RestoreGap, RestorePlan};
pub(crate) use restoring::{StorePlace, restore_order};
pub(crate) use signals::Stop;
pub(crate) use take_over::TakeOver;
#[cfg(feature = "simulation")]
pub(crate) use take_over::claim_restored;
use tokio::task::JoinHandle;
use tokio::time::{Instant, timeout};
use tokio_util::sync::CancellationToken;

use self::assembly::new_app;
use self::cache::CacheSpace;
use self::drain::Drain;
use self::ops::Ops;
use self::removal::Removal;
use self::tasks::{after_upgrade, start_background, start_leader_tasks};
use crate::config::{Settings, StartSettings};
use crate::observe::LevelSwitch;
use crate::routes::router;

/// How long running requests may take to finish if no other node serves clients meanwhile: this is the only one, or all stop together.
const LAST_NODE_GRACE: Duration = Duration::from_secs(20);
/// Time limit for a second transfer of leadership. A drained node rarely becomes the leader again before it stops.
const SECOND_TRANSFER_TIMEOUT: Duration = Duration::from_secs(3);
/// Time limit for recording the last uses of mirrored versions, and the last downloads. If all nodes stop together, there is no leader for uses.
const LAST_RECORDS_TIMEOUT: Duration = Duration::from_secs(2);
/// Time limit for the last writes to the data directory, whose disk may hang.
const LAST_FILES_TIMEOUT: Duration = Duration::from_secs(10);
/// The ops port has only short answers.
const OPS_GRACE: Duration = Duration::from_secs(1);
const OPS_CONNECTIONS_MAX: usize = 64;

/// A running node.
pub(crate) struct Node {
    app: Arc<App>,
    cluster: Cluster,
    drain: Arc<Drain>,
    /// How long uploads and downloads may take to finish once the node stops.
    finish: Duration,
    public: Running,
    ops: Running,
    data_dir: PathBuf,
    saves_events: bool,
    background: Vec<Task>,
}

/// A port that is being served.
struct Running {
    stop: CancellationToken,
    task: JoinHandle<OpenConnections>,
}

impl Running {
    fn start(listener: Listener, router: axum::Router, stop: CancellationToken) -> Running {
        let task = tokio::spawn(listener.serve(router, stop.clone()));
        Running { stop, task }
    }

    /// Accepts no more connections, and waits up to `limit` for running requests.
    async fn stop(self, limit: Duration) {
        self.stop.cancel();
        match self.task.await {
            Ok(open) => open.close(limit).await,
            Err(error) => tracing::error!(%error, "a listener ended unexpectedly"),
        }
    }
}

impl Node {
    /// Starts the node. Binds the ports first, so that a wrong address is reported before anything is written. Then opens the
    /// tarball store and the cluster, and serves requests last.
    pub(crate) async fn start(
        settings: Settings,
        metrics: PrometheusHandle,
    ) -> anyhow::Result<Node> {
        let listener = Listener::bind(&settings.listen).await?;
        let ops_listener = Listener::bind(&ops_settings(&settings)).await?;
        tokio::fs::create_dir_all(&settings.data_dir).await.with_context(|| {
            format!("create the data directory {}", settings.data_dir.display())
        })?;
        let store = open_store(&settings.tarballs).await?;
        let cache = CacheSpace::open(&settings, &store).await?;
        let restore = restoring::configured(&settings, &store).await?;
        let generates_token = restore.is_none() && founds_without_token(&settings.start);
        let cluster = Cluster::start(node_options(&settings, &store, restore)?).await?;
        let listener = listener.limited(open_files::connections_max(
            settings.listen.connections_max,
            uploads_max(&settings),
            OPS_CONNECTIONS_MAX,
        ));
        remove_search_index(&settings.data_dir).await;
        tracing::info!(
            http = %settings.listen.listen,
            peer = %settings.peer_listen,
            ops = %settings.ops_listen,
            tarballs = store.describe(),
            "node started"
        );

        let backup_status = Arc::new(backup_status_cache(&settings));
        let yielding_cache = cache.as_deref().and_then(CacheSpace::on_data_volume);
        let app = new_app(&settings, &cluster, store, cache.as_deref());
        let drain = Arc::new(Drain::new(cluster.clone(), settings.drain));
        let ops = ops::router(Ops {
            cluster: cluster.clone(),
            yielding_cache,
            metrics: metrics.clone(),
            drain: drain.clone(),
            data_dir: settings.data_dir.clone(),
        });
        // The first URL is the one that the router serves.
        let other_urls = app.settings.rules.own_index_urls.iter().skip(1);
        let old_addresses = app.settings.old_addresses.clone();
        let listener = listener.with_aliases(IndexAliases::new(other_urls), old_addresses);
        let (asked, stop) = (app.clone(), CancellationToken::new());
        let mut background = start_background(&app, &metrics);
        background.extend(start_leader_tasks(&app, &settings));
        let removal = Removal {
            app: app.clone(),
            drain: drain.clone(),
            settings: settings.drain,
            reconnect: listener.reconnect_signal(),
        };
        background.push(keep_running("removal", &removal, Removal::watch));
        if let Some(cache) = cache {
            let maintain = move |app| cache.clone().maintain(app);
            background.push(after_upgrade("disk_cache", &app, maintain));
        }
        let pages = PageState::new(app.clone(), backup_status.clone());
        let at_start = *cluster.sequence().borrow();
        background.push(keep_running("purge", &pages, move |pages| purge::follow(pages, at_start)));
        if generates_token {
            let data_dir = settings.data_dir.clone();
            let settle = move |cluster| founding::settle_admin_token(cluster, data_dir.clone());
            background.push(keep_running("admin_token", &cluster, settle));
        }

        Ok(Node {
            app,
            drain,
            finish: settings.drain.finish,
            data_dir: settings.data_dir,
            saves_events: settings.events_in_bucket,
            background,
            ops: Running::start(ops_listener, ops, CancellationToken::new()),
            public: Running::start(
                listener.answering(Arc::new(move |peer, request| fast_path(&asked, peer, request))),
                router(pages, backup_status, stop.clone()),
                stop,
            ),
            cluster,
        })
    }

    /// Runs until the node is asked to stop. Fails if the node cannot continue. A second signal while it stops ends it immediately.
    pub(crate) async fn run(mut self, mut stop: Stop, level: &LevelSwitch) -> anyhow::Result<()> {
        let cluster = self.cluster.clone();
        let handover = tokio::select! {
            handover = stop.asked() => handover,
            _ = futures::future::select(&mut self.public.task, &mut self.ops.task) => {
                bail!(Failure::Broken("the node cannot continue: a listener panicked".to_owned()));
            }
            failure = cluster.failed() => {
                // After other failures, running requests cannot finish. The clients continue on another node.
                if cluster.has_left() {
                    self.finish_answers(&mut stop).await;
                }
                return Err(anyhow::Error::new(failure).context("the node cannot continue"));
            }
        };
        tracing::info!("stopping");
        tokio::select! {
            () = self.stop(handover, level) => Ok(()),
            _ = stop.asked() => bail!("stopped immediately after a second signal"),
        }
    }

    /// Closes the port of a removed node, and lets downloads finish. As in a normal stop, only a second signal cuts them.
    async fn finish_answers(self, stop: &mut Stop) {
        let second_signal = async {
            stop.asked().await;
            stop.asked().await
        };
        tokio::select! {
            () = self.public.stop(self.finish) => {}
            _ = second_signal => {}
        }
    }

    /// Returns how long uploads and downloads may take to finish. One slow client must not keep the only node from its next start.
    fn finish_limit(&self) -> Duration {
        if self.cluster.is_alone() { self.finish.min(LAST_NODE_GRACE) } else { self.finish }
    }

    /// Stops everything in reverse order of the start. Without `Handover::Lead`, it does not wait for a new leader, because all
    /// nodes stop together.
    async fn stop(self, handover: Handover, level: &LevelSwitch) {
        supervisor::stopping();
        let finish = match handover {
            Handover::Lead => {
                // The drain has already logged its result.
                drop(self.drain.begin(None).await);
                self.finish_limit()
            }
            Handover::Nothing => {
                self.cluster.begin_drain();
                LAST_NODE_GRACE
            }
        };
        self.public.stop(finish).await;
        Box::pin(record_last_uses(&self.app)).await;
        Box::pin(save_downloads(&self.app, &self.data_dir)).await;
        if handover == Handover::Lead {
            let deadline = Instant::now() + SECOND_TRANSFER_TIMEOUT;
            if let Err(error) = self.cluster.step_aside(deadline).await {
                tracing::warn!(%error, "leadership was not transferred");
            }
        }
        drop(self.background);
        if self.saves_events && self.cluster.has_supported_level() {
            let (cluster, store) = (self.app.cluster.clone(), self.app.store.clone());
            Box::pin(saving_events::save_last_events(cluster, store)).await;
        }
        Box::pin(record_stop(&self.app)).await;
        self.ops.stop(OPS_GRACE).await;
        if let Err(error) = level.expect_raft_to_stop() {
            tracing::warn!(%error, "Raft may log errors while it stops");
        }
        self.cluster.shutdown().await;
        tracing::info!("stopped");
    }
}

/// Runs a node from start to stop.
pub(crate) async fn run(
    settings: Settings,
    metrics: PrometheusHandle,
    level: LevelSwitch,
    mut stop: Stop,
) -> anyhow::Result<()> {
    let node = tokio::select! {
        node = Box::pin(Node::start(settings, metrics)) => node?,
        _ = stop.asked() => bail!("stopped during startup"),
    };
    Box::pin(node.run(stop, &level)).await
}

/// Whether to transfer leadership to another node before this one stops.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Handover {
    Lead,
    Nothing,
}

/// Runs the public part of a node until `stop` is cancelled. See `crate::simulation`.
#[cfg(feature = "simulation")]
pub(crate) async fn simulate(
    settings: Settings,
    restore: impl FnOnce(&cratekeeper_store::Store) -> Option<cratekeeper_cluster::Restore>,
    stop: CancellationToken,
) -> anyhow::Result<Arc<App>> {
    let listener = Listener::bind(&settings.listen).await?;
    std::fs::create_dir_all(&settings.data_dir)?;
    let store = open_store(&settings.tarballs).await?;
    let restore = restore(&store);
    let cluster = Cluster::start(node_options(&settings, &store, restore)?).await?;
    let app = new_app(&settings, &cluster, store, None);
    let tasks = start_leader_tasks(&app, &settings);
    let backups = Arc::new(BackupStatusCache::default());
    let router = router(PageState::new(app.clone(), backups.clone()), backups, stop.clone());
    let serving = listener.serve(router, stop);
    tokio::spawn(async move {
        let open = serving.await;
        drop(tasks);
        open.close(LAST_NODE_GRACE).await;
    });
    Ok(app)
}

fn founds_without_token(start: &StartSettings) -> bool {
    matches!(start, StartSettings::Found { admin_token: None, .. })
}

/// Records the last uses of mirrored versions, and the last downloads.
pub(crate) async fn record_last_uses(app: &App) {
    // Older nodes may still run, and could not read these records.
    if !app.cluster.has_supported_level() {
        return;
    }

    let (last_uses, last_downloads) = tokio::join!(
        timeout(LAST_RECORDS_TIMEOUT, app.mirrors.record_last()),
        timeout(LAST_RECORDS_TIMEOUT, async {
            tokio::join!(
                app.downloads.share_last(&app.cluster),
                app.downloaded_by.share_last(&app.cluster),
                app.refusals.share(&app.cluster),
                app.authentication.token_uses.share(&app.cluster),
            )
        }),
    );
    if !matches!(last_uses, Ok(Ok(()))) {
        tracing::warn!("cannot record who has just used which mirrored version");
    }
    if last_downloads.is_err() {
        tracing::warn!("cannot record the last downloads");
    }
}

/// Saves the downloads that are not in the blob storage yet, for the next start.
async fn save_downloads(app: &App, data_dir: &Path) {
    let pausing = async {
        // An older release could start next, serve downloads without recording them, and leave the file in place.
        if app.cluster.has_supported_level() {
            app.downloaded_by.pause(data_dir).await;
        }
    };
    let saving = async {
        tokio::join!(
            app.downloads.save_unshared(),
            pausing,
            app.authentication.token_uses.save_own()
        )
    };
    if timeout(LAST_FILES_TIMEOUT, saving).await.is_err() {
        tracing::warn!("cannot save the last downloads: the disk does not respond");
    }
}

/// Records a clean stop. A removal is none, because it can fail, and then the node keeps serving.
pub(crate) async fn record_stop(app: &App) {
    if !app.cluster.has_supported_level() {
        return;
    }

    let announcing = timeout(LAST_RECORDS_TIMEOUT, app.downloads.announce_stop());
    if !matches!(announcing.await, Ok(Ok(()))) {
        tracing::warn!("cannot record the stop of this node, so retention waits for it");
    }
}

/// Returns the maximum number of uploads at the same time.
fn uploads_max(settings: &Settings) -> usize {
    let of_images = settings.http.images.map_or(0, |_| IMAGE_UPLOADS_MAX);
    settings.http.publish_in_flight_max + of_images
}

fn backup_status_cache(settings: &Settings) -> BackupStatusCache {
    let layout = settings.storage_layout();
    BackupStatusCache::new(settings.backup.clone(), settings.events_in_bucket, layout)
}

fn ops_settings(settings: &Settings) -> ListenSettings {
    ListenSettings {
        listen: settings.ops_listen,
        tls: None,
        connections_max: OPS_CONNECTIONS_MAX,
        header_timeout: settings.listen.header_timeout,
    }
}

/// Deletes the full-text index of releases up to 0.2.0.
async fn remove_search_index(data_dir: &Path) {
    let index = data_dir.join("search");
    if let Err(error) = tokio::fs::remove_dir_all(&index).await
        && error.kind() != io::ErrorKind::NotFound
    {
        tracing::warn!(%error, path = %index.display(), "cannot delete the unused search index");
    }
}
