//! `cratekeeper cluster …`.

use std::fmt;

use anyhow::{Context, bail};
use clap::Subcommand;
use cratekeeper_api::{
    ClusterStatus, Invitation, InvitationResponse, LastBackup, Leader, Member, SnapshotTaken,
    Successor,
};

use super::Output;
use super::print::{self, line, or_dash, table};
use crate::client::{Api, parse};

#[derive(Debug, Subcommand)]
pub(super) enum ClusterCommand {
    /// Show whether the cluster is healthy and what to do if it is not, its members, and how up to date each member is.
    Status,
    /// Add the node at this peer address (`host:port`). It must be running with an empty data directory.
    Join {
        /// Peer address of the node, such as `node-2.example.com:8081`.
        address: String,
    },
    /// Remove a node permanently. Its ID is never used again. A running node drains first, for about 10 seconds; Ctrl-C does not cancel the removal.
    Remove {
        /// ID or name, as `cratekeeper cluster status` shows them. A number is always an ID.
        node: String,
    },
    /// Transfer leadership to a node.
    TransferLeader {
        /// ID or name. Default: the node that is most up to date.
        node: Option<String>,
    },
    /// Take a snapshot now and delete the older log entries.
    Snapshot,
}

pub(super) async fn run(command: ClusterCommand, api: &Api, output: Output) -> anyhow::Result<()> {
    match command {
        ClusterCommand::Status => {
            let answer = api.get(&["cluster"]).await?;
            let mut health = String::new();
            print::answer_as(output, &answer, |status: ClusterStatus| {
                show(&status);
                health = status.health;
            })?;
            if health == "no majority" {
                return Err(NoMajority.into());
            }
        }
        ClusterCommand::Join { address } => {
            let answer = api
                .post(&["cluster", "members"])
                .body(&Invitation { address: address.clone() })
                .await?;
            let invited: InvitationResponse = parse(&answer)?;
            let node = named(api, invited.node).await;
            print::answer(output, &answer, || line(format!("{address} joined as {node}")));
        }
        ClusterCommand::Remove { node } => {
            let node = find(api, &node).await?;
            let answer = api.delete(&["cluster", "members", &node.id.to_string()]).await;
            let answer = answer.with_context(|| format!("cannot remove {node}"))?;
            print::answer(output, &answer, || line(format!("removed {node}")));
        }
        ClusterCommand::TransferLeader { node } => {
            let node = match &node {
                Some(node) => Some(find(api, node).await?.id),
                None => None,
            };
            let answer = api.post(&["cluster", "leader"]).body(&Successor { node }).await?;
            let Leader { leader } = parse(&answer)?;
            let leader = named(api, leader).await;
            print::answer(output, &answer, || line(format!("{leader} leads")));
        }
        ClusterCommand::Snapshot => {
            let answer = api.post(&["cluster", "snapshot"]).await?;
            print::answer_as(output, &answer, |snapshot: SnapshotTaken| {
                line(format!("snapshot at log entry {}", snapshot.index));
            })?;
        }
    }
    Ok(())
}

/// The node that has answered cannot reach a majority of the voters.
#[derive(Debug, thiserror::Error)]
#[error("the cluster has no quorum")]
pub(crate) struct NoMajority;

/// A member with its ID, and its name if the cluster knows it.
struct Node {
    id: u64,
    name: Option<String>,
}

impl fmt::Display for Node {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "node {}", self.id)?;
        match &self.name {
            Some(name) => write!(f, " (`{name}`)"),
            None => Ok(()),
        }
    }
}

