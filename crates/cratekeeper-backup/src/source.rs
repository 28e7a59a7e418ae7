//! Sources of the events for a backup: this node, a registry through its API, or the volume of a stopped node.

use std::sync::Arc;

use anyhow::{Context, ensure};
use bytes::Bytes;
use cratekeeper_api::{CheckedTarballs, MetadataFile, PackagesAt};
use cratekeeper_base::spawn_blocking;
use cratekeeper_client::backup_api::{BATCHES_WAITING, BackupApi, Batches, Position};
use cratekeeper_cluster::{Cluster, StoppedNode};
use cratekeeper_downloads::LAST_USES;
use cratekeeper_mirror::public::changing::for_backup;
use cratekeeper_store::{RecordStoreError, Store};
use tokio::sync::mpsc;

use crate::metadata::{is_changing, list_metadata, must_have_current_records};
use crate::tarballs::{Removals, check, check_events};
use crate::webhook_positions::read_positions;

/// Size of a batch. At most `BATCHES_WAITING` batches wait to be stored.
pub(crate) const BATCH_BYTES: usize = 256 * 1024;
/// The name under which a source returns the last uses.
pub(crate) const LAST_USES_PATH: &str = "downloads/last-uses";
/// The same for the positions of all webhooks. Release 0.7.0 reports them as missing.
pub(crate) const WEBHOOK_POSITIONS_PATH: &str = "webhooks/positions";

pub enum Source {
    /// The node in this process, with its tarball store.
    Here(Cluster, Store),
    Api(BackupApi),
    /// A stopped node, with its tarball store if that is known.
    Stopped(Arc<StoppedNode>, Option<Store>),
}

impl Source {
    pub async fn position(&self, at: u64) -> anyhow::Result<Position> {
        match self {
            Source::Here(cluster, store) => Ok(Position {
                head: cluster.history()?,
                chain_there: cluster.chain_hash_at(at)?,
                packages: Some(packages_at(store, true)),
            }),
            Source::Api(api) => api.position(at).await,
            Source::Stopped(node, store) => Ok(Position {
                head: node.history().clone(),
                chain_there: node.chain_at(at)?,
                packages: store.as_ref().map(|store| packages_at(store, true)),
            }),
        }
    }

    /// Returns the records after `after` up to `until` in batches. Reads no faster than the receiver accepts them.
    pub fn records(&self, after: u64, until: u64) -> Batches {
        match self {
            Source::Here(cluster, _) => {
                let cluster = cluster.clone();
                pump(after, until, move |after| Ok(cluster.records(after, until, BATCH_BYTES)?))
            }
            Source::Stopped(node, _) => {
                let node = node.clone();
                pump(after, until, move |after| Ok(node.records(after, until, BATCH_BYTES)?))
            }
            Source::Api(api) => api.records(after, until),
        }
    }

    /// Returns what the events after `after` up to `until` remove.
    pub(crate) async fn removals(&self, after: u64, until: u64) -> anyhow::Result<Removals> {
        let mut removals = Removals::default();
        let mut batches = self.records(after, until);
        while let Some(batch) = batches.recv().await {
            removals.note(&batch?)?;
        }
        Ok(removals)
    }

    /// Returns the next records about public packages after this name.
    pub(crate) async fn metadata_files(&self, after: &str) -> anyhow::Result<Vec<MetadataFile>> {
        match self {
            Source::Here(_, store) | Source::Stopped(_, Some(store)) => {
                Ok(list_metadata(store, after).await?)
            }
            Source::Api(api) => api.metadata_files(after).await,
            Source::Stopped(_, None) => Ok(Vec::new()),
        }
    }

    /// Returns the content of one of them, the last uses, or the positions of webhooks.
    pub(crate) async fn metadata(&self, name: &str) -> anyhow::Result<Option<Bytes>> {
        match self {
            Source::Here(_, store) | Source::Stopped(_, Some(store)) => {
                Ok(read_record(store, name).await?)
            }
            Source::Api(api) => api.metadata(name).await,
            Source::Stopped(_, None) => Ok(None),
        }
    }

    /// Checks whether the tarballs of the events after `after` up to `until` exist. Returns `None` if this source has no store.
    pub async fn check_tarballs(
        &self,
        after: u64,
        until: u64,
    ) -> anyhow::Result<Option<CheckedTarballs>> {
        let mut all = CheckedTarballs::default();
        let mut after = after;
        while after < until {
            let page = match self {
                Source::Here(cluster, store) => check_events(cluster, store, after, until).await?,
                Source::Api(api) => api.check_tarballs(after, until).await?,
                Source::Stopped(_, Some(store)) => {
                    let removals = self.removals(after, until).await?;
                    let mut batches = self.records(after, until);
                    while let Some(batch) = batches.recv().await {
                        check(store, removals.lasting(&batch?)?, &mut all).await?;
                    }
                    break;
                }
                Source::Stopped(_, None) => return Ok(None),
            };
            if page.next <= after {
                break;
            }
            after = page.next;
            all.next = page.next;
            all.checked += page.checked;
            all.missing.extend(page.missing);
        }
        Ok(Some(all))
    }
}

/// Returns a record about public packages, the last uses, or the positions of webhooks.
pub async fn read_record(store: &Store, name: &str) -> Result<Option<Bytes>, RecordStoreError> {
    must_have_current_records(store).await?;
    if name == LAST_USES_PATH {
        return store.download_records().content(LAST_USES).await;
    }
    if name == WEBHOOK_POSITIONS_PATH {
        return read_positions(store).await;
    }
    match store.public_records().content(name).await? {
        // A backup never deletes an object, so it would keep each index of each day.
        Some(record) if is_changing(name) => {
            let read = Box::pin(for_backup(store, record)).await;
            read.map_err(|it| RecordStoreError::Unavailable {
                place: store.describe(),
                cause: it.into(),
            })
        }
        found => Ok(found),
    }
}

pub fn packages_at(store: &Store, in_backups: bool) -> PackagesAt {
    PackagesAt { location: store.describe(), in_backups, opted_out: !in_backups }
}

/// Reads in the background until everything is read or the receiver is dropped.
fn pump(
    mut after: u64,
    until: u64,
    read: impl Fn(u64) -> anyhow::Result<Vec<Bytes>> + Clone + Send + 'static,
) -> Batches {
    let (sender, receiver) = mpsc::channel(BATCHES_WAITING);
    tokio::spawn(async move {
        while after < until {
            let read = read.clone();
            let reading = spawn_blocking(move || {
                let records = read(after)?;
                ensure!(!records.is_empty(), "the event log ends at {after}, before {until}");
                Ok(records)
            });
            let batch = reading.await.map_err(anyhow::Error::new).flatten();

            let failed = batch.is_err();
            after += batch.as_ref().map_or(0, |records| records.len() as u64);
            let sent = sender.send(batch.context("read the event log")).await.is_ok();
            if failed || !sent {
                return;
            }
        }
    });
    receiver
}
