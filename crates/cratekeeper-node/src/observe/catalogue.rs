//! Every metric that a node exports. `/metrics`, the reference for users and the tests all use this list.
//! To add a metric, add a row here. A test scrapes a cluster and reports metrics that are missing.

use std::fmt::Write;

use metrics::Unit;
use serde_json::{Value, json};

#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Kind {
    Counter,
    Gauge,
    Histogram(&'static [f64]),
}

/// A metric in the list.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Metric {
    pub(crate) name: &'static str,
    pub(crate) kind: Kind,
    pub(crate) labels: &'static [&'static str],
    pub(crate) help: &'static str,
    /// When the metric exists, if not every node of a cluster has it.
    pub(crate) only: Option<&'static str>,
}

impl Metric {
    const fn new(
        kind: Kind,
        name: &'static str,
        labels: &'static [&'static str],
        help: &'static str,
    ) -> Metric {
        Metric { name, kind, labels, help, only: None }
    }

    const fn only(mut self, when: &'static str) -> Metric {
        self.only = Some(when);
        self
    }

    pub(crate) fn kind_word(&self) -> &'static str {
        match self.kind {
            Kind::Counter => "counter",
            Kind::Gauge => "gauge",
            Kind::Histogram(_) => "histogram",
        }
    }

    /// Returns the unit, which follows from the end of the name, as is usual for Prometheus.
    pub(crate) fn unit(&self) -> Unit {
        let base = self.name.trim_end_matches("_total").trim_end_matches("_left");
        if base.ends_with("_seconds") {
            Unit::Seconds
        } else if base.ends_with("_bytes") {
            Unit::Bytes
        } else {
            Unit::Count
        }
    }
}

/// Buckets from a read in memory to a publish that waits for a new leader.
const SECONDS: Kind = Kind::Histogram(&[
    0.000_1, 0.000_5, 0.001, 0.002_5, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0,
    10.0, 30.0,
]);
/// Buckets from a small snapshot to many gigabytes over a slow link.
const LONG_SECONDS: Kind = Kind::Histogram(&[
    0.01, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0, 30.0, 60.0, 120.0, 300.0, 600.0, 1800.0,
]);
/// Buckets for the number of things that were done together.
const GROUP_SIZES: Kind =
    Kind::Histogram(&[1.0, 2.0, 4.0, 8.0, 16.0, 32.0, 64.0, 128.0, 256.0, 512.0]);

const LEADER: &str = "on the leader";
const TRACES: &str = "where traces are exported";
const TLS: &str = "where TLS is on";
const BACKUP: &str = "where backups are scheduled";
const SAVED_EVENTS: &str = "where events are saved in the bucket";
const CACHE: &str = "on nodes with a disk cache";
const PREFETCH: &str = "on nodes that prefetch crates";
const WEBHOOKS: &str = "where webhooks are configured";
const LIMIT: &str = "where requests are limited";
const MIRROR: &str = "where other registries are mirrored";
const IMAGES: &str = "where container images are enabled";
const PACKAGES: &str = "where `packages.formats` enables some";
const PROVIDER: &str = "where people sign in with a provider";
const ISSUERS: &str = "where issuers of OIDC tokens are configured";
const OSV: &str = "where `policy.osv` is set";
const ADVISORIES: &str = "on nodes that have read advisories as the leader";

const fn counter(
    name: &'static str,
    labels: &'static [&'static str],
    help: &'static str,
) -> Metric {
    Metric::new(Kind::Counter, name, labels, help)
}

const fn gauge(name: &'static str, labels: &'static [&'static str], help: &'static str) -> Metric {
    Metric::new(Kind::Gauge, name, labels, help)
}

const fn histogram(
    kind: Kind,
    name: &'static str,
    labels: &'static [&'static str],
    help: &'static str,
) -> Metric {
    Metric::new(kind, name, labels, help)
}

