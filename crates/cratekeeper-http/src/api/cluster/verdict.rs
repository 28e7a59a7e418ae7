//! Whether the cluster works, and what to do if it does not. The page **Cluster**, the API and `cratekeeper cluster status` say the same.

use std::collections::BTreeMap;

use cratekeeper_cluster::{
    BuildOutlook, ClusterStatus, Diagnosis, DiskCondition, Fault, MemberRole, MemberStatus,
    ReadError, Reason,
};
use cratekeeper_domain::Timestamp;
use cratekeeper_domain::limits::DAY_MS;
use cratekeeper_services::app::App;

/// Certificates that expire sooner are a problem. The alert has the same limit.
const CERTIFICATE_WARNING_MS: u64 = 14 * DAY_MS;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Health {
    Healthy,
    /// The registry works, but needs attention.
    Degraded,
    /// The node that answers has no contact with a majority of the voters. Everything is then as it knew it last.
    NoMajority,
}

impl Health {
    pub(super) fn as_str(self) -> &'static str {
        match self {
            Health::Healthy => "healthy",
            Health::Degraded => "degraded",
            Health::NoMajority => "no majority",
        }
    }
}

#[derive(Debug)]
pub struct HealthReport {
    pub health: Health,
    /// What this means, and what to do, in complete sentences.
    pub findings: Vec<String>,
}

/// Returns the state of the cluster, and what it means.
pub async fn examine(app: &App) -> Result<(ClusterStatus, HealthReport), ReadError> {
    let mut status = app.cluster.status().await?;
    if app.cluster.has_quorum() {
        let verdict = with_majority(&status.members, app.store.troubles(), app.cluster.time_ms());
        return Ok((status, verdict));
    }
    // Raft remembers the last leader, but it may be the one that has failed.
    status.leader = None;
    for member in &mut status.members {
        member.leader = false;
    }
    let builds = about_builds(app.cluster.build_outlook());
    let mut verdict = without_majority(app.cluster.missing_voters(), &builds);
    let own = status.members.iter().find(|it| it.this_node && it.disk >= DiskCondition::Full);
    if let Some(own) = own {
        let waits = format!("{} is waiting for its disk.", own.name);
        let advice = "This node cannot follow the cluster, so ask another one for the status.";
        verdict.findings = vec![disk_problem(own).unwrap_or(waits), advice.to_owned()];
    }
    Ok((status, verdict))
}

/// Describes what happens to builds on a node without a quorum.
pub fn about_builds(outlook: BuildOutlook) -> String {
    let sentence = match outlook {
        BuildOutlook::WorkFor(left) => {
            let left = match left.as_secs() {
                seconds @ ..60 => format!("{seconds} s"),
                seconds @ 60..3600 => format!("{} min", seconds / 60),
                seconds => format!("{} h {} min", seconds / 3600, seconds / 60 % 60),
            };
            return format!(
                "Builds still work for another {left}, with versions that were used here before."
            );
        }
        BuildOutlook::Work => {
            "Builds continue to work on this node. It accepts tokens until `registry.token_trust_seconds` have passed."
        }
        BuildOutlook::WorkWithoutTokens => "Builds without a token continue to work.",
        BuildOutlook::Fail(Reason::Partitioned) => {
            "Builds fail on this node, because it is cut off: the blob storage indicates that the registry has continued without it."
        }
        BuildOutlook::Fail(Reason::UnknownTokens) => {
            "Builds fail as well, because tokens cannot be checked."
        }
        BuildOutlook::Fail(Reason::Behind | Reason::NoQuorum) => {
            "Builds fail on this node, because it has not caught up since its start. Do not restart nodes that still serve them."
        }
    };
    sentence.to_owned()
}

