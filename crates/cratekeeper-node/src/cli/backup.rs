//! `cratekeeper backup …`: creates, verifies and shows backups.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use clap::{Args, Subcommand};
use cratekeeper_api::{CheckedTarballs, MissingTarball};
use cratekeeper_backup::{
    Archive, CheckTarballs, CopyProgress, CopySpace, CreateOptions, CreatedBackup, Source,
    VerifiedBackup, create, place, real_path, verify,
};
use cratekeeper_base::spawn_blocking;
use cratekeeper_client::backup_api::BackupApi;
use cratekeeper_cluster::{EntryId, StoppedNode, VolumeReport, has_node};
use cratekeeper_domain::format_size;
use cratekeeper_domain::words::{counted, plural};
use cratekeeper_store::{RecordStore, S3Options, Store};
use cratekeeper_wire::backup::Manifest;
use serde_json::{Value, json};

use super::backup_place::{S3Arguments, open_place, read_stores};
use super::progress::Progress;
use super::{Global, Output, print};
use crate::serve::open_store;

/// Assumed maximum interval between backups that are not made by the cluster itself.
const MANUAL_BACKUP_INTERVAL: Duration = Duration::from_secs(24 * 60 * 60);
const MISSING_LISTED_MAX: usize = 50;
/// Space that stays free at the location of a backup. With less than half of it, a node on the same disk is not ready.
const RESERVE_BYTES: u64 = 512 * 1024 * 1024;

#[derive(Debug, Subcommand)]
pub(super) enum BackupCommand {
    /// Back up all new events and packages, from a running registry or the data directory of a stopped node.
    Create(CreateArguments),
    /// Verify a backup without a registry: every hash, the complete chain, every event and every package.
    Verify(VerifyArguments),
    /// Show the contents of a backup.
    Show(ShowArguments),
}

#[derive(Debug, Args)]
pub(super) struct CreateArguments {
    /// Location of the backup: a directory, or `s3://bucket/prefix`.
    #[arg(long, value_name = "PLACE")]
    to: String,
    /// Read the data directory of a stopped node instead of a running registry. Needs --config or --without-packages.
    #[arg(long, value_name = "DIRECTORY")]
    data_dir: Option<PathBuf>,
    /// Check that the registry has the packages of these versions. `all` also looks for packages that the backup has lost. For a stopped node,
    /// this needs --config.
    #[arg(long, value_enum, default_value_t = CheckTarballs::New)]
    check_tarballs: CheckTarballs,
    /// Back up only the events. Use this if something else protects the packages, such as the replication of their bucket.
    #[arg(long)]
    without_packages: bool,
    /// Copy the packages even if the registry or --config turns that off.
    #[arg(long, visible_alias = "bucket-packages", conflicts_with = "without_packages")]
    with_packages: bool,
    /// Continue the backup of another cluster that used this location recently. That cluster must be permanently gone.
    #[arg(long)]
    take_over_place: bool,
    /// Configuration file of a node, for its packages and S3 connection.
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    #[command(flatten)]
    s3: S3Arguments,
}

#[derive(Debug, Args)]
pub(super) struct VerifyArguments {
    /// Location of the backup: a directory, or `s3://bucket/prefix`.
    place: String,
    /// Also check that the registry's own store has each package.
    #[arg(long, requires = "config")]
    tarballs: bool,
    /// Compare only the sizes of packages in the backup, instead of reading all of them.
    #[arg(long)]
    quick: bool,
    /// Configuration file of a node, for its blob storage and S3 connection.
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    #[command(flatten)]
    s3: S3Arguments,
}

#[derive(Debug, Args)]
pub(super) struct ShowArguments {
    /// Location of the backup: a directory, or `s3://bucket/prefix`.
    place: String,
    /// Configuration file of a node, for its S3 connection.
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    #[command(flatten)]
    s3: S3Arguments,
}

pub(super) async fn run(command: BackupCommand, global: &Global) -> anyhow::Result<()> {
    match command {
        BackupCommand::Create(arguments) => create_one(arguments, global).await,
        BackupCommand::Verify(arguments) => verify_one(arguments, global).await,
        BackupCommand::Show(arguments) => show_one(arguments, global).await,
    }
}