/// Sections of the reference with their metrics.
pub(crate) const CATALOGUE: &[(&str, &[Metric])] = &[
    ("The node", NODE),
    ("HTTP", HTTP),
    ("The registry", REGISTRY),
    ("Raft", RAFT),
    ("Snapshots", SNAPSHOTS),
    ("Storage", STORAGE),
    ("Blob storage", TARBALLS),
    ("Mirrors", MIRRORS),
    ("Operation", OPERATION),
    ("The process", PROCESS),
];

const NODE: &[Metric] = &[
    gauge(
        "cratekeeper_build_info",
        &["version"],
        "Always 1. The label `version` is the release of the node.",
    ),
    gauge(
        "cratekeeper_config_info",
        &["hash"],
        "Always 1. The label `hash` is a hash of the settings that must be the same on all nodes of a cluster.",
    ),
    gauge("cratekeeper_ready", &[], "1 if the node accepts requests. The same as `/readyz`."),
    gauge("cratekeeper_write_ready", &[], "1 if writes can succeed. The same as `/readyz/write`."),
    gauge(
        "cratekeeper_fault",
        &["kind"],
        "1 for the worst fault that this node has: `blob_writes`, `blob_reads`, `replication` or `disk_reads`.",
    ),
    gauge(
        "cratekeeper_gives_way",
        &[],
        "1 while this node leaves its clients to nodes that are better off, because of a fault or its disk.",
    ),
    gauge(
        "cratekeeper_clock_offset_seconds",
        &[],
        "How far the clock of this node is ahead of a quorum's, or behind it if negative. 0 if the difference is at most 10 seconds.",
    ),
    gauge(
        "cratekeeper_reads_without_quorum_seconds_left",
        &[],
        "How much longer this node may serve reads without a quorum. 0 unless it does so now.",
    ),
    gauge("cratekeeper_draining", &[], "1 while the node is draining or stopping."),
    gauge(
        "cratekeeper_feature_level",
        &[],
        "Feature level in force. Rises when every member supports the next one.",
    ),
];

const HTTP: &[Metric] = &[
    counter(
        "cratekeeper_http_requests_total",
        &["method", "route", "status"],
        "HTTP requests. The status is `none` if the client disconnected before the response.",
    ),
    histogram(
        SECONDS,
        "cratekeeper_http_request_duration_seconds",
        &["method", "route"],
        "Time from the request headers to the response headers.",
    ),
    counter(
        "cratekeeper_http_request_bytes_total",
        &["method", "route"],
        "Bytes of request bodies received.",
    ),
    counter(
        "cratekeeper_http_response_bytes_total",
        &["method", "route"],
        "Bytes of response bodies sent, after compression.",
    ),
    gauge(
        "cratekeeper_http_requests_in_flight",
        &[],
        "Requests whose response is not complete, including open event streams.",
    ),
];

