# Alerts on control planes, for Prometheus: name this file in rule_files. Its scraping needs no
# more than the nodes' /metrics under one job for each control plane.
#
# severity critical: somebody is harmed, or data is at stake. warning: that is ahead unless
# somebody acts. What to do is in docs/operations.md, under the name of the alert.
groups:
  - name: oprc-pm
    rules:
      # The other alerts need a node that answers. A day, so that this one outlasts a long outage.
      - alert: OprcSilent
        expr: |
          group by (namespace, job) (last_over_time(oprc_http_connections_open[1d]))
          unless
          group by (namespace, job) (oprc_http_connections_open)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: No node of {{ $labels.job }} can be asked for its metrics.
          runbook_url: https://github.com/oprc/oprc-pm/blob/main/docs/operations.md#oprcsilent

      - alert: OprcNoLeader
        expr: max by (namespace, job) (oprc_cluster_is_leader or oprc_etcd_is_leader) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: No node of {{ $labels.job }} leads, so nothing can be written.
          runbook_url: https://github.com/oprc/oprc-pm/blob/main/docs/operations.md#oprcnoleader

      # One node that is cut off also refuses writes, but clients then use the others.
      - alert: OprcWritesRefused
        expr: min by (namespace, job) (oprc_writes_refused) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: No node of {{ $labels.job }} accepts writes.
          runbook_url: https://github.com/oprc/oprc-pm/blob/main/docs/operations.md#oprcwritesrefused

      # Over etcd, each change is one of two nodes.
      - alert: OprcLeaderChanges
        expr: |
          (
            sum by (namespace, job) (increase(oprc_cluster_leader_changes_total[15m]))
            or sum by (namespace, job) (changes(oprc_etcd_is_leader[15m])) / 2
          ) >= 5
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.job }} had {{ $value | printf "%.0f" }} leaders in 15 minutes.'
          runbook_url: https://github.com/oprc/oprc-pm/blob/main/docs/operations.md#oprcleaderchanges

      # Sooner than the leader removes a dead server (dead_server_threshold).
      - alert: OprcVoterDead
        expr: max by (namespace, job) (oprc_cluster_dead_voters) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: 'Voters of {{ $labels.job }} that do not answer the leader: {{ $value }}.'
          runbook_url: https://github.com/oprc/oprc-pm/blob/main/docs/operations.md#oprcvoterdead

      - alert: OprcNoFaultTolerance
        expr: |
          max by (namespace, job) (oprc_cluster_failure_tolerance) == 0
          and on (namespace, job) oprc_cluster_is_leader == 1
          and on (namespace, job) oprc_cluster_peers_alive > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: One more node of {{ $labels.job }} that fails, and nothing can be written.
          runbook_url: https://github.com/oprc/oprc-pm/blob/main/docs/operations.md#oprcnofaulttolerance

      - alert: OprcNodeBehind
        expr: oprc_cluster_commit_index - oprc_cluster_applied_index > 1000
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} is {{ $value }} entries behind what is committed.'
          runbook_url: https://github.com/oprc/oprc-pm/blob/main/docs/operations.md#oprcnodebehind

      - alert: OprcNodesDiffer
        expr: sum by (namespace, job) (increase(oprc_cluster_digest_mismatch_total[1h])) > 0
        labels: {severity: critical}
        annotations:
          summary: Nodes of {{ $labels.job }} hold different data at the same index.
          runbook_url: https://github.com/oprc/oprc-pm/blob/main/docs/operations.md#oprcnodesdiffer

      - alert: OprcDiskShort
        expr: oprc_disk_state == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The disk of {{ $labels.instance }} gets full.
          runbook_url: https://github.com/oprc/oprc-pm/blob/main/docs/operations.md#oprcdiskshort

      - alert: OprcDiskFull
        expr: oprc_disk_state == 2
        labels: {severity: critical}
        annotations:
          summary: The disk of {{ $labels.instance }} is so full that it takes no writes.
          runbook_url: https://github.com/oprc/oprc-pm/blob/main/docs/operations.md#oprcdiskfull

      - alert: OprcDiskStalls
        expr: increase(oprc_disk_stalls_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: The disk of {{ $labels.instance }} kept writes waiting.
          runbook_url: https://github.com/oprc/oprc-pm/blob/main/docs/operations.md#oprcdiskstalls

      # As seen by the nodes: one of them that reaches it is enough.
      - alert: OprcEtcdSilent
        expr: max by (namespace, job, endpoint) (oprc_etcd_server_reachable) == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: The etcd at {{ $labels.endpoint }} does not answer.
          runbook_url: https://github.com/oprc/oprc-pm/blob/main/docs/operations.md#oprcetcdsilent

      - alert: OprcEtcdShort
        expr: max by (namespace, job, endpoint) (oprc_etcd_server_database_size_bytes / (oprc_etcd_server_database_quota_bytes > 0)) > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The database of the etcd at {{ $labels.endpoint }} has {{ $value | humanizePercentage }} of its quota.'
          runbook_url: https://github.com/oprc/oprc-pm/blob/main/docs/operations.md#oprcetcdshort

      - alert: OprcEtcdAlarm
        expr: max by (namespace, job, endpoint) (oprc_etcd_server_alarms_count) > 0
        labels: {severity: critical}
        annotations:
          summary: The etcd at {{ $labels.endpoint }} raises an alarm.
          runbook_url: https://github.com/oprc/oprc-pm/blob/main/docs/operations.md#oprcetcdalarm

      # Probes of a node that is not ready are answered with 503, as they should be. The errors of calls
      # and of requests for objects are those of a data grid.
      - alert: OprcErrors
        expr: |
          sum by (namespace, job) (rate(oprc_http_requests_total{code="5xx", route!~"health|livez|readyz|invoke|getObject|setEntry|(list|export|import|backUp)Objects|listObjectBackups|exportObjectBackup"}[5m]))
          / sum by (namespace, job) (rate(oprc_http_requests_total{route!~"health|livez|readyz"}[5m])) > 0.01
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.job }} answers {{ $value | humanizePercentage }} of all requests with an error of its own.'
          runbook_url: https://github.com/oprc/oprc-pm/blob/main/docs/operations.md#oprcerrors

      # Writes that wait for nothing but their commit: those of deployments may wait for clusters.
      - alert: OprcSlowWrites
        expr: |
          histogram_quantile(0.99, sum by (namespace, job, le) (
            rate(oprc_http_request_duration_seconds_bucket{route=~"(create|update|put|delete)Package|putRuntimeState"}[5m])
          )) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'One of 100 writes to {{ $labels.job }} takes {{ $value | humanizeDuration }} or longer.'
          runbook_url: https://github.com/oprc/oprc-pm/blob/main/docs/operations.md#oprcslowwrites

      - alert: OprcClusterUnhealthy
        expr: max by (namespace, job, cluster) (oprc_crm_cluster_status) == 4 unless max by (namespace, job, cluster) (oprc_crm_agent_connected) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The CRM of cluster {{ $labels.cluster }} does not answer {{ $labels.job }}.
          runbook_url: https://github.com/oprc/oprc-pm/blob/main/docs/operations.md#oprcclusterunhealthy

      - alert: OprcAgentAway
        expr: max by (namespace, job, cluster) (oprc_crm_agent_connected) == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The agent of cluster {{ $labels.cluster }} is not connected to {{ $labels.job }}.
          runbook_url: https://github.com/oprc/oprc-pm/blob/main/docs/operations.md#oprcagentaway

      - alert: OprcSiteDiskLow
        expr: max by (namespace, job, cluster) (max_over_time(oprc_crm_site_disk_used_ratio[10m])) >= 0.8
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: A disk of cluster {{ $labels.cluster }} is at least 80 % full.
          runbook_url: https://github.com/oprc/oprc-pm/blob/main/docs/operations.md#oprcsitedisklow

      - alert: OprcVolumeFull
        expr: max by (namespace, job) (oprc_crm_full_volumes) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Volumes of {{ $labels.job }} are or were full, so writes fail or may be lost.
          runbook_url: https://github.com/oprc/oprc-pm/blob/main/docs/operations.md#oprcvolumefull

      - alert: OprcSiteClockWrong
        expr: max by (namespace, job, cluster) (abs(oprc_crm_site_clock_ahead_seconds)) > 300
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The clock of cluster {{ $labels.cluster }} is more than five minutes off.
          runbook_url: https://github.com/oprc/oprc-pm/blob/main/docs/operations.md#oprcsiteclockwrong

      - alert: OprcUnitsDown
        expr: max by (namespace, job) (oprc_crm_units{phase="DOWN"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Units of {{ $labels.job }} stay down.
          runbook_url: https://github.com/oprc/oprc-pm/blob/main/docs/operations.md#oprcunitsdown

      - alert: OprcLeaderBusy
        expr: >-
          max by (namespace, job) (rate(oprc_crm_leader_lag_seconds_total[2m])) > 0.3
          or max by (namespace, job) (min_over_time(oprc_crm_calls_queued{priority!="routine"}[10m])) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: The leader of {{ $labels.job }} can't keep up, and changes wait for it.
          runbook_url: https://github.com/oprc/oprc-pm/blob/main/docs/operations.md#oprcleaderbusy

      - alert: OprcFailoverBraked
        expr: max by (namespace, job) (oprc_failover_braked) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Most clusters look lost to {{ $labels.job }}, and it moves nothing.
          runbook_url: https://github.com/oprc/oprc-pm/blob/main/docs/operations.md#oprcfailoverbraked

      - alert: OprcBackupOverdue
        expr: max by (namespace, job) (oprc_backup_overdue) == 1
        labels: {severity: warning}
        annotations:
          summary: The newest backup of {{ $labels.job }} is older than two intervals.
          runbook_url: https://github.com/oprc/oprc-pm/blob/main/docs/operations.md#oprcbackupoverdue

      - alert: OprcObjectBackupOverdue
        expr: max by (namespace, job) (oprc_object_backups_overdue) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The objects of {{ $value }} deployments of {{ $labels.job }} were not backed up in time.
          runbook_url: https://github.com/oprc/oprc-pm/blob/main/docs/operations.md#oprcobjectbackupoverdue

      - alert: OprcChangesBehind
        expr: count by (namespace, job) (oprc_object_changes_lag_seconds > 86400) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The changes of {{ $value }} sites of {{ $labels.job }} have not been collected for a day.
          runbook_url: https://github.com/oprc/oprc-pm/blob/main/docs/operations.md#oprcchangesbehind

      - alert: OprcDeliveryStuck
        expr: max by (namespace, job) (oprc_object_deliveries_stuck) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Published objects do not reach {{ $value }} sites of {{ $labels.job }}.
          runbook_url: https://github.com/oprc/oprc-pm/blob/main/docs/operations.md#oprcdeliverystuck

      - alert: OprcModulesMissing
        expr: oprc_modules_missing > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} lacks {{ $value }} modules that deployments need.'
          runbook_url: https://github.com/oprc/oprc-pm/blob/main/docs/operations.md#oprcmodulesmissing

      - alert: OprcModuleRoomLow
        expr: oprc_modules_bytes / oprc_modules_limit_bytes > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The modules of {{ $labels.instance }} take {{ $value | humanizePercentage }} of their room.'
          runbook_url: https://github.com/oprc/oprc-pm/blob/main/docs/operations.md#oprcmoduleroomlow

      - alert: OprcWebhookWaits
        expr: max by (namespace, job, webhook) (oprc_webhook_waiting_seconds) > 900
        labels: {severity: warning}
        annotations:
          summary: 'The receiver of webhook {{ $labels.webhook }} has not taken an event for {{ $value | humanizeDuration }}.'
          runbook_url: https://github.com/oprc/oprc-pm/blob/main/docs/operations.md#oprcwebhookwaits

      - alert: OprcCertificateEnds
        expr: oprc_tls_expiry_seconds < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: 'The certificate of {{ $labels.instance }} ({{ $labels.use }}), or its authority''s, ends in {{ $value | humanizeDuration }}.'
          runbook_url: https://github.com/oprc/oprc-pm/blob/main/docs/operations.md#oprccertificateends

      - alert: OprcAuditFailing
        expr: oprc_audit_failing == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} finds no room for its audit record.'
          runbook_url: https://github.com/oprc/oprc-pm/blob/main/docs/operations.md#oprcauditfailing

      - alert: OprcDefect
        expr: |
          increase(oprc_http_panics_total[1h]) > 0
          or increase(oprc_inventory_unreadable_documents_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} met a defect of the program.'
          runbook_url: https://github.com/oprc/oprc-pm/blob/main/docs/operations.md#oprcdefect
