//! Large changing files are objects: they are fetched once, repaired, and collected. Older records contain them.

use std::sync::Arc;
use std::time::Duration;

use cratekeeper_tests::{
    Client, Cluster, FileServer, Reply, S3Server, Scratch, SweptCluster, UpstreamFault,
    mirroring_files, objects_in, serving_files, wait_until,
};
use futures::future::join_all;
use hyper::header::IF_NONE_MATCH;

use super::{get, get_with};
use crate::closed_registries::restores::{back_up, place, restore};
use crate::closed_registries::{export, import, offline};

const INDEX: &str = "dists/stable/Packages";
const DAY_SECONDS: i64 = 24 * 60 * 60;

fn index(edition: u8) -> Vec<u8> {
    vec![edition; 200_000]
}

async fn assert_gets(client: &Client, edition: u8) {
    let answer = get(client, INDEX).await;
    assert!(answer.body == index(edition), "edition {edition}: {:.200}", answer.text());
}

fn downloads(upstream: &FileServer) -> usize {
    upstream.requests().iter().filter(|it| !it.headers.contains_key(IF_NONE_MATCH)).count()
}

fn count_objects(cluster: &Cluster) -> usize {
    let store = cluster.store();
    if store.join("images").exists() { objects_in(&store).len() } else { 0 }
}