const REGISTRY: &[Metric] = &[
    counter(
        "cratekeeper_index_requests_total",
        &["outcome"],
        "Requests for index files: `sent`, `unchanged` (304), `missing` (404), `failed`.",
    ),
    counter(
        "cratekeeper_publishes_total",
        &["outcome"],
        "Publishes: `accepted`, `already` (the same bytes were published before), `checked` (a dry run), a kind of rejection (`invalid`, `too_large`, `unauthenticated`, `forbidden`, `missing`, `conflict`), `too_slow`, `unknown` (may have succeeded), `unavailable`, `fault`, `abandoned` (the client disconnected).",
    ),
    histogram(
        SECONDS,
        "cratekeeper_publish_duration_seconds",
        &[],
        "Duration of a publish, including the upload.",
    ),
    counter(
        "cratekeeper_downloads_total",
        &["source"],
        "Tarball downloads: `stream` (sent by this node) or `redirect` (to the store).",
    ),
    counter(
        "cratekeeper_download_bytes_total",
        &[],
        "Bytes of tarballs streamed to clients.",
    ),
    gauge(
        "cratekeeper_download_records_used_ratio",
        &[],
        "How full the fullest record of who has downloaded what is today, in the store or in the memory of this node. At 1, downloads are no longer recorded.",
    ),
    counter(
        "cratekeeper_package_requests_total",
        &["format", "operation", "outcome"],
        "Requests of clients for packages other than crates. `operation` is `pull`, `push`, `remove` or `list`, and `outcome` is `accepted`, or why it failed, as for publishes. Clients look for each layer before they push it, so `missing` is usual.",
    )
    .only(PACKAGES),
    counter(
        "cratekeeper_readmes_total",
        &["outcome"],
        "Readmes and other contents for the pages of packages and images: `cached`, `read` (from the blob storage), `late` (the page was sent without them), `failed`.",
    ),
    counter(
        "cratekeeper_token_checks_total",
        &["outcome"],
        "Token checks: `accepted`, `refused` (revoked, expired, account disabled), `unknown`, `malformed`, `failed` (the lookup failed).",
    ),
    counter(
        "cratekeeper_old_address_requests_total",
        &["address", "token"],
        "Requests to `registry.old_addresses`, by their token: `none`, `current` (of this registry), `old` (the old registry accepts it), `ignored` (unknown, and not checked), `refused`, `unchecked` (the old registry gave no usable answer).",
    )
    .only("where old addresses are in use"),
    counter(
        "cratekeeper_log_checks_total",
        &["outcome"],
        "Requests for proofs, such as those of `cratekeeper verify`: `first` (the client has no checkpoint yet), `continued`, `restored` (a restore has lost versions that the client has seen), `foreign` (a checkpoint of another registry), `conflict` (the client has seen another history).",
    ),
    counter(
        "cratekeeper_sign_ins_total",
        &["outcome"],
        "Returns from the sign-in provider: `accepted`, a kind of rejection (`invalid`, `unauthenticated`, `forbidden`, `conflict`: the login is taken or invalid), `unknown` (may have succeeded), `unavailable`, `fault`.",
    )
    .only(PROVIDER),
    counter(
        "cratekeeper_identity_tokens_total",
        &["issuer", "outcome"],
        "OIDC tokens of jobs: `accepted`, `invalid`, `unavailable` (the issuer's keys could not be read). An accepted token counts once per node.",
    )
    .only(ISSUERS),
    gauge(
        "cratekeeper_issuer_keys_read_timestamp_seconds",
        &["issuer"],
        "Time at which the issuer's keys were last read, in seconds since 1970. 0 if that was not since the start of the node.",
    )
    .only(ISSUERS),
    gauge(
        "cratekeeper_events_sequence",
        &[],
        "Sequence number of the newest event applied on this node.",
    ),
    counter(
        "cratekeeper_events_applied_total",
        &["type"],
        "Events applied by this node since it started, including those it replayed from its log.",
    ),
    counter(
        "cratekeeper_events_folded_total",
        &[],
        "Events that were read to derive the state of a crate, an account or another stream. Grows quickly if `node.folded_crates_max` is too low.",
    ),
    counter(
        "cratekeeper_package_rows_read_total",
        &[],
        "Rows that were read about file packages and the owners of images.",
    )
    .only("where such packages exist"),
    gauge(
        "cratekeeper_search_sequence",
        &[],
        "Sequence number of the newest event in the search index. Lower than `cratekeeper_events_sequence` only while search is prepared after an upgrade.",
    ),
];

