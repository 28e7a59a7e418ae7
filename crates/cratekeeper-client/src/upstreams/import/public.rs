//! Sends the public packages of a verified bundle to the registry. Each step can be repeated.

use std::collections::BTreeSet;
use std::io::SeekFrom;

use anyhow::{Context, ensure};
use cratekeeper_api::{BundleOffer, BundlePosition, BundleWishes, OfferedFile, UpstreamList};
use cratekeeper_wire::bundle::{
    BundleManifest, BundledFile, BundledPackage, BundledPublicFile, BundledRecord, BundledUpstream,
    PublicPart,
};
use futures::{StreamExt, TryStreamExt, stream};
use reqwest::{Body, StatusCode};
use tokio::fs::File;
use tokio::io::{AsyncReadExt, AsyncSeekExt};
use tokio_util::io::ReaderStream;

use super::ImportArguments;
use crate::client::{Api, LARGE_UPLOAD_TIMEOUT, status};
use crate::print::note;
use crate::upstreams::{MirroredVersion, advisories_path, bundle_path};

/// Maximum number of packages or records that are sent at the same time.
const REQUESTS_MAX: usize = 8;
const PIECE_BYTES: usize = 256 * 1024;

pub(super) struct PublicImport<'a> {
    arguments: &'a ImportArguments,
    manifest: &'a BundleManifest,
    part: &'a PublicPart,
    api: &'a Api,
    /// Each with the sequence up to which earlier bundles have brought it.
    upstreams: Vec<(&'a BundledUpstream, u64)>,
    left_out: Vec<String>,
}

/// Numbers of imported packages, and of the files that the registry did not have.
#[derive(Default)]
pub(super) struct ImportCounts {
    pub(super) packages: usize,
    pub(super) files: usize,
    /// Names of the upstreams that the registry cannot import.
    pub(super) left_out: Vec<String>,
}

