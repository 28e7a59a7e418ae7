//! Fetches the file of a public package, verifies it, and stores it. A new file must match its document, and a known one its recorded checksum.

use std::io::Read;
use std::sync::Arc;

use cratekeeper_base::spawn_blocking;
use cratekeeper_base::with_causes;
use cratekeeper_domain::{FetchedFile, Format, ObjectId, PublicId};
use cratekeeper_formats::public::{Integrity, IntegrityCheck, ListedFile, seems_complete};
use cratekeeper_formats::{go, maven, pypi};
use cratekeeper_store::spool::SpooledFile;
use cratekeeper_store::{FileKey, new_object_id};
use cratekeeper_upstream::{Fault, Transfer};

use super::listing::Listing;
use super::stored::CacheMiss;
use crate::Osv;
use crate::failure::{FailureKind, MirrorFailure};
use crate::growing_file::GrowingFile;
use crate::public::PublicMirror;
use crate::public::documents::{Need, Reload};

/// Size of the beginning of a POM in which its license is looked for.
const POM_BYTES_MAX: u64 = 1 << 20;

/// A file that must come from the upstream.
pub(super) struct FileRequest {
    pub(super) id: PublicId,
    pub(super) name: String,
    /// `None` before its first use.
    pub(super) known: Option<FetchedFile>,
    pub(super) lack: CacheMiss,
    /// The advisories for the rules, if these must see the content before the file is in use.
    pub(super) examined_with: Option<Arc<Osv>>,
}

/// What the upstream has announced about a file.
#[derive(Clone, Copy)]
pub(super) struct Announcement<'a> {
    pub(super) name: &'a str,
    pub(super) integrity: Option<Integrity>,
    /// Counts only without a hash.
    pub(super) bytes: Option<u64>,
}

/// What the upstream has sent for a file.
pub(super) struct ReceivedFile {
    pub(super) content: Arc<SpooledFile>,
    /// Whether it has the hash with which it was requested.
    pub(super) matches: bool,
}

/// Names a file in messages. A version of npm has only one.
pub(super) fn in_words(id: &PublicId, version: &str, file: &str) -> String {
    match id.format() {
        Format::Npm => format!("{} {version}", id.name()),
        _ => file.to_owned(),
    }
}

async fn license_in(name: &str, content: &Arc<SpooledFile>) -> Option<String> {
    let (name, content) = (name.to_owned(), Arc::clone(content));
    spawn_blocking(move || pypi::license(&name, content.open().ok()?, content.bytes)).await.ok()?
}

async fn license_in_pom(content: &Arc<SpooledFile>) -> Option<String> {
    let pom = Arc::clone(content);
    spawn_blocking(move || maven::public::license(&beginning(&pom, POM_BYTES_MAX)?)).await.ok()?
}

/// Blocks for a while.
fn beginning(content: &SpooledFile, bytes: u64) -> Option<Vec<u8>> {
    let mut first = Vec::new();
    content.open().ok()?.take(bytes).read_to_end(&mut first).ok()?;
    Some(first)
}

/// Checks a file that could not be checked while it arrived. Blocks for a while.
fn passes(
    content: &SpooledFile,
    name: &str,
    hash: Option<Integrity>,
    bytes: Option<u64>,
    is_html: bool,
) -> Option<bool> {
    let reading = content.open().ok()?;
    match hash {
        Some(Integrity::GoSum(sum)) => {
            Some(go::public::hash_of(name, reading, content.bytes)? == sum)
        }
        _ => seems_complete(name, reading, content.bytes, bytes, is_html).ok(),
    }
}

impl PublicMirror {
    pub(super) async fn fetch_and_keep(&self, wanted: &FileRequest, file: GrowingFile) {
        let (content, used) = match self.verified(wanted, &file).await {
            Ok(verified) => verified,
            // The history knows the file, so "not found" would be wrong.
            Err(failure) if failure.kind == FailureKind::Missing && wanted.known.is_some() => {
                return file.finish(Err(MirrorFailure::gone(&wanted.name, &self.name)));
            }
            Err(failure) => {
                let key = FileKey::Public(&wanted.id, &wanted.name);
                let may_change = wanted.id.format().facts().mirrors_paths;
                return file.fail(self.files.store.uncached(), key, may_change, failure).await;
            }
        };
        file.finish(Ok(Arc::clone(&content)));
        let turn = self.files.storing.turn().await;
        match wanted.lack {
            CacheMiss::Unreachable => {}
            // With the same ID, the repair needs no leader and no free space.
            CacheMiss::Lost(object) => {
                if self.write(wanted, &content, object).await {
                    tracing::warn!(%object, package = %wanted.id, file = used.name, "repaired a missing or corrupt object with the file of the upstream");
                }
            }
            CacheMiss::NoObject => {
                let object = self.store(wanted, &content, &file).await;
                if object.is_some() || wanted.known.is_none() {
                    self.files.uses.add(&wanted.id, FetchedFile { object, ..used });
                }
                if object.is_none() {
                    drop(turn);
                    file.wait_for_reader(content.bytes, &self.files.receiver.disk.shortage).await;
                }
            }
        }
    }

