import { expect, test } from '@jest/globals'
import * as client from 'prom-client'
import { prometheusMetrics } from './prometheus'

test("in prom-client's cluster mode, the longest stall is that of one worker", async () => {
  const workers = [20_000, 20_000, 15_000, 0].map(stalledMs => {
    const registry = new client.Registry()
    const labels = { group_id: 'g', client_id: 'c' }
    prometheusMetrics({ client, registry }).started!({}, labels, () => ({ state: 'consuming', stalledMs }))
    return registry.getMetricsAsJSON()
  })
  const merged = client.AggregatorRegistry.aggregate(await Promise.all(workers))
  expect(await merged.metrics()).toContain('kafka_consumer_longest_stall_seconds{group_id="g",client_id="c"} 20\n')
})
