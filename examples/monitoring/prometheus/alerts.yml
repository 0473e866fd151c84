# Recommended alert rules. docs/monitoring.md describes the metrics, and why these rules do not use increase().
# last_over_time() bridges a failed scrape, which would clear an alert. Its range must exceed two scrape intervals.
groups:
  - name: kafkajs-sticky-assignor
    rules:
      - alert: ConsumerRecordsWait
        # The log event records-wait names the cause. For a delay topic or a nightly import, add {topic!="retries"} to
        # the metric here, and copy the rule with {topic="retries"} and a limit above that topic's longest normal wait.
        expr: max by (group_id, topic) (last_over_time(kafka_consumer_wait_seconds[3m])) > 900
        labels: { severity: warning }
        annotations:
          summary: Records of {{ $labels.topic }} have waited too long for {{ $labels.group_id }}
      - alert: ConsumerStalled
        # Raise the limit of 60 s if one call of your handler or of onPartitionsAssigned can take that long.
        # max_over_time() keeps the alert firing through a failed scrape, or a restart between two crashes.
        expr: max by (group_id) (max_over_time(kafka_consumer_longest_stall_seconds[1m])) > 60
        labels: { severity: critical }
        annotations:
          summary: A consumer of {{ $labels.group_id }} cannot join its group, read a partition or commit
      - alert: ConsumerFallsBehind
        # The gauge rises after five minutes of growing lag. The further wait lets measured weights end that first.
        expr: last_over_time(kafka_consumer_falling_behind_partitions[3m]) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The lag of a consumer of {{ $labels.group_id }} keeps growing
      - alert: ConsumerCredentialsRefused
        # The consumer may still read on its open connections, but ends when a broker restarts.
        # With connections.max.reauth.ms it can end before this rule fires, so also alert on the log event
        # authentication-failed.
        expr: max by (group_id) (last_over_time(kafka_consumer_credentials_refused[3m])) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The credentials of a consumer of {{ $labels.group_id }} no longer open a connection
      - alert: ConsumerBusierThanGroup
        # It has busy partitions or is slow. If all consumers are busy, ConsumerFallsBehind fires instead.
        # The mean leaves out the consumers without partitions, which would make all others look busy.
        expr: |
          last_over_time(kafka_consumer_busy_ratio[3m]) > 0.8
            and last_over_time(kafka_consumer_busy_ratio[3m]) > on (group_id) group_left 1.3 * avg by (group_id) (
              last_over_time(kafka_consumer_busy_ratio[3m])
                and ignoring (topic) last_over_time(kafka_consumer_assigned_partitions[3m]) > 0
            )
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: A consumer of {{ $labels.group_id }} is much busier than the others
      - alert: ConsumerCrashes
        expr: |
          sum by (group_id) (
            max_over_time(kafka_consumer_dead_members_removed_total[15m])
              - max_over_time(kafka_consumer_dead_members_removed_total[10m] offset 15m)
              or max_over_time(kafka_consumer_dead_members_removed_total[15m])
          ) > 0
        labels: { severity: warning }
        annotations:
          summary: Members of {{ $labels.group_id }} die and are restarted
      - alert: ConsumerHandOverTimesOut
        expr: |
          sum by (group_id, waiting_for) (
            max_over_time(kafka_consumer_hand_over_timeouts_total[15m])
              - max_over_time(kafka_consumer_hand_over_timeouts_total[10m] offset 15m)
              or max_over_time(kafka_consumer_hand_over_timeouts_total[15m])
          ) > 0
        labels: { severity: info }
        annotations:
          summary: Members of {{ $labels.group_id }} have timed out in a hand-over, waiting for a {{ $labels.waiting_for }}
      - alert: ConsumerGroupRebalanceStorm
        expr: |
          sum by (group_id) (
            max_over_time(kafka_consumer_rebalance_storms_total[15m])
              - max_over_time(kafka_consumer_rebalance_storms_total[10m] offset 15m)
              or max_over_time(kafka_consumer_rebalance_storms_total[15m])
          ) > 0
        labels: { severity: warning }
        annotations:
          summary: Group {{ $labels.group_id }} rebalances again and again
      - alert: ConsumerLosesPartitions
        expr: |
          sum by (group_id) (
            max_over_time(kafka_consumer_partitions_lost_total[15m])
              - max_over_time(kafka_consumer_partitions_lost_total[10m] offset 15m)
              or max_over_time(kafka_consumer_partitions_lost_total[15m])
          ) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Members of {{ $labels.group_id }} are expelled and lose partitions without a chance to commit
      - alert: ConsumerCallbackFails
        expr: |
          sum by (group_id, callback) (
            max_over_time(kafka_consumer_callback_errors_total[15m])
              - max_over_time(kafka_consumer_callback_errors_total[10m] offset 15m)
              or max_over_time(kafka_consumer_callback_errors_total[15m])
          ) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.callback }} of {{ $labels.group_id }} throws or does not end"
      - alert: ConsumerWithoutPartitions
        # A consumer that never had a partition exports no kafka_consumer_assigned_partitions, so `== 0` would miss it.
        # The expression therefore selects every group that has rebalanced, unless the group has an assigned partition.
        expr: |
          count by (group_id) (last_over_time(kafka_assignor_partitions_moved_total[3m]))
            unless sum by (group_id) (last_over_time(kafka_consumer_assigned_partitions[3m])) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: No consumer of {{ $labels.group_id }} has a partition
