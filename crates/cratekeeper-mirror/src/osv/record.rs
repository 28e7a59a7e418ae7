//! The two records about advisories: their list, and a status, which is small enough that all nodes can read it often.

use bytes::Bytes;
use cratekeeper_base::spawn_blocking;
use cratekeeper_domain::PublicAdvisories;
use cratekeeper_store::{RecordStore, RecordStoreError, Stamp};
use serde::{Deserialize, Serialize};

const LIST: &str = "advisories";
const STATUS: &str = "advisories.json";

pub(super) struct Record(pub(super) RecordStore);

/// It is written after the list.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Status {
    pub(super) revision: u64,
    /// When the list last had everything from the source.
    pub(super) read_ms: u64,
    /// When the whole archive was last compared with it.
    pub(super) archive_ms: u64,
    /// The `PARSER_VERSION` of that comparison. Release 0.5.0 drops this field whenever it writes.
    pub(super) parser_version: u32,
    /// When the list was current, if it comes from a directory or a bundle.
    pub(super) copied_ms: Option<u64>,
    /// Whether the first reading for audits has failed, so that no node lets clients wait for it.
    pub(super) has_failed: bool,
}

impl Status {
    /// Returns when the list last had everything from the database, or 0 if that is unknown.
    pub(super) fn current_ms(&self) -> u64 {
        self.copied_ms.unwrap_or(self.read_ms)
    }
}

#[derive(Default)]
pub(super) struct StoredList {
    /// `None` if it is missing or corrupt.
    pub(super) list: Option<PublicAdvisories>,
    pub(super) stamp: Option<Stamp>,
}

impl Record {
    /// Returns the default if the status is missing or corrupt.
    pub(super) async fn status(&self) -> Result<Status, RecordStoreError> {
        let entry = self.0.get(STATUS).await?;
        let status = entry.and_then(|it| serde_json::from_slice(&it.bytes).ok());
        Ok(status.unwrap_or_default())
    }

    pub(super) async fn announce(&self, status: &Status) -> Result<(), RecordStoreError> {
        let json = serde_json::json!(status).to_string();
        self.0.put(STATUS, json.into()).await
    }

    pub(super) async fn list(&self) -> Result<StoredList, RecordStoreError> {
        let Some(entry) = self.0.get(LIST).await? else {
            return Ok(StoredList::default());
        };
        let decoded = spawn_blocking(move || PublicAdvisories::decode(entry.bytes.into())).await;
        if let Ok(Err(error)) = &decoded {
            let place = self.0.describe();
            tracing::warn!(%error, place, "ignoring a list of OSV advisories; it will be replaced");
        }
        Ok(StoredList { list: decoded.ok().and_then(Result::ok), stamp: Some(entry.stamp) })
    }

    /// Fails if another node has written a list since the one with this stamp.
    pub(super) async fn replace(
        &self,
        list: &PublicAdvisories,
        seen: Option<&Stamp>,
    ) -> Result<Stamp, RecordStoreError> {
        self.0.replace(LIST, Bytes::from_owner(list.clone()), seen).await
    }

    /// Writes the list of a record store that only this node uses.
    pub(super) async fn put(&self, list: &PublicAdvisories) -> Result<(), RecordStoreError> {
        self.0.tidy("").await?;
        self.0.put(LIST, Bytes::from_owner(list.clone())).await
    }
}
