//! One large file of each format, in the registry and in its upstreams.

use std::iter::repeat_with;

use bytes::Bytes;
use cratekeeper_tests::{
    Client, FORMATS, FileUpstream, Gem, GemUpstream, GoUpstream, ImageContent, ImageUpstream,
    MavenUpstream, NpmPackage, NpmUpstream, Package, PypiUpstream, Reply, Setup, Upstream, Wheel,
    digest_of, npm_tarball_path, zip,
};
use reqwest::Method;

/// Position of the byte that [`corrupted`] changes.
pub(super) const WRONG_AT: usize = 5000;

pub(super) struct Sample {
    pub(super) path: String,
    pub(super) bytes: Bytes,
}

pub(super) fn corrupted(bytes: &[u8]) -> Vec<u8> {
    let mut wrong = bytes.to_vec();
    wrong[WRONG_AT] ^= 1;
    wrong
}

/// Returns a new text that has at least this size after compression.
fn noise(bytes: usize) -> String {
    repeat_with(fastrand::alphanumeric).take(bytes / 5 * 7).collect()
}

pub(super) async fn publish(admin: &Client, bytes: usize) -> Vec<Sample> {
    let text = noise(bytes);
    admin.publish(&Package::new("own", "1.0.0").source(&text)).await.expect_ok("a crate");
    let npm = NpmPackage::new("@acme/own", "1.0.0").file("noise", text.clone());
    admin.publish(&npm).await.expect_ok("a tarball");
    let wheel = Wheel::new("own", "1.0").source(&text);
    admin.publish(&wheel).await.expect_ok("a wheel");
    let gem = Gem::new("own", "1.0").with(|it| it.source.clone_from(&text));
    admin.publish(&gem).await.expect_ok("a gem");
    let image = ImageContent::with(vec!["{}".into(), text.clone().into()]);
    admin.image("acme/own").push("1", &image).await;

    let mut paths = vec![
        "/api/v1/crates/own/1.0.0/download".to_owned(),
        npm_tarball_path(&npm),
        format!("/pypi/files/own/{}", wheel.file_name()),
        "/gems/gems/own-1.0.gem".to_owned(),
        format!("/v2/acme/own/blobs/{}", digest_of(text.as_bytes())),
    ];
    for path in [
        "/maven/com/acme/own/1.0/own-1.0.jar",
        "/go/example.com/own/@v/v1.0.0.zip",
        "/files/acme/own/1.0/own.zip",
    ] {
        let archive = zip(&[("go.mod", "module example.com/own\n"), ("noise", &noise(bytes))]);
        admin.send(Method::PUT, path, Some(archive.into())).await.expect_success();
        paths.push(path.to_owned());
    }
    admin.publish_sample("maven", "own").await;

    let mut samples = Vec::new();
    for path in paths {
        samples.push(Sample { bytes: admin.get(&path).await.expect_ok(&path).body, path });
    }
    samples
}

pub(super) struct Upstreams {
    crates: Upstream,
    npm: NpmUpstream,
    pypi: PypiUpstream,
    maven: MavenUpstream,
    go: GoUpstream,
    gems: GemUpstream,
    images: ImageUpstream,
    plain: FileUpstream,
}

impl Upstreams {
    pub(super) async fn start() -> Upstreams {
        Upstreams {
            crates: Upstream::start().await,
            npm: NpmUpstream::start().await,
            pypi: PypiUpstream::start().await,
            maven: MavenUpstream::start().await,
            go: GoUpstream::start().await,
            gems: GemUpstream::start().await,
            images: ImageUpstream::start().await,
            plain: FileUpstream::start().await,
        }
    }

    pub(super) fn setup(&self, nodes: usize) -> Setup {
        let mut plain = self.plain.settings("file");
        plain.insert("kind".to_owned(), "apt".into());
        Setup::nodes(nodes)
            .set("packages.formats", [&["image"][..], &FORMATS].concat())
            .set("upstream.crates-io", self.crates.settings())
            .set("upstream.npm", self.npm.settings())
            .set("upstream.pypi", self.pypi.settings())
            .set("upstream.maven", self.maven.settings())
            .set("upstream.go", self.go.settings())
            .set("upstream.gems", self.gems.settings())
            .set("upstream.hub", self.images.settings())
            .set("upstream.debian", plain)
    }