/// Finds the member with this ID or name.
async fn find(api: &Api, wanted: &str) -> anyhow::Result<Node> {
    if let Ok(id) = wanted.parse() {
        return Ok(named(api, id).await);
    }
    let members = status(api).await?.members;
    let found: Vec<&Member> = members.iter().filter(|it| it.name == wanted).collect();
    match found.as_slice() {
        [] => {
            bail!("no node has the name `{wanted}`; `cratekeeper cluster status` shows all nodes")
        }
        [member] => Ok(Node { id: member.node, name: Some(wanted.to_owned()) }),
        several => {
            let each =
                several.iter().map(|member| format!("{} at {}", member.node, member.address));
            bail!(
                "{} nodes have the name `{wanted}`: {}; use the ID",
                several.len(),
                each.collect::<Vec<_>>().join(", ")
            )
        }
    }
}

pub(super) async fn status(api: &Api) -> anyhow::Result<ClusterStatus> {
    api.get(&["cluster"]).json().await
}

/// Looks up the name of a member. It is only displayed, so errors are ignored.
async fn named(api: &Api, id: u64) -> Node {
    let status = status(api).await.ok();
    let name = status.and_then(|status| name_of(&status, id).map(str::to_owned));
    Node { id, name }
}

fn name_of(status: &ClusterStatus, id: u64) -> Option<&str> {
    let member = status.members.iter().find(|member| member.node == id)?;
    Some(&member.name)
}

fn readiness(member: &Member) -> &'static str {
    match member.ready {
        _ if member.draining => "draining",
        Some(true) => "yes",
        Some(false) => "no",
        None => "-",
    }
}

fn last_backup(backup: &LastBackup) -> String {
    let location = &backup.location;
    match &backup.problem {
        Some(problem) => format!("unknown, {location}: {problem}"),
        None => format!(
            "{}, sequence {}, {location}",
            or_dash(backup.finished_at.as_ref()),
            or_dash(backup.sequence)
        ),
    }
}

fn show(status: &ClusterStatus) {
    line(format!("health    {}", status.health));
    for finding in &status.findings {
        line(format!("          {finding}"));
    }
    line(format!("cluster   {}", status.cluster));
    let leader = status.leader.and_then(|leader| name_of(status, leader));
    line(format!(
        "leader    {} (term {}){}",
        or_dash(status.leader),
        status.term,
        leader.map_or_else(String::new, |name| format!(", `{name}`"))
    ));
    line(format!("history   sequence {}, chain {}", status.sequence, status.chain));
    line(format!(
        "log       last {}, applied {}, snapshot {}, purged {}",
        status.last_log,
        status.applied,
        or_dash(status.snapshot),
        or_dash(status.purged)
    ));
    line(format!("features  level {}", status.feature_level));
    line(format!("packages  {}", status.object_store));
    // The findings may already name it.
    if let Some(problem) = &status.object_store_problem
        && !status.findings.iter().any(|finding| finding.contains(problem.as_str()))
    {
        line(format!("          problem: {problem}"));
    }
    if let Some(backup) = &status.backup {
        line(format!("backup    {}", last_backup(backup)));
    }
    if let Some(at_risk) = &status.at_risk {
        line(format!("at risk   {}", at_risk.summary));
    }
    let caches = Vec::from_iter(status.members.iter().filter_map(|member| {
        let (cached, missing) = member.cached_crates.zip(member.missing_crates)?;
        Some(format!("{cached} of {} crates on `{}`", cached.saturating_add(missing), member.name))
    }));
    if !caches.is_empty() {
        line(format!("cached    {}", caches.join(", ")));
    }
    line("");
    table(
        ["NODE", "NAME", "ADDRESS", "ROLE", "RELEASE", "READY", "SEQUENCE", "LAG"],
        status.members.iter().map(|member| {
            let role = if member.leader { "leader" } else { member.role.as_str() };
            let here = if member.this_node { " (answers)" } else { "" };
            [
                member.node.to_string(),
                format!("{}{here}", member.name),
                member.address.clone(),
                role.to_owned(),
                or_dash(member.release.as_ref()),
                readiness(member).to_owned(),
                or_dash(member.sequence),
                or_dash(member.lag_entries),
            ]
        }),
    );
}
