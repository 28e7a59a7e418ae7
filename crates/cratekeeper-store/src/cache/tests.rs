//! Tests of the disk cache in front of a real S3 server. Their clock is paused, so waiting costs no time.

mod prefetch;

use std::fs::{self, File};
use std::io::ErrorKind;
use std::ops::Range;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use bytes::Bytes;
use cratekeeper_domain::Checksum;
use futures::TryStreamExt;
use futures::future::join_all;
use tempfile::TempDir;
use tokio::sync::Notify;
use tokio::time::sleep;
use uuid::Uuid;

use super::blocks::{BLOCK_BYTES, CRC_BYTES, space_for};
use super::fill::PAUSE;
use super::{DiskCache, STALL_PAUSE};
use crate::faulty_s3::{Call, Fault, FaultyS3};
use crate::layout::{OBJECTS, name_of};
use crate::{CachedStore, ChunkStream, FileKey, MemoryUse, StoreError, StoredFile, new_object_id};

const BLOCK: usize = BLOCK_BYTES as usize;
const LARGE: usize = 3 * BLOCK + 1000;
const LIMIT: u64 = 64 * BLOCK_BYTES;
/// A copy of this size occupies one block of the disk.
const SMALL: usize = 4000;
const SMALL_SPACE: u64 = 4096;

struct Tested {
    s3: Arc<FaultyS3>,
    volume: TempDir,
    store: CachedStore,
}

impl Tested {
    async fn new(limit_bytes: u64) -> Tested {
        let (s3, volume) = (FaultyS3::start(), TempDir::new().unwrap());
        let store = CachedStore::new(s3.store(None), None);
        let mut tested = Tested { s3, volume, store };
        tested.restart(limit_bytes);
        tested.cache().loaded().await;
        tested
    }

    fn restart(&mut self, limit_bytes: u64) {
        let cache = DiskCache::open(self.root(), limit_bytes);
        self.store = CachedStore::new(self.s3.store(None), Some(cache));
    }

    fn root(&self) -> PathBuf {
        self.volume.path().join("cache")
    }

    fn cache(&self) -> &DiskCache {
        self.store.disk_cache().unwrap()
    }

    fn object(&self, content: &[u8]) -> StoredFile {
        let bytes = content.len() as u64;
        let file = StoredFile::in_object(Checksum::of(content), new_object_id(), bytes);
        self.overwrite(file, content);
        file
    }

    fn krate(&self, content: &[u8]) -> StoredFile {
        let file = Checksum::of(content).into();
        self.overwrite(file, content);
        file
    }

    fn overwrite(&self, file: StoredFile, content: &[u8]) {
        let name = match file.object() {
            Some(object) => format!("{OBJECTS}/{}", name_of(&object)),
            None => format!("{:02x}/{}.crate", file.checksum.0[0], file.checksum),
        };
        write(&self.s3.directory().join(name), content);
    }

    async fn open(&self, file: StoredFile) -> ChunkStream {
        self.store.read_cached(file, None).await.unwrap().1
    }

    async fn read(&self, file: StoredFile) -> Vec<u8> {
        collect(self.open(file).await).await
    }

    async fn read_range(&self, file: StoredFile, range: Range<usize>) -> Vec<u8> {
        let part = Some(range.start as u64..range.end as u64);
        collect(self.store.read_cached(file, part).await.unwrap().1).await
    }

    /// Returns small files that were each read this often.
    async fn read_small(&self, seeds: Range<u64>, times: usize) -> Vec<StoredFile> {
        let files: Vec<_> = seeds.map(|it| self.object(&noise(it, SMALL))).collect();
        for file in &files {
            for _ in 0..times {
                self.read(*file).await;
            }
        }
        files
    }

    /// Begins a download whose fill waits for the bucket after two blocks. Returns its first chunk, the rest, and what continues the fill.
    async fn begin(&self, file: StoredFile) -> (Bytes, ChunkStream, Arc<Notify>) {
        let resume = Arc::<Notify>::default();
        let pause = Fault::PausesAfter(3 * BLOCK - 1, Arc::clone(&resume));
        self.s3.fail(Call::Other, pause);
        let mut stream = self.open(file).await;
        (stream.try_next().await.unwrap().unwrap(), stream, resume)
    }

