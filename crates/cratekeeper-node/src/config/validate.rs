//! Validates a configuration once. Every error names the key, its value and what is expected.

mod backup;
mod cache;
mod claims;
mod cluster;
mod docs;
mod http;
mod images;
mod issuer;
mod log;
mod node;
mod old_addresses;
mod old_tokens;
mod packages;
mod parts;
mod peer;
mod registry;
mod sign_in;
mod tarballs;
mod upstream;
mod values;
mod webhook;

use anyhow::{Error, anyhow};
pub(crate) use backup::{Stores, stores};
pub(crate) use cluster::{cluster_id, restored_start};
pub(crate) use images::path_warning;
pub(crate) use tarballs::{encryption, relative_store};
pub(super) use upstream::upstream;
use values::address;

use super::file::ConfigFile;
use super::settings::Settings;
use super::show::required_hash;

/// Converts the configuration to settings. Reads the files that contain secrets and CA certificates, and accesses nothing else.
pub(crate) fn validate(config: &ConfigFile) -> anyhow::Result<Settings> {
    settings(config).map_err(|first| all_errors(config, first))
}

/// Returns the first error of each part. `first` is the one with which the validation has ended.
fn all_errors(config: &ConfigFile, first: Error) -> Error {
    let errors = parts::parts(config).filter_map(|part| settings(&part).err());
    let mut messages: Vec<String> = errors.map(|error| format!("{error:#}")).collect();
    let message = format!("{first:#}");
    if !messages.contains(&message) {
        messages.insert(0, message);
    }
    match messages.len() {
        1 => first,
        _ => anyhow!(messages.join("\n")),
    }
}

