// Tests of a log that changes under its reader: unclean elections, and commits that lie beyond the log's end.

import type { EachMessagePayload } from 'kafkajs'
import type { RunOptions } from '../../driver/service'
import { errors } from '../../kafka/protocol'
import type { Client, Loss } from '../../runtime/network'
import { after, at, below, quick, range, sleep, topic } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'
import type { Testbed } from '../testbed'

const breaks = { commitWentBack: 'the commit goes back into the log' }

interface Election {
  /** How many batches of 10 records the log has before it is cut to offset 10. */
  batches?: number
  /** Whether the handler is still at offset 0 then, or has handled everything. */
  isWaiting?: boolean
  /** How long after the election the 40 new records arrive. */
  regrowsMs?: number
  /** Whether the former leader is down, or goes on serving fetches as a follower. */
  isLeaderDown?: boolean
  /** Whether the brokers lack OffsetForLeaderEpoch. The consumer then has to see the new leader in its metadata. */
  isOldBroker?: boolean
  fromBeginning?: boolean
  eachBatch?: boolean
}

/** Builds a test in which an unclean election cuts the log to offset 10. All 40 records that follow must be handled. */
function losesTail(election: Election): Script {
  const { batches = 2, isWaiting = true, regrowsMs = 0, fromBeginning = true } = election
  return async testbed => {
    const sim = testbed({ brokers: 2, ...(!fromBeginning && { stockFails: true }) })
    const { cluster } = sim
    cluster.knowsEpochs = !election.isOldBroker
    cluster.moveLeader(sim.partition(), 2)
    sim.commit(0, 0)
    sim.fill(10, { batches, size: 10 })
    await sleep(500)
    const newRecords = new Set<string>()
    const eachMessage = async ({ message: { offset, value } }: Pick<EachMessagePayload, 'message'>) => {
      if (isWaiting && sim.now < 1000) await sleep(8000)
      if (value!.length === 1) newRecords.add(offset)
    }
    const eachBatch: RunOptions['eachBatch'] = async ({ batch }) => {
      for (const message of batch.messages) await eachMessage({ message })
    }
    const metadataMaxAge = election.isOldBroker ? 3000 : 300_000
    // A Fetch returns one batch of the old records.
    const options = { fromBeginning, metadataMaxAge, maxWaitTimeInMs: 500, maxBytesPerPartition: 250 }
    await sim.start(election.eachBatch ? { eachBatch } : { eachMessage }, options)
    await sleep(2000)
    if (election.isLeaderDown) cluster.stop(2, { failOverMs: 100 })
    cluster.truncate(sim.partition(), 10, 1)
    if (regrowsMs) await sleep(regrowsMs)
    sim.fill(10, { batches: 4 })
    await sleep(20_000)
    sim.check('newRecords', newRecords.size, 40)
    sim.expect({ committed: [50], crashes: 0 })
  }
}

/** Builds a test in which an unclean election loses the last 10 of 5,000 handled records, and the log grows slowly. */
function staysShort(fromBeginning: boolean): Script {
  return withoutStock(async testbed => {
    const sim = testbed({ brokers: 2 })
    sim.cluster.moveLeader(sim.partition(), 2)
    sim.commit(0, 0)
    sim.fill(10, { batches: 500 })
    await sleep(500)
    await sim.start({}, { fromBeginning })
    await sleep(14_000)
    sim.cluster.stop(2, { failOverMs: 100 })
    sim.cluster.truncate(sim.partition(), 4990, 1)
    const end = sim.stream(1000)
    await sleep(40_000)
    end()
    sim.check('resumedAt', sim.offsets[5000], 4990)
  })
}

/**
 * Builds a test of three clean changes of leader, at brokers that `prepare` makes unhelpful. No record may be repeated.
 * No record may wait for long, and after the first change, in which the consumer finds that out, hardly at all.
 */
