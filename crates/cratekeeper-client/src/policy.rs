//! `cratekeeper policy …`.

mod denials;
mod exceptions;
mod explain;
mod past;
mod problems;
mod unprotected;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::{Context, anyhow, bail, ensure};
use clap::Subcommand;
use cratekeeper_api::policy_file::{parse_private_names, parse_rules};
use cratekeeper_api::{self as api, Policy, ReplayReport};
use cratekeeper_domain::{Rule, validate_policy};
use denials::DenyArguments;
use exceptions::{AllowArguments, DisallowArguments, has_ended, is_exception};
use explain::explanation;
use serde::Serialize;
use serde_json::Value;
use toml::ser::ValueSerializer;

use super::Output;
use super::print::{self, commas, line, note, table};
use super::upstreams::MirroredVersion;
use crate::client::{Api, parse};
use crate::text_file::{line_of, read_text, typography};

const PATH: [&str; 1] = ["policy"];

#[derive(Debug, Subcommand)]
pub(super) enum PolicyCommand {
    /// Print the rules, as a file for `policy apply`.
    Show,
    /// Replace all rules with those in a file. What `policy allow` and `policy deny` have added stays.
    Apply {
        /// File that `policy show` has printed, with your changes.
        #[arg(value_name = "POLICY.TOML")]
        file: PathBuf,
        /// Only show what would change, and which versions in use would be refused.
        #[arg(long)]
        dry_run: bool,
        /// Also show which attacks new and changed rules would have stopped since then, and which updates they would have delayed. Such as
        /// `2026-06-01` or `30d`.
        #[arg(long, value_name = "DATE", requires = "dry_run")]
        since: Option<String>,
    },
    /// Explain whether a mirrored version can be used, and which rules decide about it.
    Explain {
        /// Version in a mirror, such as `crates-io/serde@1.0.0`, `maven/org.example:kit@1.0` or `hub/library/nginx:1.27`.
        #[arg(value_name = "NAME/CRATE@VERSION")]
        mirrored: MirroredVersion,
    },
    /// Allow mirrored crates, public packages or versions that a rule refuses.
    Allow(AllowArguments),
    /// End exceptions that `policy allow` has added.
    Disallow(DisallowArguments),
    /// Refuse mirrored versions immediately, for example malware that no advisory names yet.
    Deny(DenyArguments),
    /// Show your own crates that need vulnerable, yanked or refused crates, or whose license a rule does not allow.
    Problems,
}

/// Names of rules that differ between two policies.
#[derive(Debug, Default, PartialEq, Eq, Serialize)]
struct Differences {
    added: Vec<String>,
    changed: Vec<String>,
    removed: Vec<String>,
    /// The new contact, if it differs.
    contact: Option<String>,
    /// The new private names, if they differ.
    private_names: Option<Vec<String>>,
}

pub(super) async fn run(command: PolicyCommand, api: &Api, output: Output) -> anyhow::Result<()> {
    match command {
        PolicyCommand::Show => show(api, output).await,
        PolicyCommand::Apply { file, dry_run, since } => {
            apply(&file, dry_run, since, api, output).await
        }
        PolicyCommand::Explain { mirrored } => {
            let recorded = mirrored.get(api).await?;
            print::answer_as(output, &recorded, |recorded| {
                for sentence in explanation(&mirrored, &recorded) {
                    line(sentence);
                }
            })
        }
        PolicyCommand::Allow(arguments) => exceptions::allow(&arguments, api, output).await,
        PolicyCommand::Disallow(arguments) => exceptions::disallow(&arguments, api, output).await,
        PolicyCommand::Deny(arguments) => denials::deny(&arguments, api, output).await,
        PolicyCommand::Problems => {
            let list = api.get(&["problems"]).all("crates").await?;
            print::answer_as(output, &list, |list| {
                problems::print(list);
                note(
                    "This list covers only direct dependency requirements and licenses. For findings in lock files and SBOMs, run `cratekeeper audit NAME@VERSION` or `cratekeeper audit --team TEAM`.",
                );
            })
        }
    }
}

