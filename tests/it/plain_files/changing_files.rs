//! Each request for a changing file asks the upstream. During an outage, all nodes answer with the last record.

use std::time::{Duration, SystemTime};

use cratekeeper_tests::{Client, FileServer, Reply, UpstreamFault, mirroring_files, wait_until};
use futures::future::join_all;
use hyper::header::IF_NONE_MATCH;

use super::get;
use crate::closed_registries::offline;

async fn text(client: &Client, path: &str) -> String {
    get(client, path).await.expect_ok(path).text()
}

#[tokio::test(flavor = "multi_thread")]
async fn clients_get_what_the_upstream_has_now() {
    let upstream = FileServer::start().await;
    let cluster = mirroring_files(1, &upstream).start().await;
    let admin = cluster.admin();

    upstream.write("Release", "first");
    assert_eq!(text(&admin, "Release").await, "first");
    assert_eq!(text(&admin, "Release").await, "first");
    let requests = upstream.requests();
    let conditions = requests.iter().map(|it| it.headers.contains_key(IF_NONE_MATCH));
    assert_eq!(Vec::from_iter(conditions), [false, true]);

    // No client shares a request that began before its own.
    let rounds = ["1", "2", "3", "4"].map(async |name| {
        for round in 0..5 {
            let before = upstream.count("Release");
            assert_eq!(text(&admin, "Release").await, "first");
            assert!(before < upstream.count("Release"), "{name}: {round}");
        }
    });
    join_all(rounds).await;

    // The same date and size give the same ETag, so the validators of a young file prove nothing.
    let young = SystemTime::now() + Duration::from_hours(1);
    for content in ["young", "newer"] {
        upstream.write_modified("Release", content, young);
        assert_eq!(text(&admin, "Release").await, content);
    }

    upstream.write("Release", "settled");
    assert_eq!(text(&admin, "Release").await, "settled");
    let before = upstream.count("Release");
    upstream.reply("Release", Reply::status(304).header("etag", "\"other\""));
    get(&admin, "Release").await;
    assert_eq!(upstream.count("Release"), before + 2, "it asks again");

    upstream.recover();
    upstream.remove("Release");
    get(&admin, "Release").await.expect_status(404);
    let history = serde_json::to_string(&admin.history().await).expect("JSON");
    assert!(!history.contains("Release"), "{history}");
}