const RAFT: &[Metric] = &[
    gauge("cratekeeper_raft_term", &[], "Current Raft term."),
    gauge("cratekeeper_raft_leader_known", &[], "1 if the node knows a leader."),
    gauge("cratekeeper_raft_is_leader", &[], "1 on the leader."),
    gauge("cratekeeper_raft_is_voter", &[], "1 if the node is a voter."),
    gauge(
        "cratekeeper_raft_members",
        &["role"],
        "Members of the cluster by role, as known to this node.",
    ),
    counter(
        "cratekeeper_raft_leader_changes_total",
        &[],
        "Leader changes seen by this node, including the first leader.",
    ),
    counter(
        "cratekeeper_raft_elections_total",
        &[],
        "Elections in which this node was a candidate.",
    ),
    gauge("cratekeeper_raft_last_log_index", &[], "Index of the newest log entry."),
    gauge(
        "cratekeeper_raft_committed_index",
        &[],
        "Index of the newest committed log entry known to this node.",
    ),
    gauge("cratekeeper_raft_applied_index", &[], "Index of the newest applied log entry."),
    gauge(
        "cratekeeper_raft_apply_lag_entries",
        &[],
        "Committed log entries that this node has not applied yet.",
    ),
    gauge(
        "cratekeeper_raft_snapshot_index",
        &[],
        "Index of the newest log entry in the newest snapshot.",
    ),
    gauge("cratekeeper_raft_purged_index", &[], "Index of the newest entry purged from the log."),
    gauge(
        "cratekeeper_raft_quorum_ack_age_seconds",
        &[],
        "Time since a quorum last confirmed this leader.",
    )
    .only(LEADER),
    gauge(
        "cratekeeper_raft_peer_lag_entries",
        &["peer"],
        "Log entries that the peer has not confirmed. The label `peer` is a node ID.",
    )
    .only(LEADER),
    gauge(
        "cratekeeper_raft_peer_heard_age_seconds",
        &["peer"],
        "Time since the last response from the peer.",
    )
    .only(LEADER),
    gauge(
        "cratekeeper_raft_peer_connected",
        &["peer"],
        "1 if the peer is connected and confirms log entries.",
    )
    .only(LEADER),
    counter(
        "cratekeeper_raft_proposals_total",
        &["outcome"],
        "Proposals made by this node as the leader: `stored`, `conflict` (decided again), `not_leader`, `unknown` (no result in time), `fault`.",
    ),
    histogram(
        SECONDS,
        "cratekeeper_raft_proposal_duration_seconds",
        &[],
        "Time from a proposal until the leader has applied it.",
    )
    .only(LEADER),
    counter(
        "cratekeeper_commands_forwarded_total",
        &["outcome"],
        "Commands forwarded to the leader: `answered`, `not_leader`, `unknown`.",
    ),
    histogram(
        SECONDS,
        "cratekeeper_raft_log_append_duration_seconds",
        &[],
        "Time to write entries to the log, before they are synced to disk.",
    ),
    histogram(GROUP_SIZES, "cratekeeper_raft_log_append_entries", &[], "Log entries per append."),
    histogram(
        SECONDS,
        "cratekeeper_raft_log_sync_duration_seconds",
        &[],
        "Duration of an fsync of the log.",
    ),
    histogram(GROUP_SIZES, "cratekeeper_raft_log_sync_writes", &[], "Writes per fsync of the log."),
    histogram(
        SECONDS,
        "cratekeeper_raft_apply_duration_seconds",
        &[],
        "Time to apply a batch of log entries.",
    ),
    histogram(GROUP_SIZES, "cratekeeper_raft_apply_entries", &[], "Log entries per applied batch."),
];

const SNAPSHOTS: &[Metric] = &[
    gauge("cratekeeper_snapshot_bytes", &[], "Size of the newest snapshot."),
    histogram(
        LONG_SECONDS,
        "cratekeeper_snapshot_build_duration_seconds",
        &[],
        "Time to hash and publish a snapshot.",
    ),
    histogram(
        LONG_SECONDS,
        "cratekeeper_snapshot_install_duration_seconds",
        &[],
        "Time to install a snapshot after it was received.",
    ),
    histogram(
        LONG_SECONDS,
        "cratekeeper_snapshot_send_duration_seconds",
        &[],
        "Time to send a snapshot, until the other node has installed it.",
    )
    .only(LEADER),
    counter(
        "cratekeeper_snapshot_sends_total",
        &["outcome"],
        "Snapshots sent: `delivered`, `failed`.",
    )
    .only(LEADER),
    counter("cratekeeper_snapshot_sent_bytes_total", &[], "Bytes of snapshots sent.").only(LEADER),
    counter("cratekeeper_snapshot_received_bytes_total", &[], "Bytes of snapshots received."),
];

