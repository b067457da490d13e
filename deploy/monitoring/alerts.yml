# Prometheus alert rules for Tepui. `promtool test rules alerts.test.yml` fires each of them.
groups:
  - name: tepui
    rules:
      - alert: TepuiNoLeader
        expr: max by (cluster) (tepui_serving) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: The cluster has no leader
          description: Run tepui status; see docs/operations/incidents.md#lost-quorum.
      - alert: TepuiMasterDown
        expr: up{job="tepui-master"} == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: A master cannot be scraped
          description: Run tepui status.
      - alert: TepuiThinQuorum
        expr: |
          sum by (cluster) (tepui_voter * tepui_serving) <= floor(max by (cluster) (tepui_group_voters) / 2) + 1
          and max by (cluster) (tepui_group_voters) > 2
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: The loss of one more master would stop the cluster, or it has stopped
          description: Start or replace the master that is down.
      - alert: TepuiFrequentElections
        expr: max by (cluster) (increase(tepui_leader_changes_total[15m])) > 3
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: The leader changes often
          description: See docs/operations/incidents.md#slow-leader.
      - alert: TepuiMasterLagging
        expr: max by (cluster) (tepui_log_commit_index) - on (cluster) group_right () tepui_log_applied_index > 50000
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A master is far behind the log
          description: Run tepui doctor.
      - alert: TepuiDiverged
        expr: max by (cluster) (tepui_alarm) == 1
        labels: { severity: critical }
        annotations:
          summary: The copies of the state differ, and writes are refused
          description: See docs/operations/incidents.md#damaged-data.
      - alert: TepuiSlowDisk
        expr: histogram_quantile(0.99, sum by (cluster, instance, le) (rate(tepui_log_sync_duration_seconds_bucket[5m]))) > 0.25
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Synced writes of a master are slow
          description: See docs/operations/incidents.md#slow-leader.
      - alert: TepuiDiskStalls
        expr: rate(tepui_disk_stall_seconds_total[5m]) > 0.1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: The disk of a master hangs for over a tenth of the time
          description: See docs/operations/incidents.md#hung-disks.
      - alert: TepuiSlowCommits
        expr: histogram_quantile(0.99, sum by (cluster, instance, le) (rate(tepui_commit_duration_seconds_bucket[5m]))) > 0.5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Commits are slow
          description: Run tepui doctor.
      - alert: TepuiEventLoopStalls
        expr: histogram_quantile(0.99, sum by (cluster, instance, le) (rate(tepui_event_loop_delay_seconds_bucket[5m]))) > 0.25
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The event loop of a master or agent stalls
          description: Check the load and the swap of its host.
      - alert: TepuiCallsFailing
        expr: |
          sum by (cluster, instance) (rate(tepui_calls_total{outcome="failed"}[5m]))
          / sum by (cluster, instance) (rate(tepui_calls_total[5m])) > 0.05
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: More than 5% of the calls to a master fail
          description: Run tepui doctor.
      - alert: TepuiMemoryBudget
        expr: max by (cluster) (tepui_state_bytes / tepui_state_budget_bytes) > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The state is near its budget, or a full disk stops its growth
          description: Run tepui doctor.
      - alert: TepuiLowDisk
        expr: tepui_disk_free_bytes / tepui_disk_size_bytes < 0.05
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The disk of a master or agent is nearly full
          description: See docs/operations/incidents.md#full-disk-or-memory.
      - alert: TepuiCertificateDue
        expr: tepui_certificate_due_timestamp_seconds < time()
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A certificate expires soon and has not been renewed
          description: Run tepui doctor.
      - alert: TepuiNoRecentBackup
        expr: time() - max by (cluster) (tepui_backup_timestamp_seconds) > 25 * 3600
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: There is no backup from the last 25 hours
          description: See docs/operations/restore.md.
      - alert: TepuiBackupFailing
        expr: max by (cluster) (tepui_backups_failing) > 0 or max by (cluster) (tepui_archives_failing) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: A backup, or the check of a repository, keeps failing
          description: Run tepui backups.
      - alert: TepuiBackupOverdue
        expr: max by (cluster) (tepui_volume_backups_by_state{state=~"overdue|inconsistent"}) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: The backup of a volume is overdue or inconsistent
          description: Run tepui backups.
      - alert: TepuiVolumeWithoutBackup
        expr: max by (cluster) (tepui_volume_backups_by_state{state=~"none|stopped"}) > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: A volume is not backed up
          description: Run tepui backups.
      - alert: TepuiMixedVersions
        expr: count by (cluster) (count by (cluster, release) (tepui_build_info)) > 1
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: The cluster runs several releases
          description: See docs/operations/upgrade.md.
      - alert: TepuiAgentsUnreachable
        expr: max by (cluster) (tepui_agents_by_state{state="unreachable"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Agents are unreachable
          description: Run tepui agents.
      - alert: TepuiServicesUnhealthy
        expr: sum by (cluster) (min by (cluster, state) (tepui_services_by_state{state=~"degraded|crash-looping|failed"})) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Services are degraded, crash-looping or failed
          description: Run tepui services.
      - alert: TepuiDeploymentRolledBack
        expr: min by (cluster) (tepui_services_rolled_back) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: A deployment failed and was rolled back
          description: Run tepui doctor.
      - alert: TepuiJobFailed
        expr: min by (cluster) (tepui_scheduled_jobs{last_run="failed"}) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: The last run of a scheduled job failed
          description: Run tepui doctor.
      - alert: TepuiJobMissed
        expr: min by (cluster) (tepui_scheduled_jobs{last_run="missed"}) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: A scheduled job missed its last run
          description: Run tepui doctor.
      - alert: TepuiVolumeCopyBehind
        expr: min by (cluster, state) (tepui_volume_copies_by_state{state=~"lagging|unreachable|missing"}) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: A volume lacks a current copy
          description: Run tepui doctor.
      - alert: TepuiVolumeNearlyFull
        expr: max by (cluster, volume) (tepui_volume_used_bytes / tepui_volume_size_bytes) >= 0.8
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: The volume {{ $labels.volume }} is at least 80% full
          description: Run tepui volumes resize {{ $labels.volume }} --size SIZE.
      - alert: TepuiReceiverFailing
        expr: min by (cluster) (tepui_receivers_failing) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: Notifications do not reach a receiver
          description: Run tepui notifications.
      - alert: TepuiHostUnhealthy
        expr: tepui_agent_health_check_failing == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A host fails a health check
          description: Run tepui agents.
      - alert: TepuiTooManyHostsUnhealthy
        expr: max by (cluster) (tepui_agents_failing - tepui_agents_taken_out) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: More hosts fail their checks than may be taken out
          description: Run tepui agents, and suspect the check.
      - alert: TepuiTasksFailing
        expr: max by (cluster) (increase(tepui_tasks_ended_total{state="failed"}[10m])) > 10
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Tasks keep failing
          description: Run tepui timeline --notable.
      - alert: TepuiOfferHoarding
        expr: max by (cluster) (tepui_frameworks_hoarding) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: A framework neither uses nor declines its offers
          description: Run tepui doctor.
