//! `cratekeeper restore`: restores a backup to an empty data directory, as the first node of a new cluster.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Instant;

use anyhow::{Context, ensure};
use clap::Args;
use cratekeeper_backup::{Archive, RestoredPackages, Target, Until};
use cratekeeper_base::random_bytes;
use cratekeeper_cluster::{NodeRole, RestoreOutcome};
use cratekeeper_domain::words::{counted, plural};
use cratekeeper_domain::{Checksum, Login, TokenHash, TokenId, TokenText, format_size};
use parking_lot::Mutex;
use serde_json::{Value, json};
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

use super::backup_place::{S3Arguments, open_place, trust_ca_file};
use super::progress::Progress;
use super::{ConfigurationArguments, Global, Output, configuration, print};
use crate::config::{InvalidConfiguration, Settings, relative_store, restored_start, stores};
use crate::secret_file::write_secret;
use crate::serve::{self, RestoreGap, RestorePlan, StorePlace, TakeOver};

#[derive(Debug, Args)]
pub(super) struct RestoreArguments {
    /// Backup to restore: a directory, or `s3://bucket/prefix`. For saved events, use the folder `events` of the blob storage.
    #[arg(long, value_name = "PLACE")]
    from: String,
    /// Copy only the packages to the configured blob storage, while the nodes run. With --server and an admin token, also list the missing files that
    /// were published after the backup.
    #[arg(long, conflicts_with_all = ["until_sequence", "until_time", "until_chain", "take_over_store", "new_admin_token_file"])]
    packages_only: bool,
    /// Last event to restore. Default: all events, but the restore stops if the blob storage has saved newer ones.
    #[arg(long, value_name = "SEQUENCE")]
    until_sequence: Option<u64>,
    /// Restore events up to and including this time (RFC 3339).
    #[arg(long, value_name = "TIME", conflicts_with = "until_sequence", value_parser = parse_time)]
    until_time: Option<OffsetDateTime>,
    /// Restore up to the event with this chain hash, and fail if there is none. A hash from the leader's log proves that no event was changed.
    #[arg(long, value_name = "HASH", conflicts_with_all = ["until_sequence", "until_time"], value_parser = parse_chain)]
    until_chain: Option<Checksum>,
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

impl RestoreArguments {
    fn until(&self) -> Until {
        match (self.until_sequence, self.until_time, self.until_chain) {
            (Some(sequence), _, _) => Until::Sequence(sequence),
            (_, Some(time), _) => Until::Time(time),
            (_, _, Some(Checksum(chain))) => Until::Chain(chain),
            (None, None, None) => Until::End,
        }
    }
}

pub(super) async fn run(mut arguments: RestoreArguments, global: &Global) -> anyhow::Result<()> {
    let until = arguments.until();
    // Only this start is valid for every role, and needs no first token. `restored_start` replaces it.
    arguments.configuration.set.push("cluster.start=join".to_owned());
    // A restore opens no port, so a single node needs no certificates for that start.
    arguments.configuration.set.push("peer.insecure=true".to_owned());
    let (config, mut settings) = configuration::read(arguments.configuration)?;
    trust_ca_file(&mut settings.tarballs, global)?;
    let observed = crate::observe::install(&config, &settings)?;
    settings.apply_memory_budget();
    if let Some(warning) = relative_store(&config) {
        tracing::warn!("{warning}");
    }

    let stores = stores(&config)?;
    let place = open_place(&arguments.from, arguments.s3, Some(&stores), global.ca_file()).await?;
    let archive = Archive::open(&place).await?;
    if arguments.packages_only {
        let refilled = Box::pin(super::refill::run(&archive, &settings, global)).await;
        observed.stop().await;
        return refilled;
    }

    let store = serve::open_store(&settings.tarballs).await?;
    let plan = Box::pin(RestorePlan::new(archive, until)).await?;
    let target = plan.target;
    let (start, admin) = restored_start(&config, &plan.archive.manifest.owner.cluster)
        .context(InvalidConfiguration)?;
    settings.start = start;

    let progress = Progress::show("restoring", 0, target.sequence)?;
    let at = progress.at.clone();
    let tell = Arc::new(move |done| at.store(done, Ordering::Relaxed));
    let take_over = if arguments.take_over_store { TakeOver::Asked } else { TakeOver::No };
    let place = StorePlace::new(&settings, &store);
    let reported = Arc::new(Mutex::new((RestoredPackages::default(), RestoreGap::default())));
    let found = reported.clone();
    let report = Arc::new(move |packages, gap| *found.lock() = (packages, gap));
    let mut order = serve::restore_order(plan, place, take_over, report, tell);

    let token_file = arguments.new_admin_token_file.as_deref();
    // A directory with a node is refused below. The token would never work, and its file would prevent the next attempt.
    if let Some(file) = token_file
        && !cratekeeper_cluster::has_node(&settings.data_dir)?
    {
        order.admin_token = Some(new_admin_token(&settings, admin, file)?);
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

    let (packages, gap) = std::mem::take(&mut *reported.lock());
    let seconds = began.elapsed().as_secs_f64();
    let done = Done { restored, target, gap, packages, seconds };
    done.warn(settings.role);
    match global.output {
        Output::Json => print::json(&done.json()),
        Output::Text => done.text(&settings.data_dir, &store.describe()),
    }
    observed.stop().await;
    done.must_be_complete()
}

/// Result of a restore.
struct Done {
    restored: RestoreOutcome,
    target: Target,
    gap: RestoreGap,
    packages: RestoredPackages,
    seconds: f64,
}

impl Done {
    fn warn(&self, role: NodeRole) {
        for problem in self.packages.problems().iter().chain(&self.gap.warnings) {
            print::note(format!("warning: {problem}"));
        }
        if role == NodeRole::Reader {
            print::note(
                "warning: this read replica is now a voter. Set node.role = \"voter\" in its configuration",
            );
        }
    }

    fn must_be_complete(&self) -> anyhow::Result<()> {
        ensure!(
            self.packages.missing_count == 0,
            "the restore is incomplete: all events are restored, but {} missing. You can start the node, and add the files while it runs, for example with `cratekeeper restore --packages-only --from BACKUP`",
            plural(self.packages.missing_count, "package file is", "package files are")
        );
        Ok(())
    }

    fn json(&self) -> Value {
        let (now, packages) = (&self.restored.now, &self.packages);
        json!({
            "cluster": now.cluster,
            "history": now.history,
            "node": self.restored.node,
            "events": self.target.sequence,
            "missing_events": self.gap.missing_events,
            "chain": hex::encode(self.target.chain),
            "sequence": now.sequence,
            "seconds": self.seconds,
            "packages": packages.json(),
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

fn parse_chain(text: &str) -> Result<Checksum, String> {
    Checksum::parse(text).map_err(|_| "expected 64 lowercase hex digits".to_owned())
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
    admin: Login,
    file: &Path,
) -> anyhow::Result<(Login, TokenId, TokenHash)> {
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