fn without_majority(missing: Option<String>, builds: &str) -> HealthReport {
    let missing = missing.map(|missing| format!("{missing}."));
    let known = [
        "This node cannot reach a quorum of the voters, so nothing can be published or changed through it. Ask another node for the status, because the others may still have a quorum.",
        builds,
    ];
    let advice = "If no node has a quorum, start the stopped nodes, or repair the network between them. If most volumes are permanently lost, follow \"Disaster recovery\" in the documentation.";
    let findings = known.into_iter().map(str::to_owned);
    HealthReport {
        health: Health::NoMajority,
        findings: findings.chain(missing).chain([advice.to_owned()]).collect(),
    }
}

fn with_majority(members: &[MemberStatus], store: Option<String>, now_ms: u64) -> HealthReport {
    let mut problems = problems(members, now_ms);
    problems.extend(store.map(|problem| format!("Packages: {problem}.")));
    if problems.is_empty() {
        HealthReport { health: Health::Healthy, findings: vec![reserve(members)] }
    } else {
        HealthReport { health: Health::Degraded, findings: problems }
    }
}

fn problems(members: &[MemberStatus], now_ms: u64) -> Vec<String> {
    let mut problems = Vec::new();
    if !members.iter().any(|member| member.leader) {
        let election =
            "There is no leader at the moment, so changes wait. An election takes about 2 seconds.";
        problems.push(election.to_owned());
    }
    let lacks_store = |it: &MemberStatus| it.diagnosis.fault.is_some_and(Fault::is_of_blob_storage);
    if members.iter().all(lacks_store) {
        problems.push("No node can use the blob storage, so publishes fail. The nodes stay ready, and serve the index and cached files.".to_owned());
    }
    for member in members {
        let is_explained = member.diagnosis.gives_way || member.disk.problem().is_some();
        problems.extend(condition_problem(member));
        problems.extend(problem(member).filter(|_| !is_explained));
    }
    problems.extend(members.iter().filter_map(clock_problem));
    problems.extend(configuration_problem(members));
    let certificates = members.iter();
    problems.extend(certificates.filter_map(|member| certificate_problem(member, now_ms)));
    let (voters, ready) = voters(members);
    if 2 < voters && ready == voters / 2 + 1 && ready < voters {
        // A node without blob storage still votes, and serves again when it is needed.
        let still_votes = |it: &MemberStatus| {
            it.role == MemberRole::Voter
                && !it.disk.rejects_entries()
                && it.diagnosis.gives_way
                && lacks_store(it)
        };
        let result = if members.iter().any(still_votes) {
            "requests can fail"
        } else {
            "nothing can be published"
        };
        problems.push(format!("If one more voter fails, {result}."));
    } else if ready <= voters / 2 && members.iter().any(|it| it.disk.rejects_entries()) {
        problems.push("Too few voters can write, so nothing can be published.".to_owned());
    }
    problems
}

/// Why the node is not ready, as far as the leader knows, and what to do.
fn problem(member: &MemberStatus) -> Option<String> {
    let problem = match (member.ready, member.lag_entries) {
        _ if member.draining => {
            " is stopping or being removed. If it stays a member, its next start makes it ready."
        }
        (Some(true), _) => return None,
        (None, _) => ": the leader has not reported its state. Try again in a moment.",
        (_, None) => " is not connected. Start it, or check its log and its network.",
        _ if member.role == MemberRole::Learner => " is joining. It votes once it has caught up.",
        _ => " is running, but not ready. /readyz on its ops port gives the reason.",
    };
    Some(format!("{}{problem}", member.name))
}

fn condition_problem(member: &MemberStatus) -> Option<String> {
    let Diagnosis { fault, reason, gives_way } = &member.diagnosis;
    let fault = fault.map(|fault| {
        let advice = match fault {
            Fault::BlobWrites => "Check its permissions, and the quota or free space.",
            Fault::BlobReads => "Check the storage, and this node's key, endpoint, CA and proxy.",
            Fault::Replication => "Check the network between the nodes, especially its MTU.",
            Fault::DiskReads => "Check its volume. If the errors continue, replace the node.",
        };
        format!("{} {fault}: {}. {advice}", member.name, reason.trim_end_matches('.'))
    });
    let decision =
        gives_way.then(|| "It gives way, so the other nodes serve its clients.".to_owned());

    let sentences: Vec<String> =
        [disk_problem(member), fault, decision].into_iter().flatten().collect();
    (!sentences.is_empty()).then(|| sentences.join(" "))
}

