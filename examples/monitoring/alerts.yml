# Alerting rules for Prometheus. They expect the scrape job "asterism" of prometheus.yml, with one target for each node.
groups:
  - name: asterism
    rules:
      - alert: AsterismNodeDown
        expr: up{job="asterism"} == 0
        for: 2m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} does not answer. Start it again, or replace it."}
      - alert: AsterismNodeCutOff
        expr: asterism_nodes_up < on (job) group_left sum by (job) (up)
        for: 2m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} cannot reach all running nodes. Check the network between them."}
      - alert: AsterismGroupsWithoutLeader
        # A node that is cut off sees no leader anywhere, so the best view counts.
        expr: min by (job, service) (asterism_service_groups_leaderless) > 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "{{ $value }} groups of {{ $labels.service }} take no writes. See asterism status."}
      - alert: AsterismConsistencyLevelMissed
        expr: rate(asterism_coordinator_failures_total[2m]) > 0
        for: 5m
        labels: {severity: critical}
        annotations: {summary: "Requests to tables fail on {{ $labels.instance }}, because too few replicas answer."}
      - alert: AsterismFileCopiesMissing
        expr: max by (job) (asterism_files_copies_missing) > 0
        for: 30m
        labels: {severity: warning}
        annotations: {summary: "{{ $value }} pieces of files lack a copy."}
      - alert: AsterismHintsDropped
        expr: increase(asterism_hints_dropped_total[15m]) > 0
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} gave up writes for another node. Check with asterism verify."}
      - alert: AsterismDiskFillsUp
        expr: asterism_disk_free_bytes < 1e9 or predict_linear(asterism_disk_free_bytes[1h], 6 * 3600) < 0
        for: 15m
        labels: {severity: critical}
        annotations: {summary: "The disk of {{ $labels.instance }} has less than 1 GB left, or is full within six hours."}
      - alert: AsterismRequestsRefused
        expr: rate(asterism_cql_requests_refused_total[2m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} is overloaded and refuses CQL requests."}
      - alert: AsterismEventLoopLate
        expr: histogram_quantile(0.99, rate(asterism_loop_lag_seconds_bucket[5m])) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} runs its work late. Its machine lacks processor time."}
      - alert: AsterismNodeSick
        expr: max by (job, node, reason) (asterism_node_sick) > 0
        for: 1m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.node }} is sick: {{ $labels.reason }}. See asterism status."}
      - alert: AsterismSyncsSlow
        expr: histogram_quantile(0.99, rate(asterism_wal_sync_seconds_bucket[5m])) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "The disk of {{ $labels.instance }} takes {{ $value }} s for some syncs."}
      - alert: AsterismReplicasMissing
        expr: min by (job, service) (asterism_service_groups_degraded) > 0
        for: 15m
        labels: {severity: warning}
        annotations: {summary: "{{ $value }} groups of {{ $labels.service }} lack a replica. One more failure can stop them."}
      - alert: AsterismElectionsFrequent
        expr: rate(asterism_raft_elections_total[5m]) > 0.1
        for: 15m
        labels: {severity: warning}
        annotations: {summary: "Groups on {{ $labels.instance }} keep losing their leaders."}
      - alert: AsterismClockSkewed
        expr: abs(asterism_clock_skew_seconds) > 1
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "The clock of {{ $labels.instance }} is off by {{ $value }} s. Synchronise it."}
      - alert: AsterismOpenFilesRunOut
        expr: asterism_open_files > 0.8 * asterism_open_files_limit
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} has {{ $value }} files and sockets open, which is near its limit."}
      - alert: AsterismCertificateExpires
        expr: asterism_certificate_expiry_timestamp_seconds - time() < 30 * 86400
        labels: {severity: warning}
        annotations: {summary: "The certificate of {{ $labels.instance }} expires within 30 days."}
      - alert: AsterismQueueGrows
        expr: max by (job) (asterism_queues_ready_max > 100000 and deriv(asterism_queues_ready_max[10m]) > 0)
        for: 30m
        labels: {severity: warning}
        annotations: {summary: "A queue has {{ $value }} messages and keeps growing. See asterism queue list."}
      - alert: AsterismMessagesWait
        expr: max by (job) (asterism_queues_age_max_seconds) > 3600
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "A message has waited in a queue for {{ $value | humanizeDuration }}. See asterism queue list."}
      - alert: AsterismConsumersFallBehind
        expr: max by (job) (asterism_log_group_lag_max > 100000 and deriv(asterism_log_group_lag_max[10m]) > 0)
        for: 30m
        labels: {severity: warning}
        annotations: {summary: "A consumer group is {{ $value }} records behind, and more and more. See asterism group list."}
      - alert: AsterismBackupFails
        expr: max by (job) (asterism_backup_failures) > 0
        for: 15m
        labels: {severity: warning}
        annotations: {summary: "{{ $value }} scheduled backups have failed in a row. See asterism backup-schedule show."}
      - alert: AsterismBackupOverdue
        expr: max by (job) (asterism_backup_overdue) > 0
        for: 5m
        labels: {severity: critical}
        annotations: {summary: "The last complete backup is more than two intervals old."}
