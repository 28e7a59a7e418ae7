//! Copies packages into a store, from another store or from a running registry. Reads each in pieces, and verifies it by its checksum before it
//! gets its name.

use std::collections::{HashMap, HashSet};
use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use anyhow::{Context, ensure};
use bytes::Bytes;
use cratekeeper_base::with_causes;
use cratekeeper_client::backup_api::BackupApi;
use cratekeeper_client::{in_time, status};
use cratekeeper_domain::words::counted;
use cratekeeper_domain::{Checksum, ContentDigest, ObjectId, format_size};
use cratekeeper_formats::image::hash::ContentHasher;
use cratekeeper_store::spool::Spool;
use cratekeeper_store::{ChunkStream, Source, Store, StoreError};
use futures::{StreamExt, TryStreamExt, stream};
use http::StatusCode;
use reqwest::Response;

use crate::tarballs::{LackingTarball, NeededTarball, Place, lacking};

/// Maximum number of packages that are copied at the same time. Clients of the registry need the disks, too.
const COPIES_MAX: usize = 4;
/// How often a transfer is tried. It can break off because of the network, or because the bytes in the store are corrupt.
const TRANSFERS_MAX: usize = 3;
/// Estimates the space that a mirrored crate needs.
const USUAL_CRATE_BYTES: u64 = 256 * 1024;
const LEFTOVER_AGE: Duration = Duration::from_secs(24 * 60 * 60);

/// Where packages are read.
pub(crate) enum Origin {
    Store(Box<Store>),
    Api(BackupApi),
}

/// What copies may use of the disks.
#[derive(Debug, Clone)]
pub struct CopySpace {
    /// Directory for temporary files on their way to a bucket.
    pub spool: PathBuf,
    /// Space that stays free at the destination, in bytes.
    pub reserve_bytes: u64,
}

/// How much has been copied so far. Bytes count while they arrive, because one file can take minutes.
#[derive(Debug, Default)]
pub struct CopyProgress {
    files: AtomicU64,
    bytes: AtomicU64,
}

impl CopyProgress {
    pub(crate) fn add_file(&self) {
        self.files.fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn add_bytes(&self, bytes: u64) {
        self.bytes.fetch_add(bytes, Ordering::Relaxed);
    }
}

impl fmt::Display for CopyProgress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [files, bytes] = [&self.files, &self.bytes].map(|it| it.load(Ordering::Relaxed));
        write!(f, "{} and {} copied", counted(files, "file"), format_size(bytes))
    }
}

pub(crate) struct Copies {
    from: Origin,
    to: Store,
    space: CopySpace,
    pub(crate) progress: Arc<CopyProgress>,
}

/// What became of some packages.
#[derive(Debug, Default)]
pub(crate) struct CopyOutcome {
    pub(crate) packages: u64,
    pub(crate) bytes: u64,
    /// What the origin does not have, or only with other bytes. Public files are left out.
    pub(crate) lacking: Vec<LackingTarball>,
}

/// Why a package was not copied.
enum Failed {
    /// The origin does not have it.
    Absent,
    /// The bytes there are not those that were published, or cannot be read completely.
    Corrupt,
    Other(anyhow::Error),
}

impl From<StoreError> for Failed {
    fn from(error: StoreError) -> Failed {
        match error {
            StoreError::Absent(_) => Failed::Absent,
            StoreError::Corrupt(_) => Failed::Corrupt,
            error => Failed::Other(error.into()),
        }
    }
}

impl Copies {
    pub(crate) async fn new(from: Origin, to: Store, space: &CopySpace) -> anyhow::Result<Copies> {
        let mut space = space.clone();
        // Then the disk of the destination is the only one that needs free space.
        space.spool = to.incoming().unwrap_or(space.spool);
        let created = tokio::fs::create_dir_all(&space.spool).await;
        created.with_context(|| format!("cannot create {}", space.spool.display()))?;
        Ok(Copies { from, to, space, progress: Arc::default() })
    }

    /// Copies what the destination does not have yet. Packages can share a file or a layer, which is then copied once.
    pub(crate) async fn copy(&self, needed: Vec<NeededTarball>) -> anyhow::Result<CopyOutcome> {
        self.replace(lacking(&self.to, needed).await?).await
    }

