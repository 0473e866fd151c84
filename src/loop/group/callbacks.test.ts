import { expect, jest, test } from '@jest/globals'
import { onRebalanceMs } from '../../report/service-calls'
import { fakeGroup, t } from './testing/fake-group'
import { after, never, pass, timed } from './testing/fake-timers'

test('a callback that times out and then throws is counted once', async () => {
  const callbackFailed = jest.fn()
  const metrics = { rebalanced() {}, ended() {}, stormed() {}, callbackFailed }
  const late = () => new Promise<void>((_, reject) => setTimeout(reject, 30, new Error('late')))
  const { callbacks, lines } = fakeGroup({ metrics, onPartitionsRevoked: late })
  await timed(
    callbacks.partitions('onPartitionsRevoked', 5, () => ({ memberId: 'a', generation: 1, partitions: t(0) })),
  )
  await pass(60)
  expect(lines.map(({ message }) => message)).toEqual([
    'onPartitionsRevoked did not finish within 5 ms; the group continues',
    'onPartitionsRevoked threw Error: late',
  ])
  expect(callbackFailed).toHaveBeenCalledTimes(1)
})

test('partition callbacks run one after the other, and their time is reported once', async () => {
  const onPartitionsLost = jest.fn((_event: unknown) => after<void>(40))
  const { callbacks, lines } = fakeGroup({
    onPartitionsAssigned: () => after(10),
    onPartitionsRevoked: () => after(20),
    onPartitionsLost,
  })
  const change = { memberId: 'a', generation: 1 }
  void callbacks.assigned(1000, () => ({ ...change, partitions: t(0) }))
  for (const name of ['onPartitionsRevoked', 'onPartitionsLost'] as const)
    for (const partitions of [[], t(0)]) void callbacks.partitions(name, 1000, () => ({ ...change, partitions }))
  expect([await timed(callbacks.finished()), lines]).toEqual([[undefined, 70], []])
  expect(onPartitionsLost.mock.calls).toEqual([[{ ...change, groupId: 'orders-service', partitions: { t: [0] } }]])
  expect(callbacks.takeSpentMs()).toEqual({ revoke: 60, assign: 10 })
  expect(callbacks.takeSpentMs()).toEqual({ revoke: 0, assign: 0 })
})

test.each([
  [{}, []],
  [{ onRebalance: never }, [`onRebalance did not finish within ${onRebalanceMs} ms; the group continues`]],
])('onRebalance is optional, and is logged if it hangs (%#)', async (options, messages) => {
  const { reporter, lines } = fakeGroup(options)
  reporter.rebalanced({ before: [], assigned: [], plan: null } as never)
  await pass(onRebalanceMs)
  const fields = { event: 'callback-failed', callback: 'onRebalance' }
  expect(lines.filter(({ level }) => level === 'error')).toMatchObject(
    messages.map(message => ({ level: 'error', fields, message })),
  )
})
