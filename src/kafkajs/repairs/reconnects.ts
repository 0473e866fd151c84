import { connectionClosed } from '../../cluster/failures'
import type { KafkaJSConnection } from '../internals'

/** Each response begins with its size in so many bytes. */
const sizeBytes = 4

/**
 * kafkajs' bug: a connection that reconnects keeps state of its previous socket.
 * - The bytes of a response that was cut off stay, and no later response is understood.
 * - Each caller that finds the connection closed opens a socket, and the responses of these sockets mix.
 * - Each attempt to end a dead socket adds a listener, until Node warns.
 * - A socket that opens after its timeout makes the connection count as open, and the next request ends the consumer.
 */
export function resetOnReconnect(connection: KafkaJSConnection): void {
  const connect = connection.connect.bind(connection)
  const disconnect = connection.disconnect.bind(connection)
  let opening: Promise<unknown> | null = null
  /** Stands in for a dead socket, and rejects a request that is still written to it. */
  const closed = {
    destroyed: true,
    destroy() {},
    end() {},
    unref() {},
    write() {
      connection.rejectRequests(connectionClosed('Closed connection'))
    },
  }
  const openAfresh = () => {
    // Late data and the end of the old socket must not reach the new one.
    connection.socket?.destroy()
    connection.chunks = []
    connection.bytesBuffered = 0
    connection.bytesNeeded = sizeBytes
    const opened = connect()
    const { socket } = connection
    return opened.catch(error => {
      // A socket that has timed out could still connect later.
      socket?.destroy()
      throw error
    })
  }
  connection.connect = () => {
    if (connection.isConnected()) return connect()
    opening ??= openAfresh().finally(() => {
      opening = null
    })
    return opening
  }
  connection.disconnect = () => {
    if (connection.socket?.destroyed) connection.socket = closed
    return disconnect()
  }
}