const STORAGE: &[Metric] = &[
    gauge(
        "cratekeeper_disk_stalled",
        &[],
        "1 while a write to the data directory has made no progress for over 20 seconds.",
    ),
    gauge(
        "cratekeeper_data_disk_size_bytes",
        &[],
        "Size of the file system that holds the data directory.",
    ),
    gauge(
        "cratekeeper_data_disk_free_bytes",
        &[],
        "Free space on the file system that holds the data directory. The space of a disk cache there counts as free.",
    ),
    gauge(
        "cratekeeper_data_bytes",
        &["part"],
        "Size of the data directory, by subdirectory. Files that snapshots share with the state count in both.",
    ),
    gauge(
        "cratekeeper_rocksdb_block_cache_bytes",
        &["db"],
        "Memory used by the block cache. The label `db` is `state` or `raftlog`.",
    ),
    gauge(
        "cratekeeper_rocksdb_memtable_bytes",
        &["db"],
        "Memory used by writes that are not flushed yet.",
    ),
    gauge("cratekeeper_rocksdb_table_bytes", &["db"], "Size of the table files."),
    gauge("cratekeeper_rocksdb_table_files", &["db"], "Number of live table files."),
    gauge(
        "cratekeeper_rocksdb_pending_compaction_bytes",
        &["db"],
        "Estimated bytes that compaction still has to rewrite.",
    ),
    gauge("cratekeeper_rocksdb_running_compactions", &["db"], "Running compactions."),
    gauge("cratekeeper_rocksdb_running_flushes", &["db"], "Running flushes."),
    counter(
        "cratekeeper_rocksdb_background_errors_total",
        &["db"],
        "Failed flushes and compactions since the database was opened.",
    ),
    gauge(
        "cratekeeper_rocksdb_writes_stopped",
        &["db"],
        "1 while writes are stopped until compaction catches up.",
    ),
    gauge(
        "cratekeeper_rocksdb_delayed_write_rate_bytes",
        &["db"],
        "Current write limit in bytes per second, or 0 if writes are not slowed down.",
    ),
];