    /// Like [`Copies::copy`], but also reads what the destination has, and replaces what is corrupt or unreadable.
    pub(crate) async fn repair(
        &self,
        mut needed: Vec<NeededTarball>,
    ) -> anyhow::Result<CopyOutcome> {
        let mut lost = lacking(&self.to, needed.clone()).await?;
        let mut places: HashSet<Place> = lost.iter().map(|(file, _)| file.place).collect();
        needed.retain(|file| places.insert(file.place));

        let reads = stream::iter(needed).map(|file| async move {
            let (read, bytes) = (is_intact(&self.to, &file).await, file.bytes);
            (!matches!(read, Ok(true))).then_some((file, bytes))
        });
        let corrupt: Vec<_> = reads.buffered(COPIES_MAX).collect().await;
        lost.extend(corrupt.into_iter().flatten());
        self.replace(lost).await
    }

    async fn replace(&self, lacking: Vec<LackingTarball>) -> anyhow::Result<CopyOutcome> {
        let mut places = HashSet::new();
        let absent = lacking.iter().map(|(needed, _)| needed);
        let distinct = absent.filter(|needed| places.insert(needed.place));
        let once: Vec<NeededTarball> = distinct.cloned().collect();
        let sizes = once.iter().map(|it| it.bytes.unwrap_or(USUAL_CRATE_BYTES));
        let total = sizes.sum();
        self.must_fit(total).await?;
        let copies = stream::iter(once).map(async |needed| {
            let copied = Box::pin(self.copy_one(&needed)).await;
            (needed, copied)
        });
        let mut copies = copies.buffer_unordered(COPIES_MAX);
        let (mut all, mut failed) = (CopyOutcome::default(), HashMap::new());
        while let Some((needed, copied)) = copies.next().await {
            match copied {
                Ok(bytes) => {
                    self.progress.add_file();
                    all.packages += 1;
                    all.bytes += bytes;
                }
                Err(Failed::Absent) => {
                    failed.insert(needed.place, None);
                }
                Err(Failed::Corrupt) => {
                    failed.insert(needed.place, needed.bytes);
                }
                Err(Failed::Other(error)) => {
                    return Err(error.context(format!("cannot copy {}", needed.describe())));
                }
            }
        }
        let lost = lacking.into_iter().filter_map(|(needed, _)| {
            let found = *failed.get(&needed.place)?;
            (!needed.is_public).then_some((needed, found))
        });
        all.lacking = lost.collect();
        Ok(all)
    }

    /// Removes what interrupted copies have left behind for a day. Not every bucket allows that, and it only costs space.
    pub(crate) async fn remove_leftovers(&self) {
        if let Err(error) = self.to.end_old_uploads(LEFTOVER_AGE).await {
            tracing::debug!(error = %with_causes(&error), "cannot remove unfinished copies of packages");
        }
    }

    /// Fails before the disk is full. The registry itself may need it, too.
    pub(crate) async fn must_fit(&self, bytes: u64) -> anyhow::Result<()> {
        let free = self.to.free_bytes().await.context("look for free space")?;
        let reserve = self.space.reserve_bytes;
        ensure!(
            bytes == 0 || free.is_none_or(|free| bytes.saturating_add(reserve) <= free),
            "not enough free space in {}: the next packages need {}, and {} must stay free, but there are only {}. Free some space, or use another location",
            self.to.describe(),
            format_size(bytes),
            format_size(reserve),
            format_size(free.unwrap_or_default())
        );
        Ok(())
    }

    /// Returns the size of the copy.
    async fn copy_one(&self, needed: &NeededTarball) -> Result<u64, Failed> {
        // A bucket may lack a mirrored crate. Reading it would fire the alert about lost files.
        if let (Origin::Store(store), Place::Tarball(checksum)) = (&self.from, &needed.place)
            && needed.is_public
            && !store.is_directory()
            && matches!(store.contains(checksum).await, Ok(false))
        {
            return Err(Failed::Absent);
        }

        let mut transfers = 1;
        let copied = loop {
            let copied = match needed.place {
                Place::Tarball(checksum) => self.copy_tarball(checksum).await,
                Place::Object(object, digest) => {
                    let bytes = needed.bytes.unwrap_or(0);
                    self.copy_object(object, digest, bytes).await.map(|()| bytes)
                }
            };
            if transfers == TRANSFERS_MAX || matches!(copied, Ok(_) | Err(Failed::Absent)) {
                break copied;
            }
            transfers += 1;
        };
        if matches!(copied, Err(Failed::Other(_))) && self.cannot_read(needed).await {
            return Err(Failed::Corrupt);
        }
        copied
    }

