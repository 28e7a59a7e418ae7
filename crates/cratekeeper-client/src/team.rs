//! `cratekeeper team …`.

use anyhow::Context;
use clap::Subcommand;
use cratekeeper_api::{Team, TeamGroups, TeamList, TeamQuota};
use cratekeeper_domain::{Rejection, format_size, parse_size};
use reqwest::Method;
use serde_json::Value;

use super::Output;
use super::print::{self, commas, line, note, table};
use super::typed;
use crate::client::{Api, parse, rows};

#[derive(Debug, Subcommand)]
pub(super) enum TeamCommand {
    /// Create a team, or replace the groups of an existing one. Packages get it as an owner with `cratekeeper owner add PACKAGE team:NAME`.
    Create {
        /// Name of the team.
        #[arg(value_name = "NAME", value_parser = typed::name())]
        team: String,
        /// Group of the sign-in provider whose members belong to the team; may be repeated. Default: none.
        #[arg(long = "group", value_name = "GROUP")]
        groups: Vec<String>,
    },
    /// Add accounts to a team.
    Add {
        /// Name of the team.
        #[arg(value_name = "NAME", value_parser = typed::name())]
        team: String,
        /// Accounts of the members.
        #[arg(required = true, value_name = "LOGIN", value_parser = typed::name())]
        logins: Vec<String>,
    },
    /// Remove accounts from a team. Members of its groups can only leave at the sign-in provider.
    Remove {
        /// Name of the team.
        #[arg(value_name = "NAME", value_parser = typed::name())]
        team: String,
        /// Accounts of the members.
        #[arg(required = true, value_name = "LOGIN", value_parser = typed::name())]
        logins: Vec<String>,
    },
    /// Delete a team permanently. Its members lose the rights that they had through it, and its name can never be used again.
    Delete {
        /// Name of the team.
        #[arg(value_name = "NAME", value_parser = typed::name())]
        team: String,
    },
    /// Limit the space of a team's packages, or show the limit. Once the team uses that much, its new uploads fail.
    Quota {
        /// Name of the team.
        #[arg(value_name = "NAME", value_parser = typed::name())]
        team: String,
        /// A size such as `200GiB`, `200 GB` or `200G`, or `none` to remove the quota. Default: show the quota.
        #[arg(value_name = "SIZE", value_parser = parse_quota)]
        size: Option<TeamQuota>,
    },
    /// Show the groups, members and quota of a team.
    Show {
        /// Name of the team.
        #[arg(value_name = "NAME", value_parser = typed::name())]
        team: String,
    },
    /// Show all teams.
    List,
}

pub(super) async fn run(command: TeamCommand, api: &Api, output: Output) -> anyhow::Result<()> {
    match command {
        TeamCommand::Create { team, groups } => create(&team, groups, api, output).await?,
        TeamCommand::Add { team, logins } => {
            let text = |login: &str| format!("added {login} to {team}");
            change(Method::PUT, &team, &logins, api, output, text).await?;
        }
        TeamCommand::Remove { team, logins } => {
            let text = |login: &str| format!("removed {login} from {team}");
            change(Method::DELETE, &team, &logins, api, output, text).await?;
        }
        TeamCommand::Delete { team } => {
            let answer = api.delete(&["teams", &team]).await?;
            print::answer(output, &answer, || line(format!("deleted team {team}")));
        }
        TeamCommand::Quota { team, size: Some(quota) } => {
            let sentence = about_quota(&team, quota.bytes);
            let answer = api.put(&["teams", &team, "quota"]).body(&quota).await?;
            print::answer(output, &answer, || line(sentence));
        }
        TeamCommand::Quota { team, size: None } => {
            let (found, json) = find(&team, api).await?;
            print::answer(output, &json, || line(about_quota(&team, found.quota_bytes)));
        }
        TeamCommand::Show { team } => {
            let (found, json) = find(&team, api).await?;
            print::answer(output, &json, || show(found));
        }
        TeamCommand::List => {
            let teams = api.get(&["teams"]).await?;
            print::answer_as(output, &teams, list)?;
        }
    }
    Ok(())
}

/// Also returns the team as the registry has sent it.
async fn find(team: &str, api: &Api) -> anyhow::Result<(Team, Value)> {
    let answer = api.get(&["teams"]).await?;
    let TeamList { teams } = parse(&answer)?;

    let mut with_json = teams.into_iter().zip(rows(&answer, "teams"));
    let (found, json) = with_json.find(|(it, _)| it.name == team).with_context(|| {
        format!("there is no team `{team}`; `cratekeeper team list` shows all teams")
    })?;
    Ok((found, json.clone()))
}

fn parse_quota(text: &str) -> Result<TeamQuota, Rejection> {
    let bytes = (text != "none").then(|| parse_size(text)).transpose()?;
    Ok(TeamQuota { bytes })
}

fn about_quota(team: &str, quota_bytes: Option<u64>) -> String {
    match quota_bytes.map(format_size) {
        Some(size) => format!(
            "team:{team} has a quota of {size}; `cratekeeper usage --team {team}` shows how much it uses"
        ),
        None => format!("team:{team} has no quota"),
    }
}

async fn create(team: &str, groups: Vec<String>, api: &Api, output: Output) -> anyhow::Result<()> {
    let TeamList { teams } = api.get(&["teams"]).json().await?;
    let former = teams.into_iter().filter(|it| it.name == team);
    let mut removed: Vec<String> = former.flat_map(|it| it.groups).collect();
    removed.retain(|group| !groups.contains(group));
    let sentence = if groups.is_empty() {
        format!("saved team {team}, without groups")
    } else {
        format!("saved team {team}, with the groups {}", groups.join(", "))
    };
    let answer = api.put(&["teams", team]).body(&TeamGroups { groups }).await?;
    print::answer(output, &answer, || {
        line(sentence);
        if !removed.is_empty() {
            note(format!(
                "The team no longer has the groups {}. To keep them, repeat the command with all groups",
                removed.join(", "),
            ));
        }
    });
    Ok(())
}

/// Adds or removes members one by one. As JSON, prints only one document.
async fn change(
    method: Method,
    team: &str,
    logins: &[String],
    api: &Api,
    output: Output,
    text: impl Fn(&str) -> String,
) -> anyhow::Result<()> {
    let mut answer = Value::Null;
    for login in logins {
        answer = api.call(method.clone(), &["teams", team, "members", login]).await?;
        if output == Output::Text {
            line(text(login));
        }
    }
    print::answer(output, &answer, || {});
    Ok(())
}

fn show(team: Team) {
    for group in team.groups {
        line(format!("group: {group}"));
    }
    for login in team.members {
        line(format!("member: {login}"));
    }
    if let Some(bytes) = team.quota_bytes {
        line(format!("quota: {}", format_size(bytes)));
    }
}

fn list(list: TeamList) {
    table(
        ["NAME", "GROUPS", "MEMBERS", "CREATED", "QUOTA"],
        list.teams.into_iter().map(|team| {
            [
                team.name,
                commas(&team.groups),
                commas(&team.members),
                team.created_at.to_string(),
                print::or_dash(team.quota_bytes.map(format_size)),
            ]
        }),
    );
}
