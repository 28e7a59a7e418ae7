//! `cratekeeper upstream import`: brings a bundle into a registry in an air-gapped network.

mod public;

use std::fs::File;
use std::io::BufReader;
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use bytes::Bytes;
use clap::Args;
use cratekeeper_wire::backup::frame_record;
use cratekeeper_wire::bundle::{BundleReader, PublicPart};
use public::{ImportCounts, PublicImport};
use reqwest::{Method, StatusCode};
use serde_json::json;
use tar::Archive;

use super::MirroredVersion;
use crate::Output;
use crate::client::{Api, status};
use crate::print::{self, line, note};

const PATH: [&str; 2] = ["upstreams", "events"];
/// A request contains events until they reach this size.
const PART_BYTES: usize = 1 << 20;

#[derive(Debug, Args)]
pub(crate) struct ImportArguments {
    /// Leave out the public packages of this upstream. Can be repeated.
    #[arg(long, value_name = "NAME")]
    without: Vec<String>,
    /// Replace the files that this registry has for a public version with those in the bundle. Can be repeated.
    #[arg(long, value_name = "NAME/PACKAGE@VERSION")]
    accept: Vec<MirroredVersion>,
    /// File that `upstream export` has written.
    #[arg(value_name = "BUNDLE.TAR")]
    bundle: PathBuf,
}

pub(super) async fn import(
    arguments: &ImportArguments,
    api: &Api,
    output: Output,
) -> anyhow::Result<()> {
    let path = arguments.bundle.display();
    let context = || format!("cannot import {path}");
    let verified = verify(&arguments.bundle).with_context(context)?;
    let importing = Box::pin(import_verified(arguments, &verified, api));
    let (until, stored, imported) = importing.await.with_context(context)?;
    let (packages, files, left_out) = (imported.packages, imported.files, imported.left_out);
    let answer = json!({ "until": until, "stored": stored, "public_packages": packages, "public_files": files, "left_out": left_out });
    print::answer(output, &answer, || {
        line(format!("imported {path}, new tarballs: {stored}"));
        if packages > 0 {
            line(format!("public packages: {packages}, new files: {files}"));
        }
        if !left_out.is_empty() {
            line(format!("upstreams that were left out: {}", left_out.join(", ")));
        }
    });
    Ok(())
}

fn open(path: &Path) -> anyhow::Result<Archive<BufReader<File>>> {
    Ok(Archive::new(BufReader::new(File::open(path)?)))
}

/// Reads the whole bundle, so that nothing is imported from an incomplete one.
fn verify(path: &Path) -> anyhow::Result<PublicPart> {
    let mut archive = open(path)?;
    let mut bundle = BundleReader::new(&mut archive)?;
    bundle.records()?;
    Ok(bundle.public()?)
}

/// Returns the last sequence of the bundle, the number of tarballs that the registry did not have, and the same for public packages.
async fn import_verified(
    arguments: &ImportArguments,
    verified: &PublicPart,
    api: &Api,
) -> anyhow::Result<(u64, usize, ImportCounts)> {
    let mut archive = open(&arguments.bundle)?;
    let mut bundle = BundleReader::new(&mut archive)?;
    let manifest = bundle.manifest.clone();
    let (history, until) = (manifest.history.clone(), manifest.until);
    let mut query = vec![("history", history), ("after", manifest.after.to_string())];
    // The registry checks whether an earlier bundle is missing.
    api.post(&PATH).query_pairs(&query).upload(Vec::new()).send().await?;
    let public = PublicImport::prepare(arguments, &manifest, verified, api).await?;
    let mut conflicts = Vec::new();
    for part in parts(&bundle.records()?) {
        match api.post(&PATH).query_pairs(&query).upload(part).send().await {
            // The other crates of this part were imported.
            Err(error) if status(&error) == Some(StatusCode::CONFLICT) => {
                conflicts.push(error.to_string());
            }
            sent => drop(sent?),
        }
    }
    let mut stored = 0;
    while let Some((tarball, content)) = bundle.next_tarball()? {
        let version = MirroredVersion::of(&tarball);
        if api.head(&version.tarball_path()).await?.is_some() {
            continue;
        }
        match store(&version, &tarball.file.sha256, content, api).await {
            // The next import brings it, together with its crate.
            Err(error)
                if !conflicts.is_empty() && status(&error) == Some(StatusCode::NOT_FOUND) => {}
            sent => stored += usize::from(sent?),
        }
    }
    // The policy comes first, because it has private names and rules.
    let imported = public.run().await?;
    ensure!(conflicts.is_empty(), conflicts.join("\n"));
    // This completes the import, so that the next bundle can follow.
    query.push(("until", until.to_string()));
    api.post(&PATH).query_pairs(&query).upload(Vec::new()).send().await?;
    Ok((until, stored, imported))
}

/// Stores a tarball. Returns false if the registry keeps another checksum for the version.
async fn store(
    version: &MirroredVersion,
    checksum: &str,
    content: Vec<u8>,
    api: &Api,
) -> anyhow::Result<bool> {
    let Err(error) = api.at_root(Method::PUT, &version.tarball_path()).upload(content).send().await
    else {
        return Ok(true);
    };
    if status(&error) == Some(StatusCode::BAD_REQUEST) {
        let recorded: cratekeeper_api::MirroredVersion = version.get(api).json().await?;
        if recorded.checksum != checksum {
            note(format!(
                "{version} has another checksum in the bundle. To use that one, run `cratekeeper upstream accept {version}`, and import again"
            ));
            return Ok(false);
        }
    }
    Err(error.context(format!("cannot store the tarball of {version}")))
}

/// Splits the events into requests.
fn parts(records: &[Bytes]) -> Vec<Vec<u8>> {
    let mut parts = Vec::new();
    let mut part = Vec::new();
    for record in records {
        if part.len() >= PART_BYTES {
            parts.push(std::mem::take(&mut part));
        }
        frame_record(&mut part, record);
    }
    if !part.is_empty() {
        parts.push(part);
    }
    parts
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_are_split_between_records() {
        let record = Bytes::from(vec![7; PART_BYTES / 2]);
        let sizes = |records: usize| -> Vec<usize> {
            let parts = parts(&vec![record.clone(); records]);
            parts.iter().map(Vec::len).collect()
        };
        let framed = record.len() + 4;
        assert!(sizes(0).is_empty());
        assert_eq!(sizes(2), [2 * framed]);
        assert_eq!(sizes(3), [2 * framed, framed]);
    }
}
