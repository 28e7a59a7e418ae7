//! Downloads and unpacks the tarball of a published version.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Context;
use flate2::read::GzDecoder;

use super::CrateVersion;
use crate::client::{Api, Retry};

/// cargo looks for a workspace in all folders above a package, but not above this one.
const SOURCES: &str = "target/package";

/// Returns the path of the manifest. The folder must contain no other version.
pub(super) async fn download(
    published: &CrateVersion,
    api: &Api,
    folder: &Path,
) -> anyhow::Result<PathBuf> {
    let CrateVersion { krate, version } = published;
    let sources = folder.join(SOURCES);
    let tarball =
        api.get(&["crates", krate, version, "download"]).retry(Retry::FAULTS).bytes().await;
    let tarball = tarball.with_context(|| format!("cannot download {published}"))?;
    let unpacked = tar::Archive::new(GzDecoder::new(&*tarball)).unpack(&sources);
    unpacked.with_context(|| format!("cannot unpack {published}"))?;
    // The tarball has a single folder, which is named after the version.
    let folders = fs::read_dir(&sources)?.flatten();
    let mut manifests = folders.map(|folder| folder.path().join("Cargo.toml"));
    let manifest = manifests.find(|manifest| manifest.is_file());
    manifest.context("the tarball has no `Cargo.toml`")
}
