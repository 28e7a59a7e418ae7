//! Validates `[cluster]`: how a node founds or joins its cluster, and the timing of Raft.

use std::time::Duration;

use anyhow::ensure;
use cratekeeper_cluster::{NodeRole, RaftOptions};
use cratekeeper_domain::{Login, NEWEST_LEVEL, OLDEST_LEVEL, TokenText};

use super::values::{at_least_one, host_and_port, incorrect, invalid, missing};
use crate::config::file::{Cluster, ConfigFile};
use crate::config::secret::secret;
use crate::config::settings::StartSettings;

pub(super) fn feature_level_max(cluster: &Cluster) -> anyhow::Result<Option<u32>> {
    let Some(level) = cluster.feature_level_max else { return Ok(None) };
    // Ignoring a lower limit would end the rollback that it promises.
    ensure!(
        OLDEST_LEVEL <= level,
        "cluster.feature_level_max is {level}, but this release needs feature level {OLDEST_LEVEL}. To upgrade, create a backup, stop all nodes, remove the key, and start them with this release. After that, you can return only with the backup"
    );
    ensure!(
        level <= NEWEST_LEVEL,
        "cluster.feature_level_max is {level}, but this release knows feature levels only up to {NEWEST_LEVEL}. Correct or remove the key"
    );
    Ok(Some(level))
}

pub(super) fn start(
    cluster: &Cluster,
    name: &str,
    role: NodeRole,
) -> anyhow::Result<StartSettings> {
    for peer in &cluster.peers {
        host_and_port("cluster.peers", peer)?;
    }
    match (cluster.start.as_str(), role) {
        ("join", _) => join(cluster),
        ("found", NodeRole::Voter) => found(cluster),
        ("found", NodeRole::Reader) => {
            let expected = "\"join\" or \"ordinal\", because a reader cannot bootstrap a cluster";
            Err(invalid("start", "found", expected, "cluster.start"))
        }
        ("ordinal", role) => {
            own_id(cluster)?;
            if ordinal(name)? == 0 && role == NodeRole::Voter {
                found(cluster)
            } else {
                join(cluster)
            }
        }
        (other, _) => {
            let expected = "\"found\", \"join\" or \"ordinal\"";
            Err(invalid("start", other, expected, "cluster.start"))
        }
    }
}

/// Returns the number at the end of a name such as `cratekeeper-12`.
fn ordinal(name: &str) -> anyhow::Result<u64> {
    let number = name.rsplit_once('-').and_then(|(_, number)| {
        let digits = number.bytes().all(|letter| letter.is_ascii_digit());
        digits.then(|| number.parse().ok()).flatten()
    });
    number.ok_or_else(|| {
        let expected = "a number at the end, such as \"-0\", because cluster.start is \"ordinal\"";
        invalid("node name", name, expected, "node.name or cluster.start")
    })
}

fn found(cluster: &Cluster) -> anyhow::Result<StartSettings> {
    Ok(StartSettings::Found {
        cluster: own_id(cluster)?,
        peers: cluster.peers.clone(),
        admin: admin_login(cluster)?,
        admin_token: admin_token(cluster)?,
    })
}

/// Returns the start of a restored node, which always bootstraps, and the login of its administrator. A node that is configured to join may
/// lack `cluster.id`, and then keeps that of the backup.
pub(crate) fn restored_start(
    config: &ConfigFile,
    of_backup: &str,
) -> anyhow::Result<(StartSettings, Login)> {
    let admin = admin_login(&config.cluster)?;
    let start = StartSettings::Found {
        cluster: cluster_id("cluster.id", config.cluster.id.as_deref().unwrap_or(of_backup))?,
        peers: config.cluster.peers.clone(),
        admin: admin.clone(),
        admin_token: None,
    };
    Ok((start, admin))
}

fn admin_login(cluster: &Cluster) -> anyhow::Result<Login> {
    Login::parse(&cluster.admin_login).map_err(|error| incorrect("cluster.admin_login", error))
}

