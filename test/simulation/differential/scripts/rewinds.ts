// Tests of how far a rewind goes: the redelivery after REBALANCING and GROUP_JOIN, beside seeks and transactions.
import type { Assigner, EachBatch, EachMessage, RunOptions, Service } from '../../driver/service'
import { at, atMost, below, quick, range, sleep, sum, topic } from '../helpers'
import type { Script, Scripts } from '../script'
import {
  Database,
  logsJoins,
  offsetsAfter,
  type Row,
  rowOf,
  rowsOf,
  type Seeking,
  seekingService,
  withDatabase,
  withoutListeners,
} from '../stores'
import type { Setup, Testbed } from '../testbed'

const transact = (service: Service, row: Row, outcome: 'commit' | 'abort' = 'commit') =>
  service.transact({ topics: [{ topic, partitions: offsetsAfter(row) }] }, { outcome })

const commits = {
  'manual commits': ({ consumer }, row) => consumer.commitOffsets(offsetsAfter(row)).catch(() => {}),
  transactions: (service, row) => transact(service, row),
  // The consumer does not see what a producer of another Kafka object sends.
  'transactions of another client': ({ sim }, { partition, offset }) =>
    sleep(3).then(() => sim.group.offsets.commit([{ topic, partitions: [{ partition, offset: offset + 1 }] }])),
  'no commits': () => {},
} satisfies Record<string, (service: Service, row: Row) => unknown>
type Style = keyof typeof commits
const committing = ['manual commits', 'transactions', 'transactions of another client'] as const
const styles = [...committing, 'no commits'] as const

/** Two partitions with `records` each. With `groupOffset`, the group has committed that offset in both. */
function prepare(testbed: Parameters<Script>[0], setup: Setup, groupOffset?: number) {
  const { sim, database } = withDatabase(testbed, { partitions: 2, ...setup })
  if (groupOffset !== undefined) for (const id of range(2)) sim.commit(id, groupOffset)
  return { sim, database }
}

function expectNoWorse(sim: Testbed, { lost, repeated }: Database) {
  sim.check('lost', lost, 0)
  sim.check('repeated', repeated, atMost(1))
}

const logging = (sim: Testbed) => logsJoins(withoutListeners(sim, quick))
const manual = (eachMessage: EachMessage): RunOptions => ({ autoCommit: false, eachMessage })

/** Starts a service that commits and stores each record. */
const startStoring = (service: Service, style: Style, database: Database) =>
  service.start(
    manual(async payload => {
      await commits[style](service, rowOf(payload))
      database.write(rowOf(payload))
    }),
  )

/** A further pod comes and goes. */
async function visits(times: number, start: () => Promise<Service>) {
  for (const _ of range(times)) {
    const visitor = await start()
    await sleep(4000)
    await visitor.consumer.disconnect()
    await sleep(4000)
  }
}

// ---- A seek in the middle of a service's life

/**
 * Record 200 of each partition fails for 30 s. The handler pauses, and seeks to that record. A service that `restores`
 * has first sought from the group's offset, which is 200 too, back to its empty database.
 */
const retries =
  (style: Style, { aborts = false, restores = false } = {}): Script =>
  async testbed => {
    const { sim, database } = prepare(testbed, { records: 210 }, restores ? 200 : undefined)
    let isDown = true
    const start = () => {
      const service = restores ? logsJoins(seekingService(sim, database.nextOffset, quick)) : logging(sim)
      const timers: NodeJS.Timeout[] = []
      service.on('STOP', () => timers.splice(0).forEach(clearTimeout))
      return service.start(
        manual(async payload => {
          const row = rowOf(payload)
          if (isDown && row.offset === 200) {
            if (aborts) await transact(service, row, 'abort')
            timers.push(setTimeout(payload.pause(), 1000))
            return service.consumer.seek(at(row.offset, row.partition))
          }
          await commits[style](service, row)
          database.write(row)
        }),
      )
    }
    await start()
    await sleep(15_000)
    await visits(2, start)
    isDown = false
    await sleep(20_000)
    expectNoWorse(sim, database)
  }

