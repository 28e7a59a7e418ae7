//! Calls that read the history and the files of a running registry, for backups and bundles.

use std::sync::Arc;

use anyhow::{Context, bail};
use bytes::Bytes;
use cratekeeper_api::{CheckedTarballs, MetadataFile, MetadataPage, PackagesAt};
use cratekeeper_wire::backup::{HistoryHead, RecordFrames};
use reqwest::Response;
use tokio::sync::mpsc;

use crate::client::{Api, Retry, if_found, whole_body};

/// How often a package is requested while the registry cannot answer, for example because its node restarts. A backup can take hours.
const RETRY: Retry = Retry { attempts_max: 10, ..Retry::OUTAGES };

/// How many batches of records can wait for their receiver.
pub const BATCHES_WAITING: usize = 2;

pub type Batches = mpsc::Receiver<anyhow::Result<Vec<Bytes>>>;

/// Where the history ends, and whether it contains the history of a backup.
pub struct Position {
    pub head: HistoryHead,
    /// Chain hash at the requested sequence. `None` if the history does not reach it yet.
    pub chain_there: Option<[u8; 32]>,
    /// Where the packages are, if that is known.
    pub packages: Option<PackagesAt>,
}

#[derive(Clone)]
pub struct BackupApi(Arc<Api>);

impl BackupApi {
    pub fn new(api: Api) -> BackupApi {
        BackupApi(Arc::new(api))
    }

    pub async fn position(&self, at: u64) -> anyhow::Result<Position> {
        let position: cratekeeper_api::Position =
            self.0.get(&["backup"]).query("at", at).json().await?;
        Ok(Position {
            head: HistoryHead {
                cluster: position.cluster,
                history: position.history,
                sequence: position.sequence,
                chain: hash(&position.chain)?,
            },
            chain_there: position.at.chain.as_deref().map(hash).transpose()?,
            packages: Some(position.packages),
        })
    }

    /// Returns the records after `after` up to `until` in batches. Reads no faster than the receiver accepts them.
    pub fn records(&self, after: u64, until: u64) -> Batches {
        let (sender, receiver) = mpsc::channel(BATCHES_WAITING);
        let api = self.clone();
        tokio::spawn(async move {
            if let Err(error) = api.send_records(after, until, &sender).await {
                let _ = sender.send(Err(error)).await;
            }
        });
        receiver
    }

    async fn send_records(
        &self,
        after: u64,
        until: u64,
        to: &mpsc::Sender<anyhow::Result<Vec<Bytes>>>,
    ) -> anyhow::Result<()> {
        let records =
            self.0.get(&["backup", "records"]).query("after", after).query("until", until);
        let mut body = records.stream().await?;
        let mut frames = RecordFrames::default();
        let mut reached = after;
        while let Some(chunk) = body.chunk().await.context("cannot read the event log")? {
            frames.push(&chunk);
            let mut batch = Vec::new();
            loop {
                match frames.next_record() {
                    Ok(Some(record)) => batch.push(record),
                    Ok(None) => break,
                    Err(length) => bail!(
                        "the registry sent an invalid record of {length} bytes after sequence {reached}"
                    ),
                }
            }
            reached += batch.len() as u64;
            if !batch.is_empty() && to.send(Ok(batch)).await.is_err() {
                return Ok(());
            }
        }
        if reached < until {
            bail!(
                "the registry stopped sending after sequence {reached} of {until}; run the command again"
            );
        }
        Ok(())
    }

    /// Returns a file of a package or a part of an image, whose body is still being received. `None` if the registry does not have it.
    pub async fn package(&self, id: &str) -> anyhow::Result<Option<Response>> {
        if_found(self.0.get(&["backup", "packages", id]).retry(RETRY).stream().await)
    }

    /// Returns the next metadata files after this name.
    pub async fn metadata_files(&self, after: &str) -> anyhow::Result<Vec<MetadataFile>> {
        let page: MetadataPage =
            self.0.get(&["backup", "metadata"]).query("after", after).json().await?;
        Ok(page.files)
    }

    /// Returns the content of one of them, or `None` if the node does not have it.
    pub async fn metadata(&self, name: &str) -> anyhow::Result<Option<Bytes>> {
        let call = self.0.get(&["backup", "metadata", "file"]).query("name", name);
        let Some(response) = if_found(call.retry(RETRY).stream().await)? else {
            return Ok(None);
        };

        Ok(Some(whole_body(response).await?.into()))
    }

    pub async fn check_tarballs(&self, after: u64, until: u64) -> anyhow::Result<CheckedTarballs> {
        self.0.get(&["backup", "tarballs"]).query("after", after).query("until", until).json().await
    }
}

fn hash(text: &str) -> anyhow::Result<[u8; 32]> {
    let mut hash = [0; 32];
    hex::decode_to_slice(text, &mut hash)
        .with_context(|| format!("`{text}` is not a chain hash"))?;
    Ok(hash)
}
