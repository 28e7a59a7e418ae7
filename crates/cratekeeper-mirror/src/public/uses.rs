//! Records the files that builds use, and their objects. Downloads never wait for this. Until the history has a file, this node finds it here.

use std::collections::BTreeMap;
use std::sync::Arc;

use cratekeeper_cluster::{Cluster, ExecuteError, ReadError};
use cratekeeper_domain::limits::{UPLOAD_LASTS_MS, USES_PER_COMMAND_MAX};
use cratekeeper_domain::{Actor, FetchedFile, PublicCommand, PublicFile, PublicId, UsedFile};
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::timeout;

use crate::stored_bytes::StoredBytes;
use crate::uses::{RECORD_TIMEOUT, keep_recording, waiting_uses};

/// Maximum number of files that wait for a leader. They need about 15 MB. Others are fetched again with their next download.
const WAITING_MAX: usize = 20_000;

/// A package, and the name of one of its files.
pub(super) type FileId = (PublicId, String);

pub(super) struct Uses {
    cluster: Cluster,
    stored: Arc<StoredBytes>,
    waiting: Mutex<Waiting>,
    added: Notify,
}

#[derive(Default)]
struct Waiting(BTreeMap<FileId, FetchedFile>);

impl Uses {
    pub(super) fn new(cluster: Cluster, stored: Arc<StoredBytes>) -> Uses {
        Uses { cluster, stored, waiting: Mutex::default(), added: Notify::new() }
    }

    /// Notes a verified file, and returns immediately.
    pub(super) fn add(&self, id: &PublicId, file: FetchedFile) {
        if let Some(dropped) = self.waiting.lock().add(id, file) {
            self.abandon(&dropped);
        }
        self.added.notify_one();
    }

    /// Returns what is recorded about a file, or waits for that.
    pub(super) fn find(&self, file: &FileId) -> Result<Option<FetchedFile>, ReadError> {
        // A file stops waiting after this node has its event. In this order, no client misses both.
        let waiting = self.waiting.lock().0.get(file).cloned();
        let recorded = self.cluster.read().public_file(&file.0, &file.1)?;
        Ok(joined(recorded, waiting, || self.cluster.time_ms()))
    }

    /// Records files soon after they were added. Never returns.
    pub(super) async fn keep_recording(&self) {
        keep_recording(&self.added, || self.record()).await;
    }

    /// Records everything that waits.
    pub(super) async fn record(&self) -> Result<(), ExecuteError> {
        loop {
            let files = self.waiting.lock().next();
            if files.is_empty() {
                return Ok(());
            }
            let command = PublicCommand::RecordPublicFiles(files.clone()).into();
            let executed =
                self.cluster.execute_within(Actor::default(), command, RECORD_TIMEOUT).await?;
            let mut applied = self.cluster.sequence();
            let applying = applied.wait_for(|sequence| *sequence >= executed.sequence);
            if timeout(RECORD_TIMEOUT, applying).await.is_err() {
                return Err(ExecuteError::OutcomeUnknown);
            }
            for used in &files {
                self.settle(used);
            }
        }
    }

    fn settle(&self, UsedFile { package, file, .. }: &UsedFile) {
        if !self.waiting.lock().remove(package, file) {
            return;
        }
        // Another node may have been faster, or the leader has skipped the file.
        let recorded = self.cluster.read().public_file(package, &file.name);
        if recorded.is_ok_and(|row| row.and_then(|row| row.object) != file.object) {
            self.abandon(file);
        }
    }

    /// Leaves the object of a file to the sweep.
    fn abandon(&self, file: &FetchedFile) {
        if file.object.is_some() {
            self.stored.subtract(file.bytes);
        }
    }
}

impl Waiting {
    /// Returns the file that this one replaces, or itself if too many are waiting.
    fn add(&mut self, id: &PublicId, file: FetchedFile) -> Option<FetchedFile> {
        if self.0.len() >= WAITING_MAX {
            return Some(file);
        }
        let replaced = self.0.insert((id.clone(), file.name.clone()), file);
        waiting_uses().increment(u8::from(replaced.is_none()));
        replaced
    }

