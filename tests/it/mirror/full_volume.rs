//! Mirrors on a volume that is smaller than what builds download.

use bytes::Bytes;
use cratekeeper_tests::lab::{SmallDisk, is_available};
use cratekeeper_tests::{
    Cluster, ImageContent, ImageUpstream, Package, PypiUpstream, PythonFile, Reply, S3Server,
    Scratch, Setup, Upstream, Wheel, mirrored_crate_path, wait_until,
};
use futures::future::join_all;
use reqwest::Method;

const MIB: usize = 1 << 20;
const RESERVE_MIB: u64 = 16;
/// The node keeps half of this free.
const FREE_MIB: u64 = 48;
const FILLED: &str = "the mirror fills the volume";

struct SmallRegistry {
    /// First, so that it is unmounted before the test's directory is deleted.
    disk: SmallDisk,
    cluster: Cluster,
    python: PypiUpstream,
    images: ImageUpstream,
    crates: Upstream,
}

#[tokio::test(flavor = "multi_thread")]
async fn public_downloads_never_fill_the_volume() {
    if !is_available() {
        return;
    }
    copies_leave_free_space(Setup::nodes(1), Scratch::new()).await;
}

pub(crate) async fn copies_leave_free_space(setup: Setup, scratch: Scratch) {
    let registry = SmallRegistry::start(setup, scratch, true).await;
    let (cluster, node) = (&registry.cluster, &registry.cluster.nodes[0]);
    registry.download_many_wheels().await;
    registry.pull_a_large_layer().await;

    let metric = async |name: &str| {
        let series = format!("cratekeeper_upstream_{name}{{upstream=\"pypi\"}}");
        node.metric(&series).await.expect("a metric")
    };
    for number in 0.. {
        if metric("stored_bytes").await / metric("stored_limit_bytes").await > 0.9 {
            break;
        }
        assert!(number < FREE_MIB, "no alert fires");
        registry.download(&format!("small{number}"), MIB / 2).await;
    }
    registry.deliver_a_crate_without_a_copy().await;
    registry.assert_works().await;

    let warnings = cluster.faulty_cli("upstream list").run().await.stderr;
    assert!(warnings.contains("`crates-io` is full"), "{warnings}");
    assert!(node.said().contains("enlarge the volume"));

    registry.disk.free();
    let before = metric("stored_bytes").await;
    registry.download("later", 4 * MIB).await;
    let is_stored = async || metric("stored_bytes").await >= before + (4 * MIB) as f64;
    wait_until("the mirror uses the new space", is_stored).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn temporary_files_never_fill_the_volume() {
    if !is_available() {
        return;
    }
    let scratch = Scratch::new();
    let s3 = S3Server::start(&scratch).await;
    let registry = SmallRegistry::start(Setup::nodes(1).store(s3.store()), scratch, false).await;
    registry.download_many_wheels().await;

    let announced = Reply::body(vec![0; 40 * MIB]);
    for (name, reply) in [("huge", announced), ("endless", Reply::endless())] {
        let (file, path) = registry.add_wheel(name, 1);
        registry.python.reply_with_file(&file, reply);
        let admin = registry.cluster.admin();
        if let Ok(refused) = admin.try_send(Method::GET, &path, None, &[]).await {
            assert_eq!(refused.status, 503, "{name}");
        }
    }
    let log = registry.cluster.nodes[0].said();
    assert_eq!(log.matches("no space for its temporary file").count(), 2);
    registry.assert_works().await;
}

impl SmallRegistry {
    async fn start(setup: Setup, scratch: Scratch, stores_on_volume: bool) -> SmallRegistry {
        let (python, images, crates) =
            tokio::join!(PypiUpstream::start(), ImageUpstream::start(), Upstream::start());
        let mut mounted = None;
        let cluster = setup
            .set("node.disk_reserve_bytes", (RESERVE_MIB << 20).cast_signed())
            .set("packages.formats", vec!["image"])
            .set("upstream.pypi", python.settings())
            .set("upstream.hub", images.settings())
            .set("upstream.crates-io", crates.settings())
            .start_in_with(scratch, |cluster| {
                let (volume, node) = (cluster.scratch.path().join("volume"), &mut cluster.nodes[0]);
                mounted = Some(SmallDisk::mount(&volume, 400));
                node.live_in(&volume.join("data"));
                if stores_on_volume {
                    node.set("tarballs.directory", volume.join("store").display().to_string());
                }
            })
            .await;

        let disk = mounted.expect("it is mounted");
        disk.fill(FREE_MIB * 1024);
        SmallRegistry { disk, cluster, python, images, crates }
    }

    fn add_wheel(&self, name: &str, bytes: usize) -> (PythonFile, String) {
        let mut file = PythonFile::from(&Wheel::new(name, "1.0"));
        file.bytes = Bytes::from(vec![7; bytes]);
        self.python.add(&file);
        let path = format!("/pypi/files/{name}/{}", file.name);
        (file, path)
    }

    async fn download(&self, name: &str, bytes: usize) {
        let ((file, path), admin) = (self.add_wheel(name, bytes), self.cluster.admin());
        let answer = admin.try_send(Method::GET, &path, None, &[]).await;
        assert!(answer.is_ok_and(|it| it.body == file.bytes), "{FILLED}: {name} has failed");
    }

    async fn download_many_wheels(&self) {
        let names = Vec::from_iter((0..12).map(|number| format!("kit{number}")));
        join_all(names.iter().map(|name| self.download(name, 4 * MIB))).await;
        self.assert_works().await;
    }

    async fn pull_a_large_layer(&self) {
        let content = ImageContent::with(vec!["{}".into(), vec![7; 30 * MIB].into()]);
        self.images.add("library/cuda", "1", &content);
        let image = self.cluster.admin().image("hub/library/cuda");
        image.assert_has("1", &content).await;
    }

    async fn deliver_a_crate_without_a_copy(&self) {
        let mut noise = vec![0; 2 * MIB];
        fastrand::Rng::with_seed(1).fill(&mut noise);
        let tarball = self.crates.add(&Package::new("large", "1.0.0").file("noise", &noise));

        let (admin, path) = (self.cluster.admin(), mirrored_crate_path("large", "1.0.0"));
        assert!(admin.get(&path).await.expect_ok(&path).body == tarball);
        admin.send(Method::HEAD, &path, None).await.expect_status(507);
    }

    async fn assert_works(&self) {
        assert!(self.disk.free_kilobytes() > RESERVE_MIB * 1024, "{FILLED}");
        assert!(self.cluster.nodes[0].ready().await, "{FILLED}");

        let admin = self.cluster.admin();
        let own = Package::new("own", &format!("1.0.{}", admin.sequence().await));
        admin.publish(&own).await.expect_ok(FILLED);
    }
}
