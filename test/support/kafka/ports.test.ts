import { once } from 'node:events'
import { createServer } from 'node:net'
import { expect, test } from '@jest/globals'
import { freePort, isFree } from './ports'

// Without a host, a server listens on every address.
test.each([undefined, '127.0.0.1', 'localhost'])('a port is not free while a server listens on %s', async host => {
  const port = await freePort()
  const server = createServer(socket => socket.destroy()).listen({ port, host })
  await once(server, 'listening')
  const whileListening = await isFree(port)
  await once(server.close(), 'close')
  expect([whileListening, await isFree(port)]).toEqual([false, true])
})
