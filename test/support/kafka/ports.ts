import { createServer } from 'node:net'

const taken = new Set<number>()

/**
 * Returns a free port between 15,000 and 32,000. Linux gives outgoing connections ports from 32,768 up, so no such connection
 * can take the port of a killed broker before the broker restarts.
 */
export async function freePort(): Promise<number> {
  for (;;) {
    const port = 15_000 + Math.floor(Math.random() * 17_000)
    if (taken.has(port) || !(await isFree(port))) continue
    taken.add(port)
    return port
  }
}

function isFree(port: number): Promise<boolean> {
  return new Promise(resolve => {
    const server = createServer()
    server.once('error', () => resolve(false))
    server.listen({ port, host: '127.0.0.1' }, () => server.close(() => resolve(true)))
  })
}