const TARBALLS: &[Metric] = &[
    counter(
        "cratekeeper_tarball_store_requests_total",
        &["store", "operation", "outcome"],
        "Requests to the blob storage: `ok`, `absent`, `corrupt`, `unavailable`. The label `store` is `s3` or `disk`.",
    ),
    histogram(
        SECONDS,
        "cratekeeper_tarball_store_request_duration_seconds",
        &["store", "operation"],
        "Duration of a request to the blob storage. For `get`, the time until the first bytes.",
    ),
    counter(
        "cratekeeper_tarball_store_written_bytes_total",
        &[],
        "Bytes of tarballs written to the store, including those it already had.",
    ),
    counter(
        "cratekeeper_tarball_store_read_bytes_total",
        &[],
        "Bytes of tarballs read from the store.",
    ),
    counter(
        "cratekeeper_tarball_memory_hits_total",
        &[],
        "Downloads of popular tarballs from memory. They need neither the store nor the disk cache.",
    ),
    counter(
        "cratekeeper_tarball_streams_failed_total",
        &["outcome"],
        "Tarballs that could not be read completely: `corrupt` (checksum mismatch), `broken` (read error).",
    ),
    counter(
        "cratekeeper_disk_cache_requests_total",
        &["outcome"],
        "Reads through the disk cache: `hit`, `miss`, `shared` (the file was already being fetched), `bypass` (read from the bucket without a copy).",
    )
    .only(CACHE),
    gauge(
        "cratekeeper_disk_cache_used_bytes",
        &[],
        "Size of the copies in the disk cache.",
    )
    .only(CACHE),
    gauge(
        "cratekeeper_disk_cache_limit_bytes",
        &[],
        "Current limit of the disk cache. It falls when the volume runs short of space.",
    )
    .only(CACHE),
    gauge(
        "cratekeeper_prefetch_cached_crates",
        &[],
        "Crate versions that this node keeps in its disk cache, and can serve while the bucket is down.",
    )
    .only(PREFETCH),
    gauge(
        "cratekeeper_prefetch_missing_crates",
        &[],
        "Crate versions that are not fetched yet, do not fit into half of the disk cache, or are lost or corrupt in the bucket.",
    )
    .only(PREFETCH),
    counter(
        "cratekeeper_disk_cache_evictions_total",
        &[],
        "Copies that were deleted to keep the disk cache within its limit.",
    )
    .only(CACHE),
    counter(
        "cratekeeper_disk_cache_corrupt_copies_total",
        &[],
        "Corrupt copies that were found and deleted. Clients got the file from the bucket instead.",
    )
    .only(CACHE),
    counter(
        "cratekeeper_disk_cache_write_failures_total",
        &[],
        "Copies that could not be written to the disk.",
    )
    .only(CACHE),
    gauge(
        "cratekeeper_usage_bytes",
        &["state"],
        "Size of all packages and mirrors in the store, each file once, except for mirrored crates. The state `restorable` is what the retention of release 0.5.0 has hidden, and `live` is the rest. All nodes have the same values.",
    ),
    gauge(
        "cratekeeper_image_stored_bytes",
        &[],
        "Size of all layers and other blobs of container images. The leader measures it once an hour, and other nodes report 0.",
    )
    .only(IMAGES),
    counter(
        "cratekeeper_image_deleted_objects_total",
        &[],
        "Objects that this node has deleted from the store, because no image, file package or documentation needs them.",
    ),
    gauge(
        "cratekeeper_image_last_sweep_timestamp_seconds",
        &[],
        "Time of the last successful garbage collection, which deletes unused objects of all formats, in seconds since 1970. 0 on nodes that have not been the leader since their start.",
    ),
    counter(
        "cratekeeper_retention_releases_total",
        &["outcome"],
        "Versions and manifests that daily runs on this node have changed. The label `outcome` is `marked`, `restored` (its mark no longer counts) or `removed` (deleted). `expired` equals `removed`.",
    )
    .only("with retention rules"),
    gauge(
        "cratekeeper_retention_idle_seconds",
        &[],
        "Time for which there have been retention rules, but no completed run.",
    )
    .only("with retention rules"),
    gauge(
        "cratekeeper_retention_last_run_timestamp_seconds",
        &[],
        "Time at which the last daily run of the retention rules has completed, in seconds since 1970.",
    )
    .only("with retention rules"),
];

