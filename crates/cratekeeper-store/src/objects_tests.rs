//! Tests of objects in both kinds of stores. Their clock is paused: it only moves on when nothing else is left to do, so calls that hang cost no
//! time.

mod links;

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, SystemTime};

use bytes::Bytes;
use cratekeeper_base::with_causes;
use cratekeeper_domain::{Checksum, ObjectId};
use futures::TryStreamExt;
use tempfile::TempDir;

use crate::faulty_s3::{Call, Fault, FaultyS3};
use crate::layout::{LISTED_MAX, name_of};
use crate::s3::parts::PART_BYTES;
use crate::{Item, Restriction, Store, StoreError, StoreProblemKind};

const DAY: Duration = Duration::from_secs(24 * 60 * 60);

/// A store that a cluster has claimed.
struct Tested {
    store: Store,
    /// Contains the files of the store.
    root: PathBuf,
    /// Contains this store, if it is a directory, and the files of uploads.
    directory: TempDir,
    s3: Option<Arc<FaultyS3>>,
}

impl Tested {
    async fn disk() -> Tested {
        let directory = TempDir::new().unwrap();
        let root = directory.path().join("tarballs");
        let store = Store::disk(root.clone()).await;
        Tested::claimed(store, root, directory, None).await
    }

    async fn s3() -> (Tested, Arc<FaultyS3>) {
        let s3 = FaultyS3::start();
        let directory = TempDir::new().unwrap();
        let tested = Tested::claimed(s3.store(None), s3.directory(), directory, Some(s3.clone()));
        (tested.await, s3)
    }

    async fn both() -> [Tested; 2] {
        [Tested::disk().await, Tested::s3().await.0]
    }

    async fn claimed(
        store: Store,
        root: PathBuf,
        directory: TempDir,
        s3: Option<Arc<FaultyS3>>,
    ) -> Tested {
        store.claim("tests").await.unwrap();
        fs::create_dir(directory.path().join("uploads")).unwrap();
        Tested { store, root, directory, s3 }
    }

    fn uploads(&self) -> PathBuf {
        self.directory.path().join("uploads")
    }

    async fn upload(&self, bytes: &Bytes) -> Result<ObjectId, StoreError> {
        self.upload_hashed(bytes, Some(Checksum::of(bytes))).await
    }

    async fn upload_hashed(
        &self,
        bytes: &Bytes,
        checksum: Option<Checksum>,
    ) -> Result<ObjectId, StoreError> {
        let mut writer = self.store.write_object(&self.uploads()).await?;
        let mut left = bytes.clone();
        while !left.is_empty() {
            let piece = left.split_to(left.len().min(100_000));
            writer.write(piece).await?;
        }
        writer.finish(checksum).await
    }

    async fn read(&self, object: &ObjectId, bytes: &Bytes) -> Result<Vec<u8>, StoreError> {
        let checksum = Some(Checksum::of(bytes));
        let whole = 0..bytes.len() as u64;
        let stream = self.store.read_object(object, whole, checksum).await?;
        let chunks: Vec<Bytes> = stream.try_collect().await?;
        Ok(chunks.concat())
    }

    /// Returns the number of temporary files and unfinished uploads, once nothing happens in the background any more.
    async fn unfinished(&self) -> usize {
        idle().await;
        let files = |directory: &Path| fs::read_dir(directory).map_or(0, Iterator::count);
        let uploads = self.s3.as_ref().map_or(0, |s3| s3.unfinished().len());
        files(&self.uploads()) + files(&self.root.join("incoming")) + uploads
    }

    /// Returns the objects in the store.
    async fn all(&self) -> Vec<ObjectId> {
        let mut all: Vec<ObjectId> = Vec::new();
        loop {
            let next = self.store.list_objects(all.last().copied()).await.unwrap();
            if next.is_empty() {
                return all;
            }
            assert!(next.len() <= LISTED_MAX);
            all.extend(next);
        }
    }

    fn place(&self, object: &ObjectId) -> PathBuf {
        self.root.join("images").join(name_of(object))
    }
}

/// Returns when everything in the background has happened, because the clock stands still until then.
async fn idle() {
    tokio::time::sleep(DAY).await;
}

/// Returns bytes that differ from part to part.
fn bytes_of_length(length: u64) -> Bytes {
    let mut bytes = vec![0; length as usize];
    for (number, block) in bytes.chunks_mut(65_537).enumerate() {
        block.fill(number as u8);
    }
    bytes.into()
}

