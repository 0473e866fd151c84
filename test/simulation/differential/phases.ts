// Runs a generated service through these phases: starting, reading a backlog, reading live traffic,
// reading again after a seek (`rewind`), receiving single records, and stopping.
import type { Violation } from '../../support/checker'
import { Callbacks } from '../driver/callbacks'
import { rebalanceEvents } from '../driver/events'
import type { Service } from '../driver/service'
import type { BatchOptions } from '../kafka/log'
import { partitionsOf } from '../kafka/protocol'
import type { PartitionSpec, Spec } from './generate'
import { runOptions } from './handler'
import { sleep } from './helpers'
import type { Finding } from './script'
import type { Testbed } from './testbed'
import { Workload } from './workload'

export interface Observed {
  sim: Testbed
  violations: Violation[]
  /** What is wrong with the calls of the partition callbacks, or with the stop. */
  findings: Finding[]
  /** When `disconnect()` was first called, by the name of the service. */
  stoppedAt: Map<string, number>
  /** The group's rounds before the stop. */
  rounds: number
  /** The committed offsets before and after `disconnect()`. Missing if the service got stuck in its backlog. */
  commits?: Record<'before' | 'after', number[]>
}

/** Runs the service that `spec` describes in `sim`. Returns the observations that compare.ts compares. */
export async function runPhases(sim: Testbed, spec: Spec): Promise<Observed> {
  prepare(sim, spec)
  const workload = new Workload(sim, spec)
  const findings: Finding[] = []
  const callbacks = new Callbacks({
    recorder: sim.recorder,
    log: text => sim.log(text),
    callbackTimeoutMs: Infinity,
    fail: (kind, text) => findings.push({ kind, text }),
  })
  const start = () => {
    const member = { name: `m${sim.services.length}`, newAt: -1, mayHaveLost: () => false }
    const assignor = callbacks.of(member, spec.callbacks, () => undefined)
    const without = rebalanceEvents.filter(type => !(type in spec.listeners))
    const service = sim.service({ ...spec.consumer, assignor }, without)
    for (const type of rebalanceEvents) {
      const ms = spec.listeners[type]
      if (ms) service.on(type, () => (sim.clock.now += ms))
    }
    return service.start(runOptions(service, spec, workload))
  }
  const stoppedAt = new Map<string, number>()
  const stop = ({ name, consumer }: Service) => {
    if (!stoppedAt.has(name)) stoppedAt.set(name, sim.now)
    return consumer.disconnect()
  }
  const send = ({ topic, id }: PartitionSpec, batch: BatchOptions & { count: number }) =>
    sim.cluster.produce(topic, id, batch.count, batch)
  const read = (begin?: () => unknown) => readAll(sim, workload, begin)
  const observed = () => {
    // Each of these services commits before its handler returns, so no hand-over may repeat a record.
    const history = sim.recorder.history(() => true, spec.consumer.readUncommitted)
    const violations = sim.recorder.check({ ...history, mayLeaveUncommitted: () => false })
    // The checker asks only that each record is handled once. After a seek back, the service waits for more than that.
    for (const partition of workload.unread) {
      const detail = `${partition} is not read beyond ${workload.positions.get(partition)}`
      violations.push({ rule: 'lost', at: sim.now, partition, members: [], detail })
    }
    return { sim, findings, stoppedAt, violations, rounds: sim.group.generation }
  }

  await start()
  const rebalanced = spec.second && addMember(sim, spec.second, start, stop)
  await read()
  if (workload.unread.length > 0) return observed()
  await rebalanced
  await sim.until(() => workload.paused.size === 0)
  // With `fromBeginning: false`, a consumer skips the records that are produced before it has looked up the
  // partition's end offset. Give it 500 ms for that before the traffic starts.
  await sleep(500)

  const sendTraffic = async (partition: PartitionSpec) => {
    for (const batch of partition.traffic) await sleep(batch.afterMs).then(() => send(partition, batch))
  }
  await read(() => Promise.all(spec.partitions.map(sendTraffic)))
  spec.incidents = []
  spec.outage = false
  await sim.until(() => workload.paused.size === 0)

  if (spec.rewind) {
    const { key, end } = sim.cluster.partitions[spec.rewind.partition]!
    const offset = end - spec.rewind.back
    await read(() => workload.seek(sim.services[0]!.consumer, key, offset))
    // Stock applies and commits a seek only after its pending Fetch. If no record follows, the phase has not waited.
    await sleep(spec.consumer.maxWaitTimeInMs)
  }

  for (const { partition, afterMs } of spec.probes) {
    await sim.until(() => workload.working.size === 0)
    await sleep(afterMs)
    await read(() => send(spec.partitions[partition]!, { count: 1 }))
  }

  await sleep(500)
  const before = sim.committed
  const rounds = sim.group.generation
  if ((await sim.time(Promise.all(sim.services.map(stop)))) === Infinity)
    findings.push({ kind: 'stop hangs', text: 'disconnect() has not resolved' })
  for (const { name } of sim.services) callbacks.ended(name)
  return { ...observed(), rounds, commits: { before, after: sim.committed } }
}

/** Calls `begin()`, and waits until all records are handled or the consumer makes no more progress. */
async function readAll(sim: Testbed, workload: Workload, begin?: () => unknown) {
  sim.log('a phase begins')
  await begin?.()
  for (let before = ''; workload.unread.length > 0 && before !== String([...workload.positions]); ) {
    before = String([...workload.positions])
    // Check every 2000 simulated events that some partition still advances. Stock kafkajs repeats the same Fetch
    // forever at a batch that compaction has emptied, and waiting for a timeout would be slow to simulate.
    const busyAt = sim.clock.events + 2000
    await sim.until(() => workload.unread.length === 0 || sim.clock.events > busyAt)
  }
}

function prepare(sim: Testbed, { topics, partitions }: Spec) {
  for (const [topic, count] of Object.entries(topics)) sim.createTopic(topic, count)
  for (const { topic, id, backlog, obsolete, keepsEmpty, start, committed } of partitions) {
    const log = sim.cluster.partition(topic, id)!
    for (const batch of backlog) sim.cluster.produce(topic, id, batch.count, batch)
    log.compact(offset => obsolete.includes(offset), { keepsEmpty })
    log.start = start
    if (committed >= 0) sim.commit(id, committed, topic)
  }
}

/** A service's assignment at the coordinator. Not every service has a GROUP_JOIN listener that could tell. */
function partitionsAt({ name, sim: { group } }: Service): readonly string[] {
  const member = group.all.find(({ id }) => group.clientIds.get(id) === name)
  return member && group.state === 'stable' && group.pendingSync.size === 0 ? partitionsOf(member.assignment) : []
}

/** Starts a second member and, if `second.replaces`, later stops the first. Resolves once all partitions are owned. */
async function addMember(
  sim: Testbed,
  second: Exclude<Spec['second'], false>,
  start: () => Promise<Service>,
  stop: (service: Service) => Promise<void>,
) {
  const first = sim.services[0]!
  const { partitions } = sim.cluster
  await sleep(second.afterMs)
  const added = await start()
  await sim.until(() => partitionsAt(first).length + partitionsAt(added).length === partitions.length)
  if (!second.replaces) return
  await sleep(second.afterMs)
  await stop(first)
  await sim.until(() => partitionsAt(added).length === partitions.length)
}