const MIRRORS: &[Metric] = &[
    counter(
        "cratekeeper_upstream_answers_total",
        &["upstream", "what", "from"],
        "Answers about mirrored crates and public packages. The label `what` is `index` (also for lists of public packages) or `tarball`. The label `from` is `cache`, `upstream` (it was asked) or `stale` (it was asked and did not answer).",
    )
    .only(MIRROR),
    counter(
        "cratekeeper_upstream_requests_total",
        &["upstream", "what", "outcome"],
        "Requests to mirrored registries: `ok`, `missing`, `unavailable`, `unusable` (the log has the reason).",
    )
    .only(MIRROR),
    histogram(
        SECONDS,
        "cratekeeper_upstream_request_duration_seconds",
        &["upstream", "what"],
        "Duration of a request to a mirrored registry, including the response body.",
    )
    .only(MIRROR),
    gauge(
        "cratekeeper_upstream_last_contact_timestamp_seconds",
        &["upstream"],
        "Time of the last usable answer of a mirrored registry, in seconds since 1970. 0 if there was none since the start of the node.",
    )
    .only(MIRROR),
    gauge(
        "cratekeeper_upstream_pulls_remaining",
        &["upstream"],
        "Number of pulls that a mirrored image registry still allows, from its last answer to this node.",
    )
    .only("where an upstream limits pulls"),
    counter(
        "cratekeeper_upstream_tarball_bytes_total",
        &["upstream", "from"],
        "Bytes of mirrored tarballs: received from the `upstream`, and sent from the store (`cache`).",
    )
    .only(MIRROR),
    gauge(
        "cratekeeper_upstream_stored_bytes",
        &["upstream"],
        "Size of all tarballs that a mirror has stored, on all nodes together. Nodes exchange it once a minute.",
    )
    .only(MIRROR),
    gauge(
        "cratekeeper_upstream_stored_limit_bytes",
        &["upstream"],
        "The `stored_bytes_max` of a mirror, or less if the disk has no space for that.",
    )
    .only(MIRROR),
    counter(
        "cratekeeper_upstream_anomalies_total",
        &["upstream", "kind"],
        "Unexpected changes in mirrored registries: `corrupt` (tarball), `changed` (checksum), `removed` (version or file), `ignored` (an answer that lacks too many versions).",
    )
    .only(MIRROR),
    gauge(
        "cratekeeper_upstream_uses_waiting",
        &[],
        "Number of first uses of mirrored versions that are not recorded yet. They wait while the cluster has no leader.",
    )
    .only(MIRROR),
    counter(
        "cratekeeper_policy_refusals_total",
        &["upstream", "effect"],
        "Downloads of mirrored versions that match a rule: refused ones (`deny`), and those that a rule only watches (`watch`).",
    )
    .only(MIRROR),
    gauge(
        "cratekeeper_advisories_read_timestamp_seconds",
        &[],
        "Time at which the advisories were last read, in seconds since 1970.",
    )
    .only(ADVISORIES),
    gauge(
        "cratekeeper_osv_read_timestamp_seconds",
        &[],
        "Time at which the source of this node's OSV advisories was last read, in seconds since 1970. It is 0 until the node knows that.",
    )
    .only(OSV),
    gauge(
        "cratekeeper_osv_newest_timestamp_seconds",
        &[],
        "Time at which the newest OSV advisory on this node was changed, in seconds since 1970. Reports about crates are rare, and count as up to 23 days newer.",
    )
    .only(OSV),
];

const OPERATION: &[Metric] = &[
    counter(
        "cratekeeper_task_panics_total",
        &["task"],
        "Panics of background tasks. Each is a bug; the node restarts the task.",
    ),
    counter(
        "cratekeeper_log_lines_dropped_total",
        &[],
        "Log lines that were lost, because standard error was blocked or has failed.",
    ),
    counter(
        "cratekeeper_trace_spans_total",
        &["outcome"],
        "Trace spans: `sent`, `failed`.",
    )
    .only(TRACES),
    gauge(
        "cratekeeper_tls_certificate_expiry_timestamp_seconds",
        &["port"],
        "Expiry time of the port's certificate (`http`, `peer`), in seconds since 1970.",
    )
    .only(TLS),
    counter(
        "cratekeeper_tls_reloads_total",
        &["port", "outcome"],
        "Certificate reloads after a file change: `loaded`, `refused` (the previous certificate stays in use).",
    )
    .only(TLS),
    gauge(
        "cratekeeper_backup_last_success_timestamp_seconds",
        &[],
        "Completion time of the newest backup, in seconds since 1970.",
    )
    .only(BACKUP),
    histogram(
        LONG_SECONDS,
        "cratekeeper_backup_duration_seconds",
        &[],
        "Duration of a backup.",
    )
    .only(BACKUP),
    counter("cratekeeper_backup_events_total", &[], "Events backed up.").only(BACKUP),
    counter(
        "cratekeeper_backup_failures_total",
        &[],
        "Failed backups.",
    )
    .only(BACKUP),
    gauge(
        "cratekeeper_saved_events_lag_seconds",
        &[],
        "How long saves in the bucket have failed on this leader, or the age of the oldest unsaved event if that is known and greater. 0 on other nodes.",
    )
    .only(SAVED_EVENTS),
    counter(
        "cratekeeper_saved_events_failures_total",
        &[],
        "Failed attempts to save events in the bucket.",
    )
    .only(SAVED_EVENTS),
    counter(
        "cratekeeper_webhook_deliveries_total",
        &["webhook", "outcome"],
        "Events for the receiver of a webhook: `accepted`, `failed` (once for each attempt), `skipped` (they waited for 3 days, or the receiver does not accept them).",
    )
    .only(WEBHOOKS),
    gauge(
        "cratekeeper_webhook_oldest_event_seconds",
        &["webhook"],
        "How long the next event of the webhook has been waiting. 0 if none waits, and on nodes that do not lead.",
    )
    .only(WEBHOOKS),
    counter(
        "cratekeeper_rate_limited_requests_total",
        &["client"],
        "Requests rejected by the rate limit, which counts per `token` or per `address`.",
    )
    .only(LIMIT),
];