#[tokio::test(start_paused = true)]
async fn objects_of_any_size_can_be_read_in_ranges() {
    for tested in Tested::both().await {
        for length in [0, 1, 300_000, PART_BYTES, 2 * PART_BYTES + 1] {
            let bytes = bytes_of_length(length);
            let object = tested.upload(&bytes).await.unwrap();
            assert!(tested.read(&object, &bytes).await.unwrap() == bytes);
            let size = tested.store.object_bytes(&object).await.unwrap();
            assert_eq!(size, Some(length));
            for range in [0..length / 2, length / 2..length, length..length] {
                let expected = bytes.slice(range.start as usize..range.end as usize);
                let read = tested.store.read_object(&object, range, None);
                let chunks: Vec<Bytes> = read.await.unwrap().try_collect().await.unwrap();
                assert!(chunks.concat() == expected);
                assert!(chunks.iter().all(|chunk| chunk.len() <= 64 * 1024));
            }
        }
        assert_eq!(tested.unfinished().await, 0);
        if let Some(s3) = &tested.s3 {
            assert!(s3.largest_body_in_memory() <= 256 * 1024);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn two_uploads_never_write_the_same_object() {
    for tested in Tested::both().await {
        let bytes = Bytes::from_static(b"the same");
        let (one, other) = (tested.upload(&bytes).await, tested.upload(&bytes).await);
        let (one, other) = (one.unwrap(), other.unwrap());
        assert_ne!(one, other);
        let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH);
        let age = now.unwrap().as_millis() - u128::from(one.created_ms());
        assert!(age < 60_000, "the ID begins with the time");
        let mut all = tested.all().await;
        all.sort_unstable();
        let mut expected = [one, other];
        expected.sort_unstable();
        assert_eq!(all, expected);
    }
}

#[tokio::test(start_paused = true)]
async fn corrupt_objects_are_never_delivered_completely() {
    for tested in Tested::both().await {
        let bytes = bytes_of_length(300_000);
        let mut flipped = bytes.to_vec();
        flipped[200_000] ^= 1;
        // First as after a restart, then as on the node that has received the object.
        for checksum in [None, Some(Checksum::of(&bytes))] {
            let object = tested.upload_hashed(&bytes, checksum).await.unwrap();
            for damaged in [&flipped[..], &bytes[..200_000], b""] {
                fs::write(tested.place(&object), damaged).unwrap();
                let corrupt = tested.read(&object, &bytes).await;
                let expected = Item::Object(object);
                assert!(matches!(corrupt, Err(StoreError::Corrupt(it)) if it == expected));
            }
        }
        let object = tested.upload(&bytes).await.unwrap();
        fs::write(tested.place(&object), &bytes[..200_000]).unwrap();
        let end = tested.store.read_object(&object, 200_000..300_000, None);
        assert!(matches!(end.await, Err(StoreError::Corrupt(_))));
    }
}

#[tokio::test(start_paused = true)]
async fn only_objects_are_listed_and_deleted() {
    for tested in Tested::both().await {
        let bytes = Bytes::from_static(b"a layer");
        let checksum = Checksum::of(&bytes);
        let length = bytes.len() as u64;
        tested.store.put(&checksum, bytes.clone(), length).await.unwrap();
        let object = tested.upload(&bytes).await.unwrap();
        let foreign = tested.root.join("images/00/notes.txt");
        fs::create_dir_all(foreign.parent().unwrap()).unwrap();
        fs::write(&foreign, "not ours").unwrap();
        assert_eq!(tested.all().await, [object]);

        for _ in 0..2 {
            tested.store.delete_object(&object).await.unwrap();
            assert_eq!(tested.store.object_bytes(&object).await.unwrap(), None);
        }
        let absent = tested.read(&object, &bytes).await;
        assert!(matches!(absent, Err(StoreError::Absent(Item::Object(it))) if it == object));
        assert!(tested.all().await.is_empty());
        assert!(foreign.exists());
        assert!(tested.store.contains(&checksum).await.unwrap());
    }
}

#[tokio::test(start_paused = true)]
async fn long_lists_come_in_pages() {
    for tested in Tested::both().await {
        let ids = 0..u32::try_from(2 * LISTED_MAX).unwrap() + 3;
        let mut expected: Vec<ObjectId> = ids
            .map(|number| {
                let mut id = [7; 16];
                id[8..12].copy_from_slice(&number.to_be_bytes());
                // Most are in one folder, so that it needs several pages.
                id[15] = if number % 10 == 0 { 200 } else { 100 };
                ObjectId(id)
            })
            .collect();
        for object in &expected {
            let place = tested.place(object);
            fs::create_dir_all(place.parent().unwrap()).unwrap();
            fs::write(place, "").unwrap();
        }
        let mut listed = tested.all().await;
        assert_listed_by_folder(&tested.store, &listed).await;
        listed.sort_unstable();
        expected.sort_unstable();
        assert!(listed == expected);
    }
}

/// `all` are in the folders 100 and 200.
async fn assert_listed_by_folder(store: &Store, all: &[ObjectId]) {
    let (low, high) = all.split_at(all.partition_point(|object| object.0[15] == 100));
    for (first, enough, objects, next) in [
        (0, usize::MAX, all, None),
        (100, 1, low, Some(200)),
        (101, 1, high, None),
        (200, 1, high, None),
        (201, 1, &[], None),
    ] {
        let folders = store.list_folders(first, enough).await.unwrap();
        assert!(folders.objects == objects, "from {first}");
        assert_eq!(folders.next, next, "from {first}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_dropped_upload_leaves_nothing() {
    for tested in Tested::both().await {
        for length in [1, PART_BYTES - 1, 2 * PART_BYTES + 1] {
            let mut writer = tested.store.write_object(&tested.uploads()).await.unwrap();
            writer.write(bytes_of_length(length)).await.unwrap();
            drop(writer);
            assert_eq!(tested.unfinished().await, 0);
        }
        assert!(tested.all().await.is_empty());
    }
}

#[tokio::test(start_paused = true)]
async fn a_store_that_is_not_ours_accepts_and_deletes_no_objects() {
    for tested in Tested::both().await {
        let bytes = Bytes::from_static(b"a layer");
        let object = tested.upload(&bytes).await.unwrap();
        let mut writer = tested.store.write_object(&tested.uploads()).await.unwrap();
        writer.write(bytes.clone()).await.unwrap();
        let why = "node 1 uses another store".to_owned();
        tested.store.restrict(Some(Restriction::Different(why)));
        for refused in [
            writer.finish(None).await.map(drop),
            tested.upload(&bytes).await.map(drop),
            tested.store.delete_object(&object).await,
        ] {
            assert!(matches!(refused, Err(StoreError::NotShared(_))));
        }
        assert_eq!(tested.all().await, [object]);
        assert_eq!(tested.unfinished().await, 0);
    }
    let directory = TempDir::new().unwrap();
    let unclaimed = Store::disk(directory.path().join("tarballs")).await;
    let refused = unclaimed.write_object(directory.path()).await;
    assert!(matches!(refused.map(drop), Err(StoreError::Unavailable(_))));
}

#[tokio::test(start_paused = true)]
async fn a_store_that_is_not_ours_never_reports_a_lost_object() {
    for tested in Tested::both().await {
        let bytes = Bytes::from_static(b"a layer");
        let (kept, lost) =
            (tested.upload(&bytes).await.unwrap(), tested.upload(&bytes).await.unwrap());
        tested.store.delete_object(&lost).await.unwrap();

        tested.store.restrict(Some(Restriction::NotCompared("just started".to_owned())));
        assert!(matches!(tested.store.object_bytes(&lost).await, Err(StoreError::NotShared(_))));

        tested.store.restrict(Some(Restriction::Unclear("there is no leader".to_owned())));
        tested.store.check_object(&kept, 7).await.unwrap();
        assert!(matches!(tested.store.check_object(&lost, 7).await, Err(StoreError::NotShared(_))));
        assert_eq!(tested.store.object_bytes(&lost).await.unwrap(), None);

        tested.store.restrict(Some(Restriction::Different("node 1 uses another store".to_owned())));
        assert!(matches!(tested.store.object_bytes(&lost).await, Err(StoreError::NotShared(_))));
        assert!(matches!(tested.read(&lost, &bytes).await, Err(StoreError::NotShared(_))));

        tested.store.restrict(None);
        assert!(matches!(tested.store.check_object(&lost, 7).await, Err(StoreError::Absent(_))));
    }
}

#[tokio::test(start_paused = true)]
async fn an_unmounted_share_never_means_a_missing_object() {
    let tested = Tested::disk().await;
    let bytes = Bytes::from_static(b"a layer");
    let object = tested.upload(&bytes).await.unwrap();
    let mut writer = tested.store.write_object(&tested.uploads()).await.unwrap();
    writer.write(bytes.clone()).await.unwrap();
    let aside = tested.directory.path().join("aside");
    fs::rename(&tested.root, &aside).unwrap();
    fs::create_dir(&tested.root).unwrap();
    for failed in [
        tested.read(&object, &bytes).await.map(drop),
        tested.store.object_bytes(&object).await.map(drop),
        tested.store.list_objects(None).await.map(drop),
        tested.store.delete_object(&object).await,
        tested.upload(&bytes).await.map(drop),
        writer.finish(None).await.map(drop),
    ] {
        assert!(matches!(failed, Err(StoreError::Unavailable(_))));
    }
    assert!(tested.store.has(StoreProblemKind::NotWritable));
    let files = fs::read_dir(&tested.root).unwrap();
    assert_eq!(files.count(), 0, "nothing is written to the mount point");
    fs::remove_dir(&tested.root).unwrap();
    fs::rename(&aside, &tested.root).unwrap();
    assert_eq!(tested.all().await, [object]);
    tested.upload(&bytes).await.unwrap();
    assert!(!tested.store.has(StoreProblemKind::NotWritable));
}

#[tokio::test(start_paused = true)]
async fn a_directory_is_read_only_after_a_failed_fsync() {
    let tested = Tested::disk().await;
    let bytes = Bytes::from_static(b"a layer");
    let object = tested.upload(&bytes).await.unwrap();
    let mut writer = tested.store.write_object(&tested.uploads()).await.unwrap();
    writer.write(bytes.clone()).await.unwrap();
    let Store::Disk(disk) = &tested.store else {
        panic!("a disk was opened");
    };
    disk.fsync_failed.store(true, Ordering::SeqCst);
    assert!(writer.finish(None).await.is_err());
    assert!(tested.upload(&bytes).await.is_err());
    assert!(tested.store.delete_object(&object).await.is_err());
    assert_eq!(tested.read(&object, &bytes).await.unwrap(), bytes);
}

#[tokio::test(start_paused = true)]
async fn no_single_fault_of_s3_loses_an_object() {
    let (tested, s3) = Tested::s3().await;
    let (small, large) = (bytes_of_length(9), bytes_of_length(PART_BYTES + 1));
    for (call, bytes) in
        [(Call::Put, &small), (Call::Begin, &large), (Call::Part, &large), (Call::Complete, &large)]
    {
        for fault in [
            Fault::error(500, "InternalError"),
            Fault::Hangs,
            Fault::LosesAnswer,
            Fault::LateAnswer,
        ] {
            // Only parts are worth a second attempt if the server hangs: they may belong to a large object.
            let may_fail = call == Call::Put && matches!(fault, Fault::Hangs | Fault::LateAnswer);
            s3.fail(call, fault.clone());
            match tested.upload(bytes).await {
                Ok(object) => {
                    let read = tested.read(&object, bytes).await;
                    assert!(read.unwrap() == *bytes, "{call:?} {fault:?}");
                }
                Err(error) => assert!(may_fail, "{call:?} {fault:?}: {}", with_causes(&error)),
            }
            assert!(s3.spared().is_empty());
        }
    }
    // Some servers answer 200 before they have joined the parts.
    s3.fail(Call::Complete, Fault::error(200, "InternalError"));
    let object = tested.upload(&large).await.unwrap();
    assert!(tested.read(&object, &large).await.unwrap() == large);
    idle().await;
    // Only the lost answer to the first call leaves an upload behind, because only the server knows its name.
    assert_eq!(s3.unfinished().len(), 2);
}

#[tokio::test(start_paused = true)]
async fn a_broken_range_continues_at_its_next_byte_while_it_advances() {
    let (tested, s3) = Tested::s3().await;
    let bytes = Bytes::from(Vec::from_iter(0..=255_u8));
    let object = tested.upload(&bytes).await.unwrap();

    for (lengths, succeeds) in [([30, 50], true), ([0, 50], true), ([30, 0], false)] {
        for length in lengths {
            s3.fail(Call::Other, Fault::BreaksAfter(length));
        }
        let stream = tested.store.read_object(&object, 10..200, None).await.unwrap();
        let received = stream.try_collect::<Vec<Bytes>>().await.ok().map(|it| it.concat());
        assert_eq!(received, succeeds.then(|| bytes[10..200].to_vec()), "{lengths:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_failed_upload_to_s3_leaves_no_half_object() {
    let (tested, s3) = Tested::s3().await;
    let bytes = bytes_of_length(2 * PART_BYTES + 1);
    for call in [Call::Begin, Call::Part, Call::Complete] {
        for fault in [Fault::error(403, "AccessDenied"), Fault::Hangs] {
            (0..3).for_each(|_| s3.fail(call, fault.clone()));
            let failed = tested.upload(&bytes).await;
            assert!(matches!(failed, Err(StoreError::Unavailable(_))));
            assert!(tested.store.has(StoreProblemKind::NotWritable));
            s3.spared();
            assert_eq!(tested.unfinished().await, 0, "{call:?} {fault:?}");
            assert!(tested.all().await.is_empty());
        }
    }
    let object = tested.upload(&bytes).await.unwrap();
    assert!(tested.read(&object, &bytes).await.unwrap() == bytes);
    assert!(!tested.store.has(StoreProblemKind::NotWritable));
}

#[tokio::test(start_paused = true)]
async fn old_unfinished_uploads_of_objects_are_ended() {
    let tested = Tested::disk().await;
    let incoming = tested.root.join("incoming");
    let old = fs::File::create(incoming.join("old")).unwrap();
    old.set_modified(SystemTime::now() - 2 * DAY).unwrap();
    fs::write(incoming.join("young"), "").unwrap();
    tested.store.end_old_uploads(DAY).await.unwrap();
    assert!(!incoming.join("old").exists() && incoming.join("young").exists());

    let (tested, s3) = Tested::s3().await;
    // This server cannot list uploads.
    tested.store.end_old_uploads(DAY).await.unwrap();
    let mut writer = tested.store.write_object(&tested.uploads()).await.unwrap();
    writer.write(bytes_of_length(PART_BYTES + 1)).await.unwrap();
    s3.fail(Call::Abort, Fault::error(403, "AccessDenied"));
    drop(writer);
    idle().await;
    let unfinished = s3.unfinished();
    let [id] = &unfinished[..] else {
        panic!("the upload could not be ended");
    };
    let mut seen = s3.seen().into_iter();
    let began = seen.find(|it| it.starts_with("POST") && it.contains("?uploads")).unwrap();
    let (url, _) = began.split_once('?').unwrap();
    let (_, key) = url.split_once("/crates/").unwrap();
    let long_ago = "2001-02-03T04:05:06.000Z";
    let upload = |key: &str, id: &str, time: &str| {
        format!(
            "<Upload><Key>{key}</Key><UploadId>{id}</UploadId><Initiated>{time}</Initiated></Upload>"
        )
    };
    let page = |uploads: &str, rest: &str| {
        let list = "ListMultipartUploadsResult";
        Fault::Answers(200, format!("<{list}>{uploads}{rest}</{list}>"))
    };
    // This server ignores the prefix, and needs two pages.
    let foreign = upload("shop/ab/other.crate", "foreign", long_ago);
    let next = "<IsTruncated>true</IsTruncated><NextKeyMarker>k</NextKeyMarker>";
    s3.fail(Call::ListUploads, page(&foreign, next));
    let young = upload(key, "young", "2999-02-03T04:05:06.000Z");
    let uploads = young + &upload(key, id, long_ago);
    s3.fail(Call::ListUploads, page(&uploads, ""));
    tested.store.end_old_uploads(DAY).await.unwrap();
    assert!(s3.spared().is_empty() && s3.unfinished().is_empty());
    let ended = s3.seen().into_iter().filter(|it| it.starts_with("DELETE"));
    assert_eq!(ended.count(), 2, "the failed attempt, and this one");

    (0..3).for_each(|_| s3.fail(Call::ListUploads, Fault::Hangs));
    assert!(tested.store.end_old_uploads(DAY).await.is_err());
}

#[tokio::test(start_paused = true)]
async fn clients_are_only_redirected_to_s3_if_that_is_configured() {
    for tested in Tested::both().await {
        let object = tested.upload(&Bytes::from_static(b"a layer")).await.unwrap();
        assert_eq!(tested.store.object_url(&object).await.unwrap(), None);
        if let Some(s3) = &tested.s3 {
            let redirecting = s3.store(Some(Duration::from_secs(60)));
            let url = redirecting.object_url(&object).await.unwrap().unwrap();
            let start = format!("http://s3.test/crates/shop/images/{}?", name_of(&object));
            assert!(url.starts_with(&start), "{url}");
        }
    }
}
