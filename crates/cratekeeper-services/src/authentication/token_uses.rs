//! Records the day on which each token was last used. All nodes merge what they have seen into one record in blob storage, so a repeated
//! write changes nothing. Only the first use of a day causes a write.

use std::collections::HashMap;
use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context;
use cratekeeper_cluster::Cluster;
use cratekeeper_domain::{Day, Timestamp, TokenId, TokenUses};
use cratekeeper_store::{RecordStore, RecordStoreError, Stamp};
use parking_lot::RwLock;
use tokio::sync::Notify;
use tokio::time::{sleep, timeout};

const RECORD: &str = "days.json";
/// In the data directory. A node that stops during an outage of the store could not share its uses.
const OWN_FILE: &str = "token-uses.json";
/// Minimum time between two writes of a node.
const PAUSE: Duration = Duration::from_secs(5);
const PAUSE_AFTER_FAILURE: Duration = Duration::from_secs(30);
const READ_TIMEOUT: Duration = Duration::from_secs(2);

pub struct TokenUseLog {
    records: RecordStore,
    /// The value of `registry.record_people`. Every token can belong to a person.
    is_enabled: bool,
    /// What this node has seen. It forgets a use when its day is over and the record has it.
    own: RwLock<HashMap<TokenId, Day>>,
    own_file: PathBuf,
    changed: Notify,
}

impl TokenUseLog {
    pub fn new(records: RecordStore, is_enabled: bool, data_dir: &Path) -> TokenUseLog {
        let (own_file, changed) = (data_dir.join(OWN_FILE), Notify::new());
        let saved: TokenUses =
            serde_json::from_slice(&fs::read(&own_file).unwrap_or_default()).unwrap_or_default();
        let parsed =
            saved.last_days.iter().filter_map(|(id, day)| Some((TokenId::parse(id).ok()?, *day)));
        TokenUseLog { records, is_enabled, own: RwLock::new(parsed.collect()), own_file, changed }
    }

    /// Saves this node's last uses for its next start, in place of those that it has started with.
    pub async fn save_own(&self) {
        let mut uses = TokenUses::UNKNOWN;
        uses.merge(self.own.read().iter().filter(|_| self.is_enabled));
        let saved = if uses.last_days.is_empty() {
            tokio::fs::remove_file(&self.own_file).await
        } else {
            tokio::fs::write(&self.own_file, serde_json::to_vec(&uses).unwrap_or_default()).await
        };
        if let Some(error) = saved.err().filter(|error| error.kind() != ErrorKind::NotFound) {
            tracing::warn!(%error, "cannot save when tokens were used");
        }
    }

    /// Notes that a valid token is being used. Never waits for the store.
    pub fn note(&self, token: &TokenId, now_ms: u64) {
        let today = Timestamp(now_ms).day();
        if self.own.read().get(token).is_none_or(|day| *day < today) {
            self.own.write().insert(token.clone(), today);
            self.changed.notify_one();
        }
    }

    /// Returns only today's uses on this node, which no other node can outdate.
    pub fn today(&self, now_ms: u64) -> TokenUses {
        let mut uses = TokenUses::UNKNOWN;
        if self.is_enabled {
            let today = Timestamp(now_ms).day();
            uses.merge(self.own.read().iter().filter(|(_, day)| **day == today));
        }
        uses
    }

    /// Returns the uses on all nodes, or [`TokenUseLog::today`] if the store does not respond.
    pub async fn all(&self, now_ms: u64) -> TokenUses {
        if !self.is_enabled {
            return TokenUses::UNKNOWN;
        }
        match timeout(READ_TIMEOUT, self.read()).await.context("no response").and_then(|it| it) {
            Ok((mut uses, _)) => {
                uses.merge(self.own.read().iter());
                uses.forget_old(Timestamp(now_ms));
                uses
            }
            Err(error) => {
                tracing::warn!(error = %format!("{error:#}"), "cannot read when tokens were used");
                self.today(now_ms)
            }
        }
    }

    /// A corrupt record counts as empty, so the next write replaces it.
    async fn read(&self) -> anyhow::Result<(TokenUses, Option<Stamp>)> {
        let Some(record) = self.records.get(RECORD).await? else {
            return Ok((TokenUses::UNKNOWN, None));
        };
        let uses = serde_json::from_slice(&record.bytes).inspect_err(|error| {
            tracing::warn!(%error, "the record of when tokens were used is corrupt, so it begins again");
        });
        Ok((uses.unwrap_or_default(), Some(record.stamp)))
    }

    /// Never returns. Reads the record again after each write, because some stores let concurrent writes overwrite each other.
    pub async fn keep_sharing(&self, cluster: &Cluster) {
        // The node may have started with saved uses.
        self.changed.notify_one();
        loop {
            self.changed.notified().await;
            match self.share(cluster).await {
                Ok(true) => {}
                Ok(false) => self.changed.notify_one(),
                Err(error) => {
                    tracing::warn!(error = %format!("{error:#}"), "cannot record when tokens were used");
                    self.changed.notify_one();
                    sleep(PAUSE_AFTER_FAILURE).await;
                }
            }
            sleep(PAUSE).await;
        }
    }

    /// Adds this node's uses to the record. Returns whether it had all of them already.
    pub async fn share(&self, cluster: &Cluster) -> anyhow::Result<bool> {
        let own = self.own.read().clone();
        if own.is_empty() {
            return Ok(true);
        }
        let (stored, stamp) = self.read().await?;
        let now = Timestamp(cluster.time_ms());

        let mut uses = stored.clone();
        if self.is_enabled {
            uses.merge(&own);
        }
        uses.since = self.is_enabled.then(|| stored.since.unwrap_or(now));
        uses.forget_old(now);
        if uses == stored {
            self.own.write().retain(|token, day| *day >= now.day() || own.get(token) != Some(day));
            return Ok(true);
        }

        let bytes = serde_json::to_vec(&uses)?;
        match self.records.replace(RECORD, bytes.into(), stamp.as_ref()).await {
            Ok(_) | Err(RecordStoreError::Changed(_)) => Ok(false),
            Err(error) => Err(error.into()),
        }
    }
}
