/** A TCP proxy in front of one broker that adds latency and counts requests. It works with any Kafka client. */
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'

const host = '127.0.0.1'

export async function startProxy(brokerAddress: string, roundTripMs = 0) {
  const brokerPort = Number(brokerAddress.split(':')[1])
  const server = createServer({ noDelay: true }).listen(0, host)
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  const proxy = { address: `${host}:${port}`, requests: 0, close: () => server.close() }

  server.on('connection', client => {
    const broker = connect({ host, port: brokerPort, noDelay: true })
    forward(client, broker, roundTripMs / 2, () => proxy.requests++)
    forward(broker, client, roundTripMs / 2, response => {
      // Metadata and FindCoordinator responses contain the broker's own address, to which the client would connect directly.
      // Replace that address with the proxy's, so that all connections go through the proxy.
      const at = response.indexOf(encodeAddress(brokerPort))
      if (at >= 0) encodeAddress(port).copy(response, at)
    })
  })
  return proxy
}

function encodeAddress(port: number): Buffer {
  const bytes = Buffer.alloc(host.length + 4, host)
  bytes.writeInt32BE(port, host.length)
  return bytes
}

/** Forwards each Kafka request or response (a length-prefixed frame) after `delayMs`. `onFrame` may modify the frame first. */
function forward(from: Socket, to: Socket, delayMs: number, onFrame: (frame: Buffer) => void): void {
  let pending = Buffer.alloc(0)
  from.on('data', chunk => {
    pending = Buffer.concat([pending, chunk])
    while (pending.length >= 4 && pending.length >= 4 + pending.readInt32BE()) {
      const frame = pending.subarray(0, 4 + pending.readInt32BE())
      pending = pending.subarray(frame.length)
      onFrame(frame)
      setTimeout(() => to.write(frame), delayMs)
    }
  })
  for (const event of ['error', 'close']) from.on(event, () => to.destroy())
}
