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
            exp_annotations: { summary: "Members of new-pod have timed out in a hand-over, waiting for a predecessor" }
  # One stalled member is enough, even just after a restart. A short stall and one that is over raise no alert.
  - interval: 30s
    input_series:
      - { series: 'kafka_consumer_longest_stall_seconds{group_id="one-stalls",client_id="a"}', values: "0x10" }
      - { series: 'kafka_consumer_longest_stall_seconds{group_id="one-stalls",client_id="b"}', values: "0+30x10" }
      - { series: 'kafka_consumer_longest_stall_seconds{group_id="restarts",client_id="a"}', values: "0+30x9 0" }
      - { series: 'kafka_consumer_longest_stall_seconds{group_id="short",client_id="a"}', values: "0x8 15 45" }
      - { series: 'kafka_consumer_longest_stall_seconds{group_id="over",client_id="a"}', values: "0+30x5 0x4" }
    alert_rule_test:
      - alertname: ConsumerStalled
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: critical, group_id: one-stalls }
            exp_annotations: { summary: "A consumer of one-stalls cannot join its group, read a partition or commit" }
          - exp_labels: { severity: critical, group_id: restarts }
            exp_annotations: { summary: "A consumer of restarts cannot join its group, read a partition or commit" }
  # Neither a group that is busy all over, nor a short burst, nor a quiet group with a skew, nor a spare pod raises the alert.
  - interval: 1m
    input_series:
      - { series: 'kafka_consumer_busy_ratio{group_id="skewed",client_id="a"}', values: "0.95x20" }
      - { series: 'kafka_consumer_busy_ratio{group_id="skewed",client_id="b"}', values: "0.4x20" }
      - { series: 'kafka_consumer_busy_ratio{group_id="full",client_id="a"}', values: "0.99x20" }
      - { series: 'kafka_consumer_busy_ratio{group_id="full",client_id="b"}', values: "0.85x20" }
      - { series: 'kafka_consumer_busy_ratio{group_id="burst",client_id="a"}', values: "0.3x10 1x9" }
      - { series: 'kafka_consumer_busy_ratio{group_id="burst",client_id="b"}', values: "0.3x20" }
      - { series: 'kafka_consumer_busy_ratio{group_id="quiet",client_id="a"}', values: "0.5x20" }
      - { series: 'kafka_consumer_busy_ratio{group_id="quiet",client_id="b"}', values: "0.01x20" }
      - { series: 'kafka_consumer_busy_ratio{group_id="spare",client_id="a"}', values: "0.9x20" }
      - { series: 'kafka_consumer_busy_ratio{group_id="spare",client_id="b"}', values: "0.9x20" }
      - { series: 'kafka_consumer_busy_ratio{group_id="spare",client_id="c"}', values: "0.9x20" }
      - { series: 'kafka_consumer_busy_ratio{group_id="spare",client_id="never-had-any"}', values: "0x20" }
      - { series: 'kafka_consumer_busy_ratio{group_id="spare",client_id="has-none-left"}', values: "0x20" }
      - { series: 'kafka_consumer_assigned_partitions{group_id="skewed",client_id="a",topic="t"}', values: "2x20" }
      - { series: 'kafka_consumer_assigned_partitions{group_id="skewed",client_id="b",topic="t"}', values: "2x20" }
      - { series: 'kafka_consumer_assigned_partitions{group_id="full",client_id="a",topic="t"}', values: "2x20" }
      - { series: 'kafka_consumer_assigned_partitions{group_id="full",client_id="b",topic="t"}', values: "2x20" }
      - { series: 'kafka_consumer_assigned_partitions{group_id="burst",client_id="a",topic="t"}', values: "2x20" }
      - { series: 'kafka_consumer_assigned_partitions{group_id="burst",client_id="b",topic="t"}', values: "2x20" }
      - { series: 'kafka_consumer_assigned_partitions{group_id="quiet",client_id="a",topic="t"}', values: "2x20" }
      - { series: 'kafka_consumer_assigned_partitions{group_id="quiet",client_id="b",topic="t"}', values: "2x20" }
      - { series: 'kafka_consumer_assigned_partitions{group_id="spare",client_id="a",topic="t"}', values: "2x20" }
      - { series: 'kafka_consumer_assigned_partitions{group_id="spare",client_id="b",topic="t"}', values: "2x20" }
      - { series: 'kafka_consumer_assigned_partitions{group_id="spare",client_id="c",topic="t"}', values: "2x20" }
      - { series: 'kafka_consumer_assigned_partitions{group_id="skewed",client_id="a",topic="u"}', values: "1x20" }
      - {
          series: 'kafka_consumer_assigned_partitions{group_id="spare",client_id="has-none-left",topic="t"}',
          values: "0x20",
        }
    alert_rule_test:
      - alertname: ConsumerBusierThanGroup
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, group_id: skewed, client_id: a }
            exp_annotations: { summary: A consumer of skewed is much busier than the others }
  # A lag that a rebalance has ended raises no alert, and neither does one that is merely high.
  - interval: 1m
    input_series:
      - { series: 'kafka_consumer_falling_behind_partitions{group_id="behind",client_id="a"}', values: "0x10 2x10" }
      - { series: 'kafka_consumer_falling_behind_partitions{group_id="behind",client_id="b"}', values: "0x20" }
      - { series: 'kafka_consumer_falling_behind_partitions{group_id="mended",client_id="a"}', values: "0x15 2 2 0x3" }
      - { series: 'kafka_consumer_falling_behind_partitions{group_id="delayed",client_id="a"}', values: "0x20" }
      - { series: 'kafka_consumer_lag_records{group_id="delayed",client_id="a"}', values: "50000x20" }
    alert_rule_test:
      - alertname: ConsumerFallsBehind
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, group_id: behind, client_id: a }
            exp_annotations: { summary: The lag of a consumer of behind keeps growing }
  # Credentials that are refused for a few minutes, as in a rotation, raise no alert.
  - interval: 1m
    input_series:
      - { series: 'kafka_consumer_credentials_refused{group_id="expired",client_id="a"}', values: "0x20" }
      - { series: 'kafka_consumer_credentials_refused{group_id="expired",client_id="b"}', values: "0x4 1x15" }
      - { series: 'kafka_consumer_credentials_refused{group_id="rotating",client_id="a"}', values: "0x14 1x5" }
    alert_rule_test:
      - alertname: ConsumerCredentialsRefused
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, group_id: expired }
            exp_annotations: { summary: The credentials of a consumer of expired no longer open a connection }
  # One partition is enough, even a paused one. A wait that is shorter, or is over, raises no alert.
  - interval: 1m
    input_series:
      - { series: 'kafka_consumer_wait_seconds{group_id="forgot",topic="t",partition="0"}', values: "0x20" }
      - { series: 'kafka_consumer_wait_seconds{group_id="forgot",topic="t",partition="1"}', values: "0+60x20" }
      - { series: 'kafka_consumer_partition_paused{group_id="forgot",topic="t",partition="1"}', values: "1x20" }
      - { series: 'kafka_consumer_wait_seconds{group_id="delayed",topic="t",partition="0"}', values: "840x20" }
      - { series: 'kafka_consumer_wait_seconds{group_id="resumed",topic="t",partition="0"}', values: "0+60x19 0" }
    alert_rule_test:
      - alertname: ConsumerRecordsWait
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, group_id: forgot, topic: t }
            exp_annotations: { summary: Records of t have waited too long for forgot }
  # A failed scrape clears no alert.
  - interval: 1m
    input_series:
      - { series: 'kafka_consumer_wait_seconds{group_id="g",topic="t"}', values: "1000x19 stale 1000" }
      - { series: 'kafka_consumer_falling_behind_partitions{group_id="g",client_id="a"}', values: "1x19 stale 1" }
      - { series: 'kafka_consumer_credentials_refused{group_id="g",client_id="a"}', values: "1x19 stale 1" }
      - { series: 'kafka_consumer_busy_ratio{group_id="g",client_id="a"}', values: "0.9x19 stale 0.9" }
      - { series: 'kafka_consumer_busy_ratio{group_id="g",client_id="b"}', values: "0.1x17 stale 0.1x2" }
      - { series: 'kafka_consumer_assigned_partitions{group_id="g",client_id="a",topic="t"}', values: "1x19 stale 1" }
      - { series: 'kafka_consumer_assigned_partitions{group_id="g",client_id="b",topic="t"}', values: "1x17 stale 1x2" }
      - { series: 'kafka_assignor_partitions_moved_total{group_id="without",client_id="a"}', values: "0x19 stale 0" }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="ConsumerRecordsWait"}', value: 1 }
          - { labels: '{alertname="ConsumerFallsBehind"}', value: 1 }
          - { labels: '{alertname="ConsumerCredentialsRefused"}', value: 1 }
          - { labels: '{alertname="ConsumerBusierThanGroup"}', value: 1 }
          - { labels: '{alertname="ConsumerWithoutPartitions"}', value: 1 }
