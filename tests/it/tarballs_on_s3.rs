//! The tarball store with a real S3 server: its guarantees, and its behavior when an object is corrupt or the server is unreachable.

use std::fs;
use std::net::Ipv4Addr;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use cratekeeper_domain::Checksum;
use cratekeeper_store::{CachedStore, Download, MemoryUse, S3Options, Store, StoreError};
use cratekeeper_tests::lab::{FaultyStore, StoreFault};
use cratekeeper_tests::{Cli, S3Server, Scratch, figure};
use futures::TryStreamExt;

const TIMEOUT: Duration = Duration::from_secs(4);
/// The timeout, plus a margin for a busy machine.
const TIMEOUT_WITH_MARGIN: Duration = Duration::from_secs(8);

const LARGE: usize = 20 * 1024 * 1024;

struct Bucket {
    s3: S3Server,
    scratch: Scratch,
}

impl Bucket {
    async fn start() -> Bucket {
        let scratch = Scratch::new();
        let s3 = S3Server::start(&scratch).await;
        Bucket { s3, scratch }
    }

    async fn store(&self, prefix: &str) -> Store {
        open(self.s3.options(prefix)).await
    }

    fn upload(&self, bytes: &[u8]) -> PathBuf {
        let path = self.scratch.path().join("upload");
        fs::write(&path, bytes).expect("the test's directory is writable");
        path
    }

    async fn put(&self, store: &Store, bytes: &[u8]) -> Result<Checksum, StoreError> {
        let checksum = Checksum::of(bytes);
        store.claim("tests").await?;
        let file = self.upload(bytes);
        store.put(&checksum, &file, bytes.len() as u64).await?;
        Ok(checksum)
    }

    /// Replaces the stored object over plain HTTP, without the store's knowledge. Its metadata stays the same, as on a disk that fails.
    async fn damage(&self, prefix: &str, checksum: &Checksum, bytes: &[u8]) {
        let name = checksum.to_string();
        let key = format!("{prefix}/{}/{name}.crate", &name[..2]);
        let signed = format!("aws:amz:{}:s3", self.s3.region());
        let file = self.upload(bytes);
        Cli::of("curl")
            .args(["--silent", "--show-error", "--fail", "--aws-sigv4", &signed])
            .args(["--user", &format!("{}:{}", self.s3.key_id(), self.s3.secret())])
            .args(["--header", "x-amz-content-sha256: UNSIGNED-PAYLOAD"])
            .args(["--header", &format!("x-amz-meta-sha256: {name}")])
            .arg("--upload-file")
            .arg(file)
            .arg(format!("{}/{}/{key}", self.s3.endpoint(), self.s3.bucket()))
            .ok()
            .await;
    }
}

async fn open(options: S3Options) -> Store {
    Store::s3(options).await.expect("an S3 client needs no server to begin with")
}

async fn read(store: &Store, checksum: &Checksum) -> Result<Vec<u8>, StoreError> {
    let (bytes, stream) = store.read(checksum).await?;
    let chunks: Vec<_> = stream.try_collect().await?;
    let read = chunks.concat();
    assert_eq!(read.len() as u64, bytes);
    Ok(read)
}

