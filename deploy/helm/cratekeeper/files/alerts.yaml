# Alert rules for Prometheus. The chart copies them into a PrometheusRule.
# All nodes of a cluster, including read replicas, must have the same `job` and `namespace`, because the alerts group by these labels. No other
# program may have both.
# Each alert has a runbook and tests in deploy/runbooks. Replace `https://cratekeeper.example/runbooks/` with the place where you keep the
# runbooks.
groups:
  - name: cratekeeper-cluster
    rules:
      # The chart adds the labels of its nodes to `absent`. Without the chart, do the same if this Prometheus monitors several clusters:
      # `or absent(cratekeeper_ready{job="one"}) or absent(cratekeeper_ready{job="other"})`.
      - alert: CratekeeperUnavailable
        expr: max by (namespace, job) (cratekeeper_ready) == 0 or absent(cratekeeper_ready)
        for: 3m
        labels:
          severity: critical
        annotations:
          summary: No Cratekeeper node is ready
          description: "Prometheus has found no ready node of {{ $labels.job }} {{ $labels.namespace }} for 3 minutes. Builds and publishes probably fail."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-unavailable.md
      # A replaced pod has a new address, so the labels of the node itself may be new.
      - alert: CratekeeperDown
        expr: |
          up == 0
          and on (namespace, job)
          group by (namespace, job) (last_over_time(cratekeeper_build_info[1d]))
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: A Cratekeeper node does not respond
          description: "{{ $labels.instance }} {{ $labels.pod }} has not responded to Prometheus for 3 minutes."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-down.md
      - alert: CratekeeperNodeNotReady
        expr: cratekeeper_ready == 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: A Cratekeeper node is running but not ready
          description: "{{ $labels.instance }} {{ $labels.pod }} has not been ready for 10 minutes."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-node-not-ready.md
      - alert: CratekeeperNodeGivesWay
        expr: cratekeeper_gives_way == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A node has left its clients to the other nodes
          description: "{{ $labels.instance }} {{ $labels.pod }} cannot do its work, and has given way to the other nodes for 5 minutes. An update stops at this node."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-node-gives-way.md
      - alert: CratekeeperNodeFault
        expr: cratekeeper_fault == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A node cannot use its blob storage, replicate, or read its disk
          description: "{{ $labels.instance }} {{ $labels.pod }} has had the fault {{ $labels.kind }} for 5 minutes. Requests can fail unless it gives way to other nodes."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-node-fault.md
      - alert: CratekeeperClockSkew
        expr: abs(cratekeeper_clock_offset_seconds) > 10
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The clock of a node is wrong
          description: "The clock of {{ $labels.instance }} {{ $labels.pod }} differs from the quorum's time by {{ $value | humanizeDuration }}."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-clock-skew.md
      - alert: CratekeeperTaskPanicking
        expr: increase(cratekeeper_task_panics_total[15m]) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: A background task has panicked
          description: "The task {{ $labels.task }} of {{ $labels.instance }} {{ $labels.pod }} has panicked. Its work may be left undone."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-task-panicking.md
      - alert: CratekeeperRestarting
        expr: changes(process_start_time_seconds[1h]) > 3 and on (namespace, job, instance) cratekeeper_build_info
        labels:
          severity: warning
        annotations:
          summary: A Cratekeeper node keeps restarting
          description: "{{ $labels.instance }} {{ $labels.pod }} has started {{ $value }} times within an hour."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-restarting.md
      - alert: CratekeeperNoLeader
        expr: max by (namespace, job) (cratekeeper_raft_leader_known) == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The cluster has no leader
          description: "No node of {{ $labels.job }} {{ $labels.namespace }} has known a leader for a minute. Nothing can be published. Builds that need a token work only within registry.reads_without_quorum_seconds."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-no-leader.md
      - alert: CratekeeperInsufficientVoters
        expr: |
          sum by (namespace, job) (cratekeeper_raft_is_voter)
            < floor(max by (namespace, job) (cratekeeper_raft_members{role="voter"}) / 2) + 1
          and sum by (namespace, job) (cratekeeper_raft_is_voter) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: Fewer than a quorum of the voters respond
          description: "Only {{ $value }} voters of {{ $labels.job }} {{ $labels.namespace }} respond. Nothing can be published. Builds that need a token work only within registry.reads_without_quorum_seconds."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-insufficient-voters.md
      - alert: CratekeeperNoSpareVoter
        expr: |
          sum by (namespace, job) (cratekeeper_raft_is_voter)
            == floor(max by (namespace, job) (cratekeeper_raft_members{role="voter"}) / 2) + 1
          and max by (namespace, job) (cratekeeper_raft_members{role="voter"}) > 2
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: One more failure stops publishing
          description: "Only {{ $value }} voters of {{ $labels.job }} {{ $labels.namespace }} respond, which is the smallest possible quorum."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-no-spare-voter.md
      - alert: CratekeeperMembershipMismatch
        expr: |
          sum by (namespace, job) (cratekeeper_raft_is_voter)
            != max by (namespace, job) (cratekeeper_raft_members{role="voter"})
          and sum by (namespace, job) (cratekeeper_raft_is_voter) > 0
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: The members of the cluster and the running nodes differ
          description: "{{ $value }} voters of {{ $labels.job }} {{ $labels.namespace }} respond, but the cluster has a different number of voters."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-membership-mismatch.md
      - alert: CratekeeperLearnerStuck
        expr: max by (namespace, job) (cratekeeper_raft_members{role="learner"}) > 0
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: A new node does not become a voter
          description: "{{ $labels.job }} {{ $labels.namespace }} has had {{ $value }} learners for 30 minutes."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-learner-stuck.md
      - alert: CratekeeperVersionSkew
        expr: count by (namespace, job) (count by (namespace, job, version) (cratekeeper_build_info)) > 1
        for: 2h
        labels:
          severity: warning
        annotations:
          summary: Nodes run different releases
          description: "{{ $labels.job }} {{ $labels.namespace }} has run {{ $value }} different releases for 2 hours. An upgrade is probably incomplete."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-version-skew.md
      - alert: CratekeeperConfigurationDrift
        expr: count by (namespace, job) (count by (namespace, job, hash) (cratekeeper_config_info)) > 1
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: Nodes have different configurations
          description: "The nodes of {{ $labels.job }} {{ $labels.namespace }} have had {{ $value }} different configurations for an hour."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-configuration-drift.md
  - name: cratekeeper-raft
    rules:
      - alert: CratekeeperFrequentLeaderChanges
        expr: max by (namespace, job) (increase(cratekeeper_raft_leader_changes_total[15m])) >= 4
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The leader changes often
          description: "{{ $labels.job }} {{ $labels.namespace }} has changed its leader {{ $value | humanize }} times within 15 minutes. Each change delays publishes by one to two seconds."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-frequent-leader-changes.md
      - alert: CratekeeperNoRecentQuorumAck
        expr: cratekeeper_raft_quorum_ack_age_seconds > 5
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: The leader has no contact with a quorum
          description: "The leader {{ $labels.instance }} {{ $labels.pod }} had its last contact with a quorum {{ $value | humanizeDuration }} ago, so it cannot accept changes."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-no-recent-quorum-ack.md
      - alert: CratekeeperPeerDisconnected
        expr: cratekeeper_raft_peer_connected == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The leader cannot reach a member
          description: "The leader {{ $labels.instance }} {{ $labels.pod }} has had no connection to node {{ $labels.peer }} for 5 minutes."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-peer-disconnected.md
      - alert: CratekeeperFollowerLagging
        expr: cratekeeper_raft_peer_lag_entries > 1000
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A member is far behind the leader
          description: "Node {{ $labels.peer }} has been more than 1000 log entries behind the leader {{ $labels.instance }} {{ $labels.pod }} for 5 minutes. It lacks {{ $value }} now."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-follower-lagging.md
      - alert: CratekeeperApplyLagging
        expr: cratekeeper_raft_apply_lag_entries > 1000
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A node is slow to apply committed changes
          description: "{{ $labels.instance }} {{ $labels.pod }} has not applied {{ $value }} committed log entries yet, so its reads may return old data."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-apply-lagging.md
      - alert: CratekeeperSearchLagging
        expr: cratekeeper_events_sequence - cratekeeper_search_sequence > 1000
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Search is not available on a node
          description: "{{ $labels.instance }} {{ $labels.pod }} has to process {{ $value }} more events before `cargo search` works on it. Builds and publishes are not affected."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-search-lagging.md
      - alert: CratekeeperProposalFailures
        expr: sum by (namespace, job) (increase(cratekeeper_raft_proposals_total{outcome=~"unknown|fault"}[10m])) > 3
        labels:
          severity: warning
        annotations:
          summary: The result of some changes is unknown
          description: "Within 10 minutes, {{ $labels.job }} {{ $labels.namespace }} could not confirm the result of {{ $value | humanize }} changes in time."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-proposal-failures.md
      - alert: CratekeeperSlowLogSync
        expr: |
          histogram_quantile(0.99,
            sum by (namespace, job, instance, pod, le) (rate(cratekeeper_raft_log_sync_duration_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Syncing the Raft log is slow
          description: "The slowest 1 % of log syncs on {{ $labels.instance }} {{ $labels.pod }} take {{ $value | humanizeDuration }} or more. Every publish waits for a sync."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-slow-log-sync.md
      - alert: CratekeeperSlowApply
        expr: |
          histogram_quantile(0.99,
            sum by (namespace, job, instance, pod, le) (rate(cratekeeper_raft_apply_duration_seconds_bucket[5m]))) > 0.5
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Applying log entries is slow
          description: "The slowest 1 % of batches on {{ $labels.instance }} {{ $labels.pod }} take {{ $value | humanizeDuration }} or more to apply."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-slow-apply.md
  - name: cratekeeper-storage
    rules:
      - alert: CratekeeperDiskStalled
        expr: cratekeeper_disk_stalled == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The disk of a node hangs
          description: "The disk of the data directory of {{ $labels.instance }} {{ $labels.pod }} has made no progress for over a minute, so this node cannot store changes."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-disk-stalled.md
      - alert: CratekeeperDiskFilling
        expr: |
          predict_linear(cratekeeper_data_disk_free_bytes[6h], 24 * 3600) < 0
          and cratekeeper_data_disk_free_bytes / cratekeeper_data_disk_size_bytes < 0.4
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: The disk will be full within a day
          description: "{{ $labels.instance }} {{ $labels.pod }}: at the rate of the last 6 hours, the disk of the data directory will be full within a day."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-disk-filling.md
      - alert: CratekeeperDiskAlmostFull
        expr: cratekeeper_data_disk_free_bytes / cratekeeper_data_disk_size_bytes < 0.1
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: The disk is almost full
          description: "{{ $labels.instance }} {{ $labels.pod }}: {{ $value | humanizePercentage }} of the disk of the data directory is free."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-disk-almost-full.md
      - alert: CratekeeperWritesStalled
        expr: cratekeeper_rocksdb_writes_stopped > 0 or cratekeeper_rocksdb_delayed_write_rate_bytes > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: RocksDB slows down writes
          description: "RocksDB `{{ $labels.db }}` on {{ $labels.instance }} {{ $labels.pod }} slows down writes until compaction has caught up."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-writes-stalled.md
      - alert: CratekeeperStorageErrors
        expr: cratekeeper_rocksdb_background_errors_total > 0
        labels:
          severity: critical
        annotations:
          summary: RocksDB reports errors
          description: "RocksDB `{{ $labels.db }}` on {{ $labels.instance }} {{ $labels.pod }} could not write data. The disk is full or broken."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-storage-errors.md
      - alert: CratekeeperTarballStoreErrors
        expr: |
          sum by (namespace, job) (rate(cratekeeper_tarball_store_requests_total{outcome="unavailable"}[5m]))
            / sum by (namespace, job) (rate(cratekeeper_tarball_store_requests_total[5m])) > 0.05
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: Requests to the blob storage fail
          description: "{{ $value | humanizePercentage }} of the requests of {{ $labels.job }} {{ $labels.namespace }} to the blob storage fail. Publishes fail, and so do downloads of files that are not cached."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-tarball-store-errors.md
      - alert: CratekeeperTarballDamaged
        expr: |
          sum by (namespace, job) (
            increase(cratekeeper_tarball_store_requests_total{operation="get", outcome=~"absent|corrupt"}[1h])) > 0
          or sum by (namespace, job) (increase(cratekeeper_tarball_streams_failed_total{outcome="corrupt"}[1h])) > 0
        labels:
          severity: critical
        annotations:
          summary: A published tarball is missing or corrupt
          description: "The blob storage of {{ $labels.job }} {{ $labels.namespace }} has lost or changed a published tarball."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-tarball-damaged.md
      - alert: CratekeeperCratesNotCached
        expr: cratekeeper_prefetch_missing_crates > 0
        for: 2h
        labels:
          severity: warning
        annotations:
          summary: A node needs the bucket for some crates
          description: "The disk cache of {{ $labels.pod }} {{ $labels.instance }} lacks {{ $value }} crate versions. Builds that need them fail while the bucket is down."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-crates-not-cached.md
      - alert: CratekeeperHistoryConflict
        expr: sum by (namespace, job) (increase(cratekeeper_log_checks_total{outcome="conflict"}[1h])) > 0
        labels:
          severity: warning
        annotations:
          summary: A client has seen another history
          description: "A client of {{ $labels.job }} {{ $labels.namespace }} has seen other versions than the registry has."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-history-conflict.md
      # Before the first sweep, the metric is 0. The leader needs some minutes for it.
      - alert: CratekeeperImageSweepTooOld
        expr: time() - max by (namespace, job) (cratekeeper_image_last_sweep_timestamp_seconds) > 3 * 86400
        for: 2h
        labels:
          severity: warning
        annotations:
          summary: Unused files are not deleted
          description: "{{ $labels.job }} {{ $labels.namespace }} has not deleted unused files of images, packages and documentation for 3 days, so its blob storage grows."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-image-sweep-too-old.md
      # Runs pause for a week after a gap in the downloads, which includes the first week of a registry.
      - alert: CratekeeperRetentionNotRunning
        expr: min by (namespace, job) (cratekeeper_retention_idle_seconds) > 10 * 86400
        for: 2h
        labels:
          severity: warning
        annotations:
          summary: The retention rules do not run
          description: "{{ $labels.job }} {{ $labels.namespace }} has not completed a run of its retention rules for 10 days, so old versions fill its storage and quotas."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-retention-not-running.md
  - name: cratekeeper-requests
    rules:
      - alert: CratekeeperHighErrorRate
        expr: |
          sum by (namespace, job) (rate(cratekeeper_http_requests_total{status=~"5.."}[5m]))
            / sum by (namespace, job) (rate(cratekeeper_http_requests_total[5m])) > 0.01
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: Requests fail with server errors
          description: "{{ $value | humanizePercentage }} of the requests to {{ $labels.job }} {{ $labels.namespace }} fail with a 5xx status."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-high-error-rate.md
      - alert: CratekeeperSlowIndex
        expr: |
          histogram_quantile(0.99,
            sum by (namespace, job, le) (rate(cratekeeper_http_request_duration_seconds_bucket{route="/index/{*path}"}[5m]))) > 0.5
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The index is slow
          description: "The slowest 1 % of index requests to {{ $labels.job }} {{ $labels.namespace }} take {{ $value | humanizeDuration }} or more, so builds start slowly."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-slow-index.md
      - alert: CratekeeperFileDescriptorsRunningOut
        expr: process_open_fds / process_max_fds > 0.8 and on (namespace, job, instance) cratekeeper_build_info
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: A node has few free file descriptors
          description: "{{ $labels.instance }} {{ $labels.pod }} uses {{ $value | humanizePercentage }} of its file descriptors. It accepts no more connections when all are in use."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-file-descriptors-running-out.md
  - name: cratekeeper-operation
    rules:
      - alert: CratekeeperCertificateExpiringSoon
        expr: cratekeeper_tls_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: A certificate expires soon
          description: "The `{{ $labels.port }}` certificate of {{ $labels.instance }} {{ $labels.pod }} expires in {{ $value | humanizeDuration }}."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-certificate-expiring-soon.md
      - alert: CratekeeperCertificateExpiring
        expr: cratekeeper_tls_certificate_expiry_timestamp_seconds - time() < 2 * 86400
        labels:
          severity: critical
        annotations:
          summary: A certificate expires within two days
          description: "The `{{ $labels.port }}` certificate of {{ $labels.instance }} {{ $labels.pod }} expires in {{ $value | humanizeDuration }}. Connections to this port then fail."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-certificate-expiring.md
      - alert: CratekeeperCertificateRefused
        expr: increase(cratekeeper_tls_reloads_total{outcome="refused"}[1h]) > 0
        labels:
          severity: warning
        annotations:
          summary: A node cannot use its new certificate
          description: "{{ $labels.instance }} {{ $labels.pod }} cannot use the new files of its `{{ $labels.port }}` certificate. It uses the old certificate until that expires."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-certificate-refused.md
      - alert: CratekeeperBackupTooOld
        expr: time() - max by (namespace, job) (cratekeeper_backup_last_success_timestamp_seconds != 0) > 26 * 3600
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: The newest backup is too old
          description: "The newest complete backup of {{ $labels.job }} {{ $labels.namespace }} is {{ $value | humanizeDuration }} old."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-backup-too-old.md
      - alert: CratekeeperBackupFailing
        expr: sum by (namespace, job) (increase(cratekeeper_backup_failures_total[6h])) > 1
        labels:
          severity: warning
        annotations:
          summary: Backups fail
          description: "{{ $value | humanize }} backups of {{ $labels.job }} {{ $labels.namespace }} failed within 6 hours."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-backup-failing.md
      - alert: CratekeeperEventsNotSaved
        expr: max by (namespace, job) (cratekeeper_saved_events_lag_seconds) > 300
        labels:
          severity: warning
        annotations:
          summary: Events are not saved in the bucket
          description: "The leader of {{ $labels.job }} {{ $labels.namespace }} has been unable to save its events for {{ $value | humanizeDuration }}."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-events-not-saved.md
      - alert: CratekeeperUpstreamUnreachable
        expr: |
          sum by (namespace, job, upstream) (increase(cratekeeper_upstream_requests_total{outcome="unavailable"}[10m])) > 0
          and time() - max by (namespace, job, upstream) (cratekeeper_upstream_last_contact_timestamp_seconds) > 600
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A mirrored registry does not answer
          description: "The upstream `{{ $labels.upstream }}` has not answered {{ $labels.job }} {{ $labels.namespace }} for 15 minutes. Builds only get versions that were mirrored before."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-upstream-unreachable.md
      - alert: CratekeeperUpstreamAnomaly
        expr: sum by (namespace, job, upstream, kind) (increase(cratekeeper_upstream_anomalies_total[1h])) > 0
        labels:
          severity: warning
        annotations:
          summary: A mirrored registry has changed unexpectedly
          description: "The upstream `{{ $labels.upstream }}` of {{ $labels.job }} {{ $labels.namespace }} has caused the anomaly `{{ $labels.kind }}` within the last hour."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-upstream-anomaly.md
      - alert: CratekeeperMirrorAlmostFull
        expr: |
          max by (namespace, job, upstream) (cratekeeper_upstream_stored_bytes)
          / max by (namespace, job, upstream) (cratekeeper_upstream_stored_limit_bytes) > 0.9
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A mirror will soon store no more tarballs
          description: "The mirror `{{ $labels.upstream }}` of {{ $labels.job }} {{ $labels.namespace }} has used {{ $value | humanizePercentage }} of its space for tarballs."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-mirror-almost-full.md
      - alert: CratekeeperDownloadRecordsAlmostFull
        expr: max by (namespace, job) (cratekeeper_download_records_used_ratio) > 0.7
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Downloads will soon no longer be recorded
          description: "A record of downloads of {{ $labels.job }} {{ $labels.namespace }} has used {{ $value | humanizePercentage }} of its space. When it is full, recalls cannot name everyone who has a version."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-download-records-almost-full.md
      - alert: CratekeeperAdvisoriesTooOld
        expr: time() - max by (namespace, job) (cratekeeper_advisories_read_timestamp_seconds) > 2 * 86400
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: The advisories about crates are out of date
          description: "{{ $labels.job }} {{ $labels.namespace }} has not read its advisories for {{ $value | humanizeDuration }}. Rules do not recognize malware that was reported since then."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-advisories-too-old.md
      - alert: CratekeeperOsvTooOld
        expr: |
          time() - cratekeeper_osv_read_timestamp_seconds > 86400
          or time() - cratekeeper_osv_newest_timestamp_seconds > 7 * 86400
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: The advisories about public packages are out of date
          description: "{{ $labels.instance }} has had no new OSV advisories for {{ $value | humanizeDuration }}. Rules and audits do not recognize malware that was reported since then."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-osv-too-old.md
      - alert: CratekeeperIssuerUnreachable
        expr: |
          sum by (namespace, job, instance, pod, issuer) (
            increase(cratekeeper_identity_tokens_total{outcome="unavailable"}[1h])) > 0
          and on (namespace, job, instance, issuer)
            time() - cratekeeper_issuer_keys_read_timestamp_seconds > 3600
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: CI jobs fail because the keys of their issuer are unavailable
          description: "{{ $labels.instance }} {{ $labels.pod }} receives OIDC tokens of the issuer `{{ $labels.issuer }}`, but has not read its keys for an hour. It rejects these jobs with 503."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-issuer-unreachable.md
      - alert: CratekeeperWebhookStuck
        expr: max by (namespace, job, webhook) (cratekeeper_webhook_oldest_event_seconds) > 3600
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The receiver of a webhook does not accept events
          description: "The webhook `{{ $labels.webhook }}` of {{ $labels.job }} {{ $labels.namespace }} has an event that has been waiting for {{ $value | humanizeDuration }}. After three days, it is skipped."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-webhook-stuck.md
      - alert: CratekeeperWebhookSkipping
        expr: sum by (namespace, job, webhook) (increase(cratekeeper_webhook_deliveries_total{outcome="skipped"}[1h])) > 0
        labels:
          severity: warning
        annotations:
          summary: The receiver of a webhook has missed events
          description: "The webhook `{{ $labels.webhook }}` of {{ $labels.job }} {{ $labels.namespace }} has skipped events in the last hour, because its receiver refused them or was down for three days. `cratekeeper webhook list` shows how to send them again."
          runbook_url: https://cratekeeper.example/runbooks/cratekeeper-webhook-skipping.md
