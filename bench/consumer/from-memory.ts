/**
 * Makes kafkajs' message objects for a backlog's records, and passes them to its handler. Nothing is fetched, parsed or
 * checked. So its rate is the limit for any client that keeps kafkajs' API, on this machine.
 */
import type { Backlog } from '../live/broker'

/** Its constructor is the quickest way to a Buffer that shares its memory. */
const View: new (memory: ArrayBuffer, at: number, length: number) => Buffer = Reflect.get(Buffer, Symbol.species)
/** As in the package, `eachMessage` gets its records from short lists, whose objects die young. */
const listSize = 128

export async function handleFromMemory(
  { records, recordBytes, isJson }: Backlog,
  hasBatches: boolean,
  handle: (partition: number, messages: { value: Buffer }[]) => Promise<void>,
): Promise<void> {
  const memory = new ArrayBuffer(recordBytes)
  const bytes = (length: number) => new View(memory, 0, length)
  const batchContext = {}
  const messageAt = (offset: number) => ({
    magicByte: 2,
    attributes: 0,
    timestamp: '0',
    offset: `${offset}`,
    key: isJson ? bytes(36) : null,
    value: bytes(recordBytes),
    headers: isJson ? { 'content-type': bytes(16), type: bytes(12), traceparent: bytes(55) } : {},
    isControlRecord: false,
    batchContext,
  })
  for (let offset = 0; offset < records; ) {
    const messages = []
    while (messages.length < listSize) messages.push(messageAt(offset++))
    if (hasBatches) await handle(0, messages)
    else for (const message of messages) await handle(0, [message])
  }
}