    fn requests(&self) -> usize {
        self.s3.seen().len()
    }

    fn has(&self, file: StoredFile) -> bool {
        self.store.cached_bytes(file).is_some()
    }

    fn copy(&self, file: StoredFile) -> PathBuf {
        self.cache().0.directory.copy(&file.checksum)
    }

    fn files(&self) -> usize {
        let folders = fs::read_dir(self.root()).into_iter().flatten();
        let files = folders.map(|it| fs::read_dir(it.unwrap().path()).map_or(1, Iterator::count));
        files.sum()
    }

    fn assert_empty(&self) {
        assert_eq!((self.files(), self.cache().used_bytes()), (0, 0));
    }
}

fn write(path: &Path, content: &[u8]) {
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(path, content).unwrap();
}

/// Returns numbers that depend only on the seed.
fn numbers(mut seed: u64) -> impl FnMut() -> usize {
    move || {
        seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (seed >> 33) as usize
    }
}

fn noise(seed: u64, bytes: usize) -> Vec<u8> {
    let mut next = numbers(seed);
    (0..bytes).map(|_| next() as u8).collect()
}

async fn collect(stream: ChunkStream) -> Vec<u8> {
    stream.try_collect::<Vec<_>>().await.unwrap().concat()
}

/// Returns how many bytes the stream has before it reports corruption.
async fn bytes_before_corruption(mut stream: ChunkStream) -> usize {
    let mut bytes = 0;
    loop {
        match stream.try_next().await {
            Ok(Some(chunk)) => bytes += chunk.len(),
            Err(StoreError::Corrupt(_)) => return bytes,
            other => panic!("the stream ends with {other:?}"),
        }
    }
}

/// The paused clock only moves when nothing else is left to do.
async fn idle() {
    sleep(Duration::from_millis(1)).await;
}

