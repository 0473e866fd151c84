import { Socket } from 'node:net'
import { expect, test } from '@jest/globals'
import type { KafkaJSConnection } from '../../kafkajs/internals'
import { wrap } from '../../kafkajs/steps'
import { resetOnReconnect } from './reconnects'

// The describeGroup() scenarios in test/simulation/differential/scripts/failures.ts test the rest of
// `resetOnReconnect`. This case needs a real `net.Socket`, which the simulation does not use.
test('a dead connection that kafkajs ends again and again causes no MaxListenersExceededWarning', async () => {
  const Connection = require('kafkajs/src/network/connection')
  const logger = { namespace: () => logger, debug() {} }
  const socket = new Socket().destroy()
  const connection: KafkaJSConnection = Object.assign(new Connection({ logger }), { socket })
  wrap(connection, 'disconnect', [resetOnReconnect(connection).disconnect])
  for (let i = 0; i < 20; i++) await connection.disconnect()
  expect(socket.listenerCount('connect')).toBe(0)
})
