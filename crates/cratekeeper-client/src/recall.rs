//! `cratekeeper recall`: who has a bad version, and which releases contain it. Also withdraws these releases, and restores them.

mod answer;
mod commands;
mod journal;
mod outcomes;
mod withdraw;
mod words;

use std::collections::BTreeSet;
use std::path::PathBuf;

use clap::{ArgGroup, Args};
use cratekeeper_api::{Recall, RecallQuestion};
use cratekeeper_domain::limits::VERSIONS_PER_RECALL_MAX;
use cratekeeper_domain::validate_reason;

use super::{Global, Output, print};
use crate::client::{Api, Retry, parse};
use crate::version_list;

/// Earlier than any report of malware.
const ALWAYS: &str = "2000-01-01";

const WITHDRAW: &str = "Withdraw";

#[derive(Debug, Args)]
#[command(
    group = ArgGroup::new("subject").required(true).multiple(true).args(["versions", "file", "malware", "undo", "unblock"]),
    group = ArgGroup::new("withdrawal").multiple(true).args(["yank", "block"]).requires("reason"),
    group = ArgGroup::new("reversal").args(["undo", "unblock"]).conflicts_with_all(["versions", "file", "malware", "upstream", "unknown", "withdrawal"]),
)]
#[expect(clippy::struct_excessive_bools, reason = "each one is a flag")]
pub(super) struct RecallArguments {
    /// Bad versions, such as `crates-io/smallvec@1.6.0`, `npm/debug@4.4.2`, `maven/org.example:kit@1.0`, `hub/library/nginx:1.27`, or your own `acme-kit@1.4.0` or `image:shop/base@1.0`. A name alone means all its versions.
    /// Also an advisory such as `CVE-2026-1234`, or a package of a distribution such as `debian/xz-utils@5.6.0`.
    #[arg(value_name = "VERSION")]
    versions: Vec<String>,
    /// Read versions from a list, a table in CSV or Markdown, or JSON, with entries such as `debug@4.4.2`. `-` is standard input. Write your own
    /// crates as `crate:NAME` there.
    #[arg(long, value_name = "FILE")]
    file: Option<PathBuf>,
    /// Look up names without an upstream in this one.
    #[arg(long, value_name = "NAME")]
    upstream: Option<String>,
    /// Recall all known malware that someone has, or that a release contains or depends on.
    #[arg(long)]
    malware: bool,
    /// Leave out downloads of malware that was reported before this day, such as `2026-11-01`. Malware in releases always counts.
    #[arg(long, value_name = "DATE", requires = "malware")]
    since: Option<String>,
    /// Also list the releases about which too little is known.
    #[arg(long)]
    unknown: bool,
    /// Shorten no list, even a long one.
    #[arg(long)]
    all: bool,
    /// Print JSON, like `--output json`.
    #[arg(long)]
    json: bool,
    /// Yank the releases that were found, so that new builds do not choose them. Never changes images.
    #[arg(long, help_heading = WITHDRAW)]
    yank: bool,
    /// Block the images that were found, so that pulls fail. Pods with them can then not start on another machine.
    #[arg(long, help_heading = WITHDRAW)]
    block: bool,
    /// Explain it to clients, for example with the number of a ticket.
    #[arg(long, value_name = "TEXT", requires = "withdrawal", value_parser = reason, help_heading = WITHDRAW)]
    reason: Option<String>,
    /// Also withdraw the releases about which too little is known.
    #[arg(long, requires = "withdrawal", help_heading = WITHDRAW)]
    include_unknown: bool,
    /// Withdraw only this one of the releases that were found, such as `image:shop/api@1.0`, or all of one package; may be repeated.
    #[arg(long, value_name = "RELEASE", requires = "withdrawal", help_heading = WITHDRAW)]
    only: Vec<String>,
    /// Block without asking.
    #[arg(long, requires = "withdrawal", help_heading = WITHDRAW)]
    yes: bool,
    /// Note the releases in this file, for `--undo`. An existing list is continued. Default: a file in this folder, named after the versions.
    #[arg(long, value_name = "FILE", requires = "withdrawal", help_heading = WITHDRAW)]
    list: Option<PathBuf>,
    /// Restore what the recall with this list has withdrawn, and nothing else.
    #[arg(long, value_name = "FILE", help_heading = WITHDRAW)]
    undo: Option<PathBuf>,
    /// Lift a block without its list, as in `image:shop/api@1.0`.
    #[arg(long, value_name = "IMAGE", num_args = 1.., help_heading = WITHDRAW)]
    unblock: Vec<String>,
}

fn reason(text: &str) -> Result<String, String> {
    validate_reason(text).map_err(|rejection| rejection.sentence)?;
    Ok(text.to_owned())
}

/// Asks for all releases. The unknown ones can be many more, so it asks for all of them only if it lists them.
fn limits(arguments: &RecallArguments, output: Output) -> Vec<(&'static str, String)> {
    let lists_unknown = arguments.unknown || arguments.include_unknown || output == Output::Json;
    let keys = ["releases_max"].into_iter().chain(lists_unknown.then_some("unknown_max"));
    keys.map(|key| (key, u32::MAX.to_string())).collect()
}

pub(super) async fn run(arguments: RecallArguments, global: &Global) -> anyhow::Result<()> {
    let api = global.api()?;
    let output = if arguments.json { Output::Json } else { global.output };
    if let Some(list) = &arguments.undo {
        return withdraw::undo(list, &api, output).await;
    }
    if !arguments.unblock.is_empty() {
        return withdraw::unblock(&arguments.unblock, &api, output).await;
    }
    let question = question(&arguments, &api).await?;
    let call = api.post(&["recall", "question"]).query_pairs(&limits(&arguments, output));
    let received = call.body(&question).retry(Retry::OUTAGES).await?;
    let recall: Recall = parse(&received)?;
    if output == Output::Text {
        answer::print(&recall, &arguments);
    }
    if arguments.yank || arguments.block {
        return withdraw::withdraw(&recall, received, &arguments, &api, output).await;
    }
    print::answer(output, &received, || {
        commands::print_next(&recall, &arguments);
    });
    Ok(())
}

async fn question(arguments: &RecallArguments, api: &Api) -> anyhow::Result<RecallQuestion> {
    let upstream = arguments.upstream.as_deref();
    let typed = arguments.versions.iter();
    let mut versions = BTreeSet::from_iter(typed.map(|text| version_list::typed(text, upstream)));
    if let Some(file) = &arguments.file {
        let listed = version_list::read(file, upstream, VERSIONS_PER_RECALL_MAX, api).await?;
        versions.extend(listed.into_iter().map(|version| version.text));
    }

    let since = arguments.since.as_deref().unwrap_or(ALWAYS);
    Ok(RecallQuestion {
        versions: versions.into_iter().collect(),
        malware_since: arguments.malware.then(|| since.to_owned()),
    })
}
