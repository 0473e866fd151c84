/** Entry point `kafkajs-sticky-assignor/metrics`: records rebalance metrics with the application's own prom-client. */
export {
  type PrometheusClient,
  type PrometheusOptions,
  type PrometheusRegistry,
  prometheusMetrics,
} from './report/prometheus'
export type { ConsumerLabels, RebalanceMetrics } from './report/rebalance-report'