    /// Adds a file to each upstream that announces hashes. If it `is_wrong`, it arrives corrupt until [`Upstreams::recover`].
    pub(super) async fn add(
        &self,
        admin: &Client,
        name: &str,
        bytes: usize,
        is_wrong: bool,
    ) -> Vec<Sample> {
        let text = noise(bytes);
        let image = ImageContent::with(vec!["{}".into(), text.clone().into()]);
        self.images.add(&format!("library/{name}"), "1", &image);
        admin.get(&format!("/v2/hub/library/{name}/manifests/1")).await.expect_ok("a manifest");

        let mut samples = Vec::new();
        let mut add = |path: String, bytes: Bytes, reply: &dyn Fn(Reply)| {
            if is_wrong {
                reply(Reply::body(corrupted(&bytes)));
            }
            samples.push(Sample { path, bytes });
        };
        let krate = self.crates.add(&Package::new(name, "1.0.0").source(&text));
        let path = format!("/crates/{name}/1.0.0/download");
        add(format!("/upstream/crates-io{path}"), krate, &|it| self.crates.reply(&path, it));
        let npm = NpmPackage::new(name, "1.0.0").file("noise", text.clone());
        add(npm_tarball_path(&npm), self.npm.add(&npm), &|it| {
            self.npm.reply_with_tarball(&npm, it)
        });
        let wheel = Wheel::new(name, "1.0").source(&text);
        let path = format!("/pypi/files/{name}/{}", wheel.file_name());
        add(path, self.pypi.add(&wheel), &|it| self.pypi.reply_with_file(&wheel, it));
        let digest = digest_of(text.as_bytes());
        let path = format!("/v2/hub/library/{name}/blobs/{digest}");
        add(path, text.clone().into(), &|it| self.images.reply_with_blob(&digest, it));

        let artifact = format!("org.example:{name}:1.0");
        let jar = MavenUpstream::path(&artifact, ".jar");
        self.maven.publish(&artifact, &[]);
        self.maven.write(&jar, zip(&[("noise", &text)]));
        self.go.publish_with(&format!("example.net/{name}"), "v1.0.0", &[], &format!("//{text}\n"));
        let gem = Gem::new(name, "1.0").with(|it| it.source = text);
        self.gems.add(&gem);
        for (route, files, path) in [
            ("maven", &self.maven.files, jar),
            ("go", &self.go.files, format!("/example.net/{name}/@v/v1.0.0.zip")),
            ("gems", &self.gems.files, gem.path()),
        ] {
            let content = files.read(&path).expect("it was added");
            add(format!("/{route}{path}"), content, &|it| files.reply(&path, it));
        }
        samples
    }

    /// Adds a fixed and a changing file.
    pub(super) fn add_plain(&self, size: usize) -> [Sample; 2] {
        ["/pool/kit_1.0_all.bin", "/dists/stable/InRelease"].map(|path| {
            let bytes = Bytes::from(noise(size));
            if path.starts_with("/pool") {
                self.plain.write_file(path, bytes.clone());
            } else {
                // Only documents get 304, after which a node reads its own copy.
                self.plain.write_document(path, bytes.clone());
            }
            Sample { path: format!("/upstream/debian{path}"), bytes }
        })
    }

    /// Adds a fixed file whose first response has other content, and breaks off in the middle.
    pub(super) fn add_interrupted(&self, size: usize) -> Sample {
        let (path, bytes) = ("/pool/cut_1.0_all.bin", Bytes::from(noise(size)));
        self.plain.write_file(path, bytes.clone());
        self.plain.reply(path, Reply::half_of(Bytes::from(corrupted(&bytes))));
        Sample { path: format!("/upstream/debian{path}"), bytes }
    }

    pub(super) fn recover(&self) {
        self.crates.recover();
        self.npm.recover();
        self.pypi.recover();
        self.images.recover();
        for files in [&self.maven.files, &self.go.files, &self.gems.files, &self.plain] {
            files.recover();
        }
    }
}
