//! Builds the documentation of a package with `cargo rustdoc`, and packs it for the upload.

use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};

use anyhow::Context;
use bytes::Bytes;
use flate2::Compression;
use flate2::write::GzEncoder;

use super::cargo::Cargo;
use super::package::Package;
use super::toolchain::Toolchain;
use crate::print::note;

/// Writes the archive to standard output.
pub(super) async fn print(manifest: &Path) -> anyhow::Result<()> {
    let cargo = Cargo::default();
    let package = Package::read(manifest, &cargo).await?;
    let compiled = tempfile::tempdir().context("cannot create a temporary folder")?;
    let archive = documentation(&package, &cargo, compiled.path()).await?;
    std::io::stdout().write_all(&archive)?;
    Ok(())
}

/// Returns an archive for the registry. cargo keeps the dependencies in `compiled`.
pub(super) async fn documentation(
    package: &Package,
    cargo: &Cargo,
    compiled: &Path,
) -> anyhow::Result<Bytes> {
    let toolchain = Toolchain::find().await?;
    let dependencies = package.resolve(&toolchain, cargo).await?;
    let folder = tempfile::tempdir().context("cannot create a temporary folder")?;
    let target = folder.path().join("target");
    // rustdoc links to a library if its folder exists. The registry then finds the right page.
    for docs in docs_folders(&target, &toolchain) {
        for library in dependencies.keys() {
            fs::create_dir_all(docs.join(library))?;
        }
    }

    let mut arguments = package.features();
    arguments.push(format!("--target-dir={}", target.display()));
    arguments.extend(target_argument(package, &toolchain));
    arguments.push("--".to_owned());
    arguments.extend(package.rustdoc_arguments(&toolchain));
    cargo.rustdoc(&package.manifest, &arguments, compiled).await?;

    let docs =
        find_docs(&target, &package.library).context("cargo has written no documentation")?;
    let dependencies = serde_json::to_vec(&dependencies)?;
    fs::write(docs.join("dependencies.json"), dependencies)?;
    let archive = pack(&docs).context("cannot pack the documentation")?;
    Ok(archive.into())
}

/// Returns all places where cargo can write documentation. The project's configuration can choose a target.
fn docs_folders(target: &Path, toolchain: &Toolchain) -> Vec<PathBuf> {
    let targets = toolchain.targets.iter();
    let targets = targets.map(|name| target.join(name).join("doc"));
    targets.chain([target.join("doc")]).collect()
}

fn find_docs(target: &Path, library: &str) -> Option<PathBuf> {
    let below = fs::read_dir(target).into_iter().flatten().flatten();
    let folders = below.map(|folder| folder.path());
    let mut docs = folders.chain([target.to_owned()]).map(|folder| folder.join("doc"));
    docs.find(|docs| docs.join(library).join("index.html").is_file())
}

fn target_argument(package: &Package, toolchain: &Toolchain) -> Option<String> {
    let target = package.target(toolchain)?;
    if toolchain.targets.contains(target) {
        return Some(format!("--target={target}"));
    }
    note(format!(
        "the target `{target}` is not installed, so the documentation shows the crate on `{}`. To change this, run `rustup target add {target}`",
        toolchain.host
    ));
    None
}

/// Links stay links, which the registry rejects. They could lead to any file of this machine.
fn pack(docs: &Path) -> std::io::Result<Vec<u8>> {
    let mut archive = tar::Builder::new(GzEncoder::new(Vec::new(), Compression::default()));
    archive.follow_symlinks(false);
    archive.mode(tar::HeaderMode::Deterministic);
    archive.append_dir_all("", docs)?;
    archive.into_inner()?.finish()
}
