//! The fixed files of an upstream: each is fetched once, stored only if it is complete, and keeps its content until an administrator accepts other.

use std::sync::Arc;

use cratekeeper_tests::{
    Client, Cluster, FileServer, Reply, Scratch, SweptCluster, UpstreamFault, gzip,
    mirroring_files, record_quiet_day, serving_files, wait_until,
};
use futures::future::join_all;
use time::{Duration, OffsetDateTime, Time};
use tokio::sync::Notify;

use super::get;

/// Waits until the history has this number of events of a type about the file.
async fn wait_for_events(admin: &Client, kind: &str, name: &str, count: usize) {
    wait_until(&format!("{name} has {count} of {kind}"), async || {
        let history = admin.history().await;
        let of_kind = history.iter().filter(|event| event["type"] == kind);
        let about_file = of_kind.filter(|event| event.to_string().contains(name));
        about_file.count() == count
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_fixed_file_keeps_its_first_complete_content() {
    let upstream = FileServer::start().await;
    let cluster = mirroring_files(1, &upstream).start().await;
    let admin = cluster.admin();

    all_clients_share_one_fetch(&admin, &upstream).await;
    other_content_needs_an_administrator(&cluster, &upstream).await;
    an_absence_is_not_remembered(&admin, &upstream).await;
    fragments_and_pages_are_never_stored(&admin, &upstream).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_guessed_path_is_revalidated_daily() {
    let upstream = FileServer::start().await;
    let setup = serving_files(1).set("upstream.debian", upstream.settings(None));
    let cluster = setup.with_clocks().start().await;
    let (admin, paths) = (cluster.admin(), ["1.0/notes.txt", "24.04/SHA256SUMS"]);
    for path in paths {
        upstream.write(path, "first");
        get(&admin, path).await.expect_ok(path);
    }
    admin.recorded("public_file_used", 2).await;
    upstream.write(paths[1], "other");

    cluster.jump(2 * 24 * 60 * 60);
    let warnings = async || cluster.cli("upstream list").succeeds().await.stderr;
    wait_until("the change is reported", async || {
        for path in paths {
            assert_eq!(get(&admin, path).await.text(), "first");
        }
        warnings().await.contains("upstream accept debian/24.04/SHA256SUMS")
    })
    .await;
    assert!(!warnings().await.contains("notes.txt"));
    assert!(upstream.count(paths[0]) <= 2, "{:?}", upstream.request_lines());

    let downloads = || upstream.request_lines().iter().filter(|it| it.starts_with("GET")).count();
    let (before, requests) = (downloads(), upstream.count(paths[1]));
    cluster.jump(4 * 24 * 60 * 60);
    wait_until("it is revalidated again", async || {
        get(&admin, paths[1]).await.text() == "first" && upstream.count(paths[1]) > requests
    })
    .await;
    assert!(warnings().await.contains("SHA256SUMS"));
    assert_eq!(downloads(), before, "it has not changed again");

    cluster.cli("upstream accept debian/24.04/SHA256SUMS").ok().await;
    assert_eq!(warnings().await, "");
    assert_eq!(get(&admin, paths[1]).await.text(), "other");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_file_that_arrives_compressed_is_unpacked() {
    let upstream = FileServer::start().await;
    let cluster = serving_files(1).set("upstream.debian", upstream.settings(None)).start().await;
    let (text, packed) = (b"{}".to_vec(), gzip(b"{}"));
    for (path, sent, expected) in [
        ("index.json", &packed, &text),
        ("1.0/a.json", &packed, &text),
        ("1.0/a.tar.gz", &packed, &packed),
        ("by-hash/SHA256/0123abcd", &packed, &packed),
        ("1.0/a.tar.gz.sha256", &text, &text),
    ] {
        upstream.reply(path, Reply::body(sent.clone()).header("content-encoding", "gzip"));
        assert_eq!(get(&cluster.admin(), path).await.expect_ok(path).body, *expected, "{path}");
    }
}

async fn all_clients_share_one_fetch(admin: &Client, upstream: &FileServer) {
    // Its responses begin before it is complete.
    let content = vec![7; 3 << 20];
    upstream.write("pool/a_1:2+b.deb", &content);
    let spellings = ["pool/a_1:2+b.deb", "pool/a_1%3a2%2bb.deb"].repeat(3);
    let mut answers = join_all(spellings.iter().map(|path| get(admin, path))).await;

    wait_for_events(admin, "public_file_used", "a_1%3A2+b.deb", 1).await;
    answers.push(get(admin, spellings[0]).await);
    for answer in answers {
        assert!(answer.body == content, "{}", answer.status);
        let date = answer.header("last-modified");
        assert_eq!(date, Some("Wed, 01 Jan 2020 00:00:00 GMT"));
    }
    assert_eq!(upstream.request_lines(), ["GET /pool/a_1%3A2%2Bb.deb"]);
}

async fn other_content_needs_an_administrator(cluster: &Cluster, upstream: &FileServer) {
    let (admin, path) = (cluster.admin(), "pool/signed@1:2.0.deb");
    let accept = ["upstream", "accept", "debian/pool/signed@1:2.0.deb"];
    upstream.write(path, "signed\0");
    let unused = cluster.cli(&accept).fails().await;
    assert!(unused.contains("no fixed file with this path"), "{unused}");
    assert_eq!(get(&admin, path).await.text(), "signed\0");
    wait_for_events(&admin, "public_file_used", "signed", 1).await;

    upstream.write(path, "<html>Sign in</html>");
    cluster.cli(&accept).fails().await;
    upstream.write(path, "signed again\0");
    assert_eq!(get(&admin, path).await.text(), "signed\0");
    cluster.cli(&accept).ok().await;
    let dated = format!("debian/{path}@20200101.000100");
    cluster.cli("upstream accept").arg(&dated).ok().await;

    upstream.write(path, "replaced\0");
    let refused = get(&admin, path).await;
    refused.expect_status(502);
    assert!(refused.text().contains("upstream accept debian/pool/"));

    upstream.write(path, "signed again\0");
    let has_new_date = async || {
        let answer = get(&admin, path).await;
        let date = answer.header("last-modified");
        answer.text() == "signed again\0" && date == Some("Wed, 01 Jan 2020 00:05:00 GMT")
    };
    wait_until("the accepted file arrives", has_new_date).await;
    wait_for_events(&admin, "public_file_stored", "signed", 1).await;
    assert!(has_new_date().await);
}

async fn an_absence_is_not_remembered(admin: &Client, upstream: &FileServer) {
    get(admin, "pool/late_1.deb").await.expect_status(404);
    let listed = admin.get("/api/v1/upstreams").await.text();
    assert!(!listed.contains("late_1.deb"), "a 404 is no failure: {listed}");

    upstream.write("pool/late_1.deb", "late\0");
    wait_until("the file arrives", async || get(admin, "pool/late_1.deb").await.text() == "late\0")
        .await;
}

async fn fragments_and_pages_are_never_stored(admin: &Client, upstream: &FileServer) {
    let notified = Arc::new(Notify::new());
    notified.notify_one();
    let without_length = Reply::late_body(&b"\x1f\x8b\x08"[..], &notified);
    upstream.write("login", "<!-- portal -->\n<html>Sign in</html>");
    let as_html = |body| Reply::body(body).header("content-type", "Text/HTML; charset=utf-8");
    for (path, body) in [("a_1.deb", "!<arch>\n\0"), ("repomd.xml", "<repomd>"), ("a.sh", "ls")] {
        upstream.reply(path, as_html(body));
        assert_eq!(get(admin, path).await.text(), body, "only its type is wrong");
    }

    for (path, reply, status) in [
        ("pool/cut_1.deb", Reply::half_of("complete".into()), 503),
        ("pool/cut_1.tar.gz", without_length, 502),
        ("pool/empty_1.deb", Reply::body(""), 502),
        ("pool/page_1.deb", Reply::body("<!doctype html>"), 502),
        ("pool/title_1.deb", Reply::body("<title>Blocked</title>"), 502),
        ("pool/text_1.deb", as_html("Blocked by your administrator"), 502),
        ("pool/message_1.deb", Reply::body("Access denied"), 502),
        ("InRelease", as_html("<h1>Blocked</h1>"), 502),
        ("pool/moved_1.deb", Reply::redirect("/login"), 502),
    ] {
        upstream.write(path, "complete\0");
        upstream.reply(path, reply);
        get(admin, path).await.expect_status(status);

        upstream.recover();
        wait_until(&format!("{path} arrives"), async || {
            get(admin, path).await.text() == "complete\0"
        })
        .await;
    }

    wait_for_events(admin, "public_file_used", "moved_1.deb", 1).await;
    upstream.fail(UpstreamFault::Down);
    assert_eq!(get(admin, "pool/moved_1.deb").await.text(), "complete\0");
}

#[tokio::test(flavor = "multi_thread")]
async fn only_with_a_kind_cleaning_deletes_what_the_upstream_has_deleted() {
    let upstream = FileServer::start().await;
    let briefly = |kind| {
        let mut settings = upstream.settings(kind);
        settings.insert("unused_days".to_owned(), 2.into());
        settings
    };
    let setup = mirroring_files(1, &upstream)
        .set("upstream.debian", briefly(Some("apt")))
        .set("upstream.vendor", briefly(None));
    let registry = SweptCluster::start(setup, Scratch::new()).await;
    let admin = &registry.admin;
    let names = ["same_1.deb", "deleted_1.deb", "replaced_1.deb", "refused_1.deb"];
    for name in names {
        upstream.write(name, format!("{name}\0"));
        for mirror in ["debian", "vendor"] {
            let address = format!("/upstream/{mirror}/{name}");
            admin.get(&address).await.expect_ok(&address);
        }
    }
    wait_for_events(admin, "public_file_used", ".deb", 8).await;

    upstream.remove("deleted_1.deb");
    upstream.write("replaced_1.deb", "other content\0");
    let refusal = Reply::body("<Error><Code>AccessDenied</Code></Error>");
    upstream.reply("refused_1.deb", refusal.with_status(403));

    // At noon, no day ends during the test.
    let now = OffsetDateTime::now_utc();
    let noon = now.replace_time(Time::MIDNIGHT) + Duration::hours(10 * 24 + 12);
    for days in -3..=0 {
        record_quiet_day(&registry.store(), noon.date() + Duration::days(days));
    }
    registry.clean_after((noon - now).whole_seconds()).await;
    wait_until("both mirrors are cleaned", async || {
        let log = registry.cluster.nodes[0].said();
        log.matches("looked for unused public files").count() >= 2
    })
    .await;
    for (name, cleanings) in names.into_iter().zip([2, 1, 0, 0]) {
        wait_for_events(admin, "public_file_stored", name, cleanings).await;
    }

    let kept = admin.get("/upstream/vendor/deleted_1.deb").await;
    assert_eq!(kept.text(), "deleted_1.deb\0");
    get(admin, "deleted_1.deb").await.expect_status(502);
    assert_eq!(get(admin, "same_1.deb").await.text(), "same_1.deb\0");
}