fn join(cluster: &Cluster) -> anyhow::Result<StartSettings> {
    let id = cluster.id.as_deref();
    Ok(StartSettings::Join {
        cluster: id.map(|id| cluster_id("cluster.id", id)).transpose()?,
        peers: cluster.peers.clone(),
    })
}

fn own_id(cluster: &Cluster) -> anyhow::Result<String> {
    let id = cluster.id.as_deref().ok_or_else(|| {
        let expected = "a name that you choose once and keep, such as a UUID";
        missing("cluster ID", expected, "cluster.id")
    })?;
    cluster_id("cluster.id", id)
}

/// Validates the ID of a cluster. `key` is where it can be corrected.
pub(crate) fn cluster_id(key: &str, id: &str) -> anyhow::Result<String> {
    let fits = |letter: char| {
        letter.is_ascii_lowercase() || letter.is_ascii_digit() || "-_.".contains(letter)
    };
    ensure!(
        (1..=64).contains(&id.len()) && id.chars().all(fits),
        invalid("cluster ID", id, "1 to 64 of `a-z 0-9 - _ .`", key)
    );
    Ok(id.to_owned())
}

fn admin_token(cluster: &Cluster) -> anyhow::Result<Option<TokenText>> {
    let text = secret(
        "cluster.admin_token",
        cluster.admin_token.as_ref(),
        cluster.admin_token_file.as_deref(),
    )?;
    let token = text.map(|text| TokenText::parse(&text)).transpose();
    let problem = "invalid token: tokens end with a checksum, so a random text does not work. Without this key, the node generates one. \
        For Kubernetes, see \"Create the first token\" in the chart's README";
    token.map_err(|_| incorrect("cluster.admin_token", problem))
}

pub(super) fn raft(cluster: &Cluster) -> anyhow::Result<RaftOptions> {
    let heartbeat = at_least_one("cluster.heartbeat_ms", cluster.heartbeat_ms)?;
    let min = cluster.election_min_ms;
    // A fixed default would reject configurations that raise only the minimum.
    let max = cluster.election_max_ms.unwrap_or(min.saturating_add(300).max(700));

    let two_heartbeats = heartbeat * 2;
    ensure!(
        min >= two_heartbeats,
        invalid(
            "time",
            min,
            &format!("at least {two_heartbeats} ms, which is twice cluster.heartbeat_ms"),
            "cluster.election_min_ms"
        )
    );
    ensure!(
        max > min,
        invalid(
            "time",
            max,
            &format!("more than {min} ms, which is cluster.election_min_ms"),
            "cluster.election_max_ms"
        )
    );
    Ok(RaftOptions {
        heartbeat: Duration::from_millis(heartbeat),
        election_min: Duration::from_millis(min),
        election_max: Duration::from_millis(max),
        snapshot_entries: at_least_one("cluster.snapshot_entries", cluster.snapshot_entries)?,
        keep_entries: cluster.keep_entries,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::{Sources, load};

    fn started(name: &str, role: NodeRole) -> String {
        let set = ["cluster.id=example", "cluster.start=ordinal"];
        let config = load(&Sources::of_assignments(set)).expect("it can be read");
        match start(&config.cluster, name, role) {
            Ok(StartSettings::Found { cluster, .. }) => format!("founds {cluster}"),
            Ok(StartSettings::Join { cluster, .. }) => format!("joins {cluster:?}"),
            Err(error) => error.to_string(),
        }
    }

    #[test]
    fn only_the_voter_with_ordinal_zero_founds_a_cluster() {
        assert_eq!(started("cratekeeper-0", NodeRole::Voter), "founds example");
        for (name, role) in [
            ("cratekeeper-1", NodeRole::Voter),
            ("cratekeeper-10", NodeRole::Voter),
            ("cratekeeper-reader-0", NodeRole::Reader),
        ] {
            assert_eq!(started(name, role), "joins Some(\"example\")", "{name}");
        }
        for name in ["cratekeeper", "cratekeeper-", "cratekeeper-x", "cratekeeper-+1", "0"] {
            let said = started(name, NodeRole::Voter);
            assert!(said.contains(&format!("{name:?}")), "{said}");
        }
    }
}
