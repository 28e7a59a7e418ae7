//! `/admin/cluster`: whether the cluster is healthy, its nodes, and the last backup.

use cratekeeper_domain::format_size;
use cratekeeper_domain::words::{counted, plural};
use maud::{Html, html};

use crate::Frame;
use crate::moment::{ago, exact, until};
use crate::words::sentence;

const BACK_UP: &str = "cratekeeper backup create --to /srv/backup --data-dir /var/lib/cratekeeper \\
    --config /etc/cratekeeper/cratekeeper.toml --without-packages";
const RESTORE: &str = "mv /var/lib/cratekeeper /var/lib/cratekeeper.old
cratekeeper restore --from /srv/backup --config /etc/cratekeeper/cratekeeper.toml --take-over-store";

#[derive(Debug)]
pub struct ClusterPage {
    pub health: ClusterHealth,
    /// What this means, and what to do.
    pub findings: Vec<String>,
    pub term: u64,
    /// Sequence number of the newest event.
    pub sequence: u64,
    /// Index of the newest log entry on the node that answers.
    pub last_log: u64,
    /// Index of the newest log entry in its snapshot.
    pub snapshot: Option<u64>,
    pub nodes: Vec<NodeRow>,
    /// `None` without automatic backups.
    pub backup: Option<LastBackup>,
    /// What the loss of the blob storage or of all volumes would cost now.
    pub at_risk: String,
    /// Number of webhooks in the configuration of the node that answers.
    pub webhooks: usize,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ClusterHealth {
    Healthy,
    /// The registry works, but needs attention.
    Degraded,
    /// The node that answers has no contact with a majority. Everything is then as it knew it last.
    NoMajority,
}

/// A member of the cluster. Unknown values are `None`.
#[derive(Debug, Clone)]
pub struct NodeRow {
    pub id: u64,
    pub name: String,
    pub role: NodeRole,
    pub leader: bool,
    /// True for the node that answers.
    pub this_node: bool,
    pub release: Option<String>,
    /// Number of log entries that the node still has to apply.
    pub lag: Option<u64>,
    pub free_disk_bytes: Option<u64>,
    /// Size of that disk. Nodes do not report it to each other, so only the node that answers has one.
    pub disk_bytes: Option<u64>,
    /// Crate versions that the node has prefetched, and those that it lacks. `None` if it does not prefetch.
    pub cached_crates: Option<u64>,
    pub missing_crates: Option<u64>,
    /// `None` also if the node has no certificate.
    pub certificate_expires_at_ms: Option<u64>,
    pub ready: Option<bool>,
    /// True if the node is about to stop.
    pub draining: bool,
    /// True if the node leaves its clients to nodes that are better off.
    pub gives_way: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NodeRole {
    Voter,
    /// Becomes a voter when it has caught up.
    Learner,
    /// Never votes.
    Reader,
}

#[derive(Debug)]
pub struct LastBackup {
    /// Directory or bucket.
    pub location: String,
    /// `None` if there is no backup yet.
    pub finished_at_ms: Option<u64>,
    /// Sequence number of the newest event in the backup.
    pub sequence: Option<u64>,
    /// Age from which on a newer backup should exist.
    pub overdue_after_ms: u64,
    /// Why the last backup is unknown.
    pub problem: Option<String>,
}

impl ClusterPage {
    pub fn render(&self, frame: &Frame<'_>) -> String {
        let here = self.nodes.iter().find(|node| node.this_node);
        let content = html! {
            h1 { "Cluster" }
            div data-refresh="5" {
                (self.banner(frame.now_ms))
                div.split {
                    div.pile { (self.all_nodes(frame.now_ms)) }
                    div.pile {
                        section.card { h2 { "Last backup" } (self.last_backup(frame.now_ms)) }
                        section.card { h2 { "At risk" } p { (sentence(&self.at_risk)) } }
                        section.card { h2 { "Snapshot" } (self.newest_snapshot()) }
                        section.card {
                            h2 { "Webhooks" }
                            p { a href="/admin/webhooks" { (counted(self.webhooks, "receiver")) " of events" } }
                        }
                    }
                }
                p.muted {
                    "As of " (exact(frame.now_ms))
                    @if let Some(here) = here { ", seen from " (here.name) }
                }
            }
        };
        frame.document("Cluster", &content)
    }

