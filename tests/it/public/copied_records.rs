//! What a node has read from the records in its bucket comes from its disk afterwards. The bucket refuses all requests, so none can hide.

use std::io::Write;
use std::net::Ipv4Addr;

use cratekeeper_tests::Lists::Npm;
use cratekeeper_tests::lab::{FaultyStore, StoreFault};
use cratekeeper_tests::{
    Cluster, GoUpstream, NpmPackage, NpmUpstream, PypiUpstream, PythonFile, Reply, S3Server,
    Scratch, Setup, UpstreamFault, Wheel, mirroring_npm, mirroring_python, npm_tarball_path,
    wait_until,
};
use flate2::Compression;
use flate2::write::GzEncoder;

/// Seven records of this size do not fit into the memory of a node.
const LARGE_BYTES: usize = 14 << 20;

async fn in_bucket(setup: Setup) -> (S3Server, FaultyStore, Cluster) {
    let scratch = Scratch::new();
    let s3 = S3Server::start(&scratch).await;
    let faulty = FaultyStore::in_front_of(&s3.endpoint(), Ipv4Addr::LOCALHOST).await;
    let store = s3.store_at(faulty.endpoint());
    let cluster = setup.store(store).start_in(scratch).await;
    (s3, faulty, cluster)
}

/// A record keeps the compression of the upstream, so spaces are enough to make it large.
fn add_large(upstream: &NpmUpstream, package: &NpmPackage) {
    upstream.add(package);
    let json = upstream.document(&package.name).to_string() + &" ".repeat(LARGE_BYTES);
    let mut encoder = GzEncoder::new(Vec::new(), Compression::none());
    encoder.write_all(json.as_bytes()).expect("memory");
    let reply = Reply::body(encoder.finish().expect("memory"));
    upstream.reply_with_document(&package.name, reply.header("content-encoding", "gzip"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_record_that_has_left_the_memory_needs_no_bucket() {
    let upstream = NpmUpstream::start().await;
    let (_s3, faulty, cluster) = in_bucket(mirroring_npm(1, &upstream)).await;
    let admin = cluster.admin();
    upstream.add(&NpmPackage::new("left", "1.0.0"));
    Npm.list(&admin, "left").await;
    upstream.add(&NpmPackage::new("left", "2.0.0"));
    Npm.list_with(&admin, "left", &["1.0.0", "2.0.0"]).await;
    for number in 0..7 {
        let large = NpmPackage::new(&format!("large-{number}"), "1.0.0");
        add_large(&upstream, &large);
        admin.get(&npm_tarball_path(&large)).await.expect_ok("large");
    }

    faulty.fails(StoreFault::Forbidden);
    let is_listed = async || admin.get(&Npm.path("left")).await.status == 200;
    wait_until("the copy is written", is_listed).await;

    // Failed writes take a while now, so the node treats the store as down.
    faulty.fails(StoreFault::Broken);
    upstream.add(&NpmPackage::new("left", "3.0.0"));
    let known = admin.get(&Npm.path("left")).await.expect_ok("left");
    assert_eq!(Npm.versions(&known.json()), ["1.0.0", "2.0.0"]);
    let asked = upstream.document_requests("left");
    wait_until("two checks have found the new version", async || {
        Npm.get_again(&admin, &known, "left").await.expect_status(304);
        upstream.document_requests("left") >= asked + 2
    })
    .await;

    faulty.fails(StoreFault::None);
    Npm.list_with(&admin, "left", &["1.0.0", "2.0.0", "3.0.0"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn records_that_never_change_are_read_only_once() {
    let (python, go) = (PypiUpstream::start().await, GoUpstream::start().await);
    let wheel = PythonFile::from(&Wheel::new("left", "1.0"));
    python.add(&wheel);
    go.publish("example.net/kit", "v1.0.0", &[]);
    let setup = mirroring_python(1, &python).set("upstream.go", go.settings());
    let (_s3, faulty, mut cluster) = in_bucket(setup).await;
    let admin = cluster.admin();
    let metadata = format!("/pypi/files/left/{}.metadata", wheel.name);
    let lookup = "/go/sumdb/sum.example.net/lookup/example.net/kit@v1.0.0";

    // A node that stops does not wait for its copies.
    wait_until("the copies outlast a restart", async || {
        for path in [metadata.as_str(), lookup] {
            admin.get(path).await.expect_ok(path);
        }
        python.fail(UpstreamFault::LoginPage);
        cluster.nodes[0].stop().await;
        cluster.nodes[0].start_and_wait().await;
        for changing in ["/pypi/simple/left/", "/go/sumdb/sum.example.net/latest"] {
            admin.get(changing).await.expect_ok(changing);
        }

        faulty.fails(StoreFault::Forbidden);
        let answers = [admin.get(&metadata).await, admin.get(lookup).await];
        faulty.fails(StoreFault::None);
        answers.iter().all(|it| it.status == 200)
    })
    .await;
}