    /// Returns the files for the next command.
    fn next(&self) -> Vec<UsedFile> {
        let first = self.0.iter().take(USES_PER_COMMAND_MAX);
        let used = first
            .map(|((package, _), file)| UsedFile { package: package.clone(), file: file.clone() });
        used.collect()
    }

    /// Returns false if the file has got another object in the meantime. Then it must be recorded again.
    fn remove(&mut self, id: &PublicId, file: &FetchedFile) -> bool {
        let key = (id.clone(), file.name.clone());
        let is_same = self.0.get(&key) == Some(file);
        if is_same {
            self.0.remove(&key);
            waiting_uses().decrement(1);
        }
        is_same
    }
}

/// The history decides about the content. A waiting object counts only while it can still get a name, because the sweep deletes it afterwards.
fn joined(
    recorded: Option<PublicFile>,
    waiting: Option<FetchedFile>,
    now_ms: impl Fn() -> u64,
) -> Option<FetchedFile> {
    let usable = waiting.map(|file| FetchedFile {
        object: file
            .object
            .filter(|object| now_ms().saturating_sub(object.created_ms()) <= UPLOAD_LASTS_MS),
        ..file
    });
    let Some(row) = recorded else {
        return usable;
    };
    let better = usable.filter(|file| row.object.is_none() && file.checksum == row.checksum);
    Some(better.unwrap_or(FetchedFile {
        name: row.name,
        version: row.version,
        checksum: row.checksum,
        bytes: row.bytes,
        license: row.license,
        object: row.object,
    }))
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::{Checksum, ObjectId};

    use super::*;

    fn id() -> PublicId {
        PublicId::parse_stored("npm/npm:ms").unwrap()
    }

    /// An object that was created at the time 0.
    fn object(number: u8) -> Option<ObjectId> {
        Some(ObjectId(u128::from(number).to_be_bytes()))
    }

    fn fetched(number: usize, object: Option<ObjectId>) -> FetchedFile {
        FetchedFile {
            name: format!("ms-{number}.0.0.tgz"),
            version: format!("{number}.0.0"),
            checksum: Checksum::of(b"file"),
            bytes: 4,
            license: String::new(),
            object,
        }
    }

    fn row(content: &[u8], object: Option<ObjectId>) -> Option<PublicFile> {
        let mut file = fetched(1, object);
        file.checksum = Checksum::of(content);
        Some(PublicFile::new(file, 0, 0))
    }

    #[test]
    fn a_waiting_object_only_stands_in_for_the_same_content() {
        let found = |row| joined(row, Some(fetched(1, object(1))), || 0).unwrap();
        assert_eq!(found(None).object, object(1));
        assert_eq!(found(row(b"file", None)).object, object(1));
        assert_eq!(found(row(b"file", object(2))).object, object(2));
        let other = found(row(b"else", None));
        assert_eq!((other.checksum, other.object), (Checksum::of(b"else"), None));
    }

    #[test]
    fn an_object_that_the_sweep_may_delete_is_not_used() {
        let after = |ms| joined(None, Some(fetched(1, object(1))), || ms);
        assert_eq!(after(UPLOAD_LASTS_MS), Some(fetched(1, object(1))));
        assert_eq!(after(UPLOAD_LASTS_MS + 1), Some(fetched(1, None)));
    }

    #[test]
    fn an_object_that_arrives_during_a_command_gets_the_next_one() {
        let mut waiting = Waiting::default();
        waiting.add(&id(), fetched(1, None));
        let sent = waiting.next();
        waiting.add(&id(), fetched(1, object(1)));
        assert!(!waiting.remove(&id(), &sent[0].file));
        assert_eq!(waiting.next()[0].file.object, object(1));
    }

    #[test]
    fn waiting_files_and_commands_have_limits() {
        let mut waiting = Waiting::default();
        for number in 0..WAITING_MAX {
            assert_eq!(waiting.add(&id(), fetched(number, None)), None);
        }
        let last = fetched(WAITING_MAX, None);
        assert_eq!(waiting.add(&id(), last.clone()), Some(last));
        assert_eq!(waiting.next().len(), USES_PER_COMMAND_MAX);
    }
}
