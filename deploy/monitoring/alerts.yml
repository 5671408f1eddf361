# docs/guide/monitoring.md says what to do about each alert.
groups:
  - name: reefkv
    rules:
      - alert: RegionsWithoutQuorum
        expr: reefkv_regions_without_quorum > 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} regions cannot be read or written: most of their replicas are lost or do not answer"
      - alert: SchedulerLeaderMissing
        expr: max by (job) (etcd_server_is_leader) == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "no scheduler leads the group: all transactions wait"
      - alert: ProcessDown
        expr: up{job=~"tikv|pd"} == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} ({{ $labels.job }}) does not answer"
      - alert: DiskFull
        expr: sum(reefkv_cluster_problems{kind="disk-full",severity="critical"}) > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} stores reject writes, because their disks are full"
      - alert: ReplicaDiskFull
        expr: sum(reefkv_cluster_problems{kind="disk-full",severity="warning"}) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} stores have full disks; other stores take their writes"
      - alert: OnlyReplicaDamaged
        expr: sum(reefkv_cluster_problems{kind="damaged-replica",severity="critical"}) > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} regions have corrupt data on their only voter"
      - alert: StoreSilent
        expr: sum by (store) (pd_cluster_status{type=~"store_disconnected_count|store_unhealth_count|store_down_count"}) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "store {{ $labels.store }} sends no heartbeats to the scheduler"
      - alert: SchedulerSilent
        expr: max by (name) (reefkv_scheduler_member_up) == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "scheduler {{ $labels.name }} does not answer its leader"
      - alert: MachineHalfBroken
        expr: sum by (kind) (reefkv_cluster_problems{kind=~"slow-disk|slow-process|unreachable|bad-network"}) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "a machine runs, but has a fault ({{ $labels.kind }}): `reefkv ctl status` names it"
      - alert: StoreLagging
        expr: sum by (kind) (reefkv_cluster_problems{kind="lagging-store"}) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "a store has been behind its leaders for ten minutes"
      - alert: ClockWrong
        expr: sum by (kind) (reefkv_cluster_problems{kind="wrong-clock"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "the clock of a machine differs from the others: `reefkv ctl status` names it"
      - alert: ProcessNeedsCare
        expr: sum by (kind) (reefkv_cluster_problems{kind="refuses-connections"}) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "a port refuses connections: `reefkv ctl status` names it"
      - alert: MachineIndispensable
        expr: sum by (kind) (reefkv_cluster_problems{kind=~"schedulers-on-one-machine|replicas-on-one-machine|few-replicas"}) > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "the failure of one machine would stop the cluster, or some of its regions: {{ $labels.kind }}"
      - alert: LeaderMissing
        expr: tikv_raftstore_leader_missing > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} knows no leader for {{ $value }} of its regions"
      - alert: ReplicaDamaged
        expr: sum(reefkv_cluster_problems{kind="damaged-replica"}) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} regions have a replica with corrupt data"
      - alert: ReplicasMissing
        expr: sum(reefkv_cluster_problems{kind=~"missing-replica|down-replica"}) > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} regions have had too few working replicas for half an hour"
      - alert: ChangeStalled
        expr: sum(reefkv_cluster_problems{kind="stalled-change"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "a removal, repair or move makes no progress: `reefkv ctl status` says why"
      - alert: DiskSpaceLow
        expr: tikv_store_size_bytes{type="available"} / ignoring(type) tikv_store_size_bytes{type="capacity"} < 0.2
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "the disk of {{ $labels.instance }} has {{ $value | humanizePercentage }} free space left"
      - alert: OldVersionsPileUp
        expr: reefkv_cluster_problems{kind=~"safe-point-stands|history-kept"} > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "old versions are not deleted ({{ $labels.kind }}): `reefkv ctl status` says why"
      - alert: BackupStandsStill
        expr: sum(reefkv_cluster_problems{kind="backup-stands"}) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "the continuous backup fails, lags, or has no writer: `reefkv ctl status` says why"
      - alert: BackupFarBehind
        expr: max by (archive) (reefkv_backup_lag_seconds) > 3600
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "the archive {{ $labels.archive }} lacks the changes of the last {{ $value | humanizeDuration }}"
      - alert: DiskSlow
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(tikv_raftstore_append_log_duration_seconds_bucket[5m]))) > 0.5
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} needs {{ $value | humanizeDuration }} to write its Raft log"
      - alert: ApplySlow
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(tikv_raftstore_apply_log_duration_seconds_bucket[5m]))) > 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} needs {{ $value | humanizeDuration }} to apply writes"
      - alert: StoreBusy
        expr: sum by (instance) (rate(tikv_storage_engine_async_request_total{status="err_server_is_busy"}[5m])) > 1 or sum by (instance) (rate(tikv_channel_full_total[5m])) > 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} rejects {{ $value | humanize }} requests per second, because its queues are full"
      - alert: LocksHeldLong
        expr: histogram_quantile(0.9, sum by (instance, le) (rate(tikv_lock_manager_waiter_lifetime_duration_bucket[5m]))) > 0.5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "transactions on {{ $labels.instance }} wait {{ $value | humanizeDuration }} for the locks of other transactions"
      - alert: ProcessRestarts
        expr: changes(process_start_time_seconds[30m]) > 2
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has started {{ $value }} times in half an hour"
      - alert: SchedulingHalted
        expr: sum(reefkv_cluster_problems{kind="scheduling-halted"}) > 0
        for: 6h
        labels: { severity: warning }
        annotations:
          summary: "scheduling has been halted for six hours: no replica is repaired or moved"
      - alert: CertificateEnds
        expr: sum(reefkv_cluster_problems{kind="certificate-ends"}) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "a certificate of the cluster expires within weeks"
      - alert: CertificateLastDays
        expr: sum(reefkv_cluster_problems{kind="certificate-last-days"}) > 0
        labels: { severity: critical }
        annotations:
          summary: "a certificate of the cluster expires within days, or has expired"
      - alert: FileUnusable
        expr: sum(reefkv_cluster_problems{kind="unusable-file"}) > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "a file with certificates, rights or token keys is invalid or missing"
      - alert: QueueStuck
        expr: max by (queue) (reefkv_queue_oldest_waiting_seconds) > 600
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "a message of the queue {{ $labels.queue }} has waited {{ $value | humanizeDuration }}: `reefkv ctl status` names the held groups and their blocking messages"
      - alert: QueueFailing
        expr: max by (queue) (reefkv_queue_failing) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "the jobs of the queue {{ $labels.queue }} keep failing: `reefkv ctl status` shows the error"
      - alert: QueueHasDeadLetters
        expr: max by (queue) (reefkv_queue_dead_letters) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "the queue {{ $labels.queue }} has {{ $value }} dead letters"
      - alert: QueueHandlerHung
        expr: max by (queue) (reefkv_queue_hung_handlers) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "a hung handler blocks a group of the queue {{ $labels.queue }}: `reefkv ctl status` names it"
      - alert: QueuesUnreadable
        expr: reefkv_queues_readable == 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "the scheduler cannot read the queues, so their metrics are old"
