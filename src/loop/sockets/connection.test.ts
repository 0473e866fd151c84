import { expect, jest, test } from '@jest/globals'
import { unguarded } from '../../support/background'
import { now } from '../../support/timing'
import { block, never, timed, useFakeTimers } from '../group/testing/fake-timers'
import { BrokerSockets } from './broker-sockets'
import type { Client } from './client'
import { Sockets } from './connection'
import type { Socket } from './socket'

/** For how many ms after a block an isolated request waits for its socket, while the broker responds on another. */
async function waitAfter(blockMs: number): Promise<number> {
  const other = { respondedAt: Number.POSITIVE_INFINITY } as Socket
  const opening = { opened: never(), createdAt: now() } as unknown as Socket
  jest.spyOn(BrokerSockets.prototype, 'open', 'get').mockReturnValue([other])
  jest.spyOn(BrokerSockets.prototype, 'create').mockReturnValue(opening)
  const connection = new Sockets({ inBackground: unguarded } as Client).connect({ nodeId: 1, host: 'kafka', port: 1 })
  const outcome = connection.send(never, 'isolated').catch(String)
  block(blockMs)
  const [error, ms] = await timed(outcome)
  expect(error).toMatch('no connection can be opened')
  return ms
}

test('a block of the process does not use up the wait of an isolated request for its socket', async () => {
  useFakeTimers()
  expect(await waitAfter(60_000)).toBe(await waitAfter(0))
})
