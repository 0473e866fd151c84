/** A pod that falls behind because of one busy partition, and the remedy that the manual gives for it. */
import { expect, test } from '@jest/globals'
import { GroupDriver } from '../../test/support/driver'
import { groupFlags, inspect, runCommand } from '../../test/support/inspect'
import { sharedKafka } from '../../test/support/shared-kafka'
import { now, until } from '../../test/support/wait'

// A third of the records go to one of 30 partitions. By count, its pod gets 7.8 records a second, and its handler takes
// at most 6.7, however fast the machine is. By weight it gets 5, which leaves 50 ms a record for a slow machine.
const [traffic, handlerDelayMs] = [14, 150]

async function mendByWeights(group: GroupDriver, topic: string) {
  const versioned = (version: string) => (group.options.assigner === 'sticky' ? {} : { version })
  const old = await Promise.all(['a', 'b', 'c'].map(name => group.addWith(name, { options: versioned('1') })))
  const { owners } = await group.settled()
  // The records from before the first assignment must not pass for the lag of a busy partition.
  const hasNoLag = () => now() - group.producer.ackedAt < 1000 && !group.backlog(now() - 2000)
  await until('that the pods have caught up', hasNoLag)

  group.producer.busy = { topic, partition: 0, every: 3 }
  const busy = `${topic}-0`
  const { load } = await inspect(group, '--load', '--seconds', '20')
  const lagOf = (name: string) => group.ledger.missing().filter(key => owners.get(key.split('@')[0]!) === name).length
  await until('that the pod of the busy partition falls behind', () => lagOf(owners.get(busy)!) > 25)
  expect(load).toMatchObject({ finding: 'weights', advice: { option: expect.stringContaining('{ 0: ') } })

  const options = { ...versioned('2'), weights: load!.advice!.weights }
  for (const pod of old) {
    const next = await group.addWith(`new-${pod.name}`, { options })
    await until(`that ${next.name} has joined`, () => next.joins.length > 0)
    await pod.terminate()
  }
  const after = await group.settled()
  // The busy partition is more than a third of the load, so its pod gets little else.
  expect([...after.owners.values()].filter(name => name === after.owners.get(busy)).length).toBeLessThan(4)
  expect(after.rebalance?.loadRatio).toBeLessThan(1.25)
  expect((await inspect(group)).group).toMatchObject({ weights: options.weights, verdict: { movesToBest: 0 } })
  await until('that the lag has ended', hasNoLag, { explain: () => group.describe() })
  await group.nothingLost()
}

test.concurrent.each(['sticky', 'cooperative-sticky'] as const)(
  'with %s, one rolling deploy of the weights that inspect prints ends the lag of a pod, and loses nothing',
  async assigner => {
    const topic = `weights-${assigner}`
    const pods = { assigner, defaultLoop: true, handOver: true, handlerDelayMs }
    const group = await GroupDriver.start(sharedKafka, {
      ...pods,
      topics: { [topic]: 30 },
      traffic,
      trafficEveryMs: 500,
    })
    await mendByWeights(group, topic).finally(() => group.close())
  },
  600_000,
)

async function watchGrownTopic(group: GroupDriver, topic: string) {
  await group.add('a', 'b')
  await group.settled()
  await group.grow(topic, 6)
  const { stdout } = await runCommand(['inspect', ...groupFlags(group), '--load', '--seconds', '2'])
  expect(stdout).toMatch(/^Lag +unknown in \d partitions/m)
  expect(stdout).toContain(`No advice yet: a topic has new partitions (${topic}-4, ${topic}-5)`)

  await group.member('b').stop()
  await group.settled()
  const { load } = await inspect(group, '--load', '--seconds', '2')
  expect(load!.added).toEqual([])
  expect(load!.finding).not.toBe('grown')
}

test.concurrent('after a topic has grown, inspect gives no advice until the group has noticed', async () => {
  const topic = 'weights-grown'
  // Only a rebalance makes this group notice.
  const consumer = { metadataMaxAge: 3_600_000 }
  const group = await GroupDriver.start(sharedKafka, { topics: { [topic]: 4 }, consumer })
  await watchGrownTopic(group, topic).finally(() => group.close())
}, 120_000)
