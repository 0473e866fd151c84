import { expect, test } from '@jest/globals'
import * as client from 'prom-client'
import { ReportedGroup } from '../loop/group/testing/reported-group'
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

test('a gauge shows refused credentials, until the consumer is stopped', async () => {
  const registry = new client.Registry()
  const statuses = [false, true, null].map(is =>
    is === null ? is : { state: 'consuming', stalledMs: 0, credentialsRefused: is },
  )
  prometheusMetrics({ client, registry }).started!({}, { group_id: 'g', client_id: 'c' }, () => statuses[0]!)
  const values = []
  for (; statuses.length > 0; statuses.shift())
    values.push((await registry.getSingleMetric('kafka_consumer_credentials_refused')!.get()).values[0]!.value)
  expect(values).toEqual([0, 1, 0])
})

test('the series of a partition end when it leaves, when its lag is unknown, and at a stop', async () => {
  const registry = new client.Registry()
  const running = { state: 'consuming', stalledMs: 0 }
  let status: object | null = { lag: { t: { 0: 7, 1: 0, 2: 4 } }, paused: { t: [2] }, fallingBehind: { t: [0] } }
  const labels = { group_id: 'g', client_id: 'c' }
  prometheusMetrics({ client, registry }).started!({}, labels, () => status && { ...running, ...status })
  const series = async () =>
    (await registry.metrics())
      .replaceAll('group_id="g",client_id="c"', '')
      .match(/(?<=^kafka_consumer_)(lag|partition_|falling).*/gm)
  expect(await series()).toEqual([
    'lag_records{,topic="t",partition="0"} 7',
    'lag_records{,topic="t",partition="1"} 0',
    'lag_records{,topic="t",partition="2"} 4',
    'partition_paused{,topic="t",partition="2"} 1',
    'falling_behind_partitions{} 1',
  ])
  status = { lag: { t: { 0: null, 1: 3 } } }
  expect(await series()).toEqual(['lag_records{,topic="t",partition="1"} 3', 'falling_behind_partitions{} 0'])
  status = null
  expect(await series()).toEqual(['falling_behind_partitions{} 0'])
})

test('the wait is given in seconds, for each partition that has one', async () => {
  const registry = new client.Registry()
  const status = { state: 'consuming', stalledMs: 0, waitMs: { t: { 0: 1500, 1: 0, 2: null } } }
  prometheusMetrics({ client, registry }).started!({}, { group_id: 'g', client_id: 'c' }, () => status)
  const { values } = await registry.getSingleMetric('kafka_consumer_wait_seconds')!.get()
  expect(values.map(({ labels, value }) => `${labels.partition}: ${value}`)).toEqual(['0: 1.5', '1: 0'])
})

test('with weights, the log line and a gauge give the heaviest load against the mean, while the member leads', async () => {
  const registry = new client.Registry()
  const metrics = prometheusMetrics({ client, registry })
  const ratios = async () =>
    (await registry.getSingleMetric('kafka_assignor_load_ratio')!.get()).values.map(each => each.value)
  const create = () => new ReportedGroup('sticky', { metrics, weights: { t: { 0: 9 } } })
  const [leader, follower] = [create(), create()]
  follower.round(['b', 'a'], { t: 4 }, { leaderId: 'a' })
  expect(await ratios()).toEqual([])

  leader.round(['a', 'b'], { t: 4 })
  const message =
    'First assignment: 4 partitions to 2 members; by the weights, the heaviest member has 1.50 times the mean load'
  expect(leader.lines[0]).toMatchObject({ fields: { loadRatio: 1.5 }, message })
  // Both consumers have the same labels.
  follower.round(['b', 'a'], { t: 4 }, { leaderId: 'a' })
  expect(await ratios()).toEqual([1.5])
  leader.round(['a', 'b'], { t: 4 }, { leaderId: 'b' })
  expect(await ratios()).toEqual([0])
})
