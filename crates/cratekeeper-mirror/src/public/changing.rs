//! Plain files that can get other content, such as the index of a distribution. Each request asks the upstream, because an index must fit its
//! signature. The last answer is a record, which clients get during an outage.

mod fetching;
mod record;
mod records;

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use cratekeeper_domain::format::plain::file_name;
use cratekeeper_domain::{Checksum, PublicId};
use cratekeeper_upstream::FILE_HEAD_TIMEOUT;
use futures::future::BoxFuture;
use futures::{TryStreamExt, stream};
pub use record::{HEADER_BYTES_MAX, for_backup, named_objects, object_in};
use record::{Header, Record};
pub use records::{ImportOutcome, Records};
use tokio::sync::watch;
use tokio::time::{Instant, timeout, timeout_at};

use super::{PublicMirror, ReadFrom};
use crate::failure::{FailureKind, MirrorFailure};
use crate::growing_file::{GrowingFileReader, Growth, TarballBytes};
use crate::measures::Origin;
use crate::shared_tasks::{SharedTasks, last_report};

/// Time without a byte from the upstream after which a client gets the last copy.
const SILENCE_MAX: Duration = Duration::from_secs(5);
/// Replaces [`SILENCE_MAX`] for an index without a copy. Another pull-through cache may receive the whole file before it answers.
const SILENCE_WITHOUT_COPY_MAX: Duration = Duration::from_secs(25);
/// Time after which clients get a file while it arrives. They can wait for two checks, and apt gives up after 30 seconds.
const STREAM_AFTER: Duration = Duration::from_secs(10);
/// A client that has waited this long for an earlier check also shares its failure.
const SHARED_FAILURE_AFTER: Duration = Duration::from_secs(2);
/// Maximum time that a client waits for the store, if the upstream works.
const STORE_WAIT_MAX: Duration = Duration::from_secs(5);

/// The current content of a changing file, or its last copy during an outage.
#[derive(Clone)]
pub struct ChangingFile {
    pub bytes: Option<u64>,
    header: Header,
    origin: Origin,
    content: Content,
}

#[derive(Clone)]
enum Content {
    Recorded(Arc<Record>),
    /// With the time of its last piece.
    Fetched(watch::Receiver<Growth>, Instant),
}

type Report = Option<Result<ChangingFile, MirrorFailure>>;

#[derive(Default)]
pub(super) struct Tasks {
    /// Each finds out what its clients get.
    checks: SharedTasks<PublicId, Report>,
    /// One for each check, which it can outlast. It reports each piece that arrives.
    fetches: SharedTasks<(PublicId, Instant), Report>,
}

impl ChangingFile {
    fn recorded(record: Arc<Record>, origin: Origin) -> ChangingFile {
        let (bytes, header) = (Some(record.bytes()), record.header.clone());
        ChangingFile { bytes, header, origin, content: Content::Recorded(record) }
    }

    /// Returns false if its fetch has stalled.
    fn is_being_fetched(&self) -> bool {
        let Content::Fetched(_, last_piece) = &self.content else { return false };
        last_piece.elapsed() < SILENCE_MAX || self.checksum().is_some()
    }

    fn can_stream(&self) -> bool {
        matches!(&self.content, Content::Fetched(growth, _) if growth.borrow().has_started)
    }

    /// Returns `None` while the file arrives.
    pub fn checksum(&self) -> Option<Checksum> {
        Checksum::parse(&self.header.answer.sha256).ok()
    }

    /// Returns the upstream's `Last-Modified`.
    pub fn modified_ms(&self) -> Option<u64> {
        self.header.answer.modified_ms
    }
}

impl PublicMirror {
    /// Returns whether a path that can be fixed is so, or will be after its first download. Release 0.5.0 has fixed all of them.
    pub async fn is_fixed(&self, id: &PublicId) -> Result<bool, MirrorFailure> {
        if self.files.known(id, file_name(id.name()))?.is_some() {
            return Ok(true);
        }
        if self.upstream.is_offline() {
            // The registry that has exported the file has decided.
            return Ok(Box::pin(self.changing.last(id.name())).await?.is_none());
        }
        Ok(self.upstream.becomes_fixed(id.name()))
    }

    /// Returns whether a changing file is in use.
    pub async fn has_changing(&self, id: &PublicId) -> bool {
        matches!(Box::pin(self.changing.last(id.name())).await, Ok(Some(it)) if it.header.is_present())
    }

