// Services with one producer for each pod, whose `sendOffsets()` names the group's member (KIP-447).
import type { RunOptions, Service, ServiceOptions } from '../../driver/service'
import { errors } from '../../kafka/protocol'
import { asStock, at, below, none, outcome, quick, range, sleep, some, topic } from '../helpers'
import { type Count, hasCallback, log, once, type Write, world } from '../producer-per-pod'
import { type Script, type Scripts, withoutStock } from '../script'
import { type Row, rowOf, rowsOf, withoutListeners } from '../stores'
import type { Setup } from '../testbed'

interface Removal {
  setup?: Setup
  run?: RunOptions
  options?: ServiceOptions
  onlyLogs?: true
  pods?: number
}

/** The first pod is removed from its group in mid-transaction, and goes on after `waitMs`. */
const removed =
  (waitMs: number, { setup, run, options, onlyLogs, pods = 2 }: Removal = {}): Script =>
  async testbed => {
    const { sim, start, expelAndWait, expect } = world(testbed, { partitions: 4, ...setup })
    const fault = once(() => expelAndWait(waitMs))
    for (const index of range(pods))
      await start(
        write => ({
          ...run,
          eachBatch: payload => write(rowsOf(payload), index ? log : fault).catch(onlyLogs && log),
        }),
        index ? {} : options,
      )
    for (const _ of range(3)) await sleep(10_000).then(() => sim.fill(5))
    await sleep(10_000)
    expect(none, count => count === 1)
  }

interface Buffered {
  /** Whether the records of a failed flush stay in the buffer. */
  retries?: true
  /** Whether the service has `onPartitionsLost`, in which it empties its buffer. The default is true. */
  clears?: boolean
  run?: RunOptions
  options?: ServiceOptions
  refusals?: Count
}

/** A timer flushes a buffer. The pod drops out for 3 s. */
const flushedByTimer =
  ({ retries, clears = true, run, options, refusals = some }: Buffered): Script =>
  async testbed => {
    const { sim, start, dropOut, expect } = world(testbed, { partitions: 2 })
    const buffer: Row[] = []
    // The callback is slow, so that a flush comes first. Records that would not come again have to stay.
    const onPartitionsLost = () => sleep(1000).then(() => refusals === some && buffer.splice(0))
    const assignor = clears ? { onPartitionsLost } : {}
    const eachMessage: RunOptions['eachMessage'] = payload => buffer.push(rowOf(payload))
    const { write } = await start(() => ({ ...run, eachMessage }), { ...options, assignor })
    const end = sim.stream(100)
    void sleep(options?.fromBeginning === false ? 500 : 3500).then(() => dropOut(3000))
    void sleep(options?.fromBeginning === false ? 400 : 15_000).then(end)
    for (const _ of range(25)) {
      const rows = await sleep(1000).then(() => buffer.splice(0))
      if (rows.length > 0) await write(rows).catch(() => retries && buffer.unshift(...rows))
    }
    expect(undefined, refusals)
  }

/** A service with `autoCommit` skips a record of partition 0. Later it is removed in a transaction for partition 1. */
const skipsARecord = (next: 'goes on' | 'stays idle') =>
  withoutStock(async testbed => {
    const { sim, database, failures, start, expelAndWait } = world(testbed, { partitions: 2 })
    let fault: () => unknown = log
    const { pod } = await start(write => ({
      autoCommit: true,
      eachBatch: payload => sim.sent > 1 && write(rowsOf(payload), fault),
    }))
    await sleep(6000).then(() => sim.send(0, 1))
    await sleep(next === 'goes on' ? 1000 : 70_000).then(() => sim.send(next === 'goes on' ? 0 : 1, 1))
    await sleep(2000)
    fault = once(() => expelAndWait(5000))
    sim.send(1, 1)
    await sleep(15_000)
    sim.check('refusals', failures.length, 1)
    sim.check('written', database.rows.length, 2)
    sim.check('warnings', pod.lines.filter(({ event }) => event === 'transaction-unfenced').length, 0)
  })

/** The input is written in transactions, so `autoCommit` commits past markers, which no `sendOffsets()` covers. */
const readsMarkers = withoutStock(async testbed => {
  const { sim, database, failures, start, expelAndWait } = world(testbed, {})
  let fault: () => unknown = log
  await start(write => ({ autoCommit: true, eachBatch: payload => write(rowsOf(payload), fault) }))
  for (const round of range(3)) {
    if (round === 2) fault = once(() => expelAndWait(5000))
    sim.send(0, 1, { producer: 7 })
    sim.send(0, 1, { producer: 7, marker: 'commit' })
    await sleep(2000)
  }
  await sleep(15_000)
  sim.check('refusals', failures.length, 1)
  sim.check('written', database.rows.length, 3)
})

