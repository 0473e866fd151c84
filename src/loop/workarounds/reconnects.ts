import { connectionClosed } from '../../cluster/failures'
import type { KafkaJSConnection } from '../../kafkajs/internals'
import type { Steps } from '../../kafkajs/steps'

/** Each Kafka response begins with a 4-byte size field, so a fresh connection first waits for that many bytes. */
const sizeBytes = 4

/**
 * Makes a kafkajs connection drop its old socket's state on reconnect and open one socket at a time. Fixes four bugs:
 * - The bytes of a response that was cut off stay in the buffer, so no later response can be decoded.
 * - Each caller that finds the connection closed opens its own socket, and the responses of these sockets get mixed.
 * - Each attempt to end a dead socket adds a listener to it, until Node prints a MaxListenersExceededWarning.
 * - A socket that connects after its timeout marks the connection open, and the next request crashes the consumer.
 */
export function resetOnReconnect(connection: KafkaJSConnection): Steps<KafkaJSConnection> {
  let opening: Promise<unknown> | null = null
  /** Replaces a destroyed socket, which would leak a listener each time kafkajs calls `end()` on it. */
  const closed = {
    destroyed: true,
    destroy() {},
    end() {},
    unref() {},
    write() {
      // This is the text of kafkajs' own error for a closed socket. If SASL wraps the error, `kindOf` sees only the
      // text.
      connection.rejectRequests(connectionClosed('Closed connection'))
    },
  }
  const openAfresh = (connect: KafkaJSConnection['connect']) => {
    // The old socket is destroyed first, so its late `data` and `end` events cannot disturb the reopened connection.
    connection.socket?.destroy()
    connection.chunks = []
    connection.bytesBuffered = 0
    connection.bytesNeeded = sizeBytes
    const opened = connect()
    const { socket } = connection
    return opened.catch(error => {
      // Destroy the socket, or it could still connect after a timeout, and kafkajs would mark the connection as open.
      socket?.destroy()
      throw error
    })
  }
  return {
    connect(connect) {
      if (connection.isConnected()) return connect()
      opening ??= openAfresh(connect).finally(() => {
        opening = null
      })
      return opening
    },
    disconnect(disconnect) {
      if (connection.socket?.destroyed) connection.socket = closed
      return disconnect()
    },
  }
}
