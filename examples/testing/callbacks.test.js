// Calls the service's callbacks in each order in which a consumer can call them. It needs no broker.
const { createTotals } = require('./totals')

let saved, store, seek, service

beforeEach(() => {
  saved = {}
  store = {
    load: jest.fn(async partition => structuredClone(saved[partition])),
    save: jest.fn(async (partition, state) => (saved[partition] = { ...state })),
  }
  seek = jest.fn()
  service = createTotals({ store, seek })
})

const event = orders => ({ groupId: 'totals', memberId: 'a', generation: 1, partitions: { orders } })
const assigned = (...ids) => service.onPartitionsAssigned(event(ids))
const revoked = (...ids) => service.onPartitionsRevoked(event(ids))
const lost = (...ids) => service.onPartitionsLost(event(ids))
const handle = (partition, offset, amount) =>
  service.eachMessage({ partition, message: { offset: String(offset), value: JSON.stringify({ amount }) } })

/** Makes the next call of a mock wait, until the returned function is called. */
function hold(mock) {
  let release
  mock.mockReturnValueOnce(new Promise(resolve => (release = resolve)))
  return release
}

test('one partition is revoked, and the other stays', async () => {
  await assigned(0, 1)
  await handle(0, 0, 5)
  await handle(1, 0, 7)
  await revoked(0)
  expect(saved).toEqual({ 0: { total: 5, offset: 1 } })

  await handle(1, 1, 7)
  await revoked(1)
  expect(saved[1]).toEqual({ total: 14, offset: 2 })
})

test.each([
  ['revoked', revoked],
  ['lost', lost],
])('a partition is %s, and comes back after another pod has had it', async (_, leave) => {
  await assigned(0)
  await handle(0, 0, 5)
  await leave(0)
  saved[0] = { total: 30, offset: 6 }
  await assigned(0)
  expect(seek).toHaveBeenLastCalledWith({ topic: 'orders', partition: 0, offset: '6' })

  await handle(0, 6, 5)
  await revoked(0)
  expect(saved[0]).toEqual({ total: 35, offset: 7 })
})

test('a partition is lost, so another pod may own it already', async () => {
  await assigned(0)
  await handle(0, 0, 5)
  await lost(0)
  expect(store.save).not.toHaveBeenCalled()
})

test('an event names only another topic that the service reads', async () => {
  const other = { ...event(), partitions: { payments: [0] } }
  await assigned(0)
  await handle(0, 0, 5)
  await service.onPartitionsAssigned(other)
  await service.onPartitionsRevoked(other)
  await service.onPartitionsLost(other)
  await revoked(0)
  expect(saved).toEqual({ 0: { total: 5, offset: 1 } })
})

test('onPartitionsAssigned fails, and is retried with fewer partitions at a time', async () => {
  saved[0] = { total: 30, offset: 6 }
  store.load.mockRejectedValueOnce(new Error('the database is away'))
  await expect(assigned(0, 1)).rejects.toThrow()
  expect(seek).not.toHaveBeenCalled()

  await assigned(0)
  await assigned(1)
  expect(seek.mock.calls.map(([{ offset }]) => offset)).toEqual(['6', '0'])
})

test('onPartitionsAssigned fails, and the partition is revoked before the retry', async () => {
  store.load.mockRejectedValueOnce(new Error('the database is away'))
  await expect(assigned(0)).rejects.toThrow()
  await revoked(0)
  expect(store.save).not.toHaveBeenCalled()
})

// A consumer waits at most 15 s for a callback or for the handler of a lost partition. Then the next callback begins.

test.each([
  ['revoked', revoked],
  ['lost', lost],
])('a partition is %s while onPartitionsAssigned is still loading it', async (_, leave) => {
  const endLoad = hold(store.load)
  const loading = assigned(0)
  await leave(0)
  endLoad()
  await loading
  expect(store.save).not.toHaveBeenCalled()
})

test('a partition comes back while onPartitionsRevoked is still saving it', async () => {
  await assigned(0)
  const endSave = hold(store.save)
  const saving = revoked(0)
  await assigned(0)
  endSave()
  await saving

  await handle(0, 0, 5)
  await revoked(0)
  expect(saved[0]).toEqual({ total: 5, offset: 1 })
})

test('a partition is lost while its handler is still running', async () => {
  saved[0] = { total: 99, offset: 99 }
  await assigned(0)
  const endSave = hold(store.save)
  const handling = handle(0, 99, 1)
  await lost(0)
  endSave()
  await handling

  await assigned(0)
  await handle(0, 99, 1)
  expect(saved[0]).toEqual({ total: 100, offset: 100 })
})