/** `autoCommit` has covered a buffer, which is written in parts while the pod is out of its group. */
const committedBuffer = (parts: 'halves' | 'partitions' | 'one offset', waitMs = 0) =>
  withoutStock(async testbed => {
    const { database, start, dropOut, expect } = world(testbed, { partitions: 2, records: 4 })
    const buffer: Row[] = []
    const run: RunOptions = { autoCommit: true, eachMessage: payload => buffer.push(rowOf(payload)) }
    const { write } = await start(() => run, parts === 'one offset' ? {} : hasCallback)
    await sleep(1000 + waitMs)
    const isFirst = ({ partition, offset }: Row) => (parts === 'halves' ? offset < 2 : partition === 0)
    const [first, second] = [buffer.filter(isFirst), buffer.filter(row => !isFirst(row))]
    await write(first)
    const writesSecond = () =>
      parts === 'one offset' ? write(first.slice(-1)).then(() => database.write(...second)) : write(second)
    await Promise.all([dropOut(3000), writesSecond().catch(log)])
    await sleep(10_000)
    expect(undefined, none)
  })

/** A call from before the removal flushes a buffer, to which the other worker has added records since the rejoin. */
const sharedBuffer = (running: 'idle' | 'flushes' | 'returns') =>
  withoutStock(async testbed => {
    const { sim, start, expelAndWait, expect } = world(testbed, { partitions: 2 })
    const buffer: Row[] = []
    const { write } = await start(write => ({
      partitionsConsumedConcurrently: 2,
      autoCommit: running === 'returns',
      async eachBatch(payload) {
        const isFirst = sim.now < 2000
        if (running === 'flushes' && payload.batch.firstOffset() === '5') {
          await sleep(10_000)
          return write([...buffer.splice(0), ...rowsOf(payload)])
        }
        buffer.push(...rowsOf(payload))
        if (isFirst) await expelAndWait(20_000).then(() => write(buffer.splice(0)).catch(log))
        else if (running === 'returns' && sim.now < 20_000) await sleep(6000)
        else if (running === 'returns') await write(buffer.splice(0))
      },
    }))
    sim.send(0, 5)
    await sleep(17_000).then(() => sim.send(1, 5))
    if (running === 'flushes') await sleep(1000).then(() => sim.send(1, 5))
    await sleep(30_000).then(() => write(buffer.splice(0)))
    // The late call's own five records come again, because its transaction cannot be refused without the others.
    expect(below(6), none)
  })

/** Each worker has its own producer. One call is refused while the other worker's is in its transaction. */
const innocentWorker = withoutStock(async testbed => {
  const { sim, writer, start, expelAndWait, expect } = world(testbed, { partitions: 2 })
  sim.group.offsets.markerMs = 200
  const faults = [once(() => expelAndWait(20_000)), once(() => sleep(6000))]
  await start((_, pod) => ({
    partitionsConsumedConcurrently: 2,
    async eachBatch(payload) {
      const { partition } = payload.batch
      await writer(await pod.producer(String(partition)))(rowsOf(payload), faults[partition])
    },
  }))
  sim.send(0, 5)
  await sleep(17_000).then(() => sim.send(1, 5))
  await sleep(20_000)
  expect(none, count => count === 1)
})

/** The only pod is removed between `sendOffsets()` and `commit()`, and has its partition again long before the commit. */
const commitsLate: Script = async testbed => {
  const { sim, database, start, expelAndWait, expect } = world(testbed, { records: 5 })
  sim.group.offsets.markerMs = 200
  const fault = once(() => expelAndWait(5000))
  await start((_, pod) => ({
    async eachBatch(payload) {
      const transaction = await (await pod.producer()).transaction()
      await transaction.sendOffsets({ consumerGroupId: 'group', topics: [{ topic, partitions: [at(5)] }] })
      await fault()
      await transaction.commit()
      database.write(...rowsOf(payload))
    },
  }))
  await sleep(15_000)
  expect(none, none)
}

const retriesInItsCall: Script = async testbed => {
  const { sim, database, start } = world(testbed, { records: 5 })
  const fault = once(() => sim.expelFirst())
  await start(write => ({
    async eachBatch(payload) {
      while ((await outcome(write(rowsOf(payload), fault))) === 'rejects') await sleep(500)
    },
  }))
  await sleep(1000).then(() => sim.send(0, 5))
  sim.check('waitMs', await sim.until(() => sim.committed[0] === 10), below(quick.sessionTimeout + 2000))
  sim.check('lost', database.lost, 0)
}

