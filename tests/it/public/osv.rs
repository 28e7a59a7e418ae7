//! The list of advisories survives what happens to its source, to the store and to nodes.

use std::fs;
use std::path::PathBuf;

use cratekeeper_tests::{
    Client, Cluster, NpmPackage, NpmUpstream, OsvDatabase, OsvReport, mirroring_npm,
    npm_tarball_path, wait_until,
};

/// Returns the archive of a database as it is now.
fn archive(cluster: &Cluster, osv: &OsvDatabase) -> Vec<u8> {
    let directory = PathBuf::from(osv.copy_to(&cluster.scratch.path().join("export")));
    fs::read(directory.join("npm/all.zip")).expect("it was just written")
}

async fn becomes(client: &Client, package: &NpmPackage, status: u16) {
    let what = format!("{} gets {status}", package.name);
    wait_until(&what, async || client.get(&npm_tarball_path(package)).await.status == status).await;
}

/// A node that becomes the leader reads the source.
async fn restart(cluster: &mut Cluster) {
    cluster.nodes[0].kill();
    cluster.nodes[0].start_and_wait().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_withdrawal_makes_malware_available_again() {
    let (upstream, osv) = (NpmUpstream::start().await, OsvDatabase::start().await);
    let [bad, marker] = ["bad", "marker"].map(|name| NpmPackage::new(name, "1.0.0"));
    upstream.add(&bad);
    upstream.add(&marker);
    let report = OsvReport::malware("MAL-2026-1", "bad", &["1.0.0"]);
    osv.add(report.clone());
    let setup = mirroring_npm(1, &upstream).set("policy.osv", osv.url());
    let mut cluster = setup.start().await;
    let admin = cluster.admin();
    admin.get(&npm_tarball_path(&bad)).await.expect_status(403);
    // The node uses the list before it has recorded that the archive was read.
    wait_until("the reading is recorded", async || {
        let read = cluster.nodes[0].metric("cratekeeper_osv_read_timestamp_seconds");
        read.await > Some(0.0)
    })
    .await;

    // The source has lost the report.
    osv.forget("MAL-2026-1");
    osv.add(OsvReport::malware("MAL-2026-2", "marker", &[]));
    restart(&mut cluster).await;
    becomes(&admin, &marker, 403).await;
    admin.get(&npm_tarball_path(&bad)).await.expect_status(403);

    osv.add(report.field("withdrawn", "2026-01-01T00:00:00Z"));
    // Reports without packages leave the folder of npm. The list never had the second one.
    for id in ["MAL-2026-2", "MAL-2026-3"] {
        let emptied = OsvReport::malware(id, "marker", &[]).field("affected", ());
        osv.add(emptied.field("withdrawn", "2026-01-01T00:00:00Z"));
    }
    restart(&mut cluster).await;
    becomes(&admin, &marker, 200).await;
    assert!(!osv.requests().concat().contains("MAL-2026-3"));
    becomes(&admin, &bad, 200).await;
    let archives = || osv.requests().iter().filter(|path| path.ends_with(".zip")).count();
    assert_eq!(archives(), 1, "a restart needs only the changes");

    // An upgrade needs all reports again. Release 0.5.0 has no such field.
    cluster.nodes[0].kill();
    let path = cluster.scratch.path().join("tarballs/public/advisories.json");
    let status = || fs::read_to_string(&path).expect("a record");
    fs::write(&path, status().replace("parser_version", "unknown")).expect("it is writable");
    cluster.nodes[0].start_and_wait().await;
    wait_until("the archive is read again", async || archives() == 2).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_records_its_copy_again_for_a_store_that_lost_it() {
    let (upstream, osv) = (NpmUpstream::start().await, OsvDatabase::start().await);
    let bad = NpmPackage::new("bad", "1.0.0");
    upstream.add(&bad);
    osv.add(OsvReport::malware("MAL-2026-1", "bad", &[]));
    let starting = mirroring_npm(1, &upstream).start_with(|cluster| {
        let directory = osv.copy_to(&cluster.scratch.path().join("osv"));
        cluster.nodes[0].set("policy.osv", directory);
    });
    let mut cluster = starting.await;
    let admin = cluster.admin();
    admin.get(&npm_tarball_path(&bad)).await.expect_status(403);
    let records = cluster.scratch.path().join("tarballs/public");
    let has_status = async || records.join("advisories.json").exists();
    wait_until("the node has its copy", has_status).await;

    cluster.nodes[0].kill();
    let complete = archive(&cluster, &osv);
    let source = cluster.scratch.path().join("osv/npm/all.zip");
    fs::write(source, &complete[..complete.len() / 2]).expect("it is writable");
    fs::write(records.join("advisories"), "corrupt").expect("it is writable");
    fs::remove_file(records.join("advisories.json")).expect("it exists");
    cluster.nodes[0].start_and_wait().await;
    admin.get(&npm_tarball_path(&bad)).await.expect_status(403);
    wait_until("the list is recorded again", has_status).await;
    let list = fs::read(records.join("advisories")).expect("a record");
    assert!(list.starts_with(b"cratekeeper advisories"));
}

#[tokio::test(flavor = "multi_thread")]
async fn no_node_of_a_new_registry_serves_malware() {
    let (upstream, osv) = (NpmUpstream::start().await, OsvDatabase::start().await);
    let bad = NpmPackage::new("bad", "1.0.0");
    upstream.add(&bad);
    osv.add(OsvReport::malware("MAL-2026-1", "bad", &[]));
    let setup = mirroring_npm(3, &upstream).set("policy.osv", osv.url());
    let cluster = setup.start().await;
    for node in cluster.admins() {
        wait_until("the node refuses it", async || {
            let status = node.get(&npm_tarball_path(&bad)).await.status;
            assert_ne!(status, 200);
            status == 403
        })
        .await;
    }
}
