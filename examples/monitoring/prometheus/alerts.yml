# Recommended alert rules. docs/observability.md describes the metrics and the matching log lines.
groups:
  - name: kafkajs-sticky-assignor
    rules:
      - alert: ConsumerGroupRebalanceStorm
        expr: sum by (group_id) (increase(kafka_consumer_rebalance_storms_total[15m])) > 0
        labels: { severity: warning }
        annotations:
          summary: Group {{ $labels.group_id }} rebalances again and again
      - alert: ConsumerLosesPartitions
        expr: sum by (group_id) (increase(kafka_consumer_partitions_lost_total[15m])) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Members of {{ $labels.group_id }} are expelled and lose partitions without a chance to commit
      - alert: ConsumerClaimsRejected
        expr: sum by (group_id, reason) (increase(kafka_assignor_claims_rejected_total[1h])) > 0
        for: 1h
        labels: { severity: info }
        annotations:
          summary: Group {{ $labels.group_id }} keeps rejecting claims ({{ $labels.reason }})
      - alert: ConsumerCallbackFails
        expr: sum by (group_id, callback) (increase(kafka_consumer_callback_errors_total[15m])) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.callback }} of {{ $labels.group_id }} throws or does not end"
      - alert: ConsumerWithoutPartitions
        # A consumer that never had a partition exports no kafka_consumer_assigned_partitions, so `== 0` would miss it.
        # The expression therefore selects every group that has rebalanced, unless the group has an assigned partition.
        expr: |
          count by (group_id) (kafka_consumer_last_rebalance_timestamp_seconds)
            unless sum by (group_id) (kafka_consumer_assigned_partitions) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: No consumer of {{ $labels.group_id }} has a partition
