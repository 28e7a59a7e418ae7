//! Signs of life of the workers that list the contents of images. Nodes share them in one record, because a worker can call any node.

use cratekeeper_cluster::ReadError;
use cratekeeper_domain::{ImageName, Login, Pattern, Visibility};
use cratekeeper_store::{Entry, RecordStoreError};
use futures::future::BoxFuture;
use serde::{Deserialize, Serialize};

use crate::app::App;

const RECORD: &str = "workers.json";
/// A worker counts as running for this long after a sign of life.
const RUNNING_MS: u64 = 60 * 1000;
/// More frequent signs of life are not written.
const WRITE_INTERVAL_MS: u64 = 10 * 1000;
const WORKERS_MAX: usize = 32;

/// Stands for all workers that can read the same images.
#[derive(Serialize, Deserialize)]
struct Heartbeat {
    login: String,
    /// Those of the token. Without any, it is for all images.
    patterns: Vec<String>,
    time_ms: u64,
}

/// The workers that run at one moment.
#[derive(Default)]
pub struct Workers(Vec<Heartbeat>);

impl Workers {
    /// Returns none if this node cannot find that out: no one then waits.
    pub async fn running(app: &App) -> Workers {
        let record = Box::pin(app.store.sbom_records().get(RECORD)).await;
        Workers(running(app, record.ok().flatten().as_ref()))
    }

    pub fn can_read(&self, app: &App, image: &ImageName) -> bool {
        self.0.iter().any(|worker| worker.can_read(app, image).unwrap_or(false))
    }
}

/// Records that a worker runs with this account, and with a token that has these patterns.
pub fn record_heartbeat<'a>(
    app: &'a App,
    login: &'a Login,
    patterns: &'a [Pattern],
) -> BoxFuture<'a, Result<(), RecordStoreError>> {
    Box::pin(async move {
        let new = Heartbeat {
            login: login.to_string(),
            patterns: patterns.iter().map(Pattern::to_string).collect(),
            time_ms: app.cluster.time_ms(),
        };
        let records = app.store.sbom_records();
        let record = records.get(RECORD).await?;
        let mut workers = running(app, record.as_ref());
        let is_same = |old: &Heartbeat| old.login == new.login && old.patterns == new.patterns;
        let is_fresh = |old: &Heartbeat| old.time_ms.abs_diff(new.time_ms) < WRITE_INTERVAL_MS;
        if workers.iter().any(|old| is_same(old) && is_fresh(old)) {
            return Ok(());
        }

        workers.retain(|old| !is_same(old));
        workers.insert(0, new);
        workers.truncate(WORKERS_MAX);
        let text = serde_json::to_vec(&workers).unwrap_or_default();
        let stamp = record.as_ref().map(|entry| &entry.stamp);
        match records.replace(RECORD, text.into(), stamp).await {
            // Another worker was faster. The next sign of life comes long before this one would have expired.
            Ok(_) | Err(RecordStoreError::Changed(_)) => Ok(()),
            Err(error) => Err(error),
        }
    })
}

fn running(app: &App, record: Option<&Entry>) -> Vec<Heartbeat> {
    let parsed = record.and_then(|entry| serde_json::from_slice(&entry.bytes).ok());
    let mut workers: Vec<Heartbeat> = parsed.unwrap_or_default();
    let now_ms = app.cluster.time_ms();
    workers.retain(|worker| worker.time_ms.abs_diff(now_ms) < RUNNING_MS);
    workers
}

impl Heartbeat {
    fn can_read(&self, app: &App, image: &ImageName) -> Result<bool, ReadError> {
        let Ok(login) = Login::parse(&self.login) else {
            return Ok(false);
        };

        let id = image.id();
        let mut patterns = self.patterns.iter().flat_map(|it| Pattern::parse(it));
        let is_included = self.patterns.is_empty() || patterns.any(|it| it.matches(&id));
        let visibility = Visibility::new(app.cluster.access(), app.cluster.read().account(&login)?);
        Ok(is_included && app.cluster.can_see_package(&visibility, &id)?)
    }
}
