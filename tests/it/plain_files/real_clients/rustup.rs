//! rustup with a channel that the test builds.

use cratekeeper_tests::{
    ClientNetwork, FileServer, PackageUser, Scratch, UpstreamFault, serving_files,
};

use super::{mirror_url, start_private};

/// Publishes a toolchain in the directory `channel`.
pub(super) const PUBLISH: &str = include_str!("rust_channel.sh");
const INSTALL: &str = "rustup toolchain install stable --profile minimal --no-self-update >&2; rustup run stable rustc";

#[tokio::test(flavor = "multi_thread")]
async fn rustup_installs_a_toolchain() {
    let scratch = Scratch::new();
    let Some(unconnected) = ClientNetwork::new(&scratch, &["rustup"]).await else {
        return;
    };
    let vendor = unconnected.user("vendor");
    let upstream = FileServer::serve(&vendor.home().join("channel")).await;
    let setup = serving_files(1).set("upstream.rust", upstream.settings(Some("rustup")));
    let (cluster, token) = start_private(setup).await;
    let network = unconnected.with(&cluster.public_url);
    let url = mirror_url(&cluster, "rust");
    let with_token = url.replace("://", &format!("://job:{token}@"));

    release(&vendor, 1).await;
    let stranger = using(network.user("stranger"), &url);
    // rustup reports a 401 like a 404.
    stranger.refused(INSTALL, &["no release found"]).await;
    let returning = using(network.user("returning"), &with_token);
    assert_eq!(returning.ok(INSTALL).await.stdout, "1.1.0\n");
    release(&vendor, 2).await;
    assert_eq!(returning.ok(INSTALL).await.stdout, "1.2.0\n");

    // No file would carry the token into a layer, and it never reaches the upstream.
    returning.ok(&format!("! grep -rF {token} .")).await;
    for request in upstream.requests() {
        assert!(!request.headers.contains_key("authorization"), "{request:?}");
    }

    upstream.fail(UpstreamFault::Down);
    let new = using(network.user("in-an-outage"), &with_token);
    assert_eq!(new.ok(INSTALL).await.stdout, "1.2.0\n");
}

/// Gives rustup its own directories, and this mirror as its only server.
fn using(user: PackageUser, url: &str) -> PackageUser {
    let home = user.home().display().to_string();
    user.with("RUSTUP_HOME", &format!("{home}/.rustup"))
        .with("CARGO_HOME", &format!("{home}/.cargo"))
        .with("RUSTUP_DIST_SERVER", url)
        .with("RUSTUP_UPDATE_ROOT", &format!("{url}/rustup"))
}

pub(super) fn target() -> String {
    format!("{}-unknown-linux-gnu", std::env::consts::ARCH)
}

/// Publishes a stable toolchain whose compiler only prints its version.
async fn release(vendor: &PackageUser, minor: u8) {
    let (version, target) = (format!("1.{minor}.0"), target());
    vendor.write("toolchain/bin/rustc", format!("#!/bin/sh\necho {version}\n"));
    let files = format!("toolchain/lib/rustlib/manifest-rustc-{target}");
    vendor.write(&files, "file:bin/rustc\n");

    let releasing = vendor
        .clone()
        .with("TOOLCHAIN", "toolchain")
        .with("COMPONENTS", "rustc")
        .with("VERSION", &version)
        .with("DATE", &format!("2020-01-0{minor}"))
        .with("TARGET", &target);
    releasing.ok("chmod +x toolchain/bin/rustc").await;
    releasing.ok(PUBLISH).await;
}
