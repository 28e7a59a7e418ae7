//! What the registry needs from a bucket. `scripts/prove buckets` runs the tests `suite_…` with real servers. Otherwise, the server of the
//! tests imitates each service.

mod operations;
mod registry;
mod traffic;

use bytes::Bytes;
use cratekeeper_store::RecordStore;
use cratekeeper_tests::{
    BEFORE_FALLBACK, Client, NO_TOKEN, Package, S3Server, Scratch, Setup, wait_until_within,
};
use futures::future::join_all;

/// Options of `tests/src/s3_server/dialect.rs`.
type Dialect = &'static [&'static str];

const SERVICES: [(&str, Dialect); 8] = [
    ("aws", &["--conflicts"]),
    ("ceph", &["--bare-etags"]),
    ("ceph-versioned", &["--no-etag-matches", "--ignores-conditions", "--versions"]),
    ("garage", &["--ignores-conditions"]),
    (
        "google",
        &[
            "--ignores-conditions",
            "--throttles=SlowDown",
            "--no-checksums",
            "--needs-length",
            "--strict-deletions",
        ],
    ),
    ("minio-and-seaweedfs", &[]),
    ("r2", &["--throttles=TooManyRequests", "--no-part-checksums"]),
    ("without-conditions", &["--rejects-conditions"]),
];
/// One cluster meets these differences together.
const STRICTEST: Dialect =
    &["--conflicts", "--bare-etags", "--throttles=TooManyRequests", "--no-part-checksums"];

/// Returns bytes that need two parts.
fn large_file() -> Bytes {
    // The length of the pattern is prime, so that a shifted range differs.
    Vec::from_iter(0..251).repeat(67_000).into()
}

#[tokio::test(flavor = "multi_thread")]
async fn suite_each_operation_works_with_each_service() {
    if let Some(product) = S3Server::product() {
        let scratch = Scratch::new();
        let s3 = S3Server::start(&scratch).await;
        operations::check(&product, s3.options("shop"), &scratch).await;
        return operations::long_lists(s3.options("many")).await;
    }

    let checks = SERVICES.map(async |(service, dialect)| {
        let scratch = Scratch::named(&format!("bucket-like-{service}"));
        let s3 = S3Server::in_dialect(&scratch, dialect).await;
        let mut options = s3.options("shop");
        options.checksums = !dialect.contains(&"--no-checksums");
        operations::check(service, options, &scratch).await;
    });
    join_all(checks).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn suite_three_nodes_do_all_their_work_in_the_bucket() {
    let scratch = Scratch::new();
    let s3 = match S3Server::product() {
        Some(_) => S3Server::start(&scratch).await,
        None => S3Server::in_dialect(&scratch, STRICTEST).await,
    };
    Box::pin(registry::check(s3, scratch)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_replacement_needs_no_download_unless_head_is_denied() {
    for dialect in [&["--denies=GetObject"], &["--denies=HeadObject"]] {
        let scratch = Scratch::new();
        let s3 = S3Server::in_dialect(&scratch, dialect).await;
        let records = RecordStore::s3(s3.options("")).await;

        let first = records.replace("index", "1".into(), None).await.unwrap();
        records.replace("index", "2".into(), Some(&first)).await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_self_test_names_each_missing_operation_with_a_remedy() {
    let defects: [(Dialect, &str, &str); 5] = [
        (&["--no-etag-matches"], "If-Match", "upgrade the store"),
        (&["--ignores-ranges"], "GetObject with Range", "proxies"),
        (&["--denies=ListObjectsV2"], "ListObjectsV2", "Allow s3:ListBucket"),
        (&["--denies=UploadPart"], "UploadPart", "Enable multipart uploads"),
        (&["--denies=DeleteObject"], "(DeleteObject)", "Allow s3:DeleteObject"),
    ];
    for (dialect, operation, remedy) in defects {
        let scratch = Scratch::new();
        let s3 = S3Server::in_dialect(&scratch, dialect).await;
        let store = operations::claimed(s3.options("")).await;
        let suffices_for_crates = operation == "(DeleteObject)";
        assert_eq!(store.test_operations(1).await, suffices_for_crates, "{operation}");

        operations::upload(&store, "small".into(), &scratch).await;
        assert!(!store.test_operations(1).await, "{operation}");
        let problem = store.troubles().unwrap();
        assert!(problem.contains(operation) && problem.contains(remedy), "{problem}");
        assert_eq!(store.why_not_writable(), None);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_outage_is_not_reported_as_a_missing_operation() {
    let scratch = Scratch::new();
    let mut s3 = S3Server::in_dialect(&scratch, &[]).await;
    let store = operations::claimed(s3.options("")).await;

    s3.kill();
    assert!(!store.test_operations(1).await);
    assert_eq!(store.troubles(), None);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_status_names_a_missing_operation_and_crates_still_work() {
    let scratch = Scratch::new();
    let s3 = S3Server::in_dialect(&scratch, &["--no-etag-matches"]).await;
    let cluster = Setup::nodes(1).store(s3.store()).start_in(scratch).await;
    let admin = cluster.admin();

    let is_degraded = async || admin.cluster().await["health"] == "degraded";
    wait_until_within("the node notices it", BEFORE_FALLBACK, is_degraded).await;
    let status = cluster.cli("cluster status").ok().await;
    assert!(status.contains("cannot replace a record (PutObject with If-Match)"), "{status}");

    admin.publish(&Package::new("anvils", "1.0.0")).await.expect_ok("a publish");
    admin.download("anvils", "1.0.0").await.expect_ok("a download");
    assert!(cluster.nodes[0].probe("/readyz/write").await);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_server_of_the_tests_requires_a_signature() {
    S3Server::serve_if_requested().await;

    let scratch = Scratch::new();
    let s3 = S3Server::with_objects_as_files(&scratch).await;
    let anonymous = Client::new(&s3.endpoint(), NO_TOKEN);
    anonymous.get(&format!("/{}", s3.bucket())).await.expect_status(403);
}
