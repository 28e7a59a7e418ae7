//! Tests of a store in a directory: its files by checksum, its claim and its problems. `tests/it/tarballs_on_s3.rs` tests buckets.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use bytes::Bytes;
use cratekeeper_base::with_causes;
use cratekeeper_domain::Checksum;
use futures::{TryStreamExt, poll};
use tempfile::TempDir;
use tokio::task::yield_now;
use uuid::Uuid;

use crate::disk::INCOMING;
use crate::disk::reading::TURN_BYTES;
use crate::layout::CLAIM;
use crate::leftovers::{LEFTOVER_AGE, UNFINISHED};
use crate::verified::CHUNK_BYTES;
use crate::{CachedStore, Download, MemoryUse, Restriction, Source, Store, StoreError};

async fn new_store() -> (TempDir, Store) {
    let directory = TempDir::new().unwrap();
    let store = Store::disk(directory.path().join("tarballs")).await;
    (directory, store)
}

/// Creates a file with these bytes outside of the store.
fn upload(directory: &TempDir, bytes: &[u8]) -> PathBuf {
    let path = directory.path().join(Uuid::new_v4().to_string());
    fs::write(&path, bytes).unwrap();
    path
}

async fn put(directory: &TempDir, store: &Store, bytes: &[u8]) -> Checksum {
    let checksum = Checksum::of(bytes);
    store.claim("tests").await.unwrap();
    let file = upload(directory, bytes);
    let put = store.put(&checksum, &file, bytes.len() as u64).await;
    put.unwrap();
    checksum
}

async fn read(store: &Store, checksum: &Checksum) -> Result<Vec<u8>, StoreError> {
    let (bytes, stream) = store.read(checksum).await?;
    let chunks: Vec<_> = stream.try_collect().await?;
    let read = chunks.concat();
    assert_eq!(read.len() as u64, bytes);
    Ok(read)
}

async fn find(store: &Store, checksum: &Checksum) -> Result<Option<Download>, StoreError> {
    let cached = CachedStore::new(store.clone(), None);
    cached.find(checksum, MemoryUse::Bypassed).await
}

fn path_of(directory: &TempDir, checksum: &Checksum) -> PathBuf {
    let name = checksum.to_string();
    directory.path().join("tarballs").join(&name[..2]).join(format!("{name}.crate"))
}

/// Counts the files that are neither tarballs nor the claim.
fn unfinished(directory: &Path) -> usize {
    let entries = fs::read_dir(directory).unwrap().map(Result::unwrap);
    let unfinished = entries.map(|entry| match entry.path() {
        path if path.is_dir() => unfinished(&path),
        path => usize::from(!path.ends_with(CLAIM) && path.extension().is_none()),
    });
    unfinished.sum()
}

#[tokio::test]
async fn a_large_download_lets_other_tasks_run() {
    let (directory, store) = new_store().await;
    let checksum = put(&directory, &store, &vec![1; 8 * TURN_BYTES]).await;
    let Ok(Some(Download::Stream { stream, .. })) = find(&store, &checksum).await else {
        panic!("the tarball exists");
    };
    let turns = Arc::new(AtomicUsize::new(0));
    let counted = turns.clone();
    let other = tokio::spawn(async move {
        loop {
            counted.fetch_add(1, Ordering::SeqCst);
            yield_now().await;
        }
    });
    let chunks: Vec<_> = stream.try_collect().await.unwrap();
    other.abort();
    assert_eq!(chunks.concat().len(), 8 * TURN_BYTES);
    assert!(turns.load(Ordering::SeqCst) >= 8, "{turns:?}");
}

#[tokio::test]
async fn a_tarball_can_be_stored_twice_and_read() {
    let (directory, store) = new_store().await;
    for bytes in [vec![], b"small".to_vec(), vec![3; 5 * CHUNK_BYTES + 17]] {
        for _ in 0..2 {
            let checksum = put(&directory, &store, &bytes).await;
            assert_eq!(read(&store, &checksum).await.unwrap(), bytes);
            assert!(store.contains(&checksum).await.unwrap());
            assert!(find(&store, &checksum).await.unwrap().is_some());
        }
    }
    assert_eq!(unfinished(&directory.path().join("tarballs")), 0);
    store.check().await.unwrap();
}

#[tokio::test]
async fn tarballs_of_older_releases_stay_where_they_are() {
    let (directory, store) = new_store().await;
    let checksum = Checksum::of(b"older");
    let name = checksum.to_string();
    let inner = directory.path().join("tarballs").join(&name[..2]).join(&name[2..4]);
    fs::create_dir_all(&inner).unwrap();
    fs::write(inner.join(format!("{name}.crate")), b"older").unwrap();
    assert_eq!(read(&store, &checksum).await.unwrap(), b"older");
    assert_eq!(store.size(&checksum).await.unwrap(), Some(5));

    put(&directory, &store, b"older").await;
    assert!(!path_of(&directory, &checksum).exists(), "stored twice");
}

