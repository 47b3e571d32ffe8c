# Scrapes a cluster of Weir; change `cluster` and the targets.  Brokers answer at http.listener, controllers at
# controller.http.listener.  The brokers of a secured cluster need `scheme: https` and `basic_auth`, or http.metrics.public.
global:
  scrape_interval: 15s
rule_files: [alerts.yml]
scrape_configs:
  - job_name: weir
    static_configs:
      - labels: {cluster: main}
        targets: ["broker-1:9404", "broker-2:9404", "broker-3:9404", "controller-101:9405"]
    # Labels by which Strimzi's dashboards and Grafana's Kafka mixin choose; no Kubernetes is needed for them.
    relabel_configs: &strimzi
      - {target_label: kafka_cluster, source_labels: [cluster]}
      - {target_label: namespace, replacement: weir}
      - {target_label: container, replacement: kafka}
      - {target_label: strimzi_io_cluster, source_labels: [cluster]}
      - {target_label: strimzi_io_name, source_labels: [cluster], replacement: $1-kafka}
      - {target_label: kubernetes_pod_name, source_labels: [cluster, __address__], separator: "-"}
    # kafka_exporter's dashboard looks at one instance, so its samples get the same for all brokers.
    metric_relabel_configs:
      - {target_label: instance, replacement: weir, source_labels: [__name__], regex: kafka_topic_partitions}
  # Samples of every partition; leave the job out where there are very many.
  - job_name: weir-partitions
    scrape_interval: 30s
    metrics_path: /metrics/detail
    static_configs:
      - labels: {cluster: main}
        targets: ["broker-1:9404", "broker-2:9404", "broker-3:9404"]
    relabel_configs: *strimzi
    metric_relabel_configs:
      - {target_label: instance, replacement: weir, source_labels: [__name__], regex: "kafka_(topic|consumergroup)_.*"}