function changesLeader(prepare: (sim: Testbed, client: Client) => void): Script {
  return async testbed => {
    const sim = testbed({ brokers: 2, records: 10 })
    const { process } = await sim.start({}, quick)
    prepare(sim, process)
    const end = sim.stream(200)
    let firstEndedAt = 0
    for (const _ of range(3)) {
      await sleep(1000)
      sim.cluster.moveLeader(sim.partition(), 3 - sim.partition().leader)
      await sleep(firstEndedAt ? 3000 : 9000)
      firstEndedAt ||= sim.sent
    }
    end()
    await sleep(1000)
    sim.expect({ unhandled: 0, duplicates: 0, crashes: 0 })
    const waitMs = sim.longestWait(({ offset }) => offset >= firstEndedAt)
    sim.check('waitMs', waitMs, below(1000))
    sim.check('firstWaitMs', sim.longestWait(), below(2000))
  }
}
const losesEpochRequests = (loss: Loss) =>
  changesLeader((_, client) => (client.lossOf = api => (api === 'OffsetForLeaderEpoch' ? loss : undefined)))

/** Starts a service without autoCommit that commits each record. */
async function startCommitting(sim: Testbed) {
  const service = sim.service(quick)
  return service.start({ autoCommit: false, eachMessage: each => service.consumer.commitOffsets([after(each)]) })
}

/** Builds a test of a service that buffers records, clears its buffer at each rebalance, and never gets to commit. */
function buffersBeyondCommit(seeks: boolean): Script {
  return async testbed => {
    const sim = testbed({ partitions: 2, breaks, ...(seeks && { stockFails: true }) })
    const buffers = new Map<string, Set<string>>()
    const start = async () => {
      const service = sim.service(quick)
      buffers.set(service.name, new Set())
      service.on('REBALANCING', () => buffers.get(service.name)!.clear())
      const eachMessage = ({ partition, message }: EachMessagePayload) =>
        buffers.get(service.name)!.add(`${partition}@${message.offset}`)
      return service.start({ autoCommit: false, eachMessage })
    }
    for (const id of range(2)) sim.commit(id, 20)
    const { consumer } = await start()
    for (const id of seeks ? range(2) : []) consumer.seek(at(0, id))
    await sleep(2000)
    sim.fill(30)
    await sleep(2000)
    await start()
    await sleep(8000)
    sim.check('buffered', new Set([...buffers.values()].flatMap(buffer => [...buffer])).size, 60)
  }
}

/**
 * 1,000 records are handled. An unclean election cuts the log to 950, and 100 new records follow at once. The new
 * leader answers the first OffsetForLeaderEpoch requests with NOT_LEADER.
 */
const epochErrorAfterElection: Script = async testbed => {
  const sim = testbed({ brokers: 3, breaks, stockFails: true })
  const { cluster } = sim
  cluster.moveLeader(sim.partition(), 2)
  sim.commit(0, 0)
  sim.fill(10, { batches: 100, size: 10 })
  await sleep(500)
  const newRecords = new Set<string>()
  let oldRecords = 0
  const eachMessage: RunOptions['eachMessage'] = ({ message: { offset, value } }) =>
    value!.length === 1 ? newRecords.add(offset) : oldRecords++
  const service = await sim.start({ eachMessage }, { ...quick, fromBeginning: false })
  await sleep(5000)
  cluster.distortEpochEnd = { error: errors.notLeader, epoch: -1, end: -1 }
  service.atNext('OffsetForLeaderEpoch', () => sleep(100).then(() => (cluster.distortEpochEnd = {})))
  cluster.stop(2, { failOverMs: 100 })
  cluster.truncate(sim.partition(), 950, 1)
  sim.fill(10, { batches: 10 })
  await sleep(40_000)
  sim.check('skipped', 100 - newRecords.size, 0)
  sim.check('repeated', oldRecords - 1000, 0)
  sim.check('hasWarned', service.hasLogged(/feature-unavailable/), false)
}

/** Three clean changes of leader, at brokers that answer each OffsetForLeaderEpoch with NOT_LEADER. */
const lastingEpochError: Script = async testbed => {
  const sim = testbed({ brokers: 2, records: 10 })
  const service = await sim.start({}, quick)
  sim.cluster.distortEpochEnd = { error: errors.notLeader, epoch: -1, end: -1 }
  const end = sim.stream(200)
  for (const _ of range(3)) {
    await sleep(1000)
    sim.cluster.moveLeader(sim.partition(), 3 - sim.partition().leader)
    await sleep(15_000)
  }
  end()
  await sleep(1000)
  sim.expect({ unhandled: 0, duplicates: 0, crashes: 0 })
  sim.check('waitMs', sim.longestWait(), below(5000))
  const warnings = service.lines.filter(({ event }) => event === 'feature-unavailable')
  sim.check('warnings', warnings.length, ours => ours === 1)
}

