//! Downloads and unpacks the tarball of a published version.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Context;
use flate2::read::GzDecoder;

use super::CrateVersion;
use crate::client::Api;

/// Returns the path of the manifest. The folder must be empty.
pub(super) async fn download(
    published: &CrateVersion,
    api: &Api,
    folder: &Path,
) -> anyhow::Result<PathBuf> {
    let CrateVersion { krate, version } = published;
    let tarball = api.get(&["crates", krate, version, "download"]).bytes().await;
    let tarball = tarball.with_context(|| format!("cannot download {published}"))?;
    let unpacked = tar::Archive::new(GzDecoder::new(&*tarball)).unpack(folder);
    unpacked.with_context(|| format!("cannot unpack {published}"))?;
    // The tarball has a single folder, which is named after the version.
    let folders = fs::read_dir(folder)?.flatten();
    let mut manifests = folders.map(|folder| folder.path().join("Cargo.toml"));
    let manifest = manifests.find(|manifest| manifest.is_file());
    manifest.context("the tarball has no `Cargo.toml`")
}