    fn all_nodes(&self, now_ms: u64) -> Html {
        html! {
            section.card {
                h2 {
                    "Nodes "
                    small {
                        @match self.nodes.iter().find(|node| node.leader) {
                            Some(leader) => { "Leader: " (leader.name) }
                            None => "No leader",
                        }
                        ", term " (self.term)
                    }
                }
                ul.nodes { @for node in &self.nodes { (node.render(now_ms)) } }
            }
        }
    }

    /// The state, with what it means and what to do.
    fn banner(&self, now_ms: u64) -> Html {
        let (state, trouble) = (self.state(now_ms), self.backup_trouble(now_ms));
        match self.health {
            ClusterHealth::Healthy => html! {
                div class={ "notice " (state.class()) } {
                    p { strong { (state.words()) ". " } @if let Some((_, advice)) = trouble { (sentence(advice)) } @else { (self.findings.join(" ")) } }
                    @if trouble.is_some() { p { (self.findings.join(" ")) } }
                }
            },
            ClusterHealth::Degraded => html! {
                div class={ "notice " (state.class()) } {
                    p { strong { (state.words()) ". " } "The registry works, but needs attention:" }
                    ul {
                        @for finding in &self.findings { li { (sentence(finding)) } }
                        @if let Some((_, advice)) = trouble { li { (sentence(advice)) } }
                    }
                }
            },
            ClusterHealth::NoMajority => html! {
                div.notice.bad {
                    p { strong { "No quorum. " } "This page shows the last known state." }
                    ul { @for finding in &self.findings { li { (sentence(finding)) } } }
                    (recovery())
                }
            },
        }
    }

    fn last_backup(&self, now_ms: u64) -> Html {
        let Some(backup) = &self.backup else {
            return html! { p { span.state.warn { "None. " } code { "backup.to" } " is not configured." } };
        };
        let newer = backup.sequence.map(|last| self.sequence.saturating_sub(last));
        let newer = newer.filter(|newer| *newer > 0);
        html! {
            p {
                @if let Some(problem) = &backup.problem {
                    span.state.warn { "Unknown. " } (sentence(problem))
                } @else if let Some(time_ms) = backup.finished_at_ms {
                    @if self.backup_trouble(now_ms).is_some() { span.state.warn { "Overdue: " } }
                    (ago(now_ms, time_ms))
                    @if let Some(newer) = newer { ", " (counted(newer, "newer event")) }
                } @else {
                    span.state.warn { "There is none yet." }
                }
            }
            p.muted { code { (backup.location) } }
        }
    }

    fn newest_snapshot(&self) -> Html {
        let Some(snapshot) = self.snapshot else {
            return html! { p { "This node has none yet." } };
        };
        let newer = self.last_log.saturating_sub(snapshot);
        html! { p { "Log entry " (snapshot) ", " (plural(newer, "newer entry", "newer entries")) } }
    }
}

impl NodeRow {
    fn render(&self, now_ms: u64) -> Html {
        let role = match self.role {
            _ if self.leader => "leader",
            NodeRole::Voter => "voter",
            NodeRole::Learner => "joining",
            NodeRole::Reader => "reader",
        };
        html! {
            li {
                h3 { (self.name) " " span.version { (role) ", ID " (self.id) } " " (self.readiness()) }
                dl {
                    div { dt { "Disk" } dd { (self.free_disk()) } }
                    div { dt { "Release" } dd { (self.release.as_deref().unwrap_or("unknown")) } }
                    div { dt { "Lag" } dd { (self.lag_in_words()) } }
                    div { dt { "Certificate" } dd { (self.certificate(now_ms)) } }
                    @if let Some((cached, missing)) = self.cached_crates.zip(self.missing_crates) {
                        div { dt { "Cached crates" } dd { (cached) " of " (cached.saturating_add(missing)) } }
                    }
                }
            }
        }
    }

