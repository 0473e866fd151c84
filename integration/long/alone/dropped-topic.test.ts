import { expect, test } from '@jest/globals'
import { startGroup } from '../../../test/support/shared-kafka'
import { until } from '../../../test/support/wait'

test('in a deploy that drops a topic, only the last old pod waits until its timeout', async () => {
  const topics = { 'still-read-1': 12, 'still-read-2': 12, dropped: 12 }
  const group = await startGroup({ topics, traffic: 72, loadMs: 100, options: { version: '1' } })
  const olds = await group.add('old-0', 'old-1', 'old-2', 'old-3')
  await group.settled()
  await group.balanced()

  const results = []
  for (const [i, old] of olds.entries()) {
    const next = await group.addWith(`new-${i}`, {
      topics: ['still-read-1', 'still-read-2'],
      options: { version: '2' },
    })
    await until(`that ${next.name} has joined`, () => next.joins.length > 0)
    results.push(await old.call('handOver', {}))
    if (old === olds.at(-1)) {
      // Nobody will read the dropped topic after this pod, which has to read it to the end.
      await group.producer.setPartitions('dropped', 0)
      await until('that it is drained', () => !group.ledger.missing().some(key => key.startsWith('dropped-')))
    }
    await old.terminate()
    await group.settled()
  }

  expect(results.map(({ outcome }) => outcome)).toEqual(['complete', 'complete', 'complete', 'timeout'])
  expect(results.flatMap(({ remaining }) => Object.keys(remaining))).toEqual(['dropped'])
  await group.caughtUp(500)
  await group.everyRecordOnce()
  expect(group.members.flatMap(({ crashes }) => crashes)).toEqual([])
})
