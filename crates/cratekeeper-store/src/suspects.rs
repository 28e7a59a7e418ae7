//! Records the files of which a client may have a wrong beginning. A download is verified at its end, and then breaks off. The client can
//! request the rest from any node, and long after a repair, so these records never expire.

use std::time::Duration;

use cratekeeper_base::with_causes;
use cratekeeper_domain::{Checksum, PublicId};
use futures::StreamExt;
use futures::stream::unfold;
use tokio::time::{sleep, timeout};

use crate::{ChunkStream, Store, StoreError};

const READ_WITHIN: Duration = Duration::from_secs(5);
const WRITE_WITHIN: Duration = Duration::from_secs(60);
const WRITE_PAUSE: Duration = Duration::from_secs(5);

/// Identifies a file in these records.
#[derive(Debug, Clone, Copy)]
pub enum FileKey<'a> {
    Content(Checksum),
    /// A package and a file name. Before its first download, the SHA-256 of a public file can be unknown.
    Public(&'a PublicId, &'a str),
}

impl FileKey<'_> {
    fn describe(self) -> String {
        match self {
            FileKey::Content(checksum) => checksum.to_string(),
            FileKey::Public(id, file) => format!("{id} {file}"),
        }
    }

    fn record_name(self) -> String {
        match self {
            FileKey::Content(_) => self.describe(),
            FileKey::Public(..) => Checksum::of(self.describe().as_bytes()).to_string(),
        }
    }
}

/// All that identifies the content of an upstream's file without a hash.
#[derive(Debug, Clone, Copy, Default)]
pub struct Edition {
    pub modified_ms: Option<u64>,
    pub bytes: Option<u64>,
}

impl Edition {
    fn record(self, key: FileKey<'_>) -> String {
        let [modified_ms, bytes] = [self.modified_ms, self.bytes].map(Option::unwrap_or_default);
        format!("{}\n{modified_ms} {bytes}", key.describe())
    }
}

impl Store {
    /// Returns whether any node may have sent wrong bytes of the file, or the beginning of another edition.
    pub async fn is_suspect(
        &self,
        file: FileKey<'_>,
        edition: Edition,
    ) -> Result<bool, StoreError> {
        let (records, name) = (self.suspect_records(), file.record_name());
        let read = timeout(READ_WITHIN, records.content(&name)).await;
        let record = read.map_err(StoreError::unavailable)?.map_err(StoreError::unavailable)?;
        // An upstream need not announce the size.
        let same = [edition, Edition { bytes: None, ..edition }].map(|it| it.record(file));
        Ok(record.is_some_and(|it| same.iter().all(|text| it != *text)))
    }

    /// Lets clients resume only this edition. If it has no date, or they may have parts of two, they can resume none.
    pub async fn mark_interrupted(&self, key: FileKey<'_>, edition: Edition) {
        let (records, name, text) =
            (self.suspect_records(), key.record_name(), edition.record(key));
        let writing = async {
            records.replace(&name, text.clone().into(), None).await.is_ok()
                || matches!(records.content(&name).await, Ok(Some(earlier)) if earlier == text)
        };
        if edition.modified_ms.is_none() || timeout(WRITE_WITHIN, writing).await != Ok(true) {
            return self.mark_suspect(key).await;
        }
        tracing::info!(
            file = key.describe(),
            record = name,
            "the first download of a file broke off"
        );
    }

    /// Call this before the download breaks off, and before any repair. It continues if the client leaves.
    pub async fn mark_suspect(&self, key: FileKey<'_>) {
        let (records, record, file) = (self.suspect_records(), key.record_name(), key.describe());
        let writing = async move {
            while let Err(error) = records.put(&record, file.clone().into()).await {
                tracing::error!(file, error = with_causes(&error), "cannot record a wrong file");
                sleep(WRITE_PAUSE).await;
            }
            tracing::warn!(file, record, "downloads of a file can no longer be resumed");
        };
        drop(tokio::spawn(timeout(WRITE_WITHIN, writing)).await);
    }

    /// Passes a verified stream on, and marks the file if it turns out to be corrupt after its first chunk.
    pub fn mark_if_corrupt(&self, checksum: Checksum, chunks: ChunkStream) -> ChunkStream {
        let start = (self.clone(), chunks, false);
        let marking = unfold(start, move |(store, mut chunks, has_begun)| async move {
            let chunk = chunks.next().await?;
            if has_begun && matches!(chunk, Err(StoreError::Corrupt(_))) {
                Box::pin(store.mark_suspect(FileKey::Content(checksum))).await;
            }
            Some((chunk, (store, chunks, true)))
        });
        Box::pin(marking.fuse())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn only_a_file_with_the_same_date_can_be_resumed() {
        let cases = [
            ((Some(1), Some(9)), (Some(1), Some(9)), false),
            ((Some(1), None), (Some(1), Some(9)), false),
            ((Some(1), Some(8)), (Some(1), Some(9)), true),
            ((Some(1), None), (Some(2), Some(9)), true),
            ((None, Some(9)), (None, Some(9)), true),
        ];
        for (first, later, expected) in cases {
            let directory = tempfile::tempdir().unwrap();
            let store = Store::disk(directory.path().join("store")).await;
            let edition = |(modified_ms, bytes)| Edition { modified_ms, bytes };
            let key = FileKey::Content(Checksum::of(b""));

            store.mark_interrupted(key, edition(first)).await;
            let is_suspect = store.is_suspect(key, edition(later)).await.unwrap();
            assert_eq!(is_suspect, expected, "{first:?} {later:?}");
        }
    }
}