async fn show(api: &Api, output: Output) -> anyhow::Result<()> {
    let policy = api.get(&PATH).await?;
    match output {
        Output::Json => print::json(&policy),
        Output::Text => line(toml_text(&parse(&policy)?)?.trim_end()),
    }
    // `--json` also works for a policy with conditions of a later release.
    if let Ok(known) = parse(&policy) {
        unprotected::warn(&known, api).await;
    }
    Ok(())
}

async fn apply(
    path: &Path,
    dry_run: bool,
    since: Option<String>,
    api: &Api,
    output: Output,
) -> anyhow::Result<()> {
    let mut new = read(path).with_context(|| format!("invalid policy file {}", path.display()))?;
    let (current, etag) = current(api, true).await?;
    new.keeps_denials = current.keeps_denials;

    let exceptions = current.rule.iter().filter(|rule| is_exception(rule));
    let kept: Vec<api::Rule> = exceptions.filter(|rule| !has_ended(rule)).cloned().collect();
    for exception in &kept {
        // Denials are not in the file, but they stay.
        let is_from_denial = exception.overrides.iter().any(|name| name.contains('/'));
        if !is_from_denial && exceptions::check_overrides(&exception.overrides, &new).is_err() {
            let name = &exception.name;
            note(format!("the exception `{name}` has no effect without its rule"));
        }
    }
    new.rule.extend(kept);

    let differences = Differences::between(&current, &new)?;
    let mut answer = serde_json::to_value(&differences)?;
    let mut replayed: Option<ReplayReport> = None;
    if dry_run {
        let (outcome, json) = replay(&new, since, api).await?;
        if outcome.past.is_some() {
            answer["past"] = json["past"].clone();
        }
        answer["refused"] = json["refused"].clone();
        answer["refused_total"] = json["total"].clone();
        replayed = Some(outcome);
    } else {
        api.put(&PATH).header("if-match", &etag).body(&new).await?;
    }

    print::answer(output, &answer, || {
        differences.print();
        if let Some(mut replayed) = replayed {
            let past = replayed.past.take();
            print_refused(replayed);
            past.iter().for_each(past::print);
            note("nothing was changed, because this was a dry run");
        }
    });
    warn_about_minutes(&new);
    unprotected::warn(&new, api).await;
    Ok(())
}

/// People write `1m` for a month. Existing policies contain that unit, so it stays valid.
fn warn_about_minutes(policy: &Policy) {
    let conditions = policy.rule.iter().flat_map(|rule| [&rule.hide, &rule.deny, &rule.allow]);
    let ages = conditions.flatten().flat_map(|it| [&it.younger_than, &it.new_package]);
    for age in ages.flatten().filter(|age| age.contains('m')) {
        note(format!("warning: the age `{age}` is in minutes. For a month, write `30d`"));
    }
}

/// Asks what a new policy would refuse now, and what it would have done since a time. Also returns the answer as it was sent.
async fn replay(
    new: &Policy,
    since: Option<String>,
    api: &Api,
) -> anyhow::Result<(ReplayReport, Value)> {
    let answer =
        api.post(&["policy", "replay"]).query_if_some("since", since.as_ref()).body(new).await?;
    Ok((parse(&answer)?, answer))
}

/// Prints the versions in use that a new policy would refuse.
fn print_refused(replayed: ReplayReport) {
    if replayed.refused.is_empty() {
        return;
    }
    table(
        ["REFUSED VERSION", "RULE", "USED BY"],
        replayed.refused.into_iter().map(|it| {
            let version = format!("{}/{}@{}", it.upstream, it.name, it.version);
            [version, it.rule, commas(&it.logins)]
        }),
    );
    let total = replayed.total;
    note(format!("versions in use that would be refused: {total}"));
}

/// Returns the policy and its ETag. With `keeps_denials`, it lacks the denials of single packages and versions.
async fn current(api: &Api, keeps_denials: bool) -> anyhow::Result<(Policy, String)> {
    let answer = api.get(&PATH).query("keeps_denials", keeps_denials).send().await?;
    let header = answer.headers().get("etag").and_then(|etag| etag.to_str().ok());
    let etag = header.context("the registry sent no ETag")?.to_owned();
    let body = answer.json::<Value>().await.map_err(reqwest::Error::without_url);
    Ok((parse(&body.context("the registry returned invalid JSON")?)?, etag))
}

