# Alerts for a Weir cluster.  `next` is the command to run first.  alerts_test.yml has an example of each.
groups:
  - name: weir
    rules:
      # ---- clients fail now ----
      - alert: WeirPartitionsOffline
        expr: max by (cluster) (kafka_controller_kafkacontroller_offlinepartitionscount) > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions have no leader: they cannot be written or read"
          next: weir topics find --offline
      - alert: WeirWritesRefused
        expr: sum by (cluster) (kafka_server_replicamanager_underminisrpartitioncount) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions refuse acks=all: too few replicas are in sync"
          next: weir topics find --under-min-isr
      - alert: WeirDiskFull
        expr: weir_log_dir_full == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.dir }} on {{ $labels.instance }} is full, and producers are refused"
          next: weir storage usage
      - alert: WeirDiskFailed
        expr: kafka_log_logmanager_offlinelogdirectorycount > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} log directories of {{ $labels.instance }} have failed"
          next: weir brokers logdirs
      - alert: WeirNoController    # a controller that is down has no series, so `up` supplies the zero
        expr: >-
          (sum by (cluster) (kafka_controller_kafkacontroller_activecontrollercount)
          or 0 * sum by (cluster) (up{job="weir"})) != 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} controllers are active; exactly one is needed to replace failed leaders"
          next: weir quorum describe
      - alert: WeirRequestsFail
        expr: max by (cluster, requests) (weir_health_service) == 2
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Some {{ $labels.requests }} fail or wait"
          next: weir cluster health
      - alert: WeirNotScraped
        expr: absent(up{job="weir"})
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Prometheus has no target in the job weir, so no other alert can fire"
          next: weir cluster health
      - alert: WeirRecordsMayBeLost
        expr: increase(kafka_controller_controllerstats_uncleanleaderelections_total[10m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "A replica that may lack records was made a leader"
          next: weir events --type leader
      - alert: WeirRecordsDeletedUnread
        expr: weir_consumergroup_deleted_records > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} records were deleted before {{ $labels.consumergroup }} read them"
          next: weir groups describe {{ $labels.consumergroup }}
      - alert: WeirAuthenticationFails
        expr: sum by (cluster, instance) (rate(kafka_server_socket_server_metrics_failed_authentication_total{job="weir"}[5m])) > 0.05
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps rejecting credentials; its log names the users and addresses"
          next: weir users list

      # ---- one more failure, and they will ----
      - alert: WeirNodeDown
        expr: up{job="weir"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          next: weir cluster health
      - alert: WeirHealthUnknown
        expr: max by (cluster) (weir_health) == 3
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The active controller lacks recent reports, so the health is unknown"
          next: weir cluster health
      - alert: WeirBrokerNotScraped
        expr: >-
          max by (cluster) (kafka_controller_kafkacontroller_activebrokercount)
          - (sum by (cluster) (weir_build_info{role="broker"}) or 0 * sum by (cluster) (up{job="weir"})) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} running brokers are not scraped, so their alerts cannot fire"
          next: weir brokers list
      - alert: WeirBrokerOutOfService
        expr: max by (cluster) (kafka_controller_kafkacontroller_fencedbrokercount) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} brokers are out of service"
          next: weir brokers list
      - alert: WeirReplicasOutOfSync
        expr: sum by (cluster) (kafka_server_replicamanager_underreplicatedpartitions) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions have a replica out of sync"
          next: weir isr list --shrunk
      - alert: WeirControllerSilent
        expr: max by (cluster) (weir_controllers_silent) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} voting controllers are unreachable"
          next: weir quorum describe
      - alert: WeirDiskSlow
        expr: max by (cluster, broker, dir) (weir_disk_state) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.dir }} on broker {{ $labels.broker }} is slow or hangs"
          next: weir cluster health
      - alert: WeirDiskFillsUp
        expr: predict_linear(weir_log_dir_free_bytes[1h], 4 * 3600) < 0 or weir_log_dir_free_bytes / weir_log_dir_size_bytes < 0.1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.dir }} on {{ $labels.instance }} is nearly full, or will be in four hours"
          next: weir storage usage
      - alert: WeirCheckFails    # those that have no alert of their own
        expr: max by (cluster, check) (weir_health_check{check!~"controllers|brokers|leaders|min.insync.replicas|margin|replication|unclean elections|disks|groups|unread records|transactions|blocked partitions"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The health check of {{ $labels.check }} fails"
          next: weir cluster check
      - alert: WeirConnectionsNearLimit
        expr: process_open_fds{job="weir"} / (process_max_fds{job="weir"} > 0) > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of its file descriptor limit in use"
          next: weir cluster check

      # ---- clients wait ----
      - alert: WeirTransactionHangs
        expr: max by (cluster) (weir_health_check{check=~"transactions|blocked partitions"}) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "A long-running transaction blocks read_committed consumers"
          next: weir txn list
      - alert: WeirTransactionsTimeOut
        expr: sum by (cluster) (increase(weir_transactions_timed_out_total[15m])) > 3
        labels: {severity: warning}
        annotations:
          summary: "Transactions keep being aborted after their timeout"
          next: weir txn list
      - alert: WeirProduceSlow
        expr: >-
          histogram_quantile(0.99, sum by (cluster, instance, le) (rate(weir_request_seconds_bucket{api="Produce"}[5m]))) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The 99th percentile of produce latency is {{ $value | humanizeDuration }} on {{ $labels.instance }}"
          next: weir cluster top
      - alert: WeirGroupStuck
        expr: weir_consumergroup_stuck == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.consumergroup }} has members and lag, but commits no offsets"
          next: weir groups describe {{ $labels.consumergroup }}
      - alert: WeirGroupBehind
        expr: weir_consumergroup_lag_seconds > 600
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.consumergroup }} is {{ $value | humanizeDuration }} behind"
          next: weir groups lag {{ $labels.consumergroup }}
      - alert: WeirShareGroupBehind
        expr: max by (cluster, group) (weir_sharegroup_oldest_seconds) > 600
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The oldest unfinished record of {{ $labels.group }} is {{ $value | humanizeDuration }} old"
          next: weir groups describe {{ $labels.group }}
      - alert: WeirShareGroupGivesUp
        expr: sum by (cluster, group) (increase(weir_sharegroup_exhausted_total[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "Records of {{ $labels.group }} have reached the delivery limit"
          next: weir groups describe {{ $labels.group }} -o wide
      - alert: WeirShareRecordsDeleted
        expr: sum by (cluster, group) (weir_sharegroup_deleted_records) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} records were deleted before {{ $labels.group }} finished them"
          next: weir groups describe {{ $labels.group }}
      - alert: WeirObjectStoreFailing
        expr: max by (cluster, instance) (weir_tier_store_up == 0 or rate(weir_tier_errors_total[3m]) > 0)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Requests of {{ $labels.instance }} to the object store fail"
          next: weir cluster check
      - alert: WeirMirrorStopped
        expr: sum by (cluster, mirror) (weir_mirror_partitions{state=~"diverged|gap|stale|invalid"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions of the mirror {{ $labels.mirror }} have stopped"
          next: weir mirror describe {{ $labels.mirror }}
      - alert: WeirMirrorBehind
        expr: max by (cluster, mirror) (weir_mirror_lag_seconds + weir_mirror_source_age_seconds) > 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The mirror {{ $labels.mirror }} is up to {{ $value | humanizeDuration }} behind its source"
          next: weir mirror describe {{ $labels.mirror }}
