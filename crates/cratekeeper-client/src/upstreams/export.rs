//! `cratekeeper upstream export`: writes a bundle for a registry in an air-gapped network.

mod public;

use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufWriter, Write};
#[cfg(unix)]
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use bytes::Bytes;
use clap::Args;
use cratekeeper_domain::{Event, RecordedEvent, StreamId, UpstreamEvent, UseEvent};
use cratekeeper_wire::bundle::{
    BundleManifest, BundleWriter, BundledFile, BundledTarball, bundle_events,
};
use cratekeeper_wire::decode_record;
use futures::{StreamExt, TryStreamExt, stream};
use public::{Changes, Plan};
use reqwest::Method;
use serde_json::json;

use super::MirroredVersion;
use crate::Global;
use crate::backup_api::BackupApi;
use crate::client::Api;
use crate::print::{self, line};

/// Maximum number of tarballs or packages that are looked up at the same time.
const REQUESTS_MAX: usize = 16;

#[derive(Debug, Args)]
pub(crate) struct ExportArguments {
    /// Start after this sequence number, which the last export has printed. 0 exports everything.
    #[arg(long, value_name = "SEQUENCE", default_value_t = 0)]
    after: u64,
    /// End at this sequence number. Default: export everything.
    #[arg(long, value_name = "SEQUENCE")]
    until: Option<u64>,
    /// Leave out the public packages of this upstream. Can be repeated.
    #[arg(long, value_name = "NAME")]
    without: Vec<String>,
    /// File to write.
    #[arg(long, value_name = "BUNDLE.TAR")]
    to: PathBuf,
}

/// The part of the history that is about mirrors.
#[derive(Default)]
struct Exported {
    /// By stream, so that an import changes each crate only once.
    records: BTreeMap<StreamId, Vec<Bytes>>,
    /// Versions whose tarballs the bundle contains, if they are stored.
    versions: BTreeSet<MirroredVersion>,
    public: Changes,
}

pub(super) async fn export(arguments: &ExportArguments, global: &Global) -> anyhow::Result<()> {
    let api = global.api()?;
    let source = BackupApi::new(global.api()?);
    let (after, to) = (arguments.after, &arguments.to);
    let head = source.position(after).await?.head;
    let until = arguments.until.map_or(head.sequence, |until| until.min(head.sequence));
    ensure!(after <= until, "there are no events after sequence {after} up to {until}");
    let exported = Exported::read(&source, after, until).await?;
    let after_ms = time_of(&source, after).await?;
    let plan = Plan::new(&api, &exported.public, (after, after_ms), &arguments.without).await?;
    let events = bundle_events(exported.records.values().flatten());
    let mut manifest = BundleManifest::new(env!("CARGO_PKG_VERSION"), head.history, after, until);
    manifest.events = BundledFile::of(&events);
    manifest.tarballs = stored_tarballs(exported.versions, &api).await?;
    plan.announce(&mut manifest);
    let (packages, files) = plan.counts();
    write(to, &manifest, &events, plan, &api)
        .await
        .with_context(|| format!("cannot write {}", to.display()))?;
    let tarballs = manifest.tarballs.len();
    let answer = json!({ "after": after, "until": until, "tarballs": tarballs, "public_packages": packages, "public_files": files });
    print::answer(global.output, &answer, || {
        let to = to.display();
        line(format!("wrote {to}, tarballs: {tarballs}"));
        if packages > 0 {
            line(format!("public packages: {packages}, their files: {files}"));
        }
        line(format!("start the next bundle with --after {until}"));
    });
    Ok(())
}

/// Returns the time of the event with this sequence, or 0 for the beginning of the history.
async fn time_of(source: &BackupApi, sequence: u64) -> anyhow::Result<u64> {
    let Some(before) = sequence.checked_sub(1) else {
        return Ok(0);
    };
    let batch = source.records(before, sequence).recv().await.transpose()?;
    let record = batch.into_iter().flatten().next();
    Ok(decode_record(&record.context("the registry returned no event")?)?.time_ms)
}

