import { once } from 'node:events'
import net, { type AddressInfo } from 'node:net'
import { afterEach, expect, test } from '@jest/globals'
import { Kafka, type KafkaConfig, logLevel } from 'kafkajs'
import { cooperativeStickyAssignor } from '../..'

let server: net.Server
afterEach(() => void server.close())

/** Resolves to the error of a `connect()` to a local server that does `onClient`. */
async function connectTo(onClient: (client: net.Socket) => void, options: Partial<KafkaConfig>): Promise<Error> {
  server = net.createServer(onClient)
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const brokers = [`127.0.0.1:${(server.address() as AddressInfo).port}`]
  const kafka = new Kafka({ brokers, logLevel: logLevel.NOTHING, retry: { retries: 0 }, ...options })
  const consumer = kafka.consumer({ groupId: 'group', partitionAssigners: [cooperativeStickyAssignor()] })
  const error = await consumer.connect().catch(error => error)
  await consumer.disconnect()
  return error
}

test('the error names TLS if the port is a plaintext one', async () => {
  const error = await connectTo(client => client.once('data', () => client.end()), {
    ssl: true,
    connectionTimeout: 60_000,
  })
  expect(error.message).toContain('TLS')
})

test('a socket that its factory connects after the timeout is closed', async () => {
  const socket = new net.Socket()
  let connect!: () => void
  const socketFactory: KafkaConfig['socketFactory'] = ({ host, port, onConnect }) => {
    connect = () => socket.connect(port, host, onConnect)
    return socket
  }
  const error = await connectTo(client => client.resume(), { socketFactory, connectionTimeout: 10 })
  expect(error.message).toContain('Connection timeout')
  connect()
  await once(socket, 'connect')
  expect(socket.destroyed).toBe(true)
})
