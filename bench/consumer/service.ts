/** The child process that `npm run bench:consumer` measures. It runs one consumer, configured by a row of rows.ts. */
import type { ConsumerRunConfig, KafkaMessage } from 'kafkajs'
import { percentile } from '../../test/support/figures'
import { now, sleep } from '../../test/support/wait'
import { consumerOf, cpuSeconds, peakMegabytes, serve, type Target } from '../live/measured'
import type { Figures, Row } from './rows'

interface Job extends Target {
  topic: string
  row: Row
  /** The consumer is measured for `records` records after the first `warmUp`. */
  records: number
  warmUp: number
}

let finish: (figures: Figures) => void
const figures = new Promise<Figures>(resolve => (finish = resolve))

function handlerFor({ row: { delay, load }, records, warmUp }: Job) {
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
  async start(job: Job) {
    const { contender, topic, row } = job
    const consumer = consumerOf(job, row.consumer)
    consumer.on(consumer.events.CRASH, ({ payload }) => console.error(`${contender} crashed: ${payload.error}`))
    if (row.hasListener) consumer.on(consumer.events.GROUP_JOIN, () => {})
    await consumer.connect()
    await consumer.subscribe({ topic, fromBeginning: true })
    const handle = handlerFor(job)
    const handler: ConsumerRunConfig = row.eachBatch
      ? { eachBatch: ({ batch }) => handle(batch.partition, batch.messages) }
      : { eachMessage: ({ partition, message }) => handle(partition, [message]) }
    await consumer.run({ ...row.run, ...handler })
  },
  figures: () => figures,
}
export type ServiceCommands = typeof commands
serve(commands)