impl Exported {
    async fn read(source: &BackupApi, after: u64, until: u64) -> anyhow::Result<Exported> {
        let mut exported = Exported::default();
        let mut batches = source.records(after, until);
        while let Some(batch) = batches.recv().await {
            for record in batch? {
                let recorded = decode_record(&record)?;
                exported.versions.extend(used_version(&recorded));
                exported.public.note(&recorded);
                if !matches!(recorded.stream, StreamId::Upstream(_) | StreamId::Policy) {
                    continue;
                }
                let records = exported.records.entry(recorded.stream).or_default();
                if recorded.event.replaces_earlier() {
                    records.clear();
                }
                records.push(record);
            }
        }
        Ok(exported)
    }
}

/// Returns the version whose tarball was stored or used for the first time. Prefetched tarballs are only stored.
fn used_version(recorded: &RecordedEvent) -> Option<MirroredVersion> {
    let (krate, version) = match (&recorded.stream, &recorded.event) {
        (
            StreamId::Upstream(krate),
            Event::Upstream(UpstreamEvent::LicenseRead { version, .. }),
        ) => (krate, version),
        (StreamId::Use(krate, _), Event::Use(UseEvent::VersionUsed { version, .. })) => {
            (krate, version)
        }
        _ => return None,
    };
    Some(MirroredVersion {
        upstream: krate.upstream().to_string(),
        krate: krate.lower_name().to_owned(),
        version: version.to_string(),
    })
}

/// Looks up the tarballs of these versions, and leaves out those that the registry has not stored.
async fn stored_tarballs(
    versions: BTreeSet<MirroredVersion>,
    api: &Api,
) -> anyhow::Result<Vec<BundledTarball>> {
    let lookups = versions.into_iter().map(async |version| {
        let Some(headers) = api.head(&version.tarball_path()).await? else {
            return Ok(None);
        };
        let text = |name: &str| headers.get(name).and_then(|value| value.to_str().ok());
        let file = text("content-length").zip(text("etag"));
        let (bytes, etag) = file.context("the registry did not describe a tarball")?;
        anyhow::Ok(Some(BundledTarball {
            file: BundledFile { bytes: bytes.parse()?, sha256: etag.trim_matches('"').to_owned() },
            upstream: version.upstream,
            name: version.krate,
            version: version.version,
        }))
    });
    let mut found = stream::iter(lookups).buffered(REQUESTS_MAX);
    let mut tarballs = Vec::new();
    while let Some(tarball) = found.try_next().await? {
        tarballs.extend(tarball);
    }
    Ok(tarballs)
}

/// Writes the bundle next to its place, and moves it there when it is complete.
async fn write(
    to: &Path,
    manifest: &BundleManifest,
    events: &[u8],
    plan: Plan,
    api: &Api,
) -> anyhow::Result<()> {
    let directory = to.parent().filter(|parent| !parent.as_os_str().is_empty());
    let builder = &mut tempfile::Builder::new();
    #[cfg(unix)]
    builder.permissions(std::fs::Permissions::from_mode(0o644));
    let file = builder.tempfile_in(directory.unwrap_or(Path::new(".")))?;

    let mut bundle = BundleWriter::new(BufWriter::new(file.as_file()), manifest, events)?;
    for tarball in &manifest.tarballs {
        let version = MirroredVersion::of(tarball);
        let content = api.at_root(Method::GET, &version.tarball_path()).bytes().await?;
        ensure!(
            BundledFile::of(&content) == tarball.file,
            "the tarball of {version} has changed during the export; run the command again"
        );
        bundle.add_tarball(tarball, &content)?;
    }
    plan.write(&mut bundle, api).await?;
    bundle.finish()?.flush()?;
    file.as_file().sync_all()?;
    file.persist(to)?;
    Ok(())
}