impl<'a> PublicImport<'a> {
    /// Checks which upstreams the registry can import. Changes nothing.
    pub(super) async fn prepare(
        arguments: &'a ImportArguments,
        manifest: &'a BundleManifest,
        part: &'a PublicPart,
        api: &'a Api,
    ) -> anyhow::Result<PublicImport<'a>> {
        let mut import = PublicImport {
            arguments,
            manifest,
            part,
            api,
            upstreams: Vec::new(),
            left_out: Vec::new(),
        };
        for accepted in &arguments.accept {
            ensure!(
                part.upstreams.iter().any(|it| has_version(it, accepted)),
                "the bundle has no public file of {accepted}; check the spelling"
            );
        }
        let mut wanted = Vec::from_iter(&part.upstreams);
        wanted.retain(|it| !arguments.without.contains(&it.name));
        if !wanted.is_empty() {
            let list = api.get(&["upstreams"]).json().await?;
            for upstream in wanted {
                import.add(upstream, &list).await?;
            }
        }
        Ok(import)
    }

    /// Only an offline upstream depends on bundles. No other one stops the import, because many registries need only the crates.
    async fn add(
        &mut self,
        upstream: &'a BundledUpstream,
        list: &UpstreamList,
    ) -> anyhow::Result<()> {
        let BundledUpstream { name, format, .. } = upstream;
        let mut all = list.upstreams.iter();
        let Some(configured) =
            all.find(|it| it.name == *name && it.format.as_ref() == Some(format))
        else {
            self.leave_out(name, &advice(list, upstream, self.part));
            return Ok(());
        };
        match self.follow(upstream, None).await {
            Ok(position) => self.upstreams.push((upstream, position.imported_until)),
            Err(error) if !configured.offline && status(&error).is_some() => {
                self.leave_out(name, &error.to_string());
            }
            Err(error) => {
                return Err(error.context(format!(
                    "cannot store packages of `{name}`, which `--without {name}` leaves out"
                )));
            }
        }
        Ok(())
    }

    fn leave_out(&mut self, name: &str, reason: &str) {
        note(format!("left out the upstream `{name}`: {reason}"));
        self.left_out.push(name.to_owned());
    }

    pub(super) async fn run(&self) -> anyhow::Result<ImportCounts> {
        let mut imported =
            ImportCounts { left_out: self.left_out.clone(), ..ImportCounts::default() };
        self.advisories().await?;
        for (upstream, imported_until) in &self.upstreams {
            // The advisories must be there before the packages that they refuse.
            self.records(upstream).await?;
            let imports = stream::iter(&upstream.packages).map(async |package| {
                let files = self.package(upstream, package, *imported_until).await;
                files.with_context(|| format!("cannot store {}/{}", upstream.name, package.name))
            });
            let mut results = imports.buffer_unordered(REQUESTS_MAX);
            while let Some(files) = results.try_next().await? {
                imported.packages += usize::from(files.is_some());
                imported.files += files.unwrap_or(0);
            }
            self.follow(upstream, Some(self.manifest.until)).await?;
        }
        Ok(imported)
    }

    /// Fails if the registry lacks earlier packages of the upstream. With `until`, completes their import.
    async fn follow(
        &self,
        upstream: &BundledUpstream,
        until: Option<u64>,
    ) -> anyhow::Result<BundlePosition> {
        self.api
            .post(&["upstreams", &upstream.name, "bundle"])
            .query("history", &self.manifest.history)
            .query("after", upstream.after)
            .query_if_some("until", until)
            .json()
            .await
    }

    async fn advisories(&self) -> anyhow::Result<()> {
        for BundledRecord { name, content } in &self.part.advisories {
            match self.send(&advisories_path(name), &[], content).await {
                Err(error) if status(&error) == Some(StatusCode::NOT_FOUND) => note(format!(
                    "left out the advisories of `{name}` for audits: upgrade this registry, and import again"
                )),
                sent => sent.with_context(|| format!("cannot store the advisories of `{name}`"))?,
            }
        }
        Ok(())
    }

    async fn records(&self, upstream: &BundledUpstream) -> anyhow::Result<()> {
        let path = bundle_path(&upstream.name, "record");
        let imports = stream::iter(&upstream.records).map(async |record| {
            let query = [("name", record.name.clone())];
            match self.send(&path, &query, &record.content).await {
                // Builds with a `go.sum` need no checksum database.
                Err(error) if status(&error) == Some(StatusCode::CONFLICT) => {
                    note(error.to_string());
                    Ok(())
                }
                sent => sent.with_context(|| {
                    format!("cannot store `{}` of {}", record.name, upstream.name)
                }),
            }
        });
        imports.buffer_unordered(REQUESTS_MAX).try_collect().await
    }

    /// Returns the number of new files, or `None` if the name is private.
    async fn package(
        &self,
        upstream: &BundledUpstream,
        package: &BundledPackage,
        imported_until: u64,
    ) -> anyhow::Result<Option<usize>> {
        let id = format!("{}/{}", upstream.name, package.name);
        let path = bundle_path(&upstream.name, "package");
        let offer = self.offer(upstream, package, imported_until);
        let wishes: BundleWishes =
            self.api.post(&path).query("name", &package.name).body(&offer).json().await?;
        if wishes.private {
            note(format!("left out {id}: its name is private here"));
            return Ok(None);
        }
        for file in named(package, &wishes.different) {
            note(format!(
                "{} of {id} has another checksum in the bundle. To use that one, import again with `--accept {id}@{}`",
                file.name, file.version
            ));
        }
        // Rules need the times in a document before they allow a file.
        self.document(upstream, package).await?;
        for file in named(package, &wishes.wanted) {
            self.file(upstream, package, file).await?;
        }
        Ok(Some(wishes.wanted.len()))
    }

    fn offer(
        &self,
        upstream: &BundledUpstream,
        package: &BundledPackage,
        imported_until: u64,
    ) -> BundleOffer {
        let offered = |file: &BundledPublicFile| OfferedFile {
            name: file.name.clone(),
            sha256: file.content.sha256.clone(),
        };
        // A later bundle may have replaced what an earlier one has accepted.
        let accepted = package.accepted.iter();
        let new = accepted.filter(|it| imported_until < it.sequence);
        let accepted_there =
            new.map(|it| OfferedFile { name: it.name.clone(), sha256: it.sha256.clone() });
        let accepted_here = self.accepted_here(upstream, package).into_iter();
        BundleOffer {
            removed: package.removed.clone(),
            accepted: accepted_there.chain(accepted_here.map(offered)).collect(),
            files: package.files.iter().map(offered).collect(),
        }
    }

    /// Returns the files that `--accept` names.
    fn accepted_here<'b>(
        &self,
        upstream: &BundledUpstream,
        package: &'b BundledPackage,
    ) -> Vec<&'b BundledPublicFile> {
        let accepted = package.files.iter().filter(|file| {
            let mut versions = self.arguments.accept.iter();
            versions.any(|it| is_part_of(it, upstream, package, file))
        });
        accepted.collect()
    }

    async fn document(
        &self,
        upstream: &BundledUpstream,
        package: &BundledPackage,
    ) -> anyhow::Result<()> {
        let Some(content) = &package.document else {
            return Ok(());
        };
        // An accepted file needs the hash in this document, even if the registry has a later one.
        let is_forced = !self.accepted_here(upstream, package).is_empty();
        let exported_ms = if is_forced { u64::MAX } else { package.exported_ms };
        let query = [("name", package.name.clone()), ("exported_ms", exported_ms.to_string())];
        let path = bundle_path(&upstream.name, "document");
        self.send(&path, &query, content).await
    }

    async fn file(
        &self,
        upstream: &BundledUpstream,
        package: &BundledPackage,
        file: &BundledPublicFile,
    ) -> anyhow::Result<()> {
        let query = [
            ("name", package.name.clone()),
            ("file", file.name.clone()),
            ("version", file.version.clone()),
            ("license", file.license.clone()),
            ("bytes", file.content.bytes.to_string()),
        ];
        let path = bundle_path(&upstream.name, "file");
        self.send(&path, &query, &file.content).await
    }

    /// The registry compares the checksum, in case the bundle has changed since it was verified.
    async fn send(
        &self,
        path: &[&str],
        query: &[(&str, String)],
        content: &BundledFile,
    ) -> anyhow::Result<()> {
        let mut bundle = File::open(&self.arguments.bundle).await?;
        let position = self.part.position(content)?;
        bundle.seek(SeekFrom::Start(position)).await?;
        let pieces = ReaderStream::with_capacity(bundle.take(content.bytes), PIECE_BYTES);
        let call = self.api.put(path).query_pairs(query).query("sha256", &content.sha256);
        call.upload(Body::wrap_stream(pieces)).timeout(LARGE_UPLOAD_TIMEOUT).await.map(drop)
    }
}

