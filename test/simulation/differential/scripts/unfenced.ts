// A pod that has dropped out is let through if its records would not come again, and logs why.
import type { EachBatchPayload } from 'kafkajs'
import type { Service } from '../../driver/service'
import { at, none, outcome, sleep, topic } from '../helpers'
import { hasCallback, log, once, transact, world } from '../producer-per-pod'
import { type Script, type Scripts, withoutStock } from '../script'
import { offsetsAfter, type Row, rowOf, rowsOf } from '../stores'

const reasonsOf = ({ lines }: Service) => [
  ...new Set(lines.filter(({ event }) => event === 'transaction-unfenced').map(({ reason }) => reason)),
]
const oneRequestEach = (rows: Row[]) => offsetsAfter(...rows).map(one => ({ topics: [{ topic, partitions: [one] }] }))

/** A new group starts at the end. Its first transaction is aborted after its offsets, and the retry is late. */
const firstIsAborted = withoutStock(async testbed => {
  const { sim, database, start, expelAndWait } = world(testbed)
  const fault = once(() => expelAndWait(0))
  const { pod } = await start(
    (write, pod) => ({
      async eachBatch(payload) {
        const transaction = await (await pod.producer()).transaction()
        await transaction.sendOffsets({ consumerGroupId: 'group', ...oneRequestEach(rowsOf(payload))[0]! })
        await transaction.abort()
        await write(rowsOf(payload), fault)
      },
    }),
    { fromBeginning: false },
  )
  await sleep(2000).then(() => sim.send(0, 5))
  await sleep(20_000)
  sim.check('lost', database.lost, none)
  sim.check('reasons', reasonsOf(pod), ['no-commit'])
})

/** `autoCommit` has covered a buffered record of partition 1. A late call writes that too, and names only its own. */
const committedAndUnnamed = withoutStock(async testbed => {
  const { sim, database, start, expelAndWait } = world(testbed, { partitions: 2 })
  const buffer: Row[] = []
  const fault = once(() => expelAndWait(5000))
  const { pod } = await start((_, pod) => ({
    autoCommit: true,
    async eachBatch(payload) {
      buffer.push(...rowsOf(payload))
      payload.resolveOffset(payload.batch.lastOffset())
      if (buffer.length < 5) return
      const rows = buffer.splice(0)
      await transact(pod, '0', () => [payload.uncommittedOffsets()], fault)
      database.write(...rows)
    },
  }))
  await sleep(1000).then(() => sim.send(1, 1))
  await sleep(1000).then(() => sim.send(0, 5))
  await sleep(20_000)
  sim.check('lost', database.lost, none)
  sim.check('reasons', reasonsOf(pod), ['committed'])
})

/** The service seeks back, and the pod drops out in a transaction that goes beyond the group's old offset. */
const replayAndMore = (writer: 'a call' | 'a timer') =>
  withoutStock(async testbed => {
    const { sim, database, start, dropOut } = world(testbed, { records: 10 })
    sim.commit(0, 10)
    const buffer: Row[] = []
    const fault = once(() => Promise.race([dropOut(3000), sleep(1000)]))
    const { pod, write } = await start(
      write =>
        writer === 'a call'
          ? { eachBatch: payload => write(rowsOf(payload), fault) }
          : { eachMessage: payload => buffer.push(rowOf(payload)) },
      hasCallback,
    )
    await sleep(1000).then(() => pod.consumer.pause([{ topic }]))
    await sleep(1000).then(() => sim.send(0, 5))
    pod.consumer.seek(at(0))
    pod.consumer.resume([{ topic }])
    await sleep(1000)
    if (buffer.length > 0) await write(buffer.splice(0), fault).catch(log)
    await sleep(20_000)
    sim.check('not replayed', database.lost, none)
    sim.check('reasons', reasonsOf(pod), ['replay'])
  })

/**
 * Two workers fill one buffer. A late call of partition 0 writes it with a request for each partition, when it also has
 * records that partition 1 has got since the rejoin.
 */
const sharedBuffer = (order: 'its own partition last' | 'while the other worker is in its next call') =>
  withoutStock(async testbed => {
    const { sim, database, start, expelAndWait } = world(testbed, { partitions: 2, brokers: 2 })
    const buffer: Row[] = []
    const lookUp = once(() => expelAndWait(20_000))
    const { pod } = await start((_, pod) => ({
      partitionsConsumedConcurrently: 2,
      async eachBatch(payload) {
        await lookUp()
        if (payload.batch.messages.length === 1) await sleep(10_000)
        if (buffer.push(...rowsOf(payload)) < 10) return
        const rows = buffer.splice(0)
        if (order !== 'its own partition last') rows.sort((a, b) => a.partition - b.partition)
        await transact(pod, '0', () => oneRequestEach(rows))
        database.write(...rows)
      },
    }))
    await sleep(1000).then(() => sim.send(0, 5))
    await sleep(15_000).then(() => sim.send(1, 5))
    if (order !== 'its own partition last') await sleep(2000).then(() => sim.send(1, 1))
    for (const partition of [0, 1]) await sleep(30_000).then(() => sim.send(partition, 10))
    await sleep(30_000)
    sim.check('lost', database.lost, none)
    sim.check('reasons', reasonsOf(pod), ['still-owned'])
  })