/// Returns bytes that differ from chunk to chunk.
fn bytes_of_length(length: usize) -> Vec<u8> {
    (0..length).map(|place| (place / 7 + place / 65_537) as u8).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn tarballs_stored_in_s3_can_be_read() {
    let bucket = Bucket::start().await;
    for prefix in ["", "some/where"] {
        let store = bucket.store(prefix).await;
        store.check().await.expect("the server is there");
        for length in [0, 1, 262_144, 262_145, LARGE] {
            let bytes = bytes_of_length(length);
            let started = Instant::now();
            let checksum = bucket.put(&store, &bytes).await.expect("a put");
            let first = started.elapsed();
            let started = Instant::now();
            let again = bucket.put(&store, &bytes).await;
            again.expect("the same once more");
            if length == LARGE {
                figure("S3 put of 20 MiB", format!("{first:?}"));
                figure("S3 put of 20 MiB that are there", format!("{:?}", started.elapsed()));
            }
            let read = read(&store, &checksum).await.expect("a get");
            assert!(read == bytes, "{length} bytes came back differently");
            assert!(store.contains(&checksum).await.expect("an answer"));
        }
    }
    let elsewhere = bucket.store("elsewhere").await;
    let absent = Checksum::of(b"");
    let answer = read(&elsewhere, &absent).await;
    assert!(matches!(answer, Err(StoreError::Absent(_))), "{answer:?}");
    assert!(!elsewhere.contains(&absent).await.expect("an answer"));
}

#[tokio::test(flavor = "multi_thread")]
async fn corrupt_tarballs_are_neither_stored_nor_delivered() {
    let bucket = Bucket::start().await;
    let store = bucket.store("shop").await;
    let file = bucket.upload(b"honest");
    let other = Checksum::of(b"other");
    let unclaimed = store.put(&other, &file, 6).await;
    assert!(matches!(unclaimed, Err(StoreError::Unavailable(_))));
    store.claim("tests").await.expect("a claim");
    let refused = store.put(&other, &file, 6).await;
    assert!(matches!(refused, Err(StoreError::Corrupt(_))), "{refused:?}");
    assert!(!store.contains(&other).await.expect("an answer"));

    let bytes = bytes_of_length(3_000_000);
    let checksum = bucket.put(&store, &bytes).await.expect("a put");
    let mut flipped = bytes.clone();
    flipped[1_500_000] ^= 1;
    for damaged in [&flipped[..], &bytes[..1_000], b""] {
        bucket.damage("shop", &checksum, damaged).await;
        let noticed = read(&store, &checksum).await;
        assert!(matches!(noticed, Err(StoreError::Corrupt(_))), "{} bytes", damaged.len());
        bucket.put(&store, &bytes).await.expect("putting mends");
        assert!(read(&store, &checksum).await.expect("a get") == bytes);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unreachable_s3_server_never_means_a_missing_tarball() {
    let mut bucket = Bucket::start().await;
    let mut options = bucket.s3.options("shop");
    options.timeout = TIMEOUT;
    let store = open(options.clone()).await;
    let checksum = bucket.put(&store, b"early").await.expect("a put");

    bucket.s3.signal("STOP");
    unavailable(&bucket, &store, &checksum, "silent").await;
    bucket.s3.signal("CONT");
    bucket.s3.kill();
    unavailable(&bucket, &store, &checksum, "dead").await;

    bucket.s3.restart().await;
    assert_eq!(read(&store, &checksum).await.expect("a get"), b"early");
    bucket.put(&store, b"late").await.expect("a put");

    let mut nowhere = options.clone();
    nowhere.bucket = "no-such-bucket".to_owned();
    unavailable(&bucket, &open(nowhere).await, &checksum, "without the bucket").await;
    let mut stranger = options;
    stranger.credentials = Some((bucket.s3.key_id(), "5e".repeat(32)));
    unavailable(&bucket, &open(stranger).await, &checksum, "to a stranger").await;
}

async fn unavailable(bucket: &Bucket, store: &Store, checksum: &Checksum, server: &str) {
    let mut slowest = Duration::ZERO;
    for call in ["put", "get", "contains", "check", "claim"] {
        let started = Instant::now();
        let answer = match call {
            "put" => bucket.put(store, b"late").await.err(),
            "get" => read(store, checksum).await.err(),
            "contains" => store.contains(checksum).await.err(),
            "check" => store.check().await.err(),
            _ => store.claim("ours").await.err(),
        };
        let taken = started.elapsed();
        let unavailable = matches!(answer, Some(StoreError::Unavailable(_)));
        assert!(unavailable, "{call} from a server {server}: {answer:?}");
        assert!(taken < TIMEOUT_WITH_MARGIN, "{call} from a server {server} took {taken:?}");
        slowest = slowest.max(taken);
    }
    figure(
        &format!("slowest call to an S3 server {server}, bound {TIMEOUT:?}"),
        format!("{slowest:?}"),
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_bucket_belongs_to_the_first_cluster() {
    let bucket = Bucket::start().await;
    let ours = bucket.store("shop").await;
    assert_eq!(ours.claimed_by().await.expect("an answer"), None);
    assert_eq!(ours.claim("first").await.expect("a claim"), "first");
    assert_eq!(ours.claim("first").await.expect("a claim"), "first");
    let theirs = bucket.store("shop").await;
    assert_eq!(theirs.claim("second").await.expect("a claim"), "first");
    let other_prefix = bucket.store("other").await;
    assert_eq!(other_prefix.claim("second").await.expect("a claim"), "second");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_claim_that_conflicts_with_another_request_is_retried() {
    let bucket = Bucket::start().await;
    let proxy = FaultyStore::in_front_of(&bucket.s3.endpoint(), Ipv4Addr::LOCALHOST).await;
    let mut options = bucket.s3.options("shop");
    options.endpoint = Some(proxy.endpoint());
    let store = open(options).await;
    proxy.fails(StoreFault::Conflict);
    assert_eq!(store.claim("first").await.expect("a claim"), "first");
    assert_eq!(proxy.harmed(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_existing_tarball_is_not_uploaded_again() {
    let bucket = Bucket::start().await;
    let proxy = FaultyStore::in_front_of(&bucket.s3.endpoint(), Ipv4Addr::LOCALHOST).await;
    // The proxy only counts the uploads.
    proxy.fails(StoreFault::SlowUploads(Duration::ZERO));
    for checksums in [true, false] {
        let mut options = bucket.s3.options(if checksums { "with" } else { "without" });
        options.endpoint = Some(proxy.endpoint());
        options.checksums = checksums;
        let store = open(options).await;
        for _ in 0..2 {
            bucket.put(&store, b"once").await.expect("a put");
        }
        assert_eq!(proxy.harmed(), 1, "checksums: {checksums}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_presigned_url_returns_the_tarball() {
    let bucket = Bucket::start().await;
    let mut options = bucket.s3.options("shop");
    options.redirect = Some(Duration::from_secs(60));
    let store = open(options).await;
    let bytes = bytes_of_length(1_000_000);
    let checksum = bucket.put(&store, &bytes).await.expect("a put");
    let cached = CachedStore::new(store.clone(), None);
    let Ok(Download::Redirect(address)) = cached.get(&checksum, MemoryUse::Bypassed).await else {
        panic!("a redirect was configured");
    };
    let http = reqwest::Client::builder().no_proxy().build().expect("a client");
    let answer = http.get(address).send().await.expect("the server answers");
    assert_eq!(answer.status(), 200);
    assert_eq!(answer.headers()["content-type"], "application/gzip");
    assert!(!answer.headers().contains_key("content-encoding"));
    assert!(answer.bytes().await.expect("a body") == bytes);
    // The node itself is never redirected, for example when it shows a readme.
    let (length, stream) = store.read(&checksum).await.expect("a stream");
    let chunks: Vec<_> = stream.try_collect().await.expect("all chunks");
    assert_eq!(length, bytes.len() as u64);
    assert!(chunks.concat() == bytes);
}