fn clock_problem(member: &MemberStatus) -> Option<String> {
    let (name, seconds) = (&member.name, member.clock_offset_seconds.unsigned_abs());
    let side = if member.clock_offset_seconds > 0 { "ahead" } else { "behind" };
    (seconds > 0).then(|| {
        format!("The clock of {name} is {seconds} seconds {side}. Check its time synchronization.")
    })
}

/// Releases have different keys and defaults, so only nodes with the leader's release are compared.
fn configuration_problem(members: &[MemberStatus]) -> Option<String> {
    let release = &members.iter().find(|it| it.leader)?.release;
    let mut by_hash: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for member in members.iter().filter(|it| it.release == *release) {
        if let Some(hash) = &member.config_hash {
            by_hash.entry(hash).or_default().push(&member.name);
        }
    }

    let mut groups: Vec<String> = by_hash.values().map(|names| names.join(", ")).collect();
    groups.sort();
    (groups.len() > 1).then(|| format!(
        "The nodes have different configurations: one on {}. Unless an update is in progress, compare `cratekeeper config show` on them.",
        groups.join("; another on ")
    ))
}

fn disk_problem(member: &MemberStatus) -> Option<String> {
    let advice = match member.disk {
        DiskCondition::Stalled => "Check its volume, and stop no other node.",
        _ => "Enlarge its volume.",
    };
    Some(format!("The disk of {} {}. {advice}", member.name, member.disk.problem()?))
}

fn certificate_problem(member: &MemberStatus, now_ms: u64) -> Option<String> {
    let time_ms = member.certificate_expires_at_ms?;
    let expires = match time_ms {
        _ if time_ms <= now_ms => "expired",
        _ if time_ms < now_ms + CERTIFICATE_WARNING_MS => "expires",
        _ => return None,
    };
    let day = Timestamp(time_ms).day();
    let name = &member.name;
    Some(format!(
        "A certificate of {name} {expires} on {day}. Replace its files; the node then loads them automatically."
    ))
}

/// What the cluster withstands while all its nodes are ready.
fn reserve(members: &[MemberStatus]) -> String {
    let nodes = members.len();
    let (voters, _) = voters(members);
    match (nodes, voters) {
        (1, _) => "The only node is ready. With three nodes, the registry keeps working while one of them is down.".to_owned(),
        (_, 0..=2) => format!(
            "All {nodes} nodes are ready, but nothing can be published while a voter is down. With three voters, one of them can fail."
        ),
        (_, 3..=4) => format!("All {nodes} nodes are ready. The registry keeps working while 1 voter is down."),
        _ => format!(
            "All {nodes} nodes are ready. The registry keeps working while {} voters are down.",
            (voters - 1) / 2
        ),
    }
}