#[tokio::test(start_paused = true)]
async fn all_downloads_of_a_file_share_one_request() {
    let tested = Tested::new(LIMIT).await;
    for bytes in [1, BLOCK - 1, BLOCK, BLOCK + 1, LARGE] {
        let (first, second) = (noise(1, bytes), noise(2, bytes));
        for (file, content) in [(tested.object(&first), first), (tested.krate(&second), second)] {
            let before = tested.requests();
            let reads = join_all((0..8).map(|_| tested.read(file))).await;
            assert!(reads.iter().all(|read| *read == content), "{bytes} bytes");
            assert_eq!(tested.store.cached_bytes(file), Some(bytes as u64));
            assert!(tested.read(file).await == content, "{bytes} bytes");
            assert_eq!(tested.requests(), before + 1, "{bytes} bytes");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_fill_outlives_its_client_and_writes_a_private_copy() {
    let tested = Tested::new(LIMIT).await;
    let file = tested.object(&noise(1, LARGE));
    drop(tested.open(file).await);
    idle().await;

    assert!(tested.has(file));
    assert_eq!(tested.cache().used_bytes(), space_for(LARGE as u64));
    let mode = |path: &Path| path.metadata().unwrap().permissions().mode() & 0o777;
    let copy = tested.copy(file);
    let modes = [&copy, copy.parent().unwrap(), &tested.root()].map(mode);
    assert_eq!(modes, [0o600, 0o700, 0o700]);
}

#[tokio::test(start_paused = true)]
async fn a_range_uses_a_copy_but_never_writes_one() {
    let tested = Tested::new(LIMIT).await;
    let ranges = [0..1, 5..BLOCK, BLOCK - 1..2 * BLOCK + 1, BLOCK..LARGE, LARGE - 1..LARGE];
    let (first, second) = (noise(1, LARGE), noise(2, LARGE));
    for (file, content) in [(tested.object(&first), first), (tested.krate(&second), second)] {
        for has_copy in [false, true] {
            let before = tested.requests();
            for range in ranges.clone() {
                assert!(tested.read_range(file, range.clone()).await == content[range]);
            }
            assert_eq!(tested.requests() == before, has_copy);
            assert_eq!(tested.has(file), has_copy);
            tested.read(file).await;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn all_ranges_of_a_file_share_one_scan() {
    let (tested, content) = (Tested::new(0).await, noise(1, LARGE));
    let file = tested.object(&content);
    join_all((0..3).map(|_| tested.read_range(file, LARGE - 100..LARGE))).await;
    assert_eq!(tested.requests(), 1 + 3);

    tested.overwrite(file, &[b"wrong", &content[5..]].concat());
    tested.store.forget_scan(&file.checksum);
    assert!(tested.read_range(file, LARGE - 100..LARGE).await == content[LARGE - 100..]);
    assert_eq!(tested.requests(), 1 + 4);
}

#[tokio::test(start_paused = true)]
async fn a_range_fails_if_it_has_or_completes_corrupt_bytes() {
    for (range, is_scanned) in [(1..9, false), (1..9, true), (BLOCK_BYTES..LARGE as u64, false)] {
        let (tested, content) = (Tested::new(0).await, noise(1, LARGE));
        for file in [tested.object(&content), tested.krate(&content)] {
            tested.read_range(file, 0..1).await;
            if !is_scanned {
                tokio::time::advance(Duration::from_secs(301)).await;
                tested.store.forget_scan(&file.checksum);
            }
            tested.overwrite(file, &[b"wrong", &content[5..]].concat());

            let read = tested.store.read_cached(file, Some(range.clone())).await;
            assert!(matches!(read, Err(StoreError::Corrupt(_))), "{range:?}");
            assert!(
                tested
                    .store
                    .uncached()
                    .is_suspect(FileKey::Content(file.checksum), crate::Edition::default())
                    .await
                    .unwrap()
            );
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_client_gets_bytes_while_the_file_is_scanned() {
    let (tested, content) = (Tested::new(0).await, noise(1, LARGE));
    let (file, resume) = (tested.object(&content), Arc::<Notify>::default());
    tested.s3.fail(Call::Other, Fault::PausesAfter(BLOCK, Arc::clone(&resume)));

    let (_, mut part) = tested.store.read_cached(file, Some(7..10)).await.unwrap();
    for early in [7..8, 8..9, 9..9] {
        assert_eq!(part.try_next().await.unwrap().unwrap(), content[early]);
    }
    resume.notify_one();
    assert_eq!(collect(part).await, content[9..10]);
}

#[tokio::test(start_paused = true)]
async fn no_corruption_of_a_copy_ever_reaches_a_client() {
    let mut tested = Tested::new(LIMIT).await;
    let content = noise(1, 2 * BLOCK + 1000);
    let files = [tested.object(&content), tested.krate(&content)];
    tested.read(files[0]).await;
    let (path, stored_block) = (tested.copy(files[0]), BLOCK + CRC_BYTES as usize);
    let intact = fs::read(&path).unwrap();

    for seed in 0..64 {
        let mut next = numbers(seed);
        let mut corrupt = intact.clone();
        let anywhere = next() % corrupt.len();
        let near_a_border = (1 + next() % 2) * stored_block + next() % 12 - 6;
        let offset = [anywhere, near_a_border][next() % 2];
        match next() % 5 {
            0 => corrupt[offset] ^= 1 << (next() % 8),
            1 => corrupt[offset..].fill(0),
            2 => corrupt.truncate(offset),
            3 => corrupt.truncate(offset - offset % stored_block),
            _ => corrupt[..2 * stored_block].rotate_left(stored_block),
        }
        write(&path, &corrupt);
        if next().is_multiple_of(2) {
            tested.restart(LIMIT);
            tested.cache().loaded().await;
        }

        let file = files[next() % 2];
        if next().is_multiple_of(2) {
            let start = next() % content.len();
            let range = start..start + 1 + next() % (content.len() - start);
            let read = tested.read_range(file, range.clone()).await;
            assert!(read == content[range], "seed {seed}");
        }
        for _ in 0..2 {
            assert!(tested.read(file).await == content, "seed {seed}");
        }
        assert!(fs::read(&path).unwrap() == intact, "seed {seed}");
    }
}

#[tokio::test(start_paused = true)]
async fn swapped_and_deleted_copies_are_written_again() {
    let tested = Tested::new(LIMIT).await;
    let files = tested.read_small(0..2, 1).await;
    fs::rename(tested.copy(files[0]), tested.copy(files[1])).unwrap();

    for (seed, file) in (0..).zip(files) {
        assert!(tested.read(file).await == noise(seed, SMALL));
        assert!(tested.has(file));
    }
    assert_eq!(tested.cache().used_bytes(), 2 * SMALL_SPACE);
}

#[tokio::test(start_paused = true)]
async fn a_corrupt_object_is_never_delivered_completely_or_kept() {
    let tested = Tested::new(LIMIT).await;
    for bytes in [1000, BLOCK, LARGE] {
        let content = noise(1, bytes);
        let (corrupt, intact) = (tested.object(&content), tested.object(&content));
        tested.overwrite(corrupt, &noise(2, bytes));

        let read = async |_| bytes_before_corruption(tested.open(corrupt).await).await;
        let (sent, other) = tokio::join!(biased; join_all((0..3).map(read)), tested.read(intact));
        assert!(sent.iter().all(|sent| *sent < bytes));
        assert!(other == content);
        tested.assert_empty();
    }
}

#[tokio::test(start_paused = true)]
async fn failures_of_the_bucket_reach_the_caller_as_without_a_cache() {
    let tested = Tested::new(LIMIT).await;
    let absent = Checksum::of(b"absent");
    let read = |file| tested.store.read_cached(file, None);
    assert!(matches!(read(absent.into()).await, Err(StoreError::Absent(_))));
    assert_eq!(tested.requests(), 1);
    assert!(tested.store.find(&absent, MemoryUse::Bypassed).await.unwrap().is_none());

    let file = tested.object(b"content");
    tested.s3.fail(Call::Other, Fault::error(403, "AccessDenied"));
    assert!(matches!(read(file).await, Err(StoreError::Unavailable(_))));
    tested.overwrite(file, b"short");
    assert!(matches!(read(file).await, Err(StoreError::Corrupt(_))));
    tested.assert_empty();
}

#[tokio::test(start_paused = true)]
async fn a_cache_that_cannot_write_costs_no_requests_and_recovers() {
    let tested = Tested::new(LIMIT).await;
    write(&tested.root(), b"not a directory");
    let file = tested.object(b"content");
    for requests in 1..=2 {
        assert_eq!(tested.read(file).await, b"content");
        assert_eq!(tested.requests(), requests);
    }
    assert_eq!(tested.cache().used_bytes(), 0);

    fs::remove_file(tested.root()).unwrap();
    sleep(PAUSE).await;
    tested.read(file).await;
    assert!(tested.has(file));
}

#[tokio::test(start_paused = true)]
async fn downloads_avoid_a_disk_that_does_not_respond() {
    let tested = Tested::new(LIMIT).await;
    let (old, new) = (tested.object(b"old"), tested.object(b"new"));
    tested.read(old).await;
    let late = ErrorKind::TimedOut.into();
    tested.cache().note_failed_read(old.checksum, late).await;

    assert_eq!(tested.read(old).await, b"old");
    assert_eq!(tested.read(new).await, b"new");
    assert_eq!((tested.requests(), tested.has(new)), (3, false));

    sleep(STALL_PAUSE).await;
    assert_eq!(tested.read(old).await, b"old");
    assert_eq!(tested.requests(), 3);
}

#[tokio::test(start_paused = true)]
async fn a_download_continues_from_the_bucket_if_its_fill_fails() {
    let content = noise(1, LARGE);
    for cause in ["the disk", "a removal", "a stalled answer"] {
        let tested = Tested::new(LIMIT).await;
        let file = tested.object(&content);
        let (first, rest, resume) = tested.begin(file).await;
        if cause == "the disk" {
            fs::remove_dir_all(tested.root()).unwrap();
            resume.notify_one();
        } else if cause == "a removal" {
            assert_eq!(tested.cache().checksums().await, [file.checksum]);
            tested.cache().remove(vec![file.checksum]).await.unwrap();
            tested.assert_empty();
            resume.notify_one();
        }

        assert!([first.to_vec(), collect(rest).await].concat() == content, "{cause}");
        // The SDK measures stalls in real time. If it is first, the fill resumes.
        if cause != "a stalled answer" || !tested.has(file) {
            tested.assert_empty();
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_download_from_two_answers_is_verified_as_a_whole() {
    let (intact, mut corrupt) = (noise(1, LARGE), noise(1, LARGE));
    corrupt[0] ^= 1;
    for (earlier, later) in [(&corrupt, &intact), (&intact, &corrupt)] {
        let tested = Tested::new(LIMIT).await;
        let file = tested.object(&intact);
        tested.overwrite(file, earlier);
        let (first, rest, _) = tested.begin(file).await;
        tested.overwrite(file, later);
        tested.cache().remove(vec![file.checksum]).await.unwrap();
        assert!(first.len() + bytes_before_corruption(rest).await < LARGE);
    }
}

#[tokio::test(start_paused = true)]
async fn files_in_use_survive_a_scan_and_a_large_download() {
    let tested = Tested::new(16 * SMALL_SPACE).await;
    let hot = tested.read_small(0..10, 2).await;
    let scanned = tested.read_small(10..40, 1).await;
    let (large, huge) = (noise(40, 4 * SMALL), noise(41, 5 * SMALL));
    let admitted = tested.object(&large);
    tested.read(admitted).await;
    for file in [tested.object(&huge), tested.krate(&huge)] {
        let before = tested.requests();
        assert!(tested.read(file).await == huge);
        assert_eq!((tested.requests(), tested.has(file)), (before + 1, false));
    }

    assert!(hot.iter().all(|file| tested.has(*file)));
    assert!(tested.has(admitted) && tested.has(scanned[29]) && !tested.has(scanned[0]));
    assert_eq!(tested.cache().used_bytes(), 16 * SMALL_SPACE);
    assert_eq!(tested.files(), 13);

    tested.cache().set_limit(4 * SMALL_SPACE).await;
    assert!(hot[6..].iter().all(|file| tested.has(*file)));
    assert_eq!(tested.files(), 4);
    tested.cache().set_limit(0).await;
    tested.read(hot[0]).await;
    tested.assert_empty();
}

#[tokio::test(start_paused = true)]
async fn a_restart_keeps_the_copies_that_were_used_last() {
    let mut tested = Tested::new(LIMIT).await;
    let files = tested.read_small(0..4, 1).await;
    for (days, file) in (1..).zip(&files) {
        let used = SystemTime::now() - Duration::from_hours(24 * days);
        File::open(tested.copy(*file)).unwrap().set_modified(used).unwrap();
    }

    // This does not wait for the listing.
    tested.restart(LIMIT);
    tested.read(files[3]).await;
    assert_eq!(tested.requests(), 4);
    idle().await;

    tested.restart(2 * SMALL_SPACE);
    tested.cache().loaded().await;
    let kept: Vec<bool> = files.iter().map(|file| tested.has(*file)).collect();
    assert_eq!(kept, [true, false, false, true]);
    assert_eq!(tested.files(), 2);
}

#[tokio::test(start_paused = true)]
async fn a_start_deletes_unfinished_copies_and_nothing_else() {
    let mut tested = Tested::new(LIMIT).await;
    let copy = tested.copy(Checksum([1; 32]).into());
    write(&copy, b"");
    write(&copy.with_extension(format!("{}.part", Uuid::new_v4())), b"unfinished");
    let foreign = [
        copy.with_extension("crate"),
        copy.with_extension("old.part"),
        copy.with_file_name("notes.copy"),
        tested.root().join("02").join(copy.file_name().unwrap()),
        tested.root().join("03"),
    ];
    foreign.iter().for_each(|path| write(path, b"foreign"));

    tested.restart(0);
    tested.cache().loaded().await;
    assert!(foreign.iter().all(|path| path.exists()));
    assert_eq!(tested.files(), foreign.len());
}

#[tokio::test(start_paused = true)]
async fn named_content_is_never_mistaken_for_a_file() {
    let tested = Tested::new(LIMIT).await;
    let (file, record) = (tested.krate(b"a path"), Bytes::from(noise(1, LARGE)));
    let (store, name) = (&tested.store, file.checksum);
    store.keep_copy(name, record.clone());
    idle().await;

    assert_eq!(tested.read(file).await, b"a path");
    assert!(store.read_copy(name).await == Some(record));
    store.remove_copy(name).await.unwrap();
    assert!(store.read_copy(name).await.is_none());
    assert!(tested.has(file));
}
