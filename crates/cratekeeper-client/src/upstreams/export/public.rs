//! Finds out which public packages have changed since the last bundle, and writes them.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Write;

use anyhow::{Context, ensure};
use cratekeeper_api::{BundleContents, BundleFile, BundlePackage, ExportablePackage, UpstreamList};
use cratekeeper_domain::{Ecosystem, Event, Format, PublicEvent, RecordedEvent, StreamId};
use cratekeeper_wire::bundle::{
    AcceptedFile, BundleManifest, BundleWriter, BundledFile, BundledPackage, BundledPublicFile,
    BundledRecord, BundledUpstream,
};
use futures::{StreamExt, TryStreamExt, stream};
use reqwest::StatusCode;

use super::REQUESTS_MAX;
use crate::client::{Api, in_time, parse, status, whole_body};
use crate::print::note;
use crate::upstreams::{advisories_path, bundle_path};

/// Documents and records have no sequence, so times decide whether they are new. This allows for the clocks of different nodes.
const OVERLAP_MS: u64 = 5 * 60 * 1000;
/// Files up to this size are downloaded while earlier ones are written.
const AHEAD_BYTES_MAX: u64 = 4 << 20;
/// Maximum number of documents or records that are downloaded at the same time.
const DOCUMENTS_MAX: usize = 4;

/// What the exported events say about public packages, by upstream and name.
#[derive(Default)]
pub(super) struct Changes(BTreeMap<(String, String), Changed>);

#[derive(Default)]
struct Changed {
    files: BTreeSet<String>,
    accepted: BTreeMap<String, AcceptedFile>,
}

pub(super) struct Plan {
    /// Those that are in use, and the names of their records. Documents and records are added while they are written.
    upstreams: Vec<(BundledUpstream, Vec<String>)>,
    /// The record of each ecosystem. Every bundle has all, because even an unchanged list needs its new time.
    advisories: Vec<(Ecosystem, Vec<u8>)>,
}

/// The contents that the bundle already has. Images share many layers.
struct Contents<'a, W: Write> {
    bundle: &'a mut BundleWriter<W>,
    written: BTreeSet<String>,
}

impl Changes {
    pub(super) fn note(&mut self, recorded: &RecordedEvent) {
        let (StreamId::Public(id), Event::Public(event)) = (&recorded.stream, &recorded.event)
        else {
            return;
        };
        let key = (id.upstream().to_string(), id.name().to_owned());
        let changed = self.0.entry(key).or_default();
        match event {
            PublicEvent::PublicFileUsed { file } | PublicEvent::PublicFileStored { file } => {
                changed.files.insert(file.name.clone());
            }
            PublicEvent::PublicFileAccepted { file, checksum } => {
                let accepted = AcceptedFile {
                    name: file.clone(),
                    sha256: checksum.to_string(),
                    sequence: recorded.sequence,
                };
                changed.accepted.insert(file.clone(), accepted);
            }
            _ => {}
        }
    }

    /// Returns what the bundle must contain for a package, except its document.
    async fn package(
        &self,
        api: &Api,
        upstream: &str,
        listed: &ExportablePackage,
        since_ms: u64,
    ) -> anyhow::Result<Option<BundledPackage>> {
        let key = (upstream.to_owned(), listed.name.clone());
        let answer = api
            .get(&bundle_path(&key.0, "package"))
            .query("name", &key.1)
            .query("since_ms", since_ms)
            .await;
        let context = || format!("cannot export {}/{}", key.0, key.1);
        let found: BundlePackage = parse(&answer.with_context(context)?)?;
        let unchanged = Changed::default();
        let changed = match self.0.get(&key) {
            Some(changed) => changed,
            None if found.has_new_document => &unchanged,
            None => return Ok(None),
        };
        let is_new = |file: &BundleFile| changed.files.contains(&file.name);
        let files = found.files.into_iter().filter(is_new);
        Ok(Some(BundledPackage {
            name: key.1,
            exported_ms: found.time_ms,
            document: None,
            removed: found.removed,
            accepted: changed.accepted.values().cloned().collect(),
            files: files.map(bundled).collect(),
        }))
    }
}

fn bundled(file: BundleFile) -> BundledPublicFile {
    BundledPublicFile {
        name: file.name,
        version: file.version,
        license: file.license,
        content: BundledFile { bytes: file.bytes, sha256: file.sha256 },
    }
}

