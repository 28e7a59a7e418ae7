//! Real clients of all formats install in a closed network what they have once installed outside.

use std::fs;

use cratekeeper_tests::{
    ClientNetwork, Cluster, Gem, GemUpstream, GoUpstream, ImageContent, ImageUpstream,
    MavenUpstream, NpmPackage, NpmUpstream, PackageUser, PypiUpstream, Setup, Wheel, small_index,
    wait_until,
};
use serde_json::json;
use toml::Table;

use super::{export, import, offline};
use crate::images::programs::{PROGRAMS, succeeded};

/// For each format, a command that chooses versions without a lock file, installs them, and prints them.
const BUILDS: [(&str, &str); 5] = [
    (
        "npm install --no-audit --no-fund --silent --registry $URL/npm/; node -p 'require(\"left-pad/package.json\").version'",
        "1.0.0\n",
    ),
    (
        "uv venv --quiet --no-config; uv pip install --quiet --no-config --default-index $URL/pypi/simple/ frame; ls .venv/lib/*/site-packages | grep dist-info",
        "frame-2.0.dist-info\nleft_pad-1.0.dist-info\n",
    ),
    (
        "mvn --batch-mode --quiet --strict-checksums help:evaluate -Dexpression=project.version compile >&2; find .m2/repository/org/example -name '*.jar' -printf '%f\\n' | sort",
        "base-2.0.jar\nlib-1.0.jar\n",
    ),
    (
        "cd app; go get example.net/Frame@v1.0.0; go list -m all",
        "app\nexample.net/Frame v1.0.0\nexample.net/pad v1.1.0\n",
    ),
    ("bundle install --quiet; ls gems/ruby/*/gems", "frame-2.0\nleft_pad-1.0\n"),
];

pub(super) struct Upstreams {
    pub(super) npm: NpmUpstream,
    pub(super) pypi: PypiUpstream,
    pub(super) maven: MavenUpstream,
    pub(super) go: GoUpstream,
    pub(super) gems: GemUpstream,
    pub(super) hub: ImageUpstream,
    image: ImageContent,
}

#[tokio::test(flavor = "multi_thread")]
async fn closed_registries_install_everything() {
    let start = async |setup: Setup| setup.start().await;
    Box::pin(one_bundle_is_enough(start)).await;
}

pub(crate) async fn one_bundle_is_enough(start_closed: impl AsyncFnOnce(Setup) -> Cluster) {
    let upstreams = Upstreams::start().await;
    let (mut open, closed) = tokio::join!(
        upstreams.setup(|settings| settings).start(),
        start_closed(upstreams.setup(offline)),
    );
    if upstreams.install(&open).await.is_none() {
        return;
    }
    // The mirror learns of these, but stores no files. So no client in the closed network may choose them.
    upstreams.add_unused_versions();
    // A node that stops records all uses, and afterwards checks each list again.
    open.nodes[0].stop().await;
    open.nodes[0].start_and_wait().await;
    let admin = open.admin();
    for list in [
        "/npm/left-pad",
        "/pypi/simple/left-pad/",
        "/maven/org/example/lib/maven-metadata.xml",
        "/gems/info/left_pad",
    ] {
        admin.get(list).await.expect_ok(list);
    }
    let bundle = export(&open, "bundle.tar", 0).await;
    // While it runs, it asks for the names of gems and the size of Go's checksum database.
    open.nodes[0].stop().await;
    let requests = upstreams.requests();

    let mut command = closed.faulty_cli("upstream import").arg(&bundle.path).into_command();
    let mut killed = command.spawn().expect("the binary starts");
    closed.admin().recorded("public_file_used", 1).await;
    killed.kill().await.expect("the import can be killed");
    import(&closed, &bundle, &[]).await;
    let has_all = async || {
        let uses = closed.admin().recorded("public_file_used", 1).await;
        uses.len() as u64 == bundle.files
    };
    wait_until("each file has one event", has_all).await;
    drop(open);

    upstreams.install(&closed).await;
    assert_eq!(upstreams.requests(), requests);
}

impl Upstreams {
    pub(super) async fn start() -> Upstreams {
        let upstreams = Upstreams {
            npm: NpmUpstream::start().await,
            pypi: PypiUpstream::start().await,
            maven: MavenUpstream::start().await,
            go: GoUpstream::start().await,
            gems: GemUpstream::start().await,
            hub: ImageUpstream::start().await,
            image: small_index(1),
        };
        upstreams.add_packages();
        upstreams
    }

