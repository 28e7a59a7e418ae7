//! Packages of all formats in a generated company: how they get into the registry or its upstreams, and where clients download them.

use cratekeeper_tests::{
    Client, Gem, GemUpstream, GoUpstream, ImageContent, ImageUpstream, MavenUpstream, NpmPackage,
    NpmUpstream, Package, PypiUpstream, Setup, TestPackage, Upstream, Wheel, sample_id,
    small_image,
};
use reqwest::Method;

pub(crate) const FORMATS: [&str; 7] = ["crate", "npm", "pypi", "maven", "go", "gem", "image"];
/// The name of the company's own library in each format.
const LIBRARY: &str = "kit";

/// A version that builds download.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Dependency {
    pub(crate) format: &'static str,
    pub(crate) is_own: bool,
    pub(crate) minor: usize,
}

/// The public registries other than that of npm.
pub(crate) struct Upstreams {
    crates: Upstream,
    pypi: PypiUpstream,
    maven: MavenUpstream,
    go: GoUpstream,
    gems: GemUpstream,
    hub: ImageUpstream,
}

impl Upstreams {
    pub(crate) async fn start() -> Upstreams {
        Upstreams {
            crates: Upstream::start().await,
            pypi: PypiUpstream::start().await,
            maven: MavenUpstream::start().await,
            go: GoUpstream::start().await,
            gems: GemUpstream::start().await,
            hub: ImageUpstream::start().await,
        }
    }

    pub(crate) fn mirrored_by(&self, setup: Setup) -> Setup {
        setup
            .set("upstream.crates-io", self.crates.settings())
            .set("upstream.pypi", self.pypi.settings())
            .set("upstream.maven", self.maven.settings())
            .set("upstream.go", self.go.settings())
            .set("upstream.gems", self.gems.settings())
            .set("upstream.hub", self.hub.settings())
    }

    /// Adds a version of the public package of each format.
    pub(crate) fn add(&self, npm: &NpmUpstream, minor: usize) {
        let version = format!("1.{minor}.0");
        self.crates.add(&Package::new("pad", &version));
        npm.add(&NpmPackage::new("pad", &version));
        self.pypi.add(&Wheel::new("pad", &version));
        let artifact = format!("org.example:pad:{version}");
        self.maven.publish(&artifact, &[]);
        let tag = format!("v{version}");
        self.go.publish("example.net/pad", &tag, &[]);
        self.gems.add(&Gem::new("pad", &version));
        self.hub.add("tools/pad", &version, &image("pad", minor));
    }
}

impl Dependency {
    /// Returns how a recall names it.
    pub(crate) fn name(self) -> String {
        if self.is_own {
            return release_name(self.format, LIBRARY, self.minor);
        }
        let package = match self.format {
            "crate" => "crates-io/pad",
            "npm" => "npm/pad",
            "pypi" => "pypi/pad",
            "maven" => "maven/org.example:pad",
            "go" => "go/example.net/pad",
            "gem" => "gems/pad",
            _ => "hub/tools/pad",
        };
        format!("{package}@{}", version(self.format, self.minor))
    }

    pub(crate) fn path(self) -> String {
        let pattern = match (self.format, self.is_own) {
            ("crate", true) => "/api/v1/crates/kit/#/download",
            ("crate", false) => "/upstream/crates-io/crates/pad/#/download",
            ("npm", true) => "/npm/@acme/kit/-/kit-#.tgz",
            ("npm", false) => "/npm/pad/-/pad-#.tgz",
            ("pypi", true) => "/pypi/files/acme-kit/acme_kit-#-py3-none-any.whl",
            ("pypi", false) => "/pypi/files/pad/pad-#-py3-none-any.whl",
            ("maven", true) => "/maven/com/acme/kit/#/kit-#.pom",
            ("maven", false) => "/maven/org/example/pad/#/pad-#.jar",
            ("go", true) => "/go/example.com/acme/kit/@v/#.zip",
            ("go", false) => "/go/example.net/pad/@v/#.zip",
            ("gem", true) => "/gems/gems/acme_kit-#.gem",
            ("gem", false) => "/gems/gems/pad-#.gem",
            (_, true) => "/v2/shop/kit/manifests/#",
            (_, false) => "/v2/hub/tools/pad/manifests/#",
        };
        pattern.replace('#', &version(self.format, self.minor))
    }

    /// Only file packages have old addresses.
    pub(super) fn has_old_address(self) -> bool {
        !["crate", "image"].contains(&self.format)
    }
}

/// Publishes a version of the company's own library in each format.
pub(super) async fn publish_libraries(client: &Client, minor: usize) {
    for format in FORMATS {
        publish(client, format, LIBRARY, minor).await;
    }
}

pub(super) async fn publish(client: &Client, format: &str, name: &str, minor: usize) {
    let version = version(format, minor);
    let answer = match format {
        "crate" => client.publish(&Package::new(name, &version)).await,
        "npm" | "pypi" | "go" => {
            client
                .publish(&TestPackage::new(
                    &sample_id(format, name),
                    version.trim_start_matches('v'),
                ))
                .await
        }
        "maven" => {
            let artifact = format!("com.acme:{name}:{version}");
            let path = format!("/maven{}", MavenUpstream::path(&artifact, ".pom"));
            let pom = MavenUpstream::pom(&artifact, &[]);
            client.send(Method::PUT, &path, Some(pom.into())).await
        }
        "gem" => client.publish(&Gem::new(&format!("acme_{name}"), &version)).await,
        _ => {
            let repository = client.image(&format!("shop/{name}"));
            return repository.push(&version, &image(name, minor)).await;
        }
    };
    answer.expect_success();
}

/// Returns the ID and the version of what [`publish`] has published.
pub(super) fn release_name(format: &str, name: &str, minor: usize) -> String {
    let package = match format {
        "crate" => name.to_owned(),
        "image" => format!("image:shop/{name}"),
        _ => sample_id(format, name),
    };
    format!("{package}@{}", version(format, minor))
}

fn version(format: &str, minor: usize) -> String {
    let prefix = if format == "go" { "v" } else { "" };
    format!("{prefix}1.{minor}.0")
}

/// No two of these images share a layer.
fn image(name: &str, minor: usize) -> ImageContent {
    let mix = |seed: u64, byte: u8| seed.wrapping_mul(1009).wrapping_add(byte.into());
    small_image(format!("{name}{minor}").bytes().fold(0, mix))
}
