import type { ISocketFactory } from 'kafkajs'
import { mebibyte } from '../input'

export const maxResponseBytes = 128 * mebibyte

/** kafkajs' default `socketFactory`, which is loaded only when a command connects. */
export const defaultSockets: ISocketFactory = options => require('kafkajs/src/network/socketFactory')()(options)

/**
 * kafkajs' own sockets, but each fails with EMSGSIZE if more than `maxResponseBytes` arrive after one request. kafkajs
 * takes the first four bytes for a size, and so would buffer up to 2 GB from a port that is not Kafka's.
 */
export const boundedSockets: ISocketFactory = options => {
  const socket = defaultSockets(options)
  let [written, received] = [0, 0]
  return socket.on('data', ({ length }: Buffer) => {
    received = (socket.bytesWritten === written ? received : 0) + length
    written = socket.bytesWritten
    if (received > maxResponseBytes) socket.destroy(Object.assign(new Error('response too long'), { code: 'EMSGSIZE' }))
  })
}
