# Alerting rules for Prometheus: name this file in rule_files, and scrape raft/metrics/ of every node
# in a job named raft_config. They fit a single site, a cluster and nodes that follow etcd alike.
groups:
  - name: raft_config
    rules:
      - alert: RaftConfigNotScraped
        expr: up{job="raft_config"} == 0 or absent(up{job="raft_config"})
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "No metrics from {{ or $labels.instance \"any node\" }}."
          description: Check its web server, and that the scrape job is named raft_config.

      # Each problem of health/ready: see "Problems and warnings" in docs/reference/metrics.md.
      - alert: RaftConfigNotReady
        expr: raft_config_problem == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} may not serve the latest values: {{ $labels.problem }}."
          description: Run manage.py raft_doctor there. It names the cause and the repair.

      - alert: RaftConfigValuesOld
        expr: raft_config_values_age_seconds > 30
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A process of {{ $labels.instance }} serves values that may be out of date."
          description: Run manage.py raft_doctor there, and read the log of its web server.

      # From the leader. The node that differs does not know it.
      - alert: RaftConfigDisagreement
        expr: raft_config_disagreement == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has found a node whose values differ."
          description: Run manage.py raft_doctor there. It names the node and the repair.

      - alert: RaftConfigVoterDown
        expr: raft_config_voters_up < raft_config_voters
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Only {{ $value }} voters answer the leader, {{ $labels.instance }}."
          description: Run manage.py raft_status there, and start the missing node.

      - alert: RaftConfigNoDriver
        expr: raft_config_driven == 0 and raft_config_single_site == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "No driver is running for {{ $labels.instance }}."
          description: Start manage.py raft_node there.

      - alert: RaftConfigChangeOverdue
        expr: raft_config_change_overdue_seconds > 60
        labels: {severity: warning}
        annotations:
          summary: "A scheduled change is {{ $value | humanizeDuration }} late on {{ $labels.instance }}."
          description: Run manage.py raft_doctor there.

      - alert: RaftConfigNotificationsMuted
        expr: raft_config_notify_muted == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} takes its database for a copy, and sends no notifications."
          description: If this is production, run manage.py raft_config notify --unmute there.

      - alert: RaftConfigNotificationsFail
        expr: raft_config_notify_failing == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Notifications do not reach {{ $labels.target }}."
          description: Run manage.py raft_config notify on {{ $labels.instance }}.