/// A node that answers through the API may run on this machine, so its data directory is recognized by its content.
fn must_be_outside_data(arguments: &CreateArguments) -> anyhow::Result<()> {
    let to = place(&arguments.to, S3Options::default())?;
    let path = real_path(arguments.to.as_ref());
    let above = path.ancestors().filter(|it| has_node(it).unwrap_or(false));
    ensure!(
        !above.chain(arguments.data_dir.as_deref()).any(|data_dir| to.is_below(data_dir)),
        "invalid backup location `{}`: expected one outside the data directory, so that the backup survives its loss",
        arguments.to
    );
    Ok(())
}

async fn create_one(arguments: CreateArguments, global: &Global) -> anyhow::Result<()> {
    must_be_outside_data(&arguments)?;
    let stores = read_stores(arguments.config, global)?;
    let ca_file = match &arguments.data_dir {
        // A company's CA usually signs the certificates of both the registry and the bucket.
        None => global.registry_ca_file()?,
        Some(_) => global.ca_file().map(PathBuf::from),
    };
    let record_store =
        open_place(&arguments.to, arguments.s3, stores.as_ref(), ca_file.as_deref()).await?;

    let archive = Archive::find(&record_store).await?;
    let known = archive.as_ref().map_or(0, |archive| archive.manifest.last_sequence);
    let has_packages = archive.as_ref().is_some_and(|it| it.manifest.packages_until > Some(0));
    let source = match &arguments.data_dir {
        None => Source::Api(BackupApi::new(global.api()?)),
        Some(directory) => {
            let store = match &stores {
                Some(stores) => Some(open_store(&stores.tarballs).await?),
                None => None,
            };
            Source::Stopped(Arc::new(open_stopped(directory.clone(), archive).await?), store)
        }
    };

    let position = source.position(0).await?;
    let is_opted_out = position.packages.is_some_and(|it| it.opted_out)
        || stores.is_some_and(|it| {
            // The opt-out does not apply to packages that would be lost with the rescued volume.
            let is_rescued =
                arguments.data_dir.as_ref().is_some_and(|data| it.tarballs.place().is_below(data));
            !it.copies_packages && !is_rescued
        });
    let packages = arguments.with_packages || !(arguments.without_packages || is_opted_out);
    let until = position.head.sequence;
    let copied = Arc::new(CopyProgress::default());
    let mut progress = Progress::show("backing up", known, until)?;
    // The first copy can take hours. Later ones stay quiet, because cron mails their output.
    progress.add_files(copied.clone(), packages && !has_packages);
    let options = CreateOptions {
        check: arguments.check_tarballs,
        every: match source {
            // A cluster restored from this backup may continue it immediately.
            Source::Stopped(..) => Duration::ZERO,
            Source::Api(_) | Source::Here(..) => MANUAL_BACKUP_INTERVAL,
        },
        take_over: arguments.take_over_place,
        packages,
        copied,
        space: CopySpace { spool: std::env::temp_dir(), reserve_bytes: RESERVE_BYTES },
    };
    let created = create(&source, &record_store, options, &progress.at).await?;
    drop(progress);

    let volume = match &source {
        Source::Stopped(node, _) => Some(node.report()),
        Source::Api(_) | Source::Here(..) => None,
    };
    match global.output {
        Output::Json => print::json(&created_json(&created, volume)?),
        Output::Text => created_text(&created, &record_store, volume),
    }
    if volume.is_some_and(|volume| !volume.missing.is_empty()) {
        bail!(
            "the backup is partial: events 1 to {until} are saved and can be restored, but the node may have had more. Keep its directory, and read \"Save the events of a corrupt volume\" in the documentation"
        );
    }
    if let Some(count @ 1..) = created.packages.as_ref().map(|it| it.omitted_changing_files) {
        print::note(format!(
            "warning: changing files that were not copied, because their content is missing or corrupt: {count}. The node's log names them. Download or import them again"
        ));
    }
    must_be_complete(created.missing().len())
}

