/**
 * Fetches a backlog over one socket into one buffer, with kafkajs' default sizes. It joins no group, commits nothing,
 * and reads only the headers of record batches. So its rate is what the broker and this machine allow any client.
 */
import { once } from 'node:events'
import { connect } from 'node:net'
import { batchAt, flags } from '../../src/loop/decoding/batch-format'
import { Writer } from '../../src/protocol/writer'

const maxBytes = 10 * 2 ** 20
const maxBytesPerPartition = 2 ** 20

/** A Fetch of version 4 that reads committed records. */
function fetchRequest(topic: string, offsets: [number, bigint][]): Buffer {
  const writer = new Writer()
  writer.int32(0)
  writer.int16(1)
  writer.int16(4)
  writer.int32(0)
  writer.string('bare')
  for (const field of [-1, 5000, 1, maxBytes]) writer.int32(field)
  writer.int8(1)
  writer.int32(1)
  writer.string(topic)
  writer.int32(offsets.length)
  for (const [partition, offset] of offsets) {
    writer.int32(partition)
    writer.int64(offset)
    writer.int32(maxBytesPerPartition)
  }
  const frame = Buffer.from(writer.written)
  frame.writeInt32BE(frame.length - 4)
  return frame
}

/** Resolves when the socket is connected. `onRecords` gets the number of records in each response. */
export async function fetchBare(broker: string, topic: string, partitions: number, onRecords: (count: number) => void) {
  const offsets = new Map(Array.from({ length: partitions }, (_, partition) => [partition, 0n]))
  const bytes = Buffer.allocUnsafeSlow(2 * maxBytes)
  let filled = 0

  /** Moves the offsets past the response's whole batches, and returns how many records these have. */
  function countRecords(): number {
    let count = 0
    let at = 18 + topic.length
    for (let left = bytes.readInt32BE((at += 4) - 4); left > 0; left--) {
      const partition = bytes.readInt32BE(at)
      if (bytes.readInt16BE(at + 4) !== 0) throw new Error(`Fetch error ${bytes.readInt16BE(at + 4)}`)
      at += 30 + 16 * Math.max(0, bytes.readInt32BE(at + 22))
      const end = at + Math.max(0, bytes.readInt32BE(at - 4))
      let last = -1
      for (let next = 0; at + batchAt.records <= end; at = next) {
        next = at + batchAt.body + bytes.readInt32BE(at + batchAt.length)
        if (next > end) break
        if (!(bytes.readInt16BE(at + batchAt.attributes) & flags.control))
          count += bytes.readInt32BE(at + batchAt.count)
        last = at
      }
      at = end
      if (last < 0) continue
      // A partition that has had its turn goes to the end of the next request.
      offsets.delete(partition)
      offsets.set(partition, bytes.readBigInt64BE(last) + BigInt(bytes.readInt32BE(last + batchAt.lastOffsetDelta) + 1))
    }
    return count
  }

  function callback(length: number): boolean {
    filled += length
    if (filled < 4 || filled < 4 + bytes.readInt32BE(0)) return true
    filled = 0
    onRecords(countRecords())
    socket.write(fetchRequest(topic, [...offsets]))
    return true
  }

  const [host, port] = broker.split(':')
  const onread = { buffer: () => bytes.subarray(filled), callback }
  const socket = connect({ host: host!, port: Number(port), noDelay: true, onread })
  await once(socket, 'connect')
  socket.write(fetchRequest(topic, [...offsets]))
}
