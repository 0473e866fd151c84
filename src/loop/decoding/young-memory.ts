// V8 starts a full garbage collection whenever the memory of Buffers has grown by some megabytes, which in a backlog
// would be all the time. These functions let the cheap collections of young objects free that memory instead.

/** Smaller buffers are not worth it. */
export const minBytes = 2 ** 15

/**
 * Takes the memory away from a large buffer, which is empty afterwards, and returns its first `length` bytes. Undefined
 * on Node 20, which lacks the method, and for a buffer that may lie in Node's shared pool.
 */
function transfer(bytes: Buffer, length?: number): ArrayBuffer | undefined {
  const memory: ArrayBufferLike & { transfer?(length?: number): ArrayBuffer } = bytes.buffer
  return bytes.length >= Math.max(minBytes, Buffer.poolSize >>> 1) ? memory.transfer?.(length) : undefined
}

/**
 * Moves a buffer's memory to a new object, without a copy, because a prefetched buffer has become old while it waited.
 * That saves a quarter of the CPU time in the benchmark's row `json`. The old object must not be used again.
 */
export function rejuvenated(bytes: Buffer): Buffer {
  const { byteOffset, length } = bytes
  const memory = transfer(bytes)
  return memory ? Buffer.from(memory, byteOffset, length) : bytes
}

/** Frees a buffer that nobody else has. That saves a sixth of the CPU time in the benchmark's row `json-gzip`. */
export const free = (bytes: Buffer): void => void transfer(bytes, 0)

/** Keeps the compiler from leaving the allocation out. */
const sink: unknown[] = []

/**
 * Young objects are collected only when they fill their part of the heap, and a few large records hardly fill it. So
 * this allocates as much there as they take outside. That saves a third of the CPU time in the benchmark's row `large`.
 * With smaller records it would only make the heap grow.
 */
export function paceCollections(bytes: number, records: number): void {
  if (bytes < records * minBytes) return
  for (let left = bytes; left >= minBytes; left -= minBytes) sink[0] = new Array(minBytes / 8)
}
