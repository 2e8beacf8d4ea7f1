# Prometheus alert rules for Murder. Scrape every node, with one job for each
# cluster whose name begins with "murder". See docs/monitoring.md.
groups:
  - name: murder-cluster
    rules:
      - alert: MurderMailNotServed
        expr: max by (job) (murder_cluster_state{state="stopped"}) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: A group has no leader or majority, or no frontend runs.
          description: Start the nodes that are down, or fix the network.

      # A node that is cut off misses all others, so half must agree.
      - alert: MurderNodeDown
        expr: avg by (job, member) (murder_member_up) <= 0.5
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.member }} is unreachable for the other nodes."
          description: Start it, or replace it.

      - alert: MurderNoFailover
        expr: >-
          max by (job) (murder_cluster_may_fail_nodes) == 0 and
          max by (job) (max_over_time(murder_cluster_may_fail_nodes[1d])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: One more failed node would cause an outage.
          description: Run `murderctl status` to see which replicas are missing.

      # Trouble that no other alert names, such as replicas that differ.
      - alert: MurderNeedsAttention
        expr: >-
          max by (job) (murder_cluster_state{state="trouble"}) == 1
          unless max by (job) (murder_trouble) == 1
          unless min by (job) (avg by (job, member) (murder_member_up)) <= 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The cluster reports trouble.
          description: Run `murderctl status` on each node.

      - alert: MurderFrequentElections
        expr: max by (job) (increase(murder_raft_elections_total[10m])) > 5
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: A group keeps electing new leaders.
          description: Look for an overloaded node, or for packet loss.

      - alert: MurderBackupStale
        expr: >-
          time() - max by (job) (murder_backup_last_success_timestamp_seconds)
          > 2 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: No backup was completed in the last two days.
          description: Run `murderctl backup`, and check the job that should.

      - alert: MurderOffsiteBackupLate
        expr: max by (job) (murder_offsite_backup_late) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The off-site backup is late.
          description: "`murderctl status` shows why, and what would be lost."

  - name: murder-node
    rules:
      - alert: MurderScrapeFailed
        expr: up{job=~"murder.*"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} gives no metrics."
          description: Check that murderd runs, and monitor.metrics_networks.

      - alert: MurderDiskFull
        expr: murder_trouble_alert{alert="DiskFull"}
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} is full."
          description: It refuses new mail. Free space, or enlarge the disk.

      - alert: MurderDiskFillingUp
        expr: >-
          murder_disk_free_bytes < 4 * murder_disk_reserved_bytes or
          predict_linear(murder_disk_free_bytes[6h], 86400)
          < murder_disk_reserved_bytes
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} will soon be full."
          description: Free space, or enlarge the disk.

      - alert: MurderMapFillingUp
        expr: >-
          max without (group) (murder_replica_map_used_bytes)
          / murder_replica_map_limit_bytes > 0.8
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A database of {{ $labels.instance }} is over 80 % full."
          description: Raise store.map_size and restart murderd.

      # Over a range, because a node that keeps crashing misses most scrapes.
      - alert: MurderNodeCrashed
        expr: max_over_time(murder_recent_crashes[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "murderd has crashed on {{ $labels.instance }}."
          description: Its log has the backtrace. Run `murderctl status`.

      - alert: MurderOldMailUnreadable
        expr: murder_trouble_alert{alert="OldMailUnreadable"}
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot read old mail from the bucket."
          description: Run `murderctl status`, which names the cause.

      - alert: MurderUsersNotServed
        expr: murder_trouble_alert{alert="UsersNotServed"}
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} turns users away: {{ $labels.kind }}."
          description: Run `murderctl status`, which names the remedy.

      - alert: MurderDataAtRisk
        expr: murder_trouble_alert{alert="DataAtRisk"}
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Mail or its backup is at risk: {{ $labels.kind }}."
          description: Run `murderctl status`, which names the remedy.

      - alert: MurderCheckFailed
        expr: murder_trouble_alert{alert="CheckFailed"}
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "A check beside {{ $labels.instance }} fails: {{ $labels.kind }}."
          description: Run `murderctl status`, which names the check.

      - alert: MurderNodeTrouble
        expr: >-
          murder_trouble == 1 unless ignoring (alert)
          murder_trouble_alert{alert!="NodeTrouble"}
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} reports {{ $labels.kind }}."
          description: Run `murderctl status`, which names the remedy.

      - alert: MurderReplicaBehind
        expr: max without (group) (murder_raft_lag_entries) > 1000
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A replica on {{ $labels.instance }} does not keep up."
          description: Check the node's disk and network.

      - alert: MurderDamagedData
        expr: >-
          increase(murder_bodies_damaged_total[1h]) > 0 or
          sum without (group) (increase(murder_replica_damaged_rows_total[1h]))
          > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has found damaged data."
          description: Run `murderctl verify` there, and check the disk.

      - alert: MurderCertificateExpiring
        expr: murder_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: >-
            A certificate of {{ $labels.instance }} expires within 14 days.
          description: Renew it, then run `murderctl reload`.

  - name: murder-clients
    rules:
      - alert: MurderDeliveriesDeferred
        expr: >-
          sum by (job) (rate(
            murder_lmtp_deliveries_total{result=~"deferred|unknown"}[15m]))
          / sum by (job) (rate(murder_lmtp_deliveries_total[15m])) > 0.25
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: Over a quarter of all deliveries are deferred.
          description: The log lines with event=refused have the reasons.

      - alert: MurderOutgoingMailFailed
        expr: >-
          sum without (result) (increase(
            murder_outgoing_attempts_total{result=~"refused|expired"}[1h])) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} could not pass mail to the relay."
          description: The log lines with event=outgoing have the reasons.

      # The time of these commands does not grow with the size of their result.
      - alert: MurderSlowCommands
        expr: >-
          histogram_quantile(0.9, sum by (job, instance, le) (rate(
            murder_imap_command_duration_seconds_bucket{
              command=~"NOOP|STATUS|APPEND"}[5m]))) > 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "IMAP on {{ $labels.instance }} is slow."
          description: Check the load and the disks of the nodes.