/// Reads a policy file, and checks everything that the registry will check.
fn read(path: &Path) -> anyhow::Result<Policy> {
    let text = read_text(path)?;
    let table: toml::Table = toml::from_str(&text).map_err(|error| {
        let (_, line) = line_of(&text, &error);
        anyhow!("{}{}", error.to_string().trim_end(), typography(line))
    })?;
    // An empty file is often what is left of a command that failed.
    ensure!(
        table.contains_key("rule"),
        "it contains no rules, so it would remove all of them. If you want that, write `rule = []`"
    );
    let file: Policy = without_dates(toml::Value::Table(table)).try_into()?;
    validate_policy(&file.contact, &parse_private_names(&file)?, &parse_rules(&file)?)?;
    if let Some(rule) = file.rule.iter().find(|rule| is_exception(rule)) {
        bail!(
            "the name {:?} contains a slash, which only exceptions have. Use `cratekeeper policy allow`, or choose another name",
            rule.name
        );
    }
    for rule in &file.rule {
        exceptions::check_overrides(&rule.overrides, &file)
            .with_context(|| format!("rule {:?}", rule.name))?;
    }
    Ok(file)
}

/// TOML has a type for dates, but a policy has them as text.
fn without_dates(value: toml::Value) -> toml::Value {
    match value {
        toml::Value::Datetime(time) => toml::Value::String(time.to_string()),
        toml::Value::Array(values) => {
            toml::Value::Array(values.into_iter().map(without_dates).collect())
        }
        toml::Value::Table(table) => {
            let fields = table.into_iter();
            let fields = fields.map(|(name, value)| (name, without_dates(value)));
            toml::Value::Table(fields.collect())
        }
        other => other,
    }
}

/// Formats a policy with one rule per line. Exceptions become comments, because `policy apply` keeps them anyway.
fn toml_text(policy: &Policy) -> anyhow::Result<String> {
    let (exceptions, rules): (Vec<&api::Rule>, Vec<&api::Rule>) =
        policy.rule.iter().partition(|rule| is_exception(rule));
    let contact = inline(&policy.contact)?;
    let private_names = inline(&policy.private_names)?;
    let mut text = format!("contact = {contact}\nprivate_names = {private_names}\nrule = [\n");
    for rule in rules {
        text += &format!("  {},\n", inline(rule)?);
    }
    text += "]\n";
    for exception in exceptions {
        let kind = exception.deny.as_ref().map_or("exception", |_| "denial");
        text += &format!("# {kind}: {}\n", inline(exception)?);
    }
    Ok(text)
}

fn inline(value: &impl Serialize) -> anyhow::Result<String> {
    let mut text = String::new();
    value.serialize(ValueSerializer::new(&mut text))?;
    Ok(text)
}

impl Differences {
    fn between(old: &Policy, new: &Policy) -> anyhow::Result<Differences> {
        let by_name = |policy: &Policy| -> anyhow::Result<BTreeMap<String, Rule>> {
            let rules = parse_rules(policy)?.into_iter();
            Ok(rules.map(|rule| (rule.name.clone(), rule)).collect())
        };
        let (before, after) = (by_name(old)?, by_name(new)?);
        let mut differences = Differences {
            contact: (old.contact != new.contact).then(|| new.contact.clone()),
            private_names: (old.private_names != new.private_names)
                .then(|| new.private_names.clone()),
            ..Differences::default()
        };
        for (name, rule) in &after {
            match before.get(name) {
                None => differences.added.push(name.clone()),
                Some(old) if old != rule => differences.changed.push(name.clone()),
                Some(_) => {}
            }
        }
        let removed = before.into_keys().filter(|name| !after.contains_key(name));
        differences.removed = removed.collect();
        Ok(differences)
    }

