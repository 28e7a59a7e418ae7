//! `cratekeeper restore`: restores a backup to an empty data directory, as the first node of a new cluster.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Instant;

use anyhow::Context;
use clap::Args;
use cratekeeper_backup::{Archive, RestoredPackages, Target, Until, order, target};
use cratekeeper_base::random_bytes;
use cratekeeper_cluster::RestoreOutcome;
use cratekeeper_domain::words::counted;
use cratekeeper_domain::{Login, TokenHash, TokenId, TokenText, format_size};
use parking_lot::Mutex;
use serde_json::{Value, json};
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

use super::backup::{Progress, S3Arguments, place_settings, trust_ca_file};
use super::{ConfigurationArguments, Global, Output, configuration, print};
use crate::config::{Settings, relative_store, stores};
use crate::secret_file::write_secret;
use crate::serve::{self, StorePlace, TakeOver};

#[derive(Debug, Args)]
pub(super) struct RestoreArguments {
    /// Backup to restore: a directory, or `s3://bucket/prefix`.
    #[arg(long, value_name = "PLACE")]
    from: String,
    /// Last event to restore. Default: all events.
    #[arg(long, value_name = "SEQUENCE")]
    until_sequence: Option<u64>,
    /// Restore events up to and including this time (RFC 3339).
    #[arg(long, value_name = "TIME", conflicts_with = "until_sequence", value_parser = parse_time)]
    until_time: Option<OffsetDateTime>,
    /// Take over the blob storage from the cluster that made the backup. That cluster must be permanently gone.
    #[arg(long)]
    take_over_store: bool,
    /// Also issue a new administrator's token (for `cluster.admin_login`), and write it to this file, which must not exist.
    #[arg(long, value_name = "FILE")]
    new_admin_token_file: Option<PathBuf>,
    #[command(flatten)]
    s3: S3Arguments,
    #[command(flatten)]
    configuration: ConfigurationArguments,
}

pub(super) async fn run(arguments: RestoreArguments, global: &Global) -> anyhow::Result<()> {
    let (config, mut settings) = configuration::read(arguments.configuration)?;
    trust_ca_file(&mut settings.tarballs, global)?;
    let observed = crate::observe::install(&config, &settings)?;
    settings.apply_memory_budget();
    if let Some(warning) = relative_store(&config) {
        tracing::warn!("{warning}");
    }
    let until = match (arguments.until_sequence, arguments.until_time) {
        (Some(sequence), _) => Until::Sequence(sequence),
        (None, Some(time)) => Until::Time(time),
        (None, None) => Until::End,
    };
    let access = stores(&config)?.access;
    let place = place_settings(&arguments.from, arguments.s3, access, global)?;
    let archive = Archive::open(&place.open().await?).await?;
    let target = target(&archive, until).await?;
    let progress = Progress::show("restoring", 0, target.sequence)?;
    let at = progress.at.clone();
    let tell = Arc::new(move |done| at.store(done, Ordering::Relaxed));
    let take_over = if arguments.take_over_store { TakeOver::Asked } else { TakeOver::No };
    let store = serve::open_store(&settings.tarballs).await?;
    let place = StorePlace::new(&settings, &store);
    let packages = Arc::new(Mutex::new(RestoredPackages::default()));
    let found = packages.clone();
    let report = Arc::new(move |restored| *found.lock() = restored);
    let claim = serve::claim_for(&archive, target, place, take_over, report);
    let mut order = order(archive, target, claim, tell);
    let token_file = arguments.new_admin_token_file.as_deref();
    // A directory with a node is refused below. The token would never work, and its file would prevent the next attempt.
    if let Some(file) = token_file
        && !cratekeeper_cluster::has_node(&settings.data_dir)?
    {
        order.admin_token = Some(new_admin_token(&settings, file)?);
    }
    let began = Instant::now();
    let options = serve::node_options(&settings, &store, Some(order))?;
    let restored = cratekeeper_cluster::restore(options).await;
    if let (Err(_), Some(file)) = (&restored, token_file)
        && !cratekeeper_cluster::has_node(&settings.data_dir)?
    {
        // Its token does not exist in any registry, and would prevent the next attempt.
        std::fs::remove_file(file).with_context(|| format!("cannot remove {}", file.display()))?;
    }
    let restored = restored?;
    drop(progress);
    let done = Done {
        restored,
        target,
        packages: std::mem::take(&mut *packages.lock()),
        seconds: began.elapsed().as_secs_f64(),
    };
    for problem in done.packages.problems() {
        print::note(format!("warning: {problem}"));
    }
    match global.output {
        Output::Json => print::json(&done.json()),
        Output::Text => done.text(&settings.data_dir, &store.describe()),
    }
    observed.stop().await;
    Ok(())
}

/// Result of a restore.
struct Done {
    restored: RestoreOutcome,
    target: Target,
    packages: RestoredPackages,
    seconds: f64,
}

impl Done {
    fn json(&self) -> Value {
        let (now, packages) = (&self.restored.now, &self.packages);
        json!({
            "cluster": now.cluster,
            "history": now.history,
            "node": self.restored.node,
            "events": self.target.sequence,
            "chain": hex::encode(self.target.chain),
            "sequence": now.sequence,
            "seconds": self.seconds,
            "packages": {
                "copied": packages.copied,
                "bytes": packages.bytes,
                "missing_count": packages.missing_count,
                "missing": packages.missing,
                "unchecked": packages.unchecked,
                "lacks_metadata": packages.lacks_metadata,
            },
        })
    }

    fn text(&self, data_dir: &Path, store: &str) {
        let (now, packages) = (&self.restored.now, &self.packages);
        print::line(format!(
            "{} events restored, chain {} ({:.1} s)",
            self.target.sequence,
            hex::encode(self.target.chain),
            self.seconds
        ));
        print::line(format!(
            "{} copied to {store} ({})",
            counted(packages.copied, "package file"),
            format_size(packages.bytes)
        ));
        print::line(format!(
            "{} is now node {} of the cluster {}, with the new history {}. Start it with `cratekeeper serve`. Other nodes can join with empty data directories",
            data_dir.display(),
            self.restored.node,
            now.cluster,
            now.history
        ));
    }
}

fn parse_time(text: &str) -> Result<OffsetDateTime, String> {
    OffsetDateTime::parse(text, &Rfc3339).map_err(|_| {
        "expected a time in RFC 3339 format, for example `2027-01-31T00:00:00Z`".to_owned()
    })
}

/// Creates the new token and writes it to disk before anything is restored, so that it cannot be lost afterwards. After an interrupted
/// restore, uses the token in the file again.
fn new_admin_token(
    settings: &Settings,
    file: &Path,
) -> anyhow::Result<(Login, TokenId, TokenHash)> {
    let admin = serve::founding_admin(settings)?;
    let token = if file.exists() {
        anyhow::ensure!(
            cratekeeper_cluster::was_interrupted(&settings.data_dir)?,
            "{} already exists; choose a new file for the new token",
            file.display()
        );
        let text = std::fs::read_to_string(file);
        let text = text.with_context(|| format!("cannot read {}", file.display()))?;
        TokenText::parse(text.trim()).with_context(|| format!("cannot read {}", file.display()))?
    } else {
        let token = TokenText::from_random(random_bytes());
        write_secret(file, token.as_str())
            .with_context(|| format!("cannot write {}", file.display()))?;
        token
    };
    Ok((admin, TokenId::from_random(random_bytes()), token.hash()))
}
