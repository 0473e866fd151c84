import { expect, jest, test } from '@jest/globals'
import { Callbacks } from './callbacks'
import { ReportedGroup } from './testing/reported-group'

test('a callback that times out and then throws is counted once', async () => {
  const callbackFailed = jest.fn()
  const metrics = { rebalanced() {}, ended() {}, stormed() {}, callbackFailed }
  const late = () => new Promise<void>((_, reject) => setTimeout(reject, 30, new Error('late')))
  const { reporter, lines } = new ReportedGroup('sticky', { metrics })
  const callbacks = new Callbacks(reporter)
  callbacks.configure({ onPartitionsRevoked: late })
  const partitions = [{ topic: 'orders', partitions: [0] }]
  await callbacks.partitions('onPartitionsRevoked', 5, () => ({ memberId: 'a', generation: 1, partitions }))
  await new Promise(resolve => setTimeout(resolve, 60))
  expect(lines.map(({ message }) => message)).toEqual([
    'onPartitionsRevoked did not finish within 5 ms; the group continues',
    'onPartitionsRevoked threw Error: late',
  ])
  expect(callbackFailed).toHaveBeenCalledTimes(1)
})
