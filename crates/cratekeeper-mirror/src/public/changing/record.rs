//! The record of a changing file: a line of JSON that names an object, or that the content follows. Small files have the second form, and so
//! have those in bundles, most in backups, and all that release 0.5.0 has written.

use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use cratekeeper_domain::{Checksum, ObjectId};
use cratekeeper_store::{ChunkStream, RecordStoreError, Store, StoreError, StoredFile};
use cratekeeper_upstream::Validators;
use futures::{StreamExt, TryStreamExt, stream};
use serde::{Deserialize, Serialize};

/// Dates have whole seconds, and so have the ETags of nginx. A file that is younger than this can change again without changing them.
const SETTLED_AFTER_MS: u64 = 2_000;
/// Maximum size of the content in a stored record, which must fit into memory.
pub(super) const CONTENT_BYTES_MAX: u64 = 120 << 20;
/// No header is larger, because paths and validators have limits.
pub const HEADER_BYTES_MAX: u64 = 8 << 10;
pub(super) const CONCURRENT_READS_MAX: usize = 8;

#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct Header {
    pub(super) path: String,
    /// When the request began. Decides which of two records is newer.
    pub(super) answered_ms: u64,
    /// When the record was written last. That happens once a week while it is in use.
    pub(super) renewed_ms: u64,
    pub(super) answer: Description,
    /// ID and size of the object with the content.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) object: Option<(String, u64)>,
}

#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Description {
    pub(super) presence: Presence,
    pub(super) sha256: String,
    pub(super) modified_ms: Option<u64>,
    etag: Option<String>,
    last_modified: Option<String>,
}

#[derive(Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Presence {
    #[default]
    Present,
    Missing,
    /// A refusal that usually stands for a missing file. It never replaces a copy.
    Refused,
}

pub(super) struct Record {
    pub(super) header: Header,
    /// Empty if the header names an object.
    pub(super) content: Bytes,
    /// Set when a read of the object has failed.
    pub(super) is_lost: AtomicBool,
}

impl Header {
    pub(super) fn new(path: &str, now_ms: u64) -> Header {
        let (path, answer) = (path.to_owned(), Description::default());
        Header { path, answered_ms: now_ms, renewed_ms: now_ms, answer, object: None }
    }

    pub(super) fn is_present(&self) -> bool {
        self.answer.presence == Presence::Present
    }

    pub(super) fn line(&self) -> Vec<u8> {
        [&serde_json::to_vec(self).unwrap_or_default()[..], b"\n"].concat()
    }
}

impl Description {
    /// `date_ms` is the time of the response, by the upstream's clock.
    pub(super) fn new(
        modified_ms: Option<u64>,
        sent: Validators,
        date_ms: Option<u64>,
    ) -> Description {
        let is_settled = modified_ms
            .map_or(sent.last_modified.is_none(), |it| Some(it + SETTLED_AFTER_MS) <= date_ms);
        let Validators { etag, last_modified } =
            if is_settled { sent } else { Validators::default() };
        Description { modified_ms, etag, last_modified, ..Description::default() }
    }

    /// Drops the validators, because a 304 would confirm the absence.
    pub(super) fn into_absent(self, presence: Presence) -> Description {
        Description { presence, etag: None, last_modified: None, ..self }
    }

    pub(super) fn validators(&self) -> Validators {
        Validators { etag: self.etag.clone(), last_modified: self.last_modified.clone() }
    }

    /// Compares the validators while one of the files is still arriving.
    pub(super) fn is_same_file(&self, other: &Description) -> bool {
        if self.sha256.is_empty() || other.sha256.is_empty() {
            return self.validators() == other.validators();
        }
        self.sha256 == other.sha256
    }
}

impl Record {
    /// Returns `None` if the record is empty or has no header.
    pub(super) fn parse(encoded: &Bytes) -> Option<Record> {
        let end = encoded.iter().position(|byte| *byte == b'\n')?;
        let header = serde_json::from_slice(&encoded[..end]).ok()?;
        Some(Record { header, content: encoded.slice(end + 1..), is_lost: AtomicBool::new(false) })
    }

    /// Does not read the object. Blocks for a while.
    pub(super) fn is_intact(&self) -> bool {
        match self.header.object {
            Some(_) => self.stored_file().is_some(),
            None => self.header.answer.sha256 == Checksum::of(&self.content).to_string(),
        }
    }