    /// Asks the upstream whether a file has changed, and describes it. The request ends soon after `patience`. The caller has applied the rules to it.
    pub fn find_changing<'a>(
        self: &'a Arc<Self>,
        id: &'a PublicId,
        patience: Duration,
    ) -> BoxFuture<'a, Result<ChangingFile, MirrorFailure>> {
        Box::pin(async move {
            let file =
                self.shared_check(id, patience).await.ok_or_else(MirrorFailure::interrupted)??;
            self.measures.index_files.count(file.origin);

            // An offline mirror also sends the copy of a file that the upstream has deleted.
            if file.header.is_present() || (self.upstream.is_offline() && file.bytes > Some(0)) {
                return Ok(file);
            }
            Err(MirrorFailure::missing(id.name(), &self.name))
        })
    }

    /// Returns the bytes of that file or of a part. Fetches it again if its object cannot be read.
    pub fn open_changing<'a>(
        self: &'a Arc<Self>,
        id: &'a PublicId,
        file: &'a ChangingFile,
        part: Option<Range<u64>>,
    ) -> BoxFuture<'a, Result<TarballBytes, MirrorFailure>> {
        Box::pin(async move {
            let reading = self.read_changing(file, part.clone());
            let (Content::Recorded(record), Origin::Upstream) = (&file.content, file.origin) else {
                return reading.await;
            };
            let failure = match timeout(STORE_WAIT_MAX, reading).await {
                Ok(Ok(chunks)) => return Ok(chunks),
                Ok(Err(failure)) => failure,
                Err(elapsed) => self.changing.note_unreadable(record, elapsed),
            };

            // The caller has described the first content to its client.
            let again = self.find_changing(id, SILENCE_WITHOUT_COPY_MAX).await?;
            if !file.header.answer.is_same_file(&again.header.answer) {
                return Err(failure);
            }
            self.read_changing(&again, part).await
        })
    }

    async fn read_changing(
        &self,
        file: &ChangingFile,
        part: Option<Range<u64>>,
    ) -> Result<TarballBytes, MirrorFailure> {
        let record = match &file.content {
            Content::Fetched(it, _) => {
                return Ok(GrowingFileReader::new(it.clone()).read_part(part).await?.1);
            }
            Content::Recorded(record) => Arc::clone(record),
        };
        let Some(stored) = record.stored_file() else {
            let Range { start, end } = part.unwrap_or(0..record.bytes());
            let bytes = record.content.slice(start as usize..end as usize);
            return Ok(Box::pin(stream::iter([Ok(bytes)])));
        };

        let records = self.changing.clone();
        let failed = move |error| records.note_unreadable(&record, error);
        let chunks = self.read_ahead(stored, part, ReadFrom::Cache).await.map_err(&failed)?;
        Ok(Box::pin(chunks.map_err(failed)))
    }

    /// Shares only a check that begins after this call. An earlier one could return an older index than the signature that the client has.
    async fn shared_check(self: &Arc<Self>, id: &PublicId, patience: Duration) -> Report {
        let (checks, arrived) = (&self.changing_tasks.checks, Instant::now());
        let earlier = match checks.get(id) {
            Some(running) => last_report(running).await,
            None => None,
        };
        let has_failed = |it: &Result<ChangingFile, _>| !matches!(it, Ok(file) if file.origin == Origin::Upstream);
        if earlier.as_ref().is_some_and(has_failed) && arrived.elapsed() >= SHARED_FAILURE_AFTER {
            return earlier;
        }

        let (mirror, wanted) = (Arc::clone(self), id.clone());
        let check = checks.join(id.clone(), |report| async move {
            report.send_replace(Some(Box::pin(mirror.check_changing(&wanted)).await));
        });
        // If each check takes longer than a request may, only the earlier result can ever reach a client that returns.
        if let Some(Ok(file)) = earlier
            && timeout_at(arrived + patience, last_report(check.clone())).await.is_err()
            && self
                .newest_fetch(id.name())
                .is_none_or(|(it, _)| file.header.answer.is_same_file(&it.answer))
        {
            return Some(Ok(ChangingFile { origin: Origin::Stale, ..file }));
        }
        last_report(check).await
    }

    async fn check_changing(
        self: &Arc<Self>,
        id: &PublicId,
    ) -> Result<ChangingFile, MirrorFailure> {
        let path = id.name();
        let (record, origin) = if self.upstream.is_offline() {
            let absent = MirrorFailure::offline_public(FailureKind::Missing, path, &self.name);
            (self.changing.last(path).await?.ok_or(absent)?, Origin::Cache)
        } else {
            let failure = match self.wait_for_upstream(id).await {
                Ok(file) => return Ok(file),
                Err(failure) => failure,
            };
            (self.changing.last(path).await.ok().flatten().ok_or(failure)?, Origin::Stale)
        };
        self.changing.renew(&record, self.time_ms());
        Ok(ChangingFile::recorded(record, origin))
    }

    /// Starts a fetch, and waits until it is recorded, or too slow. It continues in any case, or else a slow file would keep its old copy forever.
    async fn wait_for_upstream(
        self: &Arc<Self>,
        id: &PublicId,
    ) -> Result<ChangingFile, MirrorFailure> {
        let began = Instant::now();
        // A fetch records its file before it ends. In this order, no check misses both.
        let running = self.newest_fetch(id.name());
        let recent = self.changing.recent(id.name()).await;
        let limit = match recent {
            Ok(None) if self.upstream.can_be_fixed(id.name()) => FILE_HEAD_TIMEOUT,
            Ok(None) => SILENCE_WITHOUT_COPY_MAX,
            _ => SILENCE_MAX,
        };

        let mut reports = self.start_fetch(id, recent.ok().flatten(), running);
        loop {
            let changed = timeout(limit, reports.changed()).await;
            let report = reports.borrow_and_update().clone();
            match (changed, report) {
                (_, Some(Err(failure))) => return Err(failure),
                (_, Some(Ok(file))) if file.checksum().is_some() => {
                    drop(timeout(STORE_WAIT_MAX, last_report(reports)).await);
                    return Ok(file);
                }
                (Ok(ended), Some(Ok(file)))
                    if file.can_stream() && (ended.is_err() || began.elapsed() >= STREAM_AFTER) =>
                {
                    return Ok(file);
                }
                // Clients wait for a small file that trickles, unless it has a copy.
                (Ok(Err(_)), Some(Ok(file))) if limit > SILENCE_MAX => return Ok(file),
                (Ok(Ok(())), _) if began.elapsed() < STREAM_AFTER + 2 * limit => {}
                _ => return Err(MirrorFailure::silent(SILENCE_MAX, id.name(), &self.name)),
            }
        }
    }

    fn time_ms(&self) -> u64 {
        self.prober.cluster.time_ms()
    }
}
