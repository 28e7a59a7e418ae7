//! Downloads one platform of an image to a folder, as an OCI layout. Verifies all digests.

use std::fs::{self, File};
use std::io::Write;
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use cratekeeper_api::QueuedImage;
use cratekeeper_domain::ContentDigest;
use cratekeeper_formats::image::contents::Manifest;
use cratekeeper_formats::image::hash::ContentHasher;
use reqwest::Method;
use serde_json::json;

use super::layers::GIB_MAX;
use crate::client::{Api, in_time};

struct Download<'a> {
    api: &'a Api,
    image: &'a QueuedImage,
    folder: &'a Path,
    /// Size of all files so far.
    bytes: u64,
}

/// Returns the files of the layers, each as often as the manifest names it.
pub(super) async fn download(
    api: &Api,
    image: &QueuedImage,
    folder: &Path,
) -> anyhow::Result<Vec<PathBuf>> {
    let mut download = Download { api, image, folder, bytes: 0 };
    let text = fs::read(download.fetch("manifests", &image.digest).await?)?;
    let manifest = Manifest::parse(&text);
    let configuration = (manifest.configuration_digest()).context("its manifest is invalid")?;
    download.fetch("blobs", &configuration.to_string()).await?;
    let mut layers = Vec::new();
    for digest in manifest.layer_digests() {
        layers.push(download.fetch("blobs", digest).await?);
    }

    let named = json!({"mediaType": image.media_type, "digest": image.digest, "size": text.len()});
    let index = json!({"schemaVersion": 2, "manifests": [named]});
    fs::write(folder.join("index.json"), index.to_string())?;
    fs::write(folder.join("oci-layout"), r#"{"imageLayoutVersion":"1.0.0"}"#)?;
    Ok(layers)
}

impl Download<'_> {
    /// Returns the file of a manifest or a blob. Keeps those of an earlier attempt.
    async fn fetch(&mut self, kind: &str, digest: &str) -> anyhow::Result<PathBuf> {
        let expected = ContentDigest::parse(digest)?;
        let path = self.folder.join("blobs").join(digest.replace(':', "/"));
        if let Ok(complete) = path.metadata() {
            self.bytes += complete.len();
            return Ok(path);
        }

        fs::create_dir_all(path.parent().unwrap_or(self.folder))?;
        let unfinished = path.with_extension("unfinished");
        let (mut file, mut hasher) = (File::create(&unfinished)?, ContentHasher::like(&expected));
        let url = format!("v2/{}/{kind}/{digest}", self.image.image);
        let mut answer =
            self.api.at_root(Method::GET, &Vec::from_iter(url.split('/'))).download().await?;
        while let Some(piece) = in_time(answer.chunk()).await?? {
            self.bytes += piece.len() as u64;
            ensure!(self.bytes <= GIB_MAX << 30, "it is larger than {GIB_MAX} GiB");
            hasher.update(&piece);
            file.write_all(&piece)?;
        }
        ensure!(hasher.finish() == expected, "the registry returned other content for {digest}");
        fs::rename(unfinished, &path)?;
        Ok(path)
    }
}