/** The coordinator has begun a new generation, and the response that says so takes 500 ms. */
const survivesARound: Script = async testbed => {
  const { sim, start, expect } = world(testbed, { records: 5 })
  const rows: Row[] = []
  const { pod, write } = await start(() => ({ eachMessage: payload => rows.push(rowOf(payload)) }), hasCallback)
  await sleep(1000)
  const joining = new Promise(resolve => pod.atNext('JoinGroup', link => resolve(sim.delayResponse(link, 500))))
  sim.cluster.refusals.heartbeat = errors.rebalanceInProgress
  await joining
  sim.cluster.refusals.heartbeat = 0
  await write(rows)
  expect(none, none)
  sim.check('requests', pod.sent('TxnOffsetCommit').length, count => count > 1 && count < 6)
}

/** The member fails during a call, and another pod has taken over when the call sends its offsets. */
const failsInACall = withoutStock(async testbed => {
  const { sim, database, failures, start } = world(testbed)
  sim.setup.breaks = { ...sim.setup.breaks, twoOwners: 'a call goes on after its member has failed' }
  const fault = once(() => sleep(70_000))
  await start(write => ({ eachBatch: payload => write(rowsOf(payload), fault) }))
  await sleep(1000).then(() => sim.send(0, 5))
  await sleep(1000).then(() => (sim.cluster.refusals.heartbeat = errors.groupAuthorizationFailed))
  await sleep(45_000).then(() => (sim.cluster.refusals.heartbeat = 0))
  await start(write => ({ eachBatch: payload => write(rowsOf(payload)) }))
  await sleep(60_000)
  sim.check('lost and repeated', database.lost + database.repeated, none)
  sim.check('refusals', failures.length, 1)
})

/** Two consumers of one `Kafka` instance. One hangs in mid-transaction, and leaves its partition to the other. */
const twoConsumers = withoutStock(async testbed => {
  const { sim, writer, start, database, failures } = world(testbed, { partitions: 2 })
  let fault: () => unknown = log
  const { pod } = await start(write => ({ eachBatch: payload => write(rowsOf(payload), fault) }), {
    assignor: { maxPollIntervalMs: 3000 },
  })
  const write = writer(await pod.producer('other'))
  const partitionAssigners = [sim.modules.plugin.cooperativeStickyAssignor()]
  const other = pod.kafka.consumer({ groupId: 'group', partitionAssigners, ...quick })
  await other.connect()
  await other.subscribe({ topic, fromBeginning: true })
  await other.run({ autoCommit: false, eachBatch: payload => write(rowsOf(payload)) })
  await sleep(2000).then(() => sim.fill(5))
  await sleep(2000)
  fault = once(() => sleep(10_000))
  sim.fill(5)
  await sleep(8000)
  sim.check('lostMeanwhile', database.lost, 0)
  await sleep(10_000)
  sim.check('repeated', database.repeated, 0)
  sim.check('refusals', failures.length, 1)
})

/** A transaction while the pod is out of its group, or has stopped. It has to go out as with kafkajs. */
const unfenced =
  (
    prepare: (parts: ReturnType<typeof world>) => unknown,
    choose: (pod: Service, parts: ReturnType<typeof world>) => Promise<Write>,
  ): Script =>
  async testbed => {
    const parts = world(testbed, { records: 5 })
    const { sim, start, dropOut } = parts
    await prepare(parts)
    const { pod } = await start(() => ({}), hasCallback)
    const write = await sleep(1000).then(() => choose(pod, parts))
    if (sim.members > 0) void dropOut(5000)
    sim.check('outcome', await sleep(1000).then(() => outcome(write([{ partition: 0, offset: 4 }]))), 'resolves')
  }
const ownProducer = async (pod: Service, { writer }: ReturnType<typeof world>) => writer(await pod.producer())

/** The coordinator answers with `error` for 100 ms. */
const otherError =
  (error: number): Script =>
  async testbed => {
    const { sim, start, failures } = world(testbed, { records: 5 })
    const { pod, write } = await start(() => ({}), hasCallback)
    const producer = await pod.producer()
    const requests: string[] = []
    producer.on(producer.events.REQUEST, ({ payload }) => requests.push(payload.apiName))
    sim.cluster.refusals.transaction = error
    pod.atNext('TxnOffsetCommit', () => sleep(100).then(() => (sim.cluster.refusals.transaction = 0)))
    sim.check('outcome', await outcome(write([{ partition: 0, offset: 4 }])), asStock)
    sim.check('failures', failures, asStock)
    sim.check('requests', requests, asStock)
    sim.check('logged', pod.hasLogged(/Response TxnOffsetCommit/), true)
  }