/// Opens the directory of a stopped node. Events that are corrupt there are read from the backup that is continued.
async fn open_stopped(directory: PathBuf, archive: Option<Archive>) -> anyhow::Result<StoppedNode> {
    let runtime = tokio::runtime::Handle::current();
    let mut records = BTreeMap::new();
    let mut from_backup = move |sequence: u64| {
        if !records.contains_key(&sequence) {
            let backup = archive.as_ref()?;
            let segment = backup.manifest.segments.iter().find(|it| sequence <= it.last)?;
            let read = runtime
                .block_on(backup.records(segment))
                .inspect_err(|error| print::note(format!("warning: {error:#}")));
            records = (segment.first..).zip(read.ok()?).collect();
        }
        records.remove(&sequence)
    };

    let opened = spawn_blocking(move || StoppedNode::open(&directory, &mut from_backup));
    let node = opened.await.context("cannot open the data directory")??;
    for problem in &node.report().problems {
        print::note(format!("warning: {problem}"));
    }
    for missing in &node.report().missing {
        print::note(format!("missing: {missing}"));
    }
    Ok(node)
}

async fn verify_one(arguments: VerifyArguments, global: &Global) -> anyhow::Result<()> {
    let stores = read_stores(arguments.config, global)?;
    let record_store =
        open_place(&arguments.place, arguments.s3, stores.as_ref(), global.ca_file()).await?;
    let store: Option<Store> = match (&stores, arguments.tarballs) {
        (Some(stores), true) => Some(open_store(&stores.tarballs).await?),
        _ => None,
    };
    let until = Archive::open(&record_store).await?.manifest.last_sequence;
    let progress = Progress::show("verifying", 0, until)?;
    let quick = arguments.quick;
    let verified = verify(&record_store, store.as_ref(), quick, &progress.at).await?;
    drop(progress);
    match global.output {
        Output::Json => print::json(&verified_json(&verified)),
        Output::Text => verified_text(&verified),
    }
    if let Some(packages) = &verified.packages
        && !packages.missing.is_empty()
    {
        bail!(
            "the events are complete, but {} missing from the backup or corrupt there. If no backup is in progress, delete those that are corrupt (their names in `packages` contain the checksum), and run `cratekeeper backup create --check-tarballs all` while the registry still has them",
            plural(packages.missing.len(), "package file is", "package files are")
        );
    }
    must_be_complete(verified.tarballs.map_or(0, |it| it.missing.len()))
}

async fn show_one(arguments: ShowArguments, global: &Global) -> anyhow::Result<()> {
    let stores = read_stores(arguments.config, global)?;
    let record_store =
        open_place(&arguments.place, arguments.s3, stores.as_ref(), global.ca_file()).await?;
    let manifest = Archive::open(&record_store).await?.manifest;
    match global.output {
        Output::Json => print::json(&serde_json::to_value(&manifest)?),
        Output::Text => show(&manifest),
    }
    Ok(())
}

fn created_json(created: &CreatedBackup, volume: Option<&VolumeReport>) -> anyhow::Result<Value> {
    let manifest = &created.manifest;
    Ok(json!({
        "cluster": manifest.owner.cluster,
        "history": manifest.owner.history,
        "events": created.events,
        "record_bytes": created.record_bytes,
        "sequence": manifest.last_sequence,
        "chain": hex::encode(manifest.chain),
        "seconds": created.took.as_secs_f64(),
        "tarballs": serde_json::to_value(&created.tarballs)?,
        "packages": created.packages.as_ref().map(|packages| json!({
            "copied": packages.packages,
            "bytes": packages.bytes,
            "missing": packages.missing,
            "omitted_changing_files": packages.omitted_changing_files,
        })),
        "packages_at": created.packages_at.as_ref().map(|at| &at.location),
        "volume": volume,
    }))
}

fn created_text(
    created: &CreatedBackup,
    record_store: &RecordStore,
    volume: Option<&VolumeReport>,
) {
    let manifest = &created.manifest;
    print::line(format!(
        "{} new events of {} in {}: {} events of cluster {}, chain {}",
        created.events,
        format_size(created.record_bytes),
        record_store.describe(),
        manifest.last_sequence,
        manifest.owner.cluster,
        hex::encode(manifest.chain)
    ));
    print::line(packages_text(created));
    let checked = created.tarballs.as_ref().map(|it| it.checked);
    tarballs_text(checked, &created.missing(), "store");
    if let Some(EntryId { term, leader, index }) = volume.and_then(|volume| volume.last_entry) {
        print::line(format!("last log entry: term {term}, leader {leader}, index {index}"));
    }
}

/// Says whether the backup contains the packages, because a registry cannot be restored without them.
fn packages_text(created: &CreatedBackup) -> String {
    match &created.packages {
        Some(added) => {
            format!(
                "{} ({})",
                counted(added.packages, "new package file"),
                format_size(added.bytes)
            )
        }
        None => "this backup does not contain the packages".to_owned(),
    }
}

