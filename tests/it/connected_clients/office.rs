//! A registry with a private package of each format, its upstreams with a public one, and computers that reach only the registry.

use std::env;
use std::path::PathBuf;
use std::time::Duration;

use cratekeeper_api::PROBE_NAME;
use cratekeeper_tests::{
    Authority, CertificateFiles, Client, ClientNetwork, Cluster, Gem, GemUpstream, GoUpstream,
    ImageUpstream, Leaf, MavenUpstream, NpmPackage, NpmUpstream, Package, PackageUser,
    PypiUpstream, Reply, Setup, Upstream, UpstreamFault, Wheel, cratekeeper, digest_of,
    installed_tool, small_image, zip,
};
use reqwest::Method;

use crate::public_maven::deploy;

/// What `scripts/setup --test` provides, and Maven and Go. Without one of them, the tests are skipped.
const REQUIRED: [&str; 10] =
    ["cargo", "npm", "pnpm", "yarn1", "yarn4", "pip", "uv", "mvn", "go", "bundle"];
/// Clients that are tested if they are installed, and what clients need.
const OPTIONAL: &str = "bun docker podman conmon runc node java rustc python3";

/// Variables with which clients trust a private CA. The probes advise them.
const CA_VARIABLES: [&str; 7] = [
    "CRATEKEEPER_CA_FILE",
    "CARGO_HTTP_CAINFO",
    "NODE_EXTRA_CA_CERTS",
    "npm_config_cafile",
    "PIP_CERT",
    "SSL_CERT_FILE",
    "BUNDLE_SSL_CA_CERT",
];

pub(crate) struct Upstreams {
    crates: Upstream,
    pub(super) npm: NpmUpstream,
    pub(super) python: PypiUpstream,
    maven: MavenUpstream,
    go: GoUpstream,
    gems: GemUpstream,
    images: ImageUpstream,
    are_slow: bool,
}

impl Upstreams {
    pub(crate) async fn start() -> Upstreams {
        let all = Upstreams {
            crates: Upstream::start().await,
            npm: NpmUpstream::like_public().await,
            python: PypiUpstream::like_public().await,
            maven: MavenUpstream::like_public().await,
            go: GoUpstream::like_public().await,
            gems: GemUpstream::like_public().await,
            images: ImageUpstream::start().await,
            are_slow: false,
        };
        all.crates.add(&Package::new("pad", "1.0.0"));
        all.npm.add(&NpmPackage::new("pad", "1.0.0"));
        all.python.add(&Wheel::new("pad", "1.0"));
        all.maven.publish("org.example:pad:1.0", &[]);
        all.go.publish("example.net/pad", "v1.0.0", &[]);
        all.gems.add(&Gem::new("pad", "1.0"));
        all.images.add("shop/pad", "1", &small_image(1));
        all
    }

    /// Returns upstreams whose files arrive after several deadlines of a request.
    pub(super) async fn slow() -> Upstreams {
        let all = Upstreams { are_slow: true, ..Upstreams::start().await };
        let late = |bytes: &[u8]| Reply::body(bytes.to_vec()).delayed(Duration::from_secs(7));
        let (npm, wheel) = (NpmPackage::new("pad", "1.0.0"), Wheel::new("pad", "1.0"));
        all.crates.reply("/crates/pad/", late(&Package::new("pad", "1.0.0").tarball()));
        all.npm.reply_with_tarball(&npm, late(&npm.tarball()));
        all.python.reply_with_file(&wheel, late(&wheel.bytes()));
        let layer = &small_image(1).blobs[1];
        all.images.reply_with_blob(&digest_of(layer), late(layer));

        for (files, path) in [
            (&all.maven.files, "/org/example/pad/1.0/pad-1.0.pom"),
            (&all.go.files, "/example.net/pad/@v/v1.0.0.zip"),
            (&all.gems, "/gems/pad-1.0.gem"),
        ] {
            files.reply(path, late(&files.read(path).expect(path)));
        }
        all
    }