const otherInternals = withoutStock(async testbed => {
  const { sim, dropOut } = world(testbed, { records: 5 })
  const pod = withoutListeners(sim, {
    ...hasCallback,
    wrap: assigner => config => {
      const { brokerPool } = config.cluster as unknown as { brokerPool: { createBroker(options: object): object } }
      const createBroker = brokerPool.createBroker.bind(brokerPool)
      brokerPool.createBroker = options => Object.assign(createBroker(options), { lookupRequest: undefined })
      return assigner(config)
    },
  })
  await pod.start()
  await sleep(1000)
  void dropOut(5000)
  sim.check('outcome', await outcome(pod.transact({ topics: [{ topic, partitions: [at(5)] }] })), 'resolves')
  sim.check('warns', pod.hasLogged(/producerBroker.lookupRequest.*transactions are not fenced/), true)
  sim.check('fallsBack', pod.hasLogged(/fallback-to-kafkajs/), false)
})

export default {
  'fencing: a removed pod that goes on at once': removed(0),
  'fencing: a removed pod that goes on when it has joined again': removed(5000),
  'fencing: the only pod gets its partitions back': removed(5000, { pods: 1 }),
  'fencing: one of ten pods is removed': removed(5000, { pods: 10, setup: { partitions: 20 } }),
  'fencing: with autoCommit': removed(5000, { run: { autoCommit: true } }),
  'fencing: with autoCommit, and the error is only logged': removed(0, { run: { autoCommit: true }, onlyLogs: true }),
  'fencing: the error is only logged': removed(0, { onlyLogs: true }),
  'fencing: a static member': removed(0, { options: { assignor: { groupInstanceId: 'a' } } }),
  'fencing: an eager member': removed(5000, { setup: { assigner: 'sticky' } }),
  'fencing: a timer drops the records of a refused flush': flushedByTimer({}),
  'fencing: a timer retries its buffer': flushedByTimer({ retries: true }),
  'fencing: without onPartitionsLost, a timer that would drop its records is not refused': flushedByTimer({
    clears: false,
    refusals: none,
  }),
  'fencing: without onPartitionsLost, a timer that would retry is not refused': flushedByTimer({
    retries: true,
    clears: false,
    refusals: none,
  }),
  'fencing: a buffer that autoCommit has covered is not refused': flushedByTimer({
    run: { autoCommit: true },
    refusals: none,
  }),
  'fencing: records before which the next owner would not start are not refused': flushedByTimer({
    options: { fromBeginning: false },
    refusals: none,
  }),
  "fencing: it resumes when a transaction has passed autoCommit's offset": skipsARecord('goes on'),
  'fencing: it resumes although the partition of a skipped record stays idle': skipsARecord('stays idle'),
  'fencing: with autoCommit, and transaction markers in the input': readsMarkers,
  'fencing: the second half of a committed buffer is not refused': committedBuffer('halves'),
  "fencing: a partition's committed buffer is not refused minutes later": committedBuffer('partitions', 120_000),
  'fencing: a committed buffer is not refused if its offset is not sent': committedBuffer('one offset'),
  "fencing: a late call's flush loses no records of other partitions": sharedBuffer('idle'),
  "fencing: a late call's flush loses no records before those of a running call": sharedBuffer('flushes'),
  "fencing: a late call's flush loses no records with autoCommit": sharedBuffer('returns'),
  "fencing: a refusal neither refuses nor repeats another worker's transaction": innocentWorker,
  'fencing: a partition that comes back waits for the transaction of its running call': commitsLate,
  'fencing: a call that retries until it succeeds ends after a session': retriesInItsCall,
  'fencing: a round that the member survives refuses nothing': survivesARound,
  'fencing: a member that has failed is refused': failsInACall,
  'fencing: two consumers of one instance each fence their own records': twoConsumers,
  'fencing: not before Kafka 2.5': unfenced(({ sim }) => (sim.cluster.maxVersions.TxnOffsetCommit = 2), ownProducer),
  'fencing: not after disconnect()': unfenced(log, (pod, parts) =>
    pod.consumer.disconnect().then(() => ownProducer(pod, parts)),
  ),
  'fencing: not for another group': unfenced(log, async (pod, { writer }) => writer(await pod.producer(), 'other')),
  'fencing: not for another instance': unfenced(log, (_, parts) => ownProducer(parts.sim.service(), parts)),
  'fencing: kafkajs retries a temporary error': otherError(errors.unknownTopicOrPartition),
  'fencing: kafkajs reports any other error': otherError(errors.groupAuthorizationFailed),
  'fencing: a consumer with other internals runs unfenced, and says so': otherInternals,
} satisfies Scripts
