/** Handlers that ask for the same records again, and what that costs the broker. */
import type { Consumer, ConsumerRunConfig } from 'kafkajs'
import { now, sleep } from '../../test/support/wait'
import type { Figures } from './rows'

const delayMs = 10_000

export const habits = {
  unresolved: { seconds: 10, run: (): ConsumerRunConfig => ({ eachBatchAutoResolve: false, async eachBatch() {} }) },
  /** A record's value is the time of its sending. */
  'delay topic': {
    seconds: 25,
    run: (consumer: Consumer): ConsumerRunConfig => ({
      async eachMessage({ topic, partition, message, pause }) {
        const dueInMs = Number(message.value) + delayMs - now()
        if (dueInMs <= 0) return
        setTimeout(pause(), dueInMs)
        consumer.seek({ topic, partition, offset: message.offset })
      },
    }),
  },
}

export async function countFetches(consumer: Consumer, habit: keyof typeof habits): Promise<Figures> {
  const figures = { fetches: 0, fetchedMegabytes: 0 }
  consumer.on(consumer.events.REQUEST, ({ payload: { apiName, size } }) => {
    if (apiName !== 'Fetch') return
    figures.fetches++
    figures.fetchedMegabytes += size / 1e6
  })
  await sleep(1000 * habits[habit].seconds)
  return figures
}