    pub(crate) fn stall(&self) {
        self.crates.reply("/", Reply::silence());
        self.npm.fail(UpstreamFault::Silent);
        self.python.fail(UpstreamFault::Silent);
        self.images.fail(UpstreamFault::Silent);
        for files in [&self.maven.files, &self.go.files, &self.gems] {
            files.fail(UpstreamFault::Silent);
        }
    }

    pub(crate) fn mirrored_by(&self, setup: Setup) -> Setup {
        setup
            .set("upstream.crates-io", self.crates.settings())
            .set("upstream.npm", self.npm.settings())
            .set("upstream.pypi", self.python.settings())
            .set("upstream.maven", self.maven.settings())
            .set("upstream.go", self.go.settings())
            .set("upstream.gems", self.gems.settings())
            .set("upstream.hub", self.images.settings())
    }

    pub(super) fn assert_no_probe_has_arrived(&self) {
        let requests = [
            self.crates.requests(),
            self.npm.requests(),
            self.python.requests(),
            self.maven.files.requests(),
            self.go.files.requests(),
            self.gems.requests(),
            self.images.requests(),
        ];
        for request in requests.iter().flatten() {
            assert!(!request.path.contains(PROBE_NAME), "{}", request.path);
        }
    }
}

pub(super) struct Office {
    pub(super) cluster: Cluster,
    network: ClientNetwork,
    programs: String,
    token: String,
    certificates: Option<CertificateFiles>,
    checksum_database: String,
    image_host: String,
}

impl Office {
    /// With upstreams, the registry has HTTPS and a private CA. Returns `None` if a client is not installed.
    pub(super) async fn open(upstreams: Option<&Upstreams>) -> Option<Office> {
        Office::open_with(upstreams, &REQUIRED).await
    }

    pub(super) async fn open_with(
        upstreams: Option<&Upstreams>,
        programs: &[&str],
    ) -> Option<Office> {
        let formats = vec!["npm", "pypi", "maven", "go", "gem", "image"];
        let mut setup = Setup::nodes(1).set("packages.formats", formats);
        if let Some(upstreams) = upstreams {
            setup = upstreams.mirrored_by(setup);
        }
        if upstreams.is_some_and(|it| it.are_slow) {
            setup = setup.set("http.request_timeout_seconds", 2);
        }
        let mut certificates = None;
        let prepare = |cluster: &mut Cluster| certificates = upstreams.map(|_| secure(cluster));
        let cluster = setup.start_with(prepare).await;
        let network = ClientNetwork::new(&cluster.scratch, programs).await?;

        publish_private_packages(&cluster.admin()).await;
        Some(Office {
            network: network.with(&cluster.public_url),
            programs: format!("{} {OPTIONAL}", programs.join(" ")),
            token: cluster.admin().publisher("alice").await.token().to_owned(),
            certificates,
            checksum_database: upstreams.map(|it| it.go.database()).unwrap_or_default(),
            image_host: upstreams.map(|it| it.images.host()).unwrap_or_default(),
            cluster,
        })
    }

    /// Lets the computers reach another server.
    pub(super) fn with(mut self, url: &str) -> Office {
        self.network = self.network.with(url);
        self
    }

