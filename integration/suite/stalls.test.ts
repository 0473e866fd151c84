/** Tests `status().stalledMs` with a handler that throws. The simulation's scripts/alerts.ts has the long cases. */
import { expect, test } from '@jest/globals'
import { cooperativeStickyAssignor } from '../../src'
import { minStallMs } from '../../src/loop/health/stalls'
import { clientOf } from '../../test/support/broker-view'
import { sharedAdmin, sharedKafka } from '../../test/support/shared-kafka'
import { createTopics } from '../../test/support/topics'
import { sleep, until } from '../../test/support/wait'

test('a short failure in a backlog raises no stall, and a lasting failure does', async () => {
  const topic = 'short-failure'
  const partitions = [0, 1, 2]
  await createTopics(sharedAdmin, { [topic]: partitions.length })
  const kafka = clientOf(sharedKafka)
  const assignor = cooperativeStickyAssignor()
  const [producer, consumer] = [kafka.producer(), kafka.consumer({ groupId: topic, partitionAssigners: [assignor] })]
  const send = (value: string) =>
    producer.send({ topic, messages: partitions.map(partition => ({ partition, value })) })
  const failures = partitions.map(() => 0)
  const stalls: string[] = []
  let finished = 0
  try {
    await Promise.all([producer.connect(), consumer.connect()])
    await consumer.subscribe({ topic, fromBeginning: true })
    await consumer.run({
      async eachMessage({ partition, message, heartbeat }) {
        // The database is down until every partition has failed twice.
        if (Math.min(...failures) < 2 || String(message.value) === 'bad') {
          failures[partition]!++
          throw { status: 'error', message: 'the database is down' }
        }
        // The three jobs together take longer than the shortest stall that is reported.
        for (let step = 0; step < 25; step++) {
          await sleep(minStallMs / 50).then(heartbeat)
          const { stalledMs, reason } = assignor.status()
          if (stalledMs > 0) stalls.push(reason)
        }
        finished++
      },
    })
    await send('good')
    await until('that the backlog is handled', () => finished === partitions.length)
    expect(stalls).toEqual([])

    await send('bad')
    await until('a stall', () => assignor.status().stalledMs > 0)
    expect(assignor.status().reason).toMatch(/its handler fails: the database is down$/)
  } finally {
    await Promise.all([producer.disconnect(), consumer.disconnect()])
  }
})
