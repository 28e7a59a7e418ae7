//! `cratekeeper upstream show`: whether a mirror works, what it has cached and refused, and which rules apply.

use anyhow::Context;
use clap::Args;
use cratekeeper_api::mirrored::denied_target;
use cratekeeper_api::policy_file::parse_rule;
use cratekeeper_api::{
    CachedPackageList, Conditions, MirrorDownloads, Policy, Refusal, RefusalList, Rule, Upstream,
};
use cratekeeper_domain::words::{and_more, counted, grouped};
use cratekeeper_domain::{Format, format_size};
use reqwest::StatusCode;
use serde_json::json;

use super::list::{advisories, advisory_failure, described, last_answer, warn_if_full};
use crate::Output;
use crate::client::{Api, is_rejected, parse, rows};
use crate::print::{self, line, or_dash, table};

#[derive(Debug, Args)]
pub(crate) struct ShowArguments {
    /// Name of the upstream, such as `npm`.
    name: String,
    /// List only cached packages whose name contains this text.
    #[arg(long, value_name = "TEXT")]
    search: Option<String>,
    /// Sort cached packages by last use or by size.
    #[arg(long, value_parser = ["used", "size"], default_value = "used")]
    sort: String,
    /// List at most this many packages, refusals and rules.
    #[arg(long, default_value_t = 20, value_parser = clap::value_parser!(u16).range(1..=1000))]
    limit: u16,
}

pub(super) async fn show(
    arguments: &ShowArguments,
    api: &Api,
    output: Output,
) -> anyhow::Result<()> {
    let name = &arguments.name;
    let all = api.get(&["upstreams"]).await?;
    let found = rows(&all, "upstreams").find(|it| it["name"] == **name);
    let state = found.with_context(|| {
        format!("there is no upstream `{name}`; `cratekeeper upstream list` shows their names")
    })?;
    let upstream: Upstream = parse(state)?;

    let query = [
        ("upstream", name.clone()),
        ("limit", arguments.limit.to_string()),
        ("sort", arguments.sort.clone()),
        ("q", arguments.search.clone().unwrap_or_default()),
    ];
    let downloads = api.get(&["upstreams", "downloads"]).query_pairs(&query[..1]).await?;
    let packages = api.get(&["upstreams", "packages"]).query_pairs(&query).await?;
    let refusals = api.get(&["refusals"]).query_pairs(&query[..2]).await?;
    let rules = rules_of(&upstream, api).await?;

    if output == Output::Json {
        print::json(
            &json!({"upstream": state, "downloads": downloads, "cached": packages, "refused": refusals, "rules": rules}),
        );
        return Ok(());
    }
    print_state(&upstream, &parse(&downloads)?);
    print_packages(parse(&packages)?);
    print_refusals(parse(&refusals)?);
    print_rules(name, rules, arguments.limit.into());
    warn_if_full(&upstream);
    Ok(())
}

/// Returns the rules that can match packages of an upstream, or `None` if the token lacks the scope `policy`.
async fn rules_of(upstream: &Upstream, api: &Api) -> anyhow::Result<Option<Vec<Rule>>> {
    let refusals = [StatusCode::UNAUTHORIZED, StatusCode::FORBIDDEN];
    let mut policy: Policy = match api.get(&["policy"]).json().await {
        Err(error) if is_rejected(&error, &refusals) => return Ok(None),
        answer => answer?,
    };
    let format = upstream.format.as_deref().and_then(Format::named);
    let applies = |conditions: &Conditions| {
        let is_of_format = |pattern: &String| {
            format.is_some_and(|it| pattern.split(':').next() == Some(it.facts().prefix))
        };
        (conditions.upstream.as_ref()).is_none_or(|it| *it == upstream.name)
            && (conditions.krate.is_none() || upstream.format.is_none())
            && conditions.package.as_ref().is_none_or(is_of_format)
    };
    policy.rule.retain(|rule| effect(rule).is_some_and(|(_, conditions)| applies(conditions)));
    if format.is_some_and(|it| it.facts().mirrors_paths) {
        let can_match = |rule: &Rule| parse_rule(rule).is_ok_and(|it| it.can_match_paths());
        policy.rule.retain(can_match);
    }
    // Thousands of denials must not displace the general rules.
    policy.rule.sort_by_key(|rule| rule.name.contains('/'));
    Ok(Some(policy.rule))
}

fn effect(rule: &Rule) -> Option<(&str, &Conditions)> {
    let effects = [("hide", &rule.hide), ("deny", &rule.deny), ("allow", &rule.allow)];
    (effects.into_iter()).find_map(|(word, conditions)| Some((word, conditions.as_ref()?)))
}

