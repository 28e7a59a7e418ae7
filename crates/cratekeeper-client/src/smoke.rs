//! `cratekeeper smoke`: tests a registry. Publishes a tiny crate as cargo would, fetches it, and yanks it.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use anyhow::{Context, bail, ensure};
use clap::Args;
use cratekeeper_domain::{Checksum, CrateName};
use flate2::Compression;
use flate2::write::GzEncoder;
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::time::Instant;

use super::{Output, print};
use crate::client::Api;

/// A node that is asked right after a publish may be behind the one that took it, for a moment.
const VISIBLE_TIMEOUT: Duration = Duration::from_secs(20);
const POLL_INTERVAL: Duration = Duration::from_millis(200);

#[derive(Debug, Args)]
pub(super) struct SmokeArguments {
    /// Crate to publish a version of. If it is new, you become its owner.
    #[arg(long = "crate", default_value = "cratekeeper-smoke-test", value_name = "NAME")]
    name: String,
}

/// The fields of a line in the index that the test checks.
#[derive(Deserialize)]
struct IndexLine {
    vers: String,
    cksum: String,
    yanked: bool,
}

/// Runs the test. The token needs the scopes `publish-new`, `publish-update` and `yank`, and `read` if reads are not public.
pub(super) async fn run(
    arguments: SmokeArguments,
    api: &Api,
    output: Output,
) -> anyhow::Result<()> {
    let line = |text: &str| match output {
        Output::Text => print::line(text),
        // It gets one document at the end.
        Output::Json => {}
    };
    let name = CrateName::parse(&arguments.name).context("--crate")?;
    let since_1970 = SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .context("the clock of this machine is before 1970")?;
    // A version number can never be used again, so each run needs a new one.
    let version = format!("0.0.{}", since_1970.as_millis());
    let name = name.as_str();

    let tarball = tarball(name, &version)?;
    let checksum = Checksum::of(&tarball).to_string();
    let bytes = tarball.len();
    let frame = frame(&metadata(name, &version), &tarball);
    api.put(&["crates", "new"]).upload(frame).send().await.context("cannot publish")?;
    line(&format!("published  {name} {version}, {bytes} bytes, SHA-256 {checksum}"));

    let listed = index_line(api, name, &version, |_| true).await?;
    ensure!(
        listed.cksum == checksum,
        "the index has the checksum {:?} for {name} {version}, but {checksum} was published",
        listed.cksum
    );
    line("indexed    with the same checksum");

    let downloaded = api
        .get(&["crates", name, &version, "download"])
        .bytes()
        .await
        .context("cannot download")?;
    ensure!(
        downloaded == tarball,
        "{} bytes with the SHA-256 {} were downloaded, but {bytes} with {checksum} were published",
        downloaded.len(),
        Checksum::of(&downloaded)
    );
    line("downloaded the same bytes");

    api.delete(&["crates", name, &version, "yank"]).await.context("cannot yank")?;
    index_line(api, name, &version, |listed| listed.yanked).await?;
    line("yanked     so that no one uses it");
    let published = json!({ "ok": true, "crate": name, "version": version, "sha256": checksum });
    print::answer(output, &published, || {});
    Ok(())
}

/// Waits until the version has a line in the index for which `fits` returns true, and returns it.
async fn index_line(
    api: &Api,
    name: &str,
    version: &str,
    fits: impl Fn(&IndexLine) -> bool,
) -> anyhow::Result<IndexLine> {
    let deadline = Instant::now() + VISIBLE_TIMEOUT;
    loop {
        let file =
            api.index_file(&name.to_lowercase()).bytes().await.context("cannot read the index")?;
        let lines = file.split(|byte| *byte == b'\n');
        let listed = lines
            .filter_map(|line| serde_json::from_slice::<IndexLine>(line).ok())
            .find(|listed| listed.vers == version);
        if let Some(listed) = listed.filter(&fits) {
            return Ok(listed);
        }

        if Instant::now() > deadline {
            bail!(
                "the index still does not show the change to {name} {version} after {} s",
                VISIBLE_TIMEOUT.as_secs()
            );
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Creates the tarball that `cargo package` would create for a library without code.
fn tarball(name: &str, version: &str) -> anyhow::Result<Vec<u8>> {
    let manifest = format!(
        "[package]\nedition = \"2021\"\nname = \"{name}\"\nversion = \"{version}\"\ndescription = \"{DESCRIPTION}\"\nlicense = \"{LICENSE}\"\n\n[lib]\nname = \"{}\"\npath = \"src/lib.rs\"\n",
        name.replace('-', "_")
    );
    let mut archive = tar::Builder::new(GzEncoder::new(Vec::new(), Compression::default()));
    for (file, content) in [("Cargo.toml", manifest.as_str()), ("src/lib.rs", "//! Nothing.\n")] {
        let mut header = tar::Header::new_gnu();
        header.set_entry_type(tar::EntryType::Regular);
        header.set_mode(0o644);
        header.set_size(content.len() as u64);
        let path = format!("{name}-{version}/{file}");
        archive
            .append_data(&mut header, path, content.as_bytes())
            .context("cannot create a tarball")?;
    }
    let compressed = archive.into_inner().and_then(GzEncoder::finish);
    compressed.context("cannot create a tarball")
}

const DESCRIPTION: &str = "Published by cratekeeper smoke to see whether the registry works";
const LICENSE: &str = "MIT";

fn metadata(name: &str, version: &str) -> Value {
    json!({
        "name": name,
        "vers": version,
        "deps": [],
        "features": {},
        "authors": [],
        "description": DESCRIPTION,
        "documentation": null,
        "homepage": null,
        "readme": null,
        "readme_file": null,
        "keywords": [],
        "categories": [],
        "license": LICENSE,
        "license_file": null,
        "repository": null,
        "badges": {},
        "links": null,
        "rust_version": null,
    })
}

/// Returns the body of a publish request: both parts, each preceded by its length.
pub(super) fn frame(metadata: &Value, tarball: &[u8]) -> Vec<u8> {
    let metadata = metadata.to_string().into_bytes();
    let mut frame = Vec::new();
    for part in [metadata.as_slice(), tarball] {
        let length = u32::try_from(part.len()).expect("no tarball has 4 GiB");
        frame.extend(length.to_le_bytes());
        frame.extend(part);
    }
    frame
}
