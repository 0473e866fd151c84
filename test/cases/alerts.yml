# `promtool test rules test/cases/alerts.yml`: tests the alerts on groups that should trigger them and on a healthy one.
rule_files: [../../examples/monitoring/prometheus/alerts.yml]
tests:
  - interval: 1m
    input_series:
      - {
          series: 'kafka_consumer_last_rebalance_timestamp_seconds{group_id="never-had-any",client_id="a"}',
          values: "1x20",
        }
      - {
          series: 'kafka_consumer_last_rebalance_timestamp_seconds{group_id="has-none-left",client_id="a"}',
          values: "1x20",
        }
      - {
          series: 'kafka_consumer_assigned_partitions{group_id="has-none-left",client_id="a",topic="t"}',
          values: "0x20",
        }
      - {
          series: 'kafka_consumer_last_rebalance_timestamp_seconds{group_id="one-idles",client_id="a"}',
          values: "1x20",
        }
      - {
          series: 'kafka_consumer_last_rebalance_timestamp_seconds{group_id="one-idles",client_id="b"}',
          values: "1x20",
        }
      - { series: 'kafka_consumer_assigned_partitions{group_id="one-idles",client_id="a",topic="t"}', values: "3x20" }
    alert_rule_test:
      - alertname: ConsumerWithoutPartitions
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, group_id: never-had-any }
            exp_annotations: { summary: No consumer of never-had-any has a partition }
          - exp_labels: { severity: warning, group_id: has-none-left }
            exp_annotations: { summary: No consumer of has-none-left has a partition }
