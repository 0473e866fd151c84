# `promtool test rules test/cases/alerts.yml`: tests the alerts on groups that should trigger them and on a healthy one.
rule_files: [../../examples/monitoring/prometheus/alerts.yml]
tests:
  - interval: 1m
    input_series:
      - { series: 'kafka_assignor_partitions_moved_total{group_id="never-had-any",client_id="a"}', values: "0x20" }
      - { series: 'kafka_assignor_partitions_moved_total{group_id="has-none-left",client_id="a"}', values: "0x20" }
      - { series: 'kafka_consumer_assigned_partitions{group_id="has-none-left",client_id="a"}', values: "0x20" }
      - { series: 'kafka_assignor_partitions_moved_total{group_id="one-idles",client_id="a"}', values: "0x20" }
      - { series: 'kafka_assignor_partitions_moved_total{group_id="one-idles",client_id="b"}', values: "0x20" }
      - { series: 'kafka_consumer_assigned_partitions{group_id="one-idles",client_id="a"}', values: "3x20" }
    alert_rule_test:
      - alertname: ConsumerWithoutPartitions
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, group_id: never-had-any }
            exp_annotations: { summary: No consumer of never-had-any has a partition }
          - exp_labels: { severity: warning, group_id: has-none-left }
            exp_annotations: { summary: No consumer of has-none-left has a partition }
  # An event counts although its series was never seen at 0. An old one does not, even after a failed scrape.
  - interval: 1m
    input_series:
      - series: 'kafka_consumer_hand_over_timeouts_total{group_id="new-pod",waiting_for="predecessor"}'
        values: "_x25 1x5"
      - series: 'kafka_consumer_hand_over_timeouts_total{group_id="long-ago",waiting_for="predecessor"}'
        values: "1x14 stale 1x14"
    alert_rule_test:
      - alertname: ConsumerHandOverTimesOut
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: info, group_id: new-pod, waiting_for: predecessor }
            exp_annotations: { summary: Members of new-pod have timed out in a hand-over, waiting for a predecessor }