fn settings(config: &ConfigFile) -> anyhow::Result<Settings> {
    let data_dir = node::data_dir(&config.node)?;
    let host = node::host_name();
    let peer_listen = address("peer.listen", &config.peer.listen)?;
    let name = config.node.name.clone().unwrap_or_else(|| host.clone());
    let role = node::role(&config.node)?;
    let tarballs = tarballs::settings(config)?;
    let http = http::settings(config, &data_dir)?;
    let backup = backup::settings(config, &tarballs)?;
    let start = cluster::start(&config.cluster, &name, role)?;
    let peer_address = peer::advertised(&config.peer, &host, peer_listen)?;
    let expects_peers = peer::expects_peers(&config.peer, &start, &peer_address);
    Ok(Settings {
        expects_peers,
        start,
        name,
        role,
        required_hash: required_hash(config)?,
        drain: node::drain(&config.node)?,
        feature_level_max: cluster::feature_level_max(&config.cluster)?,
        snapshot_bytes_per_second: peer::snapshot_rate(&config.peer)?,
        disk_reserve_bytes: config.node.disk_reserve_bytes,
        folded_crates_max: config.node.folded_crates_max,
        memory_bytes: node::memory_bytes(&config.node)?,
        index_cache_bytes: config.node.index_cache_bytes,
        ca_certificates: node::ca_certificates(&config.node)?,
        listen: http::listen(&config.http)?,
        upstreams: upstream::upstreams(config, &http.public_url)?,
        advisories: upstream::advisories(config, &http.public_url)?,
        osv: upstream::osv(config, &http.public_url)?,
        sign_in: sign_in::settings(config, &http.public_url)?,
        issuers: issuer::issuers(config)?,
        old_tokens: old_tokens::settings(config, &http)?,
        webhooks: webhook::webhooks(config)?,
        http,
        peer_listen,
        peer_address,
        peer_tls: peer::tls(&config.peer, expects_peers)?,
        ops_listen: address("ops.listen", &config.ops.listen)?,
        raft: cluster::raft(&config.cluster)?,
        token_trust: registry::token_trust(&config.registry)?,
        reads_without_quorum: registry::reads_without_quorum(&config.registry)?,
        cache: cache::settings(&config.cache, &data_dir, backup.as_ref())?,
        backup,
        events_in_bucket: config
            .backup
            .events_in_bucket
            .unwrap_or_else(|| !tarballs.place().is_below_unless_slow(&data_dir)),
        restore: backup::restore(config, &tarballs)?,
        tarballs,
        log: log::settings(&config.log)?,
        data_dir,
    })
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::config::{Sources, load};

    const GOOD: [&str; 5] = [
        "http.public_url=https://crates.example.org/",
        "cluster.id=example",
        "peer.insecure=true",
        "tarballs.kind=disk",
        "tarballs.directory=/srv/tarballs",
    ];

    fn judged(set: &[&str]) -> anyhow::Result<Settings> {
        validate(&load(&Sources::of_assignments(GOOD.iter().chain(set)))?)
    }

    fn refused(set: &[&str]) -> String {
        match judged(set) {
            Ok(_) => "accepted".to_owned(),
            Err(error) => format!("{error:#}"),
        }
    }

    #[test]
    fn a_valid_configuration_becomes_typed_settings() {
        let settings = judged(&["peer.advertise=node-1.example.org:8081"]).expect("it is good");
        assert_eq!(settings.http.public_url, "https://crates.example.org");
        assert_eq!(
            settings.http.rules.own_index_urls,
            ["sparse+https://crates.example.org/index/"]
        );
        assert_eq!(settings.peer_address, "node-1.example.org:8081");
        assert_eq!(settings.http.publish_deadline, Duration::from_secs(25));
        // Traefik keeps idle connections open for 90 s.
        assert_eq!(settings.listen.header_timeout, Duration::from_secs(100));
        assert_eq!(settings.raft.election_min, Duration::from_millis(400));
    }

    #[test]
    fn the_maximum_election_timeout_follows_the_minimum() {
        let max = |keys: &[&str]| judged(keys).expect("it is good").raft.election_max.as_millis();
        assert_eq!(max(&[]), 700);
        assert_eq!(max(&["cluster.election_min_ms=300"]), 700);
        assert_eq!(max(&["cluster.election_min_ms=750"]), 1050);
        assert_eq!(max(&["cluster.election_min_ms=750", "cluster.election_max_ms=800"]), 800);
    }

    #[test]
    fn the_peer_address_defaults_to_the_host_name() {
        let settings = judged(&["peer.listen=0.0.0.0:7000"]).expect("it is good");
        assert_eq!(settings.peer_address, format!("{}:7000", node::host_name()));
    }

    #[test]
    fn only_several_nodes_need_certificates() {
        assert_eq!(refused(&["peer.insecure=false"]), "accepted");
        for listen in ["peer.listen=0.0.0.0:8081", "peer.listen=127.0.0.1:8081"] {
            let error = refused(&["peer.insecure=false", "cluster.peers=other:8081", listen]);
            assert!(error.starts_with("missing peer certificates"), "{error}");
        }
    }

    #[test]
    fn a_memory_budget_in_the_wrong_unit_is_rejected() {
        assert!(refused(&["node.memory_bytes=1536"]).ends_with("Correct node.memory_bytes."));
        assert_eq!(refused(&["node.memory_bytes=268435456"]), "accepted");
    }

    #[test]
    fn errors_of_different_parts_are_reported_together() {
        let set = ["registry.read_access=private", "http.listen=8080", "tarballs.kind=s3"];
        insta::assert_snapshot!(refused(&set), @r#"
        invalid address "8080": expected an IP address and a port, such as "0.0.0.0:8080". Correct http.listen.
        missing blob storage: expected the name of a bucket. Set tarballs.bucket, or use tarballs.kind = "disk" with a directory.
        invalid read access "private": expected "public" or "authenticated". Correct registry.read_access.
        "#);
    }

    #[test]
    fn configuration_errors_name_the_key_and_what_is_expected() {
        let refusals = [
            refused(&["node.data_dir=here"]),
            refused(&["http.listen=8080"]),
            refused(&["http.public_url=crates.example.org"]),
            refused(&["http.tls_key=/k"]),
            refused(&["http.publish_deadline_seconds=0"]),
            refused(&["peer.tls_certificate=/c", "peer.tls_key=/k"]),
            refused(&["cluster.id=Example!"]),
            refused(&["cluster.start=begin"]),
            refused(&["cluster.start=ordinal", "node.name=north"]),
            refused(&["node.role=watcher"]),
            refused(&["node.role=reader"]),
            refused(&["node.drain_wait_seconds=9999"]),
            refused(&["cluster.feature_level_max=99"]),
            refused(&["peer.snapshot_bytes_per_second=100"]),
            refused(&["cluster.peers=node-2"]),
            refused(&["cluster.peers=a:8081 b:8081"]),
            refused(&["cluster.admin_token=ck_wrong"]),
            refused(&["cluster.admin_login=An Admin"]),
            refused(&["cluster.election_min_ms=150"]),
            refused(&["tarballs.kind=s3"]),
            refused(&["registry.read_access=private"]),
            refused(&["registry.name=my crates"]),
            refused(&["registry.token_trust_seconds=2"]),
            refused(&["registry.reads_without_quorum_seconds=604801"]),
            refused(&["registry.own_index_aliases=nowhere"]),
            refused(&["log.level=loud=very"]),
        ];
        insta::assert_snapshot!(refusals.join("\n"), @r#"
        invalid data directory "here": expected an absolute path. Correct node.data_dir.
        invalid address "8080": expected an IP address and a port, such as "0.0.0.0:8080". Correct http.listen.
        invalid public URL "crates.example.org": expected an http or https URL without query, such as "https://crates.example.org". Correct http.public_url.
        http.tls_certificate and http.tls_key belong together. Set both or neither.
        invalid time 0: expected 1 to 604800 seconds. Correct http.publish_deadline_seconds.
        peer.tls_certificate, peer.tls_key and peer.tls_ca belong together. Set all or none.
        invalid cluster ID "Example!": expected 1 to 64 of `a-z 0-9 - _ .`. Correct cluster.id.
        invalid start "begin": expected "found", "join" or "ordinal". Correct cluster.start.
        invalid node name "north": expected a number at the end, such as "-0", because cluster.start is "ordinal". Correct node.name or cluster.start.
        invalid role "watcher": expected "voter" or "reader". Correct node.role.
        invalid start "found": expected "join" or "ordinal", because a reader cannot bootstrap a cluster. Correct cluster.start.
        invalid time 9999: expected 0 to 3600 seconds. Correct node.drain_wait_seconds.
        cluster.feature_level_max is 99, but this release knows feature levels only up to 26. Correct or remove the key
        invalid rate 100: expected at least 65536 bytes per second. Correct peer.snapshot_bytes_per_second.
        invalid address "node-2": expected a host and a port, such as "cratekeeper-0.example.org:8081". Correct cluster.peers.
        invalid address "a:8081 b:8081": expected a host and a port, such as "cratekeeper-0.example.org:8081". Correct cluster.peers.
        invalid token: tokens end with a checksum, so a random text does not work. Without this key, the node generates one. For Kubernetes, see "Create the first token" in the chart's README. Correct cluster.admin_token.
        invalid login `An Admin`: expected 1 to 64 characters from a-z, 0-9, `-`, `_` and `.`, starting with a letter or digit. Correct cluster.admin_login.
        invalid time 150: expected at least 300 ms, which is twice cluster.heartbeat_ms. Correct cluster.election_min_ms.
        missing blob storage: expected the name of a bucket. Set tarballs.bucket, or use tarballs.kind = "disk" with a directory.
        invalid read access "private": expected "public" or "authenticated". Correct registry.read_access.
        invalid registry name "my crates": expected letters, digits, "-" and "_", starting with a letter. Correct registry.name.
        invalid time 2: expected at least 3 seconds, or every election would look like a lost quorum. Correct registry.token_trust_seconds.
        invalid time 604801: expected at most 604800 seconds. Correct registry.reads_without_quorum_seconds.
        invalid index URL "nowhere": expected the same URL as in cargo's configuration, such as "sparse+https://crates.example.org/index/". Correct registry.own_index_aliases.
        invalid log level "loud=very": expected "error", "warn", "info", "debug", "trace", or directives such as "info,cratekeeper_cluster=debug". Correct log.level.
        "#);
    }
}
