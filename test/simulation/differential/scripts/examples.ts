// What buffer.js has to do besides keeping its promise, and the lives of all examples.
import { launch, storedLines, type World } from '../examples/launch'
import { read } from '../examples/source'
import { fail, range, sleep, sum, topic } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'
import type { Testbed } from '../testbed'
import lives from './lives'

const faults = { fails: () => fail('the database is away'), 'takes 40 s': () => sleep(40_000) }

const MAX_RECORDS = 20

/** What happens to the first of two members of buffer.js. `setWrite` sets what each of its writes awaits. */
type Trouble = (sim: Testbed, setWrite: (write: () => unknown) => void) => Promise<unknown>

/** Runs buffer.js through `trouble`. No commit may cover an unwritten record, and the buffer must keep to its size. */
const buffers =
  (trouble: Trouble): Script =>
  async testbed => {
    const sim = testbed({ partitions: 4 })
    const written = () => new Set(storedLines(world).flatMap(line => /^\d \d+/.exec(line) ?? []))
    const unwrittenBelow = (ends: number[]) => {
      const rows = written()
      return ends.flatMap((end, id) => range(Math.max(end, 0)).filter(offset => !rows.has(`${id} ${offset}`))).length
    }
    let write = (): unknown => sleep(300)
    let largestWrite = 0
    const before: World['before'] = (process, name, [records]) => {
      if (name !== 'write') return
      largestWrite = Math.max(largestWrite, (records as unknown[]).length)
      return process === 'first' ? write() : sleep(300)
    }
    const env = { MAX_RECORDS: String(MAX_RECORDS) }
    const world: World = { sim, files: new Map(), output: new Set(), before, env }
    let committedUnwritten = 0
    setInterval(() => (committedUnwritten = Math.max(committedUnwritten, unwrittenBelow(sim.committed))), 1000)
    const stopTraffic = sim.stream(1000, 5)
    await launch(world, 'first', read('examples/postgres/buffer.js'))
    await sleep(5000)
    const stopSecond = await launch(world, 'second', read('examples/postgres/buffer.js'))
    await sleep(15_000)
    await trouble(sim, next => (write = next))
    write = () => sleep(300)
    await sleep(30_000)
    await stopSecond()
    await sleep(30_000)
    stopTraffic()
    await sleep(60_000)
    const ends = sim.cluster.partitions.map(({ end }) => end)
    sim.check('committedUnwritten', committedUnwritten, 0)
    sim.check('unwritten', unwrittenBelow(ends), 0)
    sim.check('committed', sim.committed, ends)
    sim.check('largestWrite', largestWrite, MAX_RECORDS)
  }

const troubles: Record<string, Trouble> = {
  async 'its database fails until the consumer has crashed'(sim, setWrite) {
    setWrite(() => Promise.reject(new TypeError('fetch failed')))
    await sleep(120_000)
    sim.expect({ crashes: count => count > 0 })
  },
  async 'its membership is lost while its database fails'(sim, setWrite) {
    setWrite(faults.fails)
    await sleep(3000)
    sim.expelFirst()
    await sleep(20_000)
  },
  async 'its membership is lost during a write of 40 s'(sim, setWrite) {
    setWrite(faults['takes 40 s'])
    await sleep(10_000)
    sim.expelFirst()
    await sleep(20_000)
  },
}

const bufferScripts = Object.entries(troubles).map(([what, trouble]) => [
  `example: buffer.js commits only written records if ${what}`,
  withoutStock(buffers(trouble)),
])

/** Runs one member of buffer.js whose buffer never fills. Each write awaits `write`. */
async function launchBuffer(sim: Testbed, write: (records: { partition: number; offset: string }[]) => unknown) {
  const before: World['before'] = (_process, name, [records]) => name === 'write' && write(records as [])
  await launch({ sim, files: new Map(), output: new Set(), before }, 'first', read('examples/postgres/buffer.js'))
  return sim.services[0]!
}

const pagesAtLowTraffic: Script = async testbed => {
  const sim = testbed({ partitions: 2 })
  let isDown = true
  const stopTraffic = sim.stream(5000)
  const { assignor } = await launchBuffer(sim, () => isDown && faults.fails())
  await sleep(120_000)
  sim.check('stall in the outage', assignor!.status().stalledMs, ms => ms > 60_000)
  isDown = false
  stopTraffic()
  await sleep(60_000)
  sim.check('stall afterwards', assignor!.status().stalledMs, 0)
  sim.check('committed', sum(sim.committed), sim.sent)
}

const writesNoRecordTwiceAtOnce: Script = async testbed => {
  const sim = testbed({ partitions: 1 })
  const writes: string[][] = []
  const service = await launchBuffer(sim, records => writes.push(records.map(({ offset }) => offset)))
  let deliveries = 0
  service.consumer.on(service.consumer.events.END_BATCH_PROCESS, () => {
    if (++deliveries > 1) return
    service.consumer.seek({ topic, partition: 0, offset: '0' })
    sim.send(0, 1)
  })
  sim.send(0, 2)
  await sleep(20_000)
  sim.check('writes', writes, [['0', '1', '2']])
}

export default Object.fromEntries([
  [
    'example: buffer.js raises a stall in an outage of its database, also at low traffic',
    withoutStock(pagesAtLowTraffic),
  ],
  ['example: buffer.js passes a record that comes again to a write only once', withoutStock(writesNoRecordTwiceAtOnce)],
  ...bufferScripts,
  ...Object.entries(lives),
]) satisfies Scripts
