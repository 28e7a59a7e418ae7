//! `cratekeeper rebuild`: rebuilds or verifies the derived data of a stopped node.

use std::path::PathBuf;

use anyhow::{Context, bail};
use clap::Args;
use cratekeeper_base::spawn_blocking;
use cratekeeper_cluster::RebuildOutcome;
use indicatif::{ProgressBar, ProgressStyle};
use serde_json::json;

use super::{Output, print};

/// Maximum number of differences to list. The others are only counted.
const NAMED_MAX: usize = 20;

#[derive(Debug, Args)]
pub(super) struct RebuildArguments {
    /// The node's data directory.
    #[arg(long, value_name = "DIRECTORY")]
    data_dir: PathBuf,
    /// Only verify the data; change nothing.
    #[arg(long)]
    verify: bool,
}

pub(super) async fn run(arguments: RebuildArguments, output: Output) -> anyhow::Result<()> {
    let verify = arguments.verify;
    let rebuilt = spawn_blocking(move || rebuild(&arguments))
        .await
        .context("cannot replay the event log")??;
    match output {
        Output::Json => print::json(&json!({
            "events": rebuilt.events,
            "chain": rebuilt.chain,
            "differences": rebuilt.differences,
        })),
        Output::Text => text(&rebuilt),
    }
    if verify && !rebuilt.differences.is_empty() {
        bail!(
            "{} entries differ from the event log. Run `cratekeeper rebuild` without --verify to replace them",
            rebuilt.differences.len()
        );
    }
    Ok(())
}

fn rebuild(arguments: &RebuildArguments) -> anyhow::Result<RebuildOutcome> {
    // It is shown only on a terminal.
    let style = ProgressStyle::with_template("{bar:40} {pos} of {len} events, {eta} left")?;
    let bar = ProgressBar::new(0).with_style(style);
    let mut progress = |done, all| {
        bar.set_length(all);
        bar.set_position(done);
    };
    let rebuilt =
        cratekeeper_cluster::rebuild(&arguments.data_dir, !arguments.verify, &mut progress)?;
    bar.finish_and_clear();
    Ok(rebuilt)
}

fn text(rebuilt: &RebuildOutcome) {
    print::line(format!("{} events, chain {}", rebuilt.events, rebuilt.chain));
    for difference in rebuilt.differences.iter().take(NAMED_MAX) {
        print::line(format!("differs: {difference}"));
    }
    let more = rebuilt.differences.len().saturating_sub(NAMED_MAX);
    if more > 0 {
        print::line(format!("and {more} more"));
    }
    if rebuilt.differences.is_empty() {
        print::line("all derived data matches the event log");
    }
}