    /// Returns the content of a file, and what the history must know about it.
    async fn verified(
        &self,
        wanted: &FileRequest,
        file: &GrowingFile,
    ) -> Result<(Arc<SpooledFile>, FetchedFile), MirrorFailure> {
        self.can_fetch(wanted)?;
        match wanted.id.format() {
            Format::Image => return Box::pin(self.verified_content(wanted, file)).await,
            Format::File => return Box::pin(self.verified_fixed(wanted, file)).await,
            _ => {}
        }
        let Listing { version, license, file: listed } = self.listed(wanted).await?;
        let is_right = |received: &ReceivedFile| match &wanted.known {
            Some(known) => received.content.checksum == known.checksum,
            None => received.matches,
        };
        let what = in_words(&wanted.id, &version, &listed.name);
        let (url, announced) = (listed.url(), self.announcement(&listed, &what)?);
        let receive = || self.receive_listed(&what, || self.upstream.file(&url), announced, file);
        let mut received = match receive().await {
            // The file that has replaced this one has another address.
            Err(failure) if failure.kind == FailureKind::Missing && listed.changed.is_some() => {
                return Err(MirrorFailure::other_file(&what, &wanted.id, &version));
            }
            result => result?,
        };
        if !is_right(&received) && !received.matches && !file.has_started() {
            received = receive().await?;
        }
        if !is_right(&received) && !self.is_corrected(wanted, &received).await {
            // Another size means that the upstream has replaced the file.
            let has_its_size = listed.bytes.is_none_or(|it| it == received.content.bytes);
            if wanted.known.is_none() && listed.integrity.is_none() && has_its_size {
                return Err(self.not_the_file(&what));
            }
            return Err(self.mismatch(wanted, &what, &version).await);
        }
        let declared = match wanted.id.format() {
            Format::Pypi => license_in(&listed.name, &received.content).await,
            Format::Maven if listed.name.ends_with(".pom") => {
                license_in_pom(&received.content).await
            }
            Format::Gem => self.examine_gem(&wanted.id, &version, &received.content).await?,
            Format::Crate
            | Format::Image
            | Format::Npm
            | Format::Maven
            | Format::Go
            | Format::File => license,
        };
        let used = FetchedFile {
            name: listed.name,
            version,
            checksum: received.content.checksum,
            bytes: received.content.bytes,
            license: declared.unwrap_or_default(),
            object: None,
        };
        if let Some(osv) = &wanted.examined_with {
            Box::pin(self.refuse_hidden(osv, &wanted.id, &used)).await?;
        }
        Ok((received.content, used))
    }

    fn can_fetch(&self, wanted: &FileRequest) -> Result<(), MirrorFailure> {
        let (name, is_offline) = (&wanted.name, self.upstream.is_offline());
        let why = match wanted.lack {
            CacheMiss::NoObject if is_offline => {
                let kind = FailureKind::Denied;
                return Err(MirrorFailure::offline_public(kind, name, &self.name));
            }
            _ if is_offline => "its stored copy cannot be read, and this mirror is offline",
            _ => return Ok(()),
        };
        Err(MirrorFailure::here(&why, name, &self.name))
    }