fn print_state(upstream: &Upstream, counts: &MirrorDownloads) {
    let field = |label: &str, value: String| line(format!("{label:<14}{value}"));
    field("Upstream", upstream.name.clone());
    field("For clients", upstream.index.clone());
    field("Last answer", last_answer(upstream));
    let failure = upstream.last_failure.as_ref();
    field("Last failure", or_dash(failure.map(|it| format!("{}: {}", it.time, described(it)))));

    let problem = match (&upstream.advisories, advisory_failure(upstream)) {
        (_, Some(failed)) => format!("; cannot read them: {}", described(failed)),
        (Some(it), None) if !it.has_source && !it.available => {
            format!(". To block malware, set `{}`.", it.setting)
        }
        _ => String::new(),
    };
    field("Advisories", advisories(upstream) + &problem);

    if let Some((stored, limit)) = upstream.stored_bytes.zip(upstream.stored_bytes_limit) {
        field("Stored", format!("{} of {}", format_size(stored), format_size(limit)));
    }
    let today = grouped(counts.days.last().map_or(0, |day| day.downloads));
    let (all, days) = (grouped(counts.downloads), counts.days.len());
    let share = counts.cached_percent().map(|it| format!("; {it}% needed no upstream"));
    field("Downloads", format!("{today} today, {all} in {days} days{}", share.unwrap_or_default()));
}

fn print_packages(list: CachedPackageList) {
    line(format!("\nCached: {}", counted(list.total, "package")));
    if !list.packages.is_empty() {
        let cells = list.packages.into_iter().map(|it| {
            [it.name, format_size(it.bytes), it.files.to_string(), it.last_used.to_string()]
        });
        table(["PACKAGE", "SIZE", "FILES", "LAST USED"], cells);
    } else if list.total > 0 {
        line("None of them matches.");
    }
    if list.more {
        line("For more, use `--search` or `--limit`.");
    }
    if !list.complete {
        line("This list may be incomplete. Try again in a moment.");
    }
}

fn print_refusals(list: RefusalList) {
    if list.refusals.is_empty() {
        line("\nRefused: nothing");
    } else {
        line("\nRefused:");
        let cells = list.refusals.iter().map(refusal_cells);
        table(["VERSION", "RULE", "WHO", "LAST TIME", "HOW OFTEN"], cells);
    }
    let mut commands = list.refusals.iter().filter_map(|it| it.allow_command.as_ref()).peekable();
    if commands.peek().is_some() {
        line("To allow a version, run:");
        commands.for_each(|command| line(format!("  {command}")));
    }
    if list.more {
        line("For more, use `--limit`.");
    }
    if list.incomplete {
        line("The registry cannot read its store, so some refusals may be missing.");
    }
}

fn refusal_cells(refusal: &Refusal) -> [String; 5] {
    let last = refusal.clients.first().map(|it| it.name.as_ref().unwrap_or(&it.kind));
    let who =
        and_more(or_dash(last), (refusal.clients.len() + refusal.more_clients).saturating_sub(1));
    let count = refusal.count;
    let how_often = if refusal.withheld {
        format!("left out of {}", counted(count, "version list"))
    } else {
        counted(count, "time")
    };
    let rule = denied_target(&refusal.rule).map_or(refusal.rule.as_str(), |_| "policy deny");
    let at_sign = if refusal.version.is_empty() { "" } else { "@" };
    let version = format!("{}{at_sign}{}", refusal.name, refusal.version);
    [version, rule.to_owned(), who, refusal.last_at.to_string(), how_often]
}

fn print_rules(upstream: &str, rules: Option<Vec<Rule>>, limit: usize) {
    let Some(all) = rules else {
        line(format!(
            "\nRules: see the page /mirrors/{upstream}, or use a token with the scope `policy`"
        ));
        return;
    };
    if all.is_empty() {
        line("\nRules: none");
        return;
    }

    line("\nRules:");
    let cells = all.iter().take(limit).filter_map(|rule| {
        let (word, conditions) = effect(rule)?;
        Some([
            denied_target(&rule.name).unwrap_or(&rule.name).to_owned(),
            if rule.watch { "watch" } else { word }.to_owned(),
            in_words(conditions),
            or_dash(rule.reason.as_ref()),
            or_dash(rule.until.as_ref()),
        ])
    });
    table(["RULE", "EFFECT", "CONDITIONS", "REASON", "UNTIL"], cells);
    if all.len() > limit {
        line("`cratekeeper policy show` lists all rules.");
    }
}

/// Returns the conditions as in a policy file, except for the upstream.
fn in_words(conditions: &Conditions) -> String {
    let fields = json!(conditions);
    let others = fields.as_object().into_iter().flatten().filter(|(key, _)| *key != "upstream");
    let texts: Vec<String> = others.map(|(key, value)| format!("{key} = {value}")).collect();
    or_dash(Some(texts.join(", ")).filter(|text| !text.is_empty()))
}