    fn add_packages(&self) {
        let frame = NpmPackage::new("@kit/frame", "2.0.0");
        self.npm.add(&frame.field("dependencies", json!({"left-pad": "^1"})));
        self.npm.add(&NpmPackage::new("left-pad", "1.0.0"));
        let wheel = Wheel::new("frame", "2.0");
        self.pypi.add(&wheel.field("Requires-Dist", "left-pad>=1"));
        self.pypi.add(&Wheel::new("left-pad", "1.0"));
        self.maven.add_plugins();
        self.maven.publish("org.example:base:2.0", &[]);
        self.maven.publish("org.example:lib:1.0", &["org.example:base:2.0"]);
        let pad = ("example.net/pad", "v1.1.0");
        self.go.publish(pad.0, pad.1, &[]);
        self.go.grow(300);
        self.go.publish("example.net/Frame", "v1.0.0", &[pad]);
        let gem = Gem::new("frame", "2.0");
        self.gems.add(&gem.needs("left_pad", "~> 1.0"));
        self.gems.add(&Gem::new("left_pad", "1.0"));
        self.hub.add("library/web", "1", &self.image);
    }

    fn add_unused_versions(&self) {
        self.npm.add(&NpmPackage::new("left-pad", "1.1.0"));
        self.pypi.add(&Wheel::new("left-pad", "1.1"));
        self.maven.publish("org.example:lib:1.1", &[]);
        self.gems.add(&Gem::new("left_pad", "1.1"));
    }

    pub(super) fn setup(&self, change: impl Fn(Table) -> Table) -> Setup {
        let formats = vec!["npm", "pypi", "maven", "go", "gem", "image"];
        Setup::nodes(1)
            .set("packages.formats", formats)
            .set("upstream.npm", change(self.npm.settings()))
            .set("upstream.pypi", change(self.pypi.settings()))
            .set("upstream.maven", change(self.maven.settings()))
            .set("upstream.go", change(self.go.settings()))
            .set("upstream.gems", change(self.gems.settings()))
            .set("upstream.hub", change(self.hub.settings()))
    }

    fn requests(&self) -> [usize; 6] {
        [
            self.npm.requests(),
            self.pypi.requests(),
            self.maven.files.requests(),
            self.go.files.requests(),
            self.gems.requests(),
            self.hub.requests(),
        ]
        .map(|requests| requests.len())
    }

    /// Runs all clients on a new machine that reaches only this registry. Returns `None` if one is not installed.
    pub(super) async fn install(&self, cluster: &Cluster) -> Option<()> {
        let programs = ["npm", "uv", "mvn", "javac", "go", "bundle"];
        let created = ClientNetwork::new(&cluster.scratch, &programs).await?;
        let network = created.with_login(cluster).await;
        let skopeo = PROGRAMS.iter().find(|program| program.name == "skopeo")?;
        let puller = skopeo.user(&skopeo.path()?, &cluster.scratch, "alice", cluster.host());
        succeeded("a login", &puller.login("admin", &cluster.admin_token).await);
        let user = self.user(&network, &cluster.public_url);
        let builds = BUILDS.map(async |(command, expected)| {
            assert_eq!(user.ok(command).await.stdout, expected, "{command}");
        });
        futures::future::join_all(builds).await;
        let directory = cluster.scratch.path().join("pulled");
        fs::create_dir(&directory).expect("the test's directory is writable");
        succeeded("a pull", &puller.pull("hub/library/web:1", &directory).await);
        self.image.assert_in_layout(&directory);
        Some(())
    }

    fn user(&self, network: &ClientNetwork, url: &str) -> PackageUser {
        let user = network.user("alice");
        let manifest = json!({"dependencies": {"@kit/frame": "^2"}});
        user.write("package.json", manifest.to_string());
        let pom = MavenUpstream::pom("com.acme:app:1.0", &["org.example:lib:[1.0,2.0)"]);
        user.write("pom.xml", pom);
        user.write("app/go.mod", "module app\n");
        user.write("Gemfile", format!("source '{url}/gems'\ngem 'frame'\n"));
        let home = user.home().display().to_string();
        let java = format!("-Duser.home={home} -XX:TieredStopAtLevel=1");
        user.with("JAVA_TOOL_OPTIONS", &java)
            .with("GOSUMDB", &self.go.database())
            .with("GOFLAGS", "-mod=mod -modcacherw")
            .with("GOTOOLCHAIN", "local")
            .with("GOVCS", "*:off")
            .with("BUNDLE_PATH", &format!("{home}/gems"))
    }
}
