import type { KafkaJSConnection } from '../../kafkajs/internals'
import type { Step } from '../../kafkajs/steps'

/** A response begins with its size and its correlation id. */
const sizeBytes = 4
const headerBytes = 8

/**
 * kafkajs joins the pieces of a response that it has read from the socket. This step leaves those of a Fetch response
 * apart, because `readFetchResponse` copies the records anyway.
 */
export const keepFetchInPieces =
  (connection: KafkaJSConnection): Step<KafkaJSConnection['processData']> =>
  (processData, data) => {
    const { chunks, bytesBuffered, bytesNeeded, requestQueue } = connection
    const [first] = chunks
    const missing = bytesNeeded - bytesBuffered
    if (!first || first.length < headerBytes || missing <= 0 || data.length < missing) return processData(data)
    const correlationId = first.readInt32BE(sizeBytes)
    if (requestQueue.inflight.get(correlationId)?.entry.apiName !== 'Fetch') return processData(data)
    const payload = [first.subarray(headerBytes), ...chunks.slice(1), data.subarray(0, missing)]
    Object.assign(connection, { chunks: [], bytesBuffered: 0, bytesNeeded: sizeBytes })
    requestQueue.fulfillRequest({ size: bytesNeeded - sizeBytes, correlationId, payload })
    if (data.length > missing) processData(data.subarray(missing))
  }
