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
