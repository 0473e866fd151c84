/** The child process that `npm run bench:consumer` measures. It runs one consumer, configured by a row of rows.ts. */
import type { Consumer, ConsumerRunConfig, KafkaMessage } from 'kafkajs'
import { percentile } from '../../test/support/figures'
import { now, sleep } from '../../test/support/wait'
import { consumerOf, cpuSeconds, peakMegabytes, serve, type Target } from '../live/measured'
import { type Figures, idle, type Row, steady } from './rows'

let consumer: Consumer
let finish: (figures: Figures) => void
const figures = new Promise<Figures>(resolve => (finish = resolve))

function handlerFor({ delay, load }: Row) {
  // The consumer is measured for `records` records after the first `warmUp`.
  const records = typeof load === 'string' ? steady.perSecond * steady.seconds : load.records
  const warmUp = load === 'steady' ? steady.perSecond * steady.warmUpSeconds : 0
  const snapshot = () => ({ ms: now(), cpu: cpuSeconds() })
  const waits: number[] = []
  let start = snapshot()
  let handled = -warmUp
  let calls = 0
  return async (partition: number, messages: KafkaMessage[]) => {
    if (handled >= records) return
    const isSlow = delay && (delay.partition ?? partition) === partition
    if (handled < 0) start = snapshot()
    else if (load === 'steady' && !isSlow) for (const { value } of messages) waits.push(now() - Number(value))
    if (isSlow && ++calls % delay.everyCalls === 0) await sleep(delay.ms)
    handled += messages.length
    if (handled < records) return
    finish({
      ms: now() - start.ms,
      recordsPerSecond: (handled * 1000) / (now() - start.ms),
      cpuPerRecord: ((cpuSeconds() - start.cpu) * 1e6) / handled,
      p99Wait: percentile(waits, 0.99),
      peakMemory: peakMegabytes(),
    })
  }
}

const commands = {
  async start({ topic, row, ...target }: Target & { topic: string; row: Row }) {
    consumer = consumerOf(target, row.consumer)
    consumer.on(consumer.events.CRASH, ({ payload }) => console.error(`${target.contender} crashed: ${payload.error}`))
    if (row.hasListener) consumer.on(consumer.events.GROUP_JOIN, () => {})
    await consumer.connect()
    await consumer.subscribe({ topic, fromBeginning: true })
    const handle = handlerFor(row)
    const handler: ConsumerRunConfig = row.eachBatch
      ? { eachBatch: ({ batch }) => handle(batch.partition, batch.messages) }
      : { eachMessage: ({ partition, message }) => handle(partition, [message]) }
    await consumer.run({ ...row.run, ...handler })
  },
  figures: () => figures,
  async countRequests(): Promise<Figures> {
    let requests = 0
    await sleep(idle.warmUpSeconds * 1000)
    consumer.on(consumer.events.REQUEST, () => requests++)
    await sleep(idle.seconds * 1000)
    return { requestsPerMinute: (requests * 60) / idle.seconds }
  },
}
export type ServiceCommands = typeof commands
serve(commands)