/** An operator's command seeks on quiet partitions, whose 200 records are committed. Then a pod comes and goes. */
const isToldToSeek =
  (style: Style, target: number, pauses = false): Script =>
  async testbed => {
    const sim = testbed({ partitions: 2, records: 200 })
    const database = new Database(sim)
    const start = () => startStoring(logging(sim), style, database)
    const { consumer } = await start()
    await sleep(15_000)
    if (target > 200) sim.fill(target - 200)
    if (pauses) consumer.pause([{ topic }])
    for (const id of range(2)) consumer.seek(at(target, id))
    await sleep(15_000)
    await visits(2, start)
    if (pauses) consumer.resume([{ topic }])
    await sleep(10_000)
    // Stock forgets the seek of a paused partition in a rebalance. The package keeps it for the partition that stays.
    sim.check('repeated', database.repeated, atMost(1, Math.max(0, 200 - target)))
  }

// ---- Replays

/** The group is at the end, at 200. The first pod seeks back once, after `run()`. */
const replaysOnce =
  (style: Style, target = 0): Script =>
  async testbed => {
    const { sim, database } = prepare(testbed, { records: 200 }, 200)
    const start = () => startStoring(logging(sim), style, database)
    const { consumer } = await start()
    for (const id of range(2)) consumer.seek(at(target, id))
    await sleep(15_000)
    await visits(3, start)
    expectNoWorse(sim, database)
  }

/** The group is at the end, at 200, and the database is empty. Each pod seeks to the database's offsets. */
async function restore(testbed: Parameters<Script>[0], style: Style, seeking: Seeking, groupOffset = 200) {
  const { sim, database } = prepare(testbed, { records: 200 }, groupOffset)
  const create = () => seekingService(sim, database.nextOffset, { ...quick, queryMs: 20, ...seeking })
  const start = () => startStoring(logsJoins(create()), style, database)
  await start()
  await sleep(15_000)
  await visits(3, start)
  return { sim, database }
}
const restores =
  (style: Style, seeking: Seeking = {}, groupOffset?: number): Script =>
  async testbed => {
    const { sim, database } = await restore(testbed, style, seeking, groupOffset)
    expectNoWorse(sim, database)
  }

/** Nothing tells this service from one whose listener has discarded the records. */
const restoresWithoutCommits: Script = async testbed => {
  const { sim, database } = await restore(testbed, 'no commits', {})
  sim.check('lost', database.lost, 0)
  sim.check('repeated', database.repeated, (ours, stock) => stock === 0 && ours >= 200)
}

/** Each partition is restored in one batch, which ends at the group's old offset. The handler commits what is listed. */
const restoresInOneBatch =
  (style: 'manual commits' | 'transactions'): Script =>
  async testbed => {
    const { sim, database } = prepare(testbed, { records: 200 }, 200)
    const start = () => {
      const service = logsJoins(seekingService(sim, database.nextOffset, quick))
      const eachBatch: EachBatch = async payload => {
        database.write(...rowsOf(payload))
        payload.resolveOffset(payload.batch.lastOffset())
        const offsets = payload.uncommittedOffsets()
        await (style === 'transactions' ? service.transact(offsets) : payload.commitOffsetsIfNecessary(offsets))
      }
      return service.start({ autoCommit: false, eachBatch })
    }
    await start()
    await sleep(15_000)
    await visits(3, start)
    expectNoWorse(sim, database)
  }

// ---- A listener discards records

