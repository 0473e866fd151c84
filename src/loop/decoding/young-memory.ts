// V8 starts a full garbage collection whenever the memory of Buffers has grown by some megabytes, which in a backlog
// would be all the time. These functions let the cheap collections of young objects free that memory instead.

/** Smaller buffers are not worth it. */
export const minBytes = 2 ** 16
/** More than a decoded record takes on the heap. */
const recordBytes = 1000

/**
 * Moves the memory of a large buffer to a new object, without a copy, and leaves the old one empty. A prefetched buffer
 * has become old while it waited. This saves a quarter of the CPU time in the benchmark's row `json`. Node 20 lacks the
 * method, and a small buffer may lie in Node's shared pool.
 */
export function rejuvenated(bytes: Buffer): Buffer {
  const { byteOffset, length } = bytes
  const memory: ArrayBufferLike & { transfer?(): ArrayBuffer } = bytes.buffer
  const isLarge = length >= Math.max(minBytes, Buffer.poolSize)
  return isLarge && memory.transfer ? Buffer.from(memory.transfer(), byteOffset, length) : bytes
}

/** Keeps the compiler from leaving the allocation out. */
const sink: unknown[] = []

/**
 * Young objects are collected only when they fill their part of the heap, and a few large records hardly fill it. So
 * this allocates as much there as they take outside. That halves the CPU time in the benchmark's row `large`.
 */
export function paceCollections(bytes: number, records: number): void {
  for (let left = bytes - records * recordBytes; left >= minBytes; left -= minBytes) sink[0] = new Array(minBytes / 8)
}