    fn readiness(&self) -> Html {
        match self.ready {
            _ if self.draining => html! { span.badge { "stopping" } },
            _ if self.gives_way => html! { span.badge.bad { "gives way" } },
            Some(true) => html! { span.badge.good { "ready" } },
            Some(false) if self.is_down() => html! { span.badge.bad { "down" } },
            Some(false) => html! { span.badge.bad { "not ready" } },
            None => html! { span.badge { "unknown" } },
        }
    }

    fn lag_in_words(&self) -> String {
        match self.lag {
            None => "unknown".to_owned(),
            Some(0) => "none".to_owned(),
            Some(lag) => plural(lag, "entry", "entries"),
        }
    }

    fn free_disk(&self) -> Html {
        let Some(free) = self.free_disk_bytes else {
            return html! { "unknown" };
        };
        let Some(all) = self.disk_bytes.filter(|all| *all > 0) else {
            return html! { (format_size(free)) " free" };
        };
        let used = 100 - (free.saturating_mul(100) / all).min(100);
        html! {
            // The alert about the disk has the same limit.
            span.state.warn[used > 90] {
                (format_size(free)) " of " (format_size(all)) " free"
                svg.gauge aria-hidden="true" { rect width={ (used) "%" } height="100%" {} }
            }
        }
    }

