import { expect, test } from '@jest/globals'
import { yieldToEventLoop } from '../timing'
import { Ownership } from './ownership'
import { Partitions } from './partitions'

test('a partition is held until a commit that onPartitionsRevoked did not await is acknowledged', async () => {
  const partitions = new Partitions()
  partitions.assign([{ topic: 't', partitions: [0] }], 1)
  let acknowledge = () => {}
  let commit = Promise.resolve()
  const callService = async () => {
    commit = new Promise(resolve => (acknowledge = resolve))
  }
  const membership = {
    isActive: true,
    config: {},
    group: { partitions, subscription: { coPartitioned: [] }, coordinator: {}, reporter: { callService } },
  }
  const consumer = { isBusy: () => false, flush: () => commit, phasesChanged() {} }
  const parts = [membership, consumer, { releasing() {} }] as unknown as ConstructorParameters<typeof Ownership>
  void new Ownership(...parts).beforeJoin(false)
  await yieldToEventLoop()
  expect(partitions.held).toHaveLength(1)
  acknowledge()
  await yieldToEventLoop()
  expect(partitions.held).toEqual([])
})
