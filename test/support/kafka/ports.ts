import { once } from 'node:events'
import { createServer } from 'node:net'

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

/** Whether a server can listen on this port of 127.0.0.1. */
export async function isFree(port: number): Promise<boolean> {
  const server = createServer().listen(port, '127.0.0.1')
  if (!(await once(server, 'listening').catch(() => false))) return false
  await once(server.close(), 'close')
  return true
}