/// Number of voters, and how many of them are ready.
fn voters(members: &[MemberStatus]) -> (usize, usize) {
    let voters = members.iter().filter(|member| member.role == MemberRole::Voter);
    let ready = voters
        .clone()
        .filter(|member| member.ready == Some(true) && !member.disk.rejects_entries());
    (voters.count(), ready.count())
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW_MS: u64 = 1_795_262_400_000;

    fn member(node: u64) -> MemberStatus {
        MemberStatus {
            node,
            name: format!("node-{node}"),
            address: String::new(),
            role: MemberRole::Voter,
            leader: node == 1,
            this_node: node == 2,
            sequence: Some(7),
            lag_entries: Some(0),
            ready: Some(true),
            draining: false,
            release: None,
            feature_level_max: None,
            free_disk_bytes: None,
            cached_crates: None,
            missing_crates: None,
            disk: DiskCondition::Working,
            diagnosis: Diagnosis::default(),
            config_hash: Some("same".to_owned()),
            clock_offset_seconds: 0,
            certificate_expires_at_ms: Some(NOW_MS + 90 * DAY_MS),
        }
    }

    fn findings(members: &[MemberStatus]) -> String {
        findings_with(members, None)
    }

    fn findings_with(members: &[MemberStatus], store: Option<&str>) -> String {
        let store = store.map(str::to_owned);
        let HealthReport { health, findings } = with_majority(members, store, NOW_MS);
        format!("{}: {}", health.as_str(), findings.join("\n"))
    }

    #[test]
    fn a_healthy_cluster_says_what_it_withstands() {
        let verdicts = [1, 2, 3, 5].map(|nodes| {
            let members: Vec<MemberStatus> = (1..=nodes).map(member).collect();
            findings(&members)
        });
        insta::assert_snapshot!(verdicts.join("\n"), @r"
        healthy: The only node is ready. With three nodes, the registry keeps working while one of them is down.
        healthy: All 2 nodes are ready, but nothing can be published while a voter is down. With three voters, one of them can fail.
        healthy: All 3 nodes are ready. The registry keeps working while 1 voter is down.
        healthy: All 5 nodes are ready. The registry keeps working while 2 voters are down.
        ");
    }

    #[test]
    fn a_cluster_that_lacks_packages_is_not_healthy() {
        insta::assert_snapshot!(findings_with(&[member(1)], Some("3 package files are missing")), @"degraded: Packages: 3 package files are missing.");
    }

    #[test]
    fn each_problem_comes_with_what_to_do() {
        let lost = MemberStatus {
            ready: Some(false),
            lag_entries: None,
            certificate_expires_at_ms: None,
            ..member(3)
        };
        let expiring =
            MemberStatus { certificate_expires_at_ms: Some(NOW_MS + 3 * DAY_MS), ..member(2) };
        insta::assert_snapshot!(findings(&[member(1), expiring, lost]), @r"
        degraded: node-3 is not connected. Start it, or check its log and its network.
        A certificate of node-2 expires on 2026-11-24. Replace its files; the node then loads them automatically.
        If one more voter fails, nothing can be published.
        ");
    }

    #[test]
    fn faults_clocks_and_configurations_name_their_nodes() {
        let mut members = [1, 2, 3, 4].map(member);
        members[0].clock_offset_seconds = -3600;
        members[1].diagnosis = Diagnosis {
            fault: Some(Fault::BlobReads),
            reason: "access denied".to_owned(),
            gives_way: true,
        };
        members[2].config_hash = Some("other".to_owned());
        members[3].config_hash = Some("newer".to_owned());
        members[3].release = Some("9.0.0".to_owned());
        insta::assert_snapshot!(findings(&members), @r"
        degraded: node-2 cannot reach its blob storage: access denied. Check the storage, and this node's key, endpoint, CA and proxy. It gives way, so the other nodes serve its clients.
        The clock of node-1 is 3600 seconds behind. Check its time synchronization.
        The nodes have different configurations: one on node-1, node-2; another on node-3. Unless an update is in progress, compare `cratekeeper config show` on them.
        ");
    }

    #[test]
    fn without_a_majority_the_missing_voters_are_named() {
        let missing = "2 of 3 voters do not answer: `node-1`, `node-3`".to_owned();
        insta::assert_snapshot!(without_majority(Some(missing), "Builds without a token continue to work.").findings.join("\n"), @r#"
        This node cannot reach a quorum of the voters, so nothing can be published or changed through it. Ask another node for the status, because the others may still have a quorum.
        Builds without a token continue to work.
        2 of 3 voters do not answer: `node-1`, `node-3`.
        If no node has a quorum, start the stopped nodes, or repair the network between them. If most volumes are permanently lost, follow "Disaster recovery" in the documentation.
        "#);
    }
}
