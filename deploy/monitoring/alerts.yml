# Alert rules for Prometheus. Each has its runbook in docs/operations/monitoring.md.
# The label `job` stands for one cluster, and must contain "quorate".
groups:
  - name: quorate
    rules:
      - alert: QuorateNodeDown
        expr: up{job=~".*quorate.*"} == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} cannot be scraped.'
          runbook: operations/monitoring.md#quoratenodedown
      - alert: QuorateNoLeader
        expr: count by (job) (up{job=~".*quorate.*"}) unless on (job) quorate_raft_leader == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'The cluster has no leader, or its leader cannot be scraped.'
          runbook: operations/monitoring.md#quoratenoleader
      - alert: QuorateQuorumAtRisk
        expr: max by (job) (quorate_cluster_warnings{code="quorumAtRisk"} and on (job, instance) quorate_raft_leader == 1) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: 'The cluster stops if one more voter fails.'
          runbook: operations/monitoring.md#quoratequorumatrisk
      - alert: QuorateStateDiffers
        expr: max by (job) (quorate_cluster_warnings{code="stateDiffers"}) > 0
        labels: { severity: critical }
        annotations:
          summary: 'The members have computed different states.'
          runbook: operations/monitoring.md#quoratestatediffers
      - alert: QuorateClusterWarning
        expr: max by (job, code) (quorate_cluster_warnings{code=~"voterUnreachable|runnerPaused|heldByParents|clockWrong"} and on (job, instance) quorate_raft_leader == 1) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: 'The cluster reports {{ $labels.code }}.'
          runbook: operations/monitoring.md#quorateclusterwarning
      - alert: QuorateNodeWarning
        # The warnings about limits and a failing bucket have their own alerts.
        expr: quorate_node_warnings{code!~"limitNearlyFull|projectNearlyFull|historyCut|bucketFailing"} > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} reports {{ $labels.code }}.'
          runbook: operations/monitoring.md#quoratenodewarning
      - alert: QuorateLimitNearlyFull
        expr: count by (job, limit) (quorate_limit_used{effect="refuses",project=""} >= 0.8 * quorate_limit_max) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'The cluster or a member has used 80 % of the limit {{ $labels.limit }}.'
          runbook: operations/monitoring.md#quoratelimitnearlyfull
      - alert: QuorateProjectNearlyFull
        expr: count by (job, limit, project) (quorate_limit_used{project!=""} >= 0.8 * quorate_limit_max) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.project }} has used 80 % of its limit {{ $labels.limit }}.'
          runbook: operations/monitoring.md#quorateprojectnearlyfull
      - alert: QuorateHistoryCut
        expr: count by (job, limit) (quorate_limit_used{effect="cutsHistory"} >= 0.99 * quorate_limit_max) > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: 'History is removed before its time, because the limit {{ $labels.limit }} is reached.'
          runbook: operations/monitoring.md#quoratehistorycut
      - alert: QuorateDiskNearlyFull
        expr: quorate_disk_free_bytes / quorate_disk_size_bytes < 0.1 and quorate_disk_free_bytes < 20e9
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The disk of the data folder of {{ $labels.instance }} is nearly full.'
          runbook: operations/monitoring.md#quoratedisknearlyfull
      - alert: QuorateDiskSlow
        expr: histogram_quantile(0.99, rate(quorate_log_sync_seconds_bucket[5m])) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} needs more than 100 ms to sync its log.'
          runbook: operations/monitoring.md#quoratediskslow
      - alert: QuorateMainThreadStalls
        expr: count_over_time((max_over_time(quorate_event_loop_delay_max_seconds[1m]) > 0.3)[15m:1m]) > 3
        labels: { severity: warning }
        annotations:
          summary: 'The main thread of {{ $labels.instance }} repeatedly stalls for almost an election timeout.'
          runbook: operations/monitoring.md#quoratemainthreadstalls
      - alert: QuorateCopiesMissing
        expr: quorate_blob_copies_missing > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: 'Blobs of {{ $labels.instance }} lack a copy on another member.'
          runbook: operations/monitoring.md#quoratecopiesmissing
      - alert: QuorateBucketFailing
        expr: quorate_node_warnings{code="bucketFailing"} > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} cannot use the bucket.'
          runbook: operations/monitoring.md#quoratebucketfailing
      - alert: QuorateCertificateExpires
        expr: quorate_certificate_expiry_timestamp_seconds - time() < 7 * 86400 and on (job, instance) quorate_node_warnings{code="certificateProblem"} > 0
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: 'The certificate of {{ $labels.instance }} for {{ $labels.listener }} expires within a week, or has expired.'
          runbook: operations/monitoring.md#quoratecertificateexpires
      - alert: QuorateVersionsDiffer
        # Members before 0.3.0 do not report their version.
        expr: count by (job) (count by (job, version) (quorate_build_info or on (job, instance) quorate_raft_leader)) > 1
        for: 6h
        labels: { severity: warning }
        annotations:
          summary: 'The members have run different versions for six hours.'
          runbook: operations/monitoring.md#quorateversionsdiffer
      - alert: QuorateJobsWait
        expr: max by (job, project) (quorate_project_queued_seconds and on (job, instance) quorate_raft_leader == 1) > 1800
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The next job of {{ $labels.project }} has been queued for more than half an hour.'
          runbook: operations/monitoring.md#quoratejobswait
      - alert: QuoratePoolProblem
        # The rule does not use `for`, which would start again whenever a lasting problem changes its kind, or is absent
        # for a moment between two tries.
        expr: >-
          max by (job, pool, kind) (max_over_time(quorate_pool_problem[2m]) and on (job, instance) quorate_raft_leader == 1) > 0
          and on (job, pool) sum_over_time(
            (max by (job, pool) (max_over_time(quorate_pool_problem[2m]) and on (job, instance) quorate_raft_leader == 1))[20m:1m]
          ) > 15
        labels: { severity: warning }
        annotations:
          summary: 'The pool {{ $labels.pool }} has a problem: {{ $labels.kind }}.'
          runbook: operations/monitoring.md#quoratepoolproblem
      - alert: QuoratePipelineStuck
        expr: max by (job) (quorate_pipelines_with_problem and on (job, instance) quorate_raft_leader == 1) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: 'A pipeline cannot advance.'
          runbook: operations/monitoring.md#quoratepipelinestuck
      - alert: QuorateBackupFailed
        # A complete backup that reports a problem sets both metrics to the same time.
        expr: (max by (job) (quorate_backup_last_failure_timestamp_seconds) > 0) >= max by (job) (quorate_backup_last_success_timestamp_seconds)
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'The last backup has failed, or has reported a problem with earlier ones.'
          runbook: operations/monitoring.md#quoratebackupfailed
      - alert: QuorateBackupOld
        # Clusters below level 3 do not record their backups.
        expr: time() - max by (job) (quorate_backup_last_success_timestamp_seconds) > 3 * 86400 and on (job) quorate_cluster_level >= 3
        for: 6h
        labels: { severity: warning }
        annotations:
          summary: 'No backup has succeeded for three days, or ever. Files with only the state do not count beside complete backups.'
          runbook: operations/monitoring.md#quoratebackupold