const retriesForASession = withoutStock(async testbed => {
  const { sim, database, start } = world(testbed, { records: 5 })
  const fault = once(() => sim.expelFirst())
  const { pod } = await start(write => ({
    async eachBatch(payload) {
      while ((await outcome(write(rowsOf(payload), fault))) === 'rejects') await sleep(500)
    },
  }))
  await sleep(20_000)
  sim.check('lost', database.lost, none)
  sim.check('reasons', reasonsOf(pod), ['retried'])
})

/** The handler sends `uncommittedOffsets()`. It resolves its batch before the drop-out, or when another pod has written it. */
const sendsUncommitted =
  (resolves: 'before' | 'after'): Script =>
  async testbed => {
    const { sim, database, start, expelAndWait } = world(testbed, { partitions: 2 })
    const fault = once(() => expelAndWait(8000))
    const handler = (pod: Service, fault: () => unknown) => async (payload: EachBatchPayload) => {
      const resolve = () => payload.resolveOffset(payload.batch.lastOffset())
      const work = async () =>
        resolves === 'before' ? Promise.all([resolve(), fault()]) : Promise.resolve(fault()).then(resolve)
      await transact(pod, '0', () => [payload.uncommittedOffsets()], work)
      database.write(...rowsOf(payload))
    }
    const { pod } = await start((_, pod) => ({ eachBatch: handler(pod, fault) }))
    await start((_, pod) => ({ eachBatch: handler(pod, log) }))
    for (const ms of [5000, 20_000]) await sleep(ms).then(() => sim.fill(5))
    await sleep(10_000)
    sim.check('lost', database.lost, none)
    sim.check('repeated', database.repeated, none)
    sim.check('refusals', pod.lines.filter(({ event }) => event === 'transaction-refused').length, count => count === 1)
    sim.check('reasons', reasonsOf(pod).length, none)
  }

/** Each worker has a producer, resolves its batch, and sends uncommittedOffsets(). */
const otherWorkerCovers: Script = async testbed => {
  const { sim, database, start, expelAndWait } = world(testbed, { partitions: 2, brokers: 2 })
  const fault = once(() => sleep(3000).then(() => expelAndWait(5000)))
  await start((_, pod) => ({
    partitionsConsumedConcurrently: 2,
    async eachBatch(payload) {
      payload.resolveOffset(payload.batch.lastOffset())
      await transact(pod, String(payload.batch.partition), () => [payload.uncommittedOffsets()], fault)
      database.write(...rowsOf(payload))
    },
  }))
  await sleep(1000).then(() => sim.send(0, 5))
  await sleep(1000).then(() => sim.send(1, 5))
  await sleep(40_000)
  sim.check('lost', database.lost, none)
}

/** Two workers fill one buffer. A late call writes all of it, while the other has added its records and still runs. */
const unresolvedInBuffer: Script = async testbed => {
  const { sim, database, start, expelAndWait } = world(testbed, { partitions: 2, brokers: 2 })
  const buffer: Row[] = []
  const lookUp = once(() => expelAndWait(20_000))
  await start((_, pod) => ({
    partitionsConsumedConcurrently: 2,
    async eachBatch(payload) {
      await lookUp()
      if (buffer.push(...rowsOf(payload)) < 10) return void (await sleep(payload.batch.partition === 1 ? 10_000 : 0))
      payload.resolveOffset(payload.batch.lastOffset())
      const rows = buffer.splice(0)
      await transact(pod, '0', () => [payload.uncommittedOffsets()])
      database.write(...rows)
    },
  }))
  await sleep(1000).then(() => sim.send(0, 5))
  await sleep(15_000).then(() => sim.send(1, 5))
  for (const partition of [0, 1]) await sleep(30_000).then(() => sim.send(partition, 10))
  await sleep(30_000)
  sim.check('lost', database.lost, none)
}

/** One worker. A batch is written in two transactions, which both send the batch's end. */
const twoTransactions: Script = async testbed => {
  const { sim, database, start, expelAndWait } = world(testbed)
  const fault = once(() => expelAndWait(5000))
  await start((_, pod) => ({
    async eachBatch(payload: EachBatchPayload) {
      const rows = rowsOf(payload)
      const offsets = () => [{ topics: [{ topic, partitions: [at(Number(payload.batch.lastOffset()) + 1)] }] }]
      await transact(pod, '0', offsets)
      database.write(...rows.splice(0, 5))
      await transact(pod, '0', offsets, fault)
      database.write(...rows)
    },
  }))
  await sleep(1000).then(() => sim.send(0, 10))
  await sleep(30_000)
  sim.check('lost', database.lost, none)
}

export default {
  "fencing: not until a new group's first transaction has committed": firstIsAborted,
  'fencing: not if autoCommit has covered a record of a partition that is not named': committedAndUnnamed,
  "fencing: not in a call's replay that goes beyond the group's offset": replayAndMore('a call'),
  "fencing: not in a timer's replay": replayAndMore('a timer'),
  'fencing: not if an earlier request of the transaction had records that the pod owns':
    sharedBuffer('its own partition last'),
  "fencing: not if a running call's partition has earlier records in the buffer": sharedBuffer(
    'while the other worker is in its next call',
  ),
  "fencing: not if another worker's transaction has covered the records": otherWorkerCovers,
  'fencing: not if an earlier transaction of the call has covered the records': twoTransactions,
  'fencing: not if a call commits for all partitions while another has unresolved records': unresolvedInBuffer,
  'fencing: not after a session of retries': retriesForASession,
  'fencing: a late call that has resolved its batch is known by uncommittedOffsets()': sendsUncommitted('before'),
  'fencing: a late call that resolves its batch later is known by uncommittedOffsets()': sendsUncommitted('after'),
} satisfies Scripts