    /// Returns a user without any settings, for whom `yarn` is this program. `$ADDRESS` is the host and port of the registry, and `$HUB` that of
    /// the public images.
    pub(super) async fn computer(&self, name: &str, yarn: &str) -> PackageUser {
        let user = self.network.user(name);
        let (home, url) = (user.home().display().to_string(), &self.cluster.public_url);
        let (programs, ours) = (&self.programs, cratekeeper());
        user.ok(&format!(
            "mkdir bin; ln -s '{}' bin/cratekeeper\n\
             link() {{ if file=$(command -v $1); then ln -s \"$file\" bin/$2; fi; }}\n\
             link {yarn} yarn; for name in {programs}; do link $name $name; done",
            ours.display()
        ))
        .await;

        // Java finds the home directory without the environment.
        let mut java = format!("-Duser.home={home} -XX:TieredStopAtLevel=1");
        let mut computer = without_this_machine(user);
        if let Some(files) = &self.certificates {
            let ca = files.ca.display().to_string();
            for variable in CA_VARIABLES {
                computer = computer.with(variable, &ca);
            }
            let store = files.ca.with_extension("jks");
            java += &format!(" -Djavax.net.ssl.trustStore={}", store.display());
        }

        computer
            .with("PATH", &format!("{home}/bin:/usr/bin:/bin"))
            .with("JAVA_TOOL_OPTIONS", &java)
            .with("GOSUMDB", &self.checksum_database)
            // Yarn refuses versions that were just published.
            .with("YARN_NPM_MINIMAL_AGE_GATE", "0")
            .with("HUB", &self.image_host)
            .with("CRATEKEEPER_SERVER", url)
            .with("CRATEKEEPER_TOKEN", &self.token)
            .with("ADDRESS", url.rsplit('/').next().unwrap_or_default())
    }
}

/// Keeps the user away from the container engines and images of this machine.
pub(super) fn without_this_machine(user: PackageUser) -> PackageUser {
    let home = user.home().display().to_string();
    let storage =
        format!("[storage]\ndriver = 'vfs'\ngraphroot = '{home}/images'\nrunroot = '{home}/run'");
    let engine = format!(
        "[engine]\ntmp_dir = '{home}/run'\nlock_type = 'file'\nevents_logger = 'none'\n[network]\nnetwork_config_dir = '{home}/run'"
    );
    let [storage_file, engine_file] = [("storage.conf", storage), ("engine.conf", engine)]
        .map(|(name, text)| user.write(name, text).display().to_string());
    user.write(
        ".config/containers/policy.json",
        r#"{"default": [{"type": "insecureAcceptAnything"}]}"#,
    );

    let rustup = env::var_os("RUSTUP_HOME").map(PathBuf::from);
    let toolchains = rustup.or_else(|| Some(env::home_dir()?.join(".rustup")));
    user.with("DOCKER_HOST", "unix:///dev/null/docker.sock")
        .with("CONTAINERS_STORAGE_CONF", &storage_file)
        .with("CONTAINERS_CONF", &engine_file)
        .with("RUSTUP_HOME", &toolchains.unwrap_or_default().to_string_lossy())
}

/// Also writes the CA certificate for Java, next to its usual file.
fn secure(cluster: &mut Cluster) -> CertificateFiles {
    let authority = Authority::new("tests");
    let files = CertificateFiles::in_directory(&cluster.scratch.path().join("tls"));
    files.issue(&Leaf::of("127.0.0.1"), &authority);
    files.trust(&[&authority]);
    cluster.nodes[0].secure(&files, &authority.pem);

    // Without Java, the test is skipped later.
    let _ = std::process::Command::new(installed_tool("keytool").unwrap_or_default())
        .args("-importcert -noprompt -storetype JKS -storepass public -file".split(' '))
        .arg(&files.ca)
        .arg("-keystore")
        .arg(files.ca.with_extension("jks"))
        .output();
    files
}

async fn publish_private_packages(admin: &Client) {
    let krate = Package::new("acme-kit", "1.0.0");
    admin.publish(&krate).await.expect_ok("a crate");
    let npm = NpmPackage::new("@acme/kit", "1.0.0");
    admin.publish(&npm).await.expect_ok("an npm package");
    let wheel = Wheel::new("acme-kit", "1.0");
    admin.publish(&wheel).await.expect_ok("a wheel");
    deploy(admin, "com.acme:kit:1.0", &[]).await;
    admin.image("acme/kit").push("1", &small_image(2)).await;

    let module = zip(&[("go.mod", "module example.com/acme/kit\n")]);
    let gem = Gem::new("acme-kit", "1.0").bytes();
    for (method, path, body) in [
        (Method::PUT, "/go/example.com/acme/kit/@v/v1.0.0.zip", module),
        (Method::POST, "/gems/api/v1/gems", gem),
    ] {
        admin.send(method, path, Some(body.into())).await.expect_success();
    }
}