interface Discarding {
  style?: Style
  assigner?: Assigner
  /** What else happens a second after the start. */
  meanwhile?(first: Service): unknown
}
/** Like `restores`, but the records are buffered for 30 s, and a REBALANCING listener discards the buffer. */
const discards =
  ({ style = 'manual commits', assigner = 'cooperative', meanwhile }: Discarding): Script =>
  async testbed => {
    const { sim, database } = prepare(testbed, { records: 50, assigner }, 50)
    const start = () => {
      const buffer: Row[] = []
      const service = seekingService(sim, database.nextOffset, quick).on('REBALANCING', () => buffer.splice(0))
      const flush = async () => {
        const rows = buffer.splice(0)
        database.write(...rows)
        for (const row of new Map(rows.map(row => [row.partition, row])).values()) await commits[style](service, row)
      }
      const timer = setInterval(flush, 30_000)
      service.on('DISCONNECT', () => clearInterval(timer))
      return service.start(manual(payload => buffer.push(rowOf(payload))))
    }
    const first = await start()
    await sleep(1000)
    await meanwhile?.(first)
    await sleep(1000)
    await visits(1, start)
    await sleep(30_000)
    sim.fill(1)
    await sleep(40_000)
    expectNoWorse(sim, database)
  }

/**
 * The service has restored 20 records of a partition in a transaction, whose markers take until after the rebalance
 * events. Meanwhile the coordinator shows the group's old offset, which is *higher* than the transaction's.
 */
const discardsBeforeTheMarkers: Script = async testbed => {
  const { sim, database } = prepare(testbed, { records: 50 }, 50)
  sim.group.offsets.markerMs = 400
  const start = () => {
    const buffer: Row[] = []
    const service = seekingService(sim, database.nextOffset, quick)
    let flushed = 20
    service.on('REBALANCING', async () => {
      const rows = buffer.splice(0).filter(({ offset }) => offset < flushed)
      flushed = Number.POSITIVE_INFINITY
      database.write(...rows)
      await service.transact({ topics: [{ topic, partitions: offsetsAfter(...rows) }] })
    })
    service.on('DISCONNECT', () => database.write(...buffer.splice(0)))
    return service.start(manual(payload => buffer.push(rowOf(payload))))
  }
  const first = await start()
  await sleep(2000)
  const second = await start()
  await sleep(10_000)
  await Promise.all([first, second].map(({ consumer }) => consumer.disconnect()))
  sim.check('lost', database.lost, 0)
}

// ---- Transactions whose offsets show late

interface Transacting {
  assigner?: Assigner
  event?: 'GROUP_JOIN' | 'REBALANCING'
  /** How long after a commit the coordinator shows its offsets. */
  markerMs: number
  /** Is called for each pod before it starts. */
  setUp?(service: Service, sim: Testbed): void
}

/** Handles each record for `recordMs` and commits it in a transaction. A listener does nothing. */
function transacting(testbed: Parameters<Script>[0], options: Transacting, records: number, recordMs: number) {
  const { assigner = 'cooperative', event = 'GROUP_JOIN', markerMs, setUp } = options
  const { sim, database } = prepare(testbed, { partitions: 4, records, assigner })
  sim.group.offsets.markerMs = markerMs
  const byPod: Database[] = []
  const start = () => {
    const service = withoutListeners(sim, quick).on(event, () => {})
    const own = new Database(sim)
    byPod.push(own)
    setUp?.(service, sim)
    return service.start(
      manual(async payload => {
        await sleep(recordMs)
        await transact(service, rowOf(payload))
        for (const each of [database, own]) each.write(rowOf(payload))
      }),
    )
  }
  // A partition that moves before the markers are written repeats a record, with stock kafkajs too.
  const expectNoDoubles = () => {
    expectNoWorse(sim, database)
    sim.check('repeatedByOnePod', sum(byPod.map(({ repeated }) => repeated)), below(1))
  }
  return { sim, start, expectNoDoubles }
}

const transactsInBacklog =
  (options: Transacting): Script =>
  async testbed => {
    const { start, expectNoDoubles } = transacting(testbed, options, 150, 100)
    await start()
    await sleep(4000)
    await visits(4, start)
    await sleep(60_000)
    expectNoDoubles()
  }

const transactsInTraffic =
  (options: Transacting): Script =>
  async testbed => {
    const { sim, start, expectNoDoubles } = transacting(testbed, options, 0, 5)
    await start()
    await sleep(2000)
    const endTraffic = sim.stream(50)
    await sleep(2000)
    await visits(4, start).then(endTraffic)
    await sleep(5000)
    expectNoDoubles()
    sim.check('longestWaitMs', Math.round(sim.longestWait()), atMost(1))
  }

