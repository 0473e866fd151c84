import { expect, test } from '@jest/globals'
import { earliest, errorCodes } from '../../cluster/codes'
import type { Request } from '../../cluster/connection'
import type { Broker } from '../../cluster/requests'
import type { GroupConnection } from '../cluster/connection'
import { findEpochEnd } from './truncation'

/** The finding for a partition with ten records in `lastEpoch`, whose broker says that this epoch ends at `offset`. */
function findingFor(lastEpoch: number, offset: number, errorCode: number = errorCodes.NONE) {
  const response = (fields: object) => ({ responses: [{ partitions: [{ partition: 0, ...fields }] }] })
  const broker = {
    listOffsets: async ({ topics }: Parameters<Broker['listOffsets']>[0]) =>
      response({ offset: topics[0]!.partitions[0]!.timestamp === earliest ? '0' : '10' }),
    fetch: async () => response({ lastEpoch, nextOffset: 10n }),
    offsetForLeaderEpoch: async () => response({ offset: String(offset), errorCode }),
  }
  const cluster = {
    brokers: new Map([[1, { nodeId: 1 }]]),
    partitions: () => [{ partitionId: 0, leader: 1 }],
    leaderOf() {},
    send: (_: unknown, request: Request<unknown>) => request(broker as never, true),
  }
  return findEpochEnd({ cluster } as unknown as GroupConnection, 't', String)
}

test.each([
  ['have no leader epoch', -1, 10],
  ['names no end', 3, -1],
  ['ends epoch 3 before its records', 3, 9],
])('no lost ping excuses the answer "%s"', async (seen, lastEpoch, end) => {
  const failure = { verdict: 'fails', seen: expect.stringContaining(seen), isConclusive: true }
  expect(await findingFor(lastEpoch, end)).toEqual(failure)
})

test('an outage can still excuse a broker that no longer leads the partition', async () => {
  const finding = await findingFor(3, -1, 6)
  expect(finding).toEqual({ verdict: 'fails', seen: expect.stringContaining('names no end') })
})
