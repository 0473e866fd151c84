// Known costs of the package's loop. Each script holds one to its ceiling in `allowed.ts`.
import type { RunOptions, Service } from '../../driver/service'
import { costs } from '../allowed'
import { countFetchedBytes } from '../fetched-bytes'
import { at, atLeast, atMost, fail, sleep, sum } from '../helpers'
import { startPod, stop } from '../pods'
import type { Script, Scripts } from '../script'
import { rowsOf, withDatabase } from '../stores'
import type { Testbed } from '../testbed'

/** Each record waits for 30 s, by a pause and a seek. A batch has the 400 records that arrive in that time. */
const delayTopic: Script = async testbed => {
  const sim = testbed({ partitions: 1 })
  const fetched = countFetchedBytes(sim)
  const run = ({ consumer }: Service): RunOptions => ({
    eachBatchAutoResolve: false,
    eachBatch({ batch, resolveOffset, pause }) {
      for (const { offset, timestamp } of batch.messages) {
        const dueInMs = Number(timestamp) + 30_000 - Date.now()
        if (dueInMs > 0) {
          consumer.seek(at(offset, batch.partition))
          return setTimeout(pause(), dueInMs)
        }
        resolveOffset(offset)
      }
    },
  })
  await startPod(sim, run, { fromBeginning: true })
  const end = sim.stream(500, 7, 100)
  await sleep(120_000).then(end)
  await sim.until(() => sim.committed[0] === sim.sent)
  sim.check('fetchedBytes', fetched.bytes, atMost(costs.delayTopicBytes))
}

/** Each partition is paused while its queue is worked off. The others' backlogs take the room of its next records. */
const pausedQueues: Script = async testbed => {
  const sim = testbed({ partitions: 24 })
  const fetched = countFetchedBytes(sim)
  sim.fill(20, { batches: 15, size: 500 })
  const run = ({ consumer }: Service): RunOptions => ({
    autoCommit: false,
    eachBatch({ batch, pause }) {
      const resume = pause()
      void sleep(batch.messages.length * (batch.partition % 2 ? 100 : 5))
        .then(() => consumer.commitOffsets([at(Number(batch.lastOffset()) + 1, batch.partition)]))
        .then(resume)
    },
  })
  await startPod(sim, run, { fromBeginning: true, maxBytesPerPartition: 32_768, maxBytes: 100_000 })
  await sim.until(() => sum(sim.committed) === sim.sent, 300_000)
  sim.check('fetchedBytes', fetched.bytes, atMost(costs.pausedQueueBytes))
}

/** Starts a service that gives up on a record at its third failure. Returns the records that it has given up. */
async function deadLetters(sim: Testbed, fails: (partition: number, offset: number) => boolean) {
  const [failures, givenUp] = [new Map<string, number>(), [] as string[]]
  const run: RunOptions = {
    eachMessage({ partition, message }) {
      if (!fails(partition, Number(message.offset))) return
      const key = `${partition}@${message.offset}`
      failures.set(key, (failures.get(key) ?? 0) + 1)
      return failures.get(key)! < 3 ? fail('it cannot be stored') : givenUp.push(key)
    },
  }
  await startPod(sim, run, { fromBeginning: true })
  return givenUp
}

const invalidRecords: Script = async testbed => {
  const sim = testbed()
  sim.send(0, 21)
  await deadLetters(sim, (_, offset) => offset < 20)
  sim.check('passedAfterMs', await sim.until(() => sim.committed[0] === 21, 400_000), ms => ms <= costs.deadLettersMs)
}

/** What that pace is for: the database of one partition is away for a minute, and its records are good. */
const shardIsDown: Script = async testbed => {
  const sim = testbed({ partitions: 3 })
  let isDown = true
  sim.send(0, 200)
  const traffic = setInterval(() => sim.send(1), 100)
  const givenUp = await deadLetters(sim, partition => isDown && partition === 0)
  await sleep(60_000).then(() => (isDown = false))
  clearInterval(traffic)
  await sim.until(() => sim.committed[0] === 200)
  sim.check('givenUp', givenUp.length, (ours, stock) => ours <= Math.min(stock, 6))
}

/** A timer commits each second, and each fifth commit takes 2 s. */
const slowCommits =
  (heartbeatInterval: number, share: number): Script =>
  async testbed => {
    const sim = testbed({ partitions: 1, breaks: { foreignCommit: 'a timer commits' } })
    sim.fill(100, { batches: 200 })
    let [handled, commits] = [0, 0]
    const run = (pod: Service): RunOptions => {
      // A broker answers the requests of a connection in order, so a heartbeat waits behind the commit.
      let busyUntil = 0
      pod.onRequest = (api, link) => {
        if (api === 'OffsetCommit' && ++commits % 5 === 0) busyUntil = sim.now + 2000
        if (api !== 'Fetch' && sim.now < busyUntil) sim.delayResponse(link, busyUntil - sim.now)
      }
      const commit = () => handled > 0 && pod.consumer.commitOffsets([at(handled)])
      pod.process.run(async () => {
        while (await sleep(1000).then(() => true)) await commit()
      })
      return { autoCommit: false, eachMessage: () => sleep(10).then(() => handled++) }
    }
    await startPod(sim, run, { fromBeginning: true, heartbeatInterval, sessionTimeout: 45_000 })
    await sleep(120_000)
    sim.check('handled', handled, atLeast(share))
  }

/** Two bulk writes run at once, and each resolves only its last record. The pod stops in its fourth batch of 100. */
const sparsePool: Script = async testbed => {
  const { sim, database } = withDatabase(testbed, {})
  sim.fill(100, { batches: 6, size: 100 })
  const run: RunOptions = {
    eachBatchAutoResolve: false,
    async eachBatch(payload) {
      const rows = rowsOf(payload)
      async function write(from: number, ms: number) {
        const chunk = rows.slice(from, from + 10)
        await sleep(ms).then(() => database.write(...chunk))
        payload.resolveOffset(String(chunk.at(-1)!.offset))
      }
      for (let i = 0; i < rows.length && payload.isRunning(); i += 20) {
        await Promise.all([write(i, 1000), write(i + 10, 500)])
        payload.resolveOffset(String(rows[i + 19]!.offset))
      }
    },
  }
  const start = () => startPod(sim, run, { fromBeginning: true, maxBytesPerPartition: 1 })
  const old = await start()
  await sim.until(() => database.rows.length >= 360)
  await stop(old).then(start)
  await sim.until(() => sim.committed[0] === sim.sent)
  sim.check('lost', database.lost, 0)
  sim.check('repeated', database.repeated, atMost(1, 100 * costs.poolBatches))
}

export default {
  'costs: a stop repeats the batch of a pool that does not resolve each record': sparsePool,
  'costs: a delay topic with eachBatch is fetched again more often': delayTopic,
  'costs: so is a partition that is paused for its queue': pausedQueues,
  'costs: twenty invalid records in a row pass slowly': invalidRecords,
  'costs: that pace gives up no more good records than stock when one shard is down': shardIsDown,
  'costs: handlers wait for the slow commits of a timer': slowCommits(3000, costs.slowCommitsShare),
  'costs: with rare heartbeats, stock waits for those less often': slowCommits(15_000, costs.slowCommitsShareAt15s),
} satisfies Scripts