const PROCESS: &[Metric] = &[
    counter("process_cpu_seconds_total", &[], "CPU time, user and system."),
    gauge("process_open_fds", &[], "Number of open file descriptors."),
    gauge("process_max_fds", &[], "Maximum number of open file descriptors."),
    gauge("process_virtual_memory_bytes", &[], "Virtual memory."),
    gauge("process_resident_memory_bytes", &[], "Resident memory."),
    gauge("process_start_time_seconds", &[], "Start time of the process, in seconds since 1970."),
    gauge("process_threads", &[], "Number of threads."),
];

pub(crate) fn all() -> impl Iterator<Item = &'static Metric> {
    CATALOGUE.iter().flat_map(|(_, metrics)| metrics.iter())
}

pub(crate) fn find(name: &str) -> Option<&'static Metric> {
    all().find(|metric| metric.name == name)
}

/// Returns the reference for users.
pub(crate) fn markdown() -> String {
    let mut text = "# Metrics\n\nMetrics that `GET /metrics` on the ops port returns, in the Prometheus text format. Printed by \
        `cratekeeper metrics`.\n"
        .to_owned();
    for (section, metrics) in CATALOGUE {
        let _ = write!(
            text,
            "\n## {section}\n\n| Metric | Type | Labels | Meaning |\n|---|---|---|---|\n"
        );
        for metric in *metrics {
            let labels: Vec<String> =
                metric.labels.iter().map(|label| format!("`{label}`")).collect();
            let only = metric.only.map(|when| format!(" Only {when}.")).unwrap_or_default();
            let (name, kind) = (metric.name, metric.kind_word());
            let _ = writeln!(
                text,
                "| `{name}` | {kind} | {} | {}{only} |",
                labels.join(", "),
                metric.help
            );
        }
    }
    text
}

pub(crate) fn json() -> Value {
    let rows = all().map(|metric| {
        json!({
            "name": metric.name,
            "type": metric.kind_word(),
            "unit": metric.unit().as_str(),
            "labels": metric.labels,
            "help": metric.help,
            "only": metric.only,
        })
    });
    json!({ "metrics": rows.collect::<Vec<_>>() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn metric_names_follow_the_rules_of_prometheus() {
        let mut seen = std::collections::BTreeSet::new();
        for metric in all() {
            let name = metric.name;
            assert!(seen.insert(name), "{name} is there twice");
            assert!(name.starts_with("cratekeeper_") || name.starts_with("process_"), "{name}");
            assert_eq!(name.ends_with("_total"), metric.kind == Kind::Counter, "{name}");
            assert!(!name.contains("_ms") && !name.contains("_kib"), "{name}");
            assert!(metric.help.ends_with('.'), "{name}: {}", metric.help);
            assert!(!metric.labels.contains(&"crate"), "{name} has a label without bound");
        }
    }
}