#[tokio::test(flavor = "multi_thread")]
async fn clients_join_a_slow_fetch_only_while_its_file_is_current() {
    let upstream = FileServer::start().await;
    let cluster = mirroring_files(1, &upstream).start().await;
    let (admin, old) = (cluster.admin(), vec![1; 3 << 20]);
    let tagged = |reply: Reply| reply.header("etag", "\"1\"");
    upstream.reply(INDEX, tagged(Reply::slow(old.clone(), Duration::from_secs(14))));

    let requested =
        async |count| wait_until("a request", async || upstream.count(INDEX) >= count).await;
    tokio::select! {
        _ = get(&admin, INDEX) => panic!("the first client leaves before the end"),
        () = requested(1) => upstream.reply(INDEX, tagged(Reply::status(304))),
    }
    let joining = join_all([(); 5].map(|()| get(&admin, INDEX)));
    let part = get_with(&admin, INDEX, &[("range", "bytes=5-9")]);
    let after_change = async {
        let counted = "cratekeeper_upstream_answers_total{upstream=\"debian\",what=\"index\",from=\"upstream\"}";
        wait_until("all have joined", async || cluster.nodes[0].metric(counted).await >= Some(6.0))
            .await;
        upstream.write(INDEX, index(2));
        upstream.recover();
        assert_gets(&admin, 2).await;
    };
    let (joined, ranged, ()) = tokio::join!(joining, part, after_change);
    assert!(joined.iter().all(|it| it.body == old));
    assert_eq!((ranged.status, ranged.body.len()), (206, 5));
    assert_eq!(downloads(&upstream), 1);

    // The slow fetch has ended last.
    let other = |reply: Reply| reply.header("etag", "\"3\"");
    upstream.reply(INDEX, other(Reply::stalled("part", &Arc::default())));
    assert_gets(&admin, 2).await;

    upstream.recover();
    assert_gets(&admin, 2).await;
    let last = upstream.requests().pop().expect("a request");
    assert_ne!(last.headers[IF_NONE_MATCH], "\"3\"", "no client joins a stalled fetch");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_index_outlasts_outages_of_bucket_and_upstream() {
    let (upstream, scratch) = (FileServer::start().await, Scratch::new());
    let mut s3 = S3Server::start(&scratch).await;
    let cluster = mirroring_files(1, &upstream).store(s3.store()).start_in(scratch).await;
    let admin = cluster.admin();
    upstream.write(INDEX, index(1));
    wait_until("the disk cache has the index", async || {
        assert_gets(&admin, 1).await;
        !cluster.nodes[0].cached_copies().is_empty()
    })
    .await;
    upstream.write("uncached", index(2));
    get(&admin, "uncached").await.expect_ok("another content");

    s3.kill();
    upstream.reply(INDEX, Reply::status(503));
    let (uncached, ()) = tokio::join!(get(&admin, "uncached"), assert_gets(&admin, 1));
    assert!(uncached.body == index(2), "{}", uncached.status);
}

#[tokio::test(flavor = "multi_thread")]
async fn objects_are_repaired_and_only_replaced_ones_are_collected() {
    let upstream = FileServer::start().await;
    let setup = mirroring_files(1, &upstream).set("images.restorable_days", 0);
    let registry = SweptCluster::start(setup, Scratch::new()).await;
    for edition in [1, 2] {
        upstream.write(INDEX, index(edition));
        assert_gets(&registry.admin, edition).await;
    }
    assert_eq!(registry.objects().len(), 2);

    for name in objects_in(&registry.store()) {
        let object = registry.store().join("images").join(name);
        std::fs::write(&object, index(9)).expect("the store is writable");
    }
    let backup = registry.cluster.scratch.path().join("backup");
    let said = registry.cluster.faulty_cli("backup create --to").arg(&backup).run().await.stderr;
    assert!(said.contains("missing or corrupt: 1."));
    assert_gets(&registry.admin, 2).await;

    for days in [2, 4] {
        registry.sweep_after(days * DAY_SECONDS).await;
    }
    assert_eq!(registry.objects().len(), 1);
    let deleted = registry.cluster.nodes[0].metric("cratekeeper_image_deleted_objects_total");
    assert_eq!(deleted.await, Some(2.0), "the replaced object, and the corrupt one");
    upstream.fail(UpstreamFault::Down);
    assert_gets(&registry.admin, 2).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn older_records_bundles_and_backups_keep_their_files() {
    let upstream = FileServer::start().await;
    let online = mirroring_files(1, &upstream).set("upstream.vendor", upstream.settings(None));
    let air_gapped = serving_files(1)
        .set("upstream.debian", offline(upstream.settings(Some("apt"))))
        .set("upstream.vendor", offline(upstream.settings(None)));
    let [Some(online), Some(air_gapped)] = [online, air_gapped].map(|it| it.at_old_level(21))
    else {
        return;
    };
    let (mut open, mut closed) = tokio::join!(online.start(), air_gapped.start());
    upstream.write("install.sh", "first");
    open.admin().get("/upstream/vendor/install.sh").await.expect_ok("a fixed file");
    open.admin().recorded("public_file_used", 1).await;
    upstream.write("install.sh", "second");

    upstream.write(INDEX, index(2));
    assert_gets(&open.admin(), 2).await;
    upstream.reply(INDEX, Reply::status(401));
    assert_gets(&open.admin(), 2).await;
    assert_eq!(count_objects(&open), 1, "the record contains the index");

    import(&closed, &export(&open, "bundle.tar", 0).await, &[]).await;
    assert_gets(&closed.admin(), 2).await;
    let of_old_release = export(&closed, "old.tar", 0).await;
    open.nodes[0].upgrade().await;
    wait_for_object(&open).await;

    // The first backup is from the old release, and the second one from a record with an object.
    for _ in 0..2 {
        back_up(&closed).await;
        closed.nodes[0].use_this_release();
        closed.nodes[0].write_config();
        restore(&mut closed).await;
        wait_for_object(&closed).await;
        std::fs::remove_dir_all(place(&closed)).expect("a backup");
    }
    import(&open, &of_old_release, &[]).await;
    for cluster in [&open, &closed] {
        assert_gets(&cluster.admin(), 2).await;
        assert_eq!(cluster.admin().get("/upstream/vendor/install.sh").await.text(), "first");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn bundles_and_backups_carry_files_above_120_mib() {
    let upstream = FileServer::start().await;
    let air_gapped = serving_files(1).set("upstream.debian", offline(upstream.settings(None)));
    let (open, mut closed) =
        tokio::join!(mirroring_files(1, &upstream).start(), air_gapped.start());
    let content = vec![7; 129 << 20];
    upstream.write("disk.iso", &content);
    get(&open.admin(), "disk.iso").await.expect_ok("the file");
    upstream.reply("disk.iso", Reply::status(401));
    let range = [("range", "bytes=0-0")];
    wait_until("a copy", async || get_with(&open.admin(), "disk.iso", &range).await.status == 206)
        .await;

    import(&closed, &export(&open, "bundle.tar", 0).await, &[]).await;
    back_up(&closed).await;
    restore(&mut closed).await;
    assert!(get(&closed.admin(), "disk.iso").await.body == content);
}

async fn wait_for_object(cluster: &Cluster) {
    wait_until("the index moves into an object", async || {
        assert_gets(&cluster.admin(), 2).await;
        count_objects(cluster) == 2
    })
    .await;
}
