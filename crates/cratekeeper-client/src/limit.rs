//! `cratekeeper limit …`.

use clap::{Args, Subcommand};
use cratekeeper_api::{LimitList, Readers};

use super::Output;
use super::print::{self, commas, line, table};
use crate::client::Api;

#[derive(Debug, Args)]
#[command(subcommand_negates_reqs = true)]
pub(super) struct LimitArguments {
    #[command(subcommand)]
    command: Option<LimitCommand>,
    /// Name of a crate, ID of another package, or a prefix with `*`, such as `image:secret/*`. If several patterns match, the longest one decides.
    #[arg(required = true)]
    pattern: Option<String>,
    /// Account or team that can read the packages, such as `alice` or `team:crypto`; may be repeated. Replaces earlier ones.
    #[arg(
        long = "to",
        value_name = "READER",
        value_delimiter = ',',
        required_unless_present = "open"
    )]
    readers: Vec<String>,
    /// Remove the limit.
    #[arg(long, conflicts_with = "readers")]
    open: bool,
}

#[derive(Debug, Subcommand)]
enum LimitCommand {
    /// Show all limits.
    List(ListArguments),
}

/// With one of these, `list` is the name of a crate.
#[derive(Debug, Args)]
struct ListArguments {
    #[arg(long = "to", hide = true, value_delimiter = ',')]
    readers: Vec<String>,
    #[arg(long, hide = true, conflicts_with = "readers")]
    open: bool,
}

pub(super) async fn run(
    arguments: LimitArguments,
    api: &Api,
    output: Output,
) -> anyhow::Result<()> {
    let (pattern, readers, open) = match arguments.command {
        Some(LimitCommand::List(list)) => ("list".to_owned(), list.readers, list.open),
        // clap requires a pattern if there is no subcommand.
        None => {
            let pattern = arguments.pattern.unwrap_or_default();
            (pattern, arguments.readers, arguments.open)
        }
    };
    if readers.is_empty() && !open {
        let limits = api.get(&["limits"]).await?;
        return print::answer_as(output, &limits, list);
    }
    // As one part of a path, the slashes of an ID would be escaped, and some proxies reject that.
    let path: Vec<&str> = ["limits"].into_iter().chain(pattern.split('/')).collect();
    if open {
        let before = api.get(&["limits"]).await?;
        let answer = api.delete(&path).await?;
        // Another spelling removes nothing, although it hides the same packages.
        let sentence = if api.get(&["limits"]).await.is_ok_and(|after| after == before) {
            format!("there is no limit for {pattern}; `cratekeeper limit list` shows all")
        } else {
            format!("removed the limit for {pattern}")
        };
        print::answer(output, &answer, || line(sentence));
        return Ok(());
    }
    let sentence =
        format!("only {}, owners and administrators can read {pattern}", readers.join(", "));
    let answer = api.put(&path).body(&Readers { readers }).await?;
    print::answer(output, &answer, || line(sentence));

    if let Some(package) = pattern.strip_suffix("/*").filter(|it| it.starts_with("file:")) {
        print::note(format!(
            "note: if `{package}` is a package with a limit of its own, give it the same readers. That limit applies to the folders in its versions"
        ));
    }
    Ok(())
}

fn list(list: LimitList) {
    let rows = list.limits.into_iter();
    table(["PACKAGES", "READERS"], rows.map(|limit| [limit.crates, commas(&limit.readers)]));
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;
    use crate::{Arguments, Command};

    fn parsed(line: &[&str]) -> Option<LimitArguments> {
        let line = [&["cratekeeper", "limit"][..], line].concat();
        match Arguments::try_parse_from(line).ok()?.command {
            Command::Limit(arguments) => Some(arguments),
            _ => None,
        }
    }

    #[test]
    fn a_limit_needs_readers_and_its_list_needs_nothing() {
        let limit = parsed(&["secret-*", "--to", "alice", "--to", "team:crypto"]);
        assert_eq!(limit.expect("valid").readers, ["alice", "team:crypto"]);
        assert!(parsed(&["--open", "secret-*"]).expect("valid").open);
        for line in [&["list"][..], &["--output", "json", "list"]] {
            assert!(parsed(line).expect("valid").command.is_some(), "{line:?}");
        }
        let named_list = parsed(&["list", "--to", "alice"]).expect("valid");
        let Some(LimitCommand::List(named_list)) = named_list.command else {
            panic!("`list` can also be a crate");
        };
        assert_eq!(named_list.readers, ["alice"]);
        for line in [&["secret-*"][..], &["--to", "bob"], &["secret-*", "--open", "--to", "bob"]] {
            assert!(parsed(line).is_none(), "{line:?}");
        }
    }
}