#[tokio::test]
async fn concurrent_uploads_of_the_same_tarball_succeed() {
    let (directory, store) = new_store().await;
    let bytes = vec![9; 2 * CHUNK_BYTES];
    let puts = (0..8).map(|_| put(&directory, &store, &bytes));
    let checksums = futures::future::join_all(puts).await;
    assert_eq!(read(&store, &checksums[0]).await.unwrap(), bytes);
    assert_eq!(unfinished(&directory.path().join("tarballs")), 0);
}

#[tokio::test]
async fn an_unmounted_share_never_means_a_missing_tarball() {
    let (directory, store) = new_store().await;
    let checksum = Checksum::of(b"never");
    let absent = read(&store, &checksum).await;
    assert!(matches!(absent, Err(StoreError::Absent(_))));
    assert!(!store.contains(&checksum).await.unwrap());
    assert!(find(&store, &checksum).await.unwrap().is_none());

    fs::remove_dir(directory.path().join("tarballs").join(INCOMING)).unwrap();
    let away = read(&store, &checksum).await;
    assert!(matches!(away, Err(StoreError::Unavailable(_))));
    assert!(store.contains(&checksum).await.is_err());
    assert!(find(&store, &checksum).await.is_err());
    assert!(store.claimed_by().await.is_err());
    assert!(store.check().await.is_err());
    let file = upload(&directory, b"never");
    assert!(store.put(&checksum, &file, 5).await.is_err());
}

#[tokio::test]
async fn a_tarball_with_the_wrong_checksum_is_not_stored() {
    let (directory, store) = new_store().await;
    store.claim("tests").await.unwrap();
    let file = upload(&directory, b"honest");
    let honest = Checksum::of(b"honest");
    for source in [Source::from(&file), Bytes::from_static(b"honest").into()] {
        for (checksum, bytes) in [(Checksum::of(b"other"), 6), (honest, 5), (honest, 7)] {
            let refused = store.put(&checksum, source.clone(), bytes).await;
            assert!(matches!(refused, Err(StoreError::Corrupt(_))));
            assert!(!path_of(&directory, &checksum).exists());
        }
    }
    assert_eq!(unfinished(&directory.path().join("tarballs")), 0);
}

#[tokio::test]
async fn a_corrupt_tarball_is_detected_and_can_be_replaced() {
    let (directory, store) = new_store().await;
    let bytes = vec![5; 3 * CHUNK_BYTES];
    let checksum = put(&directory, &store, &bytes).await;
    let path = path_of(&directory, &checksum);
    let mut flipped = bytes.clone();
    flipped[CHUNK_BYTES] = 6;
    let longer = [&bytes[..], b"more"].concat();
    for damaged in [&flipped[..], &bytes[..100], &[], &longer] {
        fs::write(&path, damaged).unwrap();
        let noticed = read(&store, &checksum).await;
        assert!(matches!(noticed, Err(StoreError::Corrupt(_))));
        put(&directory, &store, &bytes).await;
        assert_eq!(read(&store, &checksum).await.unwrap(), bytes);
    }
}

#[tokio::test]
async fn a_store_is_read_only_after_a_failed_fsync() {
    let (directory, store) = new_store().await;
    let checksum = put(&directory, &store, b"before").await;
    let Store::Disk(disk) = &store else {
        panic!("a disk was opened");
    };
    disk.fsync_failed.store(true, Ordering::SeqCst);
    assert_eq!(read(&store, &checksum).await.unwrap(), b"before");
    assert!(store.check().await.is_err());
    let file = upload(&directory, b"before");
    let refused = store.put(&checksum, &file, 6).await;
    assert!(matches!(refused, Err(StoreError::Unavailable(_))));
}

#[tokio::test]
async fn a_share_that_is_mounted_later_can_be_used_without_a_restart() {
    let directory = TempDir::new().unwrap();
    let share = directory.path().join("share");
    let link = directory.path().join("link");
    std::os::unix::fs::symlink(&share, &link).unwrap();
    let store = Store::disk(link.join("tarballs")).await;
    let away = store.claim("tests").await.unwrap_err();
    let cause = with_causes(&away);
    assert!(cause.contains("is a link to a directory that"), "{cause}");
    fs::create_dir(share).unwrap();
    put(&directory, &store, b"at last").await;
}