impl Plan {
    /// The last bundle has ended with the event that has the sequence `after` and the time `after_ms`.
    pub(super) async fn new(
        api: &Api,
        changes: &Changes,
        (after, after_ms): (u64, u64),
        without: &[String],
    ) -> anyhow::Result<Plan> {
        let since_ms = after_ms.saturating_sub(OVERLAP_MS);
        let mut planned = Vec::new();
        for (name, format) in upstreams(api, without).await? {
            let Some(mut contents) = contents_in_use(api, &name, since_ms).await? else {
                continue;
            };
            let is_first =
                !contents.packages.iter().any(|it| (1..=after).contains(&it.first_sequence));
            if is_first && 0 < since_ms {
                // No earlier bundle has had this upstream, so this one needs all its records.
                contents = contents_in_use(api, &name, 0).await?.unwrap_or(contents);
            }
            let lookups = stream::iter(&contents.packages).map(|listed| {
                // Bundles of release 0.4 can lack the plugin list of a Maven group, which has no event.
                let is_whole = is_first || (format == "maven" && listed.sequence == 0);
                changes.package(api, &name, listed, if is_whole { 0 } else { since_ms })
            });
            let found: Vec<_> = lookups.buffered(REQUESTS_MAX).try_collect().await?;
            // It is part of the bundle even without changes, so that its position follows, and any gap is noticed.
            let upstream = BundledUpstream {
                name,
                format,
                after: if is_first { 0 } else { after },
                records: Vec::new(),
                packages: found.into_iter().flatten().collect(),
            };
            planned.push((upstream, contents.records));
        }
        Ok(Plan { upstreams: planned, advisories: advisories(api).await? })
    }

    pub(super) fn announce(&self, manifest: &mut BundleManifest) {
        if !self.advisories.is_empty() {
            manifest.announce_advisories();
        } else if !self.upstreams.is_empty() {
            manifest.announce_public();
        }
    }

    /// Returns the numbers of packages and of files.
    pub(super) fn counts(&self) -> (usize, usize) {
        let packages = || self.upstreams.iter().flat_map(|(it, _)| &it.packages);
        (packages().count(), packages().map(|it| it.files.len()).sum())
    }

    pub(super) async fn write<W: Write>(
        self,
        bundle: &mut BundleWriter<W>,
        api: &Api,
    ) -> anyhow::Result<()> {
        if self.upstreams.is_empty() && self.advisories.is_empty() {
            return Ok(());
        }
        let written = BTreeSet::new();
        let mut contents = Contents { bundle, written };
        let mut upstreams = Vec::new();
        for (mut upstream, records) in self.upstreams {
            let are_paths =
                Format::named(&upstream.format).is_some_and(|it| it.facts().mirrors_paths);
            let with_documents = upstream.packages.iter().filter(|_| !are_paths);
            let names = Vec::from_iter(with_documents.map(|it| it.name.clone()));
            let path = bundle_path(&upstream.name, "document");
            let documents = contents.add_named(api, &path, &names).await?;
            for (package, document) in upstream.packages.iter_mut().zip(documents) {
                package.document = document;
            }
            let path = bundle_path(&upstream.name, "record");
            let found = contents.add_named(api, &path, &records).await?;
            for (name, content) in records.into_iter().zip(found) {
                let record = content.map(|content| BundledRecord { name, content });
                upstream.records.extend(record);
            }
            contents.add_files(api, &upstream).await?;
            upstreams.push(upstream);
        }

        let mut ecosystems = Vec::new();
        for (ecosystem, bytes) in self.advisories {
            let (name, content) = (ecosystem.as_str().to_owned(), BundledFile::of(&bytes));
            contents.add(&content, &bytes)?;
            ecosystems.push(BundledRecord { name, content });
        }
        contents.bundle.add_public(upstreams)?;
        if !ecosystems.is_empty() {
            contents.bundle.add_advisories(ecosystems)?;
        }
        Ok(())
    }
}

/// Returns the advisories for audits that the registry has.
async fn advisories(api: &Api) -> anyhow::Result<Vec<(Ecosystem, Vec<u8>)>> {
    let mut found = Vec::new();
    for ecosystem in Ecosystem::all() {
        match download(api, &advisories_path(ecosystem.as_str()), &[]).await {
            Ok(bytes) => found.push((ecosystem, bytes)),
            Err(error) if status(&error) == Some(StatusCode::NOT_FOUND) => {}
            Err(error) => {
                return Err(error.context(format!("cannot export the advisories of {ecosystem}")));
            }
        }
    }
    Ok(found)
}

