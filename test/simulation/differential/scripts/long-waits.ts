// The log line `records-wait` with each of its causes, and the wait after the position or the log has changed.
import type { RunOptions, Service } from '../../driver/service'
import { at, below, fail, sleep, topic } from '../helpers'
import { startPod } from '../pods'
import { type Scripts, withoutStock } from '../script'
import { minutes } from '../shop'
import { judgedByDatabase } from '../stores'
import type { Testbed } from '../testbed'
import { about, waitOf } from './waiting-records'

const minute = 60_000
const linesOf = ({ lines }: Service) => lines.filter(({ event }) => event === 'records-wait')
const pause = ({ consumer }: Service) => consumer.pause([{ topic }])
const openTransaction = (sim: Testbed) => sim.send(0, 1, { producer: 7 })

type Run = RunOptions | ((pod: Service) => RunOptions)

/** A record comes each second, and none is handled in time. The pod must log that once, after 15 minutes. */
const logs = (cause: string, text: RegExp, run: Run, block?: (sim: Testbed, pod: Service) => unknown) =>
  withoutStock(async testbed => {
    const sim = testbed({ breaks: judgedByDatabase })
    const pod = await startPod(sim, run, { fromBeginning: true, retry: { retries: 1000 } })
    await sleep(10_000).then(() => block?.(sim, pod))
    sim.stream(1000)
    await minutes(14.9)
    sim.check('lines at first', linesOf(pod).length, 0)
    await minutes(3)
    const lines = linesOf(pod).map(line => [line.cause, text.test(line.message) || line.message])
    sim.check('lines', lines, [[cause, true]])
  })

/** A pod is paused for ten minutes, in which a record comes each second. */
async function pausedPod(sim: Testbed) {
  const pod = await startPod(sim, {}, { fromBeginning: true })
  await sleep(10_000).then(() => pause(pod))
  const end = sim.stream(1000)
  await minutes(10).then(end)
  return pod
}

export default {
  'wait: the log says since when a partition is paused': withoutStock(async testbed => {
    const sim = testbed({ partitions: 2 })
    const pod = await startPod(sim)
    await minutes(1).then(() => pause(pod))
    const pausedAt = Date.now()
    await minutes(5).then(() => sim.fill(1))
    await minutes(16)
    const pattern = /^Records have waited for up to 15 minutes in orders-\d, orders-\d\. .* paused since (\S+Z)\./
    sim.check('lines', linesOf(pod).length, 1)
    sim.check('error in ms', Math.abs(Date.parse(pattern.exec(linesOf(pod)[0]!.message)![1]!) - pausedAt), below(6000))
  }),
  'wait: the log names an open transaction': logs('transaction', /beyond an open transaction/, {}, openTransaction),
  'wait: the log names an eachBatch that resolves nothing': logs('unresolved', /does not resolve it/, {
    eachBatch: () => sleep(1000),
    eachBatchAutoResolve: false,
  }),
  'wait: the log names an eachMessage that seeks to its record': logs('unresolved', /seeks back/, pod => ({
    eachMessage: ({ message }) => sleep(1000).then(() => pod.consumer.seek(at(message.offset))),
  })),
  'wait: the log names a stall': logs('stalled', /orders-0 has not been read .* its handler fails: .*ECONNREFUSED/, {
    eachMessage: () => fail('ECONNREFUSED'),
  }),
  'wait: the log says that a consumer is simply behind': logs('behind', /handles records, but is behind/, {
    eachMessage: () => sleep(20_000),
  }),

  'wait: a delay topic is logged once an hour, and hides no other topic': withoutStock(async testbed => {
    const sim = testbed({ partitions: 3, breaks: judgedByDatabase })
    sim.createTopic('refunds', 1)
    const pod = await startPod(sim, pod => ({
      async eachMessage({ partition, message, pause }) {
        const earlyMs = Number(message.timestamp) + 30 * minute - Date.now()
        if (earlyMs <= 0) return
        pod.consumer.seek(at(message.offset, partition))
        setTimeout(pause(), earlyMs)
      },
    }))
    pod.consumer.pause([{ topic: 'refunds' }])
    setInterval(() => sim.send(Math.floor(sim.now / 20_000) % 3), 20_000)
    await minutes(10).then(() => sim.cluster.produce('refunds', 0, 1))
    await minutes(100)
    const topics = linesOf(pod).map(line => line.topic)
    sim.check('topics', topics, [topic, 'refunds', topic, 'refunds'])
  }),

  'wait: it grows for a paused partition behind an open transaction': withoutStock(async testbed => {
    const sim = testbed()
    openTransaction(sim)
    const pod = await pausedPod(sim)
    sim.check('lag', pod.status!.lag[topic]![0], 0)
    sim.check('wait', waitOf(pod), about(10 * minute))
    pod.consumer.resume([{ topic }])
    await minutes(1)
    sim.check('wait after resume()', waitOf(pod), about(11 * minute))
    sim.send(0, 1, { producer: 7, marker: 'abort' })
    await sleep(6000)
    sim.check('wait afterwards', waitOf(pod), 0)
  }),

  'wait: it follows seeks': withoutStock(async testbed => {
    const sim = testbed({ breaks: judgedByDatabase })
    const pod = await pausedPod(sim)
    const waitAfterSeek = (offset: number) => {
      pod.consumer.seek(at(offset))
      return sleep(20_000).then(() => waitOf(pod))
    }
    sim.check('forwards', await waitAfterSeek(300), about(5 * minute + 20_000))
    sim.check('to the end', await waitAfterSeek(sim.sent), 0)
    sim.check('back', await waitAfterSeek(0), ms => ms > 0 && ms <= 20_000)
  }),

  'wait: it goes on while the end of the log cannot be looked up': withoutStock(async testbed => {
    const sim = testbed({ brokers: 2 })
    const pod = await pausedPod(sim)
    sim.cluster.distortLatest = { offset: -1 }
    await minutes(2)
    sim.check('lag', String(pod.status!.lag[topic]![0]), 'null')
    sim.check('wait', waitOf(pod), about(12 * minute))
  }),

  'wait: a truncation takes only the lost records out of it': withoutStock(async testbed => {
    const sim = testbed({ brokers: 3, breaks: judgedByDatabase })
    const pod = await pausedPod(sim)
    sim.cluster.truncate(sim.partition(), 300)
    await minutes(1)
    sim.check('with records left', waitOf(pod), about(11 * minute))
    sim.cluster.truncate(sim.partition(), 0)
    await minutes(1)
    sim.check('without', waitOf(pod), 0)
  }),

  'wait: it begins anew for a paused topic that is created again': withoutStock(async testbed => {
    const sim = testbed({ brokers: 3, records: 1000, breaks: judgedByDatabase })
    const pod = await pausedPod(sim)
    sim.recorder.add({ type: 'deleted', topic })
    sim.cluster.deleteTopic(topic)
    sim.createTopic(topic, 1)
    await sleep(20_000).then(() => sim.send(0, 5))
    await minutes(5)
    sim.check('wait', waitOf(pod), about(5 * minute))
  }),
} satisfies Scripts