export default {
  'prefetched records hide no new ones after an unclean election': losesTail({}),
  'prefetched records hide no new ones if the log stays short for a while': losesTail({ regrowsMs: 2000 }),
  'prefetched records hide no new ones if the former leader is down': losesTail({ isLeaderDown: true }),
  'a full buffer hides no new records after an unclean election': losesTail({ batches: 5 }),
  'a full buffer hides no new records from eachBatch': losesTail({ batches: 5, eachBatch: true, isLeaderDown: true }),
  'records that replace handled ones are read': losesTail({ isWaiting: false }),
  'records that replace handled ones are read without fromBeginning': losesTail({
    isWaiting: false,
    fromBeginning: false,
    isLeaderDown: true,
  }),

  'a log that loses its tail is read on from there': staysShort(false),
  'a log that loses its tail is not read again from its start with fromBeginning': staysShort(true),

  'a topic that is recreated unnoticed is read from its start with fromBeginning': async testbed => {
    const sim = testbed({ records: 20, breaks: { repeatedWithoutCause: 'new records have the epoch of old ones' } })
    await sim.start({}, quick)
    await sleep(3000)
    // The new log has the same leader and epoch as the old one.
    sim.cluster.truncate(sim.partition(), 0)
    sim.partition().epoch = 0
    sim.send(0, 5)
    await sleep(5000)
    sim.expect({ offsets: [...range(20), ...range(5)], committed: [5] })
  },

  'prefetched records do not outlive their leader at an old broker': losesTail({ isOldBroker: true }),

  'a clean change of leader repeats no record, and holds none up for long': async testbed => {
    const sim = testbed({ brokers: 2 })
    await sim.start({ eachMessage: () => sleep(20) }, quick)
    const end = sim.stream(100, 3)
    for (const _ of range(5))
      await sleep(5000).then(() => sim.cluster.moveLeader(sim.partition(), 3 - sim.partition().leader))
    end()
    await sleep(2000)
    sim.expect({ unhandled: 0, duplicates: 0 })
    sim.check('waitMs', sim.longestWait(), below(600))
  },

  'a broker that hangs up at OffsetForLeaderEpoch is read': losesEpochRequests({ what: 'request' }),
  'a broker that ignores OffsetForLeaderEpoch is read': losesEpochRequests({ what: 'request', silently: true }),
  'a broker that denies OffsetForLeaderEpoch is read': changesLeader(({ cluster }) => {
    cluster.distortEpochEnd = { error: errors.topicAuthorizationFailed, end: 0 }
  }),
  'a broker that knows no epoch in OffsetForLeaderEpoch repeats no record': changesLeader(({ cluster }) => {
    cluster.distortEpochEnd = { epoch: -1, end: 0 }
  }),
  'a new leader that withholds its high watermark is read': changesLeader(({ cluster }) => {
    cluster.distortLatest = { error: errors.leaderNotAvailable, offset: -1 }
  }),
  'a new leader whose high watermark lags repeats no record': changesLeader(({ cluster }) => {
    cluster.distortLatest = { offset: 5 }
  }),

  'a former leader that lags as a follower does not reset the position': async testbed => {
    const sim = testbed({ brokers: 2, stockFails: true })
    const service = await sim.start({}, quick)
    service.consumer.pause([{ topic }])
    await sleep(1000)
    sim.partition().lag = 5000
    sim.cluster.moveLeader(sim.partition(), 3 - sim.partition().leader)
    sim.send(0, 6)
    const lookups = service.sent('ListOffsets').length
    service.consumer.seek(at(5))
    service.consumer.resume([{ topic }])
    await sleep(8000)
    sim.check('hasAskedTheLeader', service.sent('ListOffsets').length > lookups, true)
    sim.expect({ offsets: [5] })
  },

  'buffered records that retention has deleted are still handled': async testbed => {
    const sim = testbed({ records: 10 })
    await sim.start({ eachMessage: () => sleep(500) }, quick)
    await sleep(1000)
    sim.partition().start = 20
    sim.fill(10, { batches: 2 })
    await sleep(15_000)
    sim.expect({ offsets: [...range(10), ...range(10, 20)] })
  },

  'a commit beyond the end of the log skips no record after a restart': async testbed => {
    const sim = testbed({ breaks })
    sim.commit(0, 20)
    const { consumer } = await startCommitting(sim)
    await sleep(3000)
    await consumer.disconnect()
    sim.send(0, 30)
    await startCommitting(sim)
    await sleep(3000)
    sim.expect({ offsets: range(30) })
  },
  'a commit beyond the end of the log skips no record after a move or a rewind': buffersBeyondCommit(false),
  'a commit beyond the end of the log skips no record after a seek and a rebalance': buffersBeyondCommit(true),

  'a commit of a transaction goes back to the truncation, and no further': async testbed => {
    const sim = testbed({ brokers: 2, breaks, stockFails: true })
    sim.fill(10, { batches: 2 })
    const service = sim.service({ ...quick, metadataMaxAge: 2000 })
    await service.start({
      autoCommit: false,
      eachMessage: each => service.transact({ topics: [{ topic, partitions: [after(each)] }] }),
    })
    await sleep(1000)
    service.consumer.pause([{ topic }])
    await sleep(1000)
    sim.cluster.truncate(sim.partition(), 10, 3 - sim.partition().leader)
    sim.send(0, 40)
    await sleep(5000)
    sim.expect({ committed: [10] })
  },

  'the commit that follows a truncation does not overwrite those of later transactions': withoutStock(async testbed => {
    const sim = testbed({ brokers: 2 })
    sim.fill(10, { batches: 2 })
    const service = sim.service(quick)
    await service.start({
      autoCommit: false,
      eachMessage: each => service.transact({ topics: [{ topic, partitions: [after(each)] }] }),
    })
    await sleep(2000)
    sim.cluster.refusals.commit = errors.loadInProgress
    sim.cluster.truncate(sim.partition(), 10, 3 - sim.partition().leader)
    sim.send(0, 40)
    await sleep(3000)
    sim.cluster.refusals.commit = 0
    await sleep(3000)
    sim.expect({ committed: [50] })
  }),

  'the commit of a paused partition follows a truncation': async testbed => {
    const sim = testbed({ brokers: 2, stockFails: true })
    sim.fill(10, { batches: 2 })
    const { consumer } = await sim.start({}, { ...quick, metadataMaxAge: 2000 })
    await sleep(1000)
    consumer.pause([{ topic }])
    await sleep(1000)
    sim.cluster.truncate(sim.partition(), 10, 3 - sim.partition().leader)
    sim.send(0, 40)
    await sleep(5000)
    sim.expect({ committed: [10] })
  },

  'OFFSET_OUT_OF_RANGE for an offset that is in the log is retried with a back-off': async testbed => {
    const sim = testbed({ records: 5 })
    sim.commit(0, 2)
    sim.cluster.refusals.fetch = errors.offsetOutOfRange
    const service = await sim.start({}, quick)
    await sleep(3000)
    sim.check('fetches', service.sent('Fetch').length, below(20))
    sim.cluster.refusals.fetch = 0
    await sleep(3000)
    sim.expect({ handled: (ours: number) => ours === 3 })
  },

  'OFFSET_OUT_OF_RANGE from a leader that does not know its offsets yet moves no position': async testbed => {
    const sim = testbed({ records: 5, stockFails: true })
    await sim.start({}, quick)
    await sleep(1000)
    sim.cluster.distortLatest = { offset: -1 }
    sim.cluster.refusals.fetch = errors.offsetOutOfRange
    await sleep(2000)
    sim.cluster.distortLatest = undefined
    sim.cluster.refusals.fetch = 0
    sim.send()
    await sleep(3000)
    sim.expect({ offsets: range(6), committed: [6] })
  },

  'a brief NOT_LEADER in OffsetForLeaderEpoch hides no records after an unclean election': epochErrorAfterElection,
  'a lasting NOT_LEADER in OffsetForLeaderEpoch is reported, and reading goes on': lastingEpochError,
} satisfies Scripts
