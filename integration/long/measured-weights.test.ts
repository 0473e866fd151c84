/** Three pods with `weights: 'measured'`, one of which has two tenants whose records are slow. */
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from '@jest/globals'
import { cooperativeStickyAssignor } from '../../src'
import { clientOf, stableOwners } from '../../test/support/broker-view'
import { connectAdmin, sharedKafka } from '../../test/support/shared-kafka'
import { createTopics } from '../../test/support/topics'
import { until } from '../../test/support/wait'

const topic = 'measured-weights'
const partitions = Array.from({ length: 12 }, (_, id) => id)
// With a record each 500 ms, a slow tenant needs half of a pod, and another partition a tenth.
const [everyMs, ordinaryMs, slowMs] = [500, 50, 250]
const minutes = (count: number) => ({ timeoutMs: count * 60_000, everyMs: 1000 })

test('they end their lag without a deploy, and again after the tenants have moved', async () => {
  const admin = await connectAdmin()
  await createTopics(admin, { [topic]: partitions.length })
  const kafka = clientOf(sharedKafka)
  const producer = kafka.producer()
  const handled: string[] = []
  let slow: number[] = []
  let sent = 0
  const lagMs = () => Math.max(...partitions.map(id => sent - countOf(id))) * everyMs
  const countOf = (id: number) => handled.filter(name => name.startsWith(`${id}@`)).length

  const pods = [0, 1, 2].map(() => {
    const assignor = cooperativeStickyAssignor({ weights: 'measured' })
    const consumer = kafka.consumer({ groupId: topic, partitionAssigners: [assignor] })
    const owned = () => assignor.status().assigned[topic] ?? []
    return { assignor, consumer, owned }
  })
  let isSending = true
  async function send() {
    for (const start = Date.now(); isSending; sent++) {
      const messages = partitions.map(partition => ({
        partition,
        value: String(slow.includes(partition) ? slowMs : ordinaryMs),
      }))
      await producer.send({ topic, messages })
      await sleep(Math.max(0, start + (sent + 1) * everyMs - Date.now()))
    }
  }
  const slowDownFullestPod = () => {
    const fullest = pods.toSorted((a, b) => b.owned().length - a.owned().length)[0]!
    slow = fullest.owned().slice(-2)
    return fullest
  }

  try {
    await producer.connect()
    for (const { consumer } of pods) {
      // Timers fire late on a busy machine. The next record makes up for that, or the pods would have more load.
      let lateMs = 0
      await consumer.subscribe({ topic, fromBeginning: true })
      await consumer.run({
        async eachMessage({ partition, message }) {
          const endsAt = Date.now() + Number(message.value) - lateMs
          await sleep(Math.max(0, endsAt - Date.now()))
          lateMs = Date.now() - endsAt
          handled.push(`${partition}@${message.offset}`)
        },
      })
    }
    await stableOwners(admin, topic, pods.length, [topic])
    const sending = send()
    for (const _ of ['at first', 'after the move']) {
      const pod = slowDownFullestPod()
      await until(
        'that a pod falls behind',
        () => lagMs() > 20_000 && pod.assignor.status().busyShare > 0.8,
        minutes(5),
      )
      // It can take two rounds, five minutes apart, and then the backlog has to be worked off: 11 minutes at best.
      await until('that the lag has ended', () => lagMs() < 3000, minutes(15))
      expect(pods.map(({ owned }) => owned().filter(id => slow.includes(id)).length).sort()).toEqual([0, 1, 1])
    }
    isSending = false
    await sending
    await until('that all records are handled', () => lagMs() <= 0)
    const all = partitions.flatMap(id => Array.from({ length: sent }, (_, offset) => `${id}@${offset}`))
    expect(handled.sort()).toEqual(all.sort())
  } finally {
    isSending = false
    await Promise.all([producer, ...pods.map(({ consumer }) => consumer)].map(client => client.disconnect()))
  }
}, 2_460_000)