    fn print(&self) {
        if *self == Differences::default() {
            line("the policy is already the same");
        }
        for (verb, names) in
            [("added", &self.added), ("changed", &self.changed), ("removed", &self.removed)]
        {
            for name in names {
                line(format!("{verb} rule: {name}"));
            }
        }
        if let Some(contact) = &self.contact {
            line(format!("changed contact: {contact}"));
        }
        match self.private_names.as_deref() {
            None => {}
            Some([]) => line("removed all private names"),
            Some(names) => line(format!("changed private names: {}", names.join(", "))),
        }
    }
}

#[cfg(test)]
mod tests {
    use cratekeeper_api::Conditions;
    use insta::assert_snapshot;

    use super::*;

    const FILE: &str = r#"
contact = "Ask #platform."
private_names = ["acme-*"]
rule = [
  { name = "a day old", hide = { younger_than = "1d" } },
  { name = "ring", allow = { crate = "ring" }, reason = "SEC-1234", until = 2027-03-01 },
]
"#;

    fn written(text: &str) -> (tempfile::TempDir, PathBuf) {
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().join("policy.toml");
        std::fs::write(&path, text).expect("the directory is writable");
        (directory, path)
    }

    #[test]
    fn a_policy_that_is_shown_can_be_applied() {
        let (_directory, path) = written(FILE);
        let mut policy = read(&path).expect("a valid policy");
        let mut exception = policy.rule[1].clone();
        exception.name = "crates-io/ring@0.17.14".to_owned();
        policy.rule.push(exception);
        let text = toml_text(&policy).expect("plain data");
        assert_snapshot!(text, @r#"
        contact = "Ask #platform."
        private_names = ["acme-*"]
        rule = [
          { name = "a day old", hide = { younger_than = "1d" } },
          { name = "ring", allow = { crate = "ring" }, reason = "SEC-1234", until = "2027-03-01" },
        ]
        # exception: { name = "crates-io/ring@0.17.14", allow = { crate = "ring" }, reason = "SEC-1234", until = "2027-03-01" }
        "#);
        let (_directory, path) = written(&text);
        policy.rule.pop();
        assert_eq!(read(&path).expect("the same policy"), policy);
    }

    #[test]
    fn the_error_for_an_invalid_file_names_the_rule() {
        let refused = |from: &str, to: &str| {
            let (_directory, path) = written(&FILE.replace(from, to));
            format!("{:#}", read(&path).expect_err("an invalid policy"))
        };
        assert_snapshot!(refused("1d", "1 month"), @r#"rule "a day old": invalid age "1 month": expected `1d`, `12h` or `2w`"#);
        assert_snapshot!(refused("\"ring\", allow", "\"a/b\", allow"), @r#"the name "a/b" contains a slash, which only exceptions have. Use `cratekeeper policy allow`, or choose another name"#);
        assert!(refused("younger_than", "younger").contains("unknown field `younger`"));
        assert!(refused("rule = [", "rule =\u{a0}[").ends_with("Replace them with ordinary ones"));
        assert_snapshot!(refused("reason", r#"overrides = ["young"], reason"#), @r#"rule "ring": there is no rule "young": expected "a day old", "private_names", or the ID of an advisory"#);
        assert_snapshot!(refused("rule = [", "other = ["), @"it contains no rules, so it would remove all of them. If you want that, write `rule = []`");
    }

    #[test]
    fn differences_ignore_the_spelling_of_values() {
        let (_directory, path) = written(FILE);
        let old = read(&path).expect("a valid policy");
        let mut new = old.clone();
        new.rule[0].hide =
            Some(Conditions { younger_than: Some("24h".to_owned()), ..Conditions::default() });
        let differences = |new: &Policy| Differences::between(&old, new).expect("valid rules");
        assert_eq!(differences(&new), Differences::default());
        new.contact.clear();
        new.private_names.clear();
        new.rule[0].name = "young".to_owned();
        new.rule[1].reason = None;
        let expected = Differences {
            added: vec!["young".to_owned()],
            changed: vec!["ring".to_owned()],
            removed: vec!["a day old".to_owned()],
            contact: Some(String::new()),
            private_names: Some(Vec::new()),
        };
        assert_eq!(differences(&new), expected);
    }
}
