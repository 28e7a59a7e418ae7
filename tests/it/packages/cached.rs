//! With a bucket, downloads of all formats come from the disk cache, and removed packages leave it.

use std::collections::BTreeSet;

use bytes::Bytes;
use cratekeeper_domain::Checksum;
use cratekeeper_domain::limits::SNAPSHOT_BUILDS_MAX;
use cratekeeper_tests::{
    Client, Cluster, FORMATS, Node, NpmPackage, NpmUpstream, Package, S3Server, Scratch, Setup,
    Upstream, digest_of, mirrored_crate_path, npm_tarball_path, sample_id, sample_paths,
    small_image, wait_until,
};
use reqwest::Method;
use serde_json::json;

use super::objects::{DOCS, SNAPSHOT, document, put, remove};

const IMAGE: &str = "acme/api";
const CRATE: &str = "/api/v1/crates/anvils/1.0.0";

fn has_copy(node: &Node, content: impl AsRef<[u8]>) -> bool {
    let wanted = Checksum::of(content.as_ref()).to_string();
    node.cached_copies().iter().any(|(checksum, _)| *checksum == wanted)
}

#[tokio::test(flavor = "multi_thread")]
async fn downloads_come_from_the_disk_cache_until_their_removal() {
    let scratch = Scratch::new();
    let (crates, npm) = (Upstream::start().await, NpmUpstream::start().await);
    let s3 = S3Server::start(&scratch).await;
    let setup = Setup::nodes(3)
        .with_docs_host()
        .set("packages.formats", [&["image"][..], &FORMATS].concat())
        .set("upstream.crates-io", crates.settings())
        .set("upstream.npm", npm.settings());
    let mut cluster = setup.store(s3.store()).start_in(scratch).await;
    cluster.transfer_leader(0).await;
    let admin = cluster.admin_at(0);

    let staying = fetch_public_packages(&cluster, &crates, &npm).await;
    for (place, node) in cluster.nodes.iter().enumerate() {
        wait_until("the node has read the public files", async || {
            let bodies = download(&cluster.admin_at(place), &staying).await;
            bodies.iter().all(|body| has_copy(node, body))
        })
        .await;
    }
    let kept = download(&admin, &staying).await;

    let all = [publish_own_packages(&admin).await, staying].concat();
    cluster.wait_converged().await;
    for place in 0..cluster.nodes.len() {
        a_second_download_reads_nothing(&cluster, place, &all).await;
    }

    // The cache also has records, whose names no event contains.
    let history = json!(admin.history().await).to_string();
    let files = |node: &Node| {
        node.cached_copies().into_iter().filter(|(checksum, _)| history.contains(checksum)).count()
    };
    assert!(files(&cluster.nodes[2]) > kept.len() + FORMATS.len());
    cluster.nodes[2].kill();
    remove_own_packages(&admin).await;
    cluster.nodes[2].start_and_wait().await;
    for node in &cluster.nodes {
        let is_purged = async || files(node) <= kept.len();
        wait_until("only the public files are left", is_purged).await;
        assert!(kept.iter().all(|body| has_copy(node, body)));
    }

    // For this list, the node reads the `go.mod` of the removed version.
    admin.get("/go/example.com/acme/kit/@v/list").await;
    assert_eq!(files(&cluster.nodes[0]), kept.len());
    old_builds_leave(&cluster).await;
}

/// Returns the paths of their files.
async fn fetch_public_packages(
    cluster: &Cluster,
    crates: &Upstream,
    npm: &NpmUpstream,
) -> Vec<String> {
    let package = NpmPackage::new("left-pad", "1.0.0");
    npm.add(&package);
    cluster.use_version(&package).await;

    crates.add(&Package::new("serde", "1.0.0"));
    let tarball = mirrored_crate_path("serde", "1.0.0");
    cluster.admin().send(Method::HEAD, &tarball, None).await.expect_ok("a mirrored crate");
    vec![npm_tarball_path(&package), tarball]
}