#[tokio::test]
async fn a_store_that_is_not_shared_accepts_no_tarballs() {
    let (directory, store) = new_store().await;
    put(&directory, &store, b"before").await;
    let why = "node 1 uses another store".to_owned();
    store.restrict(Some(Restriction::Different(why.clone())));
    let refused = store.must_be_shared(Duration::ZERO).await;
    assert!(matches!(refused, Err(StoreError::NotShared(it)) if it == why));
    assert_eq!(store.why_not_writable(), Some(why));
}

#[tokio::test]
async fn a_store_that_differs_reports_no_tarball_as_missing() {
    let (directory, store) = new_store().await;
    put(&directory, &store, b"before").await;
    let later = Checksum::of(b"later");

    store.restrict(Some(Restriction::NotCompared("just started".to_owned())));
    let mut early = pin!(store.must_not_differ());
    assert!(poll!(early.as_mut()).is_pending());
    store.restrict(Some(Restriction::Unclear("there is no leader".to_owned())));
    early.await.unwrap();
    assert!(!store.contains(&later).await.unwrap());

    store.restrict(Some(Restriction::Different("node 1 uses another store".to_owned())));
    assert!(store.contains(&Checksum::of(b"before")).await.unwrap());
    for refused in [
        store.contains(&later).await.map(drop),
        store.read(&later).await.map(drop),
        store.file(&later).await.map(drop),
        store.read_if_present(&later).await.map(drop),
    ] {
        assert!(matches!(refused, Err(StoreError::NotShared(_))));
    }
}

#[tokio::test]
async fn uploads_wait_until_the_store_is_compared() {
    let (directory, store) = new_store().await;
    put(&directory, &store, b"before").await;
    store.restrict(Some(Restriction::NotCompared("just started".to_owned())));
    let file = upload(&directory, b"early");
    let checksum = Checksum::of(b"early");
    let mut early = pin!(store.put(&checksum, &file, 5));
    assert!(poll!(early.as_mut()).is_pending());
    store.restrict(None);
    early.await.unwrap();
    assert_eq!(store.troubles(), None);
}

#[tokio::test]
async fn a_restore_uses_a_store_that_was_not_compared() {
    let (directory, store) = new_store().await;
    put(&directory, &store, b"before").await;
    store.restrict(Some(Restriction::NotCompared("just started".to_owned())));
    let checksum = put(&directory, &store.for_restore(), b"restored").await;
    assert_eq!(read(&store, &checksum).await.unwrap(), b"restored");
    assert!(store.why_not_writable().is_some());
    assert!(store.free_bytes().await.unwrap() > Some(0));
}

#[tokio::test]
async fn a_failed_write_is_reported_until_one_succeeds() {
    let (directory, store) = new_store().await;
    put(&directory, &store, b"before").await;
    let root = directory.path().join("tarballs");
    let aside = directory.path().join("aside");
    fs::rename(&root, &aside).unwrap();
    let file = upload(&directory, b"after");
    let checksum = Checksum::of(b"after");
    assert!(store.put(&checksum, &file, 5).await.is_err());
    store.test_write().await;
    let why = store.why_not_writable().unwrap();
    assert!(why.contains("is the volume mounted?"), "{why}");
    fs::rename(&aside, &root).unwrap();
    store.test_write().await;
    assert_eq!(store.why_not_writable(), None);
}

#[tokio::test]
async fn old_unfinished_uploads_are_removed() {
    let (directory, store) = new_store().await;
    let checksum = put(&directory, &store, b"stored").await;
    drop(store);
    let root = directory.path().join("tarballs");
    let tarball = path_of(&directory, &checksum);
    for place in [root.join(INCOMING), tarball.parent().unwrap().to_owned()] {
        let [old, young] = ["old", "young"].map(|it| place.join(format!("{UNFINISHED}{it}")));
        fs::write(&young, b"another node is writing this").unwrap();
        let file = File::create(&old).unwrap();
        let long_ago = std::time::SystemTime::now() - 2 * LEFTOVER_AGE;
        file.set_modified(long_ago).unwrap();
        let again = Store::disk(root.clone()).await;
        put(&directory, &again, b"stored").await;
        assert!(young.exists() && !old.exists());
    }
}

#[tokio::test]
async fn a_store_belongs_to_the_first_cluster() {
    let (directory, store) = new_store().await;
    assert_eq!(store.claimed_by().await.unwrap(), None);
    assert_eq!(store.claim("first").await.unwrap(), "first");
    assert_eq!(store.claim("first").await.unwrap(), "first");
    let root = directory.path().join("tarballs");
    let shared = Store::disk(root.clone()).await;
    assert_eq!(shared.claim("second").await.unwrap(), "first");
    assert_eq!(shared.claimed_by().await.unwrap().as_deref(), Some("first"));

    fs::write(root.join(CLAIM), b"fir").unwrap();
    assert!(shared.claimed_by().await.is_err());
    assert!(shared.claim("second").await.is_err());
}
