// Handlers that ask for the same records again and again, which must cost the brokers no more than with stock kafkajs.
import type { RunOptions, Service } from '../../driver/service'
import { at, atMost, below, sleep } from '../helpers'
import { startPod } from '../pods'
import type { Script, Scripts } from '../script'

const returnsUnresolved: Script = async testbed => {
  const sim = testbed({ partitions: 6, records: 10, latency: 0.5 })
  const pod = await startPod(sim, { eachBatchAutoResolve: false, eachBatch() {} }, { fromBeginning: true })
  await sleep(10_000)
  sim.check('fetches', pod.sent('Fetch').length, atMost(0.5))
}

const delayMs = 10_000

/** The handler pauses and seeks back at each record that is not due yet. It decrypts the values in place. */
const delayTopic: Script = async testbed => {
  const sim = testbed()
  const fetched = sim.countFetchedBytes()
  const [values, lateMs] = [new Set<string>(), [] as number[]]
  const run = ({ consumer }: Service): RunOptions => ({
    eachMessage({ message, pause }) {
      values.add(String(message.value))
      message.value!.fill('!')
      const dueInMs = Number(message.timestamp) + delayMs - Date.now()
      if (dueInMs <= 0) return lateMs.push(-dueInMs)
      consumer.seek(at(message.offset))
      return setTimeout(pause(), dueInMs)
    },
  })
  await startPod(sim, run, { fromBeginning: true })
  await sleep(25_000).then(sim.stream(33, 1, 1000))
  await sleep(delayMs + 10_000)
  sim.check('fetchedKb', fetched.bytes >> 10, atMost(1))
  sim.check('latestMs', Math.max(...lateMs), below(250))
  sim.check('due', lateMs.length, sim.sent)
  sim.check('values', values.size, 1)
}

export default {
  'refetches: eachBatch returns every batch unresolved': returnsUnresolved,
  'refetches: a delay topic pauses and seeks back': delayTopic,
} satisfies Scripts