    /// Some files in Maven repositories have no hash, and neither have PyTorch's nightly wheels. In other formats, that is a fault.
    pub(super) fn announcement<'a>(
        &self,
        listed: &'a ListedFile,
        what: &str,
    ) -> Result<Announcement<'a>, MirrorFailure> {
        let needs_hash = !matches!(self.upstream.format(), Format::Maven | Format::Pypi);
        if needs_hash && listed.integrity.is_none() {
            tracing::error!(upstream = %self.name, tarball = what, "an upstream lists a file without a hash, so it cannot be verified");
            self.measures.note_unusable(what, "the upstream lists the file without a hash");
            return Err(MirrorFailure::unusable(what, &self.name));
        }
        Ok(Announcement { name: &listed.name, integrity: listed.integrity, bytes: listed.bytes })
    }

    pub(super) async fn receive_listed<R: Future<Output = Result<Transfer, Fault>>>(
        &self,
        what: &str,
        request: impl FnMut() -> R,
        announced: Announcement<'_>,
        file: &GrowingFile,
    ) -> Result<ReceivedFile, MirrorFailure> {
        let (integrity, bytes) = (announced.integrity, announced.bytes);
        if let Some(hash) = integrity.filter(|it| it.algorithm().is_some()) {
            return self.receive(what, request, hash, file).await;
        }

        let receiver = &self.files.receiver;
        let content = receiver.receive(what, request, file, |_| {}).await?;
        let (name, complete) = (announced.name.to_owned(), Arc::clone(&content));
        let is_html = file.is_html();
        let checking = spawn_blocking(move || passes(&complete, &name, integrity, bytes, is_html));
        let matches = matches!(checking.await, Ok(Some(true)));
        Ok(ReceivedFile { content, matches })
    }

    pub(super) async fn receive<R: Future<Output = Result<Transfer, Fault>>>(
        &self,
        what: &str,
        request: impl FnMut() -> R,
        integrity: Integrity,
        file: &GrowingFile,
    ) -> Result<ReceivedFile, MirrorFailure> {
        let receiver = &self.files.receiver;
        // The receiver computes this hash anyway, and that is most of the work for a layer.
        if let Integrity::Sha256(expected) = integrity {
            let content = receiver.receive(what, request, file, |_| {}).await?;
            let matches = content.checksum.0 == expected;
            return Ok(ReceivedFile { content, matches });
        }
        let mut check = integrity.check();
        let receiving = receiver.receive(what, request, file, |chunk| {
            if let Some(check) = &mut check {
                check.update(chunk);
            }
        });
        Ok(ReceivedFile {
            content: receiving.await?,
            matches: check.is_some_and(IntegrityCheck::matches),
        })
    }

    /// Returns whether an administrator has accepted these bytes for a new Maven file, and this node had not read that yet.
    async fn is_corrected(&self, wanted: &FileRequest, received: &ReceivedFile) -> bool {
        if wanted.id.format() != Format::Maven || wanted.known.is_some() {
            return false;
        }
        let accepted = Some(Integrity::Sha256(received.content.checksum.0));
        let newest = self.documents.stored(&wanted.id, Reload::Always).await;
        newest.ok().flatten().is_some_and(|document| {
            let listed = document.versions.by_file(&wanted.name);
            listed.is_some_and(|(_, file)| file.integrity == accepted)
        })
    }

    /// Explains wrong bytes. The newest document shows whether the upstream has replaced the file.
    async fn mismatch(&self, wanted: &FileRequest, what: &str, version: &str) -> MirrorFailure {
        let newest = if wanted.id.format().facts().is_probed {
            let probed = self.documents.probe_now(&wanted.id, &wanted.name).await;
            probed.map(|document| Arc::clone(&document.versions))
        } else {
            self.documents.versions(&wanted.id, Need::Newest).await
        };
        let is_changed = newest.is_ok_and(|versions| {
            let listed = versions.by_file(&wanted.name);
            listed.is_some_and(|(_, file)| file.changed.is_some())
        });
        // A change in the document was reported when that was read.
        if !is_changed {
            self.measures.note_corrupt(what);
            tracing::error!(upstream = %self.name, tarball = what, "an upstream has returned a tarball with a wrong checksum; it was not stored");
        }
        // After a restore, the document may have had the new hash from its beginning.
        if is_changed || wanted.known.is_some() {
            MirrorFailure::other_file(what, &wanted.id, version)
        } else if wanted.id.format() == Format::Maven {
            MirrorFailure::mislabeled(what, &wanted.id, version)
        } else {
            MirrorFailure::corrupt(what, &self.name)
        }
    }

    /// Returns the new object, unless the mirror has reached its limit or the store fails.
    async fn store(
        &self,
        wanted: &FileRequest,
        content: &SpooledFile,
        file: &GrowingFile,
    ) -> Option<ObjectId> {
        let what = format!("{} {}", wanted.id.name(), wanted.name);
        let _space = self.files.stored.claim(&what, content.bytes).await?;
        let object = new_object_id();
        self.write(wanted, content, object).await.then(|| {
            // The temporary file can be a link to the object, so its deletion may free nothing.
            file.replace_space(None);
            self.files.stored.add(content.bytes);
            object
        })
    }

    /// Returns whether the object was written.
    async fn write(&self, wanted: &FileRequest, content: &SpooledFile, object: ObjectId) -> bool {
        let files = &self.files;
        let writing =
            content.link_as(object, files.store.uncached(), &files.receiver.disk.spool_dir);
        let written = writing.await.inspect_err(|error| {
            tracing::warn!(package = %wanted.id, file = wanted.name, error = with_causes(error), "cannot store the tarball of an upstream; clients received it, but it must be fetched again");
        });
        written.is_ok()
    }
}