    /// Returns whether only this package cannot be read. A bad sector must not prevent all backups.
    async fn cannot_read(&self, needed: &NeededTarball) -> bool {
        let Origin::Store(store) = &self.from else {
            return false;
        };
        store.must_not_differ().await.is_ok()
            && store.check().await.is_ok()
            && !matches!(is_intact(store, needed).await, Ok(true))
    }

    async fn copy_tarball(&self, checksum: Checksum) -> Result<u64, Failed> {
        let mut pieces = match &self.from {
            Origin::Store(store) if store.is_directory() => {
                let file = store.file(&checksum).await?.ok_or(Failed::Absent)?;
                let bytes = store.size(&checksum).await?.ok_or(Failed::Absent)?;
                self.progress.add_bytes(bytes);
                return self.put(checksum, file, bytes).await;
            }
            Origin::Store(store) => Pieces::Store(store.read(&checksum).await?.1),
            Origin::Api(api) => Pieces::request(api, &checksum.to_string()).await?,
        };
        let failed = |error: std::io::Error| {
            let directory = self.space.spool.display();
            let context = format!("cannot write a temporary file in {directory}");
            Failed::Other(anyhow::Error::new(error).context(context))
        };
        let mut spool = Spool::new(&self.space.spool);
        while let Some(piece) = pieces.next().await? {
            self.progress.add_bytes(piece.len() as u64);
            spool.write(&piece).await.map_err(failed)?;
        }
        let spooled = spool.finish().await.map_err(failed)?;
        self.put(checksum, spooled.source.clone(), spooled.bytes).await
    }

    async fn put(&self, checksum: Checksum, source: Source, bytes: u64) -> Result<u64, Failed> {
        self.to.put(&checksum, source, bytes).await?;
        Ok(bytes)
    }

    async fn copy_object(
        &self,
        object: ObjectId,
        digest: ContentDigest,
        bytes: u64,
    ) -> Result<(), Failed> {
        let mut pieces = match &self.from {
            Origin::Store(store) => {
                Pieces::Store(store.read_object(&object, 0..bytes, None).await?)
            }
            Origin::Api(api) => Pieces::request(api, &object.to_string()).await?,
        };
        let mut writer = self.to.copy_object(object, &self.space.spool).await?;
        let mut hasher = ContentHasher::like(&digest);
        while let Some(piece) = pieces.next().await? {
            hasher.update(&piece);
            self.progress.add_bytes(piece.len() as u64);
            writer.write(piece).await?;
        }
        if hasher.finish() != digest {
            return Err(Failed::Corrupt);
        }
        writer.finish(digest.checksum()).await?;
        Ok(())
    }
}

/// A package that arrives in pieces.
enum Pieces {
    Store(ChunkStream),
    Api(Box<Response>),
}

impl Pieces {
    async fn request(api: &BackupApi, id: &str) -> Result<Pieces, Failed> {
        match api.package(id).await {
            Ok(Some(response)) => Ok(Pieces::Api(Box::new(response))),
            Ok(None) => Err(Failed::Absent),
            Err(error) if status(&error) == Some(StatusCode::INTERNAL_SERVER_ERROR) => {
                Err(Failed::Corrupt)
            }
            Err(error) => Err(Failed::Other(error)),
        }
    }

    async fn next(&mut self) -> Result<Option<Bytes>, Failed> {
        match self {
            Pieces::Store(stream) => Ok(stream.try_next().await?),
            // The body of a corrupt file ends early, but without an error.
            Pieces::Api(response) => {
                let piece = in_time(response.chunk()).await.map_err(Failed::Other)?;
                piece.context("the transfer broke off").map_err(Failed::Other)
            }
        }
    }
}

