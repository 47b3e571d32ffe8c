# Recording rules for Grafana's Kafka mixin; deploy/docs/monitoring.md has the setup.
groups:
  - name: weir-kafka-mixin
    interval: 15s
    rules:
      # Counters, despite their names.  The mixin sums all series, so each broker's total is left out.
      - record: kafka_server_brokertopicmetrics_messagesinpersec
        expr: kafka_server_brokertopicmetrics_messagesin_total{job="weir",topic!=""}
      - record: kafka_server_brokertopicmetrics_bytesinpersec
        expr: kafka_server_brokertopicmetrics_bytesin_total{job="weir",topic!=""}
      - record: kafka_server_brokertopicmetrics_bytesoutpersec
        expr: kafka_server_brokertopicmetrics_bytesout_total{job="weir",topic!=""}
      # Weir never converts message formats.
      - record: kafka_server_brokertopicmetrics_producemessageconversionspersec
        expr: 0 * kafka_server_replicamanager_partitioncount{job="weir"}
      - record: kafka_server_brokertopicmetrics_fetchmessageconversionspersec
        expr: 0 * kafka_server_replicamanager_partitioncount{job="weir"}
      # The mixin shows these without taking a rate.
      - record: kafka_controller_controllerstats_uncleanleaderelectionspersec
        expr: rate(kafka_controller_controllerstats_uncleanleaderelections_total{job="weir"}[5m])
      - record: kafka_server_replicamanager_isrshrinkspersec
        expr: rate(kafka_server_replicamanager_isrshrinks_total{job="weir"}[5m])
      - record: kafka_server_replicamanager_isrexpandspersec
        expr: rate(kafka_server_replicamanager_isrexpands_total{job="weir"}[5m])
      # Kafka's RUNNING is 3.  A broker that is not ready appears as 2, RECOVERY.
      - record: kafka_server_kafkaserver_brokerstate
        expr: (2 + weir_ready{job="weir"}) and kafka_server_replicamanager_partitioncount
      - record: kafka_cluster_partition_underreplicated
        expr: kafka_topic_partition_under_replicated_partition{job="weir-partitions"}
      - record: kafka_log_log_logstartoffset
        expr: kafka_topic_partition_oldest_offset{job="weir-partitions"}
      # The high watermark.
      - record: kafka_log_log_logendoffset
        expr: kafka_topic_partition_current_offset{job="weir-partitions"}
      - record: kafka_consumergroup_uncommitted_offsets
        expr: kafka_consumergroup_lag{job="weir-partitions"}
      # Weir measures the lag in time for a whole group, so each topic that is behind shows the group's.
      - record: kafka_consumer_lag_millis
        expr: >-
          (kafka_consumergroup_lag_sum{job="weir"} > bool 0)
          * ignoring (topic) group_left () weir_consumergroup_lag_seconds * 1000
      # The mixin's consumer panels ask for the request Fetch.
      - record: kafka_network_requestmetrics_requestqueuetimems
        expr: >-
          label_replace(1000 * histogram_quantile(0.95, rate(weir_request_queue_seconds_bucket[5m])),
          "request", "Fetch", "request", "FetchConsumer")
        labels: {quantile: "0.95"}
      - record: kafka_network_requestmetrics_localtimems
        expr: >-
          label_replace(1000 * histogram_quantile(0.95, rate(weir_request_local_seconds_bucket[5m])),
          "request", "Fetch", "request", "FetchConsumer")
        labels: {quantile: "0.95"}
      - record: kafka_network_requestmetrics_remotetimems
        expr: >-
          label_replace(1000 * histogram_quantile(0.95, rate(weir_request_remote_seconds_bucket[5m])),
          "request", "Fetch", "request", "FetchConsumer")
        labels: {quantile: "0.95"}
      - record: kafka_network_requestmetrics_responsequeuetimems
        expr: >-
          label_replace(1000 * histogram_quantile(0.95, rate(weir_request_response_queue_seconds_bucket[5m])),
          "request", "Fetch", "request", "FetchConsumer")
        labels: {quantile: "0.95"}
      - record: kafka_network_requestmetrics_responsesendtimems
        expr: >-
          label_replace(1000 * histogram_quantile(0.95, rate(weir_request_send_seconds_bucket[5m])),
          "request", "Fetch", "request", "FetchConsumer")
        labels: {quantile: "0.95"}
