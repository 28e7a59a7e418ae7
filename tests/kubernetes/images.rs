//! Builds the images as the documentation says, and pushes them to the company's registry. This runs before all scenarios.

use std::path::Path;

use cratekeeper_tests::{cratekeeper, previous_release, previous_version};

use crate::harness::{Terminal, block};

pub(crate) const VERSION: &str = env!("CARGO_PKG_VERSION");

/// This runs before the cluster starts, because cargo may need the network.
#[test]
fn the_previous_release_can_be_built() {
    previous_release().expect("an upgrade needs the history of the repository");
}

#[tokio::test]
async fn the_images_can_be_built_and_pushed() {
    let terminal = Terminal::open("images").await;
    let base = r#"
        mkdir context && cp "$SOURCES"/LICENSE-{APACHE,MIT} context
        buildah from --name base scratch
        buildah add base "$CRATEKEEPER_TOOLS/debian-systemd.tar" /
        buildah commit --quiet --rm base localhost/debian-base"#;
    terminal.run(base).await;

    let previous = previous_release().expect("an earlier test has built it");
    build(&terminal, previous, &previous_version()).await;
    build(&terminal, &cratekeeper(), VERSION).await;
    push(&terminal, &format!("cratekeeper:{VERSION}"), "cratekeeper:rebuilt").await;
    push(&terminal, &format!("cratekeeper:{VERSION}"), "cratekeeper:v1").await;
    build_toolchain(&terminal).await;
    build_sbom_worker(&terminal).await;
}

async fn build(terminal: &Terminal, program: &Path, version: &str) {
    let strip =
        format!("mkdir -p target/dist && strip -o target/dist/cratekeeper '{}'", program.display());
    terminal.run(&strip).await;
    // That script may need the network. `scripts/prove packages` runs it.
    let commands = block("deploy/container/README.md", "BINARY=prebuilt")
        .replace("scripts/write-licenses context && ", "");
    terminal.run(&commands.replace(VERSION, version)).await;
    let image = format!("cratekeeper:{version}");
    push(terminal, &image, &image).await;
}

/// The image of the documentation worker. The toolchain of this machine takes the place of the public image of Rust.
async fn build_toolchain(terminal: &Terminal) {
    let sysroot = std::process::Command::new("rustc").args(["--print", "sysroot"]).output();
    let sysroot_text =
        String::from_utf8(sysroot.expect("rustc starts").stdout).expect("it is a path");
    terminal.write("Dockerfile", &block("docs/cargo/rustdoc.md", "FROM rust"));
    let commands = format!(
        "buildah from --name rust localhost/debian-base
        for part in bin/{{cargo,rustc,rustdoc}} lib; do buildah add rust '{}'/$part /usr/local/$part; done
        buildah commit --quiet --rm rust rust:1
        buildah tag cratekeeper:{VERSION} images.example.com/cratekeeper:{VERSION}
        buildah build --pull-never --tag toolchain:1 --file Dockerfile context",
        sysroot_text.trim()
    );
    terminal.run(&commands).await;
    push(terminal, "toolchain:1", "toolchain:1").await;
}

/// The syft of this machine takes the place of its public image.
async fn build_sbom_worker(terminal: &Terminal) {
    let image = format!("cratekeeper:{VERSION}-sbom");
    let commands = format!(
        r#"buildah from --name syft scratch
        buildah add syft "$(realpath "$CRATEKEEPER_TOOLS/clients/bin/syft")" /syft
        buildah commit --quiet --rm syft localhost/syft
        buildah build --pull-never --format docker --file deploy/container/sbom-worker.Dockerfile --tag {image} \
            --build-arg IMAGE=localhost/cratekeeper:{VERSION} --build-arg SYFT_IMAGE=localhost/syft context"#
    );
    terminal.run(&commands).await;
    push(terminal, &image, &image).await;
}

async fn push(terminal: &Terminal, image: &str, name: &str) {
    let login = r#"--tls-verify=false --creds "admin:$(cat "$CLUSTER_STATE/images/admin-token")""#;
    terminal
        .run(&format!("buildah push --quiet {login} {image} docker://images.example.com/{name}"))
        .await;
}