/** The coordinator answers a rewind's first lookup before the markers are written, and that answer takes 400 ms. */
function delayFirstLookups(service: Service, sim: Testbed) {
  if (sim.services.length > 1) return
  service.on('GROUP_JOIN', () => service.atNext('OffsetFetch', link => sim.delayResponse(link, 400)))
}

const scripts: Scripts = {
  'rewind: a retry by seek repeats nothing, with transactions that abort after sendOffsets()': retries('transactions', {
    aborts: true,
  }),
  "rewind: an abort at the group's old offset does not repeat a finished restore": retries('transactions', {
    aborts: true,
    restores: true,
  }),
  'rewind: a replay from -2 after run() happens once, with no commits': replaysOnce('no commits', -2),

  'rewind: a restore in the callback happens once, with manual commits': restores('manual commits'),
  'rewind: a restore in the callback happens once, with transactions': restores('transactions'),
  'rewind: a restore in the callback repeats no more than stock, with no commits and the group at 0': restores(
    'no commits',
    {},
    0,
  ),
  'rewind: a restore in the callback happens once, with no commits and serviceKeepsUncommittedRecords': restores(
    'no commits',
    { assignor: { serviceKeepsUncommittedRecords: true } },
  ),
  'rewind: a restore in the callback happens once, if uncommittedOffsets() are committed':
    restoresInOneBatch('manual commits'),
  'rewind: a restore in the callback happens once, if uncommittedOffsets() go into a transaction':
    restoresInOneBatch('transactions'),
  'rewind: a restore in the callback is repeated, with no commits and a listener': restoresWithoutCommits,

  'rewind: an eager sink that has sought back loses nothing': discards({ assigner: 'sticky' }),
  'rewind: a sink that has sought back loses nothing after an abort': discards({
    async meanwhile(first) {
      for (const partition of range(2)) await transact(first, { partition, offset: 19 }, 'abort')
    },
  }),
  'rewind: a sink that has sought back loses nothing while its markers are written': discardsBeforeTheMarkers,

  'rewind: no transaction is doubled if the first lookup is slow': transactsInBacklog({
    markerMs: 50,
    setUp: delayFirstLookups,
  }),
}
for (const style of committing) {
  scripts[`rewind: a retry by seek repeats nothing, with ${style}`] = retries(style)
  scripts[`rewind: a seek forward repeats nothing, with ${style}`] = isToldToSeek(style, 205)
  scripts[`rewind: a seek back in a pause repeats only its own records, with ${style}`] = isToldToSeek(style, 190, true)
}
for (const style of styles) {
  scripts[`rewind: a replay after run() happens once, with ${style}`] = replaysOnce(style)
  scripts[`rewind: a restore in a listener happens once, with ${style}`] = restores(style, { inListener: true })
  scripts[`rewind: a restore in a late listener happens once, with ${style}`] = restores(style, {
    inListener: true,
    queryMs: 600,
  })
  scripts[`rewind: a sink that has sought back loses nothing, with ${style}`] = discards({ style })
}
for (const event of ['GROUP_JOIN', 'REBALANCING'] as const)
  for (const assigner of ['cooperative', 'sticky'] as const) {
    // An eager rebalance assigns all partitions anew, and a new owner reads the group's offset at once, as in kafkajs.
    for (const markerMs of assigner === 'sticky' ? [5] : [5, 50])
      scripts[`rewind: no transaction is doubled by markers of ${markerMs} ms: ${assigner}, ${event}`] =
        transactsInBacklog({ assigner, event, markerMs })
    for (const markerMs of [0, 5])
      scripts[`rewind: transactions in traffic do not pause for markers of ${markerMs} ms: ${assigner}, ${event}`] =
        transactsInTraffic({ assigner, event, markerMs })
  }
export default scripts
