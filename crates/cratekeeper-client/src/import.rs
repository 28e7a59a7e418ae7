//! `cratekeeper import`: copies all packages of another registry, and proves that nothing is missing. It can be repeated until everyone has switched.
//! The folder `crates` is for crates. `packages` is for file packages, which `sources` lists. Both use the other files.

mod crates;
mod faults;
mod owners;
mod packages;
mod progress;
mod sources;
mod switched;

use std::path::{Path, PathBuf};

use anyhow::{Context, anyhow, ensure};
use clap::Args;
use cratekeeper_api::IndexConfig;
use cratekeeper_base::CaCertificates;
use reqwest::Method;

use self::sources::{Access, Address};
use crate::Global;
use crate::client::Api;
use crate::print::{self, note};
use crate::text_file::read_text;

/// Maximum number of requests to each registry at the same time.
const REQUESTS_MAX: usize = 8;
/// Maximum number of problems that a report lists. Its JSON contains all.
const NAMED_MAX: usize = 100;

#[derive(Debug, Args)]
pub(super) struct ImportArguments {
    /// The other registry, as `KIND+URL`. The kinds are `nexus`, `artifactory`, `gitea`, `npm`, `devpi`, `maven` and `gem`. For crates: the index URL
    /// in cargo's configuration (`sparse+URL`), or the folder with the clone of a Git index, or with `.crate` files.
    #[arg(value_name = "SOURCE")]
    source: String,
    /// Lock files whose packages must be here afterwards.
    #[arg(value_name = "LOCK_FILE")]
    lock_files: Vec<PathBuf>,
    /// Import only this repository; may be repeated. If several have the same file, the first one wins. Not for crates.
    #[arg(long = "repository", value_name = "NAME")]
    repositories: Vec<String>,
    /// File that contains a token of the other registry.
    #[arg(long, value_name = "FILE")]
    from_token_file: Option<PathBuf>,
    /// Another host of the other registry. It gets the token in `--from-token-file`, and may have a private address; may be repeated.
    #[arg(long = "host", value_name = "HOST")]
    hosts: Vec<String>,
    /// Account or team, such as `team:platform`, that owns all packages together with their old owners; may be repeated.
    #[arg(long = "owner", value_name = "OWNER", value_delimiter = ',')]
    owners: Vec<String>,
    /// File that says who the old owners are here: on each line an old login, and an account or team. Equal logins need a line, too.
    #[arg(long, value_name = "FILE")]
    accounts: Option<PathBuf>,
    /// File with the names of the packages to import, one on each line. Default: all that the other registry lists.
    #[arg(long, value_name = "FILE")]
    names: Option<PathBuf>,
    /// Compare packages outside your namespaces with public ones, and check their entries in lock files. The upstream learns their names, also in a dry run. Not for crates.
    #[arg(long)]
    compare_upstream: bool,
    /// Send no names to an upstream, which is the default.
    #[arg(long, hide = true, conflicts_with = "compare_upstream")]
    no_upstream: bool,
    /// Change nothing. Download and validate what is missing, and show what would be copied or refused.
    #[arg(long, conflicts_with = "check")]
    dry_run: bool,
    /// Change nothing. Only compare both registries.
    #[arg(long)]
    check: bool,
    /// Repair crates that blob storage has lost: upload the versions that are here with the same checksum again, and add no others. Only for crates.
    #[arg(long, conflicts_with_all = ["check", "dry_run", "lock_files", "owners", "accounts"])]
    repair: bool,
}

pub(super) async fn run(arguments: ImportArguments, global: &Global) -> anyhow::Result<()> {
    if arguments.dry_run && !arguments.lock_files.is_empty() {
        note("a dry run does not compare lock files, because their packages are not here yet");
    }
    match Address::parse(&arguments.source)? {
        Some(_) if arguments.repair => Err(anyhow!(
            "`--repair` is only for crates. For other formats, publish the same files again"
        )),
        Some(address) => Box::pin(packages::run(address, &arguments, global)).await,
        None => Box::pin(crates::run(&arguments, global)).await,
    }
}

/// The authorities in `--ca-file` are trusted for both registries. Those of a stored login are only for ours.
fn access(arguments: &ImportArguments, global: &Global) -> anyhow::Result<Access> {
    Ok(Access {
        token_file: arguments.from_token_file.clone(),
        hosts: arguments.hosts.clone(),
        ca_certificates: CaCertificates::default().with_file(global.ca_file_or(None).as_deref())?,
    })
}

async fn own_config(api: &Api) -> anyhow::Result<IndexConfig> {
    let config = api.at_root(Method::GET, &["index", "config.json"]).bytes().await?;
    Ok(serde_json::from_slice(&config)?)
}

/// After the switch, an import would compare this registry with itself, and prove nothing.
fn leads_here(config: &IndexConfig) -> anyhow::Error {
    anyhow!(
        "this address already leads to {}, and not to the old registry. Use an address that the old one still has",
        config.api
    )
}

/// Returns the lines of the file in `--names`.
fn read_names(file: &Path) -> anyhow::Result<Vec<String>> {
    let text = read_text(file).with_context(|| format!("cannot read {}", file.display()))?;
    let lines = text.lines().map(str::trim).filter(|name| !name.is_empty());
    let names: Vec<String> = lines.map(str::to_owned).collect();
    ensure!(!names.is_empty(), "{} contains no names", file.display());
    Ok(names)
}

/// Prints the first problems of a report, and how many others there are.
fn print_some(lines: impl ExactSizeIterator<Item = String>) {
    let more = lines.len().saturating_sub(NAMED_MAX);
    lines.take(NAMED_MAX).for_each(print::line);
    if more > 0 {
        print::line(format!("and {more} more. `--output json` shows all"));
    }
}

/// Returns the error with which a report about problems ends.
fn incomplete(arguments: &ImportArguments, summary: &str) -> anyhow::Error {
    if arguments.dry_run {
        return anyhow!("the registries would differ after an import: {summary}");
    }
    anyhow!("the registries differ: {summary}")
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    #[test]
    fn the_page_about_imports_shows_valid_commands() {
        let page = concat!(
            include_str!("../../../docs/install/migrate.md"),
            include_str!("../../../docs/reference/import.md")
        )
        .replace("\\\n", "");
        let commands = page.lines().filter(|line| line.starts_with("cratekeeper "));
        let mut valid = 0;
        for command in commands {
            let words = command.split_whitespace();
            let words = words.take_while(|word| !matches!(*word, "#" | ">"));
            let parsed = crate::Arguments::try_parse_from(words);
            assert!(parsed.is_ok(), "{command}");
            valid += 1;
        }
        assert!(valid >= 7, "{valid} commands");
    }
}
