//! The clusters that tests of several topics start.

use crate::cluster::Setup;
use crate::file_server::FileServer;
use crate::gem_upstream::GemUpstream;
use crate::go_upstream::GoUpstream;
use crate::identity_provider::IdentityProvider;
use crate::image_upstream::ImageUpstream;
use crate::maven_upstream::MavenUpstream;
use crate::npm_upstream::NpmUpstream;
use crate::pypi_upstream::PypiUpstream;
use crate::samples::FORMATS;
use crate::upstream::Upstream;

/// Nodes that serve images.
pub fn serving_images(nodes: usize) -> Setup {
    Setup::nodes(nodes).set("packages.formats", vec!["image"])
}

pub fn serving_npm(nodes: usize) -> Setup {
    Setup::nodes(nodes).set("packages.formats", vec!["npm"])
}

pub fn serving_python(nodes: usize) -> Setup {
    Setup::nodes(nodes).set("packages.formats", vec!["pypi"])
}

pub fn serving_maven(nodes: usize) -> Setup {
    Setup::nodes(nodes).set("packages.formats", vec!["maven"])
}

/// Nodes that store the company's own files.
pub fn serving_files(nodes: usize) -> Setup {
    Setup::nodes(nodes).set("packages.formats", vec!["file"])
}

pub fn serving_all_formats(nodes: usize) -> Setup {
    Setup::nodes(nodes).set("packages.formats", FORMATS.to_vec())
}

pub fn serving_everything() -> Setup {
    let formats = [&["image"][..], &FORMATS].concat();
    Setup::nodes(1).set("packages.formats", formats)
}

/// Nodes that mirror this upstream as `crates-io`.
pub fn mirroring_crates(nodes: usize, upstream: &Upstream) -> Setup {
    Setup::nodes(nodes).set("upstream.crates-io", upstream.settings())
}

/// Nodes that own `@acme`, and mirror this upstream as `npm`.
pub fn mirroring_npm(nodes: usize, upstream: &NpmUpstream) -> Setup {
    serving_npm(nodes).set("upstream.npm", upstream.settings())
}

/// Nodes that own `acme-*`, and mirror this upstream as `pypi`.
pub fn mirroring_python(nodes: usize, upstream: &PypiUpstream) -> Setup {
    serving_python(nodes).set("upstream.pypi", upstream.settings())
}

/// Nodes that own `com.acme`, and mirror this upstream as `maven`.
pub fn mirroring_maven(nodes: usize, upstream: &MavenUpstream) -> Setup {
    serving_maven(nodes).set("upstream.maven", upstream.settings())
}

/// Nodes that own `example.com/acme`, and mirror this upstream as `go`.
pub fn mirroring_go(nodes: usize, upstream: &GoUpstream) -> Setup {
    let serving = Setup::nodes(nodes).set("packages.formats", vec!["go"]);
    serving.set("upstream.go", upstream.settings())
}

/// Nodes that own `acme*`, and mirror this upstream as `gems`.
pub fn mirroring_gems(nodes: usize, upstream: &GemUpstream) -> Setup {
    let serving = Setup::nodes(nodes).set("packages.formats", vec!["gem"]);
    serving.set("upstream.gems", upstream.settings())
}

/// Nodes that serve images, and mirror this upstream as `hub`.
pub fn mirroring_images(nodes: usize, upstream: &ImageUpstream) -> Setup {
    serving_images(nodes).set("upstream.hub", upstream.settings())
}

/// Nodes that also mirror this server as the upstream `debian`, of the kind `apt`. For further upstreams, add
/// `.set("upstream.NAME", server.settings(kind))`.
pub fn mirroring_files(nodes: usize, upstream: &FileServer) -> Setup {
    serving_files(nodes).set("upstream.debian", upstream.settings(Some("apt")))
}

/// Nodes at which people sign in with this provider.
pub fn signing_in(nodes: usize, provider: &IdentityProvider) -> Setup {
    let settings = provider.sign_in_settings().into_iter();
    settings.fold(Setup::nodes(nodes), |setup, (key, value)| {
        setup.set(&format!("sign_in.{key}"), value)
    })
}
