//! `config check --online` tests the buckets, and names the setting that is wrong.

use std::net::{Ipv4Addr, TcpListener};

use cratekeeper_tests::free_port;
use cratekeeper_tests::lab::{FaultyStore, StoreFault};
use futures::future::join_all;

use super::{Site, assert_fails_with};

#[tokio::test(flavor = "multi_thread")]
async fn concurrent_checks_need_no_claim_and_no_permission_to_delete() {
    let site = Site::prepare(&["--denies=DeleteObject"]).await;
    join_all((0..3).map(|_| site.check(&[], &[]).ok())).await;

    let count = |folder: &str| site.s3.data().join(folder).read_dir().unwrap().count();
    assert_eq!(["", "nodes", "nodes/self-test", "nodes/self-test/check"].map(count), [1, 1, 1, 2]);
}

#[tokio::test(flavor = "multi_thread")]
async fn each_mistake_is_reported_with_its_setting() {
    let site = Site::prepare(&[]).await;
    let elsewhere = FaultyStore::in_front_of(&site.s3.endpoint(), Ipv4Addr::LOCALHOST).await;
    elsewhere.fails(StoreFault::OnlyRegion("eu-west-1"));
    let other_region = format!("tarballs.endpoint={}", elsewhere.endpoint());
    let closed = format!("backup.endpoint=http://me:open-sesame@127.0.0.1:{}", free_port());
    let backup = "backup.to=s3://crates/backup";
    let backup_key = format!("backup.access_key_id={}", site.s3.key_id());

    let mistakes: [(&[&str], [&str; 2]); 7] = [
        (&["tarballs.secret_access_key=wrong"], ["signature", "tarballs.secret_access_key"]),
        (&["tarballs.bucket=other"], ["does not exist", "tarballs.bucket"]),
        (&["tarballs.bucket=other"], ["error: tarballs: ", "the bucket `other`"]),
        (&[&other_region], ["another region", "tarballs.region"]),
        (
            &["tarballs.access_key_id=", "tarballs.secret_access_key="],
            ["no credentials", "tarballs.access_key_id"],
        ),
        (&[backup, &closed], ["refused", "backup.endpoint"]),
        (
            &[backup, &backup_key, "backup.secret_access_key=wrong"],
            ["signature", "backup.secret_access_key"],
        ),
    ];
    for (settings, parts) in mistakes {
        let error = assert_fails_with(site.check(settings, &[]), &parts).await;
        assert!(!error.contains("open-sesame"), "{error}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_proxy_that_hangs_is_named_with_a_useless_no_proxy() {
    let site = Site::prepare(&[]).await;
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let proxy = format!("http://{}", silent.local_addr().unwrap());
    let endpoint = format!("tarballs.endpoint={}", site.s3.endpoint().replace("http:", "https:"));

    let variables = [("HTTPS_PROXY", proxy.as_str()), ("NO_PROXY", "127.*")];
    let check = site.check(&[&endpoint, "tarballs.timeout_seconds=2"], &variables);
    assert_fails_with(check, &["in time (check HTTPS_PROXY", "match no host: `127.*`"]).await;
}
