//! The fixed files of an upstream of plain files. No document names their hashes, so the first complete download fixes the content.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use cratekeeper_base::spawn_blocking;
use cratekeeper_domain::format::plain::{date_of_version, file_name, version_of_date};
use cratekeeper_domain::{FetchedFile, PublicFile, PublicId};
use cratekeeper_formats::public::{Integrity, seems_complete};
use cratekeeper_store::spool::SpooledFile;
use cratekeeper_upstream::PlainAnswer;
use futures::future::BoxFuture;

use super::fetching::FileRequest;
use super::{CurrentFile, ReadFrom};
use crate::failure::MirrorFailure;
use crate::growing_file::{GrowingFile, TarballBytes};
use crate::measures::What;
use crate::public::PublicMirror;

/// A fixed file that a client reads.
pub struct FixedFile {
    /// Size of the whole file. `None` only during a fetch for which the upstream has announced none.
    pub bytes: Option<u64>,
    /// The upstream's `Last-Modified`.
    pub modified_ms: Option<u64>,
    /// The requested bytes. Dropping them cancels no fetch.
    pub content: TarballBytes,
}

/// After an administrator has accepted other content, its size and its date are unknown until a node has stored it.
fn is_described(file: &FetchedFile) -> bool {
    file.object.is_some() || file.bytes > 0
}

impl PublicMirror {
    /// Returns checksum, size and date of a fixed file, if all are known. The date is its version. Reads one row, and sends no request.
    pub fn known_fixed(&self, id: &PublicId) -> Result<Option<FetchedFile>, MirrorFailure> {
        Ok(self.files.known(id, file_name(id.name()))?.filter(is_described))
    }

    /// Opens a fixed file or a part of it. `known` comes from [`PublicMirror::known_fixed`]. The caller has applied the rules.
    pub fn open_fixed<'a>(
        self: &'a Arc<Self>,
        id: &'a PublicId,
        known: Option<&'a FetchedFile>,
        part: Option<Range<u64>>,
    ) -> BoxFuture<'a, Result<FixedFile, MirrorFailure>> {
        Box::pin(async move {
            let opening = self.open_known(id, file_name(id.name()), known, part, ReadFrom::Cache);
            let (bytes, content) = opening.await?;
            let modified_ms = match known {
                Some(file) => date_of_version(&file.version),
                None => self.date_of_new(id)?,
            };
            Ok(FixedFile { bytes, modified_ms, content })
        })
    }

    /// A fetch makes its file known before it ends. In this order, no client misses both.
    fn date_of_new(&self, id: &PublicId) -> Result<Option<u64>, MirrorFailure> {
        let fetch = (id.clone(), file_name(id.name()).to_owned());
        let running = self.files.running.get(&fetch);
        let arriving = running.and_then(|growth| growth.borrow().modified_ms);
        let known = self.known_fixed(id)?;
        Ok(known.map_or(arriving, |file| date_of_version(&file.version)))
    }

    /// Returns the content of a fixed file, and what the history must know about it.
    pub(super) async fn verified_fixed(
        &self,
        wanted: &FileRequest,
        file: &GrowingFile,
    ) -> Result<(Arc<SpooledFile>, FetchedFile), MirrorFailure> {
        let (id, known) = (&wanted.id, wanted.known.as_ref());
        let content = self.receive_fixed(id, file).await?;
        if known.is_some_and(|it| it.checksum != content.checksum) {
            self.measures.note_corrupt(id.name());
            tracing::error!(upstream = %self.name, tarball = id.name(), "an upstream has returned a tarball with a wrong checksum; it was not stored");
            return Err(MirrorFailure::other_fixed_file(id));
        }

        // Servers of one upstream can have different dates for the same content.
        let version = match known.filter(|it| is_described(it)) {
            Some(recorded) => recorded.version.clone(),
            None => version_of_date(file.modified_ms()),
        };
        let used = FetchedFile {
            name: wanted.name.clone(),
            version,
            checksum: content.checksum,
            bytes: content.bytes,
            license: String::new(),
            object: None,
        };
        Ok((content, used))
    }

    /// Fetches what the upstream has now for a fixed file that is in use, so that an administrator can accept it. Stores nothing.
    pub(super) async fn current_fixed(&self, id: &PublicId) -> Result<CurrentFile, MirrorFailure> {
        let name = file_name(id.name());
        if self.files.known(id, name)?.is_none() {
            return Err(MirrorFailure::unused_path(id));
        }
        let content = self.receive_fixed(id, &GrowingFile::unread()).await?;
        Ok(CurrentFile {
            name: name.to_owned(),
            integrity: Integrity::Sha256(content.checksum.0),
            checksum: content.checksum,
            is_changed: false,
            is_mislabeled: false,
        })
    }

    /// Returns whether the upstream can deliver an unused file again. With a kind, the file can also go if the upstream has deleted it,
    /// because distributions delete old files daily.
    pub(in crate::public) async fn can_clean_fixed(
        &self,
        id: &PublicId,
        file: &PublicFile,
    ) -> bool {
        let is_deleted = AtomicBool::new(false);
        let request = || async {
            let answer = self.upstream.fixed_file(id.name()).await?;
            is_deleted.store(matches!(answer, PlainAnswer::Missing), Ordering::Relaxed);
            answer.into_transfer()
        };
        let (receiver, unread) = (&self.files.receiver, GrowingFile::unread());
        match Box::pin(receiver.receive(id.name(), request, &unread, |_| {})).await {
            Ok(content) => content.checksum == file.checksum,
            Err(_) => is_deleted.load(Ordering::Relaxed) && self.upstream.file_kind().is_some(),
        }
    }

    pub(super) async fn receive_fixed(
        &self,
        id: &PublicId,
        file: &GrowingFile,
    ) -> Result<Arc<SpooledFile>, MirrorFailure> {
        let (path, receiver) = (id.name(), &self.files.receiver);
        let request = || async { self.upstream.fixed_file(path).await?.into_transfer() };
        let content = Box::pin(receiver.receive(path, request, file, |_| {})).await?;
        self.must_be_complete(path, &content, file).await?;
        Ok(content)
    }

    /// Fails for a fragment, and for a web page in the place of the file.
    pub(in crate::public) async fn must_be_complete(
        &self,
        path: &str,
        content: &Arc<SpooledFile>,
        file: &GrowingFile,
    ) -> Result<(), MirrorFailure> {
        let announced = match file.announced_bytes() {
            Some(bytes) => Some(bytes),
            // Such a response can end too early without an error.
            None => {
                let asking = self.upstream.fixed_file_head(path);
                let answer = self.measures.request(What::Tarball, path, asking).await;
                let head =
                    answer.map_err(|fault| MirrorFailure::of_fault(&fault, path, &self.name))?;
                head.and_then(|it| it.bytes)
            }
        };
        let (name, received, is_html) = (path.to_owned(), Arc::clone(content), file.is_html());
        let checking = spawn_blocking(move || {
            seems_complete(&name, received.open()?, received.bytes, announced, is_html)
        });
        if checking.await.is_ok_and(|it| matches!(it, Ok(true))) {
            return Ok(());
        }
        Err(self.not_the_file(path))
    }

    /// Reports that an answer without a checksum cannot be the file.
    pub(super) fn not_the_file(&self, what: &str) -> MirrorFailure {
        let reason =
            "the upstream sent an incomplete file, or a web page or a message in its place";
        tracing::warn!(upstream = %self.name, subject = what, error = reason, "a request to an upstream failed");
        self.measures.note_unusable(what, reason);
        MirrorFailure::unusable(what, &self.name)
    }
}
