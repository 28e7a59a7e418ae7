//! What the history knows about public files: cleaning and the sweep delete only what the upstream can replace, and backups keep the rest.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use cratekeeper_tests::lab::{DAY, HOUR};
use cratekeeper_tests::{
    Client, NpmPackage, NpmUpstream, Reply, Scratch, Setup, SweptCluster, UpstreamFault,
    files_below, mirroring_npm, npm_tarball_path, record_quiet_day, wait_until,
};
use time::{Duration, OffsetDateTime, Time};

const UNUSED_DAYS: i64 = 5;

/// Returns the objects that the history names for public files, with their packages.
async fn stored_objects(admin: &Client) -> Vec<(String, String)> {
    let mut objects = Vec::new();
    for event in admin.history().await {
        let stream = event["stream"].as_str().expect("a stream");
        if let Some(name) = stream.strip_prefix("public:npm/npm:") {
            objects.retain(|(known, _)| known != name);
            let object = event["content"]["file"]["object"].as_str();
            objects.extend(object.map(|it| (name.to_owned(), it.to_owned())));
        }
    }
    objects
}

async fn stored_names(admin: &Client) -> BTreeSet<String> {
    let objects = stored_objects(admin).await.into_iter();
    objects.map(|(name, _)| name).collect()
}

/// Downloads a package, and waits until its file has an object.
async fn download(admin: &Client, package: &NpmPackage) {
    let answer = admin.get(&npm_tarball_path(package)).await;
    assert_eq!(answer.expect_ok(&package.name).body, package.tarball());
    wait_until("the file is stored", async || stored_names(admin).await.contains(&package.name))
        .await;
}

/// Adds packages to the upstream, and downloads them.
async fn use_packages<const N: usize>(
    admin: &Client,
    upstream: &NpmUpstream,
    names: [&str; N],
) -> [NpmPackage; N] {
    let packages = names.map(|name| NpmPackage::new(name, "1.0.0"));
    for package in &packages {
        upstream.add(package);
        download(admin, package).await;
    }
    packages
}

pub(crate) async fn only_replaceable_unused_files_are_cleaned(
    scratch: Scratch,
    adapt: impl FnOnce(Setup) -> Setup,
) {
    let upstream = NpmUpstream::start().await;
    let mut settings = upstream.settings();
    settings.insert("unused_days".to_owned(), UNUSED_DAYS.into());
    let setup =
        mirroring_npm(1, &upstream).set("upstream.npm", settings).set("images.restorable_days", 0);
    let registry = SweptCluster::start(adapt(setup), scratch).await;
    let admin = &registry.admin;
    let names = ["used", "unused", "gone", "swapped", "changed", "claimed"];
    let [used, unused, gone, swapped, ..] = use_packages(admin, &upstream, names).await;
    upstream.remove(&gone);
    upstream.reply_with_tarball(&swapped, Reply::body("not in its document"));
    upstream.add(&NpmPackage::new("changed", "1.0.0").field("description", "other content"));
    registry.cluster.cli("namespace claim npm:claimed").ok().await;
    let requests = || upstream.requests().iter().filter(|it| it.path.contains("claimed")).count();
    let (all, requests_before) = (stored_names(admin).await, requests());

    // Only the oldest day has no record. At noon, no day ends during the test.
    let now = OffsetDateTime::now_utc();
    let noon = now.replace_time(Time::MIDNIGHT) + Duration::hours(10 * 24 + 12);
    for days in 1 - UNUSED_DAYS..=1 {
        record_quiet_day(&registry.store(), noon.date() + Duration::days(days));
    }
    let ahead = (noon - now).whole_seconds();
    registry.clean_after(ahead).await;
    assert_eq!(stored_names(admin).await, all, "a file that may be in use is cleaned");

    download(admin, &used).await;
    registry.clean_after(ahead + DAY + HOUR).await;
    let cleaned = &all - &stored_names(admin).await;
    assert_eq!(cleaned, BTreeSet::from([unused.name.clone()]));
    assert_eq!(requests(), requests_before, "a private name was sent");

    for days in [2, 3] {
        registry.sweep_after(ahead + days * (DAY + 2 * HOUR)).await;
    }
    let named = stored_objects(admin).await.into_iter();
    assert_eq!(registry.objects(), named.map(|(_, object)| object).collect());
    download(admin, &unused).await;
    upstream.fail(UpstreamFault::Down);
    download(admin, &used).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn cleaning_deletes_nothing_in_use() {
    only_replaceable_unused_files_are_cleaned(Scratch::new(), |setup| setup).await;
}

/// Returns the file with the object of a package in a store.
async fn copy_in(store: &Path, admin: &Client, package: &NpmPackage) -> PathBuf {
    let mut objects = stored_objects(admin).await.into_iter();
    let (_, object) = objects.find(|(name, _)| *name == package.name).expect("it is stored");
    let mut files = BTreeSet::new();
    files_below(store, &mut files);
    files.into_iter().find(|file| file.ends_with(&object)).expect("the store has it")
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restored_registry_serves_the_public_files_that_it_served() {
    let upstream = NpmUpstream::start().await;
    let mut cluster = mirroring_npm(1, &upstream).start().await;
    let admin = cluster.admin();
    let [kept, lost] = use_packages(&admin, &upstream, ["kept", "lost"]).await;
    let store = cluster.store();
    fs::remove_file(copy_in(&store, &admin, &lost).await).expect("the store is writable");

    let backup = cluster.scratch.path().join("backup");
    let config = cluster.nodes[0].config().to_owned();
    let [place, config] = [&backup, &config].map(|it| it.to_str().expect("a test's path is UTF-8"));
    cluster.cli("backup create --to").arg(place).ok().await;
    cluster.cli(&["backup", "verify", "--tarballs", "--config", config, place]).ok().await;
    let copy = copy_in(&backup, &admin, &kept).await;

    cluster.nodes[0].stop().await;
    let restored = cluster.lose_and_restore(place).await;
    assert!(!restored.contains("warning"), "{restored}");
    upstream.fail(UpstreamFault::Down);
    cluster.nodes[0].start_and_wait().await;
    download(&admin, &kept).await;
    upstream.recover();
    wait_until("the lost file is fetched again", async || {
        admin.get(&npm_tarball_path(&lost)).await.body == lost.tarball()
    })
    .await;

    fs::write(copy, vec![0; kept.tarball().len()]).expect("the backup is writable");
    let verified = cluster.cli("backup verify").arg(place).run().await;
    let said = verified.stdout + &verified.stderr;
    assert!(!verified.success && said.contains("npm/kept"), "{said}");
}
