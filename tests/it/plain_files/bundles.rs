//! Bundles and backups carry fixed and changing files with their dates. Backups also have the company's own files.

use cratekeeper_tests::{Cluster, FileServer, mirroring_files, serving_files};
use reqwest::Method;

use super::get;
use crate::closed_registries::restores::{back_up, restore};
use crate::closed_registries::{export, import, offline};

const INDEX: &str = "dists/stable/Release";
const MISSING: &str = "dists/stable/InRelease";
const PACKAGE: &str = "pool/main/g++_1%3a2.deb";
const OWN: &str = "/files/firmware/pump/2.1.0/pump.bin";

/// Returns status, date and content of each path.
async fn answers(cluster: &Cluster, paths: &[&str]) -> Vec<(u16, Option<String>, String)> {
    let mut all = Vec::new();
    for path in paths {
        let answer = get(&cluster.admin(), path).await;
        let date = answer.header("last-modified").map(str::to_owned);
        all.push((answer.status, date, answer.text()));
    }
    all
}

#[tokio::test(flavor = "multi_thread")]
async fn bundles_and_backups_keep_bytes_and_dates() {
    let upstream = FileServer::start().await;
    let air_gapped =
        serving_files(1).set("upstream.debian", offline(upstream.settings(Some("apt"))));
    let (open, mut closed) =
        tokio::join!(mirroring_files(1, &upstream).start(), air_gapped.start());
    get(&closed.admin(), INDEX).await.expect_status(404);

    // No event names this upstream yet.
    upstream.write(INDEX, "first index");
    let old = answers(&open, &[INDEX, MISSING]).await;
    let first = export(&open, "first.tar", 0).await;
    import(&closed, &first, &[]).await;
    assert_eq!(answers(&closed, &[INDEX, MISSING]).await, old);

    upstream.write(INDEX, "second index");
    upstream.write("pool/main/g++_1:2.deb", "!<arch>\n\0first");
    let new = answers(&open, &[INDEX, MISSING, PACKAGE]).await;
    assert_eq!(Vec::from_iter(new.iter().map(|it| it.0)), [200, 404, 200]);
    open.admin().recorded("public_file_used", 1).await;
    let second = export(&open, "second.tar", first.until).await;
    for bundle in [&second, &first] {
        import(&closed, bundle, &[]).await;
        assert_eq!(answers(&closed, &[INDEX, MISSING, PACKAGE]).await, new);
    }

    // The vendor signs the package again.
    upstream.write("pool/main/g++_1:2.deb", "!<arch>\n\0signed again");
    open.cli("upstream accept").arg(format!("debian/{PACKAGE}")).ok().await;
    let accepted = answers(&open, &[INDEX, MISSING, PACKAGE]).await;
    assert!(accepted[2].1 != new[2].1 && accepted[2].2.ends_with("again"));
    open.admin().recorded("public_file_stored", 1).await;
    import(&closed, &export(&open, "third.tar", second.until).await, &[]).await;
    assert_eq!(answers(&closed, &[INDEX, MISSING, PACKAGE]).await, accepted);

    let requests = upstream.requests().len();
    closed.admin().send(Method::PUT, OWN, Some("firmware".into())).await.expect_status(201);
    back_up(&closed).await;
    let printed = restore(&mut closed).await;
    assert!(!printed.contains("warning"), "{printed}");
    assert_eq!(answers(&closed, &[INDEX, MISSING, PACKAGE]).await, accepted);
    assert_eq!(closed.admin().get(OWN).await.text(), "firmware");
    assert_eq!(upstream.requests().len(), requests);
}
