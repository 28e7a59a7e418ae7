//! `cratekeeper usage`.

use clap::Args;
use cratekeeper_api::{NO_TEAM, StoreTotal, Usage, UsageLine};
use cratekeeper_domain::format_size;
use cratekeeper_domain::words::grouped;

use super::Output;
use super::print::{self, line, note, or_dash, table};
use super::typed;
use crate::client::Api;

#[derive(Debug, Args)]
pub(super) struct UsageArguments {
    /// Only this package, or those that match a pattern such as `image:shop/*`.
    #[arg(value_name = "PACKAGES")]
    packages: Option<String>,
    /// Only the packages that count for this team.
    #[arg(long, value_name = "NAME", value_parser = typed::name())]
    team: Option<String>,
    /// Only the packages that count for no team.
    #[arg(long, conflicts_with = "team")]
    no_team: bool,
    /// Only the packages and mirrors of this format, such as `crate`, `image` or `npm`.
    #[arg(long, value_name = "FORMAT")]
    format: Option<String>,
    /// How many of the largest packages to show, up to 1000.
    #[arg(long, value_name = "NUMBER", default_value_t = 20)]
    limit: u32,
    /// The same as `--output json`. It also has the total of earlier days.
    #[arg(long)]
    json: bool,
}

pub(super) async fn run(
    arguments: UsageArguments,
    api: &Api,
    output: Output,
) -> anyhow::Result<()> {
    let without_team = arguments.no_team.then(|| NO_TEAM.to_owned());
    let answer = api
        .get(&["usage"])
        .query_if_some("packages", arguments.packages)
        .query_if_some("team", arguments.team.or(without_team))
        .query_if_some("format", arguments.format)
        .query("limit", arguments.limit)
        .await?;

    let chosen = if arguments.json { Output::Json } else { output };
    print::answer_as(chosen, &answer, |usage: Usage| {
        if usage.known {
            show(&usage);
        }
        usage.notes.iter().for_each(note);
    })
}

fn show(usage: &Usage) {
    let quota = |it: &UsageLine| {
        let bytes = it.quota_bytes?;
        let percent = u128::from(it.bytes) * 100 / u128::from(bytes.max(1));
        Some(format!("{percent} % of {}", format_size(bytes)))
    };
    // The answer about a part of a team lacks its quota, and `-` would claim that there is none.
    if usage.teams.iter().any(|it| it.quota_bytes.is_some()) {
        section("TEAM", &usage.teams, "QUOTA", |it| or_dash(quota(it)));
    } else {
        section("TEAM", &usage.teams, "", |_| String::new());
    }
    section("FORMAT", &usage.formats, "", |_| String::new());
    if !usage.mirrors.is_empty() {
        let cells =
            |it: &UsageLine| [it.name.clone(), format_size(it.bytes), signed(it.growth_bytes)];
        table(["MIRROR", "SIZE", "30 DAYS"], usage.mirrors.iter().map(cells));
        line("");
    }
    section("PACKAGE", &usage.packages, "TEAM", |it| or_dash(it.team.as_ref()));

    let total = &usage.total;
    line(format!("total: {}", size_and_growth(total.bytes, total.growth_bytes)));
    if let Some(store) = &usage.store {
        show_store(store);
    }

    let (shown, all) = (usage.packages.len(), usage.package_count as usize);
    if all == 0 {
        note("No package that you may read matches.");
    } else if shown < all {
        let count = grouped(all);
        note(format!("These are the largest {shown} of {count} packages. For more, use --limit."));
    }
}

/// `last` is the head of a column that only this table has.
fn section(first: &str, lines: &[UsageLine], last: &str, cell: impl Fn(&UsageLine) -> String) {
    if lines.is_empty() {
        return;
    }

    let size = |bytes: Option<u64>| bytes.map_or_else(|| "unknown".to_owned(), format_size);
    let rows = lines.iter().map(|it| {
        [
            it.name.clone(),
            format_size(it.bytes),
            signed(it.growth_bytes),
            size(it.freed_bytes),
            size(it.unused_bytes),
            cell(it),
        ]
    });
    table([first, "SIZE", "30 DAYS", "RULES FREE", "UNUSED 90 DAYS", last], rows);
    line("");
}

fn show_store(store: &StoreTotal) {
    let size = size_and_growth(store.bytes, store.growth_bytes);
    line(format!("in blob storage, each file once: {size}"));
    if store.restorable_bytes > 0 {
        let restorable = format_size(store.restorable_bytes);
        line(format!("removed, but can be restored: {restorable} more"));
    }
}

fn size_and_growth(bytes: u64, growth_bytes: i64) -> String {
    format!("{} ({} in 30 days)", format_size(bytes), signed(growth_bytes))
}

fn signed(bytes: i64) -> String {
    let sign = if bytes < 0 { '-' } else { '+' };
    format!("{sign}{}", format_size(bytes.unsigned_abs()))
}
