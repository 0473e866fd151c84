/** Byte positions in a record batch. The formats before Kafka 0.11 share `firstOffset`, `length`, `body` and `magic`. */
export const batchAt = {
  firstOffset: 0,
  length: 8,
  /** `length` counts the bytes from here on. */
  body: 12,
  leaderEpoch: 12,
  /** The version of the format. */
  magic: 16,
  attributes: 21,
  lastOffsetDelta: 23,
  firstTimestamp: 27,
  maxTimestamp: 35,
  producerId: 43,
  producerEpoch: 51,
  firstSequence: 53,
  count: 57,
  records: 61,
} as const

/** The bits of a record batch's attributes. */
export const flags = { logAppendTime: 0x08, transactional: 0x10, control: 0x20 } as const

export const isLegacy = (batches: Buffer): boolean => batches[batchAt.magic] !== 2

export const endOfBatch = (view: DataView, at: number): number => at + batchAt.body + view.getInt32(at + batchAt.length)

/** The size of the first of these whole record batches; 0 if there is none. */
export const firstBatchBytes = (batches: Buffer): number =>
  batches.length < batchAt.body ? 0 : batchAt.body + batches.readUInt32BE(batchAt.length)

/** A DataView reads integers faster than a Buffer does. */
export const viewOf = (bytes: Uint8Array): DataView => new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
