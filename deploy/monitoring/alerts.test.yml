rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - { series: 'tepui_serving{cluster="c",instance="m1"}', values: 0x40 }
    alert_rule_test:
      - alertname: TepuiNoLeader
        eval_time: 35m
        exp_alerts:
          - exp_labels: { severity: critical, cluster: c }
            exp_annotations:
              summary: The cluster has no leader
              description: Run tepui status; see docs/operations/incidents.md#lost-quorum.
  - interval: 1m
    input_series:
      - { series: 'up{cluster="c",instance="m1",job="tepui-master"}', values: 0x40 }
    alert_rule_test:
      - alertname: TepuiMasterDown
        eval_time: 35m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, instance: m1, job: tepui-master }
            exp_annotations:
              summary: A master cannot be scraped
              description: Run tepui status.
  - interval: 1m
    input_series:
      - { series: 'tepui_voter{cluster="c",instance="m1"}', values: 1x40 }
      - { series: 'tepui_serving{cluster="c",instance="m1"}', values: 1x40 }
      - { series: 'tepui_group_voters{cluster="c",instance="m1"}', values: 3x40 }
      - { series: 'tepui_voter{cluster="c",instance="m2"}', values: 1x40 }
      - { series: 'tepui_serving{cluster="c",instance="m2"}', values: 1x40 }
      - { series: 'tepui_group_voters{cluster="c",instance="m2"}', values: 3x40 }
    alert_rule_test:
      - alertname: TepuiThinQuorum
        eval_time: 35m
        exp_alerts:
          - exp_labels: { severity: critical, cluster: c }
            exp_annotations:
              summary: The loss of one more master would stop the cluster, or it has stopped
              description: Start or replace the master that is down.
  - interval: 1m
    input_series:
      - { series: 'tepui_leader_changes_total{cluster="c",instance="m1"}', values: 0+1x40 }
    alert_rule_test:
      - alertname: TepuiFrequentElections
        eval_time: 35m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c }
            exp_annotations:
              summary: The leader changes often
              description: See docs/operations/incidents.md#slow-leader.
  - interval: 1m
    input_series:
      - { series: 'tepui_log_commit_index{cluster="c",instance="m2"}', values: 90000x40 }
      - { series: 'tepui_log_applied_index{cluster="c",instance="m1"}', values: 1x40 }
    alert_rule_test:
      - alertname: TepuiMasterLagging
        eval_time: 35m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, instance: m1 }
            exp_annotations:
              summary: A master is far behind the log
              description: Run tepui doctor.
  - interval: 1m
    input_series:
      - { series: 'tepui_alarm{cluster="c",instance="m1"}', values: 1x40 }
    alert_rule_test:
      - alertname: TepuiDiverged
        eval_time: 35m
        exp_alerts:
          - exp_labels: { severity: critical, cluster: c }
            exp_annotations:
              summary: The copies of the state differ, and writes are refused
              description: See docs/operations/incidents.md#damaged-data.
  - interval: 1m
    input_series:
      - {
          series: 'tepui_log_sync_duration_seconds_bucket{cluster="c",instance="m1",le="0.01"}',
          values: 0x40,
        }
      - {
          series: 'tepui_log_sync_duration_seconds_bucket{cluster="c",instance="m1",le="1"}',
          values: 0+60x40,
        }
      - {
          series: 'tepui_log_sync_duration_seconds_bucket{cluster="c",instance="m1",le="+Inf"}',
          values: 0+60x40,
        }
    alert_rule_test:
      - alertname: TepuiSlowDisk
        eval_time: 35m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, instance: m1 }
            exp_annotations:
              summary: Synced writes of a master are slow
              description: See docs/operations/incidents.md#slow-leader.
  - interval: 1m
    input_series:
      - { series: 'tepui_disk_stall_seconds_total{cluster="c",instance="m1"}', values: 0+12x40 }
      - { series: 'tepui_disk_stall_seconds_total{cluster="c",instance="m2"}', values: 0+1x40 }
    alert_rule_test:
      - alertname: TepuiDiskStalls
        eval_time: 35m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, instance: m1 }
            exp_annotations:
              summary: The disk of a master hangs for over a tenth of the time
              description: See docs/operations/incidents.md#hung-disks.
  - interval: 1m
    input_series:
      - { series: 'tepui_commit_duration_seconds_bucket{cluster="c",instance="m1",le="0.01"}', values: 0x40 }
      - { series: 'tepui_commit_duration_seconds_bucket{cluster="c",instance="m1",le="1"}', values: 0+60x40 }
      - {
          series: 'tepui_commit_duration_seconds_bucket{cluster="c",instance="m1",le="+Inf"}',
          values: 0+60x40,
        }
    alert_rule_test:
      - alertname: TepuiSlowCommits
        eval_time: 35m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, instance: m1 }
            exp_annotations:
              summary: Commits are slow
              description: Run tepui doctor.
  - interval: 1m
    input_series:
      - { series: 'tepui_event_loop_delay_seconds_bucket{cluster="c",instance="m1",le="0.01"}', values: 0x40 }
      - { series: 'tepui_event_loop_delay_seconds_bucket{cluster="c",instance="m1",le="1"}', values: 0+60x40 }
      - {
          series: 'tepui_event_loop_delay_seconds_bucket{cluster="c",instance="m1",le="+Inf"}',
          values: 0+60x40,
        }
    alert_rule_test:
      - alertname: TepuiEventLoopStalls
        eval_time: 35m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, instance: m1 }
            exp_annotations:
              summary: The event loop of a master or agent stalls
              description: Check the load and the swap of its host.
  - interval: 1m
    input_series:
      - { series: 'tepui_calls_total{cluster="c",instance="m1",outcome="failed"}', values: 0+10x40 }
      - { series: 'tepui_calls_total{cluster="c",instance="m1",outcome="ok"}', values: 0+50x40 }
    alert_rule_test:
      - alertname: TepuiCallsFailing
        eval_time: 35m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, instance: m1 }
            exp_annotations:
              summary: More than 5% of the calls to a master fail
              description: Run tepui doctor.
  - interval: 1m
    input_series:
      - { series: 'tepui_state_bytes{cluster="c",instance="m1"}', values: 90x40 }
      - { series: 'tepui_state_budget_bytes{cluster="c",instance="m1"}', values: 100x40 }
    alert_rule_test:
      - alertname: TepuiMemoryBudget
        eval_time: 35m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c }
            exp_annotations:
              summary: The state is near its budget, or a full disk stops its growth
              description: Run tepui doctor.
  - interval: 1m
    input_series:
      - { series: 'tepui_disk_free_bytes{cluster="c",instance="m1"}', values: 1x40 }
      - { series: 'tepui_disk_size_bytes{cluster="c",instance="m1"}', values: 100x40 }
    alert_rule_test:
      - alertname: TepuiLowDisk
        eval_time: 35m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, instance: m1 }
            exp_annotations:
              summary: The disk of a master or agent is nearly full
              description: See docs/operations/incidents.md#full-disk-or-memory.
  - interval: 1m
    input_series:
      - { series: 'tepui_certificate_due_timestamp_seconds{cluster="c",instance="m1"}', values: 60x40 }
    alert_rule_test:
      - alertname: TepuiCertificateDue
        eval_time: 35m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, instance: m1 }
            exp_annotations:
              summary: A certificate expires soon and has not been renewed
              description: Run tepui doctor.
  - interval: 1m
    input_series:
      - { series: 'tepui_backup_timestamp_seconds{cluster="c",instance="m1"}', values: -100000x40 }
    alert_rule_test:
      - alertname: TepuiNoRecentBackup
        eval_time: 35m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c }
            exp_annotations:
              summary: There is no backup from the last 25 hours
              description: See docs/operations/restore.md.
  - interval: 1m
    input_series:
      - { series: 'tepui_backups_failing{cluster="c",instance="m1"}', values: 1x40 }
    alert_rule_test:
      - alertname: TepuiBackupFailing
        eval_time: 35m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c }
            exp_annotations:
              summary: A backup, or the check of a repository, keeps failing
              description: Run tepui backups.
  - interval: 1m
    input_series:
      - { series: 'tepui_volume_backups_by_state{state="overdue",cluster="c",instance="m1"}', values: 1x40 }
    alert_rule_test:
      - alertname: TepuiBackupOverdue
        eval_time: 35m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c }
            exp_annotations:
              summary: The backup of a volume is overdue or inconsistent
              description: Run tepui backups.
  - interval: 1m
    input_series:
      - { series: 'tepui_volume_backups_by_state{state="none",cluster="c",instance="m1"}', values: 1x40 }
    alert_rule_test:
      - alertname: TepuiVolumeWithoutBackup
        eval_time: 35m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c }
            exp_annotations:
              summary: A volume is not backed up
              description: Run tepui backups.
  - interval: 1m
    input_series:
      - { series: 'tepui_build_info{cluster="c",instance="m1",release="1"}', values: 1x40 }
      - { series: 'tepui_build_info{cluster="c",instance="m2",release="2"}', values: 1x40 }
    alert_rule_test:
      - alertname: TepuiMixedVersions
        eval_time: 35m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c }
            exp_annotations:
              summary: The cluster runs several releases
              description: See docs/operations/upgrade.md.
  - interval: 1m
    input_series:
      - { series: 'tepui_agents_by_state{cluster="c",instance="m1",state="unreachable"}', values: 1x40 }
    alert_rule_test:
      - alertname: TepuiAgentsUnreachable
        eval_time: 35m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c }
            exp_annotations:
              summary: Agents are unreachable
              description: Run tepui agents.
  - interval: 1m
    input_series:
      - { series: 'tepui_services_by_state{cluster="c",instance="m1",state="crash-looping"}', values: 1x40 }
    alert_rule_test:
      - alertname: TepuiServicesUnhealthy
        eval_time: 35m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c }
            exp_annotations:
              summary: Services are degraded, crash-looping or failed
              description: Run tepui services.
  - interval: 1m
    input_series:
      - { series: 'tepui_services_rolled_back{cluster="c",instance="m1"}', values: 0x10 1x30 }
    alert_rule_test:
      - { alertname: TepuiDeploymentRolledBack, eval_time: 9m, exp_alerts: [] }
      - alertname: TepuiDeploymentRolledBack
        eval_time: 35m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c }
            exp_annotations:
              summary: A deployment failed and was rolled back
              description: Run tepui doctor.
  - interval: 1m
    input_series:
      - { series: 'tepui_scheduled_jobs{cluster="c",instance="m1",last_run="failed"}', values: 0x10 1x30 }
    alert_rule_test:
      - { alertname: TepuiJobFailed, eval_time: 9m, exp_alerts: [] }
      - alertname: TepuiJobFailed
        eval_time: 35m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c }
            exp_annotations:
              summary: The last run of a scheduled job failed
              description: Run tepui doctor.
  - interval: 1m
    input_series:
      - { series: 'tepui_scheduled_jobs{cluster="c",instance="m1",last_run="missed"}', values: 0x10 1x30 }
    alert_rule_test:
      - { alertname: TepuiJobMissed, eval_time: 9m, exp_alerts: [] }
      - alertname: TepuiJobMissed
        eval_time: 35m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c }
            exp_annotations:
              summary: A scheduled job missed its last run
              description: Run tepui doctor.
  - interval: 1m
    input_series:
      - { series: 'tepui_volume_copies_by_state{cluster="c",instance="m1",state="current"}', values: 2x40 }
      - { series: 'tepui_volume_copies_by_state{cluster="c",instance="m1",state="lagging"}', values: 1x40 }
    alert_rule_test:
      - alertname: TepuiVolumeCopyBehind
        eval_time: 35m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, state: lagging }
            exp_annotations:
              summary: A volume lacks a current copy
              description: Run tepui doctor.
  - interval: 1m
    input_series:
      - { series: 'tepui_volume_used_bytes{cluster="c",instance="m1",volume="db"}', values: 79x10 80x30 }
      - { series: 'tepui_volume_size_bytes{cluster="c",instance="m1",volume="db"}', values: 100x40 }
    alert_rule_test:
      - { alertname: TepuiVolumeNearlyFull, eval_time: 9m, exp_alerts: [] }
      - alertname: TepuiVolumeNearlyFull
        eval_time: 35m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, volume: db }
            exp_annotations:
              summary: The volume db is at least 80% full
              description: Run tepui volumes resize db --size SIZE.
  - interval: 1m
    input_series:
      - { series: 'tepui_receivers_failing{cluster="c",instance="m1"}', values: 0x10 1x30 }
    alert_rule_test:
      - { alertname: TepuiReceiverFailing, eval_time: 9m, exp_alerts: [] }
      - alertname: TepuiReceiverFailing
        eval_time: 35m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c }
            exp_annotations:
              summary: Notifications do not reach a receiver
              description: Run tepui notifications.
  - interval: 1m
    input_series:
      - { series: 'tepui_agent_health_check_failing{cluster="c",instance="m1"}', values: 1x40 }
    alert_rule_test:
      - alertname: TepuiHostUnhealthy
        eval_time: 35m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, instance: m1 }
            exp_annotations:
              summary: A host fails a health check
              description: Run tepui agents.
  - interval: 1m
    input_series:
      - { series: 'tepui_agents_failing{cluster="c",instance="m1"}', values: 3x40 }
      - { series: 'tepui_agents_taken_out{cluster="c",instance="m1"}', values: 1x40 }
    alert_rule_test:
      - alertname: TepuiTooManyHostsUnhealthy
        eval_time: 35m
        exp_alerts:
          - exp_labels: { severity: critical, cluster: c }
            exp_annotations:
              summary: More hosts fail their checks than may be taken out
              description: Run tepui agents, and suspect the check.
  - interval: 1m
    input_series:
      - { series: 'tepui_tasks_ended_total{cluster="c",instance="m1",state="failed"}', values: 0+5x40 }
    alert_rule_test:
      - alertname: TepuiTasksFailing
        eval_time: 35m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c }
            exp_annotations:
              summary: Tasks keep failing
              description: Run tepui timeline --notable.
  - interval: 1m
    input_series:
      - { series: 'tepui_frameworks_hoarding{cluster="c",instance="m1"}', values: 1x40 }
    alert_rule_test:
      - alertname: TepuiOfferHoarding
        eval_time: 35m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c }
            exp_annotations:
              summary: A framework neither uses nor declines its offers
              description: Run tepui doctor.
