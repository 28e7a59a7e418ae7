# Tests of the alerts: `promtool test rules deploy/runbooks/alerts.test.yaml`. Of every alert, one case in which it fires and one in
# which it must not; a name says which and why.
rule_files:
  - ../helm/cratekeeper/files/alerts.yaml
evaluation_interval: 1m
tests:
  - name: "CratekeeperUnavailable fires: all nodes stop answering"
    interval: 1m
    input_series:
      - series: 'cratekeeper_ready{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '1x5 stale'
      - series: 'cratekeeper_ready{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1"}'
        values: '1x5 stale'
      - series: 'cratekeeper_ready{namespace="registry", job="cratekeeper", instance="10.0.0.3:9090", pod="cratekeeper-2"}'
        values: '1x5 stale'
      - series: 'up{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '1x5 0x60'
      - series: 'up{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1"}'
        values: '1x5 0x60'
      - series: 'up{namespace="registry", job="cratekeeper", instance="10.0.0.3:9090", pod="cratekeeper-2"}'
        values: '1x5 0x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperUnavailable", alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="CratekeeperUnavailable"}'
            value: 1
  - name: "CratekeeperUnavailable fires: all pods are gone or pending, for more than a day"
    interval: 1m
    input_series:
      - series: 'cratekeeper_ready{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '1x5 stale _x2000'
      - series: 'cratekeeper_ready{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1"}'
        values: '1x5 stale _x2000'
      - series: 'cratekeeper_ready{namespace="registry", job="cratekeeper", instance="10.0.0.3:9090", pod="cratekeeper-2"}'
        values: '1x5 stale _x2000'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperUnavailable", alertstate="firing"})
        eval_time: 30h
        exp_samples:
          - labels: '{alertname="CratekeeperUnavailable"}'
            value: 1
  - name: "CratekeeperUnavailable fires: an upgrade replaces the only pod, and the new process never starts"
    interval: 1m
    input_series:
      - series: 'cratekeeper_ready{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '1x5 stale'
      - series: 'up{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '1x5 stale'
      - series: 'up{namespace="registry", job="cratekeeper", instance="10.0.0.4:9090", pod="cratekeeper-0"}'
        values: '_x6 0x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperUnavailable", alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="CratekeeperUnavailable"}'
            value: 1
  - name: "CratekeeperUnavailable fires: all nodes are replaced, and no new process starts"
    interval: 1m
    input_series:
      - series: 'cratekeeper_ready{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '1x5 stale'
      - series: 'cratekeeper_ready{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1"}'
        values: '1x5 stale'
      - series: 'cratekeeper_ready{namespace="registry", job="cratekeeper", instance="10.0.0.3:9090", pod="cratekeeper-2"}'
        values: '1x5 stale'
      - series: 'up{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '1x5 stale'
      - series: 'up{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1"}'
        values: '1x5 stale'
      - series: 'up{namespace="registry", job="cratekeeper", instance="10.0.0.3:9090", pod="cratekeeper-2"}'
        values: '1x5 stale'
      - series: 'up{namespace="registry", job="cratekeeper", instance="10.0.0.4:9090", pod="cratekeeper-0"}'
        values: '_x6 0x60'
      - series: 'up{namespace="registry", job="cratekeeper", instance="10.0.0.5:9090", pod="cratekeeper-1"}'
        values: '_x6 0x60'
      - series: 'up{namespace="registry", job="cratekeeper", instance="10.0.0.6:9090", pod="cratekeeper-2"}'
        values: '_x6 0x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperUnavailable", alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="CratekeeperUnavailable"}'
            value: 1
  - name: "CratekeeperUnavailable fires: Prometheus has been blocked since the installation"
    interval: 1m
    input_series:
      - series: 'up{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '0x60'
      - series: 'up{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1"}'
        values: '0x60'
      - series: 'up{namespace="registry", job="cratekeeper", instance="10.0.0.3:9090", pod="cratekeeper-2"}'
        values: '0x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperUnavailable", alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="CratekeeperUnavailable"}'
            value: 1
  - name: "CratekeeperUnavailable fires: all nodes run, but none is ready"
    interval: 1m
    input_series:
      - series: 'cratekeeper_ready{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '1x5 0x60'
      - series: 'cratekeeper_ready{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1"}'
        values: '1x5 0x60'
      - series: 'cratekeeper_ready{namespace="registry", job="cratekeeper", instance="10.0.0.3:9090", pod="cratekeeper-2"}'
        values: '1x5 0x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperUnavailable", alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="CratekeeperUnavailable"}'
            value: 1
  - name: "CratekeeperUnavailable stays quiet: a rolling restart, and later one node that is never ready"
    interval: 1m
    input_series:
      - series: 'cratekeeper_ready{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '1x20 0x2 1x60'
      - series: 'cratekeeper_ready{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1"}'
        values: '1x10 0x2 1x60'
      - series: 'cratekeeper_ready{namespace="registry", job="cratekeeper", instance="10.0.0.3:9090", pod="cratekeeper-2"}'
        values: '0x2 1x30 0x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperUnavailable", alertstate="firing"})
        eval_time: 60m
        exp_samples: []
  - name: "CratekeeperUnavailable stays quiet: the only node restarts within two minutes"
    interval: 1m
    input_series:
      - series: 'cratekeeper_ready{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '1x5 stale 0x1 1x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperUnavailable", alertstate="firing"})
        eval_time: 9m
        exp_samples: []
  - name: "CratekeeperDown fires: one of three nodes stays away"
    interval: 1m
    input_series:
      - series: 'cratekeeper_build_info{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", version="0.5.0"}'
        values: '1x5 _x60'
      - series: 'cratekeeper_build_info{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1", version="0.5.0"}'
        values: '1x65'
      - series: 'cratekeeper_build_info{namespace="registry", job="cratekeeper", instance="10.0.0.3:9090", pod="cratekeeper-2", version="0.5.0"}'
        values: '1x65'
      - series: 'up{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '1x5 0x60'
      - series: 'up{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1"}'
        values: '1x65'
      - series: 'up{namespace="registry", job="cratekeeper", instance="10.0.0.3:9090", pod="cratekeeper-2"}'
        values: '1x65'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperDown", alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - labels: '{alertname="CratekeeperDown"}'
            value: 1
  - name: "CratekeeperDown fires: a replaced pod has a new address, and its process never starts"
    interval: 1m
    input_series:
      - series: 'cratekeeper_build_info{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '1x65'
      - series: 'cratekeeper_build_info{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1"}'
        values: '1x65'
      - series: 'cratekeeper_build_info{namespace="registry", job="cratekeeper", instance="10.0.0.3:9090", pod="cratekeeper-2"}'
        values: '1x5 stale'
      - series: 'up{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '1x65'
      - series: 'up{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1"}'
        values: '1x65'
      - series: 'up{namespace="registry", job="cratekeeper", instance="10.0.0.3:9090", pod="cratekeeper-2"}'
        values: '1x5 stale'
      - series: 'up{namespace="registry", job="cratekeeper", instance="10.0.0.6:9090", pod="cratekeeper-2"}'
        values: '_x6 0x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperDown", alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - labels: '{alertname="CratekeeperDown"}'
            value: 1
  - name: "CratekeeperDown stays quiet: a restart of two minutes, and a process of another program"
    interval: 1m
    input_series:
      - series: 'cratekeeper_build_info{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", version="0.5.0"}'
        values: '1x65'
      - series: 'cratekeeper_build_info{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1", version="0.5.0"}'
        values: '1x65'
      - series: 'cratekeeper_build_info{namespace="registry", job="cratekeeper", instance="10.0.0.3:9090", pod="cratekeeper-2", version="0.5.0"}'
        values: '1x65'
      - series: 'up{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '1x5 0x1 1x60'
      - series: 'up{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1"}'
        values: '1x65'
      - series: 'up{namespace="registry", job="cratekeeper", instance="10.0.0.3:9090", pod="cratekeeper-2"}'
        values: '1x65'
      - series: 'up{namespace="registry", job="something-else", instance="10.0.0.9:80"}'
        values: '0x65'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperDown", alertstate="firing"})
        eval_time: 30m
        exp_samples: []
  - name: "CratekeeperNodeNotReady fires: a node never gets ready"
    interval: 1m
    input_series:
      - series: 'cratekeeper_ready{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '0x60'
      - series: 'cratekeeper_ready{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1"}'
        values: '1x60'
      - series: 'cratekeeper_ready{namespace="registry", job="cratekeeper", instance="10.0.0.3:9090", pod="cratekeeper-2"}'
        values: '1x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperNodeNotReady", alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - labels: '{alertname="CratekeeperNodeNotReady"}'
            value: 1
  - name: "CratekeeperNodeNotReady stays quiet: a node that catches up for eight minutes"
    interval: 1m
    input_series:
      - series: 'cratekeeper_ready{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '0x8 1x60'
      - series: 'cratekeeper_ready{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1"}'
        values: '1x60'
      - series: 'cratekeeper_ready{namespace="registry", job="cratekeeper", instance="10.0.0.3:9090", pod="cratekeeper-2"}'
        values: '1x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperNodeNotReady", alertstate="firing"})
        eval_time: 20m
        exp_samples: []
  - name: "CratekeeperNodeGivesWay fires: an update has stopped at a node"
    interval: 1m
    input_series:
      - series: 'cratekeeper_gives_way{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '0x9 1x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperNodeGivesWay", alertstate="firing"})
        eval_time: 16m
        exp_samples:
          - labels: '{alertname="CratekeeperNodeGivesWay"}'
            value: 1
  - name: "CratekeeperNodeGivesWay stays quiet: a node gives way for three minutes"
    interval: 1m
    input_series:
      - series: 'cratekeeper_gives_way{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '0x9 1x3 0x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperNodeGivesWay", alertstate="firing"})
        eval_time: 13m
        exp_samples: []
  - name: "CratekeeperNodeFault fires: the bucket rejects a node's key"
    interval: 1m
    input_series:
      - series: 'cratekeeper_fault{kind="blob_reads", namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '0x9 1x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperNodeFault", alertstate="firing"})
        eval_time: 16m
        exp_samples:
          - labels: '{alertname="CratekeeperNodeFault"}'
            value: 1
  - name: "CratekeeperNodeFault stays quiet: the bucket is down for three minutes"
    interval: 1m
    input_series:
      - series: 'cratekeeper_fault{kind="blob_reads", namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '0x9 1x3 0x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperNodeFault", alertstate="firing"})
        eval_time: 13m
        exp_samples: []
  - name: "CratekeeperClockSkew fires: a clock is an hour ahead"
    interval: 1m
    input_series:
      - series: 'cratekeeper_clock_offset_seconds{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '3600x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperClockSkew", alertstate="firing"})
        eval_time: 11m
        exp_samples:
          - labels: '{alertname="CratekeeperClockSkew"}'
            value: 1
  - name: "CratekeeperClockSkew fires: a clock is 30 seconds behind"
    interval: 1m
    input_series:
      - series: 'cratekeeper_clock_offset_seconds{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '-30x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperClockSkew", alertstate="firing"})
        eval_time: 11m
        exp_samples:
          - labels: '{alertname="CratekeeperClockSkew"}'
            value: 1
  - name: "CratekeeperClockSkew stays quiet: a clock is synchronized five minutes after a reboot"
    interval: 1m
    input_series:
      - series: 'cratekeeper_clock_offset_seconds{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '3600x5 0x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperClockSkew", alertstate="firing"})
        eval_time: 5m
        exp_samples: []
  - name: "CratekeeperClockSkew stays quiet: the clocks agree"
    interval: 1m
    input_series:
      - series: 'cratekeeper_clock_offset_seconds{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '0x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperClockSkew", alertstate="firing"})
        eval_time: 30m
        exp_samples: []
  - name: "CratekeeperRestarting fires: a node starts every ten minutes"
    interval: 1m
    input_series:
      - series: 'cratekeeper_build_info{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", version="0.5.0"}'
        values: '1x130'
      - series: 'cratekeeper_build_info{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1", version="0.5.0"}'
        values: '1x130'
      - series: 'cratekeeper_build_info{namespace="registry", job="cratekeeper", instance="10.0.0.3:9090", pod="cratekeeper-2", version="0.5.0"}'
        values: '1x130'
      - series: 'process_start_time_seconds{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '1000x10 2000x10 3000x10 4000x10 5000x10 6000x10'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperRestarting", alertstate="firing"})
        eval_time: 55m
        exp_samples:
          - labels: '{alertname="CratekeeperRestarting"}'
            value: 1
  - name: "CratekeeperRestarting stays quiet: one restart, and another program that restarts often"
    interval: 1m
    input_series:
      - series: 'cratekeeper_build_info{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", version="0.5.0"}'
        values: '1x130'
      - series: 'cratekeeper_build_info{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1", version="0.5.0"}'
        values: '1x130'
      - series: 'cratekeeper_build_info{namespace="registry", job="cratekeeper", instance="10.0.0.3:9090", pod="cratekeeper-2", version="0.5.0"}'
        values: '1x130'
      - series: 'process_start_time_seconds{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '1000x30 2000x30'
      - series: 'process_start_time_seconds{namespace="other", job="other", instance="x:1"}'
        values: '1000x5 2000x5 3000x5 4000x5 5000x5 6000x5'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperRestarting", alertstate="firing"})
        eval_time: 55m
        exp_samples: []
  - name: "CratekeeperNoLeader fires: no node knows a leader"
    interval: 1m
    input_series:
      - series: 'cratekeeper_raft_leader_known{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '1x5 0x60'
      - series: 'cratekeeper_raft_leader_known{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1"}'
        values: '1x5 0x60'
      - series: 'cratekeeper_raft_leader_known{namespace="registry", job="cratekeeper", instance="10.0.0.3:9090", pod="cratekeeper-2"}'
        values: '1x5 0x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperNoLeader", alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="CratekeeperNoLeader"}'
            value: 1
  - name: "CratekeeperNoLeader stays quiet: one node is cut off, the others have a leader"
    interval: 1m
    input_series:
      - series: 'cratekeeper_raft_leader_known{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '0x60'
      - series: 'cratekeeper_raft_leader_known{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1"}'
        values: '1x60'
      - series: 'cratekeeper_raft_leader_known{namespace="registry", job="cratekeeper", instance="10.0.0.3:9090", pod="cratekeeper-2"}'
        values: '1x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperNoLeader", alertstate="firing"})
        eval_time: 10m
        exp_samples: []
  - name: "CratekeeperInsufficientVoters fires: one of three voters is left"
    interval: 1m
    input_series:
      - series: 'cratekeeper_raft_is_voter{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '1x60'
      - series: 'cratekeeper_raft_is_voter{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1"}'
        values: '1x5 _x60'
      - series: 'cratekeeper_raft_is_voter{namespace="registry", job="cratekeeper", instance="10.0.0.3:9090", pod="cratekeeper-2"}'
        values: '1x5 _x60'
      - series: 'cratekeeper_raft_members{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", role="voter"}'
        values: '3x160'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperInsufficientVoters", alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - labels: '{alertname="CratekeeperInsufficientVoters"}'
            value: 1
  - name: "CratekeeperInsufficientVoters stays quiet: two of three are a majority; a job of readers has no voters at all"
    interval: 1m
    input_series:
      - series: 'cratekeeper_raft_is_voter{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '1x60'
      - series: 'cratekeeper_raft_is_voter{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1"}'
        values: '1x60'
      - series: 'cratekeeper_raft_is_voter{namespace="registry", job="cratekeeper", instance="10.0.0.3:9090", pod="cratekeeper-2"}'
        values: '1x5 _x60'
      - series: 'cratekeeper_raft_members{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", role="voter"}'
        values: '3x160'
      - series: 'cratekeeper_raft_is_voter{namespace="registry", job="readers", instance="10.0.0.7:9090"}'
        values: '0x60'
      - series: 'cratekeeper_raft_members{namespace="registry", job="readers", instance="10.0.0.7:9090", role="voter"}'
        values: '3x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperInsufficientVoters", alertstate="firing"})
        eval_time: 15m
        exp_samples: []
  - name: "CratekeeperNoSpareVoter fires: two of three voters are left"
    interval: 1m
    input_series:
      - series: 'cratekeeper_raft_is_voter{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '1x60'
      - series: 'cratekeeper_raft_is_voter{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1"}'
        values: '1x60'
      - series: 'cratekeeper_raft_is_voter{namespace="registry", job="cratekeeper", instance="10.0.0.3:9090", pod="cratekeeper-2"}'
        values: '1x5 _x60'
      - series: 'cratekeeper_raft_members{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", role="voter"}'
        values: '3x160'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperNoSpareVoter", alertstate="firing"})
        eval_time: 40m
        exp_samples:
          - labels: '{alertname="CratekeeperNoSpareVoter"}'
            value: 1
  - name: "CratekeeperNoSpareVoter stays quiet: a cluster of one never has a spare"
    interval: 1m
    input_series:
      - series: 'cratekeeper_raft_is_voter{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '1x60'
      - series: 'cratekeeper_raft_members{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", role="voter"}'
        values: '1x160'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperNoSpareVoter", alertstate="firing"})
        eval_time: 40m
        exp_samples: []
  - name: "CratekeeperMembershipMismatch fires: a member that no longer runs"
    interval: 1m
    input_series:
      - series: 'cratekeeper_raft_is_voter{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '1x60'
      - series: 'cratekeeper_raft_is_voter{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1"}'
        values: '1x60'
      - series: 'cratekeeper_raft_is_voter{namespace="registry", job="cratekeeper", instance="10.0.0.3:9090", pod="cratekeeper-2"}'
        values: '1x60'
      - series: 'cratekeeper_raft_members{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", role="voter"}'
        values: '4x160'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperMembershipMismatch", alertstate="firing"})
        eval_time: 50m
        exp_samples:
          - labels: '{alertname="CratekeeperMembershipMismatch"}'
            value: 1
  - name: "CratekeeperMembershipMismatch stays quiet: three run, three are members"
    interval: 1m
    input_series:
      - series: 'cratekeeper_raft_is_voter{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '1x60'
      - series: 'cratekeeper_raft_is_voter{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1"}'
        values: '1x60'
      - series: 'cratekeeper_raft_is_voter{namespace="registry", job="cratekeeper", instance="10.0.0.3:9090", pod="cratekeeper-2"}'
        values: '1x60'
      - series: 'cratekeeper_raft_members{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", role="voter"}'
        values: '3x160'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperMembershipMismatch", alertstate="firing"})
        eval_time: 50m
        exp_samples: []
  - name: "CratekeeperLearnerStuck fires: a learner for the whole time"
    interval: 1m
    input_series:
      - series: 'cratekeeper_raft_members{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", role="voter"}'
        values: '3x160'
      - series: 'cratekeeper_raft_members{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", role="learner"}'
        values: '1x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperLearnerStuck", alertstate="firing"})
        eval_time: 45m
        exp_samples:
          - labels: '{alertname="CratekeeperLearnerStuck"}'
            value: 1
  - name: "CratekeeperLearnerStuck stays quiet: a learner that was promoted after ten minutes"
    interval: 1m
    input_series:
      - series: 'cratekeeper_raft_members{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", role="voter"}'
        values: '3x160'
      - series: 'cratekeeper_raft_members{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", role="learner"}'
        values: '1x10 0x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperLearnerStuck", alertstate="firing"})
        eval_time: 45m
        exp_samples: []
  - name: "CratekeeperVersionSkew fires: one node was left behind"
    interval: 1m
    input_series:
      - series: 'cratekeeper_build_info{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", version="0.5.0"}'
        values: '1x160'
      - series: 'cratekeeper_build_info{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1", version="0.5.0"}'
        values: '1x160'
      - series: 'cratekeeper_build_info{namespace="registry", job="cratekeeper", instance="10.0.0.3:9090", pod="cratekeeper-2", version="0.1.0"}'
        values: '1x160'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperVersionSkew", alertstate="firing"})
        eval_time: 150m
        exp_samples:
          - labels: '{alertname="CratekeeperVersionSkew"}'
            value: 1
  - name: "CratekeeperVersionSkew stays quiet: all run one release"
    interval: 1m
    input_series:
      - series: 'cratekeeper_build_info{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", version="0.5.0"}'
        values: '1x160'
      - series: 'cratekeeper_build_info{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1", version="0.5.0"}'
        values: '1x160'
      - series: 'cratekeeper_build_info{namespace="registry", job="cratekeeper", instance="10.0.0.3:9090", pod="cratekeeper-2", version="0.5.0"}'
        values: '1x160'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperVersionSkew", alertstate="firing"})
        eval_time: 150m
        exp_samples: []
  - name: "CratekeeperConfigurationDrift fires: one node has another configuration"
    interval: 1m
    input_series:
      - series: 'cratekeeper_config_info{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", hash="aa"}'
        values: '1x100'
      - series: 'cratekeeper_config_info{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1", hash="aa"}'
        values: '1x100'
      - series: 'cratekeeper_config_info{namespace="registry", job="cratekeeper", instance="10.0.0.3:9090", pod="cratekeeper-2", hash="bb"}'
        values: '1x100'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperConfigurationDrift", alertstate="firing"})
        eval_time: 90m
        exp_samples:
          - labels: '{alertname="CratekeeperConfigurationDrift"}'
            value: 1
  - name: "CratekeeperConfigurationDrift stays quiet: all have one"
    interval: 1m
    input_series:
      - series: 'cratekeeper_config_info{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", hash="aa"}'
        values: '1x100'
      - series: 'cratekeeper_config_info{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1", hash="aa"}'
        values: '1x100'
      - series: 'cratekeeper_config_info{namespace="registry", job="cratekeeper", instance="10.0.0.3:9090", pod="cratekeeper-2", hash="aa"}'
        values: '1x100'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperConfigurationDrift", alertstate="firing"})
        eval_time: 90m
        exp_samples: []
  - name: "CratekeeperFrequentLeaderChanges fires: a new leader every minute"
    interval: 1m
    input_series:
      - series: 'cratekeeper_raft_leader_changes_total{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '1+1x60'
      - series: 'cratekeeper_raft_leader_changes_total{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1"}'
        values: '1+1x60'
      - series: 'cratekeeper_raft_leader_changes_total{namespace="registry", job="cratekeeper", instance="10.0.0.3:9090", pod="cratekeeper-2"}'
        values: '1+1x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperFrequentLeaderChanges", alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - labels: '{alertname="CratekeeperFrequentLeaderChanges"}'
            value: 1
  - name: "CratekeeperFrequentLeaderChanges stays quiet: one change"
    interval: 1m
    input_series:
      - series: 'cratekeeper_raft_leader_changes_total{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '1x10 2x60'
      - series: 'cratekeeper_raft_leader_changes_total{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1"}'
        values: '1x10 2x60'
      - series: 'cratekeeper_raft_leader_changes_total{namespace="registry", job="cratekeeper", instance="10.0.0.3:9090", pod="cratekeeper-2"}'
        values: '1x10 2x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperFrequentLeaderChanges", alertstate="firing"})
        eval_time: 30m
        exp_samples: []
  - name: "CratekeeperNoRecentQuorumAck fires: the leader is alone"
    interval: 1m
    input_series:
      - series: 'cratekeeper_raft_quorum_ack_age_seconds{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '0.1x5 10+60x10'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperNoRecentQuorumAck", alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="CratekeeperNoRecentQuorumAck"}'
            value: 1
  - name: "CratekeeperNoRecentQuorumAck stays quiet: heartbeats are answered"
    interval: 1m
    input_series:
      - series: 'cratekeeper_raft_quorum_ack_age_seconds{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '0.1x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperNoRecentQuorumAck", alertstate="firing"})
        eval_time: 10m
        exp_samples: []
  - name: "CratekeeperPeerDisconnected fires: a peer stays away"
    interval: 1m
    input_series:
      - series: 'cratekeeper_raft_peer_connected{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", peer="2"}'
        values: '0x60'
      - series: 'cratekeeper_raft_peer_connected{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", peer="3"}'
        values: '1x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperPeerDisconnected", alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="CratekeeperPeerDisconnected"}'
            value: 1
  - name: "CratekeeperPeerDisconnected stays quiet: a peer restarts"
    interval: 1m
    input_series:
      - series: 'cratekeeper_raft_peer_connected{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", peer="2"}'
        values: '1x2 0x3 1x60'
      - series: 'cratekeeper_raft_peer_connected{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", peer="3"}'
        values: '1x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperPeerDisconnected", alertstate="firing"})
        eval_time: 10m
        exp_samples: []
  - name: "CratekeeperFollowerLagging fires: a follower stays behind"
    interval: 1m
    input_series:
      - series: 'cratekeeper_raft_peer_lag_entries{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", peer="2"}'
        values: '5000x60'
      - series: 'cratekeeper_raft_peer_lag_entries{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", peer="3"}'
        values: '0x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperFollowerLagging", alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="CratekeeperFollowerLagging"}'
            value: 1
  - name: "CratekeeperFollowerLagging stays quiet: a follower catches up"
    interval: 1m
    input_series:
      - series: 'cratekeeper_raft_peer_lag_entries{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", peer="2"}'
        values: '5000x3 10x60'
      - series: 'cratekeeper_raft_peer_lag_entries{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", peer="3"}'
        values: '0x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperFollowerLagging", alertstate="firing"})
        eval_time: 10m
        exp_samples: []
  - name: "CratekeeperApplyLagging fires: a node does not apply"
    interval: 1m
    input_series:
      - series: 'cratekeeper_raft_apply_lag_entries{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '3000x60'
      - series: 'cratekeeper_raft_apply_lag_entries{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1"}'
        values: '0x60'
      - series: 'cratekeeper_raft_apply_lag_entries{namespace="registry", job="cratekeeper", instance="10.0.0.3:9090", pod="cratekeeper-2"}'
        values: '0x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperApplyLagging", alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="CratekeeperApplyLagging"}'
            value: 1
  - name: "CratekeeperApplyLagging stays quiet: a short queue"
    interval: 1m
    input_series:
      - series: 'cratekeeper_raft_apply_lag_entries{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '900x60'
      - series: 'cratekeeper_raft_apply_lag_entries{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1"}'
        values: '0x60'
      - series: 'cratekeeper_raft_apply_lag_entries{namespace="registry", job="cratekeeper", instance="10.0.0.3:9090", pod="cratekeeper-2"}'
        values: '0x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperApplyLagging", alertstate="firing"})
        eval_time: 10m
        exp_samples: []
  - name: "CratekeeperSearchLagging fires: search stands still on one node"
    interval: 1m
    input_series:
      - series: 'cratekeeper_events_sequence{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '9000x60'
      - series: 'cratekeeper_events_sequence{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1"}'
        values: '9000x60'
      - series: 'cratekeeper_events_sequence{namespace="registry", job="cratekeeper", instance="10.0.0.3:9090", pod="cratekeeper-2"}'
        values: '9000x60'
      - series: 'cratekeeper_search_sequence{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '10x60'
      - series: 'cratekeeper_search_sequence{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1"}'
        values: '9000x60'
      - series: 'cratekeeper_search_sequence{namespace="registry", job="cratekeeper", instance="10.0.0.3:9090", pod="cratekeeper-2"}'
        values: '9000x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperSearchLagging", alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - labels: '{alertname="CratekeeperSearchLagging"}'
            value: 1
  - name: "CratekeeperSearchLagging stays quiet: search is built again and catches up"
    interval: 1m
    input_series:
      - series: 'cratekeeper_events_sequence{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '9000x60'
      - series: 'cratekeeper_events_sequence{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1"}'
        values: '9000x60'
      - series: 'cratekeeper_events_sequence{namespace="registry", job="cratekeeper", instance="10.0.0.3:9090", pod="cratekeeper-2"}'
        values: '9000x60'
      - series: 'cratekeeper_search_sequence{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '10x5 9000x60'
      - series: 'cratekeeper_search_sequence{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1"}'
        values: '9000x60'
      - series: 'cratekeeper_search_sequence{namespace="registry", job="cratekeeper", instance="10.0.0.3:9090", pod="cratekeeper-2"}'
        values: '9000x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperSearchLagging", alertstate="firing"})
        eval_time: 20m
        exp_samples: []
  - name: "CratekeeperProposalFailures fires: one change a minute is not confirmed"
    interval: 1m
    input_series:
      - series: 'cratekeeper_raft_proposals_total{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", outcome="unknown"}'
        values: '0+1x60'
      - series: 'cratekeeper_raft_proposals_total{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", outcome="stored"}'
        values: '0+60x60'
      - series: 'cratekeeper_raft_proposals_total{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", outcome="conflict"}'
        values: '0+9x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperProposalFailures", alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - labels: '{alertname="CratekeeperProposalFailures"}'
            value: 1
  - name: "CratekeeperProposalFailures stays quiet: one in an hour, and conflicts, which are decided again"
    interval: 1m
    input_series:
      - series: 'cratekeeper_raft_proposals_total{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", outcome="unknown"}'
        values: '0x10 1x60'
      - series: 'cratekeeper_raft_proposals_total{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", outcome="stored"}'
        values: '0+60x60'
      - series: 'cratekeeper_raft_proposals_total{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", outcome="conflict"}'
        values: '0+9x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperProposalFailures", alertstate="firing"})
        eval_time: 20m
        exp_samples: []
  - name: "CratekeeperSlowLogSync fires: half of the syncs take longer than 50 ms"
    interval: 1m
    input_series:
      - series: 'cratekeeper_raft_log_sync_duration_seconds_bucket{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", le="0.05"}'
        values: '0+30x60'
      - series: 'cratekeeper_raft_log_sync_duration_seconds_bucket{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", le="0.25"}'
        values: '0+60x60'
      - series: 'cratekeeper_raft_log_sync_duration_seconds_bucket{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", le="+Inf"}'
        values: '0+60x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperSlowLogSync", alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - labels: '{alertname="CratekeeperSlowLogSync"}'
            value: 1
  - name: "CratekeeperSlowLogSync stays quiet: all are faster"
    interval: 1m
    input_series:
      - series: 'cratekeeper_raft_log_sync_duration_seconds_bucket{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", le="0.05"}'
        values: '0+60x60'
      - series: 'cratekeeper_raft_log_sync_duration_seconds_bucket{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", le="0.25"}'
        values: '0+60x60'
      - series: 'cratekeeper_raft_log_sync_duration_seconds_bucket{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", le="+Inf"}'
        values: '0+60x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperSlowLogSync", alertstate="firing"})
        eval_time: 30m
        exp_samples: []
  - name: "CratekeeperSlowApply fires: half of the batches take longer than 500 ms"
    interval: 1m
    input_series:
      - series: 'cratekeeper_raft_apply_duration_seconds_bucket{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", le="0.5"}'
        values: '0+30x60'
      - series: 'cratekeeper_raft_apply_duration_seconds_bucket{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", le="1.0"}'
        values: '0+60x60'
      - series: 'cratekeeper_raft_apply_duration_seconds_bucket{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", le="+Inf"}'
        values: '0+60x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperSlowApply", alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - labels: '{alertname="CratekeeperSlowApply"}'
            value: 1
  - name: "CratekeeperSlowApply stays quiet: all are faster"
    interval: 1m
    input_series:
      - series: 'cratekeeper_raft_apply_duration_seconds_bucket{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", le="0.5"}'
        values: '0+60x60'
      - series: 'cratekeeper_raft_apply_duration_seconds_bucket{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", le="1.0"}'
        values: '0+60x60'
      - series: 'cratekeeper_raft_apply_duration_seconds_bucket{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", le="+Inf"}'
        values: '0+60x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperSlowApply", alertstate="firing"})
        eval_time: 30m
        exp_samples: []
  - name: "CratekeeperDiskStalled fires: the disk hangs for minutes"
    interval: 1m
    input_series:
      - series: 'cratekeeper_disk_stalled{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '0 1 1 1'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperDiskStalled", alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - labels: '{alertname="CratekeeperDiskStalled"}'
            value: 1
  - name: "CratekeeperDiskStalled stays quiet: each stall is short"
    interval: 1m
    input_series:
      - series: 'cratekeeper_disk_stalled{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '0 1 0 1'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperDiskStalled", alertstate="firing"})
        eval_time: 3m
        exp_samples: []
  - name: "CratekeeperTaskPanicking fires: a task panics"
    interval: 1m
    input_series:
      - series: 'cratekeeper_task_panics_total{task="backups", namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '0 1 1 1'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperTaskPanicking", alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - labels: '{alertname="CratekeeperTaskPanicking"}'
            value: 1
  - name: "CratekeeperTaskPanicking stays quiet: the last panic is old"
    interval: 1m
    input_series:
      - series: 'cratekeeper_task_panics_total{task="backups", namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '1 1 1 1'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperTaskPanicking", alertstate="firing"})
        eval_time: 3m
        exp_samples: []
  - name: "CratekeeperDiskFilling fires: an hour takes 30 of the 1000 units that are there"
    interval: 1m
    input_series:
      - series: 'cratekeeper_data_disk_free_bytes{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '390-0.5x100'
      - series: 'cratekeeper_data_disk_size_bytes{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '1000x100'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperDiskFilling", alertstate="firing"})
        eval_time: 80m
        exp_samples:
          - labels: '{alertname="CratekeeperDiskFilling"}'
            value: 1
  - name: "CratekeeperDiskFilling stays quiet: it grows slowly"
    interval: 1m
    input_series:
      - series: 'cratekeeper_data_disk_free_bytes{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '390-0.01x100'
      - series: 'cratekeeper_data_disk_size_bytes{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '1000x100'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperDiskFilling", alertstate="firing"})
        eval_time: 80m
        exp_samples: []
  - name: "CratekeeperDiskAlmostFull fires: 9 % are free"
    interval: 1m
    input_series:
      - series: 'cratekeeper_data_disk_free_bytes{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '90x60'
      - series: 'cratekeeper_data_disk_size_bytes{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '1000x100'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperDiskAlmostFull", alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="CratekeeperDiskAlmostFull"}'
            value: 1
  - name: "CratekeeperDiskAlmostFull stays quiet: 20 % are free"
    interval: 1m
    input_series:
      - series: 'cratekeeper_data_disk_free_bytes{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '200x60'
      - series: 'cratekeeper_data_disk_size_bytes{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '1000x100'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperDiskAlmostFull", alertstate="firing"})
        eval_time: 10m
        exp_samples: []
  - name: "CratekeeperWritesStalled fires: writes are slowed down for minutes"
    interval: 1m
    input_series:
      - series: 'cratekeeper_rocksdb_writes_stopped{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", db="state"}'
        values: '0x60'
      - series: 'cratekeeper_rocksdb_delayed_write_rate_bytes{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", db="state"}'
        values: '1000000x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperWritesStalled", alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="CratekeeperWritesStalled"}'
            value: 1
  - name: "CratekeeperWritesStalled stays quiet: a moment"
    interval: 1m
    input_series:
      - series: 'cratekeeper_rocksdb_writes_stopped{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", db="state"}'
        values: '0x3 1x1 0x60'
      - series: 'cratekeeper_rocksdb_delayed_write_rate_bytes{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", db="state"}'
        values: '0x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperWritesStalled", alertstate="firing"})
        eval_time: 10m
        exp_samples: []
  - name: "CratekeeperStorageErrors fires: a flush failed"
    interval: 1m
    input_series:
      - series: 'cratekeeper_rocksdb_background_errors_total{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", db="raftlog"}'
        values: '0x5 1x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperStorageErrors", alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="CratekeeperStorageErrors"}'
            value: 1
  - name: "CratekeeperStorageErrors stays quiet: none failed"
    interval: 1m
    input_series:
      - series: 'cratekeeper_rocksdb_background_errors_total{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", db="raftlog"}'
        values: '0x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperStorageErrors", alertstate="firing"})
        eval_time: 10m
        exp_samples: []
  - name: "CratekeeperTarballStoreErrors fires: a third of the calls fail"
    interval: 1m
    input_series:
      - series: 'cratekeeper_tarball_store_requests_total{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", store="s3", operation="get", outcome="ok"}'
        values: '0+60x60'
      - series: 'cratekeeper_tarball_store_requests_total{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", store="s3", operation="get", outcome="unavailable"}'
        values: '0+30x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperTarballStoreErrors", alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - labels: '{alertname="CratekeeperTarballStoreErrors"}'
            value: 1
  - name: "CratekeeperTarballStoreErrors stays quiet: two of thousands failed"
    interval: 1m
    input_series:
      - series: 'cratekeeper_tarball_store_requests_total{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", store="s3", operation="get", outcome="ok"}'
        values: '0+600x60'
      - series: 'cratekeeper_tarball_store_requests_total{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", store="s3", operation="get", outcome="unavailable"}'
        values: '0x10 2x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperTarballStoreErrors", alertstate="firing"})
        eval_time: 15m
        exp_samples: []
  - name: "CratekeeperTarballDamaged fires: one tarball is not what its checksum says"
    interval: 1m
    input_series:
      - series: 'cratekeeper_tarball_store_requests_total{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", store="s3", operation="get", outcome="absent"}'
        values: '0x60'
      - series: 'cratekeeper_tarball_streams_failed_total{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", outcome="corrupt"}'
        values: '0x10 1x60'
      - series: 'cratekeeper_tarball_streams_failed_total{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", outcome="broken"}'
        values: '0+1x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperTarballDamaged", alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - labels: '{alertname="CratekeeperTarballDamaged"}'
            value: 1
  - name: "CratekeeperTarballDamaged stays quiet: connections to the store that break are something else"
    interval: 1m
    input_series:
      - series: 'cratekeeper_tarball_store_requests_total{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", store="s3", operation="get", outcome="absent"}'
        values: '0x60'
      - series: 'cratekeeper_tarball_streams_failed_total{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", outcome="corrupt"}'
        values: '0x60'
      - series: 'cratekeeper_tarball_streams_failed_total{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", outcome="broken"}'
        values: '0+1x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperTarballDamaged", alertstate="firing"})
        eval_time: 20m
        exp_samples: []
  - name: "CratekeeperHistoryConflict fires: one client has seen other versions"
    interval: 1m
    input_series:
      - series: 'cratekeeper_log_checks_total{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", outcome="conflict"}'
        values: '0x10 1x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperHistoryConflict", alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - labels: '{alertname="CratekeeperHistoryConflict"}'
            value: 1
  - name: "CratekeeperHistoryConflict stays quiet: a restore explains what is missing"
    interval: 1m
    input_series:
      - series: 'cratekeeper_log_checks_total{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", outcome="conflict"}'
        values: '0x60'
      - series: 'cratekeeper_log_checks_total{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", outcome="restored"}'
        values: '0x10 1x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperHistoryConflict", alertstate="firing"})
        eval_time: 20m
        exp_samples: []
  - name: "CratekeeperImageSweepTooOld fires: the last sweep was three days before the test begins"
    interval: 1m
    input_series:
      - series: 'cratekeeper_image_last_sweep_timestamp_seconds{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '-260000x200'
      - series: 'cratekeeper_image_last_sweep_timestamp_seconds{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1"}'
        values: '-700000x200'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperImageSweepTooOld", alertstate="firing"})
        eval_time: 150m
        exp_samples:
          - labels: '{alertname="CratekeeperImageSweepTooOld"}'
            value: 1
  - name: "CratekeeperImageSweepTooOld stays quiet: another leader has done the last sweep"
    interval: 1m
    input_series:
      - series: 'cratekeeper_image_last_sweep_timestamp_seconds{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '-260000x200'
      - series: 'cratekeeper_image_last_sweep_timestamp_seconds{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1"}'
        values: '-80000x200'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperImageSweepTooOld", alertstate="firing"})
        eval_time: 150m
        exp_samples: []
  - name: "CratekeeperRetentionNotRunning fires: no run for ten days"
    interval: 1m
    input_series:
      - series: 'cratekeeper_retention_idle_seconds{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '870000+60x200'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperRetentionNotRunning", alertstate="firing"})
        eval_time: 150m
        exp_samples:
          - labels: '{alertname="CratekeeperRetentionNotRunning"}'
            value: 1
  - name: "CratekeeperRetentionNotRunning stays quiet: runs pause for a week, and one node lags"
    interval: 1m
    input_series:
      - series: 'cratekeeper_retention_idle_seconds{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '700000+60x200'
      - series: 'cratekeeper_retention_idle_seconds{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1"}'
        values: '870000+60x200'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperRetentionNotRunning", alertstate="firing"})
        eval_time: 150m
        exp_samples: []
  - name: "CratekeeperHighErrorRate fires: one request of thirty fails"
    interval: 1m
    input_series:
      - series: 'cratekeeper_http_requests_total{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", method="GET", route="/index/{*path}", status="200"}'
        values: '0+100x60'
      - series: 'cratekeeper_http_requests_total{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", method="GET", route="/index/{*path}", status="404"}'
        values: '0+50x60'
      - series: 'cratekeeper_http_requests_total{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", method="PUT", route="/api/v1/crates/new", status="503"}'
        values: '0+5x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperHighErrorRate", alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - labels: '{alertname="CratekeeperHighErrorRate"}'
            value: 1
  - name: "CratekeeperHighErrorRate stays quiet: three of thousands failed; 404 is an answer"
    interval: 1m
    input_series:
      - series: 'cratekeeper_http_requests_total{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", method="GET", route="/index/{*path}", status="200"}'
        values: '0+1000x60'
      - series: 'cratekeeper_http_requests_total{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", method="GET", route="/index/{*path}", status="404"}'
        values: '0+50x60'
      - series: 'cratekeeper_http_requests_total{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", method="PUT", route="/api/v1/crates/new", status="503"}'
        values: '0x10 3x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperHighErrorRate", alertstate="firing"})
        eval_time: 15m
        exp_samples: []
  - name: "CratekeeperSlowIndex fires: half of the index files take longer than 500 ms"
    interval: 1m
    input_series:
      - series: 'cratekeeper_http_request_duration_seconds_bucket{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", method="GET", route="/index/{*path}", le="0.5"}'
        values: '0+30x60'
      - series: 'cratekeeper_http_request_duration_seconds_bucket{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", method="GET", route="/index/{*path}", le="1.0"}'
        values: '0+60x60'
      - series: 'cratekeeper_http_request_duration_seconds_bucket{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", method="GET", route="/index/{*path}", le="+Inf"}'
        values: '0+60x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperSlowIndex", alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - labels: '{alertname="CratekeeperSlowIndex"}'
            value: 1
  - name: "CratekeeperSlowIndex stays quiet: publishes may take longer"
    interval: 1m
    input_series:
      - series: 'cratekeeper_http_request_duration_seconds_bucket{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", method="GET", route="/index/{*path}", le="0.5"}'
        values: '0+60x60'
      - series: 'cratekeeper_http_request_duration_seconds_bucket{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", method="GET", route="/index/{*path}", le="1.0"}'
        values: '0+60x60'
      - series: 'cratekeeper_http_request_duration_seconds_bucket{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", method="GET", route="/index/{*path}", le="+Inf"}'
        values: '0+60x60'
      - series: 'cratekeeper_http_request_duration_seconds_bucket{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", method="PUT", route="/api/v1/crates/new", le="0.5"}'
        values: '0+10x60'
      - series: 'cratekeeper_http_request_duration_seconds_bucket{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", method="PUT", route="/api/v1/crates/new", le="1.0"}'
        values: '0+60x60'
      - series: 'cratekeeper_http_request_duration_seconds_bucket{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", method="PUT", route="/api/v1/crates/new", le="+Inf"}'
        values: '0+60x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperSlowIndex", alertstate="firing"})
        eval_time: 30m
        exp_samples: []
  - name: "CratekeeperFileDescriptorsRunningOut fires: 900 of 1000 are used"
    interval: 1m
    input_series:
      - series: 'cratekeeper_build_info{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", version="0.5.0"}'
        values: '1x60'
      - series: 'cratekeeper_build_info{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1", version="0.5.0"}'
        values: '1x60'
      - series: 'cratekeeper_build_info{namespace="registry", job="cratekeeper", instance="10.0.0.3:9090", pod="cratekeeper-2", version="0.5.0"}'
        values: '1x60'
      - series: 'process_open_fds{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '900x60'
      - series: 'process_open_fds{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1"}'
        values: '10x60'
      - series: 'process_open_fds{namespace="registry", job="cratekeeper", instance="10.0.0.3:9090", pod="cratekeeper-2"}'
        values: '10x60'
      - series: 'process_max_fds{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '1000x60'
      - series: 'process_max_fds{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1"}'
        values: '1000x60'
      - series: 'process_max_fds{namespace="registry", job="cratekeeper", instance="10.0.0.3:9090", pod="cratekeeper-2"}'
        values: '1000x60'
      - series: 'process_open_fds{namespace="n", job="other", instance="o:1"}'
        values: '990x60'
      - series: 'process_max_fds{namespace="n", job="other", instance="o:1"}'
        values: '1000x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperFileDescriptorsRunningOut", alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - labels: '{alertname="CratekeeperFileDescriptorsRunningOut"}'
            value: 1
  - name: "CratekeeperFileDescriptorsRunningOut stays quiet: half are used; another program is none of ours"
    interval: 1m
    input_series:
      - series: 'cratekeeper_build_info{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", version="0.5.0"}'
        values: '1x60'
      - series: 'cratekeeper_build_info{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1", version="0.5.0"}'
        values: '1x60'
      - series: 'cratekeeper_build_info{namespace="registry", job="cratekeeper", instance="10.0.0.3:9090", pod="cratekeeper-2", version="0.5.0"}'
        values: '1x60'
      - series: 'process_open_fds{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '500x60'
      - series: 'process_open_fds{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1"}'
        values: '10x60'
      - series: 'process_open_fds{namespace="registry", job="cratekeeper", instance="10.0.0.3:9090", pod="cratekeeper-2"}'
        values: '10x60'
      - series: 'process_max_fds{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '1000x60'
      - series: 'process_max_fds{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1"}'
        values: '1000x60'
      - series: 'process_max_fds{namespace="registry", job="cratekeeper", instance="10.0.0.3:9090", pod="cratekeeper-2"}'
        values: '1000x60'
      - series: 'process_open_fds{namespace="n", job="other", instance="o:1"}'
        values: '990x60'
      - series: 'process_max_fds{namespace="n", job="other", instance="o:1"}'
        values: '1000x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperFileDescriptorsRunningOut", alertstate="firing"})
        eval_time: 20m
        exp_samples: []
  - name: "CratekeeperCertificateExpiringSoon fires: ten days are left"
    interval: 1m
    input_series:
      - series: 'cratekeeper_tls_certificate_expiry_timestamp_seconds{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", port="peer"}'
        values: '864000x100'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperCertificateExpiringSoon", alertstate="firing"})
        eval_time: 90m
        exp_samples:
          - labels: '{alertname="CratekeeperCertificateExpiringSoon"}'
            value: 1
  - name: "CratekeeperCertificateExpiringSoon stays quiet: thirty days are left"
    interval: 1m
    input_series:
      - series: 'cratekeeper_tls_certificate_expiry_timestamp_seconds{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", port="peer"}'
        values: '2592000x100'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperCertificateExpiringSoon", alertstate="firing"})
        eval_time: 90m
        exp_samples: []
  - name: "CratekeeperCertificateExpiring fires: one day is left"
    interval: 1m
    input_series:
      - series: 'cratekeeper_tls_certificate_expiry_timestamp_seconds{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", port="peer"}'
        values: '86400x100'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperCertificateExpiring", alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="CratekeeperCertificateExpiring"}'
            value: 1
  - name: "CratekeeperCertificateExpiring stays quiet: ten days are left"
    interval: 1m
    input_series:
      - series: 'cratekeeper_tls_certificate_expiry_timestamp_seconds{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", port="peer"}'
        values: '864000x100'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperCertificateExpiring", alertstate="firing"})
        eval_time: 10m
        exp_samples: []
  - name: "CratekeeperCertificateRefused fires: files that do not fit together"
    interval: 1m
    input_series:
      - series: 'cratekeeper_tls_reloads_total{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", port="peer", outcome="loaded"}'
        values: '0x60'
      - series: 'cratekeeper_tls_reloads_total{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", port="peer", outcome="refused"}'
        values: '0x5 1x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperCertificateRefused", alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - labels: '{alertname="CratekeeperCertificateRefused"}'
            value: 1
  - name: "CratekeeperCertificateRefused stays quiet: a renewal that was taken"
    interval: 1m
    input_series:
      - series: 'cratekeeper_tls_reloads_total{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", port="peer", outcome="loaded"}'
        values: '0x5 1x60'
      - series: 'cratekeeper_tls_reloads_total{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", port="peer", outcome="refused"}'
        values: '0x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperCertificateRefused", alertstate="firing"})
        eval_time: 20m
        exp_samples: []
  - name: "CratekeeperBackupTooOld fires: the newest is from more than a day before the test begins"
    interval: 1m
    input_series:
      - series: 'cratekeeper_backup_last_success_timestamp_seconds{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '-100000x100'
      - series: 'cratekeeper_backup_last_success_timestamp_seconds{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1"}'
        values: '0x100'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperBackupTooOld", alertstate="firing"})
        eval_time: 50m
        exp_samples:
          - labels: '{alertname="CratekeeperBackupTooOld"}'
            value: 1
  - name: "CratekeeperBackupTooOld stays quiet: a backup a minute; a follower has made none and says 0"
    interval: 1m
    input_series:
      - series: 'cratekeeper_backup_last_success_timestamp_seconds{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '60+60x100'
      - series: 'cratekeeper_backup_last_success_timestamp_seconds{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1"}'
        values: '0x100'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperBackupTooOld", alertstate="firing"})
        eval_time: 50m
        exp_samples: []
  - name: "CratekeeperBackupFailing fires: three failed"
    interval: 1m
    input_series:
      - series: 'cratekeeper_backup_failures_total{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '0x10 1x60 2x60 3x200'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperBackupFailing", alertstate="firing"})
        eval_time: 4h
        exp_samples:
          - labels: '{alertname="CratekeeperBackupFailing"}'
            value: 1
  - name: "CratekeeperBackupFailing stays quiet: one failed"
    interval: 1m
    input_series:
      - series: 'cratekeeper_backup_failures_total{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '0x10 1x300'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperBackupFailing", alertstate="firing"})
        eval_time: 4h
        exp_samples: []
  - name: "CratekeeperEventsNotSaved fires: the leader has failed for ten minutes"
    interval: 1m
    input_series:
      - series: 'cratekeeper_saved_events_lag_seconds{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '0+60x10'
      - series: 'cratekeeper_saved_events_lag_seconds{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1"}'
        values: '0x10'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperEventsNotSaved", alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="CratekeeperEventsNotSaved"}'
            value: 1
  - name: "CratekeeperEventsNotSaved stays quiet: it has failed for two minutes"
    interval: 1m
    input_series:
      - series: 'cratekeeper_saved_events_lag_seconds{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '0x8 60 120'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperEventsNotSaved", alertstate="firing"})
        eval_time: 10m
        exp_samples: []
  - name: "CratekeeperUpstreamUnreachable fires: requests fail, and the last answer came in the first minute"
    interval: 1m
    input_series:
      - series: 'cratekeeper_upstream_requests_total{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", upstream="crates-io", what="index", outcome="unavailable"}'
        values: '0+2x60'
      - series: 'cratekeeper_upstream_last_contact_timestamp_seconds{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", upstream="crates-io"}'
        values: '60x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperUpstreamUnreachable", alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - labels: '{alertname="CratekeeperUpstreamUnreachable"}'
            value: 1
  - name: "CratekeeperUpstreamUnreachable stays quiet: one upstream is not used, and the other answers most requests"
    interval: 1m
    input_series:
      - series: 'cratekeeper_upstream_requests_total{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", upstream="unused", what="index", outcome="unavailable"}'
        values: '0x60'
      - series: 'cratekeeper_upstream_last_contact_timestamp_seconds{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", upstream="unused"}'
        values: '0x60'
      - series: 'cratekeeper_upstream_requests_total{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", upstream="crates-io", what="index", outcome="unavailable"}'
        values: '0+1x60'
      - series: 'cratekeeper_upstream_last_contact_timestamp_seconds{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", upstream="crates-io"}'
        values: '0+60x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperUpstreamUnreachable", alertstate="firing"})
        eval_time: 40m
        exp_samples: []
  - name: "CratekeeperUpstreamAnomaly fires: a version was removed"
    interval: 1m
    input_series:
      - series: 'cratekeeper_upstream_anomalies_total{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", upstream="crates-io", kind="removed"}'
        values: '0x5 1x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperUpstreamAnomaly", alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - labels: '{alertname="CratekeeperUpstreamAnomaly"}'
            value: 1
  - name: "CratekeeperUpstreamAnomaly stays quiet: the last one was long ago"
    interval: 1m
    input_series:
      - series: 'cratekeeper_upstream_anomalies_total{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", upstream="crates-io", kind="removed"}'
        values: '3x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperUpstreamAnomaly", alertstate="firing"})
        eval_time: 20m
        exp_samples: []
  - name: "CratekeeperCratesNotCached fires: crates stay missing"
    interval: 1m
    input_series:
      - series: 'cratekeeper_prefetch_missing_crates{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '40x140'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperCratesNotCached", alertstate="firing"})
        eval_time: 130m
        exp_samples:
          - labels: '{alertname="CratekeeperCratesNotCached"}'
            value: 1
  - name: "CratekeeperCratesNotCached stays quiet: a node fills its cache"
    interval: 1m
    input_series:
      - series: 'cratekeeper_prefetch_missing_crates{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '0x100 20000-500x40'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperCratesNotCached", alertstate="firing"})
        eval_time: 130m
        exp_samples: []
  - name: "CratekeeperMirrorAlmostFull fires: little space is left"
    interval: 1m
    input_series:
      - series: 'cratekeeper_upstream_stored_bytes{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", upstream="crates-io"}'
        values: '950x60'
      - series: 'cratekeeper_upstream_stored_limit_bytes{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", upstream="crates-io"}'
        values: '1000x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperMirrorAlmostFull", alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - labels: '{alertname="CratekeeperMirrorAlmostFull"}'
            value: 1
  - name: "CratekeeperMirrorAlmostFull stays quiet: half of the space is left"
    interval: 1m
    input_series:
      - series: 'cratekeeper_upstream_stored_bytes{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", upstream="crates-io"}'
        values: '500x60'
      - series: 'cratekeeper_upstream_stored_limit_bytes{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", upstream="crates-io"}'
        values: '1000x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperMirrorAlmostFull", alertstate="firing"})
        eval_time: 20m
        exp_samples: []
  - name: "CratekeeperDownloadRecordsAlmostFull fires: a quarter of the space is left"
    interval: 1m
    input_series:
      - series: 'cratekeeper_download_records_used_ratio{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '0.75x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperDownloadRecordsAlmostFull", alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - labels: '{alertname="CratekeeperDownloadRecordsAlmostFull"}'
            value: 1
  - name: "CratekeeperDownloadRecordsAlmostFull stays quiet: half of the space is left"
    interval: 1m
    input_series:
      - series: 'cratekeeper_download_records_used_ratio{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '0.5x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperDownloadRecordsAlmostFull", alertstate="firing"})
        eval_time: 20m
        exp_samples: []
  - name: "CratekeeperAdvisoriesTooOld fires: they were last read more than two days before the test begins"
    interval: 1m
    input_series:
      - series: 'cratekeeper_advisories_read_timestamp_seconds{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '-200000x100'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperAdvisoriesTooOld", alertstate="firing"})
        eval_time: 50m
        exp_samples:
          - labels: '{alertname="CratekeeperAdvisoriesTooOld"}'
            value: 1
  - name: "CratekeeperAdvisoriesTooOld stays quiet: another node has become the leader, and reads them now"
    interval: 1m
    input_series:
      - series: 'cratekeeper_advisories_read_timestamp_seconds{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '-200000x100'
      - series: 'cratekeeper_advisories_read_timestamp_seconds{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1"}'
        values: '0x100'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperAdvisoriesTooOld", alertstate="firing"})
        eval_time: 50m
        exp_samples: []
  - name: "CratekeeperOsvTooOld fires: the source was last read more than a day before the test begins"
    interval: 1m
    input_series:
      - series: 'cratekeeper_osv_read_timestamp_seconds{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '-90000x100'
      - series: 'cratekeeper_osv_newest_timestamp_seconds{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '-90000x100'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperOsvTooOld", alertstate="firing"})
        eval_time: 50m
        exp_samples:
          - labels: '{alertname="CratekeeperOsvTooOld"}'
            value: 1
  - name: "CratekeeperOsvTooOld fires: the source is read, but no one updates it"
    interval: 1m
    input_series:
      - series: 'cratekeeper_osv_read_timestamp_seconds{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '0+60x100'
      - series: 'cratekeeper_osv_newest_timestamp_seconds{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '-700000x100'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperOsvTooOld", alertstate="firing"})
        eval_time: 50m
        exp_samples:
          - labels: '{alertname="CratekeeperOsvTooOld"}'
            value: 1
  - name: "CratekeeperOsvTooOld stays quiet: a weekend has brought no report"
    interval: 1m
    input_series:
      - series: 'cratekeeper_osv_read_timestamp_seconds{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '0+60x100'
      - series: 'cratekeeper_osv_newest_timestamp_seconds{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0"}'
        values: '-200000x100'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperOsvTooOld", alertstate="firing"})
        eval_time: 50m
        exp_samples: []
  - name: "CratekeeperIssuerUnreachable fires: one node has never read the keys, and the other one reads them"
    interval: 1m
    input_series:
      - series: 'cratekeeper_identity_tokens_total{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", issuer="gitlab", outcome="unavailable"}'
        values: '0+1x90'
      - series: 'cratekeeper_issuer_keys_read_timestamp_seconds{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", issuer="gitlab"}'
        values: '0x90'
      - series: 'cratekeeper_identity_tokens_total{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1", issuer="gitlab", outcome="unavailable"}'
        values: '0x90'
      - series: 'cratekeeper_issuer_keys_read_timestamp_seconds{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1", issuer="gitlab"}'
        values: '0+60x90'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperIssuerUnreachable", alertstate="firing"})
        eval_time: 80m
        exp_samples:
          - labels: '{alertname="CratekeeperIssuerUnreachable"}'
            value: 1
  - name: "CratekeeperIssuerUnreachable stays quiet: the keys are a day old but known, and another node has read them after a failure"
    interval: 1m
    input_series:
      - series: 'cratekeeper_identity_tokens_total{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", issuer="gitlab", outcome="accepted"}'
        values: '0+1x90'
      - series: 'cratekeeper_identity_tokens_total{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", issuer="gitlab", outcome="unavailable"}'
        values: '0x90'
      - series: 'cratekeeper_issuer_keys_read_timestamp_seconds{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", issuer="gitlab"}'
        values: '-80000x90'
      - series: 'cratekeeper_identity_tokens_total{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1", issuer="gitlab", outcome="unavailable"}'
        values: '0x60 1x30'
      - series: 'cratekeeper_issuer_keys_read_timestamp_seconds{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1", issuer="gitlab"}'
        values: '0x62 3720x28'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperIssuerUnreachable", alertstate="firing"})
        eval_time: 80m
        exp_samples: []
  - name: "CratekeeperWebhookStuck fires: the leader has changed, and the same event still waits"
    interval: 1m
    input_series:
      - series: 'cratekeeper_webhook_oldest_event_seconds{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", webhook="chat"}'
        values: '0+60x60 0x60'
      - series: 'cratekeeper_webhook_oldest_event_seconds{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1", webhook="chat"}'
        values: '0x60 3660+60x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperWebhookStuck", alertstate="firing"})
        eval_time: 80m
        exp_samples:
          - labels: '{alertname="CratekeeperWebhookStuck"}'
            value: 1
  - name: "CratekeeperWebhookStuck stays quiet: the receiver was down for half an hour"
    interval: 1m
    input_series:
      - series: 'cratekeeper_webhook_oldest_event_seconds{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", webhook="chat"}'
        values: '0+60x30 0x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperWebhookStuck", alertstate="firing"})
        eval_time: 80m
        exp_samples: []
  - name: "CratekeeperWebhookSkipping fires: a single event was skipped"
    interval: 1m
    input_series:
      - series: 'cratekeeper_webhook_deliveries_total{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", webhook="chat", outcome="skipped"}'
        values: '0x60 1x60'
      - series: 'cratekeeper_webhook_deliveries_total{namespace="registry", job="cratekeeper", instance="10.0.0.2:9090", pod="cratekeeper-1", webhook="chat", outcome="skipped"}'
        values: '0x120'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperWebhookSkipping", alertstate="firing"})
        eval_time: 80m
        exp_samples:
          - labels: '{alertname="CratekeeperWebhookSkipping"}'
            value: 1
  - name: "CratekeeperWebhookSkipping stays quiet: the receiver was down, and has got all events since"
    interval: 1m
    input_series:
      - series: 'cratekeeper_webhook_deliveries_total{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", webhook="chat", outcome="failed"}'
        values: '0x60 4x60'
      - series: 'cratekeeper_webhook_deliveries_total{namespace="registry", job="cratekeeper", instance="10.0.0.1:9090", pod="cratekeeper-0", webhook="chat", outcome="skipped"}'
        values: '3x120'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="CratekeeperWebhookSkipping", alertstate="firing"})
        eval_time: 80m
        exp_samples: []
