import { once } from 'node:events'
import { connect, createServer } from 'node:net'

const taken = new Set<number>()

/**
 * Returns a free port between 15,000 and 32,000. Linux gives outgoing connections ports from 32,768 up, so no such
 * connection can take the port of a killed broker before the broker restarts.
 */
export async function freePort(): Promise<number> {
  for (;;) {
    const port = 15_000 + Math.floor(Math.random() * 17_000)
    if (taken.has(port)) continue
    taken.add(port)
    if (await isFree(port)) return port
  }
}

/** Whether a server can listen on this port of 127.0.0.1, and no other server has that port of `localhost`. */
export async function isFree(port: number): Promise<boolean> {
  // Listening is not proof enough: macOS allows it beside a server that listens on every address.
  if ((await accepts('127.0.0.1', port)) || (await accepts('::1', port))) return false
  const server = createServer().listen(port, '127.0.0.1')
  if (!(await once(server, 'listening').catch(() => false))) return false
  await once(server.close(), 'close')
  return true
}

export async function accepts(host: string, port: number): Promise<boolean> {
  const socket = connect(port, host)
  // A firewall may drop the attempt instead of refusing it.
  const connected = once(socket, 'connect', { signal: AbortSignal.timeout(1000) })
  return connected.then(Boolean, () => false).finally(() => socket.destroy())
}

/** ApiVersions v0: the size, API key 18, version 0, correlation id 1, and no client id. */
const apiVersionsRequest = Buffer.from('0000000a 0012 0000 00000001 ffff'.replaceAll(' ', ''), 'hex')

/** Whether a broker answers on this port of 127.0.0.1. A connection is no proof, because Docker's proxy accepts any. */
export function brokerAnswers(port: number): Promise<boolean> {
  const socket = connect(port, '127.0.0.1')
  socket.write(apiVersionsRequest)
  return new Promise<boolean>(resolve => {
    socket.setTimeout(15_000).once('data', () => resolve(true))
    for (const event of ['error', 'close', 'timeout']) socket.on(event, () => resolve(false))
  }).finally(() => socket.destroy())
}