/// Reads a package completely. Returns whether its bytes are those that were published.
pub(crate) async fn is_intact(store: &Store, needed: &NeededTarball) -> Result<bool, StoreError> {
    let read = async {
        match needed.place {
            Place::Tarball(checksum) => {
                let (_, mut pieces) = store.read(&checksum).await?;
                while pieces.try_next().await?.is_some() {}
                Ok(true)
            }
            Place::Object(object, digest) => {
                let whole = 0..needed.bytes.unwrap_or(0);
                let mut pieces = store.read_object(&object, whole, None).await?;
                let mut hasher = ContentHasher::like(&digest);
                while let Some(piece) = pieces.try_next().await? {
                    hasher.update(&piece);
                }
                Ok(hasher.finish() == digest)
            }
        }
    };
    match read.await {
        Err(StoreError::Corrupt(_)) => Ok(false),
        read => read,
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use cratekeeper_store::Restriction;

    use super::*;

    /// Creates a store with these tarballs.
    async fn store(directory: &Path, tarballs: &[&'static [u8]]) -> Store {
        let store = Store::disk(directory.to_owned()).await;
        store.claim("tests").await.expect("it is empty");
        for tarball in tarballs {
            let (checksum, bytes) = (Checksum::of(tarball), tarball.len() as u64);
            let stored = store.put(&checksum, Bytes::from_static(tarball), bytes);
            stored.await.expect("it is writable");
        }
        store
    }

    async fn copies(from: &Store, to: &Store, reserve_bytes: u64) -> Copies {
        let space = CopySpace { spool: PathBuf::new(), reserve_bytes };
        let origin = Origin::Store(Box::new(from.clone()));
        let copies = Copies::new(origin, to.clone(), &space).await;
        copies.expect("the destination is writable")
    }

    #[tokio::test]
    async fn each_package_is_copied_once_or_named() {
        let directory = tempfile::tempdir().expect("a directory");
        let from = store(&directory.path().join("from"), &[b"intact", b"corrupt"]).await;
        let to = store(&directory.path().join("to"), &[]).await;
        let corrupt = from.file(&Checksum::of(b"corrupt")).await;
        let Ok(Some(Source::File(file))) = corrupt else {
            panic!("it was stored in a directory");
        };
        std::fs::write(file, b"CORRUPT").expect("it is writable");

        let all = [("a", &b"intact"[..]), ("b", b"intact"), ("c", b"corrupt"), ("d", b"absent")];
        let needed = all.map(|(name, bytes)| NeededTarball::by_crate(name, bytes));
        let copies = copies(&from, &to, 0).await;
        let copied = copies.copy(needed.to_vec()).await.expect("it continues");
        assert_eq!((copied.packages, copied.bytes), (1, 6));
        let lacking = copied.lacking.iter();
        let lacking: Vec<_> = lacking.map(|(it, found)| (it.describe(), *found)).collect();
        let expected = [("c 1.0.0".to_owned(), Some(7)), ("d 1.0.0".to_owned(), None)];
        assert_eq!(lacking, expected);
        let again = copies.copy(needed[..2].to_vec()).await;
        assert_eq!(again.expect("they are there").packages, 0);
    }

    #[tokio::test]
    async fn a_store_that_differs_reports_no_package_as_lost() {
        let directory = tempfile::tempdir().expect("a directory");
        let from = store(&directory.path().join("from"), &[]).await;
        let to = store(&directory.path().join("to"), &[]).await;
        from.restrict(Some(Restriction::Different("node 1 uses another store".to_owned())));

        let needed = vec![NeededTarball::by_crate("a", b"only in the other store")];
        let refused = copies(&from, &to, 0).await.copy(needed).await.expect_err("a failure");
        let reason = format!("{refused:#}");
        assert!(reason.contains("node 1 uses another store"), "{reason}");
    }

    #[tokio::test]
    async fn copies_leave_free_space() {
        let directory = tempfile::tempdir().expect("a directory");
        let from = store(&directory.path().join("from"), &[b"tarball"]).await;
        let to = store(&directory.path().join("to"), &[]).await;
        let copies = copies(&from, &to, u64::MAX).await;
        let needed = vec![NeededTarball::by_crate("a", b"tarball")];
        let refused = copies.copy(needed).await.expect_err("a full disk");
        let reason = refused.to_string();
        assert!(reason.contains("not enough free space"), "{reason}");
        copies.copy(Vec::new()).await.expect("nothing needs space");
    }
}