fn named<'a>(package: &'a BundledPackage, names: &[String]) -> Vec<&'a BundledPublicFile> {
    let (wanted, files) = (BTreeSet::from_iter(names), package.files.iter());
    files.filter(|file| wanted.contains(&file.name)).collect()
}

fn is_part_of(
    version: &MirroredVersion,
    upstream: &BundledUpstream,
    package: &BundledPackage,
    file: &BundledPublicFile,
) -> bool {
    version.upstream == upstream.name
        && version.krate == package.name
        && version.version == file.version
}

fn has_version(upstream: &BundledUpstream, version: &MirroredVersion) -> bool {
    upstream.packages.iter().any(|package| {
        let mut files = package.files.iter();
        files.any(|file| is_part_of(version, upstream, package, file))
    })
}

/// Returns what to do about an upstream that the registry lacks. Rules and the names of images contain its name, so another one does not do.
fn advice(list: &UpstreamList, missing: &BundledUpstream, part: &PublicPart) -> String {
    let BundledUpstream { name, format, .. } = missing;
    let mut similar = list.upstreams.iter().filter(|it| it.format.as_ref() == Some(format));
    let spare = similar.find(|other| part.upstreams.iter().all(|it| it.name != other.name));
    let change = match spare {
        Some(other) => format!("rename `[upstream.{}]` to `[upstream.{name}]`", other.name),
        None => {
            format!("add `[upstream.{name}]` with `format = \"{format}\"` and `offline = true`")
        }
    };
    format!(
        "this registry has no such upstream of the format `{format}`. To get its packages, {change} on every node, and import again"
    )
}