/// Returns the names and formats of the upstreams whose public packages are exported.
async fn upstreams(api: &Api, without: &[String]) -> anyhow::Result<Vec<(String, String)>> {
    let list: UpstreamList = api.get(&["upstreams"]).json().await?;
    let all = list.upstreams.into_iter();
    let mut public = Vec::from_iter(all.filter_map(|it| Some((it.name, it.format?))));
    for left_out in without {
        ensure!(
            public.iter().any(|(name, _)| name == left_out),
            "cannot leave out `{left_out}`: the registry has no upstream of public packages with this name; see `cratekeeper upstream list`"
        );
    }
    public.retain(|(name, _)| !without.contains(name));
    Ok(public)
}

/// Returns `None` if the upstream has nothing to export.
async fn contents_in_use(
    api: &Api,
    name: &str,
    since_ms: u64,
) -> anyhow::Result<Option<BundleContents>> {
    let answer = api.get(&["upstreams", name, "bundle"]).query("since_ms", since_ms).await;
    let context = || format!("cannot export `{name}`, which `--without {name}` leaves out");
    let contents: BundleContents = parse(&answer.with_context(context)?)?;
    Ok(Some(contents).filter(|it| !it.packages.is_empty() || !it.records.is_empty()))
}

async fn download(api: &Api, path: &[&str], query: &[(&str, String)]) -> anyhow::Result<Vec<u8>> {
    whole_body(api.get(path).query_pairs(query).stream().await?).await
}

impl<W: Write> Contents<'_, W> {
    /// Adds documents or records. Returns `None` for those that the registry has lost.
    async fn add_named(
        &mut self,
        api: &Api,
        path: &[&str; 4],
        names: &[String],
    ) -> anyhow::Result<Vec<Option<BundledFile>>> {
        let [_, upstream, _, kind] = path;
        let downloads = stream::iter(names)
            .map(async |name| (name, download(api, path, &[("name", name.clone())]).await));
        let mut answers = downloads.buffered(DOCUMENTS_MAX);
        let mut added = Vec::new();
        while let Some((name, answer)) = answers.next().await {
            let what = format!("the {kind} of {upstream}/{name}");
            let bytes = match answer {
                Err(error) if status(&error) == Some(StatusCode::NOT_FOUND) => {
                    note(format!("the bundle lacks {what}: {error}"));
                    added.push(None);
                    continue;
                }
                answer => answer.with_context(|| format!("cannot export {what}"))?,
            };
            let content = BundledFile::of(&bytes);
            if self.written.insert(content.sha256.clone()) {
                self.add(&content, &bytes)?;
            }
            added.push(Some(content));
        }
        Ok(added)
    }

    fn add(&mut self, content: &BundledFile, bytes: &[u8]) -> anyhow::Result<()> {
        let mut new = self.bundle.begin_content(content)?;
        new.write(bytes)?;
        Ok(new.finish()?)
    }

    async fn add_files(&mut self, api: &Api, upstream: &BundledUpstream) -> anyhow::Result<()> {
        let (mut small, mut large) = (Vec::new(), Vec::new());
        for package in &upstream.packages {
            for file in &package.files {
                if self.written.insert(file.content.sha256.clone()) {
                    let is_small = file.content.bytes <= AHEAD_BYTES_MAX;
                    let list = if is_small { &mut small } else { &mut large };
                    let query = [("name", package.name.clone()), ("file", file.name.clone())];
                    list.push((query, &file.content));
                }
            }
        }
        let path = bundle_path(&upstream.name, "file");
        let failed = |[(_, package), (_, file)]: &[(&str, String); 2]| {
            format!(
                "cannot export {file} of {}/{package}. If its stored copy is corrupt, run `cratekeeper upstream prefetch` twice with a lock file that names it",
                upstream.name
            )
        };
        let downloads = stream::iter(&small)
            .map(async |(query, content)| (query, content, download(api, &path, query).await));
        let mut answers = downloads.buffered(REQUESTS_MAX);
        while let Some((query, content, answer)) = answers.next().await {
            let added = answer.and_then(|bytes| self.add(content, &bytes));
            added.with_context(|| failed(query))?;
        }
        for (query, content) in &large {
            let copied = self.copy(api, &path, query, content).await;
            copied.with_context(|| failed(query))?;
        }
        Ok(())
    }

    async fn copy(
        &mut self,
        api: &Api,
        path: &[&str],
        query: &[(&str, String)],
        content: &BundledFile,
    ) -> anyhow::Result<()> {
        let mut answer = api.get(path).query_pairs(query).stream().await?;
        let mut new = self.bundle.begin_content(content)?;
        while let Some(chunk) = in_time(answer.chunk()).await?? {
            new.write(&chunk)?;
        }
        Ok(new.finish()?)
    }
}
