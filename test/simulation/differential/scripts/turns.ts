// Whose turn it is when more partitions have records than there are workers.
import type { EachBatchPayload, EachMessagePayload } from 'kafkajs'
import { rebalanceEvents } from '../../driver/events'
import type { RunOptions, ServiceOptions } from '../../driver/service'
import { atLeast, atMost, below, fail, range, sleep, topic } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'

interface Mix {
  brokers: number
  backlogs: number
  quiet: number
  /** The time between two records of the quiet topic. */
  everyMs: number
  workers?: number
}

/** A call of `eachBatch` takes 500 ms whatever its size, so each call for the quiet topic is one less for the backlog. */
const quietBesideBacklog =
  ({ brokers, backlogs, quiet, everyMs, workers = 1 }: Mix): Script =>
  async testbed => {
    const sim = testbed({ brokers, partitions: backlogs })
    sim.createTopic('quiet', quiet)
    sim.fill(1, { batches: (5000 * workers) / backlogs, size: 900 })
    const waits: number[] = []
    let backlogRecords = 0
    const eachBatch: RunOptions['eachBatch'] = ({ batch }) => {
      if (batch.topic === topic) backlogRecords += batch.messages.length
      else for (const { timestamp } of batch.messages) waits.push(Date.now() - Number(timestamp))
      return sleep(500)
    }
    const limits = { maxBytes: 50_000, maxBytesPerPartition: 5000 }
    await sim.start({ eachBatch, partitionsConsumedConcurrently: workers }, limits)
    const count = 240_000 / everyMs
    for (const i of range(count)) await sleep(everyMs).then(() => sim.cluster.produce('quiet', i % quiet, 1))
    sim.check('backlogRecords', backlogRecords, atLeast(0.9))
    await sim.until(() => waits.length === count, 600_000)
    waits.sort((a, b) => a - b)
    sim.check('medianWaitMs', waits[count / 2], atMost(1))
    sim.check('longestWaitMs', waits.at(-1), atMost(1))
  }

/**
 * One call in ten fails after 10 ms, now and then three of a partition in a row, and the others take 5 s. The alert
 * pages at a stall of 60 s.
 */
const flakyHandler = (each: 'eachMessage' | 'eachBatch', options: ServiceOptions = {}) =>
  withoutStock(async testbed => {
    const sim = testbed({ partitions: 50 })
    sim.fill(10, { batches: 40 })
    let calls = 0
    let unlucky = { partition: -1, failures: 0 }
    function handler(payload: EachMessagePayload | EachBatchPayload) {
      const { partition } = 'batch' in payload ? payload.batch : payload
      if (++calls % 300 === 0) unlucky = { partition, failures: 3 }
      const fails = partition === unlucky.partition ? unlucky.failures-- > 0 : sim.cluster.random.chance(0.1)
      return fails ? sleep(10).then(() => fail('a timeout')) : sleep(5000)
    }
    const pod = sim.service(options, rebalanceEvents)
    await pod.start({ partitionsConsumedConcurrently: 4, [each]: handler })
    let longestMs = 0
    for (const _ of range(1200)) longestMs = Math.max(longestMs, await sleep(1000).then(() => pod.status!.stalledMs))
    sim.check('longestStallMs', Math.round(longestMs), below(60_000))
    sim.expect({ crashes: 0 })
  })

/** For two minutes, each call for partition 0 fails after `failMs`. The other 19 have a backlog. */
const oneShardIsDown =
  (each: 'eachMessage' | 'eachBatch', failMs: number): Script =>
  async testbed => {
    const sim = testbed({ partitions: 20 })
    sim.fill(10, { batches: 20 })
    const endsAt = sim.now + 120_000
    let records = 0
    const work = (partition: number, count: number) =>
      partition === 0 && sim.now < endsAt
        ? sleep(failMs).then(() => fail('a timeout'))
        : sleep(200 * count).then(() => (records += count))
    const handler: RunOptions =
      each === 'eachBatch'
        ? { eachBatch: ({ batch }) => work(batch.partition, batch.messages.length) }
        : { eachMessage: ({ partition }) => work(partition, 1) }
    await sim.start(handler, { maxBytesPerPartition: 200 })
    await sleep(120_000)
    // The order of the partitions is random, so either side may meet one failure more, and end one batch earlier.
    sim.check('records', records, (ours, stock) => ours >= stock - failMs / 200 - 10)
    await sleep(60_000)
    sim.expect({ crashes: 0 })
  }