    pub(super) fn is_readable(&self) -> bool {
        !self.is_lost.load(Ordering::Relaxed)
    }

    /// Returns whether a new answer needs no write.
    pub(super) fn has_answer(&self, new: &Header) -> bool {
        let is_still_absent = !self.header.is_present() && !new.is_present();
        is_still_absent || (self.header.answer == new.answer && self.is_readable())
    }

    /// Returns the size of the copy.
    pub(super) fn bytes(&self) -> u64 {
        self.header.object.as_ref().map_or(self.content.len() as u64, |(_, bytes)| *bytes)
    }

    pub(super) fn object(&self) -> Option<ObjectId> {
        ObjectId::parse(&self.header.object.as_ref()?.0).ok()
    }

    pub(super) fn stored_file(&self) -> Option<StoredFile> {
        let checksum = Checksum::parse(&self.header.answer.sha256).ok()?;
        Some(StoredFile::in_object(checksum, self.object()?, self.bytes()))
    }

    /// Returns the record in the form that needs no object, or `None` if that is lost.
    pub(super) async fn with_content(
        &self,
        store: &Store,
    ) -> Result<Option<ChunkStream>, StoreError> {
        let line = Header { object: None, ..self.header.clone() }.line();
        let own = stream::iter([Ok(line.into()), Ok(self.content.clone())]);
        let Some((file, object)) = self.stored_file().zip(self.object()) else {
            return Ok(Some(own.boxed()));
        };
        if !store.has_intact_object(&object, file.checksum, self.bytes()).await? {
            tracing::warn!(path = self.header.path, %object, "the copy of a changing file is missing or corrupt");
            return Ok(None);
        }
        Ok(Some(own.chain(store.read_file(file).await?).boxed()))
    }
}

/// Returns ID, checksum and size of the object that a record names.
pub fn object_in(encoded: &Bytes) -> Option<(ObjectId, Checksum, u64)> {
    let record = Record::parse(encoded)?;
    Some((record.object()?, record.stored_file()?.checksum, record.bytes()))
}

/// Adds the content to a record, unless it is too large. Returns `None` if it is lost.
pub async fn for_backup(store: &Store, encoded: Bytes) -> Result<Option<Bytes>, StoreError> {
    let Some(record) = Record::parse(&encoded).filter(|it| it.bytes() <= CONTENT_BYTES_MAX) else {
        return Ok(Some(encoded));
    };
    let Some(chunks) = record.with_content(store).await? else {
        return Ok(None);
    };
    Ok(Some(chunks.map_ok(Vec::from).try_concat().await?.into()))
}

/// Returns the objects that garbage collection must keep, also for upstreams that this node does not know. A corrupt record keeps
/// nothing: no reader can find its object, so the next request fetches the file again.
pub async fn named_objects(store: &Store) -> Result<Vec<ObjectId>, RecordStoreError> {
    let records = &store.changing_records_of_all();
    let mut listed = records.list_all().await?;
    listed.retain(|it| (1..=HEADER_BYTES_MAX).contains(&it.bytes));
    let reads = stream::iter(listed).map(|entry| async move {
        Ok(records.content(&entry.name).await?.and_then(|it| Record::parse(&it)?.object()))
    });
    let found: Vec<_> = reads.buffer_unordered(CONCURRENT_READS_MAX).try_collect().await?;
    Ok(found.into_iter().flatten().collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_truncated_record_is_never_used() {
        let mut header = Header::new("InRelease", 1);
        header.answer.sha256 = Checksum::of(b"a\nb").to_string();
        let encoded = Bytes::from([&header.line()[..], b"a\nb"].concat());
        for bytes in 0..=encoded.len() {
            let record = Record::parse(&encoded.slice(..bytes)).filter(Record::is_intact);
            assert_eq!(record.is_some(), bytes == encoded.len());
        }
    }

    #[test]
    fn validators_count_two_seconds_after_the_last_change() {
        let sent = Validators { etag: Some("a".to_owned()), last_modified: Some("b".to_owned()) };
        for (date_ms, count) in [(None, false), (Some(6_000), false), (Some(7_000), true)] {
            let answer = Description::new(Some(5_000), sent.clone(), date_ms);
            assert_eq!(answer.validators() == sent, count);
        }
    }
}
