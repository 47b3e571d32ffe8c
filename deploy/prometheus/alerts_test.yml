# promtool test rules alerts_test.yml: an example of each alert.  Beside it stands what must not raise it.
rule_files: [alerts.yml]
evaluation_interval: 30s
tests:
  - name: a certificate is about to end
    interval: 30s
    input_series:
      - {series: 'weir_health_check{cluster="a", check="certificates"}', values: "1x20"}
      - {series: 'weir_health_check{cluster="a", check="rot"}', values: "0x20"}
      - {series: 'weir_health_check{cluster="a", check="brokers"}', values: "1x20"}
    alert_rule_test:
      - eval_time: 6m
        alertname: WeirCheckFails
        exp_alerts:
          - exp_labels: {severity: warning, cluster: a, check: certificates}
            exp_annotations:
              summary: "The health check of certificates fails"
              next: weir cluster check
  - name: partitions lose their leader
    interval: 30s
    input_series:
      - {series: 'kafka_controller_kafkacontroller_offlinepartitionscount{cluster="a", instance="c1"}', values: "0x3 4x9"}
      - {series: 'kafka_controller_kafkacontroller_offlinepartitionscount{cluster="b", instance="c1"}', values: "0 4 0x10"}
    alert_rule_test:
      - {eval_time: 1m, alertname: WeirPartitionsOffline}
      - eval_time: 4m
        alertname: WeirPartitionsOffline
        exp_alerts:
          - exp_labels: {severity: critical, cluster: a}
            exp_annotations:
              summary: "4 partitions have no leader: they cannot be written or read"
              next: weir topics find --offline

  - name: fewer than min.insync.replicas, on two brokers
    interval: 30s
    input_series:
      - {series: 'kafka_server_replicamanager_underminisrpartitioncount{cluster="a", instance="b1"}', values: "2x12"}
      - {series: 'kafka_server_replicamanager_underminisrpartitioncount{cluster="a", instance="b2"}', values: "3x12"}
      - {series: 'kafka_server_replicamanager_underreplicatedpartitions{cluster="a", instance="b1"}', values: "7x30"}
    alert_rule_test:
      - eval_time: 2m
        alertname: WeirWritesRefused
        exp_alerts:
          - exp_labels: {severity: critical, cluster: a}
            exp_annotations:
              summary: "5 partitions refuse acks=all: too few replicas are in sync"
              next: weir topics find --under-min-isr
      - {eval_time: 5m, alertname: WeirReplicasOutOfSync}
      - eval_time: 11m
        alertname: WeirReplicasOutOfSync
        exp_alerts:
          - exp_labels: {severity: warning, cluster: a}
            exp_annotations:
              summary: "7 partitions have a replica out of sync"
              next: weir isr list --shrunk

  - name: disks
    interval: 1m
    input_series:
      - {series: 'weir_log_dir_full{instance="b1", dir="/data"}', values: "0 1"}
      - {series: 'kafka_log_logmanager_offlinelogdirectorycount{instance="b2"}', values: "0 1"}
      - {series: 'weir_disk_state{instance="c1", broker="3", dir="/data"}', values: "0 2 1"}
      # /slow loses 1 % in an hour, /fast a quarter; /small has little left
      - {series: 'weir_log_dir_free_bytes{instance="b1", dir="/slow"}', values: "600000-100x90"}
      - {series: 'weir_log_dir_free_bytes{instance="b1", dir="/fast"}', values: "600000-4000x90"}
      - {series: 'weir_log_dir_free_bytes{instance="b1", dir="/small"}', values: "50000x90"}
      - {series: 'weir_log_dir_size_bytes{instance="b1", dir="/slow"}', values: "1000000x90"}
      - {series: 'weir_log_dir_size_bytes{instance="b1", dir="/fast"}', values: "1000000x90"}
      - {series: 'weir_log_dir_size_bytes{instance="b1", dir="/small"}', values: "1000000x90"}
    alert_rule_test:
      - eval_time: 1m
        alertname: WeirDiskFull
        exp_alerts:
          - exp_labels: {severity: critical, instance: b1, dir: /data}
            exp_annotations:
              summary: "/data on b1 is full, and producers are refused"
              next: weir storage usage
      - eval_time: 1m
        alertname: WeirDiskFailed
        exp_alerts:
          - exp_labels: {severity: critical, instance: b2}
            exp_annotations:
              summary: "1 log directories of b2 have failed"
              next: weir brokers logdirs
      - eval_time: 2m
        alertname: WeirDiskSlow
        exp_alerts:
          - exp_labels: {severity: warning, broker: "3", dir: /data}
            exp_annotations:
              summary: "The disk of /data on broker 3 is slow or hangs"
              next: weir cluster health
      - eval_time: 80m
        alertname: WeirDiskFillsUp
        exp_alerts:
          - exp_labels: {severity: warning, instance: b1, dir: /fast}
            exp_annotations:
              summary: "The disk of /fast on b1 is nearly full, or will be in four hours"
              next: weir storage usage
          - exp_labels: {severity: warning, instance: b1, dir: /small}
            exp_annotations:
              summary: "The disk of /small on b1 is nearly full, or will be in four hours"
              next: weir storage usage

  - name: controllers and brokers
    interval: 30s
    input_series:
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{cluster="a", instance="c1"}', values: "1x3 0x20"}
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{cluster="a", instance="c2"}', values: "0x23"}
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{cluster="b", instance="c1"}', values: "1x3 0x20"}
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{cluster="b", instance="c2"}', values: "0x3 1x20"}
      - {series: 'kafka_controller_controllerstats_uncleanleaderelections_total{instance="c1"}', values: "0x3 1x20"}
      - {series: 'kafka_controller_kafkacontroller_fencedbrokercount{cluster="a", instance="c1"}', values: "1x23"}
      - {series: 'weir_controllers_silent{cluster="a", instance="c1"}', values: "1x23"}
      - {series: 'up{job="weir", cluster="a", instance="b1"}', values: "1x3 0x20"}
      - {series: 'up{job="other", instance="b1"}', values: "0x23"}
    alert_rule_test:
      - {eval_time: 1m, alertname: WeirNoController}
      - eval_time: 4m
        alertname: WeirNoController
        exp_alerts:
          - exp_labels: {severity: critical, cluster: a}
            exp_annotations:
              summary: "0 controllers are active; exactly one is needed to replace failed leaders"
              next: weir quorum describe
      - eval_time: 4m
        alertname: WeirRecordsMayBeLost
        exp_alerts:
          - exp_labels: {severity: critical, instance: c1}
            exp_annotations:
              summary: "A replica that may lack records was made a leader"
              next: weir events --type leader
      - eval_time: 4m
        alertname: WeirNodeDown
        exp_alerts:
          - exp_labels: {severity: warning, job: weir, cluster: a, instance: b1}
            exp_annotations:
              summary: "b1 does not answer"
              next: weir cluster health
      - {eval_time: 4m, alertname: WeirBrokerOutOfService}
      - eval_time: 6m
        alertname: WeirBrokerOutOfService
        exp_alerts:
          - exp_labels: {severity: warning, cluster: a}
            exp_annotations:
              summary: "1 brokers are out of service"
              next: weir brokers list
      - eval_time: 2m
        alertname: WeirControllerSilent
        exp_alerts:
          - exp_labels: {severity: warning, cluster: a}
            exp_annotations:
              summary: "1 voting controllers are unreachable"
              next: weir quorum describe

  - name: clients wait
    interval: 1m
    input_series:
      # broker 1 takes a second for one of ten, broker 2 never
      - {series: 'weir_request_seconds_bucket{api="Produce", instance="b1", le="0.1"}', values: "0+90x30"}
      - {series: 'weir_request_seconds_bucket{api="Produce", instance="b1", le="1"}', values: "0+100x30"}
      - {series: 'weir_request_seconds_bucket{api="Produce", instance="b1", le="+Inf"}', values: "0+100x30"}
      - {series: 'weir_request_seconds_bucket{api="Produce", instance="b2", le="0.1"}', values: "0+100x30"}
      - {series: 'weir_request_seconds_bucket{api="Produce", instance="b2", le="+Inf"}', values: "0+100x30"}
      - {series: 'weir_consumergroup_stuck{consumergroup="billing"}', values: "1x30"}
      - {series: 'weir_consumergroup_stuck{consumergroup="mail"}', values: "0x30"}
      - {series: 'weir_consumergroup_lag_seconds{consumergroup="billing"}', values: "1200x30"}
      - {series: 'weir_consumergroup_lag_seconds{consumergroup="mail"}', values: "30x30"}
      - {series: 'process_open_fds{job="weir", instance="b1"}', values: "900x30"}
      - {series: 'process_max_fds{job="weir", instance="b1"}', values: "1000x30"}
      - {series: 'process_open_fds{job="weir", instance="b2"}', values: "900x30"}
      - {series: 'process_max_fds{job="weir", instance="b2"}', values: "0x30"}
    alert_rule_test:
      - eval_time: 20m
        alertname: WeirProduceSlow
        exp_alerts:
          - exp_labels: {severity: warning, instance: b1}
            exp_annotations:
              summary: "The 99th percentile of produce latency is 910ms on b1"
              next: weir cluster top
      - eval_time: 20m
        alertname: WeirGroupStuck
        exp_alerts:
          - exp_labels: {severity: warning, consumergroup: billing}
            exp_annotations:
              summary: "billing has members and lag, but commits no offsets"
              next: weir groups describe billing
      - eval_time: 20m
        alertname: WeirGroupBehind
        exp_alerts:
          - exp_labels: {severity: warning, consumergroup: billing}
            exp_annotations:
              summary: "billing is 20m 0s behind"
              next: weir groups lag billing
      - eval_time: 20m
        alertname: WeirConnectionsNearLimit
        exp_alerts:
          - exp_labels: {severity: warning, instance: b1, job: weir}
            exp_annotations:
              summary: "b1 has 90% of its file descriptor limit in use"
              next: weir cluster check

  - name: transactions, credentials and unread records
    interval: 30s
    input_series:
      - {series: 'weir_health_check{cluster="a", check="transactions"}', values: "1x40"}
      - {series: 'weir_health_check{cluster="b", check="transactions"}', values: "0x40"}
      - {series: 'weir_health_check{cluster="c", check="blocked partitions"}', values: "1x40"}
      - {series: 'weir_transactions_timed_out_total{cluster="a", instance="b1"}', values: "0+1x40"}
      - {series: 'weir_transactions_timed_out_total{cluster="b", instance="b2"}', values: "0x20 1x19"}
      - {series: 'kafka_server_socket_server_metrics_failed_authentication_total{job="weir", cluster="a", instance="b1"}', values: "0+10x40"}
      - {series: 'kafka_server_socket_server_metrics_failed_authentication_total{job="weir", cluster="a", instance="b2"}', values: "0x30 3x9"}
      - {series: 'weir_consumergroup_deleted_records{consumergroup="billing"}', values: "600x40"}
      - {series: 'weir_consumergroup_deleted_records{consumergroup="audit"}', values: "0x40"}
    alert_rule_test:
      - eval_time: 20m
        alertname: WeirTransactionHangs
        exp_alerts:
          - exp_labels: {severity: warning, cluster: a}
            exp_annotations:
              summary: "A long-running transaction blocks read_committed consumers"
              next: weir txn list
          - exp_labels: {severity: warning, cluster: c}
            exp_annotations:
              summary: "A long-running transaction blocks read_committed consumers"
              next: weir txn list
      - eval_time: 20m
        alertname: WeirTransactionsTimeOut
        exp_alerts:
          - exp_labels: {severity: warning, cluster: a}
            exp_annotations:
              summary: "Transactions keep being aborted after their timeout"
              next: weir txn list
      - eval_time: 20m
        alertname: WeirAuthenticationFails
        exp_alerts:
          - exp_labels: {severity: warning, cluster: a, instance: b1}
            exp_annotations:
              summary: "b1 keeps rejecting credentials; its log names the users and addresses"
              next: weir users list
      - eval_time: 20m
        alertname: WeirRecordsDeletedUnread
        exp_alerts:
          - exp_labels: {severity: warning, consumergroup: billing}
            exp_annotations:
              summary: "600 records were deleted before billing read them"
              next: weir groups describe billing

  - name: share groups
    interval: 30s
    input_series:
      - {series: 'weir_sharegroup_oldest_seconds{cluster="a", group="mailers", topic="mail"}', values: "1200x40"}
      - {series: 'weir_sharegroup_oldest_seconds{cluster="a", group="workers", topic="jobs"}', values: "5x40"}
      - {series: 'weir_sharegroup_exhausted_total{cluster="a", group="mailers", topic="mail"}', values: "0x30 2x9"}
      - {series: 'weir_sharegroup_exhausted_total{cluster="a", group="workers", topic="jobs"}', values: "7x40"}
      - {series: 'weir_sharegroup_deleted_records{cluster="a", group="mailers", topic="mail"}', values: "60x40"}
      - {series: 'weir_sharegroup_deleted_records{cluster="a", group="workers", topic="jobs"}', values: "0x40"}
    alert_rule_test:
      - eval_time: 20m
        alertname: WeirShareGroupBehind
        exp_alerts:
          - exp_labels: {severity: warning, cluster: a, group: mailers}
            exp_annotations:
              summary: "The oldest unfinished record of mailers is 20m 0s old"
              next: weir groups describe mailers
      - eval_time: 20m
        alertname: WeirShareGroupGivesUp
        exp_alerts:
          - exp_labels: {severity: warning, cluster: a, group: mailers}
            exp_annotations:
              summary: "Records of mailers have reached the delivery limit"
              next: weir groups describe mailers -o wide
      - eval_time: 20m
        alertname: WeirShareRecordsDeleted
        exp_alerts:
          - exp_labels: {severity: warning, cluster: a, group: mailers}
            exp_annotations:
              summary: "60 records were deleted before mailers finished them"
              next: weir groups describe mailers

  - name: mirrors
    interval: 30s
    input_series:
      - {series: 'weir_mirror_partitions{mirror="dr", instance="b1", state="gap"}', values: "2x30"}
      - {series: 'weir_mirror_partitions{mirror="dr", instance="b2", state="diverged"}', values: "1x30"}
      - {series: 'weir_mirror_partitions{mirror="eu", instance="b1", state="copying"}', values: "9x30"}
      - {series: 'weir_mirror_lag_seconds{mirror="dr", instance="b1"}', values: "0x30"}
      - {series: 'weir_mirror_source_age_seconds{mirror="dr", instance="b1"}', values: "1200x30"}
      - {series: 'weir_mirror_lag_seconds{mirror="eu", instance="b1"}', values: "20x30"}
      - {series: 'weir_mirror_source_age_seconds{mirror="eu", instance="b1"}', values: "1x30"}
    alert_rule_test:
      - eval_time: 10m
        alertname: WeirMirrorStopped
        exp_alerts:
          - exp_labels: {severity: warning, mirror: dr}
            exp_annotations:
              summary: "3 partitions of the mirror dr have stopped"
              next: weir mirror describe dr
      - eval_time: 10m
        alertname: WeirMirrorBehind
        exp_alerts:
          - exp_labels: {severity: warning, mirror: dr}
            exp_annotations:
              summary: "The mirror dr is up to 20m 0s behind its source"
              next: weir mirror describe dr

  - name: tiered storage
    interval: 30s
    input_series:
      - {series: 'weir_tier_store_up{instance="b1"}', values: "0x30"}
      - {series: 'weir_tier_errors_total{instance="b2", operation="upload"}', values: "0+1x30"}
      - {series: 'weir_tier_store_up{instance="b3"}', values: "1x30"}
      - {series: 'weir_tier_errors_total{instance="b3", operation="upload"}', values: "0x16 1x13"}
    alert_rule_test:
      - eval_time: 10m
        alertname: WeirObjectStoreFailing
        exp_alerts:
          - exp_labels: {severity: warning, instance: b1}
            exp_annotations: {summary: "Requests of b1 to the object store fail", next: weir cluster check}
          - exp_labels: {severity: warning, instance: b2}
            exp_annotations: {summary: "Requests of b2 to the object store fail", next: weir cluster check}

  - name: series are absent
    interval: 1m
    input_series:
      - {series: 'up{job="weir", cluster="a", instance="c1"}', values: "1 0x8 stale"}
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{cluster="a", instance="c1"}', values: "1 stale"}
      - {series: 'kafka_controller_kafkacontroller_activebrokercount{cluster="b"}', values: "3x9"}
      - {series: 'weir_build_info{cluster="b", role="broker"}', values: "1x9"}
    alert_rule_test:
      - {eval_time: 8m, alertname: WeirNotScraped}
      - eval_time: 3m
        alertname: WeirNoController
        exp_alerts:
          - exp_labels: {severity: critical, cluster: a}
            exp_annotations:
              summary: "0 controllers are active; exactly one is needed to replace failed leaders"
              next: weir quorum describe
      - eval_time: 6m
        alertname: WeirBrokerNotScraped
        exp_alerts:
          - exp_labels: {severity: warning, cluster: b}
            exp_annotations:
              summary: "2 running brokers are not scraped, so their alerts cannot fire"
              next: weir brokers list
      - eval_time: 14m
        alertname: WeirNotScraped
        exp_alerts:
          - exp_labels: {severity: critical, job: weir}
            exp_annotations:
              summary: "Prometheus has no target in the job weir, so no other alert can fire"
              next: weir cluster health

  - name: failed and unknown differ
    interval: 1m
    input_series:
      - {series: 'weir_health_service{cluster="a", requests="commits"}', values: "2x5"}
      - {series: 'weir_health{cluster="a"}', values: "2x5"}
      - {series: 'weir_health_service{cluster="b", requests="commits"}', values: "3x5"}
      - {series: 'weir_health{cluster="b"}', values: "3x5"}
    alert_rule_test:
      - eval_time: 3m
        alertname: WeirRequestsFail
        exp_alerts:
          - exp_labels: {severity: critical, cluster: a, requests: commits}
            exp_annotations:
              summary: "Some commits fail or wait"
              next: weir cluster health
      - eval_time: 3m
        alertname: WeirHealthUnknown
        exp_alerts:
          - exp_labels: {severity: warning, cluster: b}
            exp_annotations:
              summary: "The active controller lacks recent reports, so the health is unknown"
              next: weir cluster health