#[tokio::test(flavor = "multi_thread")]
async fn in_an_outage_each_node_has_the_last_answer_of_any_node() {
    let upstream = FileServer::start().await;
    let cluster = mirroring_files(3, &upstream).start().await;
    let [first, second, third] = [0, 1, 2].map(|node| cluster.admin_at(node));
    upstream.write("Release", "old");
    assert_eq!(text(&first, "Release").await, "old");
    upstream.write("Release", "new");
    assert_eq!(text(&second, "Release").await, "new");
    get(&second, "InRelease").await.expect_status(404);

    // A bucket refuses missing files, and all files after a mistake of its owner.
    let denial = Reply::body("<Error><Code>AccessDenied</Code></Error>").with_status(403);
    for path in ["Release", "Release.gpg"] {
        upstream.reply(path, denial.clone());
    }
    assert_eq!(text(&first, "Release").await, "new");
    get(&first, "Release.gpg").await.expect_status(404);
    upstream.reply("Packages", Reply::status(401));
    get(&first, "Packages").await.expect_status(502);
    upstream.recover();

    upstream.write("Release", "never complete");
    upstream.fail(UpstreamFault::IncompleteFiles);
    assert_eq!(text(&second, "Release").await, "new");
    for (fault, status) in [(UpstreamFault::LoginPage, 502), (UpstreamFault::Down, 503)] {
        upstream.fail(fault);
        for node in [&first, &third] {
            assert_eq!(text(node, "Release").await, "new", "{fault:?}");
            assert_eq!(get(node, "InRelease").await.status, 404, "{fault:?}");
            assert_eq!(get(node, "Packages").await.status, status, "{fault:?}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_client_that_returns_gets_a_file_that_is_always_slow() {
    let upstream = FileServer::start().await;
    let setup = mirroring_files(1, &upstream).set("http.request_timeout_seconds", 1);
    let cluster = setup.start().await;
    upstream.reply("index.yaml", Reply::body("slow").delayed(Duration::from_secs(3)));

    get(&cluster.admin(), "index.yaml").await.expect_status(503);
    wait_until("the file arrives", async || {
        get(&cluster.admin(), "index.yaml").await.text() == "slow"
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn long_scans_of_an_installer_do_not_fail_its_first_download() {
    let upstream = FileServer::start().await;
    let setup = mirroring_files(1, &upstream).set("upstream.debian", upstream.settings(None));
    let cluster = setup.set("http.request_timeout_seconds", 50).start().await;
    upstream.reply("setup.exe", Reply::body("scanned").delayed(Duration::from_secs(27)));

    assert_eq!(text(&cluster.admin(), "setup.exe").await, "scanned");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_404_keeps_the_copy_and_adds_no_record() {
    let upstream = FileServer::start().await;
    let mut cluster = mirroring_files(1, &upstream).start().await;
    let admin = cluster.admin();
    get(&admin, "unknown.txt").await.expect_status(404);
    assert!(!cluster.scratch.path().join("tarballs/public/changing").exists());

    upstream.write("Release", "retired");
    for _ in 0..2 {
        upstream.recover();
        assert_eq!(text(&admin, "Release").await, "retired");
        for status in [404, 401] {
            upstream.reply("Release", Reply::status(status));
            get(&admin, "Release").await.expect_status(404);
        }
    }

    cluster.nodes[0].kill();
    cluster.nodes[0].set("upstream.debian", offline(upstream.settings(Some("apt"))));
    cluster.nodes[0].start_and_wait().await;
    assert_eq!(text(&admin, "Release").await, "retired");
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_version_a_date_or_a_hash_fixes_a_path() {
    let upstream = FileServer::start().await;
    let mut listed = upstream.settings(None);
    listed.insert("changing".to_owned(), vec!["*.json"].into());
    let setup = mirroring_files(1, &upstream).set("upstream.vendor", upstream.settings(None));
    let cluster = setup.set("upstream.listed", listed).start().await;
    let admin = cluster.admin();

    for (mirror, expected, paths) in [
        (
            "vendor",
            "new",
            "InRelease stable.txt stable-1.30.txt install.sh tool-win64.7z ed25519.pub",
        ),
        (
            "vendor",
            "new",
            "v3.20/APKINDEX.tar.gz 9.4/repodata/repomd.xml 1.2/nightly/a a.x86_64.rpm",
        ),
        (
            "vendor",
            "old",
            "v1.2/tool stable/a-1.2.zip 2026-01-01/a-nightly.xz 20260101/a b95e02fa/a",
        ),
        ("debian", "new", "browser_current_amd64.deb latest/debian_amd64/agent.deb pool/agent.deb"),
        (
            "debian",
            "old",
            "dists/a/pool/stable/a_1_all.deb dists/a/by-hash/SHA256/ab 1.2/agent.deb",
        ),
        ("vendor", "new", "a-latest-9.rpm a-1.0-SNAPSHOT.jar 12.4/repodata.json 34675721/a.zip"),
        ("vendor", "old", "a_1_85_0.zip releases/download/b40/a v1.2/a-stable.zip"),
        ("listed", "old", "install.sh"),
        ("listed", "new", "1.2/a.json"),
    ] {
        for path in paths.split(' ') {
            let address = format!("/upstream/{mirror}/{path}");
            for (content, answer) in [("old", "old"), ("new", expected)] {
                // An archive is never text.
                upstream.write(path, format!("{content}\0"));
                assert_eq!(admin.get(&address).await.text(), format!("{answer}\0"), "{address}");
            }
        }
    }
}
