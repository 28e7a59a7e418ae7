//! `cratekeeper package prune`: removes old tags of images, and old prereleases of file packages.

mod last_uses;
mod plan;
mod removals;
mod rule;

use std::time::Duration;

use anyhow::ensure;
use clap::Args;
use cratekeeper_domain::{Format, Pattern};
use last_uses::LastUses;
use plan::Plan;
use removals::{Removals, check_requirements};
use rule::Rule;
use serde_json::json;

use crate::Output;
use crate::client::Api;
use crate::print::{self, line};

#[derive(Debug, Args)]
pub(crate) struct PruneArguments {
    /// ID of an image or another package, such as `image:platform/api`, or a prefix with `*`, such as `npm:@acme/*`. Crates cannot be pruned.
    #[arg(value_name = "PATTERN")]
    pattern: String,
    #[command(flatten)]
    rule: Rule,
    /// Wait this long for the last downloads of a node that does not answer. After that, nothing more is removed.
    #[arg(long, value_name = "SECONDS", default_value_t = 180, requires = "unpulled")]
    wait: u32,
    /// Only show what would be removed, and why the rest stays.
    #[arg(long)]
    dry_run: bool,
}

pub(super) async fn run(
    arguments: PruneArguments,
    api: &Api,
    output: Output,
) -> anyhow::Result<()> {
    let (pattern, rule) = (Pattern::parse(&arguments.pattern)?, &arguments.rule);
    ensure!(
        !pattern.is_for_crates(),
        "`{pattern}` matches only crates, which cannot be pruned: write `image:{pattern}`, or another format such as `npm:`"
    );
    let is_image = pattern.format() == Format::Image;
    if !is_image {
        ensure!(
            rule.tags.is_empty() && !rule.untagged,
            "--tags and --untagged are only for images: leave them out"
        );
        check_requirements(arguments.dry_run, api).await?;
    }

    let plans = Plan::read_all(&pattern, rule, api).await?;
    let rows = Vec::from_iter(
        plans.iter().flat_map(|plan| plan.releases.iter().map(move |it| (plan, it))),
    );
    if output == Output::Text {
        plan::show(&rows, is_image);
    }

    let last_uses = LastUses::new(api, Duration::from_secs(arguments.wait.into()));
    let mut removals = Removals { api, rule, last_uses, removed: Vec::new(), failed: 0 };
    // Removals are permanent, so those before a failure are reported, too.
    let outcome = if arguments.dry_run { Ok(()) } else { removals.carry_out(&plans).await };

    let Removals { removed, failed, .. } = removals;
    let noun = if is_image { "manifests" } else { "versions" };
    let going = plans.iter().flat_map(Plan::going).count();
    let planned = Vec::from_iter(rows.iter().map(|(plan, release)| plan.to_json(release)));
    print::answer(output, &json!({ noun: planned, "removed": removed }), || {
        if arguments.dry_run {
            line(format!("{going} of {} {noun} would be removed", rows.len()));
        } else {
            line(format!("removed {noun}: {}", removed.len()));
        }
    });
    outcome?;
    ensure!(failed == 0, "{failed} of {going} {noun} could not be removed; see above");
    Ok(())
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;
    use crate::package::PackageCommand;
    use crate::{Arguments, Command};

    fn parsed(line: &str) -> Option<Rule> {
        let line = format!("cratekeeper package prune {line}");
        match Arguments::try_parse_from(line.split(' ')).ok()?.command {
            Command::Package(PackageCommand::Prune(arguments)) => Some(arguments.rule),
            _ => None,
        }
    }

    #[test]
    fn a_rule_must_say_what_stays() {
        assert!(parsed("npm:@acme/ui").is_none());
        assert!(parsed("image:a --tags git-*").is_none());
        assert!(parsed("image:a --keep 1 --untagged").is_none());
        assert!(parsed("image:a --keep 1").is_some());
        assert!(parsed("image:a --unpulled 89d").is_none());
        assert_eq!(parsed("image:a --unpulled 36h").expect("valid").unpulled, Some(2));
        let all = parsed("image:a/* --tags git-*,pr-* --keep 20 --unpulled 30d --dry-run");
        assert_eq!(all.expect("valid").tags, ["git-*", "pr-*"]);
    }
}
