//! `/metrics`: recorded metrics, and values that are read from the node for each scrape.

use cratekeeper_base::log_queue;
use cratekeeper_cluster::{Cluster, DatabaseGauges, Fault, Gauges, MemberRole, RaftGauges};
use metrics_exporter_prometheus::PrometheusHandle;

use super::samples::Samples;

/// Returns all metrics as text. `cache_bytes` is the size of a disk cache on the volume of the data directory.
pub(crate) async fn scrape(
    recorded: &PrometheusHandle,
    cluster: &Cluster,
    cache_bytes: Option<u64>,
) -> String {
    let mut samples = Samples::default();
    samples.put("cratekeeper_ready", flag(cluster.readiness().ready));
    samples.put("cratekeeper_write_ready", flag(cluster.readiness_for_writes().await.ready));
    let left = cluster.grace_period_left().unwrap_or_default();
    samples.put("cratekeeper_reads_without_quorum_seconds_left", left.as_secs_f64());
    samples.put("cratekeeper_draining", flag(cluster.is_draining()));
    if let Ok(level) = cluster.feature_level() {
        samples.put("cratekeeper_feature_level", f64::from(level));
    }
    retention(&mut samples, cluster);
    samples.put("cratekeeper_log_lines_dropped_total", log_queue::dropped_lines() as f64);
    usage(&mut samples, cluster);
    let gauges = cluster.gauges().await;
    node(&mut samples, &gauges);
    data_volume(&mut samples, &gauges, cache_bytes);
    process(&mut samples);
    let mut text = recorded.render();
    samples.render(&mut text);
    text
}

fn retention(samples: &mut Samples, cluster: &Cluster) {
    let storage = cluster.storage();
    let last_run_ms = storage.last_run.as_ref().map(|run| run.completed_at_ms);
    if let Some(time_ms) = last_run_ms {
        samples.put("cratekeeper_retention_last_run_timestamp_seconds", time_ms as f64 / 1e3);
    }

    // That time is missing if no run ever succeeds, and remains after retention has ended. So the alert needs another metric.
    let with_rules = storage.rule_sets.iter().rev().take_while(|set| !set.rules.rules.is_empty());
    if let Some(began_ms) = with_rules.map(|set| set.applied_at_ms).min() {
        let idle_ms = cluster.time_ms().saturating_sub(began_ms.max(last_run_ms.unwrap_or(0)));
        samples.put("cratekeeper_retention_idle_seconds", idle_ms as f64 / 1e3);
    }
}

/// Reports nothing while the rows catch up, because the sums are then those of the past.
fn usage(samples: &mut Samples, cluster: &Cluster) {
    if let (Ok(true), Ok(store)) = (cluster.read().knows_usage(), cluster.read().store_usage()) {
        for (state, history) in [("live", store.live), ("restorable", store.retired)] {
            let bytes = history.now() as f64;
            samples.put_with("cratekeeper_usage_bytes", &[("state", state)], bytes);
        }
    }
}

fn node(samples: &mut Samples, gauges: &Gauges) {
    for fault in Fault::ALL {
        let has_it = flag(gauges.diagnosis.fault == Some(fault));
        samples.put_with("cratekeeper_fault", &[("kind", fault.label())], has_it);
    }
    samples.put("cratekeeper_gives_way", flag(gauges.diagnosis.gives_way));
    samples.put("cratekeeper_clock_offset_seconds", gauges.clock_offset_seconds as f64);

    samples.put("cratekeeper_events_sequence", gauges.sequence as f64);
    if let Some(sequence) = gauges.search_sequence {
        samples.put("cratekeeper_search_sequence", sequence as f64);
    }
    if let Some(gauges) = &gauges.raft {
        raft(samples, gauges);
    }
    for gauges in &gauges.databases {
        database(samples, gauges);
    }
}

fn data_volume(samples: &mut Samples, gauges: &Gauges, cache_bytes: Option<u64>) {
    samples.put("cratekeeper_disk_stalled", flag(gauges.disk_stalled));
    if let Some(disk) = gauges.disk {
        // The cache yields its space, so it must not fire alerts.
        let free_bytes = disk.free_bytes.saturating_add(cache_bytes.unwrap_or(0));
        samples.put("cratekeeper_data_disk_size_bytes", disk.size_bytes as f64);
        samples.put("cratekeeper_data_disk_free_bytes", free_bytes as f64);
    }
    let cache = cache_bytes.map(|bytes| ("cache", bytes));
    for (part, bytes) in gauges.directories.iter().chain(&cache) {
        samples.put_with("cratekeeper_data_bytes", &[("part", part)], *bytes as f64);
    }
}

