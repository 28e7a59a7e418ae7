//! A single node that keeps packages on its own volume, which is nearly full.

use std::convert::Infallible;

use bytes::Bytes;
use cratekeeper_tests::lab::{SmallDisk, is_available};
use cratekeeper_tests::{
    Client, Cluster, FORMATS, FileServer, Package, Setup, frame, sample_id, sample_paths,
    small_image, wait_until,
};
use futures::stream;
use reqwest::{Body, Method};

use crate::plain_files::get;

const MIB: usize = 1 << 20;
const RESERVE_KIB: u64 = 64 * 1024;
const FREE_KIB: u64 = RESERVE_KIB + 20 * 1024;

#[tokio::test(flavor = "multi_thread")]
async fn a_nearly_full_volume_refuses_only_uploads() {
    if !is_available() {
        return;
    }
    let (mut mounted, debian) = (None, FileServer::start().await);
    let setup = Setup::nodes(1)
        .set("packages.formats", [&FORMATS[..], &["image"]].concat())
        .set("upstream.debian", debian.settings(Some("apt")))
        .set("node.disk_reserve_bytes", (RESERVE_KIB << 10).cast_signed());
    let starting = setup.start_with(|cluster| {
        let (volume, node) = (cluster.scratch.path().join("volume"), &mut cluster.nodes[0]);
        mounted = Some(SmallDisk::mount(&volume, 400));
        node.live_in(&volume.join("data"));
        node.set("tarballs.directory", volume.join("store").display().to_string());
    });
    let mut cluster = starting.await;
    let (disk, admin) = (mounted.expect("it is mounted"), cluster.admin());

    disk.fill(FREE_KIB);
    large_uploads_leave_nothing(&cluster, &disk).await;
    admin.publish(&Package::new("anvils", "1.0.0")).await.expect_ok("a small crate");
    for format in FORMATS {
        admin.publish_sample(format, "kit").await.expect_success();
    }
    let image = admin.image("acme/kit");
    image.push("1", &small_image(1)).await;
    let layer = image.push_blob(&"unused".into()).await.expect("a small layer");

    uploads_can_use_the_space_above_the_reserve(&admin).await;

    disk.fill(RESERVE_KIB + 1024);
    new_public_file_arrives(&admin, &debian, "pool/first_1.0.orig.bin").await;

    disk.fill(RESERVE_KIB * 3 / 4);
    wait_until("publishing stops", async || !cluster.nodes[0].probe("/readyz/write").await).await;
    downloads_work(&admin).await;
    new_public_file_arrives(&admin, &debian, "pool/second_1.0.orig.bin").await;

    for path in [format!("blobs/{layer}"), format!("manifests/{}", small_image(1).digest())] {
        image.delete(&path).await.expect_status(202);
    }
    cluster.cli("package remove anvils 1.0.0").ok().await;
    for (format, version) in FORMATS.iter().zip(["1.0.0", "1.0", "1.0", "v1.0.0", "1.0.0", "1.0.0"])
    {
        cluster.cli(&["package", "remove", &sample_id(format, "kit"), version]).ok().await;
    }
    cluster.nodes[0].kill();
}

/// None announces its size. The last one fits into its temporary file, but not into the store, too.
async fn large_uploads_leave_nothing(cluster: &Cluster, disk: &SmallDisk) {
    let (admin, large) = (cluster.admin(), Bytes::from(vec![7; 24 * MIB]));
    let layer = admin.image("acme/kit").begin_upload().await.expect("an address");
    let metadata = Package::new("large", "1.0.0").metadata().to_string();
    let http = reqwest::Client::builder().no_proxy().build().expect("a client");
    for (expected, method, path, content) in [
        (413, Method::PATCH, &*layer, large.clone()),
        (503, Method::PUT, "/api/v1/crates/new", frame(metadata.as_bytes(), &large)),
        (413, Method::PUT, "/files/acme/large/1.0.0/large.bin", large.clone()),
        (503, Method::PUT, "/go/example.com/acme/large/@v/v1.0.0.zip", large.clone()),
        (503, Method::POST, "/gems/api/v1/gems", large.clone()),
        (413, Method::PUT, "/maven/com/acme/large/1.0/large-1.0.bin", large.slice(..12 * MIB)),
    ] {
        let body = Body::wrap_stream(stream::iter([Ok::<_, Infallible>(content)]));
        let request = http.request(method, format!("{}{path}", cluster.public_url));
        let answer = request.bearer_auth(admin.token()).body(body).send().await.expect(path);
        let (status, text) = (answer.status(), answer.text().await.expect(path));
        assert!(status == expected && text.contains("free space"), "{path}: {status} {text}");

        wait_until("the space is free again", async || disk.free_kilobytes() > FREE_KIB - 1024)
            .await;
        assert!(cluster.nodes[0].probe("/readyz/write").await, "{path}");
    }
}

async fn uploads_can_use_the_space_above_the_reserve(admin: &Client) {
    let send = async |method, path: &str| {
        let content = Some(vec![7; 5 * MIB].into());
        admin.try_send(method, path, content, &[]).await.expect(path)
    };
    send(Method::PUT, "/maven/com/acme/large/1.0/large-1.0.bin").await.expect_success();

    let layer = admin.image("acme/kit").begin_upload().await.expect("an address");
    let first = send(Method::PATCH, &layer).await;
    let second = send(Method::PATCH, first.header("location").expect("one part fits")).await;
    assert!(second.text().contains("Earlier parts stay"), "{}", second.text());
}

async fn downloads_work(admin: &Client) {
    admin.download("anvils", "1.0.0").await.expect_ok("a crate");
    admin.image("acme/kit").assert_has("1", &small_image(1)).await;
    for path in FORMATS.iter().flat_map(|format| sample_paths(format, "kit")) {
        admin.get(&path).await.expect_ok(&path);
    }

    let text = admin.get("/go/example.com/acme/kit/@v/v1.0.0.mod").await.expect_ok("a text file");
    assert!(text.header("cache-control").is_some_and(|it| it.ends_with("no-transform")));
}

async fn new_public_file_arrives(admin: &Client, debian: &FileServer, path: &str) {
    debian.write(&format!("/{path}"), vec![7; 6 * MIB]);
    assert_eq!(get(admin, path).await.expect_ok(path).body.len(), 6 * MIB);
}
