//! `cratekeeper retention …`.

use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, anyhow, bail, ensure};
use clap::Subcommand;
use cratekeeper_api::{
    PlannedRelease, PlannedRemovals, Retention, RetentionNotice, RetentionPlan, RetentionRules,
};
use cratekeeper_domain::words::counted;
use cratekeeper_domain::{Pattern, decode_text, format_size};
use cratekeeper_formats::retention::rules_file;
use serde_json::Value;
use tokio::time::sleep;

use crate::Output;
use crate::client::{Api, Retry, parse};
use crate::print::{self, commas, line, note, or_dash, table};
use crate::text_file::typography;

const PATH: [&str; 1] = ["retention"];
/// Enough for the longest valid rules, in UTF-16.
const FILE_BYTES_MAX: usize = 4 * 1024 * 1024;
/// The registry also waits before each answer, so these are at least 15 minutes.
const POLLS_MAX: u32 = 900;
const POLL_DELAY: Duration = Duration::from_secs(1);

#[derive(Debug, Subcommand)]
pub(super) enum RetentionCommand {
    /// Print the rules as a file for `retention apply`, with their last run and what delays them.
    Show,
    /// Replace all rules with those in a file. New and changed rules delete nothing for 15 days.
    Apply {
        /// File with the rules. `rule = []` ends retention.
        #[arg(value_name = "RULES.TOML")]
        file: PathBuf,
        /// Only show how much each rule would remove from each package, and when.
        #[arg(long)]
        dry_run: bool,
        /// Also list each release of these packages, and when it goes or why it stays. An ID, or a prefix such as `npm:@acme/*`.
        #[arg(long, value_name = "PATTERN", requires = "dry_run", value_parser = Pattern::parse)]
        package: Option<Pattern>,
    },
}

pub(super) async fn run(
    command: RetentionCommand,
    api: &Api,
    output: Output,
) -> anyhow::Result<()> {
    let RetentionCommand::Apply { file, dry_run, package } = command else {
        return show(&api.get(&PATH).await?, output);
    };
    let rules = read(&file)?;
    if dry_run {
        let plan = wait_for_plan(&rules, package, api).await?;
        return print::answer_as(output, &plan, print_plan);
    }

    let answer = api.put(&PATH).body(&rules).await?;
    print::answer_as(output, &answer, |notice: RetentionNotice| {
        match rules.rule.len() {
            _ if !notice.changed => line("the rules are already the same"),
            0 => line("retention has ended: no rule removes anything"),
            count => line(format!("applied {}", counted(count, "rule"))),
        }
        print_notice(&notice);
    })
}

/// Prints everything except the rules as comments, so that the output can be applied again.
fn show(answer: &Value, output: Output) -> anyhow::Result<()> {
    if output == Output::Json {
        print::json(answer);
        return Ok(());
    }
    let retention: Retention = parse(answer)?;
    line(rules_file::render(&retention.rules.parse()?).trim_end());

    let Some(applied_at) = retention.applied_at else {
        line("# No one has applied rules yet, so nothing is removed.");
        return Ok(());
    };
    line(format!("# Applied at {applied_at} by {}.", or_dash(retention.applied_by)));
    match retention.last_run {
        Some(run) => line(format!(
            "# Last run at {}: {} removed ({}), {} marked, {} no longer marked, {} postponed.",
            run.completed_at,
            run.removed,
            format_size(run.bytes),
            run.marked,
            run.restored,
            run.postponed,
        )),
        None => line("# No run has finished yet."),
    }
    for text in retention.delays.iter().flat_map(|delay| delay.lines()) {
        line(format!("# {text}"));
    }
    Ok(())
}

fn read(path: &Path) -> anyhow::Result<RetentionRules> {
    let (name, mut bytes) = (path.display(), Vec::new());
    let reading =
        File::open(path).and_then(|it| it.take(FILE_BYTES_MAX as u64 + 1).read_to_end(&mut bytes));
    reading.with_context(|| format!("cannot read {name}"))?;
    ensure!(
        bytes.len() <= FILE_BYTES_MAX,
        "cannot read {name}: it is larger than {}. Name a file with rules",
        format_size(FILE_BYTES_MAX as u64)
    );
    let text = decode_text(&bytes).with_context(|| format!("cannot read {name}"))?;

    let rules = rules_file::parse(&text).map_err(|mistake| {
        let before = text.get(..mistake.offset).unwrap_or_default();
        let index = before.matches('\n').count();
        let advice = typography(text.lines().nth(index).unwrap_or_default());
        anyhow!("{name}, line {}: {}{advice}", index + 1, mistake.sentence)
    })?;
    Ok(RetentionRules::from(&rules))
}

/// A large registry needs longer for a plan than a request may take.
async fn wait_for_plan(
    rules: &RetentionRules,
    packages: Option<Pattern>,
    api: &Api,
) -> anyhow::Result<Value> {
    for poll in 0..POLLS_MAX {
        let call = api.post(&["retention", "dry-run"]).query_if_some("packages", packages.as_ref());
        let mut answer = call.body(rules).retry(Retry::OUTAGES).await?;
        if let Some(plan) = answer.get_mut("plan").filter(|plan| !plan.is_null()) {
            return Ok(plan.take());
        }
        if poll == 0 {
            note("The registry is reading all packages. That can take some minutes.");
        }
        sleep(POLL_DELAY).await;
    }
    bail!("the dry run has not finished in time. Try it again later")
}

fn print_plan(plan: RetentionPlan) {
    if !plan.releases.is_empty() {
        let head = ["PACKAGE", "RELEASE", "TAGS", "LAST USE", "RESULT"];
        table(head, plan.releases.into_iter().map(release_row));
        line("");
    }
    let rows = plan.packages.into_iter().chain(plan.rules);
    let head = ["RULE", "PACKAGE", "RELEASES", "FREES", "FROM"];
    table(head, rows.map(removal_row));

    if plan.has_other_releases {
        note("More releases match than are listed. Choose fewer packages with --package.");
    }
    if plan.other_packages > 0 {
        let others = counted(plan.other_packages, "smaller package");
        note(format!("The sums also include {others}."));
    }
    print_notice(&plan.notice);
    note(
        "Nothing was changed, because this was a dry run. Its dates are those of the deletions, if no one uses these releases from now on. With --package, it shows why others stay.",
    );
}

fn removal_row(removals: PlannedRemovals) -> [String; 5] {
    [
        removals.rule,
        removals.package.unwrap_or_else(|| "(all)".to_owned()),
        removals.releases.to_string(),
        format_size(removals.freed_bytes),
        or_dash(removals.first_on),
    ]
}

fn release_row(release: PlannedRelease) -> [String; 5] {
    let result = match release.goes_on {
        Some(day) => format!("goes on {day}: rule `{}`", or_dash(release.rule)),
        None => format!("stays: {}", or_dash(release.stays)),
    };
    let tags = commas(&release.tags);
    [release.package, release.release, tags, release.used_on.to_string(), result]
}

fn print_notice(notice: &RetentionNotice) {
    notice.delays.iter().for_each(line);
    for warning in &notice.warnings {
        note(format!("warning: {warning}"));
    }
}