fn raft(samples: &mut Samples, raft: &RaftGauges) {
    samples.put("cratekeeper_raft_term", raft.term as f64);
    samples.put("cratekeeper_raft_leader_known", flag(raft.leader_known));
    samples.put("cratekeeper_raft_is_leader", flag(raft.is_leader));
    samples.put("cratekeeper_raft_is_voter", flag(raft.is_voter));
    for (role, count) in &raft.members {
        let role = match role {
            MemberRole::Voter => "voter",
            MemberRole::Learner => "learner",
            MemberRole::Reader => "reader",
        };
        samples.put_with("cratekeeper_raft_members", &[("role", role)], *count as f64);
    }
    samples.put("cratekeeper_raft_last_log_index", raft.last_log as f64);
    samples.put("cratekeeper_raft_committed_index", raft.committed as f64);
    samples.put("cratekeeper_raft_applied_index", raft.applied as f64);
    let lag = raft.committed.saturating_sub(raft.applied);
    samples.put("cratekeeper_raft_apply_lag_entries", lag as f64);
    samples.put("cratekeeper_raft_snapshot_index", raft.snapshot as f64);
    samples.put("cratekeeper_raft_purged_index", raft.purged as f64);
    if !raft.is_leader {
        return;
    }
    if let Some(age) = raft.quorum_ack_age {
        samples.put("cratekeeper_raft_quorum_ack_age_seconds", age.as_secs_f64());
    }
    for peer in &raft.peers {
        let id = peer.node.to_string();
        let of = [("peer", id.as_str())];
        samples.put_with("cratekeeper_raft_peer_lag_entries", &of, peer.lag as f64);
        samples.put_with("cratekeeper_raft_peer_connected", &of, flag(peer.connected));
        if let Some(heard) = peer.heard {
            let age = heard.as_secs_f64();
            samples.put_with("cratekeeper_raft_peer_heard_age_seconds", &of, age);
        }
    }
}

fn database(samples: &mut Samples, gauges: &DatabaseGauges) {
    for (name, value) in [
        ("cratekeeper_rocksdb_block_cache_bytes", gauges.block_cache_bytes),
        ("cratekeeper_rocksdb_memtable_bytes", gauges.memtable_bytes),
        ("cratekeeper_rocksdb_table_bytes", gauges.table_bytes),
        ("cratekeeper_rocksdb_table_files", gauges.table_files),
        ("cratekeeper_rocksdb_pending_compaction_bytes", gauges.pending_compaction_bytes),
        ("cratekeeper_rocksdb_running_compactions", gauges.running_compactions),
        ("cratekeeper_rocksdb_running_flushes", gauges.running_flushes),
        ("cratekeeper_rocksdb_background_errors_total", gauges.background_errors),
        ("cratekeeper_rocksdb_writes_stopped", u64::from(gauges.writes_stopped)),
        ("cratekeeper_rocksdb_delayed_write_rate_bytes", gauges.delayed_write_rate),
    ] {
        samples.put_with(name, &[("db", gauges.name)], value as f64);
    }
}

fn process(samples: &mut Samples) {
    let process = metrics_process::collector::collect();
    let count = |value: Option<u64>| value.map(|value| value as f64);
    for (name, value) in [
        ("process_cpu_seconds_total", process.cpu_seconds_total),
        ("process_open_fds", count(process.open_fds)),
        ("process_max_fds", count(process.max_fds)),
        ("process_virtual_memory_bytes", count(process.virtual_memory_bytes)),
        ("process_resident_memory_bytes", count(process.resident_memory_bytes)),
        ("process_start_time_seconds", count(process.start_time_seconds)),
        ("process_threads", count(process.threads)),
    ] {
        if let Some(value) = value {
            samples.put(name, value);
        }
    }
}

fn flag(value: bool) -> f64 {
    if value { 1.0 } else { 0.0 }
}