/// Returns the paths of their lists, files and pages.
async fn publish_own_packages(admin: &Client) -> Vec<String> {
    let mut all = vec![format!("{CRATE}/download"), DOCS.to_owned()];
    for format in FORMATS {
        admin.publish_sample(format, "kit").await.expect_success();
        all.extend(sample_paths(format, "kit"));
    }
    let package = Package::new("anvils", "1.0.0");
    admin.publish(&package).await.expect_ok("a crate");
    document(admin, "a key").await;

    let (image, content) = (admin.image(IMAGE), small_image(1));
    image.push("latest", &content).await;
    all.push(image.path("manifests/latest"));
    let blobs = content.blobs.iter().map(|blob| digest_of(blob));
    all.extend(blobs.map(|digest| image.path(&format!("blobs/{digest}"))));
    all
}

async fn download(client: &Client, paths: &[String]) -> Vec<Bytes> {
    let mut bodies = Vec::new();
    for path in paths {
        bodies.push(client.get(path).await.expect_ok(path).body);
    }
    bodies
}

async fn a_second_download_reads_nothing(cluster: &Cluster, place: usize, paths: &[String]) {
    let (client, node) = (cluster.admin_at(place), &cluster.nodes[place]);
    let reads = async || {
        let is_read = |line: &&str| {
            let mut operations = ["\"get\"", "\"find\"", "\"size\""].into_iter();
            line.starts_with("cratekeeper_tarball_store_requests_total{")
                && operations.any(|operation| line.contains(operation))
        };
        let metrics = node.metrics().await;
        BTreeSet::from_iter(metrics.lines().filter(is_read).map(str::to_owned))
    };

    let first = download(&client, paths).await;
    // Nodes also check in the background whether the store has new files.
    wait_until("further downloads read nothing", async || {
        let before = reads().await;
        assert!(!before.is_empty(), "the first downloads read the bucket");
        assert!(download(&client, paths).await == first, "a file differs");
        reads().await == before
    })
    .await;
}

async fn remove_own_packages(admin: &Client) {
    for format in FORMATS {
        let version = match format {
            "pypi" | "maven" => "1.0",
            "go" => "v1.0.0",
            _ => "1.0.0",
        };
        remove(admin, &sample_id(format, "kit"), version).await;
    }
    let reason = json!({"reason": "It contained a key."}).to_string();
    let removed = admin.send(Method::DELETE, CRATE, Some(reason.into())).await;
    removed.expect_ok("the removal of a crate");

    let (image, content) = (admin.image(IMAGE), small_image(1));
    let manifest = format!("manifests/{}", content.digest());
    let blobs = content.blobs.iter().map(|blob| digest_of(blob));
    let paths = blobs.map(|digest| format!("blobs/{digest}"));
    for path in [manifest].into_iter().chain(paths) {
        image.delete(&path).await.expect_status(202);
    }
}

/// No event removes the oldest build of a snapshot, and a new deployment makes the node forget the files of a removed one.
async fn old_builds_leave(cluster: &Cluster) {
    let (admin, node) = (cluster.admin_at(0), &cluster.nodes[0]);
    let path = |build: usize| format!("{SNAPSHOT}-20261222.101500-{build}.jar");
    let deploy = async |build| put(&admin, &path(build), format!("build {build}")).await;
    for build in 0..SNAPSHOT_BUILDS_MAX {
        deploy(build).await;
    }
    download(&admin, &[path(0), path(1)]).await;
    assert!(has_copy(node, "build 0"));

    deploy(SNAPSHOT_BUILDS_MAX).await;
    let is_gone = async || !has_copy(node, "build 0");
    wait_until("the oldest build leaves", is_gone).await;
    assert!(has_copy(node, "build 1"));

    remove(&admin, &sample_id("maven", "nightly"), "1.0-SNAPSHOT").await;
    deploy(SNAPSHOT_BUILDS_MAX + 1).await;
    let are_gone = async || !has_copy(node, "build 1");
    wait_until("the removed builds leave", are_gone).await;
}
