// @ts-nocheck
// Runs a generated service through these phases, and measures each: starting, reading a backlog, reading live traffic, reading
// again after a seek (`rewind`), receiving single records (`wait`), and stopping.
import { sleep } from '../runtime/clock'
import { Handler } from './handler'
import { Ledger } from './ledger'

/** Runs the service that `spec` describes in the simulation `sim`. Returns the observations that compare.ts compares. */
export async function runPhases(sim, spec) {
  prepare(sim, spec)
  const ledger = new Ledger(sim, spec)
  const start = () => {
    const service = sim.service(spec.consumer)
    return service.start(new Handler(service, spec, ledger).options)
  }
  const send = ({ topic, id }, batch) => ledger.update(() => sim.cluster.produce(topic, id, batch.count, batch))
  const measure = begin => measureReading(sim, ledger, begin)

  const phases = { start: { ms: await sim.time(start()) } }
  const rebalanced = spec.second && addMember(sim, spec, start)
  phases.backlog = await measure()
  if (ledger.unread.length > 0) return { ledger, phases, services: sim.services, isStuck: true }
  await rebalanced
  // Wait until the handler has resumed its paused partitions, so that no pause counts towards the next phase.
  await sim.until(() => ledger.paused.size === 0)
  // With `fromBeginning: false`, a consumer skips the records that are produced before it has looked up the partition's end
  // offset. Give it 500 ms for that lookup before the live traffic starts.
  await sleep(500)

  const sendTraffic = async partition => {
    for (const batch of partition.traffic) await sleep(batch.afterMs).then(() => send(partition, batch))
  }
  phases.traffic = await measure(() => Promise.all(spec.partitions.map(sendTraffic)))
  spec.incidents = []
  await sim.until(() => ledger.paused.size === 0)

  if (spec.rewind) {
    const { key, end } = sim.cluster.partitions[spec.rewind.partition]
    phases.rewind = await measure(() => ledger.seek(sim.services[0].consumer, key, end - spec.rewind.back))
  }

  phases.wait = { ms: 0 }
  for (const { partition, afterMs } of spec.probes) {
    // Let the previous record's handler return first, because a handler that is still committing would delay the next record.
    await sim.until(() => ledger.working.size === 0)
    await sleep(afterMs)
    const { ms } = await measure(() => send(spec.partitions[partition], { count: 1 }))
    phases.wait.ms = Math.max(phases.wait.ms, ms)
  }

  await sleep(500)
  const committedBeforeStop = sim.committed
  phases.stop = { ms: await sim.time(Promise.all(sim.services.map(({ consumer }) => consumer.disconnect()))) }
  return { ledger, phases, services: sim.services, committedBeforeStop, committed: sim.committed }
}

/**
 * Calls `begin()`, and waits until all records are handled or the consumer makes no more progress. Returns the duration `ms`, the
 * part of it in which records waited for no reason (`idleMs`, see ledger.ts), and the number of handler `calls`.
 */
async function measureReading(sim, ledger, begin) {
  ledger.update()
  const [since, idleMs, calls] = [sim.now, ledger.idleMs, ledger.calls]
  sim.log('a phase begins')
  await begin?.()
  for (let before; ledger.unread.length > 0 && before !== JSON.stringify(ledger.positions); ) {
    before = JSON.stringify(ledger.positions)
    // Check every 2000 simulated events that some partition still advances. Stock kafkajs repeats the same Fetch forever at a
    // batch that compaction has emptied, and waiting for a timeout would be slow to simulate.
    const busyAt = sim.clock.events + 2000
    await sim.until(() => ledger.unread.length === 0 || sim.clock.events > busyAt)
  }
  for (const key of ledger.unread) ledger.mistakes.push({ key, kind: 'unread', text: key })
  return { ms: Math.round(sim.now - since), idleMs: Math.round(ledger.idleMs - idleMs), calls: ledger.calls - calls }
}

function prepare(sim, { topics, partitions }) {
  for (const [topic, count] of Object.entries(topics)) sim.createTopic(topic, count)
  for (const { topic, id, backlog, obsolete, keepsEmpty, start, committed } of partitions) {
    const log = sim.cluster.partition(topic, id)
    for (const batch of backlog) sim.cluster.produce(topic, id, batch.count, batch)
    log.compact(offset => obsolete.includes(offset), { keepsEmpty })
    log.start = start
    if (committed >= 0) sim.commit(id, committed, topic)
  }
}

/** Starts a second member and, if `second.replaces`, later stops the first one. Resolves when all partitions are assigned again. */
async function addMember(sim, { second, partitions }, start) {
  const [first] = sim.services
  await sleep(second.afterMs)
  const added = await start()
  await sim.until(() => first.assigned.length + added.assigned.length === partitions.length)
  if (!second.replaces) return
  await sleep(second.afterMs)
  await first.consumer.disconnect()
  await sim.until(() => added.assigned.length === partitions.length)
}
