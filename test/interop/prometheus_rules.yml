# `promtool test rules` for share/monitoring/alerts.yml; prometheus.py runs it.
# Each test lists all alerts that fire. Time starts at 0 and has steps of 1 m.
rule_files: [../../share/monitoring/alerts.yml]
evaluation_interval: 1m
tests:
  - name: a dead node
    interval: 1m
    input_series:
      - {series: 'up{job="murder",instance="c"}', values: 1x5 0x30}
      - {series: 'murder_member_up{job="murder",instance="a",member="n3"}', values: 1x5 0x30}
      - {series: 'murder_member_up{job="murder",instance="b",member="n3"}', values: 1x5 0x30}
      - {series: 'murder_cluster_may_fail_nodes{job="murder",instance="a"}', values: 1x5 0x30}
      - {series: 'murder_cluster_state{job="murder",instance="a",state="trouble"}', values: 0x5 1x30}
    promql_expr_test:
      - {eval_time: 6m, expr: &firing 'count by (alertname) (ALERTS{alertstate="firing"})'}
      - eval_time: 30m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="MurderNodeDown"}', value: 1}
          - {labels: '{alertname="MurderScrapeFailed"}', value: 1}
          - {labels: '{alertname="MurderNoFailover"}', value: 1}

  - name: a node that is cut off blames the others, and is the one named
    interval: 1m
    input_series:
      - {series: 'murder_member_up{job="murder",instance="a",member="n1"}', values: 1x9}
      - {series: 'murder_member_up{job="murder",instance="b",member="n1"}', values: 0x9}
      - {series: 'murder_member_up{job="murder",instance="c",member="n1"}', values: 0x9}
      - {series: 'murder_member_up{job="murder",instance="a",member="n2"}', values: 0x9}
      - {series: 'murder_member_up{job="murder",instance="b",member="n2"}', values: 1x9}
      - {series: 'murder_member_up{job="murder",instance="c",member="n2"}', values: 1x9}
    alert_rule_test:
      - eval_time: 5m
        alertname: MurderNodeDown
        exp_alerts:
          - exp_labels: {job: murder, member: n1, severity: warning}
            exp_annotations:
              summary: n1 is unreachable for the other nodes.
              description: Start it, or replace it.

  - name: a healthy single node
    interval: 1m
    input_series:
      - {series: 'up{job="murder",instance="a"}', values: 1x120}
      - {series: 'up{job="other",instance="a"}', values: 0x120}
      - {series: 'murder_member_up{job="murder",instance="a",member="n1"}', values: 1x120}
      - {series: 'murder_cluster_may_fail_nodes{job="murder",instance="a"}', values: 0x120}
      - {series: 'murder_disk_free_bytes{job="murder",instance="a"}', values: 90000-1x120}
      - {series: 'murder_disk_reserved_bytes{job="murder",instance="a"}', values: 100x120}
      - {series: 'murder_certificate_expiry_timestamp_seconds{job="murder",instance="a"}', values: 9000000x120}
      - {series: 'murder_lmtp_deliveries_total{job="murder",instance="a",result="deferred"}', values: 0+1x120}
      - {series: 'murder_lmtp_deliveries_total{job="murder",instance="a",result="delivered"}', values: 0+9x120}
    promql_expr_test:
      - {eval_time: 2h, expr: *firing}

  - name: a disk fills up, and then is full
    interval: 1m
    input_series:
      - {series: 'murder_disk_free_bytes{job="murder",instance="a"}', values: 10000-100x99 90x20}
      - {series: 'murder_disk_reserved_bytes{job="murder",instance="a"}', values: 100x120}
      - {series: 'murder_trouble{job="murder",instance="a",kind="disk_full"}', values: 0x99 1x20}
      - {series: 'murder_trouble_alert{job="murder",instance="a",kind="disk_full",alert="DiskFull"}', values: _x100 1x20}
      - {series: 'murder_cluster_state{job="murder",instance="a",state="trouble"}', values: 0x99 1x20}
    promql_expr_test:
      - eval_time: 70m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="MurderDiskFillingUp"}', value: 1}
      - eval_time: 2h
        expr: *firing
        exp_samples:
          - {labels: '{alertname="MurderDiskFillingUp"}', value: 1}
          - {labels: '{alertname="MurderDiskFull"}', value: 1}

  - name: a backup at 1 h, and the next at 60 h
    interval: 5m
    input_series:
      - {series: 'murder_backup_last_success_timestamp_seconds{job="murder",instance="a"}', values: 3600x719 216000x24}
    promql_expr_test:
      - {eval_time: 49h, expr: *firing}
      - eval_time: 51h
        expr: *firing
        exp_samples:
          - {labels: '{alertname="MurderBackupStale"}', value: 1}
      - {eval_time: 61h, expr: *firing}

  - name: everything else
    interval: 1m
    input_series:
      - {series: 'murder_cluster_state{job="murder",instance="a",state="stopped"}', values: 1x70}
      - {series: 'murder_cluster_state{job="murder2",instance="b",state="trouble"}', values: 1x70}
      - {series: 'murder_trouble{job="murder",instance="a",kind="parked"}', values: 1x70}
      - {series: 'murder_offsite_backup_late{job="murder",instance="a"}', values: 1x70}
      - {series: 'murder_recent_crashes{job="murder",instance="a"}', values: 0x62 3 stale}
      - {series: 'murder_raft_elections_total{job="murder",instance="a",group="1"}', values: 0+1x70}
      - {series: 'murder_raft_lag_entries{job="murder",instance="a",group="1"}', values: 5000x70}
      - {series: 'murder_replica_map_used_bytes{job="murder",instance="a",group="1"}', values: 81x70}
      - {series: 'murder_replica_map_limit_bytes{job="murder",instance="a"}', values: 100x70}
      - {series: 'murder_replica_damaged_rows_total{job="murder",instance="a",group="1"}', values: 0x40 1x30}
      - {series: 'murder_bodies_damaged_total{job="murder",instance="c"}', values: 0x40 1x30}
      - {series: 'murder_trouble{job="murder",instance="a",kind="objects_lost"}', values: 1x70}
      - {series: 'murder_trouble_alert{job="murder",instance="a",kind="objects_lost",alert="OldMailUnreadable"}', values: 1x70}
      - {series: 'murder_trouble_alert{job="murder",instance="a",kind="listeners",alert="UsersNotServed"}', values: 1x70}
      - {series: 'murder_trouble_alert{job="murder",instance="a",kind="diverged",alert="DataAtRisk"}', values: 1x70}
      - {series: 'murder_trouble_alert{job="murder",instance="a",kind="check_failed",alert="CheckFailed"}', values: 1x70}
      - {series: 'murder_trouble_alert{job="murder",instance="a",kind="parked",alert="NodeTrouble"}', values: 1x70}
      - {series: 'murder_outgoing_attempts_total{job="murder",instance="a",result="refused"}', values: 0x40 1x30}
      - {series: 'murder_certificate_expiry_timestamp_seconds{job="murder",instance="a"}', values: 86400x70}
      - {series: 'murder_lmtp_deliveries_total{job="murder",instance="a",result="deferred"}', values: 0+1x70}
      - {series: 'murder_lmtp_deliveries_total{job="murder",instance="a",result="delivered"}', values: 0+1x70}
      - {series: 'murder_imap_command_duration_seconds_bucket{job="murder",instance="a",command="NOOP",le="1"}', values: 0+1x70}
      - {series: 'murder_imap_command_duration_seconds_bucket{job="murder",instance="a",command="NOOP",le="5"}', values: 0+2x70}
      - {series: 'murder_imap_command_duration_seconds_bucket{job="murder",instance="a",command="NOOP",le="+Inf"}', values: 0+2x70}
    promql_expr_test:
      - eval_time: 70m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="MurderMailNotServed"}', value: 1}
          - {labels: '{alertname="MurderNeedsAttention"}', value: 1}
          - {labels: '{alertname="MurderNodeCrashed"}', value: 1}
          - {labels: '{alertname="MurderNodeTrouble"}', value: 1}
          - {labels: '{alertname="MurderOldMailUnreadable"}', value: 1}
          - {labels: '{alertname="MurderUsersNotServed"}', value: 1}
          - {labels: '{alertname="MurderCheckFailed"}', value: 1}
          - {labels: '{alertname="MurderDataAtRisk"}', value: 1}
          - {labels: '{alertname="MurderFrequentElections"}', value: 1}
          - {labels: '{alertname="MurderReplicaBehind"}', value: 1}
          - {labels: '{alertname="MurderMapFillingUp"}', value: 1}
          - {labels: '{alertname="MurderDamagedData"}', value: 2}
          - {labels: '{alertname="MurderCertificateExpiring"}', value: 1}
          - {labels: '{alertname="MurderDeliveriesDeferred"}', value: 1}
          - {labels: '{alertname="MurderOutgoingMailFailed"}', value: 1}
          - {labels: '{alertname="MurderOffsiteBackupLate"}', value: 1}
          - {labels: '{alertname="MurderSlowCommands"}', value: 1}
