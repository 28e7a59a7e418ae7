//! `cratekeeper file upload`: publishes plain files, such as firmware and installers.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::{Context, bail, ensure};
use clap::Subcommand;
use cratekeeper_domain::format::plain::{PlainOrder, check_version, is_like_version};
use cratekeeper_domain::{Checksum, Format, PackageId};
use cratekeeper_formats::plain::path::{check_name, url_path};
use futures::TryStreamExt;
use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};
use reqwest::Body;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use tokio::fs::File;
use tokio_util::io::ReaderStream;

use crate::Output;
use crate::client::{Api, Retry};
use crate::print::{self, harmless, line};
use crate::typed::UsageError;

const PIECE_BYTES: usize = 256 << 10;

#[derive(Debug, Subcommand)]
pub(crate) enum FileCommand {
    /// Add files to a version of a package, and print their URLs.
    ///
    /// The first file creates the package and the version. A file never gets other content, and the same content succeeds again. So after a
    /// failure, you can repeat the command.
    Upload {
        /// Package and version, such as `firmware/pump@2.1.0`, or both as separate arguments. Only numbers and dots, also after a `v`, can become
        /// `latest`. For a folder in the version, write `2.1.0/linux`.
        #[arg(value_name = "PACKAGE@VERSION")]
        release: String,
        /// Files to upload. They keep their names, without their folders.
        #[arg(required = true, value_name = "FILE")]
        files: Vec<PathBuf>,
    },
}

pub(crate) async fn run(command: FileCommand, api: &Api, output: Output) -> anyhow::Result<()> {
    let FileCommand::Upload { release, files: arguments } = command;
    let (package, typed, files) = match (release.split_once('@'), &arguments[..]) {
        (Some((package, version)), files) => (package, version.into(), files),
        (None, [version, files @ ..]) if !files.is_empty() => {
            (&*release, version.to_string_lossy(), files)
        }
        (None, _) => bail!(UsageError(format!(
            "expected a version and a file, as in `cratekeeper file upload {release}@2.1.0 FILE`"
        ))),
    };

    let version = typed.trim_end_matches('/').to_owned();
    let id = PackageId::new(Format::File, package.trim_start_matches("file:"))?;
    // With `PACKAGE $EMPTY *.bin`, the first file would become the version, permanently.
    ensure!(
        PlainOrder::of(&version).is_some() || !Path::new(&version).is_file(),
        "invalid version `{}`: it is the name of a file. Put the version before the files, as in `cratekeeper file upload {} 2.1.0 FILE`",
        harmless(&version),
        id.name()
    );
    match version.split_once('/') {
        Some((number, folder)) if is_like_version(number) => check_name(folder)?,
        _ => check_version(&version)?,
    }

    let mut uploaded = Vec::new();
    let mut stored_in = (id.to_string(), version.clone());
    for (name, file) in by_name(files)? {
        let url = format!("{}{}", api.url(), url_path(&id, &version, name));
        let sent = upload(file, &url, api).await;
        let (described, receipt) =
            sent.with_context(|| format!("cannot upload {}", shown(file)))?;
        uploaded.push(described);
        // The registry decides which part of the URL is the version.
        if let ["published", its_id, its_version, ..] = Vec::from_iter(receipt.split(' '))[..] {
            stored_in = (its_id.to_owned(), its_version.to_owned());
        }
        if output == Output::Text {
            line(url);
        }
    }

    let (its_id, its_version) = stored_in;
    if its_id != id.as_str() {
        print::note(format!("These URLs belong to version {its_version} of `{its_id}`."));
    }
    let answer = json!({ "package": its_id, "version": its_version, "files": uploaded });
    print::answer(output, &answer, || {});
    Ok(())
}

/// Checks all files before the first upload, because no one can replace a published file.
fn by_name(files: &[PathBuf]) -> anyhow::Result<BTreeMap<&str, &Path>> {
    let mut named = BTreeMap::new();
    for file in files {
        let cannot = format!("cannot upload {}", shown(file));
        let metadata = file.metadata().with_context(|| cannot.clone())?;
        ensure!(
            !metadata.is_dir(),
            "{cannot}: it is a directory. Name its files, or pack it into an archive"
        );
        ensure!(metadata.is_file(), "{cannot}: it is not a regular file");

        let Some(name) = file.file_name().and_then(|name| name.to_str()) else {
            bail!("{cannot}: its name is not valid UTF-8");
        };
        check_name(name)?;
        if let Some(other) = named.insert(name, file.as_path()) {
            ensure!(
                other == file,
                "{cannot}: {} has the same name. Upload them to different folders, such as `2.1.0/linux`",
                shown(other)
            );
        }
    }
    Ok(named)
}

/// Reads the file twice. With its checksum, the registry refuses a conflict before the transfer, and a file that has changed after it.
async fn upload(file: &Path, url: &str, api: &Api) -> anyhow::Result<(Value, String)> {
    let (mut hash, mut bytes) = (Sha256::new(), 0);
    let mut content = read(file).await?;
    while let Some(piece) = content.try_next().await? {
        hash.update(&piece);
        bytes += piece.len() as u64;
    }
    let checksum = Checksum(hash.finalize().into()).to_string();

    let style = ProgressStyle::with_template("{bar:40} {bytes} of {total_bytes}, {eta} left")?;
    let receipt = Retry::OUTAGES
        .run(async || {
            let bar = ProgressBar::new(bytes).with_finish(ProgressFinish::AndClear);
            bar.set_style(style.clone());
            let advance = move |piece: &bytes::Bytes| bar.inc(piece.len() as u64);
            let body = Body::wrap_stream(read(file).await?.inspect_ok(advance));
            api.put_file(url, &checksum, bytes, body).await
        })
        .await?;
    Ok((json!({ "url": url, "bytes": bytes, "checksum": checksum }), receipt))
}

async fn read(file: &Path) -> std::io::Result<ReaderStream<File>> {
    let opened = File::open(file).await?;
    Ok(ReaderStream::with_capacity(opened, PIECE_BYTES))
}

fn shown(file: &Path) -> String {
    harmless(&file.display().to_string())
}