fn verified_json(verified: &VerifiedBackup) -> Value {
    let manifest = &verified.manifest;
    json!({
        "cluster": manifest.owner.cluster,
        "history": manifest.owner.history,
        "sequence": manifest.last_sequence,
        "chain": hex::encode(manifest.chain),
        "totals": manifest.totals,
        "other_packages": verified.other_packages,
        "segments": manifest.segments.len(),
        "seconds": verified.took.as_secs_f64(),
        "tarballs": verified.tarballs,
        "packages": verified.packages,
    })
}

fn verified_text(verified: &VerifiedBackup) {
    let (manifest, seconds) = (&verified.manifest, verified.took.as_secs_f64());
    print::line(format!(
        "{} events in {} are intact, chain {}",
        manifest.last_sequence,
        counted(manifest.segments.len(), "segment"),
        hex::encode(manifest.chain)
    ));
    print::line(format!(
        "{}, {}, {}; {:.1} s, {:.0} events/s",
        counted(manifest.totals.crates, "crate"),
        counted(manifest.totals.versions, "version"),
        counted(verified.other_packages, "other package"),
        seconds,
        manifest.last_sequence as f64 / seconds.max(0.001)
    ));
    match &verified.packages {
        Some(packages) => checked_text(packages, "backup"),
        None => print::line("this backup does not contain packages"),
    }
    if let Some(tarballs) = &verified.tarballs {
        checked_text(tarballs, "store");
    }
}

fn checked_text(checked: &CheckedTarballs, place: &str) {
    let missing: Vec<&MissingTarball> = checked.missing.iter().collect();
    tarballs_text(Some(checked.checked), &missing, place);
}

/// Lists what the registry's store or the backup lacks. `checked` is the number of files that were looked for.
fn tarballs_text(checked: Option<u64>, missing: &[&MissingTarball], place: &str) {
    let checked = match checked {
        Some(checked) => format!("{checked} checked"),
        None => "not all were checked".to_owned(),
    };
    print::line(format!("package files in the {place}: {checked}, {} missing", missing.len()));
    for missing in missing.iter().take(MISSING_LISTED_MAX) {
        print::line(format!("missing: {}", missing.describe(place)));
    }
    let more = missing.len().saturating_sub(MISSING_LISTED_MAX);
    if more > 0 {
        print::line(format!("and {more} more"));
    }
}

fn must_be_complete(missing: usize) -> anyhow::Result<()> {
    if missing > 0 {
        let files_are = plural(missing, "package file is", "package files are");
        bail!("the events are complete, but {files_are} missing from the store");
    }
    Ok(())
}

fn show(manifest: &Manifest) {
    let totals = &manifest.totals;
    let lines = [
        ("cluster", manifest.owner.cluster.clone()),
        ("history", manifest.owner.history.clone()),
        ("begun", time(manifest.created_at)),
        ("last", time(manifest.updated_at)),
        ("release", manifest.release.clone()),
        ("events", totals.events.to_string()),
        ("records", format_size(totals.record_bytes)),
        ("chain", hex::encode(manifest.chain)),
        ("crates", totals.crates.to_string()),
        (
            "versions",
            format!(
                "{} published, {} removed; size of their tarballs: {}",
                totals.versions,
                totals.versions_removed,
                format_size(totals.tarball_bytes)
            ),
        ),
        (
            "packages",
            match manifest.packages_until {
                Some(until) if until < manifest.last_sequence => {
                    format!("incomplete after event {until}")
                }
                Some(_) => "in this backup".to_owned(),
                None => "not in this backup".to_owned(),
            },
        ),
    ];
    for (name, value) in lines {
        print::line(format!("{name:<9} {value}"));
    }
    print::line("");
    print::table(
        ["FIRST", "LAST", "UNTIL", "BYTES", "FILE"],
        manifest.segments.iter().map(|segment| {
            [
                segment.first.to_string(),
                segment.last.to_string(),
                time(segment.last_time),
                segment.bytes.to_string(),
                segment.file.clone(),
            ]
        }),
    );
}

fn time(time: time::OffsetDateTime) -> String {
    time.format(&time::format_description::well_known::Rfc3339).unwrap_or_else(|_| time.to_string())
}