    /// A node that reports its disk also reports its certificate, if it has one.
    fn certificate(&self, now_ms: u64) -> Html {
        match self.certificate_expires_at_ms {
            Some(time_ms) if time_ms <= now_ms => html! { "expired " (ago(now_ms, time_ms)) },
            Some(time_ms) => html! { "expires " (until(now_ms, time_ms)) },
            None if self.free_disk_bytes.is_some() => html! { "none" },
            None => html! { "unknown" },
        }
    }
}

/// What to do if a majority is lost permanently. The documentation has the same steps, but in an emergency, few people have it at hand.
fn recovery() -> Html {
    html! {
        h2 { "If most voters are lost permanently, with their data" }
        p { "Copy these steps now, because this page disappears with the first one. You lose only what no remaining node has received." }
        ol {
            li { "Stop all remaining nodes. Keep their data directories." }
            li {
                "On each of these machines, create a backup of the stopped node. Continue with the one whose last log entry has the highest term, then leader, then index:"
                pre tabindex="0" { code { (BACK_UP) } }
            }
            li {
                "On that machine, replace the data directory:"
                pre tabindex="0" { code { (RESTORE) } }
            }
            li { "Start this node. Then start all other nodes with empty data directories. They join automatically." }
        }
        p { "Your paths may differ. On Kubernetes, follow “Disaster recovery” in the documentation." }
    }
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::limits::DAY_MS;

    use super::*;
    use crate::ClusterState;

    const NOW_MS: u64 = Frame::EXAMPLE.now_ms;

    fn node(id: u64) -> NodeRow {
        NodeRow {
            id,
            name: format!("node-{id}"),
            role: NodeRole::Voter,
            leader: id == 1,
            this_node: id == 2,
            release: Some("0.3.0".to_owned()),
            lag: Some(0),
            free_disk_bytes: Some(41_345_678_900),
            disk_bytes: (id == 2).then_some(270 << 30),
            cached_crates: None,
            missing_crates: None,
            certificate_expires_at_ms: Some(NOW_MS + 90 * DAY_MS),
            ready: Some(true),
            draining: false,
            gives_way: false,
        }
    }

    fn cluster(nodes: Vec<NodeRow>) -> ClusterPage {
        ClusterPage {
            health: ClusterHealth::Healthy,
            findings: vec!["All 3 nodes are ready.".to_owned()],
            term: 7,
            sequence: 120,
            last_log: 1_000,
            snapshot: Some(900),
            nodes,
            backup: None,
            at_risk: String::new(),
            webhooks: 2,
        }
    }

    #[test]
    fn the_banner_names_the_state_and_what_to_do() {
        let banner = |health| {
            let findings = vec!["node-3 is not connected".to_owned()];
            let cluster = ClusterPage { health, findings, ..cluster(vec![node(1)]) };
            cluster.banner(NOW_MS).into_string()
        };
        assert!(banner(ClusterHealth::Healthy).contains(r#"warn"><p><strong>No backup. <"#));
        let degraded = banner(ClusterHealth::Degraded);
        assert!(degraded.contains("<li>Node-3 is not connected.</li>"), "{degraded}");
        assert!(!degraded.contains("cratekeeper restore"));
        assert!(banner(ClusterHealth::NoMajority).contains("cratekeeper restore --from"));
    }

    #[test]
    fn only_a_cluster_with_a_recent_backup_is_healthy() {
        let state = |finished_at_ms, problem: Option<&str>| {
            let backup = LastBackup {
                location: "/srv/backup".to_owned(),
                finished_at_ms,
                sequence: None,
                overdue_after_ms: DAY_MS,
                problem: problem.map(str::to_owned),
            };
            let cluster = ClusterPage { backup: Some(backup), ..cluster(vec![node(1)]) };
            cluster.state(NOW_MS).words().to_owned()
        };
        assert_eq!(state(Some(NOW_MS - DAY_MS), None), "Healthy");
        assert_eq!(state(Some(NOW_MS - DAY_MS - 1), None), "Backup overdue");
        assert_eq!(state(None, None), "No backup");
        assert_eq!(state(None, Some("access denied")), "Backup unknown");
    }

    #[test]
    fn a_node_that_is_down_matters_more_than_a_backup() {
        let state = |ready, lag| {
            let second = NodeRow { ready, lag, ..node(2) };
            let cluster =
                ClusterPage { health: ClusterHealth::Degraded, ..cluster(vec![node(1), second]) };
            cluster.state(NOW_MS)
        };
        let down = ClusterState::Failure("node-2 is down".to_owned());
        assert_eq!(state(Some(false), None), down);
        assert_eq!(state(Some(false), Some(9)).words(), "Degraded");
        assert_eq!(state(None, None).words(), "Degraded");
    }

    #[test]
    fn free_space_is_compared_with_the_disk_if_that_is_known() {
        assert!(node(2).free_disk().into_string().contains("39 GiB of 270 GiB free"));
        assert_eq!(node(1).free_disk().into_string(), "39 GiB free");
    }

    #[test]
    fn the_steps_after_a_loss_are_those_of_the_documentation() {
        let documentation = include_str!("../../../../docs/operate/disaster-recovery.md");
        for commands in [BACK_UP, RESTORE] {
            let commands = commands.replace("\\\n    ", "");
            assert!(documentation.contains(&commands), "{commands}");
        }
    }

    #[test]
    fn the_last_backup_is_shown_with_what_it_lacks() {
        let backup = |finished_at_ms, sequence, problem: Option<&str>| {
            let cluster = ClusterPage {
                backup: Some(LastBackup {
                    location: "s3://backups/crates".to_owned(),
                    finished_at_ms,
                    sequence,
                    overdue_after_ms: DAY_MS,
                    problem: problem.map(str::to_owned),
                }),
                ..cluster(vec![node(1)])
            };
            cluster.last_backup(NOW_MS).into_string()
        };
        assert!(backup(Some(NOW_MS), Some(119), None).contains("</time>, 1 newer event</p>"));
        assert!(backup(Some(NOW_MS), Some(120), None).contains("</time></p>"));
        assert!(backup(None, None, None).contains("There is none yet."));
        assert!(backup(None, None, Some("access denied")).contains("Access denied."));
        let none = cluster(vec![node(1)]).last_backup(NOW_MS).into_string();
        assert!(none.contains("not configured") && !none.contains("href"));
    }
}