/** A job handles one record and leaves, forty times. Only partition 0 has a commit at first. */
const shortRuns =
  (brokers: number): Script =>
  async testbed => {
    const sim = testbed({ brokers, partitions: 6, records: 100 })
    sim.commit(0, 0)
    const reached = new Set<number>()
    for (const _ of range(40)) {
      const service = sim.service({}, rebalanceEvents)
      let isDone = false
      await service.start({
        async eachMessage({ partition }) {
          service.consumer.pause([{ topic }])
          reached.add(partition)
          isDone = true
        },
      })
      await sim.until(() => isDone).then(() => service.consumer.disconnect())
      await sleep(1000)
    }
    sim.check('partitionsReached', reached.size, (ours, stock) => ours >= stock - 1)
  }

/** Partition 0 has a commit. The broker of another partition accepts connections, and answers nothing. */
const besideSilentBroker = withoutStock(async testbed => {
  const sim = testbed({ brokers: 3, partitions: 3, records: 1 })
  const [other, silent] = [sim.partition(0), sim.partition(1)]
  while (other.leader !== sim.cluster.coordinator) sim.reassign(other)
  while ([1, other.leader].includes(silent.leader)) sim.reassign(silent)
  await sleep(10_000)
  sim.commit(other.id, 0)
  const pod = sim.service()
  sim.network.cuts.set(`m0-b${silent.leader}`, sim.now + 60_000)
  await pod.start()
  sim.check('ms', await sim.timeUntil(() => sim.handled.some(({ partition }) => partition === other.id)), below(1100))
})

export default {
  'turns: eachBatch, a quiet partition beside 50 backlogs': quietBesideBacklog({
    brokers: 1,
    backlogs: 50,
    quiet: 1,
    everyMs: 200,
  }),
  'turns: eachBatch, a quiet partition beside 8 backlogs': quietBesideBacklog({
    brokers: 1,
    backlogs: 8,
    quiet: 1,
    everyMs: 200,
  }),
  'turns: eachBatch, six quiet partitions beside 20 backlogs': quietBesideBacklog({
    brokers: 1,
    backlogs: 20,
    quiet: 6,
    everyMs: 200,
  }),
  'turns: eachBatch, rare records beside backlogs': quietBesideBacklog({
    brokers: 1,
    backlogs: 20,
    quiet: 3,
    everyMs: 6000,
  }),
  'turns: eachBatch, a quiet topic on three brokers': quietBesideBacklog({
    brokers: 3,
    backlogs: 50,
    quiet: 3,
    everyMs: 200,
    workers: 2,
  }),
  'turns: a flaky eachMessage in a backlog pages nobody': flakyHandler('eachMessage'),
  'turns: nor does a flaky eachBatch': flakyHandler('eachBatch', { maxBytesPerPartition: 200 }),
  'turns: nor a flaky eachMessage whose backlog exceeds maxBytes': flakyHandler('eachMessage', {
    maxBytes: 10_000,
    maxBytesPerPartition: 1000,
  }),
  'turns: a backlog outlasts the quick failures of one partition, eachMessage': oneShardIsDown('eachMessage', 10),
  'turns: a backlog outlasts the quick failures of one partition, eachBatch': oneShardIsDown('eachBatch', 10),
  'turns: slow failures leave the other partitions as much time as with stock, eachMessage': oneShardIsDown(
    'eachMessage',
    10_000,
  ),
  'turns: slow failures leave the other partitions as much time as with stock, eachBatch': oneShardIsDown(
    'eachBatch',
    10_000,
  ),
  'turns: short runs reach partitions without a commit': shortRuns(1),
  'turns: short runs reach them on other brokers': shortRuns(3),
  'turns: the start of a partition on a silent broker holds others up for a second at most': besideSilentBroker,
} satisfies Scripts
